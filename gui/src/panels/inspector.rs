//! Details of the latest selection: a node with its queues and the shown block's path to it, a link, or
//! the brushed nodes; otherwise the shown block.

mod block;
mod group;
mod link;
mod node;
mod slot;
mod waterfall;

use crate::theme::{Tokens, size};
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::nothing;
use eframe::egui::{Grid, RichText, ScrollArea, Ui};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::selection::{Focus, Pick};
use sim_engine::simulation::snapshot::{MessageTotals, NodeDetail};
use sim_model::net::message::MessageKind;
use sim_report::plot::table::DataTable;

/// The inspector.
#[derive(Default)]
pub struct Inspector;

impl Panel for Inspector {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        let Some(model) = cx.scene.model().cloned().filter(|_| cx.scene.is_ready()) else {
            nothing(ui, tokens, "");
            return;
        };
        tabs(ui, cx);
        ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            ui.spacing_mut().item_spacing.y = 3.0;
            let selection = &cx.scene.selection;
            match (selection.focus, selection.link, node_of(cx.scene)) {
                (Focus::Link, Some(ends), _) => link::show(ui, cx, &model, ends),
                (Focus::Node, _, Some(detail)) => {
                    let detail = detail.clone();
                    node::show(ui, cx, &model, &detail);
                }
                (Focus::Group, ..) if !selection.nodes.is_empty() => group::show(ui, cx, &model),
                _ => match cx.scene.block().cloned() {
                    Some(selected) => block::show(ui, cx, &selected),
                    None => nothing(ui, tokens, "Click a node, a link or a block for details"),
                },
            }
        });
    }
}

/// The detail of the selected node, once it has come.
fn node_of(scene: &Scene) -> Option<&NodeDetail> {
    scene.snapshot().node.as_deref().filter(|d| Some(d.node) == scene.selection.node)
}

/// Shortcuts to the rest of the selection.
fn tabs(ui: &mut Ui, cx: &Cx<'_>) {
    let selection = &cx.scene.selection;
    let mut there = vec![(Focus::Block, "Block".to_owned())];
    there.extend(selection.node.map(|n| (Focus::Node, format!("Node {n}"))));
    there.extend(selection.link.map(|[a, b]| (Focus::Link, format!("Link {a} - {b}"))));
    if !selection.nodes.is_empty() {
        there.push((Focus::Group, format::plural(selection.nodes.len() as u64, "node")));
    }
    if there.len() > 1 {
        ui.horizontal_wrapped(|ui| {
            for (focus, name) in there {
                if ui
                    .selectable_label(selection.focus == focus, RichText::new(name).size(size::SMALL))
                    .clicked()
                {
                    cx.ask(Pick::Focus(focus));
                }
            }
        });
    }
}

fn title(ui: &mut Ui, tokens: &Tokens, text: &str, note: &str) {
    ui.horizontal(|ui| {
        ui.label(RichText::new(text).size(15.0).color(tokens.ink).strong());
        ui.label(RichText::new(note).size(size::SMALL).color(tokens.faint));
    });
}

/// A link to a node, with a note in brackets unless that is empty.
fn node_link(ui: &mut Ui, cx: &Cx<'_>, node: u32, note: &str) {
    let text = if note.is_empty() { format!("node {node}") } else { format!("node {node} ({note})") };
    let link = ui.link(RichText::new(text).size(12.0));
    if link.hovered() || link.clicked() {
        cx.point(Pick::Node(Some(node)), link.clicked());
    }
}

fn section(ui: &mut Ui, tokens: &Tokens, text: &str) {
    ui.add_space(6.0);
    ui.label(RichText::new(text).size(size::SMALL).color(tokens.faint).strong());
}

/// Rows of a label and a value.
fn rows(ui: &mut Ui, tokens: &Tokens, id: &str, rows: &[(&str, String)]) {
    Grid::new(id).num_columns(2).spacing([12.0, 2.0]).show(ui, |ui| {
        for (label, value) in rows {
            ui.label(RichText::new(*label).size(12.0).color(tokens.faint));
            ui.label(RichText::new(value).size(12.0).color(tokens.ink));
            ui.end_row();
        }
    });
}

/// Messages by kind, two columns; kinds without any are left out.
fn loads(ui: &mut Ui, tokens: &Tokens, id: &str, columns: [(&str, &[MessageTotals; MessageKind::COUNT]); 2]) {
    let used = |kind: &MessageKind| columns.iter().any(|(_, l)| l[*kind as usize].messages > 0);
    let kinds: Vec<MessageKind> = MessageKind::ALL.into_iter().filter(used).collect();
    if kinds.is_empty() {
        ui.label(RichText::new("no messages").size(12.0).color(tokens.faint));
        return;
    }
    Grid::new(id).num_columns(3).spacing([14.0, 2.0]).show(ui, |ui| {
        ui.label("");
        for (name, _) in columns {
            ui.label(RichText::new(name).size(size::SMALL).color(tokens.faint));
        }
        ui.end_row();
        for kind in kinds {
            ui.label(RichText::new(kind.name()).size(12.0).color(tokens.faint));
            for (_, loads) in columns {
                let load = loads[kind as usize];
                let text = match load.messages {
                    0 => "-".to_owned(),
                    n => format!("{} · {}", format::count(n.into()), format::bytes(load.bytes)),
                };
                ui.label(RichText::new(text).size(12.0).color(tokens.ink));
            }
            ui.end_row();
        }
    });
}

impl Exportable for Inspector {
    fn stem(&self) -> &'static str {
        "inspector"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let (snapshot, selection, block) = (scene.snapshot(), &scene.selection, scene.block()?);
        match (selection.focus, &snapshot.link, node_of(scene), &snapshot.groups) {
            (Focus::Link, Some(detail), ..) => Some(link::numbers(detail, snapshot.now_ns)),
            (Focus::Node, _, Some(detail), _) => {
                Some(waterfall::numbers(&scene.snapshot().imports.steps(&detail.way), block.slot_start_ns))
            }
            (Focus::Group, _, _, Some(groups)) => Some(group::numbers(groups, &scene.groups())),
            _ => Some(block::numbers(block)),
        }
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let detail = node_of(scene).filter(|_| scene.selection.focus == Focus::Node)?;
        waterfall::drawing(&scene.snapshot().imports.steps(&detail.way), scene.block()?, detail.node)
    }
}
