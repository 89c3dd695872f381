//! `import-block`: block files from a node or from witnesses, for `exec` and for scenarios that replay recorded blocks.

use crate::failure::Failure;
use crate::import::{Activity, ImportError, Importer, Patience, Source, WitnessFile};
use crate::task::ImportTask;
use crate::terminal;
use indicatif::{ProgressBar, ProgressStyle};
use sim_model::keys::plural;
use std::io::Write;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

const REDRAW: Duration = Duration::from_millis(100);
/// A range is abandoned after this many failures in a row, such as blocks beyond the newest.
const MAX_FAILURES_IN_A_ROW: u32 = 5;

pub fn import_block(task: &ImportTask, out: &mut dyn Write) -> Result<(), Failure> {
    if !task.dir.is_dir() {
        return Err(Failure::BadInput(format!("--dir {}: no such folder", task.dir.display())));
    }
    let bar = bar(task);
    let watch = |activity| match activity {
        Activity::Request(count) => bar.set_message(format!("{count} requests")),
        Activity::Waiting(wait) => bar.set_message(format!("retrying in {:.1} s", wait.as_secs_f64())),
    };
    let until = task.total_timeout.map(|total| Instant::now() + total);
    let source = Source {
        rpc: task.rpc.as_deref(),
        fork: task.fork.as_deref(),
        blob_fee_fraction: task.blob_fee_fraction,
        allow_unproven: task.allow_unproven,
        state_root: task.state_root,
        batch_size: task.batch_size,
        patience: Patience { timeout: task.timeout, retries: task.retries, until },
        watch: &watch,
    };
    let importer = Importer::new(source).map_err(|error| Failure::BadInput(error.to_string()))?;
    let mut run = Run { task, importer, bar: &bar, out, until, refused: Vec::new(), failed: Vec::new() };
    let done = run.all();
    bar.finish_and_clear();
    done?;
    let Run { mut refused, mut failed, .. } = run;
    refused.dedup();
    match (failed.is_empty(), refused.is_empty()) {
        (true, true) => Ok(()),
        (true, false) => Err(Failure::BadInput(refused.join("\n"))),
        (false, _) => {
            failed.extend(refused);
            Err(Failure::Failed(failed.join("\n")))
        }
    }
}

struct Run<'r> {
    task: &'r ImportTask,
    importer: Importer<'r>,
    bar: &'r ProgressBar,
    out: &'r mut dyn Write,
    until: Option<Instant>,
    /// Messages about bad input.
    refused: Vec<String>,
    /// Messages about all other failures.
    failed: Vec<String>,
}

/// How the import of one block ended.
#[derive(PartialEq)]
enum Outcome {
    Done,
    Failed,
    /// Further blocks would fail too.
    Fatal,
}

