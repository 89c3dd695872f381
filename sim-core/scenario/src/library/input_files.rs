//! The files that a scenario reads, remembered so that a folder of results can keep copies of them.

use super::DATA_VARIABLE;
use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// In the path of a copy, these folders stand for `..`, the root and the data folder.
const PLACEHOLDERS: [&str; 3] = ["_parent", "_root", "_data"];

/// The most results that are kept of files. A scenario needs about ten, and an axis over files makes further ones.
const DERIVED_MAX: usize = 64;

/// The files that a [`Library`](super::Library) and its clones have read.
///
/// Each table is read once, so an edit during a long study does not reach its later runs.
#[derive(Clone, Debug, Default)]
pub struct InputFiles {
    /// A folder with earlier copies, which are read in place of the originals.
    copies: Option<PathBuf>,
    /// By the path of their copy.
    files: Arc<Mutex<BTreeMap<String, InputFile>>>,
    columns: Arc<Mutex<Vec<String>>>,
    /// Pairs of a key and what was derived from the files for it, the latest in use last.
    derived: Arc<Mutex<Vec<Box<dyn Any + Send>>>>,
    decodings: Arc<AtomicUsize>,
}

/// A file that was read.
#[derive(Clone, Debug)]
pub struct InputFile {
    /// What a model calls it.
    pub name: String,
    /// `None` for a recorded block. Those are too many to hold in memory, and their name is their path.
    contents: Option<Arc<[u8]>>,
}

impl InputFile {
    pub fn bytes(&self) -> io::Result<Arc<[u8]>> {
        self.contents.clone().map_or_else(|| std::fs::read(&self.name).map(Arc::from), Ok)
    }
}

impl InputFiles {
    /// Begins with the text of the scenario itself.
    pub(super) fn of_scenario(path: &Path, text: &str) -> Self {
        let name = path.file_name().unwrap_or("scenario.ron".as_ref()).to_string_lossy().into_owned();
        let file = InputFile { name: name.clone(), contents: Some(text.as_bytes().into()) };
        Self { files: Arc::new(Mutex::new([(name, file)].into())), ..Self::default() }
    }

    /// Prefers the copies in a folder, if one is given.
    pub fn with_copies(copies: Option<PathBuf>) -> Self {
        Self { copies, ..Self::default() }
    }

    /// Every file that was read so far, by the relative path of its copy.
    pub fn all(&self) -> BTreeMap<String, InputFile> {
        self.lock().clone()
    }

    /// A line for each table that was read so far: which columns were taken for what, and which were ignored.
    pub fn columns(&self) -> Vec<String> {
        self.columns.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn note_columns(&self, line: String) {
        let mut lines = self.columns.lock().unwrap_or_else(PoisonError::into_inner);
        if !lines.contains(&line) {
            lines.push(line);
        }
    }

    /// How often the contents of a file were handed to a parser.
    pub fn decodings(&self) -> usize {
        self.decodings.load(Ordering::Relaxed)
    }

    /// Gives the entry that is `wanted` to `read`, and keeps it longest.
    pub(super) fn find_derived(&self, wanted: &dyn Fn(&dyn Any) -> bool, read: &mut dyn FnMut(&dyn Any)) {
        let mut derived = self.derived.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(at) = derived.iter().rposition(|entry| wanted(&**entry)) {
            read(&*derived[at]);
            derived[at..].rotate_left(1);
        }
    }

    pub(super) fn keep_derived(&self, entry: Box<dyn Any + Send>) {
        let mut derived = self.derived.lock().unwrap_or_else(PoisonError::into_inner);
        if derived.len() == DERIVED_MAX {
            derived.remove(0);
        }
        derived.push(entry);
    }

    /// The stored copy of a file, folder or pattern, if there is one.
    pub(super) fn stored_copy(&self, written: &str) -> Option<PathBuf> {
        let copy = self.copies.as_ref()?.join(copy_name(Path::new(written)));
        let is_pattern = written.contains(['*', '?']);
        (copy.exists() || is_pattern && copy.parent()?.is_dir()).then_some(copy)
    }

    /// The contents that a file had when it was first read.
    pub(super) fn contents<E>(
        &self,
        written: &str,
        read: impl FnOnce() -> Result<Vec<u8>, E>,
    ) -> Result<Vec<u8>, E> {
        let copy = copy_name(Path::new(written));
        let known = self.lock().get(&copy).and_then(|file| file.contents.clone());
        if let Some(contents) = known {
            self.decodings.fetch_add(1, Ordering::Relaxed);
            return Ok(contents.to_vec());
        }
        let contents = read()?;
        self.decodings.fetch_add(1, Ordering::Relaxed);
        let file = InputFile { name: written.to_owned(), contents: Some(contents.as_slice().into()) };
        self.lock().insert(copy, file);
        Ok(contents)
    }

    /// Notes the recorded block at `path`, which the scenario reaches as `written`.
    pub(super) fn add_block(&self, written: &Path, path: &Path) {
        let file = InputFile { name: path.to_string_lossy().into_owned(), contents: None };
        self.lock().insert(copy_name(written), file);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, InputFile>> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The path of a file's copy, which never leaves the folder of copies. It keeps the layout of the originals, so that
/// patterns and the artifacts beside a broadcast file find the same files.
fn copy_name(written: &Path) -> String {
    let [parent, root, data] = PLACEHOLDERS.map(str::to_owned);
    let part = |component: Component<'_>| {
        let text = component.as_os_str().to_string_lossy();
        let is_placeholder = |name: &&str| name.trim_start_matches('_') == text.trim_start_matches('_');
        Some(match component {
            Component::CurDir => return None,
            Component::ParentDir => parent.clone(),
            Component::RootDir => root.clone(),
            Component::Prefix(_) => text.replace(|c: char| !c.is_alphanumeric(), "_"),
            _ if text == format!("${{{DATA_VARIABLE}}}") => data.clone(),
            _ if text.starts_with('_') && PLACEHOLDERS.iter().any(is_placeholder) => format!("_{text}"),
            Component::Normal(_) => text.into_owned(),
        })
    };
    written.components().filter_map(part).collect::<Vec<_>>().join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_stay_in_their_folder_and_have_distinct_names() {
        for (written, copy) in [
            ("./data/a.csv", "data/a.csv"),
            ("../../a.csv", "_parent/_parent/a.csv"),
            ("_parent/a.csv", "__parent/a.csv"),
            ("/data/a.csv", "_root/data/a.csv"),
            ("${LIGHTCONE_DATA}/a.csv", "_data/a.csv"),
        ] {
            assert_eq!(copy_name(Path::new(written)), copy);
        }
    }
}
