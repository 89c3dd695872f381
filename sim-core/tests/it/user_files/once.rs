//! The arms of a scenario and the points of a sweep share its tables, and still get what their own values make of them.

use super::Desk;
use sim_core::sweep::{Sweep, SweepChanges};
use sim_core::{Changes, Library, Model, Scenario};
use sim_model::model::run::StakePlan;
use sim_model::net::params::TopologyPlan;

const TABLES: &str = r#"version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 0),
    nodes: (from: "nodes.csv", hardware: "machines.csv"),
    network: (latency: RoundTrip("pings.csv"), topology: File("edges.csv")),
    chain: (publication: (slots: "slots.csv")), workload: Users(rate: "1 tx/s", accounts: 10),
    interventions: [(at: "0 s", change: LoadSeries("load.csv"))]"#;

/// The table of latencies lacks a pair, so the regions that it keeps depend on the scenario.
fn desk() -> Desk {
    let desk = Desk::new();
    desk.put("nodes.csv", "region,up_mbps,stake\na,10,1\nb,20,2\na,30,3\nb,40,4\n")
        .put("machines.csv", "name,up_mbps,down_mbps,cores\nrack,100,100,8\n")
        .put("pings.csv", "from,to,rtt_ms\na,b,20\na,c,30\n")
        .put("edges.csv", "from,to\n0,1\n1,2\n2,3\n")
        .put("slots.csv", "slot,published_ms\n1,300\n2,2500\n")
        .put("load.csv", "time_s,factor\n0,1\n12,2\n");
    desk
}

/// Whether two models share each of their long lists.
fn shared(a: &Model, b: &Model) -> [bool; 6] {
    let [x, y] = [a, b].map(|model| {
        let (TopologyPlan::Given { edges, .. }, StakePlan::Given(stakes)) =
            (&model.network.topology, &model.nodes.stake)
        else {
            panic!("the tables give both");
        };
        let slots = model.chains[0].beacon.as_ref().and_then(|beacon| beacon.replayed()).expect("replayed");
        (edges, stakes, &slots.rows, &model.nodes.placed.as_ref().expect("placed").regions)
    });
    [
        a.nodes.hardware.is_shared_with(&b.nodes.hardware),
        a.network.latency.one_way_ns.is_shared_with(&b.network.latency.one_way_ns),
        x.0.is_shared_with(y.0),
        x.1.is_shared_with(y.1),
        x.2.is_shared_with(y.2),
        x.3.is_shared_with(y.3),
    ]
}

#[test]
fn further_arms_parse_no_table_again() {
    let desk = desk();
    let decodings = |arms: u32| {
        let arm = |factor| format!(r#"("{factor}", {{ "network.latency_scale": {factor} }}),"#);
        let text = format!("({TABLES}, compare: [{}])", (2..2 + arms).map(arm).collect::<String>());
        let path = desk.0.path().join("scenario.ron");
        let library = Library::remembering(&path, &text);
        Scenario::parse(&text, &path, &library, &Changes::default()).unwrap_or_else(|e| panic!("{e}"));
        library.input_files().decodings()
    };
    assert_eq!(decodings(5), decodings(0));
}

#[test]
fn the_points_of_a_sweep_share_its_tables() {
    let desk = desk();
    let axes = r#"axes: [(path: "network.latency_scale", values: [1, 2])]"#;
    desk.put("scenario.ron", format!("({TABLES})"))
        .put("sweep.ron", format!(r#"(version: 2, scenario: "scenario.ron", {axes})"#));
    let sweep = Sweep::load(&desk.0.path().join("sweep.ron"), &SweepChanges::default());
    let sweep = sweep.unwrap_or_else(|e| panic!("{e}"));
    assert_eq!(shared(&sweep.model(0, 0).unwrap(), &sweep.model(1, 1).unwrap()), [true; 6]);
}

#[test]
fn an_arm_equals_the_scenario_that_has_its_values() {
    let desk = desk();
    let path = desk.0.path().join("scenario.ron");
    let load = |set: Vec<String>, compare: &str| {
        let (text, changes) =
            (format!("({TABLES}, compare: [{compare}])"), Changes { set, ..Changes::default() });
        Scenario::parse(&text, &path, &Library::of(&path), &changes).unwrap_or_else(|e| panic!("{e}"))
    };
    for (key, value) in [
        ("nodes.hardware", r#""home-staker""#),
        ("nodes.clients", r#"{ "geth": 1, "reth": 1 }"#),
        ("network.latency", r#"OneWay("pings.csv")"#),
        ("run.blocks", "1"),
    ] {
        let with_arm = load(Vec::new(), &format!(r#"("arm", {{ "{key}": {value} }})"#));
        let alone = load(vec![format!("{key}={value}")], "").base;
        assert_eq!(with_arm.arms[0], Model { name: "arm".to_owned(), ..alone }, "{key}");
    }
}
