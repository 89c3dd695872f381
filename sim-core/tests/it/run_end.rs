//! The end of a run, stalls and outages, on small networks whose numbers can be worked out by hand.

use sim_core::sweep::find::{self, CellAnswer, Progress};
use sim_core::sweep::sensitivity;
use sim_core::{
    ArmSummary, Changes, Monitor, RunRecord, Scenario, SimTime, Simulation, analyse, run_models, summarise,
};
use sim_model::net::message::MessageKind;
use sim_model::records::record::Ending;
use sim_report::metrics::{self, Missing, Value};
use std::fs;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use tempfile::TempDir;

/// Empty blocks take no time under this profile.
const FOUR_NODES: &str = r#"nodes: (count: 4), workload: Empty, execution: (profile: "trie-2026")"#;
const MINERS: &str = r#"chain: (slot: "10 s"), consensus: Nakamoto()"#;
const SLOTS: &str = r#"chain: (slot: "2 s", attest_by: "600 ms"), consensus: Slots(committees: 1)"#;
/// Each copy of the payload takes the uplink 100 ms.
const COPIES: &str = r#"run: (blocks: 3, warm_up: 0), consensus: Broadcast(payload: "100 kB", interval: "30 s"), workload: Empty,
    nodes: (count: 2, hardware: { "own": (up: "8 Mbit/s", down: "8 Mbit/s", cores: 1) })"#;

/// A scenario file in which all nodes are 50 ms apart and send to each other directly. Views are 1 s apart at least.
struct File {
    folder: TempDir,
    path: PathBuf,
}

impl File {
    fn new(sections: &str) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("scenario.ron");
        fs::write(folder.path().join("delays.csv"), "from,to,ms\nA,A,50\n").expect("written");
        let network = r#"(latency: OneWay("delays.csv"), jitter: Off, topology: FullMesh, gossip: Direct, links: Fifo)"#;
        fs::write(
            &path,
            format!(r#"(version: 2, host: None, base: "hotstuff", network: {network}, {sections})"#),
        )
        .expect("written");
        Self { folder, path }
    }

    /// Adds `nodes.csv`: five nodes with equal stake, one of them with these rates, up and down.
    fn with_slow_node(self, slow: u32, rates: &str) -> Self {
        let row = |node: u32| format!("{node},{}\n", if node == slow { rates } else { "1 Gbit/s,1 Gbit/s" });
        let table = format!("node,up,down\n{}", (0..5).map(row).collect::<String>());
        fs::write(self.folder.path().join("nodes.csv"), table).expect("written");
        self
    }

    fn scenario(&self, set: &[&str]) -> Scenario {
        let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
        Scenario::load_with(&self.path, &changes).unwrap_or_else(|error| panic!("{error}"))
    }

    fn runs(&self, set: &[&str]) -> Vec<RunRecord> {
        let models = self.scenario(set).models();
        run_models(&models, NonZeroUsize::MIN, &Monitor::new(models.len())).expect("it runs")
    }

    fn summary(&self, set: &[&str]) -> ArmSummary {
        summarise(&self.runs(set)[0])
    }

    fn find(&self, field: &str, until: &str) -> (find::Question, CellAnswer, PathBuf) {
        let (field, until) = (field.to_owned(), vec![until.to_owned()]);
        let asked = find::Asked {
            field,
            until,
            replications: Some(3),
            precision_ppm: 50_000,
            ..find::Asked::default()
        };
        let question = find::Question::read(&self.path, &asked).expect("a question");
        let store = find::page::open(&self.folder.path().join("find")).expect("a folder");
        let mut answers = find::answer(&question, &store, NonZeroUsize::MIN, &Progress::default(), &|| 0.0)
            .expect("an answer");
        let page = find::page::write(&store, &question, &asked, &answers, "", false).expect("a page");
        (question, answers.remove(0), page.with_file_name("scenarios/0.ron"))
    }

    fn limit(&self, field: &str, until: &str) -> f64 {
        self.find(field, until).1.limit.expect("a limit").ends().0
    }
}

