//! A scenario's own contracts: artifacts, set-up, calls, what is reported of them, and bad input.

use alloy_primitives::hex;
use parallel_evm::contracts::{erc20, nft};
use serde_json::{Value, json};
use sim_core::{Changes, Library, RunRecord, Scenario, Simulation, analyse, folder};
use sim_model::workload::application::record::ApplicationRecord;
use sim_report::{figures, metrics};
use sim_scenario::written;
use std::fs;
use tempfile::TempDir;

const TOKEN_AT: &str = "0x00000000000000000000000000000000000000aa";

fn function(name: &str, types: &[&str]) -> Value {
    let inputs: Vec<Value> = types.iter().map(|kind| json!({ "name": "", "type": kind })).collect();
    json!({ "type": "function", "name": name, "inputs": inputs, "outputs": [], "stateMutability": "nonpayable" })
}

/// Artifacts of our own contracts in the forms of several tools, and broken ones.
fn folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let constructor = json!({ "type": "constructor", "inputs": [{ "name": "", "type": "uint256" }], "stateMutability": "nonpayable" });
    let abi = json!([
        constructor,
        function("transfer", &["address", "uint256"]),
        function("approve", &["address", "uint256"])
    ]);
    let code = include_str!("../../../parallel-evm/contracts/Erc20.init.hex").trim();
    let layout = json!({ "storage": [{ "slot": "0", "label": "balanceOf" }] });
    // Creation code of a contract that reverts unless the library at byte 10 has code.
    let linked = format!("60208060093d393df373__${}$__3b601d57600080fd5b00", "0".repeat(34));
    let references = json!({ "src/Math.sol": { "Math": [{ "start": 10, "length": 20 }] } });
    let state = json!({ "accounts": { TOKEN_AT: {
        "nonce": 1, "balance": "0x0", "code": hex::encode_prefixed(erc20::runtime_code().original_bytes()), "storage": {},
    } } });
    for (name, content) in [
        (
            "foundry.json",
            json!({ "abi": abi, "bytecode": { "object": format!("0x{code}") }, "storageLayout": layout }),
        ),
        (
            "hardhat.json",
            json!({ "abi": [function("mint", &[])], "bytecode": hex::encode_prefixed(nft::init_code()) }),
        ),
        ("interface.json", json!({ "abi": abi, "bytecode": "0x" })),
        (
            "linked.json",
            json!({ "abi": [function("f", &[])], "bytecode": linked, "linkReferences": references }),
        ),
        ("unlinked.json", json!({ "abi": [], "bytecode": linked })),
        ("state.json", state),
    ] {
        fs::write(folder.path().join(name), content.to_string()).unwrap();
    }
    fs::write(
        folder.path().join("token.wasm"),
        include_bytes!("../../../parallel-evm/contracts/wasm/Erc20.wasm"),
    )
    .unwrap();
    folder
}

const TOKEN: &str = r#"(name: "token", artifact: "foundry.json", args: ["1e24"])"#;
const FUNDED: &str = r#"setup: [(to: "token", call: "transfer", args: ["user", "1 ether"])]"#;

fn parse(folder: &TempDir, text: &str) -> Result<Scenario, String> {
    let path = folder.path().join("test.ron");
    Scenario::parse(text, &path, &Library::of(&path), &Changes::default()).map_err(|error| error.to_string())
}

