//! The timeline: past blocks, computed blocks that lie ahead, interventions and checkpoints; drag to seek
//! anywhere. It zooms, loops a range, and has lanes for nodes that are down and for each rollup.

mod absences;
mod lanes;

use crate::session::Session;
use crate::theme::Tokens;
use eframe::egui::{
    Align2, FontId, PointerButton, Pos2, Rect, Response, Sense, Shape, Stroke, StrokeKind, Ui, WidgetInfo,
    pos2, vec2,
};
use sim_core::live::selection::Pick;
use sim_core::live::venues::SHOWN_MAX;
use sim_core::live::{change, format, status};
use sim_engine::simulation::snapshot::{BlockSummary, Standing};
use std::sync::Arc;

/// The timeline.
#[derive(Default)]
pub struct Timeline {
    was_playing: bool,
    /// Where the range that is being selected began, ns.
    selecting: Option<u64>,
    lanes: lanes::Lanes,
}

/// Height of the strip of blocks.
const TRACK: f32 = 26.0;
/// The opacity of computed blocks that lie ahead.
const AHEAD: f32 = 0.35;

/// The shortest time that can be shown, ns.
const SPAN_MIN_NS: f64 = 1e6;

/// The height of the lanes, points.
pub fn lanes_height(session: &Session) -> f32 {
    let rollups =
        session.model().map_or(0, |model| model.rollups.iter().map(|fleet| fleet.count as usize).sum());
    absences::HEIGHT + lanes::height(rollups.min(SHOWN_MAX))
}

