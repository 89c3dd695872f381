//! How much memory a run may take.

use crate::terminal;
use sim_scenario::estimate::{self, MEMORY_VARIABLE};
use std::io::Write;
use std::sync::Once;

/// The available memory, bytes. If it is unknown, the first call warns that nothing is checked.
pub fn available_bytes() -> Option<u64> {
    static NOTE: Once = Once::new();
    let available = estimate::available_bytes();
    if available.is_none() {
        NOTE.call_once(|| {
            let _ = writeln!(
                terminal::stderr(),
                "note: the available memory is unknown, so a run that needs too much is not refused; set {MEMORY_VARIABLE} to a number of MiB"
            );
        });
    }
    available
}
