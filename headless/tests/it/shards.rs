//! `find` and `sensitivity` give the same answer however their runs are spread over calls and folders.

use sim_core::sweep::Store;
use sim_core::sweep::store::{ENGINE, RunFile, RunLookup, RunOutcome};
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const SCENARIO: &str = "(version: 2, base: \"broadcast\", seed: 1, run: (blocks: 2, warm_up: 0), nodes: (count: 30), \
                        network: (links: Fifo, topology: RandomRegular(degree: 4), jitter: Measured))";
/// Two rows of two limits. Every option of the question is given, so that a job file that drops one is noticed.
const FIND: &str = "find|consensus.payload|base.ron|--until|arrived_p95 <= 1 s|--along|network.bandwidth=1x,2x|\
                    --vs|network.latency=2x|--set|nodes.count=20|--seed|7|--replications|2|--precision|22.5 %|--no-gains";
const SENSITIVITY: &str =
    "sensitivity|base.ron|--metric|arrived_p50|--set|nodes.count=200|--seed|7|--replications|3";

struct Bench {
    folder: tempfile::TempDir,
    question: &'static str,
}

fn benches() -> [Bench; 2] {
    [FIND, SENSITIVITY].map(|question| {
        let bench = Bench { folder: tempfile::tempdir().unwrap(), question };
        fs::write(bench.path("base.ron"), SCENARIO).unwrap();
        bench
    })
}

/// The output of a call that ends with this exit code, its errors included.
fn ended(call: Child, code: i32) -> String {
    let output = call.wait_with_output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{text}");
    text
}

fn made(text: &str) -> usize {
    let (before, _) = text.split_once(" runs made").unwrap_or_else(|| panic!("{text}"));
    before.rsplit([' ', '\n']).next().unwrap().parse().unwrap()
}

fn spawn(command: &mut Command) -> Child {
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

impl Bench {
    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn start(&self, out: &str, more: &[&str]) -> Child {
        let mut command = crate::command();
        spawn(
            command.current_dir(&self.folder).args(self.question.split('|')).args(["--out", out]).args(more),
        )
    }

    fn fine(&self, out: &str, more: &[&str]) -> String {
        ended(self.start(out, more), 0)
    }

    /// The files of the only answer in a folder, except those that quote the command and their checksums.
    fn answer(&self, out: &str) -> BTreeMap<PathBuf, Vec<u8>> {
        let root = self.path(out).join("answers");
        let (mut files, mut pending) = (BTreeMap::new(), vec![root.clone()]);
        while let Some(path) = pending.pop() {
            if path.is_dir() {
                pending.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            } else if !["report.html", "question.json", ".result.checksums"]
                .iter()
                .any(|name| path.ends_with(name))
            {
                files.insert(path.strip_prefix(&root).unwrap().to_owned(), fs::read(path).unwrap());
            }
        }
        assert!(files.len() >= 4, "{:?}", files.keys());
        files
    }

    fn keys(&self, out: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(out).join("runs").join(ENGINE)).into_iter().flatten();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter_map(|name| Some(name.strip_suffix(".ron")?.to_owned())).collect()
    }

    /// Replaces the outcome of one stored run.
    fn overwrite(&self, out: &str, outcome: RunOutcome) {
        let store = Store::at(&self.path(out));
        let RunLookup::Run(run) = store.find(&self.keys(out)[0]).unwrap() else { panic!("no run") };
        store.keep(&RunFile { outcome, ..*run }).unwrap();
    }
}

#[test]
fn calls_that_start_together_make_every_run_once_and_give_the_answer_of_one_call() {
    for bench in benches() {
        let all = made(&bench.fine("alone", &["--jobs", "1"]));
        let calls = ["1", "2", "3"].map(|jobs| bench.start("shared", &["--jobs", jobs]));
        assert_eq!(calls.map(|call| made(&ended(call, 0))).iter().sum::<usize>(), all);
        assert_eq!(bench.answer("shared"), bench.answer("alone"));
        assert!(!bench.path("shared/claims").join(ENGINE).exists(), "no claim is left behind");
    }
}

#[test]
fn a_call_takes_over_the_runs_of_one_that_was_killed() {
    for bench in benches() {
        let [mut killed, other] = [(); 2].map(|()| bench.start("out", &["--jobs", "2"]));
        while bench.keys("out").len() < 2 && killed.try_wait().unwrap().is_none() {
            std::thread::sleep(Duration::from_millis(1));
        }
        killed.kill().unwrap();
        killed.wait().unwrap();
        ended(other, 0);
        bench.fine("alone", &[]);
        assert_eq!(bench.keys("out").len(), bench.keys("alone").len());
        // The killed call may have left a hidden, half-written file of the answer.
        let answer = bench.answer("out");
        assert!(bench.answer("alone").iter().all(|(file, bytes)| answer.get(file) == Some(bytes)));
    }
}

