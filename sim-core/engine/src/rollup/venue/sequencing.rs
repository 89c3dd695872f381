//! The sequencing part of a fleet: it takes transactions from RPC nodes to whoever orders them, and builds blocks.
//!
//! The work is done by [`Sequencers`], under the common clock of [`Shared`] if the plan has one, or by [`Based`].

use super::based::Based;
use super::context::{CpuWork, FleetContext, Submit};
use super::core::{Config, NewBlock, SealedBlock};
use super::replies::SequencerReply;
use super::resend::{AGAIN, Resends};
use super::sequencer::{Sequencer, Sequencers};
use super::shared::Shared;
use crate::chain::schedule::Schedule;
use crate::consensus::l1::L1View;
use crate::execution::host::RunError;
use sim_model::kernel::ids::NodeId;
use sim_model::net::message::MessageKind;
use sim_model::rollup::record::{Fate, INVALID, QUEUE_FULL};

/// The ordering of a fleet's transactions, and their path to it.
#[derive(Clone)]
pub(crate) struct Sequencing {
    sequencers: Sequencers,
    resends: Resends,
    shared: Option<Shared>,
    based: Option<Based>,
    /// For the L1 itself: transactions that have yet to be handed to its RPC nodes.
    pub for_l1: Vec<u32>,
}

impl Sequencing {
    pub fn new(config: &Config, schedule: Schedule, last_slot: u32, rpc_nodes: usize) -> Self {
        let plan = config.plan.rules.sequencing;
        let (shared, based) = (Shared::new(plan), Based::new(plan, schedule, last_slot, rpc_nodes));
        Self {
            sequencers: Sequencers::new(),
            resends: Resends::new(rpc_nodes),
            shared,
            based,
            for_l1: Vec::new(),
        }
    }

    /// The proposers of the L1, if they sequence.
    pub fn based(&self) -> Option<&Based> {
        self.based.as_ref()
    }

    pub fn based_mut(&mut self) -> Option<&mut Based> {
        self.based.as_mut()
    }

    /// The shared sequencer, if there is one.
    pub fn shared(&self) -> Option<&Shared> {
        self.shared.as_ref()
    }

    /// The sequencer of an active rollup; based rollups have none.
    pub fn sequencer(&self, place: usize) -> Option<&Sequencer> {
        self.sequencers.get(place)
    }

    /// Transactions that are queued or being executed at a rollup's sequencer.
    pub fn waiting(&self, place: usize) -> u64 {
        self.sequencer(place).map_or(0, |sequencer| sequencer.waiting() as u64)
    }

    /// The utilisation of the busiest sequencer over a span, parts per million; based rollups have none.
    pub fn busiest_ppm(&self, span_ns: [u64; 2]) -> Option<u64> {
        self.sequencers.busy().busiest_ppm(span_ns).filter(|_| self.based.is_none())
    }

    /// Counts the time for which a sequencer executes a block of another rollup.
    pub fn note_work(&mut self, node: NodeId, work: CpuWork) {
        self.sequencers.note_work(node, work);
    }

    /// Retransmissions by RPC nodes so far.
    pub fn resent(&self) -> u64 {
        self.resends.sent()
    }

    pub fn heap_bytes(&self) -> usize {
        self.sequencers.heap_bytes()
    }

    /// An RPC node's retransmission timer has fired.
    pub fn on_resend(&mut self, cx: &mut FleetContext<'_>, l1: &mut impl L1View, rpc_node: usize) {
        let shared = self.shared.as_ref();
        match &mut self.based {
            Some(based) => based.on_resend(cx, l1, rpc_node),
            None => self.resends.on_timer(cx, rpc_node, |cx, tx, again| {
                let bytes =
                    cx.core.wire_bytes(shared.and_then(|shared| shared.bundle_of(tx)).unwrap_or(&[tx]));
                send(cx, tx, bytes, again);
            }),
        }
    }

    /// Transactions from another node have reached a sequencer or a proposer.
    pub fn on_transactions(&mut self, cx: &mut FleetContext<'_>, content: u32) {
        if let Some(based) = &mut self.based {
            return based.on_transactions(cx, content);
        }
        let refused = match cx.core.txs[content as usize].fate {
            Fate::Travelling => return drop(self.admit(cx, content)),
            Fate::Queued => return,
            Fate::Included => false,
            Fate::Dropped(_) => true,
        };
        // This is a retransmission, so the reply may have been lost.
        let place = cx.core.place_of(content);
        self.sequencers.replies().send(cx, place, SequencerReply { txs: vec![content], refused }, AGAIN);
    }

