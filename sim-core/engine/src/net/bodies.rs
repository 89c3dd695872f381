//! Sends copies of an item's body to several nodes: the inner loop of dissemination.

use super::items::ItemHandle;
use super::latency::LatenciesFrom;
use super::message::class;
use crate::kernel::event::{Event, EventKind, Moment};
use crate::net::fabric::NEXT;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::time::SimTime;

/// The random bits of the paths from one node: the same for every message and in every arm of a comparison.
#[derive(Clone, Copy)]
pub(super) struct Paths {
    pub(super) seed: u64,
    pub(super) from: u32,
}

impl Paths {
    /// 64 uniform bits for the path to a node.
    #[inline(always)]
    pub(super) fn to(&self, to: u32) -> u64 {
        draw(self.seed, Purpose::LATENCY, pair(self.from, to), 0)
    }
}

/// Copies of one item from one node, about to be put on its uplink one after the other.
pub(super) struct Bodies<'a> {
    pub(super) from: NodeId,
    pub(super) targets: &'a [u32],
    pub(super) except: NodeId,
    pub(super) slot: ItemHandle,
    pub(super) aux: u8,
    pub(super) up_ns: u64,
    /// `up_ns` as part of a sequence.
    pub(super) spread: u64,
    pub(super) paths: Paths,
    pub(super) latencies: LatenciesFrom<'a>,
    pub(super) regions: &'a [u16],
}

impl Bodies<'_> {
    /// Pushes an arrival for each target. Takes and returns when the uplink is `free`, ns, and the sender's `sequence`.
    #[inline(always)]
    pub(super) fn send(&self, mut free: u64, mut sequence: u64, mut push: impl FnMut(Event)) -> (u64, u64) {
        let kind = EventKind::new(class::ARRIVE, self.aux);
        for &to in self.targets {
            if to == self.except.0 {
                continue;
            }
            free += self.up_ns;
            sequence += NEXT;
            let latency = self.latencies.on_path(self.regions[to as usize], self.paths.to(to), free);
            let at = Moment::at(SimTime(free + latency));
            push(Event::at(at, kind, NodeId(to), self.from, sequence | self.spread, self.slot.0));
        }
        (free, sequence)
    }
}

/// Entity of a draw that belongs to a directed pair of nodes.
#[inline(always)]
pub(super) fn pair(from: u32, to: u32) -> u64 {
    u64::from(from) << 32 | u64::from(to)
}
