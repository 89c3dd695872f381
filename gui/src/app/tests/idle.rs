//! Idle time: in the GUI, and between mined blocks.

use super::sweep::{has, until_shown};
use super::*;
use eframe::egui::ViewportId;

const MINED: &str = r#"(
  version: 1, run: (blocks: 3, warm_up: 0), nodes: (count: 12), network: (topology: FullMesh),
  chain: (slot: "1 h", gas_limit: "5 Mgas"), consensus: Nakamoto(confirmations: 1), workload: Fill(Calldata),
)"#;

#[test]
fn a_paused_window_asks_for_no_further_frame() {
    let mut window = window("still.ron", &SMALL.replace("count: 60", "count: 24"));
    paused(&mut window);
    // Unsaved work is backed up once, not again and again.
    let folder = tempfile::tempdir().expect("a temporary folder");
    window.state_mut().recover_from(folder.path());
    window.state_mut().files.document.set_text(format!("{SMALL}\n"));
    window.step();
    rests(&mut window);
}

/// Steps until no further frame is asked for.
pub(super) fn rests(window: &mut Harness<'_, App>) {
    let started = Instant::now();
    // Fading and the analysis of the run take a few more.
    while window.output().viewport_output[&ViewportId::ROOT].repaint_delay < Duration::MAX {
        assert!(started.elapsed().as_secs() < 20, "it never rests: {:?}", window.ctx.repaint_causes());
        window.step();
        std::thread::sleep(Duration::from_millis(20));
    }
}

#[test]
fn a_mined_chain_skips_its_idle_hours_and_has_neither_stake_nor_votes() {
    let mut window = window("mined.ron", MINED);
    until(&mut window, "it plays", |app| app.session.is_ready() && app.session.frame.playing);
    // Even at this speed, blocks that are an hour apart would take three minutes each.
    window.state_mut().session.set_speed(Speed::Times(20.0));
    until(&mut window, "the run is over", |app| !app.session.digests().is_empty());
    until_shown(&mut window, "Stale blocks: 0 of 3");
    window.get_by_label("Stale blocks: 0 of 3").hover();
    until_shown(&mut window, "two thirds of the hash power");
    assert!(has(&window, "last 10 blocks"));
    for word in ["stake", "vote", "slots", ": 0 gas/s"] {
        assert!(!has(&window, word), "{word}");
    }
    let session = &window.state().session;
    let mut alone =
        Simulation::of((**session.model().expect("it is open")).clone()).expect("the plan is sound");
    alone.run().expect("it runs");
    assert_eq!(alone.finish().digest, session.digests()[0]);
}
