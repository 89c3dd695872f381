//! JSON-RPC over HTTP: single calls, with retries. Batches are in `batch`.

use super::batch::BatchSize;
use super::rpc_error::{Cause, RpcError, is_rate_limit, is_unavailable};
use super::secrets::{self, Secrets};
use super::{ImportError, retry_after};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// More than any block, trace or witness; a longer answer is not read to its end.
pub const MAX_ANSWER_BYTES: u64 = 256 << 20;
/// The most that is read of the body of an HTTP error.
const MAX_REASON_BYTES: u64 = 64 << 10;
/// The pause before the first retry; it doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(200);
/// The same after a rate limit, because most limits count requests per second.
const FIRST_RATE_LIMIT_PAUSE: Duration = Duration::from_secs(1);
/// The longest `Retry-After` that is waited for.
const MAX_WAIT: Duration = Duration::from_secs(600);

/// Timeouts and retries for a node.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    /// For a whole request, from connecting to the last byte.
    pub timeout: Duration,
    /// How often a request is repeated after no answer, a server error or a rate limit.
    pub retries: u32,
    /// No request is sent after this time.
    pub until: Option<Instant>,
}

impl Patience {
    fn time_left(&self) -> Duration {
        self.until.map_or(Duration::MAX, |until| until.saturating_duration_since(Instant::now()))
    }
}

/// What the client is doing, for a progress display.
#[derive(Clone, Copy, Debug)]
pub enum Activity {
    /// It sends the HTTP request with this number.
    Request(u64),
    /// It pauses before a retry.
    Waiting(Duration),
}

/// The outcome of one HTTP request.
pub struct Response {
    pub body: Result<Value, Cause>,
    pub retry_after: Option<Duration>,
}

pub struct Client<'w> {
    agent: ureq::Agent,
    /// Without one, every call is refused.
    url: Option<String>,
    secrets: Secrets,
    pub(super) patience: Patience,
    pub(super) batch_size: Mutex<BatchSize>,
    /// Optional methods that are not worth asking for again.
    unavailable: Mutex<BTreeSet<&'static str>>,
    requests: AtomicU64,
    watch: &'w (dyn Fn(Activity) + Sync),
}

impl<'w> Client<'w> {
    pub fn new(
        url: Option<&str>,
        patience: Patience,
        batch_size: usize,
        watch: &'w (dyn Fn(Activity) + Sync),
    ) -> Result<Self, ImportError> {
        // These messages do not repeat the URL, which may hold a key.
        if let Some(url) = url {
            if !url.starts_with("http://") && !url.starts_with("https://") {
                let what = "--rpc: not a node URL; it must begin with http:// or https://";
                return Err(ImportError::Usage(what.to_owned()));
            }
            if let Err(error) = url.parse::<ureq::http::Uri>() {
                return Err(ImportError::Usage(format!("--rpc: not a valid URL: {error}")));
            }
        }
        Ok(Self {
            agent: ureq::Agent::config_builder().http_status_as_error(false).build().into(),
            url: url.map(str::to_owned),
            secrets: url.map(Secrets::of).unwrap_or_default(),
            patience,
            batch_size: Mutex::new(BatchSize::new(batch_size)),
            unavailable: Mutex::default(),
            requests: AtomicU64::new(0),
            watch,
        })
    }

    /// The node's host and port, if there is a node.
    pub fn host(&self) -> Option<&str> {
        self.url.as_deref().map(secrets::host)
    }

