//! Calibrations as text, so that a program can ship them or pass them from one Web Worker to the next.
//!
//! A line has the name of a calibration and its bytes in Base64. The name covers its model but not the engine, so whoever ships such a
//! text has to test that the engine still measures the same.

use super::cache::Cache;
use super::key::run_key;
use super::workers::lock;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sim_engine::simulation::CalibrationStore;
use sim_model::model::Model;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

/// Given calibrations in front of the cache.
#[derive(Clone)]
pub(super) struct Calibrations {
    given: Arc<str>,
    cache: Cache,
    measured: Arc<Mutex<BTreeSet<String>>>,
}

impl Calibrations {
    pub fn new(given: &str, cache: Cache) -> Self {
        Self { given: given.into(), cache, measured: Arc::default() }
    }

    /// The lines of those that were measured since.
    pub fn measured(&self) -> String {
        lock(&self.measured).iter().map(String::as_str).collect()
    }
}

fn name(model: &Model, part: &str) -> String {
    format!("{} {part}: ", run_key(model, None))
}

impl CalibrationStore for Calibrations {
    fn read(&self, model: &Model, part: &str) -> Option<Vec<u8>> {
        let name = name(model, part);
        let given = self.given.lines().find_map(|line| STANDARD.decode(line.strip_prefix(&name)?).ok());
        given.or_else(|| CalibrationStore::read(&self.cache, model, part))
    }

    fn write(&self, model: &Model, part: &str, bytes: &[u8]) {
        lock(&self.measured).insert(format!("{}{}\n", name(model, part), STANDARD.encode(bytes)));
        CalibrationStore::write(&self.cache, model, part, bytes);
    }
}
