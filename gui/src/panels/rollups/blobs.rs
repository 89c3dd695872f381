//! Blobs of the L1's latest blocks against target and limit, and the price of blob gas.

use crate::chart::ChartView;
use crate::theme::Tokens;
use crate::widgets::nothing;
use eframe::egui::{Label, RichText, Ui};
use sim_core::live::format;
use sim_model::records::record::Resource;
use sim_model::rollup::record::BlobBlockRecord;
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{Axis, Chart, Colour, Mark, Rule, Series};

/// No more blobs fit into the block.
fn is_full(block: &BlobBlockRecord) -> bool {
    block.max > 0 && block.blobs >= block.max
}

/// The blobs in each block against target and limit, and their price; `None` without blocks.
fn charts(blocks: &[BlobBlockRecord]) -> Option<[Chart; 2]> {
    let (first, last) = (blocks.first()?, blocks.last()?);
    let slots = Axis::slots(first.slot, last.slot);
    let bars = [(false, "blobs", Colour::Resource(Resource::Uplink)), (true, "full block", Colour::Alert)];
    let bars = bars.map(|(full, name, colour)| {
        let blocks = blocks.iter().filter(|b| is_full(b) == full);
        Series::new(Mark::Bars, colour, blocks.map(|b| [b.slot, b.blobs].map(f64::from))).named(name)
    });
    let blobs = Chart::new(slots.clone(), Axis::from_zero("blobs in the block", ""), bars)
        .rules([last.target, last.max].map(|blobs| Rule::Level(blobs.into())));
    let prices = blocks.iter().map(|b| [b.slot.into(), b.blob_fee_wei.max(1) as f64]);
    let prices = Series::new(Mark::Line, Colour::Resource(Resource::Execution), prices).named("price");
    Some([blobs, Chart::new(slots, Axis::log("blob gas price", "wei"), [prices])])
}

pub fn show(ui: &mut Ui, tokens: &Tokens, blocks: &[BlobBlockRecord]) {
    // A bar needs three points to be seen.
    let shown = &blocks[blocks.len().saturating_sub((ui.available_width() as usize / 3).max(1))..];
    let Some([blobs, price]) = charts(shown) else {
        nothing(ui, tokens, "Appears with the first L1 block");
        return;
    };
    let caption = |ui: &mut Ui, text: String| {
        ui.add(Label::new(RichText::new(text).size(10.5).color(tokens.faint)).wrap())
    };
    let full = blocks.iter().filter(|b| is_full(b)).count();
    let all = format::plural(blocks.len() as u64, "block");
    caption(ui, format!("blobs per L1 block, with target and limit; {full} of {all} are full (red)"));
    let height = (ui.available_height() - 20.0) * 0.6;
    let (slot, response) =
        ChartView::new("Blobs by block", &blobs).height(height).show_slots(ui, tokens, None);
    caption(ui, price.y.title());
    ChartView::new("Blob gas price by block", &price).show(ui, tokens);
    if let Some(block) = shown.iter().rfind(|block| Some(block.slot) == slot) {
        response.on_hover_ui_at_pointer(|ui| {
            ui.strong(format!("Slot {}", block.slot));
            ui.label(format!(
                "{}; target {}, limit {}",
                sim_core::live::format::plural(block.blobs, "blob"),
                block.target,
                block.max
            ));
            let price = u64::try_from(block.blob_fee_wei).unwrap_or(u64::MAX);
            ui.label(format!("blob gas price {}", format::price(price as f64)));
            ui.label(format!("batches and proofs: {} included, {} eligible", block.offers, block.eligible));
        });
    }
}

pub fn numbers(blocks: &[BlobBlockRecord]) -> DataTable {
    let mut table = DataTable::new([
        "slot",
        "proposer",
        "blobs",
        "target",
        "limit",
        "price (gwei)",
        "included",
        "eligible",
    ]);
    for block in blocks {
        table.push(vec![
            DataCell::Int(block.slot.into()),
            DataCell::Int(block.proposer.into()),
            DataCell::Int(block.blobs.into()),
            DataCell::Int(block.target.into()),
            DataCell::Int(block.max.into()),
            DataCell::Num(block.blob_fee_wei as f64 / 1e9),
            DataCell::Int(block.offers.into()),
            DataCell::Int(block.eligible.into()),
        ]);
    }
    table
}

pub fn drawing(blocks: &[BlobBlockRecord]) -> Option<String> {
    let (first, last) = (blocks.first()?, blocks.last()?);
    let subtitle =
        format!("Slots {} to {}; target {}, limit {}", first.slot, last.slot, last.target, last.max);
    let mut canvas = Canvas::column("Blobs and their price", &subtitle);
    let [blobs, price] = charts(blocks)?;
    canvas.legend(&blobs.legend());
    blobs.draw(&mut canvas, 180.0);
    price.draw(&mut canvas, 180.0);
    Some(canvas.finish(8.0, "Blobs per L1 block, and the blob gas price."))
}
