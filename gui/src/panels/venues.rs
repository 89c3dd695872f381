//! Each rollup's users, liquidity, load and fee, the flows over bridges, and the iteration that led to an equilibrium.

use crate::chart::ChartView;
use crate::theme::{Tokens, size};
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::nothing;
use eframe::egui::{
    Align2, FontId, Label, Rect, RichText, Role, ScrollArea, Sense, Slider, Ui, WidgetInfo, pos2, vec2,
};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::venues::{L1_SUFFIX, Venue, Venues as Shown};
use sim_model::rollup::economy::record::Iteration;
use sim_report::plot::scale::Scale;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{Axis, Chart, Colour, Mark, Series};

/// The time in which an iteration is replayed, s.
const REPLAY_S: f64 = 4.0;
/// The height of a row and the minimum height of the chart, points.
const ROW: f32 = 20.0;
const CHART: f32 = 130.0;
/// The headings of the table, each with its share of the width.
const COLUMNS: [(&str, f32); 7] = [
    ("rollup", 0.19),
    ("users", 0.16),
    ("liquidity", 0.16),
    ("tx/s", 0.1),
    ("fee, gwei", 0.14),
    ("wait", 0.13),
    ("bridged", 0.12),
];
/// The maximum numbers of curves and flows that are drawn.
const LISTED: usize = 6;
/// A step beyond every iteration.
pub const LAST_STEP: usize = usize::MAX - 1;

/// The panel.
#[derive(Default)]
pub struct Venues {
    /// The run whose iteration is shown, and its step. It advances by itself until the slider is moved.
    generation: u64,
    step: f64,
    is_held: bool,
}

/// A row of the table.
struct Row {
    name: String,
    /// Its position on the map, which gives its colour.
    position: usize,
    /// Its shares of the users and of the liquidity.
    shares: [Option<f64>; 2],
    /// Transactions per second, the base fee in gwei, the wait in seconds, and the bridge transfers received.
    figures: [Option<f64>; 4],
}

/// The position that the map gives a venue of the iteration, and whether it has pools. The map also has fleets outside the economy.
fn on_map(shown: Option<&Shown>, iteration: &Iteration, at: usize) -> (usize, bool) {
    let name = format::name(&iteration.venues[at]);
    let mut list = shown.into_iter().flat_map(|shown| &shown.list).enumerate();
    let matching = list.find(|(_, venue)| venue.name.trim_end_matches(L1_SUFFIX) == name);
    matching.map_or((at, true), |(position, venue)| (position, venue.liquidity.is_some()))
}

/// The rows at the time that is shown, or in a step of the iteration before its last.
fn rows(scene: &Scene, step: usize) -> Vec<Row> {
    let earlier =
        scene.iteration().filter(|iteration| step + 1 < iteration.steps.len() || scene.venues().is_none());
    if let Some((iteration, shares)) =
        earlier.and_then(|iteration| Some((iteration, iteration.steps.get(step).or(iteration.steps.last())?)))
    {
        let row = |(at, name): (usize, &String)| {
            let (position, has_pools) = on_map(scene.venues(), iteration, at);
            let shares = [Some(shares.funds[at]), has_pools.then_some(shares.liquidity[at])];
            Row { name: format::name(name), position, shares, figures: [None; 4] }
        };
        return iteration.venues.iter().enumerate().map(row).collect();
    }
    let at_ns = scene.shown_ns.min(scene.venues().map_or(0, |venues| venues.last_submitted_ns));
    let row = |(position, venue): (usize, &Venue)| {
        let recent = venue.recent(at_ns);
        let figures = [
            Some(recent.per_s),
            recent.base_fee_gwei,
            recent.wait_ns.map(|ns| ns as f64 / 1e9),
            Some(venue.arrivals as f64),
        ];
        Row { name: venue.name.clone(), position, shares: [Some(venue.users), venue.liquidity], figures }
    };
    scene.venues().map_or_else(Vec::new, |venues| venues.list.iter().enumerate().map(row).collect())
}

impl Panel for Venues {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let (scene, tokens) = (cx.scene, cx.tokens);
        if self.generation != scene.generation {
            *self = Self { generation: scene.generation, ..Self::default() };
        }
        if let Some(iteration) = scene.iteration() {
            self.iteration(ui, tokens, iteration, scene);
        }
        table(ui, scene, tokens, self.step as usize);
    }
}

