//! What users get: how long a transaction waits until it is included and final; where all users are on rollups, what they
//! wait for there.

use crate::chart::ChartView;
use crate::theme::Tokens;
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::figure;
use eframe::egui::{RichText, Ui};
use egui_plot::Corner;
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::whole::PENDING;
use sim_engine::simulation::snapshot::DurationHistogram;
use sim_model::model::ChainModel;
use sim_model::records::record::Resource;
use sim_report::metrics::{self, Metric, Missing};
use sim_report::plot::scale::Scale;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{Axis, Chart, Colour, Mark, Series};
use std::collections::BTreeSet;

/// The whole run's metrics, each with its label and its words while it is censored. Unlike the curves, they count transactions that are still pending.
const FIGURES: [(&str, &Metric, &str); 3] = [
    ("share included", metrics::USER_INCLUDED_SHARE, "not yet known"),
    ("included, median", metrics::USER_INCLUDED_P50_MS, "not yet included"),
    ("final, p95", metrics::USER_FINAL_P95_MS, "not yet final"),
];

/// The figures and the plot.
#[derive(Default)]
pub struct Users;

impl Panel for Users {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        if curves(cx.scene).is_empty() && cx.scene.has_rollups() {
            super::rollups::waits(ui, cx);
            return;
        }
        let run = cx.scene.whole().and_then(|whole| whole.summary.runs.get(cx.scene.lane()));
        let run = run.filter(|run| run.blocks_measured > 0);
        ui.columns(FIGURES.len(), |columns| {
            for (column, (label, metric, pending)) in columns.iter_mut().zip(FIGURES) {
                let text = run.map_or("-", |run| run.text(metric.name()));
                figure(
                    column,
                    tokens,
                    label,
                    if [PENDING, Missing::Censored.word()].contains(&text) { pending } else { text },
                );
            }
        });
        ui.add_space(4.0);
        waits(ui, tokens, cx.scene);
    }
}

/// How long some users waited.
struct Waits {
    /// Their group; empty for all.
    who: &'static str,
    included: DurationHistogram,
    finalised: DurationHistogram,
}

impl Waits {
    fn of(who: &'static str, scene: &Scene, region: impl Fn(usize) -> bool) -> Self {
        let so_far = scene.whole().and_then(|whole| whole.confirmations.get(scene.lane()));
        let confirmation = so_far.unwrap_or(&scene.snapshot().confirmation);
        let sum = |parts: &[DurationHistogram]| {
            let mut sum = DurationHistogram::default();
            parts.iter().enumerate().filter(|(r, _)| region(*r)).for_each(|(_, h)| sum.merge(h));
            sum
        };
        Self { who, included: sum(&confirmation.included), finalised: sum(&confirmation.finalised) }
    }
}

/// All users; and where nodes are brushed, the users of their regions and the rest.
fn curves(scene: &Scene) -> Vec<Waits> {
    let mut curves = vec![Waits::of("", scene, |_| true)];
    if let Some(placement) = scene.placement().filter(|_| !scene.selection.nodes.is_empty()) {
        let nodes = scene.selection.nodes.iter();
        let regions: BTreeSet<usize> =
            nodes.filter_map(|n| placement.regions.get(*n as usize)).map(|r| usize::from(*r)).collect();
        curves.push(Waits::of(", selected regions", scene, |r| regions.contains(&r)));
        curves.push(Waits::of(", other regions", scene, |r| !regions.contains(&r)));
    }
    curves.retain(|c| c.included.total() > 0);
    curves
}

/// The distribution of latency over the transactions that were included.
fn waits(ui: &mut Ui, tokens: &Tokens, scene: &Scene) {
    let curves = curves(scene);
    let Some(all) = curves.first() else {
        let has_users = |chain: &ChainModel| chain.workload.users().is_some();
        let text = if scene.model().is_none_or(|model| model.chains.iter().any(has_users)) {
            "Appears with the first block that has transactions"
        } else {
            "This chain's workload has no users who wait"
        };
        crate::widgets::nothing(ui, tokens, text);
        return;
    };
    let count = format::count(all.included.total());
    let text = format!("latency of the {count} included transactions only");
    ui.label(RichText::new(text).size(10.5).color(tokens.faint));
    ChartView::new("Waiting times of users", &chart(&curves)).legend(Corner::RightBottom).show(ui, tokens);
}

/// The waits of all users, or of those in the selected regions against the rest.
fn chart(curves: &[Waits]) -> Chart {
    let shown = if curves.len() > 1 { &curves[1..] } else { curves };
    // One straggler must not squeeze the curves into a corner.
    let end = shown.iter().filter_map(|w| w.finalised.percentile(990).or(w.included.percentile(990))).max();
    let end_s = end.unwrap_or(1_000_000_000) as f64 / 1e9 * 1.1;
    let series = shown.iter().zip([Mark::Line, Mark::Dashed]).flat_map(|(waits, mark)| {
        let stages =
            [("included", &waits.included, Resource::Uplink), ("final", &waits.finalised, Resource::Latency)];
        stages.map(|(stage, histogram, hue)| {
            let points = histogram.cumulative().map(|(ns, share)| [ns as f64 / 1e9, share * 100.0]);
            Series::new(mark, Colour::Resource(hue), points).named(format!("{stage}{}", waits.who))
        })
    });
    Chart::new(
        Axis::fixed("time since submission", "s", Scale::from_zero(end_s)),
        Axis::percent("included txs"),
        series,
    )
}

impl Exportable for Users {
    fn stem(&self) -> &'static str {
        "confirmation"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let curves = curves(scene);
        if curves.is_empty() && scene.has_rollups() {
            return super::rollups::served_numbers(scene);
        }
        curves.first()?;
        let names =
            curves.iter().flat_map(|w| ["included", "final"].map(|what| format!("{what}{} (s)", w.who)));
        let mut table = DataTable::new(["users (%)".to_owned()].into_iter().chain(names));
        for percent in [1, 5, 10, 25, 50, 75, 90, 95, 99, 100] {
            let at =
                |h: &DurationHistogram| DataCell::maybe(h.percentile(percent * 10).map(|ns| ns as f64 / 1e9));
            let values = curves.iter().flat_map(|w| [at(&w.included), at(&w.finalised)]);
            table.push([DataCell::Int(percent.into())].into_iter().chain(values).collect());
        }
        Some(table)
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let curves = curves(scene);
        let count = format::count(curves.first()?.included.total());
        let subtitle = format!("Over the {count} included transactions only; pending ones are not shown");
        Some(chart(&curves).svg("Transaction latency", &subtitle, 320.0))
    }
}
