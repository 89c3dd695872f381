//! What a cell would be if users kept today's shares until a rollup is full, and humans outbid all bots.

use super::cells::Solved;
use sim_model::chain::blob::BLOB_PAYLOAD_BYTES;
use sim_model::rollup::economy::forecast::VenueForecast;
use sim_report::economy::effective_number;

const SLOT_S: f64 = 12.0;

/// Divides a total by shares, each up to its capacity.
fn filled(total: f64, venues: &[[f64; 2]]) -> Vec<f64> {
    let at = |level: f64| venues.iter().map(move |[share, capacity]| (level * share).min(*capacity));
    let (mut low, mut high) = (0.0, 1e12);
    for _ in 0..80 {
        let middle = f64::midpoint(low, high);
        *(if at(middle).sum::<f64>() < total { &mut low } else { &mut high }) = middle;
    }
    at(high).collect()
}

/// The effective number of rollups, and the percentage of humans' actions that is served. Of the cell, it uses only the limits.
pub(super) fn of(today: &Solved, cell: &Solved) -> [f64; 2] {
    let sum = |get: fn(&VenueForecast) -> f64| today.forecast.venues.iter().map(get).sum::<f64>();
    let (txs_per_s, [people_today, people]) = (
        sum(|venue| venue.txs_per_s),
        [today, cell].map(|solved| solved.forecast.classes[0].considered_per_s),
    );
    let [gas, bytes] =
        [sum(|venue| venue.gas_per_s), sum(|venue| venue.bytes_per_s)].map(|per_s| per_s / txs_per_s);
    let pairs = today.forecast.venues.iter().zip(&cell.forecast.venues);
    let venues: Vec<_> =
        pairs.map(|(before, after)| [before.share, after.capacity_gas_per_s / gas]).collect();
    let in_blobs = cell.blob_target * BLOB_PAYLOAD_BYTES as f64 / SLOT_S / bytes;
    let served = filled(in_blobs.min(txs_per_s * people / people_today), &venues);
    [
        effective_number(served.iter().copied()).unwrap_or(0.0),
        100.0 * (served.iter().sum::<f64>() / people).min(1.0),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_full_venue_cannot_take_goes_to_the_others_by_their_shares() {
        let served = |total| {
            filled(total, &[[0.6, 40.0], [0.3, 50.0], [0.1, 50.0]])
                .into_iter()
                .map(f64::round)
                .collect::<Vec<_>>()
        };
        assert_eq!(
            [served(50.0), served(100.0), served(500.0)],
            [[30.0, 15.0, 5.0], [40.0, 45.0, 15.0], [40.0, 50.0, 50.0]]
        );
    }
}
