//! The results as text, and as a page with figures and tables.

use super::variations::{Variation, VariationKind};
use super::{Asked, Effect, Pair, Sensitivity, SensitivityQuestion};
use crate::sweep::figures::{SweepFigure, named, write_files};
use crate::sweep::find;
use crate::sweep::find::FindError;
use crate::sweep::find::page::{introduction, sections, write_answer};
use crate::sweep::store::{Store, hash};
use maud::html;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::encode;
use sim_model::model::metrics::Unit;
use sim_model::records::format::three_digits;
use sim_model::records::record::Resource;
use sim_report::answer::facts::capital;
use sim_report::metrics;
use sim_report::metrics::Missing;
use sim_report::model_error;
use sim_report::plot::bars::RowPanel;
use sim_report::plot::canvas::{Canvas, LegendItem, Swatch};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme;
use sim_report::precision::Bounds;
use sim_report::report::{document, warnings};
use sim_report::seeds::Resolution;
use sim_report::slots::single_slot_note;
use std::path::PathBuf;

impl SensitivityQuestion {
    /// The metric's name in words, without its unit.
    pub fn subject(&self) -> String {
        self.metric.short_name()
    }

    fn of(&self, effect: &Effect) -> &Variation {
        &self.variations[effect.variation]
    }
}

/// An unsigned amount of the metric: in points for a share, otherwise relative to the baseline unless that is zero.
fn amount(question: &SensitivityQuestion, base: f64, value: f64) -> String {
    let (value, part) = (value.abs(), (value / base).abs());
    let metric = &question.metric;
    match metric.kind == metrics::Kind::Share || metric.definition().is_some() && metric.unit == Unit::Share {
        true => format!("{:.1} points", value * 100.0),
        false if base == 0.0 => question.metric.format(value),
        false if part < 0.0995 => format!("{:.1} %", part * 100.0),
        false => format!("{:.0} %", part * 100.0),
    }
}

/// As `amount`, with its sign; 0 if it rounds to zero.
fn signed(question: &SensitivityQuestion, base: f64, value: f64) -> String {
    let written = amount(question, base, value);
    if written == amount(question, base, 0.0) {
        return "0".to_owned();
    }
    format!("{}{written}", if value < 0.0 { '-' } else { '+' })
}

/// A difference with its interval.
fn difference(question: &SensitivityQuestion, base: f64, bounds: &Bounds) -> String {
    let [low, high] = bounds.ends.unwrap_or([bounds.mean; 2]);
    if [bounds.mean, low, high].into_iter().all(|end| signed(question, base, end) == "0") {
        return "no effect".to_owned();
    }
    // The baseline is uncertain too, so the ends of a difference are no shares of it.
    let (mean, [low, high]) =
        (signed(question, base, bounds.mean), [low, high].map(|end| signed(question, 0.0, end)));
    let chance = if bounds.excludes_zero() { "" } else { ", not significant" };
    format!("{mean} ({low} to {high}){chance}")
}

