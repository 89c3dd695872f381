//! `exec --virtual-cores`: the blocks' times on the simulator's virtual cores, compared with measured times.

use crate::calibrate::threads::{Took, all_took, predicted_ps};
use crate::failure::Failure;
use crate::new_file;
use crate::prices::{errors_in_words, profile};
use crate::task::VirtualCoresTask;
use parallel_evm::evm_block::LoadedBlock;
use parallel_evm::{ExecuteError, Executor};
use sim_engine::execution::trace::BlockTrace;
use sim_model::execution::params::{Algorithm, CACHED_PPM};
use sim_model::execution::profile::Rates;
use sim_report::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use sim_report::plot::scale::Scale;
use sim_report::plot::svg::{Anchor, TextStyle};
use sim_report::plot::{line, theme};
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::Path;

/// Faster blocks are left out of the error statistics, ps.
const SIGNIFICANT_PS: f64 = 5e8;
/// Blocks that are kept in memory for interleaved measurement.
const TOGETHER: usize = 128;
const ALGORITHMS: [(Algorithm, &str); 2] =
    [(Algorithm::BlockStm, "Block-STM"), (Algorithm::AccessList, "access list")];

/// Blocks on virtual cores.
pub struct VirtualCores<'t> {
    task: &'t VirtualCoresTask,
    name: String,
    /// The source of its costs, including those taken from a base.
    source: String,
    rates: Rates,
    threads: NonZeroUsize,
    /// Not measured yet.
    waiting: Vec<LoadedBlock>,
    rows: Vec<Row>,
}

/// A block under one algorithm.
struct Row {
    block: String,
    algorithm: usize,
    /// By number of cores, ps.
    times_ps: Vec<u64>,
    /// The serial time on one core, ps.
    serial_ps: u64,
    /// Predicted over measured: the serial engine, and this algorithm on the available threads.
    over_measured: (f64, Option<f64>),
    is_significant: bool,
}

impl<'t> VirtualCores<'t> {
    pub fn new(task: &'t VirtualCoresTask, threads: NonZeroUsize) -> Result<Self, Failure> {
        task.plot.as_deref().map_or(Ok(()), new_file::check_free)?;
        let profile = profile(&task.profile)?;
        let rates = Rates::new(&profile).map_err(|error| Failure::BadInput(error.to_string()))?;
        // The same default as in scenarios.
        let rates = rates.with_cached(&profile, CACHED_PPM);
        Ok(Self {
            task,
            name: profile.name,
            source: profile.source,
            rates,
            threads,
            waiting: Vec::new(),
            rows: Vec::new(),
        })
    }

    /// Adds a block that can be executed.
    pub fn add(&mut self, loaded: LoadedBlock) -> Result<(), Failure> {
        if !loaded.block.transactions.is_empty() {
            self.waiting.push(loaded);
        }
        if self.waiting.len() < TOGETHER { Ok(()) } else { self.measure() }
    }

    fn measure(&mut self) -> Result<(), Failure> {
        let failed = |error: ExecuteError| Failure::Failed(error.to_string());
        let blocks = std::mem::take(&mut self.waiting);
        let took = all_took(&blocks.iter().collect::<Vec<_>>(), self.threads)?;
        blocks.iter().zip(&took).try_for_each(|(loaded, took)| self.add_rows(loaded, took)).map_err(failed)
    }

    fn add_rows(&mut self, loaded: &LoadedBlock, measured: &Took) -> Result<(), ExecuteError> {
        let (block, state) = (&loaded.block, &loaded.pre_state);
        let reported = Executor::serial().execute(block, state)?;
        let trace = BlockTrace::of_block(block, state, &reported.transactions, 0);
        let serial_ps = predicted_ps(&trace, Algorithm::Serial, 1, &self.rates);
        for (at, (algorithm, _)) in ALGORITHMS.into_iter().enumerate() {
            let time = |cores: u32| predicted_ps(&trace, algorithm, cores, &self.rates);
            let took = if at == 0 { measured.block_stm_ps } else { Some(measured.listed_ps) };
            let over_threads = took.map(|took| time(self.threads.get() as u32) as f64 / took);
            self.rows.push(Row {
                block: loaded.name.clone(),
                algorithm: at,
                times_ps: self.task.cores.iter().map(|cores| time(*cores)).collect(),
                serial_ps,
                over_measured: (serial_ps as f64 / measured.serial_ps, over_threads),
                is_significant: measured.serial_ps >= SIGNIFICANT_PS,
            });
        }
        Ok(())
    }

