//! Hashes of what the studies have generated, so that an edit is found without running them.
//!
//! Each line of `docs/studies/hashes.txt` holds a study, one of its parts (`PAGE.md#MARKER`) or files, and its hash.

use super::{END, Files, Lab, START};
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

const FILE: &str = "hashes.txt";

/// The first eight bytes of a text's Keccak-256, whichever line endings it was checked out with.
pub(super) fn hash(text: &str) -> String {
    alloy_primitives::hex::encode(&alloy_primitives::keccak256(text.replace("\r\n", "\n"))[..8])
}

/// A file's text, which is empty if it does not exist.
fn read(path: &Path) -> Result<String> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
        result => result.with_context(|| path.display().to_string()),
    }
}

/// The marker and the text of each generated part of a page.
fn parts(page: &str) -> impl Iterator<Item = (&str, &str)> {
    page.split(START).skip(1).filter_map(|rest| rest.split(END).next()?.split_once(" -->"))
}

/// The name and the hash of each generated part of a study's page.
fn of_page(lab: &Lab, study: &str) -> Result<Vec<(String, String)>> {
    let page = read(&lab.page(study))?;
    Ok(parts(&page).map(|(marker, text)| (format!("{study}.md#{marker}"), hash(text))).collect())
}

/// Replaces a study's lines, after its page and files have been written.
pub(super) fn record(lab: &Lab, study: &str, files: &Files) -> Result<()> {
    let (path, prefix) = (lab.shared_file(FILE), format!("{study} "));
    let files = files.iter().map(|(name, text)| (name.clone(), hash(text)));
    let new =
        of_page(lab, study)?.into_iter().chain(files).map(|(name, hash)| format!("{prefix}{name} {hash}"));
    let old = read(&path)?;
    let mut lines: Vec<String> =
        old.lines().filter(|line| !line.starts_with(&prefix)).map(str::to_owned).chain(new).collect();
    lines.sort();
    fs::write(&path, lines.join("\n") + "\n").with_context(|| path.display().to_string())
}

/// A sentence for each part or file of a study that is not as it was generated, including the parts that the README repeats.
///
/// # Errors
/// A file cannot be read.
pub fn edits(lab: &Lab, study: &str) -> Result<Vec<String>> {
    let (lines, prefix) = (read(&lab.shared_file(FILE))?, format!("{study} "));
    let recorded: BTreeMap<&str, &str> =
        lines.lines().filter_map(|line| line.strip_prefix(&prefix)?.rsplit_once(' ')).collect();
    let mut hashes = of_page(lab, study)?;
    let file = |name: &str| lab.page(study).with_file_name(name);
    for name in recorded.keys().filter(|name| file(name).is_file()) {
        hashes.push(((*name).to_owned(), hash(&read(&file(name))?)));
    }
    let edit = |name: &str, hash: &str| match recorded.get(name) {
        Some(recorded) => (*recorded != hash).then(|| format!("{name} differs from what was generated")),
        None => Some(format!("{name} was never generated")),
    };
    let mut edits: Vec<String> = hashes.iter().filter_map(|(name, hash)| edit(name, hash)).collect();
    let missing = recorded.keys().filter(|name| hashes.iter().all(|(other, _)| other != *name));
    edits.extend(missing.map(|name| format!("{name} is missing")));
    for (marker, text) in parts(&read(&lab.root.join("README.md"))?) {
        let Some((_, marker)) = marker.split_once('/').filter(|(page, _)| *page == study) else { continue };
        let edit = edit(&format!("{study}.md#{marker}"), &hash(text));
        edits.extend(edit.map(|edit| format!("the README's copy of {edit}")));
    }
    Ok(edits)
}
