//! Limits whose values follow from a formula.

use sim_core::request::{Host, Request, Search};
use sim_core::sweep::RunOptions;
use sim_core::sweep::find::figures::binding;
use sim_core::sweep::find::{
    Asked, CellAnswer, Extras, FindError, Open, Progress, Question, Tried, answer, kept, page, sentence,
};
use sim_core::sweep::store::ENGINE;
use sim_core::{Changes, Model, Simulation, summarise};
use sim_model::records::record::Resource;
use sim_model::records::verdict::verdict;

use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

fn asked(field: &str, until: &str, along: &[&str]) -> Asked {
    Asked {
        field: field.to_owned(),
        until: vec![until.to_owned()],
        along: along.iter().map(|text| (*text).to_owned()).collect(),
        changes: Changes::default(),
        replications: Some(2),
        precision_ppm: 50_000,
    }
}

fn answers(
    dir: &Path,
    scenario: &str,
    asked: &Asked,
    jobs: usize,
) -> Result<(Vec<CellAnswer>, usize), FindError> {
    let file = dir.join("scenario.ron");
    fs::write(&file, scenario).expect("written");
    let question = Question::read(&file, asked)?;
    let store = page::open(&dir.join("find")).expect("a folder");
    let progress = Progress::default();
    let jobs = NonZeroUsize::new(jobs).expect("some");
    let answers = answer(&question, &store, jobs, &progress, &|| 0.0)?;
    page::write(&store, &question, asked, &answers, "lightcone find", false)?;
    Ok((answers, progress.made.into_inner()))
}

fn values(answers: &[CellAnswer]) -> Vec<f64> {
    answers.iter().map(|answer| answer.limit.as_ref().expect("a limit").ends().0).collect()
}

/// The payload takes a downlink 8 ms, or 800 ms where it is slowed down.
const SOME_SLOW: &str = r#"(version: 2, base: "broadcast", run: (blocks: 2, warm_up: 0),
  nodes: (count: 100, hardware: { "same": (up: "100 Gbit/s", down: "10 Mbit/s", cores: 1) }),
  network: (links: Fifo, gossip: Direct), consensus: Broadcast(payload: "10 kB"),
  interventions: [(at: "1 ms", change: Bandwidth(factor: 0.01, of: Nodes(share: "10 %")))])"#;

#[test]
fn the_sentence_gives_the_bound_as_it_was_typed() {
    let dir = tempfile::tempdir().expect("a folder");
    let asked = asked("interventions.0.change.of.share", "arrived_p50 ≤ 600.4 ms", &[]);
    let (results, _) = answers(dir.path(), SOME_SLOW, &asked, 1).expect("an answer");
    let question = Question::read(&dir.path().join("scenario.ron"), &asked).expect("a question");
    let said = sentence::of_limits(&question, &results);
    assert!(said.starts_with("The highest ") && said.contains(" a block is at most 600.4 ms is "), "{said}");
    let size = self::asked("consensus.payload", "arrived_p50 <= 1 s", &[]);
    let size = Question::read(&dir.path().join("scenario.ron"), &size).expect("a question");
    assert_eq!((size.written(160e3).as_str(), size.unit_for(160e3).0.as_str()), ("160 kB", "kB"));
}

#[test]
fn the_sentence_names_what_scales_with_the_key_and_the_arms_in_which_the_conditions_always_hold() {
    // At 30 Mgas, the baseline's users send 30 tx/s and the arm's 3 tx/s.
    let scenario = r#"(version: 1, host: None, run: (blocks: 4, warm_up: 1), nodes: (count: 8, stake: Equal, hardware: "datacenter"),
      network: (topology: FullMesh), chain: (gas_limit: "10 Mgas"),
      workload: Users(rate: "10 tx/s", accounts: 100, mix: { "transfer": 1 }), compare: [("idle", { "workload.rate": "1 tx/s" })])"#;
    let dir = tempfile::tempdir().expect("a folder");
    let asked = asked("chain.gas_limit=5 Mgas..30 Mgas", "tx_per_second <= 15 tx/s", &[]);
    let (results, _) = answers(dir.path(), scenario, &asked, 1).expect("an answer");
    let question = Question::read(&dir.path().join("scenario.ron"), &asked).expect("a question");
    let said = sentence::of_limits(&question, &results);
    let end = "in 1 of the 2 searches the conditions hold with every value that was tried; the search scales workload.rate with it";
    assert!(said.contains(end), "{said}");
}

