//! Checks what the GUI reports against the run itself, especially where a chain breaks.

use super::*;
use crate::notice::Grade;
use egui_kittest::kittest::NodeT;
use sim_core::live::divergence::Act;
use sim_core::live::format;
use sim_core::{Scenario, analyse};
use sim_engine::simulation::snapshot::{SlotClock, Standing};

/// Blocks take longer to arrive than a slot lasts: forks, late votes, no finality.
const BROKEN: &str = r#"// Question: what does a chain do whose slots are too short?
(
  version: 2, base: "ideal-ethereum", seed: 3,
  run: (blocks: 40, warm_up: 2),
  nodes: (count: 60, stake: Equal),
  network: (bandwidth: "0.1x"),
  chain: (slot: "400 ms", attest_by: "150 ms", gas_limit: "30 Mgas"),
  workload: Users(rate: "150 tx/s"),
)"#;

fn has(window: &Harness<'_, App>, label: &str) -> bool {
    window.query_all_by_label_contains(label).next().is_some()
}

/// Runs to the end, until the whole run is analysed.
fn finished(window: &mut Harness<'_, App>) {
    until(window, "it is ready", |app| app.session.is_ready());
    window.state_mut().session.set_speed(Speed::Unlimited);
    until(window, "the whole run is added up", |app| {
        app.session.whole().is_some_and(|whole| whole.finished) && app.session.frame.busy.is_none()
    });
    window.run_steps(3);
}

#[test]
fn throughput_and_verdict_of_a_broken_chain_are_those_of_the_report() {
    let mut window = window("broken-chain.ron", BROKEN);
    finished(&mut window);
    let scenario = Scenario::load(file("broken-chain.ron", BROKEN)).expect("it is sound");
    let mut alone = Simulation::of(scenario.base).expect("the plan is sound");
    alone.run().expect("it runs");
    let record = alone.finish();
    let analysis = analyse(std::slice::from_ref(&record));
    let (report, session) = (&analysis.arms[0], &window.state().session);
    assert!(report.stale_share > 0.1, "it is to be a broken chain: {}", report.stale_share);
    let whole = session.whole().expect("it is added up");
    assert_eq!(whole.digests, std::slice::from_ref(&record.digest));
    let answer = &whole.summary.answer;
    assert_eq!((&answer.headline, &answer.detail), (&analysis.answer.headline, &analysis.answer.detail));
    assert_eq!(whole.summary.runs[0].gas_per_second, report.gas_per_second);
    // The same from what is drawn, block by block.
    let (snapshot, model) = (session.snapshot(), session.model().expect("it is open"));
    let rate =
        SlotClock::of(snapshot, model).and_then(|clock| clock.measured_rate()).expect("slots are over");
    assert_eq!((rate.gas, rate.transactions), (report.gas_per_second, report.transactions_per_second));
    for block in record.blocks.iter() {
        let key = (block.slot, block.proposer);
        let shown = snapshot.blocks.iter().find(|b| (b.key.slot, b.key.proposer) == key);
        let on_chain = shown.expect("every block is shown").standing == Standing::Canonical;
        assert_eq!(on_chain, block.canonical, "slot {}", block.slot);
    }
    // It is reported and plotted.
    for label in [format::prose(&analysis.sentence("")).as_str(), "gas, whole run"] {
        assert!(has(&window, label), "{label}");
    }
    window.get_by_label(
        session
            .health()
            .and_then(|health| sim_core::live::status::health_headline(&health))
            .expect("something is wrong"),
    );
    window.state_mut().reveal("health");
    window.run_steps(5);
    window.get_by_label("Slots, votes and finality over time");
}

#[test]
fn confirmation_times_count_transactions_that_are_still_pending() {
    let overloaded = SMALL.replace("50 tx/s", "400 tx/s").replace("20 Mgas", "5 Mgas");
    let mut window = window("overloaded.ron", &overloaded);
    finished(&mut window);
    window.state_mut().reveal("users");
    window.run_steps(5);
    let run = &window.state().session.whole().expect("it is added up").summary.runs[0];
    let text = |name: &str| run.text(name).to_owned();
    let (share, p95) = (text("user_included_share"), text("user_final_p95_ms"));
    assert_eq!(p95, "does not keep up");
    for label in ["share included", share.as_str(), p95.as_str(), "included transactions only"] {
        assert!(has(&window, label), "{label}");
    }
}

