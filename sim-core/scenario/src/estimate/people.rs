//! What users send on a chain itself, and how much of it is included.
//!
//! The fee market is followed slot by slot with means instead of draws: in each slot the mean number arrives, with the
//! model's distribution of willingness to pay; the block takes the highest pending bids, and its gas sets the next
//! base fee.

use super::contents::{peak_gas_limit, user_capacity};
use super::trials::Rhythm;
use super::{entries, views};
use sim_model::chain::fee_market::Eip1559;
use sim_model::kernel::math;
use sim_model::model::{ChainModel, Model};
use sim_model::workload::params::{Delivery, TxKind, UsersPlan};

/// The cost of a transaction: its gas, and ns on the reference machine. Calls of `compute` add the cost of their loop
/// body for every iteration. The gas also decides the base fee at which a demand curve starts.
const COSTS: [(TxKind, f64, f64); 8] = [
    (TxKind::Transfer, 21_000.0, 11_000.0),
    (TxKind::Erc20, 34_000.0, 22_000.0),
    (TxKind::Swap, 82_000.0, 51_000.0),
    (TxKind::Mint, 61_000.0, 23_000.0),
    (TxKind::Compute, 45_000.0, 12_000.0),
    (TxKind::Mainnet, 79_000.0, 90_000.0),
    (TxKind::Rollup, 200_000.0, 150_000.0),
    // A guess: the same as a swap.
    (TxKind::Application, 82_000.0, 51_000.0),
];
const TURN: (f64, f64) = (88.0, 385.0);
/// A transaction submitted and never included, ns on the reference machine.
const SUBMITTED_NS: f64 = 3_000.0;
/// A transaction that waits while a block is built, ns on the reference machine.
const WAITING_NS: f64 = 300.0;
/// A state with more entries is slower, by this fraction of the time multiplied by the logarithm of the size ratio.
const SMALL_STATE: f64 = 50_000.0;
const LARGE_STATE: f64 = 0.3;
/// Share of blocks that an arm with the baseline's transactions executes itself.
const EXECUTED_AGAIN: f64 = 0.15;
/// An entry of the genesis state, ns on the reference machine.
const ENTRY_NS: f64 = 1_500.0;
/// A byte of a recorded block's compressed file, ns on the reference machine.
const RECORDED_BYTE_NS: f64 = 280.0;
/// Levels of willingness to pay, each with equally many users.
const LEVELS: usize = 64;
/// Slots that are followed; a longer run is extrapolated from the last.
const SLOTS: u32 = 20_000;

/// How long users send, ns.
pub(crate) fn span_ns(model: &Model, chain: &ChainModel) -> f64 {
    f64::from(model.last_slot_of(chain)) * views::interval_ns(model, chain) as f64
}

/// Time to create the users' accounts, ns on the reference machine.
pub fn genesis_ns(users: &UsersPlan) -> f64 {
    entries(users) * ENTRY_NS
}

/// Time to read and execute recorded blocks, ns on the reference machine.
pub fn reading_ns(model: &Model) -> f64 {
    let recorded = model.chains.iter().filter_map(|chain| chain.workload.recorded());
    let bytes = recorded
        .flat_map(|blocks| &blocks.files)
        .map(|file| std::fs::metadata(file).map_or(0, |about| about.len()));
    bytes.sum::<u64>() as f64 * RECORDED_BYTE_NS
}

/// Mean gas and time of a transaction of the mix.
pub(crate) fn mean(users: &UsersPlan) -> (f64, f64) {
    let (mut gas, mut ns, mut all) = (0.0, 0.0, 0.0);
    for (kind, weight) in &users.mix {
        let weight = *weight as f64;
        let turns = if *kind == TxKind::Compute { users.compute_iterations as f64 } else { 0.0 };
        if let Some((_, own_gas, own_ns)) = COSTS.iter().find(|(known, ..)| known == kind) {
            gas += weight * (own_gas + turns * TURN.0);
            ns += weight * (own_ns + turns * TURN.1);
        }
        all += weight;
    }
    (gas / all, ns / all)
}

/// Transactions of a chain's users over a run.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The transactions that users submit.
    pub submitted: f64,
    /// Those that get into blocks.
    pub included: f64,
    /// Slots spent waiting, summed over all transactions.
    waited: f64,
    /// Non-empty bundles.
    bundles: f64,
    /// How often an RPC node closes a bundle.
    closings: f64,
    /// RPC nodes times slots.
    leftovers: f64,
    delivery: Delivery,
}

