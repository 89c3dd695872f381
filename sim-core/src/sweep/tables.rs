//! A sweep's tables as Parquet: `runs`, `points`, `effects`, `differences`, `axis_differences`, and `indices` where the design
//! is made for them. Byte-identical from any order and number of processes.

use super::engines::keep_list;
use super::figures::Points;
use super::load::{Design, Sweep};
use super::merge::Merged;
use super::store::{RunFile, RunOutcome, StoreError, io_error, write_whole};
use super::{effects, outputs, warnings};
use crate::migrate::StoredIntervals;
use sim_model::kernel::stats::{deviation, quantile_of};
use sim_report::inference::Intervals;
use sim_report::metrics::{Metric, Missing};
use sim_report::tables::{Column, Get, column, describe, writer};
use std::io;
use std::path::{Path, PathBuf};

/// Confidence of the intervals in tables and reports.
pub const CONFIDENCE: f64 = 0.95;

/// A row of `runs.parquet`.
pub struct RunRow {
    point: usize,
    replication: usize,
    axes: Vec<AxisCell>,
    is_forecast: Option<bool>,
    run: RunFile,
    /// The values of the sweep's metrics, in its order.
    numbers: Vec<Option<f64>>,
}

impl PointRow {
    fn quantile(&self, share: f64) -> Option<f64> {
        quantile_of(&self.values, self.without, share)
    }
}

type AxisCell = (Option<String>, Option<f64>);

/// A row of `points.parquet`.
pub struct PointRow {
    point: usize,
    axes: Vec<AxisCell>,
    is_forecast: Option<bool>,
    metric: Metric,
    runs: usize,
    values: Vec<f64>,
    /// Successful runs that do not have the metric.
    without: usize,
    missing: Option<Missing>,
    mean: Option<f64>,
    ends: Option<[f64; 2]>,
    bottleneck: Option<String>,
}

fn cells(sweep: &Sweep, point: usize) -> Vec<AxisCell> {
    let values = sweep.axes.iter().zip(&sweep.points[point].values);
    values
        .map(|(axis, value)| match value {
            Some(value) => (Some(value.label.clone()), axis.size(value)),
            None => (None, None),
        })
        .collect()
}

/// Two columns per axis: the value as written, and its size where it is a number.
fn axis_columns<R>(
    sweep: &Sweep,
    text: fn(&R, usize) -> Option<String>,
    number: fn(&R, usize) -> Option<f64>,
) -> Vec<Column<R>> {
    let mut columns = Vec::new();
    for (n, axis) in sweep.axes.iter().enumerate() {
        let meaning = "axis: value as written; null: the scenario's own";
        columns.push(column(&axis.name, "-", meaning, Get::NthText(text, n)));
        let unit = if axis.unit.is_empty() { "-" } else { "see name" };
        let name = match axis.unit.as_str() {
            "" | "x" => format!("{}#number", axis.name),
            unit => format!("{}#{unit}", axis.name),
        };
        columns.push(column(
            &name,
            unit,
            "axis: size of the value, where it is a number",
            Get::NthF64(number, n),
        ));
    }
    columns
}

/// A column that marks forecasts, if the sweep has any.
fn forecast_column<R>(sweep: &Sweep, is_forecast: fn(&R) -> Option<bool>) -> Option<Column<R>> {
    let meaning = "whether the values are forecasts, and not those of full runs";
    sweep.forecasts.contains(&true).then(|| column("forecast", "-", meaning, Get::OptBool(is_forecast)))
}

