//! Errors for unusable block files name the file and the problem.

use flate2::{Compression, write::GzEncoder};
use parallel_evm::evm_block::{self, BlockFileError};
use std::{fs, io::Write, path::PathBuf};

const BLOCK: &str = r#"{
  "schema": "evm-block/1", "chain_id": 1, "source": "test", "spec": "OSAKA", "header": null,
  "env": { "number": 1, "timestamp": 1, "coinbase": "0x00000000000000000000000000000000000000fe",
    "gas_limit": 30000000, "base_fee_per_gas": 0, "difficulty": "0x0",
    "prev_randao": "0x0000000000000000000000000000000000000000000000000000000000000000",
    "excess_blob_gas": 0 },
  "block_hashes": {},
  "transactions": [ { "hash": "0x00", "type": 0, "from": "0x00000000000000000000000000000000000000aa",
    "to": "0x00000000000000000000000000000000000000bb", "nonce": 0, "gas_limit": 21000, "value": "0x5",
    "input": "0x", "chain_id": 1, "gas_price": 1, "encoded_len": 100 } ],
  "pre_state": { "0x00000000000000000000000000000000000000aa":
    { "balance": "0xffffff", "nonce": 0, "storage": {} } },
  "codes": { "0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470": "0x" },
  "expected": { "gas_used": 21000, "receipts_root": null, "logs_bloom": null, "tx_count": 1 }
}"#;

/// A file in a folder of this test's own, removed at the end.
struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str, content: &[u8]) -> Self {
        let folder = std::env::temp_dir().join(format!("parallel-evm-{}-{name}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let path = folder.join(name);
        fs::write(&path, content).unwrap();
        Self(path)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(self.0.parent().unwrap());
    }
}

fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(text.as_bytes()).unwrap();
    encoder.finish().unwrap()
}

fn error(name: &str, content: &[u8]) -> BlockFileError {
    let file = Scratch::new(name, content);
    let error = evm_block::read(&file.0).unwrap_err();
    assert!(error.to_string().contains(name), "{error}");
    error
}

