//! What a running simulation shows at one moment, as plain data and in words. The GUI only draws it.
//!
//! | module | contents |
//! |---|---|
//! | `scene` | all that is known of the live run: its `frame`, its `selection`, and what was `seen` before rewinding |
//! | `findings` | the answer so far, the health of the latest blocks and the bottleneck; `status` and `terms` have their words |
//! | `late`, `ways` | the nodes that missed a vote, and why; who got a block from whom |
//! | `whole` | the whole run so far, reduced to a `summary`, to what the users of `rollups` get, and to its `venues` |
//! | `measured` | the effect of a change and the bottleneck, each measured by further runs |
//! | `comparison`, `rows`, `differences`, `divergence` | runs side by side, their numbers, and the event at which two of them part |
//! | `change`, `format` | interventions in words, and the settings in effect at a time; numbers and untrusted text |
//!
//! Must never be true: that a finished run shows another figure than its report.

pub mod change;
pub mod comparison;
pub mod differences;
pub mod divergence;
pub mod findings;
pub mod format;
pub mod frame;
pub mod late;
pub mod measured;
pub mod rollups;
pub mod rows;
pub mod scene;
pub mod seen;
pub mod selection;
pub mod status;
pub mod summary;
pub mod terms;
pub mod venues;
pub mod ways;
pub mod whole;

/// For models and their parts within a message of a Web Worker. They omit default fields, which its encoding cannot express.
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
