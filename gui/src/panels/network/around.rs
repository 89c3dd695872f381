//! One node in the middle, its peers around it: those of its mesh near, the others further out, west on the left.

use super::Surface;
use crate::nodes::{Stage, link_tip, tip, to_segment};
use crate::paint::{Dots, Strokes};
use crate::theme::{self, size};
use crate::view::{Action, Cx};
use eframe::egui::{Align2, FontId, Pos2, Rect, Stroke, Ui, Vec2, pos2, vec2};
use sim_core::live::change::{Levels, region_name};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::selection::Pick;
use sim_engine::simulation::snapshot::{LinkLoad, MessageTotals};
use sim_report::plot::canvas::Canvas;
use sim_report::plot::svg::{Anchor, TextStyle};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme as paper;
use std::f32::consts::TAU;

/// A peer and what is known of the link.
struct Peer {
    node: u32,
    region: usize,
    /// The selected node pushes to it eagerly.
    mesh: bool,
    /// It delivered the shown block.
    came: bool,
    /// It got the shown block from the selected node.
    went: bool,
    load: LinkLoad,
    /// One-way latency without jitter, ns.
    latency_ns: u64,
    /// Direction from the middle, as a share of the way to the edge.
    at: Vec2,
}

/// The peers of a node, from west to east.
fn peers(scene: &Scene, node: u32) -> Vec<Peer> {
    let (Some(placement), Some(model)) = (scene.placement(), scene.model()) else { return Vec::new() };
    let detail = scene.snapshot().node.as_deref().filter(|d| d.node == node);
    let table = &model.network.latency;
    let own_region = placement.regions.get(node as usize).map_or(0, |r| usize::from(*r));
    let levels = Levels::at(model, scene.interventions(), scene.snapshot().now_ns).latency_ppm;
    let scaled = |ns: u64| {
        let scale = u128::from(model.network.latency_scale_ppm) * u128::from(levels) / 1_000_000;
        (u128::from(ns) * scale / 1_000_000) as u64
    };
    let peer = |other: &u32| {
        let other = *other;
        let region = usize::from(placement.regions[other as usize]);
        let load = detail.and_then(|d| d.links.iter().find(|l| l.peer == other).copied());
        Peer {
            node: other,
            region,
            mesh: detail.is_some_and(|d| d.mesh.contains(&other)),
            came: detail.is_some_and(|d| d.state.sender == other && d.state.arrived_ns > 0),
            went: scene.state(other).is_some_and(|s| s.sender == node && s.arrived_ns > 0),
            load: load.unwrap_or(LinkLoad { peer: other, ..LinkLoad::default() }),
            latency_ns: scaled(table.one_way_ns[own_region][region]),
            at: Vec2::ZERO,
        }
    };
    let mut peers: Vec<Peer> = placement.topology.neighbours(node).iter().map(peer).collect();
    peers.sort_by_key(|p| (table.regions[p.region].longitude_mdeg, p.region, p.node));
    let count = peers.len().max(1) as f32;
    let any_mesh = peers.iter().any(|p| p.mesh);
    for (rank, peer) in peers.iter_mut().enumerate() {
        let reach = if peer.mesh || !any_mesh { 0.62 } else { 1.0 };
        peer.at = reach * Vec2::angled(TAU / 2.0 + TAU * (rank as f32 + 0.5) / count);
    }
    peers
}