#[test]
fn the_median_holds_until_half_of_the_nodes_are_slow() {
    let dir = tempfile::tempdir().expect("a folder");
    let asked = asked("interventions.0.change.of.share", "arrived_p50 <= 600 ms", &[]);
    let (results, _) = answers(dir.path(), SOME_SLOW, &asked, 1).expect("an answer");
    // The search has steps of 5 %, and one node is 2 % of the limit.
    assert!((values(&results)[0] / 500_000.0 - 1.0).abs() < 0.07, "{:?}", values(&results));
}

#[test]
fn a_range_may_start_at_zero() {
    let dir = tempfile::tempdir().expect("a folder");
    let limit = |range: &str, until: &str| {
        let asked = asked(&format!("interventions.0.change.of.share={range}"), until, &[]);
        answers(dir.path(), SOME_SLOW, &asked, 1).expect("an answer").0
    };
    let half = limit("0 %..90 %", "arrived_p50 <= 600 ms");
    assert!((values(&half)[0] / 500_000.0 - 1.0).abs() < 0.07, "{:?}", values(&half));
    assert_eq!(limit("0 %..90 %", "arrived_p50 <= 1 ms")[0].tried[0].0, 0);
}

#[test]
fn zero_may_be_the_limit() {
    let dir = tempfile::tempdir().expect("a folder");
    let blobs = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 0), nodes: (count: 24), workload: Empty,
        chain: (blobs: (others: 1)))"#;
    let asked = asked("chain.blobs.others=0..6", "blobs_per_block <= 0.5", &[]);
    let (results, _) = answers(dir.path(), blobs, &asked, 1).expect("an answer");
    assert_eq!(results[0].limit.as_ref().expect("a limit").ends(), (0.0, None, None));
}

/// The median jumps where half of the nodes are slow. With a bound near the top of the jump, the interpolated share lies beyond it.
#[test]
fn the_interval_covers_the_limit_although_the_interpolated_value_fails() {
    let dir = tempfile::tempdir().expect("a folder");
    // At 30 %, the jump is so near the neighbour that holds that no value between them is confirmed.
    for (precision_ppm, is_neighbour) in [(200_000, false), (300_000, true), (400_000, false)] {
        let question = asked("interventions.0.change.of.share", "arrived_p50 <= 780 ms", &[]);
        let (results, _) =
            answers(dir.path(), SOME_SLOW, &Asked { precision_ppm, ..question }, 1).expect("an answer");
        let (value, _, high) = results[0].limit.as_ref().expect("a limit").ends();
        assert_eq!(results[0].tried.iter().any(|(share, _)| *share as f64 == value), is_neighbour, "{value}");
        // The jump is between 50 and 51 of the 100 nodes.
        assert!(value < 510_000.0 && high.expect("two seeds") > 500_000.0, "{value} to {high:?}");
    }
}

/// Finality stalls once a third of the stake is down, and is as fast as ever just below that.
#[test]
fn the_interval_covers_a_jump_beyond_the_interpolated_value() {
    const OUTAGE: &str = r#"(version: 1, run: (blocks: 10, warm_up: 1), nodes: (count: 120, stake: Equal), workload: Empty,
        interventions: [(at: "30 s", change: Kill(Stake(share: "60 %"))), (at: "100 s", change: Restore(All))])"#;
    let dir = tempfile::tempdir().expect("a folder");
    let question = asked("interventions.0.change.share=0.1..0.6", "online_final_p95 <= 12 s", &[]);
    let (results, _) =
        answers(dir.path(), OUTAGE, &Asked { precision_ppm: 400_000, ..question }, 1).expect("an answer");
    let (value, _, high) = results[0].limit.as_ref().expect("a limit").ends();
    assert!(value < 333_400.0 && high.expect("two seeds") >= 333_300.0, "{value} to {high:?}");
}