/// The table of the shown run in a step of its iteration.
pub fn table(ui: &mut Ui, scene: &Scene, tokens: &Tokens, step: usize) {
    let rows = rows(scene, step);
    if rows.is_empty() {
        let is_without = scene.is_ready() && !scene.has_rollups();
        return nothing(
            ui,
            tokens,
            if is_without { "This scenario has no rollups" } else { "Appears with the first rollup block" },
        );
    }
    if scene.whole().is_some_and(|whole| whole.has_other_equilibrium[scene.lane()]) {
        let text = RichText::new("Another start ends in another equilibrium, with other shares.");
        ui.add(Label::new(text.size(size::SMALL).color(tokens.warning)).wrap());
    }
    for text in scene.venues().map(|venues| notes(venues, scene.shown_ns)).unwrap_or_default() {
        ui.add(Label::new(RichText::new(text).size(size::SMALL).color(tokens.faint)).wrap());
    }
    ui.spacing_mut().item_spacing.y = 0.0;
    let (rect, response) = ui.allocate_exact_size(vec2(ui.available_width(), ROW), Sense::hover());
    response.on_hover_text("Rates and waits are those of the last 10 s with demand, or of a longer slot; shares and crossings cover the run so far. An economy counts users by \
             their funds, and other fleets count transactions. Transfers count when they have arrived.");
    for ((heading, _), cell) in COLUMNS.iter().zip(cells(rect)) {
        ui.painter().text(
            cell.left_center(),
            Align2::LEFT_CENTER,
            heading,
            FontId::proportional(size::SMALL),
            tokens.faint,
        );
    }
    ScrollArea::vertical().auto_shrink(false).show_rows(ui, ROW, rows.len(), |ui, range| {
        range.for_each(|at| draw_row(ui, tokens, &rows[at]));
    });
}

impl Venues {
    fn iteration(&mut self, ui: &mut Ui, tokens: &Tokens, iteration: &Iteration, scene: &Scene) {
        let last = iteration.steps.len().saturating_sub(1) as f64;
        if !self.is_held && self.step < last {
            self.step = (self.step
                + f64::from(ui.input(|input| input.stable_dt)) * last.max(20.0) / REPLAY_S)
                .min(last);
            ui.ctx().request_repaint();
        }
        let runs = format::plural(iteration.runs, "short run");
        let state = if iteration.has_backlog {
            format!("No equilibrium: a backlog remains after {runs}")
        } else if scene.is_ready() {
            format!("The way to the equilibrium, found in {runs}")
        } else {
            format!("Solving for the equilibrium: {runs} so far")
        };
        ui.label(RichText::new(state).size(size::SMALL).color(tokens.ink).strong());
        let legend = match on_map(scene.venues(), iteration, 0) {
            (_, true) => "Shares of the liquidity (thick) and of the users' funds (thin)",
            (_, false) => "Shares of the users' funds",
        };
        ui.label(RichText::new(legend).size(size::SMALL).color(tokens.faint));
        // The chart takes the room that the table leaves.
        let table = ROW * (iteration.venues.len() + 5) as f32;
        ChartView::new("Shares during the iteration", &chart(scene.venues(), iteration, self.step as usize))
            .height((ui.available_height() - table).clamp(CHART, 3.0 * CHART))
            .show(ui, tokens);
        ui.horizontal(|ui| {
            if ui.small_button("Replay").clicked() {
                (self.step, self.is_held) = (0.0, false);
            }
            ui.spacing_mut().slider_width = (ui.available_width() - 90.0).max(40.0);
            let slider = ui.add(Slider::new(&mut self.step, 0.0..=last).show_value(false));
            slider.widget_info(|| WidgetInfo::slider(true, self.step, "Step of the iteration"));
            self.is_held |= slider.dragged() || slider.clicked();
            ui.label(
                RichText::new(format!("step {} of {last}", self.step.floor()))
                    .size(size::SMALL)
                    .color(tokens.faint),
            );
        });
    }
}

/// The shares of the venues that are largest at some point, up to a step.
fn chart(shown: Option<&Shown>, iteration: &Iteration, until: usize) -> Chart {
    let peak = |at: &usize| iteration.steps.iter().map(|step| step.funds[*at]).fold(0.0, f64::max);
    let mut largest: Vec<(usize, f64)> = (0..iteration.venues.len()).map(|at| (at, peak(&at))).collect();
    largest.sort_by(|a, b| b.1.total_cmp(&a.1));
    let curves = largest.into_iter().take(LISTED).flat_map(|(at, _)| {
        let steps = || (0..).zip(&iteration.steps).take(until + 1);
        let (position, has_pools) = on_map(shown, iteration, at);
        let (name, colour) = (format::name(&iteration.venues[at]), Colour::Nth(position + 1));
        [
            Series::new(
                Mark::Line,
                colour,
                steps().map(|(n, step)| [f64::from(n), 100.0 * step.liquidity[at]]),
            )
            .named(format!("{name}, liquidity")),
            Series::new(
                Mark::Dashed,
                colour,
                steps().map(|(n, step)| [f64::from(n), 100.0 * step.funds[at]]),
            )
            .size(1.0)
            .named(format!("{name}, funds")),
        ]
        .into_iter()
        .skip(usize::from(!has_pools))
    });
    let steps = Scale::Linear { low: 0.0, high: iteration.steps.len().max(2) as f64 - 1.0 };
    Chart::new(Axis::fixed("step of the iteration", "", steps), Axis::percent("share"), curves)
}

