//! The lane of the nodes that are down, or back but still behind.

use crate::theme::Tokens;
use eframe::egui::{Align2, FontId, Painter, Rect, pos2};
use sim_core::live::format;

/// The height of the lane, points. It is always there, so that nothing moves when a node fails.
pub const HEIGHT: f32 = 10.0;

/// From a time on, ns: the nodes that are down, and those that are behind.
type Step = (u64, [u32; 2]);

/// Draws the steps, the last until `known_ns`. Bar heights are relative to the maximum. `x` maps a time to a position.
pub fn draw(
    painter: &Painter,
    tokens: &Tokens,
    steps: &[Step],
    known_ns: u64,
    rect: Rect,
    x: &impl Fn(u64) -> f32,
) {
    let most = steps.iter().map(|(_, [down, behind])| down + behind).max().unwrap_or(0).max(1) as f32;
    let ends = steps.iter().skip(1).map(|(ns, _)| *ns).chain([known_ns]);
    for ((from_ns, counts), until_ns) in steps.iter().zip(ends) {
        let (left, mut bottom) = (x(*from_ns), rect.bottom());
        let right = x(until_ns).max(left + 1.0);
        for (count, colour) in
            counts.iter().zip([tokens.error, tokens.warning]).filter(|(count, _)| **count > 0)
        {
            let top = bottom - (rect.height() * *count as f32 / most).max(1.0);
            painter.rect_filled(Rect::from_x_y_ranges(left..=right, top..=bottom), 0, colour);
            bottom = top;
        }
    }
    if let Some(text) = latest(steps) {
        let at = pos2(x(known_ns), rect.center().y);
        let font = FontId::proportional(10.0);
        let label = painter.layout_no_wrap(text, font, tokens.ink);
        let mut place = Align2::LEFT_CENTER.anchor_size(at + [6.0, 0.0].into(), label.size());
        place = place.translate([(rect.right() - place.right()).min(0.0), 0.0].into());
        painter.rect_filled(place, 2, tokens.panel.gamma_multiply(0.85));
        painter.galley(place.min, label, tokens.ink);
    }
}

/// The last step in words; `None` if no node was ever down.
fn latest(steps: &[Step]) -> Option<String> {
    let nodes = |count: u32| format::plural(count, "node");
    Some(match *steps.last()? {
        (done_ns, [0, 0]) => {
            let returned = steps.iter().rposition(|(_, [down, _])| *down > 0)? + 1;
            match done_ns - steps[returned].0 {
                // They had missed nothing, or were not observed.
                0 => "nodes were down".to_owned(),
                ns => format!("nodes were down, and caught up in {}", format::duration(ns)),
            }
        }
        (_, [down, 0]) => format!("{} down", nodes(down)),
        (_, [0, behind]) => format!("{} behind", nodes(behind)),
        (_, [down, behind]) => format!("{} down, {behind} behind", nodes(down)),
    })
}
