//! The presets of fast chains against their published latencies.

use super::reality::within;
use crate::check::{Check, Effort, Evidence, Expected, Finding, Row};
use crate::nets::run;
use anyhow::{Context, Result};
use sim_core::{Changes, Library, Scenario, summarise};
use sim_report::metrics;
use sim_report::metrics::Quantity;
use std::path::Path;

/// Block intervals and times to finality. No parameter was fitted to them.
pub const LATENCIES: Check = Check {
    name: "fast-chains",
    family: "reality",
    question: "Do `solana-alpenglow`, `bsc`, `aptos` and `monad` have their chains' published latencies?",
    expected: "Alpenglow finalises 150 ms after a block's last slice, without execution. BSC needs 450 ms and two delays of 120 ms for an \
               empty block, and at most 1,125 ms on its mainnet. Certificates of availability cost Aptos 180 ms. Raptr, which differs \
               from `aptos` in its votes on prefixes, takes 610 and 755 ms at 10,000 and 250,000 tx/s. Monad has a block every 302 ms, \
               final after two more",
    source: "Alpenglow's white paper (simulated; second hand); BEP-667 (calculated) and BEP-619 (nominal); AIP-106 (measured); arXiv \
             2504.18649 (measured); Monad's mainnet (measured) and documentation (nominal)",
    tolerance: "25 %, as for every median",
    understood_miss: Some(
        "Alpenglow's authors took round trips as one-way times, whereas latencies here are those between cloud regions. Certificates \
         cost `aptos` about 45 ms more if its connections restart after idle time, as with `Tcp`",
    ),
    run: latencies,
};

fn metric(preset: &str, blocks: u32, set: &[&str], name: &str) -> Result<f64> {
    let text = format!(r#"(version: 2, base: "{preset}", run: (blocks: {blocks}))"#);
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let model = Scenario::parse(&text, Path::new("chain.ron"), &Library::default(), &changes)?.base;
    let summary = summarise(&run(model)?);
    metrics::find(name)
        .and_then(|metric| metric.read(&summary).number())
        .with_context(|| format!("{preset}: {name}"))
}

fn latencies(effort: Effort) -> Result<Finding> {
    let (blocks, empty) = (effort.pick(16, 192), "workload=Empty");
    let opaque = |rate: &str, more: &str| {
        let workload = format!(r#"workload=Opaque(rate: "{rate}", size: "300 B", bundle: "150 ms")"#);
        let set = [&workload, "chain.size_limit=None", "chain.transaction_limit=None", more];
        metric("aptos", blocks, &set, "user_final_p50_ms")
    };
    let finality = |preset: &str, set: &[&str]| metric(preset, blocks, set, "final_p50_ms");
    let uniform =
        [empty, r#"network.latency="uniform-100ms""#, "network.latency_scale=1.2", r#"nodes.regions="even""#];
    let (calculated, measured) = (Evidence::CrossCheck, Evidence::Typical(Quantity::Finality));
    let mut rows = vec![
        (
            "solana-alpenglow: finality of an empty block",
            // The last slice leaves at the end of the slot.
            finality("solana-alpenglow", &[empty])? - 200.0,
            within(150.0, 0.25),
            calculated,
        ),
        ("bsc: finality at a delay of 120 ms", finality("bsc", &uniform)?, within(690.0, 0.25), calculated),
        ("bsc: finality", finality("bsc", &[])?, Expected::Within { low: 450.0, high: 1_125.0 }, calculated),
        (
            "monad: block interval",
            metric("monad", blocks, &[empty], "block_interval_ms")?,
            within(302.0, 0.25),
            Evidence::Other,
        ),
        ("monad: finality", finality("monad", &[empty])?, within(600.0, 0.25), calculated),
    ];
    if effort.pick(false, true) {
        let (spread, certified) = (r#"nodes.regions="even""#, opaque("10 ktx/s", "chain.batches=Certified")?);
        rows.extend([
            (
                "aptos: cost of certified batches",
                certified - opaque("10 ktx/s", "chain.batches=Optimistic")?,
                within(180.0, 0.25),
                Evidence::Other,
            ),
            ("aptos against Raptr: 10,000 tx/s", opaque("10 ktx/s", spread)?, within(610.0, 0.25), measured),
            (
                "aptos against Raptr: 250,000 tx/s",
                opaque("250 ktx/s", spread)?,
                within(755.0, 0.25),
                measured,
            ),
        ]);
    }
    let rows = rows.into_iter().map(|(case, ms, expected, evidence)| {
        Row::new(case, ms, expected, "ms", format!("{blocks} blocks")).counts_as(evidence)
    });
    Ok(Finding { rows: rows.collect(), ..Finding::default() })
}
