//! The costs that a model has, each as a probe improves it.

use sim_model::keys::cost::{Cost, Costs, Role, Scale};
use sim_model::model::chain::mean_other_blobs;
use sim_model::model::{FleetModel, Model, frontier};
use sim_model::records::record::Resource;
use std::cell::RefCell;

/// A cost within a part of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lever {
    pub cost: Cost,
    place: Place,
}

/// The part of a model whose keys a probe changes. Chains, fleets and steps are given by their positions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Everywhere,
    /// The chain that the chain's metrics describe.
    FirstChain,
    Fleet(usize),
    ChainStep(usize, usize),
    FleetStep(usize, usize),
}

/// When a cost gets a probe of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rank {
    /// Whenever the model has it.
    Major,
    /// If the major ones leave room for it. It must not overlap with them, or their gains would hide it.
    Minor,
    /// If the run saturates it.
    Cap,
}

impl Lever {
    /// A cost of the whole model, or a cap of the first chain.
    pub(super) fn of(cost: Cost) -> Self {
        let lever = Self { cost, place: Place::Everywhere };
        if lever.rank() == Rank::Cap { Self { cost, place: Place::FirstChain } } else { lever }
    }

    pub(super) fn of_fleet(cost: Cost, fleet: usize) -> Self {
        Self { cost, place: Place::Fleet(fleet) }
    }

    pub(super) fn of_step(chain: usize, position: usize) -> Self {
        Self { cost: Cost::Steps, place: Place::ChainStep(chain, position) }
    }

    pub(super) fn of_fleet_step(fleet: usize, position: usize) -> Self {
        Self { cost: Cost::Steps, place: Place::FleetStep(fleet, position) }
    }

    /// Every cost in each of its places, whether or not the model uses it.
    pub(super) fn all(model: &Model) -> Vec<Self> {
        let mut levers: Vec<Self> =
            Cost::ALL.into_iter().filter(|cost| *cost != Cost::Steps).map(Self::of).collect();
        for (number, chain) in model.chains.iter().enumerate() {
            levers.extend((0..chain.path.steps.len()).map(|position| Self::of_step(number, position)));
        }
        for (number, fleet) in model.rollups.iter().enumerate() {
            levers.extend((0..fleet.steps.len()).map(|position| Self::of_fleet_step(number, position)));
            levers.extend([Cost::GasLimit, Cost::SizeLimit].map(|cost| Self::of_fleet(cost, number)));
        }
        levers
    }

    /// The levers of a rank that a run of this model uses.
    pub(super) fn used(model: &Model, rank: Rank) -> Vec<Self> {
        let (mut levers, mut copy) = (Self::all(model), model.clone());
        levers.retain(|lever| {
            lever.rank() == rank
                && lever.has_work(model)
                && lever.amounts(&mut copy).iter().any(|(_, amount)| *amount > 0)
        });
        levers
    }

    /// Whether the model has the work that the keys of this cost give a time for.
    fn has_work(self, model: &Model) -> bool {
        match self.cost {
            Cost::Execution => {
                !model.rollups.is_empty() || model.chains.iter().any(|chain| chain.consensus.executes())
            }
            Cost::DataColumns => {
                model.chains.iter().any(|chain| mean_other_blobs(chain) > 0.0)
                    || model.rollups.iter().any(FleetModel::posts_blobs)
            }
            Cost::Forwarding => !model.network.skips_neighbours(),
            _ => true,
        }
    }

    pub(super) fn rank(self) -> Rank {
        match self.cost {
            Cost::Bandwidth
            | Cost::Latency
            | Cost::Execution
            | Cost::Window
            | Cost::Loss
            | Cost::Host
            | Cost::Publication
            | Cost::Sidecars
            | Cost::Attestations
            | Cost::DataColumns
            | Cost::Steps => Rank::Major,
            Cost::Forwarding
            | Cost::Votes
            | Cost::Coding
            | Cost::Proving
            | Cost::DataLayer
            | Cost::Bridges => Rank::Minor,
            Cost::GasLimit | Cost::SizeLimit | Cost::TransactionLimit | Cost::Blobs => Rank::Cap,
        }
    }

    pub(super) fn kind(self) -> Resource {
        match self.cost {
            Cost::Bandwidth => Resource::Uplink,
            Cost::Latency => Resource::Latency,
            Cost::Execution | Cost::Host | Cost::Steps => Resource::Execution,
            _ => Resource::Protocol,
        }
    }

