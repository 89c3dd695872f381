//! Voting by rules: latencies in closed form, safety and liveness in seeded networks, refusals, and Monad's design cases.

use crate::common::assert_partition_invariant;
use crate::common::uniform::{
    finals_ns, from_the_start, intervals_ns, measured, median_ms, run, run_text, scenario,
};
use crate::common::{draw, sample};
use sim_core::{RunRecord, summarise};
use sim_model::records::record::Ending;
use sim_scenario::Warning;

const MINIMMIT: &str = r#"rounds: 1, quorum: "40 %", finality: "80 %""#;
const VOTOR: &str = r#"quorum: "60 %", fast: "80 %", certificates: true"#;

/// Rule sets, each with the share of the nodes that may be faulty, %.
const RULES: [(&str, u64); 15] = [
    ("rounds: 2", 33),
    ("rounds: 3, votes_to: Leader", 33),
    ("certificates: true, growth: 1.5", 33),
    ("optimistic: Always", 33),
    ("every: 2, window: 4", 33),
    ("window: 3, optimistic: InWindow", 33),
    ("pipelined: true", 33),
    ("pipelined: true, rounds: 3, votes_to: Leader", 33),
    ("pipelined: true, votes_to: NextLeader, recovers: true", 33),
    ("pipelined: true, votes_to: BothLeaders, paced_votes: true, recovers: true", 33),
    (
        r#"pipelined: true, quorum: "51 %", finality: "66.67 %", window: 4, rotation: true, optimistic: Always"#,
        33,
    ),
    (MINIMMIT, 20),
    (r#"rounds: 1, quorum: "51 %""#, 45),
    (VOTOR, 40),
    (r#"quorum: "60 %", fast: "80 %", certificates: true, window: 4, optimistic: InWindow"#, 40),
];

fn voting(rules: &str) -> String {
    format!("consensus=Voting({rules})")
}

fn killed(count: u32) -> String {
    from_the_start((0..count).map(|node| format!("Kill(Node({node}))")))
}

#[test]
fn every_rule_set_takes_its_message_delays() {
    // Delays of 100 ms between two blocks, and until a block is final.
    let cases = [
        ("rounds: 2", [2, 3]),
        ("rounds: 3", [2, 4]),
        (MINIMMIT, [2, 2]),
        (VOTOR, [2, 2]),
        ("votes_to: Leader", [3, 5]),
        ("votes_to: Leader, rounds: 3", [3, 7]),
        ("optimistic: Always", [1, 3]),
        ("pipelined: true", [2, 4]),
        ("pipelined: true, rounds: 3", [2, 6]),
        ("pipelined: true, votes_to: NextLeader", [2, 5]),
        ("pipelined: true, votes_to: NextLeader, rounds: 3", [2, 7]),
    ];
    for (rules, delays) in cases {
        let record = run(&[&voting(&format!("{rules}, rotation: true"))]);
        let times = [median_ms(intervals_ns(&record)), median_ms(finals_ns(&record))];
        assert_eq!(times, delays.map(|count| 100 * count), "{rules}");
        assert_eq!(measured(&record).count(), 24, "{rules}");
    }
}

#[test]
fn the_slow_path_takes_over_between_the_two_thresholds() {
    for (silent, final_ms) in [(2, 200), (3, 300), (4, 300)] {
        assert_eq!(
            median_ms(finals_ns(&run(&[&voting(VOTOR), &killed(silent)]))),
            final_ms,
            "{silent} silent"
        );
    }
    let halted = summarise(&run(&[&voting(VOTOR), &killed(5)]));
    assert_eq!(halted.chains[0].measurement.ending, Ending::Stalled);
}

#[test]
fn a_leader_keeps_its_window_and_only_every_second_block_waits_for_votes() {
    let record = run(&[&voting("every: 2, window: 4, rotation: true")]);
    let turns = Vec::from_iter(record.blocks.chunk_by(|a, b| a.proposer == b.proposer).map(<[_]>::len));
    assert!(turns.len() > 6 && turns[..6] == [4; 6], "{turns:?}");
    let (blocks, gaps) = (Vec::from_iter(measured(&record)), intervals_ns(&record));
    for (block, gap_ns) in blocks.into_iter().zip(gaps) {
        let expected = if block.slot % 2 == 0 { [200, 300] } else { [50, 350] };
        assert_eq!(
            [gap_ns, block.final_quantiles_ns[0].expect("it is final")].map(|ns| ns / 1_000_000),
            expected,
            "{}",
            block.slot
        );
    }
}

#[test]
fn timeouts_grow_while_leaders_fail_in_a_row() {
    // Three views of 1, 2 and 4 s, each followed by the skip votes' delay. The first timer starts two delays after the last block, and
    // the block before it is final one delay later.
    let leaders = run(&[&voting("rotation: true")]).blocks;
    let kills = from_the_start(leaders[7..10].iter().map(|block| format!("Kill(Node({}))", block.proposer)));
    for (growth, gap_ms) in [(1, 3_500), (2, 7_500)] {
        let record = run(&[&voting(&format!("rotation: true, growth: {growth}")), &kills]);
        assert_eq!(intervals_ns(&record).into_iter().max().map(|ns| ns / 1_000_000), Some(gap_ms));
    }
}

#[test]
fn verifying_votes_takes_time_on_its_cores() {
    // Beside its own vote and the leader's, which is a delay ahead, a node needs five of the first round.
    for (cores, interval_ms) in [(1, 250), (2, 230), (10, 214)] {
        let record = run(&[&voting(&format!(r#"rotation: true, verify: "10 ms", verify_cores: {cores}"#))]);
        assert_eq!(median_ms(intervals_ns(&record)), interval_ms, "{cores} cores");
    }
}

/// A small network with faulty nodes within the bound, and with partitions and dropped messages until it heals.
fn troubled(seed: u64) -> (Vec<String>, u64) {
    let (random, (rules, faulty_percent)) = (draw(seed), RULES[seed as usize % RULES.len()]);
    let nodes = 4 + random(0) % 8;
    let faulty = random(1) % (nodes * faulty_percent / 100 + 1);
    let faults = [
        "Kill(#)",
        "Behave(of: #, votes: false)",
        "Behave(of: #, proposes: false, votes: false)",
        r#"Behave(of: #, publishes_late: "850 ms")"#,
    ];
    let fault = |node: u64| {
        (
            random(10 + node) % 2_000,
            faults[random(20 + node) as usize % faults.len()].replace('#', &format!("Node({node})")),
        )
    };
    let (mut changes, mut now_ms) = (Vec::from_iter((0..faulty).map(fault)), 0);
    for round in (100..400).step_by(100) {
        let (begin_ms, other) =
            (now_ms + 1 + random(round) % 900, faulty + random(round + 1) % (nodes - faulty));
        now_ms = begin_ms + 1 + random(round + 2) % 3_000;
        let (begin, end) = match random(round + 3) % 4 {
            0 => (format!("Behave(of: Node({other}), drops: 0.6)"), format!("Behave(of: Node({other}))")),
            1 => (format!("Kill(Node({other}))"), format!("Restore(Node({other}))")),
            _ => (format!("Partition(Nodes(share: 0.{}))", 25 + random(round + 4) % 35), "Heal".to_owned()),
        };
        changes.extend([(begin_ms, begin), (now_ms, end)]);
    }
    changes.sort();
    let list: String =
        changes.iter().map(|(ms, change)| format!(r#"(at: "{ms} ms", change: {change}), "#)).collect();
    let keys = [
        format!("seed={seed}"),
        format!("nodes.count={nodes}"),
        "run=(blocks: 200, warm_up: 0)".to_owned(),
        r#"chain.slot="120 ms""#.to_owned(),
        r#"network.latency="aws-2026""#.to_owned(),
        "network.jitter=Measured".to_owned(),
        voting(rules),
        format!("interventions=[{list}]"),
    ];
    (keys.into(), now_ms * 1_000_000)
}

/// Whether all blocks that any node holds final lie on one chain.
fn is_safe(record: &RunRecord) -> bool {
    let mut finals: Vec<u32> =
        record.node_blocks.iter().filter(|row| row.final_ns.is_some()).map(|row| row.block).collect();
    finals.sort_unstable_by_key(|block| record.blocks[*block as usize].slot);
    let ancestors =
        |tip: u32| std::iter::successors(Some(tip), |block| record.blocks[*block as usize].parent);
    finals.windows(2).all(|pair| ancestors(pair[1]).any(|block| block == pair[0]))
}

#[test]
fn no_two_nodes_finalise_conflicting_blocks_and_the_chain_resumes() {
    let mut faults = Vec::new();
    for seed in 0..sample(300, 4_500) {
        let (keys, healed_ns) = troubled(seed);
        let record = run(&Vec::from_iter(keys.iter().map(String::as_str)));
        let resumes = record
            .blocks
            .iter()
            .any(|block| block.slot_start_ns > healed_ns && block.final_quantiles_ns[0].is_some());
        let is_complete = summarise(&record).chains[0].measurement.ending == Ending::Complete;
        if !(is_safe(&record) && resumes && is_complete) {
            faults.push(format!(
                "safe {}, resumes {resumes}, complete {is_complete}: {keys:?}",
                is_safe(&record)
            ));
        }
    }
    assert!(faults.is_empty(), "{} runs:\n{}", faults.len(), faults.join("\n"));
}

#[test]
fn quorums_that_need_not_intersect_draw_a_warning_and_do_split_the_chain() {
    let set = [
        &voting(r#"quorum: "40 %""#),
        r#"interventions=[(at: "1 s", change: Partition(Nodes(share: 0.5)))]"#,
    ];
    let warnings = format!("{:?}", scenario(&set).expect("it is allowed").warnings);
    assert!(
        warnings.contains("tolerate no Byzantine stake") && warnings.contains("60 % offline"),
        "{warnings}"
    );
    assert!(!is_safe(&run(&set)));
}

#[test]
fn a_rotation_warns_of_the_leaders_that_finality_needs_in_a_row() {
    for (rules, needed) in [
        ("pipelined: true, rounds: 3, votes_to: Leader", Some(3)),
        ("pipelined: true, rounds: 3, votes_to: NextLeader", Some(4)),
        ("pipelined: true, rounds: 2, votes_to: NextLeader", Some(3)),
        ("pipelined: true, rounds: 2", None),
        ("rounds: 3", None),
    ] {
        let set = voting(&format!("{rules}, rotation: true"));
        let warnings = scenario(&[&set]).expect("it is allowed").warnings;
        let said =
            |warning: &Warning| warning.message.strip_prefix("finality needs ")?[..1].parse::<u32>().ok();
        assert_eq!(warnings.iter().find_map(said), needed, "{rules}");
    }
}

#[test]
fn contradictory_rules_are_refused_with_their_key() {
    let cases = [
        ("rounds: 1, pipelined: true", "pipelined"),
        (r#"quorum: "80 %", finality: "60 %""#, "finality"),
        (r#"fast: "60 %""#, "fast"),
        ("votes_to: NextLeader", "votes_to"),
        ("every: 2, window: 3", "window"),
        ("recovers: true", "recovers"),
        ("rounds: 4", "rounds"),
    ];
    for (rules, key) in cases {
        let error = scenario(&[&voting(rules)]).map(|_| ()).expect_err(rules);
        assert!(error.contains(&format!("consensus.{key}")), "{rules}: {error}");
    }
}

#[test]
fn partitions_of_the_event_queue_change_nothing() {
    for seed in 0..RULES.len() as u64 {
        let keys = troubled(seed).0;
        assert_partition_invariant(
            scenario(&Vec::from_iter(keys.iter().map(String::as_str))).expect("it is sound").base,
        );
    }
}

#[test]
fn a_node_that_fails_to_decode_a_block_fetches_it() {
    let text = r#"(version: 2, host: None, base: "monad", run: (blocks: 120, warm_up: 0), nodes: (count: 40, regions: "even"), network: (latency:
        "uniform-10ms", jitter: Off, connections: (loss: 0.2), gossip: Coded(redundancy: 1.7, by_stake: true)), chain: (gas_limit: "10 Mgas"),
        workload: Fill(Calldata))"#;
    let record = run_text(text, &[]);
    assert_eq!(summarise(&record).chains[0].measurement.ending, Ending::Complete);
    let late = record.node_blocks.iter().filter(|row| {
        row.arrived_ns.is_some_and(|ns| ns > record.blocks[row.block as usize].slot_start_ns + 300_000_000)
    });
    assert!(late.count() > 0, "every node decoded every block, so this shows nothing");
    let last = measured(&record).last().expect("a block");
    assert!(last.slot > 110 && last.votes_stake * 3 > last.total_stake * 2, "{last:?}");
}

#[test]
fn a_failed_leader_costs_monad_only_its_own_view() {
    let text = r#"(version: 2, host: None, base: "monad", run: (blocks: 600, warm_up: 3), nodes: (count: 20, regions: "even"), network: (latency:
        "uniform-10ms", jitter: Off, topology: FullMesh, gossip: Direct), workload: Empty)"#;
    let record = run_text(text, &[&killed(6)]);
    // 70 % of the views, within three standard deviations. A block that is proposed again leaves half of them.
    assert!((386..=454).contains(&measured(&record).count()), "{}", measured(&record).count());
    assert!(record.blocks.iter().all(|block| block.canonical || block.undecided));
}

#[test]
fn a_block_that_only_one_side_of_a_partition_has_does_not_stall_the_chain() {
    for seed in 1..=4 {
        let split = r#"interventions=[(at: "1 s", change: Partition(Nodes(share: 0.35))), (at: "4 s", change: Heal)]"#;
        let rules = voting("pipelined: true, votes_to: BothLeaders, recovers: true");
        let record = run(&[&rules, split, "nodes.count=80", &format!("seed={seed}")]);
        assert!(measured(&record).count() >= 20, "seed {seed}: {}", measured(&record).count());
    }
}

#[test]
fn skipped_views_are_no_missed_votes_where_only_finality_stalls() {
    let summary = summarise(&run(&[&voting(MINIMMIT), &killed(3), "run.blocks=60"]));
    assert_eq!(summary.chains[0].measurement.ending, Ending::Stalled);
    assert!((summary.missed_votes_share - 0.3).abs() < 0.03, "{}", summary.missed_votes_share);
}

#[test]
fn a_halted_chain_waits_for_its_repair_and_reports_the_recovery() {
    let halted = |begin: &str, end: &str| {
        let changes = format!(r#"interventions=[(at: "3 s", change: {begin}), (at: "40 s", change: {end})]"#);
        summarise(&run(&[&changes, r#"chain.slot="300 ms""#, r#"consensus.timeout="1 s""#]))
    };
    assert_eq!(halted("Behave(drops: 1)", "Behave()").chains[0].measurement.ending, Ending::Complete);
    // The repeated skip votes arrive within a timeout and a delay, and finality takes three more.
    let recovery_ms = halted("Partition(Nodes(share: 0.5))", "Heal").metrics.metrics["finality_recovery_ms"];
    assert!(recovery_ms.is_some_and(|ms| (300.0..=1_400.0).contains(&ms)), "{recovery_ms:?}");
}
