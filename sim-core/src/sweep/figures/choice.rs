//! Which points a figure shows, and on which line and panel each of them lies.
//!
//! Every dot is one point. A dimension that is neither on the horizontal axis nor on the lines gets panels, or is held at one level,
//! and is never averaged.

use super::points::{Coverage, Points};
use crate::sweep::tables::CONFIDENCE;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::closest;
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric};
use sim_report::precision::Bounds;
use std::collections::{BTreeMap, BTreeSet};

/// The most lines that a figure gets unasked, and the most that differ in colour or dashes.
const LINES_USUAL: usize = 8;
const LINES_MAX: usize = 30;
/// The lines that it gets of an axis with more values.
const LINES_OF_MANY: usize = 5;
/// The most panels of a figure.
const PANELS_MAX: usize = 6;

/// What a figure is to show. An *axis* is one of a sweep's, `arm`, or a key in which arms differ.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Choice {
    /// The axis or metric along the bottom. By default, it is `arm`, or the numeric axis with the most values.
    pub x: Option<String>,
    /// The metric. By default, it is the one that the result is about.
    pub y: Option<String>,
    /// The axis that gets a line for each value. By default, it is another one with few values, if possible with named ones.
    pub lines: Option<String>,
    /// Entries `AXIS=VALUE` that select points. Several for one axis select all of their values.
    pub at: Vec<String>,
    /// Shows the differences from a value of an axis, given as `AXIS=VALUE`, or as `AXIS` for its first value. An empty text means the
    /// axis of the lines, or else the horizontal one.
    pub difference: Option<String>,
}

/// A [`Choice`] does not fit a result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChoiceError {
    /// The result has nothing of this name.
    #[error("{0}")]
    Unknown(String),
    /// The parts of the choice contradict each other, or ask for too much.
    #[error("{0}")]
    Impossible(String),
    /// No chosen point has a value.
    #[error("{0}")]
    NoValue(String),
}

/// What the horizontal axis shows.
pub(super) enum Across {
    Dimension(usize),
    Metric(Box<Metric>),
}

/// A point in a figure.
pub(super) struct Dot {
    pub point: usize,
    /// The metric of the horizontal axis, if it shows one.
    pub x: Option<Bounds>,
    /// The metric or its difference; or else why there is none.
    pub y: Result<Bounds, &'static str>,
}

/// The dots of a panel by line, each in the order in which it connects them.
pub(super) type PanelLines = BTreeMap<usize, Vec<Dot>>;

/// A figure, before it is drawn. Dimensions and their levels are given by position.
pub(super) struct Arrangement {
    pub x: Across,
    pub y: Metric,
    /// The dimension along which a line runs.
    pub along: Option<usize>,
    /// The dimension that tells the lines apart.
    pub lines: Option<usize>,
    /// The dimension and the level from which differences are taken.
    pub reference: Option<(usize, usize)>,
    /// The dimensions that tell the panels apart.
    pub panel_dimensions: Vec<usize>,
    /// The panels, by their levels of those.
    pub panels: BTreeMap<Vec<usize>, PanelLines>,
    /// The dimensions of which only one level is shown, unless that is the scenario's own.
    pub held: Vec<(usize, usize)>,
    /// Further dimensions in which the dots of one colour differ. Such dots are not connected.
    pub scattered: Vec<usize>,
    /// The number of selected points that are not shown.
    pub left_out: usize,
}

/// Some points of a result.
#[derive(Clone)]
struct Selection<'p> {
    all: &'p Points<'p>,
    points: Vec<usize>,
}

