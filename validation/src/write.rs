//! The result folder, which is written atomically.

use sim_report::{OutputError, place};
use std::path::{Path, PathBuf};
use thiserror::Error;

/// The contents of the folder.
const NAMES: [&str; 2] = ["index.html", "results.json"];

/// The page cannot be written.
#[derive(Debug, Error)]
pub enum WriteError {
    /// The path is taken by something that is not an earlier page.
    #[error("`{}` is in the way: {what}; give another folder with --out", path.display())]
    Occupied {
        /// The path.
        path: PathBuf,
        /// A description of its contents.
        what: String,
    },
    /// An I/O error.
    #[error("cannot write to `{}`: {source}", path.display())]
    Refused {
        /// The requested path.
        path: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
}

/// Checks, before a long run, that the folder could be written. Leaves nothing behind.
///
/// # Errors
/// As [`page`] would fail.
pub fn check(folder: &Path) -> Result<(), WriteError> {
    at(folder, |dir| place::check_folder(dir, &NAMES))
}

/// Writes the folder under a temporary name beside its path, then renames it. An earlier page is replaced.
///
/// # Errors
/// The path is taken by something else, or I/O failed. Nothing partial is left.
pub fn page(folder: &Path, html: &str, json: &str) -> Result<(), WriteError> {
    at(folder, |dir| place::replace_folder(dir, NAMES, [html, json]))
}

/// Calls `write` with the absolute path, which gives `.` a name, and reports errors with the path as it was typed.
fn at(folder: &Path, write: impl FnOnce(&Path) -> Result<(), OutputError>) -> Result<(), WriteError> {
    let refused = |source| WriteError::Refused { path: folder.to_owned(), source };
    let occupied = |what| WriteError::Occupied { path: folder.to_owned(), what };
    write(&std::path::absolute(folder).map_err(refused)?).map_err(|error| match error {
        OutputError::NotAResultFolder { found: contents, .. } => occupied(contents),
        OutputError::InvalidPath { .. } => occupied("it has no name of its own".to_owned()),
        OutputError::Io { source, .. } => refused(source),
        other => refused(std::io::Error::other(other)),
    })
}
