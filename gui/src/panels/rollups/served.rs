//! What rollup users get over the whole run: distributions of waits, costs and cross-rollup operations, how those
//! end, and whether the L1 has room for their data.

use crate::chart::ChartView;
use crate::theme::{Tokens, size};
use crate::view::Cx;
use crate::widgets::nothing;
use eframe::egui::{
    Color32, Label, Rect, RichText, Role, ScrollArea, Sense, Ui, UiBuilder, WidgetInfo, pos2, vec2,
};
use sim_core::live::format;
use sim_core::live::rollups::{Blobs, Curve, Fleet, Journeys};
use sim_core::live::scene::Scene;
use sim_report::plot::bars::{Piece, StackedBar, stacked_rows};
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{Axis, Chart, Series, theme as paper};

/// The minimum height of a plot with its legend, points.
const HIGH: f32 = 150.0;

/// What is on the horizontal axis.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unit {
    Seconds,
    Gwei,
    Percent,
}

impl Unit {
    fn text(self, value: f64) -> String {
        match self {
            Self::Seconds => format::duration((value * 1e9) as u64),
            Self::Gwei => format::price(value * 1e9),
            Self::Percent => format!("{} %", format::three_digits(value)),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Seconds => "s",
            Self::Gwei => "gwei",
            Self::Percent => "%",
        }
    }
}

/// The plots of a fleet that have something to show.
fn plots(fleet: &Fleet) -> Vec<(&'static str, Unit, &[Curve])> {
    let all: [(&str, Unit, &[Curve]); 4] = [
        ("Waiting time since submission", Unit::Seconds, &fleet.waits),
        ("Bridges: time until funds arrive", Unit::Seconds, &fleet.crossings),
        ("Fees per transaction", Unit::Gwei, &fleet.fees),
        ("Value lost in trades and cross-rollup transfers", Unit::Percent, &fleet.losses),
    ];
    all.into_iter().filter(|(.., curves)| curves.iter().any(|curve| !curve.points.is_empty())).collect()
}

/// The selected fleet, and the data availability layer.
fn shown(scene: &Scene) -> Option<(&Fleet, Option<Blobs>)> {
    let lane = scene.whole()?.rollups.get(scene.lane())?;
    Some((lane.fleets.get(scene.selection.fleet as usize)?, lane.blobs))
}

pub fn show(ui: &mut Ui, cx: &Cx<'_>) {
    let tokens = cx.tokens;
    let Some((fleet, blobs)) = shown(cx.scene) else {
        nothing(ui, tokens, "Appears with the first rollup block");
        return;
    };
    let mut notes: Vec<String> = blobs.map(in_words).into_iter().collect();
    if fleet.dropped[0] > 0 {
        let share = format::percent(fleet.dropped[0] as f64 / fleet.dropped[1].max(1) as f64);
        notes.push(format!("{share} of the transactions were dropped"));
    }
    let note = RichText::new(notes.join(" · ")).size(size::SMALL).color(tokens.faint);
    ui.add(Label::new(note).wrap());
    let plots = plots(fleet);
    if plots.is_empty() && fleet.journeys.is_empty() {
        nothing(ui, tokens, "No transaction has been confirmed yet");
        return;
    }
    let cells = plots.len() + usize::from(!fleet.journeys.is_empty());
    let room = ui.available_size();
    let columns = ((room.x / 300.0) as usize).clamp(1, cells.min(3));
    let rows = cells.div_ceil(columns);
    let cell = vec2(room.x / columns as f32, (room.y / rows as f32).max(HIGH));
    ScrollArea::vertical().id_salt("served").auto_shrink(false).show(ui, |ui| {
        let (area, _) = ui.allocate_exact_size(vec2(room.x, cell.y * rows as f32), Sense::hover());
        for at in 0..cells {
            let corner = area.min + vec2((at % columns) as f32 * cell.x, (at / columns) as f32 * cell.y);
            let rect = Rect::from_min_size(corner, cell).shrink2(vec2(5.0, 3.0));
            ui.scope_builder(UiBuilder::new().max_rect(rect).id_salt(("served", at)), |ui| {
                ui.set_clip_rect(rect.intersect(ui.clip_rect()));
                match plots.get(at) {
                    Some((title, unit, curves)) => distribution(ui, tokens, title, *unit, curves),
                    None => endings(ui, tokens, &fleet.journeys),
                }
            });
        }
    });
}

