//! A chain of causes, one row per step, on one time axis. The steps have no gaps: they add up to the nanosecond.

use crate::bars::meaning;
use crate::theme;
use crate::theme::Tokens;
use eframe::egui::{Align2, FontId, Rect, Role, Sense, Stroke, Ui, WidgetInfo, pos2, vec2};
use sim_core::live::format;
use sim_engine::simulation::snapshot::{BlockSummary, Cause, CauseStep};
use sim_model::records::record::Part;
use sim_report::plot::bars::{Piece, StackedBar, stacked_rows};
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme as paper;

/// The chain of causes, one row per step, on one time axis.
pub fn show(ui: &mut Ui, tokens: &Tokens, way: &[(Cause, CauseStep)], block: &BlockSummary) {
    const ROW: f32 = 16.0;
    const LABEL: f32 = 118.0;
    let (Some((_, first)), Some((_, last))) = (way.first(), way.last()) else { return };
    let (start, end) = (first.start_ns, last.end_ns.max(first.start_ns + 1));
    let size = vec2(ui.available_width(), ROW * way.len() as f32 + 4.0);
    let (rect, response) = ui.allocate_exact_size(size, Sense::hover());
    response.widget_info(|| WidgetInfo::labeled(Role::Image, true, "Chain of causes"));
    let painter = ui.painter_at(rect);
    let right = rect.right() - 46.0;
    let x = |ns: u64| {
        rect.left() + LABEL + (ns - start) as f32 / (end - start) as f32 * (right - rect.left() - LABEL)
    };
    let mut hop = first.node;
    for (index, (cause, step)) in way.iter().enumerate() {
        let top = rect.top() + index as f32 * ROW;
        if step.node != hop {
            painter.hline(rect.x_range(), top, Stroke::new(0.6, tokens.line));
            hop = step.node;
        }
        let y = top + ROW / 2.0;
        let font = FontId::proportional(11.0);
        painter.text(
            pos2(rect.left(), y),
            Align2::LEFT_CENTER,
            step.node.to_string(),
            FontId::monospace(10.0),
            tokens.faint,
        );
        painter.text(
            pos2(rect.left() + 34.0, y),
            Align2::LEFT_CENTER,
            short_name(*cause),
            font.clone(),
            tokens.ink,
        );
        let (from, to) = (x(step.start_ns), x(step.end_ns));
        let bar = Rect::from_min_max(pos2(from, top + 3.0), pos2(to.max(from + 1.5), top + ROW - 3.0));
        painter.rect_filled(bar, 2, tokens.cause(*cause));
        let text = format::duration(step.end_ns - step.start_ns);
        painter.text(pos2(to + 4.0, y), Align2::LEFT_CENTER, text, FontId::proportional(10.5), tokens.faint);
    }
    if let Some(pointer) = response.hover_pos() {
        let row = ((pointer.y - rect.top()) / ROW) as usize;
        if let Some((cause, step)) = way.get(row) {
            let from = format::duration(step.start_ns - block.slot_start_ns.min(step.start_ns));
            response.on_hover_ui_at_pointer(|ui| {
                ui.strong(meaning(*cause));
                ui.label(format!(
                    "node {}, {} into the slot, for {}",
                    step.node,
                    from,
                    format::duration(step.end_ns - step.start_ns)
                ));
                ui.label(format!("resource: {}", cause.kind().name()));
            });
        }
    }
}

/// The cause that takes the longest over all steps, as a sentence; `None` without steps.
pub fn sentence(way: &[(Cause, CauseStep)]) -> Option<String> {
    let time_ns = |wanted: &Cause| -> u64 {
        way.iter().filter(|(cause, _)| cause == wanted).map(|(_, step)| step.end_ns - step.start_ns).sum()
    };
    let total_ns = way.last()?.1.end_ns - way.first()?.1.start_ns;
    let largest = Cause::ORDER.into_iter().max_by_key(time_ns)?;
    let [total, part] = [total_ns, time_ns(&largest)].map(format::duration);
    Some(format!(
        "The block took {total} to get this far, and the largest part of that was {}, with {part}.",
        meaning(largest)
    ))
}

fn short_name(cause: Cause) -> &'static str {
    let Cause::Part(part) = cause else { return cause.name() };
    match part {
        Part::SerialisationUp => "sending",
        Part::SerialisationDown => "receiving",
        Part::QueueUp => "uplink queue",
        Part::Sharing => "uplink sharing",
        Part::QueueDown => "downlink queue",
        Part::Propagation => "in flight",
        Part::Protocol => "protocol wait",
        other => other.name(),
    }
}

/// The steps as a table.
pub fn numbers(way: &[(Cause, CauseStep)], slot_start_ns: u64) -> DataTable {
    let mut table = DataTable::new(["node", "part", "resource", "from (ms)", "to (ms)", "took (ms)"]);
    let ms = |ns: u64| DataCell::Num(ns as f64 / 1e6);
    for (cause, step) in way {
        let took_ns = step.end_ns - step.start_ns;
        table.push(vec![
            DataCell::Int(step.node.into()),
            DataCell::Text(cause.name().to_owned()),
            DataCell::Text(cause.kind().name().to_owned()),
            ms(step.start_ns.saturating_sub(slot_start_ns)),
            ms(step.end_ns.saturating_sub(slot_start_ns)),
            ms(took_ns),
        ]);
    }
    table
}

/// The steps as a drawing.
pub fn drawing(way: &[(Cause, CauseStep)], block: &BlockSummary, node: u32) -> Option<String> {
    let ((_, first), (_, last)) = (way.first()?, way.last()?);
    let total = format::duration(last.end_ns - first.start_ns);
    let mut canvas = Canvas::column(
        &format!("How block {} reached node {node}", block.height),
        &format!("{total} from the start of slot {}", block.key.slot),
    );
    let ms = |ns: u64| ns as f64 / 1e6;
    let row = |(cause, step): &(Cause, CauseStep)| {
        let took = format::duration(step.end_ns - step.start_ns);
        let piece = |value: f64, colour: &'static str| Piece { value, colour, tip: cause.name().to_owned() };
        StackedBar {
            label: format!("{} · {}", step.node, short_name(*cause)),
            pieces: vec![
                piece(ms(step.start_ns - first.start_ns), paper::BACKGROUND),
                piece(ms(step.end_ns - step.start_ns), theme::cause_on_paper(*cause)),
            ],
            end: took,
            group_start: false,
        }
    };
    let rows: Vec<StackedBar> = way.iter().map(row).collect();
    stacked_rows(&mut canvas, &rows, "time since the start of the slot (ms)");
    Some(canvas.finish(8.0, "A waterfall of the delays on a block's path to a node."))
}
