//! The nodes of a model as selectors see them, which is known before a run.

use super::placement::{Machines, place};
use crate::consensus::path::Validation;
use crate::kernel::sorted::{SortedMap, SortedSet};
use crate::keys::group::{GroupBuilder, choice, flag, quantity, text, whole, with};
use crate::keys::tree::Node;
use crate::keys::units::Share;
use crate::model::intervention::Change;
use crate::model::{ChainModel, Model, NodesModel};
use crate::net::params::{LatencyTable, Role, Scope, Selector, ShareOf};
use crate::net::selection::{Candidate, ClassLabel, Roles};
use std::sync::OnceLock;

/// The region, hardware class, stake and roles of every node of a model, followed by those of the rollups' followers.
#[derive(Clone)]
pub struct Population {
    seed: u64,
    labels: Vec<ClassLabel>,
    nodes: Vec<Candidate>,
    /// The order in which shares take them.
    drawn: OnceLock<Vec<usize>>,
}

/// How each node validates the blocks of a chain; empty if the chain does not specify it.
pub fn validation_classes(model: &Model, chain: &ChainModel) -> Vec<Validation> {
    if chain.path.validation.is_empty() {
        return Vec::new();
    }
    let (population, mut classes) =
        (Population::of(model), vec![Validation::Execution; model.nodes.count as usize]);
    let services = [Role::Builder, Role::Relay, Role::Prover]
        .map(|role| Selector { role: Some(role), ..Selector::default() });
    for (scope, by) in chain
        .path
        .validation
        .iter()
        .copied()
        .chain(services.map(|selector| (selector.into(), Validation::Execution)))
    {
        classes
            .iter_mut()
            .zip(population.select(scope))
            .filter(|selection| selection.1)
            .for_each(|(class, _)| *class = by);
    }
    classes
}

impl Population {
    /// Draws the nodes as a run of `model` does. There are none if they cannot be placed, which such a run reports.
    pub fn of(model: &Model) -> Self {
        let machines = place(model).ok().and_then(|population| Machines::place(model, population).ok());
        let nodes = machines.map_or_else(Vec::new, |machines| {
            let stakes = machines.stakes(model).into_iter().chain(std::iter::repeat(0));
            let nodes = machines.placement.iter().zip(stakes).zip(machines.roles(model));
            let candidate = |((&(region, class), stake), roles): ((&(u16, u16), u64), Roles)| Candidate {
                region: region.into(),
                class: class.into(),
                stake,
                roles,
            };
            nodes.map(candidate).collect()
        });
        Self { nodes, ..Self::empty(model) }
    }

    /// A population without nodes.
    pub fn empty(model: &Model) -> Self {
        Self {
            seed: model.seed,
            labels: class_labels(&model.nodes),
            nodes: Vec::new(),
            drawn: OnceLock::new(),
        }
    }

    /// Overwrites the region, hardware class and stake of the first nodes with those that a run has recorded.
    pub(super) fn with_nodes(mut self, recorded: &[(usize, usize, u64)]) -> Self {
        let blank = Candidate { region: 0, class: 0, stake: 0, roles: Roles::default() };
        self.nodes.resize(self.nodes.len().max(recorded.len()), blank);
        for (node, record) in self.nodes.iter_mut().zip(recorded) {
            (node.region, node.class, node.stake) = *record;
        }
        Self { drawn: OnceLock::new(), ..self }
    }

    /// By node: whether a scope selects it.
    pub fn select(&self, scope: Scope) -> Vec<bool> {
        Selector::from(scope).select_with(&self.drawn, self.seed, &self.labels, &self.nodes)
    }

    /// Whether a scope selects a node. Only a share needs a pass over all nodes.
    pub fn contains(&self, scope: Scope, node: u32) -> bool {
        let selector = Selector::from(scope);
        self.nodes.get(node as usize).is_some_and(|candidate| selector.matches(&self.labels, node, candidate))
            && (selector.share.is_none() || self.select(scope)[node as usize])
    }

    /// The region and the hardware class of a node.
    pub fn site(&self, node: u32) -> Option<(usize, usize)> {
        self.nodes.get(node as usize).map(|candidate| (candidate.region, candidate.class))
    }

    /// How many of the `selected` nodes have a role, and how many nodes have it.
    pub fn with_role(&self, role: Role, selected: &[bool]) -> (usize, usize) {
        let all = self.nodes.iter().zip(selected).filter(|(node, _)| node.roles.contains(role));
        (all.clone().filter(|(_, is_selected)| **is_selected).count(), all.count())
    }

    /// The share that the `selected` nodes are of all that meet the conditions of `whole`, by the measure of its share.
    pub fn share(&self, selected: &[bool], whole: Selector) -> f64 {
        let weights = whole.weights(&self.labels, &self.nodes).into_iter().map(|weight| weight as f64);
        let held =
            weights.clone().zip(selected).fold(0.0, |sum, (weight, is)| if *is { sum + weight } else { sum });
        held / weights.sum::<f64>().max(1.0)
    }

    /// Why a change finds nothing to act on among the nodes that it selects.
    pub fn miss(&self, change: &Change, model: &Model) -> Option<String> {
        let scope = change.scope().filter(|scope| *scope != Scope::All)?;
        let selected = self.select(scope);
        let lacking = match change.unscoped() {
            Change::Partition { .. } if !selected.contains(&false) => {
                "fewer than all nodes, so nothing is cut off"
            }
            Change::Partition { .. } if !selected.contains(&true) => "node, so nothing is cut off",
            _ if matches!(Selector::from(scope).share, Some((_, 0))) => return None,
            _ if !selected.contains(&true) => "node",
            Change::Load { .. } if self.with_role(Role::Rpc, &selected).0 == 0 => "RPC node, and so no users",
            _ => return None,
        };
        Some(format!("{} selects no {lacking}", written_scope(scope, model).to_ron()))
    }

