//! Whole networks from a table, and machines by region.

use super::Desk;
use sim_core::Simulation;
use sim_model::model::NodesModel;
use sim_model::model::run::StakePlan;
use sim_model::records::record::NodeRecord;

const FULL: &str = "topology: FullMesh";

fn read(desk: &Desk, table: &str) -> Result<NodesModel, String> {
    desk.put("nodes.csv", table);
    let lines = format!("nodes: (from: \"nodes.csv\", hardware: \"home-staker\"), network: ({FULL})");
    desk.load(&lines, &[]).map(|scenario| scenario.base.nodes)
}

/// Uplink, downlink and cores, by node.
fn machines(nodes: &NodesModel) -> Vec<(u64, u64, u32)> {
    let placed = nodes.placed.as_ref().expect("read from a table");
    let class = |class: &u16| &nodes.hardware[usize::from(*class)].0;
    placed
        .classes
        .iter()
        .map(class)
        .map(|m| (m.up_bps / 1_000_000, m.down_bps / 1_000_000, m.cores))
        .collect()
}

#[test]
fn a_table_of_nodes_is_the_same_however_it_was_saved() {
    let desk = Desk::new();
    let expected = read(
        &desk,
        "node,region,up_mbps,down_mbps,cores,stake\n0,London,1000,1000,16,64\n1,Tokyo,25,50,4,1\n2,Sydney,15,50,8,0\n",
    )
    .unwrap_or_else(|e| panic!("{e}"));
    assert_eq!(expected.count, 3);
    assert_eq!(machines(&expected), [(1000, 1000, 16), (25, 50, 4), (15, 50, 8)]);
    assert_eq!(expected.stake, StakePlan::Given(vec![64, 1, 0].into()));
    let places = &expected.placed.as_ref().expect("placed").regions;
    assert_eq!(places.len(), 3);
    assert!(places[0] != places[1] && places[1] != places[2], "{places:?}");
    for table in [
        // Rows in another order, from 1, in a spreadsheet's spelling, with unused columns.
        "node,region,up_mbps,down_mbps,cores,stake\n2,Sydney,15,50,8,0\n0,London,1000,1000,16,64\n1,Tokyo,25,50,4,1\n",
        "Node,Region,Up (Mbit/s),Down (Mbit/s),Cores,Stake\r\n1,London,1000,1000,16,64\r\n2,Tokyo,25,50,4,1\r\n\
         3,Sydney,15,50,8,0\r\n",
        "\u{feff}agent;region;up;down;cores;stake\nx;London;1 Gbit/s;1 Gbit/s;16;64\ny;Tokyo;25 Mbit/s;50 Mbit/s;4;1\n\
         z;Sydney;15 Mbit/s;50 Mbit/s;8;0\n",
    ] {
        assert_eq!(read(&desk, table).unwrap_or_else(|e| panic!("{table}\n{e}")), expected, "{table}");
    }
}

#[test]
fn what_a_table_does_not_say_is_the_scenarios() {
    let desk = Desk::new();
    let nodes = read(&desk, "region,up_mbps\nLondon,100\nTokyo,200\n").unwrap_or_else(|e| panic!("{e}"));
    let [(home, _)] = &desk.model("nodes: (count: 30, hardware: \"home-staker\")").nodes.hardware[..] else {
        panic!("one class")
    };
    let inherited = (home.down_bps / 1_000_000, home.cores);
    assert_eq!(machines(&nodes), [(100, inherited.0, inherited.1), (200, inherited.0, inherited.1)]);
    assert_eq!(nodes.stake, desk.model("nodes: (count: 30)").nodes.stake);
}

#[test]
fn machines_of_a_table_can_differ_by_region() {
    let desk = Desk::new();
    let load = |table: &str, set: &[&str]| {
        desk.put("nodes.csv", table);
        let hardware = "{ \"us-east-1\": { \"datacenter\": 1 }, \"others\": { \"home-staker\": 1 } }";
        let lines = format!("nodes: (from: \"nodes.csv\", hardware: {hardware}), network: ({FULL})");
        desk.load(&lines, set).map(|scenario| scenario.base.nodes)
    };
    let nodes = load("region,up_mbps\nus-east-1,100\neu-west-1,100\n", &[]).unwrap_or_else(|e| panic!("{e}"));
    let machines = machines(&nodes);
    assert!(machines[0].1 > machines[1].1, "{machines:?}");
    // The same ones with every seed: replications compare like with like.
    assert_eq!(load("region,up_mbps\nus-east-1,100\neu-west-1,100\n", &["seed=9"]), Ok(nodes));
    let error = load("node,up_mbps\n0,100\n1,100\n", &[]).expect_err("where are they?");
    assert!(error.contains("does not say where its nodes are"), "{error}");
}

#[test]
fn a_table_that_is_not_a_network_says_why() {
    let desk = Desk::new();
    for (table, said) in [
        ("node,region\n0,London\n0,Tokyo\n", "node 0 has two rows"),
        ("node,region\n0,London\n2,Tokyo\n", "node 1 has no row"),
        ("node,region\n0,London\n1,Atlantis\n", "Atlantis"),
        ("node,stake\n0,0\n1,0\n", "no node has any stake"),
        ("node,up_mbps\n0,fast\n1,10\n", "fast"),
        ("colour,taste\nred,sweet\nblue,sour\n", "expected a row of headings"),
    ] {
        let error = read(&desk, table).expect_err(table);
        assert!(error.contains(said) && error.contains("nodes.csv"), "{table}{error}");
    }
    desk.put("nodes.csv", "node,region\n0,London\n1,Tokyo\n");
    let error = desk
        .load(&format!("nodes: (count: 5, from: \"nodes.csv\"), network: ({FULL})"), &[])
        .expect_err("two counts");
    assert!(error.contains("nodes.csv lists 2 nodes"), "{error}");
}

#[test]
fn machines_can_differ_by_region() {
    let desk = Desk::new();
    let load = |place: &str| {
        let lines = format!(
            "nodes: (count: 40, regions: \"even\", hardware: {{ \"{place}\": {{ \"datacenter\": 1 }}, \
             \"others\": {{ \"home-staker\": 1 }} }})"
        );
        desk.load(&lines, &[]).map(|scenario| scenario.base)
    };
    let model = load("us-east-1").unwrap_or_else(|e| panic!("{e}"));
    let region = model.network.latency.regions.iter().position(|r| r.name == "us-east-1");
    let classes: Vec<String> = model.nodes.hardware.iter().map(|(class, _)| class.name.clone()).collect();
    let mut simulation = Simulation::of(model).expect("sound");
    simulation.run().expect("ends");
    let nodes = simulation.finish().nodes;
    let fast = |node: &NodeRecord| classes[node.class as usize] == "datacenter";
    assert!(nodes.iter().any(fast) && !nodes.iter().all(fast));
    for node in &nodes {
        assert_eq!(fast(node), Some(node.region as usize) == region, "region {}", node.region);
    }
    let error = load("us-east-99").expect_err("no such region");
    assert!(error.contains("us-east-99"), "{error}");
}
