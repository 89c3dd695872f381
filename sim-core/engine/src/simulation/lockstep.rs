//! Runs a base and its arms on one clock. They stay at about the same simulated time, so they can be inspected, paused and
//! rewound together.
//!
//! **Pairing.** As in [`super::experiment`], an arm with the baseline's workload repeats the baseline's block contents. These are
//! decided at the slot's start, so the baseline runs first and passes them to the arms before they reach that slot. An arm
//! therefore has the digest that [`super::experiment::run_models`] gives it, although the baseline has not finished (tested).
//!
//! Invariant: no arm is ever ahead of its base.

use super::experiment::same_contents;
use super::{Checkpoint, Resources, SetupError, Simulation};
use crate::consensus::RunError;
use crate::workload::users::Pinned;
use sim_model::kernel::digest::{Digest, DigestFold, Divergence, first_divergence};
use sim_model::kernel::time::SimTime;
use sim_model::model::Model;
use std::sync::Arc;

/// Maximum lead of the baseline over its arms, ns.
const STRIDE_NS: u64 = 20_000_000;
/// A search for a divergence divides its span into this many steps. Each step compares digests, and each division copies the runs.
const STEPS: u64 = 32;

/// A base and its arms.
pub struct Lockstep {
    runs: Vec<Simulation>,
    /// Whether a run repeats the baseline's contents; never the baseline itself.
    paired: Vec<bool>,
    /// The baseline's block contents, up to the latest time that it has ever reached.
    contents: Arc<Vec<Arc<Pinned>>>,
    /// Number of slots begun on all the baseline's chains; each slot brings new contents.
    begun: u64,
    /// Slot duration of each of the baseline's chains, ns.
    slots_ns: Vec<u64>,
}

/// Saved states of all runs at one time.
pub struct SavedRuns(Vec<Checkpoint>);

/// The first divergence between two runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parting {
    /// Its time, ns. The runs are equal before the events of this nanosecond and differ after them.
    pub at_ns: u64,
    /// Nodes whose histories differ then, ascending.
    pub nodes: Vec<u32>,
}

impl Lockstep {
    /// Creates all runs at time 0; the first model is the baseline.
    ///
    /// # Errors
    /// As [`Simulation::of`], with the index of the model.
    ///
    /// # Panics
    /// If `models` is empty.
    pub fn new(models: Vec<Model>, resources: &Resources) -> Result<Self, (usize, SetupError)> {
        let base = models.first().expect("a base");
        let users = base.chains.iter().any(|c| c.workload.users().is_some());
        let slots_ns = slots_ns(base);
        let mut paired = vec![false];
        paired.extend(models[1..].iter().map(|arm| users && same_contents(base, arm)));
        let contents: Arc<Vec<Arc<Pinned>>> = Arc::new(vec![Arc::default(); base.chains.len()]);
        let mut runs = Vec::with_capacity(models.len());
        for (index, model) in models.into_iter().enumerate() {
            let pinned = paired[index].then(|| Arc::clone(&contents));
            let resources = Resources { pinned, ..resources.clone() };
            runs.push(Simulation::with_resources(model, &resources).map_err(|e| (index, e))?);
        }
        Ok(Self { runs, paired, contents, begun: 0, slots_ns })
    }

    /// Combines runs that share no block contents. All must be at the same time; the first is the baseline.
    ///
    /// # Panics
    /// If `runs` is empty.
    pub fn apart(runs: Vec<Simulation>) -> Self {
        let base = runs.first().expect("a base").model();
        let contents: Arc<Vec<Arc<Pinned>>> = Arc::new(vec![Arc::default(); base.chains.len()]);
        let slots_ns = slots_ns(base);
        Self { paired: vec![false; runs.len()], runs, contents, begun: 0, slots_ns }
    }

    /// The runs, the baseline first.
    pub fn runs(&self) -> &[Simulation] {
        &self.runs
    }

    /// Returns the owned runs, the baseline first.
    pub fn into_runs(self) -> impl Iterator<Item = Simulation> {
        self.runs.into_iter()
    }

    /// Independent copies of the runs in their current state, the baseline first, to finish or continue elsewhere. They are as
    /// cheap as a checkpoint.
    pub fn copies(&self) -> Vec<Simulation> {
        let copy = |run: &Simulation| Simulation {
            world: run.world.clone_box(),
            model: run.model.clone(),
            iteration: run.iteration.clone(),
            forecast: run.forecast.clone(),
        };
        self.runs.iter().map(copy).collect()
    }

    /// Mutable access to the only run; `None` if there are arms, because their base must not change.
    pub fn alone_mut(&mut self) -> Option<&mut Simulation> {
        if let [run] = &mut self.runs[..] { Some(run) } else { None }
    }

