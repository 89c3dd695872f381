//! Times as bars that are divided among their causes, on the screen and on paper.

use crate::theme::{self, Tokens, size};
use eframe::egui::{
    Color32, FontId, Painter, Pos2, Rangef, Rect, Role, Sense, Stroke, StrokeKind, Ui, WidgetInfo, pos2, vec2,
};
use sim_core::live::format;
use sim_engine::simulation::snapshot::{Cause, Spent};
use sim_model::records::record::Part;
use sim_report::plot::bars::{Piece, StackedBar, stacked_rows};
use sim_report::plot::canvas::{Canvas, LegendItem, Swatch};

/// What the colours of bars tell apart. A small panel has no room for a legend of all parts.
#[derive(Clone, Copy)]
pub enum Colouring {
    /// Every part has its colour.
    Parts,
    /// The parts of a resource share one.
    Resources,
}

impl Colouring {
    fn of(self, tokens: &Tokens, part: Cause) -> (&'static str, Color32) {
        match self {
            Self::Parts => (part.name(), tokens.cause(part)),
            Self::Resources => (part.kind().name(), tokens.cause_kind(part.kind())),
        }
    }
}

/// The name of a cause, explained if it does not speak for itself.
pub fn meaning(cause: Cause) -> &'static str {
    match cause {
        Cause::Part(Part::Host) => "the host (its pauses, and its CPU time for received messages)",
        _ => cause.name(),
    }
}

/// The ticks of an axis from 0 to `end`, ns: as many as have room for their labels, where a step is `room` points wide.
pub fn marks(step: u64, end: u64, room: f32) -> impl Iterator<Item = u64> {
    let every = (46.0 / room.max(1.0)).ceil().max(1.0) as u64;
    (0..=end / (step * every)).map(move |n| n * step * every)
}

/// Draws one stacked bar, and returns the part under the pointer.
pub fn stack(
    painter: &Painter,
    tokens: &Tokens,
    colouring: Colouring,
    spent: &Spent,
    vertical: Rangef,
    x: &impl Fn(u64) -> f32,
    pointer: Option<Pos2>,
) -> Option<(Cause, u64, u64)> {
    let mut clock = 0;
    let mut hit = None;
    for part in Cause::ORDER {
        let ns = spent.get(part);
        if ns == 0 {
            continue;
        }
        let piece = Rect::from_min_max(pos2(x(clock), vertical.min), pos2(x(clock + ns), vertical.max));
        painter.rect_filled(piece, 0.0, colouring.of(tokens, part).1);
        if piece.width() > 2.0 {
            painter.rect_stroke(piece, 0.0, Stroke::new(0.8, tokens.panel), StrokeKind::Inside);
        }
        if pointer.is_some_and(|p| piece.expand2(vec2(0.5, 1.0)).contains(p)) {
            hit = Some((part, ns, spent.total_ns()));
            painter.rect_stroke(piece, 0.0, Stroke::new(1.4, tokens.ink), StrokeKind::Inside);
        }
        clock += ns;
    }
    hit
}

/// Every colour that can be seen in these bars, with its share of their mean if that is given.
pub fn legend(ui: &mut Ui, tokens: &Tokens, colouring: Colouring, bars: &[Spent], mean: Option<&Spent>) {
    let share = |bar: &Spent, name: &str| {
        let parts = Cause::ORDER.into_iter().filter(|part| colouring.of(tokens, *part).0 == name);
        parts.map(|part| bar.get(part)).sum::<u64>() as f64 / bar.total_ns().max(1) as f64
    };
    let mut listed = Vec::new();
    ui.spacing_mut().interact_size.y = 16.0;
    ui.horizontal_wrapped(|ui| {
        ui.spacing_mut().item_spacing = vec2(2.0, 0.0);
        for (name, colour) in Cause::ORDER.map(|part| colouring.of(tokens, part)) {
            if listed.contains(&name) || bars.iter().chain(mean).all(|bar| share(bar, name) < 0.005) {
                continue;
            }
            listed.push(name);
            let text = mean.map_or_else(
                || name.to_owned(),
                |mean| format!("{name} {}", format::percent(share(mean, name))),
            );
            let galley = ui.painter().layout_no_wrap(text, FontId::proportional(size::SMALL), tokens.ink);
            // Mark and name wrap together.
            let (rect, response) = ui.allocate_exact_size(galley.size() + vec2(22.0, 2.0), Sense::hover());
            response
                .widget_info(|| WidgetInfo::labeled(Role::Label, true, format!("Legend: {}", galley.text())));
            let mark = Rect::from_center_size(rect.left_center() + vec2(5.0, 0.0), vec2(10.0, 10.0));
            ui.painter().rect_filled(mark, 2, colour);
            ui.painter().galley(rect.left_top() + vec2(15.0, 1.0), galley, tokens.ink);
        }
    });
}

/// Times by part as stacked bars on white, with a legend of the parts that occur; some space before row `apart`.
pub fn draw_bars(canvas: &mut Canvas, rows: &[(String, Spent)], apart: Option<usize>, axis: &str) {
    let used = |part: &Cause| rows.iter().any(|(_, spent)| spent.get(*part) > 0);
    let parts: Vec<Cause> = Cause::ORDER.into_iter().filter(used).collect();
    let legend = |p: &Cause| LegendItem::new(p.name(), theme::cause_on_paper(*p), Swatch::Square);
    canvas.legend(&parts.iter().map(legend).collect::<Vec<_>>());
    let bar = |(at, (name, spent)): (usize, &(String, Spent))| StackedBar {
        label: name.clone(),
        pieces: parts
            .iter()
            .map(|part| Piece {
                value: spent.get(*part) as f64 / 1e6,
                colour: theme::cause_on_paper(*part),
                tip: format!("{}: {}", part.name(), format::duration(spent.get(*part))),
            })
            .collect(),
        end: format::duration(spent.total_ns()),
        group_start: apart == Some(at),
    };
    let bars: Vec<StackedBar> = rows.iter().enumerate().map(bar).collect();
    stacked_rows(canvas, &bars, axis);
}

/// A round number of ns that cuts `longest` into three to seven pieces.
pub fn nice_step(longest: u64) -> u64 {
    let mut step = 1;
    loop {
        for factor in [1, 2, 5] {
            if longest / (step * factor) < 6 {
                return step * factor;
            }
        }
        step *= 10;
    }
}

/// A round duration: `250 ms`.
pub fn short(ns: u64) -> String {
    match ns {
        n if n >= 1_000_000_000 && n % 1_000_000_000 == 0 => format!("{} s", n / 1_000_000_000),
        n if n >= 1_000_000_000 => format!("{:.1} s", n as f64 / 1e9),
        n if n >= 1_000_000 => format!("{} ms", n / 1_000_000),
        n => format!("{} µs", n / 1_000),
    }
}