/// Each of three rollups earns 21,000 gas at 0.1 gwei from a third of the transfers, and closes below 2 ether per day.
#[test]
fn the_interval_covers_the_step_of_a_count() {
    const ROLLUPS: &str = r#"(version: 2, base: "ideal-ethereum", run: (forecast: true), nodes: (count: 12), workload: Empty,
        economy: (demand: (rate: "100 tx/s", mix: { "transfer": 1 })),
        rollups: [Fleet(count: 3, order: FirstCome, base_fee: "0.1 gwei", venue: (fixed_cost: "2 eth"))])"#;
    let dir = tempfile::tempdir().expect("a folder");
    let question = asked("economy.demand.rate=10 tx/s..100 tx/s", "venues_open >= 3", &[]);
    let (results, _) =
        answers(dir.path(), ROLLUPS, &Asked { precision_ppm: 400_000, ..question }, 1).expect("an answer");
    let (value, low, _) = results[0].limit.as_ref().expect("a limit").ends();
    let low = low.expect("two seeds");
    assert!(low < 0.9 * value && (low..=value).contains(&35_000.0), "{low} to {value}");
}

#[test]
fn the_limit_of_a_share_is_what_whole_nodes_make_of_it() {
    const CRASHED: &str = r#"(version: 2, base: "solana-alpenglow", run: (blocks: 24, warm_up: 8), nodes: (count: 20, stake: Equal),
        workload: Empty, interventions: [(at: "0 s", change: Kill(Stake(share: "10 %")))])"#;
    for precision_ppm in [50_000, 400_000] {
        let (dir, question) = (
            tempfile::tempdir().expect("a folder"),
            asked("interventions.0.change.share=10 %..60 %", "online_final_p50 <= 10 s", &[]),
        );
        let question = Asked { precision_ppm, ..question };
        assert_eq!(values(&answers(dir.path(), CRASHED, &question, 1).expect("an answer").0), [400_000.0]);
    }
}

/// Blocks miss the fast path only if over 20 % of the stake is silent.
#[test]
fn a_metric_that_has_values_only_in_part_of_the_range_is_searched_there() {
    const SILENT: &str = r#"(version: 2, base: "solana-alpenglow", run: (blocks: 8, warm_up: 4), nodes: (count: 10, stake: Equal),
        workload: Empty, interventions: [(at: "0 s", change: Behave(of: Stake(share: "10 %"), votes: false))],
        metrics: [(name: "slow_ms", table: "blocks", statistic: Mean, value: "final_p50_ns / 1e6", filter: "votes_stake / total_stake < 0.75")])"#;
    let (dir, question) = (
        tempfile::tempdir().expect("a folder"),
        asked("interventions.0.change.of.share=0 %..40 %", "slow_ms <= 1 s", &[]),
    );
    assert_eq!(values(&answers(dir.path(), SILENT, &question, 1).expect("an answer").0), [300_000.0]);
}

/// Transfers fill the blocks; resources are ample except those that a test restricts.
const FULL: &str = r#"(
  version: 2, host: None, base: "ideal-ethereum", seed: 3,
  run: (blocks: 2, warm_up: 1),
  nodes: (count: 12, regions: { "eu-central-1": 1 }),
  network: (topology: FullMesh, latency: "0.01x", bandwidth: "50x"),
  chain: (slot: "12 s", attest_by: "4 s", gas_limit: "10 Mgas"),
  execution: (algorithm: Serial, speed: "SPEED"),
  workload: Fill(Transfers),
)"#;

