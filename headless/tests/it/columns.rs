//! `check` and `run` say how they read the user's tables.

#[test]
fn check_and_run_name_the_columns_of_each_file_once() {
    let folder = tempfile::tempdir().expect("a folder");
    let scenario = r#"(version: 2, base: "broadcast", run: (blocks: 1, warm_up: 0, replications: 1), nodes: (from: "nodes.csv"),
        network: (topology: File("edges.csv")), compare: [("slow", { "network.bandwidth": 0.5 })])"#;
    for (name, text) in [
        ("s.ron", scenario),
        ("nodes.csv", "peer_id,country,stake,agent\nx,JP,32000000000000000000,geth\ny,DE,1,reth\n"),
        ("edges.csv", "from,to,km\ny,x,9000\n"),
    ] {
        std::fs::write(folder.path().join(name), text).expect("a file");
    }
    for command in ["check", "run"] {
        let mut program = crate::command();
        let output =
            program.args([command, "s.ron"]).current_dir(&folder).output().expect("the program starts");
        assert!(output.status.success(), "{output:?}");
        let text = String::from_utf8_lossy(&output.stdout);
        for line in [
            "nodes.csv: `peer_id` as node id, `country` as location, `stake` as stake; ignored: `agent`",
            "edges.csv: `from` and `to` as connections; ignored: `km`; nodes are matched with `peer_id` of nodes.csv",
        ] {
            assert_eq!(text.matches(line).count(), 1, "{command}: {text}");
        }
    }
}

#[test]
fn check_and_run_name_the_column_unit_form_and_median_of_each_distribution_once() {
    let folder = tempfile::tempdir().expect("a folder");
    let scenario = r#"(version: 1, run: (blocks: 1, warm_up: 0, replications: 1), nodes: (count: 4), network: (topology: FullMesh),
        chain: (publication: (slots: "times.csv"), demand: "mainnet"), workload: Users(rate: "1 tx/s", accounts: 10),
        compare: [("same times", { "network.bandwidth": 0.5 }), ("own demand", { "chain.demand": "load.csv" })])"#;
    for (name, text) in [
        ("s.ron", scenario),
        ("times.csv", "us_s,count\n1,1\n1.5,2\n4,1\n"),
        ("load.csv", "slot,count\n9000001,10\n9000002,20\n9000003,60\n"),
    ] {
        std::fs::write(folder.path().join(name), text).expect("a file");
    }
    for command in [&["check"][..], &["run", "--no-probes"]] {
        let mut program = crate::command();
        let output =
            program.args(command).arg("s.ron").current_dir(&folder).output().expect("the program starts");
        assert!(output.status.success(), "{output:?}");
        let text = String::from_utf8_lossy(&output.stdout);
        for line in [
            "times.csv: `us_s` as publication time in s, `count` as weight; ignored: none; read as a histogram; \
             median 1.5 s, mean 2 s",
            "load.csv: `count` as relative demand in any unit; ignored: `slot`; read as samples; median 20, mean 30",
        ] {
            assert_eq!(text.matches(line).count(), 1, "{command:?}: {text}");
        }
        assert_eq!(text.matches("; read as ").count(), 2, "{text}");
    }
}
