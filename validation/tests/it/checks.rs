//! Every check in its reduced form, and the harness itself.

use std::io::Write;
use std::path::Path;
use std::sync::{LazyLock, OnceLock};
use validation::check::{Check, Effort, Expected, Finding, Outcome, Row, Verdict};
use validation::{console, known_misses, page, registry, run, write};

fn named(name: &str) -> Check {
    registry::all().into_iter().find(|check| check.name == name).expect("a registered check")
}

/// What a check measures at the quick effort. It runs once, however many tests ask.
fn measured(name: &str) -> &'static Finding {
    static FINDINGS: LazyLock<Vec<(Check, OnceLock<Finding>)>> =
        LazyLock::new(|| registry::all().into_iter().map(|check| (check, OnceLock::new())).collect());
    let (check, finding) = FINDINGS.iter().find(|(check, _)| check.name == name).expect("a registered check");
    finding.get_or_init(|| (check.run)(Effort::Quick).unwrap_or_else(|error| panic!("{name}: {error:#}")))
}

/// The outcome of a check with this finding.
fn judged(check: Check, effort: Effort, finding: Finding) -> Outcome {
    Outcome { check, finding: Ok(known_misses::pinned(&check, effort, finding)) }
}

fn assert_passes(name: &str) {
    let finding = measured(name);
    let outcome = judged(named(name), Effort::Quick, finding.clone());
    let mut text = Vec::new();
    console::table(&mut text, std::slice::from_ref(&outcome)).unwrap();
    assert!(!outcome.verdict().is_bad(), "{}", String::from_utf8_lossy(&text));
    if finding.skipped {
        // The test harness would capture `eprintln!`.
        let _ = writeln!(std::io::stderr(), "skipped: {name}: {}", finding.notes.join(" "));
    }
    if outcome.check.understood_miss.is_some() {
        assert_gross_errors_fail(outcome.check, finding);
    }
}

/// A known miss excuses neither the other rows nor a much larger error in its own.
fn assert_gross_errors_fail(check: Check, finding: &Finding) {
    for (index, row) in finding.rows.iter().enumerate() {
        for factor in [0.1, 10.0, f64::NAN] {
            let mut wrong = finding.clone();
            wrong.rows[index].measured *= factor;
            // A value that does not rise is no error under an upper bound.
            if matches!(row.expected, Expected::AtMost(_)) && wrong.rows[index].measured <= row.measured {
                continue;
            }
            // The factor may happen to undo a known miss, which fails too.
            let verdict = judged(check, Effort::Quick, wrong).verdict();
            assert!(verdict.is_bad(), "{} x {factor}: {verdict:?}", row.case);
        }
    }
}

