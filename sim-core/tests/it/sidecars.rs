//! Sidecars, classes of validation and times that depend on the block, against times worked out by hand.

use crate::common::assert_partition_invariant;
use crate::common::uniform::{from_the_start, measured, median_ms, run, scenario};
use sim_core::{RunRecord, Simulation};
use sim_model::records::record::NodeBlockRecord;

const FULL: [&str; 6] = [
    "workload=Fill(Transfers)",
    "chain.gas_limit=4200 kgas",
    "chain.slot=12 s",
    "execution.speed=0.1",
    "run.blocks=4",
    "run.warm_up=1",
];
const SLOTS: &str = "consensus=Slots()";
const EPBS: [&str; 3] = [
    r#"consensus=Slots(payload: Later(reveal: "4 s", committee: 16))"#,
    "chain.builders=(count: 1, share: 1)",
    "execution.pipeline=AfterVoting",
];
const PROTOCOLS: [&[&str]; 4] =
    [&[SLOTS], &EPBS, &["consensus=Voting()"], &["consensus=Nakamoto(confirmations: 2)"]];
const COLD: [&str; 3] = ["execution.profile=trie-2026", "execution.cached=0", "execution.disk.latency=2 ms"];

fn full(set: &[&[&str]]) -> RunRecord {
    run(&[&FULL, &set.concat()[..]].concat())
}

fn received(record: &RunRecord) -> impl Iterator<Item = &NodeBlockRecord> {
    record.node_blocks.iter().filter(|row| row.sender.is_some() && record.blocks[row.block as usize].measured)
}

/// From the arrival of the transactions until the block is verified.
fn validation_ms(record: &RunRecord) -> u64 {
    median_ms(
        received(record)
            .map(|row| row.verified_ns.expect("it is verified") - row.arrived_ns.expect("it has arrived")),
    )
}

fn disk_ms(record: &RunRecord) -> u64 {
    median_ms(measured(record).filter_map(|block| Some(block.execution.stages?.state?.disk_ns)))
}

#[track_caller]
fn assert_near(found_ms: u64, expected_ms: u64) {
    assert!(found_ms.abs_diff(expected_ms) <= 2, "{found_ms} ms, not {expected_ms}");
}

#[test]
fn what_waits_for_a_sidecar_is_late_by_its_delay_under_every_protocol() {
    for protocol in PROTOCOLS {
        let execution_ms = validation_ms(&full(&[protocol]));
        assert!((30..400).contains(&execution_ms), "{execution_ms}");
        // 200 transfers make the delay 500 ms.
        for (step, expected_ms) in
            [("Nothing", execution_ms), ("Execution", 530 + execution_ms), ("Verification", 530)]
        {
            let sidecar = format!(
                r#"chain.sidecars=[(size: "1 kB", delay: "100 ms + 2 ms * transactions", verify: "30 ms", awaited_by: {step})]"#
            );
            assert_near(validation_ms(&full(&[protocol, &[&sidecar]])), expected_ms);
        }
    }
}

