//! The ways in which a call to a node fails, and which of them are worth a retry.

use std::time::Duration;

/// JSON-RPC error codes with which providers report a rate limit.
const RATE_LIMIT_CODES: [i64; 4] = [-32005, -32007, 429, 1008];
/// QuickNode's code for a rate limit, if the message speaks of credits.
const CREDITS: i64 = -32012;
/// The codes of errors that may pass:
///
/// | code | meaning |
/// |---|---|
/// | -32001 | reth and erigon: the block is not known |
/// | -32002 | geth: the request timed out; Nethermind: the block is not processed |
/// | -32016 | Nethermind: the request timed out |
/// | -32017 | Nethermind: all instances of the module are busy |
/// | -32055 | a provider's own upstream is unavailable |
/// | -39001 | Nethermind: the safe or finalized block is not known |
const UNAVAILABLE_CODES: [i64; 6] = [-32001, -32002, -32016, -32017, -32055, -39001];
/// The words of errors that may pass and have a general code, mostly -32000.
const UNAVAILABLE_WORDS: [&str; 8] = [
    // geth and erigon.
    "header not found",
    "header for hash not found",
    "block not found",
    "unknown block",
    // erigon has the block, but not yet its state.
    "is not executed",
    // Nethermind.
    "could not be found",
    // reth and its server.
    "execution aborted (timeout",
    "server is busy",
];
/// The same codes in these words report what a node has pruned or never stores.
const GONE: [&str; 4] = ["no state available", "state is unavailable", "pruned", "access list"];
/// JSON-RPC's code for an unknown method.
const METHOD_NOT_FOUND: i64 = -32601;

/// A failed call.
#[derive(Debug, thiserror::Error)]
#[error("{method}: {cause}{}", if *.tries > 1 { format!(", tried {} times", .tries) } else { String::new() })]
pub struct RpcError {
    pub method: String,
    pub cause: Cause,
    pub tries: u32,
}

impl RpcError {
    pub fn new(method: &str, cause: Cause) -> Self {
        Self { method: method.to_owned(), cause, tries: 1 }
    }
}

/// Why a node's answer cannot be used. Its texts have passed `Secrets::legible`.
#[derive(Debug, thiserror::Error)]
pub enum Cause {
    /// No connection, no such host, a timeout, or an answer that breaks off.
    #[error("no answer from the node: {0}")]
    NoAnswer(String),
    /// An HTTP status other than success, with the reason from the body.
    #[error("the node answers with HTTP status {status}{}", in_brackets(.reason))]
    Status { status: u16, reason: String },
    /// A rate limit, reported by status or in the body.
    #[error("the node limits the request rate: {0}")]
    RateLimit(String),
    /// A `Retry-After` that is too long to wait for.
    #[error("the node asks to wait {} s{}; run the command again then to resume", .wait.as_secs(), in_brackets(.reason))]
    LongWait { wait: Duration, reason: String },
    /// Not JSON, or not JSON-RPC.
    #[error("the node's answer is not JSON-RPC: {0}")]
    NotRpc(String),
    /// There is no time left to ask.
    #[error("the total timeout has expired")]
    OutOfTime,
    /// A JSON-RPC error of a provider whose next server may answer.
    #[error("the node cannot answer now: {0}")]
    Unavailable(String),
    /// A JSON-RPC error.
    #[error("the node refuses: {message} (code {code})")]
    Refused { code: i64, message: String },
    /// The answer lacks or mistypes something.
    #[error("{0}")]
    Malformed(String),
    /// The import has only files.
    #[error("there is no node to ask; name one with --rpc")]
    NoNode,
}

fn in_brackets(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!(" ({text})") }
}

impl Cause {
    /// Whether the same request may succeed a little later.
    pub const fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::NoAnswer(_)
                | Self::RateLimit(_)
                | Self::Unavailable(_)
                | Self::Status { status: 500 | 502.., .. }
        )
    }

    /// Whether the node does not serve this call, although it may serve others.
    pub const fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::Refused { .. }
                | Self::Unavailable(_)
                | Self::NoNode
                | Self::Status { status: 400..=499 | 501, .. }
        )
    }

    /// Whether the node does not serve the method for any block.
    pub const fn is_unknown_method(&self) -> bool {
        matches!(
            self,
            Self::Refused { code: METHOD_NOT_FOUND, .. } | Self::Status { status: 401..=405 | 501, .. }
        )
    }

    /// Whether further requests would fail too.
    pub const fn ends_import(&self) -> bool {
        matches!(self, Self::NoAnswer(_) | Self::RateLimit(_) | Self::LongWait { .. } | Self::OutOfTime)
    }
}

/// Whether a JSON-RPC error may be transient. Behind a load balancer, one server can lack the newest block that another has.
pub fn is_unavailable(code: i64, message: &str) -> bool {
    let message = message.to_lowercase();
    let mentions = |words: &[&str]| words.iter().any(|word| message.contains(word));
    // erigon puts the block's hash in between.
    let names_block = message.starts_with("block ") && message.ends_with(" not found");
    (UNAVAILABLE_CODES.contains(&code) || mentions(&UNAVAILABLE_WORDS) || names_block)
        && code != METHOD_NOT_FOUND
        && !mentions(&GONE)
}

/// Whether a JSON-RPC error reports a rate limit. The code alone does not decide: jsonrpsee, the server of reth, uses
/// -32005 for "batches are not supported" and -32007 for "the request is too big", where waiting does not help.
pub fn is_rate_limit(code: i64, message: &str) -> bool {
    let message = message.to_lowercase();
    let mentions = |words: &[&str]| words.iter().any(|word| message.contains(word));
    let concerns_size = mentions(&["batch", "too big", "too large", "storage keys"]);
    mentions(&[
        "rate limit",
        "rate-limit",
        "per second",
        "request limit",
        "request rate",
        "rate exceeded",
        "credits limited",
        "concurrent requests",
    ]) || code == CREDITS && mentions(&["credits"])
        || !concerns_size && (RATE_LIMIT_CODES.contains(&code) || mentions(&["too many requests"]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_that_may_pass_are_tried_again() {
        for (code, message, may_pass) in [
            (-32001, "block not found: 0x100", true),
            (-32000, "block not found: 256", true),
            (-32000, "header for hash not found", true),
            (-32002, "request timed out", true),
            (-32017, "Timeout", true),
            (-39001, "Unknown block error", true),
            (-32002, "No state available for block 256", false),
            (-32000, "256 could not be found", true),
            (-32000, "block 5f3a not found", true),
            (-32000, "block 256 is not executed (last executed: 255)", true),
            (-32000, "execution aborted (timeout = 5s)", true),
            (-32016, "eth_getProof request was canceled due to enabled timeout.", true),
            (-32002, "Parent state is unavailable for block 256.", false),
            (-32601, "the method could not be found", false),
            (-32000, "missing trie node", false),
            (4444, "pruned history unavailable", false),
            (-32601, "the method does not exist", false),
        ] {
            assert_eq!(is_unavailable(code, message), may_pass, "{code}: {message}");
        }
    }

    /// A lasting rate limit ends an import, whereas another method may replace one that times out.
    #[test]
    fn a_timeout_is_no_rate_limit() {
        for (code, message, is_limit) in [
            (-32016, "debug_executionWitness request was canceled due to enabled timeout.", false),
            (-32016, "over rate limit", true),
            (-32005, "Too many requests", true),
            (-32005, "server overloaded, retry later", true),
        ] {
            assert_eq!(is_rate_limit(code, message), is_limit, "{code}: {message}");
        }
    }
}
