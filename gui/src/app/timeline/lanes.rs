//! A lane for each rollup below the L1's: its blocks in the upper part, and below them the stages of its batches.

use crate::theme::Tokens;
use eframe::egui::{Align2, FontId, Mesh, Painter, Rect, Shape, pos2};
use sim_core::live::venues::Venues;
use std::sync::Arc;

/// The height of a lane, and the maximum of all together, points.
const LANE: f32 = 15.0;
const HEIGHT_MAX: f32 = 96.0;
/// Blocks closer than this are drawn as one, points.
const APART: f32 = 3.0;

/// The height of this many lanes, points.
pub fn height(lanes: usize) -> f32 {
    (lanes as f32 * LANE).min(HEIGHT_MAX)
}

/// What the lanes depend on.
#[derive(Clone, Copy, PartialEq)]
pub struct Key {
    /// Identifies the run by its generation, epoch and lane.
    pub run: [u64; 3],
    /// How far the run is known.
    pub known_ns: u64,
    /// The range of time that is shown.
    pub range_ns: [u64; 2],
    pub rect: Rect,
    pub is_dark: bool,
}

/// The lanes as they were drawn last.
#[derive(Default)]
pub struct Lanes(Option<(Key, Arc<Mesh>)>);

impl Lanes {
    /// Draws them into the key's rectangle. `x` maps a time to a position.
    pub fn draw(
        &mut self,
        painter: &Painter,
        tokens: &Tokens,
        venues: &Venues,
        key: Key,
        x: &impl Fn(u64) -> f32,
    ) {
        self.0.take_if(|(cached_key, _)| *cached_key != key);
        let (_, mesh) = self.0.get_or_insert_with(|| (key, Arc::new(mesh(tokens, venues, key, x))));
        painter.add(Shape::Mesh(Arc::clone(mesh)));
    }
}

/// Writes the names of the lanes, if they are high enough.
pub fn names(painter: &Painter, tokens: &Tokens, venues: &Venues, rect: Rect) {
    let high = rect.height() / venues.list.len() as f32;
    for (at, venue) in venues.list.iter().enumerate().filter(|_| high >= 9.0) {
        let name = painter.layout_no_wrap(
            venue.name.clone(),
            FontId::proportional(high.min(12.0) - 1.5),
            tokens.lane(at + 1),
        );
        let label = Align2::RIGHT_CENTER
            .anchor_size(pos2(rect.right() - 3.0, rect.top() + (at as f32 + 0.5) * high), name.size());
        painter.rect_filled(label, 2, tokens.panel.gamma_multiply(0.85));
        painter.galley(label.min, name, tokens.ink);
    }
}

fn mesh(tokens: &Tokens, venues: &Venues, key: Key, x: &impl Fn(u64) -> f32) -> Mesh {
    let Key { known_ns, range_ns: [from_ns, to_ns], rect, .. } = key;
    let (mut mesh, high) = (Mesh::default(), rect.height() / venues.list.len() as f32);
    for (at, venue) in venues.list.iter().enumerate() {
        let y = |share: f32| rect.top() + (at as f32 + share) * high;
        mesh.add_colored_rect(Rect::from_x_y_ranges(rect.x_range(), y(0.0)..=y(0.92)), tokens.raised);
        let mut free = f32::MIN;
        for block in &venue.blocks_until(to_ns)[venue.blocks_until(from_ns).len()..] {
            let left = x(block.at_ns);
            if left >= free {
                mesh.add_colored_rect(
                    Rect::from_x_y_ranges(left..=left + APART - 1.0, y(0.06)..=y(0.6)),
                    tokens.lane(at + 1),
                );
                free = left + APART;
            }
        }
        // The wait for the L1 is drawn over the wait for finality, which is longer and overlaps the next batches.
        for (stage, colour) in [(1, tokens.voted), (0, tokens.arrived)] {
            for (closed_ns, [posted_ns, final_ns]) in &venue.batches {
                let Some(begin_ns) = [Some(*closed_ns), *posted_ns][stage] else { continue };
                let end_ns = [posted_ns, final_ns][stage].unwrap_or(known_ns);
                if begin_ns <= to_ns && end_ns >= from_ns {
                    let [left, right] = [begin_ns.max(from_ns), end_ns.min(to_ns)].map(x);
                    mesh.add_colored_rect(
                        Rect::from_x_y_ranges(left..=right.max(left + 1.5), y(0.66)..=y(0.92)),
                        colour,
                    );
                }
            }
        }
    }
    mesh
}
