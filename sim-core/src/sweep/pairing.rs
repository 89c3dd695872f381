//! Whether the points of a sweep share their random numbers.
//!
//! They do unless the file asks otherwise. A folder that was begun without pairing continues without it, because its runs
//! have other seeds.

use super::load::Sweep;
use super::store::SweepManifest;

impl Sweep {
    /// This sweep with the random numbers that a folder's runs were made with, unless its file specifies them.
    #[must_use]
    pub fn continuing(mut self, folder: &SweepManifest) -> Self {
        if !self.numbers_settled {
            self.random_numbers = folder.random_numbers;
        }
        self.numbers_settled = true;
        self
    }
}