impl Selection<'_> {
    fn level(&self, point: usize, dimension: usize) -> usize {
        self.all.points[point].levels[dimension]
    }

    fn levels(&self, dimension: usize) -> BTreeSet<usize> {
        self.points.iter().map(|point| self.level(*point, dimension)).collect()
    }

    fn keep(&mut self, dimension: usize, is_kept: impl Fn(usize) -> bool) {
        let all = self.all;
        self.points.retain(|point| is_kept(all.points[*point].levels[dimension]));
    }

    /// The points, by their levels of some dimensions.
    fn groups(&self, dimensions: &[usize]) -> BTreeMap<Vec<usize>, Vec<usize>> {
        let mut groups: BTreeMap<Vec<usize>, Vec<usize>> = BTreeMap::new();
        for point in &self.points {
            let levels = dimensions.iter().map(|dimension| self.level(*point, *dimension));
            groups.entry(levels.collect()).or_default().push(*point);
        }
        groups
    }

    /// The dimensions in which points that agree in the `used` ones can still differ, without the name of the arm.
    fn free(&self, used: [Option<usize>; 2]) -> Vec<usize> {
        let is_named = self.all.arm.is_some() && used.contains(&self.all.arm);
        let is_free = |dimension: &usize| {
            !is_named
                && !used.contains(&Some(*dimension))
                && Some(*dimension) != self.all.arm
                && self.levels(*dimension).len() > 1
        };
        (0..self.all.dimensions.len()).filter(is_free).collect()
    }

    fn usual_x(&self, lines: Option<usize>) -> Option<usize> {
        let rank = |dimension: &usize| {
            let count = self.levels(*dimension).len();
            let is_numeric = self.all.dimensions[*dimension].is_numeric;
            (Some(*dimension) == self.all.arm && lines.is_none(), count > 1, is_numeric, count)
        };
        let candidates = (0..self.all.dimensions.len()).filter(|dimension| Some(*dimension) != lines);
        candidates.max_by_key(rank)
    }

    /// Of some dimensions, the one that changes a metric most while the others are held.
    fn strongest(&self, dimensions: &[usize], metric: &Metric) -> Option<usize> {
        let range = |group: &Vec<usize>| {
            let means = || group.iter().filter_map(|point| self.all.points[*point].mean(metric));
            (means().fold(f64::MIN, f64::max) - means().fold(f64::MAX, f64::min)).max(0.0)
        };
        let effect = |dimension: &usize| {
            let groups = self.groups(&self.free([Some(*dimension), None]));
            (*dimension, groups.values().map(range).fold(0.0, f64::max))
        };
        dimensions.iter().map(effect).max_by(|a, b| a.1.total_cmp(&b.1)).map(|(dimension, _)| dimension)
    }
}

