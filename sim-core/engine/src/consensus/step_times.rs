//! What steps cost a node for a block, on a chain or on a rollup.
//!
//! The steps of one place follow each other. Of those that replace a time at a node, the last one counts.

use crate::net::fabric::Fabric;
use crate::workload::Pricing;
use sim_model::consensus::formula::{Facts, Formula};
use sim_model::consensus::steps::{StepPlace, StepResource};
use sim_model::kernel::ids::NodeId;

/// A step with its expression parsed and its nodes selected.
#[derive(Clone, Debug)]
pub(crate) struct ResolvedStep {
    pub time: Formula,
    pub at: StepPlace,
    pub on: StepResource,
    /// By node; `None` if all take it.
    pub nodes: Option<Vec<bool>>,
}

/// What a node does with a block on its execution cores.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Handling {
    /// It executes the block of another node.
    Importing,
    /// It builds the block and executes it.
    Building,
    /// It builds the block without executing it.
    Ordering,
}

/// The time of some steps at a node, by resource, ns.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StepWork {
    pub cores_ns: u64,
    /// On the execution cores too, but the node's host has yet to vary it.
    pub varying_ns: u64,
    pub other_core_ns: u64,
    pub delay_ns: u64,
}

impl StepWork {
    pub fn on_cores_ns(self) -> u64 {
        self.cores_ns + self.varying_ns
    }

    pub fn total_ns(self) -> u64 {
        self.on_cores_ns() + self.other_core_ns + self.delay_ns
    }
}

/// The steps of a chain or of a fleet.
#[derive(Clone, Debug, Default)]
pub(crate) struct StepTimes {
    steps: Vec<ResolvedStep>,
    /// The speed of each hardware class, and that of each cost class with `execution.speed`.
    hardware_ppm: Vec<u64>,
    machines_ppm: Vec<u64>,
}

/// `ns` times a ratio.
pub(super) fn scaled(ns: u64, numerator: u64, denominator: u64) -> u64 {
    (u128::from(ns) * u128::from(numerator) / u128::from(denominator.max(1))).min(1 << 56) as u64
}

impl StepTimes {
    pub fn new(steps: Vec<ResolvedStep>, hardware_ppm: Vec<u64>) -> Self {
        Self { steps, hardware_ppm, machines_ppm: Vec::new() }
    }

    pub fn all(&self) -> &[ResolvedStep] {
        &self.steps
    }

    /// Notes the speeds of the cost classes, which interventions change.
    pub fn price(&mut self, pricing: &Pricing) {
        self.machines_ppm.clear();
        self.machines_ppm.extend(pricing.machines.iter().map(|machine| machine.speed_ppm));
    }

    /// Fails if an expression has no value for a block.
    pub fn check(&self, facts: &Facts) -> Result<(), String> {
        self.steps.iter().try_for_each(|step| step.time.value(facts).map(drop))
    }

    /// Adds a step's time on a machine of a hardware class and a cost class.
    fn add(&self, work: &mut StepWork, step: &ResolvedStep, facts: &Facts, [hardware, class]: [usize; 2]) {
        // A whole block has a value, and a part of it that has none costs nothing.
        let ns = step.time.value(facts).unwrap_or(0);
        let hardware_ppm = self.hardware_ppm[hardware];
        let machine_ppm = self.machines_ppm.get(class).copied().unwrap_or(hardware_ppm);
        match step.on {
            StepResource::Cores => work.cores_ns += scaled(ns, hardware_ppm, machine_ppm),
            StepResource::ReferenceCores => work.varying_ns += scaled(ns, 1_000_000, machine_ppm),
            StepResource::OtherCore => work.other_core_ns += ns,
            StepResource::Delay => work.delay_ns += ns,
        }
    }

    /// The time of a node's steps at a place; `None` if it has none there.
    pub fn work(&self, fabric: &Fabric, node: NodeId, at: StepPlace, facts: &Facts) -> Option<StepWork> {
        let is_taken = |step: &&ResolvedStep| {
            step.at == at && step.nodes.as_ref().is_none_or(|nodes| nodes[node.index()])
        };
        let counted = if at.replaces() { 1 } else { usize::MAX };
        let mut work = None;
        for step in self.steps.iter().rev().filter(is_taken).take(counted) {
            let classes = [fabric.class(node), fabric.cost_class(node)];
            self.add(work.get_or_insert_default(), step, facts, classes);
        }
        work
    }

    /// The time that replaces the cost profile's when a node handles a block, if any does, and the time that adds to it.
    pub fn of_handling(
        &self,
        fabric: &Fabric,
        node: NodeId,
        handling: Handling,
        facts: &Facts,
    ) -> (Option<StepWork>, StepWork) {
        let work = |at| self.work(fabric, node, at, facts);
        let (stated, adding) = match handling {
            Handling::Importing => (work(StepPlace::InsteadOfExecution), StepPlace::BeforeExecution),
            Handling::Building => (
                work(StepPlace::InsteadOfBuilding).or_else(|| work(StepPlace::InsteadOfExecution)),
                StepPlace::Building,
            ),
            Handling::Ordering => (work(StepPlace::InsteadOfBuilding), StepPlace::Building),
        };
        (stated, work(adding).unwrap_or_default())
    }

    /// The time of a block's execution on the first hardware class, if a step replaces it at all nodes, ns.
    pub fn stated_execution_ns(&self, facts: &Facts) -> Option<u64> {
        let is_for_all =
            |step: &&ResolvedStep| step.at == StepPlace::InsteadOfExecution && step.nodes.is_none();
        let mut work = StepWork::default();
        self.add(&mut work, self.steps.iter().rfind(is_for_all)?, facts, [0; 2]);
        Some(work.total_ns())
    }
}
