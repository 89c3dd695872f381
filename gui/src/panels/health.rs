//! The chain's health over time: the outcome of every slot, late votes, and the finality lag.

use crate::theme::{Tokens, size};
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::nothing;
use eframe::egui::{
    Align2, Color32, FontId, Label, Pos2, Rect, Response, RichText, Role, Sense, Shape, Stroke, Ui,
    WidgetInfo, pos2, vec2,
};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::selection::Pick;
use sim_core::live::status::health_facts;
use sim_engine::simulation::snapshot::{EpochState, SlotState, slot_states};
use sim_model::records::record::Resource;
use sim_report::plot::canvas::{Canvas, LegendItem, Panel as Plot, Swatch};
use sim_report::plot::scale::Scale;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{line, theme as paper};

/// The three strips, on one axis of slots.
#[derive(Default)]
pub struct Health;

/// Room for the names of values at the left, points.
const LEFT: f32 = 34.0;
/// Height of a strip's title.
const TITLE: f32 = 14.0;

fn slots(scene: &Scene) -> Vec<SlotState> {
    scene.model().map_or_else(Vec::new, |model| slot_states(scene.snapshot(), model))
}

/// The outcome of a slot: a canonical block, a stale one, or none.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SlotOutcome {
    Chain,
    Fork,
    Missed,
    Open,
}

const NAMES: [(SlotOutcome, &str); 3] = [
    (SlotOutcome::Chain, "canonical"),
    (SlotOutcome::Fork, "stale block"),
    (SlotOutcome::Missed, "no block"),
];

fn outcome(slot: &SlotState) -> SlotOutcome {
    match slot {
        s if s.canonical => SlotOutcome::Chain,
        s if s.open => SlotOutcome::Open,
        s if s.stale > 0 => SlotOutcome::Fork,
        _ => SlotOutcome::Missed,
    }
}

fn colour(tokens: &Tokens, outcome: SlotOutcome) -> Color32 {
    match outcome {
        SlotOutcome::Chain => tokens.accent,
        SlotOutcome::Fork => tokens.error,
        SlotOutcome::Missed => tokens.warning,
        SlotOutcome::Open => tokens.waiting,
    }
}