impl Points<'_> {
    fn dimension(&self, name: &str) -> Result<usize, ChoiceError> {
        let names: Vec<String> = self.dimensions.iter().map(|dimension| dimension.name.clone()).collect();
        names.iter().position(|known| known == name).ok_or_else(|| {
            ChoiceError::Unknown(format!("the result has no axis `{name}`{}", among(name, &names)))
        })
    }

    fn metric(&self, name: &str) -> Result<Metric, ChoiceError> {
        let defined: Vec<_> = self.metrics.iter().filter_map(Metric::definition).cloned().collect();
        let meant = metrics::named(name, &defined).map_err(ChoiceError::Unknown)?;
        // The result's own metric knows whether it is a forecast.
        Ok(self.metrics.iter().find(|metric| **metric == meant).cloned().unwrap_or(meant))
    }

    fn across(&self, name: &str) -> Result<Across, ChoiceError> {
        self.dimension(name).map(Across::Dimension).or_else(|no_axis| match self.metric(name) {
            Ok(metric) => Ok(Across::Metric(Box::new(metric))),
            // The list of all metrics would hide that of the axes.
            Err(no_metric) => {
                Err(ChoiceError::Unknown(match no_metric.to_string().split_once("did you mean") {
                    Some((_, metric)) => format!("{no_axis}. Or did you mean the metric{metric}"),
                    None => {
                        format!("{no_axis}. It is no metric either; `lightcone explain metrics` lists those")
                    }
                }))
            }
        })
    }

    /// The dimension and the level of `AXIS=VALUE`.
    fn level(&self, written: &str) -> Result<(usize, usize), ChoiceError> {
        let Some((name, value)) = written.split_once('=') else {
            return Err(ChoiceError::Unknown(format!("found `{written}`, expected AXIS=VALUE")));
        };
        let (position, value) = (self.dimension(name.trim())?, value.trim().trim_matches('"'));
        let dimension = &self.dimensions[position];
        let level = dimension.level(value).ok_or_else(|| {
            let labels: Vec<String> = dimension.levels.iter().map(|(label, _)| label.clone()).collect();
            ChoiceError::Unknown(format!(
                "`{}` has no value `{value}`{}",
                dimension.name,
                among(value, &labels)
            ))
        })?;
        Ok((position, level))
    }

    /// The dimension and the level from which differences are taken.
    fn reference(&self, written: &str, usual: Option<usize>) -> Result<(usize, usize), ChoiceError> {
        let dimension = match (written, usual) {
            ("", Some(dimension)) => dimension,
            ("", None) => return Err(ChoiceError::Impossible("name the axis of the differences".to_owned())),
            _ if written.contains('=') && self.dimension(written).is_err() => return self.level(written),
            _ => self.dimension(written)?,
        };
        Ok((dimension, self.base_level(dimension).unwrap_or(0)))
    }

    /// Arranges the figure of a choice.
    pub(super) fn arrange(&self, choice: &Choice) -> Result<Arrangement, ChoiceError> {
        let y = match &choice.y {
            Some(name) => self.metric(name)?,
            None => self.main.clone().ok_or_else(|| ChoiceError::Impossible("name a metric".to_owned()))?,
        };
        let mut selection = Selection { all: self, points: (0..self.points.len()).collect() };
        let at = choice.at.iter().map(|written| self.level(written)).collect::<Result<Vec<_>, _>>()?;
        for (dimension, _) in &at {
            selection.keep(*dimension, |level| at.contains(&(*dimension, level)));
        }
        if selection.points.is_empty() {
            return Err(ChoiceError::NoValue(format!("no point has {}", choice.at.join(" and "))));
        }
        let lines = choice.lines.as_deref().map(|name| self.dimension(name)).transpose()?;
        let x = match &choice.x {
            Some(name) => self.across(name)?,
            None => Across::Dimension(selection.usual_x(lines).or(lines).unwrap_or(0)),
        };
        let (along, lines) = match &x {
            Across::Dimension(x) if Some(*x) == lines => {
                let name = &self.dimensions[*x].name;
                return Err(ChoiceError::Impossible(format!(
                    "`{name}` cannot be on both the x axis and the lines"
                )));
            }
            Across::Dimension(x) => (Some(*x), lines),
            Across::Metric(_) if lines.is_none() && self.arm.is_some() => (None, self.arm),
            Across::Metric(metric) => (selection.strongest(&selection.free([lines, None]), metric), lines),
        };
        let plain = Placement::of(selection.clone(), along, lines);
        let reference = choice.difference.as_deref();
        let reference =
            reference.map(|written| self.reference(written, plain.lines.or(along))).transpose()?;
        let placement = match reference {
            // Along a line, the reference stays as the zero from which the line starts.
            Some((dimension, level)) if Some(dimension) != along => {
                selection.keep(dimension, |other| other != level);
                Placement::of(selection, along, lines)
            }
            _ => plain,
        };
        if let Some(lines) = placement.lines.filter(|lines| placement.shown.levels(*lines).len() > LINES_MAX)
        {
            let name = &self.dimensions[lines].name;
            return Err(ChoiceError::Impossible(format!(
                "`{name}` has too many values for lines; at most {LINES_MAX}"
            )));
        }
        let arrangement = placement.filled(x, y, along, reference);
        self.check_values(&arrangement).map(|()| arrangement)
    }

    fn check_values(&self, arrangement: &Arrangement) -> Result<(), ChoiceError> {
        let dots = || arrangement.panels.values().flat_map(BTreeMap::values).flatten();
        let is_compared = |dot: &&Dot| {
            arrangement
                .reference
                .is_none_or(|(dimension, level)| self.points[dot.point].levels[dimension] != level)
        };
        if dots().filter(is_compared).any(|dot| dot.y.is_ok()) {
            return Ok(());
        }
        let lack = |metric: &Metric| {
            let lacks: Option<BTreeSet<&str>> =
                dots().map(|dot| self.points[dot.point].lack(metric)).collect();
            let lacks: Vec<&str> = lacks?.into_iter().collect();
            (!lacks.is_empty())
                .then(|| format!("`{metric}` has no value at any point ({})", lacks.join(", ")))
        };
        let of_x = if let Across::Metric(x) = &arrangement.x { lack(x) } else { None };
        Err(ChoiceError::NoValue(lack(&arrangement.y).or(of_x).unwrap_or_else(
            || match arrangement.reference {
                Some((dimension, _)) => {
                    format!("no two points with a value differ only in `{}`", self.dimensions[dimension].name)
                }
                None => "no point has a value on both axes".to_owned(),
            },
        )))
    }
}

/// The end of a message on an unknown name.
fn among(written: &str, known: &[String]) -> String {
    const LISTED: usize = 24;
    let more = if known.len() > LISTED { ", and more" } else { "" };
    let meant = closest(written, known).map_or_else(String::new, |name| format!(" (did you mean `{name}`?)"));
    format!("{meant}; it has {}{more}", known[..known.len().min(LISTED)].join(", "))
}

