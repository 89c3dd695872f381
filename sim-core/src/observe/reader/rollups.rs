//! The tables of rollups and bridges, read back.
//!
//! **Leaves out** what was accounted for ([`ConservationRecord`](super::super::record::ConservationRecord)) and how long queues were, which a
//! folder does not hold. Columns that came after the first release are taken where they are there.

use super::{Runs, narrow, whole};
use crate::observe::record::{
    BatchRecord, BlobBlockRecord, BridgeRecord, CrossingRecord, DROP_REASONS, DerivationRecord, Fate,
    FleetRecord, InventoryRecord, OUTCOMES, Outcome, Party, RollupTxRecord, RunRecord, Stage, TripRecord,
};
use crate::observe::tables::reader::{Group, TableError};
use crate::observe::tables::snake;
use crate::rollup::liquidity::books::{Books, Paid};
use crate::rollup::liquidity::providers::Moved;
use crate::rollup::liquidity::trades::Trade;
use crate::workload::economy::RESERVE;

/// What a row says of its fleet: the run, and the fleet's chain number.
fn fleets(group: &Group, runs: &Runs<'_>) -> Result<Vec<(usize, u32)>, TableError> {
    let of = runs.of(group)?;
    let chain = |(row, name): (usize, &Option<String>)| {
        let plan = &runs.records[of[row]].plan;
        let at = plan.rollups.iter().position(|fleet| Some(&fleet.name) == name.as_ref());
        let at = at.ok_or_else(|| group.value(row, "its fleet is not in the plan"))?;
        Ok((of[row], (plan.chains.len() + at) as u32))
    };
    group.texts("fleet")?.iter().enumerate().map(chain).collect()
}

