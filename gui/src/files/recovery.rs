//! Crash recovery: unsaved work is backed up in the program's folder and offered at the next start.
//!
//! Each window keeps its work in one file and holds a lock on another beside it. The system releases the lock
//! however the process ends, so work whose lock can be acquired is orphaned.

use super::disk::{self, Replace, Unwritten};
use serde::{Deserialize, Serialize};
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use web_time::Instant;

/// The interval between backups.
const EVERY: Duration = Duration::from_millis(1_500);

/// Unsaved work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Work {
    /// Where the text is saved, if anywhere.
    pub path: Option<PathBuf>,
    /// What it was called.
    pub name: String,
    /// The text.
    pub text: String,
}

/// Unsaved work of a closed window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    /// The work.
    pub work: Work,
    /// The age of the backup.
    pub age: Duration,
    file: PathBuf,
}

impl Kept {
    /// Deletes its backup.
    pub fn forget(&self) {
        let _ = fs::remove_file(&self.file);
        let _ = fs::remove_file(self.file.with_extension("lock"));
    }
}

/// Where this window's work is kept.
pub struct Recovery {
    place: Option<Arc<Place>>,
    kept: Option<Work>,
    when: Option<Instant>,
}

/// The two files of a window.
struct Place {
    file: PathBuf,
    /// Held as long as the window is open.
    lock: File,
}

impl Recovery {
    /// Keeps nothing.
    pub fn none() -> Self {
        Self { place: None, kept: None, when: None }
    }

    /// Keeps this window's work in `folder`.
    ///
    /// # Errors
    /// The folder cannot be used.
    pub fn within(folder: &Path) -> Result<Self, String> {
        let place = Place::new(folder).map_err(|e| format!("{}: {e}", folder.display()))?;
        Ok(Self { place: Some(Arc::new(place)), kept: None, when: None })
    }

    /// The job that backs up `work`, if one is due; `work` is `None` if everything is saved.
    pub fn keep(&mut self, work: Option<Work>) -> Option<impl FnOnce() -> Result<(), String> + Send + use<>> {
        let place = Arc::clone(self.place.as_ref()?);
        // Saving deletes the backup at once; typing is backed up periodically.
        let due = work.is_none() || self.when.is_none_or(|at| at.elapsed() >= EVERY);
        if work == self.kept || !due {
            return None;
        }
        self.kept.clone_from(&work);
        self.when = Some(Instant::now());
        Some(move || match work {
            Some(work) => place.keep(&work),
            None => {
                let _ = fs::remove_file(&place.file);
                Ok(())
            }
        })
    }

    /// Whether the unsaved text is newer than what is kept, so that [`Self::keep`] will keep it in a moment.
    pub fn is_behind(&self, unsaved: Option<&str>) -> bool {
        self.place.is_some() && self.kept.as_ref().map(|work| work.text.as_str()) != unsaved
    }
}

impl Place {
    fn new(folder: &Path) -> std::io::Result<Self> {
        fs::create_dir_all(folder)?;
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        let name = format!("{}-{}", std::process::id(), now.as_nanos());
        let file = folder.join(name).with_extension("ron");
        let lock = File::create(file.with_extension("lock"))?;
        lock.lock()?;
        Ok(Self { file, lock })
    }

    fn keep(&self, work: &Work) -> Result<(), String> {
        let text = ron::ser::to_string(work).map_err(|e| e.to_string())?;
        disk::write(&self.file, &text, &Replace::Anything).map_err(|e| match e {
            Unwritten::Failed(why) => why,
            Unwritten::Exists(why) => why.to_owned(),
        })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        // Without work the lock is not needed. With it, the window closed without an answer, so it is offered again.
        if !self.file.exists() {
            let _ = fs::remove_file(self.file.with_extension("lock"));
        }
        let _ = self.lock.unlock();
    }
}

/// The work in `folder` of closed windows, newest first.
pub fn orphans(folder: &Path) -> Vec<Kept> {
    let mut orphaned = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let file = entry.path();
        let is_work = file.extension().is_some_and(|e| e == "ron");
        if !is_work || !is_free(&file.with_extension("lock")) {
            continue;
        }
        let text = fs::read_to_string(&file).ok();
        let Some(work) = text.and_then(|text| ron::from_str::<Work>(&text).ok()) else { continue };
        let kept = entry.metadata().and_then(|m| m.modified()).ok();
        let age = kept.and_then(|at| at.elapsed().ok()).unwrap_or_default();
        orphaned.push(Kept { work, age, file });
    }
    orphaned.sort_by_key(|kept| kept.age);
    orphaned
}

/// Nobody holds this lock.
fn is_free(lock: &Path) -> bool {
    match File::open(lock) {
        Ok(file) => !matches!(file.try_lock(), Err(TryLockError::WouldBlock)),
        Err(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn work(text: &str) -> Work {
        Work { path: Some("/a/b.ron".into()), name: "b".to_owned(), text: text.to_owned() }
    }

    fn keep(recovery: &mut Recovery, work: Option<Work>) {
        recovery.when = None;
        recovery.keep(work).expect("it is due")().expect("it is kept");
    }

    #[test]
    fn work_of_a_window_that_is_there_is_its_own_and_of_one_that_is_gone_is_found() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut one = Recovery::within(folder.path()).expect("it can keep");
        let mut other = Recovery::within(folder.path()).expect("it can keep");
        keep(&mut one, Some(work("\"one\"\n// \\")));
        keep(&mut other, Some(work("other")));
        assert_eq!(orphans(folder.path()), []);
        drop(one);
        let orphaned = orphans(folder.path());
        assert_eq!(orphaned.iter().map(|k| &k.work).collect::<Vec<_>>(), [&work("\"one\"\n// \\")]);
        orphaned[0].forget();
        // Work that was eventually saved is not offered.
        keep(&mut other, None);
        drop(other);
        assert_eq!(orphans(folder.path()), []);
        assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 0);
    }

    #[test]
    fn the_same_work_is_kept_once_and_not_at_every_letter() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut recovery = Recovery::within(folder.path()).expect("it can keep");
        keep(&mut recovery, Some(work("a")));
        assert!(recovery.keep(Some(work("ab"))).is_none(), "too soon");
        recovery.when = None;
        assert!(recovery.keep(Some(work("a"))).is_none(), "nothing new");
        assert!(recovery.keep(Some(work("ab"))).is_some());
    }
}
