//! Small chains in which a message takes 100 ms and nothing else takes time, for times in closed form.

use sim_core::{ArmSummary, Changes, Library, RunRecord, Scenario, Simulation, summarise};
use sim_model::records::record::BlockRecord;
use std::path::Path;

/// Its profile has no fixed cost per block.
const BASE: &str = r#"(version: 1, host: None, seed: 2, run: (blocks: 24, warm_up: 4), nodes: (count: 10, regions: "even", stake: Equal,
    hardware: { "fast": (up: "1000 Gbit/s", down: "1000 Gbit/s", cores: 8) }), network: (latency: "uniform-100ms", jitter: Off,
    links: Fifo, connections: (), topology: FullMesh, gossip: Direct, forward: AfterHeaderCheck(check: "0 ms")),
    chain: (slot: "50 ms"), consensus: Voting(), workload: Empty,
    execution: (algorithm: Serial, pipeline: BeforeVoting, profile: "trie-2026"))"#;

/// A scenario's text with some keys set as on the command line, or its error.
pub fn parse(text: &str, set: &[&str]) -> Result<Scenario, String> {
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes)
        .map_err(|error| error.to_string())
}

pub fn scenario(set: &[&str]) -> Result<Scenario, String> {
    parse(BASE, set)
}

pub fn run_text(text: &str, set: &[&str]) -> RunRecord {
    let model = parse(text, set).unwrap_or_else(|error| panic!("{set:?}: {error}")).base;
    let mut simulation = Simulation::of(model).expect("a sound model");
    simulation.run().unwrap_or_else(|error| panic!("{set:?}: {error}"));
    simulation.finish()
}

/// The summary of a scenario's baseline.
pub fn summary_of(text: &str, set: &[&str]) -> ArmSummary {
    summarise(&run_text(text, set))
}

/// The value of a metric, which must have one.
#[track_caller]
pub fn number(summary: &ArmSummary, name: &str) -> f64 {
    summary.metrics.metrics[name]
        .unwrap_or_else(|| panic!("{name}: {:?}", summary.metrics.missing_metrics[name]))
}

/// The warnings that a scenario draws before it runs, one per line.
pub fn warnings_of(text: &str, set: &[&str]) -> String {
    let scenario = parse(text, set).unwrap_or_else(|error| panic!("{set:?}: {error}"));
    scenario.warnings.iter().map(|warning| format!("{}: {}\n", warning.path, warning.message)).collect()
}

pub fn run(set: &[&str]) -> RunRecord {
    run_text(BASE, set)
}

pub fn measured(record: &RunRecord) -> impl Iterator<Item = &BlockRecord> {
    record.blocks.iter().filter(|block| block.measured && block.canonical)
}

/// The median of some times in ns, in whole ms.
pub fn median_ms(times_ns: impl IntoIterator<Item = u64>) -> u64 {
    let mut times_ns: Vec<u64> = times_ns.into_iter().collect();
    times_ns.sort_unstable();
    times_ns[times_ns.len() / 2] / 1_000_000
}

/// The times between the starts of consecutive measured blocks, ns.
pub fn intervals_ns(record: &RunRecord) -> Vec<u64> {
    let starts: Vec<u64> = measured(record).map(|block| block.slot_start_ns).collect();
    starts.windows(2).map(|pair| pair[1] - pair[0]).collect()
}

/// For every measured block, the time until half of the stake holds it final, ns.
pub fn finals_ns(record: &RunRecord) -> Vec<u64> {
    measured(record).map(|block| block.final_quantiles_ns[0].expect("it is final")).collect()
}

/// The key that makes some changes at the start.
pub fn from_the_start(changes: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let list: String =
        changes.into_iter().map(|change| format!(r#"(at: "0 s", change: {}), "#, change.as_ref())).collect();
    format!("interventions=[{list}]")
}
