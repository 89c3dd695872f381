//! Reading files, and writing them atomically.

use sim_model::kernel::{Durability, write_atomically};
use sim_scenario::reader::MAX_BYTES;
use sim_scenario::text_file;
use std::fs;
use std::io;
use std::path::Path;

/// Reads a text that may be a scenario.
///
/// # Errors
/// Why it cannot be one, naming the file.
pub fn read(path: &Path) -> Result<String, String> {
    text_file::read(path, MAX_BYTES as u64).map_err(|error| format!("{}: {error}", path.display()))
}

/// Why a file was not written.
#[derive(Debug, PartialEq, Eq)]
pub enum Unwritten {
    /// A file exists that the user has not agreed to replace, and why that matters.
    Exists(&'static str),
    /// Writing failed.
    Failed(String),
}

/// What may be replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Replace {
    /// Whatever is there.
    Anything,
    /// A file with this text.
    This(String),
    /// Nothing.
    Nothing,
}

/// Writes a file under a temporary name and renames it, so that there is at every moment either the old file or
/// the new one.
///
/// # Errors
/// [`Unwritten`]; an existing file is then unchanged.
pub fn write(path: &Path, text: &str, replace: &Replace) -> Result<(), Unwritten> {
    let failed = |e: io::Error| Unwritten::Failed(format!("{}: cannot be written: {e}", path.display()));
    // A symbolic link is kept, and its target is replaced.
    let target = fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
    if target.is_dir() {
        return Err(Unwritten::Failed(format!("{}: is a folder", path.display())));
    }
    let exists = target.exists();
    match replace {
        Replace::Nothing if exists => return Err(Unwritten::Exists("A file with this name already exists.")),
        Replace::This(known) if exists => {
            let same = read(&target).is_ok_and(|text| text == *known);
            if !same {
                return Err(Unwritten::Exists("Another program has changed this file since it was opened."));
            }
        }
        _ => {}
    }
    write_atomically(&target, text.as_bytes(), Durability::Synced).map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_no_text_is_refused_with_the_reason() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let at = |name: &str| folder.path().join(name);
        fs::write(at("binary"), [0xff, 0, 1]).expect("written");
        fs::write(at("zeros"), [0; 100]).expect("written");
        fs::File::create(at("huge")).and_then(|f| f.set_len(50 << 30)).expect("a sparse file");
        for (path, why) in [
            (at("binary"), "not UTF-8 text"),
            (at("zeros"), "not UTF-8 text"),
            (at("huge"), "over 4 MiB"),
            (at("none"), "no such file"),
            (folder.path().to_path_buf(), "is a folder"),
        ] {
            let message = read(&path).expect_err("not a text");
            assert!(message.contains(why) && message.contains(&*path.to_string_lossy()), "{message}");
        }
        #[cfg(unix)]
        assert!(read(Path::new("/dev/zero")).expect_err("endless").contains("not a file"));
        fs::write(at("text"), "(version: 1)").expect("written");
        assert_eq!(read(&at("text")).as_deref(), Ok("(version: 1)"));
    }

    #[test]
    fn an_old_file_is_replaced_as_a_whole_or_stays() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let path = folder.path().join("a.ron");
        let text = || fs::read_to_string(&path).expect("a file");
        assert_eq!(write(&path, "one", &Replace::Nothing), Ok(()));
        assert!(matches!(write(&path, "two", &Replace::Nothing), Err(Unwritten::Exists(_))));
        assert_eq!(write(&path, "two", &Replace::This("one".to_owned())), Ok(()));
        assert!(matches!(write(&path, "three", &Replace::This("one".to_owned())), Err(Unwritten::Exists(_))));
        assert_eq!(text(), "two");
        assert_eq!(write(&path, "three", &Replace::Anything), Ok(()));
        assert_eq!(text(), "three");
        fs::write(&path, "\u{feff}four").expect("written");
        assert_eq!(write(&path, "five", &Replace::This(read(&path).expect("a text"))), Ok(()));
        let nowhere = folder.path().join("none").join("a.ron");
        assert!(matches!(write(&nowhere, "x", &Replace::Anything), Err(Unwritten::Failed(_))));
        assert!(matches!(write(folder.path(), "x", &Replace::Anything), Err(Unwritten::Failed(_))));
        let left: Vec<_> = fs::read_dir(folder.path()).expect("a folder").flatten().collect();
        assert_eq!(left.len(), 1, "nothing temporary is left: {left:?}");
    }

    #[cfg(unix)]
    #[test]
    fn links_and_permissions_stay() {
        use std::os::unix::fs::{PermissionsExt, symlink};
        let folder = tempfile::tempdir().expect("a temporary folder");
        let (file, link) = (folder.path().join("a.ron"), folder.path().join("link.ron"));
        fs::write(&file, "one").expect("written");
        fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).expect("set");
        symlink(&file, &link).expect("a link");
        assert_eq!(write(&link, "two", &Replace::Anything), Ok(()));
        assert!(fs::symlink_metadata(&link).expect("it is there").is_symlink());
        assert_eq!(fs::read_to_string(&file).expect("a file"), "two");
        assert_eq!(fs::metadata(&file).expect("a file").permissions().mode() & 0o777, 0o640);
    }
}