#[test]
fn a_block_of_amsterdam_has_a_slot_and_logs_its_transfers() {
    let text = BLOCK.replace("OSAKA", "Amsterdam").replace(r#""gas_limit": 21000"#, r#""gas_limit": 300000"#);
    assert!(error("no-slot.json", text.as_bytes()).to_string().contains("slot_number"));
    let text = text.replace(r#""number": 1,"#, r#""number": 1, "slotNumber": "0x20","#);
    let loaded = evm_block::read(&Scratch::new("slot.json", text.as_bytes()).0).unwrap();
    assert_eq!(loaded.block.env.slot_num, 32);
    let output = parallel_evm::Executor::serial().execute(&loaded.block, &loaded.pre_state).unwrap();
    assert_eq!(output.receipts[0].logs.len(), 1, "EIP-7708");
}

#[test]
fn a_block_is_read_plain_and_gzipped_and_verified() {
    for (name, content) in [("1.json", BLOCK.as_bytes().to_vec()), ("2.json.gz", gzip(BLOCK))] {
        let file = Scratch::new(name, &content);
        let mut loaded = evm_block::read(&file.0).unwrap();
        assert_eq!(loaded.name, name[..1]);
        assert_eq!(loaded.transaction_sizes_bytes, [100]);
        let output = parallel_evm::Executor::serial().execute(&loaded.block, &loaded.pre_state).unwrap();
        evm_block::verify(&loaded, &output).unwrap();
        loaded.expected.gas_used = Some(1);
        let mismatch = evm_block::verify(&loaded, &output).unwrap_err();
        assert_eq!(mismatch, evm_block::Mismatch::GasUsed { expected: 1, found: 21_000 });
    }
}

#[test]
fn unreadable_and_truncated_files_are_told_apart_from_malformed_ones() {
    let missing = evm_block::read("/no/such/block.json").unwrap_err();
    assert!(matches!(missing, BlockFileError::Unreadable { .. }), "{missing}");
    let compressed = gzip(BLOCK);
    let truncated = error("truncated.json.gz", &compressed[..compressed.len() / 2]);
    assert!(matches!(truncated, BlockFileError::Unreadable { .. }), "{truncated}");
    // Only the name says whether a file is compressed.
    let unpacked = error("unpacked.json.gz", BLOCK.as_bytes());
    assert!(matches!(unpacked, BlockFileError::Unreadable { .. }), "{unpacked}");
    let packed = error("packed.json", &compressed);
    assert!(matches!(packed, BlockFileError::NotText { .. }), "{packed}");
    let cut = error("cut.json", &BLOCK.as_bytes()[..300]);
    assert!(matches!(cut, BlockFileError::Malformed { .. }), "{cut}");
    let not_json = error("text.json", b"a block, honestly");
    assert!(matches!(not_json, BlockFileError::Malformed { .. }), "{not_json}");
    let lacking = error("lacking.json", BLOCK.replace("\"gas_limit\": 30000000,", "").as_bytes());
    assert!(lacking.to_string().contains("gas_limit"), "{lacking}");
}

#[test]
fn wrong_contents_are_named() {
    let newer = error("newer.json", BLOCK.replace("evm-block/1", "evm-block/2").as_bytes());
    assert!(matches!(&newer, BlockFileError::Schema { found: Some(schema), .. } if schema == "evm-block/2"));
    let none = error("none.json", b"{}");
    assert!(matches!(none, BlockFileError::Schema { found: None, .. }));
    for (name, from, to, says) in [
        ("spec.json", "OSAKA", "ATLANTIS", "ATLANTIS"),
        ("code.json", "\"0x\" }", "\"0x00\" }", "hashes to"),
        (
            "blobs.json",
            "\"excess_blob_gas\": 0",
            "\"excess_blob_gas\": 9223372036854775808",
            "excess_blob_gas",
        ),
        (
            "fraction.json",
            "\"excess_blob_gas\": 0",
            "\"excess_blob_gas\": 0, \"blob_fee_fraction\": 0",
            "blob_fee_fraction",
        ),
        ("type.json", "\"type\": 0,", "\"type\": 5,", "transaction 0: type 5 is not known"),
        ("count.json", "\"tx_count\": 1", "\"tx_count\": 2", "expects 2 transactions"),
        ("price.json", "\"gas_price\": 1, ", "", "transaction 0: gas_price is missing"),
    ] {
        let broken = BLOCK.replace(from, to);
        assert_ne!(broken, BLOCK, "{name}");
        let error = error(name, broken.as_bytes());
        assert!(matches!(error, BlockFileError::Inconsistent { .. }), "{error}");
        assert!(error.to_string().contains(says), "{error}");
    }
}

#[test]
fn a_file_that_unpacks_to_more_than_any_block_is_refused_before_memory_runs_out() {
    // Blanks, which JSON allows anywhere; 300 MiB of them are about a megabyte packed.
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    let blanks = vec![b' '; 1 << 20];
    for _ in 0..300 {
        encoder.write_all(&blanks).unwrap();
    }
    let error = error("bomb.json.gz", &encoder.finish().unwrap());
    let is_too_large = |cause: &std::io::Error| cause.kind() == std::io::ErrorKind::FileTooLarge;
    assert!(
        matches!(&error, evm_block::BlockFileError::Unreadable { error, .. } if is_too_large(error)),
        "{error}"
    );
}

#[test]
fn the_price_of_blob_gas_follows_the_files_fraction() {
    let price = |text: &str| {
        let loaded = evm_block::parse("1.json", text.as_bytes()).unwrap();
        loaded.block.env.blob_excess_gas_and_price.unwrap().blob_gasprice
    };
    let excess = BLOCK.replace("\"excess_blob_gas\": 0", "\"excess_blob_gas\": 150000000");
    // e to the power of 150,000,000 over the fraction (EIP-4844), rounded down; computed independently.
    assert_eq!(price(&excess), 10_203_738_961_070);
    let second = excess.replace("150000000", "150000000, \"blob_fee_fraction\": 11684671");
    assert_eq!(price(&second), 375_995);
    // The newest fraction allows what no earlier one does: a gwei and more.
    let more = second.replace("150000000", "250000000");
    assert!(price(&more) > 1_000_000_000);
}

#[test]
fn signed_authorisations_are_recovered_and_malformed_ones_skipped() {
    // A signature made of small numbers recovers to some address if r is on the curve.
    let entry = |parity: u64, r: &str, s: &str, nonce: u64| {
        format!(
            r#"{{ "chain_id": "0x0", "address": "0x00000000000000000000000000000000000000cc", "nonce": {nonce},
                "y_parity": {parity}, "r": "{r}", "s": "{s}" }}"#
        )
    };
    let high = "0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364140";
    let list = [
        entry(0, "0x1", "0x1", 0),
        // Malformed: s too high, no such parity, r zero; refused: a wrong nonce.
        entry(0, "0x1", high, 0),
        entry(7, "0x1", "0x1", 0),
        entry(0, "0x0", "0x1", 0),
        entry(0, "0x2", "0x1", 5),
    ];
    let file = BLOCK
        .replace("\"type\": 0,", "\"type\": 4,")
        .replace(
            "\"gas_price\": 1,",
            "\"max_fee_per_gas\": 1, \"max_priority_fee_per_gas\": 0, \"authorization_list\": [AUTH],",
        )
        .replace("AUTH", &list.join(","))
        .replace("\"gas_limit\": 21000", "\"gas_limit\": 200000")
        .replace("\"gas_used\": 21000", "\"gas_used\": 146000");
    let loaded = evm_block::parse("1.json", file.as_bytes()).unwrap();
    let serial = parallel_evm::Executor::serial().execute(&loaded.block, &loaded.pre_state).unwrap();
    // EIP-7702: 25,000 per entry, valid or not.
    evm_block::verify(&loaded, &serial).unwrap();
    let delegated: Vec<_> = serial.state.codes.values().filter(|code| code.is_eip7702()).collect();
    assert_eq!(delegated.len(), 1, "all delegate to the same address, one does so validly");
    let delegations = serial.state.accounts.values().filter(|change| {
        matches!(change.info, parallel_evm::AccountChange::Updated(fields) if serial.state.codes.contains_key(&fields.code_hash))
    });
    assert_eq!(delegations.count(), 1);
    for threads in [1, 2, 4, 8] {
        let executor = parallel_evm::Executor::parallel(std::num::NonZeroUsize::new(threads).unwrap());
        let parallel =
            executor.with_small_blocks_serial(false).execute(&loaded.block, &loaded.pre_state).unwrap();
        assert!(parallel.same_results(&serial), "{threads} threads");
    }
    // A parity that does not fit a byte makes the file malformed.
    let worse = file.replace("\"y_parity\": 7", "\"y_parity\": 700");
    assert!(matches!(evm_block::parse("1.json", worse.as_bytes()), Err(BlockFileError::Malformed { .. })));
}

