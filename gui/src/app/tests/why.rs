//! What the live view says about causes and effects, against the simulator's own figures.

use super::answers::screenshot;
use super::sweep::until_shown;
use super::*;
use sim_core::live::late::Deadline;
use sim_core::live::measured::State;
use sim_core::live::status::{delay_headline, largest_part, outage_headline};
use sim_engine::simulation::snapshot::{Cause, CauseKind};

fn at(window: &mut Harness<'_, App>, at_ns: u64) {
    window.state_mut().session.seek(at_ns);
    until(window, "it is there", |app| {
        now_ns(app) == at_ns && app.session.frame.busy.is_none() && !app.session.is_moving()
    });
}

#[test]
fn the_nodes_that_are_listed_as_late_are_those_whose_votes_were_missed() {
    let text = SMALL
        .replace(r#"attest_by: "1 s""#, r#"attest_by: "120 ms""#)
        .replace("count: 60", "count: 60, stake: Equal");
    let mut window = window("late.ron", &text);
    paused(&mut window);
    at(&mut window, 7_900_000_000);
    let session = &window.state().session;
    let (deadline, slot) =
        (Deadline::of(session).expect("votes were missed"), session.block().expect("a block").key.slot);
    let (votes, late) = (session.snapshot().votes[slot as usize - 1], deadline.late().count());
    let missed = 60.0 * (1.0 - votes.timely as f64 / votes.due as f64);
    assert!((1..60).contains(&late) && (late as f64 - missed).abs() < 0.5, "{late} listed, {missed} missed");
    let (node, state) = deadline.late().next().expect("one is late");
    let sentence = deadline.sentence(node, state);
    assert!(sentence.contains("120 ms into the slot, mainly because"), "{sentence}");
    let groups = deadline.groups();
    assert_eq!(groups.iter().map(|(_, nodes)| nodes.len()).sum::<usize>(), late);
    assert!(
        groups.len() < late && groups.iter().all(|(text, _)| !text.contains("propagation")),
        "{groups:?}"
    );
    window.state_mut().reveal("graph");
    let app = window.state();
    let mut exported = app.layout.documents(&app.session, Form::Svg).into_iter();
    let (_, cone) = exported.find(|(name, _)| name == "light-cone.svg").expect("the cone is exported");
    assert_eq!(String::from_utf8(cone).expect("text").matches(": late vote</title>").count(), late);
    window.state_mut().reveal("inspector");
    until_shown(&mut window, &format!("{late} late voter"));
    window.get_by_label_contains(&format!("{late} late voter")).click();
    until_shown(&mut window, &groups[0].0);
    screenshot(&mut window, "late");
}

#[test]
fn faster_execution_does_not_shorten_the_import_of_a_block() {
    let spent = |speed: u32| {
        let text = format!(
            r#"(version: 2, base: "mainnet", run: (blocks: 2, warm_up: 0), nodes: (count: 100), host: None, execution: (speed: {speed}),
                workload: Users(rate: "10 tx/s", accounts: 200))"#
        );
        let mut window = window(&format!("import-{speed}.ron"), &text);
        paused(&mut window);
        at(&mut window, 23_000_000_000);
        let session = &window.state().session;
        session.snapshot().imports.spent(session.block().expect("a block")).expect("it was executed")
    };
    let fast = spent(1_000);
    let execution_ns = fast.network_and_execution_ns()[1];
    assert!(
        fast.get(Cause::Import) > 20_000_000 && execution_ns < fast.of(CauseKind::Import) / 10,
        "{fast:?}"
    );
}

