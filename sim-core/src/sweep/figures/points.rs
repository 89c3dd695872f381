//! The points of any result, in one form: a sweep's points over its axes, or arms over the keys in which they differ.

use super::{scenario_name, unit_of};
use crate::explain;
use crate::sweep::alike::Levels;
use crate::sweep::effects::between;
use crate::sweep::load::{Design, Sweep};
use crate::sweep::merge::Merged;
use crate::sweep::sentence::main_metric;
use crate::sweep::spec::RandomNumbers;
use crate::sweep::store::{RunFile, RunOutcome};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::stats::mean;
use sim_model::keys::NumberKind;
use sim_model::keys::tree::{Node, Span, TreeValue};
use sim_model::model::Model;
use sim_model::records::format::Scaled;
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric, Values};
use sim_report::outcome::ArmRuns;
use sim_report::precision::{Bounds, Difference, Observation};
use sim_scenario::settings::different_settings;
use std::collections::BTreeMap;

/// The level of the points that leave an axis as the scenario has it.
const UNCHANGED: &str = "unchanged";

/// Something in which points differ.
pub(crate) struct Dimension {
    /// The name of the axis or key.
    pub name: String,
    /// The unit of its sizes; may be empty.
    pub unit: String,
    /// Whether its levels are numbers, which are then in ascending order.
    pub is_numeric: bool,
    /// Whether it was swept in equal ratios.
    pub is_log: bool,
    /// Its values, as written and with their sizes.
    pub levels: Vec<(String, Option<f64>)>,
}

/// How the points cover the combinations of levels.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Coverage {
    /// They are all there, unless a constraint has removed some.
    Crossed,
    /// The user has chosen some.
    Listed,
    /// They were drawn, and repeat only by chance.
    Sampled,
}

/// One combination of levels.
pub(crate) struct Point<'a> {
    /// Its level in each dimension.
    pub levels: Vec<usize>,
    /// Its runs by replication; `None` for one that failed.
    runs: Vec<Option<&'a Values>>,
}

/// The points of a result.
pub(crate) struct Points<'a> {
    /// What was run, for a caption.
    pub source: String,
    pub dimensions: Vec<Dimension>,
    /// The dimension that names the arms. It determines all others.
    pub arm: Option<usize>,
    pub coverage: Coverage,
    pub points: Vec<Point<'a>>,
    pub metrics: Vec<Metric>,
    /// The metric that the result is about.
    pub main: Option<Metric>,
    /// Whether all points have the same seeds.
    pub is_paired: bool,
    by_levels: BTreeMap<Vec<usize>, usize>,
}

