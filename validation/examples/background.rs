//! The error of modelling a chain's votes as steady background traffic.
//!
//! Mainnet's attestations come in a wave before and after the fourth second of a slot, and its aggregates within 0.1 s
//! after the eighth. Here they are sent one by one, in their subnets and to all nodes, and compared with the mean
//! rate that the preset `ideal-ethereum` subtracts from every link.
//!
//! `cargo run --release -p validation --example background`

use sim_core::{Changes, Library, Model, Resources, Scenario, Simulation};
use sim_engine::gossip::Dissemination;
use sim_engine::gossip::gossipsub::Gossipsub;
use sim_engine::kernel::event::{Event, Moment};
use sim_engine::net::fabric::Fabric;
use sim_engine::net::items::{Item, ItemHandle};
use sim_engine::net::message::timer;
use sim_engine::net::subnets::Subnets;
use sim_model::gossip::params::GossipPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use sim_model::kernel::time::SimDuration;
use sim_model::net::message::MessageKind;
use std::path::Path;
use std::sync::Arc;

const SCENARIO: &str = r#"(
  version: 2, base: "ideal-ethereum", seed: 5,
  run: (blocks: 10, warm_up: 1),
  nodes: (count: 500),
  workload: Users(rate: "100 tx/s"),
)"#;

const DRAWS: Purpose = Purpose(Purpose::FIRST_CUSTOM);
const SLOT_NS: u64 = 12_000_000_000;
/// 960,000 validators, a 32nd of them in each slot.
const VOTES: u64 = 30_000;
/// Forwarded aggregates: 3.98 GB per day and node, in 5.13 copies of 500 bytes each.
const AGGREGATES: u64 = 216;
/// Subnets of attestations, and how many of them a node is in (consensus specification, phase 0).
const SUBNETS: u32 = 64;
const JOINED: u32 = 2;

/// Gossipsub, with the votes of a large chain added.
#[derive(Clone)]
struct Crowded {
    inner: Gossipsub,
    subnets: Arc<Subnets>,
    slots: u64,
    sent: Vec<u32>,
}

impl Crowded {
    fn new(fabric: &Fabric, inner: Gossipsub, slots: u64) -> Self {
        let seed = fabric.seed();
        let is_member = |node: u32, subnet: u32| {
            let first = uniform_below(draw(seed, DRAWS, u64::from(node), 0), SUBNETS.into()) as u32;
            (subnet + SUBNETS - first) % SUBNETS < JOINED
        };
        let subnets = Arc::new(Subnets::new(seed, fabric.topology(), SUBNETS, 8, is_member));
        Self { inner, subnets, slots, sent: vec![0; fabric.node_count() as usize] }
    }

    /// A vote's time after the slot's start: 50 % before 2.9 s, 30 % after 4 s (aubury.org, June 2026).
    fn vote_ns(random: u64) -> u64 {
        let (share, place) = (random % 10, (random / 10) % 1_000);
        let (from_ms, length_ms) = match share {
            0..5 => (1_500, 1_400),
            5..7 => (2_900, 1_100),
            _ => (4_000, 500),
        };
        (from_ms * 1_000 + length_ms * place) * 1_000
    }

    /// Which subnet carries an item; `None`: it is not one of these votes.
    fn subnet(item: &Item) -> Option<u32> {
        (item.kind == MessageKind::Vote).then_some(item.content)
    }

    fn send(
        &self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        slot: ItemHandle,
        subnet: u32,
        except: NodeId,
    ) {
        let peers = self.subnets.peers(fabric.topology(), node.0, subnet);
        fabric.send_body(now, node, &peers, slot, except, false);
    }
}

