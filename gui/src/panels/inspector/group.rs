//! Nodes that were brushed, against the rest.

use super::{node_link, rows, section, title};
use crate::nodes::Stage;
use crate::theme::{Tokens, size};
use crate::view::Cx;
use eframe::egui::{Grid, Rect, RichText, Role, Sense, Ui, WidgetInfo, vec2};
use sim_core::Model;
use sim_core::live::change::region_name;
use sim_core::live::format;
use sim_engine::simulation::snapshot::{CauseKind, GroupDetail, Spent};
use sim_report::plot::table::{DataCell, DataTable};
use std::collections::BTreeMap;

pub fn show(ui: &mut Ui, cx: &Cx<'_>, model: &Model) {
    let tokens = cx.tokens;
    let Some(placement) = cx.scene.placement().cloned() else { return };
    let nodes = cx.scene.selection.nodes.clone();
    title(ui, tokens, &format::plural(nodes.len() as u64, "node"), "compared with the others");
    if let Some(groups) = cx.scene.snapshot().groups.clone() {
        compare(ui, tokens, &groups);
        section(ui, tokens, "Mean time of a node by resource");
        let spent = cx.scene.groups();
        let longest = spent.iter().map(|group| group.1.total_ns()).max().unwrap_or(1);
        for (name, spent) in &spent {
            bar(ui, tokens, name, spent, longest);
        }
    } else {
        rows(ui, tokens, "no block", &[("comparison", "starts with the first block".to_owned())]);
    }
    section(ui, tokens, "By region");
    let shown_ns = cx.scene.shown_ns;
    let mut by_region: BTreeMap<usize, [u32; 5]> = BTreeMap::new();
    for node in &nodes {
        let region = placement.regions.get(*node as usize).map_or(0, |r| usize::from(*r));
        let stage = cx.scene.state(*node).map_or(Stage::Waiting, |s| Stage::of(s, shown_ns).0);
        by_region.entry(region).or_default()[stage as usize] += 1;
    }
    Grid::new("brushed").num_columns(6).spacing([10.0, 2.0]).show(ui, |ui| {
        ui.label("");
        for stage in Stage::ALL {
            ui.label(RichText::new(stage.name()).size(size::SMALL).color(tokens.faint));
        }
        ui.end_row();
        for (region, counts) in by_region {
            ui.label(RichText::new(region_name(model, region)).size(12.0).color(tokens.faint));
            for count in counts {
                ui.label(RichText::new(format::count(count.into())).size(12.0).color(tokens.ink));
            }
            ui.end_row();
        }
    });
    slowest(ui, cx);
}

fn compare(ui: &mut Ui, tokens: &Tokens, groups: &[GroupDetail; 2]) {
    Grid::new("groups").num_columns(3).spacing([14.0, 2.0]).show(ui, |ui| {
        for head in ["", "selected", "others"] {
            ui.label(RichText::new(head).size(size::SMALL).color(tokens.faint));
        }
        ui.end_row();
        for (name, value) in LINES {
            ui.label(RichText::new(name).size(12.0).color(tokens.faint));
            for group in groups {
                ui.label(RichText::new(value(group)).size(12.0).color(tokens.ink));
            }
            ui.end_row();
        }
    });
}

