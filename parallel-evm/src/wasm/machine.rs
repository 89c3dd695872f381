//! A running program, whether interpreted or compiled.

use super::host::{Host, Request, Span};

/// Why a program stopped.
pub(crate) enum Step {
    /// It has returned this status.
    Finished(i32),
    /// It waits for an answer.
    Asks(Request),
    /// Unreachable code, division by zero, an out-of-bounds access, stack overflow, or no more ink.
    Trapped,
}

/// Runs a program, and suspends it when it needs the state.
pub(crate) trait Machine {
    fn host(&self) -> &Host;
    fn host_mut(&mut self) -> &mut Host;
    /// The remaining ink; negative if it ran out.
    fn ink(&self) -> i64;
    fn set_ink(&mut self, ink: i64);
    /// A part of its memory that the last request names.
    fn bytes(&self, span: Span) -> Option<&[u8]>;
    /// Writes to its memory; `None` if out of bounds.
    fn write(&mut self, at: u32, bytes: &[u8]) -> Option<()>;
    fn start(&mut self) -> Step;
    /// Resumes with the answer, if the function has one.
    fn resume(&mut self, value: Option<i32>) -> Step;
}
