//! The GUI's memory over an hour of simulated time, which runs at full speed and is drawn all the while.
//!
//!     cargo bench -p gui --profile dist --bench soak -- --minutes 3
//!
//! Prints the resident memory and its peak over simulated time, and finally the peak relative to that after 10 % of the
//! time. Linux only. Without `--minutes` it runs for some seconds only. With `--fixed-state`, users only send transfers among few
//! accounts, so that the EVM's state does not grow.

use eframe::egui::{Context, Pos2, RawInput, Rect, vec2};
use gui::app::App;
use std::time::{Duration, Instant};

/// 1,800 slots of 2 s.
const HOUR: &str = "(version: 2, base: \"ideal-ethereum\", run: (blocks: 1800, warm_up: 1), nodes: (count: 200), \
    chain: (slot: \"2 s\", attest_by: \"1 s\", gas_limit: \"20 Mgas\"), workload: Users(rate: \"20 tx/s\"))";

fn status_mib(field: &str) -> Option<u64> {
    let text = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = text.lines().find_map(|l| l.strip_prefix(field))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib / 1024)
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let given = arguments.iter().position(|a| a == "--minutes").and_then(|at| arguments.get(at + 1));
    let limit = given.and_then(|m| m.parse().ok()).map_or(Duration::from_secs(5), |minutes: f64| {
        Duration::from_secs_f64(minutes.clamp(0.0, 600.0) * 60.0)
    });
    let path = std::env::temp_dir().join("lightcone-soak.ron");
    let is_fixed = arguments.iter().any(|a| a == "--fixed-state");
    let users = if is_fixed { r#"Users(accounts: 5000, mix: { "transfer": 1 }, "# } else { "Users(" };
    std::fs::write(&path, HOUR.replace("Users(", users)).expect("a temporary file");
    let context = Context::default();
    let mut app = App::in_context(&context);
    app.open(&path);
    app.set_speed(f64::INFINITY);
    let (started, mut said, mut frames) = (Instant::now(), None::<u64>, 0_u64);
    let mut early_peak_mib = None;
    println!("simulated  resident      peak  checkpoints  frames");
    loop {
        let screen_rect = Some(Rect::from_min_size(Pos2::ZERO, vec2(1600.0, 1000.0)));
        let time = Some(started.elapsed().as_secs_f64());
        let mut output =
            context.run_ui(RawInput { screen_rect, time, ..RawInput::default() }, |ui| app.show(ui));
        drop(context.tessellate(std::mem::take(&mut output.shapes), output.pixels_per_point));
        output.drop_without_applying_deltas();
        frames += 1;
        let (now_ns, end_ns) = app.times_ns();
        let minute = now_ns / 60_000_000_000;
        let over = started.elapsed() > limit || (end_ns > 0 && now_ns >= end_ns);
        if said.is_none_or(|last| minute >= last + 6) || over {
            said = Some(minute);
            let [resident, peak] = ["VmRSS:", "VmHWM:"].map(|field| status_mib(field).expect("Linux"));
            let checkpoints = app.checkpoint_bytes() >> 20;
            println!("{minute:>5} min  {resident:>4} MiB  {peak:>4} MiB  {checkpoints:>7} MiB  {frames}");
            if minute >= 6 {
                let early_mib = *early_peak_mib.get_or_insert(peak);
                if minute >= 60 && over {
                    println!(
                        "peak memory relative to a tenth of the time: {:.2}",
                        peak as f64 / early_mib as f64
                    );
                }
            }
        }
        if over {
            return;
        }
        std::thread::sleep(Duration::from_millis(12));
    }
}