/// A column that an older folder may lack.
fn later<'a, T: Clone + 'a>(
    group: &'a Group,
    name: &str,
    get: impl Fn(&'a Group, &str) -> Result<&'a [Option<T>], TableError>,
) -> Result<Vec<Option<T>>, TableError> {
    if group.has(name) { Ok(get(group, name)?.to_vec()) } else { Ok(vec![None; group.rows]) }
}

/// A part as a whole number of so many parts.
fn parts(value: Option<f64>, of: f64) -> Option<u64> {
    value.map(|value| (value * of).round().max(0.0) as u64)
}

fn units(value: f64) -> i128 {
    (value * RESERVE as f64).round() as i128
}

/// Position of a name in a list, as a record has it.
fn position<T: Copy>(all: &[T], names: impl Fn(T) -> &'static str, found: Option<&str>) -> Option<T> {
    all.iter().copied().find(|one| Some(names(*one)) == found)
}

pub(super) fn rollups(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    let of = fleets(group, runs)?;
    let names = group.texts("fleet")?;
    let [rollups, active, executed, posted, waiting, submitted, included, travelling] = whole(
        group,
        ["rollups", "active", "executed", "posted", "waiting_to_post", "submitted", "included", "travelling"],
    )?;
    let [queued, sent_again, bundles, bundles_included, bundles_refused, gas_used, blocks, execution] =
        whole(
            group,
            [
                "queued",
                "sent_again",
                "bundles",
                "bundles_included",
                "bundles_refused",
                "gas_used",
                "blocks",
                "execution_ns",
            ],
        )?;
    let [raw, unbatched, heap] = whole(group, ["raw_bytes", "unbatched_bytes", "heap_bytes"])?;
    let left = group.reals("liquidity_left")?;
    let dropped: Vec<&[Option<u64>]> = DROP_REASONS
        .iter()
        .map(|n| group.numbers(&format!("dropped_{}", snake(n))))
        .collect::<Result<_, _>>()?;
    let number = |name: &str| later(group, name, Group::numbers);
    let quantity = |name: &str| later(group, name, Group::reals);
    let [full, throttled, priced_out] =
        [number("full_blocks")?, number("throttled_blocks")?, number("priced_out")?];
    let (concentrated, gain) = (quantity("liquidity_parts")?, quantity("pools_gain")?);
    let [sequencers, followers] = [quantity("sequencer_utilisation")?, quantity("follower_utilisation")?];
    let (lag, gas_limit) = (number("follower_lag_p95_ns")?, number("gas_limit")?);
    let (links, contention) = (quantity("follower_link_utilisation")?, quantity("contention_share")?);
    let (base_fees, tips) = (quantity("base_fees_eth")?, quantity("tips_eth")?);
    for (row, (run, chain)) in of.into_iter().enumerate() {
        let wei = |eth: &[Option<f64>]| (eth[row].unwrap_or(0.0) * 1e18) as u128;
        let books = gain[row].map(|gain| Books {
            pools_units: units(gain),
            base_wei: wei(&base_fees),
            tips_wei: wei(&tips),
        });
        runs.records[run].rollups.fleets.push(FleetRecord {
            name: names[row].clone().unwrap_or_default(),
            chain,
            rollups: rollups[row],
            active: active[row],
            executed_something: executed[row],
            posted_something: posted[row],
            waiting_to_post: waiting[row],
            submitted: submitted[row],
            included: included[row],
            travelling: travelling[row],
            queued: queued[row],
            dropped: std::array::from_fn(|reason| dropped[reason][row].unwrap_or(0)),
            sent_again: sent_again[row],
            bundles: bundles[row],
            bundles_included: bundles_included[row],
            bundles_refused: bundles_refused[row],
            gas_used: gas_used[row],
            blocks: blocks[row],
            full_blocks: full[row].unwrap_or(0),
            throttled_blocks: throttled[row].unwrap_or(0),
            priced_out: priced_out[row].unwrap_or(0),
            execution_ns: execution[row],
            raw_bytes: raw[row],
            unbatched_bytes: unbatched[row],
            queue_area: 0,
            liquidity_parts_milli: parts(concentrated[row], 1e3),
            books,
            provided_ppm: parts(left[row], 1e6),
            heap_bytes: heap[row],
            sequencer_busy_ppm: parts(sequencers[row], 1e6),
            follower_busy_ppm: parts(followers[row], 1e6),
            follower_lag_p95_ns: lag[row],
            follower_link_ppm: parts(links[row], 1e6),
            contention_ppm: parts(contention[row], 1e6),
            gas_limit: gas_limit[row],
        });
    }
    Ok(())
}

fn fate(name: Option<&str>) -> Option<Fate> {
    let name = name?;
    let dropped = name.strip_prefix("dropped: ").and_then(|why| DROP_REASONS.iter().position(|r| *r == why));
    match (name, dropped) {
        (_, Some(reason)) => Some(Fate::Dropped(reason as u8)),
        ("travelling", _) => Some(Fate::Travelling),
        ("queued", _) => Some(Fate::Queued),
        ("included", _) => Some(Fate::Included),
        _ => None,
    }
}

/// The swaps of a group of transactions.
struct Trades<'a> {
    size: &'a [Option<f64>],
    cost: &'a [Option<f64>],
    pool: &'a [Option<u64>],
    order: &'a [Option<u64>],
    gas: &'a [Option<u64>],
    gain: &'a [Option<f64>],
    log_price: &'a [Option<f64>],
    out_of_range: &'a [Option<bool>],
    surplus: &'a [Option<f64>],
    sold: Vec<Option<f64>>,
    value: Vec<Option<f64>>,
}

impl<'a> Trades<'a> {
    fn new(group: &'a Group) -> Result<Self, TableError> {
        Ok(Self {
            size: group.reals("trade_size")?,
            cost: group.reals("trade_cost")?,
            pool: group.numbers("trade_pool")?,
            order: group.numbers("trade_order")?,
            gas: group.numbers("trade_gas")?,
            gain: group.reals("trade_gain")?,
            log_price: group.reals("trade_log_price")?,
            out_of_range: group.maybe_truths("trade_out_of_range")?,
            surplus: group.reals("surplus")?,
            sold: later(group, "trade_sold", Group::reals)?,
            value: later(group, "trade_value", Group::reals)?,
        })
    }

    /// The swap of a row; what was sold and bought in units of the tokens is not kept.
    fn at(&self, row: usize) -> Option<Trade> {
        let atto = |part: Option<f64>| (part.unwrap_or(0.0) * 1e18).round() as i64;
        Some(Trade {
            size_ppb: parts(self.size[row], 1e9)?,
            cost_ppb: parts(self.cost[row], 1e9),
            pool: self.pool[row]? as u32,
            order: self.order[row]? as u32,
            gas: self.gas[row]?,
            gain_atto: atto(self.gain[row]),
            sold_atto: atto(self.sold[row]),
            log_ppb: (self.log_price[row]? * 1e9).round() as i64,
            surplus_units: units(self.surplus[row].unwrap_or(0.0)),
            sold_units: units(self.value[row].unwrap_or(0.0)),
            sold: 0,
            bought: 0,
            out_of_range: self.out_of_range[row].unwrap_or(false),
        })
    }
}

