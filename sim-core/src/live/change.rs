//! Interventions in words, and the settings in effect at a time.

pub use crate::{Change, Intervention, Model};
pub use sim_model::execution::params::{Algorithm, Pipeline};
pub use sim_model::net::params::Scope;

use super::format;
use super::terms::Terms;
use sim_model::keys::units::Share;
use sim_model::model::population::Population;
use sim_model::net::params::{Selector, ShareOf};
use std::collections::{BTreeMap, BTreeSet};

/// A factor of one, parts per million.
pub const ONE_PPM: u64 = 1_000_000;

/// A change in words.
pub fn words(change: &Change, model: &Model) -> String {
    let scope_words = |scope: Scope| match scope {
        Scope::All => "everywhere".to_owned(),
        Scope::Region(region) => format!("in {}", region_name(model, region)),
        Scope::Node(node) => format!("at node {node}"),
        _ => format!("({})", conditions(scope.into(), model)),
    };
    let factor = |ppm: u64| format!("{}x", format::three_digits(ppm as f64 / 1e6));
    match change {
        Change::Bandwidth { of: scope, factor_ppm } => {
            format!("bandwidth {} {}", factor(*factor_ppm), scope_words(*scope))
        }
        Change::Latency { factor_ppm } => format!("latency {}", factor(*factor_ppm)),
        Change::ExecutionSpeed { factor_ppm } => format!("execution speed {}", factor(*factor_ppm)),
        Change::Cores { cores } => format::plural(*cores, "core"),
        Change::Algorithm(Algorithm::Serial) => "serial execution".to_owned(),
        Change::Algorithm(Algorithm::BlockStm) => "parallel execution (Block-STM)".to_owned(),
        Change::Algorithm(Algorithm::AccessList) => "execution with block-level access lists".to_owned(),
        Change::GasLimit { gas } => format!("gas limit {}gas", format::prefixed(*gas as f64)),
        Change::Pipeline(pipeline) => format!("blocks are executed {}", when(*pipeline, model)),
        Change::VotesBy { ns } => format!("votes due after {}", format::duration(*ns)),
        Change::PayloadDue { ns } => format!("payloads due after {}", format::duration(*ns)),
        Change::Load { factor_ppm } => format!("load {}", factor(*factor_ppm)),
        Change::Kill { of: scope } => format!("nodes fail {}", scope_words(*scope)),
        Change::Restore { of: scope } => format!("nodes recover {}", scope_words(*scope)),
        Change::Partition { of: scope } => format!("nodes are cut off {}", scope_words(*scope)),
        Change::Heal => "the partition heals".to_owned(),
        Change::Behave { of: scope, behaviour } if *behaviour == Default::default() => {
            format!("nodes behave honestly {}", scope_words(*scope))
        }
        Change::Behave { of: scope, .. } => format!("nodes misbehave {}", scope_words(*scope)),
        Change::Churn { of: scope, .. } => {
            format!("nodes fail and recover at random {}", scope_words(*scope))
        }
        Change::Only { of: scope, change } => format!("{} {}", words(change, model), scope_words(*scope)),
    }
}

/// A selector in words.
fn conditions(selector: Selector, model: &Model) -> String {
    let client = |index: usize| model.nodes.clients.get(index).map_or("?", |(client, _)| &client.name);
    let conditions = [
        selector.role.map(|role| role.plural().to_owned()),
        selector.region.map(|region| region_name(model, region)),
        selector.hardware.map(|class| format!("hardware class {}", class_name(model, class))),
        selector.client.map(|index| format!("client {}", client(index))),
        selector.node.map(|node| format!("node {node}")),
        selector.share.map(|(measure, ppm)| {
            format!("{} of the {}", Share(ppm), if measure == ShareOf::Nodes { "nodes" } else { "stake" })
        }),
    ];
    conditions.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// When blocks are executed, in words.
pub fn when(pipeline: Pipeline, model: &Model) -> String {
    match pipeline {
        Pipeline::BeforeVoting => format!("before {}", Terms::of(Some(model)).act),
        Pipeline::AfterVoting => format!("after {}", Terms::of(Some(model)).act),
        Pipeline::Deferred { blocks } => format!("{} later", format::plural(blocks, "block")),
        Pipeline::AfterCertificate { .. } => "after their certificate".to_owned(),
        Pipeline::AfterFinality { .. } => "after finality".to_owned(),
    }
}

/// Name of a region.
pub fn region_name(model: &Model, region: usize) -> String {
    model.network.latency.regions.get(region).map_or_else(|| "?".to_owned(), |r| format::name(&r.name))
}

/// Name of a hardware class.
pub fn class_name(model: &Model, class: usize) -> String {
    model.nodes.hardware.get(class).map_or_else(|| "?".to_owned(), |(class, _)| format::name(&class.name))
}

/// The settings in effect at a time.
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
    /// When its payloads are due, if they follow their blocks, ns; otherwise 0.
    pub payload_due_ns: u64,
    /// Factor on user demand, ppm.
    pub load_ppm: u64,
    /// Unscaled user demand, thousandths of transactions per second; 0 without users.
    pub rate_milli_tps: u64,
    /// Regions that are down.
    pub down: BTreeSet<usize>,
    /// Whether some nodes are cut off from the others.
    pub is_partitioned: bool,
}

impl Levels {
    /// A model's initial settings.
    pub fn of(model: &Model) -> Self {
        let chain = model.chains.first();
        let users = chain
            .and_then(|c| c.workload.users())
            .into_iter()
            .chain(model.rollups.iter().map(|fleet| &fleet.demand));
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
            is_partitioned: false,
        }
    }

    /// The settings after the interventions up to `now_ns`.
    pub fn at(model: &Model, list: &[Intervention], now_ns: u64) -> Self {
        let mut levels = Self::of(model);
        list.iter().filter(|i| i.at_ns <= now_ns).for_each(|i| levels.make(&i.change));
        levels
    }

    /// The settings of a scope's nodes, counting only changes for all nodes or for exactly this scope.
    pub fn within(model: &Model, list: &[Intervention], now_ns: u64, scope: Scope) -> Self {
        let mut levels = Self::of(model);
        let changes = list.iter().filter(|i| i.at_ns <= now_ns).map(|i| &i.change);
        for change in changes
            .filter(|change| change.scope().is_none_or(|changed| changed == scope || changed == Scope::All))
        {
            levels.make(&change.clone().only(Scope::All));
        }
        levels
    }

    /// Applies a change.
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
            Change::Partition { .. } | Change::Heal => self.is_partitioned = *change != Change::Heal,
            Change::Bandwidth { .. }
            | Change::Kill { .. }
            | Change::Restore { .. }
            | Change::Behave { .. }
            | Change::Churn { .. }
            | Change::Only { .. } => {}
        }
    }
}

/// The state of one node after the interventions up to `now_ns`: the factor on its links, ppm,
/// and whether it is down.
pub fn at_node(population: &Population, list: &[Intervention], now_ns: u64, node: u32) -> (u64, bool) {
    let here = |scope: Scope| population.contains(scope, node);
    let mut now = (ONE_PPM, false);
    for made in list.iter().filter(|i| i.at_ns <= now_ns) {
        match made.change {
            Change::Bandwidth { of: scope, factor_ppm } if here(scope) => now.0 = factor_ppm,
            Change::Kill { of: scope } if here(scope) => now.1 = true,
            Change::Restore { of: scope } if here(scope) => now.1 = false,
            _ => {}
        }
    }
    now
}
