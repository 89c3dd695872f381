//! The explorer: a metric over two inputs, with sliders for further ones. Its map is a sweep, and the selected cell is the open scenario.
//!
//! - `plan`: the inputs and their sweep. `cell_text`: writes the selected cell into the scenario's text, and takes it out again.
//! - `mapping`: makes a sweep's runs, and reduces them to what is shown. `home`: the map of the main study.
//!
//! Must never be true: that a value is shown for other inputs than those that it was computed for.

mod cell_text;
mod home;
mod mapping;
pub mod plan;

pub use home::FLEETS;
pub use mapping::{Cell, Mapping, View};
use std::collections::BTreeSet;

use crate::files::source::{Chosen, Source};
use crate::form::document::Document;
use crate::job::Running;
use plan::Plan;
use sim_core::sweep::explorer::Explorer as Runs;
use std::path::PathBuf;
use std::sync::Arc;

/// A sweep in the background.
#[derive(Default)]
pub struct Sweeping {
    /// Its text.
    sweep: String,
    running: Option<Running<Mapping>>,
    /// What is known of it.
    pub view: Option<View>,
    /// Why it cannot be run.
    pub refusal: Option<String>,
}

impl Sweeping {
    /// Forgets another sweep, and collects what this one has finished. Returns whether it is another.
    fn follow(&mut self, sweep: String) -> bool {
        if self.sweep != sweep {
            *self = Self { sweep, ..Self::default() };
            return true;
        }
        let Some(running) = &self.running else { return false };
        self.view = running.interim().or(self.view.take());
        match running.poll() {
            Some(Ok(view)) => (self.running, self.view) = (None, Some(view)),
            Some(Err(why)) => (self.running, self.refusal) = (None, Some(why)),
            None => {}
        }
        false
    }

    fn is_over(&self) -> bool {
        self.sweep.is_empty() || self.refusal.is_some() || self.view.as_ref().is_some_and(View::is_finished)
    }
}

/// The explorer of the open scenario.
#[derive(Default)]
pub struct Explorer {
    /// The inputs and the metric.
    pub plan: Plan,
    /// All cells.
    pub map: Sweeping,
    /// The unchanged scenario and the selected cell.
    pub pair: Sweeping,
    /// Whether the user has stopped its runs. Any change starts them again.
    pub is_stopped: bool,
    /// The scenario without the values of the inputs, and the path that it is read as.
    base: String,
    reference: PathBuf,
    /// The document's number and its last known text, and the changes to the baseline that are written into that.
    document: (u64, String),
    written: Vec<plan::Change>,
    /// Names the first run of the baseline, to notice a change in the files that it reads.
    base_key: Option<String>,
    /// The runs and calibrations of this base.
    runs: Option<Arc<Runs>>,
    /// The calibrations that its Web Workers have measured, one on each line.
    measured: BTreeSet<String>,
}

impl Explorer {
    /// Replaces the document by the scenario of the main study, and explores that.
    pub fn open_home(&mut self, document: &mut Document) {
        document.replace(None, home::NAME, home::scenario().to_owned(), home::scenario().to_owned());
        self.follow(document);
        self.plan = home::plan();
        self.map.follow(self.plan.map(&self.reference));
        self.pair.follow(self.plan.pair(&self.reference));
    }

    /// The same with the sliders and the cell that give this text, if there are such.
    pub fn open_cell(&mut self, name: &str, text: &str, document: &mut Document) -> bool {
        let plan =
            (name == home::NAME).then(|| cell_text::plan_of(home::plan(), home::scenario(), text)).flatten();
        let Some(plan) = plan else { return false };
        self.open_home(document);
        self.plan = plan;
        self.write(document).is_ok()
    }

    /// Explores a document as it was explored before.
    pub fn resume(&mut self, document: &Document, chosen: &Chosen) {
        self.follow(document);
        let named = if self.is_home() { home::plan() } else { Plan::default() };
        self.plan = named.with(chosen, &self.base);
    }

    /// Notes another document, or an edit of this one.
    pub fn follow(&mut self, document: &Document) {
        let (number, text) = (document.number(), document.text());
        if (number, text) == (self.document.0, &self.document.1) && self.reference == document.reference() {
            return;
        }
        let (mut plan, mut base) = (Plan::default(), text.to_owned());
        if number == self.document.0 {
            plan = std::mem::take(&mut self.plan);
            base = cell_text::taken_out(&mut plan, &self.base, &self.document.1, text).unwrap_or(base);
        }
        plan.fit(&base);
        let (written, reference, document) =
            (plan.changes(), document.reference(), (number, text.to_owned()));
        *self = Self { plan, base, reference, document, written, ..Self::default() };
    }

