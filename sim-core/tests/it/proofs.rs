//! Proofs that blocks cause, and votes that wait for them.

use crate::beacon_support::{assert_within, metric, run};
use sim_core::RunRecord;

fn proved(proofs: &str, set: &[&str]) -> RunRecord {
    run(&[&["run.blocks=3", &format!(r#"chain.sidecars=[(holds: Proof, size: "1 kB", {proofs})]"#)], set]
        .concat())
}

#[test]
fn proofs_follow_the_block_by_the_proving_time_of_its_gas() {
    let record = proved(
        r#"from: Provers(4), delay: "1 s + 100 ms * gas_used / 1 Mgas""#,
        &["workload=Fill(Hashes)", "chain.gas_limit=10 Mgas"],
    );
    assert_within(metric(&record, "proofs_p95_ms") - metric(&record, "arrived_p50_ms"), 1_980.0, 2_030.0);
}

#[test]
fn votes_wait_only_for_proofs_that_are_needed() {
    let votes =
        |proofs: &str| metric(&proved(&format!("from: Provers(4), {proofs}"), &[]), "head_votes_share");
    assert_eq!(votes(r#"delay: "5 s""#), 1.0);
    assert_eq!(votes(r#"delay: "3 s", needed: 4, awaited_by: Verification"#), 1.0);
    assert_within(votes(r#"delay: "5 s", needed: 1, awaited_by: Verification"#), 0.0, 0.03);
}

#[test]
fn a_key_of_a_named_sidecar_is_explained_and_can_be_searched() {
    assert!(sim_core::explain::number_kind("chain.sidecars.proofs.size").is_some());
    assert!(sim_core::explain::explain("chain.sidecars.proofs.delay").is_ok());
    assert!(sim_core::explain::explain("chain.sidecars.proofs").is_err());
}

#[test]
fn the_chain_recovers_from_an_outage_of_its_provers() {
    let outage = r#"interventions=[(at: "20 s", change: Kill(Region("ap-southeast-2"))), (at: "50 s", change: Restore(All))]"#;
    let record = proved(
        r#"from: Provers(1), awaited_by: Verification, prover: (regions: ["ap-southeast-2"])"#,
        &["run.blocks=12", outage],
    );
    let (during, last) = (&record.blocks[2], record.blocks.last().expect("blocks"));
    assert!(during.timely_stake * 10 < during.total_stake, "{during:?}");
    assert!(last.canonical && last.timely_stake == last.total_stake, "{last:?}");
}

#[test]
fn k_of_n_proofs_do_not_wait_for_a_distant_prover() {
    let accepted = |needed: u32| {
        let proofs = format!(
            r#"from: Provers(3), needed: {needed}, awaited_by: Verification,
            prover: (regions: ["eu-central-1", "eu-central-1", "ap-southeast-2"])"#
        );
        metric(&proved(&proofs, &[]), "verified_p50_ms")
    };
    // The block goes to Sydney, and the proof comes back.
    assert_within(accepted(3) - accepted(2), 200.0, 400.0);
}
