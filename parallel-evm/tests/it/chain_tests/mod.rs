//! Ethereum's blockchain tests (BlockchainTest format, Cancun and Prague): blocks of several transactions, one after the
//! other. Every engine has to leave the state root that the block's header names, with its access list as without.

use crate::data;
use crate::state_tests::case;
use crate::state_tests::root;

use alloy_primitives::Bloom;
use case::{Rejected, access_list, address, authorizations, bytes, narrow, number, spec, word};
use parallel_evm::{
    AccountInfo, Address, Block, BlockAccessList, BlockEnv, BlockOutput, Bytecode, ExecuteError, Executor,
    MemoryState, SpecId, TxEnv, TxKind, U256,
};
use revm::{context_interface::block::BlobExcessGasAndPrice, primitives::keccak256};
use root::PlainAccount;
use serde_json::Value;
use std::{collections::BTreeMap, fs, num::NonZeroUsize, path::Path};

/// Where each block stores the root of the beacon block before (EIP-4788).
const BEACON_ROOTS: &str = "0x000f3df6d732807ef1319fb7b8bb8522d0beac02";
/// And the hash of the block before (EIP-2935): today, and in the development network that some tests are from.
const HISTORY: [&str; 2] =
    ["0x0000f90827f1c53a10cb7a02335b175320002935", "0x0f792be4b0c0cb4dae440ef133e90c0ecd48cccc"];
const SLOTS: u64 = 8191;

/// Tests that read the code of delegated accounts by the obsolete rules of that development network.
const OUTDATED: &str = "test_ext_code_on_";

/// A state, and its accounts as plain data for computing the root.
#[derive(Clone, Default)]
struct World {
    state: MemoryState,
    accounts: BTreeMap<Address, PlainAccount>,
}

impl World {
    fn new(accounts: &Value) -> Result<Self, Rejected> {
        let mut world = Self::default();
        for (key, account) in accounts.as_object().ok_or(Rejected)? {
            let key = key.parse().map_err(|_| Rejected)?;
            let code = bytes(&account["code"])?;
            let code = Bytecode::new_raw_checked(code.clone()).unwrap_or_else(|_| Bytecode::new_legacy(code));
            let (balance, nonce) = (number(&account["balance"])?, narrow(&account["nonce"])?);
            let code_hash = code.hash_slow();
            let info = AccountInfo { balance, nonce, code_hash, code: Some(code), ..AccountInfo::default() };
            world.state.insert_account(key, info);
            let mut storage = BTreeMap::new();
            for (slot, value) in account["storage"].as_object().ok_or(Rejected)? {
                let (slot, value) = (number(&Value::String(slot.clone()))?, number(value)?);
                world.state.insert_storage(key, slot, value);
                storage.insert(slot, value);
            }
            world.accounts.insert(key, PlainAccount { balance, nonce, code_hash, storage });
        }
        Ok(world)
    }

    /// Writes a slot of a contract, if there is one.
    fn store(&mut self, contract: Address, slot: U256, value: U256) {
        if let Some(account) = self.accounts.get_mut(&contract).filter(|it| it.code_hash != keccak256([])) {
            account.storage.insert(slot, value);
            self.state.insert_storage(contract, slot, value);
        }
    }

    /// Applies the protocol's writes before the first transaction.
    fn begin(&mut self, header: &Value, spec: SpecId) -> Result<(), Rejected> {
        let (time, height): (u64, u64) = (narrow(&header["timestamp"])?, narrow(&header["number"])?);
        let beacon = BEACON_ROOTS.parse().expect("an address");
        self.store(beacon, U256::from(time % SLOTS), U256::from(time));
        self.store(beacon, U256::from(time % SLOTS + SLOTS), number(&header["parentBeaconBlockRoot"])?);
        if spec.is_enabled_in(SpecId::PRAGUE) {
            for history in HISTORY {
                let (history, slot) = (history.parse().expect("an address"), (height - 1) % SLOTS);
                self.store(history, U256::from(slot), number(&header["parentHash"])?);
            }
        }
        Ok(())
    }

