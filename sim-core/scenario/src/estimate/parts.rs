//! Into how many chunks or columns the messages of a chain are cut, counted without cutting them.

use super::contents::{largest_block, sent};
use super::{load_factor, views};
use sim_model::chain::blob::Sampling;
use sim_model::consensus::path::SidecarModel;
use sim_model::gossip::params::GossipPlan;
use sim_model::gossip::proposals::coded_chunks;
use sim_model::model::formula::Measure;
use sim_model::model::{ChainModel, Model};
use sim_model::net::connections::PACKET_BYTES;
use sim_model::net::message::Topic;
use sim_model::workload::params::Delivery;

/// A block without transactions, bytes.
const HEADER_BYTES: f64 = 600.0;
/// A message that is one erasure-coded set has at most one chunk per node; with relays by stake, up to this many in any case.
const STAKE_PARTS: f64 = 256.0;
const LOSSY_PARTS: f64 = 4_096.0;
/// A small message is still cut for this many relays, or into this many data chunks of a set.
const RELAYS_MIN: f64 = 64.0;
const SET_MIN: f64 = 32.0;
/// How long erasure-coded chunks are kept for repair, ns.
const REPAIR_NS: f64 = 10e9;
/// Memory of a part, bytes.
const PART_BYTES: f64 = 400.0;
/// Memory of an erasure-coded chunk per node, bytes.
const CODED_COPY_BYTES: f64 = 60.0;
/// The same for its tree, if that has a fan-out, for as long as the chunk is kept. Fitted to `solana-rotor`.
const TREE_BYTES: f64 = 45.0;
/// Memory of a gossiped part per node, bytes.
const GOSSIPED_COPY_BYTES: f64 = 550.0;
/// A whole message of this size also waits in the nodes' queues, and needs as much memory as a part, bytes.
const QUEUED_MIN_BYTES: f64 = 16_000.0;
/// Memory of a smaller message per node, bytes.
const REMEMBERED_COPY_BYTES: f64 = 16.0;
/// The senders of a sidecar publish at one moment, so all its copies are in flight at once. Those of a single packet take this much
/// per node, bytes. Fitted to committees of 512 and 1,024 on 1,000 and 2,000 nodes.
const PACKET_COPY_BYTES: f64 = 130.0;
/// How long nodes remember a message, ns.
const REMEMBERED_NS: f64 = 5e9;

/// Messages of one topic that are sent in chunks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Parted<'a> {
    pub topic: Topic,
    pub gossip: &'a GossipPlan,
    /// Messages per block.
    pub messages: f64,
    /// Size of each, bytes.
    pub bytes: f64,
    /// Parts of each that a node receives.
    pub parts: f64,
}

/// The messages of a chain that are cut into parts.
pub(crate) fn parted<'a>(model: &'a Model, chain: &ChainModel) -> Vec<Parted<'a>> {
    let cut = |(topic, messages, bytes)| {
        let gossip = model.network.gossip_of(topic);
        Parted { topic, gossip, messages, bytes, parts: parts(gossip, topic, bytes, model) }
    };
    messages(model, chain).into_iter().map(cut).filter(|cut| cut.parts > 1.0 && cut.messages > 0.0).collect()
}

/// The messages of a chain that travel whole: their protocol, and their bytes per block.
pub(crate) fn whole<'a>(model: &'a Model, chain: &ChainModel) -> Vec<(&'a GossipPlan, f64)> {
    let uncut = |(topic, messages, bytes): (Topic, f64, f64)| {
        let gossip = model.network.gossip_of(topic);
        (parts(gossip, topic, bytes, model) <= 1.0).then_some((gossip, messages * bytes))
    };
    messages(model, chain).into_iter().filter_map(uncut).collect()
}

/// The slots whose messages the nodes remember at a time; at least one.
pub(super) fn slots_remembered(model: &Model, chain: &ChainModel) -> f64 {
    (REMEMBERED_NS / views::interval_ns(model, chain) as f64).min(model.last_slot_of(chain).into()).max(1.0)
}

