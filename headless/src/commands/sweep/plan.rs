//! `sweep plan`: points, cost and time before anything runs.

use super::load;
use crate::failure::Failure;
use crate::memory;
use crate::task::SweepTarget;
use sim_core::sweep::budget::POINT_BUDGET;
use sim_core::sweep::contents;
use sim_core::sweep::load::{Design, Replications, Sweep};
use sim_core::sweep::merge::merge;
use sim_core::sweep::store::{Store, StoreError};
use sim_model::kernel::stats::mean;
use sim_model::model::notes::Notes;
use sim_scenario::estimate::cpu_s;

use std::io::Write;
use std::num::NonZeroUsize;
use std::thread;

/// Points listed one by one.
const LISTED: usize = 40;
/// Overhead of a run for its model, its name and its file, s.
const FILE_S: f64 = 0.000_3;

pub fn plan(target: &SweepTarget, out: &mut dyn Write) -> Result<(), Failure> {
    let sweep = load(target, out)?;
    writeln!(out, "{}", sweep.path.display())?;
    let question = Notes::of(&sweep.comment.join("\n")).question;
    if !question.is_empty() {
        writeln!(out, "  question     {question}")?;
    }
    writeln!(out, "  scenario     {}", sweep.scenario.display())?;
    for axis in &sweep.axes {
        let labels: Vec<&str> = axis.values.iter().map(|v| v.label.as_str()).collect();
        let is_whole_range = axis.is_range() && !matches!(sweep.design, Design::Grid | Design::OneAtATime);
        writeln!(
            out,
            "  axis         {}: {}",
            axis.name,
            labels.join(if is_whole_range { " to " } else { ", " })
        )?;
    }
    let mut design = format!("{:?}, {} points", sweep.design, sweep.points.len());
    if sweep.left_out > 0 {
        design += &format!(", {} left out by constraints", sweep.left_out);
    }
    let repeated = sweep.rows.len() - sweep.points.len();
    if repeated > 0 {
        design += &format!(", {repeated} of the design's rows repeat another");
    }
    writeln!(out, "  design       {design}")?;
    writeln!(out, "  replications {}", replications(&sweep.replications))?;
    for (index, point) in sweep.points.iter().take(LISTED).enumerate() {
        writeln!(out, "  point {index:<6} {}", point.describe(&sweep.axes))?;
    }
    if sweep.points.len() > LISTED {
        writeln!(out, "  ...          {} more points", sweep.points.len() - LISTED)?;
    }
    if let [first, ..] = sweep.beyond_frontier[..] {
        let (count, all) = (sweep.beyond_frontier.len(), sweep.points.len());
        writeln!(
            out,
            "  note         the frontier does not cover {count} of the {all} points, which will fail; the first is point {first}"
        )?;
    }
    let (min, max) = sweep.replications.bounds();
    let runs = |n: u32| sweep.points.len() as u64 * u64::from(n);
    let span = if min == max { runs(min).to_string() } else { format!("{} to {}", runs(min), runs(max)) };
    let events = affordable(&sweep)? as f64 * f64::from(min);
    let least =
        if events > 0.0 { format!(", at least about {:.1} M events", events / 1e6) } else { String::new() };
    writeln!(out, "  cost         {span} runs{least}")?;
    let cores = thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let machine = sim_model::keys::plural(cores as u64, "core");
    let mut line = format!(
        "about {} on {machine}, set-up and execution of blocks included",
        duration(seconds(&sweep)?.iter().sum::<f64>() * f64::from(min) / cores as f64)
    );
    // Measured times take precedence over estimates.
    let store = Store::open_for(&target.out, &sweep);
    if let Err(error @ (StoreError::Changed { .. } | StoreError::OtherSweep { .. })) = &store {
        writeln!(out, "  note         {error}")?;
    }
    if let Ok(store) = store
        && let Ok(merged) = merge(&sweep, &[store])
    {
        let made: Vec<f64> = merged.points.iter().flat_map(|p| &p.runs).map(|r| r.wall_seconds).collect();
        // A run from the cache has taken no time.
        let timed: Vec<f64> = made.iter().copied().filter(|seconds| *seconds > 0.0).collect();
        if let Some(each) = mean(&timed) {
            let left = duration(each * merged.missing.len() as f64 / cores as f64);
            line = format!(
                "{} runs done, {} missing: about {left} on {machine} at the measured {} per run",
                made.len(),
                merged.missing.len(),
                duration(each)
            );
        }
    }
    writeln!(out, "  time         {line}")?;
    if let Some(ns) = sweep.time_ns {
        writeln!(out, "  budget       {} per invocation", duration(ns as f64 / 1e9))?;
    }
    Ok(())
}

/// Refuses a sweep with a point that this machine cannot run. Returns the events of one replication of every point.
pub fn affordable(sweep: &Sweep) -> Result<u64, Failure> {
    sweep.check_resolved()?;
    let available = memory::available_bytes();
    let mut events = 0_u64;
    for (index, (point, one)) in sweep.points.iter().zip(&sweep.estimates).enumerate() {
        let name = format!("point {index} ({})", point.describe(&sweep.axes));
        one.check(&name, available)
            .map_err(|e| Failure::BadInput(format!("{}: {e}", sweep.path.display())))?;
        events = events.saturating_add(one.events);
    }
    Ok(events)
}

/// Time of one replication of each point on one core. Blocks that several points repeat are executed once.
pub(super) fn seconds(sweep: &Sweep) -> Result<Vec<f64>, Failure> {
    let of_point = |(point, [executing, repeating]): (usize, [u32; 2])| {
        let model = sweep.model(point, 0)?;
        Ok(f64::from(executing) * cpu_s(&model, false) + f64::from(repeating) * cpu_s(&model, true) + FILE_S)
    };
    contents::runs_by_point(sweep)?.into_iter().enumerate().map(of_point).collect()
}

fn replications(rule: &Replications) -> String {
    match *rule {
        Replications::Fixed(1) => "1: no intervals".to_owned(),
        Replications::Fixed(n) => n.to_string(),
        Replications::UntilResolved { max } => format!(
            "1 to {max}, until a point's value is resolved or it has cost {} M events",
            POINT_BUDGET / 1_000_000
        ),
        Replications::UntilWidth { ref metric, relative, confidence, min, max } => format!(
            "{min} to {max}, until the half-width of the {:.0} % confidence interval of {} is at most {:.1} % of its mean",
            confidence * 100.0,
            metric.name(),
            relative * 100.0
        ),
    }
}

/// A wall time in words.
pub fn duration(seconds: f64) -> String {
    match seconds {
        // An empty sum is -0.
        0.0 => "0 ms".to_owned(),
        s if s < 1.0 => format!("{:.0} ms", s * 1e3),
        s if s < 120.0 => format!("{s:.1} s"),
        s if s < 7_200.0 => format!("{:.0} min", s / 60.0),
        s => format!("{:.1} h", s / 3_600.0),
    }
}
