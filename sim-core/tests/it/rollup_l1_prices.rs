//! Batches are priced by their L1's own base fees and gas rules.

use crate::common::uniform;
use crate::fleet_support;
use sim_core::{Changes, Scenario};
use sim_scenario::WarningKind;
use std::path::Path;
use tempfile::TempDir;

fn write_block(folder: &Path, name: &str, base_fee_wei: u64) {
    let [from, to] = ["c1", "d2"].map(|byte| format!("0x{}", byte.repeat(20)));
    let block = serde_json::json!({
        "schema": "evm-block/1", "chain_id": 1, "source": "made up", "spec": "OSAKA",
        "env": { "number": 1, "timestamp": 1, "coinbase": to, "gas_limit": 30_000_000, "base_fee_per_gas": base_fee_wei,
            "difficulty": 0, "prev_randao": format!("0x{}", "0".repeat(64)), "excess_blob_gas": 0 },
        "transactions": [{ "type": 0, "from": from, "to": to, "nonce": 0, "gas_limit": 21_000, "value": 0, "input": "0x",
            "chain_id": 1, "gas_price": base_fee_wei }],
        "pre_state": { &from: { "balance": "0xffffffffffffffff" } }, "codes": {}, "expected": {},
    });
    std::fs::write(folder.join(name), block.to_string()).expect("a file");
}

/// A scenario beside two recorded blocks with base fees of 3 and 4 gwei, which last as long as the folder.
fn beside_blocks(text: &str, set: &[&str]) -> (Scenario, TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    write_block(folder.path(), "a.json", 3_000_000_000);
    write_block(folder.path(), "b.json", 4_000_000_000);
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let file = folder.path().join("mine.ron");
    std::fs::write(&file, text).expect("a file");
    (Scenario::load_with(&file, &changes).unwrap_or_else(|error| panic!("{error}")), folder)
}

/// The slot and the cost of every posted batch.
fn batches(workload: &str, set: &[&str]) -> Vec<(u32, u128)> {
    // By default, the first blob price follows from `chain.base_fee`.
    let text = format!(
        r#"(version: 1, seed: 29, run: (blocks: 6, warm_up: 0), nodes: (count: 12), network: (topology: FullMesh),
            chain: (slot: "12 s", gas_limit: "1 Mgas", blobs: (excess: 0)), workload: {workload},
            rollups: [Fleet(preset: "op-like", followers: 0, proof: Off, batch: (max_delay: "4 s"),
                demand: (rate: "2 tx/s", accounts: 100, mix: {{ "transfer": 1 }}))])"#
    );
    let (scenario, _folder) = beside_blocks(&text, set);
    let record = fleet_support::run(scenario.base);
    let posted = record.rollups.batches.iter().filter_map(|batch| Some((batch.slot?, batch.cost_wei)));
    posted.collect()
}

#[test]
fn neither_the_fee_market_nor_the_stated_base_fee_changes_what_batches_cost() {
    for workload in [r#"Blocks(["a.json", "b.json"])"#, r#"Fused("a.json")"#] {
        let plain = batches(workload, &[]);
        assert!(plain.len() >= 6, "{workload}: {plain:?}");
        for change in ["chain.fee_market=Eip1559(denominator: 1)", "chain.base_fee=1 wei"] {
            assert_eq!(batches(workload, &[change]), plain, "{workload} with {change}");
        }
    }
}

