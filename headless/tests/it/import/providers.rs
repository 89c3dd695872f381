//! What providers do besides answering: rate limits, limits on batches and proofs, error texts, other chains.

use super::node::{Answer, Node};
use super::{Outcome, chain, requests};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

const OSAKA: &str = "24500000";

/// The Osaka chain's node, with `instead` answering some calls.
fn osaka_but(instead: impl Fn(&str, &Value) -> Option<Answer> + Send + Sync + 'static) -> Node {
    let answers = chain::osaka().answers();
    Node::start(move |method, params| instead(method, params).unwrap_or_else(|| answers(method, params)))
}

fn error_body(code: i64, message: &str) -> String {
    json!({ "jsonrpc": "2.0", "id": null, "error": { "code": code, "message": message } }).to_string()
}

#[test]
fn a_rate_limit_inside_status_200_is_waited_out_also_during_proofs() {
    let cases =
        [(-32005, "eth_chainId"), (-32007, "eth_getProof"), (1008, "eth_getCode"), (429, "eth_getProof")];
    std::thread::scope(|scope| {
        for (code, limited) in cases {
            scope.spawn(move || {
                // Closed for longer than a repetition without a pause would take.
                let opens = OnceLock::new();
                let node = osaka_but(move |method, _| {
                    let opens = || *opens.get_or_init(|| Instant::now() + Duration::from_millis(900));
                    (method == limited && Instant::now() < opens())
                        .then(|| Answer::Error(code, "later".into()))
                });
                Outcome::from(&node, &[OSAKA, "--retries", "1"]).proven();
            });
        }
    });
}

#[test]
fn a_passing_error_of_a_provider_is_tried_again() {
    let cases = [
        (-32000, "header not found"),
        (-32001, "block not found: 0x100"),
        (-32000, "256 could not be found"),
        (-32016, "eth_chainId request was canceled due to enabled timeout."),
        (-32012, "credits limited to 6000/sec"),
        (-32055, "upstream"),
    ];
    std::thread::scope(|scope| {
        for (code, message) in cases {
            scope.spawn(move || {
                let calls = AtomicUsize::new(0);
                let node = osaka_but(move |method, _| {
                    (method == "eth_chainId" && calls.fetch_add(1, Ordering::Relaxed) == 0)
                        .then(|| Answer::Error(code, message.into()))
                });
                Outcome::from(&node, &[OSAKA, "--retries", "1"]).proven();
            });
        }
    });
}

#[test]
fn a_lasting_rate_limit_ends_the_import_and_writes_nothing_unproven() {
    let node = osaka_but(|method, _| {
        (method == "eth_getProof").then(|| Answer::Error(-32007, "limit reached".into()))
    });
    let outcome = Outcome::from(&node, &[OSAKA, "7", "--retries", "0"]);
    outcome.says(1, "limits the request rate: limit reached (code -32007)").says(1, "were not tried");
    assert!(outcome.files.is_empty());
    Outcome::from(&node, &[OSAKA, "--retries", "0", "--allow-unproven"]).says(0, "not proven: eth_getProof");
}

#[test]
fn retry_after_is_honoured_by_calls_and_batches() {
    std::thread::scope(|scope| {
        for (status, is_batch) in [(429, false), (429, true), (503, false)] {
            scope.spawn(move || {
                let (opens, early) = (OnceLock::new(), Arc::new(AtomicUsize::new(0)));
                let counted = Arc::clone(&early);
                let gate = move |request: &Value| {
                    if request.is_array() == is_batch {
                        opens.get_or_init(|| Instant::now() + Duration::from_millis(1_900));
                    }
                    opens.get().filter(|opens| Instant::now() < **opens)?;
                    counted.fetch_add(1, Ordering::SeqCst);
                    Some(Answer::Http(status, "retry-after: 2\r\n", error_body(0, "wait")))
                };
                Outcome::from(&Node::behind(gate, chain::osaka().answers()), &[OSAKA]).proven();
                assert!(early.load(Ordering::SeqCst) <= 1, "no request may follow before the time is up");
            });
        }
    });
    // A date, here two days ahead across a leap day, is too long to wait for.
    let headers = "date: Mon, 28 Feb 2028 23:59:58 GMT\r\nretry-after: Wed, 01 Mar 2028 23:59:59 GMT\r\n";
    let node = Node::start(move |_, _| Answer::Http(429, headers, error_body(0, "daily quota")));
    Outcome::from(&node, &["5"]).says(1, "asks to wait 172801 s (daily quota");
}

