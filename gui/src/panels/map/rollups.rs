//! Rollups on the map: sequencers, followers, where their users are, and the flows over bridges.

use crate::map::{Places, Projection};
use crate::paint::{Strokes, on_arc};
use crate::theme::{Tokens, size};
use eframe::egui::{Align2, Color32, FontId, Painter, Pos2, Rect, Shape, Stroke, StrokeKind, Vec2, vec2};
use sim_core::live::scene::Scene;
use sim_core::live::venues::{Venue, Venues};

/// The maximum numbers of lines from users, flows over bridges, and names that are drawn.
const LINES_MAX: usize = 60;
const FLOWS_MAX: usize = 12;
const NAMES_MAX: usize = 10;
/// A sequencer lights up for this long after a block, simulated ns.
const FLASH_NS: u64 = 90_000_000;
/// The longitude and the latitude at which venues without a sequencer are drawn.
const MID_ATLANTIC: [f32; 2] = [-38.0, 22.0];
/// What the marks mean.
pub const LEGEND: &str = "Squares are venues, sized by their users and at sea without a sequencer. Rings are followers. Lines come from users; dashed ones are bridges.";

/// The n-th place around a centre, so that marks in one place stay apart.
fn around(centre: Pos2, n: usize, step: f32) -> Pos2 {
    centre + step * (n as f32).sqrt() * Vec2::angled(n as f32 * 2.4)
}

fn arc(strokes: &mut Strokes, [from, to]: [Pos2; 2], width: f32, colour: Color32) {
    const PIECES: u8 = 10;
    for piece in 0..PIECES {
        let [a, b] = [piece, piece + 1].map(|n| on_arc(from, to, 0.12, f32::from(n) / f32::from(PIECES)));
        strokes.add(a, b, width, [colour; 2]);
    }
}

/// Draws them over the nodes of the L1.
pub fn draw(
    painter: &Painter,
    scene: &Scene,
    tokens: &Tokens,
    places: &Places,
    projection: &Projection,
    venues: &Venues,
) {
    let (Some(model), Some(placement)) = (scene.model(), scene.placement()) else { return };
    let region = |index: usize| {
        let site = &model.network.latency.regions[index];
        let disc = places.regions.iter().find(|disc| disc.0 == index).map(|disc| disc.1);
        disc.unwrap_or_else(|| {
            projection.position([site.longitude_mdeg as f32 / 1e3, site.latitude_mdeg as f32 / 1e3])
        })
    };
    let mut taken = vec![0; model.network.latency.regions.len()];
    let mut next = |index: usize, step: f32| {
        taken[index] += 1;
        around(region(index), taken[index] - 1, step)
    };
    let step = if venues.list.len() > 12 { 8.0 } else { 20.0 };
    let mut at_sea = 0;
    let place = |venue: &Venue| match venue.sequencer {
        Some(node) => next(placement.regions[node as usize].into(), step),
        None => {
            at_sea += 1;
            around(projection.position(MID_ATLANTIC), at_sea - 1, step)
        }
    };
    let sequencers: Vec<Pos2> = venues.list.iter().map(place).collect();
    let colour = |at: usize| tokens.lane(at + 1);

    let users = venues
        .list
        .iter()
        .enumerate()
        .flat_map(|(at, venue)| venue.regions.iter().map(move |(region, count)| (*count, *region, at)));
    let mut users: Vec<(u64, usize, usize)> = users.filter(|(count, ..)| *count > 0).collect();
    users.sort_unstable_by(|a, b| b.cmp(a));
    let mut strokes = Strokes::default();
    for (count, from, at) in users.iter().take(LINES_MAX) {
        let weight = (*count as f32 / users[0].0 as f32).sqrt();
        arc(
            &mut strokes,
            [region(*from), sequencers[*at]],
            0.6 + 2.0 * weight,
            colour(*at).gamma_multiply(0.15 + 0.4 * weight),
        );
    }
    strokes.paint(painter);
    let mut flows: Vec<_> = venues.flows.iter().collect();
    flows.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    for (ends, count) in flows.iter().take(FLOWS_MAX) {
        let width = 0.8 + 1.6 * **count as f32 / *flows[0].1 as f32;
        painter.extend(Shape::dashed_line(
            &ends.map(|at| sequencers[at]),
            Stroke::new(width, tokens.ink),
            5.0,
            4.0,
        ));
    }

    let mut labels: Vec<Rect> = Vec::new();
    for (at, (venue, centre)) in venues.list.iter().zip(&sequencers).enumerate() {
        for follower in venue.followers.iter().take(8) {
            painter.circle_stroke(
                next(*follower, step * 0.6) + vec2(0.0, 9.0),
                3.0,
                Stroke::new(1.4, colour(at)),
            );
        }
        let is_fresh = venue
            .blocks_until(scene.shown_ns)
            .last()
            .is_some_and(|block| scene.shown_ns - block.at_ns < FLASH_NS);
        let square = Rect::from_center_size(*centre, Vec2::splat(6.0 + 14.0 * (venue.users as f32).sqrt()));
        let (fill, edge) = match scene.is_down(venue) {
            true => (tokens.sea, tokens.error),
            false => (colour(at), if is_fresh { tokens.ink } else { tokens.sea }),
        };
        painter.rect(square, 2, fill, Stroke::new(1.5, edge), StrokeKind::Outside);
    }
    for (at, (venue, centre)) in
        venues.list.iter().zip(&sequencers).enumerate().filter(|_| venues.list.len() <= NAMES_MAX)
    {
        let name = venue.name.clone() + if scene.is_down(venue) { " (down)" } else { "" };
        let name = painter.layout_no_wrap(name, FontId::proportional(size::SMALL), colour(at));
        let sides = [(Align2::LEFT_CENTER, 13.0), (Align2::RIGHT_CENTER, -13.0)];
        let sides = sides.map(|(anchor, dx)| anchor.anchor_size(*centre + vec2(dx, 0.0), name.size()));
        let is_free = |label: &Rect| {
            !labels.iter().any(|placed| placed.intersects(*label))
                && !sequencers.iter().any(|sequencer| label.expand(4.0).contains(*sequencer))
        };
        if let Some(label) = sides.into_iter().find(is_free) {
            painter.rect_filled(label.expand(1.0), 2, tokens.sea.gamma_multiply(0.8));
            painter.galley(label.min, name, colour(at));
            labels.push(label);
        }
    }
}
