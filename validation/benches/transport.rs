//! The cost of congestion control, relative to links without it and to the packet-level reference.
//!
//! `cargo bench -p validation --bench transport`

use anyhow::Result;
use sim_core::{Changes, Library, Model, Scenario};
use std::path::Path;
use std::time::Instant;
use validation::reference::{Case, Links, reference_ms, simulate};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[allow(clippy::disallowed_methods, reason = "a benchmark measures host time")]
fn seconds<T>(work: impl FnOnce() -> Result<T>) -> Result<f64> {
    let started = Instant::now();
    work()?;
    Ok(started.elapsed().as_secs_f64())
}

/// The shortest of three interleaved runs of each model, s.
fn shortest<const N: usize>(models: &[Model; N]) -> Result<[f64; N]> {
    let mut least = [f64::INFINITY; N];
    for _ in 0..3 {
        for (least, model) in least.iter_mut().zip(models) {
            *least = least.min(seconds(|| simulate(model))?);
        }
    }
    Ok(least)
}

fn main() -> Result<()> {
    println!(
        "| `ideal-ethereum`, 1,000 nodes | no transport | congestion control alone | with clients and validation |\n|---|---|---|---|"
    );
    let workloads = [
        ("its own workload", "run: (blocks: 10, warm_up: 2)"),
        (
            "blocks of 500 kB",
            r#"run: (blocks: 6, warm_up: 1), chain: (gas_limit: "20 Mgas"), workload: Fill(Calldata)"#,
        ),
        (
            "broadcasts of 2 MB",
            r#"run: (blocks: 6, warm_up: 0), consensus: Broadcast(payload: "2 MB", interval: "2 min"), workload: Empty"#,
        ),
    ];
    let blobs = r#"run: (blocks: 2, warm_up: 0), chain: (blobs: (target: 14, max: 21, update_fraction: 11684671, others: 21, subnets: 128))"#;
    for (name, sections) in workloads.into_iter().chain([("21 blobs in 128 columns", blobs)]) {
        let text = format!(r#"(version: 2, base: "ideal-ethereum", {sections})"#);
        let model_with = |set: &[&str]| {
            let set = set.iter().map(|change| format!("network.connections.{change}")).collect();
            let changes = Changes { set, ..Changes::default() };
            Scenario::parse(&text, Path::new("bench.ron"), &Library::default(), &changes)
                .map(|scenario| scenario.base)
        };
        let models = [model_with(&["transport=None"])?, model_with(&["clients=None"])?, model_with(&[])?];
        let [plain, alone, all] = shortest(&models)?;
        println!("| {name} | {plain:.2} s | {:.2}x | {:.2}x |", alone / plain, all / plain);
    }
    println!("\n| flood of 2 MB, 30 nodes | reference | Lightcone | speed-up |\n|---|---|---|---|");
    for (links, loss) in [(Links::Fast, 0.0), (Links::Mixed, 0.001)] {
        let case = Case::flood(links, 2_000, loss, 1);
        let flood = case.model(&[])?;
        let (network, load) = case.packets(&simulate(&flood)?)?;
        let (reference, [model]) = (seconds(|| reference_ms(&network, &load, 1))?, shortest(&[flood])?);
        println!(
            "| {links:?} links, {} % loss | {reference:.1} s | {:.1} ms | {:.0}x |",
            loss * 100.0,
            model * 1e3,
            reference / model
        );
    }
    Ok(())
}