/// A payload that one node sends to another.
const LINE: &str = r#"(
  version: 2, base: "broadcast", seed: 3,
  run: (blocks: 4, warm_up: 0),
  nodes: (count: 2, regions: { "eu-central-1": 1 },
    hardware: { "one": (share: 1, up: "8 Mbit/s", down: "8 Mbit/s", cores: 1, speed: 1.0) }),
  network: (topology: FullMesh, gossip: Flood, links: Fifo, latency: "0.01x"),
  consensus: Broadcast(payload: "100 kB", interval: "60 s"),
)"#;

/// Neighbouring values differ by 5 %, and blocks hold whole transactions.
fn assert_doubles(values: &[f64], what: &str) {
    for pair in values.windows(2) {
        let ratio = pair[1] / pair[0];
        assert!((1.85..2.15).contains(&ratio), "{what}: {values:?}");
    }
}

#[test]
fn where_nothing_else_binds_the_limit_is_work_over_speed_and_bytes_over_bandwidth() {
    let folder = tempfile::tempdir().expect("a folder");
    let slow = FULL.replace("SPEED", "0.01x");
    // This profile has no fixed cost per block.
    let question = Asked {
        changes: Changes { set: vec!["execution.profile=trie-2026".to_owned()], ..Changes::default() },
        ..asked("chain.gas_limit", "verified_p95 <= 500 ms", &["execution.speed=0.01x,0.02x,0.04x"])
    };
    let (of_speed, _) = answers(folder.path(), &slow, &question, 2).expect("limits");
    assert_doubles(&values(&of_speed), "execution");
    let binds = |answers: &[CellAnswer]| {
        answers.iter().map(|answer| binding(answer.limit.as_ref().expect("a limit"))).collect::<Vec<_>>()
    };
    assert_eq!(binds(&of_speed), ["execution"; 3]);

    let question = asked("consensus.payload", "arrived_p95 <= 1 s", &["network.bandwidth=1x,2x,4x"]);
    let (of_lines, _) = answers(folder.path(), LINE, &question, 2).expect("limits");
    for (value, megabytes) in values(&of_lines).iter().zip([1.0, 2.0, 4.0]) {
        let ratio = value / (megabytes * 1e6);
        assert!((0.93..=1.0).contains(&ratio), "{ratio} of what the line carries in a second");
    }
    assert_eq!(binds(&of_lines), ["bandwidth"; 3]);
}

#[test]
fn what_binds_at_a_limit_also_binds_the_blocks_of_a_run_there() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("scenario.ron");
    fs::write(&file, FULL.replace("SPEED", "1x").replace("50x", "1x")).expect("written");
    // Two seeds leave the bottleneck unresolved.
    let asked = Asked {
        replications: Some(4),
        ..asked("chain.gas_limit", "verified_p95 <= 500 ms", &["execution.speed=0.02x,50x"])
    };
    let question = Question::read(&file, &asked).expect("a question");
    let store = page::open(&folder.path().join("out")).expect("a new folder");
    let jobs = NonZeroUsize::new(2).expect("two");
    let results = answer(&question, &store, jobs, &Progress::default(), &|| 0.0).expect("limits");
    let both = results.iter().map(|answer| {
        let limit = answer.limit.as_ref().expect("a limit");
        let mut simulation =
            Simulation::of(question.at(&answer.cell, limit).expect("a model")).expect("sound");
        simulation.run().expect("it runs");
        let (leader, _) = verdict(&simulation.finish()).leader().expect("blocks");
        (kept::resource(limit), leader)
    });
    let same = |resource| (resource, resource);
    assert_eq!(both.collect::<Vec<_>>(), [same(Resource::Execution), same(Resource::Uplink)]);
}

#[test]
fn an_answer_depends_on_neither_threads_nor_what_is_there() {
    let [first, second] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let scenario = FULL.replace("SPEED", "0.02x");
    let question = asked("chain.gas_limit=1 Mgas..100 Mgas", "verified_p95 <= 500 ms", &[]);
    let (alone, made) = answers(first.path(), &scenario, &question, 1).expect("a limit");
    let (together, _) = answers(second.path(), &scenario, &question, 4).expect("a limit");
    assert!(made > 0 && alone == together);
    assert_eq!(answers(first.path(), &scenario, &question, 3).expect("a limit"), (alone, 0));
}

