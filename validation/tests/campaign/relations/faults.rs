//! How a further intervention changes a run.

use super::tables::Tables;
use super::{Checked, Relation, Trial};
use crate::case::Case;
use crate::features::BEHAVIOURS;
use sim_core::summarise;
use sim_model::gossip::params::GossipPlan;
use sim_model::net::message::Topic;
use sim_model::records::record::{Ending, NodeBlockRecord};

pub const RELATIONS: &[Relation] = &[
    ("a change that does nothing changes nothing", a_change_that_does_nothing_changes_nothing),
    ("a further fault brings no node back", a_further_fault_brings_no_node_back),
    ("a later churn replaces an earlier one", a_later_churn_replaces_an_earlier_one),
    ("a fault has an effect or draws a warning", a_fault_has_an_effect_or_draws_a_warning),
    ("nodes that do not forward send nothing on", nodes_that_do_not_forward_send_nothing_on),
];

fn a_change_that_does_nothing_changes_nothing(trial: &Trial<'_>) -> Checked {
    if !trial.is_one_of(3) {
        return Ok(false);
    }
    let changes = [
        "Latency(1)",
        "Bandwidth(factor: 1)",
        "ExecutionSpeed(1)",
        "Load(1)",
        "Restore(All)",
        "Heal",
        "Behave()",
    ];
    // `Behave()` would end the case's own behaviour.
    let count = changes.len() - usize::from(trial.case.has_any(BEHAVIOURS));
    let case = changes[..count]
        .iter()
        .fold(trial.case.clone(), |case, change| case.and(trial.case.slot_ms(), change));
    let (baseline, other) = (&trial.summary, summarise(&trial.run(&case)?));
    let mut metrics = baseline.metrics.metrics.iter().zip(other.metrics.metrics.values());
    let moved = metrics.find(|((_, before), after)| before != after);
    ensure!(moved.is_none(), "{moved:?}");
    ensure!(baseline.warnings == other.warnings, "{:?} became {:?}", baseline.warnings, other.warnings);
    ensure!(baseline.digest == other.digest, "another digest");
    Ok(true)
}

/// Short and frequent outages of all nodes, from the start.
fn with_light_churn(case: &Case) -> Case {
    let (online_ms, offline_ms) = (4 * case.slot_ms(), (case.slot_ms() / 10).max(10));
    case.and(
        0,
        &format!(r#"Churn(online: Exponential("{online_ms} ms"), offline: Fixed("{offline_ms} ms"))"#),
    )
}

fn a_further_fault_brings_no_node_back(trial: &Trial<'_>) -> Checked {
    let case = trial.case;
    if !case.has_any(&["one stays down", "halt"]) || !trial.may_rerun() {
        return Ok(false);
    }
    let record = trial.run(&with_light_churn(case))?;
    let is_revived = |row: &&NodeBlockRecord| {
        case.failing_nodes().contains(&row.node) && row.arrived_ns > Some(case.outage_ms[0] * 1_000_000)
    };
    let revived = record.node_blocks.iter().find(is_revived);
    ensure!(revived.is_none(), "{revived:?}");
    let has_halted =
        case.has("halt") && trial.awaits_finality() && trial.record.measurements[0].ending == Ending::Stalled;
    ensure!(
        !has_halted || record.measurements[0].ending != Ending::Complete,
        "the halted chain has finished"
    );
    Ok(true)
}

fn a_later_churn_replaces_an_earlier_one(trial: &Trial<'_>) -> Checked {
    if !trial.case.has("churn") || !trial.may_rerun() {
        return Ok(false);
    }
    let rare = r#"Churn(online: Fixed("300 days"), offline: Fixed("10 ms"))"#;
    let outage_after = |at_ms: u64| -> Result<Option<f64>, String> {
        let record = trial.run(&trial.case.and(at_ms, rare).and(at_ms, "Restore(All)"))?;
        let home = tempfile::tempdir().expect("a folder");
        super::tables::write(home.path(), &record);
        let tables = Tables::read(home.path());
        let mut outages = tables.all("node_blocks").iter().filter_map(|row| row.get("next_down_ns"));
        Ok(outages.find(|down_ns| *down_ns > at_ms as f64 * 1e6))
    };
    // Churn starts in its steady state, so the rare one hits one of 25 nodes within 300 s in one case of 3,500. Its draws
    // depend on its start, and those of the earlier churn do not.
    let at_ms = trial.case.outage_ms[1];
    if let Some(down_ns) = outage_after(at_ms)? {
        ensure!(outage_after(at_ms + 1)?.is_none(), "a node is down at {down_ns} ns");
    }
    Ok(true)
}

fn a_fault_has_an_effect_or_draws_a_warning(trial: &Trial<'_>) -> Checked {
    let case = trial.case;
    let is_hit = |case: &Case| -> Result<bool, String> {
        let known = trial.case.scenario(trial.folder)?.warnings.len();
        Ok(case.scenario(trial.folder)?.warnings.len() > known
            || trial.run(case)?.digest != trial.record.digest)
    };
    if !trial.may_rerun() {
        return Ok(false);
    }
    if case.has("one stays down") {
        let change = ["Behave(of: Node(@), forwards: false)", "Partition(Node(@))"][case.number as usize % 2];
        let change = change.replace('@', &case.failing.to_string());
        ensure!(is_hit(&case.and(case.outage_ms[0], &change))?, "{change} hits a node that is down");
        return Ok(true);
    }
    if !case.has("a silent voter") {
        return Ok(false);
    }
    // The second behaviour of the same instant must not hide the first.
    let both = case.and(0, r#"Behave(forwards: false)"#);
    let alone = Case { features: case.without(BEHAVIOURS).features, ..both.clone() };
    let is_warned =
        both.scenario(trial.folder)?.warnings.len() > alone.scenario(trial.folder)?.warnings.len();
    ensure!(
        is_warned || trial.run(&both)?.digest != trial.run(&alone)?.digest,
        "the first behaviour is erased"
    );
    Ok(true)
}

/// Without consensus, nodes fetch no parents, so only the publisher has a reason to send.
fn nodes_that_do_not_forward_send_nothing_on(trial: &Trial<'_>) -> Checked {
    let chain = trial.model.chains.iter().position(|chain| !chain.consensus.executes());
    // These nodes still answer the requests of peers that lack chunks.
    let repairs = matches!(trial.model.network.gossip_of(Topic::Block), GossipPlan::Coded(_));
    let Some(chain) = chain.filter(|_| !repairs && trial.may_rerun()) else { return Ok(false) };
    let record = trial.run(&trial.case.and(0, "Behave(forwards: false)"))?;
    let of_chain = |row: &&NodeBlockRecord| record.blocks[row.block as usize].chain as usize == chain;
    let relayed = record.node_blocks.iter().filter(of_chain).find(|row| row.hops > 1);
    ensure!(relayed.is_none(), "{relayed:?}");
    Ok(true)
}
