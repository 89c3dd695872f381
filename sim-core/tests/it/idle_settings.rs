//! A setting without effect draws a warning, and no warning denies an effect that exists.

use sim_core::{Changes, Library, Model, RunRecord, Scenario, Simulation};
use sim_scenario::WarningKind;
use sim_scenario::warnings::is_note;
use std::path::Path;

const SMALL: &str = r#"base: "hotstuff", run: (blocks: 3, warm_up: 0), nodes: (count: 12, regions: { "eu-central-1": 1 }),
    network: (connections: (), topology: FullMesh), chain: (slot: "3 s"), consensus: Slots(), workload: Empty,
    execution: (profile: "trie-2026")"#;
const CODED: &str = r#"base: "monad", run: (blocks: 4, warm_up: 0), nodes: (count: 100), chain: (gas_limit: "10 Mgas"),
    workload: Fill(Calldata)"#;
const USERS: &str = r#"Users(rate: "5 tx/s", accounts: 40, mix: { "transfer": 1 })"#;

fn with(text: &str, changes: &Changes) -> Scenario {
    Scenario::parse(&format!("(version: 1, {text})"), Path::new("test.ron"), &Library::default(), changes)
        .unwrap_or_else(|error| panic!("{changes:?}: {error}"))
}

fn parse(text: &str, set: &[&str]) -> Scenario {
    with(
        text,
        &Changes { set: set.iter().map(|setting| (*setting).to_owned()).collect(), ..Changes::default() },
    )
}

