//! Why a command failed, and the corresponding exit code.

use sim_core::ScenarioError;
use std::io;

/// Why a command failed. Prints as one message.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The input is at fault; exit code 2.
    #[error("{0}")]
    BadInput(String),
    /// The scenario is at fault; exit code 2.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// The run, or writing its results, failed; exit code 1.
    #[error("{0}")]
    Failed(String),
    /// A sweep finished, but some of its runs failed; exit code 3.
    #[error("{0}")]
    SomeRunsFailed(String),
    /// The user pressed Ctrl+C; exit code 130, as shells report it.
    #[error("{0}")]
    Interrupted(String),
    /// The reader closed the pipe, as `| head` does. This is not an error.
    #[error("the output pipe was closed")]
    ReaderGone,
}

impl Failure {
    /// The process's exit code.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::ReaderGone => 0,
            Self::Failed(_) => 1,
            Self::BadInput(_) | Self::Scenario(_) => 2,
            Self::SomeRunsFailed(_) => 3,
            Self::Interrupted(_) => 130,
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Self::ReaderGone,
            _ => Self::Failed(format!("cannot write the output: {error}")),
        }
    }
}
