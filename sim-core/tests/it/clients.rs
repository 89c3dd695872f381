//! The times of consensus and validator clients.

use crate::beacon_support::{assert_within, mainnet, measured, metric, run};
use sim_core::RunRecord;

fn with_clients(attestations: &str, more: &[&str]) -> RunRecord {
    let attestations = format!("chain.attestations=(validators: 1600, waiting: 0, {attestations})");
    run(&[&["chain.epochs=(slots: 4, until_final: false)", &attestations], more].concat())
}

/// By measured block: its slot, and the median time from its arrival until a node had executed it, ms.
fn imports_ms(record: &RunRecord) -> Vec<(u32, f64)> {
    let between =
        |times: [Option<u64>; 2]| (times[1].expect("executed") - times[0].expect("arrived")) as f64 / 1e6;
    let blocks = measured(record).into_iter();
    blocks
        .map(|(block, _)| {
            (block.slot, between([block.arrival_quantiles_ns[0], block.verified_quantiles_ns[0]]))
        })
        .collect()
}

#[test]
fn a_client_scales_the_import_and_the_work_on_the_first_block_of_an_epoch() {
    // With these medians, each client takes its measured times. Executing an empty block takes none under this profile.
    for (client, import_ms, first_block_ms) in [("grandine", 170.0, 320.0), ("lighthouse", 430.0, 1_720.0)] {
        let keys = format!(r#"import: "345 ms", import_p90: 1, clients: {{ "{client}": 1 }}"#);
        for (slot, ms) in imports_ms(&with_clients(
            &keys,
            &["chain.epochs.first_block=1200 ms", "execution.profile=trie-2026"],
        )) {
            let expected = import_ms + if slot % 4 == 0 { first_block_ms } else { 0.0 };
            assert_within(ms, expected - 1.0, expected + 5.0);
        }
    }
}

#[test]
fn the_work_on_an_epochs_first_block_follows_its_arrival_however_late_that_is() {
    let set = ["chain.epochs.first_block=1 s", r#"chain.publication=(at: "3.2 s")"#, "consensus.boost=0"];
    for (block, _) in measured(&with_clients(r#"import: "0 s", import_p90: 1"#, &set)) {
        assert_eq!(2 * block.timely_stake < block.total_stake, block.slot % 4 == 0, "slot {}", block.slot);
    }
}

#[test]
fn signing_delays_attestations_and_does_not_change_them() {
    let [at_once, slow] = ["0 s", "400 ms"].map(|time| {
        // Attestations that are signed at once would queue for verification.
        with_clients(
            &format!(r#"import: "0 s", verify: "0 s", signing: "{time}""#),
            &[r#"chain.publication=(at: "3.9 s")"#],
        )
    });
    assert_within(metric(&slow, "attested_p50_ms") - metric(&at_once, "attested_p50_ms"), 300.0, 500.0);
    assert_eq!([&at_once, &slow].map(|record| metric(record, "head_votes_share")), [1.0; 2]);
}

#[test]
fn unknown_clients_and_weights_without_a_sum_are_refused() {
    let error =
        |clients: &str| mainnet(&[&format!("chain.attestations.clients={clients}")]).expect_err("refused");
    assert!(error(r#"{"lighthous": 1}"#).contains("lighthouse"));
    assert!(error(r#"{"teku": 0}"#).contains("no client has a weight above 0"));
}