/// What is left out, the largest flows, and the relayers' inventories at a time.
fn notes(venues: &Shown, at_ns: u64) -> Vec<String> {
    let mut notes = Vec::new();
    if venues.count > venues.list.len() as u64 {
        notes.push(format!("The {} busiest of {} rollups", venues.list.len(), format::count(venues.count)));
    }
    let mut flows: Vec<_> = venues.flows.iter().collect();
    flows.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    let flows = flows.iter().take(LISTED / 2).map(|([from, to], count)| {
        format!("{} from {} to {}", format::count(**count), venues.list[*from].name, venues.list[*to].name)
    });
    let available = venues.relayers.iter().filter_map(|(name, changes)| {
        let (_, share) = changes[..changes.partition_point(|(ns, _)| *ns <= at_ns)].last()?;
        Some(format!("{name} {}", format::percent(*share)))
    });
    for (what, list) in [
        ("Largest flows over bridges", flows.collect::<Vec<_>>()),
        ("Relayers' available inventories", available.collect()),
    ] {
        notes.extend((!list.is_empty()).then(|| format!("{what}: {}", list.join(", "))));
    }
    notes
}

fn cells(row: Rect) -> impl Iterator<Item = Rect> {
    COLUMNS.iter().scan(row.left(), move |left, (_, share)| {
        let from = std::mem::replace(left, *left + share * row.width());
        Some(Rect::from_x_y_ranges(from..=*left - 4.0, row.y_range()))
    })
}

fn draw_row(ui: &mut Ui, tokens: &Tokens, row: &Row) {
    let (rect, response) = ui.allocate_exact_size(vec2(ui.available_width(), ROW), Sense::hover());
    let formats: [fn(f64) -> String; 4] = [
        format::three_digits,
        format::three_digits,
        |s| format::duration((s * 1e9) as u64),
        |count| format::count(count as u64),
    ];
    let figures = row.figures.iter().zip(formats).map(|(value, write)| value.map(write));
    let texts = [Some(row.name.clone())]
        .into_iter()
        .chain(row.shares.map(|share| share.map(format::percent)))
        .chain(figures);
    let texts: Vec<String> = texts.map(|text| text.unwrap_or_else(|| "-".to_owned())).collect();
    let colour = tokens.lane(row.position + 1);
    for (column, (cell, text)) in cells(rect).zip(&texts).enumerate() {
        let painter = ui.painter_at(cell);
        if let Some(share) = column.checked_sub(1).and_then(|share| *row.shares.get(share)?) {
            let track = cell.shrink2(vec2(0.0, 2.0));
            painter.rect_filled(track, 2, tokens.raised);
            painter.rect_filled(
                track.with_max_x(track.left() + track.width() * share as f32),
                2,
                colour.gamma_multiply(0.45),
            );
        }
        let at = pos2(cell.left() + 2.0, cell.center().y);
        painter.text(
            at,
            Align2::LEFT_CENTER,
            text,
            FontId::proportional(size::SMALL),
            if column == 0 { colour } else { tokens.ink },
        );
    }
    let words = || {
        COLUMNS
            .iter()
            .zip(&texts)
            .map(|((heading, _), text)| format!("{heading} {text}"))
            .collect::<Vec<_>>()
            .join(", ")
    };
    response.widget_info(|| WidgetInfo::labeled(Role::Label, true, words()));
    response.on_hover_ui(|ui| _ = ui.label(words()));
}

impl Exportable for Venues {
    fn stem(&self) -> &'static str {
        "venues"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let mut table = DataTable::new([
            "rollup",
            "share of users",
            "share of liquidity",
            "tx/s",
            "base fee (gwei)",
            "wait (s)",
            "bridged in",
        ]);
        for row in rows(scene, LAST_STEP) {
            let numbers = row.shares.into_iter().chain(row.figures).map(DataCell::maybe);
            table.push([DataCell::Text(row.name)].into_iter().chain(numbers).collect());
        }
        (!table.rows.is_empty()).then_some(table)
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let iteration = scene.iteration()?;
        Some(chart(scene.venues(), iteration, iteration.steps.len()).svg(
            "The way to the equilibrium",
            "Shares of the liquidity and of the users' funds",
            300.0,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_curve_has_the_colour_of_its_venue_on_the_map() {
        let list =
            ["main (L1)", "outside", "a"].map(|name| Venue { name: name.to_owned(), ..Venue::default() });
        let (shown, mut iteration) = (Shown { list: list.into(), ..Shown::default() }, Iteration::default());
        iteration.venues = vec!["a".to_owned(), "main".to_owned()];
        assert_eq!([0, 1].map(|at| on_map(Some(&shown), &iteration, at)), [(2, false), (0, false)]);
    }
}
