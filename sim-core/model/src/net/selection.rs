//! The selector of nodes, into which every [`Scope`] resolves.
//!
//! A selection depends only on the seed and on what the nodes are, never on the time or on which nodes are down. So
//! `Restore` undoes a `Kill` with the same scope.

use super::params::Scope;
use crate::kernel::random::{Purpose, draw};
use crate::keys::Settings;
use serde::{Deserialize, Serialize};
use std::sync::OnceLock;

/// The nodes that meet all given conditions, or a share of them. The default selects every node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Selector {
    /// A position in the latency table.
    pub region: Option<usize>,
    /// A position in the model's `nodes.hardware`. It stands for that machine with every client.
    pub hardware: Option<usize>,
    /// A position in the model's `nodes.clients`.
    pub client: Option<usize>,
    /// A role that the nodes have, among others.
    pub role: Option<Role>,
    /// A node's number.
    pub node: Option<u32>,
    /// The share of the matching nodes to take, in parts per million of what it measures. They are taken in an order drawn
    /// from the seed, so a larger share contains a smaller one.
    pub share: Option<(ShareOf, u64)>,
    /// The share that is skipped before that one is taken, parts per million. The two have no node in common.
    #[serde(skip_serializing_if = "crate::kernel::encode::is_default")]
    pub after_ppm: u64,
}

/// What the share of a [`Selector`] measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ShareOf {
    /// The number of nodes. Followers count only if the selector names their role.
    Nodes,
    /// The stake. Unless the selector names a role, services are spared, and nodes with another role come last.
    Stake,
    /// The stake, whatever roles its nodes have.
    StakeWithServices,
}

/// What a node does besides validating.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Settings)]
pub enum Role {
    /// Builds blocks or payloads for proposers.
    Builder,
    /// Holds a builder's block until the proposer has signed it.
    Relay,
    /// Proves the execution of blocks of the L1.
    Prover,
    /// Sequences rollups.
    Sequencer,
    /// Follows rollups, outside the network of the L1.
    Follower,
    /// Takes transactions from the users of a chain or of rollups, or blob transactions.
    Rpc,
    /// Hosts the attester or the relayers of bridges.
    Bridge,
    /// Hosts an arbitrageur, a searcher or a liquidity provider.
    Trader,
}

impl Role {
    /// All roles.
    pub const ALL: &[Self] = &[
        Self::Builder,
        Self::Relay,
        Self::Prover,
        Self::Sequencer,
        Self::Follower,
        Self::Rpc,
        Self::Bridge,
        Self::Trader,
    ];

    /// Whether its nodes run on machines that were chosen for it, and that have exactly the speed of their hardware class.
    pub fn is_dedicated(self) -> bool {
        matches!(self, Self::Builder | Self::Relay | Self::Prover | Self::Sequencer | Self::Follower)
    }

    /// The name of its nodes in a sentence.
    pub fn plural(self) -> &'static str {
        match self {
            Self::Builder => "builders",
            Self::Relay => "relays",
            Self::Prover => "provers",
            Self::Sequencer => "sequencers",
            Self::Follower => "followers",
            Self::Rpc => "RPC nodes",
            Self::Bridge => "bridge nodes",
            Self::Trader => "traders' nodes",
        }
    }
}

/// A set of roles.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Roles(u16);

impl Roles {
    /// Adds a role.
    pub fn insert(&mut self, role: Role) {
        self.0 |= 1 << role as u16;
    }

    /// Whether a role is among them.
    pub fn contains(self, role: Role) -> bool {
        self.0 >> role as u16 & 1 == 1
    }

    /// The other roles are side jobs of validators. In a small network nearly every node has one, so they cannot be spared.
    fn is_service(self) -> bool {
        [Role::Builder, Role::Relay, Role::Prover, Role::Sequencer]
            .into_iter()
            .any(|role| self.contains(role))
    }
}

/// What a hardware class stands for, where there is one for every machine with every client.
#[derive(Clone, Copy)]
pub struct ClassLabel {
    /// The first class with the same machine.
    pub machine: usize,
    /// The position of the client, if the scenario has clients.
    pub client: Option<usize>,
}

/// What a selector asks about a node.
#[derive(Clone, Copy)]
pub struct Candidate {
    /// The position of its region.
    pub region: usize,
    /// The position of its class.
    pub class: usize,
    /// Its stake.
    pub stake: u64,
    /// Its roles.
    pub roles: Roles,
}

impl From<Scope> for Selector {
    fn from(scope: Scope) -> Self {
        let all = Self::default();
        match scope {
            Scope::All => all,
            Scope::Region(region) => Self { region: Some(region), ..all },
            Scope::Node(node) => Self { node: Some(node), ..all },
            Scope::Nodes { share_ppm } => Self { share: Some((ShareOf::Nodes, share_ppm)), ..all },
            Scope::Stake { share_ppm } => {
                Self { share: Some((ShareOf::StakeWithServices, share_ppm)), ..all }
            }
            Scope::Client(client) => Self { client: Some(client), ..all },
            Scope::Hardware(class) => Self { hardware: Some(class), ..all },
            Scope::Where(selector) => selector,
        }
    }
}

