//! The table of an answer: for every arm, the scenario's metric and a few others, with confidence intervals over the seeds.

use super::inference::Intervals;
use super::metrics::{self, HEADLINE, Metric, Missing, ROLLUP_HEADLINE};
use super::precision::{Bounds, Observation, Pairs, range};
use super::saturation;
use serde::{Deserialize, Serialize};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::stats::mean;
use sim_model::model::Model;
use sim_model::model::metrics::Unit;
use sim_model::records::format::{change, points, visible};
use sim_model::rollup::economy::forecast::RollupBottleneck;

pub use super::metrics::{Values, values_of};

/// The level of all confidence intervals of an answer.
pub(super) const CONFIDENCE: f64 = 0.95;
/// The metrics that may accompany the scenario's own, the most informative first.
const COMPANIONS: [&Metric; 25] = [
    metrics::EFFECTIVE_VENUES,
    metrics::ECONOMY_COST_GWEI,
    metrics::DEMAND_SERVED_SHARE,
    metrics::DATA_LAYER_LOAD,
    metrics::ACTION_UNSERVED_SHARE,
    metrics::EMPTY_SHARE,
    metrics::MISSED_VOTES_SHARE,
    metrics::STALE_SHARE,
    metrics::PARTICIPATION_SHARE,
    metrics::BURST_UNRELATED_PRICE_RATIO,
    metrics::BURST_UNRELATED_INCLUDED_SHARE,
    metrics::SPAM_SHARE,
    metrics::JOURNEY_P50_MS,
    metrics::JOURNEY_FAILURE_SHARE,
    metrics::SWAP_COST_SHARE,
    metrics::ROLLUP_SERVED_SHARE,
    metrics::SOFT_P95_MS,
    metrics::ROLLUP_TX_PER_SECOND,
    metrics::POSTED_P50_MS,
    metrics::BLOB_UTILISATION,
    metrics::MEAN_EXECUTION_MS,
    metrics::USER_INCLUDED_SHARE,
    metrics::GAS_PER_SECOND,
    metrics::VERIFIED_P95_MS,
    metrics::FINAL_P95_MS,
];
/// Shares of failures, one of which is always shown if an arm has more than [`TROUBLE`], even if all arms have it.
pub(super) const TROUBLES: [&Metric; 3] =
    [metrics::EMPTY_SHARE, metrics::MISSED_VOTES_SHARE, metrics::STALE_SHARE];
pub(super) const TROUBLE: f64 = 0.25;
/// The most companions in a table.
const COMPANIONS_MAX: usize = 3;
/// A companion whose arms differ by this share of its largest value is preferred.
const VARIES: f64 = 0.1;
/// Smaller differences between shares are not of interest.
pub(super) const SHARE_RESOLUTION: f64 = 0.005;

/// The metric that a scenario is about: the one it names, or else the usual one for its base.
pub fn metric_of(answer: Option<&str>, base: &Model) -> Metric {
    let usual = match base.chains.first() {
        _ if base.economy.is_some() => metrics::ECONOMY_COST_GWEI,
        _ if !base.rollups.is_empty() => ROLLUP_HEADLINE,
        Some(chain) if !chain.consensus.executes() => metrics::ARRIVED_P95_MS,
        _ => HEADLINE,
    };
    let named = metrics::of_model(base).into_iter().find(|metric| Some(metric.name()) == answer);
    named.as_ref().unwrap_or(usual).given_by([base])
}

