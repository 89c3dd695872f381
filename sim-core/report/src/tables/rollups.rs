//! `rollups.parquet`, `rollup_transactions.parquet`, `batches.parquet`, `derivations.parquet`, `blobs.parquet`.

use super::blocks::{stage_columns, work_columns};
use super::cells::named;
use super::columns::columns;
use super::snake;
use crate::{markets, provision, rollups};
use parallel_evm::B256;
use sim_model::records::record::{
    BatchRecord, BlobBlockRecord, DROP_REASONS, DerivationRecord, Fate, FleetRecord, Party, RollupTxRecord,
    RollupsRecord, RunRecord, Stages, StateGrowth,
};
use sim_model::rollup::liquidity::record::{Books, Moved, Trade};
use sim_model::rollup::record::LAG_PARTS;
use sim_model::rollup::venue::paid::RollupPaid;
use sim_model::workload::economy::RESERVE;
use std::borrow::Cow;

/// A record and the run it belongs to.
pub struct RecordRow<'a, T> {
    pub(super) run: &'a RunRecord,
    pub(super) record: &'a T,
}

/// All records of a kind of all arms.
pub fn rows<'a, T: 'a>(
    records: &'a [RunRecord],
    records_of: fn(&RollupsRecord) -> &Vec<T>,
) -> impl Iterator<Item = RecordRow<'a, T>> {
    records
        .iter()
        .flat_map(move |run| records_of(&run.rollups).iter().map(move |record| RecordRow { run, record }))
}

/// A transaction and the run it belongs to.
pub struct RollupTransactionRow<'a> {
    run: &'a RunRecord,
    record: Cow<'a, RollupTxRecord>,
}

/// The transactions of all arms, also those that were streamed.
pub fn transaction_rows(records: &[RunRecord]) -> impl Iterator<Item = RollupTransactionRow<'_>> {
    records
        .iter()
        .flat_map(|run| run.rollup_transactions().map(move |record| RollupTransactionRow { run, record }))
}

pub(super) const FLEET: &str = "name of the fleet";

pub(super) fn fleet_name(run: &RunRecord, chain: u32) -> Option<String> {
    chain_names(run).nth(chain as usize).cloned()
}

fn chain_names(run: &RunRecord) -> impl Iterator<Item = &String> {
    run.model.chains.iter().map(|chain| &chain.name).chain(run.model.rollups.iter().map(|fleet| &fleet.name))
}

/// The chain number of the fleet or the L1 with this name.
pub(super) fn fleet_chain(run: &RunRecord, name: Option<&str>) -> Result<u32, &'static str> {
    Ok(chain_names(run)
        .position(|known| Some(known.as_str()) == name)
        .ok_or("its fleet is not in the plan")? as u32)
}

fn wei(eth: Option<f64>) -> u128 {
    (eth.unwrap_or(0.0) * 1e18) as u128
}

fn lag_columns() -> [String; LAG_PARTS] {
    std::array::from_fn(|part| format!("follower_lag_{}_ns", part + 1))
}

