//! What a fleet does when its nodes learn of the L1's blocks.

use super::RollupFleet;
use crate::consensus::chain::Chain;
use crate::consensus::chain::offers::Notice;
use crate::consensus::l1::L1View;
use crate::execution::host::{Host, RunError};
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::rollup::bridge::canonical::Posted;
use crate::rollup::users::FleetEvent;
use crate::rollup::venue::context::{AnyHost, FleetContext};
use crate::rollup::venue::{Rollups, carrier, native};
use sim_model::net::message::MessageKind;
use sim_model::rollup::bridge::params::L1Stage;

impl RollupFleet {
    /// If a node is the first to have executed an L1 block, the fleet's blocks that come with it take effect.
    ///
    /// # Errors
    /// When tokens or ether are not conserved.
    pub(crate) fn land(
        &mut self,
        host: &mut dyn AnyHost,
        l1: &mut Chain,
        now: Moment,
        notice: Notice,
    ) -> Result<(), RunError> {
        let Rollups { core, sequencing, .. } = &mut self.site.rollups;
        if !core.carrier.as_mut().is_some_and(|carrier| carrier.begin(&l1.ledger, notice.block)) {
            return Ok(());
        }
        let posts = core.config.posts_in(l1, notice.block);
        let landings = match sequencing.based_mut() {
            Some(based) => based.land(core, l1, notice.block, &posts),
            None => native::land(core, l1, notice.block)?.into_iter().collect(),
        };
        for landing in landings {
            let new = carrier::land(&mut self.site.rollups.core, now.time.0, &landing);
            let (place, txs) = (landing.block.place, landing.block.txs.clone());
            self.on_executed(host, now, landing.block);
            self.announce(host, now, place, &txs, new);
        }
        (0..self.model().count).for_each(|rollup| self.emit(host, now, FleetEvent::Quoted(rollup)));
        self.failure.take().map_or(Ok(()), Err)
    }

    /// A node reads what an L1 block carries for it, unless its head is on another branch.
    pub(crate) fn deliver(
        &mut self,
        host: &mut dyn AnyHost,
        l1: &mut Chain,
        now: Moment,
        Notice { node, block, .. }: Notice,
    ) {
        let Some(carrier) = &mut self.site.rollups.core.carrier else { return };
        let (head, tree) = (L1View::head(l1, node), &l1.ledger.tree);
        if tree.is_ancestor(block, head) || tree.is_ancestor(head, block) {
            for content in carrier.deliver(&l1.ledger, node, block) {
                self.receive(host, now, node, MessageKind::Block, content);
            }
        }
    }

    /// As the venue that stands for the L1, hands new transactions to its RPC nodes.
    pub(crate) fn hand_over(&mut self, l1: &mut Chain) {
        let Rollups { core, sequencing, .. } = &mut self.site.rollups;
        native::hand_over(core, l1, std::mem::take(&mut sequencing.for_l1));
    }

    /// A node has executed an L1 block with posts, or has finalised it.
    pub fn on_notice<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        l1: &impl L1View,
        now: Moment,
        notice: Notice,
    ) {
        let Rollups { core, sequencing, batcher, derivation, labels, .. } = &mut self.site.rollups;
        let (cx, stage) = (
            &mut FleetContext::new(core, host, now),
            if notice.is_final { L1Stage::Final } else { L1Stage::Posted },
        );
        let (rpc_node, own_host) = (labels.rpc_node_at(notice.node), batcher.host_at(notice.node));
        let (mut posts, mut reached, mut claims) =
            (cx.config().posts_in(l1, notice.block), Vec::new(), Vec::new());
        if let Some(based) = sequencing.based_mut() {
            based.land(cx.core, l1, notice.block, &posts);
            posts.retain(|post| !based.is_void(notice.block, *post));
        }
        derivation.on_notice(cx, l1, batcher, notice, &posts);
        for post in posts {
            if let Some(rpc_node) = rpc_node {
                if let Some(based) = sequencing.based_mut().filter(|_| notice.is_final) {
                    based.on_final(rpc_node, post);
                }
                labels.on_notice(l1, cx.now_ns, post, rpc_node, notice);
            }
            if own_host == Some(batcher.post(post).host) {
                batcher.note_data_fee(cx.core, l1, post, notice.block);
                reached.extend((batcher.on_included(cx, post, notice) || !notice.is_final).then_some(post));
            }
            claims.extend((notice.is_final && batcher.post(post).batches.is_empty()).then_some(post));
        }
        derivation.add_batches(batcher);
        self.on_stage(host, now, notice, reached, stage);
        claims
            .into_iter()
            .for_each(|post| self.emit(host, now, FleetEvent::Claimed { post, node: notice.node }));
    }

    /// The fast confirmation rule has confirmed an L1 block with posts at a node.
    pub(crate) fn on_l1_confirmation(
        &mut self,
        host: &mut dyn AnyHost,
        l1: &Chain,
        now: Moment,
        notice: Notice,
    ) {
        let Rollups { core, sequencing, batcher, .. } = &self.site.rollups;
        let Some(own_host) = batcher.host_at(notice.node) else { return };
        let mut posts = core.config.posts_in(l1, notice.block);
        posts.retain(|post| {
            batcher.post(*post).host == own_host
                && sequencing.based().is_none_or(|based| !based.is_void(notice.block, *post))
        });
        self.on_stage(host, now, notice, posts, L1Stage::Confirmed);
    }

    /// Notifies the bridges that an L1 block has reached a stage at the host of these posts.
    fn on_stage(
        &mut self,
        host: &mut dyn AnyHost,
        now: Moment,
        notice: Notice,
        posts: Vec<u32>,
        stage: L1Stage,
    ) {
        let (batcher, mut events) = (&self.site.rollups.batcher, Vec::new());
        for post in posts.into_iter().map(|post| batcher.post(post)) {
            events.extend(post.batches.iter().map(|batch| FleetEvent::Posted {
                rollup: batcher.batches()[*batch as usize].rollup,
                posted: Posted { batch: *batch, is_proof: post.is_proof, stage, tip_wei: post.first_tip_wei },
            }));
        }
        if self.model().is_l1() && batcher.host_at(notice.node).is_some() {
            events.push(FleetEvent::Posted {
                rollup: 0,
                posted: Posted { batch: notice.block.0, is_proof: false, stage, tip_wei: 0 },
            });
        }
        events.into_iter().for_each(|event| self.emit(host, now, event));
    }
}