/// Peak memory of the whole messages of which a block has many, bytes. A node's own memory covers one of each topic, and
/// [`beacon`](super::beacon) counts the aggregates of epochs.
pub(crate) fn whole_memory_bytes(model: &Model, chain: &ChainModel) -> f64 {
    let remembered = REMEMBERED_COPY_BYTES * slots_remembered(model, chain);
    let of_node = |(topic, messages, bytes): (Topic, f64, f64)| {
        let is_cut = parts(model.network.gossip_of(topic), topic, bytes, model) > 1.0;
        let copy_bytes = match topic {
            _ if is_cut => 0.0,
            Topic::Votes if chain.epochs().is_some() => 0.0,
            // Bundles are spread over the slot.
            Topic::Transactions => {
                remembered * (REMEMBERED_NS / views::interval_ns(model, chain) as f64).min(1.0)
            }
            _ if bytes >= QUEUED_MIN_BYTES => GOSSIPED_COPY_BYTES,
            _ => remembered,
        };
        (messages - 1.0).max(0.0) * copy_bytes
    };
    let of_sidecar = |(topic, messages, bytes): (Topic, f64, f64)| match bytes > PACKET_BYTES as f64 {
        _ if parts(model.network.gossip_of(topic), topic, bytes, model) > 1.0 => 0.0,
        true => messages * GOSSIPED_COPY_BYTES,
        false => messages * (remembered + PACKET_COPY_BYTES),
    };
    let of_sidecars: f64 = sidecars(model, chain).into_iter().map(of_sidecar).sum();
    f64::from(model.nodes.count)
        * (of_sidecars + without_sidecars(model, chain).into_iter().map(of_node).sum::<f64>())
}

/// The sidecars of a chain, like its [`messages`].
pub(super) fn sidecars(model: &Model, chain: &ChainModel) -> Vec<(Topic, f64, f64)> {
    let sized = |sidecar: &SidecarModel| {
        let facts = super::contents::facts(chain, largest_block(model, chain));
        let bytes = Measure::Size.parse(&sidecar.size).ok()?.value(&facts).ok()?;
        Some((sidecar.rule.topic.on_the_wire(), sidecar.rule.from.count().into(), bytes.max(1) as f64))
    };
    chain.path.sidecars.iter().filter(|_| chain.consensus.executes()).filter_map(sized).collect()
}

/// What a chain sends to all nodes: the topic, messages per block, and the size of each in bytes.
fn messages(model: &Model, chain: &ChainModel) -> Vec<(Topic, f64, f64)> {
    [without_sidecars(model, chain), sidecars(model, chain)].concat()
}

fn without_sidecars(model: &Model, chain: &ChainModel) -> Vec<(Topic, f64, f64)> {
    let block = largest_block(model, chain);
    if !chain.consensus.executes() {
        return vec![(Topic::Block, 1.0, block.wire_bytes)];
    }
    let (clock, block_bytes) = (chain.consensus.clock(), HEADER_BYTES + block.wire_bytes);
    let slices = f64::from(chain.building.slices.unwrap_or(1)).min(block.transactions).max(1.0);
    let mut all: Vec<_> =
        clock.payload.iter().map(|payload| (Topic::Block, 1.0, payload.block_bytes as f64)).collect();
    all.push((chain.consensus.contents_topic(), slices, block_bytes / slices));
    all.push(chain.layout().map_or(
        (Topic::Votes, clock.committees.into(), clock.aggregate_bytes as f64),
        |layout| {
            let bytes = layout.aggregate_bytes as f64 * f64::from(layout.aggregators)
                / f64::from(layout.aggregate_messages);
            (Topic::Votes, (layout.subnets * layout.aggregate_messages).into(), bytes)
        },
    ));
    if let Some(lists) = &clock.inclusion_lists {
        all.push((Topic::InclusionList, lists.committee.into(), lists.list_bytes as f64));
    }
    // Sampled blobs travel whole, in subnets.
    let others = super::beacon::other_blobs(chain);
    if let Some(blobs) = chain.blobs.as_ref().filter(|blobs| blobs.sampling == Sampling::Full && others > 0) {
        let (count, bytes) = blobs.messages(others);
        all.push((Topic::Blobs, count.into(), bytes as f64));
    }
    if let Some(users) = chain.workload.users()
        && users.delivery == Delivery::Gossip
        && chain.building.batches.is_none()
    {
        let rpc_nodes = model.nodes.region_weights.len() as f64 * f64::from(users.rpc_nodes_per_region);
        let interval_ns = views::interval_ns(model, chain) as f64;
        let sent = sent(users, interval_ns * load_factor(model));
        let closings = rpc_nodes.min(model.nodes.count.into()) * interval_ns / users.bundle_ns as f64;
        let bundles = closings.min(sent.transactions);
        all.push((Topic::Transactions, bundles, sent.wire_bytes / bundles));
    }
    all
}

