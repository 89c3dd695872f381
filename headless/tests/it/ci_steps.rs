//! The step runner of the CI scripts: it resumes, and only a complete run is "all green".
#![cfg(target_os = "linux")]

use std::fs;
use std::path::Path;
use std::process::Command;

/// Three steps. Each leaves a line in `calls`, and the second behaves as `$SECOND` says.
const SCRIPT: &str = r#"source "$STEPS"
resumes=true exit_code_of_skips=3
if [ "$SOURCES" = parallel ]; then in_background=(second); fi
sources_hash() { echo "$SOURCES"; }
step first one; step_first() { echo first >>"$CALLS"; }
step second two; step_second() { eval "$SECOND"; echo second >>"$CALLS"; }
step third three; step_third() { echo third >>"$CALLS"; }
run_steps "$@""#;

/// The exit code, the last line, and the steps that reached their end.
fn call(folder: &Path, sources: &str, second: &str, arguments: &[&str]) -> (i32, String, String) {
    let (script, calls) = (folder.join("tier"), folder.join("calls"));
    fs::write(&script, SCRIPT).unwrap();
    fs::write(&calls, "").unwrap();
    let output = Command::new("bash")
        .arg(script)
        .args(arguments)
        .env("STEPS", Path::new(env!("CARGO_MANIFEST_DIR")).join("../.ci/steps.sh"))
        .envs([("CARGO_TARGET_DIR", folder), ("CALLS", &calls)])
        .envs([("SOURCES", sources), ("SECOND", second)])
        .output()
        .unwrap();
    let last = String::from_utf8(output.stdout).unwrap().lines().last().unwrap_or_default().to_owned();
    (output.status.code().unwrap(), last, fs::read_to_string(calls).unwrap().trim().replace('\n', " "))
}

#[test]
fn only_steps_that_have_not_passed_are_repeated_and_only_a_complete_run_is_all_green() {
    let folder = tempfile::tempdir().unwrap();
    for (sources, second, arguments, code, verdict, steps) in [
        ("a", "false", &[][..], 1, "FAILED", "first third"),
        ("a", "needs no-such-program", &[], 3, "INCOMPLETE", ""),
        ("a", "echo 'test x ... skipped: no data'", &[], 3, "INCOMPLETE", "second"),
        ("a", "true", &[], 0, "all green", "second"),
        ("a", "true", &["third"], 0, "the chosen steps passed", "third"),
        ("a", "true", &["--restart"], 0, "all green", "first second third"),
        ("b", "true", &[], 0, "all green", "first second third"),
        ("b", "true", &["fourth"], 2, "", ""),
    ] {
        let outcome = call(folder.path(), sources, second, arguments);
        assert!(
            outcome.0 == code && outcome.1.contains(verdict) && outcome.2 == steps,
            "{second} {arguments:?}: {outcome:?}"
        );
    }
}

#[test]
fn a_step_in_the_background_runs_beside_the_next_one_and_can_fail() {
    let folder = tempfile::tempdir().unwrap();
    let after_third = r#"timeout 60 sh -c 'until grep -q third "$CALLS"; do sleep 0.05; done'"#;
    let (code, _, steps) = call(folder.path(), "parallel", after_third, &[]);
    assert_eq!((code, steps.as_str()), (0, "first third second"));
    let (code, last, _) = call(folder.path(), "parallel", "false", &["--restart"]);
    assert!(code == 1 && last.ends_with("second"), "{last}");
}
