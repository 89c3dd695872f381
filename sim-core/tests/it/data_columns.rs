//! Custody by stake, and the work on data columns.

use crate::beacon_support::{assert_within, columns_ms, measured, run};
use sim_core::{ReportMeta, RunRecord, WriteOptions, analyse, read_results, write_results};

/// Six blobs that are in no blobpool, on supernodes.
fn supernodes(columns: &str, more: &[&str]) -> RunRecord {
    let free =
        r#"chain.data_columns=(verify: "0 s", verify_cell: "0 s", extend: "0 s", reconstruct: "1 min")"#;
    let columns = format!("chain.data_columns.{columns}");
    let set = ["chain.blobs=(others: 6, supernodes: 1, pooled: 0)", "run.blocks=2", free, &columns];
    run(&[&set, more].concat())
}

#[test]
fn a_supernode_verifies_all_columns_or_reconstructs_from_half_of_them() {
    let cores = f64::from(supernodes("verify=0 s", &[]).model.nodes.hardware[0].0.cores / 2);
    let all_ms = 128.0 * 6.0 * 20.0 / cores;
    // The first message is also verified at the nodes before.
    assert_within(columns_ms(&supernodes("verify_cell=20 ms", &[])), all_ms, all_ms * 1.25);
    let halved = supernodes("verify_cell=20 ms", &["chain.data_columns.reconstruct=10 ms"]);
    assert_within(columns_ms(&halved), all_ms / 2.0, all_ms * 0.75);
}

#[test]
fn cells_from_the_blobpool_take_time_to_compute() {
    let from_pool = |extend: &str| {
        columns_ms(&supernodes(
            extend,
            &["chain.blobs.pooled=1", "chain.blobs.others=1", "chain.data_columns.verify=1 s"],
        ))
    };
    assert_within(from_pool("extend=300 ms") - from_pool("extend=0 s"), 295.0, 305.0);
}

#[test]
fn a_node_keeps_a_column_for_every_32_eth() {
    // How many more messages per block a node with the larger stake receives for the first time.
    let more = |stake: u32, smallest_eth: u32| {
        let record = run(&[
            "run.blocks=2",
            r#"nodes.hardware={"datacenter": 1, "attester": 1}"#,
            &format!(r#"nodes.stake=ByHardware({{"datacenter": {stake}, "attester": 1}})"#),
            "chain.blobs=(others: 1, supernodes: 0, pooled: 0)",
            &format!("chain.data_columns=(smallest_stake_eth: {smallest_eth})"),
        ]);
        let mut nodes: Vec<_> = record.nodes.iter().map(|node| (node.stake, node.first_arrivals)).collect();
        nodes.sort_unstable();
        let (small, large) = (nodes[5], nodes[nodes.len() - 5]);
        (large.1 as f64 - small.1 as f64) / record.blocks.len() as f64
    };
    // Of 16 subnets, a node with 256 ETH keeps one, one with 1,024 ETH four, and one with 4,096 ETH or more all.
    assert_within(more(4, 0), -1.0, 1.0);
    assert_within(more(4, 256), 2.0, 4.5);
    assert_within(more(40, 256), 14.0, 16.0);
}

#[test]
fn observers_see_the_columns_as_they_leave_the_publisher() {
    let pair = ["nodes.count=2", "network.topology=FullMesh", "network.jitter=Off"];
    let (watched, plain) = (supernodes("observers=All", &pair), supernodes("verify=0 s", &pair));
    assert_eq!((&watched.blocks, &watched.node_blocks), (&plain.blocks, &plain.node_blocks));
    assert!(plain.slots.iter().all(|slot| slot.sightings.is_empty()));
    let (subnets, bytes) = watched.model.chains[0].blobs.as_ref().unwrap().messages(6);
    for (_, slot) in measured(&watched) {
        let mut times: Vec<u64> = slot.sightings.iter().filter_map(|sighting| sighting.seen_ns).collect();
        times.sort_unstable();
        // At 1 Gbit/s a byte takes 8 ns.
        assert!(
            times.len() == subnets as usize && times.windows(2).all(|pair| pair[1] - pair[0] == 8 * bytes),
            "{times:?}"
        );
    }
}

#[test]
fn an_observer_verifies_its_first_columns_at_once_and_later_ones_in_turn() {
    let pair = [
        "nodes.count=2",
        "network.topology=FullMesh",
        "chain.blobs.subnets=128",
        "chain.data_columns.verify=20 ms",
        "chain.data_columns.verify_cell=0 s",
    ];
    for (_, slot) in measured(&supernodes("observers=All", &pair)) {
        let waits_ms = slot
            .sightings
            .iter()
            .map(|sighting| (sighting.verified_ns.unwrap() - sighting.seen_ns.unwrap()) as f64 / 1e6);
        assert_eq!(waits_ms.clone().fold(f64::MAX, f64::min), 20.0);
        assert!(waits_ms.fold(0.0, f64::max) > 100.0);
    }
}

#[test]
fn columns_that_observers_compute_first_are_told_apart() {
    let slow = ["chain.blobs.pooled=1", "chain.blobs.others=1", "chain.data_columns.verify=1 s"];
    let record = supernodes("observers=Node(7)", &slow);
    let times: Vec<_> = measured(&record).into_iter().flat_map(|(_, slot)| &slot.sightings).collect();
    assert!(times.iter().any(|sighting| sighting.computed_ns.is_some()));
    assert!(times.iter().all(|sighting| sighting.seen_ns.is_some() != sighting.computed_ns.is_some()));
    assert!(record.warnings.iter().any(|text| text.message.starts_with("No observer received")));
}

#[test]
fn only_observers_count_and_their_sightings_are_stored() {
    let [all, one] = ["observers=All", "observers=Node(7)"].map(|key| supernodes(key, &[]));
    let pairs = || {
        all.slots
            .iter()
            .zip(&one.slots)
            .flat_map(|(all, one)| all.sightings.iter().zip(&one.sightings))
            .map(|(all, one)| (all.seen_ns, one.seen_ns))
    };
    assert!(pairs().all(|(all, one)| all <= one || one.is_none()) && pairs().any(|(all, one)| all < one));
    let (records, folder) = (std::slice::from_ref(&one), tempfile::tempdir().unwrap());
    let path = folder.path().join("results");
    write_results(&path, records, &analyse(records), &ReportMeta::default(), &WriteOptions::default())
        .unwrap();
    assert_eq!(read_results(&path).unwrap().records[0].slots, one.slots);
}