/// What is compared: name and value.
type Line = (&'static str, fn(&GroupDetail) -> String);

const LINES: [Line; 8] = [
    ("nodes", |g| format::count(g.nodes.into())),
    ("received it", |g| of(g.progress.arrived, g.nodes)),
    ("median arrival", |g| format::maybe(g.arrived_ns[0])),
    ("p95 arrival", |g| format::maybe(g.arrived_ns[2])),
    ("executed it", |g| of(g.progress.executed, g.nodes)),
    ("median executed", |g| format::maybe(g.executed_ns[0])),
    ("p95 executed", |g| format::maybe(g.executed_ns[2])),
    ("first copy from the same group", |g| of(g.from_inside, g.progress.arrived)),
];

fn of(part: u32, all: u32) -> String {
    if all == 0 { "-".to_owned() } else { format::percent(f64::from(part) / f64::from(all)) }
}

/// The mean time of a node as a bar, by resource.
fn bar(ui: &mut Ui, tokens: &Tokens, name: &str, spent: &Spent, longest_ns: u64) {
    ui.horizontal(|ui| {
        ui.add_sized(
            [54.0, 14.0],
            eframe::egui::Label::new(RichText::new(name).size(12.0).color(tokens.faint)),
        );
        let width = (ui.available_width() - 66.0).max(20.0);
        let (rect, response) = ui.allocate_exact_size(vec2(width, 13.0), Sense::hover());
        let total = spent.total_ns();
        response.widget_info(|| {
            WidgetInfo::labeled(Role::Image, true, format!("{name}: {}", format::duration(total)))
        });
        let share = |kind| spent.of(kind) as f64 / total.max(1) as f64;
        let full = width * total as f32 / longest_ns as f32;
        let mut left = rect.left();
        for kind in CauseKind::ALL {
            let piece = full * share(kind) as f32;
            let at = Rect::from_min_size(eframe::egui::pos2(left, rect.top()), vec2(piece, rect.height()));
            ui.painter().rect_filled(at, 0, tokens.cause_kind(kind));
            left += piece;
        }
        response.on_hover_ui(|ui| {
            for kind in CauseKind::ALL {
                ui.label(format!("{} {}", kind.name(), format::percent(share(kind))));
            }
        });
        ui.label(RichText::new(format::duration(total)).size(12.0).color(tokens.ink));
    });
}

fn slowest(ui: &mut Ui, cx: &Cx<'_>) {
    let tokens = cx.tokens;
    section(ui, tokens, "Slowest nodes");
    let scene = &cx.scene;
    let time =
        |n: &u32| scene.state(*n).map(|s| (if s.executed_ns == 0 { u64::MAX } else { s.executed_ns }, *n));
    let mut slowest: Vec<(u64, u32)> = scene.selection.nodes.iter().filter_map(time).collect();
    slowest.sort_unstable_by(|a, b| b.cmp(a));
    let start = scene.block().map_or(0, |b| b.slot_start_ns);
    for (ns, node) in slowest.into_iter().take(12) {
        ui.horizontal(|ui| {
            node_link(ui, cx, node, "");
            let text = if ns == u64::MAX {
                "not executed yet".to_owned()
            } else {
                format!("executed {} into the slot", format::duration(ns.saturating_sub(start)))
            };
            ui.label(RichText::new(text).size(12.0).color(tokens.faint));
        });
    }
}

/// The comparison as a table.
pub fn numbers(groups: &[GroupDetail; 2], spent: &[(&str, Spent)]) -> DataTable {
    let names = ["nodes", "received", "executed", "voted", "final", "first copy from the same group"];
    let counts = |g: &GroupDetail| {
        let p = g.progress;
        [g.nodes, p.arrived, p.executed, p.voted, p.finalised, g.from_inside]
    };
    let mut table = DataTable::new(["", "selected", "others"]);
    let both = groups.each_ref().map(counts);
    for (at, name) in names.into_iter().enumerate() {
        let cell = |side: usize| DataCell::Int(both[side][at].into());
        table.push(vec![DataCell::Text(name.to_owned()), cell(0), cell(1)]);
    }
    let ms = |ns: Option<u64>| DataCell::maybe(ns.map(|ns| ns as f64 / 1e6));
    for (at, share) in ["50 %", "90 %", "95 %", "100 %"].into_iter().enumerate() {
        for (what, times) in [
            ("arrived", groups.each_ref().map(|g| g.arrived_ns[at])),
            ("executed", groups.each_ref().map(|g| g.executed_ns[at])),
        ] {
            table.push(vec![DataCell::Text(format!("{what} at {share} (ms)")), ms(times[0]), ms(times[1])]);
        }
    }
    for kind in CauseKind::ALL {
        let mean = |name| ms(spent.iter().find(|group| group.0 == name).map(|group| group.1.of(kind)));
        table.push(vec![
            DataCell::Text(format!("{}, mean (ms)", kind.name())),
            mean("selected"),
            mean("others"),
        ]);
    }
    table
}
