//! Interventions on a share of the nodes or of the stake, a client, a hardware class, a role, and their intersections.

use crate::net_faults::run;
use sim_core::{Changes, Library, Model, RunRecord, Scenario, SimTime, Simulation, explain};
use sim_engine::simulation::experiment::same_contents;
use sim_model::model::population::Population;
use sim_model::net::params::Scope;
use sim_model::records::record::Part;
use sim_scenario::save;
use std::collections::BTreeSet;
use std::path::Path;

/// Payloads go straight to 200 nodes every second. One change is made before the first, another at 20.9 s.
fn scenario(seed: u64, first: &str, second: &str) -> String {
    format!(
        r#"(version: 2, base: "broadcast", seed: {seed}, run: (blocks: 40, warm_up: 0),
        nodes: (count: 200, stake: Zipf(0.5), clients: {{ "geth": 3, "besu": 1 }},
          hardware: {{ "attester": 1, "home-staker": 1 }}),
        network: (links: Fifo, gossip: Direct), consensus: Broadcast(payload: "1 kB", interval: "1 s"),
        interventions: [(at: "1 ms", change: {first}), (at: "20900 ms", change: {second})])"#
    )
}

fn missed(record: &RunRecord, block: usize) -> BTreeSet<usize> {
    let rows =
        record.node_blocks.iter().filter(|row| row.block as usize == block && row.arrived_ns.is_none());
    rows.map(|row| row.node as usize).collect()
}

/// The nodes that a selector takes down; it must bring them all back.
fn killed(seed: u64, selector: &str) -> (BTreeSet<usize>, RunRecord) {
    let record = run(&scenario(seed, &format!("Kill({selector})"), &format!("Restore({selector})")));
    assert!(missed(&record, record.blocks.len() - 1).is_empty(), "{selector}");
    assert_eq!(
        save::change(&record.model.interventions[0].change, &record.model),
        format!("Kill({selector})")
    );
    (missed(&record, 0), record)
}

fn parse(text: &str, set: &[&str]) -> Result<Scenario, String> {
    let changes = Changes { set: set.iter().map(|set| (*set).to_owned()).collect(), ..Changes::default() };
    Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes).map_err(|e| e.to_string())
}

