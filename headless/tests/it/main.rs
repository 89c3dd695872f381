//! The integration tests, in one binary so that they are linked once.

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
mod preserved;
mod program;
mod release;
mod self_contained;
mod shards;
mod sweep;
mod user_metrics;
mod workspace;

/// The size of a sample: `large` with `LIGHTCONE_SAMPLES=large`, as in `.ci/full`, and `small` otherwise.
fn sample<T>(small: T, large: T) -> T {
    if std::env::var_os("LIGHTCONE_SAMPLES").is_some_and(|size| size == "large") { large } else { small }
}