#[test]
fn an_economy_beside_recorded_blocks_expects_their_mean_base_fee() {
    let text = r#"(version: 1, run: (blocks: 2, warm_up: 0), nodes: (count: 6), network: (topology: FullMesh),
        chain: (slot: "12 s", blobs: (excess: 0), base_fee: "1 gwei", gas_limit: "30 Mgas"), workload: Blocks(["a.json", "b.json"]),
        economy: (demand: (rate: "2 tx/s", accounts: 100), equilibrium: Solve()),
        rollups: [Fleet(followers: 0, proof: Off, batch: (max_delay: "10 s"))])"#;
    let (scenario, _folder) = beside_blocks(text, &[]);
    // Both keys still reach the rollups.
    for key in ["chain.base_fee", "chain.gas_limit"] {
        let kinds: Vec<_> = scenario
            .warnings
            .iter()
            .filter(|warning| warning.path == key)
            .map(|warning| warning.kind)
            .collect();
        assert_eq!(kinds, [WarningKind::Other], "{key}");
    }
    let metrics = sim_core::summarise(&fleet_support::run(scenario.base)).metrics.metrics;
    // EIP-7918: a sixteenth of 3.5 gwei, up to one step of the price.
    let fee_gwei = metrics["equilibrium_blob_fee_gwei"].expect("an equilibrium");
    assert!((fee_gwei / (3.5 / 16.0) - 1.0).abs() < 0.001, "{fee_gwei}");
}

#[test]
fn a_batch_or_proof_that_fits_no_block_draws_a_warning() {
    let warned = |gas_limit: &str| -> Vec<String> {
        let text = format!(
            r#"(version: 1, chain: (gas_limit: "{gas_limit}", fork: Amsterdam), workload: Empty,
                rollups: [Fleet(proof: On(latency: "1 s", gas: "1 Mgas"), batch: (data: Calldata("120 kB")))])"#
        );
        let warnings = beside_blocks(&text, &[]).0.warnings.into_iter();
        warnings
            .filter(|warning| warning.message.contains("is never included"))
            .map(|warning| warning.path)
            .collect()
    };
    // A full batch takes 15,000 + 64 * 120,000 = 7,695,000 gas.
    assert_eq!(warned("15390 kgas"), [""; 0]);
    assert_eq!(warned("15389 kgas"), ["rollups.0.batch.data"]);
    assert_eq!(warned("1999 kgas"), ["rollups.0.batch.data", "rollups.0.proof"]);
}

#[test]
fn batches_take_the_gas_of_their_l1s_fork() {
    const GWEI: u128 = 1_000_000_000;
    // The gas of each batch and its bytes, at a fixed 1 gwei per gas. Tips and blobs cost less than 1 gwei.
    let posted = |fork: &str, data: &str| -> Vec<(u64, u64)> {
        let text = format!(
            r#"(version: 1, run: (blocks: 4, warm_up: 0), nodes: (count: 12), network: (topology: FullMesh),
                chain: (slot: "12 s", gas_limit: "2 Mgas", base_fee: "1 gwei", fork: {fork}, blobs: (excess: 0)),
                workload: Fill(Transfers),
                rollups: [Fleet(preset: "op-like", followers: 0, proof: Off, batch: (max_delay: "4 s", data: {data}, tip: "1 wei"),
                    demand: (rate: "2 tx/s", accounts: 100, mix: {{ "transfer": 1 }}))])"#
        );
        let scenario = uniform::parse(&text, &[]).unwrap_or_else(|error| panic!("{error}"));
        let batches = fleet_support::run(scenario.base).rollups.batches;
        let posted = batches.iter().filter(|batch| batch.slot.is_some());
        let posted: Vec<_> =
            posted.map(|batch| ((batch.cost_wei / GWEI) as u64, batch.compressed_bytes)).collect();
        assert!(posted.len() >= 4, "{posted:?}");
        posted
    };
    // EIP-2780: 12,000 gas, and 3,000 for the cold recipient. EIP-7976: 64 gas for any byte.
    for (gas, bytes) in posted("Amsterdam", r#"Calldata("120 kB")"#) {
        assert_eq!(gas, 15_000 + 64 * bytes);
    }
    for (fork, plain_gas) in [("Osaka", 21_000), ("Amsterdam", 15_000)] {
        assert!(posted(fork, "Blobs").iter().all(|(gas, _)| *gas == plain_gas), "{fork}");
    }
}
