//! The warnings that the engine stores in a record.

pub mod block_limits;
pub mod economy;
mod kind;
pub mod rollup_limits;

use super::format::{count, percent};
use super::histogram::RELATIVE_ERROR;
use super::outages::voting_stake;
use super::record::{Ending, RunRecord};
use crate::keys::units::Duration;
use crate::model::{ChainModel, Model};
use crate::workload::application::record::ApplicationRecord;
use RunWarningKind as Kind;
pub use kind::{RunWarning, RunWarningKind};

/// The engine's warning that users could not send transactions.
pub const LOST_DEMAND: &str = "An RPC node was down, and its users sent nothing meanwhile. That lowers throughput, and is \
    not reflected in any latency. `workload.rpc_nodes_per_region` spreads users over more nodes.";
/// The engine's warning that a chain has split for good.
pub const CONFLICTING_FINALITY: &str = "Nodes have finalised conflicting blocks, so the chain has split for good. A node never \
    gives up a final block here, under `Nakamoto` too. Metrics count one side as canonical and the other as stale.";
/// The engine's warning that machines fall behind with writing.
pub const UNWRITTEN: &str = "On some machines, writing the state or a pipelined state root takes nearly all the time, or \
    cannot keep up with the blocks. Up to `execution.disk.backlog` blocks hide that, so a short run can look faster than a long one.";
/// The engine's warning that hosts fall behind with messages.
pub const OVERLOADED_HOSTS: &str = "On some machines, messages waited for a core for longer than a second and a block interval. \
    `host.per_message` and `host.per_mb` then take more CPU time than these machines have, and delays may grow with the length of the run.";
/// The engine's warning that worst-case blocks rest on a pessimistic assumption.
pub const HIDDEN_SLOTS: &str = "These worst-case blocks are assumed to defeat prefetching, so each core reads their slots from the \
    disk one at a time. `execution.prefetch` gives blocks whose slots can be foreseen.";
/// The engine's warning that an arm could not repeat its base's blocks.
pub const OTHER_BLOCKS: &str = "its blocks are not those of the baseline: the workload or its timing differs";

