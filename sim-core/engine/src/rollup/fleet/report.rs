//! Builds the records in [`crate::rollup::record`](sim_model::rollup::record) from the parts of a fleet at the end of a run.

use super::{RollupFleet, streaming};
use crate::chain::tree::BlockIx;
use crate::consensus::l1::L1View;
use crate::execution::journal::JournalEntry;
use crate::rollup::venue::batcher::Batch;
use crate::rollup::venue::core::{FleetCore, Rollup};
use crate::rollup::venue::labels::PostSighting;
use crate::rollup::venue::stages::MachineRole;
use crate::workload::application::Wallets;
use sim_model::execution::growth::StateGrowth;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::rollup::dependencies::Awaited;
use sim_model::rollup::record::{
    BatchRecord, DROP_REASONS, Fate, FleetRecord, LAG_PARTS, Party, RollupTxRecord, RollupsRecord,
};
use sim_model::rollup::settled::{Origin, Outcomes, Settled};
use sim_model::workload::application::record::ApplicationRecord;
use std::sync::Arc;

/// A callback that receives a transaction with its RPC node.
type Rest<'a> = &'a mut dyn FnMut(usize, Settled);

/// The times that the records of a fleet cover.
#[derive(Clone, Copy)]
pub(crate) struct RecordPeriod {
    /// The end of the run.
    pub end_ns: u64,
    /// The start and end of the measurement, ns.
    pub measured: [u64; 2],
}