impl Panel for Health {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        let slots = slots(cx.scene);
        let Some(last) = slots.last().copied() else {
            let without = "This chain has no slots or votes. Its stale blocks are red in Throughput and on the timeline.";
            nothing(
                ui,
                tokens,
                if cx.scene.terms().has_votes { "Appears after the first slot" } else { without },
            );
            return;
        };
        if let Some(health) = cx.scene.health() {
            let facts = health_facts(&health, cx.scene.slot_ns());
            let text = match (facts.is_empty(), cx.scene.snapshot().epoch) {
                (true, None) => "Every slot has a canonical block, and the chain is finalising.".to_owned(),
                (true, Some(epoch)) => checkpoints(epoch),
                (false, None) => format!("{}.", facts.join("; ")),
                (false, Some(epoch)) => format!("{}. {}", facts.join("; "), checkpoints(epoch)),
            };
            let colour = if facts.is_empty() { tokens.faint } else { tokens.warning };
            ui.add(Label::new(RichText::new(&text).size(size::SMALL).color(colour)).truncate());
        }
        ui.spacing_mut().interact_size.y = 12.0;
        ui.horizontal_wrapped(|ui| {
            ui.spacing_mut().item_spacing.y = 0.0;
            for (outcome, name) in NAMES {
                let name =
                    ui.painter().layout_no_wrap(name.to_owned(), FontId::proportional(10.0), tokens.faint);
                let (rect, _) = ui.allocate_exact_size(name.size() + vec2(11.0, 0.0), Sense::hover());
                ui.painter().rect_filled(
                    Rect::from_min_size(rect.min + vec2(0.0, 2.0), vec2(8.0, 8.0)),
                    1,
                    colour(tokens, outcome),
                );
                ui.painter().galley(rect.min + vec2(11.0, 0.0), name, tokens.faint);
            }
        });
        let (rect, response) = ui.allocate_exact_size(ui.available_size(), Sense::click());
        response
            .widget_info(|| WidgetInfo::labeled(Role::Image, true, "Slots, votes and finality over time"));
        let strips = Strips::new(rect, &slots);
        let painter = ui.painter_at(rect);
        let font = FontId::proportional(10.0);
        for (strip, title) in strips.strips.iter().zip(TITLES) {
            let at = strip.left_top() - vec2(0.0, TITLE);
            painter.text(at, Align2::LEFT_TOP, title, font.clone(), tokens.faint);
            painter.hline(strip.x_range(), strip.bottom(), Stroke::new(1.0, tokens.line));
        }
        for slot in &slots {
            let cell = Rect::from_x_y_ranges(strips.columns(slot.slot), strips.strips[0].y_range());
            painter.rect_filled(cell, 0.0, colour(tokens, outcome(slot)));
            if slot.starts_epoch {
                let all = strips.strips[0].top()..=strips.strips[2].bottom();
                painter.vline(cell.left() - 0.5, all, Stroke::new(1.0, tokens.faint));
            }
        }
        let behind = slots.iter().map(|slot| slot.behind).max().unwrap_or(0).max(4);
        let late: Vec<(u32, f32)> =
            slots.iter().filter_map(|slot| Some((slot.slot, slot.late? as f32))).collect();
        let far: Vec<(u32, f32)> =
            slots.iter().map(|slot| (slot.slot, slot.behind as f32 / behind as f32)).collect();
        let curves =
            [(1, late, "100 %".to_owned(), tokens.warning), (2, far, behind.to_string(), tokens.error)];
        for (at, points, top, colour) in curves {
            let strip = strips.strips[at];
            let place = |(slot, share): &(u32, f32)| {
                pos2(strips.columns(*slot).center(), strip.bottom() - share * strip.height())
            };
            let points: Vec<Pos2> = points.iter().map(place).collect();
            painter.add(Shape::line(points, Stroke::new(1.6, colour)));
            let at = strip.left_top() - vec2(4.0, 0.0);
            painter.text(at, Align2::RIGHT_TOP, top, font.clone(), tokens.faint);
            if strip.height() > 24.0 {
                let at = strip.left_bottom() - vec2(4.0, 0.0);
                painter.text(at, Align2::RIGHT_BOTTOM, "0", font.clone(), tokens.faint);
            }
        }
        let below = strips.strips[2].bottom() + 2.0;
        for (slot, align) in [(1, Align2::LEFT_TOP), (last.slot, Align2::RIGHT_TOP)] {
            let columns = strips.columns(slot);
            let x = if slot == 1 { columns.min } else { columns.max };
            if slot == 1 || last.slot > 8 {
                painter.text(pos2(x, below), align, format!("slot {slot}"), font.clone(), tokens.faint);
            }
        }
        point(cx, &response, &strips, &slots, &painter);
    }
}

fn checkpoints(state: EpochState) -> String {
    let ago = |epochs: u64| format::plural(epochs, "epoch");
    format!(
        "Epoch {}: justified {} ago, finalised {} ago.",
        state.epoch,
        ago(state.since_justification),
        ago(state.since_finality)
    )
}

const TITLES: [&str; 3] = ["slots", "late or missing votes", "slots since the newest final block"];

/// Where the strips are.
struct Strips {
    strips: [Rect; 3],
    /// Width of a slot.
    step: f32,
}

impl Strips {
    fn new(rect: Rect, slots: &[SlotState]) -> Self {
        let all = Rect::from_min_max(rect.min + vec2(LEFT, 0.0), rect.max - vec2(4.0, 14.0));
        // The first strip has no scale, so the curves get the room.
        let (first, high) = (TITLE + 11.0, (all.height() - TITLE - 11.0) / 2.0);
        let tops = [0.0, first, first + high, first + 2.0 * high].map(|y| all.top() + y);
        let strip = |at: usize| Rect::from_x_y_ranges(all.x_range(), tops[at] + TITLE..=tops[at + 1] - 3.0);
        Self { strips: [0, 1, 2].map(strip), step: (all.width() / slots.len().max(1) as f32).min(16.0) }
    }

    fn columns(&self, slot: u32) -> eframe::egui::Rangef {
        let left = self.strips[0].left() + self.step * (slot - 1) as f32;
        let gap = if self.step > 3.0 { 1.0 } else { 0.0 };
        eframe::egui::Rangef::new(left, left + self.step - gap)
    }
}

