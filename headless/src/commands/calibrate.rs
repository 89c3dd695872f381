//! `calibrate`: measures what work costs on this machine, and writes a cost profile.

use crate::calibrate::threads::{self, Took};
use crate::calibrate::{self, Sample, Work, fitted, loops, state, wasm};
use crate::failure::Failure;
use crate::prices::{errors_in_words, profile as base_profile};
use crate::shell::quoted;
use crate::task::CalibrateTask;
use crate::{new_file, terminal};
use parallel_evm::evm_block::{self, LoadedBlock};
use parallel_evm::{BlockOutput, ExecuteError, Executor, Precompile, WorkClass};
use sim_engine::execution::trace::BlockTrace;
use sim_model::execution::params::{Algorithm, CostProfile};
use sim_model::execution::profile::{self, Rates};
use sim_model::kernel::stats::upper_median;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::PathBuf;

/// Faster blocks are left out of the error statistics, ps.
const SIGNIFICANT_PS: f64 = 5e8;
/// The ratio of the median to the fastest execution that indicates a busy machine.
const BUSY: f64 = 1.1;
/// Speed of each of two threads below which they do not have a core each.
const CROWDED: f64 = 0.75;
/// Blocks that threads execute at once.
const AT_ONCE: usize = 8;
/// The minimum number of parallel blocks needed to fit the costs of scheduling.
const ENOUGH: usize = 10;
/// Factors on the costs of scheduling that are tried.
const FACTORS: [f64; 12] = [0.0, 0.25, 0.5, 0.75, 1.0, 1.5, 2.0, 3.0, 4.0, 6.0, 8.0, 12.0];

/// A recorded block and its execution.
struct Recorded {
    loaded: LoadedBlock,
    reported: BlockOutput,
    trace: BlockTrace,
}

impl Recorded {
    fn work(&self) -> Work<'_> {
        let LoadedBlock { name, block, pre_state, .. } = &self.loaded;
        Work { name: name.clone(), block, state: pre_state, reported: &self.reported }
    }
}

pub fn calibrate(task: &CalibrateTask, out: &mut dyn Write) -> Result<(), Failure> {
    new_file::check_free(&task.out)?;
    let base = base_profile(&task.base)?;
    let recorded = executed(&task.files)?;
    let of_state = task.database.as_deref().map(|folder| state::measure(&base, folder)).transpose()?;
    let (loops, blocks) = measure(&recorded).map_err(|error| Failure::Failed(error.to_string()))?;
    let prior = state::in_memory(&base);
    let costs = fitted::costs(&loops, blocks.iter(), &prior);
    let prices = &costs.prices;
    let mut made = CostProfile {
        name: task
            .out
            .file_stem()
            .map_or_else(|| "calibrated".into(), |name| name.to_string_lossy().into_owned()),
        precompile_ps: by_precompile(prices).map(|(one, ps)| (one.name().to_owned(), whole(ps))).collect(),
        sender_recovery_ps: whole(prices[WorkClass::Ecrecover as usize]),
        ..base.clone()
    };
    made.unit_ps
        .extend(WorkClass::names().iter().zip(prices).map(|(name, ps)| ((*name).to_owned(), whole(*ps))));
    told_prices(&base, prices, &loops, out)?;
    writeln!(out, "{}", diagnosis(&costs, &base.name))?;
    // Real nodes run machine code, so an interpreter's times do not apply to them.
    if cfg!(feature = "wasm-compiled") {
        let [gas_ps, call_ps] = wasm::prices(prices).map_err(|error| Failure::Failed(error.to_string()))?;
        writeln!(
            out,
            "WASM programs: {:.1} ns per unit of gas, {:.1} us per program start",
            gas_ps / 1e3,
            call_ps / 1e6
        )?;
        (made.wasm_gas_ps, made.wasm_call_ps) = (whole(gas_ps.max(1.0)), whole(call_ps.max(1.0)));
    } else {
        writeln!(
            out,
            "WASM programs: not measured, because this build interprets them (`cargo install` with `--features \
             wasm-compiled` gives a build that compiles them)"
        )?;
    }
    let by_threads = if blocks.is_empty() {
        writeln!(
            out,
            "no blocks given: the cost model is not validated, and threading overheads are taken from {}",
            base.name
        )?;
        format!("threading overheads as in {}", base.name)
    } else {
        print_errors(&fitted::cross_validated(&loops, &blocks, &prior), &blocks, out)?;
        of_threads(&mut made, &recorded, &blocks, task.threads, out)?
    };
    // The fits above compare with times in memory, so these costs return only now.
    state::keep(&mut made, &base, out)?;
    let by_state = match of_state {
        Some(measured) => measured.put_into(&mut made, out)?,
        None => format!("costs of state as in {}", base.name),
    };
    made.source = format!(
        "measured on {} with {} microbenchmarks and {} recorded blocks, all state in memory; {by_threads}; {by_state}",
        machine(),
        loops.len(),
        blocks.len(),
    );
    let usual =
        upper_median(loops.iter().chain(&blocks).map(|sample| sample.spread).collect()).unwrap_or_default();
    if usual > BUSY {
        let more = (usual - 1.0) * 100.0;
        let warning = format!(
            "warning: the machine is busy: the same work usually takes {more:.0} % longer than at best"
        );
        writeln!(terminal::stderr(), "{warning}")?;
        made.source = format!("{}; {warning}", made.source);
    }
    let text = profile::write(&made);
    profile::parse(&text)
        .map_err(|error| Failure::Failed(format!("the fit produced no usable cost model: {error}")))?;
    new_file::write(&task.out, &text)?;
    let shown = task.out.display().to_string();
    Ok(writeln!(
        out,
        "wrote {shown}; try `lightcone run quickstart --set {}`",
        quoted(&format!("execution.profile={shown}"))
    )?)
}

