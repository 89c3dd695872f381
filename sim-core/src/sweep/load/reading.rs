//! What the fields of a sweep file mean: axes, constraints, the design's rows.

use super::{AXES_MAX, Design, POINTS_MAX, REPLICATIONS_MAX, Replications};
use crate::sweep::axis::{AxisValue, SweepAxis};
use crate::sweep::constraint::Constraint;
use crate::sweep::design;
use crate::sweep::spec::{DesignSpec, ReplicationsSpec, SweepSpec};
use sim_model::keys::tree::{Node, TreeValue};
use sim_report::metrics::{self, Metric};
use sim_report::seeds::SEEDS_MAX;
use sim_scenario::error::ScenarioError;
use sim_scenario::warnings::WarningKind;
use sim_scenario::{Template, Warning};

/// A value for each axis; `None` leaves the scenario's own.
pub(super) type AxisValues = Vec<Option<AxisValue>>;

/// A file being read.
pub(super) struct SweepReader<'a> {
    pub(super) root: &'a Node,
    pub(super) spec: &'a SweepSpec,
    pub(super) template: &'a Template,
}

impl SweepReader<'_> {
    pub(super) fn at(&self, path: &str, problem: impl Into<String>) -> ScenarioError {
        ScenarioError::at(self.template.sources(), self.root.nearest(path).span, path, problem)
    }

    pub(super) fn axes(&self) -> Result<Vec<SweepAxis>, ScenarioError> {
        let Some(TreeValue::List(nodes)) = self.root.get("axes").map(|n| &n.value) else {
            return Err(self.at("axes", "a list of axes is missing"));
        };
        if nodes.is_empty() || nodes.len() > AXES_MAX {
            return Err(self.at("axes", format!("{} axes; allowed: 1 to {AXES_MAX}", nodes.len())));
        }
        let mut axes: Vec<SweepAxis> = Vec::new();
        for (index, (spec, node)) in self.spec.axes.iter().zip(nodes).enumerate() {
            let axis = SweepAxis::read_for(
                self.spec.design.has_steps(),
                index,
                spec,
                node,
                self.template.sources(),
            )?;
            if axes.iter().any(|other| other.name == axis.name) {
                return Err(self.at(&format!("axes.{index}"), format!("two axes are called `{}`", axis.name)));
            }
            axes.push(axis);
        }
        Ok(axes)
    }

    /// Warnings about `steps` that nothing uses.
    pub(super) fn idle_steps(&self, axes: &[SweepAxis]) -> Vec<Warning> {
        let is_idle = |index: &usize| {
            self.spec.axes[*index].steps.is_some()
                && !(self.spec.design.has_steps() && axes[*index].is_range())
        };
        let warning = |index| {
            let path = format!("axes.{index}.steps");
            let place = self.template.sources().place(self.root.nearest(&path).span);
            let message = "has no effect: only a range in a `Grid` or in `OneAtATime` has steps".to_owned();
            Warning { place, path, kind: WarningKind::Other, message }
        };
        (0..axes.len()).filter(is_idle).map(warning).collect()
    }

    pub(super) fn constraints(&self, axes: &[SweepAxis]) -> Result<Vec<Constraint>, ScenarioError> {
        let read = |(index, spec)| {
            let path = format!("constraints.{index}");
            let node = self.root.nearest(&path);
            Constraint::read(spec, node, axes).map_err(|problem| self.at(&path, problem))
        };
        self.spec.constraints.iter().enumerate().map(read).collect()
    }

    pub(super) fn metrics(&self) -> Result<Vec<Metric>, ScenarioError> {
        Ok(metrics::with_defined(&self.template.metrics()?))
    }

    /// Refuses an axis with the name of a metric, because both are columns of one table.
    pub(super) fn check_columns(&self, axes: &[SweepAxis]) -> Result<(), ScenarioError> {
        let defined = self.template.metrics()?;
        match axes.iter().find(|axis| defined.iter().any(|metric| metric.name == axis.name)) {
            Some(axis) => {
                Err(self.at("axes", format!("`{}` is the name of an axis and of a metric", axis.name)))
            }
            None => Ok(()),
        }
    }

    fn metric(&self, path: &str, name: &str) -> Result<Metric, ScenarioError> {
        let all = self.metrics()?;
        all.iter().find(|metric| metric.name() == name).cloned().ok_or_else(|| {
            self.at(path, format!("there is no metric `{name}`")).allowed(name, all.iter().map(Metric::name))
        })
    }

    /// The metrics that the file names. Without any, those that the scenario defines, the usual ones and its `answer`, which is
    /// also returned by itself.
    pub(super) fn drawn(&self, usual: Vec<&Metric>) -> Result<(Vec<Metric>, Option<Metric>), ScenarioError> {
        if let Some(names) = &self.spec.metrics {
            return Ok((
                names.iter().map(|name| self.metric("metrics", name)).collect::<Result<_, _>>()?,
                None,
            ));
        }
        let defined = self.template.metrics()?;
        let mut drawn: Vec<Metric> = defined
            .iter()
            .filter(|definition| !definition.is_built_in)
            .map(Metric::defined)
            .chain(usual.into_iter().cloned())
            .collect();
        let answer = self.template.answer()?.map(|name| self.metric("answer", &name)).transpose()?;
        drawn.extend(answer.clone().filter(|metric| !drawn.contains(metric)));
        Ok((drawn, answer))
    }

    pub(super) fn replications(&self) -> Result<Replications, ScenarioError> {
        let path = "replications";
        let bounded = |n: u32| match n {
            1..=REPLICATIONS_MAX => Ok(n),
            _ => Err(self.at(path, format!("{n} replications; allowed: 1 to {REPLICATIONS_MAX}"))),
        };
        match &self.spec.replications {
            None => Ok(Replications::UntilResolved { max: SEEDS_MAX }),
            Some(ReplicationsSpec::Fixed(n)) => Ok(Replications::Fixed(bounded(*n)?)),
            Some(ReplicationsSpec::UntilWidth { metric, relative, confidence, min, max }) => {
                let (min, max) = (min.unwrap_or(3), bounded(*max)?);
                if min < 2 || min > max {
                    let problem = format!(
                        "an interval needs 2 or more replications, and `min` ({min}) at most `max` ({max})"
                    );
                    return Err(self.at(path, problem));
                }
                let confidence = confidence.map_or(0.95, |c| c.0 as f64 / 1e6);
                if !(0.5..1.0).contains(&confidence) {
                    return Err(self.at(path, "the confidence lies from 50 % to below 100 %"));
                }
                let metric = self.metric(path, metric)?;
                let relative = relative.0 as f64 / 1e6;
                if relative <= 0.0 {
                    return Err(self.at(path, "`relative` is above zero"));
                }
                Ok(Replications::UntilWidth { metric, relative, confidence, min, max })
            }
        }
    }

    /// The design's rows; see [`SweepManifest::draws_evenly`](crate::sweep::store::SweepManifest::draws_evenly).
    pub(super) fn rows(
        &self,
        axes: &[SweepAxis],
        draws_evenly: bool,
    ) -> Result<(Design, Vec<AxisValues>), ScenarioError> {
        let n = axes.len();
        let seed = self.spec.seed.unwrap_or(0);
        let bounded = |points: u64| self.check_points(points).map(|()| points);
        let value = if draws_evenly { SweepAxis::drawn } else { SweepAxis::at };
        let placed = |shares: Vec<Vec<f64>>| -> Vec<AxisValues> {
            let row =
                |row: Vec<f64>| axes.iter().zip(row).map(|(axis, share)| Some(value(axis, share))).collect();
            shares.into_iter().map(row).collect()
        };
        Ok(match &self.spec.design {
            DesignSpec::Grid => {
                let points = axes.iter().fold(1_u64, |n, axis| n.saturating_mul(axis.values.len() as u64));
                (Design::Grid, grid(axes, bounded(points)?))
            }
            DesignSpec::List(_) => (Design::List, self.listed(axes)?),
            DesignSpec::Random { points } => {
                (Design::Random, placed(design::random(bounded(*points)?, n, seed)))
            }
            DesignSpec::LatinHypercube { points } => {
                (Design::LatinHypercube, placed(design::latin_hypercube(bounded(*points)?, n, seed)))
            }
            DesignSpec::Sobol { points } => (Design::Sobol, placed(design::sobol(bounded(*points)?, n))),
            DesignSpec::OneAtATime => (Design::OneAtATime, one_at_a_time(axes)),
            DesignSpec::SobolIndices { base } => {
                if !base.is_power_of_two() || 2 * n > design::SOBOL_DIMENSIONS_MAX {
                    let most = design::SOBOL_DIMENSIONS_MAX / 2;
                    let problem = format!("`base` is a power of two, with at most {most} axes");
                    return Err(self.at("design", problem));
                }
                bounded(base.saturating_mul(n as u64 + 2))?;
                (Design::SobolIndices(*base), placed(design::sobol_indices(*base, n)))
            }
        })
    }

    fn listed(&self, axes: &[SweepAxis]) -> Result<Vec<AxisValues>, ScenarioError> {
        let list = match self.root.get("design").map(|n| &n.value) {
            Some(TreeValue::Variant(_, Some(inner))) => inner.as_ref(),
            _ => self.root.nearest("design"),
        };
        let refuse = |node: &Node, problem: String| {
            Err(ScenarioError::at(self.template.sources(), node.span, "design", problem))
        };
        let TreeValue::List(items) = &list.value else {
            return refuse(list, format!("found {}, expected a list of points", list.describe()));
        };
        let mut rows = Vec::new();
        for item in items {
            let TreeValue::List(values) = &item.value else {
                return refuse(item, format!("found {}, expected a list of values", item.describe()));
            };
            if values.len() != axes.len() {
                return refuse(item, format!("{} values for {} axes", values.len(), axes.len()));
            }
            let mut row = Vec::new();
            for (axis, value) in axes.iter().zip(values) {
                match axis.named(value) {
                    Ok(value) => row.push(Some(value)),
                    Err(problem) => return refuse(value, problem),
                }
            }
            rows.push(row);
        }
        if rows.is_empty() {
            return refuse(list, "the list has no point".to_owned());
        }
        Ok(rows)
    }

    fn check_points(&self, points: u64) -> Result<(), ScenarioError> {
        if points == 0 {
            return Err(self.at("design", "a design has at least one point"));
        }
        if points > POINTS_MAX {
            return Err(self.at("design", format!("{points} points; at most {POINTS_MAX}")));
        }
        // Constraints may leave fewer; what is refused here would be too slow to lay out.
        Ok(())
    }

    /// Refuses more runs than `budget.runs`. Without written replications, the points share these runs evenly.
    pub(super) fn check_budget(
        &self,
        points: usize,
        replications: &mut Replications,
    ) -> Result<(), ScenarioError> {
        if let (Replications::UntilResolved { max }, Some(runs)) = (&mut *replications, self.spec.budget.runs)
        {
            *max = (runs / points as u64).clamp(1, u64::from(*max)) as u32;
        }
        let (min, max) = replications.bounds();
        let (least, most) = (points as u64 * u64::from(min), points as u64 * u64::from(max));
        match self.spec.budget.runs {
            Some(runs) if most > runs => {
                let needed = if least == most { most.to_string() } else { format!("{least} to {most}") };
                let problem = format!("{points} points need {needed} runs, and the budget is {runs}");
                Err(self.at("budget.runs", problem))
            }
            _ => Ok(()),
        }
    }
}

/// Every combination; the last axis varies fastest.
fn grid(axes: &[SweepAxis], points: u64) -> Vec<AxisValues> {
    let row = |mut index: u64| {
        let mut row: Vec<Option<AxisValue>> = axes
            .iter()
            .rev()
            .map(|axis| {
                let n = axis.values.len() as u64;
                let value = axis.values[(index % n) as usize].clone();
                index /= n;
                Some(value)
            })
            .collect();
        row.reverse();
        row
    };
    (0..points).map(row).collect()
}

/// The scenario as it is, then every value by itself.
fn one_at_a_time(axes: &[SweepAxis]) -> Vec<AxisValues> {
    let alone = |n: usize, value: &AxisValue| {
        let mut row = vec![None; axes.len()];
        row[n] = Some(value.clone());
        row
    };
    let changed = axes.iter().enumerate().flat_map(|(n, axis)| axis.values.iter().map(move |v| alone(n, v)));
    std::iter::once(vec![None; axes.len()]).chain(changed).collect()
}