fn run_columns(sweep: &Sweep, merged: &Merged) -> Vec<Column<RunRow>> {
    let mut columns = vec![
        column(
            "point",
            "-",
            "position of the point in the design, from 0",
            Get::U64(|r: &RunRow| r.point as u64),
        ),
        column("replication", "-", "from 0", Get::U64(|r: &RunRow| r.replication as u64)),
    ];
    columns.extend(axis_columns(sweep, |r: &RunRow, n| r.axes[n].0.clone(), |r: &RunRow, n| r.axes[n].1));
    columns.extend(forecast_column(sweep, |r: &RunRow| r.is_forecast));
    let seeds_fit =
        merged.points.iter().flat_map(|point| &point.runs).all(|run| i64::try_from(run.seed).is_ok());
    columns.push(match seeds_fit {
        true => column("seed", "-", "seed of the run", Get::U64(|r: &RunRow| r.run.seed)),
        false => {
            let meaning = "seed of the run; as text, because one exceeds a signed integer";
            column("seed", "-", meaning, Get::OptText(|r: &RunRow| Some(r.run.seed.to_string())))
        }
    });
    columns.push(column(
        "key",
        "-",
        "name of the run's file: a hash of its resolved plan",
        Get::OptText(|r: &RunRow| Some(r.run.key.clone())),
    ));
    columns.push(column(
        "digest",
        "-",
        "digest of the run; null if it failed",
        Get::OptText(|r: &RunRow| match &r.run.outcome {
            RunOutcome::Done { digest, .. } => Some(digest.clone()),
            RunOutcome::Failed { .. } => None,
        }),
    ));
    columns.push(column(
        "pinned",
        "-",
        "it repeated block contents",
        Get::OptBool(|r: &RunRow| Some(r.run.pinned)),
    ));
    columns.push(column(
        "error",
        "-",
        "why the run failed; null if it did not",
        Get::OptText(|r: &RunRow| match &r.run.outcome {
            RunOutcome::Failed { error } => Some(error.clone()),
            RunOutcome::Done { .. } => None,
        }),
    ));
    columns.push(column(
        "warnings",
        "-",
        "number of things to check before trusting the numbers; `warnings.json` lists them",
        Get::OptU64(|r: &RunRow| match &r.run.outcome {
            RunOutcome::Done { warnings, .. } => Some(warnings.len() as u64),
            RunOutcome::Failed { .. } => None,
        }),
    ));
    for (n, metric) in sweep.metrics().iter().enumerate() {
        columns.push(Column {
            name: metric.to_string(),
            unit: metric.unit.symbol(),
            meaning: metric.meaning().into(),
            get: Get::NthF64(|row: &RunRow, n| row.numbers.get(n).copied().flatten(), n),
        });
    }
    columns
}

fn point_columns(sweep: &Sweep) -> Vec<Column<PointRow>> {
    let mut columns = vec![column(
        "point",
        "-",
        "position of the point in the design, from 0",
        Get::U64(|r: &PointRow| r.point as u64),
    )];
    columns.extend(axis_columns(sweep, |r: &PointRow, n| r.axes[n].0.clone(), |r: &PointRow, n| r.axes[n].1));
    columns.extend(forecast_column(sweep, |r: &PointRow| r.is_forecast));
    let text = |name, meaning, get| column(name, "-", meaning, Get::OptText(get));
    columns.push(text("metric", "name of the metric", |r: &PointRow| Some(r.metric.to_string())));
    columns.push(text("unit", "its unit", |r: &PointRow| Some(r.metric.unit.symbol().to_owned())));
    columns.push(column("replications", "-", "runs that count", Get::U64(|r: &PointRow| r.runs as u64)));
    columns.push(column(
        "n",
        "-",
        "of these, runs that have the metric",
        Get::U64(|r: &PointRow| r.values.len() as u64),
    ));
    let number = |name, meaning, get| column(name, "of the metric", meaning, Get::OptF64(get));
    columns.push(number(
        "mean",
        "mean over replications; null where one that went through has no value",
        |r: &PointRow| r.mean,
    ));
    columns.push(number(
        "deviation",
        "standard deviation over replications (n - 1); null as the mean",
        |r: &PointRow| r.mean.and_then(|_| deviation(&r.values)),
    ));
    columns.push(number(
        "low",
        "lower end of the 95 % confidence interval of the mean; null for one run",
        |r: &PointRow| Some(r.ends?[0]),
    ));
    columns.push(number("high", "upper end of the 95 % confidence interval of the mean", |r: &PointRow| {
        Some(r.ends?[1])
    }));
    columns.push(number("min", "least; runs without a value rank last, here and below", |r: &PointRow| {
        r.quantile(0.0)
    }));
    columns.push(number("p10", "quantile at 10 %, interpolated", |r: &PointRow| r.quantile(0.1)));
    columns.push(number("median", "median", |r: &PointRow| r.quantile(0.5)));
    columns.push(number("p90", "quantile at 90 %, interpolated", |r: &PointRow| r.quantile(0.9)));
    columns.push(number("max", "greatest", |r: &PointRow| r.quantile(1.0)));
    columns.push(text(
        "missing",
        "why there is no mean, as in `missing_metrics` of summary.json",
        |r: &PointRow| Some(serde_json::to_value(r.missing?).ok()?.as_str()?.to_owned()),
    ));
    columns.push(text(
        "bottleneck",
        "the estimated bottleneck of a point that is congested; null for the others",
        |r: &PointRow| r.bottleneck.clone(),
    ));
    columns
}

