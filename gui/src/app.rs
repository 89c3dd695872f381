//! The window: bars at the top and bottom, panels between, dialogs and the palette on top.

mod commands;
mod files;
mod headline;
mod menu;
mod shortcuts;
mod status;
mod timeline;
#[cfg(test)]
mod tests;
mod transport;

use crate::command::{Command, Page};
use crate::experiments::Experiment;
use crate::export::{self, Form, Pictures};
use crate::files::{Files, Intent};
use crate::layout::{self, Layout};
use crate::notice::{About, Notices};
use crate::pages::Pages;
use crate::palette::{Entry, Palette};
use crate::results::{Results, history};
use crate::session::Session;
use crate::settings::{self, Settings};
use crate::theme::{self, Tokens};
use crate::view::Cx;
use crate::worker::Limits;
use eframe::egui::{CentralPanel, Context, Frame, Ui};
use sim_core::live::frame::Speed;
use sim_core::live::selection::Focus;
use std::cell::RefCell;
use std::path::Path;
use std::time::Duration;

/// Names the folder of the state that persists between sessions.
pub const NAME: &str = "lightcone";

/// That folder. In a browser, the address keeps unsaved work instead.
fn storage_folder() -> Option<std::path::PathBuf> {
    #[cfg(target_family = "wasm")]
    return None;
    #[cfg(not(target_family = "wasm"))]
    eframe::storage_dir(NAME)
}

/// The app.
pub struct App {
    /// The running simulation.
    pub(crate) session: Session,
    /// Finished result folders.
    pub(crate) results: Results,
    /// The open scenario text and its file.
    pub(crate) files: Files,
    /// Settings.
    pub(crate) settings: Settings,
    /// Notifications.
    pub(crate) notices: Notices,
    /// Command palette.
    pub(crate) palette: Palette,
    /// Whether the list of shortcuts is shown.
    pub(crate) shortcuts: bool,
    /// The window's title.
    pub(crate) title: String,
    /// The map, the questions, the form and the experiments.
    pub(crate) pages: Pages,
    layout: Layout,
    timeline: timeline::Timeline,
    pictures: Pictures,
}

impl App {
    /// Creates the app from its persisted state.
    pub fn new(creation: &eframe::CreationContext<'_>) -> Self {
        let load = |storage: &dyn eframe::Storage| {
            let settings = eframe::get_value(storage, settings::KEY).unwrap_or_default();
            let numbers = eframe::get_value(storage, layout::NUMBERS_KEY).unwrap_or_default();
            (settings, eframe::get_value(storage, layout::KEY), numbers)
        };
        let (settings, tree, numbers) = creation.storage.map(load).unwrap_or_default();
        let mut app = Self::with(&creation.egui_ctx, settings, Layout::new(tree, numbers));
        creation.storage.into_iter().for_each(|storage| app.restore(storage));
        // Without persistence, there is no crash recovery either.
        if creation.storage.is_some()
            && let Some(folder) = storage_folder()
        {
            app.recover_from(&folder.join("recovery"));
        }
        app
    }

    fn restore(&mut self, storage: &dyn eframe::Storage) {
        self.results.history = eframe::get_value(storage, history::KEY).unwrap_or_default();
    }

    /// The app without persisted state, in the caller's context, for tests and benchmarks.
    pub fn in_context(context: &Context) -> Self {
        Self::with(context, Settings::default(), Layout::new(None, Default::default()))
    }

    /// Whether the simulation has something to show.
    pub fn is_ready(&self) -> bool {
        self.session.is_ready() && self.session.frame.busy.is_none()
    }

    /// Sets the speed in simulated seconds per second; infinite for no limit.
    pub fn set_speed(&mut self, times: f64) {
        self.session.set_speed(if times.is_finite() { Speed::Times(times) } else { Speed::Unlimited });
    }

    /// Simulated time reached and the end, ns.
    pub fn times_ns(&self) -> (u64, u64) {
        (self.session.frame.now_ns, self.session.frame.snapshot.end_ns)
    }

