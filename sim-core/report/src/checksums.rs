//! The list of the files that a command wrote into a folder, by which a later command distinguishes them from the user's.
//!
//! A file may be replaced only if it is listed and still has its checksum. A folder without a list counts as the user's.

use serde::{Deserialize, Serialize};
use sim_model::kernel::digest::DigestFold;
use sim_model::kernel::{Durability, encode, write_atomically};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

/// Files are read in pieces of this size, because a table can be larger than the memory.
const CHUNK_BYTES: usize = 1 << 16;

/// The files of one output, such as a run's result or a sweep's tables.
#[derive(Default, Serialize, Deserialize)]
pub struct Checksums {
    /// What the files were computed from, such as the names of runs.
    pub basis: BTreeSet<String>,
    /// The checksum of each file, by its path within the folder.
    pub files: BTreeMap<String, String>,
}

impl Checksums {
    /// Lists every file below `dir`.
    pub fn of_folder(dir: &Path, basis: BTreeSet<String>) -> io::Result<Self> {
        let entry = |name: String| of_file(&dir.join(&name)).map(|checksum| (name, checksum));
        Ok(Self { basis, files: file_names(dir)?.into_iter().map(entry).collect::<io::Result<_>>()? })
    }

    /// The list of an output in `dir`, if there is a readable one.
    pub fn read(dir: &Path, output: &str) -> Option<Self> {
        serde_json::from_slice(&fs::read(dir.join(list_name(output))).ok()?).ok()
    }

    /// Writes the list of an output into its folder.
    pub fn write(&self, dir: &Path, output: &str) -> io::Result<()> {
        let text = encode::pretty_json(self).map_err(io::Error::other)?;
        write_atomically(&dir.join(list_name(output)), text.as_bytes(), Durability::Unsynced)
    }

    /// Whether a file in `dir` is listed and has its listed contents.
    pub fn matches(&self, dir: &Path, name: &str) -> bool {
        self.files.get(name).is_some_and(|listed| of_file(&dir.join(name)).is_ok_and(|now| now == *listed))
    }

    /// Whether no listed file was edited or removed.
    pub fn is_intact(&self, dir: &Path) -> bool {
        self.files.keys().all(|name| self.matches(dir, name))
    }

    /// Whether no file in `dir` was edited or added.
    pub fn accounts_for(&self, dir: &Path, output: &str) -> bool {
        let is_ours = |name: &String| *name == list_name(output) || self.matches(dir, name);
        file_names(dir).is_ok_and(|names| names.iter().all(is_ours))
    }
}

fn list_name(output: &str) -> String {
    format!(".{output}.checksums")
}

/// The paths of all entries below `dir` except folders, with `/` as their separator. Links are not followed.
fn file_names(dir: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.file_type()?.is_dir() {
            names.extend(file_names(&entry.path())?.into_iter().map(|inner| format!("{name}/{inner}")));
        } else {
            names.push(name);
        }
    }
    Ok(names)
}

/// The checksum of a regular file. A link or a pipe has none, because no command writes one.
pub(crate) fn of_file(path: &Path) -> io::Result<String> {
    if !fs::symlink_metadata(path)?.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    let (file, mut chunk, mut fold) = (File::open(path)?, Vec::with_capacity(CHUNK_BYTES), DigestFold::new());
    while (&file).take(CHUNK_BYTES as u64).read_to_end(&mut chunk)? > 0 {
        fold.absorb_bytes(&chunk);
        chunk.clear();
    }
    Ok(fold.finish().to_string())
}

/// The checksum of a file with these contents.
pub fn of_bytes(bytes: &[u8]) -> String {
    let mut fold = DigestFold::new();
    bytes.chunks(CHUNK_BYTES).for_each(|chunk| fold.absorb_bytes(chunk));
    fold.finish().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_the_checksum_of_its_bytes_at_any_length() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let mut distinct = BTreeSet::new();
        for length in [0, 1, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES] {
            let bytes = vec![0; length];
            fs::write(&path, &bytes).unwrap();
            assert_eq!(of_file(&path).unwrap(), of_bytes(&bytes));
            assert!(distinct.insert(of_bytes(&bytes)));
        }
    }
}
