//! Problems of a chain itself: blocks that never become final, forks, slots without a block.

use super::facts::{capital, list};
use sim_model::records::format::{count, percent};
use sim_model::records::latency::stops_early;
use sim_model::records::record::{Ending, RunRecord};
use sim_model::records::rows::counts;
use sim_model::records::verdict::STALLED_SLOTS;

/// Fewer stale blocks or empty slots than this share are nothing unusual.
const USUAL: f64 = 0.1;

/// The health of chains with slots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// Slots considered.
    pub slots: u64,
    /// Blocks on the canonical chain in them.
    pub canonical: u64,
    /// Blocks that became stale.
    pub stale: u64,
    /// Blocks on the canonical chain that are final at half of the nodes.
    pub finalised: u64,
    /// Blocks on the canonical chain whose payload was missed.
    pub empty: u64,
    /// From the last of these to the last block on the canonical chain, slots.
    pub slots_since_final: u64,
}

/// The health of a run's chains outside the warm-up.
pub fn of(run: &RunRecord) -> Health {
    let mut sum = Health::default();
    let model = &run.model;
    for (index, chain) in model.chains.iter().enumerate() {
        if !chain.consensus.executes() {
            continue;
        }
        let blocks =
            || run.blocks.iter().filter(move |block| block.chain as usize == index && block.measured);
        let canonical = || blocks().filter(|block| counts(block));
        // Finality by epochs lies beyond the end of a run that does not wait for it, or that ended while it was slow.
        let is_early = match run.measurement(index).ending {
            Ending::Stalled => false,
            Ending::CutOff => chain.epochs().is_some(),
            Ending::Complete => stops_early(model, index as u32),
        };
        let settled = || canonical().filter(|block| is_early || block.final_quantiles_ns[0].is_some());
        let last = |slot: Option<u32>| slot.map_or(0, u64::from);
        let measured = run.measurement(index);
        // The confirmation depth at which a block is final.
        let is_mined = chain.consensus.confirmations().is_some();
        let confirmations = chain.consensus.confirmations().map_or(0, u64::from);
        let behind = last(canonical().map(|b| b.slot).max())
            .saturating_sub(last(settled().map(|b| b.slot).max()) + confirmations);
        let undecided = blocks().filter(|block| block.undecided).count() as u64;
        let slots = match measured.ending {
            // Where blocks are found at random times, none is missing.
            _ if is_mined => blocks().count() as u64,
            // Slots that the run did not reach are not missing either.
            Ending::CutOff => {
                (last(blocks().map(|b| b.slot).max()) + 1).saturating_sub(measured.first_slot.into())
            }
            _ => measured.slots().into(),
        };
        sum.slots += slots - undecided;
        sum.canonical += canonical().count() as u64;
        sum.stale += blocks().filter(|block| block.is_stale()).count() as u64;
        sum.finalised += settled().count() as u64;
        sum.empty += canonical().filter(|block| block.empty).count() as u64;
        sum.slots_since_final = sum.slots_since_final.max(behind);
    }
    sum
}

impl Health {
    /// The problems, worst first.
    pub fn troubles(&self) -> Vec<String> {
        let mut troubles = Vec::new();
        if self.canonical > 0 && self.finalised == 0 {
            troubles.push("no block became final at half of all nodes".to_owned());
        } else if self.slots_since_final > u64::from(STALLED_SLOTS) {
            troubles.push(format!("no block of the last {} slots is final", count(self.slots_since_final)));
        }
        let stale = self.stale as f64 / (self.canonical + self.stale).max(1) as f64;
        if stale > USUAL {
            troubles.push(format!("{} of the blocks are stale", percent(stale)));
        }
        if self.empty > 0 {
            let (empty, all) = (count(self.empty), count(self.canonical));
            troubles.push(format!("{empty} of {all} blocks missed their payload"));
        }
        let empty = self.slots.saturating_sub(self.canonical + self.stale);
        if empty as f64 > USUAL * self.slots as f64 {
            troubles.push(format!("{} of {} slots have no block", count(empty), count(self.slots)));
        }
        troubles
    }

    /// The problems as a clause; `None` if there are none.
    pub fn clause(&self) -> Option<String> {
        let troubles = self.troubles();
        (!troubles.is_empty()).then(|| list(&troubles))
    }

    /// The problems as a sentence.
    pub fn sentence(&self) -> Option<String> {
        self.clause().map(|clause| format!("{}.", capital(&clause)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_says_what_is_wrong_with_it_and_nothing_else() {
        let sound =
            Health { slots: 20, canonical: 19, stale: 1, finalised: 18, empty: 0, slots_since_final: 1 };
        assert_eq!(sound.sentence(), None);
        let stuck = Health { finalised: 0, slots_since_final: 20, ..sound };
        assert_eq!(stuck.sentence().as_deref(), Some("No block became final at half of all nodes."));
        let broken =
            Health { slots: 20, canonical: 8, stale: 6, finalised: 2, empty: 0, slots_since_final: 9 };
        let expected = "No block of the last 9 slots is final, 43 % of the blocks are stale and 6 of 20 slots have no block.";
        assert_eq!(broken.sentence().as_deref(), Some(expected));
        assert_eq!(Health::default().sentence(), None);
    }
}
