//! What an application meets on its chain: system contracts, gas prices, delegations, a prepared state, and users who cannot act.

use crate::common::test_data;
use alloy_eips::eip7702::Authorization;
use alloy_primitives::{Address, U256, address, hex};
use k256::ecdsa::SigningKey;
use serde_json::{Value, json};
use sim_core::{Changes, Library, RunRecord, Scenario, Simulation, analyse, contracts, folder};
use sim_model::workload::application::record::ApplicationRecord;
use sim_report::figures;
use sim_scenario::written;
use std::fs;

const PROBE: &str = include_str!("../contracts/Probe.json");

/// A scenario with ten users, and with `broadcast.json` beside it.
fn parse(place: &str, application: &str, broadcast: &Value) -> Result<Scenario, String> {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("Probe.json"), PROBE).unwrap();
    fs::write(folder.path().join("Visitors.json"), include_str!("../contracts/Visitors.json")).unwrap();
    fs::write(folder.path().join("broadcast.json"), broadcast.to_string()).unwrap();
    let users = format!(
        r#"(rate: "3 tx/s", accounts: 10, max_fee: "1000 gwei", application: (contracts: [(name: "probe", artifact: "Probe.json"),
        (name: "visitors", artifact: "Visitors.json", args: ["probe"])], {application}))"#
    );
    let sections = match place {
        "L1" => format!("workload: Users{users}"),
        "venue" => format!(
            r#"workload: Empty, rollups: [Fleet(name: "home", count: 1)], economy: (equilibrium: Off, demand: {users}, value: (median: "0.1 eth"))"#
        ),
        _ => format!(r#"workload: Empty, rollups: [Fleet(preset: "{place}", count: 1, demand: {users})]"#),
    };
    let text = format!(
        r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 1), nodes: (count: 24), {sections})"#
    );
    let path = folder.path().join("test.ron");
    let read = |text: &str| Scenario::parse(text, &path, &Library::of(&path), &Changes::default());
    let scenario = read(&text).map_err(|error| error.to_string())?;
    assert_eq!(read(&written::file(&scenario.base)).unwrap().base, scenario.base);
    Ok(scenario)
}

fn finished(scenario: Scenario) -> RunRecord {
    let mut simulation = Simulation::of(scenario.base).unwrap();
    simulation.run().unwrap();
    simulation.finish()
}

fn run(place: &str, application: &str) -> RunRecord {
    finished(parse(place, application, &Value::Null).unwrap_or_else(|error| panic!("{place}: {error}")))
}

fn refusal(application: &str) -> String {
    parse("L1", application, &Value::Null).expect_err(application)
}