pub fn show(ui: &Ui, cx: &Cx<'_>, surface: &Surface, node: u32) {
    let (tokens, rect) = (cx.tokens, surface.rect);
    let painter = ui.painter_at(rect);
    let peers = peers(cx.scene, node);
    let centre = rect.center() - vec2(0.0, 8.0);
    let reach = vec2(rect.width() / 2.0 - 70.0, rect.height() / 2.0 - 34.0).max(vec2(20.0, 20.0));
    let place = |peer: &Peer| centre + peer.at * reach;
    let selection = &cx.scene.selection;
    let chosen = |peer: &Peer| selection.link == Some([node.min(peer.node), node.max(peer.node)]);
    let hovered = |peer: &Peer| selection.hovered_link == Some([node.min(peer.node), node.max(peer.node)]);
    let mut strokes = Strokes::default();
    for peer in &peers {
        let colour = match peer {
            p if p.came => tokens.accent,
            p if p.went => tokens.good,
            p if p.mesh => tokens.faint,
            _ => tokens.faint.gamma_multiply(0.4),
        };
        let strong = chosen(peer) || hovered(peer);
        let width = if strong {
            3.6
        } else if peer.came || peer.went {
            2.4
        } else {
            1.2
        };
        strokes.add(centre, place(peer), width, [colour, colour]);
    }
    strokes.paint(&painter);
    let shown_ns = cx.scene.shown_ns;
    let stage = |n: u32| cx.scene.state(n).map_or(Stage::Waiting, |s| Stage::of(s, shown_ns).0);
    let mut dots = Dots::new(ui.ctx(), peers.len() + 1);
    for peer in &peers {
        dots.add(place(peer), 5.0, stage(peer.node).colour(tokens));
    }
    dots.add(centre, 9.0, stage(node).colour(tokens));
    dots.paint(&painter);
    painter.circle_stroke(centre, 12.0, Stroke::new(2.0, tokens.accent));
    let font = FontId::proportional(10.5);
    let mut taken: Vec<Rect> = vec![Rect::from_center_size(centre, vec2(26.0, 26.0))];
    for peer in &peers {
        let at = place(peer);
        let waiting = if peer.load.waiting.messages > 0 {
            format!("{} queued", format::bytes(peer.load.waiting.bytes))
        } else {
            String::new()
        };
        let (align, offset) = if peer.at.x < -0.05 {
            (Align2::RIGHT_CENTER, vec2(-9.0, 0.0))
        } else if peer.at.x > 0.05 {
            (Align2::LEFT_CENTER, vec2(9.0, 0.0))
        } else if peer.at.y < 0.0 {
            (Align2::CENTER_BOTTOM, vec2(0.0, -8.0))
        } else {
            (Align2::CENTER_TOP, vec2(0.0, 8.0))
        };
        let name = match waiting.is_empty() {
            true => peer.node.to_string(),
            false => format!("{} · {waiting}", peer.node),
        };
        let colour = if waiting.is_empty() { tokens.faint } else { tokens.warning };
        let galley = painter.layout_no_wrap(name, font.clone(), colour);
        let label = align.anchor_size(at + offset, galley.size());
        // A name that would cover another is left out; the tooltip has it.
        if rect.contains_rect(label) && taken.iter().all(|t| !t.intersects(label)) {
            taken.push(label);
            painter.galley(label.min, galley, colour);
        }
    }
    let key = [
        ("sent the block here", tokens.accent),
        ("received it from here", tokens.good),
        ("in the mesh", tokens.faint),
    ];
    let mut x = rect.left() + 4.0;
    for (text, colour) in key {
        let y = rect.bottom() - 8.0;
        painter.hline(x..=x + 14.0, y, Stroke::new(2.2, colour));
        let at = pos2(x + 18.0, y);
        let text = painter.text(at, Align2::LEFT_CENTER, text, FontId::proportional(size::SMALL), tokens.ink);
        x = text.right() + 12.0;
    }
    point(cx, surface, node, &peers, centre, &place);
}

/// Hover and click: a peer, else the link to one.
fn point(
    cx: &Cx<'_>,
    surface: &Surface,
    node: u32,
    peers: &[Peer],
    centre: Pos2,
    place: &dyn Fn(&Peer) -> Pos2,
) {
    let Some(pointer) = surface.response.hover_pos() else { return };
    let clicked = surface.response.clicked();
    let nearest = |distance: &dyn Fn(&Peer) -> f32| {
        let nearest = peers.iter().min_by(|a, b| distance(a).total_cmp(&distance(b)));
        nearest.map(|p| (distance(p), p.node))
    };
    if let Some((_, peer)) = nearest(&|p| place(p).distance(pointer)).filter(|(d, _)| *d < 10.0) {
        cx.ask(Action::Hover(Pick::Node(Some(peer))));
        surface.response.clone().on_hover_ui_at_pointer(|ui| tip(ui, cx.scene, peer));
        if clicked {
            cx.ask(Pick::Node(Some(peer)));
        }
    } else if let Some((_, peer)) =
        nearest(&|p| to_segment(pointer, centre, place(p))).filter(|(d, _)| *d < 6.0)
    {
        cx.ask(Action::Hover(Pick::Link(node, peer)));
        let ends = [node.min(peer), node.max(peer)];
        surface.response.clone().on_hover_ui_at_pointer(|ui| link_tip(ui, cx.scene, ends));
        if clicked {
            cx.ask(Pick::Link(node, peer));
        }
    }
}

