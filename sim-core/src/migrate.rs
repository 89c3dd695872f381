//! Brings what earlier releases stored into today's formats, so that the rest of the code knows only those.
//!
//! Each file of `migrate` is one step from a version of a format. A step rewrites a tree of values or a table in memory, and keeps no
//! earlier type. Invariant: a migration never writes to its source.
//!
//! | file | reads |
//! |---|---|
//! | `intervals.rs` | the confidence intervals in the tables of sweeps |
//! | `result_1.rs` | the result folders of the releases up to 0.5.0; `result_1/` has their plans, tables and records |
//! | `run_1.rs`, `run_2.rs` | the run files of sweeps, searches and comparisons, as `fields.rs` splits them |
//! | `scenario_1.rs` | scenarios of version 1, and the keys that arms, sweeps and options name; `scenario_1/` has the rules |
//! | `sweep_1.rs` | the sweep folders of the first release |

mod fields;
mod intervals;
mod result_1;
mod run_1;
mod run_2;
pub(crate) mod scenario_1;
mod sweep_1;

pub(crate) use intervals::StoredIntervals;
pub(crate) use sweep_1::{UnnamedRuns, list_to_keep, sweep_manifest};

use fields::RonFields;
use serde_json::Value;
use sim_model::records::record::RunRecord;
use sim_report::tables::reader::RowBatch;

/// The format in which a result folder was stored, which says what its tables and records need.
#[derive(Clone, Copy)]
pub(crate) struct StoredResult {
    is_first_format: bool,
}

/// Brings the manifest of a result folder up to date. One in a format that is not known stays as it is.
pub(crate) fn manifest(manifest: &mut Value) -> StoredResult {
    let is_first_format = manifest["format"] == result_1::FORMAT;
    if is_first_format {
        result_1::manifest(manifest);
    }
    StoredResult { is_first_format }
}

/// Brings the `summary.json` of a result folder up to date.
pub(crate) fn summary(summary: &mut Value) {
    if summary["format"] == result_1::FORMAT {
        result_1::summary(summary);
    }
}

impl StoredResult {
    /// Whether nothing has to be rewritten.
    pub fn is_current(self) -> bool {
        !self.is_first_format
    }

    /// Brings some rows of a table up to date.
    pub fn upgrade_table(self, table: &str, rows: &mut RowBatch) {
        if self.is_first_format {
            result_1::tables::upgrade(table, rows);
        }
    }

    /// Fills in what can only be derived from a run's manifest and tables together.
    pub fn upgrade_record(self, record: &mut RunRecord) {
        if self.is_first_format {
            result_1::records::upgrade(record);
        }
    }
}

/// The body of a run file in today's format; `None` if its `format` is no earlier one, or it is malformed.
pub(crate) fn run(format: &str, body: &str) -> Option<String> {
    type Step = fn(&mut RonFields) -> Option<()>;
    let steps: [(&str, Step); 2] = [(run_1::FORMAT, run_1::upgrade), (run_2::FORMAT, run_2::upgrade)];
    let first = steps.iter().position(|(from, _)| *from == format)?;
    let mut run = RonFields::read(body)?;
    let mut outcome = RonFields::read(run.text("outcome")?)?;
    // A failed run has only an error, which every format stores alike.
    if outcome.text("error").is_none() {
        steps[first..].iter().try_for_each(|(_, upgrade)| upgrade(&mut outcome))?;
        run.set_text("outcome", format!("Done{outcome}"));
    }
    Some(run.to_string())
}

/// The seed that releases up to 0.5.0 used in place of this one of a sweep, if it differs. They also drew the first seed.
pub(crate) fn earlier_seed(root: u64, seed: u64) -> Option<u64> {
    (seed == root).then(|| crate::sweep::load::drawn_seed(root, 0, 0))
}

/// Brings the `answers.json` of a search up to date. Until release 0.4.0, it had no sentence.
pub(crate) fn limits(answers: &mut Value) {
    if let Some(fields) = answers.as_object_mut() {
        fields.entry("sentence").or_insert("".into());
    }
}

/// Whether `found` is a later version of the format `current`. Both have the form `lightcone-result/2`.
pub(crate) fn is_later(found: &str, current: &str) -> bool {
    fn parts(format: &str) -> Option<(&str, u64)> {
        let (name, version) = format.split_once('/')?;
        Some((name, version.parse().ok()?))
    }
    parts(found)
        .zip(parts(current))
        .is_some_and(|(found, current)| found.0 == current.0 && found.1 > current.1)
}

/// Why a file in the format `found` is not read by a program that writes `current`.
pub(crate) fn refusal(found: &str, current: &str) -> String {
    if is_later(found, current) {
        format!(
            "a later version of Lightcone wrote it as `{found}`, and this one reads up to `{current}`; update Lightcone to open it"
        )
    } else if found.is_empty() {
        format!("it does not say that its format is `{current}`")
    } else {
        format!("its format is `{found}`, and not `{current}`")
    }
}

/// The items of a list; none if the value is absent or something else.
fn items(list: Option<&mut Value>) -> impl Iterator<Item = &mut Value> {
    list.and_then(Value::as_array_mut).into_iter().flatten()
}
