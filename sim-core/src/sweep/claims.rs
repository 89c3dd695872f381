//! Assigns runs to calls, so that several calls on one folder share the work instead of doing it twice, on one machine or
//! on many that see the folder over a network.
//!
//! ```text
//! DIR/claims/ENGINE/WORKER.worker   an active call; it locks this file and writes its heartbeat to it
//! DIR/claims/ENGINE/NAME.N          names the call that makes NAME; N counts the calls that died before it
//! ```
//!
//! A claim is taken by creating its file, which only one call can do, on network file systems too. A call that died
//! is noticed at once on its own machine, where its lock is free, and elsewhere by its missing heartbeat: some clusters
//! have only local locks. An active call never loses a claim.
//!
//! Must never be true: that a result depends on a claim. If two calls made the same run after all, they would write the
//! same result.

use super::store::{StoreError, io_error};
use super::workers::lock;
use sim_model::kernel::sorted::SortedMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, Seek, Write};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

/// Windows' error code for reading a file that another process has locked.
const ERROR_LOCK_VIOLATION: i32 = 33;

/// Extension of the files that represent calls.
const WORKER: &str = "worker";

/// Heartbeat and timeout, counted in ticks of this process, so that other machines' clocks do not matter.
#[derive(Clone, Copy)]
struct Patience {
    tick: Duration,
    /// The interval between heartbeats, ticks.
    beat: u64,
    /// A remote call counts as dead after this many ticks without one.
    silence: u64,
}

const PATIENCE: Patience = Patience { tick: Duration::from_secs(1), beat: 5, silence: 60 };

/// This call's claims in a folder.
pub(super) struct Claims {
    dir: PathBuf,
    machine: String,
    /// Name of this call's file.
    worker: String,
    /// That file; `None` if there is no folder, and so no other call.
    file: Option<Mutex<File>>,
    /// By name, the number of its claim.
    held: Mutex<SortedMap<String, u32>>,
    /// The latest heartbeats of other calls, and when they were first seen.
    signs: Mutex<SortedMap<String, (Vec<u8>, u64)>>,
    ticks: AtomicU64,
    patience: Patience,
    over: Mutex<bool>,
    ended: Condvar,
}

/// A claim of this call, released when it is dropped.
pub(super) struct Claim<'a> {
    claims: &'a Claims,
    name: &'a str,
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        self.claims.release(self.name);
    }
}

impl Claims {
    /// Joins the active calls in `dir`.
    ///
    /// # Errors
    /// The folder cannot be written.
    pub(super) fn join(dir: PathBuf) -> Result<Self, StoreError> {
        Self::with_patience(dir, PATIENCE)
    }

    /// The claims of a call that shares its runs with no other.
    pub(super) fn alone() -> Self {
        Self {
            dir: PathBuf::new(),
            machine: String::new(),
            worker: String::new(),
            file: None,
            held: Mutex::default(),
            signs: Mutex::default(),
            ticks: AtomicU64::new(0),
            patience: PATIENCE,
            over: Mutex::default(),
            ended: Condvar::new(),
        }
    }

    fn with_patience(dir: PathBuf, patience: Patience) -> Result<Self, StoreError> {
        fs::create_dir_all(&dir).map_err(io_error("create", &dir))?;
        let (machine, process) = (machine(), std::process::id());
        for n in 0_u32.. {
            let worker = format!("{machine}-{process}-{n}.{WORKER}");
            let path = dir.join(&worker);
            let file = match File::create_new(&path) {
                Ok(file) => file,
                Err(e) if e.kind() == io::ErrorKind::AlreadyExists => continue,
                // The last call to leave has just removed the folder.
                Err(e) if e.kind() == io::ErrorKind::NotFound => {
                    fs::create_dir_all(&dir).map_err(io_error("create", &dir))?;
                    continue;
                }
                Err(e) => return Err(io_error("write", &path)(e)),
            };
            // Without locks, the heartbeat suffices.
            let _ = file.try_lock();
            return Ok(Self {
                dir,
                machine,
                worker,
                file: Some(Mutex::new(file)),
                patience,
                ..Self::alone()
            });
        }
        unreachable!("one of the numbers is free")
    }

    /// Does `work` while another thread writes this call's heartbeat.
    pub(super) fn while_alive<T>(&self, work: impl FnOnce() -> T) -> T {
        let Some(file) = &self.file else { return work() };
        std::thread::scope(|scope| {
            scope.spawn(|| self.beat(file));
            let result = catch_unwind(AssertUnwindSafe(work));
            *lock(&self.over) = true;
            self.ended.notify_all();
            result.unwrap_or_else(|panic| resume_unwind(panic))
        })
    }

