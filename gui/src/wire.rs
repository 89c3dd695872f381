//! The encoding of messages between a page and its Web Workers. Both ends are the same build, so decoding cannot fail.
//!
//! Requests are JSON, in which models are also stored. Replies are postcard, which is fast and keeps numbers that are not finite.

#[cfg(any(test, target_family = "wasm"))]
pub use messages::*;

#[cfg(any(test, target_family = "wasm"))]
mod messages {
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
}

/// For models and their parts within a reply. They omit default fields, which postcard cannot express.
pub mod as_json {
    use serde::de::{DeserializeOwned, Error as _};
    use serde::ser::Error as _;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub fn serialize<S: Serializer>(value: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&serde_json::to_string(value).map_err(S::Error::custom)?)
    }

    pub fn deserialize<'de, T: DeserializeOwned, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
        serde_json::from_str(&String::deserialize(from)?).map_err(D::Error::custom)
    }
}
