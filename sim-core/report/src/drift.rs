//! Whether a run is in a steady state, and which of its metrics grow without bound.
//!
//! Only a queue can grow without bound, so the queues are tested first, and strictly. A metric is then
//! [unbounded](Missing::Unbounded) if its declaration says that it can include such a queue, and its own times move with it. Any other
//! quantity that still rises or falls is a *transient*, which keeps its number and gets a warning.
//!
//! | file | job |
//! |---|---|
//! | `series.rs` | a quantity over the measured time, and the statistical tests |
//! | `queues.rs` | the queues and fees of a run |
//! | `course.rs` | the times that built-in metrics are made of; `metrics/over_time.rs` has those of defined ones |
//!
//! **Leaves out** runs with a burst of demand, and the time before the last intervention.

mod course;
mod queues;
mod series;

use super::measure::ArmSummary;
use super::metrics::{Metric, Missing, Value};
use super::rollup_summary::Fleet;
use super::warnings::RunWarningKind;
use course::fastest;
use queues::{Finding, Overload};
use series::last_change_ns;
use sim_model::model::metrics::Unit;
use sim_model::records::format::count;
use sim_model::records::record::RunRecord;
use sim_model::records::warnings::RunWarning;
use sim_model::rollup::record::FleetRecord;
use std::collections::BTreeMap;

pub(crate) use course::Course;
pub(crate) use queues::Queue;
pub(crate) use series::{PARTS, Period, Series, Span};

/// What is not steady in a run.
pub(crate) struct Drift<'a> {
    record: &'a RunRecord,
    findings: Vec<Finding>,
    /// By name, the growth behind the metrics that the scenario defines, if they have any.
    defined: BTreeMap<String, f64>,
}

/// Whether nothing changes a run on purpose in the second half of its measured time, so that its queues can be tested for growth.
fn is_tested(record: &RunRecord) -> bool {
    let measured = record.measurement(0);
    let middle_ns = measured.from_ns.midpoint(measured.to_ns);
    !record.model.has_burst() && last_change_ns(record).is_none_or(|ns| ns <= middle_ns)
}

/// Whether a transient is unexpected, because nothing changes a run on purpose while it is measured.
fn should_be_steady(record: &RunRecord) -> bool {
    !record.model.has_burst() && last_change_ns(record).is_none()
}

/// Whether the nodes that derive a fleet's rollups fall further and further behind.
pub(crate) fn derivers_fall_behind(fleet: Fleet<'_>) -> bool {
    is_tested(fleet.run) && queues::of_derivers(fleet).is_some_and(|finding| finding.overload.is_some())
}

/// Whether growth replaces a value. What never happened has failed, and a cost of zero includes no wait.
fn can_grow(value: Value) -> bool {
    value.number().is_some_and(|number| number != 0.0) || value == Value::Missing(Missing::Censored)
}

impl<'a> Drift<'a> {
    /// Tests the queues and the fees of a run.
    pub fn of(record: &'a RunRecord) -> Self {
        let mut findings: Vec<Finding> = Vec::new();
        if is_tested(record) {
            findings.extend((0..record.model.chains.len()).flat_map(|chain| queues::of_chain(record, chain)));
            if !record.model.rollups.is_empty() {
                findings.extend(queues::of_rollups(record));
            }
        }
        if !should_be_steady(record) {
            findings.iter_mut().for_each(|finding| finding.drifts = false);
        }
        Self { record, findings, defined: BTreeMap::new() }
    }

    /// The fastest growth among some of the queues that are overloaded.
    fn growth(&self, is_wanted: impl Fn(&Overload) -> bool) -> Option<f64> {
        let overloads = self.findings.iter().filter_map(|finding| finding.overload);
        overloads.filter(is_wanted).map(|overload| overload.growth).reduce(f64::max)
    }

    /// Tests a defined metric by its values over time, in ns if it has the unit ms. Only one that `is_of_times` can be unbounded.
    pub fn test_defined(&mut self, metric: &Metric, series: &Series, is_of_times: bool) {
        let Some(definition) = metric.definition() else { return };
        let can_include = |queue: Queue| match definition.table.as_str() {
            _ if definition.describes_rollups() => queue != Queue::Mempool && queue != Queue::Followers,
            "transactions" => queue <= Queue::Mempool,
            _ => queue < Queue::Mempool,
        };
        let growth = self.growth(|overload| is_of_times && can_include(overload.queue)).filter(|growth| {
            let (steady, along) = (series.steady_change(), series.change_with(*growth));
            let [rising, falling] = match metric.unit {
                Unit::Milliseconds => [along, along.and(steady)],
                _ => [steady; 2],
            };
            // Under epochs, the time to finality falls from slot to slot in any case.
            rising > Some(0.0) || falling.is_some() && !metric.needs_finality
        });
        self.defined.extend(growth.map(|growth| (metric.to_string(), growth)));
        if let Some(ends) = series.drift().filter(|_| !definition.whole_run && should_be_steady(self.record))
        {
            let per_unit = if metric.unit == Unit::Milliseconds { 1e6 } else { 1.0 };
            let ends = Some(ends.map(|value| metric.format(value / per_unit)));
            self.findings.push(Finding {
                name: format!("`{metric}`"),
                ends,
                drifts: true,
                queue: None,
                overload: None,
            });
        }
    }

