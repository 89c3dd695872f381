//! Answers of `lightcone find`: limits over up to two fields, coloured by what binds, and the way to the scenario at each.

use super::Cx;
use crate::notice::About;
use crate::theme::{Tokens, size};
use eframe::egui::{
    Align2, FontId, Label, Rect, RichText, Role, Sense, Stroke, StrokeKind, Ui, WidgetInfo, pos2, vec2,
};
use sim_core::observe::plot::table::{Cell, DataTable};
use sim_core::scenario::Scenario;
use sim_core::sweep::find::kept::{Kept, Place};
use std::path::{Path, PathBuf};

/// Room for the names of rows, points.
const NAMES: f32 = 150.0;
/// Height of a row, points.
const ROW: f32 = 40.0;

/// An answer's folder, as it is drawn.
pub struct Limits {
    path: PathBuf,
    kept: Kept,
    /// By row and column, positions in `kept`.
    grid: Vec<(String, Vec<usize>)>,
    /// The picture that was made with it.
    svg: Option<String>,
    chosen: Option<usize>,
}

impl Limits {
    /// Reads the folder of an answer.
    ///
    /// # Errors
    /// It is none, in words.
    pub fn read(path: &Path) -> Result<Self, String> {
        let kept = Kept::read(path)?;
        let rows = kept.along.len().saturating_sub(1);
        let mut grid: Vec<(String, Vec<usize>)> = Vec::new();
        for (n, place) in kept.places.iter().enumerate() {
            let arm = if rows > 0 && place.arm == "base" { None } else { Some(place.arm.as_str()) };
            let values = place.values.iter().take(rows).map(String::as_str);
            let name = arm.into_iter().chain(values).collect::<Vec<_>>().join(", ");
            match grid.last_mut().filter(|(row, _)| *row == name) {
                Some((_, places)) => places.push(n),
                None => grid.push((name, vec![n])),
            }
        }
        let svg = std::fs::read_to_string(path.join("plots/limits.svg")).ok();
        Ok(Self { path: path.to_owned(), kept, grid, svg, chosen: None })
    }

    /// The map, and what is known of the place that was clicked.
    pub fn show(&mut self, ui: &mut Ui, cx: &mut Cx<'_>) {
        let tokens = cx.tokens;
        ui.add(Label::new(RichText::new(&self.kept.question).color(tokens.ink).strong()).wrap());
        ui.add(Label::new(small(tokens, &self.path.display().to_string())).truncate());
        self.show_map(ui, cx);
    }

    /// The same without the question. A click on a limit runs the scenario there.
    pub fn show_map(&mut self, ui: &mut Ui, cx: &mut Cx<'_>) {
        let tokens = cx.tokens;
        let is_clicked = self.map(ui, tokens);
        let Some(place) = self.chosen.and_then(|chosen| self.kept.places.get(chosen)) else {
            ui.label(small(tokens, "Click a limit to run its scenario."));
            return;
        };
        ui.label(RichText::new(place.name(&self.kept.along)).color(tokens.ink).strong());
        ui.add(Label::new(RichText::new(&place.told).color(tokens.ink)).wrap());
        if let Some(why) = &place.unwritten {
            ui.add(Label::new(small(tokens, &format!("Its scenario cannot be opened: {why}"))).wrap());
        }
        let Some(file) = &place.scenario else { return };
        if is_clicked {
            match Scenario::load(self.path.join(file)) {
                Ok(scenario) => _ = cx.session.start(scenario, true),
                Err(error) => cx.notices.error(About::Sweep, error.to_string()),
            }
        }
    }