impl Load {
    /// The load of a chain's users, whose rate is multiplied by `load`.
    pub fn new(model: &Model, chain: &ChainModel, users: &UsersPlan, load: f64) -> Self {
        let span_ns = span_ns(model, chain);
        let slots = f64::from(model.last_slot_of(chain)).max(1.0);
        let usual = users.rate_milli_tps as f64 / 1e12 * span_ns * load;
        let submitted = usual + burst(users, usual / span_ns, span_ns);
        let (mut bundles, mut rpcs) = (0.0, 0.0);
        let all: f64 = model.nodes.region_weights.iter().map(|(_, w)| *w as f64).sum();
        let bundle_ns = users.bundle_ns as f64;
        for (_, weight) in &model.nodes.region_weights {
            let share = *weight as f64 / all;
            let here = (f64::from(model.nodes.count) * share).min(f64::from(users.rpc_nodes_per_region));
            let mean = submitted / span_ns * bundle_ns * share / here.max(1.0);
            bundles += here * span_ns / bundle_ns * (1.0 - math::exp(-mean));
            rpcs += here;
        }
        let (included, waited) = included(model, chain, users, submitted / slots, slots);
        let closings = rpcs * span_ns / bundle_ns;
        Self {
            submitted,
            included,
            waited,
            bundles,
            closings,
            leftovers: rpcs * slots,
            delivery: users.delivery,
        }
    }

    /// Queue events that this load causes.
    pub fn events(&self, nodes: f64, rhythm: &Rhythm) -> f64 {
        self.closings
            + match self.delivery {
                Delivery::Gossip => self.bundles * nodes * rhythm.item,
                Delivery::Leaders { ahead } => 2.0 * (self.bundles * f64::from(ahead) + self.leftovers),
            }
    }

    /// CPU time in addition to the events, ns on the reference machine. Executions of another run are reused.
    pub fn work_ns(&self, users: &UsersPlan, shared: bool) -> f64 {
        let included_ns =
            mean(users).1 * (1.0 + LARGE_STATE * math::ln((entries(users) / SMALL_STATE).max(1.0)));
        let sent_ns = self.submitted * SUBMITTED_NS;
        if shared {
            // The contents of blocks are known, and are executed again only after a fork.
            return sent_ns + self.included * included_ns * EXECUTED_AGAIN;
        }
        sent_ns + self.included * included_ns + self.waited * WAITING_NS
    }
}

/// The transactions that a burst in demand adds.
pub(super) fn burst(users: &UsersPlan, rate: f64, span_ns: f64) -> f64 {
    let Some(burst) = &users.burst else { return 0.0 };
    let all: f64 = users.mix.iter().map(|(_, weight)| *weight as f64).sum();
    let burst_weight: f64 =
        users.mix.iter().filter(|(kind, _)| *kind == burst.kind).map(|(_, weight)| *weight as f64).sum();
    let one = if users.zipf_ppm == 0 { 1.0 / f64::from(users.instances.max(1)) } else { zipf_share(users) };
    let lasts_ns = (burst.until_ns as f64).min(span_ns) - (burst.from_ns as f64).min(span_ns);
    rate * lasts_ns * burst_weight / all * one * burst.factor_ppm as f64 / 1e6
}

/// Share of the most popular instance under Zipf's law.
fn zipf_share(users: &UsersPlan) -> f64 {
    let rank = |r: u32| math::pow(f64::from(r), -(users.zipf_ppm as f64) / 1e6);
    let all: f64 = (1..=users.instances.min(10_000)).map(rank).sum();
    rank(1 + users.burst.as_ref().map_or(0, |burst| burst.instance)) / all
}

/// Transactions that get into a block, and slots that transactions waited.
fn included(model: &Model, chain: &ChainModel, users: &UsersPlan, per_slot: f64, slots: f64) -> (f64, f64) {
    let (gas, _) = mean(users);
    let room = peak_gas_limit(model, chain) as f64 / gas;
    let sigma = math::ln(users.max_fee_p90_ppm as f64 / 1e6) / math::normal_quantile(0.9);
    let pays = |level: usize| {
        let quantile = math::normal_quantile((level as f64 + 0.5) / LEVELS as f64);
        users.max_fee_median_wei as f64 * math::exp(sigma * quantile)
    };
    let pays: Vec<f64> = (0..LEVELS).map(pays).collect();
    let rule = chain.fee_market.eip1559().unwrap_or(Eip1559::MAINNET);
    let (target, step) = (room / rule.elasticity.max(1) as f64, 1.0 / rule.change_denominator.max(1) as f64);
    let room = room.min(user_capacity(chain));
    let mut fee = chain.first_base_fee_wei() as f64;
    let mut waiting = [0.0; LEVELS];
    let (mut included, mut waited, mut last) = (0.0, 0.0, 0.0);
    let followed = slots.min(f64::from(SLOTS)) as u32;
    for _ in 0..followed {
        waiting.iter_mut().for_each(|level| *level += per_slot / LEVELS as f64);
        let mut left = room;
        for level in (0..LEVELS).rev().take_while(|level| pays[*level] >= fee) {
            let taken = waiting[level].min(left);
            waiting[level] -= taken;
            left -= taken;
        }
        last = room - left;
        included += last;
        waited += waiting.iter().sum::<f64>();
        fee *= 1.0 + (last - target) / target * step;
    }
    let (later, left) = (slots - f64::from(followed), waiting.iter().sum::<f64>());
    (included + last * later, waited + left * later)
}