    /// Tests a defined metric that reads the followers' lag of the fleet with this chain number from the table of totals.
    pub fn test_followers(&mut self, metric: &Metric, chain: u32) {
        let growth = self.growth(|overload| (overload.queue, overload.chain) == (Queue::Followers, chain));
        let growth = fastest([growth, self.defined.get(metric.name()).copied()]);
        self.defined.extend(growth.map(|growth| (metric.to_string(), growth)));
    }

    /// By name, the growth behind each of some metrics that is unbounded, if the summary covers these fleets.
    pub fn unbounded<'m>(
        &self,
        metrics: impl Iterator<Item = &'m Metric>,
        summary: &ArmSummary,
        fleets: &[Fleet<'_>],
    ) -> BTreeMap<String, f64> {
        if self.growth(|_| true).is_none() {
            return BTreeMap::new();
        }
        let candidates = metrics.filter(|metric| can_grow(metric.in_measured_time(summary)));
        candidates
            .filter_map(|metric| Some((metric.to_string(), self.behind(metric, summary, fleets)?)))
            .collect()
    }

    /// The growth of the queue behind a metric, or behind the one that it includes.
    fn behind(&self, metric: &Metric, summary: &ArmSummary, fleets: &[Fleet<'_>]) -> Option<f64> {
        match metric.in_measured_time(summary) {
            _ if metric.definition().is_some() => self.defined.get(metric.name()).copied(),
            value if can_grow(value) || value == Value::Missing(Missing::Failed) => fastest([
                self.of_course(metric, value.missing() == Some(Missing::Censored), fleets),
                metric.includes.and_then(|included| self.behind(included, summary, fleets)),
            ]),
            _ => None,
        }
    }

    /// Whether all that is not steady is the queue of a chain's users. The engine has warnings of its own for the queues that only it sees.
    pub fn is_of_demand_alone(&self) -> bool {
        let mut unsteady =
            self.findings.iter().filter(|finding| finding.drifts || finding.overload.is_some()).peekable();
        unsteady.peek().is_some()
            && unsteady.all(|finding| finding.queue == Some(Queue::Mempool))
            && self.record.warnings.iter().all(|warning| warning.kind != RunWarningKind::Drift)
    }

    /// The warning of a run that is not steady.
    pub fn warning(&self, summary: &ArmSummary) -> Option<RunWarning> {
        let mut all_values = summary.fleets.iter().map(|fleet| &fleet.metrics).chain([&summary.metrics]);
        let is_overloaded = all_values.any(|values| !values.metric_growth.is_empty())
            || self.growth(|overload| overload.queue == Queue::Derivers).is_some();
        let grows = |finding: &Finding| is_overloaded && finding.overload.is_some();
        let growing = self.findings.iter().filter(|finding| grows(finding));
        let drifting = self.findings.iter().filter(|finding| finding.drifts && !grows(finding));
        let mut named: Vec<&Finding> = Vec::new();
        for finding in growing.chain(drifting) {
            // One share of the nodes says enough about blocks.
            let repeats = |earlier: &&Finding| {
                let is_of_blocks =
                    |finding: &Finding| matches!(finding.queue, Some(Queue::Arrival | Queue::Execution));
                earlier.name == finding.name || is_of_blocks(earlier) && is_of_blocks(finding)
            };
            if !named.iter().any(repeats) {
                named.push(finding);
            }
        }
        let clause = |(at, finding): (usize, &&Finding)| match (&finding.name, &finding.ends) {
            (name, None) => format!("{name} kept growing"),
            (name, Some([first, last])) if at == 0 => {
                format!("{name} was {first} at the start of the measured time, and {last} at its end")
            }
            (name, Some([first, last])) => format!("{name} went from {first} to {last}"),
        };
        let clauses = named.iter().enumerate().map(clause).collect::<Vec<_>>().join("; ");
        let has_backlog = named.iter().any(|finding| finding.queue == Some(Queue::Sequencer));
        let cause = blocked_senders(self.record).filter(|_| has_backlog).unwrap_or_default();
        let message = match is_overloaded {
            true => format!(
                "The run does not keep up: {clauses}. A time that grows with the run has no value.{cause}"
            ),
            false => format!(
                "The run is not in a steady state: {clauses}. Raise `run.warm_up` if this is a transient, or `run.blocks` to see whether \
                 the run keeps up.{cause}"
            ),
        };
        (!named.is_empty()).then(|| RunWarning::new(RunWarningKind::Drift, message))
    }
}

/// The cause of a backlog on a rollup with room in its blocks, if a few transactions hold up many.
fn blocked_senders(record: &RunRecord) -> Option<String> {
    let is_blocked = |fleet: &FleetRecord| fleet.priced_out > 0 && 10 * fleet.full_blocks < fleet.blocks;
    let (index, fleet) = record.rollups.fleets.iter().enumerate().find(|(_, fleet)| is_blocked(fleet))?;
    let demand =
        if record.rollups.venues.is_empty() { format!("rollups.{index}") } else { "economy".to_owned() };
    Some(format!(
        " The rollup's blocks have room, but {} of its pending transactions offer less than the base fee, and each holds back its \
         sender's later ones; raise `{demand}.demand.max_fee` or lower `max_fee_p90`.",
        count(fleet.priced_out)
    ))
}
