//! `exec`: executes block files, serially, speculatively and with an access list, verifies the results and reports speed-ups.
//! The bound is the zero-overhead optimistic replay with the measured time of every transaction.

mod listed;
mod virtual_cores;

use crate::failure::Failure;
use crate::task::ExecTask;
use crate::terminal;
use listed::Listed;
use parallel_evm::evm_block::{self, LoadedBlock};
use parallel_evm::trie::TrieError;
use parallel_evm::{B256, BlockOutput, ExecuteError, Executor};
use std::io::Write;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};
use virtual_cores::VirtualCores;

/// Repetitions of each measurement; the median counts.
const REPETITIONS: usize = 5;
/// How the code of a Stylus program begins, and that of its parts.
const STYLUS_PREFIX: [u8; 2] = [0xef, 0xf0];

/// The outcome for a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    /// It matches its header.
    Verified,
    /// There is no header, but it matches the file's expectations.
    AsExpected,
    /// There is nothing to compare it with; the engines agree.
    Agreed,
    /// It differs from its file, or the engines disagree.
    Differs,
    /// It cannot be executed.
    Failed,
}

impl End {
    /// The outcome for a block without mismatches.
    fn of_sound(loaded: &LoadedBlock) -> Self {
        let expected = &loaded.expected;
        let known = expected.gas_used.is_some()
            || expected.logs_bloom.is_some()
            || expected.receipts_root.is_some()
            || expected.state_root.is_some() && loaded.has_state_trie();
        match (&loaded.header, known) {
            (Some(_), _) => Self::Verified,
            (None, true) => Self::AsExpected,
            (None, false) => Self::Agreed,
        }
    }

    const fn in_words(self) -> &'static str {
        match self {
            Self::Verified => "verified",
            Self::AsExpected => "as expected",
            Self::Agreed => "engines agree",
            Self::Differs => "differs",
            Self::Failed => "cannot be executed",
        }
    }
}

/// The result for one file.
struct Row {
    /// `None` for a block that was not executed or is empty.
    speed_up: Option<f64>,
    end: End,
    /// What `--access-list` prints.
    access_list: Option<String>,
    root: Option<Root>,
}

/// A state root that was computed, and is not wrong.
enum Root {
    Verified,
    /// The file expects none. This line gives it.
    New(String),
}

