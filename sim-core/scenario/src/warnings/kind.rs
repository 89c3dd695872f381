//! The kinds of warning.

/// What a [`Warning`](crate::error::Warning) says about its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WarningKind {
    /// The run is the same without this setting.
    NoEffect,
    /// The value is a limit that the run cannot reach, such as the gas limit of blocks that another limit keeps from being full.
    Unreachable,
    /// It explains a value that is usually intended. `check` shows it, and `run` does not.
    Note,
    /// The key is one of an earlier version of the format, and what replaces it gives other results.
    Upgraded,
    /// Anything else to check before trusting a result.
    Other,
}

impl WarningKind {
    fn opening(self) -> &'static str {
        match self {
            Self::NoEffect => "has no effect: ",
            Self::Unreachable => "cannot be reached: ",
            Self::Note => "note: ",
            Self::Upgraded | Self::Other => "",
        }
    }

    /// The message of a warning of this kind.
    pub(crate) fn message(self, text: &str) -> Message {
        Message { kind: self, text: format!("{}{text}", self.opening()) }
    }
}

/// A warning without its place. A plain text is of the kind [`WarningKind::Other`].
#[derive(Clone)]
pub struct Message {
    pub(crate) kind: WarningKind,
    pub(crate) text: String,
}

impl<T: Into<String>> From<T> for Message {
    fn from(text: T) -> Self {
        Self { kind: WarningKind::Other, text: text.into() }
    }
}