fn value(summary: &ArmSummary, name: &str) -> Value {
    metrics::find(name).expect("a metric").read(summary)
}

#[track_caller]
fn assert_near(summary: &ArmSummary, name: &str, expected: f64, tolerance: f64) {
    let actual = value(summary, name);
    assert!(
        actual.number().is_some_and(|number| (number / expected - 1.0).abs() <= tolerance),
        "{name}: {actual:?}"
    );
}

#[test]
fn views_that_are_slower_than_the_slot_all_finish() {
    let file = File::new(&format!("run: (blocks: 40, warm_up: 0), {FOUR_NODES}"));
    let summary = file.summary(&["network.latency_scale=15"]);
    assert_eq!((summary.blocks_canonical, summary.stale_share, summary.missed_votes_share), (40, 0.0, 0.0));
    // A view takes two delays of 750 ms, and a block is final after five. Execution adds a few milliseconds.
    assert_near(&summary, "block_interval_ms", 1_500.0, 0.01);
    assert_near(&summary, "final_p95_ms", 3_750.0, 0.01);
    assert!(
        summary.warnings.iter().any(|warning| warning.message.contains("a block every 1.50 s")),
        "{:?}",
        summary.warnings
    );
    // Five delays of 50 ms take 6 s at 24x.
    let limit = file.limit("network.latency_scale", "final_p95 <= 6 s");
    assert!((23.5e6..=24e6).contains(&limit), "{limit}");
}

