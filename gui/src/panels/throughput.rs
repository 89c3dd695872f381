//! The chain's throughput: gas and transactions of canonical blocks, over the whole run and recently.

use crate::chart::ChartView;
use crate::theme::{Tokens, size};
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::figure;
use eframe::egui::{Label, RichText, Ui};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::selection::Pick;
use sim_core::live::status::standing;
use sim_engine::simulation::snapshot::{self, BlockKey, BlockSummary, RECENT_SLOTS, SlotClock, Standing};
use sim_model::records::record::Resource;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{Axis, Chart, Colour, Mark, Series};
use std::sync::Arc;

/// The figures and bars.
#[derive(Default)]
pub struct Throughput;

/// The throughput of the latest slots; `None` before the first is over.
fn recent(scene: &Scene) -> Option<snapshot::Throughput> {
    SlotClock::of(scene.snapshot(), scene.model()?)?.recent_rate()
}

impl Panel for Throughput {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        let gas = |gas: f64| format!("{}gas/s", format::prefixed(gas));
        let transactions = |rate: f64| format!("{} tx/s", format::three_digits(rate));
        let (recent, step) = (recent(cx.scene), cx.scene.terms().step);
        let whole = cx.scene.whole().and_then(|whole| whole.summary.runs.get(cx.scene.lane()));
        let whole = whole.filter(|run| run.blocks_measured > 0);
        let or = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        let figures = [
            ("gas, whole run", whole.map(|run| gas(run.gas_per_second)), recent.map(|rate| gas(rate.gas))),
            (
                "txs, whole run",
                whole.map(|run| transactions(run.transactions_per_second)),
                recent.map(|rate| transactions(rate.transactions)),
            ),
        ];
        ui.columns(2, |columns| {
            for (column, (name, whole, recent)) in columns.iter_mut().zip(figures) {
                figure(column, tokens, name, &or(whole));
                let text = format!("last {RECENT_SLOTS} {step}s:\n{}", or(recent));
                let text = RichText::new(text).size(size::SMALL).color(tokens.faint);
                column.vertical(|ui| ui.label(text).on_hover_text(MEANING));
            }
        });
        ui.add_space(2.0);
        let blocks = published(&cx.scene.snapshot().blocks);
        let chosen = cx.scene.selection.hovered_block.or(cx.scene.selection.block);
        if let Some((block, clicked)) = gas_by_block(ui, tokens, &blocks, chosen, step) {
            cx.point(Pick::Block(block), clicked);
        }
    }
}

/// Explains which blocks count.
const MEANING: &str = "Only canonical blocks count, not stale ones. Missed slots count as elapsed time, \
                       too. The warm-up is left out of the whole run, as in the report.";

fn published(blocks: &[Arc<BlockSummary>]) -> Vec<&BlockSummary> {
    blocks.iter().map(|b| &**b).filter(|b| b.published_ns > 0).collect()
}

/// Gas of the last blocks as bars, against the limit. The block under the pointer, and whether it is clicked.
fn gas_by_block(
    ui: &mut Ui,
    tokens: &Tokens,
    blocks: &[&BlockSummary],
    chosen: Option<BlockKey>,
    step: &str,
) -> Option<(BlockKey, bool)> {
    let lost = blocks.iter().any(|b| is_lost(b));
    let title =
        format!("Mgas by {step}, and limit{}", if lost { "; red: stale or missed payload" } else { "" });
    ui.add(Label::new(RichText::new(title).size(10.5).color(tokens.faint)).wrap());
    let fit = (ui.available_width() as usize / 7).clamp(1, 60);
    let shown = &blocks[blocks.len().saturating_sub(fit)..];
    let chosen = chosen.map(|key| key.slot);
    let (slot, response) = ChartView::new("Gas by block", &chart(shown)?).show_slots(ui, tokens, chosen);
    let block = shown.iter().rfind(|block| Some(block.key.slot) == slot)?;
    let response = response.on_hover_ui_at_pointer(|ui| {
        ui.strong(format!("Block {}, slot {}", block.height, block.key.slot));
        let [used, limit] = [block.gas_used, block.gas_limit].map(|gas| format::prefixed(gas as f64));
        ui.label(format!("{used}gas of {limit}"));
        let transactions = format::plural(block.transactions, "transaction");
        ui.label(format!("{} · {transactions}", format::bytes(block.size_bytes)));
        ui.label(standing(block));
    });
    Some((block.key, response.clicked()))
}

/// Gas by slot against the limit; `None` without blocks. Blocks that are still propagating are paler.
fn chart(blocks: &[&BlockSummary]) -> Option<Chart> {
    let slots = || blocks.iter().map(|b| b.key.slot);
    let x = Axis::slots(slots().min()?, slots().max()?);
    let point = |block: &BlockSummary, gas: u64| [block.key.slot.into(), gas as f64 / 1e6];
    let kinds = [
        (false, "gas used", Colour::Resource(Resource::Uplink)),
        (true, "stale or missed payload", Colour::Alert),
    ];
    let bars = kinds.into_iter().flat_map(|(stale, name, colour)| {
        let bars = |closed: bool| {
            let blocks = blocks.iter().filter(|b| is_lost(b) == stale && b.closed == closed);
            Series::new(Mark::Bars, colour, blocks.map(|b| point(b, b.gas_used))).named(name)
        };
        [bars(true), bars(false).opacity(0.5).unlisted()]
    });
    let limit =
        Series::new(Mark::Line, Colour::Faint, blocks.iter().map(|b| point(b, b.gas_limit))).named("limit");
    Some(Chart::new(x, Axis::from_zero("gas", "Mgas"), bars.chain([limit.size(1.2)])))
}

/// Whether a block's gas does not count.
fn is_lost(block: &BlockSummary) -> bool {
    block.standing == Standing::Stale || block.missed_payload
}

impl Exportable for Throughput {
    fn stem(&self) -> &'static str {
        "throughput"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let mut table = DataTable::new([
            "block",
            "slot",
            "gas (Mgas)",
            "limit (Mgas)",
            "transactions",
            "size (kB)",
            "base fee (gwei)",
            "final",
            "chain",
        ]);
        for block in published(&scene.snapshot().blocks).into_iter().rev() {
            let lost = block.closed && block.progress.finalised == 0;
            let state = if lost {
                "never"
            } else if block.progress.finalised > 0 {
                "yes"
            } else {
                "not yet"
            };
            table.push(vec![
                DataCell::Int(block.height.into()),
                DataCell::Int(block.key.slot.into()),
                DataCell::Num(block.gas_used as f64 / 1e6),
                DataCell::Num(block.gas_limit as f64 / 1e6),
                DataCell::Int(block.transactions.into()),
                DataCell::Num(block.size_bytes as f64 / 1e3),
                DataCell::Num(block.base_fee_wei as f64 / 1e9),
                DataCell::Text(state.to_owned()),
                DataCell::Text(standing(block).to_owned()),
            ]);
        }
        Some(table)
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        Some(chart(&published(&scene.snapshot().blocks))?.svg("Gas by block", "Against the limit", 260.0))
    }
}
