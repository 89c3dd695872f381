//! One transaction or cross-rollup operation, step by step, on a logarithmic time axis.
//! Click a step to go there.

use crate::theme::{Tokens, size};
use crate::view::{Action, Cx};
use eframe::egui::{
    Align2, FontId, Rect, RichText, Role, ScrollArea, Sense, Stroke, StrokeKind, Ui, WidgetInfo, pos2, vec2,
};
use sim_core::live::format;
use sim_core::live::selection::Pick;
use sim_engine::rollup::look::{TripView, TxEvent, TxStep, TxView};
use sim_engine::simulation::snapshot::{FleetView, Followed};
use sim_model::records::record::{DROP_REASONS, Fate, Resource};
use sim_model::rollup::bridge::record::{OUTCOMES, Outcome};
use sim_report::plot::bars::{Piece, StackedBar, stacked_rows};
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme as paper;
use sim_report::tables::transactions::kind_name;

/// Height of a step.
const ROW: f32 = 26.0;
/// Room for a step's label.
const LABEL: f32 = 210.0;
/// The axis is linear up to here, then logarithmic, ns.
const KNEE_NS: f64 = 20e6;

/// The history of the followed transaction or operation.
#[derive(Clone, Debug)]
pub struct Story {
    number: Followed,
    title: String,
    steps: Vec<TxStep>,
    /// What comes next, or how it ended.
    next: Option<String>,
}

impl Story {
    /// The story of the item followed in a fleet.
    pub fn of(view: &FleetView) -> Option<Self> {
        let tx = view.followed.as_ref().map(Self::of_tx);
        tx.or_else(|| view.followed_trip.as_ref().map(Self::of_trip))
    }

    fn of_tx(tx: &TxView) -> Self {
        let title = format!("#{}: {} on rollup {}", tx.number, kind_name(tx.kind), tx.rollup);
        Self { number: Followed::Tx(tx.number), title, steps: tx.steps.clone(), next: next(tx) }
    }

    fn of_trip(trip: &TripView) -> Self {
        let title = format!("Transfer {}: {}", trip.number, way(trip));
        let next = match trip.outcome {
            Some(Outcome::Done) => None,
            Some(outcome) => Some(format!("ended: {}", outcome_name(outcome))),
            None => Some("in flight".to_owned()),
        };
        Self { number: Followed::Trip(trip.number), title, steps: trip.steps.clone(), next }
    }
}

/// The route of a cross-rollup operation.
fn way(trip: &TripView) -> String {
    let more = if trip.legs > 1 { format!(" and {} more", trip.legs - 1) } else { String::new() };
    format!("from rollup {} to {}{more}", trip.home, trip.target)
}

fn outcome_name(outcome: Outcome) -> &'static str {
    OUTCOMES.get(outcome as usize).copied().unwrap_or("unknown")
}

/// Remembers later steps after rewinding.
#[derive(Default)]
pub struct Follow {
    /// The run and changes that the steps below belong to.
    key: (u64, u64, usize, u32),
    known: Option<Story>,
}

impl Follow {
    pub fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>, view: &FleetView) {
        let tokens = cx.tokens;
        let key = (cx.scene.generation, cx.scene.frame.epoch, cx.scene.lane(), cx.scene.selection.fleet);
        let followed = cx.scene.selection.followed;
        if self.key != key || self.known.as_ref().is_some_and(|story| Some(story.number) != followed) {
            (self.key, self.known) = (key, None);
        }
        let story = Story::of(view).filter(|story| Some(story.number) == followed);
        if let Some(story) = story
            && self.known.as_ref().is_none_or(|known| story.steps.len() >= known.steps.len())
        {
            self.known = Some(story);
        }
        ui.horizontal_top(|ui| {
            let height = ui.available_height();
            ui.allocate_ui(vec2(200.0, height), |ui| list(ui, cx, view));
            ui.separator();
            ui.vertical(|ui| match &self.known {
                Some(story) => steps(ui, cx, story),
                None => {
                    let text = "Select a transaction or a cross-rollup transfer to see its steps";
                    ui.label(RichText::new(text).size(size::SMALL).color(tokens.faint));
                }
            });
        });
    }
}

