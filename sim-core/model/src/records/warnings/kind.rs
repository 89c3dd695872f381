//! The kinds of warnings about runs.

use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;

macro_rules! kinds {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// What a warning about a run is about. Kinds that put a result in more doubt sort first.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum RunWarningKind {
            $($(#[$doc])* $variant,)*
        }

        impl RunWarningKind {
            /// Its name in files.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// The kind of this name. An unknown name is [`RunWarningKind::Other`].
            pub fn named(name: &str) -> Self {
                match name {
                    $($name => Self::$variant,)*
                    _ => Self::Other,
                }
            }
        }
    };
}

kinds! {
    /// Calls of the scenario's contracts reverted or ran out of gas, and still count as throughput.
    Reverts = "reverts",
    /// No block or transaction was measured.
    NothingMeasured = "nothing_measured",
    /// A chain stopped producing or finalising blocks.
    Stalled = "stalled",
    /// A metric that the scenario defines cannot be computed.
    UndefinedMetric = "undefined_metric",
    /// A comparison leaves out metrics or pairs, because one side has no value.
    MissingValues = "missing_values",
    /// The run contradicts its input or itself.
    Inconsistent = "inconsistent",
    /// Users sent nothing for a part of the measured time.
    LostDemand = "lost_demand",
    /// The run ended before some samples were known.
    Censored = "censored",
    /// Delays, waits or fees still rose or fell over the measured time, or unwritten blocks piled up.
    Drift = "drift",
    /// Blocks reached their size or transaction limit before their gas limit, or a block or transaction was too large.
    BlockLimit = "block_limit",
    /// A chain did not achieve its block interval.
    SlowerThanPlanned = "slower_than_planned",
    /// An intervention had no effect, or selected other nodes than were asked for.
    Intervention = "intervention",
    /// An economy has no steady state, because the L1 or a based rollup has a backlog that its limits do not explain.
    Backlog = "backlog",
    /// An economy has several equilibria, or its run departs from the solved one.
    Equilibria = "equilibria",
    /// The scenario has a warning of its own, such as a setting without effect.
    Scenario = "scenario",
    /// None of the other kinds fits.
    Other = "other",
    /// Blocks are larger than those on which the network model was validated.
    LargeMessages = "large_messages",
    /// Some nodes did not get or verify some blocks.
    Undelivered = "undelivered",
    /// Measured blocks are stale.
    StaleBlocks = "stale_blocks",
    /// The cost model was used beyond what it was calibrated on.
    Extrapolated = "extrapolated",
    /// An arm has other blocks than its base.
    Unpaired = "unpaired",
    /// A metric or table covers other chains or nodes than a reader may assume.
    Scope = "scope",
    /// Too few blocks were measured for tail percentiles.
    SmallSample = "small_sample",
}

impl RunWarningKind {
    /// Whether it can make an answer wrong, and does not just describe the run.
    pub fn is_serious(self) -> bool {
        self <= Self::Other
    }

    /// Whether it only restates what the scenario or its preset specifies. Reports list such remarks among their notes.
    pub fn is_remark(self) -> bool {
        self == Self::Unpaired
    }
}

impl Serialize for RunWarningKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for RunWarningKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|name| Self::named(&name))
    }
}

/// Something to check before trusting the numbers of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunWarning {
    /// What it is about.
    pub kind: RunWarningKind,
    /// Its text, whose wording may change.
    pub message: String,
}

impl RunWarning {
    /// A warning of this kind.
    pub fn new(kind: RunWarningKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into() }
    }

    /// Writes the fields `warnings` and, if there are any, `warning_kinds`, which list the texts and their kinds in the same order.
    pub fn serialize_lists<S: Serializer>(warnings: &[Self], serializer: S) -> Result<S::Ok, S::Error> {
        let (messages, kinds): (Vec<&str>, Vec<RunWarningKind>) =
            warnings.iter().map(|warning| (warning.message.as_str(), warning.kind)).unzip();
        let mut fields = serializer.serialize_map(None)?;
        if !kinds.is_empty() {
            fields.serialize_entry("warning_kinds", &kinds)?;
        }
        fields.serialize_entry("warnings", &messages)?;
        fields.end()
    }
}

impl fmt::Display for RunWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}
