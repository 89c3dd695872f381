//! The copies of input files in the folder of a sweep, a search, a sensitivity analysis or a comparison.

use super::outputs::back_up;
use super::store::{StoreError, io_error, write_whole};
use sim_report::checksums;
use sim_scenario::library::InputFiles;
use sim_scenario::shipped::{self, FileKind, FoundFile};
use sim_scenario::tree::Sources;
use sim_scenario::{Library, ScenarioError, Template};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The folder of the copies.
pub(crate) const FOLDER: &str = "inputs";

/// As [`crate::load_template`](crate::load::load_template), with a library that remembers its files.
pub(super) fn load_template(scenario: &Path, sources: Sources) -> Result<Template, ScenarioError> {
    template_of(&shipped::find(FileKind::Scenario, scenario)?, sources)
}

/// The same for a file that has been read.
pub(super) fn template_of(file: &FoundFile, sources: Sources) -> Result<Template, ScenarioError> {
    crate::parse_template(&file.text, &file.path, &Library::remembering(&file.path, &file.text), sources)
}

/// The checksum of each file, by its path within [`FOLDER`].
pub(super) fn checksums(inputs: &InputFiles) -> BTreeMap<String, String> {
    let files = inputs.all().into_iter();
    files.filter_map(|(copy, file)| Some((copy, checksums::of_bytes(&file.bytes().ok()?)))).collect()
}

/// Copies the files to [`FOLDER`] in `dir`, or to its subfolder `side`. A copy with other contents is saved first.
pub(crate) fn copy(inputs: &InputFiles, dir: &Path, side: &str) -> Result<(), StoreError> {
    for (copy, file) in inputs.all() {
        let path = dir.join(FOLDER).join(side).join(copy);
        let bytes = file.bytes().map_err(io_error("read", Path::new(&file.name)))?;
        match fs::read(&path) {
            Ok(stored) if *stored == *bytes => continue,
            Ok(_) => back_up(dir, FOLDER, &path)?,
            Err(_) => fs::create_dir_all(path.parent().unwrap_or(dir)).map_err(io_error("create", &path))?,
        }
        write_whole(&path, &bytes)?;
    }
    Ok(())
}

/// The first of the listed copies in `dir` that was edited or removed.
pub(super) fn first_changed<'l>(dir: &Path, listed: &'l BTreeMap<String, String>) -> Option<&'l str> {
    let checksum =
        |copy: &str| fs::read(dir.join(FOLDER).join(copy)).ok().map(|bytes| checksums::of_bytes(&bytes));
    listed
        .iter()
        .find(|(copy, stored)| checksum(copy).as_ref() != Some(stored))
        .map(|(copy, _)| copy.as_str())
}
