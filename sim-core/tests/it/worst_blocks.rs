//! `chain.fork`, the largest valid blocks, and the search for the slowest.

use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use std::path::Path;

fn load(sections: &str) -> Scenario {
    let text =
        format!(r#"(version: 2, base: "ideal-glamsterdam", run: (blocks: 1, warm_up: 0), {sections})"#);
    Scenario::parse(&text, Path::new("test.ron"), &Library::default(), &Changes::default())
        .unwrap_or_else(|error| panic!("{error}"))
}

fn run(sections: &str) -> RunRecord {
    let mut simulation = Simulation::of(load(sections).base).unwrap();
    simulation.run().unwrap();
    simulation.finish()
}

const FAST: &str = r#"nodes: (count: 24, hardware: "datacenter", stake: Equal)"#;

#[test]
fn the_presets_full_blocks_have_amsterdams_sizes() {
    // Only 20 of the 200 Mgas are executed here. The low ends are blocks written by hand, MB. The high ends would leave no gas for
    // transactions and loops: 64 gas per byte of data, and 2,100 gas per key of 33 bytes, with 1 % for signatures and accounts.
    let (data, keys) = (200.0 / 64.0, 200.0 / 2_100.0 * 33.0);
    for (kind, low, high) in [
        ("Calldata", 3.115, data),
        ("Storage", 2.99, keys),
        ("CalldataWith(Storage)", 5.40, data + keys * 48.0 / 64.0),
    ] {
        let record = run(&format!(r#"{FAST}, chain: (gas_limit: "20 Mgas"), workload: Fill({kind})"#));
        let size_mb = record.blocks[0].size_bytes as f64 / 1e5;
        assert!((low..high * 1.01).contains(&size_mb), "{kind}: {size_mb} MB");
    }
    let transfers = |fork| {
        run(&format!(r#"{FAST}, chain: (gas_limit: "2 Mgas", fork: {fork}), workload: Fill(Transfers)"#))
    };
    assert_eq!(
        [transfers("Osaka").blocks[0].transactions, transfers("Amsterdam").blocks[0].transactions],
        [95, 166]
    );
}

#[test]
fn under_amsterdam_a_blocks_gas_is_the_larger_of_execution_and_state_gas() {
    let users = r#"Users(rate: "20 tx/s", accounts: 500, instances: 1, mix: { "mint": 1 })"#;
    let record = run(&format!(r#"{FAST}, chain: (gas_limit: "5 Mgas"), workload: {users}"#));
    let (block, slot_gas) = (&record.blocks[0], 97_920);
    assert_eq!(block.gas_used % slot_gas, 0, "new slots fill the block");
    // A mint's gas limit covers three new slots and its execution.
    assert!(block.gas_used <= 5_000_000 && block.gas_used > 5_000_000 - 5 * slot_gas, "{}", block.gas_used);
    let paid: u64 =
        record.transactions.iter().filter(|tx| tx.block == Some(0)).map(|tx| tx.paid.unwrap().gas_used).sum();
    assert!(paid > block.gas_used + u64::from(block.transactions) * 15_000, "senders pay for both: {paid}");
}

#[test]
fn the_search_picks_size_on_slow_links_and_execution_on_slow_machines() {
    let chosen = |change: &str| {
        let record =
            run(&format!(r#"{FAST}, chain: (gas_limit: "600 kgas"), workload: Fill(Worst), {change}"#));
        record
            .warnings
            .into_iter()
            .find(|warning| warning.message.contains("`Fill(Worst)` chose"))
            .expect("it is named")
    };
    let on_slow_links = chosen(r#"network: (bandwidth: 0.01), execution: (speed: 100)"#);
    assert!(on_slow_links.message.contains("chose `Fill(CalldataWith(Storage))`"), "{on_slow_links}");
    // A pairing takes 16.2 ns per gas, a recovery 13.3 ns and a hash 5.6 ns.
    let on_slow_machines = chosen(r#"execution: (profile: "trie-2026", speed: 0.01)"#);
    assert!(on_slow_machines.message.contains("chose `Fill(Precompile("), "{on_slow_machines}");
}

#[test]
fn a_fork_that_no_block_follows_is_warned_about() {
    let warnings =
        load(&format!("{FAST}, chain: (fork: Osaka), workload: Fill(CalldataAt(gas: 64))")).warnings;
    assert!(warnings.iter().any(|warning| warning.path == "chain.fork"), "{warnings:?}");
}
