//! The cost classes into which interventions on execution divide the nodes, and their cost model.

use crate::net::fabric::Fabric;
use crate::workload::Pricing;
use sim_model::execution::machine::Machine;
use sim_model::execution::params::{Algorithm, ExecutionPlan};
use sim_model::execution::state_model::StateModel;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::model::{Model, NodesModel};
use sim_model::net::params::HardwareClass;
use std::sync::Arc;

/// The original settings of execution, and the changes that interventions have made.
#[derive(Clone)]
pub struct Levers {
    nodes: Arc<NodesModel>,
    /// Execution by chain, as the scenario has it.
    original: Arc<[(ExecutionPlan, StateModel)]>,
    /// The changes of execution that hold for the cost classes of the hardware.
    common: Settings,
    /// The further cost classes: the hardware class of each, and its changes.
    groups: Vec<(usize, Settings)>,
    /// For each algorithm that has been in use, and by chain: a cost model without machines. Timers are slow to make, and depend
    /// neither on the speed nor on the cores.
    timers: Vec<(Option<Algorithm>, Arc<[Pricing]>)>,
    /// The number of L1 chains. They are followed by fleets of rollups, which have clients of their own.
    l1s: usize,
}

/// What interventions have changed about execution.
#[derive(Clone, Copy, Default)]
pub(super) struct Settings {
    pub speed_factor_ppm: Option<u64>,
    pub cores: Option<u32>,
    pub algorithm: Option<Algorithm>,
}

impl Settings {
    fn apply(&mut self, change: Self) {
        self.speed_factor_ppm = change.speed_factor_ppm.or(self.speed_factor_ppm);
        self.cores = change.cores.or(self.cores);
        self.algorithm = change.algorithm.or(self.algorithm);
    }
}

/// The cost classes that a change concerns.
pub(super) struct ChangedClasses {
    /// All of them, including the new ones.
    pub classes: Vec<usize>,
    /// The class from which each new one was split.
    pub parents: Vec<usize>,
}

impl Levers {
    /// The settings of a model.
    pub fn new(model: &Model) -> Self {
        let chains = model.chains.iter().map(|c| (c.execution.clone(), c.used_state()));
        Self {
            nodes: Arc::new(model.nodes.clone()),
            original: chains
                .chain(model.rollups.iter().map(|fleet| (fleet.execution.clone(), fleet.state)))
                .collect(),
            common: Settings::default(),
            groups: Vec::new(),
            timers: Vec::new(),
            l1s: model.chains.len(),
        }
    }

    /// Changes the settings of the `selected` nodes. Those that share a cost class with other nodes or with the hardware move to
    /// a new one.
    pub(super) fn change(
        &mut self,
        fabric: &mut Fabric,
        selected: &[bool],
        change: Settings,
    ) -> ChangedClasses {
        [None, change.algorithm].into_iter().for_each(|algorithm| self.make_timers(algorithm));
        let first = self.nodes.hardware.len();
        if !selected.contains(&false) {
            self.common.apply(change);
            self.groups.iter_mut().for_each(|(_, settings)| settings.apply(change));
            return ChangedClasses { classes: (0..first + self.groups.len()).collect(), parents: Vec::new() };
        }
        let mut classes: Vec<usize> =
            (0..selected.len() as u32).map(|node| fabric.cost_class(NodeId(node))).collect();
        let mut is_shared = vec![false; first + self.groups.len()];
        classes.iter().zip(selected).for_each(|(class, is_selected)| is_shared[*class] |= !is_selected);
        let (mut moves, mut parents) = (SortedMap::new(), Vec::new());
        for (class, _) in classes.iter_mut().zip(selected).filter(|(_, is_selected)| **is_selected) {
            let old = *class;
            *class = *moves.entry(old).or_insert_with(|| {
                if old >= first && !is_shared[old] {
                    return old;
                }
                parents.push(old);
                self.groups
                    .push(old.checked_sub(first).map_or((old, self.common), |group| self.groups[group]));
                first + self.groups.len() - 1
            });
        }
        moves.values().for_each(|class| self.groups[class - first].1.apply(change));
        fabric.set_cost_classes(classes);
        ChangedClasses { classes: moves.into_values().collect(), parents }
    }

    fn timers(&self, algorithm: Option<Algorithm>) -> Option<&[Pricing]> {
        self.timers.iter().find(|(known, _)| *known == algorithm).map(|(_, by_chain)| &**by_chain)
    }

    fn make_timers(&mut self, algorithm: Option<Algorithm>) {
        if self.timers(algorithm).is_some() {
            return;
        }
        let of_chain = |(chain, (execution, state)): (usize, &(ExecutionPlan, StateModel))| {
            let (clients, algorithm) = match chain < self.l1s {
                true => (&self.nodes.clients[..], algorithm),
                false => (&[][..], algorithm.map(Algorithm::without_list)),
            };
            let execution =
                ExecutionPlan { algorithm: algorithm.unwrap_or(execution.algorithm), ..execution.clone() };
            Pricing::with_state(&execution, state, [].iter(), clients, &self.nodes.client_of)
                .expect("the profiles were in use before")
        };
        let by_chain = self.original.iter().enumerate().map(of_chain).collect();
        self.timers.push((algorithm, by_chain));
    }

    /// The cost model of a chain after a change.
    pub(super) fn pricing(&self, chain: usize) -> Pricing {
        let (original, hardware) = (&self.original[chain].0, &self.nodes.hardware);
        let timers =
            |settings: &Settings| &self.timers(settings.algorithm).expect("its change has made them")[chain];
        let mut plan = original.clone();
        let mut machine = |settings: &Settings, class: &HardwareClass| {
            let scaled = |factor_ppm: u64| {
                let speed = u128::from(original.speed_ppm) * u128::from(factor_ppm) / 1_000_000;
                u64::try_from(speed).unwrap_or(u64::MAX).max(1)
            };
            plan.speed_ppm = settings.speed_factor_ppm.map_or(original.speed_ppm, scaled);
            plan.cores = settings.cores.or(original.cores);
            Machine::of(&plan, class)
        };
        let machines = hardware.iter().map(|(class, _)| machine(&self.common, class)).collect();
        let mut pricing = Pricing { machines, ..timers(&self.common).clone() };
        pricing.add_classes(self.groups.iter().map(|(class, settings)| {
            let other = (settings.algorithm != self.common.algorithm).then(|| timers(settings));
            (*class, machine(settings, &hardware[*class].0), other)
        }));
        pricing
    }
}