    /// Whether a limit was clicked.
    fn map(&mut self, ui: &mut Ui, tokens: &Tokens) -> bool {
        let mut is_clicked = false;
        let columns = self.grid.iter().map(|(_, places)| places.len()).max().unwrap_or(1);
        // Without axes, there are no labels above and below.
        let (above, below) = if self.kept.along.is_empty() { (0.0, 0.0) } else { (18.0, 36.0) };
        let height = above + ROW * self.grid.len() as f32 + below;
        let (area, _) = ui.allocate_exact_size(vec2(ui.available_width(), height), Sense::hover());
        let font = FontId::proportional(size::SMALL);
        let painter = ui.painter_at(area).clone();
        let text = |at, anchor, text: &str, colour| _ = painter.text(at, anchor, text, font.clone(), colour);
        let field = vec2((area.width() - NAMES) / columns as f32, ROW);
        for (y, (row, places)) in self.grid.iter().enumerate() {
            let top = area.top() + above + ROW * y as f32;
            text(pos2(area.left() + NAMES - 8.0, top + ROW / 2.0), Align2::RIGHT_CENTER, row, tokens.ink);
            for (x, n) in places.iter().enumerate() {
                let place = &self.kept.places[*n];
                let at = pos2(area.left() + NAMES + field.x * x as f32, top);
                let rect = Rect::from_min_size(at, field).shrink(1.0);
                let response = ui.interact(rect, ui.scope_id().with(("limit", *n)), Sense::click());
                let shown = place.limit.as_deref().unwrap_or("no limit");
                let name = format!("{}: {shown}", place.name(&self.kept.along));
                response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &name));
                let response =
                    response.on_hover_text(format!("{}: {}", place.name(&self.kept.along), place.told));
                if response.clicked() {
                    (self.chosen, is_clicked) = (Some(*n), true);
                }
                let colour = place.binds.map_or(tokens.faint, |binds| tokens.resource(binds));
                painter.rect_stroke(rect, 2.0, Stroke::new(3.0, colour), StrokeKind::Inside);
                if self.chosen == Some(*n) || response.hovered() || response.has_focus() {
                    painter.rect_stroke(rect, 2.0, Stroke::new(2.0, tokens.accent), StrokeKind::Outside);
                }
                text(rect.center(), Align2::CENTER_CENTER, shown, tokens.ink);
            }
        }
        let bottom = area.top() + above + ROW * self.grid.len() as f32;
        let last = |place: &Place| place.values.last().cloned();
        let labels = self.grid.first().map(|(_, places)| places.as_slice()).unwrap_or_default();
        for (x, label) in labels.iter().filter_map(|n| last(&self.kept.places[*n])).enumerate() {
            let middle = pos2(area.left() + NAMES + field.x * (x as f32 + 0.5), bottom + 8.0);
            text(middle, Align2::CENTER_CENTER, &label, tokens.ink);
        }
        if let [rows @ .., columns] = self.kept.along.as_slice() {
            text(area.left_top(), Align2::LEFT_TOP, rows.first().map_or("", String::as_str), tokens.faint);
            text(pos2(area.left() + NAMES, bottom + 24.0), Align2::LEFT_CENTER, columns, tokens.faint);
        }
        self.legend(ui, tokens);
        is_clicked
    }

    /// What the frames' colours mean, for those that are there.
    fn legend(&self, ui: &mut Ui, tokens: &Tokens) {
        ui.horizontal_wrapped(|ui| {
            let mut known: Vec<_> = self.kept.places.iter().filter_map(|place| place.binds).collect();
            known.sort_unstable();
            known.dedup();
            if !known.is_empty() {
                ui.label(small(tokens, "Bottleneck:"));
            }
            for resource in known {
                // Lines of senders and receivers are one thing here.
                let name = if resource.name() == "uplink" { "bandwidth" } else { resource.name() };
                ui.label(
                    RichText::new(name).size(size::SMALL).color(tokens.resource_text(resource)).strong(),
                );
            }
            if self.kept.places.iter().any(|place| place.binds.is_none()) {
                ui.label(small(tokens, "Grey cells have no limit or no bottleneck."));
            }
        });
    }

    /// Every limit in words, with its confidence interval and its caveats.
    pub fn in_words(&self) -> impl Iterator<Item = String> {
        self.kept.places.iter().map(|place| format!("{}: {}.", place.name(&self.kept.along), place.told))
    }

    /// The numbers that are drawn.
    pub fn numbers(&self) -> DataTable {
        let along = self.kept.along.iter().map(String::as_str);
        let mut table = DataTable::new(["arm"].into_iter().chain(along).chain(["limit", "found"]));
        for place in &self.kept.places {
            let values = place.values.iter().cloned().map(Cell::Text);
            let limit = place.limit.clone().map_or(Cell::Empty, Cell::Text);
            let cells = [Cell::Text(place.arm.clone())].into_iter().chain(values);
            table.push(cells.chain([limit, Cell::Text(place.told.clone())]).collect());
        }
        table
    }

    /// The picture that was made with the answer.
    pub fn drawing(&self) -> Option<String> {
        self.svg.clone()
    }
}

fn small(tokens: &Tokens, text: &str) -> RichText {
    RichText::new(text).size(size::SMALL).color(tokens.faint)
}
