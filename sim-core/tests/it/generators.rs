//! Generator contracts, the order of a set-up, broadcasts, state growth and exports, with the contracts of `tests/contracts`.

use alloy_primitives::{Address, address, hex};
use serde_json::{Value, json};
use sim_core::{Changes, Library, RunRecord, Scenario, Simulation, analyse, contracts, folder};
use sim_engine::simulation::export;
use sim_engine::workload::application::Deployed;
use sim_report::{figures, metrics};
use sim_scenario::written;
use std::fs;
use tempfile::TempDir;

const ORDERS: &str = include_str!("../contracts/Orders.json");
const CONTRACTS: &str = r#"contracts: [(name: "handler", artifact: "Handler.json", args: ["orders"]), (name: "orders", artifact: "Orders.json")]"#;
const PLACES: [&str; 3] = ["L1", "op-like", "based"];

fn folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("Orders.json"), ORDERS).unwrap();
    fs::write(folder.path().join("Handler.json"), include_str!("../contracts/Handler.json")).unwrap();
    folder
}

/// Ten users, who each have several transactions pending in a slot of the L1.
fn text(place: &str, application: &str) -> String {
    let users =
        format!(r#"(rate: "3 tx/s", accounts: 10, max_fee: "1000 gwei", application: ({application}))"#);
    let sections = match place {
        "L1" => format!("workload: Users{users}"),
        "venue" => format!(
            r#"workload: Empty, rollups: [Fleet(name: "home", count: 1), Fleet(name: "other", count: 1)],
            economy: (equilibrium: Off, demand: {users}, value: (median: "0.1 eth"), located: {{ "application": "home" }})"#
        ),
        _ => format!(r#"workload: Empty, rollups: [Fleet(preset: "{place}", count: 2, demand: {users})]"#),
    };
    format!(
        "(version: 2, base: \"ideal-ethereum\", run: (blocks: 3, warm_up: 1), nodes: (count: 24),\n{sections})"
    )
}

fn parse(folder: &TempDir, text: &str) -> Result<Scenario, String> {
    let path = folder.path().join("test.ron");
    Scenario::parse(text, &path, &Library::of(&path), &Changes::default()).map_err(|error| error.to_string())
}

fn calling(place: &str, calls: &str) -> String {
    text(place, &format!("{CONTRACTS}, calls: [{calls}]"))
}

fn run_in(folder: &TempDir, text: &str) -> Result<RunRecord, String> {
    let mut simulation = Simulation::of(parse(folder, text)?.base).unwrap();
    simulation.run().map_err(|error| error.to_string())?;
    Ok(simulation.finish())
}

fn run(text: &str) -> RunRecord {
    run_in(&folder(), text).unwrap_or_else(|error| panic!("{error}"))
}

fn generator(name: &str) -> String {
    format!(r#"(to: "handler", call: "{name}", generator: true)"#)
}

#[test]
fn signed_calls_with_nonces_succeed_while_earlier_ones_are_pending() {
    for (place, name) in PLACES.into_iter().flat_map(|place| [(place, "byState"), (place, "byMemory")]) {
        let record = run(&calling(place, &generator(name)));
        let call = &record.applications[0].calls[0];
        assert!(
            call.count > 80 && call.reverted == 0 && call.name == format!("handler.{name}"),
            "{place}: {call:?}"
        );
    }
    let blind = r#"(to: "handler", call: "byState", generator: true, pending: false)"#;
    let record = run(&calling("L1", blind));
    assert_eq!(record.applications[0].calls[0].reason.as_deref(), Some("\"nonce\""));
    // A function's reverts draw a warning although most of the application's calls succeed.
    let mixed = run(&calling(
        "L1",
        &format!(r#"{blind}, (to: "orders", call: "nonces", args: ["sender"], weight: 4)"#),
    ));
    assert!(mixed.applications[0].revert_share() < Some(0.5));
    assert!(
        mixed.warnings.iter().any(|warning| warning.message.contains("among them `handler.byState`")),
        "{:?}",
        mixed.warnings
    );
}

#[test]
fn the_users_beside_a_burst_have_their_keys() {
    let burst = r#"mix: { "erc20": 1, "application": 1 }, burst: (app: "erc20/0", from: "12 s", until: "24 s", factor: 3)"#;
    for place in ["L1", "op-like", "venue"] {
        let text =
            calling(place, &generator("byState")).replace("accounts: 10", &format!("accounts: 100, {burst}"));
        let call = &run(&text).applications[0].calls[0];
        assert!(call.count > 20 && call.reverted == 0, "{place}: {call:?}");
    }
}

#[test]
fn an_application_on_rollups_has_at_most_a_million_accounts_with_those_of_a_burst() {
    let users = r#"accounts: 999000, mix: { "erc20": 1, "application": 1 },
        burst: (app: "erc20/0", from: "12 s", until: "24 s", factor: 3, accounts: 1001)"#;
    let text = calling("op-like", &generator("byState")).replace("accounts: 10", users);
    let error = parse(&folder(), &text).unwrap_err();
    assert!(error.contains("demand.burst.accounts") && error.contains("1 to 1,000"), "{error}");
}

#[test]
fn a_burst_on_a_chain_leaves_the_application_as_it_is() {
    let deployed = |burst: &str| {
        let users = format!(r#"accounts: 100, mix: {{ "erc20": 1, "application": 1 }}, {burst}"#);
        let text = calling("L1", &generator("byState")).replace("accounts: 10,", &users);
        let model = parse(&folder(), &text).unwrap().base;
        let chain = &model.chains[0];
        Deployed::of(chain.application.as_ref().unwrap(), chain.workload.users().unwrap(), chain.site())
            .unwrap()
    };
    assert!(deployed("") == deployed(r#"burst: (app: "erc20/0", from: "12 s", until: "24 s", factor: 3),"#));
}

#[test]
fn a_generator_finds_returned_ids_and_sets_its_own_gas_limit() {
    let calls = format!(
        r#"{}, (to: "handler", call: "amend", generator: true, pending: false)"#,
        generator("byState")
    );
    let (folder, text) = (folder(), calling("L1", &calls));
    let record = run_in(&folder, &text).unwrap();
    let amended = &record.applications[0].calls[1];
    assert!(amended.count > 10 && amended.reverted == 0 && amended.gas_limit == 77_777, "{amended:?}");
    assert_eq!(parse(&folder, &written::file(&record.model)).unwrap().base, record.model);
    let mut partitioned = record.model.clone();
    partitioned.run.partitions = 3;
    let mut simulation = Simulation::of(partitioned).unwrap();
    simulation.run().unwrap();
    assert_eq!(simulation.finish().digest, record.digest);
}

#[test]
fn a_rollup_serves_all_users_if_they_have_fewer_accounts_than_regions() {
    let record = run(&calling("op-like", r#"(to: "orders", call: "grow")"#));
    let served = metrics::find("rollup_served_share").unwrap().read(&sim_core::summarise(&record));
    assert_eq!(served.number(), Some(1.0));
}

#[test]
fn an_application_lives_on_one_venue() {
    let record = run(&calling("venue", &generator("byState")));
    let counts: Vec<u64> = record
        .applications
        .iter()
        .map(|application| application.calls.iter().map(|call| call.count).sum())
        .collect();
    assert!(counts[0] > 50 && counts[1] == 0, "{counts:?}");
    assert_eq!(record.applications[0].revert_share(), Some(0.0));
}

#[test]
fn gas_limits_follow_calls_that_grow_and_a_fixed_one_draws_a_warning() {
    let is_warned = |record: &RunRecord| {
        record.warnings.iter().any(|warning| warning.message.contains("an inner call ran out of gas"))
    };
    for place in PLACES {
        let record = run(&calling(place, r#"(to: "orders", call: "grow")"#));
        let call = &record.applications[0].calls[0];
        assert!(
            call.gas_limit > 150_000 && call.inner_out_of_gas + call.reverted == 0 && !is_warned(&record),
            "{place}: {call:?}"
        );
    }
    assert!(is_warned(&run(&calling("L1", r#"(to: "orders", call: "grow", gas: "100 kgas")"#))));
}

#[test]
fn a_faulty_generator_ends_with_its_reason() {
    let folder = folder();
    for (place, name, words) in [
        ("L1", "tires", "the generator `handler.tires` reverts: Tired(21)"),
        ("op-like", "tires", "the generator `handler.tires` reverts: Tired(21)"),
        ("based", "tires", "the generator `handler.tires` reverts: Tired(21)"),
        ("L1", "loops", "it loops"),
        ("L1", "escapes", "the cheatcode `ffi(string[])` is not supported"),
        ("L1", "amend", "reject all trials"),
    ] {
        let error = run_in(&folder, &calling(place, &generator(name))).expect_err(name);
        assert!(error.contains(words), "{error}");
    }
    let plain =
        parse(&folder, &calling("L1", r#"(to: "orders", call: "grow", generator: true)"#)).unwrap_err();
    assert!(plain.contains("must return (address to, uint256 value, bytes data)"), "{plain}");
    let warnings = parse(&folder, &calling("L1", &generator("acts"))).unwrap().warnings;
    assert!(
        warnings.iter().any(|warning| warning.to_string().contains("which is discarded")),
        "{warnings:?}"
    );
}

#[test]
fn state_growth_counts_accounts_code_and_slots() {
    let text = calling("L1", r#"(to: "orders", call: "spread", args: ["new"], value: 1)"#);
    for (fork, state_gas_per_byte) in [("Osaka", 0), ("Amsterdam", 1_530)] {
        let record = run(&text.replace("nodes:", &format!("chain: (fork: {fork}), nodes:")));
        let mut bytes = 0;
        for block in &record.blocks {
            let (growth, calls) = (block.execution.growth.unwrap(), u64::from(block.transactions));
            assert_eq!(
                (growth.new_accounts, growth.new_code_bytes, growth.new_slots),
                (2 * calls, 10 * calls, 0)
            );
            assert_eq!(growth.state_gas, 250 * calls * state_gas_per_byte);
            bytes += if block.measured { 250 * calls } else { 0 };
        }
        let yearly = metrics::find("state_growth_gib_per_year")
            .unwrap()
            .read(&sim_core::summarise(&record))
            .number()
            .unwrap();
        assert!(
            bytes > 0 && (yearly * f64::from(1 << 30) / 31_536_000.0 * 36.0 - bytes as f64).abs() < 1e-3,
            "{yearly}"
        );
    }
    // Each order writes one new slot, and a user's first one two more.
    let fleet = run(&calling("op-like", &generator("byState"))).rollups.fleets.remove(0);
    let slots_per_second = fleet.growth.unwrap().new_slots as f64 / (fleet.growth_ns as f64 / 1e9);
    assert!((2.0..5.0).contains(&slots_per_second), "{slots_per_second}");
}

#[test]
fn the_report_shows_each_order_waiting_for_the_one_before() {
    let parallel = "execution: (algorithm: BlockStm, cores: 4), nodes:";
    let records = [run(&calling("L1", &generator("byState")).replace("nodes:", parallel))];
    let schedule = &records[0].applications[0].schedule;
    assert!(schedule.len() > 20 && schedule.iter().all(|task| task.core < 4));
    for (position, pair) in (0..).zip(schedule.windows(2)) {
        assert!(pair[1].depends_on == Some(position) && pair[1].end_ns > pair[0].end_ns, "{pair:?}");
    }
    let page = folder::html(&records, &analyse(&records), &Default::default(), &figures::all(&records));
    assert!(
        page.contains("Transactions on the cores") && page.contains("reads orders.slot3 after transaction")
    );
}

#[test]
fn an_export_has_the_digest_and_the_transactions_of_the_run() {
    let (folder, text) = (folder(), calling("L1", &generator("byState")));
    let (record, exported) =
        (run(&text), export::transactions(parse(&folder, &text).unwrap().model()).unwrap());
    assert_eq!(exported["digest"], record.digest);
    let gas = |block: &Value| -> u64 {
        let receipts = block["receipts"].as_array().unwrap().iter();
        receipts
            .map(|receipt| u64::from_str_radix(&receipt["gasUsed"].as_str().unwrap()[2..], 16).unwrap())
            .sum()
    };
    let blocks = exported["chains"][0]["blocks"].as_array().unwrap();
    assert_eq!(
        blocks.iter().map(gas).collect::<Vec<_>>(),
        record.blocks.iter().map(|block| block.gas_used).collect::<Vec<_>>()
    );
    let (first, alloc) =
        (&blocks[1]["transactions"][0], exported["chains"][0]["genesis"]["alloc"].as_object().unwrap());
    let callee: Address = first["to"].as_str().unwrap().parse().unwrap();
    assert!(alloc[&callee.to_string()]["code"].as_str().unwrap().len() > 1_000);
    let rollups =
        export::transactions(parse(&folder, &calling("op-like", &generator("byState"))).unwrap().model())
            .unwrap();
    assert_eq!(rollups["chains"].as_array().unwrap().len(), 2);
}

#[test]
fn a_broadcast_keeps_its_addresses_its_chain_and_its_time() {
    let (folder, sender) = (folder(), Address::repeat_byte(0x11));
    let code =
        hex::decode(serde_json::from_str::<Value>(ORDERS).unwrap()["bytecode"].as_str().unwrap()).unwrap();
    let factory = address!("0x4e59b44847b379578588920cA78FbF26c0B4956C");
    let addresses = [sender.create(7), factory.create2_from_code([9; 32], &code)];
    let entry = |kind: &str, at: Address, to: Option<Address>, input: &[u8], nonce: &str| {
        json!({ "transactionType": kind, "contractName": "Orders", "contractAddress": at,
            "transaction": { "from": sender, "to": to, "value": "0x0", "input": hex::encode_prefixed(input), "nonce": nonce } })
    };
    let transactions = [
        entry("CREATE", addresses[0], None, &code, "0x7"),
        entry("CREATE2", addresses[1], Some(factory), &[&[9; 32], &code[..]].concat(), "0x8"),
    ];
    let file = json!({ "transactions": transactions, "receipts": [{ "blockNumber": "0x10" }], "chain": 8453, "timestamp": 1_800_000_000_123_u64 });
    for (path, content) in [
        ("broadcast/Deploy.s.sol/8453/run-latest.json", file.to_string()),
        ("out/Orders.sol/Orders.json", ORDERS.to_owned()),
    ] {
        let path = folder.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    let application = r#"contracts: [(name: "handler", artifact: "Handler.json", args: ["Orders-2"])],
        setup: [(broadcast: "broadcast/Deploy.s.sol/8453/run-latest.json"), (to: "Orders", call: "grow"), (deploy: "handler")],
        calls: [(to: "handler", call: "byState", generator: true)]"#;
    let record = run_in(&folder, &text("op-like", application)).unwrap();
    assert_eq!(record.applications[0].revert_share(), Some(0.0));
    let lines = contracts::described(record.model());
    assert!(lines[0].ends_with("chain id 8453, set-up in block 16 at UNIX time 1800000000"), "{lines:?}");
    assert_eq!(lines[2..], [format!("{} Orders", addresses[0]), format!("{} Orders-2", addresses[1])]);
    assert_eq!(parse(&folder, &written::file(&record.model)).unwrap().base, record.model);
    let error = parse(&folder, &text("L1", &format!("{application}, chain_id: 1"))).unwrap_err();
    assert!(error.contains("was broadcast to chain 8453, and the application is on chain 1"), "{error}");
}
