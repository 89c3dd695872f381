//! What is on the links at one instant: every message that has been handed to its sender's uplink and is not yet
//! complete at its receiver has exactly one pending event, from which its place is read, is one of the streams that
//! share links, or waits for its host.
//!
//! This is read-only, and costs a pass over all pending events.

use super::outgoing::{Outgoing, spread_of};
use super::{Fabric, transfer_ns};
use crate::kernel::event::Event;
use crate::net::items::ItemHandle;
use crate::net::message::{class, wire};
use serde::{Deserialize, Serialize};
use sim_model::kernel::ids::NodeId;
use sim_model::net::message::MessageKind;

/// The stage of a message's transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Leg {
    /// Behind others on its sender's uplink.
    UplinkQueue,
    /// Leaving the sender.
    Uplink,
    /// Between the two.
    Flight,
    /// Behind others on the receiver's downlink, or waiting for its host.
    DownlinkQueue,
    /// Coming in.
    Downlink,
}

/// A message in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnderWay {
    /// Sender.
    pub from: NodeId,
    /// Receiver.
    pub to: NodeId,
    /// What it carries.
    pub kind: MessageKind,
    /// Its size, bytes.
    pub bytes: u64,
    /// The item whose body it is.
    pub item: Option<ItemHandle>,
    /// Where it is.
    pub leg: Leg,
    /// Since when it has been in this leg, ns; 0 where it waits (the time it joined is not recorded).
    pub since_ns: u64,
    /// When the leg ends, ns.
    pub until_ns: u64,
}

impl Fabric {
    /// Visits the messages in flight at `now_ns`, before which everything has happened, that `wanted` selects by
    /// sender and receiver; in no particular order.
    pub fn under_way(
        &self,
        now_ns: u64,
        wanted: impl Fn(NodeId, NodeId) -> bool,
        mut f: impl FnMut(UnderWay),
    ) {
        let wanted = |from: NodeId, to: NodeId| to.0 < self.node_count && wanted(from, to);
        self.scheduler.visit(|event| {
            let is_message = matches!(event.class(), class::ARRIVE | class::DELIVER);
            if is_message && wanted(event.source, event.destination()) {
                f(self.place(event, now_ns));
            }
        });
        for (event, until_ns) in self.inboxes.iter().flat_map(|inboxes| inboxes.iter()) {
            if wanted(event.source, event.destination()) {
                f(UnderWay {
                    leg: Leg::DownlinkQueue,
                    since_ns: 0,
                    until_ns: *until_ns,
                    ..self.place(event, now_ns)
                });
            }
        }
        let mut stream = |message: &Outgoing, start_ns: u64, until_ns: u64| {
            if wanted(message.from, message.to) {
                f(self.stream_at(message, start_ns, until_ns, now_ns));
            }
        };
        if let Some(links) = &self.sharing {
            links.visit(&mut stream);
        }
    }

    fn stream_at(&self, message: &Outgoing, start_ns: u64, until_ns: u64, now_ns: u64) -> UnderWay {
        let Outgoing { from, to, aux, payload, bytes, .. } = *message;
        let (item, kind) = self.contents(aux, payload);
        let (leg, since_ns, until_ns) = match start_ns {
            // Behind another message, for an unknown time.
            0 => (Leg::UplinkQueue, 0, until_ns),
            // Behind datagrams.
            _ if start_ns > now_ns => (Leg::UplinkQueue, 0, start_ns),
            _ => (Leg::Uplink, start_ns, until_ns),
        };
        UnderWay { from, to, kind, bytes, item, leg, since_ns, until_ns }
    }

    pub(super) fn contents(&self, aux: u8, payload: u32) -> (Option<ItemHandle>, MessageKind) {
        match aux {
            _ if aux < wire::DIRECT => (Some(ItemHandle(payload)), self.item(ItemHandle(payload)).kind),
            wire::DIRECT => (None, self.direct(payload).kind),
            _ => (None, MessageKind::Control),
        }
    }

    fn place(&self, event: &Event, now_ns: u64) -> UnderWay {
        let (item, kind) = self.contents(event.aux(), event.payload);
        let end_ns = event.time.0;
        let (leg, since_ns, until_ns) = if event.class() == class::ARRIVE {
            let finish_ns = self.left_ns(event);
            let start_ns = finish_ns - spread_of(event.sequence);
            match () {
                () if start_ns > now_ns => (Leg::UplinkQueue, 0, start_ns),
                () if finish_ns > now_ns => (Leg::Uplink, start_ns, finish_ns),
                () => (Leg::Flight, finish_ns, end_ns),
            }
        } else {
            match self.download_start_of(event) {
                start_ns if start_ns > now_ns => (Leg::DownlinkQueue, 0, start_ns),
                start_ns => (Leg::Downlink, start_ns, end_ns),
            }
        };
        let (from, to, bytes) = (event.source, event.destination(), self.bytes_of(event));
        UnderWay { from, to, kind, bytes, item, leg, since_ns, until_ns }
    }

    fn download_start_of(&self, event: &Event) -> u64 {
        let down_bps = self.rates_of(event.destination()).down_bps;
        event.time.0 - transfer_ns(self.bytes_of(event), down_bps).min(event.time.0)
    }

    /// One-way latency from one node to another without jitter, as it is now, ns.
    pub fn base_latency_ns(&self, from: NodeId, to: NodeId) -> u64 {
        self.latency.base_ns(self.regions[from.index()].into(), self.regions[to.index()].into())
    }
}
