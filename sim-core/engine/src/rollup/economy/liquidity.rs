//! Where liquidity goes: its total is fixed, and every venue that has some earns the same return.
//!
//! **Captures** fees from users' swaps, less the loss to arbitrage. A run is far too short to measure that loss, so it is the
//! closed form at the interval in which an arbitrageur can trade. **Leaves out** jumps of prices, gas, the arbitrageurs'
//! inventories, and capital that enters or leaves the economy. **Source** Nezlobin and Tassy, arXiv 2505.05113. **Checked against**
//! simulated arbitrageurs (`tests/it/economy.rs`).

use parallel_evm::contracts::amm::Fee;
use sim_model::kernel::math;

/// What a pool loses to arbitrage per second, net of the arbitrageurs' fees, as a share of its value. `variance_per_s` is that of
/// the pair's log price.
pub fn arbitrage_loss_per_s(variance_per_s: f64, interval_s: f64) -> f64 {
    arbitrage_loss_at(Fee::default().share(), variance_per_s, interval_s)
}

/// The arbitrage loss of a pool with the given fee share.
pub(super) fn arbitrage_loss_at(fee: f64, variance_per_s: f64, interval_s: f64) -> f64 {
    variance_per_s / 8.0 / (1.0 + 1.7164 * fee / math::sqrt(variance_per_s * interval_s))
}

/// An arbitrageur trades again once it has seen the result of its last trade, and at most once per block.
pub(super) fn arbitrage_interval_s(block_s: f64, round_trip_s: f64) -> f64 {
    block_s.max(round_trip_s + block_s / 2.0)
}

/// The shares at which returns are equal. Fees are per second and relative to the value of all liquidity.
pub(super) fn equal_returns(fees: &[f64], losses: &[f64]) -> Option<Vec<f64>> {
    let earning = || fees.iter().zip(losses).filter(|(fee, _)| **fee > 0.0);
    let least_loss = earning().map(|(_, loss)| *loss).reduce(f64::min)?;
    // `gross` is the return before losses of the venue that loses least.
    let share =
        |gross: f64, fee: f64, loss: f64| if fee > 0.0 { fee / (gross + (loss - least_loss)) } else { 0.0 };
    let (mut low, mut high) = (0.0, fees.iter().sum::<f64>());
    for _ in 0..50 {
        let middle = (low + high) / 2.0;
        let total: f64 = earning().map(|(fee, loss)| share(middle, *fee, *loss)).sum();
        if total > 1.0 { low = middle } else { high = middle }
    }
    let mut shares: Vec<f64> = fees.iter().zip(losses).map(|(fee, loss)| share(high, *fee, *loss)).collect();
    // A venue that hardly earns fees but loses least holds what the others do not.
    let best = (0..fees.len()).find(|at| fees[*at] > 0.0 && losses[*at] == least_loss)?;
    shares[best] += 1.0 - shares.iter().sum::<f64>();
    Some(shares)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn returns_are_equal_and_the_slower_venue_holds_less_than_its_fees() {
        let (fees, losses) = ([3e-9, 3e-9, 0.0], [1e-9, 4e-9, 0.0]);
        let shares = equal_returns(&fees, &losses).unwrap();
        let returns = [0, 1].map(|at| fees[at] / shares[at] - losses[at]);
        assert!((returns[0] / returns[1] - 1.0).abs() < 1e-9, "{returns:?}");
        assert!(shares[1] < 0.4 && shares[2] == 0.0 && (shares[0] + shares[1] - 1.0).abs() < 1e-12);
        assert_eq!(equal_returns(&[0.0], &[0.0]), None);
    }
}
