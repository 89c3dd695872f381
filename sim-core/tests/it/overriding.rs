//! A file, `--set` and an arm override what lies below them field by field.

use sim_core::{Changes, Library, Model, Scenario, Simulation, summarise};
use sim_report::metrics;
use sim_scenario::written;
use std::path::Path;

const PLAIN: &str = r#"run: (blocks: 8, warm_up: 2), chain: (gas_limit: "10 Mgas"), workload: Fill(Calldata),
  nodes: (count: 100, stake: ByHardware({ "datacenter": 1, "home-staker": 0 }))"#;

fn scenario(text: &str, set: &[&str]) -> Scenario {
    let changes =
        Changes { set: set.iter().map(|&change| change.to_owned()).collect(), ..Changes::default() };
    Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes).unwrap_or_else(|e| panic!("{e}"))
}

fn model(base: &str, keys: &str, set: &[&str]) -> Model {
    scenario(&format!("(version: 2, base: {base:?}, {keys})"), set).model()
}

/// The value in effect at a path, in RON.
fn value(model: &Model, path: &str) -> Option<String> {
    written::written(model).find(path).map(|node| node.to_ron())
}

fn measured(model: Model, metric: &str) -> f64 {
    let mut simulation = Simulation::of(model).unwrap();
    simulation.run().unwrap();
    metrics::find(metric).unwrap().read(&summarise(&simulation.finish())).number().unwrap()
}

fn arrived_p95_ms(network: &str) -> f64 {
    measured(model("ideal-ethereum", &format!("{PLAIN}, network: ({network})"), &[]), "arrived_p95_ms")
}

#[test]
fn packet_loss_delays_blocks() {
    let (plain, lossy) = (arrived_p95_ms(""), arrived_p95_ms("connections: (loss: 0.005)"));
    // Five times the loss more than halves the windows of residential nodes.
    assert!(lossy > 1.2 * plain, "{plain} ms, and {lossy} ms with loss");
}

#[test]
fn the_presets_own_gossip_changes_nothing_and_another_mesh_reaches_every_client() {
    let plain = arrived_p95_ms("");
    assert_eq!(arrived_p95_ms("gossip: Gossipsub(mesh: 8, idontwant: true)"), plain);
    // A node gets a block from each mesh peer that does not yet know that it has one.
    let duplicates = |mesh: u32| {
        let network = format!(
            r#"network: (connections: (clients: {{ "lighthouse": 1 }}), gossip: Gossipsub(mesh: {mesh}, idontwant: false))"#
        );
        measured(model("ideal-ethereum", &format!("{PLAIN}, {network}"), &[]), "duplicates_per_item")
    };
    let (five_peers, ten_peers) = (duplicates(8), duplicates(16));
    assert!(five_peers < 5.0 && (5.0..10.0).contains(&ten_peers), "{five_peers} and {ten_peers}");
}

#[test]
fn more_users_keep_the_presets_mix() {
    let keys = r#"run: (blocks: 32), nodes: (count: 30), workload: Users(rate: "36 tx/s")"#;
    let gas_per_second = measured(model("mainnet", keys, &[]), "gas_per_second");
    // The preset's 24 tx/s give 2.58 Mgas/s. The demand of 32 slots is drawn, and varies by several per cent.
    assert!((gas_per_second / (1.5 * 2.58e6) - 1.0).abs() < 0.1, "{gas_per_second}");
}

#[test]
fn inclusion_lists_leave_the_payload_apart_from_its_block() {
    let keys = "run: (blocks: 6, warm_up: 2), nodes: (count: 60), workload: Fill(Mainnet), consensus: Slots(inclusion_lists: 16)";
    let accepted_ms = measured(model("ideal-glamsterdam", keys, &[]), "accepted_p95_ms");
    // Votes wait only for the consensus block of 32 KiB. With the payload and its execution, they wait for over a second.
    assert!((200.0..300.0).contains(&accepted_ms), "{accepted_ms}");
}

