//! How long users wait: one line per run, or per region for a single run.

use super::Figure;
use super::grid::{legend, whose};
use crate::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use crate::plot::scale::{Scale, TimeUnit};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{Series, theme};
use sim_model::kernel::stats::Sample;
use sim_model::records::record::{RunRecord, TransactionRecord};

/// Waits of some users until their transaction is included, and until it is final.
struct Curve {
    name: String,
    waits: [Sample; 2],
}

impl Curve {
    /// The waits of a run's users in one region or in all; `None` without any.
    fn new(run: &RunRecord, name: String, region: Option<u32>) -> Option<Self> {
        let sample = |f: fn(&TransactionRecord) -> Option<u64>| -> Sample {
            let here = |t: &TransactionRecord| t.measured && region.is_none_or(|r| t.region == r);
            let since = |t: TransactionRecord| f(&t).map(|ns| ns.saturating_sub(t.submitted_ns));
            run.all_transactions().filter(here).map(since).collect()
        };
        let waits = [sample(|t| t.included_ns), sample(|t| t.final_ns)];
        (!waits[0].is_empty()).then_some(Self { name, waits })
    }
}

/// The figure; `None` without measured user transactions that were included.
pub fn figure(records: &[RunRecord]) -> Option<Figure> {
    let base = records.first()?;
    let regions = (0..).zip(&base.model.network.latency.regions);
    let by_region: Vec<Curve> = Curve::new(base, "all regions".to_owned(), None)
        .into_iter()
        .chain(regions.filter_map(|(index, region)| Curve::new(base, region.name.clone(), Some(index))))
        .collect();
    let several = records.len() > 1;
    let compared = if several { records } else { &[] };
    let by_run: Vec<Option<Curve>> =
        compared.iter().map(|run| Curve::new(run, run.model.name.clone(), None)).collect();
    let drawn: Vec<(usize, &Curve)> = if several {
        by_run.iter().enumerate().filter_map(|(n, curve)| Some((n, curve.as_ref()?))).collect()
    } else {
        by_region.iter().enumerate().collect()
    };
    let times = || drawn.iter().flat_map(|(_, curve)| &curve.waits);
    let longest = times().filter_map(|s| s.values().last().copied()).max()?;
    let usual = times().filter_map(|s| s.percentile(950)).max().unwrap_or(longest);
    let shown = longest.min(usual.saturating_mul(2));
    let unit = TimeUnit::for_max(shown);

    // The baseline by region, and every further run.
    let listed: Vec<&Curve> = by_region.iter().chain(by_run.iter().skip(1).flatten()).collect();
    let columns = listed.iter().flat_map(|curve| {
        [format!("{} included ({})", curve.name, unit.name), format!("{} final ({})", curve.name, unit.name)]
    });
    let mut table = DataTable::new(std::iter::once("share of transactions (%)".to_owned()).chain(columns));
    for share in 0..=100_u32 {
        let values = listed.iter().flat_map(|curve| &curve.waits);
        let values = values.map(|s| DataCell::maybe(s.percentile(share * 10).map(|ns| unit.of(ns))));
        table.push(std::iter::once(DataCell::Int(share.into())).chain(values).collect());
    }

    let whose = whose(records, "Every run");
    let by = if several { "" } else { ", by the user's region" };
    let subtitle = format!("{whose}; from transaction submission{by}");
    let mut canvas = Canvas::column("How long users wait", &subtitle);
    let item = |(n, curve): &(usize, &Curve)| {
        LegendItem::new(&curve.name, theme::series_colour(*n), Swatch::Line(theme::series_dash(*n)))
    };
    canvas.legend(&if several { legend(records) } else { drawn.iter().map(item).collect() });
    let x = Scale::from_zero(unit.of(shown));
    let panels = [0; 2].map(|_| Panel::below(&mut canvas, 150.0, x, Scale::Linear { low: 0.0, high: 100.0 }));
    for (which, (panel, label)) in panels.iter().zip(["included", "final"]).enumerate() {
        panel.draw_y(&mut canvas.svg, &format!("transactions {label} (%)"));
        panel.draw_x(&mut canvas.svg, &format!("time since submission ({})", unit.name));
        for (n, curve) in drawn.iter().rev() {
            let width = if !several && *n == 0 { 3.0 } else { 1.8 };
            Series::cumulative(*n, &curve.waits[which], |ns| unit.of(ns))
                .size(width)
                .draw(&mut canvas.svg, panel);
        }
    }
    let cut = if shown < longest { " The axis ends at twice the slowest 95th percentile." } else { "" };
    let listed = if several { " The table also has the baseline by region." } else { "" };
    Some(Figure {
        name: "confirmation",
        title: "How long users wait".to_owned(),
        see: "Waiting for the next slot adds a delay that is uniform over one slot. If the upper panel has a long tail, the \
             mempool was full or transactions were outbid. If a curve ends below 100 %, some transactions had not reached that \
             stage when the run ended."
            .to_owned(),
        how: format!(
            "Measured user transactions. Included: the user's RPC node has verified the block that holds the \
             transaction; final: that block is final there. Transactions that never got there count in the \
             share.{cut}{listed}"
        ),
        svg: canvas.finish(8.0, "Cumulative distributions of user confirmation latency."),
        table,
    })
}