    /// Whether a run repeats the baseline's block contents.
    pub fn is_paired(&self, run: usize) -> bool {
        self.paired[run]
    }

    /// Time that all runs have reached (or their own end).
    pub fn now(&self) -> SimTime {
        let on = self.runs.iter().filter(|r| !r.is_finished()).map(Simulation::now).min();
        on.unwrap_or_else(|| self.end())
    }

    /// When the last of them ends.
    pub fn end(&self) -> SimTime {
        self.runs.iter().map(Simulation::end).max().unwrap_or_default()
    }

    /// Whether all runs have finished.
    pub fn is_finished(&self) -> bool {
        self.runs.iter().all(Simulation::is_finished)
    }

    /// Total events handled so far.
    pub fn events(&self) -> u64 {
        self.runs.iter().map(Simulation::events).sum()
    }

    /// Digest of all nodes' histories so far. With several runs, it is a hash of their digests in order.
    pub fn digest(&self) -> Digest {
        if let [run] = &self.runs[..] {
            return run.digest();
        }
        let mut fold = DigestFold::new();
        for Digest(digest) in self.runs.iter().map(Simulation::digest) {
            fold.absorb(digest as u64);
            fold.absorb((digest >> 64) as u64);
        }
        fold.finish()
    }

    /// Advances all runs to `until` or their end, handling at most about `budget` events in total. Returns whether that time
    /// was reached.
    ///
    /// # Errors
    /// [`RunError`] with the index of the run that cannot continue.
    pub fn run_until(&mut self, until: SimTime, budget: u64) -> Result<bool, (usize, RunError)> {
        let mut left = budget;
        loop {
            let now = self.now();
            if now >= until.min(self.end()) {
                return Ok(true);
            }
            let stride = if self.runs.len() == 1 { u64::MAX } else { STRIDE_NS };
            let ahead = self.runs[0].now().0 > now.0 && !self.runs[0].is_finished();
            if !ahead {
                let to = SimTime(until.0.min(now.0.saturating_add(stride)));
                self.advance(0, to, &mut left)?;
                self.share();
            }
            let base = &self.runs[0];
            let limit =
                if base.is_finished() { until.0.min(now.0.saturating_add(stride)) } else { base.now().0 };
            for run in 1..self.runs.len() {
                self.advance(run, SimTime(limit.min(until.0)), &mut left)?;
            }
            if left == 0 {
                return Ok(self.now() >= until.min(self.end()));
            }
        }
    }

    fn advance(&mut self, run: usize, to: SimTime, left: &mut u64) -> Result<(), (usize, RunError)> {
        let simulation = &mut self.runs[run];
        if simulation.now() >= to || *left == 0 {
            return Ok(());
        }
        let before = simulation.events();
        simulation.run_until(to, *left).map_err(|e| (run, e))?;
        *left = left.saturating_sub(simulation.events() - before);
        Ok(())
    }

    /// Handles the baseline's next event and advances the arms to that time.
    ///
    /// # Errors
    /// As [`Lockstep::run_until`].
    pub fn step(&mut self) -> Result<(), (usize, RunError)> {
        self.runs[0].step().map_err(|e| (0, e))?;
        self.share();
        let now = self.runs[0].now();
        for run in 1..self.runs.len() {
            self.advance(run, now, &mut no_limit())?;
        }
        Ok(())
    }

    /// Passes the baseline's new block contents to the arms.
    fn share(&mut self) {
        // The start of a slot has been handled once the baseline is past it.
        let past_ns = self.runs[0].now().0.saturating_sub(1);
        let begun: u64 = self.slots_ns.iter().map(|slot_ns| past_ns / slot_ns).sum();
        if begun > self.begun && self.paired.contains(&true) {
            self.begun = begun;
            self.contents = Arc::new(self.runs[0].contents());
            self.pin();
        }
    }

    fn pin(&mut self) {
        for (run, paired) in self.runs.iter_mut().zip(&self.paired) {
            if *paired {
                run.world.pin(&self.contents);
            }
        }
    }

    /// Saves the state of all runs.
    pub fn checkpoint(&self) -> SavedRuns {
        SavedRuns(self.runs.iter().map(Simulation::checkpoint).collect())
    }

    /// The approximate unshared size of a checkpoint taken now, bytes.
    pub fn checkpoint_bytes(&self) -> usize {
        self.runs.iter().map(Simulation::checkpoint_bytes).sum()
    }

