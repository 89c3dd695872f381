//! The picture of a block's first transactions on the cores, with their conflicts.

use crate::plot::theme::{self, AXIS, FAINT_INK, INK, SHADE, TICK_SIZE, WIDTH};
use maud::{Html, html};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::records::format::duration;
use sim_model::workload::application::record::ScheduledRecord;

const LEFT: f64 = 64.0;
const RIGHT: f64 = 32.0;
const ROW: f64 = 24.0;
const BAR: f64 = 14.0;
const TICKS: u32 = 4;

/// A figure with a row for each core that has work. It is empty without transactions.
pub(super) fn markup(transactions: &[ScheduledRecord]) -> Html {
    let Some(end_ns) = transactions.iter().map(|tx| tx.end_ns.max(1)).max() else { return html! {} };
    let rows = transactions.iter().map(|tx| tx.core + 1).max().unwrap_or(1);
    let mut names: Vec<&str> = transactions.iter().map(|tx| tx.name.as_str()).collect();
    names.cold_sort();
    names.dedup();
    // The first colour is that of the conflicts' lines.
    let colour = |name: &str| theme::series_colour(1 + names.binary_search(&name).unwrap_or(0));
    let x = |ns: u64| (LEFT + (WIDTH - LEFT - RIGHT) * ns as f64 / end_ns as f64).round();
    let y = |core: u32| ROW * (f64::from(core) + 0.5);
    let middle = |tx: &ScheduledRecord| (x(tx.start_ns / 2 + tx.end_ns / 2), y(tx.core));
    let bottom = ROW * f64::from(rows);
    let earlier = |tx: &ScheduledRecord| transactions.get(tx.depends_on? as usize);
    html! {
        figure {
            svg viewBox={ "0 0 " (WIDTH) " " (bottom + ROW) } role="img" aria-label="Transactions on the cores" font-size=(TICK_SIZE) {
                @for core in 0..rows {
                    rect x=(LEFT) y=(y(core) - BAR / 2.0) width=(WIDTH - LEFT - RIGHT) height=(BAR) fill=(SHADE) {}
                    text x=(LEFT - 8.0) y=(y(core) + 4.0) text-anchor="end" fill=(FAINT_INK) { "core " (core + 1) }
                }
                @for (position, tx) in transactions.iter().enumerate() {
                    rect x=(x(tx.start_ns)) y=(y(tx.core) - BAR / 2.0) width=((x(tx.end_ns) - x(tx.start_ns) - 1.0).max(1.0))
                        height=(BAR) fill=(colour(&tx.name)) {
                        title {
                            "Transaction " (position) ", " (tx.name)
                            @if let Some((writer, state)) = tx.depends_on.zip(tx.conflict.as_ref()) {
                                ", reads " (state) " after transaction " (writer)
                            }
                        }
                    }
                }
                @for (from, to) in transactions.iter().filter_map(|tx| Some((middle(earlier(tx)?), middle(tx)))) {
                    line x1=(from.0) y1=(from.1) x2=(to.0) y2=(to.1) stroke=(INK) pointer-events="none" {}
                    circle cx=(to.0) cy=(to.1) r="2.5" fill=(INK) pointer-events="none" {}
                }
                line x1=(LEFT) y1=(bottom) x2=(WIDTH - RIGHT) y2=(bottom) stroke=(AXIS) {}
                @for ns in (0..=TICKS).map(|tick| end_ns * u64::from(tick) / u64::from(TICKS)) {
                    text x=(x(ns)) y=(bottom + 17.0) text-anchor="middle" fill=(FAINT_INK) { (duration(ns)) }
                }
            }
            figcaption {
                "The first " (transactions.len()) " transactions of a block on the cores, each with its last execution: "
                @for name in &names { span style={ "color: " (colour(name)) } { "■ " } code { (name) } " " }
                ". A dot marks a transaction that reads an earlier one's write, and a line leads to that writer. Point at a bar to \
                 see the slot. Cores without a last execution are left out."
            }
        }
    }
}
