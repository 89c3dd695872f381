//! Scenario files in the GUI: the open text, its saved version and its running version.
//!
//! - `source`: the text as a command would be given it.
//! - `desk`: the thread for slow operations.
//! - `disk`: reading and writing files.
//! - `chooser`, `system`: the built-in and the native file dialog.
//! - `question`, `recovery`: prompts before work could be lost, and crash recovery.
//! - `shipped`: the scenarios that come with the program. `variation`: changes made from the live run.
//!
//! Must never be true: that the GUI waits for a disk or a dialog; that a file is half written, or replaced
//! without consent; that unsaved work is discarded without a prompt.

pub mod chooser;
pub mod desk;
pub mod disk;
pub mod question;
pub mod recovery;
pub mod shipped;
pub mod source;
pub mod system;
pub mod variation;

pub use question::Intent;

use crate::check::{self, Checked};
use crate::form::document::Document;
use chooser::{Chooser, Purpose};
use desk::{Answer, Desk};
use question::Question;
use recovery::{Recovery, Work};
use sim_core::link::Link;
use sim_core::live::scene::Scene;
use source::Source;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use variation::Variation;
use web_time::Instant;

/// The pause in typing after which the text is checked.
const PAUSE: Duration = Duration::from_millis(250);

/// The state of file handling.
pub struct Files {
    /// The open document.
    pub document: Document,
    /// The folder for the results and exports of a scenario without a file; empty: the current one.
    pub home: PathBuf,
    /// The result of the last check, with the document's number and version.
    pub checked: Option<((u64, u64), Checked)>,
    /// The text that is being checked.
    pub checking: Option<(u64, u64)>,
    /// When the text was last seen to change.
    changed: (u64, Instant),
    /// What is being read, with the document's version when that began.
    pub reading: Option<(PathBuf, u64)>,
    /// A write is in progress, with the action to follow it.
    pub writing: Option<Option<Intent>>,
    /// The action to follow saving, while a path is being chosen.
    pub after_saving: Option<Intent>,
    pub asking_system: bool,
    pub desk: Desk,
    pub question: Option<Question>,
    pub chooser: Option<Chooser>,
    recovery: Recovery,
    /// The last changes made from the live run.
    pub variation: Option<Variation>,
    /// The document was opened to be run for its answer.
    pub wants_answer: bool,
    /// The number of the document that came from a link and has not been started yet, with the link's warning.
    pub linked: Option<(u64, Option<&'static str>)>,
    /// The window may close.
    pub closing: bool,
}

impl Files {
    /// Starts with an empty text; `wake` is called from another thread on updates.
    pub fn new(wake: impl Fn() + Send + Sync + 'static) -> Self {
        Self {
            document: Document::new("untitled", ""),
            home: PathBuf::new(),
            checked: None,
            checking: None,
            changed: (0, Instant::now()),
            reading: None,
            writing: None,
            after_saving: None,
            asking_system: false,
            desk: Desk::start(wake),
            question: None,
            chooser: None,
            recovery: Recovery::none(),
            variation: None,
            wants_answer: false,
            linked: None,
            closing: false,
        }
    }

    /// Backs up unsaved work in `folder` from now on, and looks there for that of closed windows.
    ///
    /// # Errors
    /// The folder cannot be used.
    pub fn recover_from(&mut self, folder: &Path) -> Result<(), String> {
        self.recovery = Recovery::within(folder)?;
        let folder = folder.to_path_buf();
        self.desk.ask(move || Answer::Found(recovery::orphans(&folder)));
        Ok(())
    }

    /// A folder for files that are written without asking where: beside the scenario's file, or else in [`Self::home`].
    pub fn beside(&self, name: &str) -> PathBuf {
        let folder = self.document.path.as_deref().and_then(Path::parent).unwrap_or(&self.home).join(name);
        std::path::absolute(&folder).unwrap_or(folder)
    }

    /// The scenario as it is now, for an experiment.
    pub fn source(&self) -> Source {
        Source {
            text: self.document.text().to_owned(),
            reference: self.document.reference(),
            results: self.beside("results"),
        }
    }

    /// The scenario as it is now, for a link.
    pub fn link(&self) -> Link {
        Link::new(&self.source().name(), self.document.text())
    }

    /// The changes made from the live run, unless the text has been changed otherwise since.
    pub fn variation(&self) -> Option<&Variation> {
        self.variation.as_ref().filter(|variation| variation.after == self.document.text())
    }

    /// Whether the last change of the live run was one of a fleet's settings rather than an intervention.
    pub fn is_variation_last(&self, scene: &Scene) -> bool {
        let earlier = self.variation().and_then(|variation| variation.earlier.as_ref());
        scene.comparison.is_none() && earlier.is_some_and(|(_, list)| list == scene.interventions())
    }

