//! Builds the record of a finished world.

use super::archive::{Archive, block_id};
use super::export::Journals;
use super::past::Past;
use super::snapshot::{Request, Snapshot};
use super::streaming::{RollupStreaming, Streaming};
use super::timeline::Timeline;
use super::world::{ChainState, World};
use super::{FleetMachines, Observer, Placement, Run, block_limits, digest, meter, observer};
use crate::chain::block::BlockId;
use crate::chain::tree::BlockIx;
use crate::consensus::RunError;
use crate::consensus::chain::Chain;
use crate::gossip::Dissemination;
use crate::net::topology::stats::stats;
use crate::rollup::economy::observed::Observed;
use crate::rollup::fleet::RecordPeriod;
use crate::rollup::venue::labels;
use crate::workload::BlockSource;
use crate::workload::users::Pinned;
use sim_model::consensus::measurement::{Ending, Measurement};
use sim_model::execution::params::Algorithm;
use sim_model::kernel::digest::{Digest, DigestFold, DigestTrail, NodeDigest};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::kernel::time::SimTime;
use sim_model::keys::Settings;
use sim_model::model::Model;
use sim_model::records::format::{count, percent};
use sim_model::records::record::{BlockRecord, NodeRecord, RunRecord, TransactionRecord};
use sim_model::records::spool::Spool;
use sim_model::records::warnings;
use sim_model::records::warnings::{RunWarning, RunWarningKind};
use sim_model::rollup::record::RollupsRecord;
use sim_model::workload::application::record::ApplicationRecord;
use sim_model::workload::params::{FillPlan, WorkloadPlan};
use std::path::Path;
use std::sync::Arc;

impl<D: Dissemination> Run for World<D> {
    fn now(&self) -> SimTime {
        World::now(self)
    }

    fn end(&self) -> SimTime {
        World::end(self)
    }

    fn events(&self) -> u64 {
        self.events
    }

    fn events_by_kind(&self) -> Vec<(&'static str, u64)> {
        self.by_kind.named()
    }

    fn run_until(&mut self, until: SimTime, budget: u64) -> Result<bool, RunError> {
        World::run_until(self, until, budget)
    }

    fn pending(&self) -> usize {
        self.fabric.scheduler.len()
    }

    fn next_free_moment(&self) -> SimTime {
        World::next_free_moment(self)
    }

    fn forge_a_wei(&mut self) -> bool {
        World::forge_a_wei(self)
    }

    fn timeline(&self) -> &Timeline {
        &self.timeline
    }

    fn timeline_mut(&mut self) -> &mut Timeline {
        &mut self.timeline
    }

    fn heap_bytes(&self) -> usize {
        self.fabric.heap_bytes()
    }

    fn checkpoint_bytes(&self) -> usize {
        observer::checkpoint_bytes(self)
    }

    fn trail(&self) -> &DigestTrail {
        &self.trail
    }

    fn state_digest(&self) -> Digest {
        let mut fold = DigestFold::new();
        self.fabric.machine_digests().for_each(|d| fold.absorb(d.value()));
        fold.finish()
    }

    fn contents(&self) -> Vec<Arc<Pinned>> {
        let contents = self.chains.iter().map(|chain| match chain {
            ChainState::Blocks(slots) => match &slots.source {
                BlockSource::Users(users) => Arc::new(users.contents().clone()),
                _ => Arc::default(),
            },
            ChainState::Broadcast(_) | ChainState::Fleet(_) => Arc::default(),
        });
        contents.collect()
    }

    fn pin(&mut self, contents: &[Arc<Pinned>]) {
        for (chain, contents) in self.chains.iter_mut().zip(contents) {
            if let ChainState::Blocks(slots) = chain
                && let BlockSource::Users(users) = &mut slots.source
            {
                users.pin(Arc::clone(contents));
            }
        }
    }