    /// The number of HTTP requests so far.
    pub fn requests(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    /// Makes a text that may quote the node fit for a message.
    pub fn legible(&self, text: impl ToString) -> String {
        self.secrets.legible(&text.to_string())
    }

    /// The result of a call, which may be null. Transient failures are retried.
    pub fn call(&self, method: &str, params: &Value) -> Result<Value, RpcError> {
        let mut tries = 1;
        loop {
            let id = self.requests() + 1;
            let Response { body, retry_after } = self.post(&request(id, method, params));
            let cause = match body.and_then(|answer| self.result(answer, id)) {
                Ok(result) => return Ok(result),
                Err(cause) => cause,
            };
            let paused = match cause.is_transient() && tries <= self.patience.retries {
                true => self.pause(&cause, retry_after, tries),
                false => Err(cause),
            };
            paused.map_err(|cause| RpcError { method: method.to_owned(), cause, tries })?;
            tries += 1;
        }
    }

    /// Waits before a retry: as long as the node asks for, and longer with each try.
    pub(super) fn pause(&self, cause: &Cause, asked: Option<Duration>, tries: u32) -> Result<(), Cause> {
        if let Some(wait) = asked.filter(|wait| *wait > MAX_WAIT) {
            let reason = match cause {
                Cause::RateLimit(reason) | Cause::Status { reason, .. } => reason.clone(),
                _ => String::new(),
            };
            return Err(Cause::LongWait { wait, reason });
        }
        let is_unspecified_limit = matches!(cause, Cause::RateLimit(_)) && asked.is_none();
        let first = if is_unspecified_limit { FIRST_RATE_LIMIT_PAUSE } else { FIRST_PAUSE };
        let wait = asked.unwrap_or_default().max(first * 2_u32.pow(tries - 1));
        (self.watch)(Activity::Waiting(wait));
        std::thread::sleep(wait.min(self.patience.time_left()));
        Ok(())
    }

    /// Sends one HTTP request.
    pub(super) fn post(&self, request: &Value) -> Response {
        let mut retry_after = None;
        let body = self.send(request).and_then(|mut response| {
            let header = |name: &str| response.headers().get(name).and_then(|value| value.to_str().ok());
            retry_after = header("retry-after").and_then(|value| retry_after::wait(value, header("date")));
            let status = response.status().as_u16();
            let body = response.body_mut().with_config();
            if !(200..300).contains(&status) {
                return Err(
                    self.http_error(status, &body.limit(MAX_REASON_BYTES).read_to_vec().unwrap_or_default())
                );
            }
            let body = body.limit(MAX_ANSWER_BYTES).read_to_vec().map_err(|error| self.no_answer(&error))?;
            serde_json::from_slice(&body).map_err(|error| Cause::NotRpc(self.legible(error)))
        });
        Response { body, retry_after }
    }

    fn send(&self, request: &Value) -> Result<ureq::http::Response<ureq::Body>, Cause> {
        let url = self.url.as_ref().ok_or(Cause::NoNode)?;
        let timeout = self.patience.time_left().min(self.patience.timeout);
        if timeout.is_zero() {
            return Err(Cause::OutOfTime);
        }
        (self.watch)(Activity::Request(self.requests.fetch_add(1, Ordering::Relaxed) + 1));
        let post = self.agent.post(url).header("content-type", "application/json");
        let post = post.config().timeout_global(Some(timeout)).build();
        post.send(request.to_string()).map_err(|error| self.no_answer(&error))
    }

    fn no_answer(&self, error: &ureq::Error) -> Cause {
        match error {
            ureq::Error::BodyExceedsLimit(_) => {
                Cause::NotRpc(format!("it is longer than {MAX_ANSWER_BYTES} bytes"))
            }
            other => Cause::NoAnswer(self.legible(other)),
        }
    }

    fn http_error(&self, status: u16, body: &[u8]) -> Cause {
        let text = String::from_utf8_lossy(body);
        let json: Value = serde_json::from_slice(body).unwrap_or_default();
        let json = json.get(0).unwrap_or(&json);
        let places = [&json["error"]["message"], &json["error"], &json["message"]];
        let message = places.into_iter().find_map(Value::as_str).unwrap_or(&text);
        let reason = self.legible(message);
        if status == 429 || is_rate_limit(json["error"]["code"].as_i64().unwrap_or(0), message) {
            let reason = if reason.is_empty() { "no reason given" } else { &reason };
            return Cause::RateLimit(format!("{reason} (HTTP status {status})"));
        }
        Cause::Status { status, reason }
    }

    /// The result in the answer to the call `id`.
    pub(super) fn result(&self, mut answer: Value, id: u64) -> Result<Value, Cause> {
        if let Some(error) = answer.get("error").filter(|error| !error.is_null()) {
            let text = error["message"].as_str().or(error.as_str()).unwrap_or("no reason given");
            let (code, message) = (error["code"].as_i64().unwrap_or(0), self.legible(text));
            return Err(match is_rate_limit(code, text) {
                true => Cause::RateLimit(format!("{message} (code {code})")),
                false if is_unavailable(code, text) => Cause::Unavailable(format!("{message} (code {code})")),
                false => Cause::Refused { code, message },
            });
        }
        if answer["id"] != id {
            return Err(Cause::NotRpc(format!(
                "it is for request {}, not {id}",
                self.legible(&answer["id"])
            )));
        }
        let result = answer.get_mut("result").map(Value::take);
        result.ok_or_else(|| Cause::NotRpc("it has neither result nor error".to_owned()))
    }

    /// Converts the result of a call to a type.
    pub fn typed<T: DeserializeOwned>(
        &self,
        method: &str,
        params: &Value,
        result: Value,
    ) -> Result<T, RpcError> {
        let params = || Secrets::default().legible(&params.to_string());
        let what = match result {
            Value::Null => format!("the node has nothing for {}", params()),
            result => match serde_json::from_value(result) {
                Ok(value) => return Ok(value),
                Err(error) => format!("for {}: {}", params(), self.legible(error)),
            },
        };
        Err(RpcError::new(method, Cause::Malformed(what)))
    }

    /// The result of a call that must yield a value.
    pub fn get<T: DeserializeOwned>(&self, method: &str, params: &Value) -> Result<T, RpcError> {
        self.typed(method, params, self.call(method, params)?)
    }

    /// The result of a call that a node need not offer: none if it refuses, or has nothing.
    ///
    /// # Errors
    /// The node gives no proper answer at all.
    pub fn offered<T: DeserializeOwned>(&self, method: &str, params: &Value) -> Result<Option<T>, RpcError> {
        match self.call(method, params) {
            Ok(Value::Null) => Ok(None),
            Ok(result) => self.typed(method, params, result).map(Some),
            Err(error) if error.cause.is_refusal() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The result of a call that only saves other calls, so that no failure matters. A method that the node does
    /// not know or does not answer is not tried for later blocks.
    pub fn shortcut(&self, method: &'static str, params: &Value) -> Result<Option<Value>, RpcError> {
        let unavailable = || self.unavailable.lock().unwrap_or_else(PoisonError::into_inner);
        if unavailable().contains(method) {
            return Ok(None);
        }
        match self.call(method, params) {
            Ok(result) => Ok(Some(result).filter(|result| !result.is_null())),
            // Any other request would ignore the node's wish.
            Err(error) if matches!(error.cause, Cause::LongWait { .. }) => Err(error),
            Err(RpcError { cause, .. }) => {
                if cause.is_unknown_method() || matches!(cause, Cause::NoAnswer(_)) {
                    unavailable().insert(method);
                }
                Ok(None)
            }
        }
    }

    /// The result of a call without parameters that yields a number of at most 64 bits.
    pub fn quantity(&self, method: &str) -> Result<u64, RpcError> {
        self.get::<alloy_primitives::U64>(method, &json!([])).map(|number| number.to())
    }
}

pub fn request(id: u64, method: &str, params: &Value) -> Value {
    json!({ "jsonrpc": "2.0", "id": id, "method": method, "params": params })
}
