//! What panels and pages see, and the actions that they return. They know nothing else of the app.

use crate::command::Command;
use crate::export::Form;
use crate::files::Files;
use crate::notice::About;
use crate::results::Results;
use crate::settings::Settings;
use crate::theme::Tokens;
use eframe::egui::{Rect, Ui};
use sim_core::live::scene::Scene;
use sim_core::live::selection::Pick;
use sim_core::{Change, Model, Scenario};
use sim_report::metrics::Metric;
use sim_report::plot::table::DataTable;
use std::cell::RefCell;
use std::path::PathBuf;

/// The state of the app in one frame, which cannot be changed through it.
#[derive(Clone, Copy)]
pub struct Cx<'a> {
    /// The live run.
    pub scene: &'a Scene,
    /// Finished results.
    pub results: &'a Results,
    /// The open scenario.
    pub files: &'a Files,
    /// Settings.
    pub settings: &'a Settings,
    /// Colours.
    pub tokens: &'static Tokens,
    /// What the app does after everything is drawn.
    pub actions: &'a RefCell<Vec<Action>>,
}

impl Cx<'_> {
    /// Returns an action to the app.
    pub fn ask(&self, action: impl Into<Action>) {
        self.actions.borrow_mut().push(action.into());
    }

    /// A part of the run is under the pointer, and a click selects it.
    pub fn point(&self, pick: Pick, is_clicked: bool) {
        if is_clicked {
            self.ask(pick.clone());
        }
        self.ask(Action::Hover(pick));
    }
}

/// Something that a panel or a page wants done.
pub enum Action {
    Command(Command),
    Hover(Pick),
    Select(Pick),
    /// Show this one of the compared runs in the other panels.
    LookAt(usize),
    /// Run these beside the baseline.
    Compare(Vec<Model>),
    /// An intervention, now or at an earlier time, ns.
    Apply(Change, Option<u64>),
    /// Forget the change that came after the end of the run.
    DropLateChange,
    /// Stop measuring the effects of changes.
    StopMeasuring,
    /// Pause at a time, with a node selected.
    GoTo {
        at_ns: u64,
        node: u32,
    },
    /// Run a scenario live that is not the open one.
    Watch(Box<Scenario>),
    /// Replace the scenario's text.
    SetText(String),
    /// Draw the crossover over time, or as a scatter plot.
    OverTime(bool),
    /// Show a result, or without one, the run in progress.
    ShowResult(Option<PathBuf>),
    CloseResult(PathBuf),
    CancelResults,
    /// Run the models of the open folder at this position again.
    Reproduce(usize),
    /// The two folders that were to be compared are shown.
    Compared,
    /// Draw another metric of the shown sweep.
    ChooseMetric(Metric),
    /// Save a picture of the window, or of a part of it.
    Screenshot(String, Option<Rect>),
    /// Write files with these names and contents.
    Export(Vec<(String, Vec<u8>)>),
    Warning(String),
    Error(About, String),
}

impl From<Command> for Action {
    fn from(command: Command) -> Self {
        Self::Command(command)
    }
}

impl From<Pick> for Action {
    fn from(pick: Pick) -> Self {
        Self::Select(pick)
    }
}

/// A part of the window.
pub trait Panel: Exportable {
    /// Draws it into all of `ui`.
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>);
}

/// Something that can be exported. Its numbers and its drawing are made from the same data.
pub trait Exportable {
    /// The name of its files, without an extension.
    fn stem(&self) -> &str;

    /// The numbers it shows; `None` where there are none (yet).
    fn numbers(&self, _: &Scene) -> Option<DataTable> {
        None
    }

    /// Its drawing on a white background, as an SVG document; `None` if there is nothing to draw (yet).
    fn drawing(&self, _: &Scene) -> Option<String> {
        None
    }
}

/// The drawing or the numbers of a panel: the name of the file and its contents; `None` where there is nothing.
pub fn document(panel: &dyn Exportable, scene: &Scene, form: Form) -> Option<(String, Vec<u8>)> {
    let (ending, text) = match form {
        Form::Svg => ("svg", panel.drawing(scene)?),
        Form::Csv => ("csv", panel.numbers(scene)?.csv()),
        Form::Png => return None,
    };
    Some((format!("{}.{ending}", panel.stem()), text.into_bytes()))
}
