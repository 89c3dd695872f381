//! The metrics of rollups, and what `find` makes of them, against closed forms.

use sim_core::sweep::find::optimum::{Optimum, optimise};
use sim_core::sweep::find::{self, Asked, CellAnswer, Extras, Open, Progress, Question, page};
use sim_core::sweep::{RunOptions, Store, Sweep, SweepChanges, sensitivity};
use sim_core::{ArmSummary, Changes, Library, RunRecord, Scenario, Simulation, summarise};
use sim_model::records::warnings::RunWarning;
use sim_report::metrics::{self, Missing, Value};
use sim_report::warnings::RunWarningKind;
use std::num::NonZeroUsize;
use std::path::Path;
use tempfile::TempDir;

/// Transfers at 20 per second for 60 measured seconds, on twelve equal nodes. `fleet` adds keys to the fleet.
fn scenario(fleet: &str) -> String {
    format!(
        r#"(version: 1, host: None, seed: 5, run: (blocks: 6, warm_up: 1), workload: Empty, execution: (algorithm: Serial),
        nodes: (count: 12, stake: Equal, hardware: {{ "same": (up: "100 Mbit/s", down: "100 Mbit/s", cores: 4) }}),
        network: (topology: FullMesh, gossip: Direct, connections: (), latency_scale: 0.01),
        rollups: [Fleet(preset: "op-like", block: "1 s", proof: Off, batch: (max_delay: "12 s", compression: 1),
          demand: (rate: "20 tx/s", mix: {{ "transfer": 1 }}, accounts: 400, instances: 2), {fleet})])"#
    )
}

/// Twice the demand of [`scenario`].
pub const TWICE: &str = r#"rollups.0.demand.rate="40 tx/s""#;

fn changes(set: &[&str]) -> Changes {
    Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() }
}

pub fn parse(fleet: &str, set: &[&str]) -> Result<Scenario, String> {
    Scenario::parse(&scenario(fleet), Path::new("test.ron"), &Library::default(), &changes(set))
        .map_err(|e| e.to_string())
}