#[test]
fn a_slot_that_no_view_can_keep_is_reported_as_achieved() {
    let file = File::new(&format!(r#"run: (blocks: 200, warm_up: 3), chain: (slot: "10 ms"), {FOUR_NODES}"#));
    let answer = analyse(&file.runs(&[])).answer.headline;
    assert!(answer.contains("a block every 10") && !answer.contains("no block"), "{answer}");
    assert_eq!(file.summary(&[]).blocks_canonical, 200);
    // The limit is a latency of 100 ms, with which a view takes 200 ms.
    let (_, answer, _) = file.find("network.latency_scale=1..4", "arrived_p95 <= 100 ms");
    assert!(
        answer.notes.iter().any(|note| note.to_string().contains("although `chain.slot` is 10")),
        "{answer:?}"
    );
}

#[test]
fn the_last_mined_blocks_get_their_confirmations() {
    let file = File::new(&format!("run: (blocks: 30, warm_up: 5), {MINERS}, {FOUR_NODES}"));
    for seed in 1..=20 {
        let summary = file.summary(&[&format!("seed={seed}")]);
        assert_eq!((summary.to_final.samples, summary.to_final.missing), (120, 0), "seed {seed}");
    }
    // Six exponential gaps of 10 s: the p95 of that gamma distribution is 105.1 s. Neighbouring blocks share their gaps,
    // so 3,000 blocks are about 500 samples, and the standard error is 3 %.
    assert_near(&file.summary(&["run.blocks=3000"]), "final_p95_ms", 105_100.0, 0.09);
    // 57 s by the same formula. The p95 of 30 such blocks is lower than the distribution's, and varies by 25 %.
    let limit = file.limit("chain.slot", "final_p95 <= 10 min");
    assert!((45e9..85e9).contains(&limit), "{limit}");
}

#[test]
fn a_miner_that_returns_finds_the_blocks_that_it_would_have_found() {
    let outage =
        r#"interventions: [(at: "100 s", change: Kill(Node(2))), (at: "101 s", change: Restore(Node(2)))]"#;
    let file = File::new(&format!("run: (blocks: 200, warm_up: 0), {MINERS}, {FOUR_NODES}, {outage}"));
    let mined = |set: &[&str]| {
        let blocks = file.runs(set).remove(0).blocks.into_iter();
        blocks
            .filter(|b| b.proposer == 2 && b.measured && b.slot_start_ns > 111_000_000_000)
            .map(|b| b.slot)
            .collect::<Vec<_>>()
    };
    assert!(mined(&[]).len() > 35);
    assert_eq!(mined(&[]), mined(&["interventions=[]"]));
}

#[test]
fn a_committee_member_that_returns_publishes_inclusion_lists_again() {
    let outage =
        r#"interventions: [(at: "2100 ms", change: Kill(All)), (at: "2200 ms", change: Restore(All))]"#;
    let file = File::new(&format!("run: (blocks: 10, warm_up: 0), {SLOTS}, {FOUR_NODES}, {outage}"));
    let sent = |set: &[&str]| summarise(&file.runs(set)[0]).sent_bytes[MessageKind::Transactions.name()];
    let lists = "consensus.inclusion_lists=2";
    assert_eq!(sent(&[lists]), sent(&[lists, "interventions=[]"]));
    assert!(sent(&[lists]) > 0);
}

#[test]
fn the_longest_chain_is_canonical_whichever_miner_is_cut_off() {
    for slow in [0, 4] {
        let sections =
            r#"run: (blocks: 300, warm_up: 0), nodes: (from: "nodes.csv"), workload: Fill(Calldata)"#;
        let file = File::new(&format!("{sections}, {MINERS}")).with_slow_node(slow, "1 kbit/s,1 kbit/s");
        // It has a fifth of the work. Three standard deviations of 300 draws are 0.07.
        assert_near(&file.summary(&[r#"chain.gas_limit="2 Mgas""#]), "stale_share", 0.2, 0.35);
    }
}

#[test]
fn a_halt_counts_in_throughput_and_is_a_failure() {
    let halt = r#"interventions: [(at: "20500 ms", change: Kill(Node(2))), (at: "20500 ms", change: Kill(Node(3)))]"#;
    let sections = r#"run: (blocks: 100, warm_up: 0), nodes: (count: 4), chain: (gas_limit: "210 kgas"), workload: Fill(Transfers)"#;
    let summary = File::new(&format!("{sections}, {halt}")).summary(&[]);
    // 20 or 21 blocks in 100 s, depending on who leads view 21.
    assert_near(&summary, "gas_per_second", 43_050.0, 0.025);
    assert_eq!(summary.chains[0].measurement.ending, Ending::Stalled);
    assert_eq!(value(&summary, "final_p95_ms"), Value::Missing(Missing::Failed));
}

#[test]
fn half_of_the_stake_cannot_finalise_by_voting_twice() {
    let halt = r#"interventions: [(at: "1 ms", change: Kill(Node(2))), (at: "1 ms", change: Kill(Node(3)))]"#;
    let summary =
        File::new(&format!("run: (blocks: 40, warm_up: 0), {SLOTS}, {FOUR_NODES}, {halt}")).summary(&[]);
    assert!(summary.to_final.samples > 0);
    assert_eq!(summary.to_final.missing, summary.to_final.samples);
}

#[test]
fn what_the_end_of_a_run_cuts_off_is_censored_and_not_stale() {
    let file = File::new(&format!("run: (blocks: 10, warm_up: 0), {FOUR_NODES}"));
    let mut simulation = Simulation::of(file.scenario(&[]).base).expect("a model");
    // The block of view 4 is in flight.
    simulation.run_until(SimTime(4_020_000_000), u64::MAX).expect("it runs");
    let record = simulation.finish();
    let summary = summarise(&record);
    assert_eq!(
        record.blocks.iter().map(|block| block.undecided).collect::<Vec<_>>(),
        [false, false, false, true]
    );
    assert_eq!((summary.stale_share, summary.missed_votes_share), (0.0, 0.0));
    for name in ["final_p95_ms", "arrived_p95_ms"] {
        assert_eq!(value(&summary, name), Value::Missing(Missing::Censored), "{name}");
    }
    assert_eq!(value(&summary, "user_final_p95_ms"), Value::Missing(Missing::NotApplicable));
}

#[test]
fn a_slow_payload_gets_time_up_to_the_bound_and_find_says_what_was_censored() {
    let file = File::new(COPIES);
    // 100 s on the link: the run is planned to end 90 s after the last payload.
    let summary = file.summary(&[r#"consensus.payload="100 MB""#, "run.blocks=1"]);
    assert_near(&summary, "arrived_p95_ms", 100_050.0, 0.001);
    let record = file.runs(&[r#"consensus.payload="1000 MB""#, "run.blocks=1"]).remove(0);
    assert_eq!(record.end_ns, record.model.latest_end_ns());
    assert_eq!(value(&summarise(&record), "arrived_p95_ms"), Value::Missing(Missing::Censored));
    let (question, answer, _) = file.find("consensus.payload=10 MB..1000 MB", "arrived_p95 <= 1 h");
    assert!(answer.limit.expect("a limit").beyond(&question.until).contains("censored"));
    assert!(
        answer.notes.iter().any(|note| note.to_string().contains("although it may hold there")),
        "{:?}",
        answer.notes
    );
}

#[test]
fn sensitivity_says_why_a_metric_has_no_value() {
    let halt = r#"interventions: [(at: "1 ms", change: Kill(Nodes(share: "50 %")))]"#;
    let file = File::new(&format!("run: (blocks: 4, warm_up: 0), {SLOTS}, {FOUR_NODES}, {halt}"));
    let asked = sensitivity::Asked {
        metric: Some("verified_p95".to_owned()),
        replications: Some(2),
        changes: Changes::default(),
    };
    let question = sensitivity::SensitivityQuestion::read(&file.path, &asked).expect("a question");
    let store = find::page::open(&file.folder.path().join("runs")).expect("a folder");
    let error = sensitivity::answer(&question, &store, NonZeroUsize::MIN, &Progress::default(), &|| 0.0)
        .expect_err("no value");
    assert!(error.to_string().contains("is never reached"), "{error}");
}

#[test]
fn stale_blocks_count_in_latency_percentiles() {
    let sections = r#"run: (blocks: 100, warm_up: 0), nodes: (from: "nodes.csv"), workload: Fill(Calldata)"#;
    let file = File::new(&format!("{sections}, {MINERS}")).with_slow_node(0, "100 kbit/s,1 Gbit/s");
    let record = file.runs(&[r#"chain.gas_limit="4 Mgas""#]).remove(0);
    let p95_ns = |with_stale: bool| {
        let rows = record.node_blocks.iter().map(|row| (row, &record.blocks[row.block as usize]));
        let rows = rows.filter(|(_, block)| block.measured && (with_stale || block.canonical));
        let mut times: Vec<u64> =
            rows.map(|(row, block)| row.arrived_ns.map_or(u64::MAX, |ns| ns - block.slot_start_ns)).collect();
        times.sort_unstable();
        times[(times.len() * 95).div_ceil(100) - 1]
    };
    assert!(p95_ns(true) > p95_ns(false), "the slow miner's blocks are the stale ones");
    assert_eq!(summarise(&record).to_arrived.p95_ns, Some(p95_ns(true)));
}

#[test]
fn a_late_last_payload_is_missed_like_the_others() {
    let payload = r#"consensus.payload=Later(due: "1200 ms", votes: "1600 ms", committee: 64)"#;
    let sections = r#"run: (blocks: 3, warm_up: 0), workload: Fill(Calldata), execution: (pipeline: AfterVoting),
        nodes: (count: 20, hardware: { "own": (up: "1 Gbit/s", down: "2 Mbit/s", cores: 8) })"#;
    // 10 Mgas of calldata are 250 kB, which take a downlink 1 s and are revealed at 600 ms.
    let summary =
        File::new(&format!("{sections}, {SLOTS}")).summary(&[payload, r#"chain.gas_limit="10 Mgas""#]);
    assert_eq!(summary.empty_share, 1.0);
}

#[test]
fn a_dead_or_partitioned_node_adds_one_slot_for_the_last_payload_and_does_not_stall_the_chain() {
    let payload = r#"consensus.payload=Later(due: "1200 ms", votes: "1600 ms", committee: 64)"#;
    let sections = "run: (blocks: 3, warm_up: 0), workload: Empty, execution: (pipeline: AfterVoting), nodes: (count: 20)";
    let file = File::new(&format!("{sections}, {SLOTS}"));
    let run = |events: &str| file.runs(&[payload, &format!("interventions=[{events}]")]).remove(0);
    // Slot 3 starts at 6 s, and its payload is revealed 600 ms later.
    let dies = r#"(at: "6300 ms", change: Kill(Node(7)))"#;
    let parts = r#"(at: "6300 ms", change: Partition(Node(7)))"#;
    let silent = r#"(at: "7900 ms", change: Behave(of: All, proposes: false))"#;
    let healthy = run("");
    for events in [dies.to_owned(), format!("{dies}, {silent}"), format!("{parts}, {silent}")] {
        let record = run(&events);
        assert_eq!(record.measurements[0].ending, Ending::Complete, "{events}");
        assert_eq!(record.end_ns, healthy.end_ns + 2_000_000_000, "{events}");
        assert_eq!(summarise(&record).empty_share, 0.0, "{events}");
    }
    // If it is the last proposer, nobody gets the payload.
    let last = healthy.blocks.iter().rfind(|block| block.measured).expect("a block").proposer;
    let record = run(&format!(r#"(at: "6300 ms", change: Partition(Node({last}))), {silent}"#));
    assert_eq!(
        (record.measurements[0].ending, record.end_ns),
        (Ending::Complete, healthy.end_ns + 2_000_000_000)
    );
}

#[test]
fn a_faster_chain_is_measured_for_as_long_as_a_slower_one_and_has_its_own_answer() {
    let second = r#"chains: [(name: "proofs", consensus: Broadcast(interval: "500 ms", payload: "1 kB"))]"#;
    let records =
        File::new(&format!("run: (blocks: 6, warm_up: 1), {SLOTS}, {FOUR_NODES}, {second}")).runs(&[]);
    let analysis = analyse(&records);
    let chains = analysis.arms[0].chains.iter();
    let measured: Vec<_> = chains
        .map(|chain| (chain.blocks_canonical, chain.measurement.from_ns, chain.measurement.to_ns))
        .collect();
    assert_eq!(measured, [6, 24].map(|blocks| (blocks, 4_000_000_000, 16_000_000_000)));
    assert!(
        analysis.answer.headline.contains("Chain `proofs`: 24 blocks, one every 500 ms"),
        "{}",
        analysis.answer
    );
}

#[test]
fn users_of_an_arm_with_slower_views_are_served() {
    let users = r#"workload: Users(rate: "5 tx/s", accounts: 50, mix: { "transfer": 1 })"#;
    let arm = r#"compare: [("far", { "network.latency_scale": 20 })]"#;
    let records =
        File::new(&format!("run: (blocks: 60, warm_up: 2), nodes: (count: 4), {users}, {arm}")).runs(&[]);
    // 600 Poisson arrivals vary by 4 %.
    assert_near(&summarise(&records[1]), "tx_per_second", 5.0, 0.12);
}

#[test]
fn the_limit_of_a_whole_number_is_one_that_holds() {
    // Six copies and one delay take 650 ms, seven take 750 ms.
    assert_eq!(File::new(COPIES).limit("nodes.count", "arrived_p99 <= 720 ms"), 7.0);
}

#[test]
fn the_scenario_at_a_limit_is_saved_with_the_users_own_tables_and_without_warnings() {
    let file = File::new(COPIES);
    let (_, _, saved) = file.find("consensus.payload", "arrived_p95 <= 1050 ms");
    let scenario = Scenario::load(&saved).unwrap_or_else(|error| panic!("{error}"));
    assert!(scenario.warnings.is_empty(), "{:?}", scenario.warnings);
    let records = run_models(&[scenario.base], NonZeroUsize::MIN, &Monitor::new(1)).expect("it runs");
    let arrived_ns = summarise(&records[0]).to_arrived.p95_ns.expect("it arrives");
    assert!((1_000_000_000..=1_050_000_000).contains(&arrived_ns), "{arrived_ns}");
}

#[test]
fn replications_beyond_the_limit_are_refused_and_half_of_two_nodes_is_one() {
    let file = File::new(COPIES);
    let asked = |seeds| sensitivity::Asked { replications: Some(seeds), ..sensitivity::Asked::default() };
    let until = vec!["arrived_p95 <= 1 s".to_owned()];
    let search = find::Asked {
        field: "nodes.count".to_owned(),
        until,
        replications: Some(u32::MAX),
        precision_ppm: 50_000,
        ..find::Asked::default()
    };
    let errors = [
        sensitivity::SensitivityQuestion::read(&file.path, &asked(u32::MAX)).err(),
        find::Question::read(&file.path, &search).err(),
    ];
    for error in errors {
        assert!(error.expect("refused").to_string().contains("allowed: 2 to 10000"));
    }
    assert_eq!(
        sensitivity::SensitivityQuestion::read(&file.path, &asked(2)).expect("a question").untried[0].0,
        "1 node"
    );
}

/// Half of four nodes fail at `from`, and return at `until` if there is one.
fn halt(from: &str, until: Option<u32>) -> String {
    let restore = until.map(|s| format!(r#"(at: "{s} s", change: Restore(All))"#)).unwrap_or_default();
    format!(r#"[(at: "{from}", change: Kill(Nodes(share: "50 %"))), {restore}]"#)
}

#[test]
fn a_halted_chain_recovers_whenever_its_nodes_return() {
    let file = File::new(&format!("{FOUR_NODES}, run: (blocks: 20, warm_up: 0)"));
    for until in 80..200 {
        let summary = file.summary(&[&format!("interventions={}", halt("5500 ms", Some(until)))]);
        assert_eq!(summary.chains[0].measurement.ending, Ending::Complete, "restored at {until} s");
    }
}

#[test]
fn users_resume_after_the_planned_end_and_their_silence_is_reported() {
    let sections = r#"nodes: (count: 4), run: (blocks: 20, warm_up: 0), workload: Users(rate: "10 tx/s", accounts: 100),
        interventions: [(at: "5500 ms", change: Kill(Nodes(share: "100 %"))), (at: "60 s", change: Restore(All))]"#;
    let record = File::new(sections).runs(&[]).remove(0);
    // About 15 views of 1 s remain.
    let later = record.transactions.iter().filter(|tx| tx.submitted_ns > 60_000_000_000).count();
    assert!((100..250).contains(&later), "{later}");
    assert!(record.warnings.iter().any(|warning| warning.message.contains("An RPC node was down")));
}

#[test]
fn a_chain_without_any_block_has_failed_and_arms_tell_their_pauses() {
    let file = File::new(&format!("{FOUR_NODES}, run: (blocks: 20, warm_up: 2)"));
    let dead = file.summary(&[&format!("interventions={}", halt("1 ms", None))]);
    assert_eq!(metrics::find("final_p95_ms").expect("a metric").read(&dead), Value::Missing(Missing::Failed));
    let arms = format!(r#"compare=[("pause", {{ "interventions": {} }})]"#, halt("5500 ms", Some(60)));
    let answer = analyse(&file.runs(&[&arms])).answer;
    assert!(answer.arms[0].text.contains("a block every"), "{answer}");
}

#[test]
fn the_blocks_that_extend_an_arm_carry_the_same_load_as_those_of_its_base() {
    let users = r#"nodes: (count: 4), workload: Users(rate: "5 tx/s", accounts: 50, delivery: Gossip), run: (blocks: 4, warm_up: 1)"#;
    let runs =
        File::new(&format!(r#"{users}, {MINERS}, compare: [("the same", {{ "execution.speed": 1 }})]"#))
            .runs(&[]);
    let [base, arm] =
        [0, 1].map(|at| runs[at].blocks.iter().map(|block| block.transactions).collect::<Vec<_>>());
    assert!(base[5..].iter().any(|count| *count > 0), "{base:?}");
    assert_eq!(arm, base);
}