pub(super) fn transactions(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    let of = fleets(group, runs)?;
    let [rollup, region, kind, submitted] = whole(group, ["rollup", "region", "kind", "submitted_ns"])?;
    let (bundle, fates, parties) = (group.numbers("bundle")?, group.texts("fate")?, group.texts("party")?);
    let time = |name: &str| group.numbers(name);
    let [received, executed, soft] = [time("received_ns")?, time("executed_ns")?, time("soft_ns")?];
    let [posted, finality, proven] = [time("posted_ns")?, time("final_ns")?, time("proven_ns")?];
    let ends = [time("derived_first_ns")?, time("derived_last_ns")?];
    let derived = later(group, "derived_ns", Group::texts)?;
    let measured = group.truths("measured")?;
    let [gas, base_fee, tip] =
        [group.numbers("gas")?, group.numbers("base_fee_wei")?, group.numbers("tip_wei")?];
    let (success, added) = (group.maybe_truths("success")?, group.maybe_truths("liquidity_added")?);
    let (pool, rounds) =
        (later(group, "liquidity_pool", Group::numbers)?, later(group, "round", Group::texts)?);
    let part = later(group, "liquidity_part", Group::reals)?;
    let surplus = later(group, "liquidity_surplus", Group::reals)?;
    let of_journey = later(group, "of_journey", Group::maybe_truths)?;
    let trades = Trades::new(group)?;
    for (row, (run, chain)) in of.into_iter().enumerate() {
        let unknown = |what: &str| group.value(row, format!("its {what} is not known"));
        let paid = || {
            Some(Paid {
                gas: gas[row]?,
                base_fee_wei: base_fee[row]?,
                tip_wei: tip[row]?,
                success: success[row]?,
            })
        };
        let moved = || {
            let (pool, surplus_units) = (pool[row]? as u32, units(surplus[row]?));
            Some(Moved { pool, added: added[row]?, part_ppb: parts(part[row], 1e9)?, surplus_units })
        };
        let derived_ns = match &derived[row] {
            Some(times) => times
                .split(' ')
                .map(str::parse)
                .collect::<Result<_, _>>()
                .map_err(|_| unknown("derived_ns"))?,
            // The first release kept the first and the last.
            None => ends.iter().filter_map(|column| column[row]).collect(),
        };
        let legs = rounds[row].as_deref().map_or(Ok(Vec::new()), serde_json::from_str);
        runs.records[run].rollups.transactions.push(RollupTxRecord {
            chain,
            rollup: narrow(group, row, rollup[row])?,
            bundle: bundle[row],
            region: narrow(group, row, region[row])?,
            kind: narrow(group, row, kind[row])?,
            submitted_ns: submitted[row],
            fate: fate(fates[row].as_deref()).ok_or_else(|| unknown("fate"))?,
            received_ns: received[row],
            executed_ns: executed[row],
            soft_ns: soft[row],
            posted_ns: posted[row],
            final_ns: finality[row],
            proven_ns: proven[row],
            derived_ns,
            measured: measured[row],
            party: position(&Party::ALL, Party::name, parties[row].as_deref())
                .ok_or_else(|| unknown("party"))?,
            paid: paid(),
            trade: trades.at(row),
            legs: legs.map_err(|_| unknown("round"))?,
            moved: moved(),
            of_journey: of_journey[row].unwrap_or(false),
        });
    }
    Ok(())
}

pub(super) fn batches(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    let of = fleets(group, runs)?;
    let [rollup, number, transactions, raw, compressed, blobs, shared_by] = whole(
        group,
        ["rollup", "number", "transactions", "raw_bytes", "compressed_bytes", "blobs", "shared_by"],
    )?;
    let [opened, due, closed] = whole(group, ["opened_ns", "due_ns", "closed_ns"])?;
    let (slot, cost) = (group.numbers("slot")?, group.reals("cost_gwei")?);
    for (row, (run, chain)) in of.into_iter().enumerate() {
        let small = |value: u64| narrow(group, row, value);
        runs.records[run].rollups.batches.push(BatchRecord {
            chain,
            rollup: small(rollup[row])?,
            number: small(number[row])?,
            transactions: small(transactions[row])?,
            raw_bytes: raw[row],
            compressed_bytes: compressed[row],
            blobs: small(blobs[row])?,
            shared_by: small(shared_by[row])?,
            opened_ns: opened[row],
            due_ns: due[row],
            closed_ns: closed[row],
            slot: slot[row].map(small).transpose()?,
            cost_wei: (cost[row].unwrap_or(0.0) * 1e9).round() as u128,
        });
    }
    Ok(())
}

