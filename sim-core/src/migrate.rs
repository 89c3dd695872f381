//! Brings what earlier releases stored into today's formats, so that the rest of the code knows only those.
//!
//! Each file of `migrate` is one step between two versions of a format. A step rewrites a tree of values in memory, and keeps no
//! earlier type or behaviour. May import `kernel`. Invariant: a migration never writes to its source.

mod result_1;

use serde_json::Value;

/// Brings the manifest of a result folder up to date. One in a format that is not known stays as it is.
pub(crate) fn manifest(manifest: &mut Value) {
    if manifest["format"] == "lightcone-result/1" {
        result_1::upgrade(manifest);
    }
}
