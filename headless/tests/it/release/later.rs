//! Files of a later version are refused with their version named, and reading those of an earlier one leaves them as they are.

use super::{copy, fine, fixture, fourth};
use sim_core::link::Link;
use sim_core::sweep::find::kept::Kept;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// The bytes of all files below a folder.
fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            files.extend(contents(&path));
        } else {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

/// A copy of the fourth release's files, in `files`.
fn workspace() -> (TempDir, PathBuf) {
    let home = tempfile::tempdir().unwrap();
    let files = home.path().join("files");
    copy(&fourth(), &files);
    (home, files)
}

fn replace(file: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "{}", file.display());
    fs::write(file, text.replace(from, to)).unwrap();
}

/// The command takes its input as invalid, names the `version`, and changes no file.
fn assert_refused(folder: &Path, arguments: &[&str], version: &str) {
    let before = contents(folder);
    let output = crate::command().args(arguments).current_dir(folder).output().unwrap();
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.code() == Some(2) && message.contains(version),
        "{arguments:?}: {}: {message}",
        output.status
    );
    assert!(contents(folder) == before, "{arguments:?} changed a file");
}

#[test]
fn input_files_of_a_later_version_are_refused_for_their_version_and_not_for_their_keys() {
    let (_home, folder) = workspace();
    let scenario = "(future: [1], version: 99, nodes: 5)";
    for (name, text) in [
        ("later.ron", scenario),
        ("later-sweep.ron", r#"(future: [1], version: 99, scenario: "small.ron", axes: 5)"#),
        ("profile.ron", "(future: [1], trie: 5, version: 99)"),
        ("profiled.ron", r#"(version: 1, execution: (profile: "profile.ron"))"#),
        ("block.json", r#"{"transactions": 5, "schema": "evm-block/99"}"#),
    ] {
        fs::write(folder.join(name), text).unwrap();
    }
    replace(&folder.join("fork.json"), "lightcone-fork/1", "lightcone-fork/99");
    let link = Link::new("later", scenario).url("https://example.org/").unwrap();
    assert_refused(&folder, &["check", "later.ron"], "99; this program reads version");
    // A link is opened by writing its text into a file.
    fs::write(folder.join("linked.ron"), fine(&format!("new --from {link}"), &[])).unwrap();
    assert_refused(&folder, &["check", "linked.ron"], "99; this program reads version");
    assert_refused(&folder, &["sweep", "plan", "later-sweep.ron"], "99; this program reads version");
    assert_refused(&folder, &["check", "profiled.ron"], "99; this program reads version");
    assert_refused(&folder, &["exec", "block.json"], "evm-block/99");
    assert_refused(&folder, &["check", "fork.ron"], "lightcone-fork/99");
}

#[test]
fn folders_of_a_later_version_are_refused_and_left_alone() {
    let (_home, folder) = workspace();
    replace(&folder.join("results/small/manifest.json"), "lightcone-result/1", "lightcone-result/99");
    assert_refused(&folder, &["diff", "results/small", "small.ron"], "lightcone-result/99");

    for run in contents(&folder.join("sweep/runs")).keys() {
        replace(run, "lightcone-run/2", "lightcone-run/99");
    }
    assert_refused(&folder, &["sweep", "merge", "sweep"], "lightcone-run/99");
    replace(&folder.join("sweep/sweep.json"), "lightcone-sweep/1", "lightcone-sweep/99");
    assert_refused(&folder, &["sweep", "status", "sweep"], "lightcone-sweep/99");
    for verb in ["run", "merge"] {
        assert_refused(&folder, &["sweep", verb, "grid.ron", "--out", "sweep"], "lightcone-sweep/99");
    }

    replace(&folder.join("find/find.json"), "lightcone-find/1", "lightcone-find/99");
    let search = [
        "find",
        "network.latency_scale=1..2",
        "small.ron",
        "--until",
        "verified_p95 <= 4 s",
        "--out",
        "find",
    ];
    assert_refused(&folder, &search, "lightcone-find/99");
    let answers = folder.join("find/answers/network.latency_scale-2c608f5d");
    replace(&answers.join("answers.json"), "lightcone-limits/1", "lightcone-limits/99");
    assert!(Kept::read(&answers).unwrap_err().contains("lightcone-limits/99"));

    fs::create_dir(folder.join("compared")).unwrap();
    fs::write(folder.join("compared/compare.json"), r#"{"format": "lightcone-compare/99"}"#).unwrap();
    assert_refused(
        &folder,
        &["compare", "small.ron", "small.ron", "--out", "compared"],
        "lightcone-compare/99",
    );
}

#[test]
fn a_migration_leaves_its_source_as_it_is() {
    let home = tempfile::tempdir().unwrap();
    let (result, sweep) = (home.path().join("result"), home.path().join("sweep"));
    copy(&fixture("result"), &result);
    copy(&fixture("in-pairs"), &sweep);
    let mut sources = contents(home.path());
    // Merging is asked to write this table again.
    sources.remove(&sweep.join("runs.parquet"));
    sim_core::read_results(&result).unwrap();
    fine("diff {} {}", &[&result, &fixture("small.ron")]);
    for verb in ["status", "merge", "report"] {
        fine(&format!("sweep {verb} {{}}"), &[&sweep]);
    }
    for (path, bytes) in sources {
        assert!(fs::read(&path).unwrap() == bytes, "{} was changed", path.display());
    }
}