#[test]
fn the_effect_of_a_change_is_measured_by_a_paired_run() {
    let per_key = concat!(env!("CARGO_MANIFEST_DIR"), "/../sim-core/tests/profiles/disk.ron");
    let mut window = window(
        "effect.ron",
        &SMALL.replace("seed: 3,", &format!("seed: 3, execution: (profile: {per_key:?}),")),
    );
    paused(&mut window);
    window.state_mut().session.is_probing = true;
    let mut values = |change: Change, number: usize| {
        window.state().session.apply(change);
        let mut measured = None;
        until(&mut window, "it is measured", |app| {
            let state = app.session.frame.interventions.get(number).and_then(|made| app.session.effect(made));
            if let Some(State::Ended(effect)) = state {
                measured = Some(
                    effect.clone().expect("the runs end").values[0].1.map(|value| value.expect("a value")),
                );
            }
            measured.is_some()
        });
        measured.expect("it is measured")
    };
    let [before, after] = values(Change::Latency { factor_ppm: 3_000_000 }, 0);
    assert!(after > 1.5 * before, "from {before} to {after}");
    // Blocks are executed serially, so the runs agree exactly.
    let [without, with] = values(Change::Cores { cores: 64 }, 1);
    assert!(without == with && without > 1.5 * before, "{without} and {with}");
    // The nodes that are down verify nothing, so the scenario's metric has no value and their votes are given.
    let [without, with] = values(Change::Kill { of: Scope::Nodes { share_ppm: 200_000 } }, 2);
    assert!(with >= 0.2 && with > without && with <= 1.0, "{without} and {with}");
}

#[test]
fn no_control_moves_through_an_outage_and_a_sliders_effect_appears_under_it() {
    let (mut window, _folder) = super::experiments::start_page();
    window.state_mut().session.is_probing = true;
    window.state_mut().open(&file("calm.ron", &SMALL.replace("warm_up: 1", "warm_up: 1, replications: 1")));
    window.state_mut().turn_to(Page::Live);
    paused(&mut window);
    let places = |window: &Harness<'_, App>| {
        window.query_all_by_role(Role::Slider).map(|slider| slider.rect()).collect::<Vec<_>>()
    };
    let before = places(&window);
    let region = Scope::Region(6);
    for (at_ns, change) in
        [(4_100_000_000, Change::Kill { of: region }), (9_000_000_000, Change::Restore { of: region })]
    {
        at(&mut window, at_ns);
        window.state().session.apply(change);
        until(&mut window, "it is made", |app| {
            app.session.frame.interventions.iter().any(|made| made.at_ns >= at_ns)
        });
    }
    at(&mut window, 12_000_000_000);
    turn(&mut window, "Latency", 0.8);
    until(&mut window, "it is added up", |app| {
        app.session.whole().is_some_and(|whole| whole.at_ns >= 12_000_000_000)
    });
    let is_effect =
        |node: &egui_kittest::Node<'_>| node.value().is_some_and(|text| text.starts_with("from "));
    until(&mut window, "it is measured", |app| {
        let made = app.session.frame.interventions.get(2);
        matches!(made.and_then(|intervention| app.session.effect(intervention)), Some(State::Ended(_)))
    });
    let effect = window.query_all_by_role(Role::Label).find(is_effect).expect("it is there").rect();
    let slider = window.get_by_role_and_label(Role::Slider, "Latency").rect();
    assert!((0.0..8.0).contains(&(effect.top() - slider.bottom())), "{effect:?} below {slider:?}");
    assert_eq!(places(&window), before);

    let session = &window.state().session;
    let down =
        session.placement().expect("placed").regions.iter().filter(|region| **region == 6).count() as u32;
    let steps = &session.whole().expect("it is added up").absences[0];
    let [(killed_ns, first), (back_ns, second), .., (_, last)] = steps[..] else { panic!("{steps:?}") };
    assert_eq!([killed_ns, back_ns].map(|ns| ns / 1_000_000), [4_100, 9_000]);
    assert_eq!([first, second, last], [[down, 0], [0, down], [0, 0]]);
    screenshot(&mut window, "outage");
}

#[test]
fn the_status_bar_names_an_outage_only_while_the_cursor_is_in_it() {
    let outage =
        r#"interventions: [(at: "9 s", change: Kill(All)), (at: "13 s", change: Restore(All))], workload:"#;
    let mut window = window("all-down.ron", &SMALL.replace("workload:", outage));
    paused(&mut window);
    let headline = outage_headline([60, 0], 60).expect("nodes are down");
    for (at_ns, is_down, estimates) in
        [(20_000_000_000, false, 0), (10_500_000_000, true, 0), (8_900_000_000, false, 0)]
    {
        at(&mut window, at_ns);
        until(&mut window, "it is added up", |app| {
            app.session.whole().is_some_and(|whole| whole.at_ns == at_ns)
        });
        let session = &window.state().session;
        let delay = session.delay().expect("blocks were executed");
        let bottleneck = &session.whole().expect("it is added up").summary.answer.bottleneck;
        let count = |label: &str| window.query_all_by_label(label).count();
        assert_eq!((count(&headline), count(bottleneck)), (is_down.into(), estimates), "{at_ns}");
        assert!(!is_down || count(&delay_headline(&delay)) == 0);
        assert!(
            CauseKind::ALL.iter().all(|kind| delay.spent.of(*kind) <= delay.spent.of(largest_part(&delay)))
        );
    }
}