fn run_rows<'a>(sweep: &'a Sweep, merged: &'a Merged) -> impl Iterator<Item = RunRow> + 'a {
    merged.points.iter().flat_map(move |point| {
        point.runs.iter().enumerate().map(move |(replication, run)| RunRow {
            point: point.point,
            replication,
            axes: cells(sweep, point.point),
            is_forecast: sweep.forecasts.get(point.point).copied(),
            run: run.clone(),
            numbers: match &run.outcome {
                RunOutcome::Done { metrics, .. } => {
                    sweep.metrics().iter().map(|metric| metrics.number(metric)).collect()
                }
                RunOutcome::Failed { .. } => Vec::new(),
            },
        })
    })
}

fn point_rows<'a>(
    sweep: &'a Sweep,
    merged: &'a Merged,
    mut stored: StoredIntervals,
) -> impl Iterator<Item = PointRow> + 'a {
    let mut intervals = Intervals::new(CONFIDENCE);
    let pairs = merged.points.iter().flat_map(|point| {
        let bottleneck = point.bottleneck();
        sweep.metrics().iter().map(move |metric| (point, metric, bottleneck))
    });
    pairs.map(move |(point, metric, bottleneck)| {
        let interval = point.bounds(metric, &mut intervals);
        PointRow {
            point: point.point,
            axes: cells(sweep, point.point),
            is_forecast: sweep.forecasts.get(point.point).copied(),
            metric: metric.clone(),
            runs: point.runs.len(),
            values: point.values(metric),
            without: point.without(metric),
            missing: point.missing(metric),
            mean: interval.map(|i| i.mean),
            ends: interval.and_then(|i| stored.next(metric.name(), i.mean, i.ends)),
            bottleneck: bottleneck.map(str::to_owned),
        }
    })
}

/// A row of the small tables: texts, counts and numbers, as many as the table has columns of each.
struct Row {
    texts: Vec<String>,
    counts: Vec<u64>,
    numbers: Vec<Option<f64>>,
}

