//! The map's captions: names of regions, the shown block, and the legend.

use crate::map::Places;
use crate::nodes::Stage;
use crate::theme::{Tokens, size};
use eframe::egui::{Align2, FontId, Painter, Pos2, Rect, pos2, vec2};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_model::net::params::Region;

pub fn region_names(painter: &Painter, regions: &[Region], tokens: &Tokens, places: &Places, rect: Rect) {
    let font = FontId::proportional(10.5);
    let mut taken: Vec<Rect> = places
        .regions
        .iter()
        .map(|(_, centre, radius)| Rect::from_center_size(*centre, vec2(*radius, *radius) * 1.5))
        .collect();
    // What the caption and the legend cover.
    taken.push(Rect::from_min_max(rect.left_bottom() - vec2(0.0, 34.0), rect.right_bottom()));
    taken.push(Rect::from_min_max(rect.left_top(), rect.right_top() + vec2(0.0, 46.0)));
    for (region, centre, radius) in &places.regions {
        let name = format::name(&regions[*region].name);
        let galley = painter.layout_no_wrap(name, font.clone(), tokens.faint);
        let (w, h) = (galley.size().x, galley.size().y);
        let candidates = [
            pos2(centre.x - w / 2.0, centre.y + radius + 1.0),
            pos2(centre.x - w / 2.0, centre.y - radius - h - 1.0),
            pos2(centre.x + radius + 3.0, centre.y - h / 2.0),
            pos2(centre.x - radius - w - 3.0, centre.y - h / 2.0),
        ];
        let free = |at: &Pos2| {
            let label = Rect::from_min_size(*at, vec2(w, h));
            rect.contains_rect(label) && taken.iter().all(|t| !t.intersects(label.shrink(1.0)))
        };
        if let Some(at) = candidates.into_iter().find(free) {
            taken.push(Rect::from_min_size(at, vec2(w, h)));
            painter.galley(at, galley, tokens.faint);
        }
    }
}

/// The shown block and its progress.
pub fn caption(painter: &Painter, scene: &Scene, tokens: &Tokens, rect: Rect) {
    let at = rect.left_top() + vec2(12.0, 10.0);
    let Some(block) = scene.block() else {
        let text = "No block yet";
        painter.text(at, Align2::LEFT_TOP, text, FontId::proportional(15.0), tokens.ink);
        return;
    };
    let shown_ns = scene.shown_ns;
    let since = shown_ns.saturating_sub(block.slot_start_ns);
    let title = format!("{} {}", if scene.has_rollups() { "L1 block" } else { "Block" }, block.height);
    let title = painter.text(at, Align2::LEFT_TOP, title, FontId::proportional(15.0), tokens.ink);
    let width = rect.width() - 24.0;
    let phase =
        if block.published_ns == 0 || shown_ns < block.published_ns { "being built" } else { "published" };
    let relay = block.relay.map_or_else(String::new, |node| format!(" through relay {node}"));
    let terms = scene.terms();
    let slot = if terms.has_votes { format!("slot {}, ", block.key.slot) } else { String::new() };
    let since = format!("{} {}", format::duration(since), terms.since_start);
    let facts = format!(
        "{slot}{phase} by node {}{relay} · {} · {}gas · {} · {since}",
        block.key.proposer,
        format::bytes(block.size_bytes),
        format::prefixed(block.gas_used as f64),
        format::plural(block.transactions, "transaction"),
    );
    if scene.selection.block.is_some() {
        let at = title.right_center() + vec2(10.0, 0.0);
        let note = "pinned; N follows the newest block";
        painter.text(at, Align2::LEFT_CENTER, note, FontId::proportional(size::SMALL), tokens.accent);
    }
    let below = title.left_bottom() + vec2(0.0, 2.0);
    let font = FontId::proportional(size::SMALL);
    let mut facts = painter.layout_no_wrap(facts, font.clone(), tokens.faint);
    if facts.size().x > width {
        facts = painter.layout_no_wrap(since, font, tokens.faint);
    }
    // Nodes of the far north may be drawn here.
    let ground = Rect::from_min_size(below, facts.size()).expand2(vec2(4.0, 1.0));
    painter.rect_filled(ground, 3, tokens.sea.gamma_multiply(0.75));
    painter.galley(below, facts, tokens.faint);
}

pub fn legend(painter: &Painter, tokens: &Tokens, rect: Rect, counts: [u32; 7], scene: &Scene) {
    let mut x = rect.left() + 14.0;
    let y = rect.bottom() - 15.0;
    let font = FontId::proportional(size::SMALL);
    let ground = Rect::from_min_max(pos2(rect.left(), y - 13.0), rect.right_bottom());
    painter.rect_filled(ground, 0.0, tokens.sea.gamma_multiply(0.8));
    let stages = Stage::ALL.into_iter().filter(|stage| *stage != Stage::Voted || scene.terms().has_votes);
    let stages =
        stages.filter(|_| !scene.has_rollups()).map(|s| (s.name(), s.colour(tokens), counts[s as usize]));
    let troubles =
        [("late vote", tokens.error, counts[6]), ("down", tokens.error.gamma_multiply(0.55), counts[5])];
    // With little room, empty entries are left out first, and then the labels.
    let roomy = rect.width() >= 520.0;
    for (name, colour, count) in stages.chain(troubles.into_iter().filter(|(.., count)| *count > 0)) {
        if !roomy && count == 0 {
            continue;
        }
        painter.circle_filled(pos2(x, y), 4.2, colour);
        let mut text = format!("{name} {}", format::count(count.into()));
        if rect.width() < 300.0 {
            text = format::count(count.into());
        }
        let text = painter.text(pos2(x + 9.0, y), Align2::LEFT_CENTER, text, font.clone(), tokens.ink);
        x = text.right() + if roomy { 18.0 } else { 10.0 };
    }
    let snapshot = scene.snapshot();
    let under_way = snapshot.copies_under_way;
    let mut note = if under_way > 0 {
        let copies = if under_way == 1 { "copy" } else { "copies" };
        let of_parts = match snapshot.parts {
            0 => String::new(),
            parts => format!(" of {} chunks", format::count(parts.into())),
        };
        format!("{} {copies}{of_parts} in flight", format::count(under_way.into()))
    } else {
        String::new()
    };
    if snapshot.states_every > 1 {
        let part =
            format!("1 in {} of {} nodes shown", snapshot.states_every, format::count(snapshot.nodes.into()));
        note = if note.is_empty() { part } else { format!("{note} · {part}") };
    }
    let note = painter.layout_no_wrap(note, font, tokens.faint);
    let at = pos2(rect.right() - 12.0 - note.size().x, y - note.size().y / 2.0);
    if at.x > x {
        painter.galley(at, note, tokens.faint);
    }
}
