//! The bottleneck of the live run with its interventions, measured in the background by the probes of `lightcone run`.

use crate::job::{Running, Runs, Watch, hosting};
use sim_core::live::measured::{Bottleneck, Probed};
use sim_core::live::scene::Opened;
use sim_core::sweep::replicated;
use sim_core::{Intervention, Model};
use std::sync::Arc;

impl Runs for Probed {
    const NAME: &'static str = "probes";
    type Outcome = Bottleneck;
    type Interim = ();

    fn run(self, watch: &Watch) -> Result<Bottleneck, String> {
        self.measure(&hosting(), watch.monitor(1)?)
    }
}

/// Probe runs on one thread. Dropping it cancels them.
pub struct Probes {
    interventions: Vec<Intervention>,
    running: Option<Running<Probed>>,
    /// The bottleneck, once it is measured.
    pub bottleneck: Option<Arc<Bottleneck>>,
}

impl Probes {
    /// Starts the probes of a scenario's baseline with these interventions, if `lightcone run` would. `wake` is called when they are done.
    pub fn start(opened: &Opened, interventions: &[Intervention], wake: Arc<dyn Fn() + Send + Sync>) -> Self {
        // An intervention turns a forecast into a full run.
        let base = if interventions.is_empty() { &opened.scenario.base } else { &opened.model };
        let base = Model { interventions: interventions.to_vec(), ..base.clone() };
        let probed =
            Probed { base, metric: opened.metric.to_string(), replications: opened.scenario.replications };
        let running = replicated::is_cheap(&probed.base).then(|| Running::start(probed, move || wake()));
        Self { interventions: interventions.to_vec(), running, bottleneck: None }
    }

    /// Whether they probe the run with these interventions.
    pub fn are_of(&self, interventions: &[Intervention]) -> bool {
        self.interventions == interventions
    }

    /// Collects their outcome, if there is one.
    pub fn update(&mut self) {
        if let Some(outcome) = self.running.as_ref().and_then(Running::poll) {
            // The live run fails in the same way, and reports it.
            (self.running, self.bottleneck) = (None, outcome.ok().map(Arc::new));
        }
    }
}
