//! Clicks, hovers, drags, seeks and types at random on the live page. What is shown must then equal the run's tables, and what a
//! session shows that went straight to the same time. `LIGHTCONE_SAMPLES=large` tries more seeds and chains.

use super::*;
use crate::files::desk::Answer;
use crate::panels::REGISTRY;
use eframe::egui::{Event, MouseWheelSource, MouseWheelUnit, PointerButton, Rect, TouchPhase, pos2};
use egui_kittest::kittest::NodeT;
use sim_core::live::format;
use sim_core::live::selection::Pick;
use sim_core::{Model, Resources, RunRecord, Scenario, analyse, metrics};
use sim_engine::simulation::lockstep::Lockstep;
use sim_model::kernel::random::{DrawRng, Purpose};

type Window = Harness<'static, App>;

/// The menu bar ends here. It leads to other pages and to dialogs.
const TOP: f32 = 40.0;
/// The actions between two checks.
const ACTIONS: u64 = 12;

fn is_large() -> bool {
    std::env::var_os("LIGHTCONE_SAMPLES").is_some_and(|size| size == "large")
}

fn scenario(preset: &str, nodes: u32, rest: &str) -> String {
    format!(
        r#"(version: 2, base: "{preset}", run: (blocks: 5, warm_up: 1), nodes: (count: {nodes}), {rest})"#
    )
}

const CHAIN: &str = r#"chain: (slot: "2 s", attest_by: "300 ms"), workload: Users(rate: "10 tx/s", accounts: 100, instances: 1)"#;

#[test]
fn a_chain_shows_its_tables_after_random_actions() {
    explore(&scenario("ideal-ethereum", 30, CHAIN), vec2(1280.0, 800.0));
}

#[test]
fn other_chains_show_their_tables_after_random_actions() {
    let (mined, users) =
        ("consensus: Nakamoto(),", r#"workload: Users(rate: "2 tx/s", accounts: 100, instances: 1)"#);
    let chains = [("monad", 4, ""), ("ideal-ethereum", 30, mined), ("mainnet", 100, "")];
    for (preset, nodes, consensus) in chains.into_iter().take(if is_large() { 3 } else { 1 }) {
        explore(&scenario(preset, nodes, &format!("{consensus} {users}")), vec2(1024.0, 640.0));
    }
}

#[test]
fn compared_runs_of_different_sizes_show_their_tables_after_random_actions() {
    let arms = r#"compare: [("more", { "nodes.count": 45, "chain.slot": "3 s" }),
        ("fewer", { "nodes.count": 12, "interventions": [(at: "5 s", change: Kill(Node(3)))] })]"#;
    explore(&scenario("ideal-ethereum", 24, &format!("{CHAIN}, {arms}")), vec2(1280.0, 800.0));
}

#[test]
fn rollups_show_their_tables_after_random_actions() {
    let rest = r#"chain: (slot: "4 s", attest_by: "1 s"), workload: Empty,
        rollups: [Fleet(count: 3, demand: (rate: "3 tx/s", instances: 1, accounts: 50), batch: (max_delay: "5 s"))]"#;
    explore(&scenario("ideal-ethereum", 16, rest), vec2(1024.0, 640.0));
}

/// Opens a scenario, with its arms side by side, and alternates between actions and checks.
fn explore(text: &str, size: eframe::egui::Vec2) {
    let (seeds, checks) = if is_large() { (3, 8) } else { (1, 3) };
    for seed in 0..seeds {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let (home, path) = (folder.path().to_owned(), folder.path().join("random.ron"));
        std::fs::write(&path, text).expect("written");
        let mut window = Harness::builder().with_size(size).build_eframe(move |creation| {
            let mut app = App::new(creation);
            (app.settings.system_dialogs, app.files.home) = (false, home);
            app.open(&path);
            app
        });
        until(&mut window, "it is ready", App::is_ready);
        for action in 0..checks * ACTIONS {
            if action % ACTIONS == 0 {
                settle(&mut window);
                // Some actions end the comparison.
                if text.contains("compare:") && window.state().session.comparison.is_none() {
                    window.state_mut().compare_arms();
                    settle(&mut window);
                }
            }
            // Each action has its own stream, so one that differs does not change the later ones.
            let done = act(
                &mut window,
                &mut DrawRng::new(seed << 16 | text.len() as u64, Purpose::STATISTICS, action),
            );
            settle(&mut window);
            println!(
                "seed {seed}, action {action}: {done}; now at {} ns",
                window.state().session.frame.now_ns
            );
            if (action + 1) % ACTIONS == 0 {
                check(&mut window);
            }
        }
    }
}

fn choose<T: Clone>(random: &mut DrawRng, list: &[T]) -> T {
    list[random.below(list.len() as u64) as usize].clone()
}