/// A metric of one arm over the seeds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Estimate {
    /// The mean; `None` if a seed has no value.
    pub mean: Option<f64>,
    /// Half the width of the symmetric interval that contains `low` and `high`; `None` with one seed.
    pub half_width: Option<f64>,
    /// Why a seed has no value.
    pub missing: Option<Missing>,
    /// The mean of the paired differences from the baseline, in the metric's unit.
    pub difference: Option<f64>,
    /// The distance from it to the farther end of its 95 % confidence interval.
    pub difference_half_width: Option<f64>,
    /// The ends of that interval. Where a stored result lacks them, it is symmetric.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub difference_ends: Option<[f64; 2]>,
    /// Whether that interval excludes zero; `None` with one seed.
    pub significant: Option<bool>,
    /// The lower end of the mean's 95 % confidence interval; see [`super::precision`]. `None` with one seed.
    pub low: Option<f64>,
    /// Its upper end.
    pub high: Option<f64>,
    /// The ends of the 95 % confidence interval of the difference as a share of the baseline's mean, after Fieller (1954). An end is
    /// `None` if the seeds do not bound it. There are none with one seed, or if the baseline's mean is not positive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub relative_ends: Option<[Option<f64>; 2]>,
    /// The estimate of the metric's [growth](Values::growth), if it is unbounded in this arm or in the baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub growth: Option<Box<Self>>,
    /// The seeds that keep up, if others do not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keeping_up: Option<KeepingUp>,
}

/// The seeds with a value, in an arm so near its capacity that the metric seems to grow in others.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeepingUp {
    /// Their number.
    pub seeds: usize,
    /// The number of all seeds.
    pub of: usize,
    /// Their mean, which leaves out the worst seeds.
    pub mean: f64,
}

/// A difference from the baseline.
pub struct ChangeFromBase {
    /// Whether it is a share of the baseline's mean. Otherwise it has the metric's unit.
    pub is_relative: bool,
    /// Its size.
    pub size: f64,
    /// The ends of its confidence interval, if it has one. An end is `None` if the seeds do not bound it.
    pub ends: Option<[Option<f64>; 2]>,
}

impl Estimate {
    /// The estimate of a metric from an arm's runs, seed by seed, and its difference from those of a `base`.
    pub fn of(metric: &Metric, runs: &[Values], base: Option<&[Values]>) -> Self {
        let grows = |runs: &[Values]| runs.iter().any(|run| run.growth(metric) > Some(0.0));
        let growth = (grows(runs) || base.is_some_and(grows)).then(|| {
            let base = base.map(|base| metrics::as_growth(metric, base));
            Box::new(Self::of_values(metric, &metrics::as_growth(metric, runs), base.as_deref()))
        });
        let (estimate, values) =
            (Self::of_values(metric, runs, base), runs.iter().filter_map(|run| run.number(metric)));
        let values: Vec<f64> = values.filter(|_| estimate.is_unbounded()).collect();
        let keeping_up = mean(&values).map(|mean| KeepingUp { seeds: values.len(), of: runs.len(), mean });
        Self { growth, keeping_up, ..estimate }
    }

    fn of_values(metric: &Metric, runs: &[Values], base: Option<&[Values]>) -> Self {
        let (after, before) =
            (Observation::of_runs(metric, runs), base.and_then(|base| Observation::of_runs(metric, base)));
        let missing = runs.iter().filter_map(|run| run.get(metric).missing()).max();
        Self { missing, ..Self::of_observations(metric, after.as_deref(), before.as_deref()) }
    }

    /// The same from the metric's observations, which are paired by position.
    pub fn of_observations(
        metric: &Metric,
        after: Option<&[Observation]>,
        before: Option<&[Observation]>,
    ) -> Self {
        let mut intervals = Intervals::new(CONFIDENCE);
        let bounds = after.and_then(|after| Bounds::of(metric, after, &mut intervals));
        let pairs = before.zip(after).map(|(before, after)| Pairs { metric, before, after });
        let difference = pairs.and_then(|pairs| Some(pairs.difference(&mut intervals)?.interval));
        let relative_ends = pairs.and_then(|pairs| pairs.relative_ends(&mut intervals));
        Self {
            mean: bounds.map(|bounds| bounds.mean),
            half_width: bounds.and_then(|bounds| bounds.reach()),
            missing: None,
            growth: None,
            keeping_up: None,
            difference: difference.map(|interval| interval.mean),
            difference_half_width: difference.and_then(|interval| interval.reach()),
            difference_ends: difference.and_then(|interval| interval.ends),
            significant: difference.and_then(|interval| interval.ends.map(|_| interval.excludes_zero())),
            low: bounds.and_then(|bounds| bounds.low()),
            high: bounds.and_then(|bounds| bounds.high()),
            relative_ends: relative_ends.map(|ends| ends.map(|end| end.is_finite().then_some(end))),
        }
    }