impl Run<'_> {
    fn all(&mut self) -> Result<(), Failure> {
        let ranges = self.ranges()?;
        let count = |range: &RangeInclusive<u64>| (range.end() - range.start()).saturating_add(1);
        let mut left = ranges.iter().map(count).fold(self.task.witnesses.len() as u64, u64::saturating_add);
        self.bar.set_length(left);
        for path in &self.task.witnesses {
            left -= 1;
            match WitnessFile::read(path) {
                Ok(file) => {
                    let outcome = self.one(file.number, Some(&file), &format!("{}: ", path.display()))?;
                    if self.stops(&outcome, left) {
                        return Ok(());
                    }
                }
                Err(what) => self.refused.push(what),
            }
        }
        for range in ranges {
            let mut failures = 0;
            for number in range.clone() {
                left = left.saturating_sub(1);
                let outcome = self.one(number, None, "")?;
                if self.stops(&outcome, left) {
                    return Ok(());
                }
                failures = if outcome == Outcome::Done { 0 } else { failures + 1 };
                let rest = range.end() - number;
                if failures == MAX_FAILURES_IN_A_ROW && rest > 0 {
                    self.refused.push(format!(
                        "blocks {}..{} were not tried after {failures} failures in a row",
                        number + 1,
                        range.end()
                    ));
                    left = left.saturating_sub(rest);
                    self.bar.inc(rest);
                    break;
                }
            }
        }
        Ok(())
    }

    /// The ranges, with `latest` resolved once for all of them.
    fn ranges(&self) -> Result<Vec<RangeInclusive<u64>>, Failure> {
        let latest = match self.task.ranges.iter().flatten().any(Option::is_none) {
            true => self.importer.latest().map_err(|error| Failure::Failed(error.to_string()))?,
            false => 0,
        };
        let range = |ends: &[Option<u64>; 2]| match ends.map(|end| end.unwrap_or(latest)) {
            [first, last] if first <= last => Ok(first..=last),
            [first, last] => Err(Failure::BadInput(format!(
                "the range {first}..{last} ends before it begins; the newest block is {latest}"
            ))),
        };
        self.task.ranges.iter().map(range).collect()
    }

    /// Whether the remaining blocks are not tried, which is then reported.
    fn stops(&mut self, outcome: &Outcome, left: u64) -> bool {
        // Blocks from files need no request that could notice the timeout.
        let is_late = *outcome != Outcome::Fatal && self.until.is_some_and(|until| Instant::now() >= until);
        let stops = left > 0 && (is_late || *outcome == Outcome::Fatal);
        if stops {
            let why = if is_late { "the total timeout has expired; " } else { "" };
            self.failed.push(format!("{why}the {left} blocks after it were not tried"));
        }
        stops
    }

    /// Imports one block, or skips it if its file is finished. `origin` begins its error messages.
    fn one(&mut self, number: u64, given: Option<&WitnessFile>, origin: &str) -> Result<Outcome, Failure> {
        self.bar.set_prefix(format!("block {number}"));
        let path = self.task.dir.join(format!("{number}.json.gz"));
        let root = if self.task.state_root { ", state root verified" } else { "" };
        let state = |proven: bool| format!("{}{root}", if proven { "proven" } else { "not proven" });
        let report = if path.exists() {
            let checked = self.importer.check_existing(number, given, &path);
            checked.map(|proven| (format!("skipped, already imported, state {}", state(proven)), Vec::new()))
        } else {
            self.importer.import(number, given, &path).map(|imported| {
                let line = format!(
                    "{}, {} gas, {}, {}, {}, header verified, state {}",
                    plural(imported.transactions as u64, "transaction"),
                    imported.gas_used,
                    plural(imported.accounts as u64, "account"),
                    plural(imported.slots as u64, "slot"),
                    plural(imported.requests, "request"),
                    state(imported.proven),
                );
                (line, imported.warnings)
            })
        };
        self.bar.inc(1);
        match report {
            Ok((line, warnings)) => {
                self.bar.suspend(|| {
                    for warning in warnings {
                        writeln!(terminal::stderr(), "warning: block {number}: {warning}")?;
                    }
                    writeln!(self.out, "{}: {line}", path.display())
                })?;
                return Ok(Outcome::Done);
            }
            Err(ImportError::Usage(what)) => self.refused.push(format!("{origin}{what}")),
            // The block came from the file, so the file is at fault and not a node.
            Err(ImportError::Inconsistent(what) | ImportError::Malformed(what))
                if self.task.rpc.is_none() =>
            {
                self.refused.push(format!("{origin}block {number}: {what}"));
            }
            Err(error) => {
                self.failed.push(format!("{origin}block {number}: {error}"));
                if error.ends_import() {
                    return Ok(Outcome::Fatal);
                }
            }
        }
        Ok(Outcome::Failed)
    }
}

fn bar(task: &ImportTask) -> ProgressBar {
    let style = ProgressStyle::with_template("{bar:28} {pos}/{len} {prefix}: {msg}, {elapsed}");
    let blocks = (task.ranges.len() + task.witnesses.len()) as u64;
    let bar = ProgressBar::with_draw_target(Some(blocks), terminal::progress(task.quiet))
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    bar.enable_steady_tick(REDRAW);
    bar
}