#[test]
fn numbers_and_keys_may_be_spelled_as_nodes_and_people_do() {
    let plain = evm_block::parse("1.json", BLOCK.as_bytes()).unwrap();
    let execute = |loaded: &evm_block::LoadedBlock| {
        parallel_evm::Executor::serial().execute(&loaded.block, &loaded.pre_state).unwrap()
    };
    let camel = [
        ("chain_id", "chainId"),
        ("gas_limit", "gasLimit"),
        ("base_fee_per_gas", "baseFeePerGas"),
        ("prev_randao", "prevRandao"),
        ("excess_blob_gas", "excessBlobGas"),
        ("block_hashes", "blockHashes"),
        ("gas_price", "gasPrice"),
        ("encoded_len", "encodedLen"),
        ("pre_state", "preState"),
        ("gas_used", "gasUsed"),
        ("tx_count", "txCount"),
    ];
    let as_nodes = camel.iter().fold(BLOCK.to_owned(), |text, (snake, camel)| text.replace(snake, camel));
    let variants = [
        as_nodes,
        BLOCK
            .replace("30000000", "\"0x1c9c380\"")
            .replace("21000", "\"0x5208\"")
            .replace("\"type\": 0", "\"type\": \"0x0\""),
        BLOCK
            .replace("30000000", "\"30000000\"")
            .replace("\"0x5\"", "5")
            .replace("\"0xffffff\"", "\"16777215\""),
        BLOCK.replace("\"nonce\": 0", "\"nonce\": \"0x0\"").replace("OSAKA", "Osaka"),
        BLOCK.replace("\"schema\"", "\"comment\": {\"by\": [\"hand\"]}, \"schema\""),
        format!("\u{feff}{}", BLOCK.replace('\n', "\r\n")),
    ];
    for text in variants {
        assert_ne!(text, BLOCK);
        let loaded = evm_block::parse("1.json", text.as_bytes()).unwrap_or_else(|e| panic!("{e}: {text}"));
        assert_eq!(format!("{:?}", loaded.block), format!("{:?}", plain.block), "{text}");
        assert_eq!(
            (&loaded.expected, &loaded.transaction_sizes_bytes),
            (&plain.expected, &plain.transaction_sizes_bytes)
        );
        assert!(execute(&loaded).same_results(&execute(&plain)), "{text}");
    }
    for (from, to, says) in [
        ("\"value\": \"0x5\"", "\"value\": 100000000000000000000000", "write it in quotes"),
        ("30000000", "-1", "whole number"),
        ("30000000", "\"ffff\"", "hexadecimal with 0x"),
        ("\"type\": 0", "\"type\": 256", "at most 8 bits"),
    ] {
        let error = evm_block::parse("1.json", BLOCK.replace(from, to).as_bytes()).unwrap_err();
        assert!(
            matches!(error, BlockFileError::Malformed { .. }) && error.to_string().contains(says),
            "{error}"
        );
    }
}