    /// The size of the checkpoints, bytes.
    pub fn checkpoint_bytes(&self) -> u64 {
        self.session.frame.checkpoint_bytes
    }

    /// Runs the arms of the open scenario beside its base.
    pub fn compare_arms(&mut self) {
        let arms = self.session.opened.as_ref().map(|o| o.scenario.arms.clone()).unwrap_or_default();
        self.session.compare(arms);
    }

    fn with(context: &Context, settings: Settings, layout: Layout) -> Self {
        theme::apply(context);
        settings.apply(context);
        let wake = context.clone();
        let session = Session::new(Limits::default(), move || wake.request_repaint());
        let wake = context.clone();
        Self {
            session,
            results: Results::default(),
            files: Files::new(move || wake.request_repaint()),
            settings,
            notices: Notices::default(),
            palette: Palette::default(),
            shortcuts: false,
            title: String::new(),
            pages: Pages::default(),
            layout,
            timeline: timeline::Timeline::default(),
            pictures: Pictures::default(),
        }
    }

    /// Keeps unsaved work in `folder`, and offers what other windows have left there.
    pub(crate) fn recover_from(&mut self, folder: &Path) {
        if let Err(why) = self.files.recover_from(folder) {
            self.notices
                .warning(format!("Unsaved work cannot be backed up and would be lost in a crash: {why}"));
        }
    }

    /// Brings a panel to the front.
    pub(crate) fn reveal(&mut self, panel: &str) {
        self.reveal_run();
        self.layout.reveal(panel);
    }

    /// Shows a run that has just been started.
    pub(crate) fn reveal_run(&mut self) {
        self.pages.shown = Page::Live;
        self.layout.follow(&self.session);
    }

    /// Shows or hides a panel.
    pub(crate) fn toggle_panel(&mut self, panel: &str) {
        self.layout.toggle(panel);
    }

    /// Reads a finished result folder, in the background.
    pub fn open_results(&mut self, folder: &Path, context: &Context) {
        let context = context.clone();
        self.results.open(folder, move || context.request_repaint());
        self.turn_to(Page::Results);
    }

    /// Reads a finished sweep, search or comparison, in the background.
    pub fn open_sweep(&mut self, folder: &Path) {
        // The page repaints while it is busy.
        self.results.open_experiment(folder, || ());
        self.turn_to(Page::Results);
    }

    /// Runs the scenario's text as `lightcone run` does, and shows its answer.
    pub(crate) fn answer(&mut self, context: &Context) {
        if let Some(id) = self.pages.form.unfinished() {
            self.turn_to(Page::Experiments);
            return self.notices.warning(format!("Correct {id} in the form first"));
        }
        let context = context.clone();
        self.results.make(self.files.source(), move || context.request_repaint());
        self.turn_to(Page::Results);
    }

    /// Opens the result of an entry of the history.
    pub(crate) fn show_entry(&mut self, at: usize, context: &Context) {
        let folder = self.results.history.0[at].folder.clone();
        match folder {
            Some(folder) if self.results.history.0[at].task.is_some() => self.open_sweep(&folder),
            Some(folder) => self.open_results(&folder, context),
            None => {}
        }
    }

    /// Starts an entry of the history again.
    pub(crate) fn resume_entry(&mut self, at: usize, context: &Context) {
        let (history::Entry { title, source, task, map, .. }, context) =
            (self.results.history.0[at].clone(), context.clone());
        let wake = move || context.request_repaint();
        match (task, map) {
            (Some(task), _) => {
                self.pages.add(Experiment::start(title, source, task, wake));
                self.turn_to(Page::Experiments);
            }
            (_, Some(map)) => self.request(Intent::Map(source, map)),
            _ => self.results.make(source, wake),
        }
    }

    /// Takes a screenshot of the window.
    pub(crate) fn export_picture(&mut self) {
        self.pictures.take("window.png", None);
    }