#[test]
fn the_whole_run_so_far_is_that_of_a_shorter_plan() {
    // Transactions and building for later slots, which the shorter model lacks, would delay its last blocks slightly.
    let text = SMALL
        .replace(r#"Users(rate: "50 tx/s")"#, "Fill(Transfers)")
        .replace(r#"gas_limit: "20 Mgas""#, r#"gas_limit: "2 Mgas", build_ahead: "0 s""#);
    let mut window = window("so-far.ron", &text);
    paused(&mut window);
    // Five blocks after the warm-up are over, and had their time to become final.
    let now = 2_000_000_000 * (1 + 5 + 3);
    window.state_mut().session.seek(now);
    until(&mut window, "it is added up", |app| app.session.whole().is_some_and(|whole| whole.at_ns == now));
    let shorter = text.replace("blocks: 8", "blocks: 5");
    let scenario = Scenario::load(file("shorter.ron", &shorter)).expect("it is sound");
    let mut alone = Simulation::of(scenario.base).expect("the plan is sound");
    alone.run().expect("it runs");
    let expected = analyse(&[alone.finish()]);
    let whole = window.state().session.whole().expect("it is added up");
    assert!(!whole.finished);
    assert_eq!(whole.summary.runs[0].blocks_measured, 5);
    assert_eq!(whole.summary.runs[0].gas_per_second, expected.arms[0].gas_per_second);
    assert_eq!(whole.summary.answer.detail, expected.answer.detail);
}

#[test]
fn interventions_that_the_file_brought_can_be_taken_back_and_made_again() {
    let brought = SMALL.replace(
        "workload:",
        "interventions: [(at: \"5 s\", change: Cores(2)), (at: \"9 s\", change: Latency(2.0))],\n  workload:",
    );
    let mut window = window("brought.ron", &brought);
    paused(&mut window);
    window.state_mut().session.seek(12_000_000_000);
    until(&mut window, "further on", |app| now_ns(app) == 12_000_000_000 && app.session.frame.busy.is_none());
    let digest = window.state().session.snapshot().digest;
    for left in [1, 0] {
        window.key_press_modifiers(Modifiers::COMMAND, Key::Z);
        until(&mut window, "it is taken back", |app| app.session.frame.interventions.len() == left);
        until(&mut window, "it is there", |app| {
            now_ns(app) == 12_000_000_000 && app.session.frame.busy.is_none()
        });
        assert_ne!(window.state().session.snapshot().digest, digest);
    }
    window.run_steps(2);
    assert!(!window.state().files.document.text().contains("change:"));
    for left in [1, 2] {
        window.key_press_modifiers(Modifiers::COMMAND | Modifiers::SHIFT, Key::Z);
        until(&mut window, "it is made again", |app| app.session.frame.interventions.len() == left);
    }
    until(&mut window, "it is as it was", |app| {
        app.session.frame.busy.is_none() && app.session.snapshot().digest == digest
    });
    window.run_steps(2);
    assert_eq!(window.state().files.document.text(), brought);
}

#[test]
fn blocks_that_were_computed_stay_on_the_timeline_after_going_back() {
    let mut window = window("ahead.ron", SMALL);
    paused(&mut window);
    window.state_mut().session.seek(13_000_000_000);
    until(&mut window, "further on", |app| now_ns(app) == 13_000_000_000 && app.session.frame.busy.is_none());
    window.state_mut().session.seek(5_000_000_000);
    until(&mut window, "back", |app| now_ns(app) == 5_000_000_000 && app.session.frame.busy.is_none());
    let ahead: Vec<u32> = window.state().session.ahead().map(|b| b.key.slot).collect();
    assert_eq!(ahead, [3, 4, 5, 6]);
    window.state().session.apply(Change::Load { factor_ppm: 3_000_000 });
    until(&mut window, "it is changed", |app| app.session.frame.interventions.len() == 1);
    window.run_steps(2);
    assert_eq!(window.state().session.ahead().count(), 0, "they will be others");
}

#[test]
fn a_change_after_the_end_is_offered_earlier() {
    let mut window = window("late.ron", SMALL);
    finished(&mut window);
    assert!(!window.state().notices.list().iter().any(|n| n.grade == Grade::Error));
    turn(&mut window, "Bandwidth", 0.8);
    until(&mut window, "it is offered", |app| app.session.too_late.is_some());
    window.run_steps(3);
    assert!(has(&window, "The run is over. Go back and make this change earlier"));
    window.get_by_label_contains("(halfway)").click();
    until(&mut window, "it is made there", |app| {
        let made = app.session.frame.interventions.first().map(|made| made.at_ns);
        made.is_some_and(|ns| (12_000_000_000..12_000_001_000).contains(&ns))
    });
    assert!(window.state().session.too_late.is_none());
}

#[test]
fn the_first_difference_names_the_event_and_the_settings() {
    let arms = SMALL.replace(
        "workload:",
        "compare: [(\"10x execution speed\", { \"execution.speed\": 10.0 })],\n  workload:",
    );
    let mut window = window("cause.ron", &arms);
    paused(&mut window);
    let models = window.state().session.opened.as_ref().expect("it is open").scenario.arms.clone();
    window.state_mut().session.compare(models);
    until(&mut window, "both run", |app| app.session.is_ready() && app.session.frame.arms.len() == 1);
    window.state_mut().session.find_divergence(1);
    until(&mut window, "it is found", |app| {
        app.session.comparison.as_ref().is_some_and(|c| c.lanes[1].diverged.is_some() && !c.searching)
    });
    let comparison = window.state().session.comparison.as_ref().expect("it runs");
    let diverged = comparison.lanes[1].diverged.clone().expect("found");
    let cause = diverged.cause.clone().expect("it is known");
    // The faster arm has executed its block sooner.
    assert!(cause.in_arm && matches!(cause.act, Act::Executed(_)), "{cause:?}");
    assert!(cause.other_ns.is_some_and(|ns| ns > diverged.at_ns), "{cause:?}");
    let text = comparison.difference(1).expect("in words");
    for part in [
        "has executed the block of slot 1 in 10x execution speed; in the baseline",
        " later",
        "Different settings: ",
    ] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn notices_cover_nothing_and_errors_go_when_they_are_mended() {
    let mut window = window("mended.ron", SMALL);
    paused(&mut window);
    let panel = |window: &Harness<'_, App>| window.get_by_label("Network or execution?").rect().top();
    let above = panel(&window);
    let broken = file("to-be-mended.ron", &SMALL.replace("count: 60", "cuont: 40"));
    super::files::drop_on(&mut window, &broken);
    let errors = |app: &App| app.notices.list().iter().filter(|n| n.grade == Grade::Error).count();
    until(&mut window, "it is told", |app| errors(app) == 1);
    window.run_steps(4);
    assert_eq!(panel(&window), above);
    // The message is between the panels and the timeline.
    let message =
        window.get_all_by_label_contains("there is no field").map(|m| m.rect()).next_back().expect("shown");
    let timeline = window.get_by_label("Timeline").rect();
    assert!(!message.intersects(timeline), "{message:?} {timeline:?}");
    for image in ["Gas by block", "Where the time went, by block", "World map of nodes"] {
        if let Some(panel) = window.query_by_label(image) {
            assert!(!message.intersects(panel.rect()), "{image}: {message:?} {:?}", panel.rect());
        }
    }
    window.get_by_label("Write `count`").click();
    until(&mut window, "it is gone", |app| errors(app) == 0);
}

#[test]
fn names_with_control_characters_and_of_any_length_do_no_harm() {
    let long = "x".repeat(3_000);
    let text = SMALL.replace(
        "nodes: (count: 60)",
        &format!(
            "nodes: (count: 60, hardware: {{ \"\\u{{1b}}[31mred\\n\\u{{202e}}turned\": \
             (up: \"25 Mbit/s\", down: \"50 Mbit/s\", cores: 4), \"{long}\": \
             (up: \"50 Mbit/s\", down: \"50 Mbit/s\", cores: 8) }})"
        ),
    );
    let text = text.replace("does the window work?", &format!("\u{1b}[1m{long}"));
    let mut window = window("hostile.ron", &text);
    paused(&mut window);
    window.state_mut().session.selection.choose_node(Some(7));
    window.state_mut().reveal("inspector");
    window.key_press(Key::T);
    window.run_steps(6);
    let names = window.query_all_by_label_contains("").filter_map(|node| node.accesskit_node().label());
    let shown: Vec<String> = names.filter(|label| !label.contains("Scenario text")).collect();
    assert!(shown.len() > 50, "{}", shown.len());
    for label in shown {
        assert!(!label.contains(['\u{1b}', '\u{202e}']), "{label:?}");
    }
    // Everything is still in its place.
    let (timeline, map) =
        (window.get_by_label("Timeline").rect(), window.get_by_label("World map of nodes").rect());
    assert!(timeline.right() <= 1400.0 && map.width() > 200.0, "{timeline:?} {map:?}");
}

#[test]
fn what_is_written_in_the_window_is_plain_english_with_units() {
    /// Distinguished by what precedes them; none of these may appear in a text.
    const BAD: [&str; 22] = [
        "on its way",
        "under way",
        "waited no longer",
        "holds it final",
        "at the desk",
        "of its own",
        "knobs as they are",
        "as they were",
        "given up",
        "handed in",
        "who got",
        "brought it",
        "pushed to at once",
        "the rest",
        "laid over",
        "what runs",
        "what ran",
        "for whomever",
        "wires",
        "(ns)",
        "ppm",
        " ppb",
    ];
    let mut offences = Vec::new();
    for path in sources(std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/src"))) {
        let text = std::fs::read_to_string(&path).expect("a source file");
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for literal in literals(code) {
            let lower = literal.to_lowercase();
            offences.extend(
                BAD.iter()
                    .filter(|bad| lower.contains(**bad))
                    .map(|bad| format!("{}: `{bad}` in {literal:?}", path.display())),
            );
        }
    }
    assert!(offences.is_empty(), "\n{}", offences.join("\n"));
    let code = r#"let a = "b \" c"; // "d"
        let e: &'static str = ['"', '\''].g("h")"#;
    assert_eq!(literals(code), [r#"b \" c"#, "h"]);
}

/// The GUI's source files, without tests.
fn sources(folder: &std::path::Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("a folder").flatten().map(|entry| entry.path());
    let mut files = Vec::new();
    for path in entries {
        if path.is_dir() && !path.ends_with("tests") {
            files.extend(sources(&path));
        } else if path.extension().is_some_and(|e| e == "rs") && !path.ends_with("tests.rs") {
            files.push(path);
        }
    }
    files
}

/// The string literals, ignoring comments.
fn literals(code: &str) -> Vec<String> {
    let mut strings = Vec::new();
    let mut rest = code;
    while let Some(at) = rest.find(['"', '/', '\'']) {
        let tail = &rest[at..];
        let skipped = if tail.starts_with("//") {
            tail.find('\n').unwrap_or(tail.len())
        } else if tail.starts_with("'\\") {
            2 + tail[3..].find('\'').map_or(0, |end| end + 2)
        } else if let Some(text) = tail.strip_prefix('"') {
            let mut escaped = false;
            let end = text.find(|c| {
                let ends = c == '"' && !escaped;
                escaped = c == '\\' && !escaped;
                ends
            });
            let end = end.unwrap_or(text.len());
            strings.push(text[..end].to_owned());
            end + 2
        } else if tail.chars().nth(2) == Some('\'') {
            tail.chars().take(3).map(char::len_utf8).sum()
        } else {
            1
        };
        rest = tail.get(skipped..).unwrap_or_default();
    }
    strings
}

#[test]
fn the_bottleneck_is_the_one_that_the_command_line_measures() {
    use sim_core::Monitor;
    use sim_core::sweep::replicated::{Probing, run};
    // Execution takes the most time, but votes do not wait for it.
    let text = r#"(version: 1, answer: "accepted_p50_ms", run: (blocks: 6, warm_up: 1, replications: 1), nodes: (count: 24, hardware: "datacenter", stake: Equal),
        execution: (speed: 0.01, pipeline: Deferred(blocks: 3)), workload: Users(rate: "5 tx/s", accounts: 100, instances: 1))"#;
    let scenario = Scenario::load(file("deferred.ron", text)).expect("it is sound");
    let expected =
        run(&scenario, Probing::IfCheap, std::num::NonZeroUsize::MIN, &Monitor::new(1)).expect("it runs");
    assert_eq!(expected.analysis.bottleneck.name(), "latency");
    let mut window = window("deferred.ron", text);
    until(&mut window, "it is open", |app| app.session.is_ready());
    let session = &mut window.state_mut().session;
    session.is_probing = true;
    session.start(scenario, true);
    session.set_speed(Speed::Unlimited);
    until(&mut window, "it is probed", |app| {
        app.session.bottleneck().is_some() && app.session.whole().is_some_and(|whole| whole.finished)
    });
    window.run_steps(2);
    window.get_by_label(&expected.analysis.answer.bottleneck);
    window.get_by_label("Largest part of the delay: execution");
}

#[test]
fn missed_payloads_are_marked_and_left_out_of_the_throughput() {
    let text = r#"(version: 2, base: "ideal-glamsterdam", run: (blocks: 8, warm_up: 1), nodes: (count: 30), chain: (gas_limit: "1 Mgas"),
        consensus: Slots(payload: Later(withheld: 0.4)), workload: Fill(Transfers))"#;
    let mut window = window("withheld.ron", text);
    finished(&mut window);
    let session = &window.state().session;
    let (snapshot, report) = (session.snapshot(), &session.whole().expect("it is added up").summary.runs[0]);
    let marked = snapshot.blocks.iter().filter(|b| b.missed_payload && (2..=9).contains(&b.key.slot)).count();
    let share = report.value("empty_share").expect("blocks were measured");
    assert!(marked > 0 && marked as f64 == share * 8.0, "{marked}, {share}");
    let rate =
        SlotClock::of(snapshot, session.model().expect("it is open")).and_then(|clock| clock.measured_rate());
    assert_eq!(rate.expect("slots are over").gas, report.gas_per_second);
}
