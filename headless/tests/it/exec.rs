//! `exec`: Amsterdam's block gas, access lists and Stylus programs.

use alloy_primitives::{Address, B256, Bytes, address, keccak256};
use parallel_evm::contracts::programs;
use serde_json::{Value, json};

const SENDER: Address = Address::repeat_byte(0xa0);
const CALLEE: Address = Address::repeat_byte(0xc0);
const BEACON_ROOTS: Address = address!("0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02");

/// A block with one call of a contract.
fn block(spec: &str, callee: Address, code: &str) -> Value {
    json!({
        "schema": "evm-block/1", "chain_id": 1, "source": "made by hand", "spec": spec,
        "env": { "number": 1, "timestamp": 1, "coinbase": SENDER, "gas_limit": 60_000_000, "base_fee_per_gas": 0,
            "difficulty": 0, "prev_randao": B256::ZERO, "excess_blob_gas": 0, "slot_number": 1 },
        "transactions": [{ "type": 0, "from": SENDER, "to": callee, "nonce": 0, "gas_limit": 1_000_000, "value": 0,
            "input": "0x", "chain_id": 1, "gas_price": 0 }],
        "pre_state": {
            SENDER.to_string(): { "balance": 1 },
            callee.to_string(): { "nonce": 1, "code": code, "storage": { "0x0": 1 } },
        },
        "codes": {}, "expected": {},
    })
}

struct Run {
    code: Option<i32>,
    out: String,
    err: String,
}

impl Run {
    fn row(&self) -> Vec<&str> {
        self.out.lines().nth(1).unwrap().split_whitespace().collect()
    }

    fn gas(&self) -> u64 {
        self.row()[2].parse().unwrap()
    }

    fn list_source(&self) -> &str {
        self.row()[10]
    }

    fn result(&self) -> String {
        self.row()[13..].join(" ")
    }

    fn last_line(&self) -> &str {
        self.out.lines().last().unwrap()
    }
}

fn exec(block: &Value, flags: &[&str]) -> Run {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("one.json");
    std::fs::write(&path, block.to_string()).unwrap();
    let mut command = crate::command();
    let output = command.arg("exec").args(flags).arg(path).args(["--threads", "2"]).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    Run { code: output.status.code(), out: text(output.stdout), err: text(output.stderr) }
}

#[test]
fn the_gas_column_has_the_headers_value() {
    // Clears a slot: the sender pays for 21,684 gas.
    let run = exec(&block("AMSTERDAM", CALLEE, "0x5f5f55"), &[]);
    assert_eq!((run.code, run.gas(), run.list_source(), &*run.err), (Some(0), 27_104, "built", ""));
    assert!(run.last_line().starts_with("1 blocks, 0 verified"), "{}", run.out);
}

#[test]
fn a_printed_list_can_be_put_into_the_file() {
    let mut block = block("AMSTERDAM", CALLEE, "0x5f5f55");
    let rlp = exec(&block, &["--access-list=rlp"]);
    let hash = keccak256(rlp.last_line().parse::<Bytes>().unwrap());
    assert!(rlp.out.contains("access list of one (built") && rlp.out.contains(&format!("hash {hash}")));
    let objects: Value = serde_json::from_str(exec(&block, &["--access-list"]).last_line()).unwrap();
    assert_eq!(objects[1]["storageChanges"][0]["changes"], json!([{ "index": "0x1", "value": B256::ZERO }]));
    for list in [json!(rlp.last_line()), objects] {
        block["block_access_list"] = list;
        let run = exec(&block, &["--access-list=rlp"]);
        assert_eq!((run.code, run.list_source(), run.last_line()), (Some(0), "file", rlp.last_line()));
    }
    block["block_access_list"][1]["storageChanges"][0]["changes"][0]["value"] = json!(9);
    let run = exec(&block, &[]);
    assert_eq!(run.code, Some(1));
    assert!(run.result().starts_with("access list, transaction 0: slot 0x0 of"), "{}", run.out);
}

#[test]
fn every_engine_sees_the_writes_of_system_calls() {
    // Halts unless slot 0 holds 2.
    let mut block = block("AMSTERDAM", BEACON_ROOTS, "0x5f54600214600957fe5b");
    assert_eq!(exec(&block, &[]).gas(), 1_000_000);
    block["block_access_list"] = json!([
        { "address": BEACON_ROOTS, "storageChanges": [{ "key": 0, "changes": [{ "index": 0, "value": 2 }] }] },
        { "address": SENDER, "nonceChanges": [{ "index": 1, "value": 1 }] },
        { "address": CALLEE, "balanceChanges": [{ "index": 2, "value": 5 }] },
    ]);
    let run = exec(&block, &[]);
    assert_eq!((run.code, &*run.result()), (Some(0), "engines agree"), "{}", run.err);
    assert!(run.gas() < 30_000, "{}", run.out);
}

#[test]
fn the_headers_hash_is_verified_or_else_warned_about() {
    let mut block = block("AMSTERDAM", CALLEE, "0x00");
    block["header"] = json!({ "hash": B256::ZERO, "parentHash": B256::ZERO, "stateRoot": B256::ZERO,
        "transactionsRoot": B256::ZERO, "receiptsRoot": B256::ZERO, "blockAccessListHash": B256::ZERO });
    assert!(exec(&block, &[]).err.contains("warning: one: header.blockAccessListHash is not verified"));
    block["block_access_list"] = json!("0xc0");
    let run = exec(&block, &[]);
    assert_eq!(run.code, Some(2));
    assert!(run.err.contains("the hash of block_access_list is 0x1dcc4de8"), "{}", run.err);
}

#[test]
fn a_stylus_program_runs_with_the_flag_and_is_warned_about_without() {
    // Without input the token reverts at once.
    let program = programs::erc20().original_bytes();
    let block = block("OSAKA", CALLEE, &program.to_string());
    let without = exec(&block, &[]);
    assert_eq!(without.gas(), 1_000_000);
    assert!(without.err.starts_with("warning: one: ") && without.err.contains("--stylus"), "{}", without.err);
    let with = exec(&block, &["--stylus", "--access-list"]);
    assert_eq!((with.code, with.list_source(), &*with.result()), (Some(0), "-", "engines agree"));
    assert!((21_001..100_000).contains(&with.gas()), "{}", with.out);
    assert!(
        with.err.starts_with("note: access lists do not support Stylus") && !with.err.contains("warning")
    );
    assert_eq!(exec(&block, &["--stylus", "--virtual-cores", "2"]).code, Some(2));
}