/// Parts of one message that a node receives.
fn parts(gossip: &GossipPlan, topic: Topic, bytes: f64, model: &Model) -> f64 {
    match gossip {
        GossipPlan::Coded(coded) => {
            let (data, redundancy) = (bytes / coded.part_bytes as f64, coded.redundancy_ppm as f64 / 1e6);
            if coded.set == 0 {
                let others = f64::from(model.nodes.count) - 1.0;
                let count = (data * redundancy).ceil();
                if model.network.loses_blocks(Topic::Payload, &model.host) && count > others.max(STAKE_PARTS)
                {
                    return count.min(LOSSY_PARTS);
                }
                if !coded.by_stake {
                    return count.max(RELAYS_MIN).min(others);
                }
                // Every relay's share is rounded up.
                let rounded = ((count / others).ceil() * others).min(STAKE_PARTS);
                return count.max(rounded).min(others.max(STAKE_PARTS));
            }
            let data = data.max(SET_MIN.min(coded.set.into()));
            let sets = (data / f64::from(coded.set)).ceil().max(1.0);
            sets * ((data / sets).ceil() * redundancy).ceil()
        }
        GossipPlan::Chunks(chunks) | GossipPlan::Segments(chunks, _) => {
            let data = (bytes / PACKET_BYTES as f64).ceil().min(chunks.needed.into());
            if data < 2.0 { 1.0 } else { (data * f64::from(chunks.chunks) / f64::from(chunks.needed)).ceil() }
        }
        GossipPlan::Columns(columns) if matches!(topic, Topic::Block | Topic::Payload) => {
            columns.custody.into()
        }
        GossipPlan::External(extension) => coded_chunks(extension).map_or(1.0, |[_, sent]| sent.into()),
        _ => 1.0,
    }
}

impl Parted<'_> {
    /// Parts per block that a node receives beyond one for each message.
    pub fn extra_parts(&self) -> f64 {
        // The empty block of a trial is erasure-coded into about as many parts as one slice.
        let is_sliced = self.topic == Topic::Block && self.messages > 1.0;
        let in_trial = f64::from(is_sliced && matches!(self.gossip, GossipPlan::Coded(_)));
        (self.messages - in_trial) * (self.parts - 1.0)
    }

    /// Peak memory of the parts in flight, bytes. Those of several blocks pile up if the links cannot keep up.
    pub fn memory_bytes(&self, model: &Model, chain: &ChainModel) -> f64 {
        let nodes = f64::from(model.nodes.count);
        let (copy_bytes, sent_times, kept_ns) = match self.gossip {
            GossipPlan::External(extension)
                if let Some([needed, sent]) = coded_chunks(extension).map(|counts| counts.map(f64::from)) =>
            {
                // Every node makes a part for each chunk that it gets, and a part has a bit for every node.
                let of_node = needed * (PART_BYTES + nodes / 8.0 + 8.0 * needed);
                (CODED_COPY_BYTES + 8.0 * needed + of_node / sent, sent / needed, 0.0)
            }
            GossipPlan::Coded(coded) => {
                let kept_ns = if coded.repair_ns > 0 { REPAIR_NS } else { 0.0 };
                (CODED_COPY_BYTES, coded.redundancy_ppm as f64 / 1e6, kept_ns)
            }
            gossiped => (GOSSIPED_COPY_BYTES, gossiped.mesh().map_or(8.0, |mesh| mesh.mesh.into()), 0.0),
        };
        let slowest_bps = model.nodes.drawn_classes().map(|class| class.up_bps).min().unwrap_or(1);
        let slowest_bps = slowest_bps as f64 * model.network.bandwidth_scale_ppm as f64 / 1e6;
        let sending_ns = self.messages * self.bytes * sent_times * 8e9 / slowest_bps;
        let interval_ns = views::interval_ns(model, chain) as f64;
        let blocks = f64::from(model.last_slot_of(chain));
        let backlog = blocks * (1.0 - interval_ns / sending_ns).max(0.0);
        let (in_flight, kept) =
            ((1.0 + backlog).min(blocks), (1.0 + backlog + kept_ns / interval_ns).min(blocks));
        let has_tree = matches!(self.gossip, GossipPlan::Coded(coded) if coded.fan_out > 0);
        let kept_bytes = PART_BYTES + if has_tree { nodes * TREE_BYTES } else { 0.0 };
        self.messages * self.parts * (kept * kept_bytes + in_flight * nodes * copy_bytes)
    }
}