    /// A warning if a scope misses its share by more than a percentage point.
    pub fn inexact(&self, scope: Scope, model: &Model) -> Option<String> {
        let (selector, selected) = (Selector::from(scope), self.select(scope));
        let (measure, wanted_ppm) = selector.share?;
        let percent = 100.0 * self.share(&selected, selector);
        let whole = if measure == ShareOf::Nodes { "nodes" } else { "stake" };
        let most = || self.select(Scope::Where(Selector { share: Some((measure, 1_000_000)), ..selector }));
        let wanted = wanted_ppm as f64 / 1e4;
        ((percent - wanted).abs() > 1.0).then(|| {
            let why =
                if percent < wanted && most() == selected { "spares services" } else { "takes whole nodes" };
            format!(
                "{} selects {percent:.1} % of the {whole}, because it {why}",
                written_scope(scope, model).to_ron()
            )
        })
    }

    /// A warning about the roles that an outage hits without naming them.
    fn roles_hit(&self, scope: Scope, model: &Model) -> Option<String> {
        let selected = self.select(scope);
        let unnamed = Role::ALL.iter().filter(|role| Selector::from(scope).role != Some(**role));
        let hit: Vec<_> = unnamed
            .map(|role| (*role, self.with_role(*role, &selected)))
            .filter(|(_, (hit, _))| *hit > 0)
            .collect();
        // The RPC nodes of a chain's users have a warning of their own.
        let mut beacons = model.chains.iter().filter_map(|chain| chain.beacon.as_ref());
        let has_rpc_warning = model.rollups.is_empty() && beacons.all(|beacon| beacon.blob_pool.is_none());
        if hit.iter().all(|(role, _)| *role == Role::Rpc && has_rpc_warning) {
            return None;
        }
        let counts: Vec<_> =
            hit.iter().map(|(role, (hit, all))| format!("{hit} of {all} {}", role.plural())).collect();
        Some(format!("the outage of {} includes {}", written_scope(scope, model).to_ron(), counts.join(", ")))
    }

    /// A run's warnings about its selectors. Its seed and its live changes may differ from its scenario's.
    pub fn warnings(&self, model: &Model) -> Vec<String> {
        let (mut warnings, mut seen) = (SortedSet::new(), SortedSet::new());
        for change in model.interventions.iter().map(|made| &made.change) {
            let Some(scope) = change.scope().filter(|scope| *scope != Scope::All) else { continue };
            let is_outage = matches!(change, Change::Kill { .. } | Change::Churn { .. });
            let kind = [
                is_outage,
                matches!(change.unscoped(), Change::Partition { .. }),
                matches!(change.unscoped(), Change::Load { .. }),
            ];
            if !seen.insert((Selector::from(scope), kind)) {
                continue;
            }
            warnings.extend(self.miss(change, model).or_else(|| self.inexact(scope, model)));
            if is_outage {
                warnings.extend(self.roles_hit(scope, model));
            }
        }
        warnings.into_iter().collect()
    }
}

/// The machine and the client of every hardware class.
pub fn class_labels(nodes: &NodesModel) -> Vec<ClassLabel> {
    let mut first = SortedMap::new();
    let labels = nodes.hardware.iter().enumerate().map(|(index, (class, _))| ClassLabel {
        machine: *first.entry(&class.name).or_insert(index),
        client: nodes.client_of.get(index).copied().map(usize::from),
    });
    labels.collect()
}

/// A scope in scenario syntax.
pub fn written_scope(scope: Scope, model: &Model) -> Node {
    let region = |region: usize| text(&region_name(&model.network.latency, region));
    let hardware = |class: usize| text(model.nodes.hardware.get(class).map_or("?", |(class, _)| &class.name));
    let client =
        |client: usize| text(model.nodes.clients.get(client).map_or("?", |(client, _)| &client.name));
    let share =
        |name: &str, ppm: u64| GroupBuilder::default().with("share", quantity(Share(ppm))).choice(name);
    let selector = Selector::from(scope);
    match (Scope::from(selector), selector.share) {
        (Scope::All, _) => choice("All"),
        (Scope::Region(index), _) => with("Region", region(index)),
        (Scope::Node(node), _) => with("Node", whole(node)),
        (Scope::Nodes { share_ppm }, _) => share("Nodes", share_ppm),
        (Scope::Client(index), _) => with("Client", client(index)),
        (Scope::Hardware(index), _) => with("Hardware", hardware(index)),
        (_, Some((ShareOf::Stake, ppm))) if Selector { share: None, ..selector } == Selector::default() => {
            share("Stake", ppm)
        }
        (_, part) => {
            let key = if matches!(part, Some((ShareOf::Nodes, _))) { "node_share" } else { "stake_share" };
            let with_services =
                matches!(part, Some((ShareOf::StakeWithServices, _))) && selector.role.is_none();
            GroupBuilder::default()
                .maybe("region", selector.region.map(region))
                .maybe("hardware", selector.hardware.map(hardware))
                .maybe("client", selector.client.map(client))
                .maybe("role", selector.role.map(|role| choice(&format!("{role:?}"))))
                .maybe("node", selector.node.map(whole))
                .maybe(key, part.map(|(_, ppm)| quantity(Share(ppm))))
                .maybe("services", with_services.then(|| flag(true)))
                .maybe("after", (selector.after_ppm > 0).then(|| quantity(Share(selector.after_ppm))))
                .choice("Where")
        }
    }
}

/// The name of a region of a latency table.
pub fn region_name(latency: &LatencyTable, region: usize) -> String {
    latency.regions.get(region).map_or_else(|| format!("region {region}"), |region| region.name.clone())
}
