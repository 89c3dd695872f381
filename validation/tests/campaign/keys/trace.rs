//! Whether two models give the same results. Their runs stop at the first difference.

use sim_core::{Model, Resources, SimTime, Simulation, summarise};
use sim_report::metrics::MetricValues;

/// Runs are compared at this interval of simulated time.
const STEP_NS: u64 = 500_000_000;
/// An extreme value can make a run very long. It is compared only up to this many events.
const EVENTS_MAX: u64 = 600_000;

/// The prefixes of the metrics whose formulas take a value from the model, so that the same events give another result.
const READ_THE_PLAN: &[&str] = &[
    // The time on a link is split among its causes by what the link could have done.
    "mean_propagation_ms",
    "mean_uplink_sharing_ms",
    // The lower bound is that of the model's machines, and the turns are those of its schedule.
    "times_physics",
    "turns_measured",
    // The solver calculates the expected shares from the model.
    "equilibrium_departure",
    // It counts from the intervention's time.
    "finality_recovery_ms",
    // They multiply or divide by a price or a capacity.
    "action_cost_gwei",
    "action_waiting_cost_gwei",
    "economy_surplus_gwei",
    "data_layer_load",
    "rollup_gas_limit_per_second",
];

/// While a node waits for a sidecar and for its CPU at once, the time counts as the protocol's. No event shows the shorter wait, so
/// only the sum of the two follows from the events.
const OVERLAPPING_WAITS: [&str; 2] = ["mean_cpu_wait_ms", "mean_protocol_wait_ms"];
/// Each mean may be rounded to a nanosecond.
const ROUNDING_MS: f64 = 1e-5;

/// The state of a run after a step.
#[derive(Clone, PartialEq)]
enum Mark {
    Running(String),
    Finished(String, Box<MetricValues>),
    TooLong,
    Refused,
}

/// A run, and its state after each step so far.
pub struct Trace<'a> {
    model: Model,
    resources: &'a Resources,
    simulation: Option<Simulation>,
    marks: Vec<Mark>,
}

impl<'a> Trace<'a> {
    pub fn new(model: Model, resources: &'a Resources) -> Self {
        Self { model, resources, simulation: None, marks: Vec::new() }
    }

    pub fn model(&self) -> &Model {
        &self.model
    }

    /// Whether the digests or the metrics differ.
    pub fn differs(&mut self, other: &mut Self) -> bool {
        if self.model == other.model {
            return false;
        }
        let mut marks = (0..).map(|step| (self.at(step), other.at(step)));
        marks
            .find(|(mark, other)| mark != other || !matches!(mark, Mark::Running(_)))
            .is_some_and(|(a, b)| a != b)
    }

    /// Whether they differ in more than the metrics that are admitted.
    pub fn differs_beyond(&mut self, other: &mut Self, is_admitted: impl Fn(&str) -> bool) -> bool {
        let differs = self.differs(other);
        let last = |trace: &Self| {
            let Some(Mark::Finished(digest, mut values)) = trace.marks.last().cloned() else { return None };
            values.metrics.retain(|name, _| !is_admitted(name));
            Some((digest, values))
        };
        differs && last(self).is_none_or(|outcome| Some(outcome) != last(other))
    }

    /// The metrics that differ although both runs have finished with the same digest, apart from those that may.
    pub fn metrics_beyond_digest(&self, other: &Self) -> Vec<String> {
        let (Some(Mark::Finished(a, values)), Some(Mark::Finished(b, other))) =
            (self.marks.last(), other.marks.last())
        else {
            return Vec::new();
        };
        let differing =
            values.metrics.iter().filter(|(name, value)| a == b && other.metrics.get(*name) != Some(value));
        let waits_ms = |values: &MetricValues| -> f64 {
            OVERLAPPING_WAITS.iter().filter_map(|name| *values.metrics.get(*name)?).sum()
        };
        let waits_as_long = (waits_ms(values) - waits_ms(other)).abs() <= ROUNDING_MS;
        let may_differ = |name: &String| {
            READ_THE_PLAN.iter().any(|start| name.starts_with(start))
                || waits_as_long && OVERLAPPING_WAITS.contains(&name.as_str())
        };
        differing.map(|(name, _)| name.to_string()).filter(|name| !may_differ(name)).collect()
    }

    /// Whether the simulation cannot be set up.
    pub fn is_refused(&mut self) -> bool {
        self.at(0) == Mark::Refused
    }

    fn at(&mut self, step: usize) -> Mark {
        if step == self.marks.len() {
            let mark = self.advance();
            self.marks.push(mark);
        }
        self.marks[step].clone()
    }

    fn advance(&mut self) -> Mark {
        let set_up = || Simulation::with_resources(self.model.clone(), self.resources).ok();
        let Some(mut simulation) = self.simulation.take().or_else(set_up) else { return Mark::Refused };
        simulation.run_until(SimTime((self.marks.len() as u64 + 1) * STEP_NS), EVENTS_MAX).expect("it runs");
        if simulation.is_finished() {
            let record = simulation.finish();
            let mut metrics = summarise(&record).metrics;
            // The number of timers is no result.
            metrics.metrics.remove("events");
            return Mark::Finished(record.digest.clone(), Box::new(metrics));
        }
        if simulation.events() >= EVENTS_MAX {
            return Mark::TooLong;
        }
        Mark::Running(format!("{:?}", self.simulation.insert(simulation).digest()))
    }
}