    /// The value with its interval: `420 ± 12 ms`, or `0 % (0 to 12 %)`.
    pub fn text(&self, metric: &Metric) -> String {
        let Some(mean) = self.mean else {
            return match self.keeping_up {
                Some(KeepingUp { seeds, of, mean }) => {
                    format!("keeps up in only {seeds} of {of} seeds, with {}", metric.format(mean))
                }
                None => self.missing.map_or("", |reason| metric.word(reason)).to_owned(),
            };
        };
        metric.format_interval(mean, self.low.zip(self.high).map(Into::into))
    }

    /// Whether the metric grows without bound.
    pub fn is_unbounded(&self) -> bool {
        self.missing == Some(Missing::Unbounded)
    }

    /// What an arm changes if the baseline does not keep up: `keeps up`, or `growth -40 %`. It is empty for other arms.
    fn growth_text(&self, metric: &Metric) -> String {
        let is_compared = |growth: &&Self| growth.change(metric).is_some_and(|change| change.is_relative);
        match self.growth.as_deref().filter(is_compared) {
            None => String::new(),
            Some(_) if self.mean.is_some() => "keeps up".to_owned(),
            Some(growth) if growth.difference == Some(0.0) => "grows as fast".to_owned(),
            Some(growth) => format!("growth {}", growth.change_text(metric)),
        }
    }

    /// The same as if it came from one seed.
    pub fn without_interval(&self) -> Self {
        Self {
            difference_half_width: None,
            difference_ends: None,
            significant: None,
            relative_ends: None,
            ..self.clone()
        }
    }

    /// The difference from the baseline, as it is shown; `None` if there is no base to compare with.
    pub fn change(&self, metric: &Metric) -> Option<ChangeFromBase> {
        let (difference, half) = (self.difference?, self.difference_half_width.filter(|half| *half > 0.0));
        let (base, [least, most]) = (self.mean? - difference, range(metric));
        let ends = half.map(|half| self.difference_ends.unwrap_or([difference - half, difference + half]));
        if metric.unit == Unit::Share || base <= 0.0 {
            let possible = |end: f64| Some(end.clamp(least - most, most - least));
            return Some(ChangeFromBase {
                is_relative: false,
                size: difference,
                ends: ends.map(|ends| ends.map(possible)),
            });
        }
        // Without an interval of its own, the change has that of the difference.
        let stored = || ends.map(|ends| ends.map(|end| Some(end.max(least - base) / base)));
        Some(ChangeFromBase {
            is_relative: true,
            size: difference / base,
            ends: self.relative_ends.or_else(stored),
        })
    }

    /// The difference from the baseline, relative to it or, for shares, in percentage points; empty if there is no base to compare with.
    pub fn change_text(&self, metric: &Metric) -> String {
        let Some(ChangeFromBase { is_relative, size, ends }) = self.change(metric) else {
            return self.growth_text(metric);
        };
        if size == 0.0 && self.difference_half_width.is_none_or(|half| half <= 0.0) {
            return "none".to_owned();
        }
        let both = ends.and_then(|[low, high]| Some([low?, high?]));
        let text = if is_relative {
            let size_text = if self.significant == Some(true) { fine_change(size) } else { change(size) };
            format!("{size_text}{}", spread_text(size, ends))
        } else if metric.unit == Unit::Share {
            let spread = both.map_or(String::new(), |[low, high]| {
                match (low + high - 2.0 * size).abs() > 1e-6 * (high - low) {
                    true => format!(" ({} to {})", points(low), points(high)),
                    false => format!(" ± {}", points(high - size).trim_start_matches('+')),
                }
            });
            format!("{}{spread} points", points(size))
        } else if size < 0.0 && both.is_none() {
            format!("-{}", metric.format(-size))
        } else {
            format!("{}{}", if size < 0.0 { "" } else { "+" }, metric.format_interval(size, both))
        };
        if self.significant == Some(false) { format!("{text} (not significant)") } else { text }
    }
}