#[test]
fn neighbours_are_as_near_as_was_asked_for() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("scenario.ron");
    fs::write(&file, LINE).expect("written");
    for precision_ppm in [1_000, 50_000] {
        let asked = Asked { precision_ppm, ..asked("consensus.payload", "arrived_p95 <= 1 s", &[]) };
        let question = Question::read(&file, &asked).expect("a question");
        let (ground, _) = question.ground(&question.cells()[0]).expect("a value to begin with");
        for step in 0..100 {
            let [low, high] = [step, step + 1].map(|step| question.value(&ground, step) as f64);
            let apart = high / low - 1.0;
            assert!(apart > 0.0 && apart < 2.5 * precision_ppm as f64 / 1e6, "{low} and {high}");
        }
    }
}

/// A deadline can be no later than its slot, so the search reverses there.
#[test]
fn a_value_that_the_scenario_refuses_ends_the_search_on_that_side_only() {
    let folder = tempfile::tempdir().expect("a folder");
    let scenario = FULL.replace("SPEED", "0.1x");
    let question = asked("chain.attest_by", "missed_votes <= 1 %", &[]);
    let (results, _) = answers(folder.path(), &scenario, &question, 2).expect("a limit");
    let limit = results[0].limit.as_ref().expect("a limit");
    assert!(!limit.is_greatest && limit.ends().0 < 4e9, "{limit:?}");
}

#[test]
fn what_has_no_limit_and_what_cannot_be_asked_is_told() {
    let folder = tempfile::tempdir().expect("a folder");
    let scenario = FULL.replace("SPEED", "1x");
    let ask = |field: &str, until: &str| answers(folder.path(), &scenario, &asked(field, until, &[]), 2);
    let range = "chain.gas_limit=1 Mgas..4 Mgas";
    let open = |until: &str| ask(range, until).expect("an answer").0[0].limit.clone().expect_err("no limit");
    let tried = || Tried { least: 1_000_000, greatest: 4_000_000, count: 5, beyond: Vec::new() };
    assert_eq!(open("verified_p95 <= 9 s"), Open::Everywhere(tried()));
    assert_eq!(open("verified_p95 <= 1 ns"), Open::Nowhere(tried()));

    for (field, until, told) in [
        ("chain.gas_limt", "verified_p95 <= 1 s", "did you mean chain.gas_limit"),
        ("chain.gas_limit=4 Mgas..1 Mgas", "verified_p95 <= 1 s", "the range is empty"),
        ("chain.gas_limit=4..9", "verified_p95 <= 1 s", "has no unit"),
        ("workload", "verified_p95 <= 1 s", "not a number"),
        ("seed", "verified_p95 <= 1 s", "not a quantity"),
        (range, "verified_p59 <= 1 s", "did you mean `verified_p95_ms`"),
        (range, "missed_votes <= 1", "write 1 %"),
    ] {
        let message = ask(field, until).expect_err("refused").to_string();
        assert!(message.contains(told), "{field}, {until}: {message}");
    }
    for (field, until, told) in [
        (range, "certified_p50 <= 1 s", "no run of this scenario has a value for this metric"),
        ("workload.rate", "verified_p95 <= 1 s", "give a range"),
        ("execution.wasm=2x..8x", "verified_p95 <= 1 s", "has no effect"),
    ] {
        let answers = ask(field, until).expect("an answer").0;
        let Err(Open::Refused(why)) = &answers[0].limit else { panic!("{field}: {answers:?}") };
        assert!(why.contains(told), "{field}, {until}: {why}");
    }
    let once = Asked { replications: Some(1), ..asked(range, "verified_p95 <= 1 s", &[]) };
    let error = answers(folder.path(), &scenario, &once, 1).expect_err("refused").to_string();
    assert!(error.contains("at least 2"), "{error}");
}