/// Describes the slot under the pointer; a click selects its block.
fn point(
    cx: &Cx<'_>,
    response: &Response,
    strips: &Strips,
    slots: &[SlotState],
    painter: &eframe::egui::Painter,
) {
    let Some(pointer) = response.hover_pos() else { return };
    let at = ((pointer.x - strips.strips[0].left()) / strips.step).floor();
    let Some(slot) = (at >= 0.0).then(|| slots.get(at as usize)).flatten().copied() else { return };
    let column = Rect::from_x_y_ranges(strips.columns(slot.slot), response.rect.y_range());
    painter.rect_filled(column, 0.0, cx.tokens.ink.gamma_multiply(0.10));
    let block = cx.scene.snapshot().blocks.iter().rev().find(|b| b.key.slot == slot.slot);
    let key = block.map(|b| b.key);
    if let Some(key) = key {
        cx.point(Pick::Block(key), response.clicked());
    }
    response.clone().on_hover_ui_at_pointer(|ui| {
        ui.strong(format!("Slot {}", slot.slot));
        ui.label(state(&slot));
        if let Some(late) = slot.late {
            ui.label(format!("{} of votes late or missing", format::percent(late)));
        }
        ui.label(match slot.behind {
            0 => "finalised within the slot".to_owned(),
            n => format!("{} since the newest final block", format::plural(n, "slot")),
        });
    });
}

fn state(slot: &SlotState) -> &'static str {
    match outcome(slot) {
        SlotOutcome::Chain if slot.stale > 0 => "one canonical block and one stale block",
        SlotOutcome::Chain => "its block is canonical",
        SlotOutcome::Fork => "its block is stale",
        SlotOutcome::Missed => "no block",
        SlotOutcome::Open => "its block is not yet canonical",
    }
}

impl Exportable for Health {
    fn stem(&self) -> &'static str {
        "forks-and-finality"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let slots = slots(scene);
        slots.first()?;
        let names = ["slot", "state", "late votes (%)", "slots since the newest final block"];
        let mut table = DataTable::new(names);
        for slot in slots.iter().rev() {
            table.push(vec![
                DataCell::Int(slot.slot.into()),
                DataCell::Text(state(slot).to_owned()),
                DataCell::maybe(slot.late.map(|share| share * 100.0)),
                DataCell::Int(slot.behind.into()),
            ]);
        }
        Some(table)
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let slots = slots(scene);
        let last = f64::from(slots.last()?.slot);
        let mut canvas = Canvas::column("Forks and finality", "Slot outcomes, late votes and finality");
        let ink = |outcome: SlotOutcome| match outcome {
            SlotOutcome::Chain => paper::resource_colour(Resource::Uplink),
            SlotOutcome::Fork => paper::resource_colour(Resource::Execution),
            SlotOutcome::Missed => paper::INK,
            SlotOutcome::Open => paper::GRID,
        };
        let legend = NAMES.map(|(outcome, name)| LegendItem::new(name, ink(outcome), Swatch::Square));
        canvas.legend(&legend);
        let scale = Scale::Linear { low: 0.5, high: last + 0.5 };
        let plot = Plot::below(&mut canvas, 40.0, scale, Scale::Linear { low: 0.0, high: 1.0 });
        for slot in &slots {
            let at = f64::from(slot.slot);
            let (left, right) = (plot.px(at - 0.45), plot.px(at + 0.45));
            let tip = format!("slot {}: {}", slot.slot, state(slot));
            canvas.svg.rect((left, plot.top, right - left, plot.height), ink(outcome(slot)), &tip);
        }
        plot.draw_floor(&mut canvas.svg, "");
        let far = slots.iter().map(|slot| f64::from(slot.behind)).fold(4.0, f64::max);
        type Value = fn(&SlotState) -> Option<f64>;
        let curves: [(&str, Value, f64); 2] = [
            ("late votes (%)", |slot| slot.late.map(|share| share * 100.0), 100.0),
            ("slots since the newest final block", |slot| Some(slot.behind.into()), far),
        ];
        for (index, (name, value, most)) in curves.into_iter().enumerate() {
            let plot = Plot::below(&mut canvas, 150.0, scale, Scale::from_zero(most));
            plot.draw_y(&mut canvas.svg, name);
            plot.draw_x(&mut canvas.svg, "slot");
            let points: Vec<_> = slots.iter().map(|s| value(s).map(|v| (f64::from(s.slot), v))).collect();
            line::draw(&mut canvas.svg, &plot, &points, paper::series_colour(index + 1), 1.8, "");
        }
        Some(canvas.finish(8.0, "Slot outcomes, late votes and the distance to finality."))
    }
}