    fn stream_to(&mut self, folder: &Path, with_contents: bool, past: Option<Past>) {
        let is_watched = past.is_some();
        self.streaming.get_or_insert_with(|| Streaming::new(folder, past));
        for chain in &mut self.chains {
            if let ChainState::Blocks(chain) = chain
                && let Some(users) = chain.source.users_mut()
            {
                users.keep_little(with_contents, is_watched);
            }
        }
    }

    fn stream_rollups_to(&mut self, folder: &Path, lot: Option<usize>) {
        self.rollup_streaming.get_or_insert_with(|| RollupStreaming::new(folder, lot));
    }

    fn observe_every(&mut self, model: &Model, every: u32) {
        self.archive = Archive::observing(every, model, &self.fabric);
    }

    fn node_digests(&self) -> Vec<NodeDigest> {
        self.fabric.machine_digests().collect()
    }

    fn observe(&self, observer: &mut Observer, request: &Request, into: &mut Snapshot) {
        observer.observe(self, request, into);
    }

    fn placement(&self) -> Placement {
        let nodes = || (0..self.fabric.node_count()).map(NodeId);
        let with_role = |role: usize| {
            let chains = self
                .chains
                .iter()
                .filter_map(|state| if let ChainState::Blocks(chain) = state { Some(chain) } else { None });
            chains.flat_map(|chain| chain.publication.builders.machines()[role]).map(|node| node.0).collect()
        };
        Placement {
            builders: with_role(0),
            relays: with_role(1),
            regions: nodes().map(|n| self.fabric.region(n) as u16).collect(),
            classes: nodes().map(|n| self.fabric.class(n) as u16).collect(),
            stakes: Arc::clone(&self.stakes),
            topology: Arc::clone(self.fabric.topology()),
        }
    }

    fn fleet_machines(&self) -> Vec<FleetMachines> {
        let machines = |chain: &ChainState| match chain {
            ChainState::Fleet(fleet) => Some(fleet.machines(|node| self.fabric.region(NodeId(node)))),
            _ => None,
        };
        self.chains.iter().filter_map(machines).collect()
    }

    fn first_chain(&self) -> Option<&Chain> {
        if let ChainState::Blocks(chain) = self.chains.first()? { Some(chain) } else { None }
    }

    fn log_fork_choice(&mut self, node: NodeId) {
        if let Some(ChainState::Blocks(chain)) = self.chains.first_mut() {
            chain.start_log(node);
        }
    }

    fn keep_journals(&mut self) {
        for chain in &mut self.chains {
            match chain {
                ChainState::Blocks(chain) => {
                    chain.source.users_mut().into_iter().for_each(|users| users.keep_journal())
                }
                ChainState::Fleet(fleet) => fleet.keep_journal(),
                ChainState::Broadcast(_) => {}
            }
        }
    }

    fn journals(&self) -> Vec<Journals> {
        let journals_of = |chain: &ChainState| match chain {
            ChainState::Blocks(chain) => {
                let (BlockSource::Users(users), blocks) = (&chain.source, chain.canonical_now()) else {
                    return Vec::new();
                };
                let counted = blocks.iter().zip(chain.with_contents(&blocks)).filter(|(_, counts)| *counts);
                vec![(None, users.journal(counted.map(|(ix, _)| *ix).rev()))]
            }
            ChainState::Fleet(fleet) => {
                fleet.journals().into_iter().map(|(rollup, journal)| (Some(rollup), journal)).collect()
            }
            ChainState::Broadcast(_) => Vec::new(),
        };
        self.chains.iter().map(journals_of).collect()
    }

    fn observed_economy(&self) -> Option<Observed> {
        Some(self.economy.as_ref()?.observed(&self.sites(), self.now().0))
    }

    fn clone_box(&self) -> Box<dyn Run> {
        Box::new(self.clone())
    }

