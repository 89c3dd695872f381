//! Timing games and relays, and the messages for keys of the preset `mainnet` that cannot work.

use crate::beacon_support::{MS, assert_within, columns_ms, mainnet, measured, metric, run};
use sim_model::consensus::beacon::PublicationTime;
use sim_model::records::record::Ending;

#[test]
fn a_fixed_time_delays_every_block_by_that_time() {
    let (early, late) = (run(&[]), run(&[r#"chain.publication=(at: "2 s")"#]));
    assert!(measured(&late).iter().all(|(block, _)| block.published_ns - block.slot_start_ns == 2_000 * MS));
    let propagation = metric(&early, "arrived_p50_ms") - metric(&early, "published_p50_ms");
    assert_within(metric(&late, "arrived_p50_ms") - 2_000.0, propagation - 1.0, propagation + 1.0);
    assert_eq!(metric(&late, "head_votes_share"), 1.0);
}

#[test]
fn an_epoch_of_publication_times_has_the_measured_percentiles() {
    let record = run(&["chain.publication.slots=mainnet", "chain.builders.share=0.925", "run.blocks=64"]);
    assert_within(metric(&record, "published_p50_ms"), 1_450.0, 1_630.0);
    assert_within(metric(&record, "published_p90_ms"), 2_300.0, 2_750.0);
    assert_within(metric(&record, "relayed_share"), 0.9, 0.95);
}

#[test]
fn a_relay_publishes_after_the_signature_has_reached_it() {
    let record = run(&[
        r#"chain.publication=(at: "1 s")"#,
        r#"chain.builders=(share: 1, relay: (regions: ["ap-southeast-2"]))"#,
        "nodes.stake=ByHardware({\"datacenter\": 1})",
    ]);
    let remote: Vec<_> = measured(&record)
        .into_iter()
        .filter(|(block, slot)| slot.relay != Some(block.proposer.into()))
        .collect();
    assert!(remote.len() > 4);
    for (block, slot) in remote {
        assert!(slot.builder.is_some() && slot.signed_ns == Some(1_000 * MS));
        // From Frankfurt to Sydney.
        assert_within((block.published_ns - block.slot_start_ns) as f64 / 1e6, 1_100.0, 1_200.0);
    }
}

#[test]
fn a_signature_does_not_wait_behind_blobs_on_their_way_to_the_relay() {
    let record = run(&[
        "nodes.count=4",
        "network.links=MaxMin",
        "network.topology=FullMesh",
        r#"network.connections.window="128 kB""#,
        r#"chain.publication=(at: "1 s")"#,
        r#"chain.builders=(share: 1, relay: (regions: ["ap-southeast-2"]), builder: (regions: ["ap-southeast-2"]))"#,
        "chain.blobs=(others: 6)",
        r#"chain.blob_pool=(private: 0, max_age: "700 ms")"#,
    ]);
    // Three blobs take three round trips of 250 ms. The signature needs half of one.
    let published = measured(&record).into_iter().map(|(block, _)| block.published_ns - block.slot_start_ns);
    assert_within(published.max().expect("a block") as f64 / 1e6, 1_115.0, 1_135.0);
}

#[test]
fn slots_are_missed_while_relays_drop_their_blocks() {
    let record = run(&[
        "run.blocks=24",
        "chain.builders=(share: 1, relays: 2, count: 2)",
        r#"interventions=[(at: "166 s", change: Behave(of: Where(role: Relay), drops: "100 %"))]"#,
    ]);
    assert_eq!(metric(&record, "missed_slots_share"), 0.5);
}

#[test]
fn a_run_does_not_wait_for_a_block_that_never_reached_its_relay() {
    let record = run(&[
        "chain.builders=(share: 1, relays: 2, count: 2)",
        r#"interventions=[(at: "30 s", change: Behave(of: Where(role: Builder), drops: "100 %")), (at: "70 s", change: Behave())]"#,
    ]);
    assert!(record.blocks.iter().any(|block| block.measured && block.published_ns == 0));
    assert_eq!(record.measurement(0).ending, Ending::Complete);
}

#[test]
fn the_machines_of_relays_change_no_stake() {
    let stakes = |relays: &str| {
        let record = run(&["run.blocks=1", r#"nodes.stake=ByHardware({"datacenter": 1})"#, relays]);
        record.nodes.iter().map(|node| node.stake).collect::<Vec<_>>()
    };
    assert_eq!(stakes(r#"chain.builders.relay.up="10 Mbit/s""#), stakes("chain.builders.share=1"));
}

#[test]
fn proposers_build_locally_until_the_builder_has_been_back_for_a_slot() {
    let record = run(&[
        r#"chain.builders=(share: 1, builder: (regions: ["ap-southeast-2"]))"#,
        r#"interventions=[(at: "20 s", change: Kill(Region("ap-southeast-2"))), (at: "59 s", change: Restore(All))]"#,
    ]);
    let built: Vec<u32> =
        record.slots.iter().filter(|slot| slot.builder.is_some()).map(|slot| slot.slot).collect();
    assert!(
        built.contains(&1) && built.contains(&9) && built.iter().all(|slot| !(2..=5).contains(slot)),
        "{built:?}"
    );
}

#[test]
fn blocks_after_the_deadline_are_reorganised_out_and_silent_proposers_miss_their_slots() {
    let late = run(&[r#"chain.publication=(at: "5 s", share: 0.125)"#, "run.blocks=32"]);
    let blocks = measured(&late);
    let (stale, kept): (Vec<_>, Vec<_>) =
        blocks.iter().map(|(block, _)| *block).partition(|block| block.is_stale());
    assert!(
        stale.len() >= 2 && stale.iter().all(|block| block.published_ns - block.slot_start_ns == 5_000 * MS)
    );
    assert!(kept.len() >= 28);
    let silent = run(&[r#"chain.publication=(at: "0 s", missed: 0.25)"#, "run.blocks=32"]);
    assert_eq!(metric(&silent, "missed_slots_share"), 0.25);
}

#[test]
fn the_strategy_publishes_larger_blocks_earlier() {
    let at = |gas: &str| {
        let set = [
            r#"chain.publication=(margin: "500 ms", per_mb: "1 s")"#,
            "workload=Fill(Calldata)",
            "run.blocks=2",
            gas,
        ];
        let record = run(&set);
        assert_eq!(metric(&record, "head_votes_share"), 1.0);
        (metric(&record, "published_p50_ms"), measured(&record)[0].0.size_bytes as f64 / 1e6)
    };
    let ((small_ms, small_mb), (large_ms, large_mb)) =
        (at("chain.gas_limit=4 Mgas"), at("chain.gas_limit=40 Mgas"));
    assert_within(small_ms, 3_450.0 - 1_000.0 * small_mb, 3_500.0 - 1_000.0 * small_mb);
    assert_within((small_ms - large_ms) / (large_mb - small_mb), 1_000.0, 1_100.0);
}

#[test]
fn impossible_values_are_refused_with_their_cause() {
    for (set, cause) in [
        (r#"chain.publication=(at: "13 s")"#, "is not inside the slot of 12 s"),
        (r#"chain.publication=(at: "1 s", margin: "1 s")"#, "`at` and `margin` both say"),
        (r#"chain.publication.region="us-east-9""#, "no region `us-east-9`"),
        ("chain.epochs=()", "write `(slots: 32)` to turn it on"),
        ("chain.builders.share=1.2", "chain.builders.share"),
        (
            "chain.attestations.validators=2000",
            "2,000 validators cannot fill 64 committees in each of 32 slots",
        ),
        (r#"chain.sidecars=[(from: Provers(2), needed: 3, size: "1 kB")]"#, "chain.sidecars.0.needed"),
    ] {
        let message = mainnet(&[set]).err().unwrap_or_else(|| panic!("{set} was accepted"));
        assert!(message.contains(cause), "{message}");
    }
}

#[test]
fn another_slot_moves_the_deadlines_and_the_publication_times() {
    assert_eq!(mainnet(&[]).unwrap().warnings, []);
    let scenario = mainnet(&["chain.slot=6 s"]).unwrap();
    let clock = scenario.base.chains[0].consensus.slots().unwrap();
    assert_eq!([clock.attest_by_ns, clock.aggregate_by_ns], [2_000 * MS, 4_000 * MS]);
    let publication = scenario.base.chains[0].beacon.as_ref().and_then(|beacon| beacon.publication.as_ref());
    let Some(PublicationTime::Drawn(times)) = publication.map(|publication| &publication.time) else {
        panic!("the times are drawn");
    };
    assert_eq!(times.draw([500_000; 2], true, false).0 / MS, 763);
    assert_eq!(scenario.warnings, []);
}

#[test]
fn local_blocks_lack_the_private_order_flow_and_builders_catch_up_on_it() {
    let users = r#"workload=Users(rate: "10 tx/s", accounts: 1000, mix: {"transfer": 1})"#;
    let sizes = |share: &str| {
        let record = run(&[users, "run.blocks=16", "chain.builders=(private: 0.75)", share]);
        let blocks = measured(&record)
            .into_iter()
            .map(|(block, slot)| (slot.builder.is_none(), f64::from(block.transactions)));
        blocks.collect::<Vec<_>>()
    };
    let mean = |blocks: &[(bool, f64)], is_wanted: fn(bool) -> bool| {
        let wanted = blocks.iter().filter(|(is_local, _)| is_wanted(*is_local));
        wanted.clone().map(|(_, transactions)| transactions).sum::<f64>() / wanted.count() as f64
    };
    let mixed = sizes("chain.builders.share=0.7");
    assert_within(mean(&mixed, |is_local| is_local), 22.0, 38.0);
    assert_within(mean(&mixed, |_| true), 105.0, 135.0);
    // Nobody sends to builders that never build.
    assert_within(mean(&sizes("chain.builders.share=0"), |_| true), 110.0, 130.0);
}

#[test]
fn among_residential_nodes_builders_and_relays_are_in_data_centres() {
    let with = |relays: &str| {
        let slow =
            ["nodes.hardware=attester", "chain.blobs=(others: 14, supernodes: 0, pooled: 0)", "run.blocks=2"];
        columns_ms(&run(&[&slow[..], &[relays]].concat()))
    };
    let usual = with("chain.builders=(share: 1)");
    assert!(
        usual < 1_000.0 && with(r#"chain.builders=(share: 1, relay: (hardware: "attester"))"#) > 2.0 * usual
    );
}

#[test]
fn relays_refuse_a_signature_after_their_cutoff() {
    let published = |cutoff: &str| {
        let record = run(&[
            r#"chain.publication=(at: "3 s")"#,
            &format!(r#"chain.builders=(share: 1, cutoff: "{cutoff}")"#),
        ]);
        1.0 - metric(&record, "missed_slots_share")
    };
    assert_eq!([published("2.9 s"), published("3.1 s")], [0.0, 1.0]);
}

#[test]
fn defaults_of_relays_that_decide_a_scenario_draw_a_warning() {
    let warns = |set: &[&str], key: &str| {
        mainnet(set).expect("valid").warnings.iter().any(|warning| warning.to_string().contains(key))
    };
    let late = r#"chain.publication=(at: "4.5 s")"#;
    assert!(warns(&[late], "chain.builders.cutoff") && !warns(&[], "chain.builders.cutoff"));
    assert!(!warns(&[late, "chain.builders.cutoff=5 s"], "chain.builders.cutoff"));
    assert!(warns(&["chain.builders.share=0.3"], "chain.builders.private"));
    assert!(!warns(&["chain.builders.share=0.3", "chain.builders.private=0.5"], "chain.builders.private"));
}
