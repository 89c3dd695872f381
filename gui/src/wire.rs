//! The encoding of messages between a page and its Web Workers. Both ends are the same build, so decoding cannot fail.
//!
//! Requests are JSON, in which models are also stored. Replies are postcard, which is fast and keeps numbers that are not finite.

use serde::Serialize;
use serde::de::DeserializeOwned;

const SAME_BUILD: &str = "both ends have the same types";

/// Encodes a message of the page.
pub fn request(message: &impl Serialize) -> String {
    serde_json::to_string(message).expect(SAME_BUILD)
}

/// Decodes it.
pub fn read_request<T: DeserializeOwned>(json: &str) -> T {
    serde_json::from_str(json).expect(SAME_BUILD)
}

/// Encodes a message of a worker.
pub fn reply(message: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(message).expect(SAME_BUILD)
}

/// Decodes it.
pub fn read_reply<T: DeserializeOwned>(bytes: &[u8]) -> T {
    postcard::from_bytes(bytes).expect(SAME_BUILD)
}
