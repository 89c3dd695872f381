//! A scenario as a command would be given it: by its name, or in a file that is named by its contents.

use crate::browser::browser;
use crate::{check, export};
use serde::{Deserialize, Serialize};
use sim_core::live::format::quoted;
use sim_core::sweep::run::run_key;
use sim_core::{Changes, Library, Scenario};
use sim_model::kernel::digest::DigestFold;
use sim_model::kernel::{Durability, write_atomically};
use sim_scenario::shipped;
use std::path::{Path, PathBuf};

/// A scenario's text at the start of an experiment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    /// The text, saved or not.
    pub text: String,
    /// The path that it is read as.
    pub reference: PathBuf,
    /// The folder for results.
    pub results: PathBuf,
}

/// What a user has chosen for a scenario's map.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chosen {
    /// The rows, the columns and the sliders: each one's name, its values as they were typed, and the position of the selected one.
    pub inputs: Vec<(String, String, Option<usize>)>,
    /// The name of the metric; `None` for the scenario's own.
    pub metric: Option<String>,
}

/// The files that a command reads: their paths and texts.
pub type Inputs = Vec<(PathBuf, String)>;

impl Source {
    /// The scenario's name.
    pub fn name(&self) -> String {
        self.reference.file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// A name or a file from which the command line reads `text` as the GUI does. Files are named by their contents, so a
    /// command stays valid when the scenario is edited, and the same experiment finds its earlier runs.
    pub fn stored(&self, text: &str) -> Result<(PathBuf, Scenario), String> {
        let mut inputs = Inputs::new();
        let placed = self.placed(text, &mut inputs)?;
        inputs.iter().try_for_each(|(path, text)| write(path, text))?;
        Ok(placed)
    }

    /// Like [`Self::stored`] in a browser, where the file is the one that saving downloads.
    pub fn as_download(&self) -> Result<(PathBuf, Scenario), String> {
        let mut inputs = Inputs::new();
        let (name, scenario) = self.placed(&self.text, &mut inputs)?;
        Ok((if inputs.is_empty() { name } else { self.reference.clone() }, scenario))
    }

    /// The command for the sweep that `text_for` writes, given the path of this scenario. Its files are written, or downloaded in a browser.
    ///
    /// # Errors
    /// The scenario is invalid, or a file cannot be written.
    pub fn sweep_command(&self, text_for: impl Fn(&Path) -> String) -> Result<String, String> {
        let mut inputs = Inputs::new();
        let (stored, scenario) = self.placed(&self.text, &mut inputs)?;
        let text = text_for(&stored);
        // An edited table changes the model and not the text, and a folder holds one version of a sweep.
        let name = self.tagged(&format!("{text}{}", run_key(&scenario.base, None)));
        let paths = [self.inputs().join(format!("{name}-sweep.ron")), self.results.join("sweeps").join(name)];
        inputs.push((paths[0].clone(), text));
        inputs.iter().try_for_each(|(path, text)| write(path, text))?;
        let [file, out] = paths.map(|path| quoted(&path.to_string_lossy()));
        Ok(format!("lightcone sweep run {file} --out {out}"))
    }

    /// The folder of the files that commands read. A browser's downloads have none.
    fn inputs(&self) -> PathBuf {
        if browser().is_some() { PathBuf::new() } else { self.results.join("inputs") }
    }

    /// Like [`Self::stored`], but it adds the file to `inputs` instead of writing it.
    pub fn placed(&self, text: &str, inputs: &mut Inputs) -> Result<(PathBuf, Scenario), String> {
        let read = |path: &Path| Scenario::parse(text, path, &Library::of(path), &Changes::default());
        let scenario = read(&self.reference).map_err(|error| check::in_words(&error))?;
        let is_same = |path: &Path| read(path).is_ok_and(|there| there.plans().eq(scenario.plans()));
        let name = PathBuf::from(self.name());
        let lookup = shipped::find(shipped::FileKind::Scenario, &name);
        if lookup.is_ok_and(|file| file.is_shipped && file.text == text) && is_same(&name) {
            return Ok((name, scenario));
        }
        let file = format!("{}.ron", self.tagged(text));
        let apart = self.inputs().join(&file);
        // A scenario that names files by relative paths has to stay beside them.
        let path = if is_same(&apart) { apart } else { self.reference.with_file_name(file) };
        let path = std::path::absolute(&path).unwrap_or(path);
        inputs.push((path.clone(), text.to_owned()));
        Ok((path, scenario))
    }

    /// The folder of its run. Each text has its own, so an edit displaces no result.
    pub fn out(&self) -> PathBuf {
        self.results.join(self.tagged(&self.text))
    }

    /// Its name with a hash of some contents.
    pub fn tagged(&self, contents: &str) -> String {
        let mut fold = DigestFold::new();
        fold.absorb_bytes(contents.as_bytes());
        format!("{}-{:08x}", self.name(), fold.finish().0 as u32)
    }
}

/// Writes a file that a command reads, or downloads it in a browser.
pub fn write(path: &Path, text: &str) -> Result<(), String> {
    if browser().is_some() {
        return export::write(Path::new(""), &path.to_string_lossy(), text.as_bytes()).map(drop);
    }
    // The file is named by its contents, so other contents are the user's edit.
    if let Some(edited) = std::fs::read(path).ok().filter(|stored| stored != text.as_bytes()) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        export::write(path.parent().unwrap_or(Path::new("")), &name, &edited)?;
    }
    let folder = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    folder.and_then(|()| write_atomically(path, text.as_bytes(), Durability::Synced)).map_err(|error| {
        format!(
            "cannot write {}: {error}. Results are kept beside the scenario, so save it in another folder",
            path.display()
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    const TEXT: &str = r#"(version: 1, nodes: (count: 30, regions: "mix.csv"), workload: Empty)"#;

    /// Prepares a sweep of a scenario in `folder` whose table has this row. Returns its file and its output folder.
    fn prepared(folder: &Path, table_row: &str) -> (PathBuf, PathBuf) {
        fs::write(folder.join("mix.csv"), format!("region,share\n{table_row}\n")).expect("written");
        let (reference, results) = (folder.join("small.ron"), folder.join("results"));
        let source = Source { text: TEXT.to_owned(), reference, results };
        let command = source.sweep_command(|path| format!("(scenario: {path:?})")).expect("it is written");
        let words: Vec<&str> = command.split(' ').collect();
        (words[3].into(), words[5].into())
    }

    #[test]
    fn an_edited_sweep_file_survives_a_repeat() {
        let folder = tempfile::tempdir().expect("a folder");
        let (file, _) = prepared(folder.path(), "us-east-1,1");
        fs::write(&file, "edited").expect("written");
        prepared(folder.path(), "us-east-1,1");
        let mut files = fs::read_dir(file.parent().expect("a folder")).expect("it is there").flatten();
        assert!(files.any(|entry| fs::read(entry.path()).is_ok_and(|bytes| bytes == b"edited")));
    }

    #[test]
    fn a_sweep_with_an_edited_table_gets_another_folder() {
        let folder = tempfile::tempdir().expect("a folder");
        let [first, edited, again] =
            ["us-east-1,1", "eu-central-1,1", "us-east-1,1"].map(|row| prepared(folder.path(), row).1);
        assert!(first != edited && first == again);
    }
}
