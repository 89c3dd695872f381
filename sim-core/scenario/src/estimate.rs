//! The cost of a run, estimated before it starts.
//!
//! There is one cost model (`run`). [`estimate`] evaluates it at once, with guesses about the protocols, and is right within a
//! factor of a few. `simulation::cost` evaluates it with short trials, for a whole experiment on
//! this machine, and is right within a factor of three.

mod available;
pub mod beacon;
pub mod contents;
pub mod memory;
pub(crate) mod parts;
pub mod people;
mod rollups;
pub mod run;
mod streams;
pub mod trials;
pub mod views;

pub use available::{MEMORY_VARIABLE, available_bytes};
use run::whole;
use sim_model::keys::units::Duration;
use sim_model::keys::{plural, thousands};
use sim_model::model::intervention::Change;
use sim_model::model::population::Population;
use sim_model::model::{ChainModel, Model, limits};
use sim_model::net::params::{Role, TopologyPlan};
use sim_model::workload::economy;
use sim_model::workload::params::UsersPlan;
use std::fmt;

/// The estimated cost of running a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CostEstimate {
    /// Nodes.
    pub nodes: u64,
    /// Connections.
    pub edges: u64,
    /// Transactions sent by users over the run.
    pub transactions: u64,
    /// Gas executed over the run, each block once.
    pub gas: u64,
    /// Accounts of users.
    pub accounts: u64,
    /// Queue events processed.
    pub events: u64,
    /// Peak memory, bytes.
    pub memory_bytes: u64,
    /// Simulated time, ns.
    pub simulated_ns: u64,
}

/// Why a model is refused before it is run.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TooLarge {
    /// It needs more memory than is available.
    #[error(
        "arm `{arm}` needs about {} of memory, and {} are available; reduce nodes.count, the degree, \
         run.blocks, chain.gas_limit, the number of parts, rollups' count or the rates of demand", gib(*.needed_bytes), gib(*.available_bytes)
    )]
    Memory {
        /// Name of the model.
        arm: String,
        /// Estimated need, bytes.
        needed_bytes: u64,
        /// Available memory, bytes.
        available_bytes: u64,
    },
    /// More events than anyone would wait for.
    #[error(
        "arm `{arm}` would process about {} events, more than {}; reduce nodes.count, run.blocks, the number of parts or \
         workload.rate", thousands(*.events), thousands(limits::EVENTS_MAX)
    )]
    Events {
        /// Name of the model.
        arm: String,
        /// Estimated events.
        events: u64,
    },
}

/// Mean number of neighbours.
pub fn degree(model: &Model) -> f64 {
    let nodes = f64::from(model.nodes.count);
    match &model.network.topology {
        TopologyPlan::RandomRegular { degree } => f64::from(*degree),
        TopologyPlan::ErdosRenyi { mean_degree_milli } => *mean_degree_milli as f64 / 1e3,
        TopologyPlan::FullMesh => nodes - 1.0,
        TopologyPlan::Given { edges, .. } => 2.0 * edges.len() as f64 / nodes,
    }
}

/// Entries of the genesis state: an account, and a balance and two allowances for every instance.
pub(crate) fn entries(users: &UsersPlan) -> f64 {
    let comers = users.burst.as_ref().map_or(0, |burst| burst.accounts);
    let instances = if economy::holds_tokens(users) { users.instances } else { 0 };
    (f64::from(users.accounts) + f64::from(comers)) * (1.0 + 3.0 * f64::from(instances))
}

/// The mean factor that interventions apply to the users' demand.
pub(crate) fn load_factor(model: &Model) -> f64 {
    let blocks = f64::from(model.run.blocks) + f64::from(model.run.warm_up);
    let span_ns = blocks * model.chains.first().map_or(0, |chain| views::interval_ns(model, chain)) as f64;
    let (mut at_ns, mut factor, mut sum) = (0.0, 1.0, 0.0);
    let population = std::cell::LazyCell::new(|| Population::of(model));
    for intervention in &model.interventions {
        if let Change::Load { factor_ppm } = *intervention.change.unscoped() {
            // Every RPC node is assumed to serve equally many users.
            let share = intervention.change.scope().map_or(1.0, |scope| {
                let (hit, all) = population.with_role(Role::Rpc, &population.select(scope));
                hit as f64 / all.max(1) as f64
            });
            let next_ns = (intervention.at_ns as f64).min(span_ns);
            sum += factor * (next_ns - at_ns);
            (at_ns, factor) = (next_ns, (1.0 - share) * factor + share * factor_ppm as f64 / 1e6);
        }
    }
    (sum + factor * (span_ns - at_ns)) / span_ns.max(1.0)
}

