//! The memory against which estimates are checked.

use std::path::Path;

/// The variable that sets the available memory in MiB, in place of what the system reports.
pub const MEMORY_VARIABLE: &str = "LIGHTCONE_MEMORY_MIB";

/// The memory available to a run in a browser, bytes. A module can address 4 GiB, but its memory fragments and never shrinks.
const BROWSER_BYTES: u64 = 2 << 30;
/// Limits of a process that make allocations fail: those of `ulimit -v` and `ulimit -d`.
const LIMITS: [&str; 2] = ["Max address space", "Max data size"];

/// Returns the memory available without swapping and within the limits of this process, bytes. It is `None` on a system
/// without `/proc`, unless [`MEMORY_VARIABLE`] is a number.
pub fn available_bytes() -> Option<u64> {
    if cfg!(target_family = "wasm") {
        return Some(BROWSER_BYTES);
    }
    let set_mib = std::env::var(MEMORY_VARIABLE).ok().and_then(|mib| mib.trim().parse::<u64>().ok());
    set_mib.map(|mib| mib.saturating_mul(1 << 20)).or_else(|| reported_bytes(Path::new("/proc")))
}

fn reported_bytes(proc: &Path) -> Option<u64> {
    // The number that follows a label at the start of a line; `None` for "unlimited".
    let number_after = |file: &str, label: &str| -> Option<u64> {
        let text = std::fs::read_to_string(proc.join(file)).ok()?;
        text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
    };
    let free = number_after("meminfo", "MemAvailable:").and_then(|kib| kib.checked_mul(1024));
    // These limits also count what is reserved and never touched: spare capacity, stacks, the allocator's arenas.
    let allowed = LIMITS.map(|limit| number_after("self/limits", limit).map(|bytes| bytes / 3 * 2));
    allowed.into_iter().flatten().chain(free).min()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn the_lowest_limit_counts_and_none_is_invented_without_proc() {
        let proc = tempfile::tempdir().expect("a folder");
        assert_eq!(reported_bytes(proc.path()), None);
        fs::write(proc.path().join("meminfo"), "MemTotal: 9 kB\nMemAvailable: 4 kB\n").expect("written");
        assert_eq!(reported_bytes(proc.path()), Some(4096));
        fs::create_dir(proc.path().join("self")).expect("a folder");
        let limits = "Max data size unlimited unlimited bytes\nMax address space 3000 unlimited bytes\n";
        fs::write(proc.path().join("self/limits"), limits).expect("written");
        assert_eq!(reported_bytes(proc.path()), Some(2000));
    }
}
