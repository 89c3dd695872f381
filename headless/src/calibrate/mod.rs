//! Measuring what work costs on this machine.

#[cfg(feature = "mdbx")]
mod database;
pub mod fitted;
pub mod loops;
pub mod state;
pub mod threads;
mod trie;
pub mod wasm;

use parallel_evm::{Block, BlockOutput, ExecuteError, Executor, MemoryState, Precompile, WorkClass};
use std::time::{Duration, Instant};

/// Consecutive executions of a block. The fastest counts, because other load only adds time.
const REPETITIONS: usize = 2;
/// Passes over all blocks on threads: a shared machine can be slow for seconds.
const PASSES: usize = 20;
/// Rounds over all samples of the fit.
const ROUNDS: usize = 27;

/// A measured block.
pub struct Sample {
    /// Name of the block or loop.
    pub name: String,
    /// Units of work by class, then those of single precompiles.
    pub units: Vec<f64>,
    /// Fastest execution by the serial engine, ps.
    pub time_ps: f64,
    /// The median execution over the fastest: how much the machine was disturbed.
    pub spread: f64,
}

/// A block to execute.
pub struct Work<'a> {
    /// Name of the block or loop.
    pub name: String,
    /// The block.
    pub block: &'a Block,
    /// The state before it.
    pub state: &'a MemoryState,
    /// Its execution with reports.
    pub reported: &'a BlockOutput,
}

/// The executor that is timed. A calibrated profile describes revm's interpreter, as the shipped ones do, and not our faster one.
fn as_revm(executor: Executor) -> Executor {
    executor.with_reports(false).with_revm_only(true)
}

/// Executes all blocks several times, interleaved, so that a slow period affects them equally.
pub fn measured(works: &[Work<'_>]) -> Result<Vec<Sample>, ExecuteError> {
    let serial = as_revm(Executor::serial());
    let mut times = vec![Vec::with_capacity(ROUNDS); works.len()];
    for _ in 0..ROUNDS {
        for (work, times) in works.iter().zip(&mut times) {
            times.push(timed(|| serial.execute(work.block, work.state))?);
        }
    }
    Ok(works.iter().zip(times).map(|(work, times)| Sample::new(work, times)).collect())
}

impl Sample {
    fn new(work: &Work<'_>, mut times: Vec<Duration>) -> Self {
        let mut units = vec![0.0; WorkClass::COUNT + Precompile::ALL.len()];
        for tx in &work.reported.transactions {
            let precompiles = Precompile::ALL.iter().map(|precompile| tx.work.of_precompile(*precompile));
            for (sum, count) in units.iter_mut().zip(tx.work.counts().iter().copied().chain(precompiles)) {
                *sum += f64::from(count);
            }
        }
        times.sort_unstable();
        let (least, median) = (times[0].as_secs_f64(), times[times.len() / 2].as_secs_f64());
        Self { name: work.name.clone(), units, time_ps: least * 1e12, spread: median / least.max(1e-9) }
    }

    /// Predicted over measured time. The costs of single precompiles are in addition to that of their class.
    pub fn predicted(&self, prices_ps: &[f64]) -> f64 {
        self.units.iter().zip(prices_ps).map(|(units, price)| units * price).sum::<f64>() / self.time_ps
    }
}

/// The time of an execution. What it returns is dropped outside of the measurement.
fn timed<T, E>(execute: impl FnOnce() -> Result<T, E>) -> Result<Duration, E> {
    let started = Instant::now();
    let done = execute()?;
    let took = started.elapsed();
    drop(done);
    Ok(took)
}