pub fn run(fleet: &str, set: &[&str]) -> (RunRecord, ArmSummary) {
    let mut simulation =
        Simulation::of(parse(fleet, set).unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    let record = simulation.finish();
    let summary = summarise(&record);
    (record, summary)
}

pub fn value(summary: &ArmSummary, name: &str) -> Value {
    metrics::find(name).expect("a metric").read(summary)
}

#[track_caller]
pub fn assert_near(summary: &ArmSummary, name: &str, expected: f64, tolerance: f64) {
    let actual = value(summary, name).number().unwrap_or(f64::NAN);
    assert!((actual / expected - 1.0).abs() <= tolerance, "{name} is {actual}, not {expected}");
}

/// Seconds that a sequencer takes for one transaction.
pub fn seconds_per_transaction(record: &RunRecord) -> f64 {
    let fleet = &record.rollups.fleets[0];
    fleet.execution_ns as f64 / 1e9 / fleet.included as f64
}

/// The key that sets a sequencer's time per transaction, in a block of any size.
pub fn speed_for(seconds: f64) -> String {
    let at = |speed: f64| format!(r#"execution: (profile: "tests/profiles/disk.ron", speed: {speed:.6})"#);
    at(0.01 * seconds_per_transaction(&run(&at(0.01), &[]).0) / seconds)
}

/// A question in a folder of its own.
fn ask(
    fleet: &str,
    field: &str,
    until: &[&str],
    extras: &Extras,
    set: &[&str],
) -> Result<(TempDir, Store, Asked, Question), String> {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("scenario.ron");
    std::fs::write(&file, scenario(fleet)).expect("written");
    crate::common::copy_profile("disk.ron", dir.path());
    let until = until.iter().map(ToString::to_string).collect();
    let asked = Asked {
        field: field.to_owned(),
        until,
        along: Vec::new(),
        changes: changes(set),
        replications: Some(2),
        precision_ppm: 100_000,
    };
    let question = Question::read_with(&file, &asked, extras).map_err(|error| error.to_string())?;
    let store = page::open(&dir.path().join("find")).expect("a folder");
    Ok((dir, store, asked, question))
}

pub fn limit(fleet: &str, field: &str, until: &str, set: &[&str]) -> CellAnswer {
    let (_dir, store, asked, question) =
        ask(fleet, field, &[until], &Extras::default(), set).expect("a question");
    let mut answers =
        find::answer(&question, &store, NonZeroUsize::MIN, &Progress::default(), &|| 0.0).expect("an answer");
    page::write(&store, &question, &asked, &answers, "lightcone find", false).expect("a page");
    answers.remove(0)
}

fn least_cost(fleet: &str, set: &[&str]) -> Optimum {
    let mut extras = Extras::default();
    extras.minimize = Some("action_cost".to_owned());
    let (_dir, store, asked, question) =
        ask(fleet, "rollups.0.count=1..8", &[], &extras, set).expect("a question");
    let options = RunOptions::new(NonZeroUsize::MIN, &|| 0.0);
    let mut optima = optimise(&question, &store, &options, &Progress::default()).expect("an answer");
    let page =
        page::write_optimum(&store, &question, &asked, &optima, "lightcone find", false).expect("a page");
    assert!(std::fs::read_to_string(page).expect("written").contains("that minimises action_cost_gwei"));
    let mut doubted = optima.clone();
    doubted[0].notes = vec![find::Note::Warning(RunWarning::new(RunWarningKind::Reverts, "Calls revert."))];
    let said = find::sentence::of_optima(&question, &doubted);
    assert!(said.starts_with("Calls revert in these runs") && said.matches(" revert").count() == 1, "{said}");
    assert!(said.contains("that minimises the ") && !said.contains("action_cost"), "{said}");
    assert!(said.ends_with("; read the caveats before quoting this."), "{said}");
    optima.remove(0)
}

#[test]
fn an_idle_rollup_confirms_within_its_block_time() {
    let (_, summary) = run("", &[]);
    // Arrivals are uniform over the block time of 1 s.
    assert_near(&summary, "soft_p50_ms", 500.0, 0.1);
    assert_near(&summary, "soft_p95_ms", 950.0, 0.03);
    assert_near(&summary, "rollup_tx_per_second", 20.0, 0.1);
    assert_eq!(value(&summary, "rollup_served_share"), Value::Number(1.0));
    assert_eq!(value(&summary, "proven_p50_ms"), Value::Missing(Missing::NotApplicable));
    assert_eq!(summary.fleets[0].metrics.metrics["soft_p50_ms"], summary.metrics.metrics["soft_p50_ms"]);
    let figures: Vec<String> = metrics::key_figures(std::slice::from_ref(&summary))
        .map(|metric| metric.label_among(std::slice::from_ref(&summary)))
        .collect();
    assert_eq!(figures[0], "p95 time to soft confirmation");
    assert!(figures.contains(&"L1: number of transactions per second".to_owned()), "{figures:?}");
}

#[test]
fn utilisation_is_the_rate_times_the_execution_time() {
    let (record, summary) = run(&speed_for(0.02), &[]);
    let rate = value(&summary, "rollup_tx_per_second").number().expect("a rate");
    assert_near(&summary, "sequencer_utilisation", rate * seconds_per_transaction(&record), 0.03);
    assert_near(&summary, "follower_utilisation", rate * seconds_per_transaction(&record), 0.05);
    assert_eq!(record.model.chains[0].execution.speed_ppm, 1_000_000, "the L1 keeps its speed");
}

#[test]
fn beyond_the_gas_limit_the_backlog_grows_by_the_excess() {
    // Five transfers per second, at a base fee that every user can pay.
    let (_, summary) = run(r#"gas_limit: "105000 gas", da_footprint: 0, fees: Eip1559(elasticity: 1)"#, &[]);
    assert_near(&summary, "rollup_tx_per_second", 5.0, 0.02);
    assert_near(&summary, "rollup_backlog_growth", 15.0, 0.12);
    assert_near(&summary, "rollup_full_blocks_share", 1.0, 0.02);
    for name in ["soft_p95_ms", "rollup_backlog", "action_cost_gwei"] {
        assert_eq!(value(&summary, name), Value::Missing(Missing::Unbounded), "{name}");
    }
    let (_, dropping) =
        run(r#"gas_limit: "105000 gas", da_footprint: 0, fees: Eip1559(elasticity: 1), queue: 20"#, &[]);
    assert_eq!(
        value(&dropping, "soft_p95_ms"),
        Value::Missing(Missing::Failed),
        "those that were served waited little"
    );
}

#[test]
fn the_fewest_rollups_are_the_offered_execution_rounded_up() {
    // 40 per second at 62.5 ms each keep 2.5 sequencers busy.
    let answer = limit(
        &format!("followers: 0, {}", speed_for(0.0625)),
        "rollups.0.count=1..8",
        "rollup_backlog_growth <= 3 tx/s",
        &[TWICE],
    );
    let limit = answer.limit.expect("a limit");
    assert_eq!((limit.is_greatest, limit.ends().0), (false, 3.0));
    assert_eq!(find::figures::binding(&limit), "execution");
    let utilisation = limit.shown.iter().find(|shown| shown.to_string().starts_with("sequencer_utilisation"));
    assert!(
        utilisation
            .and_then(|shown| shown.value.ok())
            .is_some_and(|estimate| (0.7..=1.0).contains(&estimate.mean)),
        "{:?}",
        limit.shown
    );
}

#[test]
fn a_search_over_the_number_gives_every_rollup_a_sequencer() {
    let sequencers = |fleet: &str| {
        let asked = ask(fleet, "rollups.0.count=4..16", &["soft_p95 <= 4 s"], &Extras::default(), &[]);
        let (.., question) = asked.expect("a question");
        [9, 16].map(|count| {
            question.model(&question.cells()[0], count, None, 0).expect("a model").rollups[0].sequencers
        })
    };
    assert_eq!(sequencers(""), [9, 12], "there are twelve nodes");
    assert_eq!(sequencers("count: 4, sequencers: 2"), [2, 2]);
}

#[test]
fn follower_lag_is_the_time_that_a_block_takes_on_the_link() {
    // One follower, whose downlink is the only slow part.
    let slow = r#"nodes.hardware={ "same": (up: "100 Mbit/s", down: "200 kbit/s", cores: 4) }"#;
    let (record, summary) =
        run("followers: 1", &[slow, r#"rollups.0.batch.max_delay="1 h""#, "rollups.0.batch.target_blobs=6"]);
    let fleet = &record.rollups.fleets[0];
    // The p95 of a Poisson count with a mean of 20 is 28.
    let block_bytes = 28.0 * fleet.raw_bytes as f64 / fleet.included as f64;
    assert_near(&summary, "follower_lag_p95_ms", block_bytes * 8.0 / 200.0, 0.15);
}

#[test]
fn costs_add_up_from_the_tables() {
    let swaps = [r#"rollups.0.demand.mix={ "swap": 1 }"#, "rollups.0.demand.trade=(median: 0.00001, p90: 1)"];
    let (record, summary) = run(r#"economy: (waiting: (median: "1000 gwei"), worth_eth: 1000)"#, &swaps);
    // A hundredth of an ether pays the pool's fee of 0.3 %, and next to no slippage.
    assert_near(&summary, "action_slippage_cost_gwei", 0.003 * 0.01 * 1e9, 0.02);
    assert_near(&summary, "swap_cost_share", 0.003, 0.02);
    assert_near(&summary, "action_waiting_cost_gwei", 500.0, 0.06);
    let paid: Vec<f64> = record
        .rollups
        .transactions
        .iter()
        .filter(|tx| tx.measured)
        .filter_map(|tx| Some(tx.paid?.fee_wei() as f64))
        .collect();
    assert_near(&summary, "action_gas_cost_gwei", paid.iter().sum::<f64>() / 1e9 / paid.len() as f64, 1e-9);
    let posted = || record.rollups.batches.iter().filter(|batch| batch.slot.is_some());
    let data_gwei = posted().map(|batch| batch.cost_wei as f64 / 1e9).sum::<f64>()
        / posted().map(|batch| f64::from(batch.transactions)).sum::<f64>();
    assert_near(&summary, "action_data_cost_gwei", data_gwei, 1e-9);
    let parts = ["gas", "data", "slippage", "bridge", "waiting"]
        .map(|part| value(&summary, &format!("action_{part}_cost_gwei")).number());
    assert_near(&summary, "action_cost_gwei", parts.into_iter().flatten().sum(), 1e-12);
    assert_eq!(record.digest, run("", &swaps).0.digest, "values change nothing in the run");
}

#[test]
fn a_journey_is_one_action_however_many_transactions_it_takes() {
    let fleet = r#"count: 2, economy: (worth_eth: 1000,
        bridges: [Fast(name: "b", fee: 0.001, delay: "1 s")],
        classes: [(name: "t", rate: "20 tx/s", home: 0, policy: Travel(strategy: Move(bridge: "b"), size: 0.00001, size_p90: 1, target: 1))])"#;
    let (record, summary) = run(fleet, &[r#"rollups.0.demand.mix={ "transfer": 99, "swap": 1 }"#]);
    assert!(record.rollups.transactions.iter().any(|tx| tx.of_journey));
    // Half of the actions take a hundredth of an ether over the bridge.
    assert_near(&summary, "action_bridge_cost_gwei", 0.5 * 0.001 * 0.01 * 1e9, 0.08);
    assert_eq!(value(&summary, "journey_failure_share"), Value::Number(0.0));
}

#[test]
fn the_cheapest_number_of_rollups_follows_what_waiting_costs() {
    let fleet = format!("followers: 0, {}", speed_for(0.075));
    // One sequencer is overloaded. Each further rollup pays for blobs of its own, and shortens the queue.
    let patient = least_cost(&fleet, &[]);
    assert_eq!(patient.winner().map(|best| best.value), Some(2), "{patient:?}");
    assert!(
        !patient.candidates[0].is_feasible
            && patient.notes.iter().any(|note| note.to_string().starts_with("Left out"))
    );
    let hurried = least_cost(&fleet, &[r#"rollups.0.economy.waiting.median="0.01 eth""#]);
    assert_eq!(hurried.winner().map(|best| best.value), Some(8), "{hurried:?}");
    assert!(hurried.notes.iter().any(|note| note.to_string().contains("end of the range")));
}

#[test]
fn a_demand_that_no_number_serves_is_given_its_cause() {
    let answer = limit(
        &format!("followers: 0, {}", speed_for(0.0625)),
        "rollups.0.count=1..2",
        "soft_p95 <= 3 s",
        &[TWICE],
    );
    assert!(matches!(answer.limit, Err(Open::Nowhere(_))));
    let notes = answer.notes.iter().map(|note| format!("{note} ")).collect::<String>();
    assert!(
        notes.contains("With 2, the bottleneck is execution at the sequencers")
            && !notes.contains("may hold"),
        "{notes}"
    );
    let notes = limit("", "rollups.0.count=1..2", "soft_p95 <= 100 ms", &[])
        .notes
        .iter()
        .map(|note| format!("{note} "))
        .collect::<String>();
    assert!(notes.contains("such as the block time"), "{notes}");
}

#[test]
fn a_metric_that_the_scenario_cannot_give_is_refused_before_any_run() {
    let problem = |until: &str, set: &[&str]| {
        ask("", "execution.speed=1..2", &[until], &Extras::default(), set).expect_err(until)
    };
    assert!(
        problem("soft_p95 <= 4 s", &["rollups=[]", "workload=Fill(Transfers)"]).contains("has no rollups")
    );
    assert!(problem("proven_p50 <= 4 s", &[]).contains("has no proofs"));
    let swaps = [r#"rollups.0.demand.mix={ "swap": 1 }"#, "rollups.0.demand.trade=(p90: 2)"];
    assert!(problem("action_cost <= 100 gwei", &swaps).contains("economy.worth_eth"));
    let error = Scenario::parse(
        r#"(version: 1, answer: "soft_p95")"#,
        Path::new("a.ron"),
        &Library::default(),
        &Changes::default(),
    );
    assert!(error.is_err_and(|error| error.to_string().contains("has no rollups")));
}

#[test]
fn sweeps_and_sensitivity_are_about_the_rollups() {
    let (dir, ..) =
        ask("execution: (speed: 0.5)", "execution.speed=1..2", &["soft_p95 <= 4 s"], &Extras::default(), &[])
            .expect("a question");
    let asked = sensitivity::Asked { metric: None, changes: Changes::default(), replications: Some(2) };
    let question =
        sensitivity::SensitivityQuestion::read(&dir.path().join("scenario.ron"), &asked).expect("a question");
    assert_eq!(question.subject(), "soft p95");
    assert_eq!(question.variations[0].plan.rollups[0].execution.speed_ppm, 550_000);
    let sweep = |rest: &str| {
        let file = dir.path().join("sweep.ron");
        let text = format!(
            r#"(version: 2, scenario: "scenario.ron", axes: [(path: "rollups.0.count", values: [1, 2])], {rest})"#
        );
        std::fs::write(&file, text).expect("written");
        Sweep::load(&file, &SweepChanges::default()).map_err(|error| error.to_string())
    };
    assert_eq!(&sweep("").expect("a sweep").drawn[0], metrics::SOFT_P95_MS);
    assert!(sweep(r#"metrics: ["spam_share"]"#).is_err_and(|problem| problem.contains("has no searchers")));
}

#[test]
fn an_overloaded_sequencer_executes_its_capacity_however_long_its_blocks_are() {
    // The blocks grow beyond the thousand transfers that the DA footprint allows.
    let fleet = format!("da_footprint: 0, {}", speed_for(0.04));
    for rate in [40, 45, 50] {
        let (record, summary) = run(&fleet, &[&format!(r#"rollups.0.demand.rate="{rate} tx/s""#)]);
        let busy = value(&summary, "sequencer_utilisation").number().expect("a value");
        assert_near(&summary, "rollup_tx_per_second", busy / seconds_per_transaction(&record), 0.05);
    }
}

#[test]
fn tables_give_a_rate_in_the_unit_of_their_column() {
    let (field, until) = ("rollups.0.demand.rate=2 tx/s..40 tx/s", "rollup_tx_per_second >= 10 tx/s");
    let (_dir, store, _, question) = ask("", field, &[until], &Extras::default(), &[]).expect("a question");
    let answers =
        find::answer(&question, &store, NonZeroUsize::MIN, &Progress::default(), &|| 0.0).expect("an answer");
    let csv = find::figures::table(&question, &answers).csv();
    let [heading, row] = [0, 1].map(|line| csv.lines().nth(line).and_then(|text| text.split(',').nth(1)));
    assert_eq!(heading, Some("limit_tx_per_s"));
    let limit: f64 = row.expect("a row").parse().expect("a number");
    assert!((8.0..12.0).contains(&limit), "{limit}");
}
