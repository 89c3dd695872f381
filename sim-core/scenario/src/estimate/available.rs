//! The memory against which estimates are checked.

use std::path::Path;

/// The variable that sets the available memory in MiB, in place of what the system reports.
pub const MEMORY_VARIABLE: &str = "LIGHTCONE_MEMORY_MIB";

/// The memory available to a run in a browser, bytes. A module can address 4 GiB, but its memory fragments and never shrinks.
const BROWSER_BYTES: u64 = 2 << 30;
/// Limits of a process that make allocations fail: those of `ulimit -v` and `ulimit -d`.
const LIMITS: [&str; 2] = ["Max address space", "Max data size"];

/// Returns the memory available without swapping and within the limits of this process and its cgroups, bytes. It is `None` on a system
/// without `/proc`, unless [`MEMORY_VARIABLE`] is a number.
pub fn available_bytes() -> Option<u64> {
    if cfg!(target_family = "wasm") {
        return Some(BROWSER_BYTES);
    }
    let set_mib = std::env::var(MEMORY_VARIABLE).ok().and_then(|mib| mib.trim().parse::<u64>().ok());
    set_mib.map(|mib| mib.saturating_mul(1 << 20)).or_else(|| reported_bytes(Path::new("/")))
}

/// The number that follows a label at the start of a line; `None` for "unlimited" and "max".
fn number_after(file: &Path, label: &str) -> Option<u64> {
    let text = std::fs::read_to_string(file).ok()?;
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}

fn reported_bytes(root: &Path) -> Option<u64> {
    let free =
        number_after(&root.join("proc/meminfo"), "MemAvailable:").and_then(|kib| kib.checked_mul(1024));
    // These limits also count what is reserved and never touched: spare capacity, stacks, the allocator's arenas.
    let allowed =
        LIMITS.map(|limit| number_after(&root.join("proc/self/limits"), limit).map(|bytes| bytes / 3 * 2));
    allowed.into_iter().flatten().chain(free).chain(left_in_cgroups(root)).min()
}

/// The least that the cgroup of this process or one above it leaves. Cached files do not count as used, because they give way.
fn left_in_cgroups(root: &Path) -> Option<u64> {
    let cgroups = std::fs::read_to_string(root.join("proc/self/cgroup")).ok()?;
    let left = |line: &str| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        let (mount, limit, used) = match controllers {
            "" => ("sys/fs/cgroup", "memory.max", "anon "),
            "memory" => ("sys/fs/cgroup/memory", "memory.limit_in_bytes", "total_rss "),
            _ => return None,
        };
        let left_in = |cgroup: &Path| {
            let folder = root.join(mount).join(cgroup);
            let used = number_after(&folder.join("memory.stat"), used).unwrap_or(0);
            Some(number_after(&folder.join(limit), "")?.saturating_sub(used))
        };
        Path::new(path.trim_start_matches('/')).ancestors().filter_map(left_in).min()
    };
    cgroups.lines().filter_map(left).min()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn put(root: &Path, file: &str, text: &str) {
        let path = root.join(file);
        fs::create_dir_all(path.parent().expect("a folder"))
            .and_then(|()| fs::write(path, text))
            .expect("written");
    }

    #[test]
    fn the_lowest_limit_counts_and_none_is_invented_without_proc() {
        let root = tempfile::tempdir().expect("a folder");
        assert_eq!(reported_bytes(root.path()), None);
        put(root.path(), "proc/meminfo", "MemTotal: 9 kB\nMemAvailable: 4 kB\n");
        assert_eq!(reported_bytes(root.path()), Some(4096));
        let limits = "Max data size unlimited unlimited bytes\nMax address space 3000 unlimited bytes\n";
        put(root.path(), "proc/self/limits", limits);
        assert_eq!(reported_bytes(root.path()), Some(2000));
    }

    #[test]
    fn a_cgroup_and_those_above_it_limit_the_memory() {
        let root = tempfile::tempdir().expect("a folder");
        let after = |file: &str, text: &str| {
            put(root.path(), file, text);
            reported_bytes(root.path())
        };
        after("proc/meminfo", "MemAvailable: 4 kB\n");
        after("proc/self/cgroup", "4:memory:/docker/1\n0::/job/step\n");
        assert_eq!(after("sys/fs/cgroup/job/step/memory.max", "max\n"), Some(4096));
        assert_eq!(after("sys/fs/cgroup/job/memory.max", "3000\n"), Some(3000));
        assert_eq!(after("sys/fs/cgroup/job/memory.stat", "anon_thp 7\nanon 500\nfile 2000\n"), Some(2500));
        // A container of version 1 sees its own cgroup as the root.
        assert_eq!(after("sys/fs/cgroup/memory/memory.limit_in_bytes", "1000\n"), Some(1000));
        assert_eq!(after("sys/fs/cgroup/memory/memory.stat", "total_rss_huge 7\ntotal_rss 100\n"), Some(900));
    }
}
