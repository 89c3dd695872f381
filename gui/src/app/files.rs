//! The file commands, step by step: each step ends where it has to wait for an answer.

use super::App;
use crate::browser::browser;
use crate::check::{Checked, check};
use crate::command::Page;
use crate::files::chooser::{self, COMPARISON, Outcome, Purpose, holds_results};
use crate::files::desk::Answer;
use crate::files::disk::{self, Replace, Unwritten};
use crate::files::question::{Intent, Question, Reply};
use crate::files::shipped::{FIRST, Shipped};
use crate::files::variation::{Setting, Variation};
use crate::files::{follow, system, title};
use crate::notice::About;
use crate::theme::Tokens;
use eframe::egui::{Context, ViewportCommand};
use sim_core::Scenario;
use sim_core::link::{self, Link};
use sim_core::sweep::find::kept;
use sim_scenario::shipped;
use std::path::{Path, PathBuf};
use std::sync::Arc;

impl App {
    /// Reads a scenario and runs it; what is wrong with it is shown at its line in the editor. Does not ask
    /// about unsaved work.
    pub fn open(&mut self, path: &Path) {
        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
        self.files.reading = Some((path.clone(), self.files.document.version()));
        self.files.desk.ask(move || {
            let text = disk::read(&path).map(|text| {
                let checked = check(&text, &path);
                (text, checked)
            });
            Answer::Read { path, text }
        });
    }

    /// Opens what a command-line argument names: a file, a folder of results, a link, or a scenario or preset as `lightcone run` finds it.
    #[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a page has no arguments"))]
    pub(crate) fn open_argument(&mut self, argument: &Path, context: &Context) {
        if argument.exists() && (!argument.is_dir() || holds_results(argument)) {
            return self.dropped(&[argument.to_owned()], context);
        }
        if let Some(url) = argument.to_str().filter(|text| Link::is_meant(text)) {
            return self.open_link(url);
        }
        match shipped::find(shipped::FileKind::Scenario, argument) {
            Ok(file) if file.is_shipped => {
                self.carry_out(Intent::Text { name: file.path.display().to_string(), text: file.text });
            }
            Ok(file) => self.open(&file.path),
            Err(error) => {
                self.pages.shown = Page::Start;
                self.notices.error(About::Reading, error.to_string());
            }
        }
    }

    /// Opens the scenario that a link carries. A bad link leaves the open scenario as it is.
    pub(crate) fn open_link(&mut self, url: &str) {
        // A link from anyone must not make this machine read a path. A browser cannot, and says so beside the scenario.
        let without_files = |link: Link| match link::needed_file(link.text()).filter(|_| browser().is_none())
        {
            Some(file) => Err(link::LinkError::NeedsFile(file)),
            None => Ok(link),
        };
        match Link::parse(url).and_then(without_files) {
            Ok(link) => self.request(Intent::Link(link)),
            Err(error) => {
                if self.files.document.number() == 0 {
                    self.pages.shown = Page::Start;
                }
                self.notices.error(About::Reading, format!("Nothing was opened: {error}"));
            }
        }
    }

    /// Puts a link to the scenario, with its interventions, on the clipboard.
    pub(crate) fn copy_link(&mut self, context: &Context) {
        match self.files.link().url(&browser().map_or_else(link::site, |browser| browser.address())) {
            Ok(url) => {
                self.warn_if_apart();
                context.copy_text(url);
                self.notices.info(match browser() {
                    Some(_) => {
                        "The page's address is the link. On an HTTPS site, it is also on the clipboard."
                    }
                    None => "Copied a link to this scenario",
                });
            }
            Err(error) => self.notices.error(About::Other, format!("No link was made: {error}")),
        }
    }

    /// Shows a page. The live run is that of the scenario as it is now, and pauses while it cannot be seen.
    pub(crate) fn turn_to(&mut self, page: Page) {
        if std::mem::replace(&mut self.pages.shown, page) == page {
            return;
        }
        if page != Page::Live {
            self.session.play(false);
        }
        match page {
            Page::Start | Page::Results => {}
            Page::Map if self.files.document.number() == 0 => self.carry_out(Intent::Home),
            _ if self.files.document.number() == 0 => self.open_first(),
            Page::Live if !self.files.document.is_running() => self.run_text(),
            _ => {}
        }
    }

    /// Opens the scenario for a first look. Does not ask about unsaved work.
    pub fn open_first(&mut self) {
        if let Some(shipped) = Shipped::named(FIRST) {
            self.carry_out(Intent::Shipped(shipped));
        }
    }

