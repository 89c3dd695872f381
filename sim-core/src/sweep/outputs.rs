//! Writes a sweep's tables and report beside its runs, without losing earlier ones.
//!
//! Such a folder cannot move aside as a whole, because other processes may be at work in it. Single files move to
//! `earlier/OUTPUT-N` instead, unless they are unedited and the new output rests on all of their runs.

use super::store::{StoreError, io_error, write_whole};
use sim_report::checksums::Checksums;
use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The folder of displaced files.
const EARLIER: &str = "earlier";

/// Puts the files that `fill` writes into `dir`. Returns the folder to which earlier files moved, if any did.
///
/// `output` names this set of files, and `basis` lists what they were computed from.
pub(crate) fn update(
    dir: &Path,
    output: &str,
    basis: BTreeSet<String>,
    fill: impl FnOnce(&Path) -> Result<(), StoreError>,
) -> Result<Option<PathBuf>, StoreError> {
    fs::create_dir_all(dir).map_err(io_error("create", dir))?;
    let staging = tempfile::Builder::new().prefix(".partial-").tempdir_in(dir);
    let staging = staging.map_err(io_error("write", dir))?;
    fill(staging.path())?;
    let new = Checksums::of_folder(staging.path(), basis).map_err(io_error("write", dir))?;
    let old = Checksums::read(dir, output).unwrap_or_default();
    let has_all_runs = old.basis.is_subset(&new.basis);
    let is_superseded = |name: &str| {
        has_all_runs && new.files.contains_key(name) && (old.matches(dir, name) || new.matches(dir, name))
    };
    let mut displaced: BTreeSet<&String> = old.files.keys().chain(new.files.keys()).collect();
    displaced.retain(|name| fs::symlink_metadata(dir.join(name)).is_ok() && !is_superseded(name));
    let earlier = (!displaced.is_empty()).then(|| new_earlier_folder(dir, output)).transpose()?;
    if let Some(earlier) = &earlier {
        displaced.into_iter().try_for_each(|name| move_file(name, dir, earlier))?;
    }
    new.files.keys().try_for_each(|name| move_file(name, staging.path(), dir))?;
    new.write(dir, output).map_err(io_error("write", dir))?;
    Ok(earlier)
}

/// Saves a file of `dir` that is about to be replaced. It is copied, so that other processes never find it missing.
pub(super) fn back_up(dir: &Path, output: &str, file: &Path) -> Result<(), StoreError> {
    let bytes = fs::read(file).map_err(io_error("read", file))?;
    write_whole(&new_earlier_folder(dir, output)?.join(file.file_name().unwrap_or_default()), &bytes)
}

/// The entry of a report's basis that keeps plots for a paper and plots with titles from replacing each other.
pub(crate) fn plot_style(plain: bool) -> String {
    if plain { "plain plots" } else { "plots with titles" }.to_owned()
}

fn new_earlier_folder(dir: &Path, output: &str) -> Result<PathBuf, StoreError> {
    let earlier = dir.join(EARLIER);
    fs::create_dir_all(&earlier).map_err(io_error("create", &earlier))?;
    let mut number = 1;
    loop {
        let folder = earlier.join(format!("{output}-{number}"));
        match fs::create_dir(&folder) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            created => return created.map_err(io_error("create", &folder)).map(|()| folder.clone()),
        }
    }
}

fn move_file(name: &str, from: &Path, to: &Path) -> Result<(), StoreError> {
    let target = to.join(name);
    fs::create_dir_all(target.parent().unwrap_or(to)).map_err(io_error("create", &target))?;
    match fs::rename(from.join(name), &target) {
        // Another process has moved it aside.
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        moved => moved.map_err(io_error("write", &target)),
    }
}
