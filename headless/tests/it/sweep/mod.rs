//! Sweeps from the command line: refusals, recovery, and results that interruptions do not change.

mod files;
mod folders;
mod forecasts;
mod runs;

use sim_report::tables::reader;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// A folder with a quick scenario and a sweep over it.
struct Bench {
    folder: tempfile::TempDir,
}

const SCENARIO: &str = "(version: 2, base: \"broadcast\", seed: 1, run: (blocks: 4, warm_up: 1), nodes: (count: 30), \
                        network: (links: Fifo, topology: RandomRegular(degree: 4), jitter: Measured))";
const SWEEP: &str = "(
  version: 1, scenario: \"base.ron\", seed: 5,
  axes: [
    (path: \"network.bandwidth\", from: \"0.5x\", to: \"4x\", steps: 4, scale: Log),
    (path: \"nodes.count\", values: [20, 40]),
  ],
  replications: Fixed(3),
)";

impl Bench {
    fn new(sweep: &str) -> Self {
        let bench = Self { folder: tempfile::tempdir().unwrap() };
        fs::write(bench.path("base.ron"), SCENARIO).unwrap();
        fs::write(bench.path("sweep.ron"), sweep).unwrap();
        bench
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn command(&self, verb: &str, out: &str, more: &[&str]) -> Command {
        let mut command = crate::command();
        command.args(["sweep", verb]).arg(self.path("sweep.ron")).arg("--out").arg(self.path(out)).args(more);
        command
    }

    fn call(&self, verb: &str, out: &str, more: &[&str]) -> Output {
        self.command(verb, out, more).output().unwrap()
    }

    fn fine(&self, verb: &str, out: &str, more: &[&str]) -> String {
        let output = self.call(verb, out, more);
        assert!(output.status.success(), "{verb} {more:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    fn refused(&self, verb: &str, out: &str, more: &[&str]) -> String {
        let output = self.call(verb, out, more);
        let message = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{verb} {more:?}: {message}");
        assert!(!message.contains("panicked"), "{message}");
        message
    }

    /// The result of `merge` on a folder.
    fn tables(&self, out: &str) -> [Vec<u8>; 2] {
        ["runs.parquet", "points.parquet"].map(|name| fs::read(self.path(out).join(name)).unwrap())
    }

    /// The number of seeds among a folder's merged runs.
    fn distinct_seeds(&self, out: &str) -> usize {
        let mut seeds = BTreeSet::new();
        reader::read(&self.path(out).join("runs.parquet"), |group| {
            seeds.extend(group.whole("seed")?);
            Ok(())
        })
        .unwrap();
        seeds.len()
    }

    fn run_files(&self, out: &str) -> Vec<PathBuf> {
        let engines = fs::read_dir(self.path(out).join("runs")).unwrap().map(|e| e.unwrap().path());
        let files = engines.flat_map(|e| fs::read_dir(e).unwrap().map(|f| f.unwrap().path()));
        let mut runs: Vec<PathBuf> =
            files.filter(|f| f.extension().is_some_and(|e| e == "ron") && !hidden(f)).collect();
        runs.sort();
        runs
    }
}

fn hidden(path: &Path) -> bool {
    path.file_name().unwrap().to_string_lossy().starts_with('.')
}

/// How many runs a call made, and how many it found.
fn made_and_found(text: &str) -> (usize, usize) {
    let line = text.lines().find(|line| line.contains(" runs made, ")).unwrap_or_else(|| panic!("{text}"));
    let number =
        |before: &str| line.split(before).next().unwrap().rsplit([' ', ',']).next().unwrap().parse().unwrap();
    (number(" runs made"), number(" found"))
}