pub fn numbers(scene: &Scene, node: u32) -> Option<DataTable> {
    let model = scene.model()?;
    let mut table = DataTable::new([
        "peer",
        "region",
        "latency (ms)",
        "mesh",
        "block",
        "queued here",
        "queued here (kB)",
        "outgoing (kB)",
        "incoming (kB)",
    ]);
    let kb = |load: MessageTotals| DataCell::Num(load.bytes as f64 / 1e3);
    for peer in peers(scene, node) {
        let block = match (peer.came, peer.went) {
            (true, _) => "sent it here",
            (_, true) => "received it from here",
            _ => "",
        };
        table.push(vec![
            DataCell::Int(peer.node.into()),
            DataCell::Text(region_name(model, peer.region)),
            DataCell::Num(peer.latency_ns as f64 / 1e6),
            DataCell::Text(if peer.mesh { "yes" } else { "no" }.to_owned()),
            DataCell::Text(block.to_owned()),
            DataCell::Int(peer.load.waiting.messages.into()),
            kb(peer.load.waiting),
            kb(peer.load.going),
            kb(peer.load.coming),
        ]);
    }
    Some(table)
}

pub fn drawing(scene: &Scene, node: u32) -> Option<String> {
    let model = scene.model()?;
    let mut canvas = Canvas::column(
        &format!("Node {node} and its peers"),
        "Near: peers in its mesh; blue: sent the block here; green: received it from here. A node's colour is the block's stage there.",
    );
    let (middle, reach) = ((paper::COLUMN_WIDTH / 2.0, canvas.top + 160.0), (150.0, 140.0));
    let shown_ns = scene.shown_ns;
    let colour = |n: u32| {
        let stage = scene.state(n).map_or(Stage::Waiting, |s| Stage::of(s, shown_ns).0);
        theme::hex(stage.colour(&theme::LIGHT))
    };
    let place =
        |peer: &Peer| (middle.0 + f64::from(peer.at.x) * reach.0, middle.1 + f64::from(peer.at.y) * reach.1);
    let mut peers = peers(scene, node);
    for peer in &peers {
        let at = place(peer);
        let line = match peer {
            p if p.came => theme::LIGHT.accent,
            p if p.went => theme::LIGHT.good,
            p if p.mesh => theme::LIGHT.faint,
            _ => theme::LIGHT.waiting,
        };
        canvas.svg.line(middle, at, &theme::hex(line), if peer.came || peer.went { 2.4 } else { 1.0 }, "");
        let region = region_name(model, peer.region);
        canvas.svg.circle(at, 4.0, &colour(peer.node), 1.0, &format!("node {}, {region}", peer.node));
    }
    canvas.svg.circle(middle, 8.0, &colour(node), 1.0, &format!("node {node}"));
    peers.sort_by_key(|peer| (!peer.came, !peer.went));
    for peer in peers.iter().filter(|peer| peer.came || peer.went || peer.mesh) {
        let (anchor, shift) = if peer.at.x < 0.0 { (Anchor::End, -7.0) } else { (Anchor::Start, 7.0) };
        let (at, text) = (place(peer), format!("{} {}", peer.node, region_name(model, peer.region)));
        canvas.svg.optional_text((at.0 + shift, at.1 + 4.0), TextStyle::NOTE.at(anchor).halo(), &text);
    }
    canvas.top += 310.0;
    Some(canvas.finish(8.0, "A node and its peers."))
}
