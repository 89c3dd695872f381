//! Reads the nodes' counters at the start and at the end of the measured time, for their rates and utilisations.
//!
//! A reading is taken between events, at a moment that follows from the run's content, so it changes nothing and is the same for any
//! number of partitions. All readings are at the same phase of a slot, so that a short run contains the work of whole blocks.

use super::world::ChainState;
use crate::chain::tree::BlockIx;
use crate::consensus::chain::Chain;
use crate::execution::pipeline::CpuState;
use crate::net::fabric::Fabric;
use sim_model::consensus::measurement::Ending;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimTime;
use sim_model::model::{ChainModel, Model};
use sim_model::records::usage::Usage;
use std::cmp::Reverse;
use std::sync::Arc;

/// The totals of all nodes since the start of the run.
type Reading = Arc<[Usage]>;

/// The readings of a run so far.
#[derive(Clone)]
pub struct Meter {
    /// The slowest chain, whose slots `run.blocks` counts.
    chain: usize,
    first_slot: u32,
    /// The last reading is at the start of this slot.
    end_slot: u32,
    /// The slot at whose start the next reading is due; `None` after the last.
    awaited_slot: Option<u32>,
    /// Set if that chain has views.
    views: Option<Views>,
    /// When [`Meter::advance`] has to be called.
    pub next: SimTime,
    first: Option<Reading>,
    latest: Option<Reading>,
    /// The difference between the last reading and the first. It replaces both, which halves the memory.
    measured: Option<Arc<[Usage]>>,
}

impl Meter {
    /// The meter of a run that has not started.
    pub fn new(model: &Model) -> Self {
        let slowest =
            model.chains.iter().enumerate().min_by_key(|(_, chain)| Reverse(chain.consensus.interval_ns()));
        let (index, chain) = slowest.expect("a model has a chain");
        let (warm_up, blocks) = model.slots_of(chain);
        // Users send for the next block, so the last measured slot lacks their traffic.
        let sends_ahead = |chain: &ChainModel| {
            chain.workload.users().is_some()
                || chain.beacon.as_ref().is_some_and(|beacon| beacon.blob_pool.is_some())
        };
        let ends_early = !model.rollups.is_empty() || model.chains.iter().any(sends_ahead);
        let (first_slot, slots) = (warm_up + 1, blocks.saturating_sub(ends_early.into()));
        // If only every n-th block gets votes, their traffic repeats after n slots.
        let period = chain.voting.as_ref().map_or(1, |rules| rules.every.max(1));
        let slots = slots - slots % period;
        let has_views = !chain.consensus.keeps_time() && chain.consensus.votes_by_ns().is_some();
        Self {
            chain: index,
            first_slot,
            end_slot: first_slot + slots,
            awaited_slot: (slots > 0).then_some(first_slot),
            views: has_views.then(|| Views::new(chain.consensus.interval_ns())),
            next: SimTime(0),
            first: None,
            latest: None,
            measured: None,
        }
    }

    /// Takes the readings that are due, and chooses when to poll again. Everything before `now_ns` has happened.
    pub fn advance(&mut self, chains: &[ChainState], fabric: &mut Fabric, cpus: &[CpuState], now_ns: u64) {
        self.next = SimTime(u64::MAX);
        while let Some(slot) = self.awaited_slot {
            let due_ns = match (&chains[self.chain], &mut self.views) {
                (ChainState::Blocks(chain), Some(views)) => views.due_ns(chain, slot),
                (ChainState::Blocks(chain), None) => chain.slot_start_ns(slot),
                (ChainState::Broadcast(broadcast), _) => Some(broadcast.slot_start_ns(slot)),
                (ChainState::Fleet(_), _) => unreachable!("fleets follow the chains"),
            };
            match due_ns {
                Some(due_ns) if due_ns <= now_ns && slot == self.end_slot => {
                    self.read_last(fabric, cpus, now_ns)
                }
                Some(due_ns) if due_ns <= now_ns => {
                    self.read(slot == self.first_slot, fabric, cpus, now_ns);
                    // A run that is stopped early has the latest reading. Growing gaps keep their cost small.
                    let gap = ((slot - self.first_slot) / 2).max(1);
                    self.awaited_slot = Some(self.end_slot.min(slot + gap));
                }
                Some(due_ns) => return self.next = SimTime(due_ns),
                None => return self.await_view(slot, fabric, cpus, now_ns),
            }
        }
    }

    /// Takes the readings of a chain that may have halted for good. They are replaced if it goes on.
    fn await_view(&mut self, slot: u32, fabric: &mut Fabric, cpus: &[CpuState], now_ns: u64) {
        let Some(views) = self.views else { return };
        let [from_ns, to_ns] = views.halted_ns;
        if slot == self.first_slot && is_overdue(self.first.as_ref(), from_ns, now_ns) {
            self.read(true, fabric, cpus, now_ns);
        }
        if is_overdue(self.latest.as_ref(), to_ns, now_ns) {
            self.read(false, fabric, cpus, now_ns);
        }
        self.next = SimTime(views.next_poll_ns(slot, now_ns));
    }