/// Two blocks on a small random network, so that the limit differs much from seed to seed.
const NOISY: &str = r#"(version: 2, base: "broadcast", run: (blocks: 2, warm_up: 0),
  nodes: (count: 16, regions: "ethereum-2026", hardware: { "fast": (share: 1, up: "100 Mbit/s", down: "100 Mbit/s", cores: 1),
    "slow": (share: 1, up: "20 Mbit/s", down: "50 Mbit/s", cores: 1) }),
  network: (links: Fifo, topology: RandomRegular(degree: 4), gossip: Flood), consensus: Broadcast(payload: "500 kB", interval: "60 s"))"#;

fn noisy(dir: &Path, range: &str, seed: u64, replications: u32) -> CellAnswer {
    let mut asked = asked(&format!("consensus.payload={range}"), "arrived_p50 <= 1 s", &[]);
    (asked.replications, asked.changes.seed) = (Some(replications), Some(seed));
    answers(dir, NOISY, &asked, 2).expect("an answer").0.remove(0)
}

#[test]
#[ignore = "201 searches; the step `coverage` of .ci/full"]
fn nominal_95_percent_intervals_cover_the_limit_for_at_least_90_percent_of_the_seeds() {
    const SEEDS: u64 = 200;
    let limit = |seed, replications| {
        let dir = tempfile::tempdir().expect("a folder");
        noisy(dir.path(), "20 kB..20 MB", seed, replications).limit.expect("a limit").ends()
    };
    let truth = limit(0, 400).0;
    let covers =
        |seed: &u64| matches!(limit(*seed, 3), (_, Some(low), Some(high)) if (low..=high).contains(&truth));
    let coverage = (1..=SEEDS).filter(covers).count() as f64 / SEEDS as f64;
    println!("coverage with 3 replications: {coverage}");
    assert!(coverage >= 0.9, "{coverage}");
}

#[test]
fn the_page_begins_with_the_limit_and_plots_the_metric() {
    let dir = tempfile::tempdir().expect("a folder");
    let result = noisy(dir.path(), "20 kB..20 MB", 1, 3);
    let limit = result.limit.as_ref().expect("a limit").ends().0;
    for (value, readings) in &result.tried {
        assert_eq!(readings[0].value.expect("a time").mean <= 1_000.0, *value as f64 <= limit, "{value}");
    }
    let folder = fs::read_dir(dir.path().join("find/answers")).unwrap().next().unwrap().unwrap().path();
    let page = fs::read_to_string(folder.join("report.html")).unwrap();
    assert!(page.find("up to ").unwrap() < page.find("<svg").unwrap());
    assert!(
        page.contains("median time to receive a block against consensus.payload")
            && !page.contains("do not quote")
    );

    let narrow = format!("{:.0} B..{:.0} B", limit / 1.03, limit * 1.03);
    let notes = noisy(dir.path(), &narrow, 1, 3).notes;
    assert!(notes.iter().any(|note| note.to_string().contains("wider than the range")), "{notes:?}");
}

#[test]
fn too_few_blocks_for_a_share_are_reported_before_any_run() {
    let warnings = |blocks: u32| {
        let mut asked = asked("chain.gas_limit", "empty_share <= 5 %", &[]);
        asked.changes.set = vec![format!("run.blocks={blocks}")];
        Question::read(Path::new("ideal-glamsterdam"), &asked).expect("a question").warnings()
    };
    assert!(warnings(19)[0].contains("run.blocks=20") && warnings(20).is_empty());
}

/// The condition's metric in a run that is made outside the search.
fn metric_of(question: &Question, model: Model) -> Option<f64> {
    let mut simulation = Simulation::of(model).expect("sound");
    simulation.run().expect("it runs");
    question.until[0].metric.read(&summarise(&simulation.finish())).number()
}

/// Its mean over whole runs of all seeds, if each has a number.
fn mean_at(question: &Question, answer: &CellAnswer, value: u64) -> Option<f64> {
    let models =
        (0..question.replications).map(|n| question.model(&answer.cell, value, None, n).expect("a model"));
    Some(
        models.map(|model| metric_of(question, model)).sum::<Option<f64>>()?
            / f64::from(question.replications),
    )
}

