//! Stakes and shares in any unit as integer weights: only their ratios matter.

use sim_model::model::limits::SHARE_MAX;

/// The largest total that is kept unscaled; sums of votes must fit 64 bits.
const TOTAL_MAX: f64 = 9e18;
/// The largest relative error that rounding to millionths may cause.
const ROUNDING_MAX: f64 = 0.01;

/// Whole amounts as they are and fractions in millionths. Amounts too large or too small for that, such as wei, are scaled
/// by a power of ten to a total of at most [`SHARE_MAX`]. A positive amount stays positive.
///
/// The amounts are not negative and their sum is finite.
pub(crate) fn integer_weights(amounts: &[f64]) -> Vec<u64> {
    let most = SHARE_MAX as f64;
    let total: f64 = amounts.iter().sum();
    let mut scale = if amounts.iter().all(|amount| amount.fract() == 0.0) { 1.0 } else { 1e6 };
    let fits = |amount: &f64| {
        let scaled = amount * scale;
        *amount <= most && (scaled.round() - scaled).abs() <= scaled * ROUNDING_MAX
    };
    if !amounts.iter().all(fits) || total * scale > TOTAL_MAX {
        while total * (scale * 10.0) <= most {
            scale *= 10.0;
        }
        while total * scale > most {
            scale /= 10.0;
        }
    }
    amounts.iter().map(|amount| ((amount * scale).round() as u64).max(u64::from(*amount > 0.0))).collect()
}
