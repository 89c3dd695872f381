//! Nodes that fail and come back.
//!
//! **Captures.** A node that is down neither sends nor receives. When it fails, messages not fully sent or not fully received are lost;
//! those it has fully sent arrive. A message is lost if any of its bits reach the node while it is down. The node keeps what it had.
//! Bytes that never left their sender count
//! neither as sent nor as lost, so every byte sent is received, lost or in flight.
//!
//! **Leaves out.** Neighbours that notice: they keep sending to it, and their uplinks carry it. Partial
//! failures, lost disks.

use super::Fabric;
use super::changes::NetworkChanges;
use super::outgoing::{Outgoing, spread_of};
use crate::kernel::event::{Event, EventKind, Moment};
use crate::net::items::ItemHandle;
use crate::net::message::{class, timer, wire};
use sim_model::kernel::ids::NodeId;
use sim_model::net::message::MessageKind;
use sim_model::net::params::Scope;

impl Fabric {
    /// Takes nodes down at `at_ns`; everything before it must have happened and nothing at it. Returns the
    /// nodes that were up, and their own pending events (timers, waits for the uplink), which are the
    /// caller's from now on.
    pub fn fail(&mut self, at_ns: u64, scope: Scope) -> (Vec<NodeId>, Vec<Event>) {
        let selected = self.select(scope);
        let up = |node: &NodeId| selected[node.index()] && !self.nodes[node.index()].down;
        self.fail_nodes(at_ns, (0..self.machine_count()).map(NodeId).filter(up).collect())
    }

    /// The same for machines that are up, in order.
    pub(crate) fn fail_nodes(&mut self, at_ns: u64, failing: Vec<NodeId>) -> (Vec<NodeId>, Vec<Event>) {
        let unsent = self.unsent_bytes(at_ns, 0..self.machine_count());
        let mut changes = self.take_changes();
        let mut hit = vec![false; self.nodes.len()];
        let mut lost = Vec::new();
        for node in &failing {
            hit[node.index()] = true;
            self.parts.forget_queue(*node);
            changes.outages.entry(node.0).or_default().push((at_ns, u64::MAX));
            let backlog_ns = self.backlog_ns(node.index(), at_ns);
            self.books.total_mut(node.index()).deduct(unsent[node.index()], backlog_ns);
            if let Some(connections) = &mut self.connections {
                connections.release(node.index());
            }
            let hot = &mut self.nodes[node.index()];
            hot.down = true;
            hot.up_free_ns = hot.up_free_ns.min(at_ns);
            hot.downlink.fail(at_ns);
            let streams =
                self.sharing.as_mut().map_or_else(Vec::new, |links| links.fail(node.index(), at_ns));
            let pending = |m: Outgoing| {
                let kind = EventKind::new(class::ARRIVE, m.aux);
                Event::at(Moment::default(), kind, m.to, m.from, 0, m.payload)
            };
            lost.extend(streams.into_iter().map(pending));
            lost.extend(self.inboxes.iter_mut().flat_map(|inboxes| inboxes.fail(*node)));
        }
        let (mut pending, mut suspended) = (Vec::new(), Vec::new());
        let is_concerned = |event: &Event| {
            hit[event.destination().index()] || event.class() == class::ARRIVE && hit[event.source.index()]
        };
        for event in self.scheduler.extract(&is_concerned) {
            let (from, to) = (event.source.index(), event.destination().index());
            let list = match event.class() {
                class::ARRIVE if hit[from] && self.left_in(&changes, &event) > at_ns => &mut lost,
                class::ARRIVE => &mut pending,
                class::DELIVER if hit[to] => &mut lost,
                class::DELIVER => &mut pending,
                class::STREAM if hit[to] => continue,
                class::TIMER if hit[to] && event.aux() == timer::HOST => continue,
                _ if hit[to] => &mut suspended,
                _ => &mut pending,
            };
            list.push(event);
        }
        self.scheduler.put_back(&pending);
        self.changes = Some(changes);
        for event in &lost {
            if event.class() == class::DELIVER && event.aux() < wire::DIRECT {
                let (slot, node) = (ItemHandle(event.payload), event.destination().index());
                self.items.forget_arrival(slot, node, event.source);
            }
            self.lose(event);
        }
        // These messages were counted as lost in full, but only what had left of them is.
        if let Some(changes) = &mut self.changes {
            for node in &failing {
                changes.lost.iter_mut().zip(unsent[node.index()]).for_each(|(lost, unsent)| *lost -= unsent);
            }
        }
        self.expect(at_ns);
        (failing.into_iter().filter(|node| node.0 < self.node_count).collect(), suspended)
    }