    /// Takes that change back, and runs the scenario again.
    pub fn undo_variation(&mut self) {
        let Some((earlier, _)) = self.variation.take().and_then(|variation| variation.earlier) else {
            return;
        };
        self.document.set_text(earlier.after.clone());
        self.variation = Some(*earlier).filter(|earlier| !earlier.changes.is_empty());
        self.check(true);
    }

    /// The text has edits that were never saved. They are compared with the shipped scenario of its name, if there is one.
    #[cfg(target_family = "wasm")]
    pub fn counts_as_edited(&mut self) {
        let shipped = shipped::all().find(|shipped| shipped.name == self.document.name());
        self.document.was_saved_as(shipped.map_or("", |shipped| shipped.text));
    }

    /// The operation in progress, in words, if any.
    pub fn busy(&self) -> Option<String> {
        let reading = self.reading.as_ref().map(|(path, _)| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            format!("Reading {name}")
        });
        reading.or_else(|| self.writing.is_some().then(|| "Saving".to_owned()))
    }

    /// Cancels reading a file.
    pub fn cancel_reading(&mut self) {
        self.reading = None;
    }

    /// What is wrong with the text as it is, or as it was a moment ago; `None`: not yet known.
    pub fn checked(&self) -> Option<&Checked> {
        let number = self.document.number();
        self.checked
            .as_ref()
            .filter(|((checked_number, _), _)| *checked_number == number)
            .map(|(_, checked)| checked)
    }

    /// Checks the text when typing pauses, and backs up unsaved work.
    pub fn look_after(&mut self) {
        let now = (self.document.number(), self.document.version());
        if self.changed.0 != now.1 {
            self.changed = (now.1, Instant::now());
        }
        let known = self.checked.as_ref().is_some_and(|(revision, _)| *revision == now);
        if !known && self.checking.is_none() && self.changed.1.elapsed() >= PAUSE {
            self.check(false);
        }
        let document = &self.document;
        let work = document.is_dirty().then(|| Work {
            path: document.path.clone(),
            name: document.name(),
            text: document.text().to_owned(),
        });
        if let Some(keep) = self.recovery.keep(work) {
            self.desk.ask(move || keep().map_or_else(Answer::NotKept, |()| Answer::Done));
        }
    }

    /// Checks the text now, and runs it if it is valid.
    pub fn check(&mut self, run: bool) {
        let (number, version) = (self.document.number(), self.document.version());
        let (text, path) = (self.document.text().to_owned(), self.document.reference());
        self.checking = Some((number, version));
        self.desk.ask(move || {
            let checked = check::check(&text, &path);
            Answer::Checked { number, version: Some(version), run: run.then_some(text), checked }
        });
    }

    /// Whether work is due shortly, even without input.
    pub fn is_waiting(&self) -> bool {
        let now = (self.document.number(), self.document.version());
        let unchecked = self.checked.as_ref().is_none_or(|(revision, _)| *revision != now);
        unchecked || self.recovery.is_behind(self.document.is_dirty().then(|| self.document.text()))
    }

    /// Opens the dialog for a path.
    pub fn choose(&mut self, purpose: Purpose, system: bool, start: PathBuf) {
        if self.asking_system || self.chooser.is_some() {
            return;
        }
        let reference = self.document.reference();
        let name = match purpose {
            Purpose::Save => reference.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            Purpose::Open | Purpose::Results => String::new(),
        };
        // The native dialog does not show which folders hold results.
        if system && system::is_there() && purpose != Purpose::Results {
            self.asking_system = true;
            self.desk
                .ask_apart(move || Answer::Asked { purpose, asked: system::ask(purpose, &start, &name) });
        } else {
            self.chooser = Some(Chooser::new(purpose, &start, &name));
        }
    }

    /// The initial folder of a dialog.
    pub fn folder(&self, recent: &[PathBuf]) -> PathBuf {
        let last = self.document.path.as_deref().or(recent.first().map(PathBuf::as_path));
        let folder = last.and_then(Path::parent).map(Path::to_path_buf);
        folder.or_else(|| std::env::current_dir().ok()).unwrap_or_else(|| PathBuf::from("/"))
    }
}

/// The window's title.
pub fn title(files: &Files) -> String {
    let mark = if files.document.is_dirty() { "\u{25cf} " } else { "" };
    format!("{mark}{} \u{2014} Lightcone", files.document.name())
}

/// Writes the simulation's interventions into the text.
pub fn follow(files: &mut Files, scene: &Scene) {
    if scene.comparison.is_none() {
        files.document.runs_only_in(scene.generation);
    }
    if scene.is_ready() {
        let list = Arc::clone(&scene.frame.interventions);
        let was_varied = files.variation().is_some();
        files.document.follow(scene.generation, &list);
        if let Some((varied, model)) = files.variation.as_mut().filter(|_| was_varied).zip(scene.model()) {
            varied.follow(files.document.text(), model, &list);
        }
    }
}
