//! The keys of profiles.

use super::key::{OldKey, Rewritten};

pub(super) fn rewrite(_old: &OldKey<'_>) -> Option<Rewritten> {
    None
}
