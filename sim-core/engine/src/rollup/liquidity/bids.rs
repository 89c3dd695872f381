//! What an arbitrageur bids where the order of a block is sold by tip.
//!
//! **Captures** the symmetric equilibrium of a first-price auction for a gain that all bidders know, in which the losers' swaps
//! revert and pay for the gas that they used. A bid that wins with probability `p` and costs `c` breaks even if
//! `p (gain - c) = (1 - p) r c`, where `r` is a revert's share of the gas. Each of `n` bidders draws its rank `u` uniformly, so that
//! `p = u^(n - 1)`. Together they then pay the whole gain. **Leaves out** collusion, revert protection, and lower bids by whoever
//! knows that its rivals are too far away. **Parameters** none; `r` is that of the bidder's last revert. **Checked against** the sum
//! of all payments.

use sim_model::kernel::math;

/// The share of its gain that the bidder of this rank, from 0 to 1, pays for gas if it wins.
pub(super) fn share_of_gain(rank: f64, rivals: usize, revert_share: f64) -> f64 {
    if rivals == 0 {
        return 0.0;
    }
    let wins = math::pow(rank, rivals as f64);
    wins / (wins + revert_share * (1.0 - wins))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::kernel::random::{Purpose, draw, unit_f64};

    #[test]
    fn the_winner_and_the_losers_together_pay_the_whole_gain() {
        const AUCTIONS: u64 = 20_000;
        for (bidders, revert_share) in [(2, 0.3), (4, 0.3), (4, 1.0)] {
            let paid = |auction: u64| {
                let ranks =
                    (0..bidders as u64).map(|bidder| unit_f64(draw(1, Purpose::MARKET, bidder, auction)));
                let bids = ranks.map(|rank| share_of_gain(rank, bidders - 1, revert_share));
                let highest = bids.clone().fold(0.0, f64::max);
                highest + revert_share * (bids.sum::<f64>() - highest)
            };
            let mean = (0..AUCTIONS).map(paid).sum::<f64>() / AUCTIONS as f64;
            assert!((mean - 1.0).abs() < 0.02, "{bidders} bidders pay {mean}");
        }
    }
}
