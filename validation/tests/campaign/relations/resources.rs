//! The resource use that a run reports agrees with what the resources did.

use super::bottleneck::improved;
use super::{Checked, Relation, Trial, simulate};
use sim_core::{ArmSummary, RunRecord, summarise};
use sim_model::gossip::params::GossipPlan;
use sim_model::net::message::MessageKind;
use sim_model::records::record::Part;
use sim_report::bottleneck::Bottleneck;
use sim_report::metrics;
use sim_scenario::estimate::estimate;

pub const RELATIONS: &[Relation] = &[
    ("servers are as busy as their work", servers_are_as_busy_as_their_work),
    ("idle cores delay nothing", idle_cores_delay_nothing),
    ("a named bottleneck responds to its probe", a_named_bottleneck_responds_to_its_probe),
    ("a run stays near its estimate", a_run_stays_near_its_estimate),
];

/// Little's law: the time integral of what a queue holds is the sum of the times that its items spend in it.
fn servers_are_as_busy_as_their_work(trial: &Trial<'_>) -> Checked {
    let (record, model) = (&trial.record, &trial.model);
    if trial.has_outage() {
        return Ok(false);
    }
    for (number, node) in (0..).zip(&record.nodes) {
        let rows = record.node_blocks.iter().filter(|row| row.node == number);
        let executed_ns: u64 = rows.map(|row| row.executing_ns).sum();
        ensure!(
            executed_ns <= node.execution_busy_ns,
            "node {number} executed for {executed_ns} ns: {node:?}"
        );
        let up_bps = model.nodes.hardware[node.class as usize].0.up_bps as f64;
        // Control messages that are only counted take no time.
        let counted =
            if model.network.counts_redundant { node.sent_bytes[MessageKind::Control as usize] } else { 0 };
        let sending_ns = (node.sent_bytes.iter().sum::<u64>() - counted) as f64 * 8e9 / up_bps;
        // Every message's time is rounded to 1 ns, and none is shorter than 40 B, which is 32 ns at 10 Gbit/s.
        ensure!(
            node.uplink_busy_ns as f64 >= 0.96 * sending_ns,
            "node {number} sent for {sending_ns} ns: {node:?}"
        );
    }
    // A transaction leaves a sequencer's queue after it was received, and before it is executed.
    for fleet in record.rollups.fleets.iter().filter(|_| !trial.case.has("based rollups")) {
        let stays = record
            .fleet_transactions(fleet.chain)
            .filter_map(|tx| Some(u128::from(tx.executed_ns.unwrap_or(record.end_ns) - tx.received_ns?)));
        let most: u128 = stays.sum();
        ensure!(
            fleet.queue_area <= most,
            "the queues held {} ns, and transactions spent {most} ns",
            fleet.queue_area
        );
    }
    Ok(true)
}

fn idle_cores_delay_nothing(trial: &Trial<'_>) -> Checked {
    let record = &trial.record;
    // With epochs, the consensus client's import takes cores too.
    if record.nodes.iter().any(|node| node.execution_busy_ns > 0)
        || trial.model.chains.iter().any(|chain| chain.epochs().is_some())
    {
        return Ok(false);
    }
    let waiting = record.node_blocks.iter().find(|row| row.to_verified.get(Part::CpuWait) > 0);
    ensure!(waiting.is_none(), "{waiting:?}");
    Ok(true)
}

/// The mean time until a measured block is verified at a node that was not down meanwhile.
fn online_mean_ns(record: &RunRecord) -> f64 {
    let times =
        record.node_blocks.iter().filter(|row| row.to_verified.get(Part::Offline) == 0).filter_map(|row| {
            let block = &record.blocks[row.block as usize];
            Some((row.verified_ns.filter(|_| block.measured)? - block.slot_start_ns) as f64)
        });
    times.clone().sum::<f64>() / times.count() as f64
}

fn a_named_bottleneck_responds_to_its_probe(trial: &Trial<'_>) -> Checked {
    let metric = metrics::find("verified_p50_ms").expect("a metric");
    let estimated = Bottleneck::estimated(metric, &trial.model, &trial.summary);
    let probe = estimated.costs().first().map(|cost| improved(&trial.model, *cost));
    let named = estimated.resource;
    // Latency is named most often.
    let Some(probe) = probe.filter(|_| trial.is_one_of(if named == "latency" { 5 } else { 1 })) else {
        return Ok(false);
    };
    let probed = simulate(probe, trial.resources)?.finish();
    let other = summarise(&probed);
    let change = |metric: fn(&ArmSummary) -> Option<f64>| {
        metric(&trial.summary).zip(metric(&other)).map(|(a, b)| (b / a - 1.0).abs())
    };
    let Some(median) = change(|run| run.metrics.metrics["verified_p50_ms"]) else { return Ok(false) };
    // The median can lie on a time that many nodes share, such as a deadline. The mean cannot, and halving a fifth of it saves 10 %.
    let mean = change(|run| run.to_verified.mean_ns);
    // One long outage outweighs all other times.
    let online = (online_mean_ns(&probed) / online_mean_ns(&trial.record) - 1.0).abs();
    ensure!(
        median > 0.01 || mean.is_some_and(|mean| mean > 0.03) || trial.has_outage() && online > 0.03,
        "twice the {named} moves the median by {median}, the mean by {mean:?} and that of online nodes by {online}"
    );
    Ok(true)
}

fn a_run_stays_near_its_estimate(trial: &Trial<'_>) -> Checked {
    /// Estimates know nothing of faults, after which a run may go on for ten times as long.
    const MULTIPLE: u64 = 10;
    /// So few events take less time than starting the program.
    const NEGLIGIBLE: u64 = 100_000;
    let (events, estimated) = (trial.record.events, estimate(&trial.model).events);
    // A chunk that faulty nodes do not forward takes a request and an answer instead of one message.
    let repairs = matches!(&trial.model.network.gossip, GossipPlan::Coded(coded) if coded.repair_ns > 0);
    let messages = if repairs && trial.has_faulty_nodes() { 2 } else { 1 };
    ensure!(
        events <= MULTIPLE * messages * estimated + NEGLIGIBLE,
        "{events} events, and {estimated} were estimated"
    );
    Ok(true)
}