    /// Pays the withdrawals after the last transaction.
    fn withdraw(&mut self, withdrawals: &Value) -> Result<(), Rejected> {
        for withdrawal in withdrawals.as_array().into_iter().flatten() {
            let (to, wei) = (
                address(&withdrawal["address"])?,
                number(&withdrawal["amount"])? * U256::from(1_000_000_000),
            );
            if wei.is_zero() {
                continue;
            }
            let (nonce, balance) = (0, U256::ZERO);
            let new = PlainAccount { balance, nonce, code_hash: keccak256([]), storage: BTreeMap::new() };
            let account = self.accounts.entry(to).or_insert(new);
            account.balance += wei;
            self.state.insert_balance(to, account.balance);
        }
        Ok(())
    }
}

fn transaction(tx: &Value) -> Result<TxEnv, Rejected> {
    let given = |key: &str| tx.get(key).filter(|value| !value.is_null());
    let kind = match tx["to"].as_str() {
        None | Some("") => TxKind::Create,
        Some(_) => TxKind::Call(address(&tx["to"])?),
    };
    Ok(TxEnv {
        tx_type: given("type").map_or(Ok(0), narrow)?,
        caller: address(&tx["sender"])?,
        gas_limit: narrow(&tx["gasLimit"])?,
        gas_price: given("maxFeePerGas").or(given("gasPrice")).ok_or(Rejected).and_then(narrow)?,
        kind,
        value: number(&tx["value"])?,
        data: bytes(&tx["data"])?,
        nonce: narrow(&tx["nonce"])?,
        chain_id: given("chainId").map(narrow).transpose()?,
        access_list: given("accessList").map(access_list).transpose()?.unwrap_or_default(),
        gas_priority_fee: given("maxPriorityFeePerGas").map(narrow).transpose()?,
        authorization_list: authorizations(tx)?,
        ..TxEnv::default()
    })
}

fn block(body: &Value, spec: SpecId, config: &Value) -> Result<Block, Rejected> {
    let header = &body["blockHeader"];
    let fork = if spec == SpecId::CANCUN { "Cancun" } else { "Prague" };
    let fraction = narrow(&config["blobSchedule"][fork]["baseFeeUpdateFraction"]).unwrap_or(3_338_477);
    let env = BlockEnv {
        number: number(&header["number"])?,
        beneficiary: address(&header["coinbase"])?,
        timestamp: number(&header["timestamp"])?,
        gas_limit: narrow(&header["gasLimit"])?,
        basefee: narrow(&header["baseFeePerGas"])?,
        difficulty: U256::ZERO,
        prevrandao: Some(word(&header["mixHash"])?),
        blob_excess_gas_and_price: Some(BlobExcessGasAndPrice::new(
            narrow(&header["excessBlobGas"])?,
            fraction,
        )),
        slot_num: 0,
    };
    let transactions = body["transactions"].as_array().ok_or(Rejected)?.iter().map(transaction);
    Ok(Block { spec, chain_id: 1, env, transactions: transactions.collect::<Result<_, _>>()? })
}

/// The serial output, if all engines agree.
fn everywhere(block: &Block, state: &MemoryState) -> Result<Result<BlockOutput, ExecuteError>, String> {
    let serial = Executor::serial().execute(block, state);
    let same = |name: &str, other: Result<BlockOutput, ExecuteError>| match (&serial, other) {
        (Ok(serial), Ok(other)) if serial.receipts == other.receipts && serial.state == other.state => Ok(()),
        (Err(serial), Err(other)) if *serial == other => Ok(()),
        (serial, other) => Err(format!("{name}: {other:?}, serially {serial:?}")),
    };
    same("without reports", Executor::serial().with_reports(false).execute(block, state))?;
    for threads in [1, 2, 4, 8] {
        let executor =
            Executor::parallel(NonZeroUsize::new(threads).unwrap()).with_small_blocks_serial(false);
        same(&format!("{threads} threads"), executor.execute(block, state))?;
    }
    if let Ok(list) = parallel_evm::access_list(block, state) {
        let list = BlockAccessList::decode(&list).map_err(|fault| fault.to_string())?;
        let executor = Executor::parallel(NonZeroUsize::new(2).unwrap()).with_small_blocks_serial(false);
        same("with its access list", executor.execute_listed(block, state, &list))?;
    }
    Ok(serial)
}