#[test]
fn the_hints_of_the_sliders_are_those_of_the_run_with_its_interventions() {
    let plain = SMALL
        .replace("blocks: 8, warm_up: 1", "blocks: 3, warm_up: 1, replications: 1")
        .replace("count: 60", "count: 20");
    let hints = |window: &mut Harness<'_, App>, interventions: usize| {
        window.state_mut().session.is_probing = true;
        until(window, "it is probed", |app| {
            app.session.interventions().len() == interventions && app.session.bottleneck().is_some()
        });
        window.state().session.bottleneck().expect("it is probed").effects.clone()
    };
    let expected = hints(&mut window("plain.ron", &plain), 0);
    let slower = r#"interventions: [(at: "3 s", change: Latency(4.0))], workload:"#;
    let mut window = window("slower.ron", &plain.replace("workload:", slower));
    assert_ne!(hints(&mut window, 1), expected);
    window.key_press_modifiers(Modifiers::COMMAND, Key::Z);
    assert_eq!(hints(&mut window, 0), expected);
}

#[test]
fn in_a_small_window_plots_can_be_read_and_the_controls_keep_their_values() {
    let mut window = window("small-window.ron", SMALL);
    window.set_size(vec2(1024.0, 640.0));
    paused(&mut window);
    at(&mut window, 12_500_000_000);
    for panel in ["users", "throughput", "crossover", "health", "graph", "parts", "map"] {
        window.state_mut().reveal(panel);
        window.run_steps(3);
        let heights: Vec<f32> =
            window.query_all_by_role(Role::Image).map(|plot| plot.rect().height()).collect();
        assert!(heights.iter().all(|height| *height > 150.0), "{panel}: {heights:?}");
    }
    let map = window.get_by_label("World map of nodes").rect();
    let [kill, region] = ["Kill", "Region"].map(|label| window.get_by_label(label).rect());
    assert!(
        kill.y_range().contains(region.center().y) && region.right() <= kill.left(),
        "{region:?} {kill:?}"
    );
    assert!(window.get_by_role_and_label(Role::Slider, "Load").rect().right().max(kill.right()) < map.left());
    screenshot(&mut window, "small-window");
}

#[test]
fn a_block_is_replayed_slowly_in_a_loop_until_that_is_ended() {
    let mut window = window("loop.ron", SMALL);
    paused(&mut window);
    at(&mut window, 7_900_000_000);
    window.key_press(Key::R);
    until(&mut window, "it loops", |app| app.session.looped.is_some() && now_ns(app) < 7_900_000_000);
    let session = &window.state().session;
    let ([from_ns, to_ns], [left_ns, right_ns]) = session.looped.zip(session.zoomed).expect("it is zoomed");
    assert!(left_ns == 6_000_000_000 && left_ns <= from_ns && to_ns <= right_ns && right_ns < 8_000_000_000);
    screenshot(&mut window, "loop");
    window.state_mut().set_speed(0.5);
    until(&mut window, "it nears the end", |app| now_ns(app) > (from_ns + to_ns) / 2);
    until(&mut window, "it has returned", |app| now_ns(app) < (from_ns + to_ns) / 2);
    window.key_press(Key::W);
    until(&mut window, "it goes on", |app| now_ns(app) > 8_000_000_000);
    assert_eq!(window.state().session.zoomed, None);
}

#[test]
fn a_loop_holds_at_full_speed() {
    let mut window = window("fast-loop.ron", SMALL);
    paused(&mut window);
    window.state_mut().set_speed(f64::INFINITY);
    window.state_mut().session.set_loop(Some([2_000_000_000, 2_100_000_000]));
    until(&mut window, "it has left the loop", |app| now_ns(app) > 2_100_000_000);
    window.state_mut().set_speed(0.01);
    until(&mut window, "it is back", |app| (2_000_000_000..2_100_000_000).contains(&now_ns(app)));
}