    /// Carries out an intent, once no work can be lost by it.
    pub(crate) fn request(&mut self, intent: Intent) {
        if self.files.document.is_dirty() {
            self.files.question = Some(Question::Unsaved(intent));
        } else {
            self.carry_out(intent);
        }
    }

    fn carry_out(&mut self, intent: Intent) {
        match intent {
            Intent::Quit => self.files.closing = true,
            Intent::Open(path) => self.open(&path),
            Intent::Home => {
                self.pages.explorer.open_home(&mut self.files.document);
                self.turn_to(Page::Map);
            }
            Intent::Map(source, plan) => {
                // The reference of a scenario without a file is only its name.
                let path = Some(source.reference.clone()).filter(|path| path.is_absolute() && path.is_file());
                // Saving then asks before it replaces a file that has been edited since.
                self.files.document.replace(path, &source.name(), source.text.clone(), source.text);
                self.pages.explorer.resume(&self.files.document, &plan);
                self.turn_to(Page::Map);
            }
            Intent::Shipped(shipped) => {
                self.carry_out(Intent::Text { name: shipped.name.to_owned(), text: shipped.text.to_owned() });
            }
            Intent::Answer { name, text } => {
                self.files.document.replace(None, &name, text.clone(), text);
                self.files.wants_answer = true;
            }
            Intent::Text { name, text } => {
                self.files.document.replace(None, &name, text.clone(), text);
                self.files.check(true);
            }
            Intent::Link(link) => {
                self.notices.clear_errors(About::Reading);
                if self.pages.explorer.open_cell(link.name(), link.text(), &mut self.files.document) {
                    link.warning().into_iter().for_each(|warning| self.notices.warning(warning));
                    return self.turn_to(Page::Map);
                }
                self.pages.shown = Page::Live;
                self.carry_out(Intent::Text { name: link.name().to_owned(), text: link.text().to_owned() });
                self.files.linked = Some((self.files.document.number(), link.warning()));
            }
            Intent::Revert => match self.files.document.path.clone() {
                Some(path) => self.open(&path),
                None => {
                    let name = self.files.document.name();
                    let saved = self.files.document.saved().to_owned();
                    self.files.document.replace(None, &name, saved.clone(), saved);
                    self.files.check(true);
                }
            },
            Intent::Restore(kept) => {
                let work = kept.work.clone();
                // The work is compared with the text on disk.
                let saved = work.path.as_deref().and_then(|path| disk::read(path).ok()).unwrap_or_default();
                let name = work.name.trim_end_matches(".ron").to_owned();
                self.files.document.replace(work.path, &name, work.text, saved);
                self.files.check(true);
                self.files.look_after();
                self.files.desk.ask(move || {
                    kept.forget();
                    Answer::Done
                });
            }
        }
    }

    /// Shows the dialog for a file to open.
    pub(crate) fn choose_file(&mut self) {
        if let Some(browser) = browser() {
            return browser.choose_file();
        }
        let start = self.files.folder(&self.settings.recent);
        self.files.choose(Purpose::Open, self.settings.system_dialogs, start);
    }

    /// Shows the dialog for a folder of results, beginning where they usually are.
    pub(crate) fn choose_results(&mut self) {
        let start = Some(self.files.beside("results")).filter(|folder| folder.is_dir());
        let start = start.unwrap_or_else(|| self.files.folder(&self.settings.recent));
        self.files.choose(Purpose::Results, false, start);
    }

    /// Doubles or halves a setting of the chosen fleet, and runs the scenario again.
    pub(crate) fn vary(&mut self, setting: Setting, doubles: bool) {
        let (text, reference) = (self.files.document.text(), self.files.document.reference());
        let model = |text: &str| {
            let checked = check(text, &reference);
            checked.scenario.map(|scenario| scenario.base.clone()).ok_or(checked.refusal.unwrap_or_default())
        };
        let so_far = self.files.variation().cloned();
        let so_far = so_far.unwrap_or_else(|| {
            Variation::of(text).after_measuring(
                self.session.main_value().filter(|_| self.files.document.running_text() == Some(text)),
            )
        });
        let fleet = self.session.selection.fleet as usize;
        let varied = model(text).and_then(|base| so_far.with(&base, fleet, setting, doubles));
        match varied.and_then(|variation| model(&variation.after).map(|_| variation)) {
            Ok(varied) => {
                self.files.document.set_text(varied.after.clone());
                self.files.variation = Some(varied);
                self.run_text();
            }
            Err(why) => self.notices.error(About::Change, format!("The scenario was not changed: {why}")),
        }
    }