/// What becomes of the dimensions that the user has not placed.
struct Placement<'p> {
    shown: Selection<'p>,
    lines: Option<usize>,
    panels: Vec<usize>,
    scattered: Vec<usize>,
    left_out: usize,
}

impl<'p> Placement<'p> {
    fn of(mut shown: Selection<'p>, along: Option<usize>, lines: Option<usize>) -> Self {
        let (all, selected) = (shown.all, shown.points.len());
        let mut is_scattered = all.coverage == Coverage::Sampled;
        if all.coverage == Coverage::Listed {
            // A point that differs from all others in a further dimension would have a panel to itself.
            let groups = shown.groups(&shown.free([along, lines])).into_values();
            let connected: Vec<usize> = groups.filter(|group| group.len() > 1).flatten().collect();
            is_scattered = connected.is_empty();
            if !is_scattered {
                shown.points = connected;
            }
        }
        let counts = shown.free([along, None]).into_iter().map(|other| (shown.levels(other).len(), other));
        // If every other dimension has too many levels for lines, some from its whole range stand for them.
        if let Some((count, fewest)) = counts.min().filter(|(count, _)| *count > LINES_USUAL)
            && lines.is_none()
            && !is_scattered
        {
            let levels = Vec::from_iter(shown.levels(fewest));
            let kept =
                Vec::from_iter((0..LINES_OF_MANY).map(|at| levels[at * (count - 1) / (LINES_OF_MANY - 1)]));
            shown.keep(fewest, |level| kept.contains(&level));
        }
        let lines = lines.or_else(|| {
            let few = shown
                .free([along, None])
                .into_iter()
                .filter(|other| shown.levels(*other).len() <= LINES_USUAL);
            few.min_by_key(|other| all.dimensions[*other].is_numeric)
        });
        let mut others = shown.free([along, lines]);
        while !is_scattered && shown.groups(&others).len() > PANELS_MAX {
            let Some(widest) = others.iter().copied().max_by_key(|other| shown.levels(*other).len()) else {
                break;
            };
            let fullest = shown.groups(&[widest]).into_values().rev().max_by_key(Vec::len);
            shown.points = fullest.unwrap_or_default();
            others = shown.free([along, lines]);
        }
        let (panels, scattered) = if is_scattered { (Vec::new(), others) } else { (others, Vec::new()) };
        Self { left_out: selected - shown.points.len(), shown, lines, panels, scattered }
    }

    fn filled(
        self,
        x: Across,
        y: Metric,
        along: Option<usize>,
        reference: Option<(usize, usize)>,
    ) -> Arrangement {
        let Self { mut shown, lines, panels: panel_dimensions, scattered, left_out } = self;
        let (all, mut intervals) = (shown.all, Intervals::new(CONFIDENCE));
        let mut dot = |point: usize| {
            let value = match reference {
                None => all.points[point].bounds(&y, &mut intervals),
                Some((dimension, level)) => all.counterpart(point, dimension, level).and_then(|from| {
                    let mut change = all.difference(&y, [from, point], &mut intervals)?.interval;
                    change.ends = change.ends.filter(|_| from != point);
                    Some(change)
                }),
            };
            let value = value.ok_or_else(|| all.points[point].lack(&y).unwrap_or("nothing to compare with"));
            let Across::Metric(metric) = &x else { return Dot { point, x: None, y: value } };
            let y = all.points[point].lack(metric).map_or(value, Err);
            Dot { point, x: all.points[point].bounds(metric, &mut intervals), y }
        };
        shown.points.cold_sort_by_key(|point| (along.map(|along| all.points[*point].levels[along]), *point));
        let mut panels: BTreeMap<Vec<usize>, PanelLines> = BTreeMap::new();
        for (levels, points) in shown.groups(&panel_dimensions) {
            let panel = panels.entry(levels).or_default();
            for point in points {
                panel.entry(lines.map_or(0, |lines| shown.level(point, lines))).or_default().push(dot(point));
            }
        }
        let is_named = all.arm.is_some() && [along, lines].contains(&all.arm);
        let held = (0..all.dimensions.len()).filter_map(|dimension| {
            let levels = shown.levels(dimension);
            let is_placed = is_named || [along, lines, all.arm].contains(&Some(dimension));
            (levels.len() == 1 && !is_placed).then_some((dimension, *levels.first()?))
        });
        let held = held.filter(|(dimension, level)| all.base_level(*dimension) != Some(*level)).collect();
        Arrangement { x, y, along, lines, reference, panel_dimensions, panels, held, scattered, left_out }
    }
}