/// A relative change that keeps its sign where [`change`] would round it to zero.
fn fine_change(relative: f64) -> String {
    match relative.abs() {
        0.000_005..0.000_5 => format!("{:+.3} %", relative * 100.0),
        _ => change(relative),
    }
}

/// The interval that follows a relative change. It is written with ± if its ends are nearly as far from the change, unless
/// that would make it include zero.
fn spread_text(relative: f64, ends: Option<[Option<f64>; 2]>) -> String {
    /// The share of its width by which the two sides may differ.
    const NEARLY: f64 = 0.1;
    let (low, high) = match ends {
        None => return String::new(),
        Some([Some(low), Some(high)]) => (low, high),
        Some([Some(low), None]) if low > -1.0 => return format!(" ({} or more)", change(low)),
        Some([None, Some(high)]) => return format!(" ({} or less)", change(high)),
        Some(_) => return " (no bounds)".to_owned(),
    };
    let half = (relative - low).max(high - relative);
    let is_skewed = half >= 0.0095 && (low + high - 2.0 * relative).abs() > NEARLY * (high - low);
    // Also where only the rounding makes the two equal.
    let hides_sign = low * high > 0.0 && (half > relative.abs() || change(half) == change(relative.abs()));
    match half {
        // Fieller's square root makes rounding errors this large.
        _ if half < 1e-6 => String::new(),
        _ if is_skewed || hides_sign => format!(" ({} to {})", fine_change(low), fine_change(high)),
        _ if change(relative).starts_with('x') => format!(" ± {half:.1}"),
        _ if half < 0.000_5 => " ± < 0.1 %".to_owned(),
        _ if half < 0.0095 => format!(" ± {:.1} %", half * 100.0),
        _ => format!(" ± {:.0} %", half * 100.0),
    }
}

/// A metric seed by seed; `None` if one has no value.
fn numbers(metric: &Metric, runs: &[Values]) -> Option<Vec<f64>> {
    runs.iter().map(|run| run.number(metric)).collect()
}

/// The mean of a metric; `None` if a run has no value.
pub(crate) fn mean_of(metric: &Metric, runs: &[Values]) -> Option<f64> {
    mean(&numbers(metric, runs)?)
}

/// The first saturated resource of the rollups, by the means over several runs of one model.
pub fn rollup_bottleneck(runs: &[Values]) -> RollupBottleneck {
    let saturated = saturation::saturated(&|metric| mean_of(metric, runs));
    saturated.first().map_or(RollupBottleneck::Nothing, |first| first.0)
}

/// An arm in the table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ArmRow {
    /// Its name.
    pub arm: String,
    /// One for each of the table's `metrics`.
    pub estimates: Vec<Estimate>,
}

/// The table.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct OutcomeTable {
    /// Its metrics, the scenario's own first.
    pub metrics: Vec<Metric>,
    /// The seeds of the baseline.
    pub seeds: Vec<u64>,
    /// The baseline first.
    pub arms: Vec<ArmRow>,
}

/// An arm's name and its runs, seed by seed.
pub type ArmRuns = (String, Vec<Values>);