impl<'a> Points<'a> {
    /// The points of a sweep, in the order of `merged`.
    pub fn of_sweep(sweep: &Sweep, merged: &'a Merged) -> Self {
        let values = |run: &'a RunFile| match &run.outcome {
            RunOutcome::Done { metrics, .. } => Some(metrics),
            RunOutcome::Failed { .. } => None,
        };
        let of_point =
            |runs: &'a [RunFile]| Point { levels: Vec::new(), runs: runs.iter().map(values).collect() };
        let mut points: Vec<Point<'a>> = merged.points.iter().map(|point| of_point(&point.runs)).collect();
        let mut dimensions = Vec::new();
        for (position, axis) in sweep.axes.iter().enumerate() {
            let levels = Levels::new(sweep, position, usize::MAX);
            let is_optional = sweep.points.iter().any(|point| point.values[position].is_none());
            for (point, runs) in points.iter_mut().zip(&merged.points) {
                point.levels.push(levels.of(runs.point).map_or(0, |level| level + usize::from(is_optional)));
            }
            let unchanged = is_optional.then(|| (UNCHANGED.to_owned(), None));
            // 250 kB is no round number of KiB.
            let is_round = levels.sizes.iter().flatten().all(|size| (size * 4.0).fract() == 0.0);
            let unit =
                if is_round { axis.unit.clone() } else { axis.unit.replace("Ki", "k").replace("iB", "B") };
            let scale = |unit: &str| axis.kind.map_or(1, |kind| kind.scale(unit)) as f64;
            let factor = scale(&axis.unit) / scale(&unit);
            let sizes = levels.sizes.iter().map(|size| size.map(|size| size * factor)).collect::<Vec<_>>();
            dimensions.push(Dimension {
                name: axis.name.clone(),
                unit,
                is_numeric: levels.sizes.iter().all(Option::is_some),
                is_log: axis.log,
                levels: unchanged.into_iter().chain(levels.names.into_iter().zip(sizes)).collect(),
            });
        }
        Self {
            source: format!("Scenario {}", scenario_name(sweep)),
            dimensions,
            arm: None,
            coverage: match sweep.design {
                Design::Grid => Coverage::Crossed,
                Design::List | Design::OneAtATime => Coverage::Listed,
                _ => Coverage::Sampled,
            },
            by_levels: points.iter().map(|point| point.levels.clone()).zip(0..).collect(),
            points,
            metrics: sweep.metrics().to_vec(),
            main: main_metric(sweep, merged).cloned(),
            is_paired: sweep.random_numbers == RandomNumbers::Common,
        }
    }

    /// The arms of a run or the sides of a comparison, each with its model. The first is the baseline.
    pub fn of_arms(source: String, arms: &'a [ArmRuns], models: &[Model], main: Metric) -> Self {
        let mut keys: Vec<(String, Vec<String>)> = Vec::new();
        for (arm, model) in models.iter().enumerate().skip(1) {
            for changed in different_settings(&models[0], model) {
                let key = keys.iter().position(|(path, _)| *path == changed.path).unwrap_or_else(|| {
                    keys.push((changed.path, vec![changed.a; models.len()]));
                    keys.len() - 1
                });
                keys[key].1[arm] = changed.b;
            }
        }
        let mut dimensions = vec![Dimension {
            name: "arm".to_owned(),
            unit: String::new(),
            is_numeric: false,
            is_log: false,
            levels: arms.iter().map(|(name, _)| (name.clone(), None)).collect(),
        }];
        let of_arm = |(arm, (_, runs)): (usize, &'a ArmRuns)| Point {
            levels: vec![arm],
            runs: runs.iter().map(Some).collect(),
        };
        let mut points: Vec<Point<'a>> = arms.iter().enumerate().map(of_arm).collect();
        for (path, labels) in keys {
            let key = Dimension::of_key(path, &labels);
            for (point, label) in points.iter_mut().zip(&labels) {
                point.levels.extend(key.levels.iter().position(|(level, _)| level == label));
            }
            dimensions.push(key);
        }
        let metrics = metrics::of_runs(arms.iter().flat_map(|(_, runs)| runs));
        Self {
            source,
            dimensions,
            arm: Some(0),
            coverage: Coverage::Listed,
            // Of two arms with equal keys, the earlier one serves as a reference.
            by_levels: points
                .iter()
                .enumerate()
                .rev()
                .map(|(at, point)| (point.levels[1..].to_vec(), at))
                .collect(),
            points,
            metrics: metrics.iter().map(|metric| metric.given_by(models)).collect(),
            main: Some(main.given_by(models)),
            is_paired: true,
        }
    }

    /// The level that is known to be the scenario's own value, if there is one.
    pub fn base_level(&self, dimension: usize) -> Option<usize> {
        match self.arm {
            Some(_) => Some(self.points[0].levels[dimension]),
            None => (self.dimensions[dimension].levels.first()?.0 == UNCHANGED).then_some(0),
        }
    }

    /// The point that differs from this one only by having another level of one dimension.
    pub fn counterpart(&self, point: usize, dimension: usize, level: usize) -> Option<usize> {
        if self.arm == Some(dimension) {
            return Some(level);
        }
        let mut levels = self.points[point].levels.clone();
        levels[dimension] = level;
        self.by_levels.get(&levels[usize::from(self.arm.is_some())..]).copied()
    }

    /// The change in a metric from one point to another; `None` unless both have the metric.
    pub fn difference(
        &self,
        metric: &Metric,
        ends: [usize; 2],
        intervals: &mut Intervals,
    ) -> Option<Difference> {
        let [before, after] = ends.map(|point| self.points[point].observations(metric));
        between(metric, [before?, after?], self.is_paired, intervals)
    }

    /// The unit in which all figures show a metric.
    pub fn unit(&self, metric: &Metric) -> Scaled {
        unit_of(metric, self.points.iter().filter_map(|point| point.mean(metric)))
    }

    /// Whether a point has several runs.
    pub fn is_replicated(&self) -> bool {
        self.points.iter().any(|point| point.runs.len() > 1)
    }

    /// A level with its dimension, such as `execution.speed = 2x`.
    pub fn describe(&self, dimension: usize, level: usize) -> String {
        let Dimension { name, levels, is_numeric, .. } = &self.dimensions[dimension];
        match &levels[level].0 {
            label if self.arm == Some(dimension) => label.clone(),
            label if *is_numeric => format!("{name} = {label}"),
            label => format!("{name}: {label}"),
        }
    }
}