    fn finish(mut self: Box<Self>, model: Model, is_early: bool) -> RunRecord {
        // Before blocks are closed: closed ones count as executed everywhere.
        let canonical: Vec<Vec<BlockIx>> = self.chains.iter().map(canonical_chain).collect();
        let measurements = self.measurements();
        self.close_all(&measurements.iter().map(|measured| measured.ending).collect::<Vec<_>>());
        let mut record = RunRecord {
            digest: String::new(),
            end_ns: self.now().0,
            measurements,
            events: self.events,
            topology: stats(self.fabric.topology()),
            mesh: self.gossip.mesh(),
            nodes: nodes(&self),
            blocks: Vec::new(),
            node_blocks: Vec::new(),
            transactions: Vec::new(),
            streamed: Spool::default(),
            rollups: RollupsRecord::default(),
            applications: Vec::new(),
            slots: Vec::new(),
            lost_bytes: self.fabric.lost_bytes(),
            observed_every: self.archive.observed_every,
            warnings: Vec::new(),
            model,
        };
        blocks(&mut self, &canonical, &mut record);
        if is_early {
            // Fleets take their utilisation over the measured time.
            record.cut_measurements();
        }
        // A preview shares the precedent with the run that goes on, which has more to offer.
        if !is_early {
            set_precedents(&self);
        }
        transactions(&mut self, &canonical, &mut record);
        record.streamed.tallies =
            std::mem::take(&mut self.archive.tallies).into_values().map(Arc::unwrap_or_clone).collect();
        rollups(&mut self, &canonical, &mut record);
        for (chain, canonical) in self.chains.iter_mut().zip(&canonical) {
            if let ChainState::Blocks(chain) = chain {
                record.slots.extend(chain.take_slot_records(canonical, record.end_ns));
            }
        }
        record.digest = digest::of_outcome(&self, &record).to_string();
        carried_blobs(&self, &mut record);
        if is_early {
            record = record.cut_short();
        }
        record.applications = applications(&self, &canonical, &record);
        votes(&self, &mut record);
        votes_of_halted_views(&self, &mut record);
        block_limits::count(&self.chains, &mut record);
        for chain in &self.chains {
            if let ChainState::Blocks(blocks) = chain {
                record.measurements[blocks.chain as usize].has_split = blocks.has_conflicting_finality();
            }
        }
        let of_world = warnings_of_world(&self, &record);
        let (archive, late) = (std::mem::take(&mut self.archive), executed_late(&self));
        // The rows take the memory that the world leaves.
        drop(self);
        record.node_blocks = archive.into_rows(&late);
        if is_early {
            record.settle_endings();
        }
        record.warnings = warnings::of_record(&record);
        record.warnings.extend(of_world);
        record
    }
}

/// The warnings that do not follow from the record alone.
fn warnings_of_world<D: Dissemination>(world: &World<D>, record: &RunRecord) -> Vec<RunWarning> {
    let warn_if = |applies: bool, kind, message: &str| applies.then(|| RunWarning::new(kind, message));
    let has_split = record.measurements.iter().any(|measurement| measurement.has_split);
    let worst_blocks = world.chains.iter().filter_map(|chain| worst_block(chain, &record.model));
    let hides_slots = world.chains.iter().any(|chain| defeats_prefetching(chain, record));
    let intervals_ns = record.model.chains.iter().map(|chain| chain.consensus.interval_ns());
    let is_overloaded = world.fabric.longest_wait_for_cores_ns() > intervals_ns.fold(1_000_000_000, u64::max);
    let mut found = Vec::new();
    found.extend(warn_if(has_lost_demand(world), RunWarningKind::LostDemand, warnings::LOST_DEMAND));
    found.extend(warn_if(has_split, RunWarningKind::Inconsistent, warnings::CONFLICTING_FINALITY));
    found.extend(worst_blocks.map(|message| RunWarning::new(RunWarningKind::Other, message)));
    found.extend(warn_if(hides_slots, RunWarningKind::Other, warnings::HIDDEN_SLOTS));
    found.extend(warn_if(falls_behind(world, record), RunWarningKind::Drift, warnings::UNWRITTEN));
    found.extend(warn_if(is_overloaded, RunWarningKind::Drift, warnings::OVERLOADED_HOSTS));
    found.extend(world.chains.iter().filter_map(|chain| dropped_blobs(chain, record)));
    found
}