    /// Makes the selected cell the document's text.
    ///
    /// # Errors
    /// The text has no place for one of its values.
    pub fn write(&mut self, document: &mut Document) -> Result<(), String> {
        let changes = self.plan.changes();
        if std::mem::replace(&mut self.written, changes) == self.written {
            return Ok(());
        }
        // Looking at the cells of a shipped scenario is not work that could be lost.
        let is_shipped = document.path.is_none() && !document.is_dirty();
        self.document.1 = cell_text::with(&self.base, &self.written)?;
        document.set_text(self.document.1.clone());
        if is_shipped {
            document.counts_as_saved();
        }
        Ok(())
    }

    /// Starts the runs that the plan needs, the selected cell's first. `wake` is called when a sweep has news.
    pub fn update(&mut self, wake: impl Fn() + Clone + Send + 'static) {
        let is_changed = self.map.follow(self.plan.map(&self.reference))
            | self.pair.follow(self.plan.pair(&self.reference));
        self.is_stopped &= !is_changed;
        for view in [&mut self.pair.view, &mut self.map.view].into_iter().flatten() {
            self.measured.extend(std::mem::take(&mut view.measured).split_inclusive('\n').map(str::to_owned));
        }
        if let Some(key) = self.pair.view.as_ref().and_then(|view| view.cells.first()?.key.as_ref())
            && self.base_key.replace(key.clone()).is_some_and(|earlier| earlier != *key)
        {
            self.map = Sweeping { sweep: self.plan.map(&self.reference), ..Sweeping::default() };
        }
        if self.is_stopped {
            return self.pause();
        }
        let has_cell = self.pair.is_over() || self.pair.view.as_ref().is_some_and(View::has_every_cell);
        for (sweeping, is_due) in [(&mut self.pair, true), (&mut self.map, has_cell)] {
            if is_due && sweeping.running.is_none() && !sweeping.is_over() {
                let mapping = Mapping {
                    scenario: self.base.clone(),
                    reference: self.reference.clone(),
                    sweep: sweeping.sweep.clone(),
                    runs: Some(Arc::clone(self.runs.get_or_insert_with(|| mapping::runs("")))),
                    measured: self.measured.iter().map(String::as_str).collect(),
                };
                sweeping.running = Some(Running::start(mapping, wake.clone()));
            }
        }
    }

    /// Stops its runs until the next update. The finished ones are kept.
    fn pause(&mut self) {
        (self.map.running, self.pair.running) = (None, None);
    }

    /// The same for a map that is not shown. A refusal is forgotten, because a missing file may be there on the user's return.
    pub fn leave(&mut self) {
        self.pause();
        (self.map.refusal, self.pair.refusal) = (None, None);
    }

    /// Whether all its runs are made.
    pub fn is_over(&self) -> bool {
        self.map.is_over() && self.pair.is_over()
    }

    /// The scenario without the values of the inputs.
    pub fn base(&self) -> &str {
        &self.base
    }

    /// Whether that is the scenario of the main study.
    pub fn is_home(&self) -> bool {
        self.base == home::scenario()
    }

    /// Whether it has cells, and is not the map that the app opens on.
    pub fn is_own(&self) -> bool {
        !self.is_stored() && self.map.view.as_ref().is_some_and(|view| view.made > 0)
    }

    /// Whether it is the map that the app opens on.
    pub fn is_stored(&self) -> bool {
        self.is_home() && self.map.sweep == home::plan().map(&self.reference)
    }

    /// The map to show. That of the main study is stored, and stands in until its forecasts are made again.
    pub fn view(&self) -> Option<&View> {
        if self.is_stored() && !self.map.is_over() { Some(home::stored()) } else { self.map.view.as_ref() }
    }

    /// Its cells, row by row. The selected one has its runs before the map reaches it.
    pub fn cells(&self) -> Vec<Option<&Cell>> {
        let [rows, columns, ..] = &self.plan.inputs[..] else { return Vec::new() };
        let selected = rows.at.zip(columns.at).map(|(row, column)| row * columns.levels.len() + column);
        let label = self.view().and_then(|view| view.labels.first());
        let pair = self.pair.view.as_ref().filter(|pair| label.is_none() || pair.labels.first() == label);
        let cell = |at: usize| {
            let own = self.view().and_then(|view| view.cells.get(at));
            let early = pair.filter(|_| selected == Some(at)).and_then(|pair| pair.cells.get(1));
            early.into_iter().chain(own).max_by_key(|cell| cell.seeds).filter(|cell| cell.seeds > 0)
        };
        (0..rows.levels.len() * columns.levels.len()).map(cell).collect()
    }

    /// The command that makes the same map, with the files that it reads written into `source`'s results.
    ///
    /// # Errors
    /// The scenario is invalid, or a file cannot be written.
    pub fn command(&self, source: Source) -> Result<String, String> {
        Source { text: self.base.clone(), ..source }.sweep_command(|path| self.plan.map(path))
    }
}