impl Timeline {
    /// Draws it; dragging seeks to the pointer.
    pub fn show(&mut self, ui: &mut Ui, session: &mut Session, tokens: &Tokens) {
        let width = ui.available_width();
        let (rect, response) =
            ui.allocate_exact_size(vec2(width, 50.0 + lanes_height(session)), Sense::click_and_drag());
        let snapshot = session.snapshot();
        let (now_ns, end_ns) = (snapshot.now_ns, snapshot.end_ns.max(1));
        response.widget_info(|| WidgetInfo::slider(session.is_ready(), now_ns as f64 / 1e9, "Timeline"));
        let painter = ui.painter_at(rect.expand(4.0));
        let track = Rect::from_min_size(rect.min + vec2(0.0, 4.0), vec2(rect.width(), TRACK));
        let all = track.with_max_y(track.bottom() + lanes_height(session));
        let range @ [from_ns, to_ns] = session.zoomed.unwrap_or([0, end_ns]);
        let x = |ns: u64| {
            track.left()
                + ((ns as f64 - from_ns as f64) / (to_ns - from_ns) as f64).clamp(-1e3, 1e3) as f32
                    * track.width()
        };
        painter.rect_filled(track, 4, tokens.raised);
        let known = session.ahead().chain(&snapshot.blocks).map(|b| b.slot_start_ns).max().unwrap_or(0);
        let known = known.max(now_ns);
        let past = Rect::from_min_max(track.min, pos2(x(now_ns), track.bottom()));
        painter.rect_filled(past, 4, tokens.line.gamma_multiply(0.6));
        let slot_ns = session.slot_ns();
        let consensus = session.model().and_then(|model| Some(model.chains.first()?.consensus.deadlines()));
        let deadlines = consensus.unwrap_or_default().into_iter().map(|(ns, _)| ns as f32 / slot_ns as f32);
        let deadlines: Vec<f32> = deadlines.filter(|share| *share < 1.0).collect();
        let is_seen = |block: &&Arc<BlockSummary>| {
            block.slot_start_ns <= to_ns && block.slot_start_ns + slot_ns >= from_ns
        };
        let slot = SlotLayout { slot_ns, deadlines: &deadlines };
        for block in session.ahead().filter(is_seen) {
            draw_block(&painter, tokens, block, track, &x, slot, AHEAD);
        }
        for block in snapshot.blocks.iter().filter(is_seen) {
            draw_block(&painter, tokens, block, track, &x, slot, 0.85);
            let selection = &session.selection;
            if [selection.hovered_block, selection.block].contains(&Some(block.key)) {
                let ends = x(block.slot_start_ns)..=x(block.slot_start_ns + slot_ns);
                let cell = Rect::from_x_y_ranges(ends, track.y_range());
                painter.rect_stroke(cell, 3, Stroke::new(1.5, tokens.accent), StrokeKind::Inside);
            }
        }
        let font = FontId::proportional(10.5);
        let lane =
            Rect::from_x_y_ranges(track.x_range(), track.bottom() + 1.0..=track.bottom() + absences::HEIGHT);
        absences::draw(&painter, tokens, session.absences(), now_ns, lane, &x);
        if let Some((whole, venues)) =
            session.furthest_whole().and_then(|whole| Some((whole, whole.venues.get(session.lane())?)))
            && !venues.list.is_empty()
        {
            let below = all.with_min_y(track.bottom() + absences::HEIGHT + 1.0);
            let key = lanes::Key {
                run: [whole.generation, whole.epoch, session.lane() as u64],
                known_ns: whole.at_ns,
                range_ns: range,
                rect: below,
                is_dark: tokens.is_dark(),
            };
            self.lanes.draw(&painter, tokens, venues, key, &x);
            painter.rect_filled(below.with_min_x(x(now_ns)), 0, tokens.panel.gamma_multiply(1.0 - AHEAD));
            lanes::names(&painter, tokens, venues, below);
            painter.text(
                track.right_center() - vec2(3.0, 0.0),
                Align2::RIGHT_CENTER,
                "L1",
                font.clone(),
                tokens.faint,
            );
        }
        let selected =
            self.selecting.zip(response.interact_pointer_pos()).map(|(ns, pointer)| [x(ns), pointer.x]);
        if let Some([a, b]) = selected.or(session.looped.map(|range| range.map(x))) {
            let area = Rect::from_x_y_ranges(a.min(b)..=a.max(b), all.y_range());
            painter.rect(
                area,
                2,
                tokens.accent.gamma_multiply(0.15),
                Stroke::new(1.0, tokens.accent),
                StrokeKind::Inside,
            );
        }
        ticks(&painter, tokens, rect, all, range, &x, &font);
        for saved in session.frame.checkpoints.iter() {
            let at = pos2(x(*saved), all.bottom() + 3.5);
            painter.circle_filled(at, 1.6, tokens.faint);
        }
        for made in session.interventions() {
            let at = x(made.at_ns);
            painter.vline(at, track.y_range(), Stroke::new(1.5, tokens.warning));
            let flag = vec![
                pos2(at, track.top() - 3.0),
                pos2(at + 8.0, track.top() + 1.0),
                pos2(at, track.top() + 5.0),
            ];
            painter.add(Shape::convex_polygon(flag, tokens.warning, Stroke::NONE));
        }
        let fleet = session.snapshot().fleet.as_deref();
        let tx = fleet.and_then(|f| f.view.followed.as_ref()).map(|tx| &tx.steps);
        let steps = tx.or(fleet.and_then(|f| f.view.followed_trip.as_ref()).map(|trip| &trip.steps));
        for step in steps.map_or(&[][..], |steps| steps) {
            if step.at_ns <= end_ns {
                let at = pos2(x(step.at_ns), track.center().y);
                let corners = [vec2(0.0, -5.0), vec2(4.0, 0.0), vec2(0.0, 5.0), vec2(-4.0, 0.0)];
                let diamond = corners.map(|corner| at + corner).to_vec();
                painter.add(Shape::convex_polygon(diamond, tokens.accent, Stroke::new(1.0, tokens.panel)));
            }
        }
        let shown = session.seek_target.unwrap_or_else(|| session.shown_ns.min(known));
        let at = x(shown);
        painter.vline(at, track.top() - 4.0..=all.bottom() + 5.0, Stroke::new(2.0, tokens.ink));
        painter.circle_filled(pos2(at, track.top() - 3.0), 4.0, tokens.ink);
        self.interact(&response, session, track, range);
        zoom(ui, &response, session, track, range);
    }

