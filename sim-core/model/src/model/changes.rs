//! The overrides with which a scenario is loaded.

/// Overrides applied when a scenario is loaded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// `path=value` applied to the baseline, and so to every arm (`--set`); `compare=[..]` replaces the arms.
    pub set: Vec<String>,
    /// `path=value`, each a further arm (`--vs`).
    pub vs: Vec<String>,
    /// Replaces the seed (`--seed`).
    pub seed: Option<u64>,
}
