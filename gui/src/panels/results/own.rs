//! The user's own figure of a run, a comparison or a sweep, which `lightcone plot` would also draw.

use super::{small, text};
use crate::job::Job;
use crate::results::Figure;
use crate::theme::Tokens;
use eframe::egui::{ComboBox, Role, Ui, WidgetInfo};
use sim_core::live::format;
use sim_core::plot::{self, Choice, Names};
use std::path::Path;

/// The choices for one folder, and the figure that they give.
#[derive(Default)]
pub struct OwnFigure {
    /// The last figure that was drawn, or why the present choice has none.
    pub figure: Option<Result<Figure, String>>,
    choice: Choice,
    names: Names,
    drawing: Option<Job<(Names, Result<Figure, String>)>>,
}

impl OwnFigure {
    /// Shows the choices, and draws again after one has changed.
    pub fn show(&mut self, ui: &mut Ui, tokens: &Tokens, folder: &Path) {
        let before = self.choice.clone();
        let (Names { axes, metrics }, choice) = (&self.names, &mut self.choice);
        let (axes, metrics) =
            (axes.iter().map(|name| (name, name)), metrics.iter().map(|(name, words)| (name, words)));
        ui.horizontal_wrapped(|ui| {
            choose(ui, "x", &mut choice.x, axes.clone().chain(metrics.clone()));
            choose(ui, "y", &mut choice.y, metrics);
            choose(ui, "lines", &mut choice.lines, axes);
            let mut is_difference = choice.difference.is_some();
            ui.checkbox(&mut is_difference, "Differences")
                .on_hover_text("From the first line, paired by seed");
            choice.difference = is_difference.then(String::new);
        });
        if self.choice != before || (self.figure.is_none() && self.drawing.is_none()) {
            let (folder, choice, context) = (folder.to_owned(), self.choice.clone(), ui.ctx().clone());
            let draw = move || {
                let names = plot::names(&folder).map_err(|error| error.to_string())?;
                Ok((names, plot::plot(&folder, &choice).map(Figure::from).map_err(|error| error.to_string())))
            };
            self.drawing = Some(Job::start("plot", move || context.request_repaint(), draw));
        }
        if let Some(drawn) = self.drawing.as_ref().and_then(Job::poll) {
            self.drawing = None;
            self.figure = Some(drawn.and_then(|(names, figure)| {
                self.names = names;
                figure
            }));
        }
        match &self.figure {
            _ if self.drawing.is_some() => _ = ui.spinner(),
            Some(Err(why)) => text(ui, small(tokens, &format!("There is no such figure: {why}"))),
            _ => {}
        }
    }
}

/// A list of names in words, of which none needs to be chosen.
fn choose<'a>(
    ui: &mut Ui,
    what: &str,
    chosen: &mut Option<String>,
    names: impl Iterator<Item = (&'a String, &'a String)> + Clone,
) {
    const DEFAULT: &str = "default";
    let words =
        names.clone().find(|(name, _)| Some(*name) == chosen.as_ref()).map(|(_, words)| words.as_str());
    let title = format!("{what}: {}", format::line(words.unwrap_or(DEFAULT), 22));
    let combo = ComboBox::from_id_salt(what).selected_text(&title).height(400.0).show_ui(ui, |ui| {
        ui.selectable_value(chosen, None, DEFAULT);
        for (name, words) in names {
            ui.selectable_value(chosen, Some(name.clone()), format::line(words, 80)).on_hover_text(name);
        }
    });
    combo.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, &title));
}
