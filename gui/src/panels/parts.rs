//! Where the time went: for the last blocks, the path to the node that completes two thirds of the stake, split
//! into its causes. The parts add up.

use crate::bars::{Colouring, draw_bars, legend, marks, meaning, nice_step, short, stack};
use crate::theme::size;
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::nothing;
use eframe::egui::{Align2, FontId, Rangef, Rect, Role, Sense, Stroke, Ui, WidgetInfo, pos2, vec2};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::selection::Pick;
use sim_engine::simulation::snapshot::{BlockSummary, Cause, Spent};
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};
use std::sync::Arc;

/// The bars.
#[derive(Default)]
pub struct Parts;

/// Blocks that are drawn.
const ROWS_MAX: usize = 12;
/// Space left of the bars.
const LABELS: f32 = 58.0;

/// Blocks whose time is known.
fn spent(scene: &Scene) -> Vec<(&Arc<BlockSummary>, Spent)> {
    scene
        .snapshot()
        .blocks
        .iter()
        .filter_map(|block| Some((block, scene.snapshot().imports.spent(block)?)))
        .collect()
}

impl Panel for Parts {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        let Some(delay) = cx.scene.delay() else {
            let weight = cx.scene.terms().weight;
            nothing(
                ui,
                tokens,
                &format!("Appears with the first block that two thirds of the {weight} have executed"),
            );
            return;
        };
        let is_large = ui.available_height() >= 260.0 || ui.available_width() >= 480.0;
        let colouring = if is_large { Colouring::Parts } else { Colouring::Resources };
        let newest = spent(cx.scene).into_iter().rev().take(ROWS_MAX).map(|(_, spent)| spent);
        let drawn: Vec<Spent> = newest.chain(cx.scene.groups().into_iter().map(|(_, spent)| spent)).collect();
        legend(ui, tokens, colouring, &drawn, Some(&delay.spent));
        ui.add_space(2.0);
        let blocks = spent(cx.scene);
        let (rect, response) = ui.allocate_exact_size(ui.available_size(), Sense::click());
        response.widget_info(|| WidgetInfo::labeled(Role::Image, true, "Where the time went, by block"));
        let painter = ui.painter_at(rect);
        let axis = 18.0;
        let groups = cx.scene.groups();
        let bar = 22.0_f32.min((rect.height() - axis) / 4.0);
        let gap = 4.0;
        let head = (bar + gap) * (1 + groups.len()) as f32 + 6.0;
        let rows = (((rect.height() - axis - head) / (bar * 0.62 + gap)) as usize).clamp(1, ROWS_MAX);
        let rows = &blocks[blocks.len().saturating_sub(rows)..];
        let totals = rows.iter().map(|(_, spent)| spent.total_ns());
        let totals = totals.chain(groups.iter().map(|(_, spent)| spent.total_ns()));
        let longest = totals.chain([delay.spent.total_ns()]).max().unwrap_or(1);
        let step = nice_step(longest);
        let end = longest.div_ceil(step) * step;
        let x = |ns: u64| rect.left() + LABELS + ns as f32 / end as f32 * (rect.width() - LABELS - 12.0);
        for tick in marks(step, end, x(step) - x(0)) {
            let at = pos2(x(tick), rect.bottom() - axis);
            painter.vline(at.x, rect.top()..=at.y, Stroke::new(1.0, tokens.line));
            let text = if tick == 0 { "0".to_owned() } else { short(tick) };
            // The last one may be at the edge.
            let (at, align) = match at.x + 16.0 > rect.right() {
                true => (pos2(rect.right(), at.y), Align2::RIGHT_TOP),
                false => (at, Align2::CENTER_TOP),
            };
            painter.text(at + vec2(0.0, 3.0), align, text, FontId::proportional(10.5), tokens.faint);
        }
        let pointer = response.hover_pos();
        let mut tip = None;
        let mut row = |top: f32, height: f32, label: &str, spent: &Spent, strong: bool| {
            let colour = if strong { tokens.ink } else { tokens.faint };
            let font = FontId::proportional(if strong { size::BODY } else { size::SMALL });
            let at = pos2(rect.left() + LABELS - 8.0, top + height / 2.0);
            painter.text(at, Align2::RIGHT_CENTER, label, font, colour);
            let hit = stack(&painter, tokens, colouring, spent, Rangef::new(top, top + height), &x, pointer);
            tip = tip.or(hit);
        };
        row(rect.top() + 2.0, bar, "mean", &delay.spent, true);
        for (at, (name, spent)) in groups.iter().enumerate() {
            row(rect.top() + 2.0 + (at + 1) as f32 * (bar + gap), bar, name, spent, true);
        }
        let mut top = rect.top() + head;
        let mut under = None;
        for (block, spent) in rows.iter().rev() {
            let chosen = cx.scene.selection.block == Some(block.key);
            row(top, bar * 0.62, &format!("#{}", block.height), spent, chosen);
            let line = Rect::from_x_y_ranges(rect.x_range(), top..=top + bar * 0.62 + gap);
            if pointer.is_some_and(|p| line.contains(p)) {
                under = Some(block.key);
            }
            if cx.scene.selection.hovered_block == Some(block.key) {
                painter.rect_filled(line.expand2(vec2(0.0, 1.0)), 2, tokens.ink.gamma_multiply(0.06));
            }
            top += bar * 0.62 + gap;
        }
        if let Some(block) = under {
            cx.point(Pick::Block(block), response.clicked());
        }
        if let Some((part, ns, total)) = tip {
            response.on_hover_ui_at_pointer(|ui| {
                ui.strong(meaning(part));
                let share = format::percent(ns as f64 / total.max(1) as f64);
                ui.label(format!("{} · {share}", format::duration(ns)));
                ui.label(format!("resource: {}", part.kind().name()));
                ui.weak("Click a row to show its block");
            });
        }
    }
}

impl Exportable for Parts {
    fn stem(&self) -> &'static str {
        "where-the-time-went"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let mean = scene.delay()?.spent;
        let names = Cause::ORDER.iter().map(|part| format!("{} (ms)", part.name()));
        let mut table =
            DataTable::new(["block".to_owned()].into_iter().chain(names).chain(["total (ms)".to_owned()]));
        let mut push = |name: String, spent: &Spent| {
            let parts = Cause::ORDER.iter().map(|part| DataCell::Num(spent.get(*part) as f64 / 1e6));
            let total = DataCell::Num(spent.total_ns() as f64 / 1e6);
            table.push([DataCell::Text(name)].into_iter().chain(parts).chain([total]).collect());
        };
        push("mean of recent blocks".to_owned(), &mean);
        scene.groups().iter().for_each(|(name, spent)| push((*name).to_owned(), spent));
        for (block, spent) in spent(scene).into_iter().rev() {
            push(format!("#{}", block.height), &spent);
        }
        Some(table)
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let mean = scene.delay()?.spent;
        let blocks = spent(scene);
        let newest = blocks.iter().rev().take(ROWS_MAX).map(|(b, spent)| (format!("#{}", b.height), *spent));
        let mut rows = vec![("mean of recent blocks".to_owned(), mean)];
        rows.extend(scene.groups().into_iter().map(|(name, spent)| (name.to_owned(), spent)));
        rows.extend(newest);
        let terms = scene.terms();
        let mut canvas = Canvas::column(
            "Where the time went",
            &format!("Until two thirds of the {} have executed the block, by cause", terms.weight),
        );
        draw_bars(&mut canvas, &rows, Some(1), &format!("time {} (ms)", terms.since_start));
        Some(canvas.finish(8.0, "Stacked bars of time by cause, one per block."))
    }
}
