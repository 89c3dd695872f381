//! The simulators, their settings, and how one run is started and read.

use crate::floods::Flood;
use anyhow::{Context, Result, bail, ensure};
use clap::ValueEnum;
use std::ffi::c_long;
use std::fmt::{self, Display};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::time::Duration;
use validation::reference::{packets, simulate};

unsafe extern "C" {
    /// The CPU time of the process, in microseconds on POSIX systems. The other programs read the same clock.
    safe fn clock() -> c_long;
}

/// How often a run's CPU time is compared with the limit.
const POLL: Duration = Duration::from_millis(20);
/// The unit of CPU time in `/proc`.
const TICKS_PER_S: u64 = 100;

/// Headers are part of the message size, and the window is the reference's limit of flow control.
const SIMGRID: [&str; 3] =
    ["--log=root.thresh:warning", "--cfg=network/bandwidth-factor:1", "--cfg=network/TCP-gamma:10000000"];
/// The default factor of 13.01 stands for slow start, but these connections are warm.
const LV08: [&str; 2] = ["--cfg=network/model:LV08", "--cfg=network/latency-factor:1"];
const CM02: [&str; 2] = ["--cfg=network/model:CM02", "--cfg=network/crosstraffic:0"];

/// A simulator with its settings.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Simulator {
    Reference,
    Lightcone,
    LightconeWithoutTransport,
    SimgridLv08,
    SimgridCm02,
    Commonware,
}

impl Simulator {
    /// In the order of their declaration.
    pub const ALL: [Self; 6] = [
        Self::Reference,
        Self::Lightcone,
        Self::LightconeWithoutTransport,
        Self::SimgridLv08,
        Self::SimgridCm02,
        Self::Commonware,
    ];

    /// The largest relative error on a closed form. Congestion control does not keep a link exactly full.
    pub fn tolerance(self) -> f64 {
        if matches!(self, Self::Reference | Self::Lightcone) { 0.1 } else { 0.001 }
    }

    /// Runs Lightcone or the reference in this process.
    pub fn run_here(self, flood: Flood, seed: u64) -> Result<Run> {
        let set: &[&str] = match self {
            Self::Lightcone => &[],
            Self::LightconeWithoutTransport => &["transport=None", "buffer=None"],
            Self::Reference => {
                let (network, load) = flood.packets(seed)?;
                let (arrivals_ns, cpu_us) = timed(|| packets::run(&network, &load, seed))?;
                return Ok(Run { cpu_us, arrivals_ns });
            }
            _ => bail!("{self} is a program of its own"),
        };
        let model = flood.model(seed, set)?;
        let (record, cpu_us) = timed(|| simulate(&model))?;
        let messages = validation::nets::arrivals(&record).into_iter().zip(&record.blocks);
        let arrivals_ns = messages
            .take(flood.shape().0)
            .map(|(times, block)| times.into_iter().map(|at_ns| Some(at_ns? - block.published_ns)).collect())
            .collect::<Option<_>>();
        Ok(Run { cpu_us, arrivals_ns: arrivals_ns.context("a message did not arrive")? })
    }
}

impl Display for Simulator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Reference => "packet-level reference",
            Self::Lightcone => "Lightcone",
            Self::LightconeWithoutTransport => "Lightcone, no congestion control",
            Self::SimgridLv08 => "SimGrid, LV08",
            Self::SimgridCm02 => "SimGrid, CM02",
            Self::Commonware => "commonware-p2p",
        })
    }
}

/// The result of `work` and its CPU time, µs.
fn timed<T>(work: impl FnOnce() -> Result<T>) -> Result<(T, u64)> {
    let started_us = clock();
    Ok((work()?, (clock() - started_us).try_into()?))
}

/// What a run prints.
pub struct Run {
    pub cpu_us: u64,
    /// By message and node.
    arrivals_ns: Vec<Vec<u64>>,
}

