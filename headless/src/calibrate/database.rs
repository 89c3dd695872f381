//! The time of reads and writes in MDBX, the database of Reth and Erigon.
//!
//! One thread uses one table that was filled in order. The figures omit concurrent reads, the splitting of pages by new keys,
//! and the fragmentation of an old database.

use alloy_primitives::{B256, keccak256};
use signet_libmdbx::sys::PageSize;
use signet_libmdbx::{Environment, EnvironmentFlags, Geometry, MdbxError, ReadError, WriteFlags, ffi};
use std::hint::black_box;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::Instant;

/// The size of a value, which is about that of a leaf of the trie.
const VALUE_BYTES: usize = 150;
/// The size of a page. It is fixed so that machines can be compared.
const PAGE_BYTES: usize = 4_096;
/// The size of an entry in the file, with its value and its share of the tree, rounded up.
const ENTRY_BYTES: u64 = 200;
/// The file grows in steps of this size.
const GROWTH_BYTES: u64 = 1 << 22;
/// Entries in a transaction while filling. A transaction stays in memory until it is committed.
const FILL_ENTRIES: u64 = 100_000;
/// Reads in a round from the page cache.
const CACHED_READS: u64 = 50_000;
/// Updates in a commit.
const UPDATES: u64 = 5_000;
/// Timed rounds of cached reads, and timed commits.
const ROUNDS: u64 = 5;
/// Commits that are not timed. They grow the file, whereas later ones reuse the pages that were freed.
const FIRST_COMMITS: u64 = 3;
/// The file in which MDBX keeps its data.
const DATA_FILE: &str = "mdbx.dat";

/// The database's access times on this machine.
#[derive(Clone, Copy, Debug)]
pub struct Measured {
    /// A random read from the page cache, ps, in the fastest round.
    pub cached_read_ps: f64,
    /// The mean of a random read that needs one page from the disk, ps. It is `None` if the file could not be evicted from
    /// the page cache, as in a folder in memory or on a system other than Linux.
    pub disk_read_ps: Option<f64>,
    /// A random update of a cached entry with its share of a durable commit of 5,000, ps, in the median commit.
    pub write_ps: f64,
    /// The size of the database's file.
    pub bytes: u64,
}

/// Measures a database of `keys` entries in a temporary subfolder of `folder`, which is removed afterwards. An entry takes
/// about 200 bytes, and all must fit in memory for the cached figures to hold.
///
/// # Errors
/// A sentence that names the folder and the cause, if `keys` is 0 or the folder is missing, read-only or too full.
pub fn measure(folder: &Path, keys: u64) -> Result<Measured, String> {
    measure_within(folder, keys, needed_bytes(keys).saturating_mul(2))
}

fn measure_within(folder: &Path, keys: u64, limit_bytes: u64) -> Result<Measured, String> {
    let measured = || {
        if keys == 0 {
            return Err(io::Error::other("it needs at least one key"));
        }
        let subfolder = tempfile::Builder::new().prefix("lightcone-mdbx-").tempdir_in(folder)?;
        let lacks = |bytes| system::free_bytes(folder).is_some_and(|free| free < bytes);
        // Refusing early keeps the disk from filling up under other programs.
        if lacks(needed_bytes(keys)) {
            return Err(ErrorKind::StorageFull.into());
        }
        // If the disk fills up during a write, MDBX reports only an I/O error.
        let explained = |error| if lacks(GROWTH_BYTES) { ErrorKind::StorageFull.into() } else { error };
        let measured = run(subfolder.path(), keys, limit_bytes).map_err(explained)?;
        subfolder.close().map(|()| measured)
    };
    measured().map_err(|error| {
        let cause = match error.kind() {
            ErrorKind::NotFound => "the folder does not exist".into(),
            ErrorKind::NotADirectory => "it is not a folder".into(),
            ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => "the folder is read-only".into(),
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
                let needed_mb = needed_bytes(keys).div_ceil(1_000_000);
                format!("the disk is too full for {keys} keys, which need about {needed_mb} MB")
            }
            _ => error.to_string(),
        };
        format!("cannot measure a database in {}: {cause}", folder.display())
    })
}

/// A commit copies each page that it changes, and the old pages are reused only a few commits later.
fn needed_bytes(keys: u64) -> u64 {
    let entries = keys.saturating_mul(ENTRY_BYTES);
    let copies = FIRST_COMMITS * entries.min(2 * UPDATES * PAGE_BYTES as u64);
    entries.saturating_add(copies + GROWTH_BYTES)
}

