//! Carries out the commands of menus and keys, and the actions that panels and pages return.

use super::App;
use crate::command::{Command, Menu, Page};
use crate::files::Intent;
use crate::files::shipped::{self, Shipped, TEMPLATE};
use crate::panels::REGISTRY;
use crate::view::Action;
use crate::{browser, export};
use eframe::egui::Context;
use sim_core::live::frame::Speed;

impl Command {
    /// All current commands, including the dynamic ones.
    pub fn listed(app: &App) -> Vec<Self> {
        let count = |n: usize| u8::try_from(n).unwrap_or(u8::MAX);
        let recent = (0..count(app.settings.recent.len())).map(Self::OpenRecent);
        let shipped = (0..count(Shipped::all().count())).map(Self::OpenShipped);
        let panels = (0..count(REGISTRY.len())).map(Self::TogglePanel);
        Self::ALL.into_iter().chain(recent).chain(shipped).chain(panels).collect()
    }

    /// Its name, with its subject.
    pub fn title(self, app: &App) -> String {
        match self {
            Self::OpenRecent(n) => app.settings.recent.get(usize::from(n)).map_or_else(String::new, |path| {
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                format!("Open {name}  ({})", path.parent().unwrap_or(path).display())
            }),
            Self::OpenShipped(n) => Shipped::all()
                .nth(usize::from(n))
                .map_or_else(String::new, |s| format!("Open shipped {}", s.name)),
            Self::TogglePanel(n) => {
                let title = REGISTRY.get(usize::from(n)).map_or("", |r| r.title);
                format!("Show or hide {title}")
            }
            _ => self.info().name.to_owned(),
        }
    }

    /// Whether it is enabled now.
    pub fn is_enabled(self, app: &App) -> bool {
        let frame = &app.session.frame;
        let (is_live, is_form) = (app.pages.shown == Page::Live, app.pages.shown == Page::Experiments);
        match self {
            Self::Undo if is_form => app.pages.form.can_step(&app.files.document).0,
            Self::Redo if is_form => app.pages.form.can_step(&app.files.document).1,
            Self::Restart if !is_live => false,
            Self::Answer | Self::CopyLink => app.files.document.number() > 0,
            Self::Quit | Self::Results => browser::browser().is_none(),
            _ if !is_live && matches!(self.info().menu, Menu::Run | Menu::Edit) => false,
            Self::PlayPause
            | Self::PlayFaster
            | Self::BlockForward
            | Self::EventForward
            | Self::ToStart
            | Self::BlockBack => app.session.is_ready() && app.session.failed.is_none(),
            Self::Pause => frame.playing,
            Self::KeepAsArm | Self::DropVariation => app.files.variation().is_some(),
            Self::ReplayBlock => {
                app.session.is_ready() && app.session.block().is_some_and(|block| block.published_ns > 0)
            }
            Self::WholeTimeline => app.session.looped.or(app.session.zoomed).is_some(),
            Self::Compare => app.session.opened.is_some(),
            Self::EndComparison => app.session.comparison.is_some(),
            Self::FirstDifference => app.session.comparison.as_ref().is_some_and(|c| !c.searching),
            Self::Cancel => frame.busy.is_some() || app.files.busy().is_some(),
            Self::Undo => frame.edits.0 > 0 || app.files.is_variation_last(&app.session),
            Self::Redo => frame.edits.1 > 0,
            Self::Restart => app.session.opened.is_some(),
            Self::Revert => app.files.document.is_dirty(),
            Self::OpenRecent(n) => usize::from(n) < app.settings.recent.len(),
            Self::FollowNewest => app.session.selection.block.is_some(),
            Self::ClearSelection => {
                let selection = &app.session.selection;
                selection.node.is_some()
                    || selection.link.is_some()
                    || selection.block.is_some()
                    || !selection.nodes.is_empty()
            }
            _ => true,
        }
    }