impl Dissemination for Crowded {
    fn start(&mut self, fabric: &mut Fabric) {
        self.inner.start(fabric);
        let nodes = u64::from(fabric.node_count());
        for slot in 1..=self.slots {
            for number in 0..VOTES + AGGREGATES {
                let random = draw(fabric.seed(), DRAWS, slot, number);
                let after_ns =
                    if number < VOTES { Self::vote_ns(random) } else { 8_000_000_000 + random % 100_000_000 };
                let node = NodeId((number * 7 % nodes) as u32);
                let delay = SimDuration(slot * SLOT_NS + after_ns);
                let what = if number < VOTES { 1 + number as u32 % SUBNETS } else { u32::MAX };
                fabric.timer(Moment::default(), delay, node, timer::GOSSIP, what);
            }
        }
    }

    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        self.inner.publish(fabric, now, node, slot);
    }

    fn identified(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if Self::subnet(fabric.item(slot)).is_none() {
            self.inner.identified(fabric, now, node, slot, from);
        }
    }

    fn received(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if Self::subnet(fabric.item(slot)).is_none() {
            self.inner.received(fabric, now, node, slot, from);
        }
    }

    fn duplicate(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if Self::subnet(fabric.item(slot)).is_none() {
            self.inner.duplicate(fabric, now, node, slot, from);
        }
    }

    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        match Self::subnet(fabric.item(slot)) {
            Some(subnet) => self.send(fabric, now, node, slot, subnet, from),
            None => self.inner.forward(fabric, now, node, slot, from),
        }
    }

    fn control(&mut self, fabric: &mut Fabric, event: &Event) {
        self.inner.control(fabric, event);
    }

    fn timer(&mut self, fabric: &mut Fabric, event: &Event) {
        if event.payload == 0 {
            return self.inner.timer(fabric, event);
        }
        let (now, node) = (event.moment(), event.destination());
        let sent = &mut self.sent[node.index()];
        *sent += 1;
        let sequence = 1 << 31 | *sent;
        if event.payload == u32::MAX {
            // It is not counted as a vote, but is a payload of 500 bytes that every node forwards.
            let kind = MessageKind::Transactions;
            let item = fabric.create_item(now, node, sequence, kind, 0, u32::MAX, 500, false);
            return self.inner.publish(fabric, now, node, item);
        }
        let subnet = event.payload - 1;
        let item = fabric.create_item(now, node, sequence, MessageKind::Vote, 0, subnet, 240, false);
        self.send(fabric, now, node, item, subnet, node);
    }

    fn uplink(&mut self, fabric: &mut Fabric, event: &Event) {
        self.inner.uplink(fabric, event);
    }

    fn keeps(&self, now_ns: u64, slot: ItemHandle, item: &Item) -> bool {
        self.inner.keeps(now_ns, slot, item)
    }
}

fn main() -> anyhow::Result<()> {
    println!(
        "| votes of others | verified after, median / 95 % | final after, median / 95 % | sent by a node |"
    );
    println!("|---|---|---|---|");
    let load = |background: &str| -> anyhow::Result<Model> {
        let set = vec![format!("network.connections.background={background}")];
        let changes = Changes { set, ..Changes::default() };
        Ok(Scenario::parse(SCENARIO, Path::new("example"), &Library::default(), &changes)?.base)
    };
    report("none", &load("0 bit/s")?, false)?;
    report("a steady 1.4 Mbit/s", &load("1.4 Mbit/s")?, false)?;
    report("one by one, in waves", &load("0 bit/s")?, true)
}

fn report(name: &str, model: &Model, is_crowded: bool) -> anyhow::Result<()> {
    let GossipPlan::Gossipsub(gossip) = model.network.gossip.clone() else {
        anyhow::bail!("the preset uses gossipsub");
    };
    let slots = if is_crowded { u64::from(model.run.blocks + model.run.warm_up) } else { 0 };
    let protocol = |fabric: &Fabric| Crowded::new(fabric, Gossipsub::new(gossip, fabric), slots);
    let mut simulation = Simulation::with_dissemination(model.clone(), &Resources::default(), protocol)?;
    simulation.run()?;
    let record = simulation.finish();
    let measured = || record.node_blocks.iter().filter(|at| record.blocks[at.block as usize].measured);
    let since = |at: Option<u64>, block: u32| Some(at? - record.blocks[block as usize].slot_start_ns);
    let verified = measured().filter_map(|at| since(at.verified_ns, at.block)).collect();
    let finals = measured().filter_map(|at| since(at.final_ns, at.block)).collect();
    let seconds = (record.blocks.len() as u64 * SLOT_NS) as f64 / 1e9;
    let sent: u64 = record.nodes.iter().flat_map(|node| node.sent_bytes).sum();
    let rate = sent as f64 * 8.0 / 1e6 / record.nodes.len() as f64 / seconds;
    println!("| {name} | {} | {} | {rate:.2} Mbit/s |", middle(verified), middle(finals));
    Ok(())
}

/// Median and 95th percentile.
fn middle(mut ns: Vec<u64>) -> String {
    ns.sort_unstable();
    let at = |percent: usize| ns.get(ns.len() * percent / 100).map_or(f64::NAN, |ns| *ns as f64 / 1e6);
    format!("{:.0} / {:.0} ms", at(50), at(95))
}