pub fn exec(task: &ExecTask, out: &mut dyn Write) -> Result<(), Failure> {
    let available = std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN);
    let threads = task.threads.unwrap_or(available);
    let mut virtual_cores =
        task.virtual_cores.as_ref().map(|task| VirtualCores::new(task, threads)).transpose()?;
    if task.stylus {
        let note = "access lists do not support Stylus programs, so with --stylus none is executed, verified or printed";
        writeln!(terminal::stderr(), "note: {note}")?;
    }
    writeln!(
        out,
        "{:<26} {:>6} {:>12} {:>10} {:>10} {:>8} {:>7} {:>9} {:>9} {:>7} {}  result",
        "block",
        "txs",
        "gas",
        "serial ms",
        "ms",
        "speed-up",
        "aborts",
        "chain",
        "crit. ms",
        "bound",
        listed::columns("BAL", "BAL ms", "BAL speed-up"),
    )?;
    let (mut rows, mut unread) = (Vec::new(), Vec::new());
    for file in &task.files {
        match evm_block::read(file) {
            Ok(loaded) => {
                warn(&loaded, task)?;
                let row = block(&loaded, task, threads, out)?;
                if let Some(virtual_cores) = virtual_cores.as_mut().filter(|_| row.end != End::Failed) {
                    virtual_cores.add(loaded)?;
                }
                rows.push(row);
            }
            Err(error) => {
                writeln!(out, "{:<26} cannot be read", file.display())?;
                unread.push(error.to_string());
            }
        }
    }
    let count = |end: End| rows.iter().filter(|row| row.end == end).count();
    let sound = rows.iter().filter(|row| !matches!(row.end, End::Differs | End::Failed));
    let speed_ups: Vec<f64> = sound.filter_map(|row| row.speed_up).collect();
    let logs: f64 = speed_ups.iter().map(|speed_up| speed_up.ln()).sum();
    let mean = (!speed_ups.is_empty()).then(|| (logs / speed_ups.len() as f64).exp());
    let mean = mean.map_or_else(|| "none".to_owned(), |mean| format!("{mean:.2}"));
    let counts = [
        (count(End::AsExpected), "as expected"),
        (count(End::Agreed), "without reference values (the engines agree)"),
        (count(End::Differs), "differ"),
        (count(End::Failed), "cannot be executed"),
        (unread.len(), "unreadable"),
    ];
    let others: String = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!(", {count} {what}"))
        .collect();
    writeln!(
        out,
        "{} blocks, {} verified{others}, geometric-mean speed-up {mean} on {threads} threads",
        rows.len() + unread.len(),
        count(End::Verified),
    )?;
    let roots = || rows.iter().filter_map(|row| row.root.as_ref());
    let verified = roots().filter(|root| matches!(root, Root::Verified)).count();
    if verified > 0 {
        writeln!(out, "state roots: {verified} verified")?;
    }
    for root in roots() {
        if let Root::New(line) = root {
            writeln!(out, "{line}")?;
        }
    }
    if let Some(virtual_cores) = virtual_cores {
        virtual_cores.finish(out)?;
    }
    for list in rows.iter().filter_map(|row| row.access_list.as_ref()) {
        writeln!(out, "\n{list}")?;
    }
    match (count(End::Differs), count(End::Failed)) {
        (0, 0) if unread.is_empty() => Ok(()),
        (0, 0) => Err(Failure::BadInput(unread.join("\n"))),
        (differ, failed) => {
            let wrong = format!(
                "of {} blocks {differ} differ from their files' expected values or between engines, {failed} cannot be executed",
                rows.len()
            );
            unread.insert(0, wrong);
            Err(Failure::Failed(unread.join("\n")))
        }
    }
}

/// Warns of what a file holds that this run does not execute or verify.
fn warn(loaded: &LoadedBlock, task: &ExecTask) -> Result<(), Failure> {
    let name = &loaded.name;
    if !task.stylus && loaded.pre_state.has_code_with_prefix(&STYLUS_PREFIX) {
        writeln!(
            terminal::stderr(),
            "warning: {name}: the state has a Stylus program (code that begins with EF F0). As EVM code, every call of it \
             fails and uses all its gas. Add --stylus to execute it."
        )?;
    }
    if loaded.header.is_none() && loaded.expected.state_root.is_some() && !loaded.has_state_trie() {
        writeln!(
            terminal::stderr(),
            "warning: {name}: expected.state_root is not verified, because the file has no state_trie"
        )?;
    }
    if loaded.expected.block_access_list_hash.is_some() && loaded.block_access_list.is_none() {
        writeln!(
            terminal::stderr(),
            "warning: {name}: header.blockAccessListHash is not verified, because the file has no block_access_list"
        )?;
    }
    Ok(())
}