    fn read(&mut self, is_first: bool, fabric: &mut Fabric, cpus: &[CpuState], now_ns: u64) {
        fabric.post_books();
        self.latest = None;
        let reading = if is_first { &mut self.first } else { &mut self.latest };
        *reading = Some(totals(fabric, cpus, now_ns).collect());
    }

    fn read_last(&mut self, fabric: &mut Fabric, cpus: &[CpuState], now_ns: u64) {
        fabric.post_books();
        (self.awaited_slot, self.latest, self.measured) = (None, None, self.first.take());
        let firsts = self.measured.iter_mut().flat_map(|first| Arc::make_mut(first).iter_mut());
        firsts.zip(totals(fabric, cpus, now_ns)).for_each(|(first, total)| *first = total.since(first));
    }

    /// What a node did in the measured time of a run that has reached its end with this `total`. That stands in for a last reading
    /// which the run did not get to.
    pub fn usage_at_end(&self, node: NodeId, total: &Usage) -> Usage {
        let has_halted =
            self.views.is_some_and(|views| !is_overdue(self.latest.as_ref(), views.halted_ns[1], u64::MAX));
        match &self.first {
            Some(first) if self.awaited_slot.is_some() && !has_halted => total.since(&first[node.index()]),
            _ => self.usage(node),
        }
    }

    /// What a node did between the first reading and the latest.
    pub fn usage(&self, node: NodeId) -> Usage {
        match (&self.measured, &self.first, &self.latest) {
            (Some(measured), ..) => measured[node.index()],
            (None, Some(first), Some(latest)) => latest[node.index()].since(&first[node.index()]),
            _ => Usage::default(),
        }
    }

    /// The memory of its readings, bytes.
    pub fn heap_bytes(&self) -> usize {
        self.first
            .iter()
            .chain(&self.latest)
            .chain(&self.measured)
            .map(|reading| size_of_val(&**reading))
            .sum()
    }
}

/// Whether a reading is due and has not been taken since.
fn is_overdue(reading: Option<&Reading>, due_ns: u64, now_ns: u64) -> bool {
    due_ns <= now_ns && reading.is_none_or(|totals| totals[0].duration_ns < due_ns)
}

/// What each node has done from the start of the run until `now_ns`, without the work that is still queued.
pub fn totals(fabric: &Fabric, cpus: &[CpuState], now_ns: u64) -> impl Iterator<Item = Usage> {
    let traffic = fabric.traffic_until(now_ns, 0..fabric.node_count());
    traffic.zip(cpus).zip(0..fabric.node_count()).map(move |((traffic, cpu), node)| Usage {
        duration_ns: now_ns,
        sent_bytes: traffic.sent,
        received_bytes: traffic.received,
        duplicates: fabric.duplicates(NodeId(node)),
        first_arrivals: traffic.first_arrivals,
        uplink_busy_ns: traffic.up_busy_ns,
        execution_busy_ns: cpu.busy_ns.saturating_sub(cpu.backlog_ns(now_ns)),
    })
}

/// Watches a chain on which the start of a slot is known only once its block has been built.
#[derive(Clone, Copy)]
struct Views {
    pace_ns: u64,
    /// A reading follows its block by this long, and the ledger is polled as often, so that the moment is known in time.
    lag_ns: u64,
    /// The ledger's first blocks, which are all before the awaited slot.
    seen_blocks: usize,
    /// The highest slot among them, and its start, ns.
    latest: (u32, u64),
    /// The measured time if no further block came, ns.
    halted_ns: [u64; 2],
}

impl Views {
    fn new(pace_ns: u64) -> Self {
        let lag_ns = (pace_ns / 32).max(1_000_000);
        Self { pace_ns, lag_ns, seen_blocks: 0, latest: (0, 0), halted_ns: [u64::MAX; 2] }
    }

    /// When the reading for a slot is due, if a block of that slot or a later one has been built, ns.
    fn due_ns(&mut self, chain: &Chain, slot: u32) -> Option<u64> {
        let blocks =
            (self.seen_blocks..chain.ledger.len()).map(|index| chain.ledger.get(BlockIx(index as u32)));
        let reached = blocks.filter(|block| block.block.header.id.slot >= slot);
        let start_ns = reached.map(|block| block.block.header.slot_start_ns.max(block.build_start_ns)).min();
        if start_ns.is_none() && self.seen_blocks < chain.ledger.len() {
            let halted = chain.measurement(u64::MAX, Ending::Stalled);
            (self.seen_blocks, self.latest) = (chain.ledger.len(), chain.latest_proposal());
            self.halted_ns = [halted.from_ns, halted.to_ns];
        }
        start_ns.map(|ns| ns + self.lag_ns)
    }

    /// When to poll for the block of a slot again, ns.
    fn next_poll_ns(&self, slot: u32, now_ns: u64) -> u64 {
        let (latest_slot, latest_ns) = self.latest;
        // Half of the time that the slots in between take at least, and ever less often during a halt.
        let between_ns = u64::from(slot.saturating_sub(latest_slot + 1)) * self.pace_ns / 2;
        let wait_ns = self.lag_ns.max(between_ns).max(now_ns.saturating_sub(latest_ns) / 1024);
        self.halted_ns.into_iter().filter(|ns| *ns > now_ns).fold(now_ns + wait_ns, u64::min)
    }
}