    /// When the last bit of a pending message leaves its sender, ns.
    fn left_in(&self, changes: &NetworkChanges, event: &Event) -> u64 {
        changes.left_ns(event).unwrap_or_else(|| self.left_ns(event))
    }

    /// Brings nodes back at `at_ns`: those that were down.
    pub fn recover(&mut self, at_ns: u64, scope: Scope) -> Vec<NodeId> {
        let selected = self.select(scope);
        let down = |node: &NodeId| selected[node.index()] && self.nodes[node.index()].down;
        self.recover_nodes(at_ns, (0..self.machine_count()).map(NodeId).filter(down).collect())
    }

    /// The same for machines that are down, in order.
    pub(crate) fn recover_nodes(&mut self, at_ns: u64, back: Vec<NodeId>) -> Vec<NodeId> {
        let mut changes = self.take_changes();
        for node in &back {
            self.nodes[node.index()].down = false;
            if let Some((_, until_ns)) = changes.outages.get_mut(&node.0).and_then(|list| list.last_mut()) {
                *until_ns = at_ns;
            }
        }
        self.changes = Some(changes);
        back.into_iter().filter(|node| node.0 < self.node_count).collect()
    }

    /// Sets whether a node forwards what it receives from now on.
    pub(crate) fn set_forwarding(&mut self, node: NodeId, forwards: bool) {
        if forwards != self.forwards(node) {
            self.mute.resize(self.node_count as usize, false);
            self.mute[node.index()] = !forwards;
        }
    }

    /// Whether a node forwards and announces what it receives.
    #[inline]
    pub(crate) fn forwards(&self, node: NodeId) -> bool {
        self.mute.get(node.index()) != Some(&true)
    }

    /// Cuts the selected nodes off from the others.
    pub(crate) fn split(&mut self, scope: Scope) {
        let sides = self.select(scope);
        let mut changes = self.take_changes();
        changes.splits.begin(sides);
        self.changes = Some(changes);
    }

    /// Ends all partitions.
    pub(crate) fn heal(&mut self, at_ns: u64) {
        self.changes.iter_mut().for_each(|changes| changes.splits.heal(at_ns));
    }

    /// Whether the network has been partitioned at any time since `ns`.
    #[inline]
    pub(crate) fn was_split_since(&self, ns: u64) -> bool {
        self.changes.as_ref().is_some_and(|changes| changes.splits.any_since(ns))
    }

    /// Whether a partition has separated two nodes at any time since `ns`.
    pub(crate) fn were_apart_since(&self, ends: [NodeId; 2], ns: u64) -> bool {
        self.changes.as_ref().is_some_and(|changes| changes.splits.separate(ends, ns))
    }

    /// Whether a node may lack messages, because it has been down or the network has been partitioned.
    pub(crate) fn may_have_missed(&self, node: NodeId) -> bool {
        self.was_down(node) || self.was_split_since(0)
    }

    /// When a node's latest outage ended, ns; `u64::MAX` while it lasts.
    fn back_ns(&self, node: NodeId) -> Option<u64> {
        Some(self.changes.as_ref()?.outages.get(&node.0)?.last()?.1)
    }

    /// The receiver of an arriving message was down, or cut off from its sender, at some time after its first bit came.
    #[inline(never)]
    pub(super) fn missed_bits(&self, event: &Event) -> bool {
        let first_ns = event.time.0 - spread_of(event.sequence);
        self.back_ns(event.destination()).is_some_and(|back_ns| back_ns > first_ns)
            || self.were_apart_since([event.source, event.destination()], first_ns)
    }

    /// Neither node has been down or cut off from the other since `since_ns`, so nothing sent between them since then has been lost.
    pub(crate) fn stayed_connected(&self, ends: [NodeId; 2], since_ns: u64) -> bool {
        ends.into_iter().all(|node| self.back_ns(node).is_none_or(|back_ns| back_ns <= since_ns))
            && !self.were_apart_since(ends, since_ns)
    }