/// Does one thing, and describes it.
fn act(window: &mut Window, random: &mut DrawRng) -> String {
    let area = window.ctx.content_rect().with_min_y(TOP);
    let is_passive = |role| matches!(role, Role::Label | Role::TextRun | Role::GenericContainer);
    let widgets = window.query_all_by(|node| node.label().is_some() && !is_passive(node.role()));
    let widgets =
        widgets.filter_map(|node| Some((node.accesskit_node().label()?, node.rect().intersect(area))));
    // A screenshot needs a renderer, and an arm is added on another page.
    let (avoided, mut widgets): (Vec<_>, Vec<_>) = widgets
        .filter(|(_, rect)| rect.is_positive())
        .partition(|(label, _)| [Form::Png.name(), Command::KeepAsArm.info().name].contains(&label.as_str()));
    widgets.extend(vec![("the window".to_owned(), area); 15]);
    let (label, rect) = choose(random, &widgets);
    let mut within = |rect: Rect| rect.lerp_inside([0; 2].map(|_| (random.below(999) + 1) as f32 / 1e3));
    let (from, near, far) = (within(rect), within(rect), within(area));
    let mut modifiers = choose(random, &[Modifiers::NONE, Modifiers::NONE, Modifiers::SHIFT]);
    let is_safe = !avoided.iter().any(|(_, rect)| rect.expand(6.0).contains(from));
    window.input_mut().events.push(Event::ModifiersChanged(modifiers));
    let done = match random.below(15) {
        0..6 if is_safe => {
            let to = choose(random, &[from, from, from, from, near, far]);
            let button = if random.below(6) == 0 { PointerButton::Secondary } else { PointerButton::Primary };
            let press = |pos, pressed| Event::PointerButton { pos, button, pressed, modifiers };
            let events =
                [Event::PointerMoved(from), press(from, true), Event::PointerMoved(to), press(to, false)];
            events.into_iter().for_each(|event| window.event(event));
            format!("{button:?} button on {label} from {from:?} to {to:?}")
        }
        0..7 => {
            let delta = vec2(0.0, choose(random, &[0.0, -150.0, 150.0]));
            let (unit, phase, source) = (MouseWheelUnit::Point, TouchPhase::Move, MouseWheelSource::Trackpad);
            window.hover_at(from);
            window.event(Event::MouseWheel { unit, delta, phase, source, modifiers });
            format!("hover and scroll by {delta:?} on {label} at {from:?}")
        }
        7..9 => {
            let session = &mut window.state_mut().session;
            let at_ns = random.below(session.snapshot().end_ns / 10 * 11 + 1);
            session.look_at(random.below(3) as usize);
            session.seek(at_ns);
            format!("seek to {at_ns} ns")
        }
        9..11 => {
            let panels: Vec<_> =
                REGISTRY.iter().filter(|panel| panel.is_plot).map(|panel| panel.id).collect();
            let panel = choose(random, &[panels, vec!["editor"; 3], vec!["controls"]].concat());
            // Digits could make the scenario's text describe a large run.
            let text = choose(random, &["x", "(", "\"", " ", "\u{df}", "//"]);
            window.state_mut().reveal(panel);
            window.step();
            for editor in window.query_all_by_role(Role::MultilineTextInput) {
                editor.focus();
                editor.type_text(text);
            }
            format!("show {panel}, and type {text:?} if the editor is shown")
        }
        11..13 => {
            // The pointer rarely hits a node, and other panels come to hide the maps.
            window.state_mut().reset_layout();
            let session = &mut window.state_mut().session;
            session.look_at(random.below(3) as usize);
            let [node, peer] = [0; 2].map(|_| random.below(session.snapshot().nodes.into()) as u32);
            session.selection.choose_node(Some(node));
            session.hover(Pick::Node(Some(peer)));
            session.hover(Pick::Link(node, peer));
            format!("select node {node}, and point at its link to {peer}")
        }
        _ => {
            let names: Vec<_> = "Space Right Right Left Home R W N T Escape +Z +Z +Y +R".split(' ').collect();
            let name = choose(random, &names);
            modifiers = if name.starts_with('+') { Modifiers::COMMAND } else { modifiers };
            let key = Key::from_name(name.trim_start_matches('+')).expect("a key");
            window.key_press_modifiers(modifiers, key);
            format!("{modifiers:?} {key:?}")
        }
    };
    window.step();
    window.input_mut().events.push(Event::ModifiersChanged(Modifiers::NONE));
    // With a focus, keys would reach the menu bar.
    window.ctx.memory_mut(|memory| memory.focused().into_iter().for_each(|id| memory.surrender_focus(id)));
    done
}

/// Waits until the worker has obeyed all orders, which the last one shows by its speed.
fn wait(session: &mut Session, notices: &mut Notices) {
    session.update(0.1, notices);
    let [first, second] = [1.1, 1.2].map(|factor| Speed::Times(factor * Speed::MIN));
    let (speed, started) = (if session.frame.speed == first { second } else { first }, Instant::now());
    session.set_speed(speed);
    while session.frame.speed != speed || session.frame.busy.is_some() {
        assert!(started.elapsed().as_secs() < 60 && session.failed.is_none(), "{:?}", session.failed);
        std::thread::sleep(Duration::from_millis(1));
        session.update(0.1, notices);
    }
}

