//! What the check predicts about a scenario is true of its run.

use sim_core::{Changes, Library, Model, Monitor, RunRecord, Scenario, Simulation, cost, run_models};
use sim_engine::simulation::graph;
use std::num::NonZeroUsize;
use std::path::Path;

const CHAIN: &str =
    "version: 2, base: \"ideal-ethereum\", seed: 4, run: (blocks: 2, warm_up: 0), nodes: (count: 24),
    chain: (slot: \"3 s\")";
const PER_KEY: &str = "execution.profile=tests/profiles/disk.ron";
const PEOPLE: &str = "workload: Users(rate: \"20 tx/s\", accounts: 40, instances: 2)";
const ROLLUP: &str =
    "workload: Empty, rollups: [Fleet(demand: (rate: \"8 tx/s\", accounts: 40, mix: {\"swap\": 1}))]";
const WIRES: &str =
    "version: 2, base: \"broadcast\", seed: 4, run: (blocks: 2, warm_up: 0), nodes: (count: 24)";

fn parse(text: &str, set: &[&str]) -> Scenario {
    let changes = Changes { set: set.iter().map(|s| (*s).to_owned()).collect(), ..Changes::default() };
    Scenario::parse(&format!("({text})"), Path::new("test.ron"), &Library::default(), &changes)
        .unwrap_or_else(|e| panic!("{set:?}: {e}"))
}

fn run(model: &Model) -> RunRecord {
    let mut simulation = Simulation::of(model.clone()).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

/// Runs `text` with and without the last of `set`, which is reported to have no effect at `path`.
fn has_no_effect(text: &str, set: &[&str], path: &str) {
    let (before, after) = (parse(text, &set[..set.len() - 1]), parse(text, set));
    let said = after.warnings.iter().any(|w| w.path == path && w.message.starts_with("has no effect"));
    assert!(said, "{set:?}: {:?}", after.warnings);
    assert_eq!(run(&before.base).digest, run(&after.base).digest, "{set:?} has an effect");
}

#[test]
fn what_is_said_to_have_no_effect_on_a_chain_has_none() {
    let people = format!("{CHAIN}, {PEOPLE}, execution: (profile: \"tests/profiles/disk.ron\")");
    let transfers = "workload.mix={\"transfer\": 1}";
    let windows = "chain.fee_market=Windows(floor: \"1 gwei\")";
    for (set, path) in [
        (&["execution.cores=32"][..], "execution.cores"),
        (&["execution.cores=1", "execution.cores=32"], "execution.cores"),
        (&["execution.cached=0.1"], "execution.cached"),
        (&["execution.prefetch=8"], "execution.prefetch"),
        (&["execution.root_batch=8"], "execution.root_batch"),
        (&["workload.compute_iterations=9"], "workload.compute_iterations"),
        (&[transfers, "workload.instances=3"], "workload.instances"),
        (&[windows, "chain.base_fee=\"3 gwei\""], "chain.base_fee"),
        (
            &["workload.instances=1", "workload.mix={\"mint\": 1}", "workload.hot_spot=Zipf(2.0)"],
            "workload.hot_spot",
        ),
        (
            &["network.gossip=Gossipsub(idontwant: false)", "network.gossip.idontwant_threshold=\"1 B\""],
            "network.gossip.idontwant_threshold",
        ),
        (&["network.protocols.Payload=Flood"], "network.protocols.Payload"),
        (&["network.protocols.AccessList=Flood"], "network.protocols.AccessList"),
        (&["network.protocols.InclusionList=Flood"], "network.protocols.InclusionList"),
        (&["network.protocols.Transactions=Flood"], "network.protocols.Transactions"),
        (&["network.protocols.Blobs=Flood"], "network.protocols.Blobs"),
        (&["consensus=Nakamoto()", "network.protocols.Votes=Flood"], "network.protocols.Votes"),
        (&["interventions=[(at: \"4 s\", change: Cores(32))]"], "interventions.0.change"),
        (&["interventions=[(at: \"90 s\", change: Latency(\"2x\"))]"], "interventions.0.at"),
        (&["interventions=[(at: \"4 s\", change: Restore(Node(1)))]"], "interventions.0.change"),
        (
            &[
                "interventions=[(at: \"4 s\", change: Kill(Node(1)))]",
                "interventions=[(at: \"4 s\", change: Kill(Node(1))), (at: \"5 s\", change: Kill(Node(1)))]",
            ],
            "interventions.1.change",
        ),
    ] {
        has_no_effect(&people, set, path);
    }
    let empty = format!("{CHAIN}, workload: Empty, execution: (profile: \"tests/profiles/disk.ron\")");
    for (set, path) in [
        ("execution.algorithm=BlockStm", "execution.algorithm"),
        ("execution.speed=0.01", "execution.speed"),
        ("chain.fee_market=Cap()", "chain.fee_market"),
        ("interventions=[(at: \"4 s\", change: ExecutionSpeed(\"0.01x\"))]", "interventions.0.change"),
        ("interventions=[(at: \"4 s\", change: Load(\"9x\"))]", "interventions.0.change"),
    ] {
        has_no_effect(&empty, &[set], path);
    }
}

#[test]
fn what_is_said_to_have_no_effect_elsewhere_has_none() {
    for (set, path) in [
        (&["chain.attest_by=\"1 s\""][..], "chain.attest_by"),
        (&["network.protocols.Payload=Direct"], "network.protocols.Payload"),
        (&["chain.gas_limit=\"9 Mgas\""], "chain.gas_limit"),
        (&["chain.base_fee=\"9 gwei\""], "chain.base_fee"),
        (&["chain.fee_market=Cap()"], "chain.fee_market"),
        (&["execution.cores=3"], "execution.cores"),
        (&["execution.speed=0.1"], "execution.speed"),
        (&["consensus.interval=\"2 s\"", "chain.slot=\"5 s\""], "chain.slot"),
        (&["workload=Users(rate: \"9 tx/s\", accounts: 40)"], "workload"),
    ] {
        has_no_effect(WIRES, set, path);
    }
    let rollup = format!("{CHAIN}, {ROLLUP}");
    for (set, path) in [
        ("rollups.0.demand.delivery=Gossip", "rollups.0.demand.delivery"),
        ("rollups.0.demand.bundle=\"3 s\"", "rollups.0.demand.bundle"),
        ("rollups.0.demand.wasm=[\"compute\"]", "rollups.0.demand.wasm"),
        ("execution.cores=32", "execution.cores"),
    ] {
        has_no_effect(&rollup, &[PER_KEY, set], path);
    }
}

#[test]
fn what_misleads_is_said_before_the_run() {
    let people = format!("{CHAIN}, {PEOPLE}");
    let pools = "nodes.hardware={\"pool\": (share: 1, up: \"1 Gbit/s\", down: \"1 Gbit/s\", cores: 4), \"home\": (share: 99, up: \
                 \"1 Gbit/s\", down: \"1 Gbit/s\", cores: 4)}";
    let stake = "nodes.stake=ByHardware({\"pool\": 9, \"home\": 1})";
    let compact = "network.gossip=Announce(compact: true)";
    let blobs = "chain.blobs=(others: 3)";
    for (set, path, more) in [
        (&[compact, "workload.delivery=Leaders(2)"][..], "network.gossip", "workload.delivery=Gossip"),
        (&["consensus=Nakamoto(confirmations: 1)"], "consensus.confirmations", "consensus.confirmations=2"),
        (&["network.gossip=Coded(redundancy: 1)"], "network.gossip", "network.gossip.redundancy=1.1"),
        (
            &["rollups=[Fleet(demand: (mix: {\"swap\": 1}, wasm: [\"swap\"]))]"],
            "rollups.0.demand.wasm",
            "rollups.0.preset=\"arbitrum-like\"",
        ),
        (&[pools, stake], "nodes.stake", "nodes.count=100"),
        (
            &["execution.profile=trie-2026", "workload=Fill(Precompile(sha256))"],
            "workload",
            "nodes.clients={\"geth\": 1}",
        ),
        (&[blobs, "network.protocols.Blobs=Flood"], "network.protocols.Blobs", "chain.blobs.columns=0"),
    ] {
        let warns = |set: &[&str]| parse(&people, set).warnings.iter().any(|w| w.path == path);
        assert!(warns(set), "{set:?}");
        let mended: Vec<&str> = set.iter().copied().chain([more]).collect();
        assert!(!warns(&mended), "{mended:?}");
    }
}

#[test]
fn a_value_that_another_chain_or_a_later_change_needs_is_not_called_in_vain() {
    let further = format!("{CHAIN}, workload: Empty, chains: [(name: \"b\", {PEOPLE})]");
    assert_eq!(parse(&further, &["execution.speed=2.0"]).warnings, []);
    let later = "interventions=[(at: \"3 s\", change: Cores(2)), (at: \"4 s\", change: Algorithm(BlockStm))]";
    assert_eq!(parse(&format!("{CHAIN}, {PEOPLE}"), &[later]).warnings, []);
    let posts = "interventions=[(at: \"4 s\", change: GasLimit(\"1 Mgas\"))]";
    let rollup = parse(
        &format!("{CHAIN}, {ROLLUP}"),
        &[posts, "rollups.0.batch.max_delay=\"2 s\"", "rollups.0.proof=Off"],
    );
    assert_eq!(rollup.warnings, []);
}

/// The predicted consequence of a contradiction.
#[derive(Clone, Copy, PartialEq)]
enum Then {
    /// No transaction is ever included.
    Nothing,
    /// Something worse than intended.
    Worse,
}

#[test]
fn values_that_contradict_each_other_are_named_and_do_what_is_said() {
    use Then::{Nothing, Worse};
    let (people, rollup) = (format!("{CHAIN}, {PEOPLE}"), format!("{CHAIN}, {ROLLUP}"));
    let swaps = "workload.mix={\"swap\": 1}";
    let market = "rollups.0.economy.market=(step: \"1 min\")";
    let slow = "rollups.0.proof=On(latency: \"1 h\", window: \"7 days\")";
    let cases: [(&str, &[&str], &str, &str, Then); 12] = [
        (&people, &[swaps, "chain.gas_limit=\"0.05 Mgas\""], "chain.gas_limit", "`swap` asks for", Nothing),
        (&people, &["chain.base_fee=\"900000 gwei\""], "chain.base_fee", "blocks stay empty", Nothing),
        (&people, &["workload.rate=\"0.01 tx/s\""], "workload.rate", "less than one transaction", Worse),
        (&people, &["chain.attest_by=\"9 ms\""], "chain.attest_by", "without having seen the block", Worse),
        (
            &people,
            &["network.forward=AfterHeaderCheck(check: \"2 s\")"],
            "network.forward",
            "only the proposer's neighbours",
            Worse,
        ),
        (WIRES, &["consensus.payload=\"90 MB\""], "consensus.payload", "queues grow", Worse),
        (&rollup, &["rollups.0.gas_limit=\"0.05 Mgas\""], "rollups.0.gas_limit", "`swap` asks for", Nothing),
        (&rollup, &["rollups.0.timeout=\"500 ms\""], "rollups.0.timeout", "dropped after 500 ms", Worse),
        (
            &rollup,
            &["rollups.0.base_fee=\"1 gwei\"", "rollups.0.demand.max_fee=\"0.01 gwei\""],
            "rollups.0.base_fee",
            "blocks stay empty",
            Nothing,
        ),
        (&rollup, &["rollups.0.demand.rate=\"0.01 tx/s\""], "rollups.0.demand.rate", "less than one", Worse),
        (&rollup, &[market], "rollups.0.economy.market.step", "they never change", Worse),
        (
            &rollup,
            &[
                "rollups.0.count=2",
                slow,
                "rollups.0.economy.bridges=[Canonical()]",
                "rollups.0.economy.classes=[(policy: Travel(strategy: Move()))]",
            ],
            "rollups.0.economy.classes.0.policy",
            "no transfer completes",
            Worse,
        ),
    ];
    for (text, set, path, says, then) in cases {
        let scenario = parse(text, set);
        let said = scenario.warnings.iter().find(|w| w.path == path && w.message.contains(says));
        let said = said.unwrap_or_else(|| panic!("{set:?}: {:?}", scenario.warnings));
        assert!(said.message.contains("; "), "no way out: {said}");
        if then == Nothing {
            let record = run(&scenario.base);
            let included = record.transactions.iter().filter(|tx| tx.block.is_some()).count();
            let executed = record.rollups.transactions.iter().filter(|tx| tx.executed_ns.is_some()).count();
            let sent = record.transactions.len() + record.rollups.transactions.len();
            assert_eq!((included, executed), (0, 0), "{set:?}, of {sent}");
        }
    }
}

#[test]
fn values_with_which_nothing_can_be_executed_are_refused() {
    for (users, set, path) in [
        (
            PEOPLE,
            &["workload.mix={\"compute\": 1}", "workload.compute_iterations=900000"][..],
            "workload.compute_iterations",
        ),
        (
            ROLLUP,
            &["rollups.0.timeout=\"1 s\"", "rollups.0.order=Timeboost(delay: \"3 s\")"],
            "rollups.0.order",
        ),
        (ROLLUP, &["rollups.0.batch.throttle_block=\"50 B\""], "rollups.0.batch.throttle_block"),
    ] {
        let changes = Changes { set: set.iter().map(|s| (*s).to_owned()).collect(), ..Changes::default() };
        let text = format!("({CHAIN}, {users})");
        let error = Scenario::parse(&text, Path::new("test.ron"), &Library::default(), &changes).err();
        assert_eq!(error.as_ref().map(|error| error.details().path.as_str()), Some(path));
    }
}

#[test]
fn delivery_follows_compact_blocks_and_gossiped_bundles_follow_the_block_interval() {
    use sim_model::workload::params::Delivery;
    let (compact, gossip) = ("network.gossip=Announce(compact: true)", "workload.delivery=Gossip");
    for (set, delivery, bundle_ms) in [
        (&[compact][..], Delivery::Gossip, 1_000),
        (&[compact, "workload.delivery=Leaders(2)"], Delivery::Leaders { ahead: 2 }, 100),
        (&[gossip, "chain.slot=600 ms"], Delivery::Gossip, 300),
        (&[gossip, "chain.slot=120 ms"], Delivery::Gossip, 100),
        (&[gossip, "chain.slot=600 ms", "workload.bundle=1 s"], Delivery::Gossip, 1_000),
    ] {
        let model = parse(&format!("{CHAIN}, {PEOPLE}"), set).base;
        let users = model.chains[0].workload.users().expect("users");
        assert_eq!((users.delivery, users.bundle_ns), (delivery, bundle_ms * 1_000_000), "{set:?}");
    }
}

#[test]
fn a_graph_that_falls_apart_is_refused_as_a_run_refuses_it() {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("parts.csv"), "0,1\n2,3\n").expect("a file");
    let library = Library { folder: folder.path().to_owned(), ..Library::default() };
    let text = format!(
        "({WIRES}, compare: [(\"parts\", {{\"nodes.count\": 4, \"network.topology\": File(\"parts.csv\")}})])"
    );
    let scenario =
        Scenario::parse(&text, Path::new("test.ron"), &library, &Changes::default()).expect("sound");
    let said = graph::check(scenario.plans()).expect_err("two pairs").to_string();
    let run = run_models(&scenario.models(), NonZeroUsize::MIN, &Monitor::new(2));
    assert_eq!(said, run.expect_err("two pairs").to_string());
    for part in ["arm `parts`", "`parts.csv`", "2 separate components", "cut off from node 0: nodes 2, 3;"] {
        assert!(said.contains(part), "{part}: {said}");
    }
    let sparse = parse(WIRES, &["nodes.count=2000", "network.topology=ErdosRenyi(mean_degree: 3.0)"]);
    assert!(graph::check(sparse.plans()).is_err());
    let dense = parse(WIRES, &["nodes.count=100000", "network.topology=RandomRegular(degree: 3)"]);
    assert!(graph::check(dense.plans()).is_ok());
}

#[test]
fn what_an_experiment_costs_counts_every_arm_and_is_the_same_each_time() {
    let text = format!("{CHAIN}, {PEOPLE}, compare: [(\"more\", {{\"nodes.count\": 240}})]");
    let scenario = parse(&text, &[]);
    let two = NonZeroUsize::new(2).expect("not zero");
    let tell = |threads| cost::estimate(&scenario.base, &scenario.arms, threads, &|| 0).expect("sound");
    let cost = tell(two);
    assert_eq!(cost, tell(two));
    assert_eq!(cost.events, cost.runs[0].events + cost.runs[1].events);
    assert!(cost.runs[1].events > 6 * cost.runs[0].events, "{cost:?}");
    assert!(cost.fits(Some(cost.memory_bytes * 2)).expect("enough").is_none());
    assert!(cost.fits(Some(cost.memory_bytes * 5 / 4)).expect("enough").is_some());
    let message = cost.fits(Some(cost.memory_bytes / 2)).expect_err("half of it").to_string();
    assert!(message.contains("of memory are needed") && message.contains("--threads 1"), "{message}");
}
