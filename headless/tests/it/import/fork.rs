//! `import-state`: a fork is fetched once, and runs repeat without the node.

use super::node::{Answer, Node};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const KEY: &str = "0123456789abcdefsecret";
const CONTRACT: &str = "0x00000000000000000000000000000000000000c0";
/// Fails unless slot 0 holds 7 and the time is after 2027, and then increments the caller's slot.
const CODE: &str = "0x5f54600714636b36ec80421116601157fe5b3354600101335500";

fn lightcone(folder: &Path, args: &[&str]) -> (Option<i32>, String) {
    let output = crate::command().args(args).current_dir(folder).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn answer(method: &str, params: &Value) -> Answer {
    Answer::Result(match method {
        "eth_chainId" => json!("0x2105"),
        "eth_getBlockByNumber" => {
            let number = if params[0] == "latest" { json!("0x64") } else { params[0].clone() };
            let hash = format!("0x{:0>64}", &number.as_str().unwrap()[2..]);
            json!({ "number": number, "timestamp": "0x6c000000", "hash": hash })
        }
        "eth_getCode" if params[0] == CONTRACT => json!(CODE),
        "eth_getCode" => json!("0x"),
        "eth_getStorageAt" if params[1] == "0x0" => json!("0x7"),
        _ => json!("0x0"),
    })
}

#[test]
fn a_fork_repeats_offline_and_names_what_it_lacks() {
    let is_down = Arc::new(AtomicBool::new(false));
    let watched = Arc::clone(&is_down);
    let node = Node::start(move |method, params| {
        match watched.load(Ordering::Relaxed) && method == "eth_getStorageAt" {
            true => Answer::Error(-32000, format!("the key {KEY} has expired")),
            false => answer(method, params),
        }
    });
    let (folder, url) = (tempfile::tempdir().unwrap(), format!("{}/v2/{KEY}", node.url));
    let scenario = format!(
        r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 1, replications: 1), nodes: (count: 24),
        workload: Users(rate: "2 tx/s", accounts: 20, application: (state: "fork.json", calls: [(to: "{CONTRACT}", call: "count()")])))"#
    );
    std::fs::write(folder.path().join("s.ron"), scenario).unwrap();
    let import = |more: &[&str]| {
        lightcone(
            folder.path(),
            &[&["import-state", "s.ron", "--rpc", &url, "--state", "fork.json"], more].concat(),
        )
    };
    let (code, text) = import(&[]);
    assert!(code == Some(0) && text.contains("fork.json: block 100 of chain 8453"), "{text}");
    let (code, text) = import(&["--block", "99"]);
    assert!(code == Some(2) && text.contains("it forks block 100"), "{text}");

    let (code, text) = import(&[&url]);
    assert!(code == Some(2) && text.contains("unexpected argument <URL>") && !text.contains(KEY), "{text}");

    let wider = ["run", "s.ron", "--no-probes", "--set", "workload.accounts=30", "--out", "wider"];
    assert_eq!(lightcone(folder.path(), &wider).0, Some(2));
    let (code, text) = import(&[&["--"][..], &wider].concat());
    assert!(code == Some(0) && text.contains("and 0 % revert"), "{text}");
    for file in ["report.html", "manifest.json"] {
        assert!(!std::fs::read_to_string(folder.path().join("wider").join(file)).unwrap().contains(KEY));
    }
    assert_eq!(lightcone(folder.path(), &wider[..5]).0, Some(0));

    is_down.store(true, Ordering::Relaxed);
    let (code, text) = lightcone(folder.path(), &["run", "s.ron", "--no-probes", "--quiet"]);
    assert!(code == Some(0) && text.contains("and 0 % revert"), "{text}");
    let more_users = ["--set", "workload.accounts=500"];
    let (code, text) = lightcone(folder.path(), &[&["run", "s.ron"][..], &more_users].concat());
    assert!(
        code == Some(2)
            && text.contains("the fork `fork.json` lacks slot 0x")
            && text.contains("import-state"),
        "{text}"
    );
    let (code, text) = import(&more_users);
    assert!(code == Some(1) && text.contains("has expired") && !text.contains(KEY), "{text}");
    assert!(!std::fs::read_to_string(folder.path().join("fork.json")).unwrap().contains(KEY));
}
