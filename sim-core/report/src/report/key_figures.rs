//! The table of key figures: a row per metric, a column per arm, changes against the baseline.

use crate::analysis::Analysis;
use crate::measure::ArmSummary;
use crate::metrics;
use maud::{Html, html};
use sim_model::kernel::stats::relative_change;
use sim_model::model::metrics::Better;
use sim_model::records::format::{change, count, percent, render, signed_duration};

/// Arms in addition to the baseline in one block of the table: more do not fit a printed page.
const BESIDE: usize = 4;
/// Widths of the first column and of each further one, % of the page.
const WIDTHS: (f64, f64) = (28.0, 14.4);

/// The table in HTML: in blocks below each other, each with the baseline, so that every arm is on the page. Rows without any
/// value in any arm are left out.
pub fn table(analysis: &Analysis) -> String {
    render(markup(analysis))
}

pub(super) fn markup(analysis: &Analysis) -> Html {
    let further: Vec<usize> = (1..analysis.arms.len()).collect();
    let mut blocks: Vec<&[usize]> = further.chunks(BESIDE).collect();
    if blocks.is_empty() {
        blocks.push(&[]);
    }
    html! { @for arms in blocks { (block(analysis, arms)) } }
}

/// The baseline and some arms.
fn block(analysis: &Analysis, further: &[usize]) -> Html {
    let arms: Vec<&ArmSummary> = analysis
        .arms
        .iter()
        .take(1)
        .chain(further.iter().filter_map(|arm| analysis.arms.get(*arm)))
        .collect();
    let width = WIDTHS.0 + WIDTHS.1 * arms.len() as f64;
    let of_chain = |label: &str| metrics::of_l1(label, &analysis.arms);
    let bottleneck = |arm: &ArmSummary| match arm.verdict.leader() {
        Some((resource, share)) => format!("{} ({})", resource.name(), percent(share)),
        None => "none".to_owned(),
    };
    let asked = analysis.table.main_metric();
    let others = metrics::key_figures(&analysis.arms).filter(|metric| asked != Some(*metric));
    html! {
        table.key style=(format!("width:{width:.1}%")) {
            colgroup { col style=(format!("width:{:.1}%", WIDTHS.0 / width * 100.0)); }
            thead { tr { th {} @for arm in &arms { th { (arm.name) } } } }
            tbody {
                @for (n, metric) in asked.into_iter().chain(others).enumerate() {
                    tr class=[(n == 0).then_some("head")] {
                        td { (metric.label_among(&analysis.arms)) }
                        @for arm in &arms {
                            td data-of=(arm.name) { span {
                                (metric.text(arm))
                                @if let (Some(base), Some(value)) = (metric.read(arms[0]).number(), metric.read(arm).number()) {
                                    (change_from_base(base, value, metric.better))
                                }
                            } }
                        }
                    }
                }
                @if !arms.iter().any(|arm| arm.is_forecast()) {
                    tr {
                        td { (of_chain("largest part of the delay (share of blocks)")) }
                        @for arm in &arms { td data-of=(arm.name) { span { (bottleneck(arm)) } } }
                    }
                    @if !further.is_empty() {
                        tr {
                            td { (of_chain("block by block: p95 minus the baseline's, median (quartiles)")) }
                            td.none {}
                            @for &arm in further { td data-of=(analysis.arms[arm].name) { (paired(analysis, arm)) } }
                        }
                    }
                    tr {
                        td { (of_chain("samples for p95 (of which missing)")) }
                        @for arm in &arms {
                            td data-of=(arm.name) { (count(arm.to_verified.samples)) " (" (count(arm.to_verified.missing)) ")" }
                        }
                    }
                }
            }
        }
    }
}

/// The paired difference between an arm and the baseline.
fn paired(analysis: &Analysis, arm: usize) -> Html {
    let Some(p) = analysis.comparisons.get(arm - 1).and_then(|comparison| comparison.paired.as_ref()) else {
        return html! { "no common block" };
    };
    html! {
        span {
            (signed_duration(p.median_ns))
            span.change { (signed_duration(p.p25_ns)) " to " (signed_duration(p.p75_ns)) "; " (count(p.blocks)) " blocks" }
        }
    }
}

fn change_from_base(base: f64, value: f64, better: Better) -> Html {
    let Some(relative) = relative_change(base, value).filter(|relative| *relative != 0.0) else {
        return html! {};
    };
    let text = change(relative);
    let class = match (better, text.as_str(), relative < 0.0) {
        (Better::Neither, _, _) | (_, "0 %", _) => "change",
        (Better::Less, _, true) | (Better::More, _, false) => "change better",
        _ => "change worse",
    };
    html! { span class=(class) { (text) } }
}