fn run(folder: &Path, keys: u64, limit_bytes: u64) -> io::Result<Measured> {
    let store = Store::open(folder, keys, limit_bytes).map_err(to_io)?;
    store.fill().map_err(to_io)?;
    let cached_read_ps = store.cached_read_ps()?;
    let write_ps = store.write_ps().map_err(to_io)?;
    // The kernel does not evict pages that are mapped.
    drop(store);
    let file = folder.join(DATA_FILE);
    let disk_read_ps = match system::evict(&file) {
        Some(()) => Store::open(folder, keys, limit_bytes).map_err(to_io)?.disk_read_ps()?,
        None => None,
    };
    Ok(Measured { cached_read_ps, disk_read_ps, write_ps, bytes: file.metadata()?.len() })
}

/// MDBX reports the system's errors as bare numbers.
fn to_io(error: impl Into<ReadError>) -> io::Error {
    match error.into() {
        ReadError::Mdbx(MdbxError::MapFull) => ErrorKind::StorageFull.into(),
        ReadError::Mdbx(error) if error.to_err_code() > 0 => {
            io::Error::from_raw_os_error(error.to_err_code())
        }
        error => io::Error::other(error),
    }
}

/// An open database and the number of its keys.
struct Store {
    environment: Environment,
    keys: u64,
}

impl Store {
    /// Commits are durable by default. The map is not writable, because a full disk would then kill the process.
    fn open(folder: &Path, keys: u64, limit_bytes: u64) -> Result<Self, MdbxError> {
        let geometry = Geometry {
            size: Some(0..isize::try_from(limit_bytes).map_err(|_| MdbxError::TooLarge)? as usize),
            growth_step: Some(GROWTH_BYTES as isize),
            shrink_threshold: Some(0),
            page_size: Some(PageSize::Set(PAGE_BYTES)),
        };
        let environment = Environment::builder()
            .set_geometry(geometry)
            .set_flags(EnvironmentFlags { no_rdahead: true, ..EnvironmentFlags::default() })
            .set_log_level(ffi::MDBX_LOG_FATAL)
            .open(folder)?;
        Ok(Self { environment, keys })
    }

    /// A hash that is moved into its own slice of the key space. Keys thus ascend with their numbers, and need no sorting.
    fn key(&self, number: u64) -> B256 {
        let (mut key, slice) = (keccak256(number.to_be_bytes()), u64::MAX / self.keys);
        let head = number * slice + first_word(key) % slice;
        key[..8].copy_from_slice(&head.to_be_bytes());
        key
    }

    /// Random keys, which differ from one round to the next.
    fn sample(&self, round: u64, count: u64) -> Vec<B256> {
        let draws = round * count..(round + 1) * count;
        draws.map(|draw| self.key(first_word(keccak256(draw.to_le_bytes())) % self.keys)).collect()
    }

    fn fill(&self) -> Result<(), MdbxError> {
        for first in (0..self.keys).step_by(FILL_ENTRIES as usize) {
            let transaction = self.environment.begin_rw_unsync()?;
            let table = transaction.open_db(None)?;
            for key in (first..self.keys).take(FILL_ENTRIES as usize).map(|number| self.key(number)) {
                transaction.append(table, key, value(key, 0))?;
            }
            transaction.commit()?;
        }
        Ok(())
    }

    /// The time to read all of these keys, ps.
    fn read_ps(&self, keys: &[B256]) -> io::Result<f64> {
        let transaction = self.environment.begin_ro_unsync().map_err(to_io)?;
        let table = transaction.open_db(None).map_err(to_io)?.dbi();
        let started = Instant::now();
        for key in keys {
            let stored: Option<[u8; VALUE_BYTES]> = transaction.get(table, key.as_slice()).map_err(to_io)?;
            black_box(stored).ok_or_else(|| io::Error::other("a key that was written is missing"))?;
        }
        Ok(started.elapsed().as_secs_f64() * 1e12)
    }

    fn cached_read_ps(&self) -> io::Result<f64> {
        // The first access to a page has to map it, which a running client has long done.
        let each_page = (0..self.keys).step_by(PAGE_BYTES / ENTRY_BYTES as usize);
        self.read_ps(&each_page.map(|number| self.key(number)).collect::<Vec<_>>())?;
        let reads = CACHED_READS.min(self.keys);
        let mut least_ps = f64::INFINITY;
        for round in 0..ROUNDS {
            least_ps = least_ps.min(self.read_ps(&self.sample(round, reads))?);
        }
        Ok(least_ps / reads as f64)
    }

    /// Divides by the pages that came from the disk, because some reads need several and others find theirs cached.
    fn disk_read_ps(&self) -> io::Result<Option<f64>> {
        // With fewer reads than pages, most reads are the first of their page.
        let reads = (self.keys / 50).clamp(1, 4_000);
        let keys = self.sample(0, reads);
        let before = system::major_faults();
        let time_ps = self.read_ps(&keys)?;
        let pages = system::major_faults().zip(before).map(|(after, before)| after - before);
        // A file system in memory accepts the request to evict and ignores it.
        Ok(pages.filter(|pages| 2 * pages > reads).map(|pages| time_ps / pages as f64))
    }

