//! Runs that can measure nothing are refused, and the others name what limits them.

use crate::common::uniform::{parse, run_text};
use sim_core::analyse;
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::bottleneck::first_probes;
use sim_scenario::estimate::run::guessed;

const SMALL: &str = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 1), nodes: (count: 24, hardware: "datacenter"), workload: Empty)"#;
const VENUES: [&str; 2] =
    [r#"economy=(demand: (rate: "50 tx/s"))"#, "rollups=[Fleet(count: 2, followers: 0, proof: Off)]"];

#[test]
fn users_are_not_measured_in_one_block() {
    let cases: [&[&str]; 3] = [&VENUES, &VENUES[1..], &["workload=Users()", "answer=user_included_p95_ms"]];
    for set in cases {
        parse(SMALL, set).expect("two blocks");
        assert!(
            parse(SMALL, &[set, &["run.blocks=1"]].concat()).expect_err("one block").contains("run.blocks")
        );
    }
    parse(SMALL, &["workload=Users()", "run.blocks=1"]).expect("the block itself is measured");
}

#[test]
fn a_probe_halves_the_work_on_columns_without_epochs() {
    let text = r#"(version: 2, base: "mainnet-glamsterdam", nodes: (count: 80), chain: (epochs: None, blobs: (others: 21)))"#;
    let halving_probes = |set: &[&str]| {
        let base = parse(text, set).expect("a scenario").base;
        let verify_ns =
            |model: &sim_core::Model| Some(model.chains[0].beacon.as_ref()?.data_columns?.verify_ns);
        first_probes(&base)
            .iter()
            .filter(|probe| verify_ns(probe) == verify_ns(&base).map(|ns| ns / 2))
            .count()
    };
    assert_eq!([halving_probes(&[]), halving_probes(&["chain.blobs.others=0"])], [1, 0]);
}

#[test]
fn the_answer_names_the_bottleneck_of_a_congested_arm() {
    let fleet =
        r#"rollups=[Fleet(followers: 0, proof: Off, demand: (rate: "20 tx/s", mix: { "transfer": 1 }))]"#;
    // The second has room for 10 of the 40 transfers per block.
    let records = ["seed=1", "rollups.0.gas_limit=210 kgas"].map(|change| run_text(SMALL, &[fleet, change]));
    let names_it =
        |records: &[_]| analyse(records).answer.bottleneck.contains(RollupBottleneck::GasLimit.name());
    assert_eq!([names_it(&records[..1]), names_it(&records)], [false, true]);
}

#[test]
fn the_estimate_leaves_out_the_actions_that_are_priced_out() {
    let transactions = |rate: &str| {
        guessed(&parse(SMALL, &[VENUES[0], VENUES[1], rate]).expect("a scenario").base, false).transactions
    };
    let [high, higher] = ["economy.demand.rate=5 ktx/s", "economy.demand.rate=50 ktx/s"].map(transactions);
    // Two rollups have a target of 20 Mgas/s together, which is about 100 of these transactions per second, for 36 s.
    assert!((3_000.0..5_000.0).contains(&high) && (higher / high - 1.0).abs() < 1e-6, "{high}, {higher}");
}