    /// Queues a transaction with all of its bundle, unless it is censored or a queue is full. Returns what [`Submit`] does.
    fn admit(&mut self, cx: &mut FleetContext<'_>, tx: u32) -> Vec<u32> {
        let bundle = self.shared().and_then(|shared| shared.bundle_of(tx)).map(<[u32]>::to_vec);
        let txs = bundle.as_deref().unwrap_or(std::slice::from_ref(&tx));
        let (mut full, mut local) = (false, Vec::new());
        for tx in txs {
            full |= !self.sequencers.receive(cx, *tx);
        }
        let place = cx.core.place_of(tx);
        let is_censored = cx.core.censors(cx.core.sequencer(place), tx);
        if full || is_censored {
            cx.core.censored += if is_censored { txs.len() as u64 } else { 0 };
            let reason = if is_censored { INVALID } else { QUEUE_FULL };
            let refused: Vec<(u32, u8)> = txs.iter().map(|tx| (*tx, reason)).collect();
            self.sequencers.replies().refuse(cx, &mut local, place, &refused);
            return local;
        }
        if let Some(shared) = &mut self.shared {
            shared.on_admitted(tx);
        }
        for tx in txs {
            let place = self.sequencers.enqueue(cx, *tx);
            self.await_block(cx, place);
        }
        local
    }

    /// Sets the timer of a rollup's next block, if there is something to put in it.
    pub fn await_block(&mut self, cx: &mut FleetContext<'_>, place: usize) {
        match &mut self.shared {
            Some(shared) if self.sequencers.needs_block(place) => shared.await_tick(cx),
            Some(_) => {}
            None => self.sequencers.await_block(cx, place),
        }
    }

    /// It is time for the block of the rollup at place `number`, or for a tick of the shared sequencer.
    pub fn build(
        &mut self,
        cx: &mut FleetContext<'_>,
        local: &mut Vec<u32>,
        number: u32,
    ) -> Result<Vec<NewBlock>, RunError> {
        match &mut self.shared {
            Some(shared) => shared.on_tick(cx, &mut self.sequencers, local),
            None => Ok(self.sequencers.build(cx, local, number as usize)?.into_iter().collect()),
        }
    }

    /// The places whose blocks have finished executing with the timer `number`. Seal each, then call [`Self::end_tick`].
    pub fn finished(&mut self, number: u32) -> Vec<usize> {
        self.shared.as_mut().map_or_else(|| vec![number as usize], Shared::take_finished)
    }

    /// Makes a rollup's executed block its head.
    pub fn seal(&mut self, cx: &mut FleetContext<'_>, place: usize) -> Option<SealedBlock> {
        self.sequencers.seal(cx, place)
    }

    /// All finished blocks are sealed.
    pub fn end_tick(&mut self, cx: &mut FleetContext<'_>) {
        if let Some(shared) = &mut self.shared {
            shared.await_more(cx, &self.sequencers);
        }
    }

    /// Sends a soft confirmation. Returns the transactions that it has reached at once, on the sequencer's own node.
    pub fn confirm(&mut self, cx: &mut FleetContext<'_>, place: usize, reply: SequencerReply) -> Vec<u32> {
        self.sequencers.replies().send(cx, place, reply, 0)
    }

    /// A reply has reached its RPC node. Returns what is new in it.
    pub fn on_reply(&mut self, cx: &mut FleetContext<'_>, content: u32) -> SequencerReply {
        self.sequencers.replies().receive(cx, content)
    }

    /// Takes the transactions of one message, a single one or a bundle, from their RPC node to their sequencer.
    fn dispatch(&mut self, cx: &mut FleetContext<'_>, txs: &[u32]) -> Vec<u32> {
        let Some(bytes) = cx.core.check_sizes(cx.now_ns, txs) else { return txs.to_vec() };
        if let Some(carrier) = &mut cx.core.carrier {
            txs.iter().for_each(|tx| carrier.on_submitted(cx.core.txs[*tx as usize].rollup, *tx));
            if cx.config().plan.is_l1() {
                self.for_l1.extend(txs);
                return Vec::new();
            }
        }
        if let Some(based) = &mut self.based {
            let rpc_node = cx.core.txs[txs[0] as usize].rpc_node;
            based.send(cx, rpc_node.into(), txs);
            return Vec::new();
        }
        if cx.core.rpc_node_of(txs[0]).node == cx.config().sequencer(cx.core.txs[txs[0] as usize].rollup) {
            return self.admit(cx, txs[0]);
        }
        send(cx, txs[0], bytes, 0);
        txs.iter().for_each(|tx| self.resends.await_reply(cx, *tx, 0));
        Vec::new()
    }
}

impl Submit for Sequencing {
    fn submit(&mut self, cx: &mut FleetContext<'_>, tx: u32) -> Vec<u32> {
        self.dispatch(cx, &[tx])
    }

    fn submit_bundle(&mut self, cx: &mut FleetContext<'_>, txs: Vec<u32>, deadline_ns: u64) -> Vec<u32> {
        self.shared.as_mut().expect("bundles go to a shared sequencer").add_bundle(txs.clone(), deadline_ns);
        self.dispatch(cx, &txs)
    }
}

/// Sends a transaction, with all of its bundle, from its RPC node to its sequencer on another node.
fn send(cx: &mut FleetContext<'_>, handle: u32, bytes: u64, again: u64) {
    let (tx, rpc_node) = (cx.core.txs[handle as usize], cx.core.rpc_node_of(handle));
    let round = u64::from(tx.sequence) | rpc_node.tag() | again;
    cx.send(rpc_node.node, cx.config().sequencer(tx.rollup), MessageKind::Transactions, bytes, handle, round);
}
