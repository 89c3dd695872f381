//! Pieces of a study that run in parallel and are stored, so that an interrupted study resumes.

use super::Lab;
use anyhow::{Context, Result};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sim_core::sweep::store::ENGINE;
use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};

impl Lab {
    /// The result that this simulator has stored under a key, or else a new one.
    pub(super) fn stored<T: Serialize + DeserializeOwned>(
        &self,
        key: &impl Serialize,
        compute: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        let key = alloy_primitives::keccak256(serde_json::to_vec(&(ENGINE, key))?);
        let path = self.runs.join(format!("{}.json", alloy_primitives::hex::encode(&key[..16])));
        if let Some(stored) = fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()) {
            return Ok(stored);
        }
        let result = compute()?;
        fs::create_dir_all(&self.runs)?;
        fs::write(&path, serde_json::to_vec(&result)?).with_context(|| path.display().to_string())?;
        Ok(result)
    }

    /// The results of some jobs, in their order.
    pub(super) fn each<Job: Sync, T: Send>(
        &self,
        jobs: &[Job],
        work: impl Fn(&Job) -> Result<T> + Sync,
    ) -> Result<Vec<T>> {
        let next = AtomicUsize::new(0);
        let worker = || {
            let positions = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
            positions.map_while(|at| Some((at, work(jobs.get(at)?)))).collect::<Vec<_>>()
        };
        let mut results: Vec<_> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..self.jobs.get()).map(|_| scope.spawn(worker)).collect();
            threads.into_iter().flat_map(|thread| thread.join().expect("no job panics")).collect()
        });
        results.sort_by_key(|(at, _)| *at);
        results.into_iter().map(|(_, result)| result).collect()
    }
}