impl Dimension {
    /// A key with the values that the arms have.
    fn of_key(path: String, labels: &[String]) -> Self {
        let kind = explain::number_kind(&path);
        let mut levels: Vec<(String, Option<f64>)> = Vec::new();
        for label in labels {
            if levels.iter().all(|(known, _)| known != label) {
                levels.push((label.clone(), kind.and_then(|kind| number(kind, label))));
            }
        }
        let numeric = kind.filter(|_| levels.iter().all(|(_, size)| size.is_some()));
        let least =
            levels.iter().filter_map(|(_, size)| *size).filter(|size| *size > 0.0).fold(f64::MAX, f64::min);
        let unit = numeric.map(|kind| kind.unit_for(least)).unwrap_or_default();
        for (_, size) in &mut levels {
            *size = size.zip(numeric).map(|(size, kind)| size / kind.scale(&unit) as f64);
        }
        levels.cold_sort_by(|a, b| a.1.unwrap_or(0.0).total_cmp(&b.1.unwrap_or(0.0)));
        Self { name: path, unit, is_numeric: numeric.is_some(), is_log: false, levels }
    }

    /// The level that a user means. A number may be written in any unit.
    pub fn level(&self, written: &str) -> Option<usize> {
        let by_size = || {
            let of_kind = |kind: NumberKind| Some(number(kind, written)? / kind.scale(&self.unit) as f64);
            let size = explain::number_kind(&self.name).and_then(of_kind).or_else(|| written.parse().ok())?;
            self.levels.iter().position(|(_, other)| *other == Some(size))
        };
        self.levels.iter().position(|(label, _)| label == written).or_else(by_size)
    }

    /// Its name with the unit of its sizes.
    pub fn name_with_unit(&self) -> String {
        let Self { name, unit, .. } = self;
        if unit.is_empty() || !self.is_numeric { name.clone() } else { format!("{name} ({unit})") }
    }
}

/// A written value in smallest units.
fn number(kind: NumberKind, written: &str) -> Option<f64> {
    let node = Node::new(TreeValue::Text(written.to_owned()), Span::default());
    kind.parse(&node).ok().map(|number| number as f64)
}

impl Point<'_> {
    /// A metric by replication. It is `None` if a successful run lacks it, because the others alone would be biased.
    fn observations(&self, metric: &Metric) -> Option<Vec<Option<Observation>>> {
        let of_run = |run: &Option<&Values>| {
            run.map_or(Some(None), |values| Observation::of(metric, values).map(Some))
        };
        let all: Vec<Option<Observation>> = self.runs.iter().map(of_run).collect::<Option<_>>()?;
        all.iter().any(Option::is_some).then_some(all)
    }

    /// The mean of a metric.
    pub fn mean(&self, metric: &Metric) -> Option<f64> {
        mean(&self.observations(metric)?.into_iter().flatten().map(|run| run.value).collect::<Vec<_>>())
    }

    /// The same with its confidence interval.
    pub fn bounds(&self, metric: &Metric, intervals: &mut Intervals) -> Option<Bounds> {
        Bounds::of(metric, &self.observations(metric)?.into_iter().flatten().collect::<Vec<_>>(), intervals)
    }

    /// Why it has no mean of a metric, if it has none.
    pub fn lack(&self, metric: &Metric) -> Option<&'static str> {
        match self.runs.iter().flatten().filter_map(|run| run.get(metric).missing()).max() {
            Some(reason) => Some(metric.word(reason)),
            None if self.runs.is_empty() => Some("not run"),
            None => self.runs.iter().all(Option::is_none).then_some("the runs failed"),
        }
    }
}