/// The latest transactions; a click follows one.
fn list(ui: &mut Ui, cx: &Cx<'_>, view: &FleetView) {
    let tokens = cx.tokens;
    ui.vertical(|ui| {
        ui.label(RichText::new("latest").size(size::SMALL).color(tokens.faint));
        ScrollArea::vertical().id_salt("latest").auto_shrink(false).show(ui, |ui| {
            let trips = view.trips.iter().map(|trip| {
                let state = trip.outcome.map_or("in flight", outcome_name);
                (Followed::Trip(trip.number), format!("{} to {} · {state}", trip.home, trip.target))
            });
            let txs = view.recent.iter().map(|tx| {
                let text = format!("#{} {} on {} · {}", tx.number, kind_name(tx.kind), tx.rollup, state(tx));
                (Followed::Tx(tx.number), text)
            });
            let mut section = None;
            for (followed, text) in trips.chain(txs) {
                let of_trips = matches!(followed, Followed::Trip(_));
                if section != Some(of_trips) {
                    let name = if of_trips { "transfers" } else { "transactions" };
                    ui.label(RichText::new(name).size(size::SMALL).color(tokens.faint));
                    section = Some(of_trips);
                }
                let chosen = cx.scene.selection.followed == Some(followed);
                if ui.selectable_label(chosen, RichText::new(text).size(size::SMALL)).clicked() {
                    cx.ask(Pick::Followed((!chosen).then_some(followed)));
                }
            }
        });
    });
}

/// Its status in a word.
fn state(tx: &TxView) -> &'static str {
    match (tx.fate, tx.steps.last().map(|step| step.what)) {
        (Fate::Dropped(_), _) => "dropped",
        (_, None | Some(TxEvent::HandedIn)) => "in flight",
        (_, Some(TxEvent::Received)) => "queued",
        (_, Some(TxEvent::Executed)) => "executed",
        (_, Some(TxEvent::Confirmed)) => "confirmed",
        (_, Some(TxEvent::Batched { .. })) => "in a batch",
        (_, Some(TxEvent::Posted { .. })) => "posted",
        (_, Some(TxEvent::Settled)) => "final on the L1",
        (_, Some(TxEvent::Proven)) => "proven",
        (_, Some(_)) => "in flight",
    }
}

/// What a step was, in words.
fn words(step: &TxStep) -> String {
    match step.what {
        TxEvent::HandedIn => "submitted".to_owned(),
        TxEvent::Received => "received by the sequencer".to_owned(),
        TxEvent::Executed => "executed in a block".to_owned(),
        TxEvent::Confirmed => "confirmed by the sequencer".to_owned(),
        TxEvent::Batched { batch, transactions, bytes } => {
            format!("in batch {batch}: {transactions} txs, {}", format::bytes(bytes))
        }
        TxEvent::Posted { slot } => format!("posted to the L1, slot {slot}"),
        TxEvent::Settled => "final on the L1".to_owned(),
        TxEvent::Proven => "proven, challenge window over".to_owned(),
        TxEvent::SetOut => "transfer started".to_owned(),
        TxEvent::Sent { from, to } => format!("sent from rollup {from} to {to}"),
        TxEvent::Ready { to } => format!("can be claimed on rollup {to}"),
        TxEvent::Landed { to } => format!("arrived on rollup {to}"),
        TxEvent::Returned { from } => format!("returned to rollup {from}"),
        TxEvent::Traded { rollup } => format!("traded on rollup {rollup}"),
        TxEvent::Over => "transfer completed".to_owned(),
    }
}

/// What it waits for next, if it is in flight.
fn next(tx: &TxView) -> Option<String> {
    if let Fate::Dropped(reason) = tx.fate {
        let reason = DROP_REASONS.get(usize::from(reason)).unwrap_or(&"unknown");
        return Some(format!("dropped: {reason}"));
    }
    let text = match tx.steps.last()?.what {
        TxEvent::HandedIn => "in flight to the sequencer",
        TxEvent::Received => "waiting for a block",
        TxEvent::Executed | TxEvent::Confirmed => "waiting for its batch",
        TxEvent::Batched { .. } => "waiting for the L1",
        TxEvent::Posted { .. } => "waiting for finality on the L1",
        TxEvent::Settled => "waiting for a proof, if any",
        _ => return None,
    };
    Some(text.to_owned())
}

/// The position of a time since the start, 0 to 1: linear at first, then logarithmic.
fn place(ns: u64, end_ns: u64) -> f32 {
    let at = |ns: u64| (1.0 + ns as f64 / KNEE_NS).ln();
    (at(ns) / at(end_ns.max(1))) as f32
}

