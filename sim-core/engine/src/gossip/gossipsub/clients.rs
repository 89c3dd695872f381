//! The implementations of gossipsub that nodes run, and where they differ.
//!
//! **Sources.** go-libp2p-pubsub `41b11d5` (`gossipsub.go`, `messagebatch.go`) with Prysm's queue length (`c40b59a475`); rust-libp2p
//! `6348a0be4` (`protocols/gossipsub`); Lighthouse `40d3423193` (its default network load, 3).
//! Teku, Nimbus and Lodestar are treated as go-libp2p; their source was not read.

use crate::net::fabric::{Fabric, Stacks};
use sim_model::gossip::params::GossipsubPlan;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::net::connections::Stack;
use sim_model::net::geography::assign;

const SECOND_NS: u64 = 1_000_000_000;
/// quinn's `send_window`, which rust-libp2p keeps, and yamux's first window. quic-go accepts a message only as it sends it.
const QUINN_BUFFER_BYTES: u64 = 10_000_000;
const YAMUX_BUFFER_BYTES: u64 = 262_144;
/// The entity of the draws that give clients to nodes.
const CLIENTS: u64 = 1 << 62;

/// The rules that a node follows.
#[derive(Clone)]
pub(super) struct Client {
    pub plan: GossipsubPlan,
    /// Whether it is a real library. These announce an item only after validating it, and send IDONTWANT ahead of queued messages.
    pub is_library: bool,
    /// For how long it remembers an IDONTWANT, ns.
    pub remembers_ns: u64,
    /// For how long a request keeps it from requesting the same item again, ns.
    pub patience_ns: Option<u64>,
    /// The number of messages that a peer's send queue holds.
    pub queue_max: usize,
    /// For how long a forwarded copy and one of its own may wait in a send queue, ns.
    pub expiry_ns: Option<[u64; 2]>,
    /// Whether an IDONTWANT takes a copy out of the send queue.
    pub withdraws: bool,
    /// The stacks of its connections, if they have send buffers.
    buffers: Option<Stacks>,
    /// Whether it publishes the first copy of every chunk before any second copy.
    pub batches: bool,
}

impl Client {
    /// What a connection's transport accepts at once, bytes. These messages have left the send queue: they neither expire nor can be
    /// withdrawn or overtaken.
    #[inline]
    pub fn buffer_bytes(&self, from: u32, to: u32) -> u64 {
        let of_stack = |stack: Stack| if stack.is_tcp() { YAMUX_BUFFER_BYTES } else { QUINN_BUFFER_BYTES };
        self.buffers.map_or(0, |stacks| of_stack(stacks.between(from, to)))
    }

    fn specification(plan: &GossipsubPlan) -> Self {
        Self {
            plan: plan.clone(),
            is_library: false,
            remembers_ns: u64::MAX,
            patience_ns: None,
            queue_max: usize::MAX,
            expiry_ns: None,
            withdraws: false,
            buffers: None,
            batches: false,
        }
    }

    fn go(plan: &GossipsubPlan) -> Self {
        let remembers_ns = 3 * plan.heartbeat_ns;
        Self { is_library: true, remembers_ns, queue_max: 1_000, batches: true, ..Self::specification(plan) }
    }

    fn rust(plan: &GossipsubPlan, buffers: Option<Stacks>) -> Self {
        Self {
            buffers,
            is_library: true,
            remembers_ns: 3 * SECOND_NS,
            patience_ns: Some(3 * SECOND_NS),
            queue_max: 5_000,
            expiry_ns: Some([SECOND_NS, 5 * SECOND_NS]),
            withdraws: true,
            ..Self::specification(plan)
        }
    }

    /// Lighthouse has a mesh of 5 (3 to 10), a `lazy` of 3 and a heartbeat of 1 s, where the specification has 8 (6 to 12), 6 and
    /// 700 ms. It keeps these ratios to other parameters, so that a change of the mesh reaches every node.
    fn lighthouse(plan: &GossipsubPlan, stacks: Option<Stacks>) -> Self {
        let scaled =
            |peers: u32, lighthouse: u32, specified: u32| (peers * lighthouse + specified / 2) / specified;
        let mesh = scaled(plan.mesh, 5, 8);
        let plan = GossipsubPlan {
            mesh,
            mesh_low: scaled(plan.mesh_low, 3, 6).min(mesh),
            mesh_high: scaled(plan.mesh_high, 10, 12).max(mesh),
            lazy: scaled(plan.lazy, 3, 6),
            heartbeat_ns: plan.heartbeat_ns * 10 / 7,
            ..*plan
        };
        Self::rust(&plan, stacks)
    }
}

/// The clients of a network, and by node its index among them.
pub(super) fn of(plan: &GossipsubPlan, fabric: &Fabric) -> (Vec<Client>, Vec<u32>) {
    let mix = fabric.transport().map(|transport| transport.clients).unwrap_or_default();
    let stacks = fabric.transport().map(|transport| Stacks::new(transport, fabric.seed()));
    let all = [
        (Client::go(plan), mix.go),
        (Client::rust(plan, stacks), mix.rust),
        (Client::lighthouse(plan, stacks), mix.lighthouse),
    ];
    let (clients, shares): (Vec<Client>, Vec<u64>) = all
        .into_iter()
        .filter(|(_, share)| *share > 0)
        .map(|(client, share)| (client, u64::from(share)))
        .unzip();
    match assign(&shares, fabric.node_count(), |k| draw(fabric.seed(), Purpose::GOSSIP, CLIENTS, k)) {
        Ok(by_node) => (clients, by_node),
        Err(_) => (vec![Client::specification(plan)], vec![0; fabric.node_count() as usize]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::net::params::TransportPlan;

    #[test]
    fn a_connection_has_the_send_buffer_of_its_own_stack() {
        let transport = TransportPlan { tcp_ppm: 250_000, ..TransportPlan::new(Stack::Quic, SECOND_NS) };
        let plan = GossipsubPlan {
            mesh: 8,
            mesh_low: 6,
            mesh_high: 12,
            lazy: 6,
            heartbeat_ns: SECOND_NS,
            history_gossip: 3,
            history_length: 6,
            idontwant: true,
            idontwant_threshold_bytes: 1_000,
            flood_publish: false,
        };
        let client = Client::rust(&plan, Some(Stacks::new(&transport, 1)));
        let count = |bytes| (1..=4_000).filter(|peer| client.buffer_bytes(0, *peer) == bytes).count();
        // Three standard deviations are 82.
        assert!(count(YAMUX_BUFFER_BYTES).abs_diff(1_000) < 82);
        assert_eq!(count(YAMUX_BUFFER_BYTES) + count(QUINN_BUFFER_BYTES), 4_000);
    }
}