columns! {
    /// Columns of `rollups.parquet`.
    pub fn fleet_columns for |r: &RecordRow<'a, FleetRecord>| {
        let fleet = r.record.name.clone(), "-", FLEET;
        field rollups, "-", "rollups there are";
        field active, "-", "rollups sent at least one transaction; only these were simulated";
        field executed_something as "executed", "-", "rollups that executed something";
        field posted_something as "posted", "-", "rollups with a batch on the L1's canonical chain";
        field waiting_to_post, "-", "rollups with something executed and not posted at the end";
        field submitted, "-", "transactions sent";
        field included, "-", "transactions in a block of their rollup";
        field travelling, "-", "transactions on their way to a sequencer";
        field queued, "-", "transactions waiting at a sequencer";
        field sent_again, "-", "messages with transactions that RPC nodes sent again, for want of an answer";
        field bundles, "-", "sets of transactions sent together to a shared sequencer";
        field bundles_included, "-", "of these: in blocks";
        field bundles_refused, "-", "of these: refused";
        field gas_used, "gas", "gas of the included transactions";
        field blocks, "-", "blocks, or confirmed parts of blocks";
        field execution_ns, "ns", "execution of all blocks on the sequencers' nodes";
        field raw_bytes, "byte", "included transactions as signed";
        field unbatched_bytes, "byte", "of these, in no batch at the end";
        field heap_bytes, "byte", "what the simulator holds for the fleet, states not counted";
        derived liquidity_idle = Some(provision::summarise(r.run, r.record)?.idle),
            "-", "mean share of the liquidity that providers had withdrawn; null: there are no providers";
        derived liquidity_idle_most = Some(provision::summarise(r.run, r.record)?.idle_most),
            "-", "maximum withdrawn at any time; null: as above";
        derived out_of_range = markets::summarise(r.run, r.record)?.out_of_range,
            "-", "part of the time that reference prices were beyond the ranges of concentrated pools; null: other pools, or no prices";
        field provided_ppm as "liquidity_left",
            "-", "shares of the pools in use at the end, over those at first; null: as above", per 1e6;
        derived data_cost_gwei = rollups::data_cost_wei(r.run, r.record.chain) / 1e9,
            "gwei", "what the L1 was paid for batches on its canonical chain; one with several batches counts by equal parts";
        field dropped[n in DROP_REASONS.map(|reason| format!("dropped_{}", snake(reason)))],
            "-", "transactions dropped for this reason";
        field full_blocks, "-", "blocks that left out a transaction that could pay at the gas limit, by gas used or by DA footprint";
        field throttled_blocks, "-", "blocks that had no bytes left for one, because posting is behind";
        field priced_out, "-", "transactions that wait at the end and offer less than the base fee";
        field liquidity_parts_milli as "liquidity_parts",
            "-", "effective number of pools: the inverse Herfindahl index of the liquidity; null: it is not distributed", per 1e3;
        let pools_gain = Some(r.record.books?.pools_units),
            "pool", "what pools gained at reference prices, as a share of total pool liquidity; null: no reference prices", per RESERVE;
        let base_fees_eth = Some(r.record.books?.base_wei as f64 / 1e18),
            "ether", "base fees of all blocks; null: as above";
        let tips_eth = Some(r.record.books?.tips_wei as f64 / 1e18),
            "ether", "tips of all blocks; null: as above";
        field sequencer_busy_ppm as "sequencer_utilisation",
            "-", "share of the measured time for which the busiest sequencer executed; null: there is none", per 1e6;
        field follower_busy_ppm as "follower_utilisation",
            "-", "the same for the busiest follower; null: there is none", per 1e6;
        field follower_lag_p95_ns,
            "ns", "p95 from a block's confirmation until a follower has executed it; null: no followers, or too few blocks arrived";
        field follower_link_ppm as "follower_link_utilisation",
            "-", "share of the measured time that blocks for followers occupy on the busiest link; null: none were sent", per 1e6;
        field contention_ppm as "contention_share",
            "-", "share of the sequencers' execution time in the longest chains of dependent transactions; null: serial execution", per 1e6;
        field gas_limit, "gas", "of the last block, mean over the active rollups";
        field footprint_limited_blocks, "-", "of the full blocks, those whose DA footprint reached the gas limit first";
        field size_limited_blocks, "-", "blocks that left out a transaction that could pay at their size limit";
        field too_large_for_block, "-", "of the transactions dropped as invalid, those that no block could hold";
        field too_large_for_batch, "-", "likewise those that no batch could hold";
        let growth[n in super::blocks::growth_columns()] = Some(r.record.growth?.counts()[n]),
            "-", "what the blocks of all rollups add to their states during `growth_ns`, as in the table `blocks`";
        field growth_ns, "ns", "the whole L1 slots in which measured transactions are submitted";
        let sequencer_stages[n in stage_columns("sequencer_")] = Some(r.record.sequencer_stages?.times_ns()[n]),
            "ns", "a stage of the mean block on a sequencer during `growth_ns`; null: no block";
        let sequencer_state[n in work_columns("sequencer_")] = Some(r.record.sequencer_stages?.counts()?[n]),
            "-", "that block's work on the state, as in the table `blocks`";
        let follower_stages[n in stage_columns("follower_")] = Some(r.record.follower_stages?.times_ns()[n]),
            "ns", "a stage of the mean block on a follower during `growth_ns`; null: no block, or no followers";
        let follower_state[n in work_columns("follower_")] = Some(r.record.follower_stages?.counts()?[n]),
            "-", "that block's work on the state, as in the table `blocks`";
        field writer_busy_ppm as "writer_utilisation",
            "-", "share of the measured time for which the busiest machine wrote state; null: the profile does not follow the trie", per 1e6;
        field underpriced, "-", "of the transactions dropped as invalid, those that offered less than the base fee";
        field censored as "refused_by_censors", "-", "likewise those that a sequencer censored";
        field lane_gain_gwei as "express_lane_gain_gwei",
            "gwei", "what the winners of Timeboost's auction gained after gas, which is the most that they would bid; null: no bidder, or no `worth_eth`";
        field demand_until_ns, "ns", "until when its users sent transactions; null: not recorded";
        field sustained_interval_ns, "ns", "longest time between the confirmations of a rollup at the end; null: `sustain` has not lengthened it";
        field follower_lags_ns[n in lag_columns()], "ns", "`follower_lag_p95_ns` of the blocks of one eighth of the measured time";
    }

    fn read_fleet(run) {
        let record = FleetRecord {
            chain: fleet_chain(run, Some(&fleet))?,
            name: fleet,
            queue_area: 0,
            growth: StateGrowth::of_counts(growth),
            sequencer_stages: Stages::of_cells(sequencer_stages, sequencer_state),
            follower_stages: Stages::of_cells(follower_stages, follower_state),
            books: pools_gain
                .map(|pools_units| Books { pools_units, base_wei: wei(base_fees_eth), tips_wei: wei(tips_eth) }),
        };
        run.rollups.fleets.push(record);
    }
}