fn block(
    loaded: &LoadedBlock,
    task: &ExecTask,
    threads: NonZeroUsize,
    out: &mut dyn Write,
) -> Result<Row, Failure> {
    let (block, state) = (&loaded.block, &loaded.pre_state);
    let reporting = Executor::serial().with_programs(task.stylus).with_cached_programs(!task.uncached);
    let serial = reporting.with_reports(false).with_timing(true);
    let parallel = Executor::parallel(threads)
        .with_programs(task.stylus)
        .with_cached_programs(!task.uncached)
        .with_reports(false);
    let run = || -> Result<_, ExecuteError> {
        let reported = reporting.execute(block, state)?;
        let mut listed = (!task.stylus).then(|| Listed::new(loaded)).transpose()?;
        // Interleaved, so that other load affects all engines equally.
        let mut measured = Vec::new();
        for _ in 0..REPETITIONS {
            let started = Instant::now();
            let one = serial.execute(block, state)?;
            let (one_took, started) = (started.elapsed(), Instant::now());
            let many = parallel.execute(block, state)?;
            measured.push((one_took, started.elapsed(), one, many));
            if let Some(listed) = &mut listed {
                listed.measure(&parallel, &reported);
            }
        }
        Ok((reported, measured, listed))
    };
    let (reported, measured, listed) = match run() {
        Ok(done) => done,
        Err(error) => {
            writeln!(out, "{:<26} cannot be executed: {error}", loaded.name)?;
            return Ok(Row { speed_up: None, end: End::Failed, access_list: None, root: None });
        }
    };
    let differs = |output: &BlockOutput| difference(output, &reported);
    let wrong = match evm_block::verify(loaded, &reported) {
        Err(mismatch) => Some(mismatch.to_string()),
        Ok(()) => measured.iter().find_map(|(_, _, one, many)| differs(one).or_else(|| differs(many))),
    };
    let wrong = wrong.or_else(|| listed.as_ref()?.wrong.clone());
    let (root, wrong_root) = match (state_root(loaded, &reported), loaded.expected.state_root) {
        (Ok(None), _) => (None, None),
        (Ok(Some(computed)), None) => {
            (Some(Root::New(format!("{}: state root {computed}", loaded.name))), None)
        }
        (Ok(Some(computed)), Some(expected)) if computed == expected => (Some(Root::Verified), None),
        (Ok(Some(computed)), Some(expected)) => {
            (None, Some(format!("state root is {computed}, expected {expected}")))
        }
        (Err(error), _) => (None, Some(format!("no state root: {error}"))),
    };
    let wrong = wrong.or(wrong_root);
    let root = root.filter(|_| wrong.is_none());
    let end = if wrong.is_some() { End::Differs } else { End::of_sound(loaded) };
    let conflicts = reported
        .conflicts(block, state)
        .map_err(|error| Failure::Failed(format!("{}: {error}", loaded.name)))?;
    let (one_took, many_took) = (median(&measured, |m| m.0), median(&measured, |m| m.1));
    let costs: Vec<u64> = (0..block.transactions.len())
        .map(|index| median(&measured, |m| m.2.diagnostics.durations[index]).as_nanos() as u64)
        .collect();
    let total: u64 = costs.iter().sum();
    let critical = conflicts.fine.critical_path(&costs);
    let bound = total as f64 / conflicts.fine.optimistic_replay(&costs, threads.get()).max(1) as f64;
    let speed_up = one_took.as_secs_f64() / many_took.as_secs_f64().max(1e-9);
    let diagnostics = &measured[REPETITIONS - 1].3.diagnostics;
    let aborts = if diagnostics.parallel { diagnostics.aborts.to_string() } else { "serial".to_owned() };
    writeln!(
        out,
        "{:<26} {:>6} {:>12} {:>10.3} {:>10.3} {speed_up:>8.2} {aborts:>7} {:>9} {:>9.3} {bound:>7.2} {}  {}",
        loaded.name,
        block.transactions.len(),
        reported.gas_used,
        one_took.as_secs_f64() * 1e3,
        many_took.as_secs_f64() * 1e3,
        conflicts.fine.longest_chain(),
        critical as f64 / 1e6,
        listed.as_ref().map_or_else(|| listed::columns("-", "-", "-"), |listed| listed.columns(one_took)),
        wrong.as_deref().unwrap_or(end.in_words()),
    )?;
    let access_list = listed.zip(task.access_list).map(|(listed, form)| listed.printed(form));
    Ok(Row { speed_up: (!block.transactions.is_empty()).then_some(speed_up), end, access_list, root })
}

fn state_root(loaded: &LoadedBlock, output: &BlockOutput) -> Result<Option<B256>, TrieError> {
    loaded.state_trie(output)?.map(|mut trie| trie.root()).transpose()
}

/// The result to show if an engine's output is not the serial one.
fn difference(output: &BlockOutput, serial: &BlockOutput) -> Option<String> {
    let same = output.receipts == serial.receipts && output.state == serial.state;
    (!same).then(|| "the engines differ".to_owned())
}

fn median<M>(measured: &[M], duration_of: impl Fn(&M) -> Duration) -> Duration {
    let mut times: Vec<Duration> = measured.iter().map(duration_of).collect();
    times.sort_unstable();
    times[times.len() / 2]
}
