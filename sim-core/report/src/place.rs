//! The location of a result folder, and the handling of existing results.
//!
//! A folder is filled under a hidden name next to its destination and then renamed. An existing folder is also renamed before anything
//! is deleted, and checked again once no other process can reach it. So runs that end at the same moment neither overwrite nor lose
//! each other's results.
//!
//! A folder is deleted only if its checksums show that nothing in it was added or edited, and if the new result contains the old one
//! or the caller asked to replace it.

use super::checksums::Checksums;
use super::error::OutputError;
use sim_model::kernel::cold_sort::ColdSort;
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

/// The name under which a result's checksums are stored.
const RESULT: &str = "result";
/// Files that hold the command or the host, and therefore differ between two folders of the same result.
const PROVENANCE: [&str; 4] = ["manifest.json", "question.json", "compare.json", "report.html"];

/// The number of attempts at an empty destination.
const ATTEMPTS: u32 = 10;

/// What to do with earlier results at the destination.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Earlier {
    /// They stay, and nothing is written.
    Refuse,
    /// They are deleted, or move aside if a file was added or edited.
    Replace,
    /// They move to a free sibling name, such as `NAME-2`, unless they equal the new ones.
    MoveAside,
    /// They stay, and the new ones get a free sibling name, unless they are equal.
    Keep,
}

/// Where results went.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Placed {
    /// Their folder.
    pub path: PathBuf,
    /// The new paths of earlier results that were moved aside.
    pub moved: Vec<PathBuf>,
}

/// Checks, before a long run, that its results can be placed at `dir`. Leaves nothing behind.
///
/// # Errors
/// The destination is occupied and cannot be replaced, or is not writable.
pub fn check_place(dir: &Path, earlier: Earlier) -> Result<(), OutputError> {
    Staging::new(dir, FolderContents::Results, earlier).map(drop)
}

/// Checks that [`replace_folder`] could write files of these names. Leaves nothing behind.
///
/// # Errors
/// As [`replace_folder`].
#[doc(hidden)]
pub fn check_folder(dir: &Path, names: &[&str]) -> Result<(), OutputError> {
    Staging::new(dir, FolderContents::Files(names), Earlier::Replace).map(drop)
}

/// Writes a folder of text files atomically. An earlier folder is replaced if it holds only files of these names.
///
/// # Errors
/// Something else is in the way, or writing failed. Nothing partial is left behind.
#[doc(hidden)]
pub fn replace_folder<const N: usize>(
    dir: &Path,
    names: [&str; N],
    texts: [&str; N],
) -> Result<(), OutputError> {
    let mut staging = Staging::new(dir, FolderContents::Files(&names), Earlier::Replace)?;
    for (name, text) in names.iter().zip(texts) {
        fs::File::create_new(staging.path.join(name))
            .and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()))
            .map_err(io_error("write", dir))?;
    }
    staging.publish(Earlier::Replace).map(drop)
}

/// Writes a folder atomically at `dir`, or beside it if something is in the way. `basis` lists what its files were computed from.
pub fn write_folder<E>(
    dir: &Path,
    contents: FolderContents<'_>,
    earlier: Earlier,
    basis: BTreeSet<String>,
    fill: impl FnOnce(&Path) -> Result<(), E>,
    of_output: impl Fn(OutputError) -> E,
) -> Result<Placed, E> {
    let mut staging = Staging::new(dir, contents, Earlier::Keep).map_err(&of_output)?;
    fill(staging.path())?;
    staging.seal(basis).and_then(|()| staging.place(earlier)).map_err(of_output)
}

/// The nearest folder above `dir` that exists, for the temporary files of its runs. The system's temporary folder may be in memory.
pub fn spool_folder(dir: &Path) -> PathBuf {
    dir.ancestors().skip(1).find(|folder| folder.is_dir()).unwrap_or(Path::new(".")).to_owned()
}

/// What a folder holds, and so how an earlier one is recognised.
#[derive(Clone, Copy)]
pub enum FolderContents<'a> {
    /// A result, with its checksums.
    Results,
    /// A comparison, with its checksums.
    Comparison,
    /// Files of these names and no others.
    Files(&'a [&'a str]),
}

/// The destination with a name and an absolute, link-free parent where it exists.
fn destination(dir: &Path) -> Result<PathBuf, OutputError> {
    let invalid = || OutputError::InvalidPath { path: dir.to_owned() };
    if !matches!(dir.components().next_back(), Some(Component::Normal(_))) {
        return Err(invalid());
    }
    // A link to a folder is followed, so that the folder is replaced and not the link.
    if dir.is_dir() {
        return fs::canonicalize(dir).map_err(io_error("read", dir));
    }
    Ok(match dir.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => dir.to_owned(),
        _ => Path::new(".").join(dir),
    })
}

