//! Takes one of the GUI's main actions as a user would, and ends when its outcome is shown. `headless/benches/surface.py` times it.
//!
//!     cargo bench -p gui --bench actions -- form|live|map|result|sweep PATH

use eframe::egui::vec2;
use egui_kittest::Harness;
use egui_kittest::kittest::{NodeT, Queryable};
use gui::app::App;
use std::path::Path;
use std::time::{Duration, Instant};

type Window = Harness<'static, App>;

fn until(window: &mut Window, is_done: impl Fn(&Window) -> bool) {
    let started = Instant::now();
    while !is_done(window) {
        assert!(started.elapsed().as_secs() < 600, "the action does not end");
        // Few frames, so that waiting costs little.
        std::thread::sleep(Duration::from_millis(100));
        window.step();
    }
}

fn shows(window: &Window, text: &str) -> bool {
    window.query_all_by_label_contains(text).any(|node| !node.accesskit_node().is_disabled())
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    let [action, path] = &arguments[..] else { return println!("skipped: name an action and a path") };
    let mut window = Harness::builder().with_size(vec2(1280.0, 800.0)).build_eframe(|creation| {
        let mut app = App::new(creation);
        match Path::new(path) {
            folder if action == "sweep" => app.open_sweep(folder),
            folder if action == "result" => app.open_results(folder, &creation.egui_ctx),
            file => app.open(file),
        }
        app
    });
    let mut turn_to = |page: &str| {
        window.get_by_label(page).click();
        window.run_steps(2);
    };
    let is_done: fn(&Window) -> bool = match action.as_str() {
        "form" => {
            turn_to("Experiments");
            |window| shows(window, "Key settings")
        }
        "live" => {
            turn_to("Live run");
            |window| window.state().is_ready()
        }
        "map" => {
            turn_to("Explore");
            |window| shows(window, "Export the map")
        }
        "result" | "sweep" => |window| shows(window, "Figure: "),
        other => panic!("there is no action `{other}`"),
    };
    until(&mut window, is_done);
}