/// The warning that the measured blocks have fewer blobs than the scenario submits.
fn dropped_blobs(chain: &ChainState, record: &RunRecord) -> Option<RunWarning> {
    /// From this share on, the blocks are too light to stand for the scenario's.
    const SERIOUS: f64 = 0.05;
    let ChainState::Blocks(chain) = chain else { return None };
    let pool = chain.blob_pool.as_ref()?;
    let blocks = record.blocks.iter().filter(|block| block.chain == chain.chain && block.measured);
    let [submitted, dropped] = blocks
        .map(|block| pool.submitted_and_left_out(&chain.schedule, block.slot))
        .fold([0; 2], |sums, blobs| [0, 1].map(|at| sums[at] + u64::from(blobs[at])));
    (dropped > 0).then(|| {
        let share = dropped as f64 / submitted as f64;
        let kind = if share < SERIOUS { RunWarningKind::Undelivered } else { RunWarningKind::LostDemand };
        let message = format!(
            "The measured blocks lack {} of the {} blobs that were submitted for them ({}), because these reached the builder too \
             late. They are dropped instead of being included later. A higher `chain.blob_pool.min_age` gives them more time.",
            count(dropped),
            count(submitted),
            percent(share)
        );
        RunWarning::new(kind, message)
    })
}

/// Lets other runs of the same users reuse the transactions of this one.
fn set_precedents<D: Dissemination>(world: &World<D>) {
    for chain in &world.chains {
        if let ChainState::Blocks(chain) = chain
            && let BlockSource::Users(users) = &chain.source
        {
            users.set_precedent();
        }
    }
}

/// The canonical chain, genesis first; empty where blocks do not compete.
fn canonical_chain(chain: &ChainState) -> Vec<BlockIx> {
    match chain {
        ChainState::Blocks(slots) => slots.canonical_now(),
        ChainState::Broadcast(_) | ChainState::Fleet(_) => Vec::new(),
    }
}

/// Whether some machine's queue of writes is busy for the whole measured time.
fn falls_behind<D: Dissemination>(world: &World<D>, record: &RunRecord) -> bool {
    /// A writer that sets the pace is idle only at the ends of that time.
    const SATURATED: f64 = 0.97;
    let of_chain = |(chain, measured): (&ChainState, &Measurement)| {
        let ChainState::Blocks(chain) = chain else { return None };
        let is_measured = |ix| (measured.first_slot..=measured.last_slot).contains(&chain.ledger.id(ix).slot);
        let span_ns = measured.to_ns.checked_sub(measured.from_ns).filter(|ns| *ns > 0)?;
        Some(chain.writing().busiest_ns(&is_measured) as f64 / span_ns as f64)
    };
    let fleets = record.rollups.fleets.iter().filter_map(|fleet| Some(fleet.writer_busy_ppm? as f64 / 1e6));
    world
        .chains
        .iter()
        .zip(&record.measurements)
        .filter_map(of_chain)
        .chain(fleets)
        .any(|load| load >= SATURATED)
}

/// A warning if users could not send transactions because their RPC node was down.
fn has_lost_demand<D: Dissemination>(world: &World<D>) -> bool {
    let has_lost = |chain: &ChainState| match chain {
        ChainState::Blocks(chain) => matches!(&chain.source,
            BlockSource::Users(users) if users.rpc_nodes().any(|node| world.fabric.was_down(node))),
        ChainState::Broadcast(_) | ChainState::Fleet(_) => false,
    };
    world.chains.iter().any(has_lost)
}