/// The steps, each a row that seeks to it.
fn steps(ui: &mut Ui, cx: &Cx<'_>, tx: &Story) {
    let tokens = cx.tokens;
    let now_ns = cx.scene.snapshot().now_ns;
    let Some(start_ns) = tx.steps.first().map(|step| step.at_ns) else { return };
    let last_ns = tx.steps.last().map_or(start_ns, |step| step.at_ns);
    let end_ns = last_ns.max(now_ns).saturating_sub(start_ns).max(1_000_000);
    ui.horizontal(|ui| {
        ui.label(RichText::new(&tx.title).size(size::BODY).color(tokens.ink).strong());
        let before = tx.steps.iter().rev().find(|step| step.at_ns + 1 < now_ns);
        let after = tx.steps.iter().find(|step| step.at_ns >= now_ns);
        for (name, step) in [("Previous step", before), ("Next step", after)] {
            let button = eframe::egui::Button::new(RichText::new(name).size(size::SMALL));
            if ui.add_enabled(step.is_some(), button).clicked()
                && let Some(step) = step
            {
                go(cx, step);
            }
        }
    });
    ScrollArea::vertical().id_salt("steps").auto_shrink(false).show(ui, |ui| {
        let size = vec2(ui.available_width(), ROW * (tx.steps.len() + 1) as f32 + 22.0);
        let (rect, response) = ui.allocate_exact_size(size, Sense::click());
        response.widget_info(|| WidgetInfo::labeled(Role::Image, true, "A transaction step by step"));
        let painter = ui.painter_at(rect);
        let track = Rect::from_min_max(rect.min + vec2(LABEL, 0.0), rect.max - vec2(120.0, 18.0));
        let x = |ns: u64| track.left() + place(ns.saturating_sub(start_ns), end_ns) * track.width();
        axis(&painter, tokens, track, end_ns);
        let mut from_ns = start_ns;
        let mut under = None;
        for (index, step) in tx.steps.iter().enumerate() {
            let top = rect.top() + index as f32 * ROW;
            let (y, ahead) = (top + ROW / 2.0, step.at_ns > now_ns);
            let line = Rect::from_min_max(pos2(rect.left(), top), pos2(rect.right(), top + ROW));
            if response.hover_pos().is_some_and(|p| line.contains(p)) {
                painter.rect_filled(line, 3, tokens.ink.gamma_multiply(0.07));
                under = Some(step);
            }
            let ink = if ahead { tokens.faint } else { tokens.ink };
            let font = FontId::proportional(12.0);
            painter.text(pos2(rect.left() + 4.0, y), Align2::LEFT_CENTER, words(step), font, ink);
            let bar = Rect::from_min_max(
                pos2(x(from_ns), y - 5.0),
                pos2(x(step.at_ns).max(x(from_ns) + 1.5), y + 5.0),
            );
            if ahead {
                painter.rect_stroke(bar, 2, Stroke::new(1.0, tokens.faint), StrokeKind::Inside);
            } else {
                painter.rect_filled(bar, 2, colour(tokens, step.what));
            }
            let since = format!("+{}", format::duration(step.at_ns - start_ns));
            let font = FontId::proportional(11.0);
            painter.text(pos2(rect.right() - 4.0, y), Align2::RIGHT_CENTER, since, font, tokens.faint);
            from_ns = step.at_ns;
        }
        let y = rect.top() + (tx.steps.len() as f32 + 0.5) * ROW;
        if let Some(text) = &tx.next {
            let font = FontId::proportional(12.0);
            painter.text(pos2(rect.left() + 4.0, y), Align2::LEFT_CENTER, text, font, tokens.warning);
        }
        if (start_ns..=start_ns + end_ns).contains(&now_ns) {
            painter.vline(x(now_ns), track.y_range(), Stroke::new(1.5, tokens.ink));
        }
        if let Some(step) = under {
            let clicked = response.clicked();
            response.on_hover_ui_at_pointer(|ui| {
                ui.strong(words(step));
                ui.label(format!("at node {}, {}", step.node, format::clock_ns(step.at_ns)));
                ui.weak("Click to go there");
            });
            if clicked {
                go(cx, step);
            }
        }
    });
}

/// Seeks to just after a step, and selects its node.
fn go(cx: &Cx<'_>, step: &TxStep) {
    cx.ask(Action::GoTo { at_ns: step.at_ns + 1, node: step.node });
}