#[test]
fn a_call_killed_before_it_marked_the_folder_does_not_block_it() {
    let [_, bench] = benches();
    fs::create_dir(bench.path("out")).unwrap();
    fs::write(bench.path("out/.find.json.x1Y2z3"), "").unwrap();
    bench.fine("out", &[]);
}

#[test]
fn parts_in_folders_of_their_own_are_brought_together() {
    for bench in benches() {
        let all = made(&bench.fine("alone", &[]));
        for (out, shard) in [("a", "1/2"), ("b", "2/2")] {
            assert!((1..all).contains(&made(&bench.fine(out, &["--shard", shard]))));
            assert!(!bench.path(out).join("answers").exists(), "a part has no answer");
        }
        assert_eq!(made(&bench.fine("out", &["--from", "a", "--from", "b"])), 0);
        assert_eq!(bench.answer("out"), bench.answer("alone"));

        bench.overwrite(
            "a",
            RunOutcome::Done { digest: "other".to_owned(), metrics: Default::default(), warnings: vec![] },
        );
        assert!(ended(bench.start("out", &["--from", "a"]), 2).contains("with different results"));
    }
}

#[test]
fn a_stored_failure_stands_until_it_is_retried_or_another_folder_has_the_run() {
    for bench in benches() {
        bench.fine("out", &[]);
        let before = bench.answer("out");
        let failed = RunOutcome::Failed { error: "the file server was down".to_owned() };
        bench.overwrite("out", failed.clone());
        let message = ended(bench.start("out", &[]), 1);
        assert!(
            message.contains("the file server was down") && message.contains("--retry-failed"),
            "{message}"
        );
        assert_eq!(made(&bench.fine("out", &["--retry-failed"])), 1);
        assert_eq!(bench.answer("out"), before);

        bench.fine("copy", &["--from", "out"]);
        bench.overwrite("copy", failed);
        assert!(bench.fine("out", &["--from", "copy"]).starts_with("0 runs copied"));
        assert!(bench.fine("copy", &["--from", "out"]).starts_with("1 runs copied"));
    }
}

#[test]
fn the_parts_of_a_job_file_make_all_runs_and_its_last_command_answers() {
    for bench in benches() {
        bench.fine("alone", &[]);
        // `find` has fewer rows than there are parts.
        for (engine, variable) in [("slurm", "SLURM_ARRAY_TASK_ID"), ("hyperqueue", "HQ_TASK_ID")] {
            let job = bench.fine(engine, &["--emit", engine, "--shards", "3"]);
            assert!(job.contains("--array=1-3") && !bench.path(engine).exists(), "{job}");
            // In another working directory than that of the call.
            let shell = |script: &str, part: &str| {
                spawn(crate::without_cache("bash").args(["-c", script]).env(variable, part))
            };
            for part in ["1", "2", "3"].map(|part| shell(&job, part)) {
                ended(part, 0);
            }
            let afterwards = job.lines().find_map(|line| line.strip_prefix("# Afterwards: ")).unwrap();
            assert_eq!(made(&ended(shell(afterwards, ""), 0)), 0);
            assert_eq!(bench.answer(engine), bench.answer("alone"));
        }
        let job = bench.fine("out", &["--emit", "gnu-parallel", "--jobs", "2", "--retry-failed"]);
        assert!(
            job.contains("seq 8 | parallel -j 50%")
                && job.contains("--retry-failed --quiet --jobs 2 --shard {}/8"),
            "{job}"
        );
    }
}

#[test]
fn options_that_cannot_work_are_refused_before_the_folder_is_made() {
    for bench in benches() {
        for (options, problem) in [
            (&["--shard", "3/2"][..], "is not a shard"),
            (&["--shards", "4"], "--emit"),
            (&["--shards", "4", "--shard", "1/4"], "cannot be used with"),
            (&["--emit", "slurm", "--shard", "1/2"], "cannot be used with"),
            (&["--emit", "slurm", "--set", "nodes.cont=3"], "cont"),
            (&["--from", "nowhere"], "holds no runs"),
        ] {
            let message = ended(bench.start("out", options), 2);
            assert!(message.contains(problem) && !bench.path("out").exists(), "{options:?}: {message}");
        }
    }
}
