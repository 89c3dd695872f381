//! Job files for Slurm, HyperQueue and GNU parallel. Each part is a call with `--shard I/N`; all of them may write into one
//! folder.

use super::load;
use crate::failure::Failure;
use crate::shell::quoted;
use crate::task::{Engine, SweepTarget};
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::Path;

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
    let job = JobFile {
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

/// Work that can be split into shards.
pub struct JobFile {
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
        let run = |shard: &str| format!("{part} --quiet --jobs {jobs} --shard {shard}");
        let text = match engine {
            Engine::Slurm => format!(
                "#!/bin/bash\n\
                 # {size} in {shards} shards. Submit with: sbatch THIS-FILE\n\
                 # A killed shard resumes when it is resubmitted. Exit code {failure_code} means that some of its runs failed.\n\
                 # Afterwards: {afterwards}\n\
                 #SBATCH --job-name={name}\n\
                 #SBATCH --array=1-{shards}\n\
                 #SBATCH --ntasks=1\n\
                 #SBATCH --cpus-per-task={jobs}\n\
                 #SBATCH --requeue\n\
                 set -euo pipefail\n\
                 {}\n",
                run(&format!("\"$SLURM_ARRAY_TASK_ID/{shards}\""))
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
                run(&format!("\"$HQ_TASK_ID/{shards}\""))
            ),
            Engine::GnuParallel => format!(
                "#!/bin/bash\n\
                 # {size} in {shards} shards. Run with: bash THIS-FILE [options of parallel, such as --sshlogin].\n\
                 # -j: parallel shards per machine, as a share of its cores; each shard uses {jobs}. A later -j overrides it.\n\
                 # Afterwards: {afterwards}\n\
                 set -euo pipefail\n\
                 seq {shards} | parallel -j {}% --halt never --retries 3 \"$@\" {}\n",
                (100 / jobs).max(1),
                quoted(&run(&format!("{{}}/{shards}")))
            ),
        };
        Ok(out.write_all(text.as_bytes())?)
    }
}