fn run(model: &Model) -> RunRecord {
    let mut simulation = Simulation::of(model.clone()).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

/// The keys that are reported to have no effect.
fn idle(text: &str, set: &[&str]) -> Vec<String> {
    let warnings = parse(text, set).warnings.into_iter();
    warnings.filter(|warning| warning.kind == WarningKind::NoEffect).map(|warning| warning.path).collect()
}

fn about_coding(text: &str, set: &[&str]) -> Vec<String> {
    let messages = parse(text, set).warnings.into_iter().map(|warning| warning.message);
    messages.filter(|message| message.contains("cannot compensate")).collect()
}

/// A fleet of one rollup that draws no warning, with further keys.
fn fleet(keys: &str) -> String {
    format!(
        r#"rollups=[Fleet(proof: Off, batch: (max_delay: "2 s", compression: 1), demand: (rate: "5 tx/s", accounts: 40), {keys})]"#
    )
}

#[test]
fn a_key_that_is_set_inside_an_idle_group_of_the_preset_draws_the_warning() {
    let text = r#"base: "mainnet", nodes: (count: 30), consensus: Voting()"#;
    let warnings = parse(text, &["chain.publication.share=0.5"]).warnings;
    assert!(
        warnings
            .iter()
            .any(|warning| warning.path == "chain.publication.share"
                && warning.kind == WarningKind::NoEffect),
        "{warnings:?}"
    );
}

#[test]
fn warnings_have_kinds() {
    let kinds =
        |set: &[&str]| parse(SMALL, set).warnings.iter().map(|warning| warning.kind).collect::<Vec<_>>();
    assert_eq!(kinds(&["execution.speed=2"]), [WarningKind::NoEffect]);
    assert_eq!(
        kinds(&["workload=Fill(Calldata)", r#"chain.gas_limit="9 Ggas""#]),
        [WarningKind::Unreachable]
    );
    assert_eq!(kinds(&[r#"compare=[("same", {})]"#]), [WarningKind::Other]);
    let scaled = ["network.bandwidth=2", r#"compare=[("more", { "network.bandwidth": 3 })]"#];
    assert_eq!(kinds(&scaled), [WarningKind::Note]);
    assert!(is_note(&parse(SMALL, &scaled).warnings[0]));
    // Naming the arm keeps the kind.
    assert_eq!(kinds(&[r#"compare=[("faster", { "execution.speed": 2 })]"#]), [WarningKind::NoEffect]);
}

#[test]
fn erasure_coding_must_cover_offline_relays_and_loss_together() {
    let outage = r#"interventions=[(at: "0 s", change: Kill(Stake(share: "30 %")))]"#;
    let loss = "network.connections.loss=0.2";
    let said = about_coding(CODED, &[outage, loss]);
    assert!(said.len() == 1 && said[0].contains("packet loss and the 30 % of its relays"), "{said:?}");
    let healed = r#"interventions=[(at: "0 s", change: Kill(Nodes(share: "30 %"))), (at: "0 s", change: Restore(All))]"#;
    let repair = r#"network.gossip.repair="200 ms""#;
    for set in [
        &[outage][..],
        &[loss],
        &[healed, loss],
        &[outage, loss, "network.gossip.set=1000"],
        &[outage, loss, repair],
    ] {
        assert_eq!(about_coding(CODED, set), [""; 0], "{set:?}");
    }
    // Outages add up, whatever selects their nodes, and each layer of a tree can lose a chunk.
    let nodes: String =
        (0..30).map(|node| format!(r#"(at: "{node} ms", change: Kill(Node({node}))), "#)).collect();
    let singly = format!("interventions=[{nodes}]");
    for set in
        [[&singly, loss], [outage, "network.gossip.redundancy=1.3"], [outage, "network.gossip.fan_out=3"]]
    {
        assert_eq!(about_coding(CODED, &set).len(), 1, "{set:?}");
    }
}

#[test]
fn online_nodes_miss_messages_where_the_warning_about_erasure_coding_says_so() {
    let text = r#"base: "broadcast", run: (blocks: 6, warm_up: 0), nodes: (count: 60), network: (links: Fifo, gossip: Coded(redundancy: 2.5)),
        consensus: Broadcast(payload: "100 kB"), interventions: [(at: "0 s", change: Kill(Nodes(share: "30 %")))]"#;
    for (set, misses) in [("network.connections.loss=0", false), ("network.connections.loss=0.2", true)] {
        let record = run(&parse(text, &[set]).base);
        let arrived = record.node_blocks.iter().filter(|row| row.arrived_ns.is_some()).count();
        assert!(!record.blocks.is_empty());
        assert_eq!(arrived < 42 * record.blocks.len(), misses, "{set}: {arrived}");
        assert_eq!(about_coding(text, &[set]).len(), usize::from(misses), "{set}");
    }
}

#[test]
fn a_warning_stays_if_it_holds_for_one_run_and_names_its_runs() {
    let lossy = ["network.connections.loss=0.2", "network.gossip.redundancy=1.7"];
    let alone = about_coding(CODED, &lossy).remove(0);
    let said = |arms: &str| about_coding(CODED, &[lossy[0], lossy[1], &format!("compare=[{arms}]")]);
    let (repair, other) =
        (r#"("repair", { "network.gossip.repair": "200 ms" })"#, r#"("other", { "seed": 2 })"#);
    assert_eq!(said(other), std::slice::from_ref(&alone));
    assert_eq!(said(repair), [format!("{alone} (in the baseline)")]);
    assert_eq!(
        said(&format!("{other}, {repair}")),
        [format!(r#"{alone} (in the baseline and the arm "other")"#)]
    );
    // The arm causes the problem, although the warning points at a key of the baseline.
    let lean = r#"compare=[("lean", { "network.gossip.redundancy": 1.7 })]"#;
    assert_eq!(about_coding(CODED, &[lossy[0], lean]), [format!(r#"{alone} (in the arm "lean")"#)]);
}

#[test]
fn a_value_has_no_effect_only_if_no_run_uses_it() {
    let users = format!("workload={USERS}");
    let said = |algorithm: &str, arm: &str| {
        let set = [format!("execution.algorithm={algorithm}"), format!(r#"compare=[("arm", {{ {arm} }})]"#)];
        idle(
            SMALL,
            &[&users, "execution.profile=tests/profiles/disk.ron", "execution.cores=4", &set[0], &set[1]],
        )
    };
    assert_eq!(said("Serial", r#""execution.algorithm": BlockStm"#), [""; 0]);
    assert_eq!(said("BlockStm", r#""execution.algorithm": Serial"#), [""; 0]);
    assert_eq!(said("Serial", r#""execution.algorithm": BlockStm, "execution.cores": 8"#), [""; 0]);
    assert_eq!(
        said("BlockStm", r#""execution.algorithm": Serial, "execution.cores": 8"#),
        ["execution.cores"]
    );
    assert_eq!(said("Serial", r#""workload": Empty"#), ["execution.cores"]);
    let replaced = [&users, "workload.instances=3", r#"compare=[("full", { "workload": Fill(Transfers) })]"#];
    assert_eq!(idle(SMALL, &replaced), ["workload.instances"]);
}

#[test]
fn a_value_has_no_effect_only_if_no_chain_or_fleet_uses_it() {
    let epochs = "chain.epochs=(slots: 2)";
    let second = |keys: &str| format!(r#"chains=[(name: "second", {keys})]"#);
    assert_eq!(
        idle(
            SMALL,
            &[epochs, &second("consensus: Voting(pipelined: true, votes_to: NextLeader, recovers: true)")]
        ),
        [""; 0]
    );
    assert_eq!(
        idle(
            SMALL,
            &[
                epochs,
                "consensus=Voting(pipelined: true, votes_to: NextLeader, recovers: true)",
                &second("consensus: Slots()")
            ]
        ),
        [""; 0]
    );
    assert_eq!(
        idle(
            SMALL,
            &[epochs, "consensus=Voting(pipelined: true, votes_to: NextLeader, recovers: true)", &second("")]
        ),
        ["chain.epochs"]
    );
    let with_own_epochs = second(
        r#"consensus: Voting(pipelined: true, votes_to: NextLeader, recovers: true), chain: (epochs: (slots: 2), attest_by: "1 s")"#,
    );
    assert_eq!(idle(SMALL, &[&with_own_epochs]), ["chains.0.chain.epochs", "chains.0.chain.attest_by"]);
    let busy = second(&format!("workload: {USERS}, execution: (speed: 3)"));
    assert_eq!(idle(SMALL, &["execution.speed=2", &busy]), ["execution.speed"]);

    let parallel = fleet("execution: (algorithm: BlockStm)");
    assert_eq!(idle(SMALL, &["execution.algorithm=Serial", "execution.cores=2", &parallel]), [""; 0]);
    let cores = r#"interventions=[(at: "1 s", change: Cores(2))]"#;
    assert_eq!(idle(SMALL, &["execution.algorithm=Serial", cores, &parallel]), [""; 0]);
    let profile =
        ["execution.profile=tests/profiles/memory.ron", r#"nodes.clients={ "geth": 1 }"#, &parallel];
    assert_eq!(idle(SMALL, &profile), [""; 0]);
}

#[test]
fn users_have_no_choice_with_one_rollup() {
    let chosen = fleet(r#"economy: (classes: [(policy: Choice(scale: "20 gwei"))])"#);
    assert_eq!(idle(SMALL, &[&chosen]), ["rollups.0.economy.classes.0"]);
    assert_eq!(run(&parse(SMALL, &[&chosen]).base).digest, run(&parse(SMALL, &[&fleet("")]).base).digest);
    assert_eq!(idle(SMALL, &[&chosen, "rollups.0.count=2"]), [""; 0]);
}

#[test]
fn a_region_with_a_machine_of_any_role_is_not_called_empty() {
    let kill = r#"interventions=[(at: "1 s", change: Kill(Region("us-east-1")))]"#;
    let there = r#"(regions: ["us-east-1"])"#;
    for role in [
        format!("chain.builders=(relay: {there})"),
        format!("chain.builders=(builder: {there})"),
        format!(r#"chain.sidecars=[(from: Provers(1), size: "400 KiB", prover: {there})]"#),
        fleet(&format!("sequencer: {there}")),
        fleet(&format!("follower: {there}")),
    ] {
        assert_eq!(idle(SMALL, &[&role, kill]), [""; 0], "{role}");
        let [up, down] = [&[role.as_str()][..], &[&role, kill]].map(|set| run(&parse(SMALL, set).base));
        assert!(up.digest != down.digest || up.lost_bytes != down.lost_bytes, "{role}");
        assert!(!down.warnings.iter().any(|warning| warning.message.contains("selects no node")), "{role}");
    }
    let unused = r#"chain.builders=(relays: 1, relay: (regions: ["eu-central-1", "us-east-1"]))"#;
    assert_eq!(idle(SMALL, &[unused, kill]), ["interventions.0.change"]);
}

#[test]
fn what_changes_empty_blocks_is_not_said_to_have_no_effect() {
    let clients = "execution.profile=geth-trie-2026";
    for set in [
        [clients, "execution.speed=0.01"],
        [clients, r#"interventions=[(at: "1 s", change: ExecutionSpeed(0.01))]"#],
        ["seed=1", r#"execution.profile="tests/profiles/geth.ron""#],
        ["seed=1", r#"interventions=[(at: "1 s", change: Pipeline(AfterVoting))]"#],
        ["network.gossip=Flood", "network.protocols.Proof=Gossipsub(mesh: 4)"],
    ] {
        assert_eq!(idle(SMALL, &set), [""; 0], "{set:?}");
        let [with, without] = [&set[..], &set[..1]].map(|set| run(&parse(SMALL, set).base));
        assert!(with.digest != without.digest || with.mesh.is_some() != without.mesh.is_some(), "{set:?}");
    }
}

#[test]
fn nodes_that_have_returned_can_fail_again() {
    let again = r#"interventions=[(at: "1 s", change: Kill(Nodes(share: "50 %"))),
        (at: "2 s", change: Restore(Nodes(share: "25 %"))), (at: "3 s", change: Kill(Nodes(share: "50 %")))]"#;
    assert_eq!(idle(SMALL, &[again]), [""; 0]);
}

#[test]
fn long_values_of_vs_run_under_short_unique_names() {
    let outage = |node: u32| {
        format!(
            "interventions=[(at: \"1 s\", change: Kill(Region(\"eu-central-1\"))),\n(at: \"2 s\", change: Restore(Node({node}))), \
             (at: \"3 s\", change: Restore(All))]"
        )
    };
    let vs = vec![outage(1), outage(2), "seed=3".to_owned()];
    let scenario = with(SMALL, &Changes { vs, ..Changes::default() });
    let names: Vec<&str> = scenario.arms.iter().map(|arm| arm.name.as_str()).collect();
    assert!(names[0] != names[1] && names[2] == "seed=3", "{names:?}");
    assert!(
        names[..2].iter().all(|name| name.starts_with("interventions=[") && name.len() <= 80),
        "{names:?}"
    );
    assert_eq!(scenario.arms[1].interventions.len(), 3);
}

#[test]
fn mechanisms_that_nobody_uses_draw_a_warning() {
    let warns =
        |key: &str, set: &[&str]| parse(SMALL, set).warnings.iter().any(|warning| warning.path == key);
    let late = |share: &str| format!(r#"chain.publication=(at: "500 ms", share: {share})"#);
    assert_eq!(idle(SMALL, &[&late("0")]), ["chain.publication.at"]);
    assert!(!warns("chain.publication.at", &[&late("0.5")]));
    assert!(warns("chain.builders.relays", &["chain.builders=(share: 0, relays: 2, count: 2)"]));
    assert!(!warns("chain.builders.relays", &["chain.builders=(share: 0.5, relays: 2, count: 2)"]));
    assert!(warns(
        "chain.sidecars.0.prover.speed",
        &[r#"chain.sidecars=[(from: Provers(2), size: "1 kB", prover: (speed: 2))]"#]
    ));
    assert!(warns("chain.blobs", &["consensus=Broadcast()", r#"chain.blobs="bpo2""#]));
    let proven =
        |holds: &str| format!(r#"chain.sidecars=[(holds: {holds}, from: Provers(2), size: "1 kB")]"#);
    assert!(warns("chain.sidecars.0.holds", &[&proven("Witness")]));
    assert!(!warns("chain.sidecars.0.holds", &[&proven("Proof")]));
    let payloads = r#"consensus=Slots(payload: Later(reveal: "1 s", due: "2 s"))"#;
    let timed = idle(SMALL, &[payloads, "chain.builders=(count: 2, share: 1)", &proven("Proof")]);
    assert!(!timed.iter().any(|key| key.starts_with("consensus.payload")), "{timed:?}");
    let users = format!("workload={USERS}");
    for (fee, is_named) in [("chain.base_fee=0 gwei", true), ("chain.base_fee=1 gwei", false)] {
        assert_eq!(warns("chain.gas_demand", &[&users, "chain.gas_demand=1 Mgas", fee]), is_named);
    }
    let censor = r#"interventions=[(at: "0 s", change: Behave(of: Node(2), proposes: false, censors: 0.5))]"#;
    assert!(warns(
        "interventions.0.change.censors",
        &[&users, "consensus=Slots(inclusion_lists: 2)", censor]
    ));
}

#[test]
fn a_key_that_is_set_inside_an_idle_choice_of_the_preset_draws_the_warning() {
    let text = r#"base: "aptos", nodes: (count: 30), consensus: Broadcast()"#;
    assert!(idle(text, &["execution.pipeline.blocks=2"]).contains(&"execution.pipeline.blocks".to_owned()));
    assert!(idle(text, &["workload.rate=5 tx/s"]).contains(&"workload.rate".to_owned()));
    for workload in ["workload=Users()", "workload=Opaque()"] {
        assert!(parse(text, &[workload]).base == parse(text, &["workload=Empty"]).base, "{workload}");
    }
    let capped = r#"base: "solana-alpenglow", nodes: (count: 30), workload: Empty, chain: (blobs: "bpo2")"#;
    for (key, value) in [("chain.fee_market.cap", "0.8"), ("chain.fee_market", "Eip1559()")] {
        let warnings = parse(capped, &[&format!("{key}={value}")]).warnings;
        assert!(warnings.iter().any(|warning| warning.path == key), "{warnings:?}");
    }
    assert!(idle(CODED, &[r#"network.forward.check="5 ms""#]).contains(&"network.forward.check".to_owned()));
}

#[test]
fn the_protocol_for_votes_carries_reproposals() {
    let votes = "network.protocols.Votes=Direct";
    assert_eq!(
        idle(SMALL, &["consensus=Voting(pipelined: true, votes_to: NextLeader, recovers: false)", votes]),
        ["network.protocols.Votes"]
    );
    assert!(
        idle(SMALL, &["consensus=Voting(pipelined: true, votes_to: NextLeader, recovers: true)", votes])
            .is_empty()
    );
}

#[test]
fn a_behaviour_of_builders_and_relays_is_described_truly() {
    let says = |relays: &str, behaviour: &str, text: &str| {
        let behave = format!(r#"interventions=[(at: "0 s", change: Behave({behaviour}))]"#);
        let warnings = parse(SMALL, &[&format!("workload={USERS}"), relays, &behave]).warnings;
        warnings.iter().any(|warning| warning.message.contains(text))
    };
    let (relays, censors) = ("chain.builders.share=1", "proposes: false, censors: 0.5");
    assert!(says(
        relays,
        r#"of: Where(role: Relay), publishes_late: "1 s""#,
        "not those that they build or relay"
    ));
    assert_eq!(["seed=1", relays].map(|set| says(set, censors, "could leave out")), [true, false]);
}

#[test]
fn a_client_costs_time_also_for_opaque_blocks() {
    let set = ["workload=Opaque()", r#"execution.profile="tests/profiles/geth.ron""#];
    assert_eq!(idle(SMALL, &set), [""; 0]);
    assert_ne!(run(&parse(SMALL, &set).base).digest, run(&parse(SMALL, &set[..1]).base).digest);
}

#[test]
fn keys_that_a_run_hardly_uses_are_named() {
    let (epochs, users) = ("chain.epochs=(slots: 32)", format!("workload={USERS}"));
    let second = r#"chains=[(name: "second", consensus: Slots(), workload: Empty)]"#;
    // A key with a value, the changes under which it draws a warning, and those under which it does not.
    let step = "rollups.0.batch.controller=Step";
    let rows: [(&str, &[&str], &[&str]); 11] = [
        ("chain.transaction_limit=5", &[&users, &fleet("")], &[&users]),
        (r#"chain.epochs.transition="1 s""#, &[epochs], &[epochs, "chain.epochs.until_final=true"]),
        ("chain.builders.relay.speed=0.5", &[], &[epochs]),
        (
            r#"rollups.0.batch.throttle_at="1 MB""#,
            &[&fleet(r#"size_limit: "20 kB""#), step],
            &[&fleet(""), step],
        ),
        (
            r#"chain.build_ahead="1 s""#,
            &[&users, "execution.pipeline=Deferred(blocks: 1)"],
            &[
                &users,
                "execution.pipeline=Deferred(blocks: 1)",
                r#"interventions=[(at: "1 s", change: Pipeline(BeforeVoting))]"#,
            ],
        ),
        (r#"chain.epochs.first_block="1 s""#, &[epochs], &[epochs, "run.blocks=32"]),
        ("chain.epochs.inactivity_quotient=8", &[epochs, "run.blocks=191"], &[epochs, "run.blocks=192"]),
        ("chain.fee_market=Windows()", &[&fleet("")], &[&users]),
        (r#"chain.build_ahead="1 s""#, &[&users, "execution.pipeline=Deferred(blocks: 1)"], &[&users]),
        (
            r#"chain.build_ahead="1 s""#,
            &[&users, "consensus=Voting(pipelined: true, votes_to: NextLeader, recovers: true)", second],
            &[&users, second],
        ),
        (r#"nodes.clients={ "tests/profiles/geth.ron": 1 }"#, &["consensus=Broadcast()"], &[]),
    ];
    for (change, hardly, much) in rows {
        let key = change.split('=').next().expect("a key");
        let warns = |set: &[&str]| {
            parse(SMALL, &[set, &[change]].concat()).warnings.iter().any(|warning| warning.path == key)
        };
        assert!(warns(hardly) && !warns(much), "{change}");
    }
}
