//! What every protocol and workload must satisfy, built in or registered. Call these from your tests.
//!
//! Each function takes a choice as a scenario writes it, such as `Simplex(timeout: "2 s")`, runs it in a few dozen small
//! networks, and returns the first violation together with its scenario.

use crate::Scenario;
use sim_engine::simulation::Simulation;
use sim_model::kernel::time::SimTime;
use sim_model::model::Model;
use sim_model::model::changes::Changes;
use sim_model::net::message::MessageKind;
use sim_model::records::record::{Breakdown, Ending, RunRecord};
use sim_scenario::Library;
use std::error::Error;
use std::path::Path;

type Checked<T = ()> = Result<T, Box<dyn Error>>;

const LINKS: [&str; 3] = ["Fifo", "MaxMin", r#"MaxMin, connections: (window: "64 kB", loss: 0.001)"#];

/// Checks a consensus protocol whose timeout is 1 s or more, with a `chain.slot` of 200 ms. A healthy network finalises
/// every block. One silent node in eleven does not stall it, and a node that returns finalises blocks again. Whoever is
/// silent, no two nodes finalise conflicting blocks. Runs are repeatable.
///
/// # Errors
/// The first violation.
pub fn check_consensus(choice: &str) -> Result<(), String> {
    let kill = |share: u32| format!(r#"(at: "1100 ms", change: Kill(Nodes(share: "{share} %")))"#);
    let back = |share: u32| format!(r#"{}, (at: "4 s", change: Restore(All))"#, kill(share));
    // Interventions, and whether every node that is up must finalise the last canonical block.
    let faults = [
        (String::new(), true),
        (kill(9), true),
        (back(9), true),
        (back(60), true),
        (kill(30), false),
        (kill(60), false),
    ];
    for (seed, links) in (1..).zip(LINKS) {
        for (interventions, is_live) in &faults {
            let sections = format!(
                r#"base: "hotstuff", seed: {seed}, run: (blocks: 40, warm_up: 0), nodes: (count: 11), chain: (slot: "200 ms"),
                network: (topology: FullMesh, gossip: Direct, links: {links}), consensus: {choice}, workload: Empty,
                interventions: [{interventions}]"#
            );
            check(&sections, |record| {
                let is_canonical = |block: u32| record.blocks[block as usize].canonical;
                let finalised = || record.node_blocks.iter().filter(|row| row.final_ns.is_some());
                ensure(finalised().all(|row| is_canonical(row.block)), "nodes finalised conflicting blocks")?;
                ensure(!is_live || record.measurements[0].ending == Ending::Complete, "it stalled")?;
                let measured = record.blocks.iter().filter(|block| block.measured);
                let settled = measured.filter(|block| block.final_quantiles_ns[3].is_some()).count();
                ensure(
                    !interventions.is_empty() || settled == 40,
                    "a healthy network did not finalise a block in every view",
                )
            })?;
        }
    }
    Ok(())
}

/// Checks a dissemination protocol among 60 nodes with 12 neighbours each. Small and large items reach every node, every
/// byte that is sent arrives unless the network loses it, and runs are repeatable.
///
/// # Errors
/// The first violation.
pub fn check_dissemination(choice: &str) -> Result<(), String> {
    for (links, payload) in LINKS.into_iter().flat_map(|links| [(links, "300 B"), (links, "400 kB")]) {
        let sections = format!(
            r#"base: "broadcast", seed: 3, run: (blocks: 4, warm_up: 0),
            nodes: (count: 60, hardware: {{ "same": (up: "1 Gbit/s", down: "1 Gbit/s", cores: 4) }}),
            network: (gossip: {choice}, links: {links}, topology: RandomRegular(degree: 12)),
            consensus: Broadcast(payload: "{payload}", interval: "20 s")"#
        );
        check(&sections, |record| {
            let arrived = record.node_blocks.iter().filter(|row| row.arrived_ns.is_some());
            ensure(arrived.count() == 4 * 60, "an item did not reach every node")?;
            let sums = |kind: usize| {
                record.nodes.iter().map(move |node| (node.sent_bytes[kind], node.received_bytes[kind]))
            };
            let is_conserved = |kind: usize| {
                sums(kind).map(|sum| sum.0).sum::<u64>()
                    == sums(kind).map(|sum| sum.1).sum::<u64>() + record.lost_bytes[kind]
            };
            ensure((0..MessageKind::COUNT).all(is_conserved), "bytes were sent that never arrived")
        })?;
    }
    Ok(())
}

/// Checks a workload: its blocks can be executed, are not all empty, keep the chain's limits, and are repeatable.
///
/// # Errors
/// The first violation.
pub fn check_workload(choice: &str) -> Result<(), String> {
    for (gas, transactions) in [(2_000_000, 1_000), (30_000_000, 5)] {
        let sections = format!(
            r#"base: "hotstuff", run: (blocks: 4, warm_up: 0), nodes: (count: 4), network: (topology: FullMesh, gossip: Direct),
            chain: (gas_limit: "{gas} gas", transaction_limit: {transactions}), workload: {choice}"#
        );
        check(&sections, |record| {
            ensure(record.blocks.iter().any(|block| block.transactions > 0), "all blocks are empty")?;
            ensure(
                record.blocks.iter().all(|b| b.gas_used <= gas && b.transactions <= transactions),
                "a block exceeds a limit",
            )
        })?;
    }
    Ok(())
}

fn ensure(holds: bool, violation: &str) -> Checked {
    if holds { Ok(()) } else { Err(violation.into()) }
}

/// Runs a scenario, and applies the common checks and then `specific_check`.
fn check(sections: &str, specific_check: impl Fn(&RunRecord) -> Checked) -> Result<(), String> {
    let text = format!("(version: 2, {sections})");
    let checked = || {
        let model =
            Scenario::parse(&text, Path::new("conformance.ron"), &Library::default(), &Changes::default())?
                .base;
        let record = repeatable_run(model)?;
        for row in &record.node_blocks {
            let start_ns = record.blocks[row.block as usize].slot_start_ns;
            let spans =
                [(row.verified_ns.or(row.arrived_ns), Some(row.to_verified)), (row.final_ns, row.to_final)];
            let adds_up = |(at_ns, parts)| {
                Option::zip(at_ns, parts)
                    .is_none_or(|(at_ns, parts): (u64, Breakdown)| start_ns + parts.total_ns() == at_ns)
            };
            ensure(spans.into_iter().all(adds_up), "the parts of a delay do not add up")?;
        }
        specific_check(&record)
    };
    checked().map_err(|violation| format!("{violation}\nin the scenario {text}"))
}

/// Runs a model in one go, from a checkpoint, and in partitions. The last exposes state that nodes share.
fn repeatable_run(mut model: Model) -> Checked<RunRecord> {
    let finish = |mut simulation: Simulation| simulation.run().map(|()| simulation.finish());
    let record = finish(Simulation::of(model.clone())?)?;
    let mut simulation = Simulation::of(model.clone())?;
    simulation.run_until(SimTime::MAX, record.events / 8)?;
    let saved = simulation.checkpoint();
    simulation.run()?;
    simulation.restore(&saved);
    ensure(finish(simulation)?.digest == record.digest, "a run from a checkpoint has another digest")?;
    for partitions in (2..=3).filter(|_| !record.model.network.links.shares_both_ends()) {
        model.run.partitions = partitions;
        let split = finish(Simulation::of(model.clone())?)?;
        let is_same = (&split.digest, &split.nodes, &split.node_blocks)
            == (&record.digest, &record.nodes, &record.node_blocks);
        ensure(is_same, "partitions change the result: do nodes share state?")?;
    }
    Ok(record)
}