/// All results, line by line.
pub fn lines(question: &SensitivityQuestion, sensitivity: &Sensitivity) -> Vec<String> {
    let base = sensitivity.base.mean;
    let written = |value: f64| question.metric.format(value);
    let mut lines = vec![
        format!("{}: {}", question.subject(), written(base)),
        format!("{} {}", sensitivity.bottleneck.verdict(), sensitivity.bottleneck.evidence()),
    ];
    lines.extend(sensitivity.resolution.as_ref().and_then(Resolution::sentence));
    lines.push(model_error::line([&question.metric]));
    lines.push("Sensitivity to parameters:".to_owned());
    let line = |effect: &Effect| {
        let told = match &effect.change {
            Some(change) => difference(question, base, change),
            None => without_value(effect).to_owned(),
        };
        let other = effect.binds.filter(|binds| Some(*binds) != sensitivity.binds);
        let other = other.map_or_else(String::new, |binds| {
            format!("; the largest part of the delay becomes {}", binds.name())
        });
        format!("  {}: {told}{other}", question.of(effect).name)
    };
    let effects_of = |kind: VariationKind| {
        sensitivity.effects.iter().filter(move |effect| question.of(effect).kind == kind)
    };
    lines.extend(sorted(effects_of(VariationKind::Lever)).into_iter().map(line));
    for pair in sensitivity.pairs.iter().filter(|pair| pair.matters()) {
        lines.push(format!("  {}", in_words(question, base, pair)));
    }
    lines.push("Uncertainty:".to_owned());
    lines.extend(single_slot_note(&question.metric, &question.base).map(|note| format!("  {note}")));
    lines.extend(
        sensitivity
            .base
            .ends
            .map(|[low, high]| format!("  other seeds: {} to {}", written(low), written(high))),
    );
    lines.extend(effects_of(VariationKind::Doubt).map(line));
    lines.extend(question.untried.iter().map(|(name, why)| format!("  {name}: not tried, because {why}")));
    let (low, high) = sensitivity.range(question);
    let never = match effects_of(VariationKind::Doubt).filter_map(|effect| effect.missing).max() {
        Some(Missing::Failed) => ", or never",
        Some(Missing::Unbounded) => ", or without bound because the run does not keep up",
        Some(_) => ", or not measured because the run ended first",
        None => "",
    };
    lines.push(format!(
        "Combined range: {} to {}{never}, if these uncertainties are independent.",
        written(low),
        written(high)
    ));
    lines.extend((!question.metric.describes_rollups()).then(|| bottleneck_in_words(question, sensitivity)));
    lines
}

/// Why a variation has no difference.
fn without_value(effect: &Effect) -> &'static str {
    effect.missing.map_or("", |reason| find::missing_in_words(reason).trim_start_matches("is "))
}

/// The bottleneck and its possible alternatives, in words.
fn bottleneck_in_words(question: &SensitivityQuestion, sensitivity: &Sensitivity) -> String {
    let Some(binds) = sensitivity.binds else {
        return "No resource is clearly the largest part of the delay.".to_owned();
    };
    let seeds = sensitivity.close.map(|close| format!("{} (other seeds)", close.name()));
    let doubts = sensitivity
        .flips(question)
        .map(|(variation, binds)| format!("{} ({})", binds.name(), variation.name));
    let others: Vec<String> = seeds.into_iter().chain(doubts).collect();
    if others.is_empty() {
        return format!("{} is the largest part of the delay in all of these cases.", capital(binds.name()));
    }
    format!("The largest part of the delay is {}, but it could be {}.", binds.name(), others.join(", "))
}

fn in_words(question: &SensitivityQuestion, base: f64, pair: &Pair) -> String {
    let [a, b] = pair.names();
    let both = difference(question, base, &pair.change);
    let alone = signed(question, base, pair.change.mean - pair.beyond.mean);
    format!("{a} and {b} together: {both}; the separate effects add up to {alone}")
}

/// The largest first; unreached values last.
fn sorted<'a>(effects: impl Iterator<Item = &'a Effect>) -> Vec<&'a Effect> {
    let size = |effect: &Effect| effect.change.map_or(-1.0, |change| change.mean.abs());
    let mut sorted: Vec<&Effect> = effects.collect();
    sorted.cold_sort_by(|a, b| size(b).total_cmp(&size(a)));
    sorted
}