impl RollupFleet {
    /// Adds the fleet's records; `canonical` are the blocks of the L1's canonical chain. If transactions of users were
    /// [taken out](Fleet::take_settled), `rest` gets the others. `awaited_at` replaces [`RollupFleet::awaited_at`] where the bridges are
    /// those of an economy.
    pub(crate) fn record(
        &self,
        l1: &impl L1View,
        canonical: &[BlockIx],
        RecordPeriod { end_ns, measured }: RecordPeriod,
        into: &mut RollupsRecord,
        mut rest: Option<Rest<'_>>,
        awaited_at: &dyn Fn(u32) -> Awaited,
    ) -> Outcomes {
        let settled = self
            .site
            .rollups
            .sequencing
            .based()
            .map(|based| based.settled(&self.site.rollups.core, l1, canonical));
        let core = settled.as_ref().unwrap_or(&self.site.rollups.core);
        let slots = self.posted_slots(l1, canonical);
        let sum =
            |get: fn(&Rollup) -> u64| core.active.iter().map(|rollup| u128::from(get(rollup))).sum::<u128>();
        let [from, until] = measured.map(|ns| ns / core.config.slot_ns);
        let growth = core
            .growth
            .range(from..until.max(from))
            .fold(StateGrowth::default(), |sum, (_, slot_growth)| sum + *slot_growth);
        let part_ns = measured[1].saturating_sub(measured[0]) / LAG_PARTS as u64;
        let lag_ns = |part: usize| {
            self.site
                .rollups
                .followers
                .lag_p95_ns([part, part + 1].map(|at| measured[0] + at as u64 * part_ns))
        };
        into.fleets.push(FleetRecord {
            follower_lags_ns: std::array::from_fn(lag_ns),
            growth: Some(growth),
            growth_ns: until.saturating_sub(from) * core.config.slot_ns,
            sequencer_stages: core.dedicated.mean(MachineRole::Sequencer, from..until.max(from)),
            follower_stages: core.dedicated.mean(MachineRole::Follower, from..until.max(from)),
            writer_busy_ppm: core.dedicated.busiest_writer_ppm(measured),
            sequencer_busy_ppm: self.site.rollups.sequencing.busiest_ppm(measured),
            follower_busy_ppm: self
                .site
                .rollups
                .followers
                .busiest_ppm(measured)
                .filter(|_| self.model().followers > 0),
            follower_lag_p95_ns: self.site.rollups.followers.lag_p95_ns(measured),
            follower_link_ppm: self.site.rollups.followers.busiest_link_ppm(measured),
            contention_ppm: (sum(|rollup| rollup.totals.critical_path_ns) * 1_000_000)
                .checked_div(sum(|rollup| rollup.totals.execution_ns))
                .filter(|ppm| *ppm > 0)
                .map(|ppm| ppm.min(1_000_000) as u64),
            gas_limit: sum(|rollup| rollup.gas_limit)
                .checked_div(core.active.len() as u128)
                .map(|gas| gas as u64),
            books: self.site.markets.accounting(canonical),
            ..self.totals(core, &slots, end_ns)
        });
        let derived = self.site.rollups.derivation.derived_times(canonical);
        let (outcomes, mut by_rpc_node) =
            (self.outcomes(measured, awaited_at), vec![Vec::new(); core.rpc_nodes.len()]);
        for (handle, tx) in core.txs.iter() {
            let (handle, rpc_node) = (handle as u32, usize::from(tx.rpc_node));
            match &mut rest {
                Some(rest) if rpc_node < self.site.rollups.labels.rpc_nodes() => {
                    rest(rpc_node, streaming::settled(core, &self.site.markets, handle))
                }
                _ => by_rpc_node[rpc_node].push(handle),
            }
        }
        into.transactions.reserve_exact(by_rpc_node.iter().map(Vec::len).sum());
        into.transactions
            .extend(by_rpc_node.iter().flatten().map(|tx| self.tx_record(core, *tx, &derived, &outcomes)));
        into.derivations.extend(self.site.rollups.derivation.records(
            &core.config,
            l1,
            &self.site.rollups.batcher,
            canonical,
        ));
        let batch_record = |batch: &Batch| {
            let post = self.site.rollups.batcher.posts().get(batch.post as usize);
            let posted = slots.get(&batch.post);
            BatchRecord {
                chain: self.chain,
                rollup: batch.rollup,
                number: batch.number,
                transactions: batch.transactions,
                raw_bytes: batch.raw_bytes,
                compressed_bytes: batch.compressed_bytes,
                blobs: post.map_or(0, |p| p.offer.blobs),
                shared_by: post.map_or(0, |p| p.batches.len() as u32),
                opened_ns: batch.opened_ns,
                due_ns: batch.due_ns,
                closed_ns: batch.closed_ns,
                slot: posted.map(|(slot, _)| *slot),
                cost_wei: posted.map_or(0, |(_, cost)| batch.cost_wei(&core.config, *cost)),
            }
        };
        let mut batches: Vec<BatchRecord> =
            self.site.rollups.batcher.batches().iter().map(batch_record).collect();
        batches.cold_sort_by_key(|b| (b.rollup, b.number));
        into.batches.extend(batches);
        into.conservation.push(core.auditor.record());
        let paid_wei = |(_, post)| Some(slots.get(&post)?.1);
        self.of_demand(|demand, venues| demand.record(venues, self.chain, &paid_wei, end_ns, measured, into));
        outcomes
    }

    /// When an RPC node saw the blocks on the L1 that others depend on.
    pub(super) fn awaited_at(&self, rpc_node: u32) -> Option<Awaited> {
        self.of_demand(|demand, venues| demand.bridges.awaited_at(venues, rpc_node))
    }

