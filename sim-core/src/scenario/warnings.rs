//! Parameters that have no effect, arms that change nothing: what to check before trusting a result.

use super::contradictions;
use super::error::Warning;
use super::overrides::Arm;
use super::plan::{ChainPlan, Plan, WorkloadPlan};
use super::resolve::Context;
use super::sections::{chain, gossip, network, nodes, rollups, workload};
use super::tree::Sources;

/// Adds the warnings about one resolved plan.
pub(super) fn look_over(context: &Context<'_>, plan: &Plan) {
    run(context, plan);
    nodes::warnings(context, plan);
    gossip::warnings(context, plan);
    network::warnings(context, plan);
    chain::warnings(context, plan);
    workload::warnings(context, plan);
    rollups::warnings(context, plan);
    contradictions::look_over(context, plan);
}

/// Warns about a value only if somebody wrote it for this scenario.
pub(super) fn if_written(context: &Context<'_>, path: &str, why: &str) {
    if context.written(path) {
        context.warn(path, format!("has no effect: {why}"));
    }
}

fn run(context: &Context<'_>, plan: &Plan) {
    if plan.run.warm_up > plan.run.blocks {
        let message =
            format!("{} warm-up blocks are discarded to measure only {}", plan.run.warm_up, plan.run.blocks);
        context.warn("run.warm_up", message);
    }
    if plan.run.partitions > plan.nodes.count {
        context.warn("run.partitions", "there are more partitions than nodes");
    }
    if plan.run.partitions > 1 && plan.network.links.shares_both_ends() {
        let why = "`network.links: MaxMin` always runs in one partition; use `FairShare` or `Fifo`";
        if_written(context, "run.partitions", why);
    }
}

/// Whether something holds for every chain: further ones inherit what the top level says, so that a value may have
/// been written for them.
pub(super) fn all(plan: &Plan, holds: impl Fn(&ChainPlan) -> bool) -> bool {
    plan.chains.iter().all(holds)
}

pub(super) fn broadcasts(chain: &ChainPlan) -> bool {
    !chain.consensus.executes()
}

/// No block holds a transaction.
pub(super) fn is_idle(plan: &Plan) -> bool {
    let is_empty = |chain: &ChainPlan| broadcasts(chain) || matches!(chain.workload, WorkloadPlan::Empty);
    all(plan, is_empty) && plan.rollups.is_empty()
}

/// Adds the warnings about an arm next to its base.
pub(super) fn compare_arm(
    base: &Plan,
    plan: &Plan,
    arm: &Arm,
    sources: &Sources,
    warnings: &mut Vec<Warning>,
) {
    let mut warn = |message: String| {
        let path = format!("compare \"{}\"", arm.name);
        warnings.push(Warning { place: sources.place(arm.span), path, message });
    };
    if (Plan { name: base.name.clone(), ..plan.clone() }) == *base {
        warn("this arm is the same as the base".into());
    }
    if plan.seed != base.seed {
        warn("this arm has another seed, so it is not paired with the base".into());
    }
    let scales = [
        ("network.bandwidth", base.network.bandwidth_scale_ppm, plan.network.bandwidth_scale_ppm),
        ("network.latency", base.network.latency_scale_ppm, plan.network.latency_scale_ppm),
        ("execution.speed", base.chains[0].execution.speed_ppm, plan.chains[0].execution.speed_ppm),
    ];
    for (what, before, after) in scales {
        if before != 1_000_000 && before != after {
            let (before, after) = (super::units::Factor(before), super::units::Factor(after));
            warn(format!("{what} becomes {after}{REPLACED}{before}"));
        }
    }
}

const REPLACED: &str = ": an arm's factor replaces the base's ";

/// Whether a warning only explains a value that is usually intended. `check` shows it, and `run` does not.
pub fn is_note(warning: &Warning) -> bool {
    warning.message.contains(REPLACED)
}