/// What exists at a destination.
enum Occupant {
    /// Nothing, or an empty folder.
    Nothing,
    /// A finished result folder, to which the user may have added files.
    Results,
    /// Something else, with a description of what was found.
    Other { found: String },
}

fn occupant(dir: &Path, contents: FolderContents<'_>) -> Result<Occupant, OutputError> {
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(e) if e.kind() == io::ErrorKind::NotFound && !dir.is_symlink() => return Ok(Occupant::Nothing),
        Err(e) if e.kind() == io::ErrorKind::NotADirectory && fs::symlink_metadata(dir).is_err() => {
            // A component above is a regular file.
            return Err(OutputError::Io { action: "create", path: dir.to_owned(), source: e });
        }
        Err(e) if e.kind() == io::ErrorKind::PermissionDenied => {
            return Err(OutputError::Io { action: "read", path: dir.to_owned(), source: e });
        }
        Err(_) => return Ok(Occupant::Other { found: "it is not a folder".to_owned() }),
    };
    let mut names = Vec::new();
    for entry in entries {
        let entry = entry.map_err(io_error("read", dir))?;
        names.push(entry.file_name().to_string_lossy().into_owned());
    }
    if names.is_empty() {
        return Ok(Occupant::Nothing);
    }
    names.cold_sort();
    if let FolderContents::Files(expected) = contents {
        return Ok(match names.iter().find(|name| !expected.contains(&name.as_str())) {
            Some(name) => Occupant::Other { found: format!("it holds `{name}`, which is not ours") },
            None => Occupant::Results,
        });
    }
    let (manifest, format) = match contents {
        FolderContents::Comparison => ("compare.json", "lightcone-compare/"),
        _ => ("manifest.json", "lightcone-result/"),
    };
    if fs::read_to_string(dir.join(manifest)).is_ok_and(|text| text.contains(format)) {
        return Ok(Occupant::Results);
    }
    let name = names.iter().find(|name| !name.starts_with('.')).unwrap_or(&names[0]);
    Ok(Occupant::Other { found: format!("it holds {name}, and no manifest of a run") })
}

/// Refuses a destination whose occupant must not be replaced.
fn permit(dir: &Path, contents: FolderContents<'_>, earlier: Earlier) -> Result<(), OutputError> {
    let path = dir.to_owned();
    match (occupant(dir, contents), earlier) {
        (_, Earlier::Keep) | (Ok(Occupant::Nothing), _) => Ok(()),
        (Err(error), _) => Err(error),
        (Ok(Occupant::Results), Earlier::MoveAside | Earlier::Replace) => Ok(()),
        (Ok(Occupant::Results), Earlier::Refuse) => Err(OutputError::Exists { path }),
        (Ok(Occupant::Other { found }), _) => Err(OutputError::NotAResultFolder { path, found }),
    }
}

/// Whether two lists describe the same result, whichever command or host computed it.
fn is_same_result(old: &Checksums, new: &Checksums) -> bool {
    let is_result = |(name, _): &(&String, &String)| !PROVENANCE.contains(&name.as_str());
    old.basis == new.basis && old.files.iter().filter(is_result).eq(new.files.iter().filter(is_result))
}

/// Whether a result rests on everything that an earlier one did, and on more.
fn extends(new: &Checksums, old: &Checksums) -> bool {
    !old.basis.is_empty() && old.basis.len() < new.basis.len() && old.basis.is_subset(&new.basis)
}

/// Creates the missing folders of a path, and records them, innermost first.
fn create_parents(parent: &Path, created: &mut Vec<PathBuf>) -> Result<(), OutputError> {
    let absent = parent.ancestors().filter(|a| !a.as_os_str().is_empty()).take_while(|a| !a.is_dir());
    for ancestor in absent.collect::<Vec<_>>().into_iter().rev() {
        match fs::create_dir(ancestor) {
            Ok(()) => created.insert(0, ancestor.to_owned()),
            // Another process or thread has created it meanwhile, so we must not remove it.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && ancestor.is_dir() => {}
            // Its parent was removed meanwhile; the next attempt creates it again.
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(source) => {
                return Err(OutputError::Io { action: "create", path: ancestor.to_owned(), source });
            }
        }
    }
    Ok(())
}

