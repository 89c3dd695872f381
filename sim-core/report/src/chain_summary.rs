//! The numbers of each chain of a run on its own.

use super::measure::measured_time_ns;
use super::metrics::Value;
use super::slots::recovery_ms;
use serde::Serialize;
use sim_model::consensus::params::ConsensusPlan;
use sim_model::kernel::stats::Distribution;
use sim_model::records::latency::{Latencies, Milestone};
use sim_model::records::record::{GrowthRates, Measurement, RunRecord};
use sim_model::records::rows::counts;

/// The numbers of one chain.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct ChainSummary {
    /// Its name.
    pub name: String,
    /// Its measured slots and time, and how they ended.
    #[serde(flatten)]
    pub measurement: Measurement,
    /// Measured blocks on the canonical chain.
    pub blocks_canonical: u64,
    /// The measured time per canonical block, ns; `None` without any.
    pub block_interval_ns: Option<f64>,
    /// Gas in these blocks over the measured time, gas/s.
    pub gas_per_second: f64,
    /// Transactions in these blocks over the measured time, 1/s.
    pub transactions_per_second: f64,
    /// Slot start until a node has received and executed a block (received, on a `Broadcast` chain).
    pub to_verified: Distribution,
    /// Slot start until the block is final at a node.
    pub to_final: Distribution,
    /// What its measured canonical blocks add to the state; `None` if none of them ran on a state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_growth: Option<GrowthRates>,
    /// The leaders' turns in its measured slots.
    #[serde(skip)]
    pub(crate) turns: u64,
    /// Whether the p95 of `to_verified`, and that of `to_final`, grows without bound.
    #[serde(skip)]
    pub(crate) is_unbounded: [bool; 2],
    /// Only of the first chain, if it has blocks.
    #[serde(skip)]
    pub(crate) finality_recovery_ms: Option<Value>,
}

impl ChainSummary {
    /// The numbers of the model's chain at `index`.
    pub fn of(record: &RunRecord, index: usize) -> Self {
        let blocks = || record.blocks.iter().filter(|block| block.chain as usize == index && counts(block));
        let (canonical, time_ns) = (blocks().count() as u64, measured_time_ns(record, index));
        let per_second = |sum: u64| if time_ns > 0 { sum as f64 / (time_ns as f64 / 1e9) } else { 0.0 };
        let latencies = Latencies { record, chain: Some(index as u32) };
        Self {
            finality_recovery_ms: (index == 0 && record.model.chains[0].consensus.executes())
                .then(|| recovery_ms(record, |block| block.final_quantiles_ns[0])),
            turns: record
                .measurement(index)
                .slots()
                .div_ceil(record.model.chains[index].slots_per_turn())
                .into(),
            is_unbounded: [false; 2],
            name: record.model.chains[index].name.clone(),
            measurement: record.measurement(index),
            blocks_canonical: canonical,
            block_interval_ns: (canonical > 0).then(|| time_ns as f64 / canonical as f64),
            gas_per_second: per_second(blocks().map(|block| block.gas_used).sum()),
            transactions_per_second: per_second(blocks().map(|block| u64::from(block.transactions)).sum()),
            state_growth: blocks()
                .filter_map(|block| block.execution.growth)
                .reduce(|sum, growth| sum + growth)
                .and_then(|sum| sum.rates(time_ns)),
            to_verified: latencies.until(Milestone::Verified),
            to_final: latencies.until(Milestone::Final),
        }
    }
}

/// Views that take longer than `chain.slot` by this factor get a warning.
const SLOWER_THAN_PLANNED: f64 = 1.05;

/// The achieved block interval of a chain with views, ns, if it is clearly longer than `chain.slot`.
pub fn overrun_ns(consensus: &ConsensusPlan, achieved_ns: f64) -> Option<u64> {
    let has_views = !consensus.keeps_time() && consensus.votes_by_ns().is_some();
    (has_views && achieved_ns > consensus.interval_ns() as f64 * SLOWER_THAN_PLANNED)
        .then_some(achieved_ns as u64)
}
