//! The keys of connections.

use super::key::{OldKey, Rewritten};

pub(super) fn rewrite(old: &OldKey<'_>) -> Option<Rewritten> {
    old.is("run.partitions").then(Rewritten::default)
}