impl OutcomeTable {
    /// The table of a metric, of those that the scenario defines, and of the companions that distinguish the arms. The
    /// first arm is the baseline.
    pub fn about(metric: &Metric, seeds: &[u64], arms: &[ArmRuns]) -> Self {
        let means = |candidate: &Metric| -> Vec<Option<f64>> {
            arms.iter().map(|(_, runs)| mean_of(candidate, runs)).collect()
        };
        let is_of_interest = |candidate: &&Metric| {
            let floor = if candidate.unit == Unit::Share { SHARE_RESOLUTION } else { 0.0 };
            // An L1 that only carries batches is of interest only if it is in trouble.
            let is_idle_l1 = metric.scope != candidate.scope
                && candidate.scope == metrics::MetricScope::Chain
                && candidate.unit != Unit::Share;
            let explains_no_cost = *candidate == metrics::ACTION_UNSERVED_SHARE && metric.unit != Unit::Gwei;
            *candidate != metric
                && !explains_no_cost
                && !is_idle_l1
                && means(candidate).into_iter().flatten().any(|mean| mean > floor)
        };
        let is_constant = |candidate: &&Metric| {
            let means = means(candidate);
            let (low, high) =
                means.iter().flatten().fold((f64::MAX, 0.0_f64), |(l, h), m| (l.min(*m), h.max(*m)));
            high - low < VARIES * high && means.iter().all(Option::is_some)
        };
        let mut companions: Vec<&Metric> = COMPANIONS.into_iter().filter(is_of_interest).collect();
        // With an outage, the question is usually about the nodes that stayed online.
        let online = metric.at_online_nodes().filter(|online| means(online) != means(metric));
        // The execution time only explains differences between arms.
        companions.retain(|candidate| *candidate != metrics::MEAN_EXECUTION_MS || !is_constant(candidate));
        let is_trouble = |candidate: &&Metric| {
            TROUBLES.contains(candidate) && means(candidate).into_iter().flatten().any(|mean| mean > TROUBLE)
        };
        companions.cold_sort_by_key(|candidate| (!is_trouble(candidate), is_constant(candidate)));
        let troubles = companions.iter().filter(|candidate| is_trouble(candidate)).count().min(1);
        let of_first = metrics::of_runs(arms.iter().flat_map(|(_, runs)| runs).take(1));
        let defined: Vec<&Metric> = of_first
            .iter()
            .filter(|candidate| candidate.is_scenarios_own() && *candidate != metric)
            .collect();
        companions.truncate(COMPANIONS_MAX.saturating_sub(defined.len()).max(troubles));
        Self::of(&[&[metric], &defined[..], &companions[..], online.as_slice()].concat(), seeds, arms)
    }

    /// The table of these metrics. The first arm is the baseline.
    pub fn of(metrics: &[&Metric], seeds: &[u64], arms: &[ArmRuns]) -> Self {
        let row = |(n, (name, runs)): (usize, &ArmRuns)| {
            let base = (n > 0).then(|| arms[0].1.as_slice());
            ArmRow {
                arm: name.clone(),
                estimates: metrics.iter().map(|column| Estimate::of(column, runs, base)).collect(),
            }
        };
        Self {
            metrics: metrics.iter().copied().cloned().collect(),
            seeds: seeds.to_vec(),
            arms: arms.iter().enumerate().map(row).collect(),
        }
    }

    /// The table that `summary.json` stores for runs of this base; `None` if it is not one.
    pub fn stored(table: serde_json::Value, base: &Model) -> Option<Self> {
        #[derive(Deserialize)]
        struct Stored {
            metrics: Vec<String>,
            seeds: Vec<u64>,
            arms: Vec<ArmRow>,
        }
        let (Stored { metrics, seeds, arms }, known) =
            (serde_json::from_value(table).ok()?, metrics::of_model(base));
        let named = |name: &String| known.iter().find(|metric| metric.name() == name);
        let metrics: Vec<&Metric> = metrics.iter().map(named).collect::<Option<_>>()?;
        arms.iter()
            .all(|row| row.estimates.len() == metrics.len())
            .then(|| Self { arms, ..Self::of(&metrics, &seeds, &[]) })
    }

    /// The table without the companions, as the terminal shows it. It keeps the metrics that the scenario defines, the main one over
    /// online nodes, and frequent failures, without which the main one would mislead.
    #[must_use]
    pub fn brief(&self) -> Self {
        let online = self.main_metric().and_then(Metric::at_online_nodes);
        let is_kept = |column: &usize| {
            let metric = &self.metrics[*column];
            let is_frequent = self.arms.iter().any(|row| row.estimates[*column].mean > Some(TROUBLE));
            *column == 0
                || metric.is_scenarios_own()
                || Some(metric) == online
                || TROUBLES.contains(&metric) && is_frequent
        };
        let kept: Vec<usize> = (0..self.metrics.len()).filter(is_kept).collect();
        let mut brief = self.clone();
        brief.metrics = kept.iter().map(|column| self.metrics[*column].clone()).collect();
        for row in &mut brief.arms {
            row.estimates = kept.iter().map(|column| row.estimates[*column].clone()).collect();
        }
        brief
    }