fn calling(function: &str, rest: &str) -> String {
    format!(r#"calls: [(to: "probe", call: "{function}", {rest})]"#)
}

fn generating(function: &str) -> String {
    format!(r#"calls: [(to: "visitors", call: "{function}", generator: true)]"#)
}

/// The record of an application whose calls are many, and all succeed.
fn sound(record: &RunRecord) -> &ApplicationRecord {
    let application = &record.applications[0];
    assert!(
        application.calls.iter().all(|call| call.count > 20 && call.reverted == 0)
            && !application.calls.is_empty(),
        "{:?}",
        application.calls
    );
    application
}

fn is_warned(record: &RunRecord, words: &str) -> bool {
    record.warnings.iter().any(|warning| warning.message.contains(words))
}

#[test]
fn each_kind_of_chain_has_its_own_system_contracts_and_block_numbers() {
    for (place, function) in
        [("L1", "ethereum"), ("based", "ethereum"), ("op-like", "optimism"), ("arbitrum-like", "arbitrum")]
    {
        sound(&run(place, &calling(function, "")));
    }
    for (place, function) in [("L1", "optimism"), ("op-like", "arbitrum"), ("arbitrum-like", "ethereum")] {
        let error = parse(place, &calling(function, ""), &Value::Null).expect_err(function);
        assert!(error.contains("most calls revert"), "{error}");
    }
}

#[test]
fn an_estimate_of_gas_covers_what_a_call_does_with_a_tip_or_with_more_gas() {
    // 21,000, 22,100 for each new slot, about 570 for the input, and less than 2,000 for the rest.
    for (function, slots) in [("noteTip", 1.0), ("keep", 5.0)] {
        let gas = sound(&run("L1", &calling(function, r#"args: ["random"]"#))).gas_per_call().unwrap();
        assert!((500.0..2_600.0).contains(&(gas - 21_000.0 - slots * 22_100.0)), "{function}: {gas}");
    }
}

#[test]
fn a_user_with_nothing_to_do_is_skipped_and_counted() {
    for place in ["L1", "op-like", "based", "venue"] {
        let record = run(place, &generating("some"));
        let application = sound(&record);
        // One of ten users, who can be the only one of an RPC node with a third of the demand.
        assert!(
            application.idle_turns > 0 && 2 * application.idle_turns < application.turns,
            "{place}: {application:?}"
        );
        assert!(
            application.calls[0].count <= application.turns - application.idle_turns,
            "{place}: {application:?}"
        );
        assert_eq!(
            is_warned(&record, "had no call for"),
            20 * application.idle_turns > application.turns,
            "{place}"
        );
        let said = format!("In {} of {} turns", application.idle_turns, application.turns);
        assert!(analyse(std::slice::from_ref(&record)).answer.base.join(" ").contains(&said), "{place}");
    }
}

#[test]
fn a_generator_that_never_returns_a_call_draws_a_warning() {
    let calls = r#"calls: [(to: "visitors", call: "never", generator: true), (to: "visitors", call: "some", generator: true)]"#;
    for place in ["L1", "op-like"] {
        let record = run(place, calls);
        assert_eq!(sound(&record).silent_generators, ["visitors.never"]);
        assert!(is_warned(&record, "`visitors.never` rejected every draw"), "{:?}", record.warnings);
    }
}

#[test]
fn dealing_a_token_keeps_what_shares_the_slot_of_the_balance() {
    let dealing = |amount: &str| {
        format!(
            r#"setup: [(to: "probe", call: "mark", from: "user"), (to: "vm", call: "deal", args: ["probe", "user", "{amount}"])], {}"#,
            calling("marked", "")
        )
    };
    sound(&run("L1", &dealing("9")));
    assert!(refusal(&dealing("1e30")).contains("the amount is too large"));
}

#[test]
fn users_who_run_out_of_ether_draw_a_warning() {
    let paying = |more: &str| calling("buy", &format!(r#"value: "300 ether", {more}"#));
    for (place, application) in [
        ("L1", paying("")),
        ("L1", paying(r#"gas: "50 kgas""#)),
        ("L1", generating("spend")),
        ("op-like", paying("")),
    ] {
        let record = run(place, &application);
        let outcome = &record.applications[0];
        // 1,000 ether buy three times.
        assert!(
            outcome.calls.iter().all(|call| call.count <= 30)
                && (3..=10).contains(&outcome.users_out_of_ether),
            "{outcome:?}"
        );
        assert!(is_warned(&record, "ran out of ether"), "{:?}", record.warnings);
    }
    let funded = format!(r#"setup: [(to: "vm", call: "deal", args: ["user", "1e6 ether"])], {}"#, paying(""));
    assert!(!is_warned(&run("L1", &funded), "ran out of ether"));
}

#[test]
fn slots_are_named_through_nested_mappings_structs_and_namespaces() {
    let name = |function: &str| sound(&run("L1", &calling(function, ""))).conflicts[0].name.clone();
    let key = alloy_primitives::keccak256("first");
    assert_eq!(name("supply"), format!("probe.markets[{key:#}][3].slot1"));
    assert_eq!(name("note"), "probe.notes[0x0000…0000]");
    assert_eq!(name("mint"), "probe.ERC20.slot2");
}

#[test]
fn the_calls_of_a_generator_are_told_apart_by_their_function() {
    let records = [run("L1", &generating("either"))];
    let application = sound(&records[0]);
    let (all, [buy, supply]) = (&application.calls[0], &application.calls[0].generated[..]) else {
        panic!("{:?}", application.calls)
    };
    assert_eq!([&all.name, &buy.name, &supply.name], ["visitors.either", "probe.buy", "probe.supply"]);
    assert_eq!((buy.count + supply.count, buy.gas + supply.gas), (all.count, all.gas));
    // Overwriting a slot costs 5,000.
    assert!(supply.gas / supply.count > buy.gas / buy.count + 5_000, "{all:?}");
    assert_eq!(application.conflicts[0].written_by, ["probe.supply"]);
    let page = folder::html(&records, &analyse(&records), &Default::default(), &figures::all(&records));
    assert!(page.contains("<code>probe.buy</code>"));
}

#[test]
fn a_call_can_come_from_one_user_alone() {
    let application = |from: &str| {
        format!(
            r#"setup: [(to: "probe", call: "appoint", from: "user(7)")],
            calls: [(to: "probe", call: "upkeep", from: "{from}"), (to: "probe", call: "supply")]"#
        )
    };
    for place in ["L1", "op-like", "arbitrum-like", "based", "venue"] {
        let record = run(place, &application("user(7)"));
        let [keeper, others] = [0, 1].map(|call| sound(&record).calls[call].count);
        assert!(keeper < 2 * others && others < 2 * keeper, "{place}: {keeper} and {others}");
    }
    for (from, words) in
        [("user(6)", "keeper"), ("deployer", "give it its role"), ("user(10)", "from 0 to 9")]
    {
        let error = refusal(&application(from).replace(r#", (to: "probe", call: "supply")"#, ""));
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn a_keeper_with_nothing_to_do_sends_no_other_call() {
    let calls = r#"calls: [(to: "visitors", call: "some", generator: true, from: "user(0)"), (to: "probe", call: "buy")]"#;
    let application = run("L1", calls).applications.remove(0);
    assert!(
        3 * application.idle_turns > application.turns && 3 * application.idle_turns < 2 * application.turns,
        "{application:?}"
    );
}

#[test]
fn a_generator_never_sees_a_later_time_than_its_transaction() {
    for place in ["L1", "op-like", "base-like", "arbitrum-like", "based"] {
        sound(&run(place, &generating("stamped")));
    }
}

#[test]
fn a_generator_delegates_in_the_set_up() {
    let step = r#"(to: "visitors", call: "delegating", args: ["index"], generator: true"#;
    sound(&run("L1", &format!(r#"setup: [{step}, from: "user")], {}"#, calling("delegated", ""))));
    assert!(refusal(&format!("calls: [{step})]")).contains("attach it in a step of `setup`"));
}

#[test]
fn cheatcodes_prepare_the_state_and_the_clock() {
    let steps = [
        r#"(to: "vm", call: "skip", args: [86400])"#,
        r#"(to: "vm", call: "roll", args: [5000])"#,
        r#"(to: "vm", call: "store", args: ["probe", 0, 77])"#,
        r#"(to: "vm", call: "deal", args: ["user", "5000 ether"])"#,
        r#"(to: "vm", call: "deal", args: ["probe", "visitors", 120])"#,
        r#"(to: "probe", call: "send", args: ["user", 12], from: "visitors")"#,
        r#"(to: "vm", call: "delegate", args: ["user", "probe"])"#,
    ];
    let prepared = |steps: &[&str]| format!("setup: [{}], {}", steps.join(", "), calling("prepared", ""));
    let record = run("L1", &prepared(&steps));
    sound(&record);
    assert!(contracts::described(record.model())[0].ends_with("block 5000 at UNIX time 1767312000"));
    sound(&run("op-like", &prepared(&steps)));
    for left_out in 0..steps.len() {
        let error = refusal(&prepared(&[&steps[..left_out], &steps[left_out + 1..]].concat()));
        assert!(error.contains("revert"), "{error}");
    }
    // The sender of a transfer has its code again.
    sound(&run("L1", &format!("setup: [{}], {}", steps.join(", "), generating("either"))));
    let emptied =
        format!(r#"setup: [(to: "vm", call: "etch", args: ["probe", "0x5f5ffd"])], {}"#, calling("buy", ""));
    assert!(refusal(&emptied).contains("no reason given"));
    for (step, words) in [
        (r#"call: "etch", args: ["0x0000000000000000000000000000000000000001", "0x00"]"#, "a precompile"),
        (r#"call: "warp", args: [5]"#, "can only go forward"),
        (r#"call: "prank", args: ["user"]"#, "`vm` has no `prank`"),
        (r#"call: "skip", args: [5], from: "user""#, "takes only `call` and `args`"),
        (r#"call: "deal", args: ["visitors", "user", 5]"#, "holds what `balanceOf` returns"),
        (r#"call: "delegate", args: ["visitors", "probe"]"#, "is a contract"),
    ] {
        let error = refusal(&format!(r#"setup: [(to: "vm", {step})], {}"#, calling("buy", "")));
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn a_broadcast_delegates_its_signers_and_does_not_deploy_over_a_contract() {
    let (sender, signer) =
        (Address::repeat_byte(0x11), address!("0x9d8A62f656a8d1615C1294fd71e9CFb3E4855A4F"));
    let creation = json!({ "transactionType": "CREATE", "transaction":
        { "from": sender, "input": serde_json::from_str::<Value>(PROBE).unwrap()["bytecode"], "nonce": "0x0" } });
    let delegation = |chain: u64| {
        let hash = Authorization { chain_id: U256::from(chain), address: sender.create(0), nonce: 0 }
            .signature_hash();
        // The key of EIP-155's example.
        let (signature, parity) =
            SigningKey::from_slice(&[0x46; 32]).unwrap().sign_prehash_recoverable(&hash.0).unwrap();
        let (r, s) = signature.split_bytes();
        json!({ "transactionType": "CALL", "transaction": { "from": sender, "to": sender, "nonce": "0x1", "authorizationList": [{
            "chainId": U256::from(chain), "address": sender.create(0), "nonce": "0x0", "yParity": U256::from(parity.to_byte()),
            "r": hex::encode_prefixed(r), "s": hex::encode_prefixed(s) }] } })
    };
    let application =
        format!(r#"setup: [(broadcast: "broadcast.json")], calls: [(to: "{signer}", call: "supply()")]"#);
    let with =
        |second: Value| parse("L1", &application, &json!({ "chain": 5, "transactions": [creation, second] }));
    for chain in [0, 5] {
        let record = finished(with(delegation(chain)).unwrap());
        assert_eq!(sound(&record).conflicts[0].address, signer.to_string());
    }
    let alone = json!({ "chain": 5, "transactions": [delegation(5)] });
    assert!(parse("L1", &application, &alone).unwrap_err().contains("there is no contract at"));
    let factory = json!({ "transactionType": "CREATE2", "transaction": { "from": sender, "nonce": "0x1",
        "to": "0x4e59b44847b379578588920cA78FbF26c0B4956C", "input": format!("0x{}60015ff3", "00".repeat(32)) } });
    let twice = json!({ "chain": 5, "transactions": [factory, factory] });
    assert!(
        parse("L1", &application, &twice)
            .unwrap_err()
            .contains("transaction 1 of the broadcast (create2) creates")
    );
    assert!(with(delegation(6)).unwrap_err().contains("is for another chain"));
    assert!(with(creation.clone()).unwrap_err().contains("which the state has already"));
}

#[test]
fn the_reported_inputs_give_their_right_results() {
    let Some(folder) = test_data("faults/d97e6862/execution") else { return };
    let run = |name: &str| finished(Scenario::load(folder.join(name).with_extension("ron")).unwrap());
    let gas = |name: &str| sound(&run(name)).gas_per_call().unwrap();
    // As with `gas: "1 Mgas"`. The inputs are random, and each zero byte saves 12 gas.
    assert!((gas("tip-estimate") - 44_019.0).abs() < 12.0 && (gas("gas-left") - 133_924.0).abs() < 12.0);
    // 23,300, and 25,000 more for the first of eight calls in a block of the L1. With 50 calls, that share is within 0.07 of an eighth.
    assert!((24_700.0..28_200.0).contains(&gas("arbitrum-number")), "{}", gas("arbitrum-number"));
    for name in ["history-contract", "predeploy", "delegation"] {
        sound(&run(name));
    }
    assert!(run("waiting-user").applications[0].idle_turns > 0);
    assert!(is_warned(&run("no-ether"), "ran out of ether"));
    let record = run("hashed-slot");
    let conflict = &sound(&record).conflicts[0];
    assert!(
        conflict.name.starts_with("markets.market[0x") && conflict.written_by == ["markets.supply"],
        "{conflict:?}"
    );
}