#[test]
fn from_the_merge_on_an_account_with_nothing_in_it_does_not_exist() {
    let listed = |entry: &str, spec: &str| {
        let account = format!("\"pre_state\": {{ \"0x00000000000000000000000000000000000000cc\": {entry},");
        let text = BLOCK.replace("\"pre_state\": {", &account).replace("OSAKA", spec);
        evm_block::parse("1.json", text.as_bytes()).unwrap().pre_state.account_count()
    };
    let empty = "{ \"balance\": \"0x0\", \"nonce\": 0, \"storage\": { \"0x1\": \"0x0\" } }";
    assert_eq!([listed(empty, "OSAKA"), listed(empty, "MERGE"), listed(empty, "LONDON")], [1, 1, 2]);
    for something in [
        "{ \"balance\": \"0x1\", \"nonce\": 0 }",
        "{ \"nonce\": 1 }",
        "{ \"balance\": \"0x0\", \"code\": \"0x00\" }",
        "{ \"balance\": \"0x0\", \"storage\": { \"0x1\": \"0x2\" } }",
    ] {
        assert_eq!(listed(something, "OSAKA"), 2, "{something}");
    }
}

#[test]
fn setting_code_for_an_account_costs_the_same_whether_it_is_listed_with_nothing_or_not() {
    let authorised = BLOCK
        .replace("\"type\": 0,", "\"type\": 4,")
        .replace(
            "\"gas_price\": 1,",
            r#""max_fee_per_gas": 1, "max_priority_fee_per_gas": 0, "authorization_list": [{ "chain_id": "0x0",
               "address": "0x00000000000000000000000000000000000000cc", "nonce": 0, "y_parity": 0, "r": "0x1", "s": "0x1" }],"#,
        )
        .replace("\"gas_limit\": 21000", "\"gas_limit\": 200000")
        .replace("\"gas_used\": 21000", "\"gas_used\": 46000");
    let gas_used = |text: &str| {
        let loaded = evm_block::parse("1.json", text.as_bytes()).unwrap();
        let output = parallel_evm::Executor::serial().execute(&loaded.block, &loaded.pre_state).unwrap();
        evm_block::verify(&loaded, &output).unwrap();
        output
    };
    let absent = gas_used(&authorised);
    let is_delegated = |change: &parallel_evm::AccountDelta| matches!(change.info, parallel_evm::AccountChange::Updated(fields) if absent.state.codes.contains_key(&fields.code_hash));
    let (authority, _) = absent.state.accounts.iter().find(|(_, change)| is_delegated(change)).unwrap();
    let entry = format!("\"pre_state\": {{ \"{authority}\": {{ \"balance\": \"0x0\", \"nonce\": 0 }},");
    gas_used(&authorised.replace("\"pre_state\": {", &entry));
}