fn fate_name(fate: Fate) -> String {
    match fate {
        Fate::Travelling => "travelling".to_owned(),
        Fate::Queued => "queued".to_owned(),
        Fate::Included => "included".to_owned(),
        Fate::Dropped(reason) => {
            let reason = DROP_REASONS.get(usize::from(reason)).copied().unwrap_or_default();
            format!("dropped: {reason}")
        }
    }
}

fn fates() -> impl Iterator<Item = Fate> {
    let dropped = (0..DROP_REASONS.len() as u8).map(Fate::Dropped);
    [Fate::Included, Fate::Queued, Fate::Travelling].into_iter().chain(dropped)
}

named!(Fate, fates(), fate_name);
named!(Party, Party::ALL, Party::name);

fn surplus_share(transaction: &RollupTxRecord) -> Option<f64> {
    let units = transaction.swaps().map(|trade| trade.surplus_units as f64).reduce(|a, b| a + b)?;
    Some(units / RESERVE as f64)
}

fn spaced(times_ns: &[u64]) -> Option<String> {
    let times: Vec<String> = times_ns.iter().map(u64::to_string).collect();
    (!times.is_empty()).then(|| times.join(" "))
}

columns! {
    /// Columns of `rollup_transactions.parquet`.
    pub fn transaction_columns for |r: &RollupTransactionRow<'a>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        field rollup, "-", "number of the rollup in its fleet";
        field bundle, "-", "names the bundle it is part of in its fleet; null: it was sent by itself";
        field region, "-", "index of the user's region";
        field kind, "-", "index into the plan's mix";
        field fate, "-", "what became of it";
        field submitted_ns, "ns", "submitted to the RPC node";
        field received_ns, "ns", "at the sequencer; null: never";
        field executed_ns, "ns", "executed at the sequencer; null: never";
        field soft_ns, "ns", "the confirmation is at the RPC node; null: never";
        field posted_ns, "ns", "the RPC node has executed the L1 block with the batch; null: never";
        field final_ns, "ns", "that block is final at the RPC node; null: never";
        field proven_ns, "ns", "the proof is final at the RPC node and its window over (by rule); null: never";
        derived derived_first_ns = r.record.derived_ns.first().copied(),
            "ns", "derived from the L1 at the first node that does; null: at none";
        derived derived_last_ns = r.record.derived_ns.last().copied(),
            "ns", "derived at the last of those that had it when the run ended; null: at none";
        derived derived_at = r.record.derived_ns.len() as u64,
            "-", "nodes that had derived it when the run ended";
        field measured, "-", "outside the warm-up";
        let trade_size = Some(r.record.trade?.size_ppb),
            "-", "what an executed swap sold, as a share of total liquidity; null: no swap, or sizes not given", per 1e9;
        let trade_cost = r.record.trade?.cost_ppb,
            "-", "what it lost against the pool's price before it; null: as above, or reverted", per 1e9;
        let trade_pool = Some(r.record.trade?.pool), "-", "which pool; null: no followed swap";
        let trade_order = Some(r.record.trade?.order),
            "-", "the rollup's own count of swaps; null: no followed swap";
        let trade_gas = Some(r.record.trade?.gas), "gas", "gas used; null: no followed swap";
        let trade_gain = Some(r.record.trade?.gain_atto),
            "-", "what was bought less what was sold at the reference price, as a share of total liquidity; null: no followed swap", per 1e18;
        let trade_log_price = Some(r.record.trade?.log_ppb),
            "-", "logarithm of the pool's price after it; null: no followed swap", per 1e9;
        let trade_out_of_range = Some(r.record.trade?.out_of_range),
            "-", "reverted because the pool's liquidity ended; null: no followed swap";
        derived arbitrageur = r.record.party == Party::Arbitrageur, "-", "sent by an arbitrageur";
        field party, "-", "who sent it: people, arbitrageurs, searchers, bridges, providers";
        let gas = Some(r.record.paid?.gas), "gas", "gas used; null: in no block";
        let base_fee_wei = Some(r.record.paid?.base_fee_wei),
            "wei/gas", "base fee of its block; null: as above";
        let tip_wei = Some(r.record.paid?.tip_wei), "wei/gas", "tip; null: as above";
        let success = Some(r.record.paid?.success), "-", "not reverted; null: as above";
        let liquidity_added = Some(r.record.moved?.added),
            "-", "a provider's: it added liquidity, or removed it; null: neither";
        derived round_swaps = r.record.legs.len() as u64,
            "-", "swaps of a searcher's probe that traded; 0 for all others";
        let surplus = surplus_share(&r.record),
            "-", "what its swaps bought less what they sold at reference prices, as a share of total liquidity; null: none";
        let trade_sold = Some(r.record.trade?.sold_atto),
            "-", "what was sold at the reference price, as a share of total liquidity; null: no followed swap", per 1e18;
        let trade_value = Some(r.record.trade?.sold_units),
            "-", "what was sold at reference prices, as a share of total liquidity; null: as above", per RESERVE;
        let liquidity_pool = Some(r.record.moved?.pool),
            "-", "a provider's: the pool it added to or removed from; null: neither";
        let liquidity_part = Some(r.record.moved?.part_ppb),
            "-", "shares added or removed, over those of a pool that holds all liquidity; null: as above", per 1e9;
        let liquidity_surplus = Some(r.record.moved?.surplus_units),
            "-", "what was taken out less what was put in, at reference prices, as a share of total liquidity; null: as above", per RESERVE;
        let round = serde_json::to_string(Some(&r.record.legs).filter(|legs| !legs.is_empty())?).ok(),
            "-", "swaps of a searcher's probe that traded, one by one, as JSON; null: none";
        let derived_ns = spaced(&r.record.derived_ns),
            "ns", "derived at each node that had it when the run ended, in order, separated by spaces; null: at none";
        field of_journey, "-", "a cross-rollup user sent it as a step of a journey";
        field of_burst, "-", "one of the additional calls of a burst";
    }

    fn read_transaction(run) {
        let record = RollupTxRecord {
            chain: fleet_chain(run, fleet.as_deref())?,
            derived_ns: match derived_ns {
                Some(times) => times.split(' ').map(str::parse).collect::<Result<_, _>>()
                    .map_err(|_| "its derived_ns is not a list of times")?,
                None => Vec::new(),
            },
            paid: gas.and_then(|gas| {
                Some(RollupPaid { gas, base_fee_wei: base_fee_wei?, tip_wei: tip_wei?, success: success? })
            }),
            trade: trade_size.and_then(|size_ppb| Some(Trade {
                size_ppb,
                cost_ppb: trade_cost,
                pool: trade_pool?,
                order: trade_order?,
                gas: trade_gas?,
                gain_atto: trade_gain?,
                sold_atto: trade_sold.unwrap_or(0),
                log_ppb: trade_log_price?,
                surplus_units: (surplus.unwrap_or(0.0) * RESERVE as f64).round() as i128,
                sold_units: trade_value.unwrap_or(0),
                // The amounts in units of the tokens are not stored.
                sold: 0,
                bought: 0,
                out_of_range: trade_out_of_range?,
            })),
            legs: round.map_or(Ok(Vec::new()), |json| serde_json::from_str(&json))
                .map_err(|_| "its round is not a list of swaps")?,
            moved: liquidity_pool.and_then(|pool| Some(Moved {
                pool, added: liquidity_added?, part_ppb: liquidity_part?, surplus_units: liquidity_surplus?,
            })),
        };
        run.rollups.transactions.push(record);
    }
}