    /// Writes the table and the plot.
    pub fn finish(mut self, out: &mut dyn Write) -> Result<(), Failure> {
        self.measure()?;
        if self.rows.is_empty() {
            return Ok(());
        }
        let threads = self.threads;
        writeln!(out, "\non virtual cores, transactions only, in ms, with cost profile {}", self.name)?;
        writeln!(out, "source: {}", self.source)?;
        write!(out, "{:<26} {:<12} {:>9}", "block", "", "serial")?;
        for cores in &self.task.cores {
            let mark = if self.is_extrapolated(*cores) { "*" } else { "" };
            write!(out, " {:>9}", format!("{cores}{mark}"))?;
        }
        writeln!(out, "  predicted / measured: serial, {threads} threads")?;
        for row in &self.rows {
            write!(
                out,
                "{:<26} {:<12} {:>9.3}",
                row.block,
                ALGORITHMS[row.algorithm].1,
                row.serial_ps as f64 / 1e9
            )?;
            for ps in &row.times_ps {
                write!(out, " {:>9.3}", *ps as f64 / 1e9)?;
            }
            let on_threads =
                row.over_measured.1.map_or_else(|| "-".to_owned(), |ratio| format!("{ratio:.2}"));
            writeln!(out, "  {:.2} {on_threads}", row.over_measured.0)?;
        }
        for (at, (_, name)) in ALGORITHMS.into_iter().enumerate() {
            write!(out, "{:<26} {name:<12} {:>9}", "geometric-mean speed-up", "")?;
            for speed_up in self.speed_ups(at) {
                write!(out, " {speed_up:>9.2}")?;
            }
            writeln!(out)?;
        }
        if self.task.cores.iter().any(|cores| self.is_extrapolated(*cores)) {
            writeln!(
                out,
                "* extrapolated: {} was measured on {} cores",
                self.name, self.rates.measured_cores
            )?;
        }
        if self.rows.iter().any(|row| row.over_measured.1.is_none()) {
            writeln!(out, "- small blocks are executed serially here")?;
        }
        let significant = || self.rows.iter().filter(|row| row.is_significant);
        let serial: Vec<f64> =
            significant().filter(|row| row.algorithm == 0).map(|row| row.over_measured.0).collect();
        writeln!(
            out,
            "{} blocks of at least 0.5 ms, serial time: {}",
            serial.len(),
            errors_in_words(&serial)
        )?;
        for (at, (_, name)) in ALGORITHMS.into_iter().enumerate() {
            // Errors of the cost model cancel in this ratio.
            let speed_up = |row: &Row| Some(row.over_measured.1? / row.over_measured.0);
            let ratios: Vec<f64> =
                significant().filter(|row| row.algorithm == at).filter_map(speed_up).collect();
            writeln!(
                out,
                "{} of them, speed-up by {name} on {threads} threads: {}",
                ratios.len(),
                errors_in_words(&ratios)
            )?;
            let of_algorithm = significant().filter(|row| row.algorithm == at);
            let times: Vec<f64> = of_algorithm.filter_map(|row| row.over_measured.1).collect();
            writeln!(out, "  and their time: {}", errors_in_words(&times))?;
        }
        self.task.plot.as_deref().map_or(Ok(()), |path| self.plot(path, out))
    }

    fn is_extrapolated(&self, cores: u32) -> bool {
        cores > self.rates.measured_cores
    }

    /// Geometric means of the speed-up over serial execution, by number of cores.
    fn speed_ups(&self, algorithm: usize) -> Vec<f64> {
        let rows: Vec<&Row> = self.rows.iter().filter(|row| row.algorithm == algorithm).collect();
        let mean = |at: usize| {
            let logs =
                rows.iter().map(|row| (row.serial_ps.max(1) as f64 / row.times_ps[at].max(1) as f64).ln());
            (logs.sum::<f64>() / rows.len().max(1) as f64).exp()
        };
        (0..self.task.cores.len()).map(mean).collect()
    }

    fn plot(&self, path: &Path, out: &mut dyn Write) -> Result<(), Failure> {
        let blocks = self.rows.len() / ALGORITHMS.len();
        let subtitle = format!(
            "Speed-up over one core, geometric mean of {blocks} blocks, with cost profile {}. Dashed: extrapolated.",
            self.name
        );
        let mut canvas = Canvas::column("Blocks on virtual cores", &subtitle);
        let items = ALGORITHMS.iter().enumerate();
        let items: Vec<LegendItem> = items
            .map(|(at, (_, name))| LegendItem::new(*name, theme::series_colour(at), Swatch::Line("")))
            .collect();
        canvas.legend(&items);
        let series: Vec<Vec<f64>> = (0..ALGORITHMS.len()).map(|at| self.speed_ups(at)).collect();
        let x = Scale::log_around(self.task.cores.iter().map(|cores| f64::from(*cores)));
        let y = Scale::from_zero(series.iter().flatten().copied().fold(1.0, f64::max));
        let panel = Panel::below(&mut canvas, 200.0, x, y);
        panel.draw_y(&mut canvas.svg, "speed-up");
        panel.draw_floor(&mut canvas.svg, "cores");
        for cores in &self.task.cores {
            let at = panel.px(f64::from(*cores));
            let below = (at, panel.bottom() + 18.0);
            canvas.svg.text(below, TextStyle::NOTE.at(Anchor::Middle), &cores.to_string());
        }
        for (at, speed_ups) in series.iter().enumerate() {
            let points: Vec<(u32, f64)> =
                self.task.cores.iter().copied().zip(speed_ups.iter().copied()).collect();
            let known = points.iter().take_while(|(cores, _)| !self.is_extrapolated(*cores)).count();
            let drawn = |part: &[(u32, f64)]| -> Vec<Option<(f64, f64)>> {
                part.iter().map(|(cores, speed_up)| Some((f64::from(*cores), *speed_up))).collect()
            };
            let colour = theme::series_colour(at);
            line::draw(&mut canvas.svg, &panel, &drawn(&points[..known]), colour, 2.0, "");
            line::draw(
                &mut canvas.svg,
                &panel,
                &drawn(&points[known.saturating_sub(1)..]),
                colour,
                2.0,
                "7 3",
            );
        }
        new_file::write(path, &canvas.finish(8.0, &subtitle))?;
        Ok(writeln!(out, "wrote {}", path.display())?)
    }
}
