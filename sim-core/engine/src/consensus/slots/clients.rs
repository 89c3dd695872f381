//! The time that a node's consensus and validator clients take, from a block's arrival to the attestations.
//!
//! **Captures.** Each node runs one consensus client, drawn by weight. Importing a block takes a log-normal time, scaled by the client and
//! by the node's core. The block of an epoch's first slot takes a further such time. Once a node has chosen its head, its validator
//! client needs a log-normal time to sign and publish, which can delay a vote but not change it. Some nodes attest only at the deadline.
//!
//! **Leaves out.** Import times that grow with the block; correlation between a node's client and its stake, its execution client or its
//! gossipsub implementation; the first block of an epoch whose first slot was missed. Fork choice and `head_votes_share` count a vote from
//! the time at which it is chosen; only its messages wait for the signature.
//!
//! **Parameters.** [`EpochsPlan`]. **Checked against** closed forms in `tests/it/clients.rs`, and mainnet in `validation`.

use crate::chain::schedule::Schedule;
use sim_model::consensus::beacon::EpochsPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::math;
use sim_model::kernel::random::{Weighted, log_normal, uniform_below};
use sim_model::kernel::time::SimDuration;

/// The longest time of a client, ns: an hour, so that no time overflows.
const LONGEST_NS: f64 = 3.6e12;
/// The ratio of the p90 of the signing time to its median, fitted to the attestations of mainnet's missed slots.
const SIGNING_P90: f64 = 3.0;
/// Kinds of [`Schedule::choice`].
const WAITS: u64 = 24;
const IMPORT: u64 = 25;
const CLIENT: u64 = 26;
const FIRST_BLOCK: u64 = 27;
const SIGNING: u64 = 28;

/// The clients of a chain's nodes. Times are those of the reference core.
#[derive(Clone, Debug)]
pub(crate) struct Clients {
    /// By client: the medians of an import and of the further time for an epoch's first block, ns.
    medians_ns: Vec<[f64; 2]>,
    weights: Option<Weighted>,
    import_p90: f64,
    signing_ns: f64,
    waiting_ppm: u64,
    slots: u32,
}

impl Clients {
    pub fn new(epochs: &EpochsPlan) -> Self {
        let plan = &epochs.attestations;
        let scaled = |factors_ppm: [u64; 2]| {
            let scale = |ns: u64, ppm: u64| ns as f64 * (ppm as f64 / 1e6);
            [scale(plan.import_ns, factors_ppm[0]), scale(epochs.first_block_ns, factors_ppm[1])]
        };
        let weights = Weighted::new(plan.clients.iter().map(|client| client.weight)).ok();
        let medians_ns = match weights {
            Some(_) => plan
                .clients
                .iter()
                .map(|client| scaled([client.import_ppm, client.first_block_ppm]))
                .collect(),
            None => vec![scaled([1_000_000; 2])],
        };
        Self {
            medians_ns,
            weights,
            import_p90: plan.import_p90_ppm as f64 / 1e6,
            signing_ns: plan.signing_ns as f64,
            waiting_ppm: plan.waiting_ppm,
            slots: epochs.slots.max(1),
        }
    }

    /// Whether a node attests only at the deadline.
    pub fn waits(&self, schedule: &Schedule, node: NodeId) -> bool {
        uniform_below(schedule.choice(WAITS, 0, node.0), 1_000_000) < self.waiting_ppm
    }

    /// The medians of the two parts of an import.
    fn medians_ns(&self, schedule: &Schedule, node: NodeId, slot: u32) -> [f64; 2] {
        let client =
            self.weights.as_ref().map_or(0, |weights| weights.sample(schedule.choice(CLIENT, 0, node.0)));
        let [import, first_block] = self.medians_ns[client];
        [import, if slot.is_multiple_of(self.slots) { first_block } else { 0.0 }]
    }

    /// The time that a node needs to import the block of a slot, ns.
    pub fn import_ns(&self, schedule: &Schedule, node: NodeId, slot: u32) -> u64 {
        let parts = [IMPORT, FIRST_BLOCK].into_iter().zip(self.medians_ns(schedule, node, slot));
        parts.map(|(kind, ns)| drawn_ns(schedule.choice(kind, slot, node.0), ns, self.import_p90)).sum()
    }

    /// What a proposer expects of [`Clients::import_ns`].
    pub fn typical_import_ns(&self, schedule: &Schedule, node: NodeId, slot: u32) -> u64 {
        self.medians_ns(schedule, node, slot).iter().sum::<f64>() as u64
    }

    /// The time from a node's choice of its head in a slot until its attestations are published.
    pub fn signing(&self, schedule: &Schedule, node: NodeId, slot: u32) -> SimDuration {
        SimDuration(drawn_ns(schedule.choice(SIGNING, slot, node.0), self.signing_ns, SIGNING_P90))
    }
}

/// A log-normal time whose p90 is `p90` times its median.
fn drawn_ns(bits: u64, median_ns: f64, p90: f64) -> u64 {
    if median_ns == 0.0 {
        return 0;
    }
    log_normal(bits, median_ns, math::ln(p90) / math::normal_quantile(0.9)).min(LONGEST_NS).round() as u64
}
