//! Many calls in few HTTP requests.
//!
//! Providers refuse batches in many ways: with an HTTP status, one error for all calls, an error for each, missing
//! answers, or a closed connection. So a call that fails in a batch is repeated alone. If it then succeeds, the batch
//! was at fault, and later batches are smaller.

use super::client::{Client, Response, request};
use super::rpc_error::{Cause, RpcError};
use serde_json::Value;
use std::collections::VecDeque;
use std::sync::{MutexGuard, PoisonError};

/// After this many requests without a failure, batches that shrank for a transient reason double again.
const GROWTH_AFTER_REQUESTS: u32 = 20;

/// A method and its parameters.
pub type Call = (&'static str, Value);

/// The results of calls, up to the first that failed.
pub struct Answers {
    /// In the order of the calls; none where there is no result.
    pub results: Vec<Option<Value>>,
    /// The index of the call that failed, and why.
    pub failure: Option<(usize, RpcError)>,
}

/// What is known of the batches that a node accepts.
pub struct BatchSize {
    calls: usize,
    max_calls: usize,
    successes: u32,
    has_worked: bool,
}

impl BatchSize {
    pub const fn new(max_calls: usize) -> Self {
        Self { calls: max_calls, max_calls, successes: 0, has_worked: false }
    }

    fn succeeded(&mut self, sent: usize) {
        self.has_worked |= sent > 1;
        self.successes += 1;
        if self.successes == GROWTH_AFTER_REQUESTS {
            (self.calls, self.successes) = (self.max_calls.min(self.calls * 2), 0);
        }
    }

    fn failed(&mut self, sent: usize, answered: usize, cause: &Cause) {
        (self.calls, self.successes) = (if answered > 1 { answered } else { sent / 2 }, 0);
        match cause {
            Cause::RateLimit(_) => {}
            // Each further attempt could cost a timeout.
            Cause::NoAnswer(_) if !self.has_worked => (self.calls, self.max_calls) = (1, 1),
            _ if cause.is_transient() && self.has_worked => {}
            _ => self.max_calls = self.calls,
        }
    }
}

/// Whether batches are still in use.
pub fn is_enabled(client: &Client<'_>) -> bool {
    client.batch_size.lock().unwrap_or_else(PoisonError::into_inner).max_calls > 1
}

/// The results of all calls.
///
/// # Errors
/// One of them fails.
pub fn all(client: &Client<'_>, calls: &[Call]) -> Result<Vec<Value>, RpcError> {
    let Answers { results, failure } = until_failure(client, calls);
    failure.map_or_else(|| Ok(results.into_iter().flatten().collect()), |(_, error)| Err(error))
}

/// Makes the calls until one fails.
pub fn until_failure(client: &Client<'_>, calls: &[Call]) -> Answers {
    let mut results = vec![None; calls.len()];
    let failure = fill(client, calls, &mut results).err();
    Answers { results, failure }
}

fn fill(client: &Client<'_>, calls: &[Call], results: &mut [Option<Value>]) -> Result<(), (usize, RpcError)> {
    let size =
        || -> MutexGuard<'_, BatchSize> { client.batch_size.lock().unwrap_or_else(PoisonError::into_inner) };
    let alone = |index: usize| client.call(calls[index].0, &calls[index].1).map_err(|error| (index, error));
    let mut open: VecDeque<usize> = (0..calls.len()).collect();
    while !open.is_empty() {
        let count = size().calls.min(open.len());
        let sent: Vec<usize> = open.drain(..count).collect();
        if let [index] = sent[..] {
            results[index] = Some(alone(index)?);
            size().succeeded(1);
            continue;
        }
        let batch = sent.iter().map(|index| request(*index as u64, calls[*index].0, &calls[*index].1));
        let Response { body, retry_after } = client.post(&batch.collect());
        let cause = body.and_then(|body| distribute(client, body, &sent, results)).err();
        let failed: Vec<usize> = sent.into_iter().filter(|index| results[*index].is_none()).collect();
        let Some(&first) = failed.first() else {
            size().succeeded(count);
            continue;
        };
        let cause = cause.unwrap_or_else(|| Cause::NotRpc("a call of the batch has no answer".to_owned()));
        let error = |cause| (first, RpcError::new(calls[first].0, cause));
        let is_limited = matches!(cause, Cause::RateLimit(_));
        if is_limited && client.patience.retries == 0 {
            return Err(error(cause));
        }
        if is_limited || retry_after.is_some() {
            client.pause(&cause, retry_after, 1).map_err(error)?;
        }
        results[first] = Some(alone(first)?);
        // Where the limit counts calls, a batch that exceeds it would never pass.
        if !is_limited || failed.len() == count {
            size().failed(count, count - failed.len(), &cause);
        }
        failed[1..].iter().rev().for_each(|index| open.push_front(*index));
    }
    Ok(())
}

/// Assigns the answers of a batch, which come in any order, to their calls. Returns an error among them, preferably
/// a rate limit.
fn distribute(
    client: &Client<'_>,
    body: Value,
    sent: &[usize],
    results: &mut [Option<Value>],
) -> Result<(), Cause> {
    let answers = match body {
        Value::Array(answers) => answers,
        other => vec![other],
    };
    let mut outcome = Ok(());
    for answer in answers {
        let index = sent.iter().copied().find(|index| answer["id"] == *index);
        match (client.result(answer, index.unwrap_or(sent[0]) as u64), index) {
            (Ok(result), Some(index)) => results[index] = Some(result),
            (Err(cause), _) if !matches!(outcome, Err(Cause::RateLimit(_))) => outcome = Err(cause),
            _ => {}
        }
    }
    outcome
}