    /// The scenario's own metric.
    pub fn main_metric(&self) -> Option<&Metric> {
        self.metrics.first()
    }

    /// What the first metric is, as a sentence.
    pub fn subject(&self) -> Option<String> {
        let metric = self.main_metric()?;
        Some(format!("Metric: {}, the {}.", metric.name(), metric.meaning().trim_start_matches("the ")))
    }

    /// How far the numbers can be trusted, as a sentence.
    pub fn precision(&self) -> String {
        let is_forecast = self.main_metric().is_some_and(Metric::is_forecast);
        let basis = if is_forecast {
            " An arm with `run.forecast=false` is a full run, which checks the forecasts."
        } else {
            ""
        };
        let seeds = match self.seeds.len() {
            0 | 1 => {
                "The values come from one seed; `--replications 4` adds confidence intervals.".to_owned()
            }
            seeds => format!(
                "The values are means over {seeds} seeds, with 95 % confidence intervals after ± or in parentheses."
            ),
        };
        seeds + basis
    }

    /// The first row of [`OutcomeTable::cells`] in words, without identifiers.
    pub fn headings(&self) -> Vec<String> {
        self.rows(Metric::label).swap_remove(0)
    }

    /// The table as text, row by row, the headings first.
    pub fn cells(&self) -> Vec<Vec<String>> {
        self.rows(Metric::to_string)
    }

    fn rows(&self, heading: fn(&Metric) -> String) -> Vec<Vec<String>> {
        let has_change = |column: usize| column == 0 && self.arms.len() > 1;
        let mut rows = vec![vec!["arm".to_owned()]];
        rows.extend(self.arms.iter().map(|row| vec![visible(&row.arm).into_owned()]));
        for (column, metric) in self.metrics.iter().enumerate() {
            rows[0].push(heading(metric));
            rows[0].extend(has_change(column).then(|| "change from base".to_owned()));
            for (cells, row) in rows[1..].iter_mut().zip(&self.arms) {
                let estimate = &row.estimates[column];
                cells.push(estimate.text(metric));
                cells.extend(has_change(column).then(|| estimate.change_text(metric)));
            }
        }
        rows
    }
}

