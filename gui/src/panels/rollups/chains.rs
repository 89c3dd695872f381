//! The rollups of a fleet that used the most gas, a row each.

use crate::theme::{Tokens, size};
use crate::widgets::nothing;
use eframe::egui::{Grid, Rect, RichText, ScrollArea, Sense, Ui, vec2};
use sim_core::live::format;
use sim_engine::rollup::look::RollupView;
use sim_engine::simulation::snapshot::FleetView;
use sim_model::records::record::Resource;
use sim_report::plot::bars::{Piece, StackedBar, stacked_rows};
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme as paper;

/// The columns: names and what they mean.
const COLUMNS: [(&str, &str); 7] = [
    ("rollup", "its number in the fleet"),
    ("gas used", "by all its transactions so far"),
    ("blocks", "blocks, or parts of blocks, that were confirmed"),
    ("base fee", "of its last block, per gas"),
    ("queued", "transactions at its sequencer, including those being executed"),
    ("not posted", "data of executed transactions that is not on the L1 yet"),
    ("batches", "closed and compressed"),
];

pub fn show(ui: &mut Ui, tokens: &Tokens, view: &FleetView) {
    if view.busiest.is_empty() {
        nothing(ui, tokens, "Rollups appear with their first transaction");
        return;
    }
    let most = view.busiest.iter().map(|r| r.gas_used).max().unwrap_or(1).max(1);
    ScrollArea::both().id_salt("chains").auto_shrink(false).show(ui, |ui| {
        Grid::new("chains").striped(true).spacing([16.0, 4.0]).show(ui, |ui| {
            for (name, meaning) in COLUMNS {
                ui.label(RichText::new(name).size(size::SMALL).color(tokens.faint)).on_hover_text(meaning);
            }
            if view.busiest[0].price.is_some() {
                let text = RichText::new("price").size(size::SMALL).color(tokens.faint);
                ui.label(text).on_hover_text("price in its first pool: second token per first token");
            }
            ui.end_row();
            for rollup in &view.busiest {
                row(ui, tokens, rollup, rollup.gas_used as f32 / most as f32);
                ui.end_row();
            }
        });
        if (view.busiest.len() as u64) < view.active {
            let text = format!(
                "and {} others that used less gas",
                format::count(view.active - view.busiest.len() as u64)
            );
            ui.label(RichText::new(text).size(size::SMALL).color(tokens.faint));
        }
    });
}

fn row(ui: &mut Ui, tokens: &Tokens, rollup: &RollupView, share: f32) {
    let text = |ui: &mut Ui, text: String| ui.label(RichText::new(text).size(12.5).color(tokens.ink));
    text(ui, rollup.number.to_string());
    ui.horizontal(|ui| {
        let (rect, _) = ui.allocate_exact_size(vec2(60.0, 10.0), Sense::hover());
        ui.painter().rect_filled(rect, 1, tokens.raised);
        let filled = Rect::from_min_size(rect.min, vec2(rect.width() * share, rect.height()));
        ui.painter().rect_filled(filled, 1, tokens.executed);
        text(ui, format::prefixed(rollup.gas_used as f64).trim().to_owned());
    });
    text(ui, format::count(rollup.blocks));
    text(ui, format::price(rollup.base_fee_wei as f64));
    text(ui, format::count(rollup.waiting));
    text(ui, format::bytes(rollup.unposted_bytes));
    text(ui, format::count(rollup.batches.into()));
    if let Some(price) = rollup.price {
        text(ui, format!("{price:.4}"));
    }
}

pub fn numbers(view: &FleetView) -> DataTable {
    let mut table = DataTable::new([
        "rollup",
        "gas used",
        "blocks",
        "base fee (gwei)",
        "queued",
        "not posted (kB)",
        "batches",
        "price",
    ]);
    for rollup in &view.busiest {
        table.push(vec![
            DataCell::Int(rollup.number.into()),
            DataCell::Int(rollup.gas_used),
            DataCell::Int(rollup.blocks),
            DataCell::Num(rollup.base_fee_wei as f64 / 1e9),
            DataCell::Int(rollup.waiting),
            DataCell::Num(rollup.unposted_bytes as f64 / 1e3),
            DataCell::Int(rollup.batches.into()),
            DataCell::maybe(rollup.price),
        ]);
    }
    table
}

pub fn drawing(view: &FleetView) -> Option<String> {
    view.busiest.first()?;
    let subtitle = format!(
        "The busiest {} of {}; {} are used",
        view.busiest.len(),
        format::count(view.rollups),
        format::count(view.active)
    );
    let mut canvas = Canvas::column(&format!("Gas by rollup: {}", format::name(&view.name)), &subtitle);
    let row = |rollup: &RollupView| StackedBar {
        label: format!("rollup {}", rollup.number),
        pieces: vec![Piece {
            value: rollup.gas_used as f64 / 1e6,
            colour: paper::resource_colour(Resource::Execution),
            tip: format!("{}gas", format::prefixed(rollup.gas_used as f64)),
        }],
        end: format::price(rollup.base_fee_wei as f64),
        group_start: false,
    };
    let rows: Vec<StackedBar> = view.busiest.iter().take(24).map(row).collect();
    stacked_rows(&mut canvas, &rows, "gas used (Mgas); at the end of each bar: the base fee");
    Some(canvas.finish(8.0, "Gas used by the busiest rollups of a fleet."))
}
