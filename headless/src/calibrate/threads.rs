//! Measures contention between threads, and the cost of scheduling transactions on them.

use super::{PASSES, REPETITIONS, as_revm, timed};
use crate::failure::Failure;
use parallel_evm::evm_block::LoadedBlock;
use parallel_evm::{BlockAccessList, ExecuteError, Executor, is_small};
use sim_engine::execution::trace::BlockTrace;
use sim_engine::execution::virtual_cores::replay;
use sim_model::execution::machine::Costs;
use sim_model::execution::params::Algorithm;
use sim_model::execution::profile::Rates;
use std::num::NonZeroUsize;
use std::sync::Barrier;
use std::time::Duration;

/// A block's execution times, each the fastest of several, ps.
pub struct Took {
    /// By the serial engine.
    pub serial_ps: f64,
    /// By the parallel engine; `None` if it executes the block serially.
    pub block_stm_ps: Option<f64>,
    /// With its access list.
    pub listed_ps: f64,
}

/// Measures a block on one thread and on several, alternately.
fn took(loaded: &LoadedBlock, threads: NonZeroUsize) -> Result<Took, ExecuteError> {
    let (block, state) = (&loaded.block, &loaded.pre_state);
    let serial = as_revm(Executor::serial());
    let parallel = as_revm(Executor::parallel(threads));
    let list = parallel_evm::access_list(block, state)?;
    // The list has just been built.
    let list = BlockAccessList::decode(&list).expect("a list that can be read");
    let mut least = [Duration::MAX; 3];
    for _ in 0..REPETITIONS {
        least[0] = least[0].min(timed(|| serial.execute(block, state))?);
        least[1] = least[1].min(timed(|| parallel.execute(block, state))?);
        least[2] = least[2].min(timed(|| parallel.execute_listed(block, state, &list))?);
    }
    let [serial_ps, block_stm_ps, listed_ps] = least.map(|took| took.as_secs_f64() * 1e12);
    let is_parallel = threads.get() > 1 && !is_small(block);
    Ok(Took { serial_ps, block_stm_ps: is_parallel.then_some(block_stm_ps), listed_ps })
}

/// As `took` for many blocks, in several passes: a machine may be slow for longer than all executions of one block take.
pub fn all_took(blocks: &[&LoadedBlock], threads: NonZeroUsize) -> Result<Vec<Took>, Failure> {
    let one = |loaded: &LoadedBlock| {
        took(loaded, threads).map_err(|error| Failure::Failed(format!("{}: {error}", loaded.name)))
    };
    let pass = || blocks.iter().map(|loaded| one(loaded)).collect::<Result<Vec<_>, _>>();
    let mut least = pass()?;
    for _ in 1..PASSES {
        for (least, again) in least.iter_mut().zip(pass()?) {
            least.serial_ps = least.serial_ps.min(again.serial_ps);
            least.block_stm_ps = least.block_stm_ps.zip(again.block_stm_ps).map(|(a, b)| a.min(b));
            least.listed_ps = least.listed_ps.min(again.listed_ps);
        }
    }
    Ok(least)
}

/// The time of a block's transactions alone on virtual cores, ps.
pub fn predicted_ps(trace: &BlockTrace, algorithm: Algorithm, cores: u32, rates: &Rates) -> u64 {
    replay(&trace.work(rates), algorithm, cores, &rates.costs).total_ps
        + trace.serial_overhead_ps(rates, algorithm, cores)
}

/// Speed of each of several threads that execute the same blocks concurrently, relative to a single thread.
pub fn efficiency(blocks: &[&LoadedBlock], threads: usize) -> f64 {
    let serial = as_revm(Executor::serial());
    let at_once = |loaded: &LoadedBlock, threads: usize| {
        let ready = Barrier::new(threads);
        std::thread::scope(|scope| {
            let run = || {
                ready.wait();
                timed(|| serial.execute(&loaded.block, &loaded.pre_state)).ok()
            };
            let running: Vec<_> = (0..threads).map(|_| scope.spawn(run)).collect();
            let took = running.into_iter().filter_map(|thread| thread.join().ok()?);
            took.map(|took| took.as_secs_f64()).sum::<f64>() / threads as f64
        })
    };
    let mut least = vec![(f64::INFINITY, f64::INFINITY); blocks.len()];
    for _ in 0..PASSES {
        for (loaded, (alone, together)) in blocks.iter().zip(&mut least) {
            *alone = alone.min(at_once(loaded, 1));
            *together = together.min(at_once(loaded, threads));
        }
    }
    let mut speeds: Vec<f64> = least.iter().map(|(alone, together)| alone / together.max(1e-9)).collect();
    speeds.sort_by(f64::total_cmp);
    speeds.get(speeds.len() / 2).map_or(1.0, |median| median.clamp(0.01, 1.0))
}

/// The costs of scheduling, multiplied by a factor.
pub fn scaled(costs: &Costs, times: f64) -> Costs {
    let scale = |ps: u64| (ps as f64 * times).round() as u64;
    Costs {
        dispatch_ps: scale(costs.dispatch_ps),
        versioned_access_ps: scale(costs.versioned_access_ps),
        validate_read_ps: scale(costs.validate_read_ps),
        commit_write_ps: scale(costs.commit_write_ps),
        core_efficiency_ppm: costs.core_efficiency_ppm.clone(),
    }
}