/// One test per check, named as the check with underscores.
macro_rules! check_tests {
    ($($(#[$tier:meta])? $name:ident)*) => {
        $(#[test]
        $(#[$tier])?
        fn $name() {
            assert_passes(&stringify!($name).replace('_', "-"));
        })*

        #[test]
        fn every_check_has_a_test() {
            let tests = [$(stringify!($name)),*];
            for check in registry::all() {
                assert!(tests.contains(&check.name.replace('-', "_").as_str()), "add {} below", check.name);
            }
        }
    };
}

check_tests! {
    amm_split
    attestation_bundles
    batch_compression
    bitcoin_compact_blocks
    #[ignore = "slow; run by .ci/full"]
    bitcoin_gervais_grid
    #[ignore = "slow; run by .ci/full"]
    bitcoin_gervais_intervals
    bitcoin_measured
    block_stm_bounds
    block_stm_bounds_recorded
    workload_mainnet
    parallel_gains
    clients_stages
    bridge_canonical
    bridge_conservation
    bridge_relayers
    bridge_slippage
    broadcast_bounds
    broadcast_exact
    concentrated_liquidity
    eip1559_bang_bang
    fast_chains
    fee_isolation
    fee_price_paths
    fee_windows
    flood_duplicates
    flood_hops
    fork_constant_delay
    fork_informed_fraction
    gossipsub_duplicates
    graham_list_scheduling
    half_life
    host_execution
    liquidity_arbitrage
    liquidity_lvr
    liquidity_routing
    liquidity_split
    littles_law
    #[ignore = "slow; run by .ci/full"]
    mainnet_finality
    #[ignore = "slow; run by .ci/full"]
    mainnet_incident
    #[ignore = "slow; run by .ci/full"]
    mainnet_slots
    #[ignore = "slow; run by .ci/full"]
    mainnet_late_blocks
    #[ignore = "slow; run by .ci/full"]
    mainnet_slot_kinds
    #[ignore = "slow; run by .ci/full"]
    mainnet_blobs
    mainnet_sightings
    md1_uplink_wait
    praos_cluster
    push_rumour_rounds
    ranges_quotes
    reality_gossipsub_quic
    reality_gossipsub_shadow
    #[ignore = "slow; run by .ci/full"]
    reality_gossipsub_tcp
    reality_mainnet_blocks
    #[ignore = "slow; run by .ci/full"]
    reality_mainnet_columns
    reality_mainnet_relays
    #[ignore = "slow; run by .ci/full"]
    reality_proposals
    reality_single_stream
    rotor_by_stake
    searchers_spend_what_they_take
    sequencer_littles_law
    welfare_adds_up
}

#[test]
fn checks_repeat_to_the_last_digit_on_any_number_of_threads() {
    let mut checks = registry::all();
    checks.retain(|c| ["push-rumour-rounds", "fork-constant-delay", "broadcast-exact"].contains(&c.name));
    assert_eq!(checks.len(), 3);
    let alone = |check: &Check| judged(*check, Effort::Quick, measured(check.name).clone());
    let alone: Vec<Outcome> = checks.iter().map(alone).collect();
    assert_eq!(page::json(&alone, "x"), page::json(&run::all(&checks, Effort::Quick, 3, |_| ()), "x"));
}

#[test]
fn every_check_says_what_why_and_from_where() {
    let checks = registry::all();
    let mut names: Vec<&str> = checks.iter().map(|c| c.name).collect();
    for check in &checks {
        assert!(check.question.ends_with('?'), "{}: a question", check.name);
        for text in [check.expected, check.source, check.tolerance] {
            assert!(text.len() > 15, "{}: {text}", check.name);
        }
        assert!(check.understood_miss.is_none_or(|why| why.len() > 40), "{}: explain the miss", check.name);
    }
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), checks.len(), "names are unique");
}

/// A check whose one row is measured 2 and expected 3.
fn wrong() -> Check {
    Check {
        name: "wrong",
        family: "harness",
        question: "Is two three?",
        expected: "three <of> & all",
        source: "nobody",
        tolerance: "none",
        understood_miss: None,
        run: |_| {
            let row = Row::new("two", 2.0, Expected::Exactly(3.0), "", "one");
            Ok(Finding { rows: vec![row], ..Finding::default() })
        },
    }
}

#[test]
fn a_wrong_expectation_is_a_miss_and_the_page_shows_it() {
    let outcome = Outcome::of(&wrong(), Effort::Quick);
    assert_eq!(outcome.verdict(), Verdict::Missed);
    assert!(outcome.verdict().is_bad());
    let html = page::html(&[outcome], "x");
    assert!(html.contains("MISSED") && html.contains("class=\"miss\""));
    assert!(html.contains("three &lt;of&gt; &amp; all"), "texts are escaped");
}

#[test]
fn every_pin_belongs_to_an_explained_miss_and_every_explanation_has_a_pin() {
    for effort in [Effort::Quick, Effort::Full] {
        for (name, case, _) in known_misses::pins(effort) {
            assert!(named(name).understood_miss.is_some(), "{name}: {case}");
        }
    }
    for check in registry::all().iter().filter(|check| check.understood_miss.is_some()) {
        assert!(known_misses::pins(Effort::Full).iter().any(|pin| pin.0 == check.name), "{}", check.name);
    }
}

#[test]
fn a_known_miss_fails_if_it_moves_by_over_2_percent_vanishes_or_holds() {
    for effort in [Effort::Quick, Effort::Full] {
        let pins = known_misses::pins(effort);
        for &(name, case, value) in pins {
            // The check's other known misses stay at their pins, and a further row holds.
            let outcome = |changed: Option<Row>| {
                let others = pins.iter().filter(|pin| pin.0 == name && pin.1 != case);
                let others = others.map(|&(_, case, value)| Row::new(case, value, MISSED, "", "one"));
                let sound = Row::new("sound", 1.0, Expected::Exactly(1.0), "", "one");
                let rows = others.chain([sound]).chain(changed).collect();
                judged(named(name), effort, Finding { rows, ..Finding::default() })
            };
            let verdict = |factor: f64, expected| {
                outcome(Some(Row::new(case, factor * value, expected, "", "one"))).verdict()
            };
            let moved = [0.979, 0.981, 1.019, 1.021].map(|factor| verdict(factor, MISSED));
            let (excused, missed) = (Verdict::UnderstoodMiss, Verdict::Missed);
            assert_eq!(moved, [missed, excused, excused, missed], "{name}: {case}");
            assert_eq!(verdict(1.0, Expected::Exactly(value)), Verdict::NoLongerMissed, "{name}: {case}");
            assert_eq!(outcome(None).verdict(), missed, "{name}: {case}");
        }
    }
}

/// No pinned value meets this.
const MISSED: Expected = Expected::Exactly(-1.0);

#[test]
fn a_known_miss_that_has_moved_is_shown_with_its_reason_and_the_line_to_pin() {
    let check = Check {
        run: |_| {
            let row = Row::new("3 blobs: first to last column", 123.456, MISSED, "ms", "one");
            Ok(Finding { rows: vec![row], ..Finding::default() })
        },
        ..named("reality-mainnet-columns")
    };
    let outcomes = [Outcome::of(&check, Effort::Full)];
    let mut text = Vec::new();
    console::table(&mut text, &outcomes).unwrap();
    let text = String::from_utf8(text).unwrap();
    let line = r#"`FULL` in validation/src/known_misses.rs: ("reality-mainnet-columns", "3 blobs: first to last column", 123.5),"#;
    assert!(text.contains("MISSED") && text.contains(line), "{text}");
    let html = page::html(&outcomes, "x");
    assert!(html.contains(check.understood_miss.unwrap()) && html.contains("last column (known miss)"));
}

#[test]
fn a_check_that_fails_or_shows_nothing_does_not_pass() {
    let broken = Check { run: |_| anyhow::bail!("no such graph"), ..wrong() };
    assert_eq!(Outcome::of(&broken, Effort::Quick).verdict(), Verdict::Failed);
    let empty = Check { run: |_| Ok(Finding::default()), ..wrong() };
    assert_eq!(Outcome::of(&empty, Effort::Quick).verdict(), Verdict::Failed);
}

#[test]
fn a_number_that_is_none_is_never_as_expected() {
    for expected in [
        Expected::Exactly(0.0),
        Expected::Near { value: 0.0, tolerance: f64::INFINITY },
        Expected::AtLeast(0.0),
        Expected::AtMost(0.0),
        Expected::Within { low: f64::NEG_INFINITY, high: f64::INFINITY },
    ] {
        assert!(!expected.accepts(f64::NAN), "{expected:?}");
    }
}

/// The measurement tells theories apart: what holds for M/D/1 would miss if waits were those of M/M/1 (twice
/// as long) or if the queue saw 10 % more traffic.
#[test]
fn the_queue_check_would_notice_another_queue() {
    let waits = measured("md1-uplink-wait").rows.iter().filter(|r| r.unit == "service times");
    for row in waits.filter(|r| !r.case.contains("whole simulation")) {
        let Expected::Near { value, tolerance } = row.expected else { panic!("{row:?}") };
        let wrong = Expected::Near { value: 2.0 * value, tolerance };
        assert!(row.holds() && !wrong.accepts(row.measured), "{row:?}");
    }
}

fn names(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).unwrap();
    let mut names: Vec<String> = entries.map(|e| e.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn the_page_appears_whole_and_replaces_only_an_earlier_one() {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join("deep/er/page");
    write::check(&folder).unwrap();
    assert!(!folder.exists(), "looking leaves nothing");
    write::page(&folder, "first", "{}").unwrap();
    write::page(&folder, "second", "{}").unwrap();
    assert_eq!(names(&folder), ["index.html", "results.json"]);
    assert_eq!(std::fs::read_to_string(folder.join("index.html")).unwrap(), "second");
    assert_eq!(names(folder.parent().unwrap()), ["page"], "no temporary folder is left");

    std::fs::write(folder.join("thesis.tex"), "years of work").unwrap();
    let error = write::page(&folder, "third", "{}").unwrap_err().to_string();
    assert!(error.contains("thesis.tex") && error.contains("--out"), "{error}");
    assert_eq!(std::fs::read_to_string(folder.join("index.html")).unwrap(), "second");
}