/// A hidden sibling folder; removed with its contents unless published.
pub struct Staging<'a> {
    contents: FolderContents<'a>,
    /// The destination as requested.
    asked: PathBuf,
    /// The resolved destination.
    dir: PathBuf,
    path: PathBuf,
    /// Parents created for it, innermost first; removed again (if empty) unless published.
    created_parents: Vec<PathBuf>,
    published: bool,
    /// The list of its files, once it is sealed.
    checksums: Checksums,
}

impl<'a> Staging<'a> {
    /// Creates a staging folder for `asked`; fails at once if something is in the way.
    pub fn new(asked: &Path, contents: FolderContents<'a>, earlier: Earlier) -> Result<Self, OutputError> {
        let dir = destination(asked)?;
        permit(&dir, contents, earlier)?;
        let mut staging = Self {
            contents,
            asked: asked.to_owned(),
            dir,
            path: PathBuf::new(),
            created_parents: Vec::new(),
            published: false,
            checksums: Checksums::default(),
        };
        let (dir, created) = (&staging.dir, &mut staging.created_parents);
        let parent = dir.parent().unwrap_or_else(|| Path::new("."));
        let mut attempts = 0;
        let path = loop {
            create_parents(parent, created)?;
            let path = unused_sibling(dir, "partial");
            match fs::create_dir(&path) {
                Ok(()) => break path,
                // A process of another machine or container may have the same PID.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                // Another run has removed the parents that it had made.
                Err(error) if error.kind() == io::ErrorKind::NotFound && attempts < ATTEMPTS => attempts += 1,
                Err(source) => return Err(OutputError::Io { action: "create", path: dir.clone(), source }),
            }
        };
        staging.path = path;
        Ok(staging)
    }

    /// The hidden folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The resolved destination.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Adds the checksums to the finished folder. `basis` distinguishes results that their files do not.
    pub fn seal(&mut self, basis: BTreeSet<String>) -> Result<(), OutputError> {
        self.checksums = Checksums::of_folder(&self.path, basis).map_err(io_error("write", &self.dir))?;
        self.checksums.write(&self.path, RESULT).map_err(io_error("write", &self.dir))
    }

    /// Like [`Staging::publish`], but if the destination has become occupied, it goes beside it, so that finished work is never lost.
    pub fn place(&mut self, earlier: Earlier) -> Result<Placed, OutputError> {
        match self.publish(earlier) {
            Err(_) if !self.published => self.publish(Earlier::Keep),
            done => done,
        }
    }

    /// Moves the finished folder to its destination.
    pub fn publish(&mut self, earlier: Earlier) -> Result<Placed, OutputError> {
        let contents = self.contents;
        permit(&self.dir, contents, earlier)?;
        let is_same = |old: &Checksums| earlier != Earlier::Refuse && is_same_result(old, &self.checksums);
        // What may be deleted, once no other process can reach it.
        let spent = |path: &Path| match contents {
            FolderContents::Files(_) => matches!(occupant(path, contents), Ok(Occupant::Results)),
            FolderContents::Results | FolderContents::Comparison => Checksums::read(path, RESULT)
                .is_some_and(|old| {
                    let is_extended = earlier == Earlier::MoveAside && extends(&self.checksums, &old);
                    (earlier == Earlier::Replace || is_same(&old) || is_extended)
                        && old.accounts_for(path, RESULT)
                }),
        };
        let (mut place, mut names, mut moved) = (self.dir.clone(), 2.., Vec::new());
        let mut attempts = 0;
        // Moved aside for deletion: (old path, new path).
        let mut old: Vec<(PathBuf, PathBuf)> = Vec::new();
        loop {
            // Removes it only if empty.
            let _ = fs::remove_dir(&place);
            let Err(source) = fs::rename(&self.path, &place) else { break };
            if fs::symlink_metadata(&place).is_err() {
                // Nothing is in the way. Puts the old ones back; if that fails too, they are still there under hidden names.
                old.iter().for_each(|(lay, is)| drop(fs::rename(is, lay)));
                return Err(OutputError::Io { action: "create", path: place, source });
            }
            let is_spent = spent(&place);
            let has_result = |old: Checksums| is_same(&old) && old.is_intact(&place);
            // If the result is there already, the files that the user added stay in place, and so does a kept folder that
            // somebody may be reading.
            if (!is_spent || earlier == Earlier::Keep)
                && Checksums::read(&place, RESULT).is_some_and(has_result)
            {
                let _ = fs::remove_dir_all(&self.path);
                break;
            } else if is_spent {
                let hidden = unused_sibling(&place, "replaced");
                match fs::rename(&place, &hidden) {
                    Ok(()) if spent(&hidden) => old.push((place.clone(), hidden)),
                    // Another run came in between.
                    Ok(()) => moved.extend(move_aside(&hidden, &self.dir)?),
                    // Gone meanwhile, or the hidden name is not free any more.
                    Err(_)
                        if fs::symlink_metadata(&place).is_err() || fs::symlink_metadata(&hidden).is_ok() => {
                    }
                    Err(source) => return Err(OutputError::Io { action: "replace", path: place, source }),
                }
            } else if matches!(earlier, Earlier::MoveAside | Earlier::Replace)
                && place == self.dir
                && matches!(occupant(&place, contents), Ok(Occupant::Results))
            {
                moved.extend(move_aside(&place, &self.dir)?);
            } else if matches!(earlier, Earlier::MoveAside | Earlier::Keep) {
                place = numbered(&self.dir, names.next().unwrap_or(u32::MAX));
            } else {
                permit(&place, contents, earlier)?;
                // What was there has gone, or it is an empty folder that cannot be replaced, such as a mounted disk.
                attempts += 1;
                if attempts == ATTEMPTS {
                    return Err(OutputError::Io { action: "replace", path: place, source });
                }
            }
        }
        self.published = true;
        let removed = old.iter().try_for_each(|(_, is)| {
            fs::remove_dir_all(is).map_err(io_error("remove the old results in", is))
        });
        sync_parent(&place);
        removed?;
        Ok(Placed { path: self.shown(&place), moved: moved.iter().map(|path| self.shown(path)).collect() })
    }