    /// Restores an earlier or later checkpoint. The baseline's later block contents are kept, because it will produce them again.
    pub fn restore(&mut self, saved: &SavedRuns) {
        for (run, saved) in self.runs.iter_mut().zip(&saved.0) {
            run.restore(saved);
        }
        self.pin();
    }

    /// The first recorded second and node group in which a run differs from the baseline, within the time that both have reached.
    pub fn divergence(&self, run: usize) -> Option<Divergence> {
        let (a, b) = (self.runs[0].trail(), self.runs[run].trail());
        let both = a.seconds().len().min(b.seconds().len());
        let last = both.checked_sub(1).map(|at| a.seconds()[at].min(b.seconds()[at]));
        // A second that only one run has reached is not a difference, but a different node count is.
        let comparable = self.runs[0].model().nodes.count == self.runs[run].model().nodes.count;
        first_divergence(a, b).filter(|d| !comparable || last.is_some_and(|last| d.second <= last))
    }

    /// Whether a run differs from the baseline now, at any node.
    pub fn differs(&self, run: usize) -> bool {
        self.runs[0].digest() != self.runs[run].digest()
    }

    /// Nodes whose histories differ between the baseline and a run, ascending; all if the node counts differ.
    pub fn different_nodes(&self, run: usize) -> Vec<u32> {
        let (a, b) = (self.runs[0].node_digests(), self.runs[run].node_digests());
        if a.len() != b.len() {
            return (0..a.len().max(b.len()) as u32).collect();
        }
        (0..a.len()).filter(|n| a[*n] != b[*n]).map(|n| n as u32).collect()
    }

    /// Finds the first divergence of a run from the baseline between now and `until`. Returns `None` if they stay equal or `go_on`
    /// returns false. Only these two runs advance; [`Lockstep::restore`] resynchronises all runs.
    ///
    /// # Errors
    /// As [`Lockstep::run_until`].
    pub fn parting(
        &mut self,
        run: usize,
        until: SimTime,
        go_on: impl FnMut(u64) -> bool,
    ) -> Result<Option<Parting>, (usize, RunError)> {
        let mut at_ns = self.runs[0].now().0;
        if !self.differs(run) {
            let Some(equal) = self.approach(run, until, 1, go_on)? else { return Ok(None) };
            at_ns = equal.0;
            self.advance_pair(run, SimTime(at_ns + 1))?;
        }
        Ok(Some(Parting { at_ns, nodes: self.different_nodes(run) }))
    }

    /// Advances the baseline and a run that equals it, by the most multiples of `resolution_ns` after which they are still equal.
    /// Returns the time reached; `None` if they are equal at `until`, or if `go_on` returns false.
    ///
    /// Differences persist, so ever shorter steps locate them.
    ///
    /// # Errors
    /// As [`Lockstep::run_until`].
    pub fn approach(
        &mut self,
        run: usize,
        until: SimTime,
        resolution_ns: u64,
        mut go_on: impl FnMut(u64) -> bool,
    ) -> Result<Option<SimTime>, (usize, RunError)> {
        // One run may finish before the other.
        let (mut equal_ns, mut until_ns) = (self.runs[0].now().max(self.runs[run].now()).0, until.0);
        loop {
            let step_ns = until_ns.saturating_sub(equal_ns).div_ceil(STEPS).next_multiple_of(resolution_ns);
            let before = [0, run].map(|r| self.runs[r].checkpoint());
            until_ns = loop {
                if equal_ns >= until_ns || !go_on(equal_ns) {
                    return Ok(None);
                }
                let next_ns = until_ns.min(equal_ns.saturating_add(step_ns));
                self.advance_pair(run, SimTime(next_ns))?;
                if self.differs(run) {
                    break next_ns;
                }
                equal_ns = next_ns;
            };
            for (r, saved) in [0, run].into_iter().zip(&before) {
                self.runs[r].restore(saved);
            }
            self.pin();
            self.advance_pair(run, SimTime(equal_ns))?;
            if step_ns == resolution_ns {
                return Ok(Some(SimTime(equal_ns)));
            }
        }
    }

    /// Advances the baseline to `to`, and then one other run.
    ///
    /// # Errors
    /// As [`Lockstep::run_until`].
    pub fn advance_pair(&mut self, run: usize, to: SimTime) -> Result<(), (usize, RunError)> {
        self.advance(0, to, &mut no_limit())?;
        self.share();
        self.advance(run, to, &mut no_limit())
    }
}

/// Slot duration of every chain, ns.
fn slots_ns(model: &Model) -> Vec<u64> {
    model.chains.iter().map(|c| c.consensus.slot_ns().unwrap_or(u64::MAX)).collect()
}

fn no_limit() -> u64 {
    u64::MAX
}
