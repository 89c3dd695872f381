//! A slot as a strip: the times of a block's stages, and the deadlines.

use crate::theme::{Tokens, size};
use eframe::egui::{Align2, FontId, Rect, Role, Sense, Stroke, Ui, WidgetInfo, pos2, vec2};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_engine::simulation::snapshot::BlockSummary;

/// Height of a row, points.
const ROW: f32 = 11.0;

pub fn show(ui: &mut Ui, scene: &Scene, tokens: &Tokens, block: &BlockSummary) {
    let consensus = scene.model().and_then(|model| model.chains.first()).map(|chain| chain.consensus.clone());
    let Some((consensus, slot_ns)) =
        consensus.and_then(|consensus| Some((consensus.clone(), consensus.slot_ns()?)))
    else {
        return;
    };
    let since = |ns: u64| ns.saturating_sub(block.slot_start_ns);
    let sent = since(block.published_ns);
    let mut rows = Vec::new();
    // From a stage's start until 95 % of the nodes had reached it.
    if let Some(voted) = block.accepted_ns[2] {
        rows.push((sent, voted, tokens.voted));
    }
    let contents = block.payload_ns.unwrap_or(sent);
    if let Some(arrived) = block.network_ns[2].map(|ns| ns + sent) {
        rows.push((contents, arrived, tokens.arrived));
        rows.extend(block.executed_ns[2].map(|executed| (arrived, executed, tokens.executed)));
    }
    let size = vec2(ui.available_width(), ROW * rows.len().max(1) as f32 + 14.0);
    let (rect, response) = ui.allocate_exact_size(size, Sense::hover());
    response.widget_info(|| WidgetInfo::labeled(Role::Image, true, "The block in its slot"));
    let painter = ui.painter_at(rect);
    let track = Rect::from_min_max(rect.min, pos2(rect.right(), rect.bottom() - 14.0));
    painter.rect_filled(track, 2, tokens.raised);
    let last_ns = rows.iter().map(|row| row.1).max().unwrap_or(0).max(slot_ns);
    let x = |ns: u64| track.left() + ns as f32 / last_ns as f32 * track.width();
    for (at, (from, to, colour)) in rows.into_iter().enumerate() {
        let top = track.top() + ROW * at as f32 + 2.0;
        let bar = Rect::from_min_max(pos2(x(from), top), pos2(x(to).max(x(from) + 2.0), top + ROW - 4.0));
        painter.rect_filled(bar, 1, colour);
    }
    let (font, mut free) = (FontId::proportional(size::SMALL - 1.5), rect.left());
    let mut all = Vec::new();
    for (ns, name) in consensus.deadlines() {
        painter.vline(x(ns), track.y_range(), Stroke::new(1.0, tokens.warning));
        let text = format::duration(ns);
        let width = painter.layout_no_wrap(text.clone(), font.clone(), tokens.faint).size().x;
        let left = (x(ns) - width / 2.0).clamp(rect.left(), rect.right() - width);
        if left >= free {
            painter.text(pos2(left, rect.bottom()), Align2::LEFT_BOTTOM, &text, font.clone(), tokens.faint);
            free = left + width + 4.0;
        }
        all.push(format!("{name}: {text}"));
    }
    response.on_hover_text(all.join("\n"));
}