fn whole(ps: f64) -> u64 {
    ps.round() as u64
}

/// What a unit of each precompile costs, ps.
fn by_precompile(prices: &[f64]) -> impl Iterator<Item = (Precompile, f64)> + '_ {
    let beyond = &prices[WorkClass::COUNT..];
    Precompile::ALL.iter().zip(beyond).map(|(one, beyond)| (*one, prices[one.class() as usize] + beyond))
}

/// Measures the loops and the blocks, interleaved.
fn measure(recorded: &[Recorded]) -> Result<(Vec<Sample>, Vec<Sample>), ExecuteError> {
    let loops = loops::all();
    let reported = loops.iter().map(|one| Executor::serial().execute(&one.block, &one.state));
    let reported: Vec<BlockOutput> = reported.collect::<Result<_, _>>()?;
    let works: Vec<Work<'_>> = loops
        .iter()
        .zip(&reported)
        .map(|(one, reported)| one.work(reported))
        .chain(recorded.iter().map(Recorded::work))
        .collect();
    let mut samples = calibrate::measured(&works)?;
    let blocks = samples.split_off(loops.len());
    Ok((samples, blocks))
}

/// Executes blocks and compares them with their headers.
fn executed(files: &[PathBuf]) -> Result<Vec<Recorded>, Failure> {
    let mut recorded = Vec::new();
    for file in files {
        let loaded = evm_block::read(file).map_err(|error| Failure::BadInput(error.to_string()))?;
        if loaded.block.transactions.is_empty() {
            continue;
        }
        let refuse = |why: String| Failure::BadInput(format!("{}: {why}", loaded.name));
        let reported = Executor::serial().execute(&loaded.block, &loaded.pre_state);
        let reported = reported.map_err(|error| refuse(error.to_string()))?;
        evm_block::verify(&loaded, &reported).map_err(|mismatch| refuse(mismatch.to_string()))?;
        let trace = BlockTrace::of_block(&loaded.block, &loaded.pre_state, &reported.transactions, 0);
        recorded.push(Recorded { loaded, reported, trace });
    }
    Ok(recorded)
}

