//! Interventions: how they are made, what they say in words, and what is in force at a time.

pub use sim_core::Model;
pub use sim_core::net::params::Scope;
pub use sim_core::scenario::plan::{Algorithm, Change, Intervention, Pipeline};

use crate::format;
use crate::session::terms::Terms;
use sim_core::scenario::plan::{Selector, ShareOf};
use sim_core::scenario::population::Population;
use sim_core::scenario::units::Share;
use sim_core::simulation::Simulation;
use std::collections::{BTreeMap, BTreeSet};

/// A factor of one, parts per million.
pub const ONE_PPM: u64 = 1_000_000;

/// All interventions of a simulation, those to come included.
pub fn list(simulation: &Simulation) -> Vec<Intervention> {
    simulation.interventions().to_vec()
}

/// Makes a change at the simulation's present time.
///
/// # Errors
/// Why the simulation cannot be changed so.
pub fn apply(simulation: &mut Simulation, change: Change) -> Result<Intervention, String> {
    simulation.apply(change).map_err(|e| e.to_string())
}

/// Replaces the interventions; those in force must be among them.
///
/// # Errors
/// Why not.
pub fn replace(simulation: &mut Simulation, list: &[Intervention]) -> Result<(), String> {
    simulation.set_interventions(list.to_vec()).map_err(|e| e.to_string())
}

/// A change in words.
pub fn words(change: &Change, plan: &Model) -> String {
    let of = |scope: Scope| match scope {
        Scope::All => "everywhere".to_owned(),
        Scope::Region(region) => format!("in {}", region_name(plan, region)),
        Scope::Node(node) => format!("at node {node}"),
        _ => format!("({})", conditions(scope.into(), plan)),
    };
    let factor = |ppm: u64| format!("{}x", format::three_digits(ppm as f64 / 1e6));
    match change {
        Change::Bandwidth { of: scope, factor_ppm } => {
            format!("bandwidth {} {}", factor(*factor_ppm), of(*scope))
        }
        Change::Latency { factor_ppm } => format!("latency {}", factor(*factor_ppm)),
        Change::ExecutionSpeed { factor_ppm } => format!("execution speed {}", factor(*factor_ppm)),
        Change::Cores { cores: 1 } => "1 core".to_owned(),
        Change::Cores { cores } => format!("{cores} cores"),
        Change::Algorithm(Algorithm::Serial) => "serial execution".to_owned(),
        Change::Algorithm(Algorithm::BlockStm) => "parallel execution (Block-STM)".to_owned(),
        Change::Algorithm(Algorithm::AccessList) => "execution with block-level access lists".to_owned(),
        Change::GasLimit { gas } => format!("gas limit {}gas", format::prefixed(*gas as f64)),
        Change::Pipeline(pipeline) => format!("blocks are executed {}", when(*pipeline, plan)),
        Change::VotesBy { ns } => format!("votes due after {}", format::duration(*ns)),
        Change::PayloadDue { ns } => format!("payloads due after {}", format::duration(*ns)),
        Change::Load { factor_ppm } => format!("load {}", factor(*factor_ppm)),
        Change::Kill { of: scope } => format!("nodes fail {}", of(*scope)),
        Change::Restore { of: scope } => format!("nodes recover {}", of(*scope)),
        Change::Partition { of: scope } => format!("nodes are cut off {}", of(*scope)),
        Change::Heal => "the partition heals".to_owned(),
        Change::Behave { of: scope, behaviour } if *behaviour == Default::default() => {
            format!("nodes behave honestly {}", of(*scope))
        }
        Change::Behave { of: scope, .. } => format!("nodes misbehave {}", of(*scope)),
        Change::Churn { of: scope, .. } => format!("nodes fail and recover at random {}", of(*scope)),
        Change::Only { of: scope, change } => format!("{} {}", words(change, plan), of(*scope)),
    }
}

