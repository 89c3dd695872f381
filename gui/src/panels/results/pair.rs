//! Two runs, chosen among those of all open folders.

use super::picture::Picture;
use super::{beside, small, text};
use crate::results::Folder;
use crate::results::pair::Pair;
use crate::view::{Action, Cx};
use crate::widgets::table;
use eframe::egui::{Align, CollapsingHeader, ComboBox, RichText, Role, Ui, WidgetInfo};
use std::path::PathBuf;

/// Changed inputs that are listed.
const LISTED: usize = 30;

/// A run's folder, its position there, and its digest, which changes if the folder is made again.
type Chosen = (PathBuf, usize, String);

fn key((folder, run): (&Folder, usize)) -> Chosen {
    (folder.path.clone(), run, folder.runs.digests[run].clone())
}

/// The two runs, and what was found.
#[derive(Default)]
pub struct Chooser {
    compared: Option<([Chosen; 2], Pair)>,
    /// The folder that was shown then.
    folder: Option<PathBuf>,
    picture: Picture,
}

impl Chooser {
    /// Draws it, if at least two runs are open.
    pub fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        if cx.results.folders.iter().map(|folder| folder.summary.runs.len()).sum::<usize>() < 2 {
            return;
        }
        let folders = &cx.results.folders;
        let open =
            |path: &PathBuf| folders.iter().find(|folder| folder.path == *path).map(|folder| (folder, 0));
        let wanted = cx.results.to_compare.as_ref().and_then(|[a, b]| Some([open(a)?, open(b)?]));
        let is_wanted = wanted.is_some();
        if let Some(both) = wanted {
            (self.folder, self.compared) = (cx.results.shown.clone(), Some((both.map(key), Pair::of(both))));
            cx.ask(Action::Compared);
            ui.scroll_to_cursor(Some(Align::TOP));
        }
        CollapsingHeader::new("Compare two runs").open(is_wanted.then_some(true)).show(ui, |ui| {
            self.choose(ui, cx);
            let Some((_, pair)) = &self.compared else { return };
            let figure = |ui: &mut Ui| {
                let Some(figure) = &pair.figure else {
                    return text(ui, small(cx.tokens, "These runs have no delay in common to draw."));
                };
                self.picture.show(ui, figure);
                if ui.button("Export the overlaid figure").clicked() {
                    cx.ask(Action::Export(figure.files()));
                }
            };
            beside(ui, figure, |ui| numbers(ui, cx, pair));
        });
    }

    fn choose(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        if self.folder != cx.results.shown {
            (self.folder, self.compared) = (cx.results.shown.clone(), None);
        }
        let folders = cx.results.folders.iter();
        let runs: Vec<(&Folder, usize)> =
            folders.flat_map(|folder| (0..folder.summary.runs.len()).map(move |run| (folder, run))).collect();
        let known = self.compared.as_ref().and_then(|(chosen, _)| {
            let [a, b] = chosen.each_ref().map(|wanted| runs.iter().position(|run| key(*run) == *wanted));
            Some([a?, b?])
        });
        // At first: the baseline of the shown folder and its first arm, or else the run that was opened before it.
        let base =
            runs.iter().position(|(folder, _)| Some(&folder.path) == cx.results.shown.as_ref()).unwrap_or(0);
        let has_arm = runs.get(base + 1).is_some_and(|(_, run)| *run > 0);
        let mut chosen =
            known.unwrap_or(if has_arm || base == 0 { [base, base + 1] } else { [base - 1, base] });
        ui.horizontal(|ui| {
            for (choice, name) in chosen.iter_mut().zip(["First run", "Second run"]) {
                let name_of = |at: usize| runs[at].0.name_of(runs[at].1);
                let combo = ComboBox::from_id_salt(name).selected_text(name_of(*choice)).width(290.0);
                let combo = combo.show_index(ui, choice, runs.len(), name_of);
                combo.widget_info(|| WidgetInfo {
                    current_text_value: Some(name_of(*choice)),
                    ..WidgetInfo::labeled(Role::ComboBox, true, name)
                });
            }
        });
        if known != Some(chosen) {
            let both = chosen.map(|at| runs[at]);
            self.compared = Some((both.map(key), Pair::of(both)));
        }
    }
}

/// The changed inputs and the key figures.
fn numbers(ui: &mut Ui, cx: &Cx<'_>, pair: &Pair) {
    let tokens = cx.tokens;
    let title = if pair.inputs.is_empty() { "Their inputs are the same." } else { "Changed inputs" };
    text(ui, RichText::new(title).color(tokens.ink).strong());
    pair.inputs.iter().take(LISTED).for_each(|line| text(ui, small(tokens, line).color(tokens.ink)));
    if pair.inputs.len() > LISTED {
        text(ui, small(tokens, &format!("and {} more", pair.inputs.len() - LISTED)));
    }
    text(ui, small(tokens, "Key figures of the first seed, so a small change may be noise:"));
    table(ui, tokens, "two runs", &pair.names.clone().map(|name| (name, tokens.ink)), &pair.rows);
}