fn nodes<D: Dissemination>(world: &World<D>) -> Vec<NodeRecord> {
    let totals = meter::totals(&world.fabric, &world.cpus, world.now().0);
    let has_ended = world.now() == world.end();
    let nodes = (0..).map(NodeId).zip(totals).map(|(node, total)| {
        let slots = world.chains.iter().filter_map(|chain| match chain {
            ChainState::Blocks(slots) => Some(slots),
            ChainState::Broadcast(_) | ChainState::Fleet(_) => None,
        });
        let stake = world.stakes[node.index()];
        let (mut votes_due, mut votes_timely) = (0, 0);
        for chain in slots {
            votes_due += chain.duty[node.index()].due;
            votes_timely += chain.duty[node.index()].timely;
        }
        NodeRecord {
            region: world.fabric.region(node) as u32,
            class: world.fabric.class(node) as u32,
            stake,
            host_speed_ppm: world.fabric.host_speed_ppm(node),
            sent_bytes: total.sent_bytes,
            received_bytes: total.received_bytes,
            duplicates: total.duplicates,
            first_arrivals: total.first_arrivals,
            uplink_busy_ns: total.uplink_busy_ns,
            execution_busy_ns: total.execution_busy_ns,
            votes_due,
            votes_timely,
            measured: Some(if has_ended {
                world.meter.usage_at_end(node, &total)
            } else {
                world.meter.usage(node)
            }),
        }
    });
    nodes.collect()
}

/// Fills in the blocks, in the order of (chain, slot, proposer), with parents and canonical marks.
fn blocks<D: Dissemination>(world: &mut World<D>, winning: &[Vec<BlockIx>], record: &mut RunRecord) {
    let position: SortedMap<BlockId, u32> =
        world.archive.blocks.keys().enumerate().map(|(i, key)| (*key, i as u32)).collect();
    let mut canonical: SortedSet<BlockId> = SortedSet::new();
    let mut parents: SortedMap<BlockId, BlockId> = SortedMap::new();
    let [mut empty, mut uncles, mut undecided]: [SortedSet<BlockId>; 3] = Default::default();
    for (chain, best) in world.chains.iter().zip(winning) {
        let ChainState::Blocks(slots) = chain else { continue };
        canonical.extend(best.iter().map(|ix| slots.ledger.id(*ix)));
        uncles.extend(slots.uncles(best).into_iter().map(|ix| slots.ledger.id(ix)));
        // A stalled chain has lost its forks. In other chains they could still have won.
        let has_stalled = record.measurements[slots.chain as usize].ending == Ending::Stalled;
        let base = if has_stalled { best[best.len() - 1] } else { slots.decided() };
        let later = slots.ledger.handles().skip(base.index() + 1);
        let open = later.filter(|ix| slots.ledger.tree.is_ancestor(base, *ix));
        undecided.extend(open.map(|ix| slots.ledger.id(ix)).filter(|key| !canonical.contains(key)));
        for (ix, held_ns) in slots.writing().held_ns() {
            let block = world.archive.blocks.get_mut(&slots.ledger.id(ix));
            block
                .into_iter()
                .flat_map(|block| &mut block.execution.stages)
                .for_each(|stages| stages.writing_ns = held_ns);
        }
        let counts = slots.with_contents(best);
        empty.extend(best.iter().zip(counts).filter(|(_, c)| !c).map(|(ix, _)| slots.ledger.id(*ix)));
        for ix in slots.ledger.handles().skip(1) {
            let parent = slots.ledger.tree.parent(ix).expect("not the genesis");
            parents.insert(slots.ledger.id(ix), slots.ledger.id(parent));
        }
    }
    let blocks = std::mem::take(&mut world.archive.blocks).into_iter();
    record.blocks = blocks
        .map(|(key, block)| {
            let parent = parents.get(&key).and_then(|p| position.get(p)).copied();
            let canonical = block.canonical || canonical.contains(&key);
            let (uncle, undecided) = (uncles.contains(&key), undecided.contains(&key));
            let block = BlockRecord { parent, canonical, uncle, undecided: undecided && !uncle, ..block };
            match empty.contains(&key) {
                false => block,
                true => {
                    let mut block = BlockRecord { empty: true, transactions: 0, gas_used: 0, ..block };
                    block.execution.growth = block.execution.growth.map(|_| Default::default());
                    block
                }
            }
        })
        .collect();
}

/// By block and node: when an execution finished after its block was closed, ns.
fn executed_late<D: Dissemination>(world: &World<D>) -> SortedMap<(BlockId, u32), u64> {
    let mut late = SortedMap::new();
    for chain in &world.chains {
        let ChainState::Blocks(slots) = chain else { continue };
        late.extend(slots.executed_late().iter().map(|(ix, node, ns)| ((slots.ledger.id(*ix), node.0), *ns)));
    }
    late
}

