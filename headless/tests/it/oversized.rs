//! Oversized scenarios are refused or run properly, also when the address space is limited.

/// Exit code and all output of `check` or `run` on one block and ten nodes, with 2.5 GB of address space.
fn limited(verb: &str, set: &[&str]) -> (Option<i32>, String) {
    let folder = tempfile::tempdir().expect("a folder");
    let text = "(version: 1, run: (blocks: 1, warm_up: 0, replications: 1), nodes: (count: 10), network: (topology: FullMesh))";
    std::fs::write(folder.path().join("large.ron"), text).expect("a file");
    let output = crate::without_cache("sh")
        .args([
            "-c",
            "ulimit -v 2500000 && exec \"$@\"",
            "sh",
            env!("CARGO_BIN_EXE_lightcone"),
            verb,
            "large.ron",
        ])
        .args(if verb == "run" { &["--threads", "1"][..] } else { &[] })
        .args(set.iter().flat_map(|setting| ["--set", setting]))
        .current_dir(folder.path())
        .output()
        .expect("the program starts");
    (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[track_caller]
fn assert_refused(set: &[&str], cause: &str) {
    for verb in ["check", "run"] {
        let (code, text) = limited(verb, set);
        assert!(code == Some(2) && text.contains(cause), "{verb} {set:?}: {code:?}\n{text}");
    }
}

const GAS: &str = "chain.gas_limit=1000 Ggas";
const MEMORY: &str = "of memory are needed";

#[test]
fn a_huge_gas_limit_makes_only_what_fits_into_a_block() {
    let (code, text) = limited("run", &[GAS, "workload=Fill(Calls)"]);
    assert!(code == Some(0) && text.contains("(`chain.size_limit`, 8 MiB)"), "{text}");
}

#[test]
fn workloads_beyond_the_memory_are_refused() {
    assert_refused(&[GAS, "workload=Fill(Storage)"], MEMORY);
    assert_refused(
        &[r#"interventions=[(at: "1 s", change: GasLimit("1000 Ggas"))]"#, "workload=Fill(Storage)"],
        MEMORY,
    );
    for kind in ["Calls", "Transfers", "Calldata", "Writes"] {
        assert_refused(&[GAS, "chain.size_limit=None", &format!("workload=Fill({kind})")], MEMORY);
    }
    assert_refused(&[GAS, "workload.rate=500 ktx/s"], MEMORY);
    assert_refused(
        &["workload.rate=1 ktx/s", r#"interventions=[(at: "1 s", change: Load("1000x"))]"#],
        MEMORY,
    );
    assert_refused(&["workload.instances=100000"], MEMORY);
}

#[test]
fn too_many_parts_are_refused_without_making_them() {
    let payload = r#"consensus=Broadcast(payload: "1 GB", interval: "1 h")"#;
    for key in ["network.gossip", "network.protocols.Block"] {
        let coded = format!(r#"{key}=Coded(redundancy: 10, set: 1, part: "100 B")"#);
        assert_refused(&[payload, &coded], "100,000,000 erasure-coded chunks");
    }
    let network = ["nodes.count=20000", "network.topology=RandomRegular(degree: 8)"];
    for gossip in
        ["Coded(set: 32, part: \"10 kB\")", "Chunks(chunks: 4096)", "Columns(columns: 1024, custody: 1024)"]
    {
        assert_refused(&[payload, network[0], network[1], &format!("network.gossip={gossip}")], MEMORY);
    }
}

#[test]
fn network_coding_and_backlogs_of_batches_beyond_the_memory_are_refused() {
    let coded = "network.gossip=Rlnc(chunks: 64, peers: 255, per_peer: 64)";
    let network = ["nodes.count=100000", "network.topology=RandomRegular(degree: 8)", "network.links=Fifo"];
    assert_refused(
        &[&network[..], &[r#"consensus=Broadcast(payload: "1 MB")"#, "workload=Empty", coded]].concat(),
        MEMORY,
    );
    let opaque = r#"workload=Opaque(rate: "10000 ktx/s", size: "1 MB", bundle: "1 ms")"#;
    assert_refused(&["nodes.count=100", "consensus=Voting()", "chain.batches=Optimistic", opaque], MEMORY);
}

#[test]
fn attestations_and_blobpools_beyond_the_memory_are_refused() {
    let attestations = r#"chain.attestations=(validators: 10000000, bundle: "0 B")"#;
    assert_refused(&["chain.epochs=(slots: 1)", attestations], MEMORY);
    let network = ["nodes.count=20000", "network.topology=RandomRegular(degree: 70)"];
    let blobs = r#"chain.blobs=(schedule: "bpo2", max: 4096, others: 4096)"#;
    assert_refused(&[network[0], network[1], blobs, "chain.blob_pool=(per_transaction: 1)"], MEMORY);
}

#[test]
fn the_transactions_of_views_that_outlast_their_slot_are_counted() {
    let load = [GAS, "workload.rate=50 ktx/s", "run.blocks=200"];
    assert_refused(
        &[
            &load[..],
            &[
                "consensus=Voting(pipelined: true, votes_to: NextLeader, timeout: \"2 s\", recovers: true)",
                "chain.slot=\"1 ms\"",
            ],
        ]
        .concat(),
        MEMORY,
    );
}