    /// Takes those changes out of the scenario's baseline. They become an arm if `keeps`.
    pub(crate) fn end_variation(&mut self, keeps: bool) {
        let Some(varied) = self.files.variation() else { return };
        match if keeps { varied.as_arm() } else { Ok(varied.before.clone()) } {
            Ok(text) => {
                self.files.document.set_text(text);
                if keeps { self.turn_to(Page::Experiments) } else { self.run_text() }
            }
            Err(why) => self.notices.error(About::Change, format!("No arm was added: {why}")),
        }
    }

    /// Saves to the document's path, or asks for one.
    pub(crate) fn save(&mut self, then: Option<Intent>) {
        match self.files.document.path.clone() {
            Some(path) => {
                let known = Replace::This(self.files.document.saved().to_owned());
                self.write(path, known, then);
            }
            None => self.save_as(then),
        }
    }

    /// Asks where to save. A browser downloads the text.
    pub(crate) fn save_as(&mut self, then: Option<Intent>) {
        if let Some(browser) = browser() {
            self.warn_if_apart();
            let name = self.files.document.reference().display().to_string();
            browser.download(&name, self.files.document.text().as_bytes());
            self.files.document.counts_as_saved();
            self.notices.written(Ok(name));
            return then.into_iter().for_each(|intent| self.carry_out(intent));
        }
        self.files.after_saving = then;
        let start = self.files.folder(&self.settings.recent);
        self.files.choose(Purpose::Save, self.settings.system_dialogs, start);
    }

    fn warn_if_apart(&mut self) {
        if self.files.document.is_apart() {
            self.notices.warning(
                "Interventions made in the GUI are not in the text, because its own list was edited or it is \
                 not RON. They were not saved.",
            );
        }
    }

    fn write(&mut self, path: PathBuf, replace: Replace, then: Option<Intent>) {
        self.warn_if_apart();
        let text = self.files.document.text().to_owned();
        self.files.writing = Some(then);
        self.files.desk.ask(move || {
            let result = disk::write(&path, &text, &replace);
            Answer::Written { path, text, result }
        });
    }

    /// Runs the text in the editor from its start.
    pub(crate) fn run_text(&mut self) {
        self.pages.shown = Page::Live;
        self.files.check(true);
    }

    /// Restarts the running scenario with its current interventions.
    pub(crate) fn restart(&mut self) {
        let Some(text) = self.files.document.running_text().map(str::to_owned) else {
            if let Some(opened) = &self.session.opened {
                let scenario = opened.scenario.clone();
                self.session.start(scenario, true);
            }
            return;
        };
        let (number, path) = (self.files.document.number(), self.files.document.reference());
        self.files.desk.ask(move || {
            let checked = check(&text, &path);
            Answer::Checked { number, version: None, run: Some(text), checked }
        });
    }

    fn start(&mut self, mut scenario: Scenario, text: String) {
        // The settings of a variation are changes in the world, although they are written into the text.
        if let Some(varied) = self.files.variation().filter(|varied| varied.after == text)
            && scenario.base.fits_appeal()
            && let Some(today) = check(&varied.before, &self.files.document.reference()).scenario
        {
            let fitted = scenario.base.clone();
            scenario.arms.iter_mut().chain([&mut scenario.base]).for_each(|model| {
                if model.has_appeals_of(&fitted) == Some(true) {
                    model.set_origin(&today.base);
                }
            });
        }
        self.notices.forget_errors();
        for warning in &scenario.warnings {
            self.notices.warning(warning.to_string());
        }
        let model = Arc::new(scenario.base.clone());
        let generation = self.session.start(scenario, true);
        let number = self.files.document.number();
        if let Some((_, warning)) = self.files.linked.take().filter(|(linked, _)| *linked == number) {
            self.session.hurry();
            // It must still be there when the digest is.
            warning.into_iter().for_each(|warning| self.notices.error(About::Other, warning));
        }
        self.reveal_run();
        self.files.document.runs(generation, model, text);
    }

    /// Handles the events since the last frame: answers, dropped files, and close requests.
    pub(crate) fn update_files(&mut self, context: &Context) {
        while let Some(answer) = self.files.desk.answer() {
            self.hear_files(answer, context);
        }
        follow(&mut self.files, &self.session);
        let dropped: Vec<PathBuf> =
            context.input(|i| i.raw.dropped_files.iter().map(|f| f.path().to_path_buf()).collect());
        self.dropped(&dropped, context);
        if context.input(|i| i.viewport().close_requested()) && !self.files.closing {
            if self.files.document.is_dirty() {
                context.send_viewport_cmd(ViewportCommand::CancelClose);
                // An open question stays, since it is about the same work.
                if !matches!(self.files.question, Some(Question::Unsaved(_))) {
                    self.files.question = Some(Question::Unsaved(Intent::Quit));
                }
            } else {
                self.files.closing = true;
            }
        }
        self.files.look_after();
        let title = title(&self.files);
        if title != self.title {
            context.send_viewport_cmd(ViewportCommand::Title(title.clone()));
            self.title = title;
        }
    }