/// Counts all votes: a block is closed, and enters the digest, before the last ones are in.
fn votes<D: Dissemination>(world: &World<D>, record: &mut RunRecord) {
    let mut voted: SortedMap<BlockId, u64> = SortedMap::new();
    for chain in &world.chains {
        let ChainState::Blocks(slots) = chain else { continue };
        for (ix, stake) in slots.ledger.handles().zip(slots.voted_stake()) {
            voted.insert(slots.ledger.id(ix), stake);
        }
    }
    for block in &mut record.blocks {
        let stake = voted.get(&block_id(block));
        block.votes_stake = stake.copied().unwrap_or(block.votes_stake);
    }
}

/// Under views, votes are due for blocks. The views that a stalled chain never reached count as missed, or a halt would miss nothing.
fn votes_of_halted_views<D: Dissemination>(world: &World<D>, record: &mut RunRecord) {
    for (state, (chain_model, measured)) in
        world.chains.iter().zip(record.model.chains.iter().zip(&record.measurements))
    {
        let ChainState::Blocks(chain) = state else { continue };
        let has_views = !chain_model.consensus.keeps_time() && chain_model.consensus.votes_by_ns().is_some();
        if !has_views || measured.ending != Ending::Stalled {
            continue;
        }
        let reached = chain.ledger.handles().map(|ix| chain.ledger.id(ix).slot).max().unwrap_or(0);
        let unreached = measured.last_slot.saturating_sub(reached).min(measured.slots());
        for (node, _) in record.nodes.iter_mut().zip(&chain.duty).filter(|(_, duty)| duty.due > 0) {
            node.votes_due += u64::from(unreached);
        }
    }
}

fn transactions<D: Dissemination>(world: &mut World<D>, canonical: &[Vec<BlockIx>], record: &mut RunRecord) {
    let position: SortedMap<BlockId, u32> =
        record.blocks.iter().enumerate().map(|(i, b)| (block_id(b), i as u32)).collect();
    if let Some(streaming) = world.streaming.take() {
        let positions = world.chains.iter().map(|chain| {
            let ChainState::Blocks(chain) = chain else { return Vec::new() };
            let ids = chain.ledger.handles().map(|ix| chain.ledger.id(ix));
            ids.map(|id| position.get(&id).copied().unwrap_or(u32::MAX)).collect()
        });
        record.streamed = streaming.spool.with_positions(positions.collect());
    }
    for (number, chain) in world.chains.iter_mut().enumerate() {
        let ChainState::Blocks(slots) = chain else { continue };
        let [first_measured_ns, last_measured_ns] = record.submission_window_ns(number);
        if let Some(opaque) = &slots.opaque {
            let counted: SortedSet<BlockIx> = canonical[number].iter().copied().collect();
            record.transactions.extend(opaque.samples().into_iter().map(|sample| {
                let seen = sample.seen.iter().find(|(ix, _)| counted.contains(ix));
                let [included_ns, final_ns] =
                    seen.map_or([0; 2], |(_, times)| *times).map(|ns| (ns > 0).then_some(ns));
                let block = seen.map(|(ix, _)| position[&slots.ledger.id(*ix)]);
                TransactionRecord {
                    chain: number as u32,
                    region: world.fabric.region(sample.author) as u32,
                    kind: 0,
                    submitted_ns: sample.submitted_ns,
                    block,
                    included_ns,
                    final_ns,
                    measured: (first_measured_ns..last_measured_ns).contains(&sample.submitted_ns),
                    group: None,
                    paid: None,
                }
            }));
        }
        let BlockSource::Users(users) = &slots.source else { continue };
        record.transactions.reserve_exact(users.fates().count());
        // By transaction: its block, or the genesis for none, and its place there. Zeros take no memory until they are written.
        let mut included = vec![[0; 2]; users.submitted()];
        let counts = slots.with_contents(&canonical[number]);
        for (&ix, _) in canonical[number].iter().zip(counts).filter(|(_, counts)| *counts) {
            for (n, tx) in slots.ledger.get(ix).block.body.transactions().iter().enumerate() {
                included[tx.index()] = [ix.0, n as u32];
            }
        }
        record.transactions.extend(users.fates().map(|(tx, fate)| {
            let [block, n] = included[tx.index()];
            let included = (block > 0).then_some((BlockIx(block), n));
            let paid = included.and_then(|(ix, n)| users.paid(ix, n as usize));
            let [included_ns, final_ns] = included.map_or([None; 2], |(ix, _)| users.user_saw(ix, fate));
            let block = included.map(|(ix, _)| position[&slots.ledger.id(ix)]);
            TransactionRecord {
                chain: number as u32,
                region: fate.region,
                kind: fate.kind,
                submitted_ns: fate.submitted_ns,
                block,
                included_ns,
                final_ns,
                measured: (first_measured_ns..last_measured_ns).contains(&fate.submitted_ns),
                group: fate.group,
                paid,
            }
        }));
    }
}

