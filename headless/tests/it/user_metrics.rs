//! Metrics that a scenario defines, in every command that takes a metric.

use std::fs;
use std::path::Path;

const SCENARIO: &str = r#"(
  version: 1, run: (blocks: 4, warm_up: 1), nodes: (count: 6, hardware: "datacenter"), network: (topology: FullMesh),
  consensus: Slots(committees: 1), workload: Empty, answer: "slowest",
  metrics: [
    (name: "slowest_ms", table: "node_blocks", statistic: Max, value: "(arrived_ns - slot_start_ns) / 1e6", better: Less),
    (name: "fast_share", table: "blocks", statistic: Share, value: "votes_stake / total_stake >= 0.95", better: More),
    (name: "headroom", table: "blocks", statistic: Percentile("50 %"), value: "40 - gas_limit / 1e6"),
  ],
)"#;

fn folder() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("a.ron"), SCENARIO).unwrap();
    folder
}

/// What a command prints; its arguments are separated by `|`.
fn printed(folder: &Path, code: i32, args: &str) -> String {
    let output = crate::command().args(args.split('|')).current_dir(folder).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{args}: {text}");
    text
}

fn assert_has(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "{part}: {text}"));
}

#[test]
fn a_run_answers_with_one_and_reports_all() {
    let folder = folder();
    let text = printed(folder.path(), 0, "run|a.ron|--replications|2|--probes|--out|out");
    assert_has(&text, &["  slowest_ms ", "fast_share", "100 % (63 to 100 %)", "Effect on slowest_ms"]);
    let read = |file: &str| fs::read_to_string(folder.path().join("out").join(file)).unwrap();
    let summary: serde_json::Value = serde_json::from_str(&read("summary.json")).unwrap();
    assert_eq!(summary["arms"][0]["metrics"]["headroom"], -20.0);
    assert_has(&read("report.html"), &["<td>headroom</td>", "the maximum of"]);
    // The stored model has the definitions.
    assert_has(
        &printed(folder.path(), 0, "diff|out|a.ron|--set|chain.gas_limit=30 Mgas"),
        &["headroom", "-20.0", "10.0"],
    );
    assert_has(&printed(folder.path(), 0, "explain|blocks.parquet"), &["votes_stake"]);
}

#[test]
fn a_limit_is_found_and_an_undefined_metric_ends_the_search() {
    let folder = folder();
    let find =
        "find|chain.gas_limit=30 Mgas..60 Mgas|a.ron|--replications|2|--until|headroom >= -5|--show|fast";
    for _ in ["made", "stored"] {
        assert_has(
            &printed(folder.path(), 0, &format!("{find}|--out|out")),
            &["up to 44.9 Mgas", "fast_share = 100 %"],
        );
    }
    let text =
        printed(folder.path(), 2, &format!("{find}|--set|metrics.2.value=1 / transactions|--out|other"));
    assert_has(&text, &["metrics.2.value: `headroom` is undefined", "divides by zero"]);
}

#[test]
fn shards_of_a_sweep_give_the_tables_of_one_call() {
    let folder = folder();
    let folder = folder.path();
    let sweep = r#"(version: 2, scenario: "a.ron", axes: [(path: "chain.gas_limit", values: ["30 Mgas", "60 Mgas"])], replications: Fixed(2))"#;
    fs::write(folder.join("s.ron"), sweep).unwrap();
    printed(folder, 0, "sweep|run|s.ron|--out|whole");
    printed(folder, 0, "sweep|merge|s.ron|--out|whole");
    for shard in ["1", "2"] {
        printed(folder, 0, &format!("sweep|run|s.ron|--shard|{shard}/2|--out|part{shard}"));
    }
    printed(folder, 0, "sweep|merge|s.ron|--from|part2|--out|part1");
    for table in ["runs.parquet", "points.parquet"] {
        let [whole, merged] = ["whole", "part1"].map(|out| fs::read(folder.join(out).join(table)).unwrap());
        assert!(whole == merged, "{table}");
    }
    assert_has(&fs::read_to_string(folder.join("part1/SCHEMA.md")).unwrap(), &["| `headroom` |"]);
    printed(folder, 0, "sweep|report|s.ron|--out|whole");
    // The axis of a negative metric reaches below zero.
    assert_has(&fs::read_to_string(folder.join("whole/plots/lines-headroom.svg")).unwrap(), &[">-20<"]);
}

#[test]
fn sensitivity_takes_one_and_a_comparison_only_those_that_are_defined_alike() {
    let folder = folder();
    assert_has(
        &printed(folder.path(), 0, "sensitivity|a.ron|--replications|2|--out|s"),
        &["slowest_ms", "latency"],
    );
    let other = SCENARIO.replace("FullMesh", "FullMesh, latency_scale: 2").replace("40 -", "50 -");
    fs::write(folder.path().join("b.ron"), other).unwrap();
    let text = printed(folder.path(), 0, "compare|a.ron|b.ron|--replications|2|--out|c");
    assert_has(&text, &["  slowest_ms ", "only if both define it in the same way"]);
    assert!(!text.contains("  headroom "), "{text}");
}