fn told_prices(
    base: &CostProfile,
    prices: &[f64],
    loops: &[Sample],
    out: &mut dyn Write,
) -> Result<(), Failure> {
    writeln!(out, "{:<22} {:>12} {:>12}", "ps/unit", "here", base.name)?;
    for (class, ps) in WorkClass::names().iter().zip(prices) {
        writeln!(out, "{class:<22} {ps:>12.0} {:>12}", base.unit_ps.get(*class).copied().unwrap_or(0))?;
    }
    for (one, ps) in by_precompile(prices) {
        let class_ps = || base.unit_ps.get(one.class().name());
        let known_ps = base.precompile_ps.get(one.name()).or_else(class_ps).copied().unwrap_or(0);
        writeln!(out, "{:<22} {ps:>12.0} {known_ps:>12}", one.name())?;
    }
    writeln!(out, "\n{:<46} {:>10} {:>20}", "loop", "ms", "predicted / measured")?;
    for sample in loops {
        writeln!(
            out,
            "{:<46} {:>10.3} {:>20.2}",
            sample.name,
            sample.time_ps / 1e9,
            sample.predicted(prices)
        )?;
    }
    Ok(writeln!(out)?)
}

/// Whether the fit converged and which costs it could not determine, one sentence per line.
fn diagnosis(costs: &fitted::Costs, base: &str) -> String {
    let mut text = String::from(if costs.converged {
        "The fit converged.\n"
    } else {
        "The fit did not converge, so other costs may match the measurements better.\n"
    });
    if costs.undetermined.is_empty() {
        text += "Every cost is determined mainly by the measurements.\n";
    }
    for group in &costs.undetermined {
        let names: Vec<&str> = group.iter().map(|class| class.name()).collect();
        let Some((last, others)) = names.split_last() else { continue };
        text += &if others.is_empty() {
            format!("The measurements say little about {last}, so its cost depends on {base}.\n")
        } else {
            let others = others.join(", ");
            format!(
                "The measurements cannot separate {others} and {last}, so the split between them depends on {base}.\n"
            )
        };
    }
    text
}

fn print_errors(validated_ratios: &[f64], blocks: &[Sample], out: &mut dyn Write) -> Result<(), Failure> {
    writeln!(out, "{:<46} {:>10} {:>20}", "held-out block", "ms", "predicted / measured")?;
    for (sample, ratio) in blocks.iter().zip(validated_ratios) {
        writeln!(out, "{:<46} {:>10.3} {ratio:>20.2}", sample.name, sample.time_ps / 1e9)?;
    }
    let significant: Vec<f64> = blocks
        .iter()
        .zip(validated_ratios)
        .filter(|(block, _)| block.time_ps >= SIGNIFICANT_PS)
        .map(|(_, ratio)| *ratio)
        .collect();
    Ok(writeln!(
        out,
        "{} blocks of at least 0.5 ms, 2-fold cross-validation: {}\n",
        significant.len(),
        errors_in_words(&significant)
    )?)
}