pub(super) fn derivations(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    let of = fleets(group, runs)?;
    let [rollup, number, node, slot, l1, execution, blocks, transactions] = whole(
        group,
        ["rollup", "number", "node", "slot", "l1_ns", "execution_ns", "blocks", "transactions"],
    )?;
    let (height, canonical) = (group.whole("height")?, group.truths("canonical")?);
    let (here, derived, state) =
        (group.numbers("here_ns")?, group.numbers("derived_ns")?, group.texts("state")?);
    for (row, (run, chain)) in of.into_iter().enumerate() {
        let small = |value: u64| narrow(group, row, value);
        let state = state[row].as_deref().map_or(Ok(Default::default()), str::parse);
        runs.records[run].rollups.derivations.push(DerivationRecord {
            chain,
            rollup: small(rollup[row])?,
            number: small(number[row])?,
            node: small(node[row])?,
            slot: small(slot[row])?,
            canonical: canonical[row],
            l1_ns: l1[row],
            here_ns: here[row],
            derived_ns: derived[row],
            execution_ns: execution[row],
            blocks: small(blocks[row])?,
            transactions: small(transactions[row])?,
            height: height[row],
            state: state.map_err(|_| group.value(row, "its state is no hash"))?,
        });
    }
    Ok(())
}

pub(super) fn blobs(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    let of = runs.of(group)?;
    let [chain, slot, proposer, blobs, excess, offers, eligible] =
        whole(group, ["chain", "slot", "proposer", "blobs", "excess", "offers", "eligible"])?;
    let (canonical, fee) = (group.truths("canonical")?, group.reals("blob_fee_wei")?);
    for row in 0..group.rows {
        let small = |value: u64| narrow(group, row, value);
        let record: &mut RunRecord = &mut runs.records[of[row]];
        let plan = record.plan.chains.get(chain[row] as usize).and_then(|chain| chain.blobs.as_ref());
        let plan = plan.ok_or_else(|| group.value(row, "its chain has no blobs in the plan"))?;
        let (max, target) = (plan.max_blobs(), plan.market.target_blobs as u32);
        record.rollups.blob_blocks.push(BlobBlockRecord {
            chain: small(chain[row])?,
            slot: small(slot[row])?,
            proposer: small(proposer[row])?,
            canonical: canonical[row],
            blobs: small(blobs[row])?,
            max,
            target,
            excess: excess[row],
            blob_fee_wei: fee[row].unwrap_or(0.0) as u128,
            offers: small(offers[row])?,
            eligible: small(eligible[row])?,
        });
    }
    Ok(())
}

pub(super) fn trips(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    const ENDS: [Outcome; OUTCOMES.len()] = [
        Outcome::Done,
        Outcome::Slippage,
        Outcome::Deadline,
        Outcome::NoInventory,
        Outcome::Refunded,
        Outcome::Stuck,
        Outcome::Refused,
        Outcome::NoBridge,
        Outcome::Partial,
        Outcome::Overdue,
    ];
    let of = fleets(group, runs)?;
    let [home, target, legs, hops, started] = whole(group, ["home", "target", "legs", "hops", "started_ns"])?;
    let (names, outcomes) = (group.texts("travellers")?, group.texts("outcome")?);
    let (ended, measured) = (group.numbers("ended_ns")?, group.truths("measured")?);
    let [size, loss, bridge_fees] = [group.reals("size")?, group.reals("loss")?, group.reals("bridge_fees")?];
    let (through, gas) = (group.reals("through")?, group.reals("gas_eth")?);
    for (row, (run, chain)) in of.into_iter().enumerate() {
        let small = |value: u64| narrow(group, row, value);
        let record: &mut RunRecord = &mut runs.records[run];
        let plan = &record.plan.rollups[chain as usize - record.plan.chains.len()];
        let travellers = plan.travellers.iter().position(|own| Some(&own.name) == names[row].as_ref());
        let travellers = travellers.ok_or_else(|| group.value(row, "its travellers are not in the plan"))?;
        record.rollups.trips.push(TripRecord {
            chain,
            travellers: travellers as u32,
            home: small(home[row])?,
            target: small(target[row])?,
            legs: small(legs[row])?,
            hops: small(hops[row])?,
            size: size[row].unwrap_or(0.0),
            started_ns: started[row],
            ended_ns: ended[row],
            outcome: position(&ENDS, |end| OUTCOMES[end as usize], outcomes[row].as_deref()),
            loss: loss[row],
            bridge_fees: bridge_fees[row].unwrap_or(0.0),
            through: through[row].unwrap_or(0.0),
            paid_wei: (gas[row].unwrap_or(0.0) * 1e18).round() as u128,
            measured: measured[row],
        });
    }
    Ok(())
}