    fn beat(&self, file: &Mutex<File>) {
        let mut over = lock(&self.over);
        while !*over {
            let tick = self.ticks.fetch_add(1, Ordering::Relaxed);
            if tick.is_multiple_of(self.patience.beat) {
                let mut file = lock(file);
                // A full disk is noticed later, when a run cannot be stored.
                let _ = file.rewind().and_then(|()| file.write_all(tick.to_string().as_bytes()));
                let _ = file.sync_data();
            }
            over =
                self.ended.wait_timeout(over, self.patience.tick).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// What `find` finds, or else what `make` makes under a claim on `name`; `None` if another call has that claim.
    pub(super) fn find_or_make<T>(
        &self,
        name: &str,
        find: impl Fn() -> Result<Option<T>, StoreError>,
        make: impl FnOnce() -> Result<T, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        if let Some(existing) = find()? {
            return Ok(Some(existing));
        }
        let Some(_claim) = self.claim(name)? else { return Ok(None) };
        // The previous holder may have finished between the first lookup and the claim.
        find()?.map_or_else(make, Ok).map(Some)
    }

    /// Claims `name`; `None` if an active call has it.
    pub(super) fn claim<'a>(&'a self, name: &'a str) -> Result<Option<Claim<'a>>, StoreError> {
        Ok((self.file.is_none() || self.take(name)?).then(|| Claim { claims: self, name }))
    }

    fn take(&self, name: &str) -> Result<bool, StoreError> {
        for number in 0_u32.. {
            let path = self.dir.join(format!("{name}.{number}"));
            match File::create_new(&path) {
                Ok(mut file) => {
                    if let Err(e) = file.write_all(self.worker.as_bytes()) {
                        let _ = fs::remove_file(&path);
                        return Err(io_error("write", &path)(e));
                    }
                    let mut held = lock(&self.held);
                    held.insert(name.to_owned(), number);
                    return Ok(true);
                }
                Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {
                    if self.is_held(&path) {
                        return Ok(false);
                    }
                }
                Err(e) => return Err(io_error("write", &path)(e)),
            }
        }
        Ok(false)
    }

    /// Releases `name`: its result exists, or will not be made by this call.
    fn release(&self, name: &str) {
        let number = lock(&self.held).remove(name);
        // The lowest first, because a new claimant starts counting there.
        for number in number.map_or(0..0, |last| 0..last + 1) {
            let _ = fs::remove_file(self.dir.join(format!("{name}.{number}")));
        }
    }

    /// Whether the call that a claim names is active.
    fn is_held(&self, claim: &Path) -> bool {
        match fs::read_to_string(claim) {
            Ok(worker) if worker == self.worker => true,
            Ok(worker) if worker.ends_with(WORKER) => self.is_at_work(&worker),
            // Half written, by a call that is about to continue or has died.
            Ok(_) => !self.is_silent(&claim.to_string_lossy(), Vec::new(), self.patience.beat),
            // Released a moment ago; the next poll will notice.
            Err(_) => true,
        }
    }

    fn is_at_work(&self, worker: &str) -> bool {
        let path = self.dir.join(worker);
        let file = match File::open(&path) {
            Ok(file) => file,
            Err(e) => return e.kind() != io::ErrorKind::NotFound,
        };
        if worker.strip_prefix(&self.machine).is_some_and(|rest| rest.starts_with('-')) {
            match file.try_lock_shared() {
                Ok(()) => return false,
                Err(TryLockError::WouldBlock) => return true,
                Err(TryLockError::Error(_)) => {}
            }
        }
        match fs::read(&path) {
            // Windows' locks keep readers out too, and end with their process.
            Err(e) if cfg!(windows) && e.raw_os_error() == Some(ERROR_LOCK_VIOLATION) => true,
            sign => !self.is_silent(worker, sign.unwrap_or_default(), self.patience.silence),
        }
    }

    /// Whether `sign` has been the latest heartbeat of `whose` for `ticks`.
    fn is_silent(&self, whose: &str, sign: Vec<u8>, ticks: u64) -> bool {
        let now = self.ticks.load(Ordering::Relaxed);
        let mut signs = lock(&self.signs);
        let (last, since) = signs.entry(whose.to_owned()).or_insert_with(|| (sign.clone(), now));
        if *last != sign {
            (*last, *since) = (sign, now);
        }
        now - *since >= ticks
    }

    /// Leaves, and removes the files of dead calls; `is_made` identifies obsolete claims.
    pub(super) fn leave(self, is_made: impl Fn(&str) -> bool) {
        if self.file.is_none() {
            return;
        }
        let held: Vec<String> = lock(&self.held).keys().cloned().collect();
        held.iter().for_each(|name| self.release(name));
        let _ = fs::remove_file(self.dir.join(&self.worker));
        for entry in fs::read_dir(&self.dir).into_iter().flatten().flatten() {
            let file = entry.file_name().to_string_lossy().into_owned();
            let useless = match file.rsplit_once('.') {
                Some((_, WORKER)) => !self.is_at_work(&file),
                Some((name, _)) => is_made(name),
                None => false,
            };
            if useless {
                let _ = fs::remove_file(entry.path());
            }
        }
        // The folder stays if other calls are active.
        let _ = fs::remove_dir(&self.dir);
    }
}

/// An id of this machine until it restarts, which shows whether a call's lock can be queried here. Without `/proc`, it is the
/// host name. Without one, every other call counts as remote, so its claims are kept until its heartbeat stops.
fn machine() -> String {
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let id: String = boot.chars().filter(char::is_ascii_hexdigit).take(12).collect();
    if !id.is_empty() {
        return id;
    }
    let host = Command::new("hostname").output().map(|output| output.stdout).unwrap_or_default();
    let host: String = host.into_iter().filter(u8::is_ascii_alphanumeric).take(64).map(char::from).collect();
    if host.is_empty() { format!("process{}", std::process::id()) } else { host }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUICK: Patience = Patience { tick: Duration::from_millis(2), beat: 1, silence: 5 };

    fn joined(dir: &Path) -> Claims {
        Claims::with_patience(dir.to_owned(), QUICK).expect("a folder")
    }

    #[test]
    fn a_claim_is_held_by_one_call_until_it_is_given_back() {
        let folder = tempfile::tempdir().expect("a folder");
        let dir = folder.path().join("claims");
        let (a, b) = (joined(&dir), joined(&dir));
        assert!(a.take("x").expect("written") && !b.take("x").expect("written"));
        assert!(b.take("y").expect("written") && !a.take("y").expect("written"));
        a.release("x");
        assert!(b.take("x").expect("written"));
        b.leave(|_| false);
        assert!(a.take("x").expect("written") && a.take("y").expect("written"));
        a.leave(|_| false);
        assert!(!dir.exists(), "nothing is left");
    }

    #[test]
    fn a_call_that_broke_off_loses_its_claims_at_once_on_its_machine_and_by_its_silence_on_another() {
        let folder = tempfile::tempdir().expect("a folder");
        let dir = folder.path().join("claims");
        let dead = joined(&dir);
        assert!(dead.take("x").expect("written"));
        drop(dead); // Its lock goes with it, its files stay.
        let a = joined(&dir);
        assert!(a.take("x").expect("written"));

        // A remote call: its lock cannot be queried, and its heartbeat has stopped.
        fs::write(dir.join("elsewhere-1-0.worker"), "7").expect("written");
        fs::write(dir.join("z.0"), "elsewhere-1-0.worker").expect("written");
        fs::write(dir.join("half.0"), "").expect("written");
        assert!(!a.take("z").expect("written") && !a.take("half").expect("written"));
        let pass = |ticks: u64| a.ticks.fetch_add(ticks, Ordering::Relaxed);
        pass(QUICK.silence - 1);
        assert!(!a.take("z").expect("written") && a.take("half").expect("written"));
        pass(1);
        assert!(a.take("z").expect("written"));
        // A live call keeps its claim, however long it takes.
        fs::write(dir.join("w.0"), "elsewhere-2-0.worker").expect("written");
        for beat in 0..10 {
            fs::write(dir.join("elsewhere-2-0.worker"), beat.to_string()).expect("written");
            assert!(!a.take("w").expect("written"), "after {beat}");
            pass(QUICK.silence - 1);
        }
        a.leave(|name| name == "w");
        assert!(!dir.join("w.0").exists(), "what was made needs no claim");
    }

    #[test]
    fn what_appears_between_the_first_look_and_the_claim_is_not_made_again() {
        let folder = tempfile::tempdir().expect("a folder");
        let (a, b) = (joined(folder.path()), joined(folder.path()));
        let is_there = std::cell::Cell::new(false);
        let find = || Ok(is_there.replace(true).then_some("found"));
        assert_eq!(a.find_or_make("x", find, || Ok("made")).expect("written"), Some("found"));
        let _claim = b.claim("x").expect("written").expect("the claim was given back");
        assert_eq!(a.find_or_make("x", || Ok(None), || Ok("made")).expect("written"), None);
    }

    #[test]
    fn a_call_shows_that_it_is_alive_until_it_ends() {
        let folder = tempfile::tempdir().expect("a folder");
        let a = joined(folder.path());
        a.while_alive(|| {
            let sign = || fs::read_to_string(folder.path().join(&a.worker)).expect("there").parse::<u64>();
            while sign().unwrap_or(0) < 3 {
                std::thread::yield_now();
            }
        });
    }
}