/// The warnings that follow from a record alone. The engine stores them in it.
pub fn of_record(record: &RunRecord) -> Vec<RunWarning> {
    let mut warnings = Vec::new();
    let measured = || record.blocks.iter().filter(|b| b.measured);
    let unmatched = record.blocks.iter().filter(|b| b.verified_header == Some(false)).count();
    if unmatched > 0 {
        warnings.push(RunWarning::new(
            Kind::Inconsistent,
            format!("recorded blocks that do not match their headers: {unmatched}"),
        ));
    }
    if measured().any(|b| b.execution.extrapolated && b.transactions > 0) {
        warnings.push(RunWarning::new(
            Kind::Extrapolated,
            "execution on more cores than were measured is extrapolated",
        ));
    }
    let lost = measured().filter(|b| b.is_stale()).count();
    if lost > 0 {
        warnings.push(RunWarning::new(
            Kind::StaleBlocks,
            format!("measured blocks that are not on the canonical chain: {lost}"),
        ));
    }
    let unfinished = measured().filter(|b| b.canonical && b.arrival_quantiles_ns[3].is_none());
    let unfinished = unfinished.count();
    if unfinished > 0 && record.nodes.iter().any(|n| n.first_arrivals > 0) {
        warnings.push(RunWarning::new(
            Kind::Undelivered,
            format!("measured blocks that had not reached every node when the run ended: {unfinished}"),
        ));
    }
    let model = &record.model;
    let is_skipped = |at_ns: u64| at_ns >= record.end_ns && at_ns < model.latest_end_ns();
    let skipped = model.interventions.iter().filter(|i| is_skipped(i.at_ns)).count();
    if skipped > 0 && model.chains.iter().any(|chain| !chain.consensus.keeps_time()) {
        warnings.push(RunWarning::new(
            Kind::Intervention,
            format!("interventions that had no effect because the run ended before them: {skipped}"),
        ));
    }
    let nodes: Vec<_> = record.nodes.iter().map(|n| (n.region as usize, n.class as usize, n.stake)).collect();
    let selections = model.selection_warnings(&nodes).into_iter();
    warnings.extend(selections.map(|message| RunWarning::new(Kind::Intervention, message)));
    warnings.extend(below_quorum(record, model));
    warnings.extend(unseen_columns(record));
    let every = record.observed_every;
    if !record.streamed.tallies.is_empty() {
        warnings.push(RunWarning::new(
            Kind::Scope,
            format!(
                "The table `node_blocks` and its plots have one node in {every}, which changes from block to block. Metrics cover \
                 all nodes, and percentiles of their times are rounded by up to {:.1} %.",
                RELATIVE_ERROR * 100.0
            ),
        ));
    } else if every > 1 {
        warnings.push(RunWarning::new(
            Kind::Scope,
            format!("per-node figures are those of every {every}th node"),
        ));
    }
    let reverted = record
        .applications
        .iter()
        .flat_map(|application| {
            [out_of_gas(application), inner_out_of_gas(application), reverts(application)]
        })
        .flatten();
    warnings.extend(reverted.map(|message| RunWarning::new(Kind::Reverts, message)));
    let unsent = record
        .applications
        .iter()
        .flat_map(|application| [out_of_ether(application), idle(application), silent(application)])
        .flatten();
    warnings.extend(
        unsent
            .chain(rollup_limits::censored(record).chain(rollup_limits::lost_batches(record)))
            .map(|message| RunWarning::new(Kind::LostDemand, message)),
    );
    let reached = block_limits::reached(record).into_iter().map(|reached| reached.message());
    let limits = block_limits::too_large(record).into_iter().chain(reached);
    let limits = limits.chain(rollup_limits::reached(record, model));
    warnings.extend(limits.map(|message| RunWarning::new(Kind::BlockLimit, message)));
    warnings.extend(
        rollup_limits::behind(record)
            .chain(rollup_limits::off_pace(record))
            .chain(rollup_limits::fixed_costs(record, model))
            .map(|message| RunWarning::new(Kind::SlowerThanPlanned, message)),
    );
    warnings.extend(
        rollup_limits::idle_estimates(record, model)
            .map(|message| RunWarning::new(Kind::SmallSample, message)),
    );
    warnings.extend(of_economy(record));
    warnings
}

/// A warning if the stake that votes at the end of the run cannot finalise the blocks of a chain.
fn below_quorum(record: &RunRecord, model: &Model) -> Option<RunWarning> {
    let (stake, since_ns) = voting_stake(record)?;
    let total: u64 = record.nodes.iter().map(|node| node.stake).sum();
    let lacking = |chain: &ChainModel| {
        let offline_ppm = chain.epochs().map_or(0, |epochs| epochs.offline_ppm);
        let online = stake - (u128::from(stake) * u128::from(offline_ppm) / 1_000_000) as u64;
        chain.quorum_rules().filter(|rules| online < rules.needed_stake(total)).map(|rules| (rules, online))
    };
    let (rules, stake) = model.chains.iter().find_map(lacking)?;
    let message = format!(
        "From {} on, only {:.1} % of the stake is online and votes. That is below the quorum of {:.1} %, so no later block can become final.",
        Duration(since_ns),
        100.0 * stake as f64 / total as f64,
        rules.finality_ppm.max(rules.quorum_ppm) as f64 / 1e4,
    );
    let has_stalled = record.measurements.iter().any(|measurement| measurement.ending == Ending::Stalled);
    Some(RunWarning::new(if has_stalled { Kind::Stalled } else { Kind::Intervention }, message))
}

