//! The entry points of a Web Worker, which `gui/web/worker.js` calls.

use crate::browser::host::{INTERIM, OUTCOME, panicked, post};
use crate::experiments::Working;
use crate::explorer::Mapping;
use crate::job::{Runs, Watch};
use crate::results::{Answering, Reproducing};
use crate::{wire, worker};
use sim_core::live::measured::{Pair, Probed};
use sim_core::{Changes, Library, Model, Monitor, Scenario, run_models};
use std::num::NonZeroUsize;
use std::path::Path;
use wasm_bindgen::prelude::*;

/// A panic aborts the instance without a message, so the host is given one first.
#[wasm_bindgen(start)]
fn report_panics() {
    std::panic::set_hook(Box::new(|panic| panicked(&panic.to_string())));
}

/// Handles a message of the page.
#[wasm_bindgen]
pub fn receive(kind: &str, json: &str) {
    fn serve<R: Runs>(json: &str) {
        let watch = Watch::new(|interim: R::Interim| post(INTERIM, &interim, true));
        post(OUTCOME, &wire::read_request::<R>(json).run(&watch), false);
    }
    match kind {
        Answering::NAME => serve::<Answering>(json),
        Reproducing::NAME => serve::<Reproducing>(json),
        Mapping::NAME => serve::<Mapping>(json),
        Working::NAME => serve::<Working>(json),
        Probed::NAME => serve::<Probed>(json),
        Pair::NAME => serve::<Pair>(json),
        _ => worker::web::receive(kind, json),
    }
}

/// Runs a scenario with overrides as those of `--set`, and returns the digests of its base and arms. The models are encoded as
/// the page encodes them, so that `.ci/web-digests.mjs` also tests that.
///
/// # Errors
/// The scenario is invalid, or a run fails.
#[wasm_bindgen]
pub fn digests(text: &str, set: Vec<String>) -> Result<Vec<String>, JsError> {
    let changes = Changes { set, ..Changes::default() };
    let scenario = Scenario::parse(text, Path::new("scenario"), &Library::default(), &changes)?;
    let models: Vec<Model> = wire::read_request(&wire::request(&scenario.plans().collect::<Vec<_>>()));
    let records = run_models(&models, NonZeroUsize::MIN, &Monitor::new(models.len()))?;
    Ok(records.into_iter().map(|record| record.digest).collect())
}
