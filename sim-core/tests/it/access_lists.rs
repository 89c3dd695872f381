//! Access lists of recorded blocks, against those of mainnet (ethereum/EIPs, `bal_size_analysis_60m.md`, 1,000 blocks
//! at 60 Mgas): 72 KiB on average after snappy, and about as large as the block itself.

use parallel_evm::Executor;
use parallel_evm::evm_block;
use sim_core::{Changes, Library, Resources, Scenario, Simulation};
use sim_engine::chain::wire;
use sim_engine::execution::builder::{BlockExecutor, ExecutionCache};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[test]
fn access_lists_are_about_as_large_as_their_blocks() {
    let folder = std::env::var_os("LIGHTCONE_DATA").map(|root| PathBuf::from(root).join("blocks"));
    let Some(folder) = folder.filter(|folder| folder.is_dir()) else {
        let _ = writeln!(std::io::stderr(), "skipped: LIGHTCONE_DATA has no recorded blocks");
        return;
    };
    let executor = BlockExecutor::new(Executor::serial(), Arc::new(ExecutionCache::new(0)));
    let executor = executor.with_access_lists(true);
    let (mut lists, mut blocks, mut gas, mut count) = (0, 0, 0, 0);
    for file in evm_block::list(folder).expect("a folder of blocks") {
        let loaded = evm_block::read(&file).expect("a recorded block");
        // Older ones are nearly empty, or of attacks.
        if loaded.block.env.number < parallel_evm::U256::from(15_000_000) {
            continue;
        }
        let (executed, verdict) = executor.execute_recorded(&loaded).expect("it is executed");
        assert_eq!(verdict, Ok(()), "{}", loaded.name);
        let mut bytes = Vec::new();
        let transactions = loaded.block.transactions.iter().zip(&loaded.transaction_sizes_bytes);
        transactions.for_each(|(transaction, len)| wire::recorded(transaction, *len, &mut bytes));
        lists += executed.access_list_bytes.get().copied().expect("it was asked for");
        blocks += wire::compressed_len(&bytes);
        gas += executed.output.gas_used;
        count += 1;
    }
    let (ratio, each) = (lists as f64 / blocks as f64, lists / count);
    let line = format!("{count} blocks of {} gas: lists of {each} B, {ratio:.2} of the block", gas / count);
    let _ = writeln!(std::io::stderr(), "{line}");
    assert!((0.5..2.0).contains(&ratio), "{line}");
}

#[test]
fn who_shares_executions_with_a_run_that_has_lists_has_none() {
    let text = "(version: 1, seed: 5, run: (blocks: 5, warm_up: 0), nodes: (count: 30), chain: (slot: \"4 s\"), workload: \
                Users(rate: \"10 tx/s\", accounts: 100), compare: [(\"lists\", { \"execution.algorithm\": AccessList })])";
    let scenario = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let [plain, listed] =
        scenario.unwrap_or_else(|e| panic!("{e}")).plans().cloned().collect::<Vec<_>>().try_into().unwrap();
    let run = |model: &sim_core::Model, resources: &Resources| {
        let mut simulation = Simulation::with_resources(model.clone(), resources).expect("a sound model");
        simulation.run().expect("it runs");
        let record = simulation.finish();
        (record.digest, record.blocks.iter().map(|block| block.access_list_bytes).sum::<u64>())
    };
    let alone = run(&plain, &Resources::default());
    let shared = Resources::default();
    assert!(run(&listed, &shared).1 > 1_000);
    assert_eq!((run(&plain, &shared), alone.1), (alone, 0));
}