/// What the calls of the scenario's own contracts used, by chain.
fn applications<D: Dissemination>(
    world: &World<D>,
    canonical: &[Vec<BlockIx>],
    record: &RunRecord,
) -> Vec<ApplicationRecord> {
    let application_of = |(chain, winning): (&ChainState, &Vec<BlockIx>)| match chain {
        ChainState::Blocks(slots) => {
            let BlockSource::Users(users) = &slots.source else { return None };
            let counted = record
                .blocks
                .iter()
                .filter(|b| b.chain == slots.chain && b.measured && b.canonical && !b.empty);
            let counted: SortedSet<u32> = counted.map(|block| block.slot).collect();
            let application = users.application(
                winning.iter().copied().filter(|ix| counted.contains(&slots.ledger.id(*ix).slot)),
            )?;
            Some(ApplicationRecord {
                chain: slots.chain,
                name: record.model.chains[slots.chain as usize].name.clone(),
                ..application
            })
        }
        ChainState::Fleet(fleet) => fleet.application(),
        ChainState::Broadcast(_) => None,
    };
    world.chains.iter().zip(canonical).filter_map(application_of).collect()
}

/// Whether a chain's blocks wait for slots that its clients would prefetch in ordinary blocks.
fn defeats_prefetching(chain: &ChainState, record: &RunRecord) -> bool {
    let ChainState::Blocks(slots) = chain else { return false };
    let BlockSource::Fill(source) = &slots.source else { return false };
    let execution = &record.model.chains[slots.chain as usize].execution;
    let blocks = record.blocks.iter().filter(|block| block.chain == slots.chain);
    matches!(source.plan().work(), FillPlan::Storage | FillPlan::Writes | FillPlan::Overwrites)
        && execution.algorithm != Algorithm::AccessList
        && execution.prefetch.is_none()
        && blocks.filter_map(|block| block.execution.stages?.state).any(|state| state.missed_keys > 0)
}

/// What `Fill(Worst)` chose.
fn worst_block(chain: &ChainState, model: &Model) -> Option<String> {
    let ChainState::Blocks(slots) = chain else { return None };
    let BlockSource::Fill(source) = &slots.source else { return None };
    let chain_model = Some(&model.chains[slots.chain as usize])
        .filter(|chain| chain.workload == WorkloadPlan::Fill(FillPlan::Worst))?;
    let is_average = match source.plan().work() {
        FillPlan::Precompile(precompile) => {
            let clients = model.nodes.clients.iter().map(|(client, _)| &client.profile);
            let mut profiles =
                clients.chain(model.nodes.clients.is_empty().then_some(&chain_model.execution.profile));
            profiles.any(|profile| !profile.precompile_ps.contains_key(precompile.name()))
        }
        _ => false,
    };
    let caveat = if is_average {
        " Its cost is the average for precompiles of its kind; see `precompile_ps`."
    } else {
        ""
    };
    Some(format!(
        "On `{}`, `Fill(Worst)` chose `Fill({})` as the slowest block.{caveat}",
        chain_model.name,
        source.plan().written().to_ron()
    ))
}

