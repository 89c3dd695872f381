//! `diff`: reruns two sides in lockstep, and reports changed inputs, changed outputs, and the node and time of the
//! first divergence.

use super::side;
use crate::failure::Failure;
use crate::task::SideTask;
use sim_core::compare::difference;
use sim_core::compare::difference::{RunDifference, SideResult};
use sim_model::records::format::{prefixed, three_digits, visible};
use sim_report::metrics::of_runs;
use sim_scenario::inputs::Changed;
use sim_scenario::settings::different_settings;

use std::io::Write;

/// Changed inputs listed one by one; the rest is counted.
const LISTED: usize = 40;

pub fn diff(sides: &[SideTask; 2], out: &mut dyn Write) -> Result<(), Failure> {
    let ([a, b], _) = side::load(sides, out)?;
    side::affordable(&a)?;
    side::affordable(&b)?;
    let diff = difference(&a, &b).map_err(side::failure)?;
    for (letter, outcome) in ["a", "b"].into_iter().zip(&diff.outcomes) {
        writeln!(
            out,
            "{letter}  {}, digest {}{}",
            visible(&outcome.label),
            outcome.digest,
            reproduced(outcome)
        )?;
    }
    going_in(&different_settings(a.model(), b.model()), out)?;
    if [&a, &b].iter().any(|side| side.model().run.is_forecast) {
        writeln!(out, "histories: not comparable: a forecast has none")?;
    } else {
        parting(&diff, out)?;
    }
    print_outputs(&diff, out)
}

/// Whether the run reproduces its recorded digest.
fn reproduced(outcome: &SideResult) -> String {
    match &outcome.recorded {
        None => String::new(),
        Some(recorded) if *recorded == outcome.digest => ", as recorded".to_owned(),
        Some(recorded) => format!(
            "; the folder records {recorded}: it was made by another version, and the results below are from the current one"
        ),
    }
}

fn going_in(inputs: &[Changed], out: &mut dyn Write) -> Result<(), Failure> {
    if inputs.is_empty() {
        return Ok(writeln!(out, "inputs: equal")?);
    }
    match inputs.len() {
        1 => writeln!(out, "inputs: 1 value differs")?,
        n => writeln!(out, "inputs: {n} values differ")?,
    }
    for change in inputs.iter().take(LISTED) {
        let [path, a, b] = [&change.path, &change.a, &change.b].map(|text| visible(text));
        writeln!(out, "  {path}: {a} -> {b}")?;
    }
    if inputs.len() > LISTED {
        writeln!(out, "  and {} more", inputs.len() - LISTED)?;
    }
    Ok(())
}

fn parting(diff: &RunDifference, out: &mut dyn Write) -> Result<(), Failure> {
    let Some(parting) = &diff.parting else {
        return Ok(writeln!(out, "histories: equal at every node, to the end")?);
    };
    let (seconds, ns) = (parting.at_ns / 1_000_000_000, parting.at_ns % 1_000_000_000);
    let Some(first) = &diff.first else {
        let line = "histories: not comparable node by node: the numbers of nodes differ";
        return Ok(writeln!(out, "{line}")?);
    };
    let others = match parting.nodes.len() - 1 {
        0 => String::new(),
        1 => "; also at 1 other node".to_owned(),
        n => format!("; also at {n} other nodes"),
    };
    writeln!(
        out,
        "histories: diverge at {seconds}.{ns:09} s, in second {seconds}, first at node {} ({}, {}){others}",
        first.node,
        visible(&first.region),
        visible(&first.class)
    )?;
    Ok(writeln!(out, "  equal until then, over at least {} events", diff.events_before)?)
}

fn print_outputs(diff: &RunDifference, out: &mut dyn Write) -> Result<(), Failure> {
    let [a, b] = &diff.outcomes;
    let all = of_runs([&a.metrics, &b.metrics]);
    let numbers = all.iter().map(|metric| (metric, (a.metrics.number(metric), b.metrics.number(metric))));
    let pairs = numbers.filter(|(_, (x, y))| x.is_some() || y.is_some());
    let (different, equal): (Vec<_>, Vec<_>) = pairs.partition(|(_, (x, y))| x != y);
    writeln!(out, "outcomes: {} differ, {} are equal", different.len(), equal.len())?;
    if different.is_empty() {
        return Ok(());
    }
    let widest = different.iter().map(|(metric, _)| metric.name().len()).max().unwrap_or(0);
    for (metric, (x, y)) in different {
        let told =
            |value: Option<f64>| value.map_or_else(|| "-".to_owned(), |v| number(v, metric.unit.symbol()));
        let change = match (x, y) {
            (Some(x), Some(y)) if x != 0.0 => format!("{:+.1} %", (y - x) / x.abs() * 100.0),
            _ => String::new(),
        };
        writeln!(out, "  {:widest$}  {:>14}  {:>14}  {change}", metric.name(), told(x), told(y))?;
    }
    Ok(())
}

/// A number to three digits with its unit.
pub fn number(value: f64, unit: &str) -> String {
    match unit {
        "-" => three_digits(value),
        "ms" => format!("{} ms", three_digits(value)),
        unit => format!("{}{unit}", prefixed(value)),
    }
}