/// How long users of rollups wait, in all of `ui`: for a panel that shows waits wherever the users are.
pub fn waits(ui: &mut Ui, cx: &Cx<'_>) {
    match shown(cx.scene).filter(|(fleet, _)| !fleet.waits.is_empty()) {
        Some((fleet, _)) => {
            distribution(ui, cx.tokens, "Rollup users: time since submission", Unit::Seconds, &fleet.waits);
        }
        None => nothing(ui, cx.tokens, "Appears with the first rollup block"),
    }
}

/// How much room there is for data.
fn in_words(blobs: Blobs) -> String {
    let full = format::percent(blobs.full as f64 / blobs.blocks.max(1) as f64);
    format!(
        "{full} of L1 blocks are full of blobs (limit {}, mean {}); blob gas price {}, peak {}",
        blobs.max,
        format::three_digits(blobs.mean),
        format::price(blobs.fee_wei[0] as f64),
        format::price(blobs.fee_wei[1] as f64),
    )
}

/// Curves over a logarithmic or a linear axis, with their medians.
fn distribution(ui: &mut Ui, tokens: &Tokens, title: &'static str, unit: Unit, curves: &[Curve]) {
    ui.label(RichText::new(title).size(size::SMALL).color(tokens.ink).strong());
    ui.spacing_mut().item_spacing.y = 1.0;
    let (shown, unreached): (Vec<_>, Vec<_>) =
        curves.iter().enumerate().partition(|(_, curve)| !curve.points.is_empty());
    if !unreached.is_empty() {
        let names: Vec<&str> = unreached.iter().map(|(_, curve)| curve.name.as_str()).collect();
        let text = RichText::new(format!("not reached: {}", names.join(", "))).size(10.5);
        ui.add(Label::new(text.color(tokens.faint)).truncate());
    }
    for (at, curve) in shown {
        let [median, p95, _] =
            curve.percentiles.map(|p| p.map_or("not reached".to_owned(), |v| unit.text(v)));
        let text = format!("{}: median {median}, p95 {p95}", curve.name);
        legend(ui, tokens, tokens.lane(at), &text, &missing(curve));
    }
    // In a small panel, the legend takes all the room.
    if ui.available_height() < 40.0 {
        return;
    }
    ChartView::new(&format!("Chart of {title}"), &chart(title, unit, curves)).show(ui, tokens);
}

fn chart(title: &str, unit: Unit, curves: &[Curve]) -> Chart {
    let name = title.to_lowercase();
    // A single value spans no logarithmic axis.
    let mut values = curves.iter().flat_map(|curve| &curve.points).map(|point| point[0]);
    let is_single = values.next().is_none_or(|first| values.all(|value| value == first));
    let x = if unit == Unit::Percent || is_single {
        Axis::from_zero(name, unit.name())
    } else {
        Axis::log(name, unit.name())
    };
    let series =
        curves.iter().enumerate().map(|(n, c)| Series::line(n, c.points.iter().copied()).named(&c.name));
    Chart::new(x, Axis::percent("share"), series)
}

/// Who is left out at the end of a curve.
fn missing(curve: &Curve) -> String {
    match curve.missing {
        0 => format!("{} samples", format::count(curve.of)),
        n => format!(
            "{} samples, {} unfinished at the end of the run",
            format::count(curve.of),
            format::count(n)
        ),
    }
}

fn legend(ui: &mut Ui, tokens: &Tokens, colour: Color32, text: &str, tip: &str) {
    ui.spacing_mut().interact_size.y = 12.0;
    ui.horizontal_top(|ui| {
        let (rect, _) = ui.allocate_exact_size(vec2(12.0, 12.0), Sense::hover());
        ui.painter().rect_filled(Rect::from_center_size(rect.center(), vec2(11.0, 4.0)), 1, colour);
        let label = Label::new(RichText::new(text).size(10.5).color(tokens.faint)).wrap();
        ui.add(label).on_hover_text(format!("{text}\n{tip}"));
    });
}

/// Colours of outcomes: success, in flight, and the others.
fn outcome(tokens: &Tokens, name: &str, at: usize) -> Color32 {
    match name {
        "done" => tokens.good,
        "in flight" => tokens.waiting,
        _ => tokens.lane(at % 6 + 1),
    }
}

