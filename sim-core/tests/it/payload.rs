//! Blocks in two parts: what follows from each deadline.

use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use sim_model::net::message::MessageKind;
use sim_model::records::record::{BlockRecord, NodeRecord};
use std::path::Path;

fn scenario(text: &str) -> Result<Scenario, String> {
    let scenario = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    scenario.map_err(|error| error.to_string())
}

fn run(execution: &str, payload: &str, workload: &str) -> RunRecord {
    let text = format!(
        "(version: 2, base: \"ideal-glamsterdam\", seed: 4, run: (blocks: 12, warm_up: 1), nodes: (count: 40, stake: Equal, \
         hardware: {{ \"same\": (up: \"200 Mbit/s\", down: \"200 Mbit/s\", cores: 8) }}), network: (links: Fifo, \
         connections: ()), chain: (gas_limit: \"60 Mgas\"), execution: ({execution}), consensus: Slots(aggregate_by: \"6 s\", \
         payload: Later({payload})), workload: {workload})"
    );
    let mut simulation =
        Simulation::of(scenario(&text).unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

fn empty(record: &RunRecord) -> usize {
    record.blocks.iter().filter(|b| b.canonical && b.empty).count()
}

fn timely(record: &RunRecord) -> f64 {
    let sum = |f: fn(&NodeRecord) -> u64| record.nodes.iter().map(f).sum::<u64>();
    sum(|n| n.votes_timely) as f64 / sum(|n| n.votes_due) as f64
}

#[test]
fn nodes_vote_before_the_payload_is_there_and_execute_it_after() {
    let record = run("speed: 1", "", "Fill(Transfers)");
    assert_eq!((record.blocks.len(), empty(&record)), (13, 0));
    assert!(timely(&record) > 0.99);
    let mut seen = 0;
    for row in record.node_blocks.iter().filter(|row| row.accepted_ns.is_some() && row.verified_ns.is_some())
    {
        let start = record.blocks[row.block as usize].slot_start_ns;
        let since = |ns: Option<u64>| ns.expect("it came") - start;
        let builds = row.sender.is_none();
        assert!(since(row.accepted_ns) < 3_000_000_000, "{row:?}");
        assert!(
            since(row.arrived_ns) >= 3_000_000_000 && (builds || since(row.verified_ns) > 3_000_000_000),
            "{row:?}"
        );
        assert_eq!(row.to_verified.total_ns(), since(row.verified_ns), "{row:?}");
        if let (Some(parts), Some(_)) = (row.to_final, row.final_ns) {
            assert_eq!(parts.total_ns(), since(row.final_ns), "{row:?}");
        }
        seen += 1;
    }
    assert!(seen > 400, "{seen}");
}

#[test]
fn who_cannot_execute_a_payload_before_the_next_slot_builds_without_it() {
    let slow = run("algorithm: Serial, speed: 0.02", "", "Fill(Transfers)");
    let times: Vec<u64> = slow.blocks.iter().map(|b| b.execution.scheduled_ns).collect();
    assert!(empty(&slow) > 3, "{} of {}: {times:?}", empty(&slow), slow.blocks.len());
    assert!(slow.blocks.iter().filter(|b| b.empty).all(|b| b.gas_used == 0 && b.transactions == 0));
}

#[test]
fn what_was_in_a_payload_that_was_withheld_is_included_later() {
    let people = "Users(rate: \"4 tx/s\", accounts: 300)";
    let record = run("speed: 1", "withheld: 0.3", people);
    let (none, some) = (run("speed: 1", "", people), empty(&record));
    assert!((2..10).contains(&some), "{some}");
    let users = |record: &RunRecord| record.transactions.iter().filter(|t| t.included_ns.is_some()).count();
    assert!(users(&record) * 10 >= users(&none) * 7, "{} of {}", users(&record), users(&none));
    let blocks: Vec<&BlockRecord> = record.blocks.iter().collect();
    let inside = record.transactions.iter().filter_map(|t| t.block);
    assert!(inside.into_iter().all(|block| !blocks[block as usize].empty));
}

#[test]
fn a_payload_after_its_deadline_is_left_out_by_the_committee() {
    let record = run("speed: 1", "due: \"3.01 s\"", "Fill(Transfers)");
    assert!(empty(&record) >= 10, "{}", empty(&record));
}

#[test]
fn deadlines_out_of_order_are_refused_with_both_lines() {
    let refused = |payload: &str, more: &str| {
        let text = format!(
            "(version: 2, base: \"ideal-glamsterdam\", consensus: Slots(aggregate_by: \"6 s\", payload: Later({payload})){more})"
        );
        scenario(&text).map(|_| ()).expect_err("it cannot be")
    };
    let due = refused("due: \"2 s\"", "");
    assert!(due.contains("consensus.payload.due") && due.contains("chain.attest_by"), "{due}");
    let votes = refused("due: \"8 s\", votes: \"7 s\"", "");
    assert!(votes.contains("consensus.payload.votes") && votes.contains("consensus.payload.due"), "{votes}");
    let late = refused("votes: \"13 s\"", "");
    assert!(late.contains("consensus.payload.votes") && late.contains("chain.slot"), "{late}");
    let pipeline = refused("", ", execution: (pipeline: BeforeVoting)");
    assert!(pipeline.contains("execution.pipeline") && pipeline.contains("consensus.payload"), "{pipeline}");
}

#[test]
fn nodes_execute_a_later_payload_after_voting_without_being_told() {
    let text = r#"(version: 2, base: "ideal-ethereum", consensus: Slots(payload: Later()))"#;
    let pipeline = scenario(text).expect("one key suffices").base.chains[0].execution.pipeline;
    assert_eq!(pipeline, sim_model::execution::params::Pipeline::AfterVoting);
}

#[test]
fn who_was_down_when_a_payload_came_fetches_it() {
    // Down from 2 s to 5 s into a slot: the block is there, its payload is not.
    let text = "(version: 2, base: \"ideal-glamsterdam\", seed: 4, run: (blocks: 14, warm_up: 1), nodes: (count: 40, stake: Equal), \
                chain: (gas_limit: \"30 Mgas\"), workload: Fill(Transfers), interventions: [(at: \"50 s\", change: \
                Kill(Region(\"eu-central-1\"))), (at: \"53 s\", change: Restore(Region(\"eu-central-1\")))])";
    let mut simulation =
        Simulation::of(scenario(text).unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    let record = simulation.finish();
    let last = record.blocks.len() as u32 - 1;
    let there =
        record.node_blocks.iter().filter(|row| row.block == last && row.verified_ns.is_some()).count();
    assert_eq!(there, 40, "some never caught up");
}

#[test]
fn an_access_list_that_travels_apart_is_waited_for() {
    let run = |list: &str, protocols: &str| {
        let text = format!(
            "(version: 2, base: \"ideal-glamsterdam\", seed: 4, run: (blocks: 10, warm_up: 1), nodes: (count: 40, stake: Equal), \
             network: (jitter: Measured{protocols}), chain: (gas_limit: \"15 Mgas\", sidecars: [{list}]), consensus: \
             Slots(aggregate_by: \"6 s\"), workload: Fill(Transfers))"
        );
        let mut simulation =
            Simulation::of(scenario(&text).unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
        simulation.run().expect("it runs");
        let record = simulation.finish();
        for row in record.node_blocks.iter().filter(|row| row.verified_ns.is_some()) {
            let start = record.blocks[row.block as usize].slot_start_ns;
            assert_eq!(row.to_verified.total_ns(), row.verified_ns.expect("just asked") - start, "{row:?}");
        }
        let times: Vec<u64> = record.node_blocks.iter().filter_map(|row| row.verified_ns).collect();
        let waited = record.node_blocks.iter().filter(|row| row.blobs_ns > 0).count();
        (times.iter().sum::<u64>() / times.len() as u64, waited, empty(&record))
    };
    let (inside, apart) = (run("", ""), run("(holds: AccessList)", ""));
    // Both parts together are as large: they are complete about as soon.
    assert!(inside.0.abs_diff(apart.0) < 500_000_000 && inside.1 == 0, "{inside:?} {apart:?}");
    // The payload goes straight to everybody, and the list from neighbour to neighbour: some wait for it.
    let slow = run("(holds: AccessList)", ", protocols: { \"Payload\": Direct }");
    assert!(slow.1 > 20 && slow.1 > apart.1, "{slow:?} {apart:?}");
    assert_eq!((inside.2, apart.2), (0, 0));
}

#[test]
fn inclusion_lists_cost_their_bytes() {
    let sent = |lists: &str| {
        let text = format!(
            "(version: 2, base: \"ideal-glamsterdam\", seed: 4, run: (blocks: 10, warm_up: 0), nodes: (count: 40), network: (gossip: \
             Flood, topology: RandomRegular(degree: 4)), workload: Empty, consensus: Slots(aggregate_by: \"6 s\"{lists}))"
        );
        let mut simulation =
            Simulation::of(scenario(&text).unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
        simulation.run().expect("it runs");
        let kind = MessageKind::Transactions as usize;
        simulation.finish().nodes.iter().map(|n| n.sent_bytes[kind]).sum::<u64>()
    };
    // Each of 40 nodes sends it to its other three neighbours, and its publisher to four.
    let copies = 40 * 3 + 1;
    assert_eq!(sent(", inclusion_lists: 16") - sent(""), 10 * 16 * copies * 8192);
    assert_eq!(sent(", inclusion_lists: 4, inclusion_list: \"1 KiB\"") - sent(""), 10 * 4 * copies * 1024);
    assert_eq!(sent(", inclusion_lists: 0"), sent(""));
}

#[test]
fn rollups_post_to_a_chain_whose_payloads_may_be_missing() {
    let fleet = |payload: &str| {
        let text = format!(
            "(version: 2, base: \"ideal-glamsterdam\", seed: 4, run: (blocks: 40, warm_up: 1), nodes: (count: 40, stake: Equal), \
             consensus: Slots(aggregate_by: \"6 s\", payload: Later({payload})), workload: Empty, rollups: [Fleet(preset: \
             \"op-like\", count: 3, demand: (rate: \"4 tx/s\"), batch: (max_delay: \"24 s\"))])"
        );
        let mut simulation =
            Simulation::of(scenario(&text).unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
        simulation.run().expect("everything is accounted for");
        simulation.finish()
    };
    let (sound, holes) = (fleet(""), fleet("withheld: 0.3"));
    assert!(empty(&holes) > 5, "{}", empty(&holes));
    let posted = |record: &RunRecord| record.rollups.batches.iter().filter(|b| b.slot.is_some()).count();
    assert!(posted(&sound) > 10 && posted(&holes) > 10, "{} {}", posted(&sound), posted(&holes));
    for batch in holes.rollups.batches.iter().filter_map(|batch| batch.slot) {
        assert!(holes.blocks.iter().any(|b| b.slot == batch && b.canonical && !b.empty), "slot {batch}");
    }
    let mut settled = [0, 0];
    for (count, record) in settled.iter_mut().zip([&sound, &holes]) {
        for tx in &record.rollups.transactions {
            let Some(final_ns) = tx.final_ns else { continue };
            assert!(tx.posted_ns.is_some_and(|posted_ns| posted_ns > 0 && posted_ns <= final_ns), "{tx:?}");
            *count += 1;
        }
    }
    assert!(settled[0] > 300 && settled[1] > 200, "{settled:?}");
}
