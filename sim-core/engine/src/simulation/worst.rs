//! `Fill(Worst)`: the search for the block that is slowest on a model's network and machines.
//!
//! **Captures** transfers, state accesses, hashes and precompiles, alone and combined with calldata. Small samples give each candidate's size and execution
//! time. Propagation grows with the first and execution with the second, so only candidates that no other exceeds in both are
//! simulated, at full size and for a few blocks. The one with the latest `verified_p95_ms` wins.
//! **Leaves out** blocks that mix several kinds of work: size and time are linear in the shares of gas, so the slowest lies at a
//! corner, as far as propagation is linear in size. Rollups, other chains and interventions are absent from the trials.
//! **Checked against** networks in which the answer is known (`tests/it/worst_blocks.rs`).

use super::{Resources, SetupError, Simulation};
use crate::execution::builder::BlockExecutor;
use crate::workload::Pricing;
use crate::workload::fill::Fill;
use parallel_evm::Precompile;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::model::formula::Measure;
use sim_model::model::run::RunPlan;
use sim_model::model::{ChainModel, Model};
use sim_model::records::latency::{Latencies, Milestone};
use sim_model::workload::params::{FillPlan, FillWork, WorkloadPlan};

/// Blocks of a trial.
const TRIAL_BLOCKS: u32 = 2;

fn candidates() -> impl Iterator<Item = FillPlan> {
    let works =
        [FillWork::Storage, FillWork::Overwrites, FillWork::Hashes, FillWork::Signatures, FillWork::Modexp];
    let works = works.into_iter().chain(Precompile::ALL.iter().copied().map(FillWork::Precompile));
    let pairs = works.flat_map(|work| [FillPlan::CalldataWith(work), work.alone()]);
    pairs.chain([FillPlan::Transfers, FillPlan::Payments, FillPlan::Writes])
}

/// A candidate's size on the wire, and its execution time on each hardware class.
type Costs = Vec<u64>;

/// The candidates that no other exceeds in every cost, the largest first. Sizes within 2 % count as equal.
fn undominated(mut all: Vec<(FillPlan, Costs)>) -> Vec<FillPlan> {
    all.cold_sort_by(|a, b| b.1.cmp(&a.1));
    let covers =
        |a: &Costs, b: &Costs| a[0] + a[0] / 50 >= b[0] && a.iter().zip(b).skip(1).all(|(a, b)| a >= b);
    let mut front: Vec<(FillPlan, Costs)> = Vec::new();
    for (kind, costs) in all {
        if !front.iter().any(|(_, other)| covers(other, &costs)) {
            front.retain(|(_, other)| !covers(&costs, other));
            front.push((kind, costs));
        }
    }
    front.into_iter().map(|(kind, _)| kind).collect()
}

/// The slowest kind of block for a chain of the model.
pub(super) fn search(
    model: &Model,
    chain: &ChainModel,
    resources: &Resources,
    executor: &BlockExecutor,
    pricing: &Pricing,
) -> Result<FillPlan, SetupError> {
    let sample = |kind: FillPlan| {
        let fill = Fill::new(kind, chain.initial_base_fee_wei, executor.clone(), pricing.clone());
        Ok((kind, fill.extrapolate(chain.gas_limit, chain.block_limits().room())?))
    };
    let samples = candidates().map(sample).collect::<Result<Vec<_>, SetupError>>()?;
    // Writing that does not keep up delays blocks without bound, but a trial is too short to show that.
    let machines =
        samples.iter().flat_map(|(kind, (_, stages))| stages.iter().map(move |stages| (*kind, stages)));
    if let Some((kind, stages)) = machines.max_by_key(|(_, stages)| stages.pace_ns(pricing.backlog()))
        && stages.pace_ns(pricing.backlog()) > stages.total_ns().max(chain.consensus.interval_ns())
    {
        return Ok(kind);
    }
    let costs = samples.iter().map(|(kind, (size_bytes, stages))| {
        (*kind, std::iter::once(*size_bytes).chain(stages.iter().map(|stages| stages.total_ns())).collect())
    });
    // A step that depends on the block can make any kind the slowest.
    let depends = |time: &str| Measure::Time.parse(time).is_ok_and(|formula| !formula.columns.is_empty());
    let front: Vec<FillPlan> = match chain.path.steps.iter().any(|step| depends(&step.time)) {
        true => candidates().collect(),
        false => undominated(costs.collect()),
    };
    let mut worst = (front[0], 0);
    for kind in front.iter().filter(|_| front.len() > 1) {
        let ns = trial(model, chain, *kind, resources)?;
        if ns > worst.1 {
            worst = (*kind, ns);
        }
    }
    Ok(worst.0)
}

/// The p95 of the time until nodes have verified such blocks, ns; the maximum if too few ever do.
fn trial(
    model: &Model,
    chain: &ChainModel,
    kind: FillPlan,
    resources: &Resources,
) -> Result<u64, SetupError> {
    let lag = chain.execution.pipeline.lag().unwrap_or(0);
    let trial = Model {
        run: RunPlan { blocks: TRIAL_BLOCKS + lag, warm_up: 0, partitions: 1, is_forecast: false },
        chains: vec![ChainModel { workload: WorkloadPlan::Fill(kind), ..chain.clone() }],
        rollups: Vec::new(),
        interventions: Vec::new(),
        ..model.clone()
    };
    let resources = Resources { pinned: None, causes: true, ..resources.clone() };
    let mut simulation = Simulation::with_resources(trial, &resources)?;
    let failed = |error| {
        SetupError::Invalid(format!("the trial of blocks full of {} failed: {error}", kind.contents()))
    };
    simulation.run().map_err(failed)?;
    let latencies = Latencies { record: &simulation.finish(), chain: None };
    Ok(latencies.until(Milestone::Verified).p95_ns.unwrap_or(u64::MAX))
}