#[test]
fn a_timeout_that_never_expires_leaves_finality_as_it_is() {
    let final_ms = |consensus: &str| {
        let keys = format!("run: (blocks: 16, warm_up: 4), nodes: (count: 40), {consensus}");
        measured(model("solana-alpenglow", &keys, &[]), "final_p50_ms")
    };
    assert_eq!(final_ms(r#"consensus: Voting(timeout: "2 s")"#), final_ms(""));
}

#[test]
fn a_file_a_group_on_the_command_line_and_a_path_agree() {
    let cases = [
        ("ideal-ethereum", "network: (connections: (loss: 0.005))", "network.connections.loss=0.005"),
        ("mainnet", r#"workload: Users(rate: "36 tx/s")"#, "workload.rate=36 tx/s"),
        ("rollups-2026", r#"workload: Users(rate: "36 tx/s")"#, "workload.rate=36 tx/s"),
        ("rollups-2026", "chain: (blobs: (max: 30))", "chain.blobs.max=30"),
        ("rollups-2026", r#"chain: (blobs: "bpo1")"#, "chain.blobs.schedule=bpo1"),
        (
            "ideal-glamsterdam",
            "consensus: Slots(payload: Later(committee: 64))",
            "consensus.payload.committee=64",
        ),
        ("monad", r#"nodes: (hardware: { "validator": (cores: 4) })"#, "nodes.hardware.validator.cores=4"),
        ("monad", r#"network: (latency: "2x")"#, "network.latency_scale=2"),
        (
            "mainnet",
            r#"network: (connections: (class_loss: { "full-node": 0.004 }))"#,
            "network.connections.class_loss.full-node=0.004",
        ),
    ];
    for (base, keys, path) in cases {
        let by_path = model(base, "seed: 1", &[path]);
        assert!(by_path != model(base, "seed: 1", &[]), "{path}");
        assert!(model(base, keys, &[]) == by_path, "{keys}");
        assert!(model(base, "seed: 1", &[&keys.replacen(": ", "=", 1)]) == by_path, "--set {keys}");
    }
}

#[test]
fn another_choice_a_mix_and_none_replace_the_whole() {
    let other = model("solana-alpenglow", "consensus: Slots", &[]);
    assert_eq!(value(&other, "consensus.vote").unwrap(), r#""240 B""#);
    let mixed = model("mainnet", r#"workload: Users(mix: { "erc20": 1 })"#, &[]);
    assert_eq!(value(&mixed, "workload.mix").unwrap(), "(erc20: 1)");
    assert_eq!(value(&mixed, "workload.rate").unwrap(), r#""24 tx/s""#);
    let off = model("mainnet", "network: (connections: None), chain: (builders: None)", &[]);
    assert_eq!([value(&off, "network.connections.headers"), value(&off, "chain.builders")], [None, None]);
    let unset = model("solana-alpenglow", "consensus: Voting(fast: None)", &[]);
    assert_eq!(
        [value(&unset, "consensus.fast"), value(&unset, "consensus.window")],
        [None, Some("4".to_owned())]
    );
}

#[test]
fn arms_and_further_chains_keep_the_fields_of_the_file() {
    let text = r#"(version: 1, nodes: (count: 30), workload: Users(rate: "5 tx/s", accounts: 500),
      chains: [(name: "second", workload: Users(rate: "7 tx/s"))],
      compare: [("more", { "workload": Users(rate: "9 tx/s") })])"#;
    let arm = &scenario(text, &[]).models()[1];
    let values =
        ["workload.rate", "workload.accounts", "chains.0.workload.rate", "chains.0.workload.accounts"];
    assert_eq!(values.map(|path| value(arm, path).unwrap()), [r#""9 tx/s""#, "500", r#""7 tx/s""#, "500"]);
}

#[test]
fn a_choice_that_is_named_anew_starts_from_the_preset() {
    let preset = model("solana-alpenglow", "seed: 1", &[]);
    assert!(model("solana-alpenglow", "consensus: Voting(window: 2)", &["consensus=Voting()"]) == preset);
    assert!(model("solana-alpenglow", "consensus: Nakamoto", &["consensus=Voting(window: 4)"]) == preset);
    let whole_blocks =
        model("broadcast", "network: (gossip: Announce(compact: true))", &["network.gossip=Announce()"]);
    assert_eq!(value(&whole_blocks, "network.gossip.compact").unwrap(), "false");
}

#[test]
fn the_deadlines_of_a_preset_follow_the_slot() {
    let short = model(
        "ideal-glamsterdam",
        r#"chain: (slot: "6 s"), consensus: Slots(payload: Later(committee: 64))"#,
        &[],
    );
    let paths =
        ["chain.attest_by", "consensus.aggregate_by", "consensus.payload.due", "consensus.payload.votes"];
    assert_eq!(
        paths.map(|path| value(&short, path).unwrap()),
        ["1.5 s", "3 s", "3 s", "4.5 s"].map(|time| format!("{time:?}"))
    );
}

#[test]
fn unsetting_a_key_that_is_not_set_changes_nothing() {
    for (base, keys) in [("rollups-2026", "seed: 1"), ("ideal-ethereum", "network: (connections: None)")] {
        for key in ["window=None", "loss=None", "loss=0"] {
            assert!(
                model(base, keys, &[&format!("network.connections.{key}")]) == model(base, keys, &[]),
                "{base}: {key}"
            );
        }
        assert!(model(base, keys, &["chain.fee_market=Eip1559()"]) == model(base, keys, &[]), "{base}");
    }
}

#[test]
fn more_loss_never_lowers_that_of_a_class() {
    let losses_ppm = |loss: &str| {
        let network =
            model("ideal-ethereum", "seed: 1", &[&format!("network.connections.loss={loss}")]).network;
        let home_ppm: u64 = network
            .transport
            .unwrap()
            .class_loss
            .iter()
            .flatten()
            .map(|class| u64::from(class.loss_ppm))
            .sum();
        [0, 1, 2].map(|homes| network.connections.loss_ppm + homes * home_ppm)
    };
    assert_eq!(
        ["0", "0.0004", "0.005"].map(losses_ppm),
        [[0, 1_000, 2_000], [400, 1_200, 2_000], [5_000; 3]]
    );
}

#[test]
fn a_path_reaches_into_what_a_further_chain_inherits_and_into_the_name_of_a_fork() {
    let chain = |keys: &str| format!(r#"nodes: (count: 30), chains: [(name: "second", {keys})]"#);
    let by_path = model("ideal-ethereum", &chain(""), &["chains.0.workload.rate=5 tx/s"]);
    assert!(by_path == model("ideal-ethereum", &chain(r#"workload: Users(rate: "5 tx/s")"#), &[]));
    let by_path = model("ideal-ethereum", r#"chain: (blobs: "bpo1")"#, &["chain.blobs.others=3"]);
    assert!(by_path == model("ideal-ethereum", r#"chain: (blobs: (schedule: "bpo1", others: 3))"#, &[]));
}

#[test]
fn a_later_way_to_say_a_thing_supersedes_an_earlier_one() {
    let keys = r#"chain: (publication: (margin: "1 s", share: 0.5))"#;
    let wanted = model("mainnet", r#"chain: (publication: (at: "2 s", share: 0.5))"#, &[]);
    for change in ["chain.publication.at=2 s", r#"chain.publication=(at: "2 s")"#] {
        assert!(model("mainnet", keys, &[change]) == wanted, "{change}");
    }
}

#[test]
fn an_application_takes_the_place_of_the_presets_mix() {
    let folder = tempfile::tempdir().unwrap();
    let artifact = folder.path().join("idle.json");
    std::fs::write(&artifact, r#"{"bytecode": "0x60018060093d393df300", "abi": [{"type": "function", "name": "f", "inputs": [], "outputs": [], "stateMutability": "view"}]}"#).unwrap();
    let keys = format!(
        r#"workload: Users(application: (contracts: [(name: "idle", artifact: {artifact:?})], calls: [(to: "idle", call: "f()")]))"#
    );
    assert_eq!(value(&model("mainnet", &keys, &[]), "workload.mix").unwrap(), "(application: 1)");
}
