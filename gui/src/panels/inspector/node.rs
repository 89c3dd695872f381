//! A node: its queues, how the shown block came to it, its links.

use super::{loads, node_link, rows, section, title, waterfall};
use crate::theme::Tokens;
use crate::view::Cx;
use eframe::egui::{Align, Grid, Label, Rect, RichText, Role, Sense, Ui, WidgetInfo, vec2};
use sim_core::Model;
use sim_core::live::change::{class_name, region_name};
use sim_core::live::format;
use sim_core::live::late::Deadline;
use sim_core::live::selection::Pick;
use sim_engine::simulation::snapshot::{BlockSummary, NO_SENDER, NodeDetail, PartsWith};
use sim_model::net::message::MessageKind;

pub fn show(ui: &mut Ui, cx: &Cx<'_>, model: &Model, detail: &NodeDetail) {
    let tokens = cx.tokens;
    let region = region_name(model, detail.region as usize);
    let class = class_name(model, detail.class as usize);
    title(ui, tokens, &format!("Node {}", detail.node), &format!("{region} · {class}"));

    if let Some(block) = cx.scene.block().cloned() {
        let way = cx.scene.snapshot().imports.steps(&detail.way);
        let deadline =
            Deadline::of(cx.scene).filter(|deadline| deadline.is_missed(detail.node, &detail.state));
        let missed = deadline.map(|deadline| (deadline.sentence(detail.node, &detail.state), tokens.warning));
        for (sentence, colour) in
            missed.into_iter().chain(waterfall::sentence(&way).map(|text| (text, tokens.ink)))
        {
            ui.add(Label::new(RichText::new(sentence).size(12.0).color(colour)).wrap());
        }
        section(ui, tokens, &format!("Block {} here", block.height));
        arrival(ui, cx, &block, detail);
        if !detail.way.is_empty() {
            section(ui, tokens, "How it arrived: chain of causes");
            waterfall::show(ui, tokens, &way, &block);
        }
    }
    section(ui, tokens, "Queues now");
    queue(ui, tokens, "uplink", detail.uplink_queue_ns, &bytes_of(detail.uplink_queue_ns, detail.up_bps));
    queue(
        ui,
        tokens,
        "downlink",
        detail.downlink_queue_ns,
        &bytes_of(detail.downlink_queue_ns, detail.down_bps),
    );
    queue(ui, tokens, "cores", detail.cpu_queue_ns, "");
    ui.add_space(2.0);
    loads(
        ui,
        tokens,
        "waiting",
        [("at the uplink", &detail.queues.uplink), ("at the downlink", &detail.queues.downlink)],
    );
    let busy = |ns: u64| format::percent(ns as f64 / detail.measured_ns as f64);
    let utilisation = match detail.measured_ns {
        0 => "not measured yet".to_owned(),
        _ => format!("uplink {}, cores {}", busy(detail.uplink_busy_ns), busy(detail.cpu_busy_ns)),
    };
    let terms = cx.scene.terms();
    let mut facts = vec![
        (
            "links",
            format!("{} up, {} down", format::bits_per_s(detail.up_bps), format::bits_per_s(detail.down_bps)),
        ),
        ("utilisation", utilisation),
        (terms.weight, format::count(detail.stake)),
        (
            "timely votes",
            format!("{} of {}", format::count(detail.votes_timely), format::count(detail.votes_due)),
        ),
        (
            "duplicate copies",
            format!(
                "{} of {}",
                format::count(detail.duplicates),
                format::count(detail.duplicates + detail.first_arrivals)
            ),
        ),
    ];
    facts.retain(|(name, _)| terms.has_votes || *name != "timely votes");
    if detail.host_speed_ppm != 1_000_000 {
        let speed = detail.host_speed_ppm as f64 / 1e6;
        facts.insert(1, ("execution speed", format!("{speed:.2}x that of its class")));
    }
    rows(ui, tokens, "node", &facts);
    section(ui, tokens, "Bytes by kind");
    Grid::new("bytes").num_columns(3).spacing([14.0, 2.0]).show(ui, |ui| {
        for kind in MessageKind::ALL {
            let both = [detail.sent_bytes[kind as usize], detail.received_bytes[kind as usize]];
            ui.label(RichText::new(kind.name()).size(12.0).color(tokens.faint));
            ui.label(RichText::new(format!("{} sent", format::bytes(both[0]))).size(12.0).color(tokens.ink));
            ui.label(
                RichText::new(format!("{} received", format::bytes(both[1]))).size(12.0).color(tokens.ink),
            );
            ui.end_row();
        }
    });
    neighbours(ui, cx, model, detail);
}

/// Bytes that take `ns` on a link.
fn bytes_of(ns: u64, bps: u64) -> String {
    format::bytes((u128::from(ns) * u128::from(bps) / 8_000_000_000) as u64)
}

