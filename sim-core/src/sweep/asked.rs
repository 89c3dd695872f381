//! A name for a run that is derived from its input files, by which another engine finds it again.
//!
//! A run file is named by its resolved model ([`run_key`](crate::sweep::key::run_key)), and a later engine resolves the same files
//! to another model, whereas the files stay the same. The name covers everything that identifies the run: the scenario without
//! comments, its overrides, and the seed.

use super::load::Sweep;
use super::store::hash;
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::reader;

/// Fields of a scenario that have no effect in a sweep, whose runs have seeds and arms of their own.
const IDLE: [&str; 3] = ["version", "seed", "compare"];

/// A hash of a scenario's text and of what a sweep changes in it at every point.
pub(super) fn common(scenario: &str, set: Option<&Node>, outside: &[String], pinned: bool) -> String {
    let essence = reader::read(scenario, 0).map(|mut root| {
        if let TreeValue::Map(entries) = &mut root.value {
            entries.retain(|entry| !IDLE.contains(&entry.key.as_str()));
        }
        root.to_ron()
    });
    let set = set.map_or_else(String::new, Node::to_ron);
    let text = essence.unwrap_or_else(|_| scenario.to_owned());
    hash(format!("{text}\n{set}\n{}\n{pinned}", outside.join("\n")).as_bytes())
}

impl Sweep {
    /// The name of a run by its inputs.
    #[doc(hidden)]
    pub fn asked(&self, point: usize, replication: u32) -> String {
        self.asked_with(point, self.seed_of(&self.points[point], replication))
    }

    /// The name of a point's run with this seed.
    pub(super) fn asked_with(&self, point: usize, seed: u64) -> String {
        let changes = self.points[point].changes();
        let written: Vec<String> =
            changes.iter().map(|c| format!("{}={}", c.path, c.value.to_ron())).collect();
        hash(format!("{}\n{}\n{seed}", self.common, written.join("\n")).as_bytes())
    }
}