    /// A sibling of the destination, spelled like the requested path.
    fn shown(&self, path: &Path) -> PathBuf {
        let folder = |path: &Path| {
            let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
            fs::canonicalize(parent.unwrap_or(Path::new("."))).ok()
        };
        match path.file_name() {
            _ if path == self.dir => self.asked.clone(),
            Some(name) if folder(&self.asked) == folder(&self.dir) => self.asked.with_file_name(name),
            _ => path.to_owned(),
        }
    }
}

/// Gives a folder the first free name beside `dir`; nothing if it is gone.
fn move_aside(folder: &Path, dir: &Path) -> Result<Option<PathBuf>, OutputError> {
    let mut names = (2..).map(|n| numbered(dir, n));
    loop {
        let free = names.find(|path| fs::symlink_metadata(path).is_err()).unwrap_or_default();
        match fs::rename(folder, &free) {
            Ok(()) => return Ok(Some(free)),
            Err(_) if fs::symlink_metadata(&free).is_ok() => {}
            Err(_) if fs::symlink_metadata(folder).is_err() => return Ok(None),
            Err(source) => {
                return Err(OutputError::Io { action: "move aside", path: folder.to_owned(), source });
            }
        }
    }
}

/// `NAME-2`, beside `NAME`.
fn numbered(dir: &Path, n: u32) -> PathBuf {
    let mut name = dir.file_name().unwrap_or_default().to_owned();
    name.push(format!("-{n}"));
    dir.with_file_name(name)
}

impl Drop for Staging<'_> {
    fn drop(&mut self) {
        if self.published {
            return;
        }
        if !self.path.as_os_str().is_empty() {
            let _ = fs::remove_dir_all(&self.path);
        }
        for parent in &self.created_parents {
            let _ = fs::remove_dir(parent);
        }
    }
}

/// A hidden name beside `dir` that is not taken: `.NAME.WHAT-PID-N`.
fn unused_sibling(dir: &Path, what: &str) -> PathBuf {
    static COUNTER: AtomicU32 = AtomicU32::new(0);
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let parent = dir.parent().unwrap_or_else(|| Path::new("."));
    let process = std::process::id();
    loop {
        let n = COUNTER.fetch_add(1, Ordering::Relaxed);
        let path = parent.join(format!(".{name}.{what}-{process}-{n}"));
        if fs::symlink_metadata(&path).is_err() {
            return path;
        }
    }
}

/// Wraps an I/O error with its path.
pub fn io_error<'a>(action: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> OutputError + 'a {
    move |source| OutputError::Io { action, path: path.to_owned(), source }
}

/// Best effort: not every system can sync a folder.
pub fn sync_folder(path: &Path) {
    if let Ok(folder) = fs::File::open(path) {
        let _ = folder.sync_all();
    }
}

fn sync_parent(dir: &Path) {
    if let Some(parent) = dir.parent() {
        sync_folder(if parent.as_os_str().is_empty() { Path::new(".") } else { parent });
    }
}