/// Runs a test. Returns how many blocks it has, and how many transactions.
fn run(test: &Value) -> Result<[usize; 2], String> {
    let broken = |_: Rejected| "the test is not well-formed".to_owned();
    let spec = test["network"].as_str().and_then(spec).ok_or("an unknown fork")?;
    let hash = |header: &Value| word(&header["hash"]).map_err(broken);
    let mut first = World::new(&test["pre"]).map_err(broken)?;
    first.state.insert_block_hash(0, hash(&test["genesisBlockHeader"])?);
    let mut worlds = BTreeMap::from([(hash(&test["genesisBlockHeader"])?, first)]);
    let mut done = [0, 0];
    for body in test["blocks"].as_array().ok_or("no blocks")? {
        let must_fail = body.get("expectException").is_some();
        let body = body.get("rlp_decoded").unwrap_or(body);
        let header = &body["blockHeader"];
        let parent = worlds.get(&word(&header["parentHash"]).map_err(broken)?).ok_or("no parent")?;
        let mut world = parent.clone();
        let block = block(body, spec, &test["config"]).map_err(broken)?;
        world.begin(header, spec).map_err(broken)?;
        let output = everywhere(&block, &world.state)?;
        if must_fail {
            output.err().ok_or("an invalid block was executed")?;
            continue;
        }
        let output = output.map_err(|error| error.to_string())?;
        done = [done[0] + 1, done[1] + block.transactions.len()];
        let gas: u64 = narrow(&header["gasUsed"]).map_err(broken)?;
        let bloom = Bloom::from_slice(&bytes(&header["bloom"]).map_err(broken)?);
        if output.gas_used != gas || output.logs_bloom() != bloom {
            return Err(format!("gas {} instead of {gas}, or another bloom filter", output.gas_used));
        }
        world.state.apply(&output.state);
        world.accounts = root::applied(&world.accounts, Some(&output.state));
        world.withdraw(&body["withdrawals"]).map_err(broken)?;
        let root = root::state_root(&world.accounts, None);
        if root != word(&header["stateRoot"]).map_err(broken)? {
            return Err(format!("block {}: state root {root}", header["number"]));
        }
        world.state.insert_block_hash(narrow(&header["number"]).map_err(broken)?, hash(header)?);
        worlds.insert(hash(header)?, world);
    }
    Ok(done)
}

fn files(folder: &Path) -> Vec<std::path::PathBuf> {
    let entries = fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    let paths = entries.flat_map(|entry| {
        let path = entry.expect("a readable folder").path();
        if path.is_dir() { files(&path) } else { vec![path] }
    });
    let mut json_files: Vec<_> =
        paths.filter(|path| path.extension().is_some_and(|end| end == "json")).collect();
    json_files.sort();
    json_files
}

#[test]
fn every_block_leaves_the_state_root_of_its_header() {
    let Some(folder) = data::part("evm-blockchain-tests") else { return };
    let (mut tests, mut outdated, mut done, mut failures) = (0, 0, [0, 0], Vec::new());
    for path in files(&folder) {
        let file: Value = serde_json::from_str(&fs::read_to_string(&path).unwrap()).unwrap();
        for (name, test) in
            file.as_object().expect("tests by name").iter().filter(|(name, _)| *name != "_info")
        {
            tests += 1;
            if name.contains(OUTDATED) && test["pre"].get(HISTORY[1]).is_some() {
                outdated += 1;
                continue;
            }
            match run(test) {
                Ok([blocks, transactions]) => done = [done[0] + blocks, done[1] + transactions],
                Err(what) => failures.push(format!("{name}: {}", what.chars().take(400).collect::<String>())),
            }
        }
    }
    let [blocks, transactions] = done;
    data::say(&format!(
        "chain tests: {tests}, {outdated} of them by outdated rules and left out; {blocks} blocks with {transactions} \
         transactions on every engine"
    ));
    assert!(failures.is_empty(), "{} of {tests} failed:\n{}", failures.len(), failures.join("\n"));
    assert!(blocks > 0, "there were none");
}