/// A warning if observers never received more than 1 % of the measured slots' columns.
fn unseen_columns(record: &RunRecord) -> Option<RunWarning> {
    let observed = record.slots.iter().filter(|slot| !slot.sightings.is_empty());
    let times = observed
        .filter(|slot| record.measurement(slot.chain as usize).contains(slot.slot))
        .flat_map(|slot| &slot.sightings);
    let (unseen, all) = (times.clone().filter(|sighting| sighting.seen_ns.is_none()).count(), times.count());
    let message = || {
        format!(
            "No observer received {} of the columns by gossip, because none keeps them or all computed them from their blobpools first. \
             The other sightings are the early ones; choose more observers.",
            percent(unseen as f64 / all as f64)
        )
    };
    (100 * unseen > all).then(|| RunWarning::new(Kind::MissingValues, message()))
}

/// A warning if users could not pay for their transactions.
fn out_of_ether(application: &ApplicationRecord) -> Option<String> {
    let users = Some(application.users_out_of_ether).filter(|users| *users > 0)?;
    Some(format!(
        "On `{}`, {} of the users ran out of ether, so fewer calls were executed than `rate` says. Raise `accounts`, or give them more \
         with `deal` in `setup`.",
        application.name,
        count(users)
    ))
}

/// A warning if users had nothing to do in more than 5 % of their turns.
fn idle(application: &ApplicationRecord) -> Option<String> {
    (20 * application.idle_turns > application.turns).then(|| {
        format!(
            "On `{}`, the generators had no call for {} of the users who were drawn, so the load is lower than `rate` says.",
            application.name,
            percent(application.idle_turns as f64 / application.turns as f64)
        )
    })
}

/// A warning if a generator has never returned a call.
fn silent(application: &ApplicationRecord) -> Option<String> {
    let names = Some(&application.silent_generators).filter(|names| !names.is_empty())?.join("` and `");
    Some(format!(
        "On `{}`, `{names}` rejected every draw with `vm.assume`, so the calls are not mixed as their weights say.",
        application.name
    ))
}

/// A warning if calls of an application ran out of gas.
fn out_of_gas(application: &ApplicationRecord) -> Option<String> {
    let (place, call) = (&application.name, application.calls.iter().find(|call| call.out_of_gas > 0)?);
    let (share, name) = (percent(call.out_of_gas as f64 / call.count as f64), &call.name);
    Some(format!(
        "On `{place}`, {share} of the calls of `{name}` ran out of gas. Set or raise the call's `gas`."
    ))
}

/// A warning if calls succeeded although an inner call ran out of gas.
fn inner_out_of_gas(application: &ApplicationRecord) -> Option<String> {
    let (place, call) = (&application.name, application.calls.iter().find(|call| call.inner_out_of_gas > 0)?);
    let (share, name) = (percent(call.inner_out_of_gas as f64 / call.count as f64), &call.name);
    Some(format!(
        "On `{place}`, an inner call ran out of gas in {share} of the calls of `{name}`, which succeeded without its work. \
         Set or raise the call's `gas`, unless the contract limits that inner call itself."
    ))
}

/// A warning if more than 5 % of the calls of a function reverted unintentionally.
fn reverts(application: &ApplicationRecord) -> Option<String> {
    let place = &application.name;
    let unintended =
        application.calls.iter().filter(|call| !call.may_revert && 20 * call.reverted > call.count);
    let call = unintended.max_by_key(|call| call.reverted)?;
    Some(format!(
        "On `{place}`, {} of the application's calls reverted, among them `{}` ({}). Reverted calls count as throughput.",
        percent(application.revert_share()?),
        call.name,
        call.reason.as_deref()?
    ))
}

/// The warnings about the equilibrium of a run or a forecast.
pub fn of_economy(record: &RunRecord) -> impl Iterator<Item = RunWarning> {
    let backlog = economy::backlog(record).map(|message| RunWarning::new(Kind::Backlog, message));
    let others = economy::messages(record, &record.model);
    backlog.into_iter().chain(others.map(|message| RunWarning::new(Kind::Equilibria, message)))
}