/// A queue as a bar; a second fills it.
fn queue(ui: &mut Ui, tokens: &Tokens, name: &str, ns: u64, note: &str) {
    ui.horizontal(|ui| {
        ui.add_sized(
            [62.0, 14.0],
            Label::new(RichText::new(name).size(12.0).color(tokens.faint)).halign(Align::LEFT),
        );
        let (rect, response) = ui.allocate_exact_size(vec2(120.0, 9.0), Sense::hover());
        response.widget_info(|| WidgetInfo::labeled(Role::ProgressIndicator, true, format!("{name} queue")));
        ui.painter().rect_filled(rect, 3, tokens.raised);
        let share = (ns as f32 / 1e9).min(1.0);
        let colour = if share > 0.5 {
            tokens.error
        } else if share > 0.1 {
            tokens.warning
        } else {
            tokens.good
        };
        let full = Rect::from_min_size(rect.min, vec2(rect.width() * share, rect.height()));
        ui.painter().rect_filled(full, 3, colour);
        let text = if ns == 0 { "empty".to_owned() } else { format!("{}  {note}", format::duration(ns)) };
        ui.label(RichText::new(text).size(12.0).color(tokens.ink));
    });
}

/// When it came, from whom, and what happened to it.
fn arrival(ui: &mut Ui, cx: &Cx<'_>, block: &BlockSummary, detail: &NodeDetail) {
    let tokens = cx.tokens;
    let state = detail.state;
    let after = |ns: u64| match ns {
        0 => "not yet".to_owned(),
        ns => format!("{} into the slot", format::duration(ns.saturating_sub(block.slot_start_ns))),
    };
    if block.key.proposer == detail.node {
        rows(
            ui,
            tokens,
            "made",
            &[
                ("proposed", after(block.published_ns)),
                ("executed", after(state.executed_ns)),
                ("final", after(state.final_ns)),
            ],
        );
        return;
    }
    if state.sender != NO_SENDER && detail.parts.is_empty() {
        ui.horizontal(|ui| {
            ui.label(RichText::new("first copy from").size(12.0).color(tokens.faint));
            node_link(ui, cx, state.sender, "");
        });
    }
    let arrived = match state.parts_percent {
        0 => after(state.arrived_ns),
        percent => format!("{percent} % of its chunks received"),
    };
    let mut list = vec![("arrived", arrived), ("executed", after(state.executed_ns))];
    if state.voted_ns > 0 {
        list.push(("voted", after(state.voted_ns)));
    }
    list.push(("final", after(state.final_ns)));
    rows(ui, tokens, "arrival", &list);
    served(ui, cx, detail);
}

/// How many chunks of the block each peer delivered here first, and who got them from here.
fn served(ui: &mut Ui, cx: &Cx<'_>, detail: &NodeDetail) {
    const SHOWN: usize = 8;
    let count: [fn(&PartsWith) -> u32; 2] = [|with| with.came, |with| with.went];
    for (what, count) in ["chunks from", "chunks to"].into_iter().zip(count) {
        let mut with: Vec<&PartsWith> = detail.parts.iter().filter(|with| count(with) > 0).collect();
        with.sort_by_key(|with| (std::cmp::Reverse(count(with)), with.peer));
        if with.is_empty() {
            continue;
        }
        ui.horizontal_wrapped(|ui| {
            ui.label(RichText::new(what).size(12.0).color(cx.tokens.faint));
            for with in with.iter().take(SHOWN) {
                node_link(ui, cx, with.peer, &count(with).to_string());
            }
            if with.len() > SHOWN {
                let text = format!("and {} more", with.len() - SHOWN);
                ui.label(RichText::new(text).size(12.0).color(cx.tokens.faint));
            }
        });
    }
}

/// The links of a node: to whom, how far, whether the block came or went over it first, what waits for it.
fn neighbours(ui: &mut Ui, cx: &Cx<'_>, model: &Model, detail: &NodeDetail) {
    let tokens = cx.tokens;
    let Some(placement) = cx.scene.placement().cloned() else { return };
    let list = placement.topology.neighbours(detail.node);
    section(ui, tokens, &format!("Links ({}; {} in the mesh)", list.len(), detail.mesh.len()));
    Grid::new("links").num_columns(4).spacing([10.0, 2.0]).show(ui, |ui| {
        for &other in list.iter().take(60) {
            let region = usize::from(placement.regions[other as usize]);
            let mesh = if detail.mesh.contains(&other) { "mesh" } else { "" };
            let name = RichText::new(format!("{other} {mesh}")).size(12.0);
            let link = ui
                .link(name)
                .on_hover_text("Show this link; mesh: this node forwards new messages to it immediately");
            let label = format!("Link to node {other}");
            link.widget_info(|| WidgetInfo::labeled(Role::Link, true, label.clone()));
            if link.hovered() || link.clicked() {
                cx.point(Pick::Link(detail.node, other), link.clicked());
            }
            ui.label(RichText::new(region_name(model, region)).size(12.0).color(tokens.faint));
            let came = detail.state.sender == other && detail.state.arrived_ns > 0;
            let went = cx.scene.state(other).is_some_and(|s| s.sender == detail.node && s.arrived_ns > 0);
            let text = match (came, went) {
                (true, _) => "sent it here",
                (_, true) => "received it",
                _ => "",
            };
            ui.label(RichText::new(text).size(12.0).color(if came { tokens.accent } else { tokens.good }));
            let load = detail.links.iter().find(|l| l.peer == other);
            let bytes = |what: &str, bytes: u64| match bytes {
                0 => String::new(),
                bytes => format!("{} {what} ", format::bytes(bytes)),
            };
            let text = load.map_or_else(String::new, |l| {
                bytes("queued", l.waiting.bytes)
                    + &bytes("outgoing", l.going.bytes)
                    + &bytes("incoming", l.coming.bytes)
            });
            ui.label(RichText::new(text).size(12.0).color(tokens.ink));
            ui.end_row();
        }
    });
}
