//! Recorded blocks: gas, logs and receipts must be those of the chain, whatever the engine.

use crate::data;

use parallel_evm::{BlockAccessList, BlockOutput, Executor, PreState, access_list, evm_block};
use std::{collections::BTreeMap, num::NonZeroUsize, path::Path};

/// Synthetic blocks, with the gas that other executions of them used.
const SYNTHETIC: [(&str, u64); 4] = [
    ("synth_erc20_indep", 53_875_960),
    ("synth_erc20_clusters", 68_714_084),
    ("synth_univ3_indep", 59_494_100),
    ("synth_univ3_onepool", 55_811_003),
];

#[test]
fn every_block_yields_what_the_chain_recorded_from_every_engine() {
    let mut files = evm_block::list(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/blocks")).unwrap();
    assert!(!files.is_empty());
    let mainnet = data::part("blocks").into_iter().flat_map(|folder| evm_block::list(folder).unwrap());
    files.extend(mainnet.step_by(crate::sample(8, 1)));
    let mut forks: BTreeMap<String, usize> = BTreeMap::new();
    let (mut transactions, mut roots) = (0, 0);
    for path in &files {
        let loaded = evm_block::read(path).unwrap();
        let serial = Executor::serial().execute(&loaded.block, &loaded.pre_state).unwrap();
        evm_block::verify(&loaded, &serial).unwrap_or_else(|error| panic!("{}: {error}", loaded.name));
        // Only known header fields were compared, so check that none is missing.
        if let Some((_, gas)) = SYNTHETIC.iter().find(|(name, _)| *name == loaded.name) {
            assert_eq!(serial.gas_used, *gas, "{}", loaded.name);
        } else {
            assert!(loaded.expected.gas_used.is_some(), "{} states no gas", loaded.name);
        }
        if loaded.header.is_some() {
            assert!(loaded.expected.logs_bloom.is_some(), "{} states no bloom filter", loaded.name);
            let known = loaded.expected.receipts_root.is_some();
            assert_eq!(known, serial.receipts_root().is_some(), "{}: receipts root", loaded.name);
            roots += usize::from(known);
        }
        *forks.entry(format!("{:?}", loaded.block.spec)).or_default() += 1;
        transactions += loaded.block.transactions.len();
        reports_are_sound(&loaded.name, &serial);
        let silent =
            Executor::serial().with_reports(false).execute(&loaded.block, &loaded.pre_state).unwrap();
        assert!(silent.transactions.is_empty());
        assert_eq!((&silent.receipts, &silent.state), (&serial.receipts, &serial.state), "{}", loaded.name);
        for threads in [1, 2, 4, 8] {
            let executor =
                Executor::parallel(NonZeroUsize::new(threads).unwrap()).with_small_blocks_serial(false);
            let parallel = executor.execute(&loaded.block, &loaded.pre_state).unwrap();
            assert!(parallel.same_results(&serial), "{} on {threads} threads", loaded.name);
            assert_eq!(parallel.state.digest(), serial.state.digest());
            let silent = executor.with_reports(false).execute(&loaded.block, &loaded.pre_state).unwrap();
            assert_eq!(
                (&silent.receipts, &silent.state),
                (&serial.receipts, &serial.state),
                "{}",
                loaded.name
            );
        }
        let list = access_list(&loaded.block, &loaded.pre_state).unwrap();
        let list = BlockAccessList::decode(&list).unwrap();
        for reports in [true, false] {
            let executor = Executor::parallel(NonZeroUsize::new(2).unwrap()).with_reports(reports);
            let listed = executor.execute_listed(&loaded.block, &loaded.pre_state, &list);
            let listed = listed.unwrap_or_else(|error| panic!("{}: {error}", loaded.name));
            assert_eq!(
                (&listed.receipts, &listed.state),
                (&serial.receipts, &serial.state),
                "{}",
                loaded.name
            );
            assert!(!reports || listed.transactions == serial.transactions, "{}", loaded.name);
        }
        let mut after = loaded.pre_state.clone();
        after.apply(&serial.state);
        for (address, change) in &serial.state.accounts {
            for (slot, value) in &change.storage {
                assert_eq!(after.storage(*address, *slot).unwrap(), *value);
            }
        }
    }
    data::say(&format!(
        "blocks: {} verified, {roots} with their receipts root, {transactions} transactions, serially and on 1, 2, 4, 8 \
         threads {forks:?}",
        files.len(),
    ));
}

fn reports_are_sound(name: &str, output: &BlockOutput) {
    assert_eq!(output.transactions.len(), output.receipts.len());
    for (index, report) in output.transactions.iter().enumerate() {
        assert!(report.reads.is_sorted_by(|a, b| a.location < b.location), "{name}, transaction {index}");
        assert!(report.writes.is_sorted_by(|a, b| a < b), "{name}, transaction {index}");
        for access in &report.reads {
            assert!(access.prefix.is_within(&report.work), "{name}, transaction {index}: {access:?}");
        }
        assert_eq!(report.gas_used, output.receipts[index].gas_used);
    }
}