/// The outcomes of cross-rollup operations, a bar each.
fn endings(ui: &mut Ui, tokens: &Tokens, journeys: &[Journeys]) {
    ui.label(
        RichText::new("Outcomes of cross-rollup transfers").size(size::SMALL).color(tokens.ink).strong(),
    );
    for transfers in journeys {
        let failed =
            transfers.failed.map_or(String::new(), |share| format!(", {} failed", format::percent(share)));
        let text = format!("{}: {} transfers{failed}", transfers.name, format::count(transfers.started));
        ui.add(Label::new(RichText::new(&text).size(10.5).color(tokens.faint)).wrap()).on_hover_text(&text);
        let (rect, response) = ui.allocate_exact_size(vec2(ui.available_width(), 14.0), Sense::hover());
        response.widget_info(|| {
            WidgetInfo::labeled(Role::Image, true, format!("Outcomes of {}", transfers.name))
        });
        let all = transfers.started.max(1) as f32;
        let mut left = rect.left();
        for (at, (name, many)) in transfers.outcomes.iter().enumerate() {
            let right = left + rect.width() * *many as f32 / all;
            let piece = Rect::from_min_max(pos2(left, rect.top()), pos2(right, rect.bottom()));
            ui.painter().rect_filled(piece, 1, outcome(tokens, name, at));
            left = right;
        }
        let names = transfers.outcomes.iter().map(|(name, many)| format!("{name} {}", format::count(*many)));
        let names = names.collect::<Vec<_>>().join(" · ");
        ui.add(Label::new(RichText::new(&names).size(10.5).color(tokens.ink)).wrap()).on_hover_text(&names);
    }
}

pub fn numbers(scene: &Scene) -> Option<DataTable> {
    let (fleet, _) = shown(scene)?;
    let names = ["what", "of", "unit", "median", "p95", "p99", "samples", "unfinished"];
    let mut table = DataTable::new(names);
    for (title, unit, curves) in plots(fleet) {
        for curve in curves {
            let text = |text: &str| DataCell::Text(text.to_owned());
            let [p50, p95, p99] = curve.percentiles.map(DataCell::maybe);
            let counts = [DataCell::Int(curve.of), DataCell::Int(curve.missing)];
            let row = vec![text(title), text(&curve.name), text(unit.name()), p50, p95, p99];
            table.push(row.into_iter().chain(counts).collect());
        }
    }
    for transfers in &fleet.journeys {
        for (name, many) in &transfers.outcomes {
            let text = |text: String| DataCell::Text(text);
            let mut row =
                vec![text(format!("transfers: {name}")), text(transfers.name.clone()), DataCell::Empty];
            row.extend([
                DataCell::Empty,
                DataCell::Empty,
                DataCell::Empty,
                DataCell::Int(*many),
                DataCell::Empty,
            ]);
            table.push(row);
        }
    }
    (!table.rows.is_empty()).then_some(table)
}

pub fn drawing(scene: &Scene) -> Option<String> {
    let (fleet, blobs) = shown(scene)?;
    let plots = plots(fleet);
    plots.first()?;
    let title = format!("Latency and fees for users of {}", fleet.name);
    let mut canvas = Canvas::column(&title, &blobs.map_or(String::new(), in_words));
    for (title, unit, curves) in plots {
        let chart = chart(title, unit, curves);
        canvas.legend(&chart.legend());
        chart.draw(&mut canvas, 180.0);
    }
    let piece = |(at, (name, many)): (usize, &(String, u64))| Piece {
        value: *many as f64,
        colour: paper::series_colour(at),
        tip: format!("{name}: {}", format::count(*many)),
    };
    let row = |transfers: &Journeys| StackedBar {
        label: transfers.name.clone(),
        pieces: transfers.outcomes.iter().enumerate().map(piece).collect(),
        end: transfers.failed.map_or(String::new(), |share| format!("{} failed", format::percent(share))),
        group_start: false,
    };
    let rows: Vec<StackedBar> = fleet.journeys.iter().map(row).collect();
    if !rows.is_empty() {
        stacked_rows(&mut canvas, &rows, "cross-rollup transfers by outcome");
    }
    Some(canvas.finish(8.0, "Distributions of latency and fees for rollup users."))
}