    fn interact(
        &mut self,
        response: &Response,
        session: &mut Session,
        track: Rect,
        [from_ns, to_ns]: [u64; 2],
    ) {
        let time_at = |p: Pos2| {
            let share = ((p.x - track.left()) / track.width()).clamp(0.0, 1.0);
            from_ns + (f64::from(share) * (to_ns - from_ns) as f64) as u64
        };
        let pointer_ns = response.interact_pointer_pos().map(time_at);
        if response.drag_started_by(PointerButton::Primary) {
            self.selecting = response
                .ctx
                .input(|input| input.pointer.press_origin().filter(|_| input.modifiers.shift))
                .map(time_at);
            self.was_playing = session.frame.playing;
            session.play(false);
        }
        let is_seeking =
            response.dragged_by(PointerButton::Primary) && self.selecting.is_none() || response.clicked();
        if let Some(ns) = pointer_ns.filter(|_| is_seeking) {
            session.looped.take_if(|[from_ns, to_ns]| !(*from_ns..*to_ns).contains(&ns));
            session.seek(ns);
        }
        if response.drag_stopped_by(PointerButton::Primary) {
            match self.selecting.take().zip(pointer_ns).filter(|(a, b)| a != b) {
                Some((a, b)) => session.set_loop(Some([a.min(b), a.max(b)])),
                None => session.play(self.was_playing),
            }
        }
        if let Some(pointer) = response.hover_pos().filter(|_| !response.dragged()) {
            let ns = time_at(pointer);
            let before = |b: &&Arc<BlockSummary>| b.slot_start_ns <= ns;
            let past = ns <= session.snapshot().now_ns;
            let block = session.snapshot().blocks.iter().rev().find(before).cloned().filter(|_| past);
            let ahead = session.ahead().filter(before).max_by_key(|b| b.slot_start_ns).cloned();
            if let Some(block) = &block {
                session.hover(Pick::Block(block.key));
                if response.secondary_clicked() {
                    session.selection.choose_block(block.key);
                }
            }
            response.clone().on_hover_ui_at_pointer(|ui| {
                ui.strong(format::clock(ns));
                if let Some(block) = &block {
                    let standing = status::standing(block);
                    ui.label(format!("block {}, slot {}, {standing}", block.height, block.key.slot));
                } else if let Some(block) = &ahead {
                    ui.label(format!("block {}, slot {}, already computed", block.height, block.key.slot));
                }
                let near = session.interventions().iter().filter(|i| i.at_ns.abs_diff(ns) < (to_ns - from_ns) / 150);
                if let Some(model) = session.model() {
                    near.for_each(|i| _ = ui.label(change::words(&i.change, model)));
                }
                if session.has_rollups() {
                    ui.label("A rollup's lane has its blocks, and below them its batches until they are posted (orange) and final (green)");
                }
                ui.weak("Click or drag to seek, scroll to zoom, Shift+drag to loop a range");
                if block.is_some() {
                    ui.weak("Right-click to show this block without seeking");
                }
            });
        }
    }
}

/// Scrolling zooms around the pointer; scrolling sideways or dragging with the middle button moves along.
fn zoom(ui: &Ui, response: &Response, session: &mut Session, track: Rect, [from_ns, to_ns]: [u64; 2]) {
    let Some(pointer) = response.hover_pos() else { return };
    let (scroll, pinch) = ui.input(|input| (input.smooth_scroll_delta, input.zoom_delta()));
    let moved =
        scroll.x + if response.dragged_by(PointerButton::Middle) { response.drag_delta().x } else { 0.0 };
    if (scroll.y, moved, pinch) == (0.0, 0.0, 1.0) {
        return;
    }
    let (end_ns, before_ns) = (session.snapshot().end_ns as f64, (to_ns - from_ns) as f64);
    let span_ns = (before_ns / f64::from((scroll.y / 150.0).exp() * pinch)).max(SPAN_MIN_NS);
    let [at, by] = [pointer.x - track.left(), moved].map(|points| f64::from(points / track.width()));
    let start_ns =
        (from_ns as f64 + at * (before_ns - span_ns) - by * span_ns).min(end_ns - span_ns).max(0.0);
    session.zoomed = (span_ns < end_ns).then_some([start_ns as u64, (start_ns + span_ns) as u64]);
}

/// The length of a slot, and where its deadlines are drawn.
#[derive(Clone, Copy)]
struct SlotLayout<'a> {
    slot_ns: u64,
    deadlines: &'a [f32],
}