fn text(place: &str, application: &str) -> String {
    let users = format!(r#"(rate: "4 tx/s", accounts: 400, application: ({application}))"#);
    let sections = if place == "L1" {
        format!("workload: Users{users}")
    } else {
        format!(r#"workload: Empty, rollups: [Fleet(preset: "{place}", count: 1, demand: {users})]"#)
    };
    format!(
        "(version: 2, base: \"ideal-ethereum\", run: (blocks: 2, warm_up: 1), nodes: (count: 24),\n{sections})"
    )
}

fn run(place: &str, application: &str) -> RunRecord {
    let mut simulation = Simulation::of(parse(&folder(), &text(place, application)).unwrap().base).unwrap();
    simulation.run().unwrap();
    simulation.finish()
}

fn first_application(record: &RunRecord) -> &ApplicationRecord {
    &record.applications[0]
}

#[test]
fn payments_to_one_account_are_serialised_by_its_balance() {
    let record = run(
        "L1",
        &format!(
            r#"contracts: [{TOKEN}], {FUNDED}, calls: [(to: "token", call: "transfer", args: ["deployer", 7])]"#
        ),
    );
    let (application, analysis) = (first_application(&record), analyse(std::slice::from_ref(&record)));
    let included: u32 = record
        .blocks
        .iter()
        .filter(|block| block.measured && block.canonical)
        .map(|block| block.transactions)
        .sum();
    let (call, conflict) = (&application.calls[0], &application.conflicts[0]);
    assert_eq!((call.name.as_str(), call.count, call.reverted), ("token.transfer", included.into(), 0));
    assert_eq!((conflict.name.as_str(), conflict.writes), ("token.balanceOf[deployer]", call.count));
    assert_eq!(conflict.written_by, ["token.transfer"]);
    assert_eq!([conflict.chain_ns, application.critical_path_ns], [application.serial_ns; 2]);
    // 21,000, two overwrites of 5,000, a log of 1,756, 560 for the input, and less than 1,000 for the rest.
    let gas = metrics::find("call_gas").unwrap().read(&analysis.arms[0]).number().unwrap();
    assert!((33_316.0..34_316.0).contains(&gas), "{gas}");
    assert!(
        analysis.answer.base.join(" ").contains("`token.balanceOf[deployer]`"),
        "{:?}",
        analysis.answer.base
    );
    let records = [record];
    let page = folder::html(&records, &analysis, &Default::default(), &figures::all(&records));
    assert!(page.contains("Calls and conflicts") && page.contains("token.balanceOf[deployer]"));
}

#[test]
fn weights_reverts_and_conflicts_are_counted_on_every_kind_of_rollup() {
    let calls = r#"(to: "nft", call: "mint", weight: 3), (to: "token", call: "transfer", args: ["new", "2 ether"], may_revert: true, gas: "60 kgas")"#;
    let application = format!(
        r#"contracts: [{TOKEN}, (name: "nft", artifact: "hardhat.json")], {FUNDED}, calls: [{calls}]"#
    );
    for preset in ["op-like", "based"] {
        let record = run(preset, &application);
        let [mints, transfers] = &first_application(&record).calls[..] else { panic!("two functions") };
        assert_eq!((mints.reverted, transfers.reverted), (0, transfers.count), "{preset}");
        assert_eq!(transfers.reason.as_deref(), Some("\"balance\""));
        // Three standard deviations of a share of 0.25 among 90 calls.
        assert!(
            mints.count + transfers.count > 90
                && (first_application(&record).revert_share().unwrap() - 0.25).abs() < 0.14,
            "{mints:?} {transfers:?}"
        );
        assert!(
            first_application(&record).is_fleet
                && first_application(&record).conflicts[0].name.starts_with("nft.slot"),
            "{:?}",
            first_application(&record)
        );
    }
}

#[test]
fn state_dumps_programs_and_libraries_can_be_called() {
    let approve = r#"call: "approve(address, uint)", args: ["user", "random"]"#;
    for (contracts, call) in [
        (format!(r#"state: "state.json", contracts: [(name: "it", at: "{TOKEN_AT}")]"#), approve),
        (r#"contracts: [(name: "it", artifact: "token.wasm")]"#.to_owned(), approve),
        (
            r#"contracts: [(name: "Math", artifact: "hardhat.json"), (name: "it", artifact: "linked.json")]"#
                .to_owned(),
            r#"call: "f""#,
        ),
    ] {
        let application = format!(r#"{contracts}, calls: [(to: "it", {call})]"#);
        let record = run("L1", &application);
        assert!(
            first_application(&record).calls[0].count > 50
                && first_application(&record).revert_share() == Some(0.0),
            "{contracts}: {:?}",
            first_application(&record)
        );
        assert_eq!(
            parse(&folder(), &written::file(&record.model)).unwrap().base,
            record.model,
            "it can be written back"
        );
        let stored = serde_json::to_string(&record.model).unwrap();
        assert_eq!(serde_json::from_str::<sim_core::Model>(&stored).unwrap(), record.model);
    }
}

#[test]
fn bad_input_is_refused_with_its_place_and_cause() {
    let folder = folder();
    let send = r#"calls: [(to: "token", call: "transfer", args: ["user", 1])]"#;
    let with = |artifact: &str| format!(r#"contracts: [(name: "token", artifact: "{artifact}")], {send}"#);
    let calling = |call: &str| format!(r#"contracts: [{TOKEN}], {FUNDED}, calls: [({call})]"#);
    for (application, key, words) in [
        (with("interface.json"), "contracts.0.artifact", "has no bytecode"),
        (with("linked.json"), "contracts.0.artifact", "the library `Math` is not linked"),
        (with("unlinked.json"), "contracts.0.artifact", "unlinked libraries"),
        (with("state.json"), "contracts.0.artifact", "no `abi`"),
        (with("Token.sol"), "contracts.0.artifact", "source code"),
        (with("foundry.json"), "contracts.0.args", "needs `args` of length 1, not 0"),
        (format!(r#"state: "foundry.json", {send}"#), "state", "not a genesis file"),
        (
            format!(r#"contracts: [(name: "token", at: "{TOKEN_AT}")], calls: [(to: "token", call: "f()")]"#),
            "contracts.0.at",
            "no code",
        ),
        (calling(r#"to: "tokn", call: "transfer""#), "calls.0.to", "`token`"),
        (calling(r#"to: "token", call: "tranfer""#), "calls.0.call", "`transfer`"),
        (calling(r#"to: "token", call: "transfer(address)""#), "calls.0.call", "transfer(address,uint256)"),
        (
            calling(r#"to: "token", call: "transfer", args: ["user", "sender"]"#),
            "calls.0.args.1",
            "not a value of type uint256",
        ),
        (
            calling(r#"to: "token", call: "transfer", args: ["user", 1], gas: "25 kgas""#),
            "calls.0",
            "out of gas",
        ),
        (
            format!("contracts: [{TOKEN}], {send}"),
            "calls.0",
            "most calls revert. `token.transfer` reverts in 32 of 32 trials after the set-up: \"balance\"",
        ),
        (
            format!("contracts: [{TOKEN}], {}, {send}", FUNDED.replace("1 ether", "1e22")),
            "setup.0",
            "for user 100 reverts: \"balance\"",
        ),
    ] {
        let error = parse(&folder, &text("L1", &application)).expect_err(&application);
        let has_place =
            error.contains("test.ron:2:") && error.contains(&format!("workload.application.{key}"));
        assert!(has_place && error.contains(words), "{application}\n{error}");
    }
}

#[test]
fn calls_that_begin_to_revert_during_the_run_are_warned_about() {
    let application = format!(
        r#"contracts: [{TOKEN}], {FUNDED}, calls: [(to: "token", call: "transfer", args: ["deployer", "1 ether"])]"#
    );
    let model =
        parse(&folder(), &text("L1", &application).replace("accounts: 400", "accounts: 30")).unwrap().base;
    let mut simulation = Simulation::of(model).unwrap();
    simulation.run().unwrap();
    let warnings = simulation.finish().warnings;
    assert!(
        warnings.iter().any(|warning| warning.message.contains("reverted, among them `token.transfer`")),
        "{warnings:?}"
    );
}

#[test]
fn rpc_nodes_that_share_an_account_use_its_nonces_in_turn() {
    let application =
        format!(r#"contracts: [{TOKEN}], calls: [(to: "token", call: "approve", args: ["user", 1])]"#);
    let model =
        parse(&folder(), &text("L1", &application).replace("accounts: 400", "accounts: 2")).unwrap().base;
    let mut simulation = Simulation::of(model).unwrap();
    simulation.run().unwrap();
    assert!(first_application(&simulation.finish()).calls[0].count > 50);
}