/// Gives the short form where there is one, so that equal selectors make equal scopes.
impl From<Selector> for Scope {
    fn from(selector: Selector) -> Self {
        let short = [
            Some(Self::All),
            selector.region.map(Self::Region),
            selector.node.map(Self::Node),
            selector.share.map(|(_, share_ppm)| Self::Nodes { share_ppm }),
            selector.share.map(|(_, share_ppm)| Self::Stake { share_ppm }),
            selector.client.map(Self::Client),
            selector.hardware.map(Self::Hardware),
        ];
        short
            .into_iter()
            .flatten()
            .find(|scope| Selector::from(*scope) == selector)
            .unwrap_or(Self::Where(selector))
    }
}

impl Scope {
    /// Whether it selects nodes by their role as sequencers.
    pub fn names_sequencers(self) -> bool {
        Selector::from(self).role == Some(Role::Sequencer)
    }
}

impl Selector {
    /// Whether the roles of the nodes decide which of them it selects.
    pub(crate) fn depends_on_roles(&self) -> bool {
        self.role.is_some() || self.spares_services()
    }

    pub(crate) fn spares_services(&self) -> bool {
        self.role.is_none() && matches!(self.share, Some((ShareOf::Stake, _)))
    }

    /// Whether a node meets the conditions. Without `labels`, every class is a machine of its own.
    pub fn matches(&self, labels: &[ClassLabel], number: u32, node: &Candidate) -> bool {
        let machine = |class: usize| labels.get(class).map_or(class, |label| label.machine);
        let client = || labels.get(node.class).and_then(|label| label.client);
        self.region.is_none_or(|wanted| wanted == node.region)
            && self.hardware.is_none_or(|wanted| machine(wanted) == machine(node.class))
            && self.client.is_none_or(|wanted| client() == Some(wanted))
            && self.role.is_none_or(|wanted| node.roles.contains(wanted))
            && self.node.is_none_or(|wanted| wanted == number)
    }

    /// By node: what it adds to the whole that a share is taken of.
    pub fn weights(&self, labels: &[ClassLabel], nodes: &[Candidate]) -> Vec<u64> {
        let weight = |node: &Candidate| match self.share {
            None => 1,
            Some((ShareOf::Nodes, _)) => {
                u64::from(self.role.is_some() || !node.roles.contains(Role::Follower))
            }
            Some((ShareOf::Stake | ShareOf::StakeWithServices, _)) => node.stake,
        };
        let nodes = (0..).zip(nodes);
        nodes
            .map(|(number, node)| if self.matches(labels, number, node) { weight(node) } else { 0 })
            .collect()
    }

    /// By node: whether it is selected. A share is the prefix of a random order whose weight is nearest to it, less the prefix
    /// that it comes after.
    pub fn select(&self, seed: u64, labels: &[ClassLabel], nodes: &[Candidate]) -> Vec<bool> {
        self.select_with(&OnceLock::new(), seed, labels, nodes)
    }

    /// The same, and keeps the random order in `drawn` for further selections among these nodes.
    pub(crate) fn select_with(
        &self,
        drawn: &OnceLock<Vec<usize>>,
        seed: u64,
        labels: &[ClassLabel],
        nodes: &[Candidate],
    ) -> Vec<bool> {
        let mut selected = vec![false; nodes.len()];
        let Some((_, share_ppm)) = self.share else {
            let (first, count) = self.node.map_or((0, nodes.len()), |node| (node as usize, 1));
            for (number, node) in nodes.iter().enumerate().skip(first).take(count) {
                selected[number] = self.matches(labels, number as u32, node);
            }
            return selected;
        };
        let drawn = drawn.get_or_init(|| {
            let mut order: Vec<usize> = (0..nodes.len()).collect();
            order.sort_by_cached_key(|node| draw(seed, Purpose::FAULT, *node as u64, 0));
            order
        });
        let weights = self.weights(labels, nodes);
        let roles = |node: usize| if self.spares_services() { nodes[node].roles } else { Roles::default() };
        let eligible = drawn.iter().copied().filter(|node| weights[*node] > 0 && !roles(*node).is_service());
        let (plain, with_roles): (Vec<_>, Vec<_>) =
            eligible.partition(|node| roles(*node) == Roles::default());
        let total: u128 = weights.iter().copied().map(u128::from).sum();
        let [passed, wanted] = [self.after_ppm, self.after_ppm.saturating_add(share_ppm)]
            .map(|ppm| total.saturating_mul(ppm.into()));
        let mut before = 0;
        for node in plain.into_iter().chain(with_roles) {
            let weight = u128::from(weights[node]) * 1_000_000;
            selected[node] = (passed + 1..=wanted).contains(&(before + weight / 2));
            before += weight;
        }
        selected
    }
}