    /// Writes the drawings and numbers of all panels in the window.
    pub(crate) fn export_all(&mut self) {
        let folder = self.files.beside(export::FOLDER);
        let files =
            [Form::Svg, Form::Csv].into_iter().flat_map(|form| self.layout.documents(&self.session, form));
        let written: Result<Vec<_>, _> =
            files.map(|(name, bytes)| export::write(&folder, &name, &bytes)).collect();
        self.notices.written(written.map(|files| format!("{} files in {}", files.len(), folder.display())));
    }

    /// Shows the numbers beside all plots, or none.
    pub(crate) fn toggle_numbers(&mut self) {
        self.layout.toggle_all_numbers();
    }

    /// Restores the default layout.
    pub(crate) fn reset_layout(&mut self) {
        self.layout.reset();
    }

    /// Draws everything.
    pub fn show(&mut self, ui: &mut Ui) {
        let context = ui.ctx().clone();
        let tokens = Tokens::of(ui);
        self.session.update(context.input(|i| i.stable_dt), &mut self.notices);
        self.results.update(&mut self.notices);
        self.update_files(&context);
        self.pages.update(&mut self.results, &mut self.notices);
        let is_live = self.pages.shown == Page::Live;
        let chosen = self.session.selection.clone();
        let mut commands = Command::pressed(&context, self.palette.is_open() || !is_live);
        self.menu_bar(ui, tokens, &mut commands);
        self.status_line(ui, tokens);
        if is_live {
            self.headline(ui, tokens);
            self.transport_bar(ui, tokens, &mut commands);
        }
        self.notices.errors(ui, tokens);
        let frame = Frame::new().fill(tokens.window).inner_margin(5);
        let actions = RefCell::default();
        CentralPanel::default().frame(frame).show(ui, |ui| {
            let Self { session, results, files, settings, layout, pages, .. } = self;
            let cx = &Cx { scene: session, results, files, settings, tokens, actions: &actions };
            layout.follow(cx.scene);
            if is_live { layout.show(ui, cx) } else { pages.show(ui, cx, layout) }
        });
        commands.extend(actions.into_inner().into_iter().filter_map(|action| action.run(self, &context)));
        if let Err(why) = self.pages.write(&mut self.files, &mut self.results, &context) {
            self.notices.error(About::Scenario, why);
        }
        let now = &self.session.selection;
        let same =
            (now.node, now.link) == (chosen.node, chosen.link) && now.nodes.len() == chosen.nodes.len();
        if !same && now.focus != Focus::Block {
            self.layout.reveal("inspector");
        }
        for taken in self.pictures.update(&context) {
            let written = taken.and_then(|(name, bytes)| {
                export::write(&self.files.beside(export::FOLDER), &name, &bytes)
                    .map(|path| path.display().to_string())
            });
            self.notices.written(written);
        }
        let entries: Vec<Entry> = Command::listed(self)
            .into_iter()
            .map(|c| Entry { command: c, title: c.title(self), enabled: c.is_enabled(self) })
            .collect();
        commands.extend(self.palette.show(&context, tokens, &entries));
        self.show_files(&context, tokens);
        self.show_shortcuts(&context, tokens);
        if !commands.is_empty() {
            // What is being typed into the form is saved and run, too.
            self.pages.form.commit(&mut self.files.document, None);
        }
        for command in commands {
            command.run(self, &context);
        }
        if std::mem::take(&mut self.files.wants_answer) {
            self.answer(&context);
        }
        self.notices.update(ui);
        // Otherwise nothing is drawn until there is input, or a thread has something new.
        if self.session.is_moving() && self.pages.shown == Page::Live {
            context.request_repaint();
        } else if self.files.is_waiting() {
            context.request_repaint_after(Duration::from_millis(100));
        }
    }
}

impl eframe::App for App {
    fn ui(&mut self, ui: &mut Ui, _: &mut eframe::Frame) {
        self.show(ui);
    }

    fn save(&mut self, storage: &mut dyn eframe::Storage) {
        eframe::set_value(storage, settings::KEY, &self.settings);
        eframe::set_value(storage, history::KEY, &self.results.history);
        eframe::set_value(storage, layout::KEY, self.layout.tree());
        eframe::set_value(storage, layout::NUMBERS_KEY, self.layout.with_numbers());
    }
}