    /// Whether the probe of another lever helps wherever this one does, so that this one is the better name. A window limits the
    /// bytes per round trip, and faster cores shorten the steps on them.
    pub(super) fn is_part_of(self, other: Self) -> bool {
        matches!((self.cost, other.cost), (Cost::Window, Cost::Latency) | (Cost::Steps, Cost::Execution))
    }

    /// `bandwidth`, `latency`, `execution`, `packet loss` or a scenario key.
    pub(super) fn name(self) -> String {
        let name = match self.cost {
            Cost::Bandwidth => "bandwidth",
            Cost::Latency => "latency",
            Cost::Execution => "execution",
            Cost::Window => "network.connections.window",
            Cost::Loss => "packet loss",
            Cost::Host => "host",
            Cost::Publication => "chain.publication",
            Cost::Sidecars => "chain.sidecars",
            Cost::Attestations => "chain.attestations",
            Cost::DataColumns => "chain.data_columns",
            Cost::Forwarding => "network.forward",
            Cost::Votes => "consensus.verify",
            Cost::Coding => "coding",
            Cost::Proving => "proving",
            Cost::DataLayer => "data layer",
            Cost::Bridges => "bridges",
            Cost::Steps => "chain.steps",
            Cost::GasLimit => "gas_limit",
            Cost::SizeLimit => "size_limit",
            Cost::TransactionLimit => "transaction_limit",
            Cost::Blobs => "blobs",
        };
        match self.place {
            Place::Everywhere => name.to_owned(),
            Place::FirstChain => format!("chain.{name}"),
            Place::Fleet(fleet) => format!("rollups.{fleet}.{name}"),
            Place::ChainStep(chain, position) => Model::chain_key(chain, &format!("{name}.{position}")),
            Place::FleetStep(fleet, position) => format!("rollups.{fleet}.steps.{position}"),
        }
    }

    /// The improvement by a factor, in words.
    pub(super) fn change(self, factor: u64) -> String {
        let name = self.name();
        match self.cost {
            Cost::Latency | Cost::Loss => format!("1/{factor} {name}"),
            Cost::Execution | Cost::Coding | Cost::Proving | Cost::DataLayer => {
                format!("{factor}x {name} speed")
            }
            Cost::Host => format!("1/{factor} host delays"),
            Cost::Publication => format!("1/{factor} publication time"),
            Cost::Sidecars => format!("1/{factor} time to make and verify sidecars"),
            Cost::Steps | Cost::Forwarding | Cost::Votes | Cost::Bridges => {
                format!("1/{factor} time of {name}")
            }
            Cost::Attestations => format!("{factor}x consensus client speed"),
            Cost::DataColumns => format!("{factor}x KZG speed"),
            Cost::Window => format!("{factor}x connection window"),
            Cost::Bandwidth | Cost::GasLimit | Cost::SizeLimit | Cost::TransactionLimit | Cost::Blobs => {
                format!("{factor}x {name}")
            }
        }
    }

    fn part(self, model: &mut Model) -> &mut dyn Costs {
        match self.place {
            Place::Everywhere => model,
            Place::FirstChain => &mut model.chains[0],
            Place::Fleet(fleet) => {
                let fleet = &mut model.rollups[fleet];
                // A size limit that is left to the preset has no amount.
                if self.cost == Cost::SizeLimit {
                    fleet.block_size_bytes = Some(fleet.limits().size_bytes);
                }
                fleet
            }
            Place::ChainStep(chain, position) => &mut model.chains[chain].path.steps[position],
            Place::FleetStep(fleet, position) => &mut model.rollups[fleet].steps[position],
        }
    }

    pub(super) fn scale(self, model: &mut Model, scale: Scale<'_>) {
        self.part(model).scale_cost(self.cost, scale);
    }

    /// The amounts of its keys in a copy of a model; for a spread, the excess over 1. Reading them keeps the copy's meaning, but may
    /// respell its expressions.
    pub(super) fn amounts(self, copy: &mut Model) -> Vec<(Role, u64)> {
        let amounts = RefCell::new(Vec::new());
        self.scale(copy, &|role, amount| {
            let least = if role == Role::Spread { 1_000_000 } else { 0 };
            amounts.borrow_mut().push((role, amount.saturating_sub(least)));
            amount
        });
        amounts.into_inner()
    }

    /// Improves a model by a factor.
    pub(super) fn improve(self, model: &mut Model, factor: u64) {
        self.part(model).improve(self.cost, factor);
        if matches!(self.cost, Cost::Bandwidth | Cost::Execution) {
            frontier::follow(model);
        }
    }
}
