//! A block: its contents, its progress, and the node that closed it.

use super::{node_link, rows, section, slot, title};
use crate::nodes::Stage;
use crate::theme::size;
use crate::view::Cx;
use eframe::egui::{Button, CollapsingHeader, Grid, RichText, Ui};
use sim_core::live::format;
use sim_core::live::late::Deadline;
use sim_core::live::selection::Pick;
use sim_engine::simulation::snapshot::BlockSummary;
use sim_report::plot::table::{DataCell, DataTable};

pub fn show(ui: &mut Ui, cx: &Cx<'_>, block: &BlockSummary) {
    let tokens = cx.tokens;
    let pinned = cx.scene.selection.block.is_some();
    title(ui, tokens, &format!("Block {}", block.height), if pinned { "pinned" } else { "newest" });
    late_voters(ui, cx);
    ui.horizontal(|ui| {
        ui.label(RichText::new("proposed by").size(12.0).color(tokens.faint));
        node_link(ui, cx, block.key.proposer, "");
        let parent = block.parent.map_or_else(|| "genesis".to_owned(), |p| format!("slot {}", p.slot));
        ui.label(
            RichText::new(format!("in slot {}, on {parent}", block.key.slot)).size(12.0).color(tokens.faint),
        );
    });
    if block.builder.is_some() {
        ui.horizontal(|ui| {
            for (role, node) in [("built by", block.builder), ("relayed by", block.relay)] {
                let Some(node) = node else { continue };
                ui.label(RichText::new(role).size(12.0).color(tokens.faint));
                node_link(ui, cx, node, "");
            }
        });
    }
    let gas = format!(
        "{}gas of {}",
        format::prefixed(block.gas_used as f64),
        format::prefixed(block.gas_limit as f64)
    );
    let speed_up = block.serial_ns as f64 / block.scheduled_ns.max(1) as f64;
    rows(
        ui,
        tokens,
        "block",
        &[
            (
                "size",
                format!(
                    "{} · {}",
                    format::bytes(block.size_bytes),
                    format::plural(block.transactions, "transaction")
                ),
            ),
            ("gas", gas),
            ("base fee", format::price(block.base_fee_wei as f64)),
            ("execution", format!("{} at the median node", format::duration(block.execution_ns))),
            (
                "in parallel",
                format!(
                    "{}x on {}, {}",
                    format::three_digits(speed_up),
                    format::plural(block.cores, "core"),
                    format::plural(block.aborts, "abort")
                ),
            ),
        ],
    );
    slot::show(ui, cx.scene, tokens, block);
    section(ui, tokens, "Time until this share of nodes");
    Grid::new("quantiles").num_columns(5).spacing([14.0, 2.0]).show(ui, |ui| {
        for head in ["", "50 %", "90 %", "95 %", "all"] {
            ui.label(RichText::new(head).size(size::SMALL).color(tokens.faint));
        }
        ui.end_row();
        let since = block.published_ns.saturating_sub(block.slot_start_ns);
        let lines = [
            ("received it", Stage::Arrived, block.network_ns.map(|q| q.map(|ns| ns + since))),
            ("could vote for it", Stage::Voted, block.accepted_ns),
            ("executed it", Stage::Executed, block.executed_ns),
            ("saw it final", Stage::Voted, block.final_ns),
        ];
        let apart = block.accepted_ns != [None; 4] && cx.scene.terms().has_votes;
        for (name, stage, quantiles) in
            lines.into_iter().filter(|line| apart || line.0 != "could vote for it")
        {
            ui.label(RichText::new(name).size(12.0).color(stage.colour(tokens)));
            for ns in quantiles {
                ui.label(RichText::new(format::maybe(ns)).size(12.0).color(tokens.ink));
            }
            ui.end_row();
        }
    });
    let terms = cx.scene.terms();
    if block.total_stake > 0 && terms.has_votes {
        let share = block.votes_stake as f64 / block.total_stake as f64;
        let votes = format!("{} of the stake", format::percent(share));
        rows(ui, tokens, "votes", &[("published votes", votes)]);
    }
    if let Some(node) = block.closing_node {
        ui.horizontal(|ui| {
            ui.label(
                RichText::new(format!("2/3 of the {} reached with", terms.weight))
                    .size(12.0)
                    .color(tokens.faint),
            );
            node_link(ui, cx, node, "");
        });
    }
}

/// The nodes that missed the vote, grouped by cause. A click shows the node.
fn late_voters(ui: &mut Ui, cx: &Cx<'_>) {
    const LISTED: usize = 50;
    let Some(deadline) = Deadline::of(cx.scene) else { return };
    let (count, mut clicked) = (deadline.late().count(), None);
    if count == 0 {
        return;
    }
    let title = RichText::new(format::plural(count as u64, "late voter")).size(12.0).color(cx.tokens.warning);
    CollapsingHeader::new(title).id_salt("late voters").show_unindented(ui, |ui| {
        for (sentence, nodes) in deadline.groups() {
            ui.add(
                eframe::egui::Label::new(RichText::new(sentence).size(size::SMALL).color(cx.tokens.ink))
                    .wrap(),
            );
            ui.horizontal_wrapped(|ui| {
                for node in nodes.iter().take(LISTED) {
                    let button = Button::new(RichText::new(format!("node {node}")).size(size::SMALL)).small();
                    clicked = clicked.or(ui.add(button).clicked().then_some(*node));
                }
                if nodes.len() > LISTED {
                    let more = RichText::new(format!("and {} more", nodes.len() - LISTED));
                    ui.label(more.size(size::SMALL).color(cx.tokens.faint));
                }
            });
        }
    });
    if clicked.is_some() {
        cx.ask(Pick::Node(clicked));
    }
}

/// The time until these shares of the nodes reached a stage.
pub fn numbers(block: &BlockSummary) -> DataTable {
    let mut table =
        DataTable::new(["share of the nodes (%)", "received (ms)", "executed (ms)", "final (ms)"]);
    let since = block.published_ns.saturating_sub(block.slot_start_ns);
    for (at, share) in [50, 90, 95, 100].into_iter().enumerate() {
        let ms = |ns: Option<u64>| DataCell::maybe(ns.map(|ns| ns as f64 / 1e6));
        let network = block.network_ns[at].map(|ns| ns + since);
        table.push(vec![
            DataCell::Int(share),
            ms(network),
            ms(block.executed_ns[at]),
            ms(block.final_ns[at]),
        ]);
    }
    table
}
