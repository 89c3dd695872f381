//! Files that are written once and never overwrite another.

use crate::failure::Failure;
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

fn taken(path: &Path) -> Failure {
    let why = "the file exists and is left as it is; choose another name";
    Failure::BadInput(format!("{}: {why}", path.display()))
}

/// Refuses a name that is taken, before any work is done.
pub fn check_free(path: &Path) -> Result<(), Failure> {
    if fs::symlink_metadata(path).is_ok() { Err(taken(path)) } else { Ok(()) }
}

/// Writes a new file.
pub fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let refuse = |why: &str| Failure::BadInput(format!("{}: {why}", path.display()));
    let mut created = File::create_new(path).map_err(|e| match e.kind() {
        ErrorKind::AlreadyExists => taken(path),
        ErrorKind::NotFound => refuse("the folder does not exist"),
        _ => refuse(&format!("cannot be written: {e}")),
    })?;
    if let Err(e) = created.write_all(text.as_bytes()) {
        drop(created);
        // Half a file is worse than none.
        let _ = fs::remove_file(path);
        return Err(Failure::Failed(format!("{}: cannot be written: {e}", path.display())));
    }
    Ok(())
}
