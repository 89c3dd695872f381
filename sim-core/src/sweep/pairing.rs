//! Whether the points of a sweep share their random numbers.
//!
//! They do unless the file asks otherwise. A folder that was begun without pairing continues without it, because its runs
//! have other seeds.

use super::load::Sweep;
use super::spec::{RandomNumbers, SweepSpec};
use super::store::SweepManifest;
use crate::scenario::tree::{SourceKind, Sources};
use crate::scenario::{de, reader};

/// What the runs in a folder were made with; `None` if its texts cannot be read any more.
pub(super) fn of_folder(manifest: &SweepManifest) -> Option<RandomNumbers> {
    manifest.random_numbers.or_else(|| {
        // The first release did not store it, and paired points only if the file asked for that.
        let mut sources = Sources::default();
        let source = sources.add(SourceKind::File, "", manifest.text.clone());
        let root = reader::read(&manifest.text, source).ok()?;
        let spec: SweepSpec = de::from_node(&root, &sources, "").ok()?;
        Some(spec.random_numbers.unwrap_or(RandomNumbers::Independent))
    })
}

impl Sweep {
    /// This sweep with the random numbers that a folder's runs were made with, unless its file specifies them.
    #[must_use]
    pub fn continuing(mut self, folder: &SweepManifest) -> Self {
        if let Some(numbers) = of_folder(folder).filter(|_| !self.numbers_settled) {
            self.random_numbers = numbers;
        }
        self.numbers_settled = true;
        self
    }
}