/// Peak memory of a chain's messages in a graph of this mean degree, bytes.
pub(crate) fn messages_bytes(model: &Model, chain: &ChainModel, degree: f64) -> f64 {
    let parts: f64 = parts::parted(model, chain).iter().map(|parted| parted.memory_bytes(model, chain)).sum();
    parts
        + parts::whole_memory_bytes(model, chain)
        + beacon::memory_bytes(model, chain, degree)
        + views::memory_bytes(model, chain)
        + views::backlog_bytes(model, chain)
}

fn gib(bytes: u64) -> String {
    let tenths = (u128::from(bytes) * 10).div_ceil(1 << 30);
    format!("{}.{} GiB", tenths / 10, tenths % 10)
}

/// Estimates what a run will cost.
pub fn estimate(model: &Model) -> CostEstimate {
    let totals = run::guessed(model, false);
    let accounts = |users: &UsersPlan| {
        u64::from(users.accounts) + users.burst.as_ref().map_or(0, |burst| u64::from(burst.accounts))
    };
    let simulated_ns = |chain: &ChainModel| {
        views::interval_ns(model, chain)
            .saturating_mul((model.last_slot_of(chain) + chain.slots_until_final()).into())
    };
    CostEstimate {
        nodes: model.nodes.count.into(),
        edges: whole((f64::from(model.nodes.count) * degree(model)).round() / 2.0),
        transactions: whole(totals.transactions.round()),
        gas: whole(totals.gas),
        accounts: memory::people_of(model).map(accounts).sum(),
        events: whole(totals.events),
        memory_bytes: whole(memory::of_process(
            totals.memory.running() + memory::shared([model].into_iter()),
        )),
        simulated_ns: model.chains.iter().map(simulated_ns).max().unwrap_or(0),
    }
}

/// Estimates the CPU time of a run on one core of the reference machine, s. A run that `repeats_blocks` reuses accounts
/// and executed blocks.
pub fn cpu_s(model: &Model, repeats_blocks: bool) -> f64 {
    let genesis_ns =
        memory::people_of(model).filter(|_| !repeats_blocks).map(people::genesis_ns).sum::<f64>();
    (run::guessed(model, repeats_blocks).reference_ns + genesis_ns) / 1e9
}

impl CostEstimate {
    /// Refuses a run that exceeds the event limit or the available memory (if known).
    ///
    /// # Errors
    /// [`TooLarge`], with the number.
    pub fn check(&self, arm: &str, available_bytes: Option<u64>) -> Result<(), TooLarge> {
        if self.events > limits::EVENTS_MAX {
            return Err(TooLarge::Events { arm: arm.to_owned(), events: self.events });
        }
        match available_bytes {
            Some(available_bytes) if self.memory_bytes > available_bytes => Err(TooLarge::Memory {
                arm: arm.to_owned(),
                needed_bytes: self.memory_bytes,
                available_bytes,
            }),
            _ => Ok(()),
        }
    }
}

impl fmt::Display for CostEstimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} nodes, {} connections, {}, {} simulated; about {} events, {} of memory",
            thousands(self.nodes),
            thousands(self.edges),
            plural(self.transactions, "transaction"),
            Duration(self.simulated_ns),
            thousands(round(self.events)),
            size(self.memory_bytes),
        )
    }
}

/// A human-readable memory size.
pub fn size(bytes: u64) -> String {
    if bytes >= 1 << 30 { gib(bytes) } else { format!("{} MiB", bytes >> 20) }
}

/// Keeps two digits: an estimate should not look exact.
pub fn round(value: u64) -> u64 {
    let mut scale = 1;
    while value / scale >= 100 {
        scale *= 10;
    }
    value / scale * scale
}