/// Records the results of the rollups.
fn rollups<D: Dissemination>(world: &mut World<D>, canonical: &[Vec<BlockIx>], record: &mut RunRecord) {
    let end_ns = world.now().0;
    // The contents of a missed payload are ignored.
    let canonical: Vec<Vec<BlockIx>> = world
        .chains
        .iter()
        .zip(canonical)
        .map(|(chain, winning)| {
            let ChainState::Blocks(slots) = chain else { return winning.clone() };
            let counts = slots.with_contents(winning);
            winning.iter().zip(counts).filter(|(_, counts)| *counts).map(|(ix, _)| *ix).collect()
        })
        .collect();
    for (chain, winning) in world.chains.iter().zip(&canonical) {
        let ChainState::Blocks(slots) = chain else { continue };
        if slots.offers.is_some() {
            labels::blob_blocks(&**slots, winning, &mut record.rollups);
        }
    }
    let mut posted = std::collections::BTreeMap::new();
    let mut spool = world.rollup_streaming.take().map(|streaming| streaming.spool).unwrap_or_default();
    for chain in &world.chains {
        let ChainState::Fleet(fleet) = chain else { continue };
        let ChainState::Blocks(l1) = &world.chains[fleet.l1 as usize] else { continue };
        let window_ns = record.planned_window_ns(fleet.l1 as usize);
        let canonical = if l1.offers.is_some() { canonical[fleet.l1 as usize].as_slice() } else { &[] };
        let is_streamed = spool.has(fleet.chain);
        let mut append = |rpc_node, tx| spool.append_rest(fleet.chain, rpc_node, &tx);
        let rest = is_streamed.then_some(&mut append as _);
        let position = fleet.chain as usize - record.model.chains.len();
        let awaited_at = |rpc_node| {
            world
                .economy
                .as_ref()
                .map(|economy| economy.awaited_at(&world.sites(), position, rpc_node))
                .unwrap_or_default()
        };
        posted.extend(world.economy.as_ref().map(|_| (fleet.chain, fleet.posted_slots(&**l1, canonical))));
        let period = RecordPeriod { end_ns, measured: window_ns };
        let outcomes = fleet.record(&**l1, canonical, period, &mut record.rollups, rest, &awaited_at);
        spool.outcomes.extend(is_streamed.then_some(outcomes));
    }
    record.streamed.rollups = spool;
    if let Some(economy) = &world.economy {
        economy.record(
            &world.sites(),
            &|chain, post| Some(posted.get(&chain)?.get(&post)?.1),
            end_ns,
            &mut record.rollups,
        );
    }
}

/// Keeps the blobs that blocks carried. The blob market also knows those of abandoned blocks, and of withheld and missed payloads.
fn carried_blobs<D: Dissemination>(world: &World<D>, record: &mut RunRecord) {
    let mut published: SortedSet<BlockId> = SortedSet::new();
    for chain in &world.chains {
        let ChainState::Blocks(chain) = chain else { continue };
        for block in chain.ledger.handles().map(|ix| chain.ledger.get(ix)) {
            let id = block.block.header.id;
            if block.payload.map_or(block.published_ns, |payload| payload.published_ns) > 0 {
                published.insert(id);
            }
        }
    }
    record.rollups.blob_blocks.retain_mut(|block| {
        let key = BlockId { chain: block.chain, slot: block.slot, proposer: block.proposer };
        let Ok(at) = record.blocks.binary_search_by_key(&key, block_id) else {
            return false;
        };
        let blobs = if published.contains(&key) { block.blobs } else { 0 };
        if let Ok(slot) = record.slots.binary_search_by_key(&(block.chain, block.slot), |s| (s.chain, s.slot))
        {
            record.slots[slot].published_blobs = Some(blobs.into());
        }
        block.blobs = if record.blocks[at].empty { 0 } else { blobs };
        true
    });
}