/// A block from its slot's start to finality, its stages one after the other.
fn draw_block(
    painter: &eframe::egui::Painter,
    tokens: &Tokens,
    block: &BlockSummary,
    track: Rect,
    x: &impl Fn(u64) -> f32,
    SlotLayout { slot_ns, deadlines }: SlotLayout<'_>,
    strength: f32,
) {
    let left = x(block.slot_start_ns) + 0.5;
    let right = x(block.slot_start_ns + slot_ns) - 0.5;
    if right - left < 1.5 {
        let mark = Rect::from_min_max(pos2(left, track.center().y), pos2(left + 1.0, track.bottom() - 3.0));
        let colour = if block.standing == Standing::Stale || block.missed_payload {
            tokens.error
        } else {
            tokens.arrived
        };
        painter.rect_filled(mark, 0.0, colour.gamma_multiply(strength));
        return;
    }
    let cell = Rect::from_min_max(pos2(left, track.top() + 3.0), pos2(right, track.bottom() - 3.0));
    let share = |ns: Option<u64>| ns.map(|ns| (ns as f32 / slot_ns as f32).min(1.0));
    let published = block.published_ns.saturating_sub(block.slot_start_ns);
    let network = block.network_ns[2].map(|ns| ns + published);
    let stages = [
        (share(network), tokens.arrived),
        (share(block.executed_ns[2]), tokens.executed),
        (share(block.final_ns[2]), tokens.voted),
    ];
    let mut from = cell.left();
    for (to, colour) in stages {
        let Some(to) = to else { continue };
        let to = cell.left() + to * cell.width();
        if to > from {
            painter.rect_filled(
                Rect::from_min_max(pos2(from, cell.top()), pos2(to, cell.bottom())),
                1,
                colour.gamma_multiply(strength),
            );
            from = to;
        }
    }
    // There is room for the slot's deadlines.
    if cell.width() > 24.0 {
        for share in deadlines {
            let at = cell.left() + share * cell.width();
            painter.vline(at, cell.y_range(), Stroke::new(1.0, tokens.panel.gamma_multiply(strength)));
        }
    }
    if from == cell.left() && block.published_ns > 0 {
        painter.rect_filled(Rect::from_min_size(cell.min, vec2(2.0, cell.height())), 1, tokens.arrived);
    }
    if block.standing == Standing::Stale {
        // A stale block.
        let below = Rect::from_min_max(pos2(cell.left(), cell.bottom() - 3.0), cell.max);
        painter.rect_filled(below, 0.0, tokens.error.gamma_multiply(strength));
    }
}

fn ticks(
    painter: &eframe::egui::Painter,
    tokens: &Tokens,
    rect: Rect,
    track: Rect,
    [from_ns, to_ns]: [u64; 2],
    x: &impl Fn(u64) -> f32,
    font: &FontId,
) {
    let fitting = (rect.width() / 90.0).max(2.0) as u64;
    let steps = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1_200, 3_600, 7_200, 14_400, 43_200, 86_400];
    let steps_ms = [1, 2, 5, 10, 20, 50, 100, 200, 500].into_iter().chain(steps.map(|s| s * 1_000));
    let span_ns = to_ns - from_ns;
    let step = steps_ms.map(|ms| ms * 1_000_000).find(|ns| span_ns / ns <= fitting).unwrap_or(span_ns);
    for tick in (from_ns.div_ceil(step)..=to_ns / step).map(|n| n * step) {
        let at = pos2(x(tick), track.bottom() + 7.0);
        let align = match tick {
            _ if at.x - 20.0 < rect.left() => Align2::LEFT_TOP,
            _ if at.x + 20.0 > rect.right() => Align2::RIGHT_TOP,
            _ => Align2::CENTER_TOP,
        };
        let seconds = tick / 1_000_000_000;
        let text = if step < 1_000_000_000 {
            format::clock(tick)
        } else if step >= format::HOUR_NS {
            format!("{} h", tick / format::HOUR_NS)
        } else if step >= 60_000_000_000 {
            format!("{} min", seconds / 60)
        } else if seconds < 60 {
            format!("{seconds} s")
        } else {
            format!("{}:{:02}", seconds / 60, seconds % 60)
        };
        painter.text(at, align, text, font.clone(), tokens.faint);
    }
}