impl std::fmt::Display for OutcomeTable {
    /// The table in aligned columns. Those that exceed the format's width follow in further tables, beside the arms' names.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let rows = self.cells();
        let width = |column: usize| 2 + rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
        let mut tables = vec![vec![0]];
        for column in 1..rows[0].len() {
            let fits = |last: &&mut Vec<usize>| {
                last.len() == 1
                    || f.width().is_none_or(|most| {
                        last.iter().chain([&column]).map(|index| width(*index)).sum::<usize>() <= most
                    })
            };
            match tables.last_mut().filter(fits) {
                Some(last) => last.push(column),
                None => tables.push(vec![0, column]),
            }
        }
        let table = |columns: &Vec<usize>| {
            let line = |row: &Vec<String>| {
                let padded =
                    columns.iter().map(|column| format!("  {:1$}", row[*column], width(*column) - 2));
                padded.collect::<String>().trim_end().to_owned()
            };
            rows.iter().map(line).collect::<Vec<_>>().join("\n")
        };
        f.write_str(&tables.iter().map(table).collect::<Vec<_>>().join("\n\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::Value;

    fn runs(metric: &Metric, numbers: &[f64]) -> Vec<Values> {
        let run = |number: &f64| {
            Values::default().with(metric, (*number).into()).with(metrics::BLOCKS_MEASURED, 10.0.into())
        };
        numbers.iter().map(run).collect()
    }

    #[test]
    fn differences_are_paired_and_marked_if_their_interval_includes_zero() {
        // A rate of rollups has the plain t interval.
        let metric = metrics::ROLLUP_TX_PER_SECOND;
        let arms = [
            ("base", [100.0, 200.0, 300.0]),
            ("faster", [81.0, 180.0, 279.0]),
            ("noisy", [90.0, 230.0, 310.0]),
            ("erratic", [100.0, 100.0, 100.0]),
        ]
        .map(|(name, numbers)| (name.to_owned(), runs(metric, &numbers)));
        // t(0.975, 2) = 4.303. The deviations are 100 for the baseline, and 1 and 20 for the differences.
        let cells = OutcomeTable::about(metric, &[1, 2, 3], &arms).cells();
        assert_eq!(cells[1], ["base", "200 (0 to 448)", ""]);
        // The baseline's mean may be near zero, so a constant difference may be any share of it.
        assert_eq!(cells[2][2], "-10 % (-100 % to -5 %)");
        assert_eq!(cells[3][2], "+5 % (no bounds) (not significant)");
        // 100 / (200 + 248) - 1.
        assert_eq!(cells[4][2], "-50 % (-78 % or more) (not significant)");
    }

    #[test]
    fn a_brief_table_keeps_only_a_frequent_failure_beside_its_metric() {
        let columns =
            [metrics::MEAN_BUILD_MS, metrics::UNCLE_SHARE, metrics::STALE_SHARE, metrics::EMPTY_SHARE];
        let run = |numbers: [f64; 4]| {
            let pairs = columns.iter().zip(numbers);
            vec![pairs.fold(Values::default(), |values, (metric, number)| values.with(metric, number.into()))]
        };
        let arms =
            [("base".to_owned(), run([5.0, 0.9, 0.2, 0.0])), ("late".to_owned(), run([6.0, 0.9, 0.2, 0.3]))];
        assert_eq!(
            OutcomeTable::of(&columns, &[1], &arms).brief(),
            OutcomeTable::of(&[columns[0], columns[3]], &[1], &arms)
        );
    }

    #[test]
    fn columns_that_do_not_fit_follow_in_another_table() {
        let metric = metrics::find("mean_build_ms").unwrap();
        let arms =
            [("base", 100.0), ("slow", 150.0)].map(|(name, value)| (name.to_owned(), runs(metric, &[value])));
        let table = OutcomeTable::of(&[metric], &[1], &arms);
        assert_eq!(format!("{table:39}"), table.to_string());
        let expected = "  arm   mean_build_ms\n  base  100 ms\n  slow  150 ms\n\n  arm   change from base\n  base\n  slow  +50 %";
        assert_eq!(format!("{table:38}"), expected);
    }

    #[test]
    fn an_interval_that_excludes_zero_is_not_printed_as_one_that_includes_it() {
        assert_eq!(spread_text(0.85, Some([Some(0.02), Some(1.77)])), " (+2 % to +177 %)");
        assert_eq!(spread_text(0.85, Some([Some(0.12), Some(1.62)])), " ± 77 %");
        assert_eq!(spread_text(0.85, Some([Some(0.003), Some(1.697)])), " (+0.3 % to +170 %)");
        assert_eq!(spread_text(0.004, Some([Some(0.0002), Some(0.009)])), " (+0.020 % to +0.9 %)");
    }

    #[test]
    fn a_seed_without_a_value_leaves_the_arm_without_one() {
        let metric = metrics::find("empty_share").unwrap();
        let (base, mut arm) = (runs(metric, &[0.3, 0.3]), runs(metric, &[0.1, 0.1]));
        assert_eq!(Estimate::of(metric, &arm, Some(&base)).change_text(metric), "-20.0 points");
        arm[1] = arm[1].clone().with(metric, Value::Missing(Missing::Censored));
        let estimate = Estimate::of(metric, &arm, Some(&base));
        assert_eq!(
            (estimate.text(metric), estimate.change_text(metric)),
            ("censored".to_owned(), String::new())
        );
    }
}