/// A selector in words.
fn conditions(selector: Selector, plan: &Model) -> String {
    let client = |index: usize| plan.nodes.clients.get(index).map_or("?", |(client, _)| &client.name);
    let conditions = [
        selector.role.map(|role| role.plural().to_owned()),
        selector.region.map(|region| region_name(plan, region)),
        selector.hardware.map(|class| format!("hardware class {}", class_name(plan, class))),
        selector.client.map(|index| format!("client {}", client(index))),
        selector.node.map(|node| format!("node {node}")),
        selector.share.map(|(measure, ppm)| {
            format!("{} of the {}", Share(ppm), if measure == ShareOf::Nodes { "nodes" } else { "stake" })
        }),
    ];
    conditions.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// When blocks are executed, in words.
pub fn when(pipeline: Pipeline, plan: &Model) -> String {
    match pipeline {
        Pipeline::BeforeVoting => format!("before {}", Terms::of(Some(plan)).act),
        Pipeline::AfterVoting => format!("after {}", Terms::of(Some(plan)).act),
        Pipeline::Deferred { blocks } => format!("{blocks} blocks later"),
    }
}

/// Name of a region.
pub fn region_name(plan: &Model, region: usize) -> String {
    plan.network.latency.regions.get(region).map_or_else(|| "?".to_owned(), |r| format::name(&r.name))
}

/// Name of a hardware class.
pub fn class_name(plan: &Model, class: usize) -> String {
    plan.nodes.hardware.get(class).map_or_else(|| "?".to_owned(), |(class, _)| format::name(&class.name))
}

/// What is in force at a time.
#[derive(Clone, Debug, PartialEq)]
pub struct Levels {
    /// Factor on all links, ppm.
    pub bandwidth_ppm: u64,
    /// Factor on the links of a region, ppm, where it differs.
    pub bandwidth_of: BTreeMap<usize, u64>,
    /// Factor on latencies, ppm.
    pub latency_ppm: u64,
    /// Factor on execution speed, ppm.
    pub execution_ppm: u64,
    /// Cores, where they are the same everywhere.
    pub cores: Option<u32>,
    /// Algorithm of the first chain.
    pub algorithm: Option<Algorithm>,
    /// Gas limit of the first chain.
    pub gas_limit: u64,
    /// When blocks of the first chain are executed.
    pub pipeline: Option<Pipeline>,
    /// When its votes are due after a slot's start, ns; 0: there are no slots.
    pub votes_by_ns: u64,
    /// When its payloads are, where they follow their blocks, ns; 0: they do not.
    pub payload_due_ns: u64,
    /// Factor on what users send, ppm.
    pub load_ppm: u64,
    /// Transactions a second that users send without a factor, thousandths; 0: no users.
    pub rate_milli_tps: u64,
    /// Regions that are down.
    pub down: BTreeSet<usize>,
}

impl Levels {
    /// What a plan starts with.
    pub fn of(plan: &Model) -> Self {
        let chain = plan.chains.first();
        let users = chain
            .and_then(|c| c.workload.users())
            .into_iter()
            .chain(plan.rollups.iter().map(|fleet| &fleet.demand));
        let rate = users.map(|users| users.rate_milli_tps).sum();
        let slots = chain.and_then(|c| c.consensus.slots());
        let payload = slots.and_then(|slots| slots.payload.as_ref());
        Self {
            pipeline: chain.filter(|c| c.consensus.executes()).map(|c| c.execution.pipeline),
            votes_by_ns: slots.map_or(0, |slots| slots.attest_by_ns),
            payload_due_ns: payload.map_or(0, |payload| payload.due_ns),
            bandwidth_ppm: ONE_PPM,
            bandwidth_of: BTreeMap::new(),
            latency_ppm: ONE_PPM,
            execution_ppm: ONE_PPM,
            cores: chain.and_then(|c| c.execution.cores),
            algorithm: chain.map(|c| c.execution.algorithm),
            gas_limit: chain.map_or(0, |c| c.gas_limit),
            load_ppm: ONE_PPM,
            rate_milli_tps: rate,
            down: BTreeSet::new(),
        }
    }

    /// What is in force after the interventions up to `now_ns`.
    pub fn at(plan: &Model, list: &[Intervention], now_ns: u64) -> Self {
        let mut levels = Self::of(plan);
        list.iter().filter(|i| i.at_ns <= now_ns).for_each(|i| levels.make(&i.change));
        levels
    }

    /// What is in force for the nodes of a scope, as far as changes for all nodes or for this very scope have set it.
    pub fn within(plan: &Model, list: &[Intervention], now_ns: u64, of: Scope) -> Self {
        let mut levels = Self::of(plan);
        let changes = list.iter().filter(|i| i.at_ns <= now_ns).map(|i| &i.change);
        for change in changes.filter(|change| change.scope().is_none_or(|own| own == of || own == Scope::All))
        {
            levels.make(&change.clone().only(Scope::All));
        }
        levels
    }

    /// A change takes effect.
    pub fn make(&mut self, change: &Change) {
        match *change {
            Change::Bandwidth { of: Scope::All, factor_ppm } => {
                self.bandwidth_ppm = factor_ppm;
                self.bandwidth_of.clear();
            }
            Change::Bandwidth { of: Scope::Region(region), factor_ppm } => {
                self.bandwidth_of.insert(region, factor_ppm);
            }
            Change::Latency { factor_ppm } => self.latency_ppm = factor_ppm,
            Change::ExecutionSpeed { factor_ppm } => self.execution_ppm = factor_ppm,
            Change::Cores { cores } => self.cores = Some(cores),
            Change::Algorithm(algorithm) => self.algorithm = Some(algorithm),
            Change::GasLimit { gas } => self.gas_limit = gas,
            Change::Pipeline(pipeline) => self.pipeline = Some(pipeline),
            Change::VotesBy { ns } => self.votes_by_ns = ns,
            Change::PayloadDue { ns } => self.payload_due_ns = ns,
            Change::Load { factor_ppm } => self.load_ppm = factor_ppm,
            Change::Kill { of: Scope::Region(region) } => _ = self.down.insert(region),
            Change::Restore { of: Scope::Region(region) } => _ = self.down.remove(&region),
            Change::Restore { of: Scope::All } => self.down.clear(),
            Change::Bandwidth { .. }
            | Change::Kill { .. }
            | Change::Restore { .. }
            | Change::Partition { .. }
            | Change::Heal
            | Change::Behave { .. }
            | Change::Churn { .. }
            | Change::Only { .. } => {}
        }
    }
}

/// What is in force at one node after the interventions up to `now_ns`: the factor on its links, ppm,
/// and whether it is down.
pub fn at_node(population: &Population, list: &[Intervention], now_ns: u64, node: u32) -> (u64, bool) {
    let here = |of: Scope| population.contains(of, node);
    let mut now = (ONE_PPM, false);
    for made in list.iter().filter(|i| i.at_ns <= now_ns) {
        match made.change {
            Change::Bandwidth { of, factor_ppm } if here(of) => now.0 = factor_ppm,
            Change::Kill { of } if here(of) => now.1 = true,
            Change::Restore { of } if here(of) => now.1 = false,
            _ => {}
        }
    }
    now
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_core::scenario::Scenario;

    #[test]
    fn what_is_in_force_follows_the_list() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/quickstart.ron");
        let mut plan = Scenario::load(file).expect("it is shipped").base;
        plan.nodes.region_weights = vec![(2, 1), (3, 1)];
        let at = |at_ns: u64, change: Change| Intervention { at_ns, change };
        let list = [
            at(10, Change::Bandwidth { of: Scope::Region(3), factor_ppm: 500_000 }),
            at(20, Change::Kill { of: Scope::Region(2) }),
            at(30, Change::Bandwidth { of: Scope::All, factor_ppm: 2_000_000 }),
            at(40, Change::Restore { of: Scope::Region(2) }),
        ];
        let levels = Levels::at(&plan, &list, 20);
        assert_eq!((levels.bandwidth_ppm, levels.bandwidth_of[&3]), (ONE_PPM, 500_000));
        assert_eq!(levels.down, BTreeSet::from([2]));
        let levels = Levels::at(&plan, &list, 99);
        assert_eq!((levels.bandwidth_ppm, levels.bandwidth_of.len()), (2_000_000, 0));
        assert!(levels.down.is_empty());
        let population = Population::of(&plan);
        let [in_2, in_3] = [2, 3].map(|region| {
            (0..).find(|node| population.contains(Scope::Region(region), *node)).expect("a node")
        });
        let of_node = at(15, Change::Bandwidth { of: Scope::Node(in_3), factor_ppm: 250_000 });
        let with_node: Vec<Intervention> = [&list[..1], &[of_node], &list[1..]].concat();
        let state = |list: &[Intervention], now_ns, node| at_node(&population, list, now_ns, node);
        assert_eq!(state(&with_node, 10, in_3), (500_000, false));
        assert_eq!(state(&with_node, 20, in_3), (250_000, false));
        assert_eq!(state(&with_node, 30, in_2), (2_000_000, true));
        assert_eq!(state(&with_node, 99, in_3), (2_000_000, false));
        let half = [at(10, Change::Kill { of: Scope::Nodes { share_ppm: 500_000 } })];
        let down = (0..plan.nodes.count).filter(|node| state(&half, 10, *node).1);
        assert_eq!(down.count() as u32, plan.nodes.count.div_ceil(2));
        assert_eq!(words(&half[0].change, &plan), "nodes fail (50 % of the nodes)");
        assert_eq!(words(&list[0].change, &plan), "bandwidth 0.50x in sa-east-1");
        let mut selector = Selector::from(Scope::Region(3));
        selector.share = Some((ShareOf::Stake, 300_000));
        let slower = [at(10, Change::ExecutionSpeed { factor_ppm: 500_000 }.only(selector.into()))];
        assert_eq!(words(&slower[0].change, &plan), "execution speed 0.50x (sa-east-1, 30 % of the stake)");
        let speed = |of: Scope| Levels::within(&plan, &slower, 10, of).execution_ppm;
        assert_eq!([speed(selector.into()), speed(Scope::All)], [500_000, ONE_PPM]);
    }
}