columns! {
    /// Columns of `batches.parquet`.
    pub fn batch_columns for |r: &RecordRow<'a, BatchRecord>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        field rollup, "-", "number of the rollup in its fleet";
        field number, "-", "the rollup's own count";
        field transactions, "-", "transactions in it";
        field raw_bytes, "byte", "as signed, block heads included";
        field compressed_bytes, "byte", "compressed";
        field blobs, "-", "blobs of its L1 transaction; 0: calldata";
        field shared_by, "-", "batches in that L1 transaction";
        field opened_ns, "ns", "its first transaction was executed";
        field due_ns, "ns", "it was due";
        field closed_ns, "ns", "it was closed and compressed";
        field slot, "-", "slot of its L1 block on the canonical chain; null: not posted";
        field cost_wei as "cost_gwei", "gwei", "what its L1 transaction paid", per 1e9;
    }

    fn read_batch(run) {
        let record = BatchRecord { chain: fleet_chain(run, fleet.as_deref())? };
        run.rollups.batches.push(record);
    }
}

columns! {
    /// Columns of `derivations.parquet`.
    pub fn derivation_columns for |r: &RecordRow<'a, DerivationRecord>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        field rollup, "-", "number of the rollup in its fleet";
        field number, "-", "the rollup's own count of batches";
        field node, "-", "the node";
        field slot, "-", "slot of the L1 block";
        field canonical, "-", "the L1 block is on the canonical chain";
        field l1_ns, "ns", "the node had executed the L1 block";
        field here_ns, "ns", "it had the batch's bytes and those of all before; null: never";
        field derived_ns, "ns", "it had executed the blocks the batch completes; null: never";
        field execution_ns, "ns", "what that took its cores";
        field blocks, "-", "blocks the batch completes";
        field transactions, "-", "transactions in them";
        field height, "-", "the rollup's blocks up to then; 0: none";
        let state = (r.record.blocks > 0).then(|| r.record.state.to_string()),
            "-", "what identifies the state after them; null: the batch completes none";
    }

    fn read_derivation(run) {
        let record = DerivationRecord {
            chain: fleet_chain(run, fleet.as_deref())?,
            state: state.map_or(Ok(B256::ZERO), |hex| hex.parse()).map_err(|_| "its state is not a hash")?,
        };
        run.rollups.derivations.push(record);
    }
}

/// The maximum and the target of a chain's blobs per block.
fn blob_limits(run: &RunRecord, chain: u32) -> Result<(u32, u32), &'static str> {
    let blobs = run.model.chains.get(chain as usize).and_then(|chain| chain.blobs.as_ref());
    let blobs = blobs.ok_or("its chain has no blobs in the plan")?;
    Ok((blobs.max_blobs(), blobs.market.target_blobs as u32))
}

columns! {
    /// Columns of `blobs.parquet`.
    pub fn blob_columns for |r: &RecordRow<'a, BlobBlockRecord>| {
        field chain, "-", "chain index";
        field slot, "-", "slot";
        field proposer, "-", "proposer";
        field canonical, "-", "on the canonical chain";
        field blobs, "-", "blobs";
        field excess, "gas", "excess blob gas";
        field blob_fee_wei, "wei/gas", "price of blob gas", per 1;
        field offers, "-", "others' transactions in it";
        field eligible, "-", "others' transactions its proposer had that covered the prices";
    }

    fn read_blobs(run) {
        let record = BlobBlockRecord { max: blob_limits(run, chain)?.0, target: blob_limits(run, chain)?.1 };
        run.rollups.blob_blocks.push(record);
    }
}