/// Pauses, at a time that does not depend on the wall clock.
fn settle(window: &mut Window) {
    let context = window.ctx.clone();
    // A restart begins on the thread of the files, which answers in order.
    let (answered, last) = std::sync::mpsc::channel();
    window.state_mut().files.desk.ask(move || {
        _ = answered.send(());
        Answer::Done
    });
    last.recv().expect("the thread runs");
    window.state_mut().update_files(&context);
    let App { session, notices, .. } = window.state_mut();
    session.looped = None;
    wait(session, notices);
    session.play(false);
    if session.frame.playing {
        session.seek((session.frame.now_ns + 200_000_000).next_multiple_of(500_000_000));
    }
    wait(session, notices);
    window.step();
    assert!(window.state().pages.shown == Page::Live);
}

/// Waits until the picture stands still, and the whole run is summed up to the cursor.
fn sum_up(session: &mut Session) {
    let started = Instant::now();
    while session.is_moving() || session.whole().map_or(0, |whole| whole.at_ns) != session.frame.now_ns {
        assert!(started.elapsed().as_secs() < 60, "the summary does not follow the cursor");
        std::thread::sleep(Duration::from_millis(2));
        session.update(0.1, &mut Notices::default());
    }
}

/// Compares what is shown with runs that know nothing of the actions.
fn check(window: &mut Window) {
    window.hover_at(pos2(-10.0, -10.0));
    window.run_steps(2);
    settle(window);
    sum_up(&mut window.state_mut().session);
    let App { session, layout, .. } = window.state();
    let (opened, now_ns) = (session.opened.as_ref().expect("it is open"), session.frame.now_ns);
    let models: Vec<Model> = match &session.comparison {
        Some(comparison) => comparison.lanes.iter().map(|lane| (*lane.model).clone()).collect(),
        None => vec![Model { interventions: session.interventions().to_vec(), ..(*opened.model).clone() }],
    };
    let direct =
        direct(session, Scenario { base: models[0].clone(), ..opened.scenario.clone() }, &models[1..]);
    let [shown, expected] = [session, &direct].map(|session| layout.documents(session, Form::Csv));
    let text = |(name, bytes): &(String, Vec<u8>)| format!("{name}\n{}", String::from_utf8_lossy(bytes));
    assert_eq!(shown.len(), expected.len());
    shown.iter().zip(&expected).for_each(|(shown, expected)| assert_eq!(text(shown), text(expected)));

    let mut runs = Lockstep::new(models, &Resources::default()).expect("they are sound");
    runs.run_until(SimTime(now_ns), u64::MAX).expect("they run");
    let record = |run: Simulation| if run.is_finished() { run.finish() } else { run.finish().cut_short() };
    let records: Vec<RunRecord> = runs.into_runs().map(record).collect();
    let (lane, mut figures) = (session.lane(), Vec::new());
    for block in session.snapshot().blocks.iter().filter(|block| block.published_ns > 0) {
        let key = (0, block.key.slot, block.key.proposer);
        let row = records[lane]
            .blocks
            .iter()
            .find(|row| (row.chain, row.slot, row.proposer) == key)
            .expect("a row");
        let shown =
            (block.published_ns, block.size_bytes, block.gas_used, block.transactions, block.votes_stake);
        assert_eq!(
            shown,
            (row.published_ns, row.size_bytes, row.gas_used, row.transactions, row.votes_stake)
        );
        if Some(block) == session.block() {
            figures.push(("inspector", format::plural(row.transactions, "transaction")));
            let share = format::percent(row.votes_stake as f64 / row.total_stake as f64);
            figures.extend(session.terms().has_votes.then_some(("inspector", share)));
        }
    }
    let summary = &analyse(&records).arms[lane];
    if let Some(run) =
        session.whole().map(|whole| &whole.summary.runs[lane]).filter(|run| run.blocks_measured > 0)
    {
        for metric in metrics::of_model(&records[lane].model).iter() {
            assert_eq!(run.value(metric.name()), metric.read(summary).number(), "{metric}");
        }
        figures.push(("throughput", format!("{}gas/s", format::prefixed(summary.gas_per_second))));
    }
    // The data of a small panel would take the place of its figures.
    if !layout.with_numbers().is_empty() {
        window.state_mut().toggle_numbers();
    }
    window.state_mut().session.selection.focus = Focus::Block;
    for (panel, figure) in figures {
        window.state_mut().reveal(panel);
        window.run_steps(2);
        assert!(
            window.query_all_by_label_contains(&figure).next().is_some(),
            "{panel} does not show {figure}"
        );
    }
}

/// A session that goes straight to the time and the selection of another.
fn direct(other: &Session, scenario: Scenario, arms: &[Model]) -> Session {
    let (mut session, notices) = (Session::new(Limits::default(), || ()), &mut Notices::default());
    session.start(scenario, false);
    if !arms.is_empty() {
        session.compare(arms.to_vec());
    }
    wait(&mut session, notices);
    session.look_at(other.lane());
    session.selection = other.selection.clone();
    session.seek(other.frame.now_ns);
    wait(&mut session, notices);
    sum_up(&mut session);
    session
}