#[test]
fn the_reason_in_an_http_error_is_shown() {
    let reason = "your plan has no archive state";
    for body in [error_body(-32600, reason), json!({ "error": reason }).to_string(), format!("{reason}\n")] {
        let node = osaka_but(move |method, _| {
            (method == "eth_getBalance").then(|| Answer::Http(403, "", body.clone()))
        });
        Outcome::from(&node, &[OSAKA]).says(1, &format!("HTTP status 403 ({reason})"));
    }
}

#[test]
fn a_block_without_proofs_is_written_with_the_reason() {
    let node = osaka_but(|method, _| {
        (method == "eth_getProof").then(|| Answer::Error(-32602, "outside of the proof window".into()))
    });
    let outcome = Outcome::from(&node, &[OSAKA]);
    outcome.says(0, "the state is not proven: eth_getProof: the node refuses: outside of the proof window");
    assert!(outcome.stdout.ends_with("state not proven\n"), "{}", outcome.stdout);
}

#[test]
fn proofs_are_asked_in_parts_that_the_node_accepts() {
    for (limit, refusal) in [
        (1_024, Answer::Error(-32602, "too many storage keys".into())),
        (300, Answer::Error(-32005, "too many storage keys".into())),
        (600, Answer::Raw(413, "")),
    ] {
        let (answers, sizes) = (chain::many_slots().answers(), Arc::new(Mutex::new(Vec::new())));
        let seen = Arc::clone(&sizes);
        let node = Node::start(move |method, params| {
            let keys = params[1].as_array().filter(|_| method == "eth_getProof").map_or(0, Vec::len);
            seen.lock().unwrap().push(keys);
            if keys > limit { refusal.clone() } else { answers(method, params) }
        });
        let outcome = Outcome::from(&node, &["9", "--fork", "OSAKA", "--retries", "0"]);
        assert_eq!(outcome.proven()["pre_state"][chain::CONTRACT]["storage"]["0x44c"], "0x2b");
        assert!(requests(&outcome.stdout) < 40, "1,100 slots in batches: {}", outcome.stdout);
        let sizes = sizes.lock().unwrap();
        assert_eq!(sizes.iter().max(), Some(&1_024));
        assert!(sizes.iter().filter(|keys| **keys <= limit).sum::<usize>() >= 1_100);
    }
}