    /// Takes the median, because the fastest commit may only have reached a cache of the drive that was empty.
    fn write_ps(&self) -> Result<f64, MdbxError> {
        let mut times = Vec::new();
        for round in 0..FIRST_COMMITS + ROUNDS {
            let keys = self.sample(round, UPDATES);
            let entries: Vec<_> = keys.into_iter().map(|key| (key, value(key, round as u8 + 1))).collect();
            let started = Instant::now();
            let transaction = self.environment.begin_rw_unsync()?;
            let table = transaction.open_db(None)?;
            for (key, value) in &entries {
                transaction.put(table, key, value, WriteFlags::UPSERT)?;
            }
            transaction.commit()?;
            times.push(started.elapsed());
        }
        let timed = &mut times[FIRST_COMMITS as usize..];
        timed.sort_unstable();
        Ok(timed[timed.len() / 2].as_secs_f64() * 1e12 / UPDATES as f64)
    }
}

fn first_word(hash: B256) -> u64 {
    u64::from_be_bytes(std::array::from_fn(|at| hash[at]))
}

/// Each version differs, because MDBX may skip a write that changes nothing.
fn value(key: B256, version: u8) -> [u8; VALUE_BYTES] {
    std::array::from_fn(|at| key[at % 32] ^ version)
}

#[cfg(target_os = "linux")]
mod system {
    use rustix::fs::{Advice, fadvise, statvfs};
    use std::fs::{self, File};
    use std::path::Path;

    /// Some file systems report no size at all.
    pub fn free_bytes(folder: &Path) -> Option<u64> {
        let disk = statvfs(folder).ok().filter(|disk| disk.f_blocks > 0)?;
        Some(disk.f_bavail.saturating_mul(disk.f_frsize))
    }

    /// Asks the kernel to drop a file from the page cache, which it does only for pages that are on the disk.
    pub fn evict(path: &Path) -> Option<()> {
        let file = File::open(path).ok()?;
        file.sync_all().ok()?;
        fadvise(&file, 0, None, Advice::DontNeed).ok()
    }

    /// How often this thread has waited for a page from the disk. The count is the tenth field after the thread's name.
    pub fn major_faults() -> Option<u64> {
        let stat = fs::read_to_string("/proc/thread-self/stat").ok()?;
        stat.rsplit_once(')')?.1.split_whitespace().nth(9)?.parse().ok()
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use std::path::Path;

    pub fn free_bytes(_: &Path) -> Option<u64> {
        None
    }

    pub fn evict(_: &Path) -> Option<()> {
        None
    }

    pub fn major_faults() -> Option<u64> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_empty(folder: &Path) -> bool {
        folder.read_dir().unwrap().next().is_none()
    }

    fn refusal(folder: &Path, cause: &str) -> String {
        format!("cannot measure a database in {}: {cause}", folder.display())
    }

    #[test]
    fn a_small_run_gives_positive_figures_and_leaves_no_file() {
        let folder = tempfile::tempdir().unwrap();
        let measured = measure(folder.path(), 5_000).unwrap();
        let Measured { cached_read_ps, disk_read_ps, write_ps, bytes } = measured;
        // The temporary folder may be in memory, and then has no reads from the disk.
        let mut times_ps = [cached_read_ps, write_ps].into_iter().chain(disk_read_ps);
        assert!(times_ps.all(|ps| ps > 0.0 && ps.is_finite()), "{measured:?}");
        assert!((5_000 * VALUE_BYTES as u64..=needed_bytes(5_000)).contains(&bytes), "{bytes}");
        assert!(is_empty(folder.path()));
    }

    #[test]
    fn a_full_disk_is_named_and_no_file_is_left() {
        let folder = tempfile::tempdir().unwrap();
        let error = measure_within(folder.path(), 20_000, 1 << 20).unwrap_err();
        let cause = "the disk is too full for 20000 keys, which need about 21 MB";
        assert_eq!(error, refusal(folder.path(), cause));
        assert!(is_empty(folder.path()));
    }

    #[test]
    fn a_missing_folder_is_refused_and_not_created() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("missing");
        assert_eq!(measure(&folder, 100).unwrap_err(), refusal(&folder, "the folder does not exist"));
        assert!(is_empty(parent.path()));
    }

    #[test]
    fn a_database_without_keys_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(
            measure(folder.path(), 0).unwrap_err(),
            refusal(folder.path(), "it needs at least one key")
        );
    }
}