/// Columns of a small table: texts first, then counts, then numbers.
fn small_columns(
    texts: &[(&str, &'static str)],
    counts: &[(&str, &'static str)],
    numbers: &[(&str, &'static str)],
) -> Vec<Column<Row>> {
    let text = |(n, &(name, meaning)): (usize, &(&str, &'static str))| {
        column(name, "-", meaning, Get::NthText(|r: &Row, n| r.texts.get(n).cloned(), n))
    };
    let number = |(n, &(name, meaning)): (usize, &(&str, &'static str))| {
        column(name, "as said", meaning, Get::NthF64(|r: &Row, n| r.numbers.get(n).copied().flatten(), n))
    };
    let count = |(n, &(name, meaning)): (usize, &(&str, &'static str))| Column {
        name: name.to_owned(),
        unit: "-",
        meaning: meaning.into(),
        get: Get::Nth(|r: &Row, n| r.counts.get(n).copied(), n),
    };
    let columns = texts.iter().enumerate().map(text).chain(counts.iter().enumerate().map(count));
    columns.chain(numbers.iter().enumerate().map(number)).collect()
}

fn effect_rows(sweep: &Sweep, merged: &Merged, mut stored: StoredIntervals) -> Vec<Row> {
    let mut intervals = Intervals::new(CONFIDENCE);
    let mut rows = Vec::new();
    for metric in sweep.metrics() {
        for effect in effects::bounded_effects(sweep, merged, metric, &mut intervals) {
            let name = sweep.axes[effect.axis].name.clone();
            let mut i = effect.interval;
            i.ends = stored.next(metric.name(), i.mean, i.ends);
            rows.push(Row {
                texts: vec![metric.to_string(), name, effect.level],
                counts: vec![effect.points as u64, i.n as u64],
                numbers: vec![Some(i.mean), i.low(), i.high()],
            });
        }
    }
    rows
}

fn difference_rows(sweep: &Sweep, merged: &Merged, mut stored: StoredIntervals) -> Vec<Row> {
    let mut intervals = Intervals::new(CONFIDENCE);
    let mut rows = Vec::new();
    let Some((first, others)) = merged.points.split_first() else { return rows };
    for point in others {
        for metric in sweep.metrics() {
            let Some(d) = effects::difference(sweep, first, point, metric, &mut intervals) else { continue };
            let mut i = d.interval;
            i.ends = stored.next(metric.name(), i.mean, i.ends);
            rows.push(Row {
                texts: vec![metric.to_string(), sweep.points[point.point].describe(&sweep.axes)],
                counts: vec![point.point as u64, i.n as u64],
                numbers: vec![Some(i.mean), i.low(), i.high(), d.effect],
            });
        }
    }
    rows
}

/// Each point against the one that differs from it only by having the first value of an axis.
fn axis_difference_rows<'a>(points: &'a Points<'_>) -> impl Iterator<Item = Row> + 'a {
    let mut intervals = Intervals::new(CONFIDENCE);
    let pairs = (0..points.dimensions.len()).flat_map(move |axis| {
        (0..points.points.len()).filter_map(move |point| {
            let from = points.counterpart(point, axis, 0).filter(|from| *from != point)?;
            Some((axis, [from, point]))
        })
    });
    let rows = pairs.flat_map(|pair| points.metrics.iter().map(move |metric| (pair, metric)));
    rows.filter_map(move |((axis, ends), metric)| {
        let difference = points.difference(metric, ends, &mut intervals)?;
        let (dimension, i) = (&points.dimensions[axis], difference.interval);
        let [from, to] = ends.map(|point| dimension.levels[points.points[point].levels[axis]].0.clone());
        Some(Row {
            texts: vec![metric.to_string(), dimension.name.clone(), to, from],
            counts: vec![ends[1] as u64, ends[0] as u64, i.n as u64],
            numbers: vec![Some(i.mean), i.low(), i.high(), difference.effect],
        })
    })
}

fn index_rows(sweep: &Sweep, merged: &Merged) -> Vec<Row> {
    let mut rows = Vec::new();
    for metric in sweep.metrics() {
        for i in effects::sobol_indices(sweep, merged, metric) {
            let (f, t) = (i.first_interval, i.total_interval);
            rows.push(Row {
                texts: vec![metric.to_string(), sweep.axes[i.axis].name.clone()],
                counts: Vec::new(),
                numbers: [i.first, f.0, f.1, i.total, t.0, t.1].map(Some).to_vec(),
            });
        }
    }
    rows
}

/// Writes the tables, their schema and the warnings into `dir`. Returns the folder to which earlier ones moved, if they were
/// edited or had runs that `merged` lacks.
///
/// # Errors
/// The folder cannot be written.
pub fn write(sweep: &Sweep, merged: &Merged, dir: &Path) -> Result<Option<PathBuf>, StoreError> {
    keep_list(dir)?;
    outputs::update(dir, "tables", merged.run_names(), |staging| fill(sweep, merged, dir, staging))
}

fn fill(sweep: &Sweep, merged: &Merged, folder: &Path, dir: &Path) -> Result<(), StoreError> {
    let stored = |table: &str, estimate: &str| match merged.maker {
        Some(_) => StoredIntervals::read(&folder.join(table), estimate),
        None => StoredIntervals::default(),
    };
    let mut schema = format!("# Tables of the sweep `{}`\n\nEngine {}.\n", sweep.name, merged.made_by());
    table(
        dir,
        "runs.parquet",
        "One row a run.",
        &run_columns(sweep, merged),
        run_rows(sweep, merged),
        &mut schema,
    )?;
    let row = "One row a point and metric.";
    table(
        dir,
        "points.parquet",
        row,
        &point_columns(sweep),
        point_rows(sweep, merged, stored("points.parquet", "mean")),
        &mut schema,
    )?;
    let metric = ("metric", "name of the metric");
    let (low, high) = (("low", "lower end of the 95 % interval"), ("high", "upper end of the 95 % interval"));
    let replications = ("replications", "replications behind the interval");
    let columns = small_columns(
        &[metric, ("axis", "name of the axis"), ("level", "its value, or range of values")],
        &[("points", "points with it"), replications],
        &[("mean", "mean over those points"), low, high],
    );
    let row = "Main effects: one row a metric, axis and value; the interval is over replications.";
    table(
        dir,
        "effects.parquet",
        row,
        &columns,
        effect_rows(sweep, merged, stored("effects.parquet", "mean")).into_iter(),
        &mut schema,
    )?;
    let effect = ("effect", "difference over its standard deviation (paired) or the pooled one (Cohen's d)");
    let columns = small_columns(
        &[metric, ("values", "the point in words")],
        &[("point", "position of the point"), replications],
        &[("difference", "mean of the point minus mean of point 0"), low, high, effect],
    );
    let row = "One row a point (but the first) and metric: its difference with point 0, paired by replication with \
               common random numbers, Welch's interval otherwise.";
    table(
        dir,
        "differences.parquet",
        row,
        &columns,
        difference_rows(sweep, merged, stored("differences.parquet", "difference")).into_iter(),
        &mut schema,
    )?;
    let columns = small_columns(
        &[
            metric,
            ("axis", "name of the axis"),
            ("level", "its value at the point"),
            ("reference_level", "its lowest or first value"),
        ],
        &[
            ("point", "position of the point"),
            ("reference_point", "position of the point that differs only by having `reference_level`"),
            replications,
        ],
        &[("difference", "mean of the point minus mean of the reference point"), low, high, effect],
    );
    let row = "One row per axis, point and metric: the effect of that axis alone, at the point's values of the other axes.";
    let points = Points::of_sweep(sweep, merged);
    table(dir, "axis_differences.parquet", row, &columns, axis_difference_rows(&points), &mut schema)?;
    if matches!(sweep.design, Design::SobolIndices(_)) {
        let columns = small_columns(
            &[metric, ("axis", "name of the axis")],
            &[],
            &[
                ("first", "first-order index"),
                ("first_low", "lower end of its 95 % bootstrap interval"),
                ("first_high", "upper end"),
                ("total", "total index"),
                ("total_low", "lower end of its 95 % bootstrap interval"),
                ("total_high", "upper end"),
            ],
        );
        let row = "Sobol indices: one row a metric and axis.";
        table(dir, "indices.parquet", row, &columns, index_rows(sweep, merged).into_iter(), &mut schema)?;
    }
    warnings::write(dir, &warnings::of_sweep(sweep, merged))?;
    write_whole(&dir.join("SCHEMA.md"), schema.as_bytes())
}

fn table<R>(
    dir: &Path,
    file: &str,
    row: &str,
    columns: &[Column<R>],
    rows: impl Iterator<Item = R>,
    schema: &mut String,
) -> Result<(), StoreError> {
    let path = dir.join(file);
    let mut bytes = Vec::new();
    writer::write(&mut bytes, columns, || rows)
        .map_err(io::Error::other)
        .map_err(io_error("encode", &path))?;
    write_whole(&path, &bytes)?;
    schema.push_str(&format!(
        "\n## {file}\n\n{row}\n\n| column | type | unit | meaning |\n|---|---|---|---|\n"
    ));
    for [name, kind, unit, meaning] in describe(columns) {
        schema.push_str(&format!("| `{name}` | {kind} | {unit} | {meaning} |\n"));
    }
    Ok(())
}
