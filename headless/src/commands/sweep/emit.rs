//! Job files for Slurm, HyperQueue and GNU parallel. Each part is a call with `--shard I/N`; all of them may write into one
//! folder.

use super::load;
use crate::failure::Failure;
use crate::shell::quoted;
use crate::task::{Engine, SweepTarget};
use sim_core::Model;
use sim_core::sweep::budget::POINT_BUDGET;
use sim_core::sweep::load::Replications;
use sim_scenario::estimate::{cpu_s, estimate};
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::Path;

/// A job asks for this many times its estimated memory and time, because the scheduler kills it at either limit.
const MARGIN: f64 = 3.0;
/// The least that a job asks for.
const MEMORY_MIN_MIB: f64 = 512.0;
const TIME_MIN_MINUTES: f64 = 10.0;

/// `sweep emit`.
pub fn emit(
    engine: Engine,
    target: &SweepTarget,
    shards: NonZeroUsize,
    jobs: NonZeroUsize,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    // A job file for a sweep that cannot run would fail everywhere at once.
    let sweep = load(target, &mut std::io::sink())?;
    sweep.check_resolved()?;
    let source = if target.file.is_dir() { &target.file } else { &sweep.path };
    // A built-in sweep has a name but no path.
    let file = if source.is_file() || target.file.is_dir() {
        absolute(source)
    } else {
        source.display().to_string()
    };
    let mut arguments = vec![file];
    arguments.extend(repeated("--out", [absolute(&target.out)]));
    arguments.extend(repeated("--set", &target.changes.set));
    arguments.extend(repeated("--replications", target.changes.replications));
    let call = |verb| command(["sweep", verb].into_iter().chain(arguments.iter().map(String::as_str)));
    let mut work = Work::default();
    for (seconds, one) in super::plan::seconds(&sweep)?.into_iter().zip(&sweep.estimates) {
        let affordable = match sweep.replications {
            Replications::UntilResolved { .. } => POINT_BUDGET / one.events.max(1),
            _ => u64::MAX,
        };
        let seeds = affordable.clamp(1, sweep.replications.bounds().1.into());
        work.add(one.memory_bytes, seconds * seeds as f64);
    }
    let job = JobFile {
        work,
        name: format!("sweep-{}", sweep.name),
        size: format!("{} points", sweep.points.len()),
        part: call("run"),
        afterwards: call("merge"),
        failure_code: 3,
    };
    job.write(engine, shards, jobs, out)
}

/// A path that is valid in any working directory.
pub fn absolute(path: &Path) -> String {
    std::path::absolute(path).as_deref().unwrap_or(path).display().to_string()
}

/// The arguments that give an option once for each value.
pub fn repeated(option: &str, values: impl IntoIterator<Item: ToString>) -> impl Iterator<Item = String> {
    values.into_iter().flat_map(move |value| [option.to_owned(), value.to_string()])
}

/// A call of this program, quoted for a shell.
pub fn command<'a>(arguments: impl Iterator<Item = &'a str>) -> String {
    let program = quoted(&crate::program().display().to_string());
    std::iter::once(program).chain(arguments.map(quoted)).collect::<Vec<_>>().join(" ")
}

/// The estimated cost of all shards, which consists of pieces that each stay in one shard.
#[derive(Default)]
pub struct Work {
    /// That of the largest run.
    memory_bytes: u64,
    total_s: f64,
    longest_s: f64,
}

impl Work {
    fn add(&mut self, memory_bytes: u64, seconds: f64) {
        self.memory_bytes = self.memory_bytes.max(memory_bytes);
        self.total_s += seconds;
        self.longest_s = self.longest_s.max(seconds);
    }

    /// Adds a piece with this many runs of each model.
    pub fn add_runs(&mut self, models: &[Model], runs: f64) {
        let memory_bytes = models.iter().map(|model| estimate(model).memory_bytes).max().unwrap_or(0);
        self.add(memory_bytes, models.iter().map(|model| runs * cpu_s(model, false)).sum());
    }