/// Measures contention between threads and stores it in the profile. Returns a description.
fn of_threads(
    made: &mut CostProfile,
    recorded: &[Recorded],
    blocks: &[Sample],
    threads: Option<NonZeroUsize>,
    out: &mut dyn Write,
) -> Result<String, Failure> {
    let most = threads.unwrap_or(std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN));
    let mut largest: Vec<usize> = (0..blocks.len()).collect();
    largest.sort_by(|a, b| blocks[*b].time_ps.total_cmp(&blocks[*a].time_ps));
    let at_once: Vec<&LoadedBlock> = largest.iter().take(AT_ONCE).map(|at| &recorded[*at].loaded).collect();
    let mut efficiency = vec![1_000_000];
    while efficiency.len() < most.get() {
        // Every number up to 4, then doublings, with linear interpolation between them.
        let (known, last) = (efficiency.len(), efficiency[efficiency.len() - 1] as f64);
        let next = if known < 4 { known + 1 } else { (2 * known).min(most.get()) };
        let efficiency_ppm = threads::efficiency(&at_once, next) * 1e6;
        let step = (efficiency_ppm - last) / (next - known) as f64;
        efficiency.extend((1..=next - known).map(|n| (last + step * n as f64).round().max(1.0) as u64));
        writeln!(
            out,
            "{next} threads at once: each at {:.0} % of the speed of one alone",
            efficiency_ppm / 1e4
        )?;
        if next == 2 && efficiency_ppm < CROWDED * 1e6 {
            writeln!(
                terminal::stderr(),
                "warning: two threads slow each other down: the machine is busy, or they share a core"
            )?;
        }
    }
    // Beyond the measured range, efficiency falls as in the base.
    let (measured, last) = (efficiency.len(), efficiency[efficiency.len() - 1]);
    if let Some(at_last) = made.core_efficiency_ppm.get(measured - 1).copied() {
        let beyond =
            made.core_efficiency_ppm[measured..].iter().map(|ppm| (last * ppm / at_last).clamp(1, 1_000_000));
        efficiency.extend(beyond);
    }
    made.core_efficiency_ppm = efficiency;
    made.measured_cores = most.get() as u32;
    if most.get() == 1 {
        return Ok("scheduling not measured on one core".to_owned());
    }
    let measured = recorded.iter().zip(blocks).filter(|(_, block)| block.time_ps >= SIGNIFICANT_PS);
    let (traces, loaded): (Vec<_>, Vec<_>) = measured.map(|(one, _)| (&one.trace, &one.loaded)).unzip();
    let took = threads::all_took(&loaded, most)?;
    let measured: Vec<(&BlockTrace, Took)> = traces.into_iter().zip(took).collect();
    let rates = Rates::new(made).map_err(|error| Failure::Failed(error.to_string()))?;
    // Predicted over measured, both as shares of the serial time, so that errors of the cost model cancel.
    let ratios = |factor: f64, algorithm: Algorithm| -> Vec<f64> {
        let mut rates = rates.clone();
        rates.costs = threads::scaled(&rates.costs, factor);
        let predicted = |trace: &BlockTrace, algorithm, cores| {
            threads::predicted_ps(trace, algorithm, cores, &rates) as f64
        };
        let ratio = |(trace, took): &(&BlockTrace, Took)| {
            let measured_ps =
                if algorithm == Algorithm::BlockStm { took.block_stm_ps? } else { took.listed_ps };
            let share =
                predicted(trace, algorithm, most.get() as u32) / predicted(trace, Algorithm::Serial, 1);
            Some(share * took.serial_ps / measured_ps)
        };
        measured.iter().filter_map(ratio).collect()
    };
    let error =
        |factor: f64| ratios(factor, Algorithm::BlockStm).iter().map(|ratio| ratio.ln().abs()).sum::<f64>();
    let is_told = ratios(1.0, Algorithm::BlockStm).len() >= ENOUGH;
    let best = FACTORS.into_iter().min_by(|a, b| error(*a).total_cmp(&error(*b)));
    let factor = best.filter(|_| is_told).unwrap_or(1.0);
    let costs = threads::scaled(&rates.costs, factor);
    (made.dispatch_ps, made.versioned_access_ps) = (costs.dispatch_ps, costs.versioned_access_ps);
    (made.validate_read_ps, made.commit_write_ps) = (costs.validate_read_ps, costs.commit_write_ps);
    if !is_told {
        writeln!(out, "too few blocks run in parallel to measure the scheduling overhead\n")?;
        return Ok(format!(
            "contention measured on {most} threads, scheduling overhead as in the base profile"
        ));
    }
    for (name, algorithm) in
        [("Block-STM (in-sample)", Algorithm::BlockStm), ("access lists", Algorithm::AccessList)]
    {
        let ratios = ratios(factor, algorithm);
        writeln!(
            out,
            "speed-up of {name} on {most} threads, {} blocks: {}",
            ratios.len(),
            errors_in_words(&ratios)
        )?;
    }
    writeln!(out)?;
    Ok(format!("scheduling costs scaled by {factor}, fitted on {most} threads"))
}

/// A description of this machine.
fn machine() -> String {
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let info = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model =
        info.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1).map(str::trim));
    format!("{} of {}", sim_model::keys::plural(cores as u64, "core"), model.unwrap_or("an unknown CPU"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_diagnosis_names_the_costs_that_depend_on_the_base() {
        use WorkClass::{Call, Create, Log, Simple};
        let undetermined = vec![vec![Simple, Call, Log], vec![Create]];
        assert_eq!(
            diagnosis(&fitted::Costs { prices: vec![], converged: false, undetermined }, "old"),
            "The fit did not converge, so other costs may match the measurements better.\n\
             The measurements cannot separate simple, call and log, so the split between them depends on old.\n\
             The measurements say little about create, so its cost depends on old.\n"
        );
        assert_eq!(
            diagnosis(&fitted::Costs { prices: vec![], converged: true, undetermined: vec![] }, "old"),
            "The fit converged.\nEvery cost is determined mainly by the measurements.\n"
        );
    }
}