    /// A message is lost: nothing waits for it any more.
    #[cold]
    pub(super) fn lose(&mut self, event: &Event) {
        let aux = event.aux();
        let (mut kind, bytes) = (MessageKind::Control, self.bytes_of(event));
        match aux {
            wire::DIRECT => {
                kind = self.direct[event.payload as usize].kind;
                self.direct_free.push(event.payload);
            }
            wire::LIST..wire::CONTROL => self.release_list(event.payload),
            wire::CONTROL.. => {}
            _ => {
                let item = self.items.get_mut(ItemHandle(event.payload));
                item.in_flight -= 1;
                if aux < wire::DIRECT {
                    kind = item.kind;
                }
            }
        }
        let mut changes = self.take_changes();
        changes.lost[kind as usize] += bytes;
        self.changes = Some(changes);
    }

    /// For items published before `before_ns` that only offline nodes lack, or that met a partition, reduces the audience to the
    /// holders, so that they are not kept for nodes that may never return.
    pub(super) fn write_off(&mut self, before_ns: u64) {
        let Some(changes) = &self.changes else { return };
        let is_down = |outages: &[(u64, u64)]| outages.last().is_some_and(|(_, until)| *until == u64::MAX);
        let down: Vec<u32> = changes
            .outages
            .range(..self.node_count)
            .filter(|(_, list)| is_down(list))
            .map(|(node, _)| *node)
            .collect();
        if down.is_empty() && changes.splits.is_empty() {
            return;
        }
        let gone = |slot: &ItemHandle| {
            let item = self.item(*slot);
            let carries = |node: u32| {
                let subnets = self.subnets.as_ref().zip(item.subnet);
                subnets.is_none_or(|(subnets, subnet)| subnets.has(node, subnet))
            };
            let misses = |node: &&u32| carries(**node) && !self.has(NodeId(**node), *slot);
            item.published_ns < before_ns
                && item.in_flight == 0
                && item.holders < item.audience
                && (self.was_split_since(item.published_ns)
                    || item.holders + down.iter().filter(misses).count() as u32 >= item.audience)
        };
        let gone: Vec<ItemHandle> = self.items.live().filter(gone).collect();
        for slot in gone {
            let item = self.items.get_mut(slot);
            item.audience = item.holders;
        }
    }

    /// Whether the node is down.
    pub fn is_down(&self, node: NodeId) -> bool {
        self.nodes[node.index()].down
    }

    /// Some node has been down, or the network has been partitioned: messages may be missing somewhere.
    pub fn had_outage(&self) -> bool {
        self.changes.as_ref().is_some_and(|c| !c.outages.is_empty() || !c.splits.is_empty())
    }

    /// Whether the node has ever been down.
    pub fn was_down(&self, node: NodeId) -> bool {
        self.changes.as_ref().is_some_and(|c| c.outages.contains_key(&node.0))
    }

    /// For how long a node was down between two moments, ns.
    pub fn down_ns(&self, node: NodeId, from_ns: u64, until_ns: u64) -> u64 {
        let outages = self.changes.as_ref().and_then(|c| c.outages.get(&node.0));
        let overlap = |&(from, until): &(u64, u64)| until.min(until_ns).saturating_sub(from.max(from_ns));
        // Under churn, a long run has thousands of them.
        outages.map_or(0, |list| {
            let later = &list[list.partition_point(|(_, until)| *until <= from_ns)..];
            later.iter().take_while(|(from, _)| *from < until_ns).map(overlap).sum()
        })
    }

    /// When the current outage of a node began, ns.
    pub fn down_since(&self, node: NodeId) -> Option<u64> {
        let outages = self.changes.as_ref()?.outages.get(&node.0)?;
        outages.last().filter(|(_, until)| *until == u64::MAX).map(|(from, _)| *from)
    }

    /// Bytes lost with nodes that were down and in dropped datagrams, by kind.
    pub fn lost_bytes(&self) -> [u64; MessageKind::COUNT] {
        self.changes.as_ref().map_or([0; MessageKind::COUNT], |c| c.lost)
    }
}