#[test]
fn shares_of_the_nodes_are_nested_and_drawn_from_the_seed() {
    let [none, small, large, other] = [(1, 0), (1, 10), (1, 30), (2, 30)]
        .map(|(seed, percent)| killed(seed, &format!(r#"Nodes(share: "{percent} %")"#)).0);
    assert_eq!([none.len(), small.len(), large.len(), other.len()], [0, 20, 60, 60]);
    assert!(small.is_subset(&large) && large != other);
}

#[test]
fn shares_of_the_stake_are_nested_and_within_half_a_node() {
    let mut smaller = BTreeSet::new();
    for percent in [10, 33, 60] {
        let (down, record) = killed(1, &format!(r#"Stake(share: "{percent} %")"#));
        let stakes: Vec<u64> = record.nodes.iter().map(|node| node.stake).collect();
        let held: u64 = down.iter().map(|node| stakes[*node]).sum();
        let wanted = stakes.iter().sum::<u64>() * percent / 100;
        assert!(held.abs_diff(wanted) <= stakes.iter().max().expect("nodes") / 2, "{held}, not {wanted}");
        assert!(smaller.is_subset(&down));
        smaller = down;
    }
}

#[test]
fn clients_and_hardware_classes_cut_across_each_other() {
    let (besu, record) = killed(1, r#"Client("besu")"#);
    let (home, _) = killed(1, r#"Hardware("home-staker")"#);
    assert_eq!([besu.len(), home.len(), besu.intersection(&home).count()], [50, 100, 25]);
    let (nodes, class) = (&record.model.nodes, |node: &usize| record.nodes[*node].class as usize);
    assert!(besu.iter().all(|node| nodes.client(class(node)) == Some("besu")));
    assert!(home.iter().all(|node| nodes.hardware[class(node)].0.name == "home-staker"));
}

#[test]
fn a_share_is_taken_within_an_intersection() {
    let (both, record) = killed(1, r#"Where(hardware: "home-staker", client: "geth")"#);
    let (part, _) = killed(1, r#"Where(hardware: "home-staker", client: "geth", stake_share: "30 %")"#);
    let (some, _) = killed(1, r#"Where(hardware: "home-staker", client: "geth", node_share: "20 %")"#);
    assert_eq!([both.len(), some.len()], [75, 15]);
    assert!(part.is_subset(&both) && some.is_subset(&both));
    let stakes =
        |nodes: &BTreeSet<usize>| nodes.iter().map(|node| record.nodes[*node].stake).collect::<Vec<_>>();
    let (held, all) = (stakes(&part).iter().sum::<u64>(), stakes(&both));
    assert!(held.abs_diff(all.iter().sum::<u64>() * 3 / 10) <= all.iter().max().expect("nodes") / 2);
}

#[test]
fn bandwidth_changes_for_the_nodes_that_an_outage_would_hit() {
    for selector in [r#"Client("besu")"#, r#"Nodes(share: "40 %")"#] {
        let record = run(&scenario(1, &format!("Bandwidth(factor: 0.1, of: {selector})"), "Latency(1)"));
        let (selected, _) = killed(1, selector);
        for (index, node) in record.nodes.iter().enumerate().filter(|(_, node)| node.uplink_busy_ns > 0) {
            let bps = node.sent_bytes.iter().sum::<u64>() * 8_000_000_000 / node.uplink_busy_ns;
            let factor = record.model.nodes.hardware[node.class as usize].0.up_bps / bps;
            assert_eq!(factor, if selected.contains(&index) { 10 } else { 1 }, "{selector}: node {index}");
        }
    }
}

#[test]
fn a_share_is_set_by_its_path() {
    let model = |change: &str, set: &[&str]| parse(&scenario(1, change, "Restore(All)"), set).unwrap().base;
    for written in ["Kill(Stake(share: 0.1))", r#"{"Kill": {"Stake": {"share": 0.1}}}"#] {
        assert_eq!(
            model(written, &["interventions.0.change.share=25 %"]),
            model("Kill(Stake(share: 0.25))", &[])
        );
    }
}

#[test]
fn selectors_that_cannot_be_met_are_refused_or_reported() {
    for (selector, expected) in [
        (r#"Client("gteh")"#, "did you mean `geth`"),
        (r#"Hardware("home-stakers")"#, "did you mean `home-staker`"),
        ("Nodes(share: 30)", "3000 % is too much; allowed: 0 % to 100 %"),
    ] {
        let error =
            parse(&scenario(1, &format!("Kill({selector})"), "Restore(All)"), &[]).expect_err(selector);
        assert!(error.contains(expected), "{error}");
    }
    let warnings = |selector: &str| {
        let text = scenario(1, &format!("Kill({selector})"), "Restore(All)");
        run(&text.replace("count: 200, stake: Zipf(0.5)", "count: 25, stake: Equal"))
            .warnings
            .iter()
            .map(|warning| format!("{warning}\n"))
            .collect::<String>()
    };
    assert!(warnings("Stake(share: 0.1)").contains("selects 12.0 % of the stake"));
    assert!(warnings("Nodes(share: 0.001)").contains("selects no node"));
    assert!(!warnings("Stake(share: 0.2)").contains("selects"));
}

/// The scenario with some keys and one change.
fn with_change(keys: &str, change: &str) -> Result<Scenario, String> {
    parse(&format!(r#"(version: 1, {keys}, interventions: [(at: "1 ms", change: {change})])"#), &[])
}

fn selected(model: &Model) -> BTreeSet<u32> {
    let all = Population::of(model).select(model.interventions[0].change.scope().expect("a scope"));
    (0..).zip(all).filter_map(|(node, is_selected)| is_selected.then_some(node)).collect()
}

const MAINNET: &str = r#"base: "mainnet", run: (blocks: 1, warm_up: 0), nodes: (count: 60, stake: Equal),
    workload: Users(rate: "1 tx/s", accounts: 50, mix: { "transfer": 1 })"#;

#[test]
fn a_share_of_the_stake_spares_services_unless_it_names_them() {
    let model = |selector: &str| with_change(MAINNET, &format!("Kill({selector})")).unwrap().base;
    let nodes = |selector: &str| selected(&model(selector));
    let placement = Simulation::of(model("All")).unwrap().placement();
    let (builders, relays) = (nodes("Where(role: Builder)"), nodes("Where(role: Relay)"));
    assert_eq!(builders, placement.builders.iter().copied().collect());
    assert_eq!(relays, placement.relays.iter().copied().collect());
    let services = &builders | &relays;
    let (small, large) = (nodes("Stake(share: 0.2)"), nodes("Stake(share: 0.8)"));
    assert_eq!([small.len(), large.len(), nodes("Stake(share: 1)").len()], [12, 48, 60 - services.len()]);
    assert!(large.is_disjoint(&services) && small.is_disjoint(&nodes("Where(role: Rpc)")));
    assert_eq!(nodes("Where(role: Builder, stake_share: 0.5)").len(), builders.len() / 2);
    // The models of stored results have this scope, and keep their nodes.
    let with_services = r#"Where(stake_share: "80 %", services: true)"#;
    let released = model(with_services);
    assert_eq!(released.interventions[0].change.scope(), Some(Scope::Stake { share_ppm: 800_000 }));
    assert_eq!(save::change(&released.interventions[0].change, &released), format!("Kill({with_services})"));
    assert_eq!(selected(&released), nodes("Nodes(share: 0.8)"));
}

#[test]
fn a_run_takes_down_the_nodes_known_before_it_and_names_their_roles() {
    let run_for = |ms: u64, selector: &str| {
        let mut simulation =
            Simulation::of(with_change(MAINNET, &format!("Kill({selector})")).unwrap().base).unwrap();
        simulation.run_until(SimTime::from_millis(ms), u64::MAX).unwrap();
        simulation.finish()
    };
    let record = run_for(8_000, "Stake(share: 0.3)");
    let silent =
        (0..).zip(&record.nodes).filter(|(_, node)| node.received_bytes.iter().all(|bytes| *bytes == 0));
    assert_eq!(silent.map(|(number, _)| number).collect::<BTreeSet<u32>>(), selected(&record.model));
    let spared = run_for(2, "Stake(share: 1)")
        .warnings
        .iter()
        .map(|warning| format!("{warning}\n"))
        .collect::<String>();
    assert!(spared.contains("because it spares services") && !spared.contains("builders"), "{spared}");
    let relay = Simulation::of(record.model).unwrap().placement().relays[0];
    let hit = run_for(2, &format!("Node({relay})"))
        .warnings
        .iter()
        .map(|warning| format!("{warning}\n"))
        .collect::<String>();
    assert!(hit.contains(&format!("the outage of Node({relay}) includes 1 of 4 relays")), "{hit}");
}

/// Runs with a change for no node, for the nodes of a selector and for all, and returns these nodes too.
fn for_none_some_and_all(keys: &str, selector: &str, change: &str) -> ([RunRecord; 3], BTreeSet<u32>) {
    let records =
        ["Restore(All)", &format!("Only(of: {selector}, change: {change})"), change].map(|change| {
            run(&format!(
                r#"(version: 1, host: None, {keys}, interventions: [(at: "1 ms", change: {change})])"#
            ))
        });
    let nodes = selected(&records[1].model);
    (records, nodes)
}

const FULL_BLOCKS: &str = r#"run: (blocks: 2, warm_up: 0), workload: Fill(Transfers), chain: (slot: "2 s", gas_limit: "1 Mgas"),
    nodes: (count: 24, clients: { "geth": 1, "besu": 1 }), execution: (algorithm: BlockStm, cores: 4, cached: 1)"#;

#[test]
fn execution_changes_for_the_selected_nodes_as_it_does_for_all() {
    for change in ["ExecutionSpeed(0.5)", "Cores(1)", "Algorithm(Serial)"] {
        let ([none, some, all], nodes) = for_none_some_and_all(FULL_BLOCKS, "Nodes(share: 0.5)", change);
        assert_eq!((nodes.len(), some.node_blocks.len()), (12, 48));
        let mut would_differ = BTreeSet::new();
        for ((none, some), all) in none.node_blocks.iter().zip(&some.node_blocks).zip(&all.node_blocks) {
            let expected = if nodes.contains(&some.node) { all } else { none };
            assert_eq!(some.executing_ns, expected.executing_ns, "{change}: node {}", some.node);
            would_differ.extend((all.executing_ns != none.executing_ns).then(|| nodes.contains(&some.node)));
            let is_double = all.executing_ns.abs_diff(2 * none.executing_ns) <= 1;
            assert!(is_double || !change.starts_with("ExecutionSpeed"));
        }
        assert_eq!(would_differ.len(), 2, "{change}");
    }
}

#[test]
fn overlapping_changes_of_execution_combine_and_one_for_all_replaces_them() {
    let only = |at: &str, share: f64, change: &str| {
        format!(r#"(at: "{at}", change: Only(of: Nodes(share: {share}), change: {change})),"#)
    };
    let times = |list: &[String]| {
        let record = run(&format!("(version: 1, {FULL_BLOCKS}, interventions: [{}])", list.concat()));
        record.node_blocks.iter().map(|row| row.executing_ns).collect::<Vec<_>>()
    };
    let (slow, single) = ("ExecutionSpeed(0.5)", "Cores(1)");
    let nested = [only("1 ms", 0.75, slow), only("2 ms", 0.25, single)];
    assert_eq!(times(&nested), times(&[only("1 ms", 0.25, single), only("2 ms", 0.75, slow)]));
    let undone = [nested.concat(), r#"(at: "3 ms", change: ExecutionSpeed(1))"#.to_owned()];
    assert_eq!(times(&undone), times(&nested[1..]));
    assert_ne!(times(&undone), times(&nested));
}

#[test]
fn overloaded_nodes_stay_online_and_miss_their_votes() {
    let ([_, some, _], nodes) =
        for_none_some_and_all(FULL_BLOCKS, "Stake(share: 0.25)", "ExecutionSpeed(0.001)");
    assert!(
        some.lost_bytes.iter().all(|bytes| *bytes == 0)
            && some.node_blocks.iter().all(|row| row.arrived_ns.is_some())
    );
    let late = (0..)
        .zip(&some.nodes)
        .filter_map(|(number, node)| (node.votes_timely < node.votes_due).then_some(number));
    assert_eq!(late.collect::<BTreeSet<u32>>(), nodes);
}

#[test]
fn latency_changes_for_messages_from_or_to_the_selected_nodes() {
    let keys = r#"base: "broadcast", run: (blocks: 8, warm_up: 0), nodes: (count: 20), network: (links: Fifo, gossip: Direct, jitter: Off),
        consensus: Broadcast(payload: "1 kB", interval: "2 s")"#;
    let ([none, some, _], nodes) = for_none_some_and_all(keys, "Nodes(share: 0.5)", "Latency(3)");
    let mut ends = BTreeSet::new();
    for (none, some) in none.node_blocks.iter().zip(&some.node_blocks) {
        let Some(sender) = some.sender else { continue };
        let is_selected = [sender, some.node].map(|node| nodes.contains(&node));
        let [before_ns, after_ns] = [none, some].map(|row| row.to_verified.get(Part::Propagation));
        assert_eq!(after_ns, before_ns * if is_selected.contains(&true) { 3 } else { 1 });
        ends.insert(is_selected);
    }
    assert_eq!(ends.len(), 4);
    assert!(none.nodes.iter().zip(&some.nodes).all(|(a, b)| a.region == b.region));
}

#[test]
fn load_changes_for_the_users_of_the_selected_nodes() {
    let keys = r#"run: (blocks: 2, warm_up: 0), nodes: (count: 24), chain: (slot: "2 s"),
        workload: Users(rate: "20 tx/s", accounts: 50, mix: { "transfer": 1 })"#;
    let ([none, some, all], nodes) =
        for_none_some_and_all(keys, "Where(role: Rpc, node_share: 0.5)", "Load(3)");
    // Every region has one RPC node.
    let regions: BTreeSet<u32> = nodes.iter().map(|node| some.nodes[*node as usize].region).collect();
    let sent = |record: &RunRecord, is_selected: bool| {
        let sent = record.transactions.iter().filter(|tx| regions.contains(&tx.region) == is_selected);
        sent.map(|tx| tx.submitted_ns).collect::<BTreeSet<_>>()
    };
    assert_eq!([sent(&some, true), sent(&some, false)], [sent(&all, true), sent(&none, false)]);
    assert!(
        [true, false]
            .into_iter()
            .all(|is_selected| sent(&all, is_selected).len() > 2 * sent(&none, is_selected).len())
    );
}

#[test]
fn the_gas_limit_changes_for_the_selected_proposers() {
    let keys = FULL_BLOCKS.replace("blocks: 2", "blocks: 6");
    let ([_, some, _], nodes) = for_none_some_and_all(&keys, "Nodes(share: 0.5)", r#"GasLimit("500 kgas")"#);
    let transfers = some.blocks.iter().map(|block| (nodes.contains(&block.proposer), block.transactions));
    assert_eq!(transfers.collect::<BTreeSet<_>>(), [(true, 500 / 21), (false, 1_000 / 21)].into());
}

const ROLLUP: &str = r#"run: (blocks: 2, warm_up: 0), nodes: (count: 24), chain: (slot: "2 s"), workload: Empty,
    rollups: [Fleet(preset: "op-like", count: 1, proof: Off, block: "200 ms", followers: 1, follower: (down: "20 kbit/s"),
      demand: (rate: "30 tx/s", accounts: 50, mix: { "transfer": 1 }, max_fee: "1 gwei"))]"#;

#[test]
fn a_slow_sequencer_or_follower_takes_the_time_it_takes_if_all_are_slow() {
    let executing = |change: &str| {
        // Blocks are in flight to the follower by then.
        let record =
            run(&format!(r#"(version: 1, {ROLLUP}, interventions: [(at: "1 s", change: {change})])"#));
        record.rollups.transactions.iter().map(|tx| tx.executed_ns).collect::<Vec<_>>()
    };
    let only = |role: &str| executing(&format!("Only(of: Where(role: {role}), change: ExecutionSpeed(0.5))"));
    let (none, all) = (executing("Restore(All)"), executing("ExecutionSpeed(0.5)"));
    assert_ne!(none, all);
    assert_eq!([only("Sequencer"), only("Follower")], [all, none]);
}

#[test]
fn load_changes_for_the_users_of_rollups_at_the_selected_nodes() {
    let ([none, some, all], nodes) =
        for_none_some_and_all(ROLLUP, "Where(role: Rpc, node_share: 0.5)", "Load(3)");
    let regions: BTreeSet<u32> = nodes.iter().map(|node| some.nodes[*node as usize].region).collect();
    let sent = |record: &RunRecord, is_selected: bool| {
        record.rollups.transactions.iter().filter(|tx| regions.contains(&tx.region) == is_selected).count()
    };
    assert_eq!([sent(&some, true), sent(&some, false)], [sent(&all, true), sent(&none, false)]);
    assert!([true, false].into_iter().all(|is_selected| sent(&all, is_selected) > sent(&none, is_selected)));
}

#[test]
fn a_share_within_only_is_set_by_its_path() {
    let model = |share: &str, set: &[&str]| {
        let change = format!(r#"Only(of: Where(client: "geth", stake_share: {share}), change: Latency(2))"#);
        parse(&scenario(1, &change, "Latency(1)"), set).unwrap().base
    };
    assert_eq!(model("0.1", &["interventions.0.change.of.stake_share=25 %"]), model("0.25", &[]));
    assert!(explain::number_kind("interventions.0.change.of.stake_share").is_some());
}

#[test]
fn what_takes_no_selector_or_matches_nothing_is_told_with_its_place() {
    let only = |change: &str| format!("Only(of: Node(1), change: {change})");
    for (change, place, expected) in [
        ("Kill(Where(role: Prover))".to_owned(), ".role", "this scenario has no provers"),
        (
            r#"Kill(Where(role: Relay, hardware: "home-staker"))"#.to_owned(),
            ".Kill",
            "no node meets these conditions",
        ),
        (r#"Kill(Where(region: "us-east"))"#.to_owned(), ".region", "did you mean `us-east-"),
        ("Kill(Where())".to_owned(), ".Kill", "has no condition"),
        ("Kill(Where(node: 60))".to_owned(), ".node", "there is no node 60"),
        ("Kill(Where(node_share: 0.1, stake_share: 0.1))".to_owned(), ".stake_share", "not both"),
        ("Kill(Where(node_share: 0.1, services: true))".to_owned(), ".services", "only a `stake_share`"),
        (only(r#"VotesBy("3 s")"#), ".change", "rule of the protocol"),
        (only("Pipeline(AfterVoting)"), ".change", "rule of the protocol"),
        (only("Kill(Node(2))"), ".change", "a selector of its own"),
        (only(&only("Latency(2)")), ".change", "a selector of its own"),
        (only("Latency(2000)"), ".change", "too much"),
    ] {
        let error = with_change(MAINNET, &change).expect_err(&change);
        assert!(error.contains(place) && error.contains(expected), "{error}");
    }
    for (change, expected) in [
        ("Kill(Nodes(share: 0.001))", "selects no node"),
        ("Only(of: Stake(share: 0.1), change: Load(2))", "selects no RPC node"),
    ] {
        let warnings = with_change(MAINNET, change).unwrap().warnings;
        let said: Vec<_> =
            warnings.iter().filter(|warning| warning.path == "interventions.0.change").collect();
        assert!(said.len() == 1 && said[0].message.contains(expected), "{warnings:?}");
    }
}

#[test]
fn an_arm_in_which_a_selector_picks_other_nodes_has_blocks_of_its_own() {
    let text = r#"(version: 1, nodes: (count: 24, stake: Equal, clients: { "geth": 9, "besu": 1 }),
        interventions: [(at: "1 s", change: Only(of: Client("geth"), change: Load(0.01)))])"#;
    let model = |set: &[&str]| parse(text, set).unwrap().base;
    assert!(same_contents(&model(&[]), &model(&["network.latency=2"])));
    assert!(!same_contents(&model(&[]), &model(&[r#"nodes.clients={ "geth": 1, "besu": 9 }"#])));
}
