//! The runs and experiments that were started, which last from one session to the next.
//!
//! An entry holds only the request and the place of its result. Finished runs are in the cache, so starting it again resumes it.

use crate::files::source::{Chosen, Source};
use crate::form::rows::{self, Row};
use crate::task::Task;
use serde::{Deserialize, Serialize};
use sim_core::live::format;
use std::path::{Path, PathBuf};

/// Names it in the persisted state.
pub const KEY: &str = "history";
/// The changed keys that a title names.
const NAMED: usize = 2;

/// A run, an experiment or a map.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The scenario's name, with what changed since its last entry, and what an experiment asks.
    pub title: String,
    /// The scenario as it was then.
    pub source: Source,
    /// The command of an experiment; `None` for a run.
    pub task: Option<Task>,
    /// The inputs of a map, if it is one.
    #[serde(default)]
    pub map: Option<Chosen>,
    /// The folder of its result, once it has finished.
    pub folder: Option<PathBuf>,
}

impl Entry {
    fn is(&self, source: &Source, task: Option<&Task>) -> bool {
        self.source == *source && self.task.as_ref() == task && self.map.is_none()
    }
}

/// All entries, oldest first.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct History(pub Vec<Entry>);

impl History {
    /// Notes a run, or an experiment with its question. One that is repeated keeps its entry.
    pub fn begin(&mut self, source: &Source, experiment: Option<(&str, &Task)>) {
        let task = experiment.map(|(_, task)| task);
        if self.0.iter().any(|entry| entry.is(source, task)) {
            return;
        }
        let title = self.title(self.0.len(), source, experiment.map(|(question, _)| question));
        self.0.push(Entry { title, source: source.clone(), task: task.cloned(), map: None, folder: None });
    }

    /// Notes a map and what it shows. One with the same axes keeps its entry, which follows its sliders.
    pub fn note_map(&mut self, source: Source, map: Chosen, shown: &str) {
        let axes =
            |map: &Chosen| map.inputs.iter().take(2).map(|(name, ..)| name.clone()).collect::<Vec<_>>();
        let is_same =
            |entry: &Entry| entry.source == source && entry.map.as_ref().map(axes) == Some(axes(&map));
        let at = self.0.iter().position(is_same).unwrap_or(self.0.len());
        if self.0.get(at).is_none_or(|entry| entry.map.as_ref() != Some(&map)) {
            let title = self.title(at, &source, Some(shown));
            let entry = Entry { title, source, task: None, map: Some(map), folder: None };
            self.0.splice(at..self.0.len().min(at + 1), [entry]);
        }
    }

    /// The title of the entry at a position.
    fn title(&self, at: usize, source: &Source, question: Option<&str>) -> String {
        let earlier = self.0[..at]
            .iter()
            .rfind(|entry| entry.source.reference == source.reference && entry.map.is_none());
        let changes = earlier.map(|earlier| changed(&earlier.source.text, &source.text)).unwrap_or_default();
        let parts = question.into_iter().chain(Some(&*changes).filter(|text| !text.is_empty()));
        parts.fold(format::name(&source.name()), |title, part| format!("{title}; {part}"))
    }

    /// Notes the folder of its result.
    pub fn finish(&mut self, source: &Source, task: Option<&Task>, folder: &Path) {
        if let Some(entry) = self.0.iter_mut().find(|entry| entry.is(source, task)) {
            entry.folder = Some(folder.to_owned());
        }
    }

    /// The entry whose result is in a folder.
    pub fn of(&self, folder: &Path) -> Option<&Entry> {
        self.0.iter().rfind(|entry| entry.folder.as_deref() == Some(folder))
    }

    /// The folders of a finished run's predecessor with the same scenario, and of that run.
    pub fn with_predecessor(&self, at: usize) -> Option<[PathBuf; 2]> {
        let folder = |entry: &Entry| entry.folder.clone().filter(|_| entry.task.is_none());
        let earlier =
            self.0[..at].iter().rev().filter(|entry| entry.source.reference == self.0[at].source.reference);
        Some([earlier.filter_map(folder).next()?, folder(&self.0[at])?])
    }
}

/// The keys in which a text differs from an earlier one, with their new values.
fn changed(before: &str, after: &str) -> String {
    let [old, new] = [before, after].map(|text| rows::of(text).unwrap_or_default());
    let old = rows::all(&old);
    let differs = |row: &&Row| {
        let was = old.iter().find(|was| was.id() == row.id());
        row.has_field()
            && was.map_or(row.is_written, |was| {
                (was.is_written || row.is_written) && was.shown() != row.shown()
            })
    };
    let keys: Vec<&Row> = rows::all(&new).into_iter().filter(differs).collect();
    let named = keys.iter().take(NAMED).map(|row| match row.shown() {
        value if value.is_empty() => format!("default {}", row.path),
        value => format!("{} {}", row.path, format::line(&value, 24)),
    });
    let others = (keys.len() > NAMED).then(|| format!("and {} more", keys.len() - NAMED));
    match named.chain(others).collect::<Vec<_>>().join(", ") {
        text if text.is_empty() && before != after => "edited".to_owned(),
        text => text,
    }
}
