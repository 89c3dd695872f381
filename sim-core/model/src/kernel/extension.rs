//! How a plan names code from outside this crate.

use serde::{Deserialize, Serialize};

/// A registered extension with its parameters. It is part of the plan, and so of the manifest and of a run's key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExtensionPlan {
    /// The name that scenarios use.
    pub name: String,
    /// The version that it was registered with.
    pub version: u32,
    /// Its parameters with all defaults filled in.
    pub parameters: serde_json::Value,
}

impl ExtensionPlan {
    /// An extension by name and version.
    pub fn new(name: &str, version: u32, parameters: serde_json::Value) -> Self {
        Self { name: name.to_owned(), version, parameters }
    }
}

impl std::fmt::Display for ExtensionPlan {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the extension {} (version {})", self.name, self.version)
    }
}