#[test]
fn the_code_of_an_account_may_stand_in_it() {
    // Returns 0x2a as its only word. The transaction calls it, and only its gas is checked.
    let callee = "\"pre_state\": { \"0x00000000000000000000000000000000000000bb\": { \"code\": \"0x602a60005260206000f3\" },";
    let text =
        BLOCK.replace("\"pre_state\": {", callee).replace("\"gas_limit\": 21000", "\"gas_limit\": 50000");
    let loaded = evm_block::parse("1.json", text.as_bytes()).unwrap();
    let output = parallel_evm::Executor::serial().execute(&loaded.block, &loaded.pre_state).unwrap();
    // Four pushes, a store into new memory, a return.
    assert_eq!(output.gas_used, 21_000 + 4 * 3 + 3 + 3);
    let wrong = text
        .replace("{ \"code\":", "{ \"code_hash\": \"0x01\", \"code\":")
        .replace("0x01\"", &format!("0x{}\"", "01".repeat(32)));
    assert!(evm_block::parse("1.json", wrong.as_bytes()).unwrap_err().to_string().contains("hashes to"));
}

#[test]
fn a_nodes_answer_and_other_encodings_say_how_to_get_a_block_file() {
    let answer =
        br#"{"number": "0x10", "hash": "0x11", "parentHash": "0x22", "transactions": [], "uncles": []}"#;
    let wrapped = [br#"{"jsonrpc": "2.0", "id": 1, "result": "#.as_slice(), answer, b"}"].concat();
    for content in [answer.as_slice(), &wrapped] {
        let error = error("answer.json", content);
        assert!(matches!(error, BlockFileError::Other { .. }), "{error}");
        assert!(error.to_string().contains("`lightcone import-block --rpc URL 16`"), "{error}");
    }
    let wide: Vec<u8> = BLOCK.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let wide = error("wide.json", &wide);
    assert!(
        matches!(wide, BlockFileError::NotText { .. }) && wide.to_string().contains("save it as UTF-8"),
        "{wide}"
    );
}

#[test]
fn any_change_of_a_file_is_a_block_or_an_error() {
    // Each byte in turn is omitted, and replaced by characters that are significant in JSON.
    for at in 0..BLOCK.len() {
        let (before, after) = (&BLOCK.as_bytes()[..at], &BLOCK.as_bytes()[at + 1..]);
        for with in [&b""[..], b"\"", b"9", b"{", b"]", b"-", b"\0", b"\xff"] {
            if let Ok(loaded) = evm_block::parse("1.json", &[before, with, after].concat()) {
                let _ = parallel_evm::Executor::serial().execute(&loaded.block, &loaded.pre_state);
            }
        }
    }
}
