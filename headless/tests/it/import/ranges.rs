//! Ranges, `latest`, resuming, and continuing without proofs, on a chain with anvil's genesis.

use super::node::{Answer, Node};
use super::{Outcome, chain, import, text};
use serde_json::{Value, json};
use std::sync::{Mutex, mpsc};

fn answers() -> impl Fn(&str, &Value) -> Answer + Send + Sync + use<> {
    let [first, second] = chain::development().map(|chain| chain.answers());
    move |method, params| match method {
        "eth_blockNumber" => Answer::Result(json!("0x2")),
        "eth_getBlockByNumber" if params[0] == "0x2" => second(method, params),
        _ => first(method, params),
    }
}

fn numbers(outcome: &Outcome) -> Vec<u64> {
    outcome.files.iter().map(|file| file["env"]["number"].as_u64().unwrap()).collect()
}

#[test]
fn a_proof_that_contradicts_the_header_names_the_option_to_go_on() {
    let node = Node::start(answers());
    let refused = Outcome::from(&node, &["1"]);
    refused.says(1, "does not lead to the state root").says(1, "--allow-unproven");
    assert!(refused.stderr.len() < 250 && refused.files.is_empty(), "{}", refused.stderr);
    let allowed = Outcome::from(&node, &["1", "--allow-unproven"]);
    allowed.says(0, "warning: block 1: the state is not proven: the node's proof of");
    assert!(allowed.stdout.ends_with("state not proven\n"), "{}", allowed.stdout);
    assert!(allowed.files[0]["source"].as_str().unwrap().ends_with("not proven"));
    Outcome::from(&node, &["2", "--allow-unproven"]).proven();
}

#[test]
fn ranges_include_both_ends_and_latest_is_the_newest_block() {
    let node = Node::start(answers());
    for (blocks, expected) in
        [("1..2", &[1, 2][..]), ("latest", &[2]), ("1..latest", &[1, 2]), ("1..1", &[1])]
    {
        let outcome = Outcome::from(&node, &[blocks, "--allow-unproven"]);
        assert_eq!((outcome.code, &numbers(&outcome)[..]), (0, expected), "{blocks}: {}", outcome.stderr);
    }
    Outcome::from(&node, &["2..1"]).says(2, "ends before it begins");
    Outcome::from(&node, &["3..latest"]).says(2, "the newest block is 2");
    Outcome::from(&node, &["1.."]).says(2, "is not a block number");
    let beyond = Outcome::from(&node, &[&format!("2..{}", u64::MAX), "1", "--allow-unproven"]);
    beyond.says(1, &format!("blocks 8..{} were not tried", u64::MAX));
    assert_eq!(numbers(&beyond), [1, 2]);
}

#[test]
fn a_killed_import_keeps_its_finished_blocks_and_resumes() {
    let (folder, (reached, wait)) = (tempfile::tempdir().unwrap(), mpsc::channel());
    let hangs_at_2 = move |request: &Value| {
        (request["params"][0] == "0x2").then(|| reached.send(()).map(|()| Answer::Never).unwrap())
    };
    let node = Node::behind(hangs_at_2, answers());
    let mut child = crate::command()
        .args(["import-block", "--rpc", &node.url, "1..2", "--allow-unproven", "--dir"])
        .arg(folder.path())
        .stdout(std::process::Stdio::null())
        .stderr(std::process::Stdio::null())
        .spawn()
        .unwrap();
    let reached = wait.recv_timeout(std::time::Duration::from_secs(120));
    child.kill().and_then(|()| child.wait()).unwrap();
    reached.expect("block 2 is requested");
    let node = Node::start(answers());
    let resumed = import(&node, "1..2", folder.path(), &[]);
    let said = text(&resumed.stdout);
    assert!(resumed.status.success(), "{}", text(&resumed.stderr));
    assert!(said.contains("1.json.gz: skipped, already imported, state not proven\n"), "{said}");
    assert!(said.contains("2.json.gz: 1 transaction,"), "{said}");
    assert!(
        text(&import(&node, "2", folder.path(), &[]).stdout).ends_with("already imported, state proven\n")
    );

    // Only the same block under the same rules counts as finished.
    let refused = |more: &[&str], why: &str| {
        let output = import(&node, "2", folder.path(), more);
        assert!(
            output.status.code() == Some(2) && text(&output.stderr).contains(why),
            "{}",
            text(&output.stderr)
        );
    };
    refused(&["--fork", "PRAGUE"], "it has the rules of OSAKA");
    let (first, second) =
        (std::fs::read(folder.path().join("1.json.gz")).unwrap(), folder.path().join("2.json.gz"));
    std::fs::write(&second, &first).unwrap();
    refused(&[], "it holds a different block");
    std::fs::write(&second, &first[..first.len() / 2]).unwrap();
    refused(&[], "it is not a valid block file");
}

#[test]
fn progress_shows_the_blocks_of_a_range_and_a_wait() {
    let busy = Mutex::new(Some(Answer::Http(429, "retry-after: 1\r\n", String::new())));
    let node = Node::behind(move |_| busy.lock().unwrap().take(), answers());
    let folder = tempfile::tempdir().unwrap();
    let output = crate::command()
        .args(["import-block", "--rpc", &node.url, "1..2", "--allow-unproven", "--dir"])
        .arg(folder.path())
        .env("LIGHTCONE_PROGRESS", "json")
        .output()
        .unwrap();
    assert!(text(&output.stderr).contains("0/2 block 1: retrying in 1.0 s"), "{}", text(&output.stderr));
}