/// The effects of one kind of variation, a row each, around the baseline.
fn tornado(question: &SensitivityQuestion, sensitivity: &Sensitivity, kind: VariationKind) -> SweepFigure {
    let of_kind = sensitivity.effects.iter().filter(|effect| question.of(effect).kind == kind);
    let rows = if kind == VariationKind::Lever { sorted(of_kind) } else { of_kind.collect() };
    let (name, title, see) = match kind {
        VariationKind::Lever => (
            "levers",
            format!("Sensitivity of {}", question.subject()),
            "A longer bar means a larger effect. Grey bars are not significant. Cores and mesh neighbours change in whole \
             steps, which are larger than 10 %.",
        ),
        VariationKind::Doubt => (
            "doubts",
            format!("Uncertainty of {}", question.subject()),
            "If a bar is long, better data on that uncertain parameter would narrow the result. If a row of the table names a \
             different largest part of the delay than the first row, that finding depends on the parameter.",
        ),
    };
    let mut canvas =
        Canvas::column(&title, "Difference from the baseline, mean with 95 % confidence intervals");
    let (clear, grey) = (theme::series_colour(1), theme::AXIS);
    canvas.legend(&[
        LegendItem::new("clear", clear, Swatch::Dot),
        LegendItem::new("not significant", grey, Swatch::Dot),
    ]);
    let ends = |change: &Bounds| change.ends.unwrap_or([change.mean; 2]);
    let all = rows.iter().filter_map(|effect| effect.change.as_ref()).flat_map(ends);
    let labels: Vec<String> = rows.iter().map(|effect| question.of(effect).name.clone()).collect();
    let plot = RowPanel::around_zero(
        &mut canvas,
        &labels,
        all,
        1e-9,
        &format!("difference in {}", named(&question.metric)),
    );
    let panel = &plot.panel;
    let zero = panel.px(0.0);
    let mut table = DataTable::new([
        "change",
        "difference",
        "low",
        "high",
        "share of the baseline",
        "bottleneck",
        "why so far",
    ]);
    let bottleneck = |binds: Option<Resource>| {
        binds.map_or(DataCell::Empty, |binds| DataCell::Text(binds.name().to_owned()))
    };
    let base = sensitivity.base;
    table.push(vec![
        DataCell::Text("none: the baseline's own value".to_owned()),
        DataCell::Num(base.mean),
        DataCell::maybe(base.low()),
        DataCell::maybe(base.high()),
        DataCell::Num(1.0),
        bottleneck(sensitivity.binds),
        DataCell::Empty,
    ]);
    for (n, effect) in rows.iter().enumerate() {
        let y = plot.middle(n);
        let variation = question.of(effect);
        if let Some(change) = &effect.change {
            let colour = if change.excludes_zero() { clear } else { grey };
            let at = panel.px(change.mean);
            let tip = three_digits(change.mean);
            canvas.svg.rect((zero.min(at), y - 7.0, (at - zero).abs(), 14.0), colour, &tip);
            let [low, high] = ends(change);
            canvas.svg.line((panel.px(low), y), (panel.px(high), y), theme::INK, 1.2, "");
        }
        table.push(vec![
            DataCell::Text(variation.name.clone()),
            DataCell::maybe(effect.change.map(|change| change.mean)),
            DataCell::maybe(effect.change.and_then(|change| change.low())),
            DataCell::maybe(effect.change.and_then(|change| change.high())),
            DataCell::maybe(
                effect.change.map(|change| change.mean / base.mean).filter(|share| share.is_finite()),
            ),
            bottleneck(effect.binds),
            if variation.source.is_empty() {
                DataCell::Empty
            } else {
                DataCell::Text(variation.source.to_owned())
            },
        ]);
    }
    SweepFigure { name: name.to_owned(), svg: canvas.finish(8.0, &title), title, see: see.into(), table }
}

/// Writes the page; returns its path.
///
/// # Errors
/// The folder cannot be written.
pub fn write(
    store: &Store,
    question: &SensitivityQuestion,
    asked: &Asked,
    sensitivity: &Sensitivity,
    command: &str,
    plain: bool,
) -> Result<PathBuf, FindError> {
    let told = format!("{asked:?} {}", encode::json(&question.base).unwrap_or_default());
    let metric = question.metric.name();
    let dir = store.dir.join("answers").join(format!("sensitivity-{metric}-{}", &hash(told.as_bytes())[..8]));
    let figures =
        [VariationKind::Lever, VariationKind::Doubt].map(|kind| tornado(question, sensitivity, kind));
    let title = format!("Sensitivity and uncertainty of {}", question.subject());
    let asked_for = question.comment.iter().find(|line| line.starts_with("Question:"));
    let detail = format!(
        "{} {} runs per variation, with the same seeds for all.",
        asked_for.map_or("", String::as_str),
        sensitivity.base.n
    );
    let warnings = question.warnings(store);
    let body = html! {
        (introduction(&title, detail.trim(), question.seed, command))
        (warnings::markup(&warnings))
        pre { (lines(question, sensitivity).join("\n")) }
        (sections(&figures, sensitivity.base.n, question.seed))
    };
    write_answer(&dir, &question.input_files, |dir| {
        write_files(dir, &figures, plain)?;
        crate::sweep::warnings::write(dir, &warnings)?;
        Ok(document(&title, "sensitivity", body))
    })
}