    fn outcomes(&self, measured_ns: [u64; 2], awaited_at: &dyn Fn(u32) -> Awaited) -> Outcomes {
        let (batches, posts) =
            (self.site.rollups.batcher.batches(), 0..self.site.rollups.batcher.posts().len() as u32);
        let origin = |rpc_node: usize| {
            let seen = |post| {
                self.site.rollups.labels.get(post, rpc_node as u32).map_or([None; 2], PostSighting::times)
            };
            Origin {
                region: self.site.rollups.core.rpc_nodes[rpc_node].region,
                seen_ns: posts.clone().map(seen).collect(),
                awaited: self.awaited_at(rpc_node as u32).unwrap_or_else(|| awaited_at(rpc_node as u32)),
            }
        };
        let mut sealed: SortedMap<u32, u32> = SortedMap::new();
        let end = |(batch, handle): (&Batch, u32)| {
            let end = sealed.entry(batch.rollup).or_default();
            *end += batch.transactions;
            ((batch.rollup, *end), handle)
        };
        Outcomes {
            chain: self.chain,
            measured_ns,
            origins: (0..self.site.rollups.labels.rpc_nodes()).map(origin).collect(),
            posts: batches.iter().map(|batch| [batch.post, batch.proof]).collect(),
            batch_ends: batches.iter().zip(0..).map(end).collect(),
            window_ns: self.model().proof.map_or(0, |proof| proof.window_ns),
        }
    }

    /// From now on, keeps the blocks that it executes.
    pub(crate) fn keep_journal(&mut self) {
        self.site.rollups.core.executor.journal = Some(Arc::default());
    }

    /// The kept blocks that lead to the head of each active rollup, by its number.
    pub(crate) fn journals(&self) -> SortedMap<u32, Vec<Arc<JournalEntry>>> {
        let Some(journal) = &self.site.rollups.core.executor.journal else { return SortedMap::new() };
        self.site
            .rollups
            .core
            .active
            .iter()
            .map(|rollup| (rollup.number, journal.leading_to(&rollup.state)))
            .collect()
    }

    /// What the application's calls used, if there is an application.
    pub(crate) fn application(&self) -> Option<ApplicationRecord> {
        let (config, usage) = (&self.site.rollups.core.config, &self.site.rollups.core.usage);
        let class_ppm = config.plan.sequencer.hardware.as_ref().map_or(1_000_000, |class| class.speed_ppm);
        let mut record = usage
            .record(config.economy.application()?, config.plan.execution.speed_ppm * class_ppm / 1_000_000);
        Wallets::count_into(self.site.rollups.core.wallets.values(), &mut record);
        Some(ApplicationRecord {
            chain: self.chain,
            name: config.plan.name.clone(),
            is_fleet: true,
            ..record
        })
    }

    /// By post on the canonical chain: its slot, and what it paid, wei.
    pub(crate) fn posted_slots(
        &self,
        l1: &impl L1View,
        canonical: &[BlockIx],
    ) -> SortedMap<u32, (u32, u128)> {
        let Some(market) = l1.market() else { return SortedMap::new() };
        let mut slots = SortedMap::new();
        for ix in canonical {
            let contents = market.contents(*ix);
            let base_fee = l1.ledger().get(*ix).block.header.base_fee_wei;
            // A void batch is paid for, too.
            for offer in contents.offers.iter().filter(|offer| offer.id.0 == self.chain) {
                let cost = offer.cost_wei(base_fee, contents.blob_fee_wei);
                slots.insert(offer.number, (l1.ledger().id(*ix).slot, cost));
            }
        }
        slots
    }

