//! The integration tests, in one binary so that they are linked once.

mod cache;
mod answer;
mod check;
mod ci_steps;
mod columns;
mod compare;
mod contracts;
mod exec;
mod import;
#[cfg(unix)]
mod interrupted;
mod key_reference;
mod limits;
mod combinations;
mod manual;
mod measuring;
#[cfg(target_os = "linux")]
mod oversized;
mod plot;
mod preserved;
mod program;
mod release;
#[cfg(unix)]
mod request;
mod self_contained;
mod shards;
mod sweep;
mod user_metrics;
mod workspace;

use std::process::Command;

/// The command `lightcone`. It has no cache, so every run of a test is simulated.
fn command() -> Command {
    without_cache(env!("CARGO_BIN_EXE_lightcone"))
}

/// A program that may start `lightcone`, such as a shell.
fn without_cache(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env("LIGHTCONE_CACHE", "off");
    command
}

/// The size of a sample: `large` with `LIGHTCONE_SAMPLES=large`, as in `.ci/full`, and `small` otherwise.
fn sample<T>(small: T, large: T) -> T {
    if std::env::var_os("LIGHTCONE_SAMPLES").is_some_and(|size| size == "large") { large } else { small }
}
