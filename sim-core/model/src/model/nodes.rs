//! The nodes as the simulation reads them.

use crate::execution::params::{ClientPlan, CostProfile};
use crate::execution::profile;
use crate::kernel::shared_list::SharedList;
use crate::model::run::{PlacedPlan, StakePlan};
use crate::net::params::HardwareClass;
use serde::{Deserialize, Serialize};

/// The nodes' number, location, hardware and stake.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodesModel {
    /// Number of nodes.
    pub count: u32,
    /// Shares of the nodes by region; indices into the latency table's regions. Weights are relative.
    pub region_weights: Vec<(usize, u64)>,
    /// Hardware classes and their relative weights.
    pub hardware: SharedList<(HardwareClass, u64)>,
    /// Distribution of stake over the nodes.
    pub stake: StakePlan,
    /// Relative weights of the hardware classes in some regions. Other regions use those
    /// of `hardware`.
    #[serde(default)]
    pub hardware_by_region: Vec<(usize, Vec<u64>)>,
    /// Node placement read from a table.
    #[serde(default)]
    pub placed: Option<PlacedPlan>,
    /// Execution clients with their relative weights; empty if all nodes run the same one. With clients, `hardware` has one
    /// entry per machine and client, ordered by machine and then by client.
    #[serde(default)]
    pub clients: Vec<(ClientPlan, u64)>,
    /// The client of each entry of `hardware`.
    #[serde(default)]
    pub client_of: SharedList<u16>,
}

impl NodesModel {
    /// The client of a hardware class's nodes; `None` if all nodes run the same one.
    pub fn client(&self, class: usize) -> Option<&str> {
        self.clients.get(usize::from(*self.client_of.get(class)?)).map(|(client, _)| client.name.as_str())
    }

    /// Whether some of them run a client that overlaps the stages of a block, if this is the profile of their chain.
    pub fn run_clients(&self, profile: &CostProfile) -> bool {
        self.runs(profile, profile::is_client)
    }

    /// Whether the cost profile of some of them has a property, if this is the profile of their chain.
    pub fn runs(&self, profile: &CostProfile, property: fn(&CostProfile) -> bool) -> bool {
        match self.clients.as_slice() {
            [] => property(profile),
            clients => clients.iter().any(|(client, _)| property(&client.profile)),
        }
    }

    /// The position of the hardware class with this name.
    pub fn class_named(&self, name: &str) -> Option<usize> {
        self.hardware.iter().position(|(class, _)| class.name == name)
    }

    /// Adds a class that only rollup machines use. Its share of the nodes is zero.
    pub fn add_class(&mut self, class: &HardwareClass) {
        if self.class_named(&class.name).is_some() {
            return;
        }
        for client in 0..self.clients.len().max(1) {
            self.hardware.push((class.clone(), 0));
            self.hardware_by_region.iter_mut().for_each(|(_, weights)| weights.push(0));
            self.client_of.extend((!self.clients.is_empty()).then_some(client as u16));
        }
    }

    /// The hardware classes that nodes are drawn from.
    pub fn drawn_classes(&self) -> impl Iterator<Item = &HardwareClass> {
        let is_regional =
            |class: usize| self.hardware_by_region.iter().any(|(_, weights)| weights[class] > 0);
        let classes = self.hardware.iter().enumerate();
        classes
            .filter(move |(class, (_, weight))| *weight > 0 || is_regional(*class))
            .map(|(_, (class, _))| class)
    }

    /// These nodes without its clients.
    pub fn machines(&self) -> Self {
        let Some((_, first)) = self.clients.first().filter(|_| !self.client_of.is_empty()) else {
            return self.clone();
        };
        let (first, count) = ((*first).max(1), self.clients.len());
        let weights = |all: &[u64]| all.iter().step_by(count).map(|weight| weight / first).collect();
        let hardware = self.hardware.iter().step_by(count);
        let placed = self.placed.clone().map(|placed| PlacedPlan {
            classes: placed.classes.iter().map(|class| class / count as u16).collect(),
            ..placed
        });
        Self {
            hardware: hardware.map(|(class, weight)| (class.clone(), weight / first)).collect(),
            hardware_by_region: self
                .hardware_by_region
                .iter()
                .map(|(r, classes)| (*r, weights(classes)))
                .collect(),
            placed,
            clients: Vec::new(),
            client_of: SharedList::default(),
            ..self.clone()
        }
    }
}