    fn totals(&self, core: &FleetCore, slots: &SortedMap<u32, (u32, u128)>, end_ns: u64) -> FleetRecord {
        let [bundles, bundles_included, bundles_refused] =
            self.site.rollups.sequencing.shared().map_or([0; 3], |s| s.counts(core));
        let intervals_ns = core.active.iter().map(|rollup| self.site.rollups.interval_ns(rollup.number));
        let mut record = FleetRecord {
            name: self.model().name.clone(),
            chain: self.chain,
            rollups: u64::from(self.model().count),
            active: core.active.len() as u64,
            submitted: core.txs.len() as u64,
            included: self.taken.included,
            dropped: self.taken.dropped,
            too_large_for_block: core.too_large_for_block,
            too_large_for_batch: core.too_large_for_batch,
            underpriced: core.underpriced,
            censored: core.censored,
            demand_until_ns: Some(core.last_ns.min(end_ns)),
            sustained_interval_ns: intervals_ns.max().filter(|ns| *ns > self.model().rules.soft_ns),
            lane_gain_gwei: self.site.markets.lane_gain_gwei(core),
            sent_again: self.site.rollups.sequencing.resent(),
            bundles,
            bundles_included,
            bundles_refused,
            heap_bytes: self.heap_bytes() as u64,
            provided_ppm: self.site.markets.provided_ppm(core),
            liquidity_parts_milli: core
                .config
                .liquidity
                .as_ref()
                .map(|s| (s.effective_number() * 1e3).round() as u64),
            ..FleetRecord::default()
        };
        for (handle, tx) in core.txs.iter() {
            match tx.fate {
                Fate::Travelling => record.travelling += 1,
                Fate::Queued => {
                    record.queued += 1;
                    let base_fee_wei = core.active.get(core.place(tx.rollup)).map_or(0, |r| r.base_fee_wei);
                    record.priced_out +=
                        u64::from(core.transaction(handle as u32).max_fee_per_gas < base_fee_wei);
                }
                Fate::Included => record.included += 1,
                Fate::Dropped(reason) => record.dropped[usize::from(reason).min(DROP_REASONS.len() - 1)] += 1,
            }
        }
        let posted =
            self.site.rollups.batcher.batches().iter().filter(|batch| slots.contains_key(&batch.post));
        let posted: SortedSet<u32> = posted.map(|batch| batch.rollup).collect();
        record.posted_something = posted.len() as u64;
        let open =
            self.site.rollups.batcher.batches().iter().filter(|batch| !slots.contains_key(&batch.post));
        let open: SortedSet<u32> = open.map(|batch| batch.rollup).collect();
        for (place, rollup) in core.active.iter().enumerate() {
            let (unbatched, sequencer) = (
                self.site.rollups.batcher.unbatched_bytes(place),
                self.site.rollups.sequencing.sequencer(place),
            );
            record.executed_something += u64::from(rollup.totals.blocks > 0);
            record.waiting_to_post += u64::from(unbatched > 0 || open.contains(&rollup.number));
            record.unbatched_bytes += unbatched;
            record.gas_used += rollup.totals.gas_used;
            record.blocks += rollup.totals.blocks;
            record.full_blocks += rollup.totals.full;
            record.footprint_limited_blocks += rollup.totals.footprint_limited;
            record.size_limited_blocks += rollup.totals.size_limited;
            record.throttled_blocks += rollup.totals.throttled;
            record.execution_ns +=
                rollup.totals.execution_ns - sequencer.map_or(0, |s| s.unfinished_ns(end_ns));
            record.raw_bytes += rollup.totals.raw_bytes;
            record.queue_area += sequencer.map_or(0, |s| s.queue_area_until(end_ns));
        }
        record
    }

    /// `derived` holds, by batch, the times at which nodes had derived it.
    fn tx_record(
        &self,
        core: &FleetCore,
        handle: u32,
        derived: &SortedMap<u32, Vec<u64>>,
        outcomes: &Outcomes,
    ) -> RollupTxRecord {
        let (tx, rpc_node) = (&core.txs[handle as usize], core.rpc_node_of(handle));
        let observer = self.site.accounts.observer(tx.rpc_node);
        let (included, trades) = (tx.fate == Fate::Included, self.site.markets.trades());
        let completing = self.site.rollups.derivation.completing_batch(handle).unwrap_or(tx.batch);
        RollupTxRecord {
            bundle: self.site.rollups.sequencing.shared().and_then(|shared| shared.bundle_id(core, handle)),
            region: rpc_node.region,
            derived_ns: derived.get(&completing).cloned().unwrap_or_default(),
            party: rpc_node.party,
            legs: if included { trades.legs(handle).to_vec() } else { Vec::new() },
            moved: trades.moved(handle).filter(|_| included),
            of_journey: rpc_node.party == Party::Person && observer != tx.rpc_node,
            ..outcomes.record(observer.into(), &streaming::settled(core, &self.site.markets, handle))
        }
    }
}