    /// What a shard asks for, in MiB and minutes. It may get the longest piece last.
    fn request(&self, shards: NonZeroUsize, jobs: NonZeroUsize) -> [f64; 2] {
        let (shards, jobs) = (shards.get() as f64, jobs.get() as f64);
        let mib = self.memory_bytes as f64 * jobs / f64::from(1 << 20);
        let minutes = (self.total_s / shards / jobs + self.longest_s) / 60.0;
        [(MARGIN * mib).max(MEMORY_MIN_MIB), (MARGIN * minutes).max(TIME_MIN_MINUTES)].map(f64::ceil)
    }
}

/// Work that can be split into shards.
pub struct JobFile {
    pub work: Work,
    /// The job's name in the engine's queue.
    pub name: String,
    /// How much there is to do, such as "20 points".
    pub size: String,
    /// The command of a part, without `--jobs` and `--shard`.
    pub part: String,
    /// The command that merges the parts.
    pub afterwards: String,
    /// The exit code of a part in which runs failed.
    pub failure_code: u8,
}

impl JobFile {
    pub fn write(
        &self,
        engine: Engine,
        shards: NonZeroUsize,
        jobs: NonZeroUsize,
        out: &mut dyn Write,
    ) -> Result<(), Failure> {
        let Self { size, part, failure_code, .. } = self;
        let name = quoted(&self.name.replace('\n', " "));
        // A value of several lines must stay within the comment.
        let afterwards = self.afterwards.replace('\n', "\n# ");
        let run = |part: &str, shard: &str| format!("{part} --quiet --jobs {jobs} --shard {shard}");
        let [mib, minutes] = self.work.request(shards, jobs);
        let text = match engine {
            Engine::Slurm => format!(
                "#!/bin/bash\n\
                 # {size} in {shards} shards. Submit with: sbatch THIS-FILE\n\
                 # The memory and the time (in minutes) are estimates with a margin; options of sbatch override them.\n\
                 # A killed shard resumes when it is resubmitted. Exit code {failure_code} means that some of its runs failed.\n\
                 # Afterwards: {afterwards}\n\
                 #SBATCH --job-name={name}\n\
                 #SBATCH --array=1-{shards}\n\
                 #SBATCH --ntasks=1\n\
                 #SBATCH --cpus-per-task={jobs}\n\
                 #SBATCH --mem={mib}M\n\
                 #SBATCH --time={minutes}\n\
                 #SBATCH --requeue\n\
                 set -euo pipefail\n\
                 {}\n",
                run(part, &format!("\"$SLURM_ARRAY_TASK_ID/{shards}\""))
            ),
            Engine::Hyperqueue => format!(
                "#!/bin/bash\n\
                 # {size} in {shards} shards. Submit with: hq submit --array=1-{shards} --cpus={jobs} THIS-FILE\n\
                 # (the directives below set the same options). If a worker dies, its shard resumes without losing work.\n\
                 # Afterwards: {afterwards}\n\
                 #HQ --name={name}\n\
                 #HQ --array=1-{shards}\n\
                 #HQ --cpus={jobs}\n\
                 #HQ --crash-limit=20\n\
                 set -euo pipefail\n\
                 {}\n",
                run(part, &format!("\"$HQ_TASK_ID/{shards}\""))
            ),
            Engine::GnuParallel => format!(
                "#!/bin/bash\n\
                 # {size} in {shards} shards. Run with: bash THIS-FILE [options of parallel, such as --sshlogin].\n\
                 # -j: parallel shards per machine, as a share of its cores; each shard uses {jobs}. A later -j overrides it.\n\
                 # Afterwards: {afterwards}\n\
                 set -euo pipefail\n\
                 seq {shards} | parallel -j {}% --halt never --retries 3 \"$@\" {}\n",
                (100 / jobs).max(1),
                // parallel replaces `{}` and the like anywhere in its command. A brace is always within quotes here.
                quoted(&run(&part.replace('{', "{''"), &format!("{{}}/{shards}")))
            ),
        };
        Ok(out.write_all(text.as_bytes())?)
    }
}
