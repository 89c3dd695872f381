//! The scenarios in `tests/applications`, each against its known right result.
//!
//! The artifacts are the output of solc 0.8.28 for the sources beside them. `Big.json`, `Truffle.json` and the state dumps were written directly.

use serde_json::Value;
use std::path::PathBuf;

fn scenario(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("tests/applications/{name}.ron"))
}

/// What a command prints, and its `summary.json` if it writes one.
fn lightcone(command: &[&str], name: &str, options: &[&str]) -> (String, Value) {
    let out = tempfile::tempdir().unwrap();
    let output = crate::command()
        .args(command)
        .arg(scenario(name))
        .args(options)
        .args(["--quiet", "--out", "out"])
        .current_dir(out.path())
        .output()
        .unwrap();
    let summary = std::fs::read(out.path().join("out/summary.json"))
        .map_or(Value::Null, |bytes| serde_json::from_slice(&bytes).unwrap());
    (String::from_utf8([output.stdout, output.stderr].concat()).unwrap(), summary)
}

fn run(name: &str) -> (String, Value) {
    run_with(name, &[])
}

fn run_with(name: &str, options: &[&str]) -> (String, Value) {
    lightcone(&["run", "--no-probes", "--replications", "1"], name, options)
}

#[test]
fn calls_use_the_gas_that_they_use_in_anvil_and_none_reverts() {
    // The ranges allow for first calls, which differ from later ones, and for the number of zero bytes in addresses.
    for (name, prefix, gas) in [
        ("inner-call", "", 139_249.0..139_250.0),
        ("dump-clock", "", 55_000.0..70_000.0),
        ("two-libraries", "", 46_000.0..47_000.0),
        ("truffle-library", "", 24_000.0..24_500.0),
        ("block-hash", "", 23_000.0..44_000.0),
        ("prevrandao", "", 21_000.0..22_000.0),
        ("chain-id", "rollup_", 21_000.0..22_000.0),
        ("amsterdam-gas", "", 22.0e6..22.2e6),
        ("deploy-after-call", "", 26_000.0..44_000.0),
        ("wallet-per-user", "", 26_000.0..44_000.0),
    ] {
        // A user's second call of `heavy` in one block writes the same slot, and is cheaper.
        let options: &[&str] =
            if name == "two-libraries" { &["--set", "workload.accounts=100000"] } else { &[] };
        let (text, summary) = run_with(name, options);
        let metric =
            |metric: &str| summary["arms"][0]["metrics"][format!("{prefix}{metric}")].as_f64().expect(&text);
        assert!(gas.contains(&metric("call_gas")) && metric("call_revert_share") == 0.0, "{name}: {text}");
        assert!(name != "dump-clock" || metric("call_parallelism") < 1.01, "{text}");
    }
}

#[test]
fn blocks_hold_what_the_real_chains_hold() {
    for (name, metric, expected) in [
        ("rollup-gas-limit", "rollup_served_share", 0.999..1.001),
        ("rollup-data", "rollup_tx_per_second", 9.0..12.0),
    ] {
        let (text, summary) = run(name);
        let value = summary["arms"][0]["metrics"][metric].as_f64().expect(metric);
        assert!(expected.contains(&value), "{name}: {value}\n{text}");
    }
    // Monad counts gas limits. Its blocks are counted, because their intervals vary in so short a run.
    let mut export = crate::command();
    let exported = export.arg("export").arg(scenario("monad-gas-limit")).output().unwrap();
    let exported: Value = serde_json::from_slice(&exported.stdout).unwrap();
    let blocks = exported["chains"][0]["blocks"].as_array().unwrap();
    assert_eq!(blocks.iter().map(|block| block["transactions"].as_array().unwrap().len()).max(), Some(150));
}

#[test]
fn messages_name_the_cause() {
    for (name, words) in [
        ("coinbase", "chain is on `ether balance of the fee recipient`"),
        ("large-contract", "its code has 30000 bytes, and the limit is 24576 (EIP-170)"),
        ("max-blobs", "of each exceeds a whole block"),
    ] {
        let (text, _) = run(name);
        assert!(text.contains(words), "{name}: {text}");
    }
    // Without the limit on a block's data, that of the batch is reached.
    let (text, _) = run_with("max-blobs", &["--set", "rollups.0.da_footprint=0"]);
    assert!(text.contains("exceeds a whole batch"), "{text}");
}

#[test]
fn find_counts_successful_calls_or_carries_the_warnings_of_its_runs() {
    let find = |set: &[&str]| {
        let options =
            [&["--until", "user_included_p95 <= 4 s", "--replications", "2", "--precision", "10 %"], set]
                .concat();
        lightcone(&["find", "workload.rate=20 tx/s..160 tx/s"], "find-hides-reverts", &options).0
    };
    let text = find(&[]);
    let limit: f64 =
        text.split("up to ").nth(1).and_then(|rest| rest.split(' ').next()?.parse().ok()).expect(&text);
    // The chain carries 36 per second, and a backlog needs time to show.
    assert!((30.0..50.0).contains(&limit) && !text.contains("out of gas"), "{text}");
    let text = find(&["--set", "workload.application.calls.0.gas=\"55 kgas\""]);
    assert!(text.contains("ran out of gas"), "{text}");
}
