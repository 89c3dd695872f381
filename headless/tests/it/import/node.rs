//! A minimal mock node over HTTP.

use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

/// A node on a port of this machine. Runs until the test ends.
pub struct Node {
    pub url: String,
}

/// What a node answers to a method with parameters.
type Answers = dyn Fn(&str, &Value) -> Answer + Send + Sync;

/// What a provider answers to a whole request, a call or a batch, instead of its node.
type Gate = dyn Fn(&Value) -> Option<Answer> + Send + Sync;

#[derive(Clone)]
pub enum Answer {
    Result(Value),
    Refusal(&'static str),
    /// A JSON-RPC error with this code.
    Error(i64, String),
    /// A status, header lines that each end in CRLF, and a body.
    Http(u16, &'static str, String),
    /// Instead of JSON-RPC.
    Raw(u16, &'static str),
    /// The beginning of an answer, then the connection ends.
    Broken,
    /// An endless answer.
    Endless,
    Never,
}

impl Node {
    pub fn start(answers: impl Fn(&str, &Value) -> Answer + Send + Sync + 'static) -> Self {
        Self::behind(|_| None, answers)
    }

    /// A node that refuses batches, so that it sees each call once per try.
    pub fn without_batches(answers: impl Fn(&str, &Value) -> Answer + Send + Sync + 'static) -> Self {
        Self::behind(|request| request.is_array().then_some(Answer::Refusal("no batches")), answers)
    }

    pub fn behind(
        gate: impl Fn(&Value) -> Option<Answer> + Send + Sync + 'static,
        answers: impl Fn(&str, &Value) -> Answer + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (gate, answers): (Arc<Gate>, Arc<Answers>) = (Arc::new(gate), Arc::new(answers));
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let (gate, answers) = (Arc::clone(&gate), Arc::clone(&answers));
                std::thread::spawn(move || serve(stream, &*gate, &*answers));
            }
        });
        Self { url }
    }
}

/// The JSON-RPC response to a call, or the answer that takes the place of the whole HTTP response.
fn response(call: &Value, answer: Answer) -> Result<Value, Answer> {
    let (key, value) = match answer {
        Answer::Result(result) => ("result", result),
        Answer::Refusal(message) => ("error", json!({ "code": -32601, "message": message })),
        Answer::Error(code, message) => ("error", json!({ "code": code, "message": message })),
        other => return Err(other),
    };
    let mut response = json!({ "jsonrpc": "2.0", "id": call["id"] });
    response[key] = value;
    Ok(response)
}

fn serve(stream: TcpStream, gate: &Gate, answers: &Answers) {
    let mut reader = BufReader::new(stream.try_clone().unwrap());
    let mut stream = stream;
    loop {
        let mut length = 0;
        loop {
            let mut line = String::new();
            if reader.read_line(&mut line).unwrap_or(0) == 0 {
                return;
            }
            if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
                length = value.trim().parse().unwrap();
            }
            if line == "\r\n" {
                break;
            }
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body).unwrap();
        let request: Value = serde_json::from_slice(&body).unwrap();
        let one = |call: &Value| response(call, answers(call["method"].as_str().unwrap(), &call["params"]));
        let answer = match (gate(&request), request.as_array()) {
            (Some(answer), _) => response(&request, answer),
            // The answers to a batch may come in any order.
            (None, Some(calls)) => calls.iter().rev().map(one).collect(),
            (None, None) => one(&request),
        };
        let (status, headers, body) = match answer {
            Ok(json) => (200, "", json.to_string()),
            Err(Answer::Raw(status, text)) => (status, "", text.to_owned()),
            Err(Answer::Http(status, headers, body)) => (status, headers, body),
            Err(Answer::Broken) => {
                let _ = stream.write_all(b"HTTP/1.1 200 X\r\ncontent-length: 1000\r\n\r\n{\"jsonrpc\":");
                return;
            }
            Err(Answer::Endless) => {
                let _ = stream.write_all(b"HTTP/1.1 200 X\r\n\r\n[");
                let blanks = vec![b' '; 1 << 20];
                while stream.write_all(&blanks).is_ok() {}
                return;
            }
            Err(_) => {
                std::thread::sleep(Duration::from_secs(60));
                return;
            }
        };
        let head = format!("HTTP/1.1 {status} X\r\n{headers}content-length: {}\r\n\r\n", body.len());
        if stream.write_all((head + &body).as_bytes()).is_err() {
            return;
        }
    }
}