#[test]
fn a_sidecar_takes_its_bytes_and_can_follow_another() {
    let bytes = |size: &str| -> u64 {
        let record = full(&[&[SLOTS, &format!(r#"chain.sidecars=[(size: "{size}")]"#)]]);
        record.nodes.iter().flat_map(|node| node.sent_bytes).sum::<u64>() / record.blocks.len() as u64
    };
    assert_eq!(bytes("1 kB + 10 B * transactions") - bytes("1 kB"), 9 * 2_000);
    let chained = r#"chain.sidecars=[(name: "a", size: "1 kB", from: Committee(8), after: "execution"),
        (size: "1 kB", from: Proposer, after: "a", awaited_by: Verification)]"#;
    assert_near(validation_ms(&full(&[&[SLOTS, chained]])), validation_ms(&full(&[&[SLOTS]])) + 200);
    assert_partition_invariant(scenario(&[&FULL[..], &[SLOTS, chained]].concat()).unwrap().base);
}

#[test]
fn an_early_access_list_hides_the_disk_for_as_long_as_its_head_start() {
    let listed: &[&str] = &["execution.algorithm=AccessList", "execution.prefetch=2"];
    let whole = full(&[&EPBS, &COLD, listed]);
    assert!((400..3_000).contains(&disk_ms(&whole)), "{}", disk_ms(&whole));
    // The builder has the block after 100 ms, and reveals the payload at 4 s.
    for (delay, saved_ms) in [("3.9 s", 0), ("3.6 s", 300), ("0 s", disk_ms(&whole))] {
        let sidecar = format!(r#"chain.sidecars=[(holds: AccessList, after: "block", delay: "{delay}")]"#);
        assert_near(
            validation_ms(&full(&[&EPBS, &COLD, listed, &[&sidecar]])),
            validation_ms(&whole) - saved_ms,
        );
    }
}

#[test]
fn each_class_waits_only_for_what_it_needs() {
    let sidecars = r#"chain.sidecars=[(holds: Witness, size: "1 kB", delay: "40 ms"), (holds: Proof, size: "1 kB", delay: "70 ms")]"#;
    let relays = "chain.builders=(share: 0, count: 1, relays: 1)";
    for protocol in [&EPBS[..], &[SLOTS, relays], &["consensus=Voting()", relays]] {
        let by = |class: &str| {
            let classes = format!("chain.validation=[(by: {class}), (of: Nodes(share: 0.2), by: Execution)]");
            full(&[protocol, &COLD[..2], &[sidecars, &classes]])
        };
        let executed = by("Execution");
        assert!(disk_ms(&executed) > 10);
        assert_near(validation_ms(&by("Witness")), 40 + validation_ms(&executed) - disk_ms(&executed));
        assert_near(validation_ms(&by("Proof")), 70);
        assert_near(validation_ms(&by("Sampling")), 0);
    }
}

#[test]
fn nodes_that_verify_proofs_download_only_their_columns() {
    let set = [
        "nodes.count=40",
        "workload=Fill(Calldata)",
        r#"network.protocols={"Payload": Columns(columns: 16, custody: 2, over: Flood)}"#,
        r#"chain.sidecars=[(holds: Proof, from: Provers(1), size: "1 B", verify: "7 ms")]"#,
        "chain.validation=[(by: Proof)]",
        "consensus.payload.block=1 B",
    ];
    let record = full(&[&EPBS, &set]);
    let executing = record.nodes.iter().filter(|node| node.execution_busy_ns > 0);
    assert_eq!(executing.count(), 2, "only the builder and the prover");
    // A larger custody adds one first copy per column and block.
    let copies = |record: &RunRecord| record.nodes.iter().map(|node| node.first_arrivals).sum::<u64>();
    let more = full(&[&EPBS, &set, &["network.protocols.Payload.custody=3"]]);
    assert_eq!(copies(&more) - copies(&record), 38 * record.blocks.len() as u64);
    assert!(measured(&record).all(|block| !block.empty));
}

#[test]
fn a_proposer_without_state_or_builders_delivers_nothing() {
    let kill = from_the_start(["Kill(Where(role: Builder))"]);
    let set =
        [&kill, r#"chain.sidecars=[(holds: Witness, size: "1 kB")]"#, "chain.validation=[(by: Witness)]"];
    let payloads = |set: &[&str]| measured(&full(&[&EPBS, set])).filter(|block| !block.empty).count();
    assert!(payloads(&set[..2]) > 2 && payloads(&set) == 0);
}

#[test]
fn the_committee_holds_each_payload_and_sidecar_to_its_own_deadline() {
    // Each makes only the payloads of odd slots late.
    for set in [
        r#"consensus.payload.due="4.15 s - 100 ms * (slot % 2)""#,
        r#"consensus.payload.reveal="5.85 s + 100 ms * (slot % 2)""#,
        r#"chain.sidecars=[(size: "1 kB", due: "if(slot % 2 == 1, 4.05 s, 4.15 s)")]"#,
    ] {
        let record = full(&[&EPBS, &[set, "run.blocks=5"]]);
        assert_eq!(
            measured(&record).filter(|block| block.empty).map(|block| block.slot).collect::<Vec<_>>(),
            [3, 5],
            "{set}"
        );
    }
}

#[test]
fn what_cannot_work_is_refused_with_its_place() {
    let cases = [
        (
            r#"sidecars=[(name: "a", size: "1 B", after: "a")]"#,
            "sidecars.0.after: this sidecar waits for itself",
        ),
        (
            r#"sidecars=[(size: "1 B", after: "1"), (size: "1 B", after: "2"), (size: "1 B", after: "1")]"#,
            "sidecars.1.after: this sidecar waits",
        ),
        (
            r#"sidecars=[(size: "1 B", from: Committee(2), after: "execution", awaited_by: Execution)]"#,
            "the execution that needs it",
        ),
        (r#"sidecars=[(size: "1 kB - size_bytes")]"#, "is negative for the largest block"),
        (r#"sidecars=[(size: "1 MB * gas_used")]"#, "is more than 1 GB"),
        (r#"sidecars=[(size: "1 s")]"#, "sidecars.0.size: this is not"),
        ("sidecars=[(holds: AccessList)]", "sidecars.0.holds: these blocks have no access lists"),
        (r#"sidecars=[(size: "1 B", from: Provers(1)), (size: "1 B", from: Provers(1))]"#, "sidecars.1.from"),
        ("validation=[(by: Sampling)]", "no validator executes"),
        ("validation=[(by: Proof)]", "validation.0.by: nobody proves"),
        ("validation=[(by: Witness)]", "nobody sends a witness"),
        ("validation=[(of: Node(1), by: Sampling)]", "has no builders"),
    ];
    for (set, cause) in cases {
        let error = scenario(&[&FULL[..], &[&format!("chain.{set}")]].concat()).map(drop).expect_err(set);
        assert!(error.contains(cause), "{error}");
    }
    let model = scenario(&[r#"chain.sidecars=[(size: "2 B - 1 B * slot")]"#]).unwrap().base;
    let error = Simulation::of(model).unwrap().run().map(drop).unwrap_err().to_string();
    assert!(error.contains("slot 3: `2 B - 1 B * slot` is negative"), "{error}");
}

#[test]
fn slices_of_a_payload_or_a_builders_block_are_executed_while_the_others_arrive() {
    // The uplink sends nine copies of each slice in turn.
    let slow = [r#"nodes.hardware={ "slow": (up: "2 Mbit/s", down: "1000 Gbit/s", cores: 8) }"#];
    let relays = r#"chain.builders=(share: 1, relay: (hardware: "slow"))"#;
    let payloads = [&EPBS[..], &["chain.builders.builder.hardware=slow"]].concat();
    for route in [
        &payloads[..],
        &[SLOTS, relays],
        &["consensus=Voting()", relays],
        &["chain.builders=(count: 2, relays: 0, share: 1, private: 0)"],
    ] {
        assert_near(
            validation_ms(&full(&[route, &slow, &["chain.slices=4"]])),
            validation_ms(&full(&[route, &slow])) / 4,
        );
    }
}

#[test]
fn publication_relays_and_proofs_work_without_a_clock() {
    let published_ms = |set: &[&str]| {
        median_ms(measured(&full(&[set])).map(|block| block.published_ns - block.slot_start_ns))
    };
    let (late, relays) =
        (r#"chain.publication=(at: "700 ms")"#, "chain.builders=(share: 1, count: 1, relays: 1)");
    assert_eq!(
        [published_ms(&[late]), published_ms(&[late, relays]), published_ms(&[relays])],
        [700, 800, 200]
    );
    let proofs = r#"chain.sidecars=[(from: Provers(1), size: "400 KiB", delay: "1 s", verify: "7 ms", awaited_by: Verification)]"#;
    assert_near(validation_ms(&full(&[&[proofs]])), 1_107);
    let further = r#"chains=[(name: "own", chain: (builders: (share: 1))), (name: "heir")]"#;
    let chains = scenario(&[relays, further]).unwrap().base.chains;
    assert_eq!(chains.iter().map(|chain| chain.beacon.is_some()).collect::<Vec<_>>(), [true, true, false]);
}

#[test]
fn a_deadline_that_no_sidecar_can_meet_is_named_and_no_payload_counts() {
    let early: &[&str] = &[r#"chain.sidecars=[(size: "1 kB", due: "1 s")]"#];
    let warnings = scenario(&[&FULL[..], &EPBS, early].concat()).unwrap().warnings;
    assert!(warnings.iter().any(|warning| warning.path == "chain.sidecars.0.due"), "{warnings:?}");
    let record = full(&[&EPBS, early]);
    assert!(record.blocks.iter().all(|block| block.empty));
    assert!(
        sim_core::analyse(&[record]).found.limits.iter().any(|binding| binding.limit.key == "chain.sidecars")
    );
}

#[test]
fn keys_of_a_sidecar_that_change_nothing_are_named() {
    for (key, idle, active) in [
        ("needed", "from: Committee(3), needed: 2", "chain.sidecars.0.awaited_by=Execution"),
        ("topic", "topic: AccessList", "network.protocols=(AccessList: Announce())"),
        ("from", "from: Proposer", "chain.builders=(share: 1, count: 1)"),
        ("after", r#"after: "execution""#, "chain.sidecars.0.from=Committee(1)"),
    ] {
        let sidecar = format!(r#"chain.sidecars=[(size: "1 kB", {idle})]"#);
        let is_named = |more: &[&str]| {
            let warnings = scenario(&[&FULL[..], &[&sidecar], more].concat()).unwrap().warnings;
            warnings.iter().any(|warning| warning.path == format!("chain.sidecars.0.{key}"))
        };
        assert!(is_named(&[]) && !is_named(&[active]), "{key}");
    }
}
