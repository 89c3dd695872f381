//! A run that still drifts says so, and a metric that grows without bound has no number.

use crate::common::uniform::summary_of;
use sim_core::Changes;
use sim_core::sweep::find::{Asked, CellAnswer, Extras, Progress, Question, answer, page};
use sim_report::metrics::Missing;
use sim_report::warnings::RunWarningKind;
use std::num::NonZeroUsize;

/// One node sends a payload to another every second, over a link that carries 1 MB in that time.
const LINE: &str = r#"(version: 2, base: "broadcast", run: (blocks: 8, warm_up: 0),
    nodes: (count: 2, regions: { "eu-central-1": 1 }, stake: ByHardware({ "sender": 1, "receiver": 0 }), hardware: {
        "sender": (share: 1, up: "8 Mbit/s", down: "8 Mbit/s", cores: 1), "receiver": (share: 1, up: "8 Mbit/s", down: "8 Mbit/s", cores: 1) }),
    network: (links: Fifo, topology: FullMesh), consensus: Broadcast(payload: "900 kB", interval: "1 s"))"#;

fn drifts(text: &str, set: &[&str]) -> bool {
    summary_of(text, set).warnings.iter().any(|warning| warning.kind == RunWarningKind::Drift)
}

#[test]
fn a_growing_queue_is_a_drift() {
    for warm_up in ["run.warm_up=0", "run.warm_up=100"] {
        let drifting = ["consensus.payload=900 kB", "consensus.payload=1200 kB"]
            .map(|size| drifts(LINE, &[size, warm_up]));
        assert_eq!(drifting, [false, true], "{warm_up}");
    }
}

#[test]
fn the_end_of_a_fault_is_no_drift() {
    let slow_at_first =
        r#"interventions=[(at: "0 s", change: Latency(9)), (at: "12 s", change: Latency(1))]"#;
    assert!(!drifts(LINE, &["consensus.payload=100 B", "run.blocks=24", slow_at_first]));
}

/// Blocks hold 23 transfers, and take the best tips at once however many others wait.
#[test]
fn a_backlog_behind_full_blocks_is_a_drift() {
    let text = r#"(version: 2, base: "hotstuff", run: (blocks: 24, warm_up: 8), nodes: (count: 24),
        chain: (gas_limit: "500 kgas", fee_market: Eip1559(denominator: 1000000)),
        workload: Users(rate: "15 tx/s", accounts: 2000, mix: { "transfer": 1 }, max_fee: "1000 gwei"))"#;
    assert_eq!([drifts(text, &[]), drifts(text, &["workload.rate=30 tx/s"])], [false, true]);
}

/// The DA footprint allows 21 transfers in 2 s. Blocks take the best tips, so the median wait stays short.
#[test]
fn a_backlog_on_a_rollup_is_a_drift() {
    let text = r#"(version: 2, base: "ideal-ethereum", seed: 2, run: (blocks: 12, warm_up: 2), nodes: (count: 24), workload: Empty,
        rollups: [Fleet(preset: "op-like", gas_limit: "840 kgas", fees: Eip1559(denominator: 1000000), batch: (max_delay: "12 s"),
            demand: (rate: "15 tx/s", accounts: 2000, mix: { "transfer": 1 }), proof: Off)])"#;
    let grows = |set: &[&str]| {
        summary_of(text, set)
            .warnings
            .iter()
            .any(|warning| warning.message.contains("pending transactions on rollups"))
    };
    assert_eq!([grows(&["rollups.0.demand.rate=7 tx/s"]), grows(&[])], [false, true]);
}

/// A blob holds 1,400 transfers, so one in each slot carries 117 tx/s.
#[test]
fn a_backlog_of_batches_is_a_drift() {
    let text = r#"(version: 2, base: "ideal-ethereum", host: None, run: (blocks: 14, warm_up: 1), nodes: (count: 12, hardware: "datacenter"),
        network: (topology: FullMesh), workload: Empty, rollups: [Fleet(preset: "op-like", proof: Off, followers: 0,
            demand: (rate: "170 tx/s", mix: { "transfer": 1 }), batch: (max_delay: "12 s", max_blobs: 1, target_blobs: 1, in_flight: 1))])"#;
    let grows = |set: &[&str]| {
        summary_of(text, set).warnings.iter().any(|warning| warning.message.contains("until posting"))
    };
    let rare = ["rollups.0.demand.rate=5 tx/s", "rollups.0.batch.max_delay=100 s"];
    assert_eq!([grows(&["rollups.0.demand.rate=40 tx/s"]), grows(&rare), grows(&[])], [false, false, true]);
}

/// 10 % of the offers are below the base fee, so each of 50 accounts is blocked after about ten transactions.
#[test]
fn a_backlog_behind_offers_below_the_base_fee_names_them() {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 12, warm_up: 1), nodes: (count: 24), workload: Empty,
        rollups: [Fleet(preset: "op-like", base_fee: "1 gwei", fees: Eip1559(denominator: 1000000), proof: Off,
            demand: (rate: "5 tx/s", accounts: 50, mix: { "transfer": 1 }, max_fee: "3 gwei"))])"#;
    let warnings =
        summary_of(text, &[]).warnings.iter().map(|warning| format!("{warning}\n")).collect::<String>();
    assert!(
        warnings.contains("holds back its sender's later ones; raise `rollups.0.demand.max_fee`"),
        "{warnings}"
    );
}

fn search(range: &str) -> CellAnswer {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("line.ron");
    std::fs::write(&file, LINE).expect("written");
    let asked = Asked {
        field: format!("consensus.payload={range}"),
        until: vec!["arrived_p95 <= 3 s".to_owned()],
        along: Vec::new(),
        changes: Changes::default(),
        replications: Some(2),
        precision_ppm: 20_000,
    };
    let mut extras = Extras::default();
    (extras.skips_gains, extras.longer_by) = (true, Some(1));
    let question = Question::read_with(&file, &asked, &extras).expect("a question");
    let store = page::open(&folder.path().join("find")).expect("a folder");
    let answers = answer(&question, &store, NonZeroUsize::MIN, &Progress::default(), &|| 0.0);
    answers.expect("an answer").remove(0)
}

/// The eighth block of s MB arrives after 8 s - 7 seconds, so eight blocks would allow 1.25 MB. The link carries 1 MB.
#[test]
fn a_search_finds_the_capacity_without_longer_runs() {
    for range in ["500 kB..2 MB", "500 kB..1200 kB"] {
        let answer = search(range);
        let limit = answer.limit.as_ref().expect("a limit");
        assert!((0.97..1.03).contains(&(limit.ends().0 / 1e6)), "{answer:?}");
        assert_eq!(limit.missing_beyond, Some(Missing::Unbounded));
    }
}