#[test]
fn a_limit_takes_few_runs_and_its_gains_follow_the_formula() {
    let dir = tempfile::tempdir().expect("a folder");
    let asked = Asked {
        replications: Some(5),
        precision_ppm: 200_000,
        ..asked("consensus.payload", "arrived_p95 <= 1 s", &[])
    };
    let (results, made) = answers(dir.path(), LINE, &asked, 1).expect("a limit");
    assert!((0.97e6..=1e6).contains(&values(&results)[0]), "{:?}", values(&results));
    // Only the two neighbours of the limit have all seeds.
    assert_eq!(results[0].tried.len(), 2);
    // Up to 8 previews, the neighbours and the limit, a probe with all seeds and two with one, and up to 4 values for the gains.
    assert!(made <= 8 + 5 * 3 + (5 + 2) + 5 * 4, "{made}");
    let [_, bandwidth, latency] =
        results[0].limit.as_ref().expect("a limit").gains.map(Option::unwrap_or_default);
    // Interpolating a straight line over the logarithm of a step of 20 % errs by up to 0.5 %.
    assert!((bandwidth - 0.1).abs() < 0.01 && latency.abs() < 0.005, "{bandwidth}, {latency}");
}

/// Large payloads take longer than their interval, so the queue grows. Previews of two blocks do not show that, and allow 3.5 MB.
#[test]
fn previews_that_mislead_do_not_move_the_limit() {
    for (field, until) in [
        ("consensus.payload", "arrived_p95 <= 6 s"),
        // Previews hold in all of this range.
        ("consensus.payload=0.5 MB..2.2 MB", "arrived_p95 <= 6 s"),
        // They put the limit between two other of the first five values.
        ("consensus.payload=0.8 MB..40 MB", "arrived_p95 <= 17 s"),
    ] {
        let dir = tempfile::tempdir().expect("a folder");
        let asked = Asked { precision_ppm: 10_000, ..asked(field, until, &[]) };
        let (results, _) = answers(dir.path(), crate::steady_state::LINE, &asked, 1).expect("a limit");
        let question = Question::read(&dir.path().join("scenario.ron"), &asked).expect("a question");
        let limit = values(&results)[0] as u64;
        let holds = |value| question.until[0].holds(mean_at(&question, &results[0], value));
        assert!(holds(limit) && !holds(limit + limit / 50), "{field}: {limit}");
        for (value, readings) in &results[0].tried {
            let Ok(read) = readings[0].value else { continue };
            assert!(
                mean_at(&question, &results[0], *value).is_some_and(|mean| (read.mean - mean).abs() < 1e-6),
                "{field}: {value}"
            );
        }
    }
}

#[test]
fn whole_runs_in_the_folder_do_not_change_an_answer() {
    let [fresh, used] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let scenario = NOISY.replace("blocks: 2", "blocks: 4");
    let ask = |dir: &Path, until: &str, jobs| {
        let asked = Asked { precision_ppm: 300_000, ..asked("consensus.payload", until, &[]) };
        answers(dir, &scenario, &asked, jobs).expect("an answer")
    };
    ask(used.path(), "arrived_p50 <= 500 ms", 1);
    let (answer, made) = ask(fresh.path(), "arrived_p50 <= 1 s", 1);
    let (again, fewer) = ask(used.path(), "arrived_p50 <= 1 s", 3);
    assert!(answer == again && fewer < made, "{fewer} of {made} runs");
    assert_eq!(ask(used.path(), "arrived_p50 <= 1 s", 2), (answer, 0));
}

