//! All protocols, and the choice of one per topic. A new one is a module of `gossip`, a variant of [`Protocol`], a line in
//! `dispatch!` and one in [`Protocol::new`].

use super::announce::Announce;
use super::coded::Coded;
use super::columns::CustodyColumns;
use super::direct::DirectSend;
use super::external::ExternalGossip;
use super::flood::Flood;
use super::gossipsub::Gossipsub;
use super::{Dissemination, Event, Fabric, Item, ItemHandle, Moment, chunks};
use crate::kernel::prefetch::PrefetchPass;
use crate::net::message::wire;
use sim_model::gossip::params::{ChunksPlan, GossipPlan, MeshRecord};
use sim_model::kernel::ExtensionPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::net::message::Topic;

/// A dissemination protocol.
#[derive(Clone)]
enum Protocol {
    Flood(Flood),
    Gossipsub(Box<Gossipsub>),
    Coded(Box<Coded>),
    Direct(DirectSend),
    Announce(Box<Announce>),
    External(ExternalGossip),
}

/// Splits items before a protocol carries the parts.
#[derive(Clone)]
enum Cutter {
    Chunks(ChunksPlan),
    Columns(CustodyColumns),
}

macro_rules! dispatch {
    ($protocol:expr, $inner:ident => $answer:expr) => {
        match $protocol {
            Protocol::Flood($inner) => $answer,
            Protocol::Gossipsub($inner) => $answer,
            Protocol::Coded($inner) => $answer,
            Protocol::Direct($inner) => $answer,
            Protocol::Announce($inner) => $answer,
            Protocol::External($inner) => $answer,
        }
    };
}

impl Protocol {
    fn new(plan: &GossipPlan, fabric: &Fabric, externals: &[(ExtensionPlan, ExternalGossip)]) -> Self {
        match plan.carrier() {
            GossipPlan::External(extension) => {
                let made = externals.iter().find(|(plan, _)| plan == extension);
                Self::External(made.expect("`Simulation::with_resources` makes extensions").1.clone())
            }
            GossipPlan::Flood => Self::Flood(Flood::new(fabric)),
            GossipPlan::Gossipsub(gossipsub) => {
                Self::Gossipsub(Box::new(Gossipsub::new(gossipsub.clone(), fabric)))
            }
            GossipPlan::Coded(coded) => Self::Coded(Box::new(Coded::new(coded.clone(), fabric))),
            GossipPlan::Announce(announce) => {
                Self::Announce(Box::new(Announce::new(announce.clone(), fabric)))
            }
            GossipPlan::Direct
            | GossipPlan::Chunks(_)
            | GossipPlan::Segments(..)
            | GossipPlan::Columns(_) => Self::Direct(DirectSend),
        }
    }
}

impl Cutter {
    fn new(plan: &GossipPlan, fabric: &Fabric) -> Option<Self> {
        match plan {
            GossipPlan::Chunks(chunks) | GossipPlan::Segments(chunks, _) => {
                Some(Self::Chunks(chunks.clone()))
            }
            GossipPlan::Columns(columns) => Some(Self::Columns(CustodyColumns::new(columns, fabric))),
            _ => None,
        }
    }

    fn cut(&self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) -> Vec<ItemHandle> {
        match self {
            Self::Chunks(plan) => chunks::cut(plan, fabric, now, node, slot),
            Self::Columns(columns) => columns.cut(fabric, now, node, slot),
        }
    }
}

/// A protocol for each topic. At most one of them keeps a mesh: timers and messages that name no item are its own.
#[derive(Clone)]
pub struct ByTopic {
    protocols: Vec<Protocol>,
    /// By topic: the protocol's index.
    protocol_indices: [u8; Topic::COUNT],
    /// By topic: how items are split, if at all.
    cutters: [Option<Cutter>; Topic::COUNT],
    /// The index of the one with a mesh, or else 0.
    meshed: u8,
}

impl ByTopic {
    /// `main` for everything but the topics in `by_topic`.
    ///
    /// # Panics
    /// If one of them is an extension.
    pub fn new(main: &GossipPlan, by_topic: &[(Topic, GossipPlan)], fabric: &Fabric) -> Self {
        Self::with_extensions(main, by_topic, fabric, &[])
    }

    /// The same with instances of the extensions that the plans name.
    pub(crate) fn with_extensions(
        main: &GossipPlan,
        by_topic: &[(Topic, GossipPlan)],
        fabric: &Fabric,
        externals: &[(ExtensionPlan, ExternalGossip)],
    ) -> Self {
        let mut plans = vec![main.carrier()];
        let mut protocol_indices = [0; Topic::COUNT];
        let cutter = Cutter::new(main, fabric);
        // Other topics could not be read from a few columns.
        let whole = |topic: usize| topic != Topic::Block as usize && topic != Topic::Payload as usize;
        let mut cutters = std::array::from_fn(|topic| {
            cutter.clone().filter(|cutter| !(matches!(cutter, Cutter::Columns(_)) && whole(topic)))
        });
        for (topic, plan) in by_topic {
            let known = plans.iter().position(|known| *known == plan.carrier());
            protocol_indices[*topic as usize] = known.unwrap_or(plans.len()) as u8;
            cutters[*topic as usize] = Cutter::new(plan, fabric);
            if known.is_none() {
                plans.push(plan.carrier());
            }
        }
        let meshed = plans.iter().position(|plan| plan.mesh().is_some());
        let mut protocols: Vec<Protocol> =
            plans.into_iter().map(|plan| Protocol::new(plan, fabric, externals)).collect();
        for (topic, index) in protocol_indices.into_iter().enumerate() {
            let plan =
                by_topic.iter().find(|(listed, _)| *listed as usize == topic).map_or(main, |(_, plan)| plan);
            if let (GossipPlan::Segments(_, pushing), Protocol::Gossipsub(mesh)) =
                (plan, &mut protocols[usize::from(index)])
            {
                mesh.set_pushing(topic, *pushing);
            }
        }
        Self { protocols, protocol_indices, cutters, meshed: meshed.unwrap_or(0) as u8 }
    }