impl Run {
    fn parse(text: &str, messages: usize, nodes: usize) -> Result<Self> {
        let numbers: Vec<u64> = text.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;
        ensure!(numbers.len() == 1 + messages * nodes, "{messages} messages at {nodes} nodes were expected");
        Ok(Self {
            cpu_us: numbers[0],
            arrivals_ns: numbers[1..].chunks(nodes).map(<[u64]>::to_vec).collect(),
        })
    }

    /// The arrival times of the later half of the messages. The earlier half warms the connections up.
    pub fn measured(&self) -> &[Vec<u64>] {
        &self.arrivals_ns[self.arrivals_ns.len() / 2..]
    }
}

impl Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.cpu_us)?;
        for times_ns in &self.arrivals_ns {
            writeln!(f, "{}", times_ns.iter().map(u64::to_string).collect::<Vec<_>>().join(" "))?;
        }
        Ok(())
    }
}

#[derive(clap::Args)]
pub struct Programs {
    /// The program built from simgrid.cpp; without it, SimGrid is skipped
    #[arg(long)]
    simgrid: Option<PathBuf>,
    /// The program commonware-flood; without it, commonware-p2p is skipped
    #[arg(long)]
    commonware: Option<PathBuf>,
    /// CPU time after which a run is cut off; the reference has no limit
    #[arg(long, default_value_t = 15, value_parser = clap::value_parser!(u64).range(1..))]
    pub limit_s: u64,
}

impl Programs {
    pub fn has(&self, simulator: Simulator) -> bool {
        match simulator {
            Simulator::SimgridLv08 | Simulator::SimgridCm02 => self.simgrid.is_some(),
            Simulator::Commonware => self.commonware.is_some(),
            _ => true,
        }
    }

    /// Performs one run in a new process. Returns `None` if it was cut off.
    pub fn run(&self, simulator: Simulator, flood: &Flood, seed: u64, input: &Path) -> Result<Option<Run>> {
        let program = match simulator {
            Simulator::SimgridLv08 | Simulator::SimgridCm02 => self.simgrid.clone(),
            Simulator::Commonware => self.commonware.clone(),
            _ => Some(std::env::current_exe()?),
        };
        let mut command = Command::new(program.with_context(|| format!("{simulator} is not installed"))?);
        match simulator {
            Simulator::SimgridLv08 => command.arg(input).args(SIMGRID).args(LV08),
            Simulator::SimgridCm02 => command.arg(input).args(SIMGRID).args(CM02),
            Simulator::Commonware => command.arg(input),
            _ => {
                let name = simulator.to_possible_value().context("every simulator has a name")?;
                command.args(["--run", name.get_name(), "--flood", flood.name, "--seed", &seed.to_string()])
            }
        };
        let failure = || format!("{simulator} failed on `{}` with seed {seed}", flood.name);
        let output = input.with_extension("out");
        let child = command.stdout(File::create(&output)?).spawn().with_context(failure)?;
        let limit_s = if simulator == Simulator::Reference { u64::MAX } else { self.limit_s };
        let Some(status) = wait(child, limit_s)? else { return Ok(None) };
        ensure!(status.success(), "{}: {status}", failure());
        let (messages, nodes) = flood.shape();
        Run::parse(&fs::read_to_string(output)?, messages, nodes).map(Some).with_context(failure)
    }
}

/// Waits for a process, or ends it and returns `None` once it has used `limit_s` of CPU time. `ulimit -t` would be
/// simpler, but under it, Linux advances the process's CPU clock only in steps of several milliseconds.
fn wait(mut child: Child, limit_s: u64) -> Result<Option<ExitStatus>> {
    loop {
        std::thread::sleep(POLL);
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        let stat = fs::read_to_string(format!("/proc/{}/stat", child.id()))?;
        // User and system time are the 12th and 13th fields after the program's name, which may contain spaces.
        let (_, fields) = stat.rsplit_once(')').context("the status of a process names its program")?;
        let ticks: u64 =
            fields.split_whitespace().skip(11).take(2).map(str::parse::<u64>).sum::<Result<_, _>>()?;
        if ticks / TICKS_PER_S >= limit_s {
            child.kill()?;
            child.wait()?;
            return Ok(None);
        }
    }
}