/// Position of the bridge that a row names.
fn bridge(
    group: &Group,
    row: usize,
    record: &RunRecord,
    chain: u32,
    name: Option<&String>,
) -> Result<u32, TableError> {
    let plan = &record.plan.rollups[chain as usize - record.plan.chains.len()];
    let at = plan.bridges.iter().position(|own| Some(&own.name) == name);
    at.map(|at| at as u32).ok_or_else(|| group.value(row, "its bridge is not in the plan"))
}

pub(super) fn crossings(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    const STAGES: [Stage; 8] = [
        Stage::Asked,
        Stage::Travelling,
        Stage::Arriving,
        Stage::Arrived,
        Stage::Settled,
        Stage::Returning,
        Stage::Returned,
        Stage::Failed,
    ];
    let of = fleets(group, runs)?;
    let [from, to, asked] = whole(group, ["from", "to", "asked_ns"])?;
    let (names, stages) = (group.texts("bridge")?, group.texts("stage")?);
    let (amount, fee) = (group.reals("amount")?, group.reals("fee")?);
    let [sent, ready, derived] =
        [group.numbers("sent_ns")?, group.numbers("ready_ns")?, group.numbers("derived_ns")?];
    let (arrived, settled) = (group.numbers("arrived_ns")?, group.numbers("settled_ns")?);
    let (waited, measured) = (group.truths("waited")?, group.truths("measured")?);
    for (row, (run, chain)) in of.into_iter().enumerate() {
        let stage = position(&STAGES, Stage::name, stages[row].as_deref());
        let crossing = CrossingRecord {
            chain,
            bridge: bridge(group, row, &runs.records[run], chain, names[row].as_ref())?,
            from: narrow(group, row, from[row])?,
            to: narrow(group, row, to[row])?,
            amount: amount[row].unwrap_or(0.0),
            fee: fee[row].unwrap_or(0.0),
            asked_ns: asked[row],
            sent_ns: sent[row],
            ready_ns: ready[row],
            derived_ns: derived[row],
            arrived_ns: arrived[row],
            settled_ns: settled[row],
            stage: stage.ok_or_else(|| group.value(row, "its stage is not known"))?,
            waited: waited[row],
            measured: measured[row],
        };
        runs.records[run].rollups.crossings.push(crossing);
    }
    Ok(())
}

pub(super) fn bridges(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    let of = fleets(group, runs)?;
    let (names, kinds, claims) = (group.texts("bridge")?, group.texts("kind")?, group.whole("claims")?);
    let [idle, owed, paid] =
        [group.reals("idle_mean")?, group.reals("owed_mean")?, group.reals("claims_eth")?];
    for (row, (run, chain)) in of.into_iter().enumerate() {
        runs.records[run].rollups.bridges.push(BridgeRecord {
            chain,
            name: names[row].clone().unwrap_or_default(),
            kind: kinds[row].clone().unwrap_or_default(),
            idle_mean: idle[row].unwrap_or(0.0),
            owed_mean: owed[row].unwrap_or(0.0),
            claims_wei: (paid[row].unwrap_or(0.0) * 1e18).round() as u128,
            claims: claims[row],
        });
    }
    Ok(())
}

pub(super) fn inventories(group: &Group, runs: &mut Runs<'_>) -> Result<(), TableError> {
    let of = fleets(group, runs)?;
    let (names, at) = (group.texts("bridge")?, group.whole("at_ns")?);
    let (idle, owed) = (group.reals("idle")?, group.reals("owed")?);
    for (row, (run, chain)) in of.into_iter().enumerate() {
        let bridge = bridge(group, row, &runs.records[run], chain, names[row].as_ref())?;
        let (idle, owed) = (idle[row].unwrap_or(0.0), owed[row].unwrap_or(0.0));
        runs.records[run].rollups.inventories.push(InventoryRecord {
            chain,
            bridge,
            at_ns: at[row],
            idle,
            owed,
        });
    }
    Ok(())
}