fn colour(tokens: &Tokens, what: TxEvent) -> eframe::egui::Color32 {
    match what {
        TxEvent::HandedIn | TxEvent::Received => tokens.resource(Resource::Latency),
        TxEvent::Executed => tokens.resource(Resource::Protocol),
        TxEvent::Confirmed => tokens.resource(Resource::Latency),
        TxEvent::Batched { .. } => tokens.resource(Resource::Protocol),
        TxEvent::Posted { .. } => tokens.resource(Resource::Uplink),
        TxEvent::Settled => tokens.voted,
        TxEvent::Proven => tokens.finalised,
        TxEvent::SetOut => tokens.faint,
        TxEvent::Sent { .. } | TxEvent::Traded { .. } => tokens.executed,
        TxEvent::Ready { .. } => tokens.resource(Resource::Protocol),
        TxEvent::Landed { .. } => tokens.accent,
        TxEvent::Returned { .. } => tokens.warning,
        TxEvent::Over => tokens.finalised,
    }
}

fn axis(painter: &eframe::egui::Painter, tokens: &Tokens, track: Rect, end_ns: u64) {
    const MARKS: [(u64, &str); 11] = [
        (10, "10 ms"),
        (100, "100 ms"),
        (1_000, "1 s"),
        (10_000, "10 s"),
        (60_000, "1 min"),
        (600_000, "10 min"),
        (3_600_000, "1 h"),
        (21_600_000, "6 h"),
        (86_400_000, "1 d"),
        (604_800_000, "7 d"),
        (2_592_000_000, "30 d"),
    ];
    let mut free = f32::NEG_INFINITY;
    for (ms, text) in MARKS {
        let ns = ms * 1_000_000;
        if ns > end_ns {
            break;
        }
        let at = pos2(track.left() + place(ns, end_ns) * track.width(), track.bottom());
        painter.vline(at.x, track.y_range(), Stroke::new(1.0, tokens.line));
        if at.x - 16.0 > free {
            let font = FontId::proportional(10.0);
            let drawn = painter.text(at + vec2(0.0, 3.0), Align2::CENTER_TOP, text, font, tokens.faint);
            free = drawn.right() + 6.0;
        }
    }
}

pub fn numbers(tx: &Story) -> DataTable {
    let mut table =
        DataTable::new(["step", "node", "time (s)", "since submission (s)", "since the previous step (s)"]);
    let start_ns = tx.steps.first().map_or(0, |step| step.at_ns);
    let mut before_ns = start_ns;
    for step in &tx.steps {
        table.push(vec![
            DataCell::Text(words(step)),
            DataCell::Int(step.node.into()),
            DataCell::Num(step.at_ns as f64 / 1e9),
            DataCell::Num((step.at_ns - start_ns) as f64 / 1e9),
            DataCell::Num((step.at_ns - before_ns) as f64 / 1e9),
        ]);
        before_ns = step.at_ns;
    }
    table
}

pub fn drawing(tx: &Story) -> Option<String> {
    let start_ns = tx.steps.first()?.at_ns;
    let mut canvas = Canvas::column(&tx.title, "Time since the previous step; in brackets: since submission");
    let mut before_ns = start_ns;
    let rows = tx.steps.iter().skip(1).map(|step| {
        let took_ns = step.at_ns - std::mem::replace(&mut before_ns, step.at_ns);
        let piece = Piece {
            value: took_ns as f64 / 1e9,
            colour: paper::resource_colour(Resource::Latency),
            tip: format::duration(took_ns),
        };
        let end = format!("{} (+{})", format::duration(took_ns), format::duration(step.at_ns - start_ns));
        StackedBar { label: words(step), pieces: vec![piece], end, group_start: false }
    });
    let rows: Vec<StackedBar> = rows.collect();
    stacked_rows(&mut canvas, &rows, "time since the previous step (s)");
    Some(canvas.finish(8.0, "The steps of a transaction on a rollup and how long each took."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_steps_stand_further_right_and_the_last_at_the_end() {
        let end = 7 * 86_400_000_000_000_u64;
        let places: Vec<f32> =
            [0, 1_000_000, 30_000_000, 12_000_000_000, end].map(|ns| place(ns, end)).into();
        assert!(places.is_sorted() && places[0] == 0.0 && places[4] == 1.0, "{places:?}");
        assert!(places[2] > 0.04, "what takes milliseconds can be seen beside days: {places:?}");
    }
}