    /// Executes it.
    pub fn run(self, app: &mut App, context: &Context) {
        if !self.is_enabled(app) {
            return;
        }
        let frame = std::sync::Arc::clone(&app.session.frame);
        match self {
            Self::PlayPause => app.session.play(!frame.playing),
            Self::PlayFaster if frame.playing => app.session.set_speed(app.session.speed().faster()),
            Self::PlayFaster => app.session.play(true),
            Self::Pause => app.session.play(false),
            Self::BlockBack => app.session.step_back(),
            Self::BlockForward => app.session.step_block(),
            Self::EventForward => app.session.step_event(),
            Self::Faster => app.session.set_speed(app.session.speed().faster()),
            Self::Slower => app.session.set_speed(app.session.speed().slower()),
            Self::RealTime => app.session.set_speed(Speed::Times(1.0)),
            Self::FullSpeed => app.session.set_speed(Speed::Unlimited),
            Self::ToStart => app.session.seek(0),
            Self::Results => app.choose_results(),
            Self::Answer => app.answer(context),
            Self::AnswerShipped(n) => shipped::all().nth(n.into()).into_iter().for_each(|scenario| {
                app.request(Intent::Answer { name: scenario.name.to_owned(), text: scenario.text.to_owned() })
            }),
            Self::Vary(setting, doubles) => app.vary(setting, doubles),
            Self::KeepAsArm | Self::DropVariation => app.end_variation(self == Self::KeepAsArm),
            Self::ReplayBlock => app.session.replay_block(),
            Self::WholeTimeline => {
                if app.session.looped.take().is_some() {
                    app.session.set_speed(Speed::default());
                }
                (app.session.zoomed, app.session.selection.block) = (None, None);
            }
            Self::Compare => app.reveal("compare"),
            Self::EndComparison => app.session.end_comparison(),
            Self::FirstDifference => app.session.find_divergence(app.session.lane().max(1)),
            Self::Cancel => {
                app.files.cancel_reading();
                app.session.cancel();
            }
            Self::Undo | Self::Redo if app.pages.shown == Page::Experiments => {
                app.pages.form.step(&mut app.files.document, self == Self::Undo);
            }
            Self::Undo if app.files.is_variation_last(&app.session) => app.files.undo_variation(),
            Self::Undo => app.session.undo(),
            Self::Redo => app.session.redo(),
            Self::Restart => app.restart(),
            Self::New => app.request(Intent::Shipped(TEMPLATE)),
            Self::Open => app.choose_file(),
            Self::OpenRecent(n) => {
                let path = app.settings.recent.get(usize::from(n)).cloned();
                path.into_iter().for_each(|path| app.request(Intent::Open(path)));
            }
            Self::Show(page) => app.turn_to(page),
            Self::ShowEntry(at) => app.show_entry(at, context),
            Self::CompareEntry(at) => {
                app.results.to_compare = app.results.history.with_predecessor(at);
                app.results
                    .to_compare
                    .clone()
                    .iter()
                    .flatten()
                    .for_each(|folder| app.open_results(folder, context));
            }
            Self::ResumeEntry(at) => app.resume_entry(at, context),
            Self::ForgetEntry(at) => _ = app.results.history.0.remove(at),
            Self::Home => app.request(Intent::Home),
            Self::OpenShipped(n) | Self::Ask(n) => {
                if app.pages.shown == Page::Start && self == Self::OpenShipped(n) {
                    app.pages.shown = Page::Live;
                }
                let shipped = shipped::all().nth(usize::from(n));
                shipped.into_iter().for_each(|shipped| app.request(Intent::Shipped(shipped)));
            }
            Self::Save => app.save(None),
            Self::SaveAs => app.save_as(None),
            Self::CopyLink => app.copy_link(context),
            Self::Revert => app.request(Intent::Revert),
            Self::RunText => app.run_text(),
            Self::Shortcuts => app.shortcuts = !app.shortcuts,
            Self::Editor => app.reveal("editor"),
            Self::TogglePanel(n) => {
                if let Some(panel) = REGISTRY.get(usize::from(n)) {
                    app.toggle_panel(panel.id);
                }
            }
            Self::ExportPicture => app.export_picture(),
            Self::ExportAll => app.export_all(),
            Self::Numbers => app.toggle_numbers(),
            Self::Palette => app.palette.toggle(),
            Self::FollowNewest => app.session.selection.block = None,
            Self::ClearSelection => app.session.selection = Default::default(),
            Self::ToggleTheme => app.settings.toggle_theme(context),
            Self::LargerText => app.settings.scale_text(context, 1.1),
            Self::SmallerText => app.settings.scale_text(context, 1.0 / 1.1),
            Self::NormalText => app.settings.normal_text(context),
            Self::ResetLayout => app.reset_layout(),
            Self::Quit => app.request(Intent::Quit),
        }
    }
}

impl Action {
    /// Carries it out. A command is returned instead, because the commands of a frame run last.
    pub fn run(self, app: &mut App, context: &Context) -> Option<Command> {
        if !matches!(self, Self::Hover(_)) {
            context.request_repaint();
        }
        let (session, results) = (&mut app.session, &mut app.results);
        match self {
            Self::Command(command) => return Some(command),
            Self::Hover(pick) => session.hover(pick),
            Self::Select(pick) => {
                session.selection.choose(pick);
                session.fit_selection();
            }
            Self::LookAt(lane) => session.look_at(lane),
            Self::Compare(arms) => {
                app.notices.clear_errors(crate::notice::About::Comparison);
                session.compare(arms);
            }
            Self::Apply(change, None) => session.apply(change),
            Self::Apply(change, Some(at_ns)) => session.apply_at(change, at_ns),
            Self::DropLateChange => session.too_late = None,
            Self::StopMeasuring => session.measuring.cancel(),
            Self::GoTo { at_ns, node } => {
                session.play(false);
                session.seek(at_ns);
                session.selection.node = Some(node);
                session.fit_selection();
            }
            Self::Watch(scenario) => {
                session.start(*scenario, true);
                app.reveal_run();
            }
            Self::SetText(text) => app.files.document.set_text(text),
            Self::OverTime(over_time) => app.settings.over_time = over_time,
            Self::ShowResult(folder) => {
                if let Some(folder) =
                    folder.as_ref().filter(|folder| results.tabs().iter().all(|tab| tab.1 != **folder))
                {
                    results.open_experiment(folder, || ());
                }
                (results.shown, app.pages.shown) = (folder, Page::Results);
            }
            Self::CloseResult(folder) => results.close(&folder),
            Self::CancelResults => {
                results.cancel();
                app.notices.info("Cancelled. The History can resume it.");
            }
            Self::Reproduce(folder) => {
                let context = context.clone();
                results.run_again(folder, move || context.request_repaint());
            }
            Self::Compared => results.to_compare = None,
            Self::ChooseMetric(metric) => {
                let shown =
                    results.outcomes.iter_mut().find(|outcome| Some(&outcome.path) == results.shown.as_ref());
                shown.into_iter().for_each(|outcome| outcome.choose(metric.clone()));
            }
            Self::Screenshot(name, part) => app.pictures.take(name, part),
            Self::Export(files) => {
                let folder = app.files.beside(export::FOLDER);
                let written = files.iter().try_fold(String::new(), |_, (name, bytes)| {
                    export::write(&folder, name, bytes).map(|path| path.display().to_string())
                });
                app.notices.written(written);
            }
            Self::Warning(text) => app.notices.warning(text),
            Self::Error(about, text) => app.notices.error(about, text),
        }
        None
    }
}