#[test]
fn the_interval_rests_on_values_that_enclose_the_limit_whichever_seed_is_left_out() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut asked = Asked { precision_ppm: 20_000, ..asked("consensus.payload", "arrived_p50 <= 1 s", &[]) };
    asked.changes.seed = Some(1);
    let result = answers(dir.path(), NOISY, &asked, 1).expect("an answer").0.remove(0);
    let question = Question::read(&dir.path().join("scenario.ron"), &asked).expect("a question");
    let whole: Vec<u64> = result.tried.iter().map(|trial| trial.0).collect();
    // With two seeds, leaving one out leaves the other.
    for replication in 0..2 {
        let holds = |value: u64| {
            let model = question.model(&result.cell, value, None, replication).expect("a model");
            question.until[0].holds(metric_of(&question, model))
        };
        assert!(holds(whole[0]) && !holds(whole[whole.len() - 1]), "seed {replication}: {whole:?}");
    }
}

#[test]
fn without_gains_the_answer_is_the_same_and_takes_fewer_runs() {
    let dir = tempfile::tempdir().expect("a folder");
    let asked = asked("consensus.payload", "arrived_p95 <= 1 s", &[]);
    let (mut all, made) = answers(dir.path(), LINE, &asked, 1).expect("a limit");
    let mut extras = Extras::default();
    extras.skips_gains = true;
    let question =
        Question::read_with(&dir.path().join("scenario.ron"), &asked, &extras).expect("a question");
    let (store, progress) = (page::open(&dir.path().join("other")).expect("a folder"), Progress::default());
    let results = answer(&question, &store, NonZeroUsize::MIN, &progress, &|| 0.0).expect("a limit");
    all[0].limit.as_mut().expect("a limit").gains = [None; 3];
    assert_eq!(results, all);
    assert!(progress.made.into_inner() < made);
}

#[test]
fn probes_repeat_the_blocks_of_their_base_where_they_may_and_none_stays_on_the_disk() {
    let scenario = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 3, warm_up: 1), nodes: (count: 12), network: (topology: FullMesh),
      workload: Users(rate: "5 tx/s", accounts: 100, mix: { "transfer": 1 }))"#;
    let pinned_runs = |until: &str| {
        let (dir, asked) =
            (tempfile::tempdir().expect("a folder"), asked("network.latency_scale=1x..90x", until, &[]));
        let own = dir.path().join("find/executions").join(ENGINE).join("00/notes.txt");
        page::open(&dir.path().join("find")).expect("a folder");
        fs::create_dir_all(own.parent().expect("a folder"))
            .and_then(|()| fs::write(&own, "mine"))
            .expect("written");
        let (on_disk, _) = answers(dir.path(), scenario, &asked, 1).expect("an answer");
        assert!(on_disk[0].limit.as_ref().is_ok_and(|limit| limit.bottleneck.is_some()), "{on_disk:?}");
        let Asked { field, until, replications, .. } = asked;
        let search = Search { field, until, along: Vec::new(), set: Vec::new(), replications };
        let request =
            Request::Find { scenario: dir.path().join("scenario.ron"), search, out: dir.path().join("find") };
        let [with_files, without] = [true, false].map(|has_files| {
            let (options, cancel) = (RunOptions::new(NonZeroUsize::MIN, &|| 0.0), &Default::default());
            let host = Host { options, has_files, cache: None, scenarios: &[], cancel, tell: &drop };
            let figures = request.answer(&host).expect("it runs").expect("an answer").figures;
            Vec::from_iter(figures.iter().map(|figure| figure.table.csv()))
        });
        assert_eq!(with_files, without);
        let files =
            |dir: PathBuf| fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
        let left: Vec<_> = files(dir.path().join("find/executions").join(ENGINE)).flat_map(files).collect();
        assert_eq!(left, [own]);
        let runs = files(dir.path().join("find/runs").join(ENGINE));
        runs.filter(|run| fs::read_to_string(run).is_ok_and(|text| text.contains("pinned:true"))).count()
    };
    assert!(pinned_runs("verified_p95 <= 2 s") >= 3);
    // With the baseline's blocks, no probe could get a transaction into an earlier one.
    assert_eq!(pinned_runs("user_included_p50 <= 12 s"), 0);
}