    fn at(&self, topic: Topic) -> &Protocol {
        &self.protocols[usize::from(self.protocol_indices[topic as usize])]
    }

    fn at_mut(&mut self, fabric: &Fabric, slot: ItemHandle) -> &mut Protocol {
        &mut self.protocols[usize::from(self.protocol_indices[fabric.item(slot).topic as usize])]
    }

    /// Whether the item is split, so that only its parts are forwarded.
    fn is_cut(&self, fabric: &Fabric, slot: ItemHandle) -> bool {
        let item = fabric.item(slot);
        item.parts > 0 && self.cutters[item.topic as usize].is_some()
    }

    fn meshed(&self) -> &Protocol {
        &self.protocols[usize::from(self.meshed)]
    }

    fn meshed_mut(&mut self) -> &mut Protocol {
        &mut self.protocols[usize::from(self.meshed)]
    }
}

impl Dissemination for ByTopic {
    fn start(&mut self, fabric: &mut Fabric) {
        self.protocols.iter_mut().for_each(|protocol| dispatch!(protocol, inner => inner.start(fabric)));
    }

    fn prefetch(&self, node: NodeId) {
        dispatch!(self.meshed(), inner => inner.prefetch(node));
    }

    fn prefetch_step(&self, node: NodeId, may_send: bool, step: PrefetchPass) {
        dispatch!(self.meshed(), inner => inner.prefetch_step(node, may_send, step));
    }

    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        let item = fabric.item(slot);
        let parts = match &self.cutters[item.topic as usize] {
            // A node that derived the item locally need not send it: its parts arrive anyway.
            Some(_) if item.parts > 0 => return,
            Some(cutter) if item.subnet.is_none() => cutter.cut(fabric, now, node, slot),
            _ => vec![slot],
        };
        dispatch!(self.at_mut(fabric, slot), inner => inner.publish_parts(fabric, now, node, &parts));
    }

    fn identified(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if !self.is_cut(fabric, slot) {
            dispatch!(self.at_mut(fabric, slot), inner => inner.identified(fabric, now, node, slot, from));
        }
    }

    fn received(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if self.is_cut(fabric, slot) {
            return;
        }
        dispatch!(self.at_mut(fabric, slot), inner => inner.received(fabric, now, node, slot, from));
    }

    fn duplicate(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        dispatch!(self.at_mut(fabric, slot), inner => inner.duplicate(fabric, now, node, slot, from));
    }

    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if self.is_cut(fabric, slot) {
            return;
        }
        dispatch!(self.at_mut(fabric, slot), inner => inner.forward(fabric, now, node, slot, from));
    }

    fn part(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        part: ItemHandle,
        from: NodeId,
        is_enough: bool,
    ) -> bool {
        dispatch!(self.at_mut(fabric, part), inner => inner.part(fabric, now, node, part, from, is_enough))
    }

    fn look_after(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        dispatch!(self.at_mut(fabric, slot), inner => inner.look_after(fabric, now, node, slot));
    }

    fn control(&mut self, fabric: &mut Fabric, event: &Event) {
        let names_item = (wire::ITEM_CONTROL..wire::LIST).contains(&event.aux());
        let protocol =
            if names_item { self.at_mut(fabric, ItemHandle(event.payload)) } else { self.meshed_mut() };
        dispatch!(protocol, inner => inner.control(fabric, event));
    }

    fn timer(&mut self, fabric: &mut Fabric, event: &Event) {
        dispatch!(self.meshed_mut(), inner => inner.timer(fabric, event));
    }

    fn uplink(&mut self, fabric: &mut Fabric, event: &Event) {
        dispatch!(self.meshed_mut(), inner => inner.uplink(fabric, event));
    }

    fn mesh(&self) -> Option<MeshRecord> {
        dispatch!(self.meshed(), inner => inner.mesh())
    }

    fn waiting(&self, fabric: &Fabric, node: NodeId, f: &mut dyn FnMut(u32, ItemHandle)) {
        dispatch!(self.meshed(), inner => inner.waiting(fabric, node, f));
    }

    fn mesh_of(&self, node: NodeId, f: &mut dyn FnMut(u32)) {
        dispatch!(self.meshed(), inner => inner.mesh_of(node, f));
    }

    fn fault(&self) -> Option<&str> {
        self.protocols.iter().find_map(|protocol| dispatch!(protocol, inner => inner.fault()))
    }

    fn keeps(&self, now_ns: u64, slot: ItemHandle, item: &Item) -> bool {
        dispatch!(self.at(item.topic), inner => inner.keeps(now_ns, slot, item))
    }
}
