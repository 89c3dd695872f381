//! Writes a file completely or not at all. Folders are written by `observe::place`.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// What a file has to survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// A killed process. After a power failure the file may be damaged, so this is for files that can be computed again.
    Unsynced,
    /// Also a power failure. This is for the user's own files, so one that is replaced also keeps its permissions.
    Synced,
}

/// Writes `bytes` to a hidden file beside `path` and renames it, so that a reader finds either the old file or the new one.
///
/// # Errors
/// The file cannot be written. The old one is then unchanged, and the hidden one is removed.
pub fn write_atomically(path: &Path, bytes: &[u8], durability: Durability) -> io::Result<()> {
    let mut prefix = OsString::from(".");
    prefix.extend([path.file_name().unwrap_or_default(), ".".as_ref()]);
    let folder = path.parent().unwrap_or(Path::new(""));
    // `tempfile_in` would make the file private to its owner, but users share the folders of sweeps.
    let mut temporary =
        tempfile::Builder::new().prefix(&prefix).make_in(folder, |path| File::create_new(path))?;
    let file = temporary.as_file_mut();
    if let (Durability::Synced, Some(old)) = (durability, fs::metadata(path).ok()) {
        file.set_permissions(old.permissions())?;
    }
    file.write_all(bytes)?;
    if durability == Durability::Synced {
        file.sync_all()?;
    }
    // Closed first: a network file system sends the data to its server then.
    Ok(temporary.into_temp_path().persist(path)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_file_has_ordinary_permissions() {
        let folder = tempfile::tempdir().unwrap();
        let [ordinary, atomic] = ["ordinary", "atomic"].map(|name| folder.path().join(name));
        fs::write(&ordinary, "").unwrap();
        write_atomically(&atomic, b"", Durability::Unsynced).unwrap();
        assert_eq!(atomic.metadata().unwrap().permissions(), ordinary.metadata().unwrap().permissions());
    }

    #[test]
    fn a_failed_write_leaves_nothing_behind() {
        let folder = tempfile::tempdir().unwrap();
        let occupied = folder.path().join("a folder");
        fs::create_dir(&occupied).unwrap();
        assert!(write_atomically(&occupied, b"text", Durability::Unsynced).is_err());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
