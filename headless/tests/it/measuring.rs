//! Commands that measure this machine.

use std::path::Path;
use std::process::Output;

fn called_in(folder: &Path, args: &[&str]) -> Output {
    crate::command().args(args).current_dir(folder).env_remove("LIGHTCONE_DATA").output().unwrap()
}

fn fine(folder: &Path, args: &[&str]) -> String {
    let output = called_in(folder, args);
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Refused with exit code 2 and a message, which is returned.
fn refused(folder: &Path, args: &[&str]) -> String {
    let output = called_in(folder, args);
    let message = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{args:?}: {message}");
    message
}

/// The block of the manual.
fn transfer(folder: &Path) {
    let page = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/block-files.md"))
        .unwrap();
    let block = page.split("```json transfer.json\n").nth(1).unwrap().split("```").next().unwrap();
    std::fs::write(folder.join("transfer.json"), block).unwrap();
}

#[test]
#[ignore = "measures the host for half a minute; run by .ci/full"]
fn a_machine_is_measured_and_scenarios_take_its_prices() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    transfer(folder);
    let text = fine(folder, &["calibrate", "transfer.json", "--out", "mine.ron", "--threads", "2"]);
    for snippet in ["storage_read_cold", "hash_word: hashes of 1 kB", "2 threads at once", "wrote mine.ron"] {
        assert!(text.contains(snippet), "{snippet}: {text}");
    }
    let resolved =
        fine(folder, &["check", "quickstart", "--set", "execution.profile=mine.ron", "--resolved=json"]);
    let model: serde_json::Value = serde_json::from_str(&resolved).unwrap();
    let profile = &model["chains"][0]["execution"]["profile"];
    assert_eq!((profile["name"].as_str(), profile["measured_cores"].as_u64()), (Some("mine"), Some(2)));
    // On any machine an ecrecover takes longer than an addition.
    let price = |class: &str| profile["unit_ps"][class].as_u64().unwrap();
    assert!(price("ecrecover") > 100 * price("simple") && price("simple") > 0, "{profile}");
    // A calibration of the EVM keeps the costs of the state, and the fixed cost of a block.
    let base = sim_model::execution::profile::named(sim_model::execution::profile::DEFAULT).unwrap();
    let is_kept =
        |class: &str| class.starts_with("trie_") || class.ends_with("_cold") || class == "validation_block";
    for (class, ps) in base.unit_ps.iter().filter(|(class, _)| is_kept(class)) {
        assert_eq!(price(class), *ps, "{class}");
    }
    assert!(refused(folder, &["calibrate", "--out", "mine.ron"]).contains("left as it is"));
    assert!(refused(folder, &["calibrate", "--base", "rith-2026"]).contains("reth-trie-2026"));
}

#[test]
fn blocks_are_put_on_virtual_cores() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    transfer(folder);
    let text = fine(folder, &["exec", "transfer.json", "--virtual-cores", "4,1,4", "--plot", "cores.svg"]);
    let row = text.lines().find(|line| line.starts_with("transfer") && line.contains("Block-STM")).unwrap();
    assert!(
        text.contains(" serial         1        4*  predicted") && row.split_whitespace().count() == 7,
        "{text}"
    );
    assert!(text.contains("* extrapolated: revm43-memory-2026 was measured on 2 cores"), "{text}");
    let plot = std::fs::read_to_string(folder.join("cores.svg")).unwrap();
    assert!(plot.contains("Block-STM") && plot.contains("stroke-dasharray"), "{plot}");
    let again = ["exec", "transfer.json", "--virtual-cores", "2", "--plot", "cores.svg"];
    assert!(refused(folder, &again).contains("left as it is"));
    assert!(refused(folder, &["exec", "transfer.json", "--virtual-cores", "100000"]).contains("1..=1024"));
    assert!(refused(folder, &["exec", "transfer.json", "--plot", "x.svg"]).contains("--virtual-cores"));
    let unknown = ["exec", "transfer.json", "--virtual-cores", "2", "--profile", "geht-2026"];
    assert!(refused(folder, &unknown).contains("geth-trie-2026"));
}