    /// Draws questions and dialogs over the window, and closes it when it may close.
    pub(crate) fn show_files(&mut self, context: &Context, tokens: &Tokens) {
        if let Some(question) = &self.files.question
            && let Some(reply) = question.show(context, tokens, &self.files.document.name())
        {
            self.replied(reply);
        }
        if let Some(chooser) = &mut self.files.chooser {
            let purpose = chooser.purpose;
            match chooser.show(context, tokens) {
                Outcome::Open => {
                    if let Some(folder) = chooser.wants() {
                        self.files.desk.ask(move || Answer::Listed(chooser::list(&folder)));
                    }
                }
                Outcome::Cancelled => {
                    self.files.chooser = None;
                    self.files.after_saving = None;
                }
                Outcome::Chosen(path) => {
                    self.files.chooser = None;
                    // Replacing a file of that name has not been confirmed yet.
                    self.chosen(purpose, path, Replace::Nothing, context);
                }
            }
        }
        if self.files.closing {
            context.send_viewport_cmd(ViewportCommand::Close);
        }
    }

    fn chosen(&mut self, purpose: Purpose, path: PathBuf, replace: Replace, context: &Context) {
        match purpose {
            Purpose::Open | Purpose::Results => self.dropped(&[path], context),
            Purpose::Save => {
                let then = self.files.after_saving.take();
                let is_same_file = self.files.document.path.as_ref() == Some(&path);
                let known = Replace::This(self.files.document.saved().to_owned());
                self.write(path, if is_same_file { known } else { replace }, then);
            }
        }
    }

    /// Handles files and folders that were dropped on the window or chosen in a dialog.
    pub(crate) fn dropped(&mut self, paths: &[PathBuf], context: &Context) {
        let (folders, files): (Vec<_>, Vec<_>) = paths.iter().partition(|path| path.is_dir());
        for folder in folders {
            if folder.join("manifest.json").is_file() {
                self.open_results(folder, context);
            } else if ["sweep.json", kept::FILE, COMPARISON].iter().any(|file| folder.join(file).is_file()) {
                self.open_sweep(folder);
            } else if let Some(answer) = newest_answer(folder) {
                self.open_sweep(&answer);
            } else {
                let is_unfinished = ["runs", "blocks.parquet"].iter().any(|name| folder.join(name).exists());
                let why = if is_unfinished {
                    "its run or search has not finished"
                } else {
                    "this folder has no results of a run or a sweep"
                };
                self.notices.error(About::Reading, format!("{}: {why}", folder.display()));
            }
        }
        if let Some(file) = files.first() {
            self.request(Intent::Open((*file).clone()));
        }
        if files.len() > 1 {
            self.notices.warning("Only the first of several files was opened");
        }
    }

    fn replied(&mut self, reply: Reply) {
        let Some(question) = self.files.question.take() else { return };
        match (question, reply) {
            (Question::Unsaved(intent), Reply::Save) => self.save(Some(intent)),
            (Question::Unsaved(intent), Reply::Discard) => {
                if intent == Intent::Quit {
                    // The user has answered, so it is not offered again.
                    let saved = self.files.document.saved().to_owned();
                    self.files.document.set_text(saved);
                    self.files.look_after();
                }
                self.carry_out(intent);
            }
            (Question::Replace { path, then, .. }, Reply::Replace) => {
                self.write(path, Replace::Anything, then);
            }
            (Question::Replace { then, .. }, Reply::SaveAs) => self.save_as(then),
            (Question::Found(mut list), Reply::Restore(index)) if index < list.len() => {
                let kept = list.remove(index);
                self.request(Intent::Restore(kept));
            }
            (Question::Found(mut list), Reply::Forget(index)) if index < list.len() => {
                let kept = list.remove(index);
                self.files.desk.ask(move || {
                    kept.forget();
                    Answer::Done
                });
                self.files.question = (!list.is_empty()).then_some(Question::Found(list));
            }
            _ => {}
        }
    }