#[test]
fn batches_shrink_or_end_however_a_provider_refuses_them() {
    let answers = Arc::new(chain::osaka().answers());
    let import = |max_calls: usize, refusal: Answer, more: &[&str]| {
        let gate = move |request: &Value| (request.as_array()?.len() > max_calls).then(|| refusal.clone());
        let answers = Arc::clone(&answers);
        let node = Node::behind(gate, move |method, params| answers(method, params));
        let outcome = Outcome::from(&node, &[&[OSAKA, "--retries", "0"], more].concat());
        (outcome.proven(), requests(&outcome.stdout))
    };
    let (expected, batched) = import(usize::MAX, Answer::Never, &[]);
    let (file, single) = import(0, Answer::Never, &["--batch-size", "1"]);
    assert!(file == expected && batched * 2 < single, "{batched} and {single} requests");
    for (max_calls, refusal) in [
        (0, Answer::Error(-32005, "Batched requests are not supported by this server".into())),
        (0, Answer::Broken),
        (0, Answer::Raw(200, "[]")),
        (3, Answer::Raw(500, "no more than 3")),
        (10, Answer::Raw(413, "")),
        // As geth does: one error, with the id of the first call.
        (10, Answer::Raw(200, r#"[{"id":0,"error":{"code":-32600,"message":"batch too large"}}]"#)),
    ] {
        let (file, requests) = import(max_calls, refusal, &[]);
        assert!(file == expected && requests <= single + 5, "{max_calls}: {requests} requests");
        assert!(max_calls < 10 || requests * 2 < single, "{max_calls}: {requests} requests");
    }
    // A limit on calls per second that a large batch exceeds however long one waits.
    let gate = |request: &Value| {
        (request.as_array()?.len() > 12).then(|| Answer::Http(429, "retry-after: 0\r\n", String::new()))
    };
    assert!(Outcome::from(&Node::behind(gate, chain::osaka().answers()), &[OSAKA]).proven() == expected);
}

#[test]
fn rollup_transactions_are_refused_by_name() {
    for (tx_type, named) in
        [("0x7e", "OP-stack deposit"), ("0x6a", "Arbitrum internal"), ("0x69", "Arbitrum retryable")]
    {
        let mut block = chain::osaka().block().clone();
        block["transactions"][0] = json!({ "type": tx_type });
        let node = osaka_but(move |method, _| {
            (method == "eth_getBlockByNumber").then(|| Answer::Result(block.clone()))
        });
        Outcome::from(&node, &[OSAKA]).says(2, named).says(2, "chains are not supported");
    }
}

#[test]
fn an_amsterdam_block_is_imported_with_its_slot_number_and_access_list() {
    let (chain, rlp, json) = chain::amsterdam();
    let offering = |offered: &'static str, list: Value| {
        let answers = chain.answers();
        Node::start(move |method, params| match method == offered {
            true => Answer::Result(list.clone()),
            false => answers(method, params),
        })
    };
    let raw = offering("debug_getRawBlockAccessList", json!(rlp));
    let file = Outcome::from(&raw, &["9", "--fork", "AMSTERDAM"]).proven();
    assert_eq!((&file["env"]["slot_number"], &file["block_access_list"]), (&json!(77), &json!(rlp)));
    assert_eq!(file["header"]["blockAccessListHash"], chain.block()["blockAccessListHash"]);
    let as_json = offering("eth_getBlockAccessList", json);
    assert!(Outcome::from(&as_json, &["9", "--fork", "AMSTERDAM"]).proven() == file);
    // On mainnet the header decides.
    assert_eq!(Outcome::from(&raw, &["9"]).proven()["spec"], "AMSTERDAM");
    for (method, why) in [("none", "the node offers none"), ("debug_getRawBlockAccessList", "hashes to")] {
        let outcome = Outcome::from(&offering(method, json!("0xc0")), &["9", "--fork", "AMSTERDAM"]);
        outcome.says(0, "access list is left out").says(0, why);
        assert_eq!(outcome.files[0].get("block_access_list"), None);
    }
    Outcome::from(&raw, &["9", "--fork", "OSAKA"]).says(2, "needs --fork AMSTERDAM");
    Outcome::from(&osaka_but(|_, _| None), &[OSAKA, "--fork", "AMSTERDAM"]).says(2, "has no slotNumber");
}

#[test]
fn a_key_appears_in_no_file_and_no_message() {
    let keyed =
        |node: &Node| node.url.replace("//", "//us3r:pa55w0rd@") + "/v3/PathKey0123456789?apikey=Qu%2Bry77";
    // The URL's parts as they are, in other case, shortened, decoded, and as the `Authorization` header has them.
    let echo = "bad key: us3r:pa55w0rd /v3/PathKey0123456789?apikey=Qu%2Bry77 PATHKEY0123456789 pathkey012... \
                Qu+ry77 Basic dXMzcjpwYTU1dzByZA==";
    let check = |outcome: &Outcome| {
        let all = format!("{}{}{:?}", outcome.stdout, outcome.stderr, outcome.files).to_lowercase();
        for secret in ["us3r", "pa55", "pathk", "ry77", "dxmzcjpw"] {
            assert!(!all.contains(secret), "{secret}: {}{}", outcome.stdout, outcome.stderr);
        }
    };
    let mut block = chain::osaka().block().clone();
    block["withdrawals"] = json!(echo);
    let cut_in_the_key = format!("{} PathKey0123456789", "x".repeat(193));
    for (failing, answer, code, shown) in [
        ("eth_chainId", Answer::Error(-32000, echo.into()), 1, "bad key"),
        ("eth_chainId", Answer::Error(-32005, echo.into()), 1, "bad key"),
        ("eth_chainId", Answer::Error(-32000, cut_in_the_key), 1, "xxx"),
        ("eth_chainId", Answer::Http(401, "", echo.into()), 1, "bad key"),
        ("eth_chainId", Answer::Http(200, "", json!({ "id": echo }).to_string()), 1, "bad key"),
        ("eth_getBlockByNumber", Answer::Result(block), 1, "bad key"),
        ("eth_getProof", Answer::Result(json!(echo)), 1, "bad key"),
        ("eth_getProof", Answer::Error(-32000, echo.into()), 0, "bad key"),
        ("eth_chainId", Answer::Broken, 1, "no answer"),
    ] {
        let node = osaka_but(move |method, _| (method == failing).then(|| answer.clone()));
        check(Outcome::of(&["--rpc", &keyed(&node), OSAKA, "--retries", "0"]).says(code, shown));
    }
    let url = keyed(&osaka_but(|_, _| None));
    check(Outcome::of(&["--rpc", &url.replace("http", "wss"), "5"]).says(2, "not a node URL"));
    check(Outcome::of(&["--rpc", &format!("{url} x"), "5"]).says(2, "not a valid URL"));
    check(Outcome::of(&[&url, "5"]).says(2, "a URL must follow --rpc"));
}