    fn hear_files(&mut self, answer: Answer, context: &Context) {
        match answer {
            Answer::Read { path, text } => self.read(&path, text),
            Answer::Checked { number, version, run, checked } => self.checked(number, version, run, checked),
            Answer::Written { path, text, result } => self.written(path, text, result),
            Answer::Listed(listing) => {
                if let Some(chooser) = &mut self.files.chooser {
                    chooser.listed(listing);
                }
            }
            Answer::Asked { purpose, asked } => {
                self.files.asking_system = false;
                match asked {
                    // The native dialog has already confirmed the replacement.
                    system::Asked::Chosen(path) => {
                        let path = if purpose == Purpose::Save { chooser::with_ending(path) } else { path };
                        self.chosen(purpose, path, Replace::Anything, context);
                    }
                    system::Asked::Cancelled => self.files.after_saving = None,
                    system::Asked::Absent => {
                        let start = self.files.folder(&self.settings.recent);
                        self.files.choose(purpose, false, start);
                    }
                }
            }
            Answer::Found(list) => {
                if !list.is_empty() && self.files.question.is_none() {
                    self.files.question = Some(Question::Found(list));
                }
            }
            Answer::NotKept(why) => {
                self.notices
                    .warning(format!("Unsaved work cannot be backed up and would be lost in a crash: {why}"));
            }
            Answer::Done => {}
            Answer::Panicked(why) => {
                (self.files.reading, self.files.checking, self.files.writing) = (None, None, None);
                self.notices.error(About::Other, format!("Something went wrong: {why}"));
            }
        }
    }

    fn read(&mut self, path: &Path, text: Result<(String, Checked), String>) {
        // Only the last file that was asked for is wanted.
        let Some((_, version)) = self.files.reading.take_if(|(wanted, _)| wanted == path) else { return };
        let (text, checked) = match text {
            Ok(read) => read,
            Err(why) => {
                self.settings.forget(path);
                self.notices.error(About::Reading, why);
                return;
            }
        };
        if self.files.document.version() != version && self.files.document.is_dirty() {
            // The user kept typing while it was read.
            self.files.question = Some(Question::Unsaved(Intent::Open(path.to_path_buf())));
            return;
        }
        self.notices.clear_errors(About::Reading);
        self.settings.remember(path);
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        self.files.document.replace(Some(path.to_path_buf()), &name, text.clone(), text.clone());
        let (number, version) = (self.files.document.number(), self.files.document.version());
        self.checked(number, Some(version), Some(text), checked);
    }

    /// Handles the check of that version of the document, or without one, of the running text.
    fn checked(&mut self, number: u64, version: Option<u64>, run: Option<String>, mut checked: Checked) {
        let revision = version.map(|version| (number, version));
        self.files.checking.take_if(|checking| Some(*checking) == revision);
        if number != self.files.document.number() {
            return;
        }
        let scenario = checked.scenario.take();
        let refusal = checked.refusal.take();
        if scenario.is_some() {
            self.notices.clear_errors(About::Scenario);
        }
        if let Some(revision) = revision {
            self.files.checked = Some((revision, checked));
        }
        match (run, scenario) {
            (Some(_), Some(_)) if self.pages.shown == Page::Map => {}
            // Otherwise, away from the live run, a scenario opens in the form, which also shows its errors.
            (Some(_), _) if self.pages.shown != Page::Live => self.pages.shown = Page::Experiments,
            (Some(text), Some(scenario)) => self.start(*scenario, text),
            (Some(_), None) => {
                self.notices.error(About::Scenario, refusal.unwrap_or_default());
                self.reveal("editor");
            }
            (None, _) => {}
        }
    }

    fn written(&mut self, path: PathBuf, text: String, result: Result<(), Unwritten>) {
        let then = self.files.writing.take().flatten();
        match result {
            Ok(()) => {
                self.settings.remember(&path);
                self.notices.written(Ok(path.display().to_string()));
                self.files.document.is_saved(path, text);
                if let Some(intent) = then {
                    // The text changed during the write, so ask again.
                    self.request(intent);
                }
            }
            Err(Unwritten::Exists(why)) => self.files.question = Some(Question::Replace { path, why, then }),
            Err(Unwritten::Failed(why)) => self.notices.written(Err(why)),
        }
    }
}

/// The newest answer in a folder of `find`.
fn newest_answer(folder: &Path) -> Option<PathBuf> {
    let answers = std::fs::read_dir(folder.join("answers")).ok()?.flatten().map(|entry| entry.path());
    answers
        .filter_map(|answer| Some((answer.join(kept::FILE).metadata().ok()?.modified().ok()?, answer)))
        .max()
        .map(|(_, answer)| answer)
}
