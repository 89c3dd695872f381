//! The resources that a probe can improve, and which of them are worth a run.

use crate::metrics::{self, Metric};
use crate::outcome::{Values, mean_of};
use sim_model::chain::limits::LimitKind;
use sim_model::consensus::beacon::{BeaconPlan, PublicationTime};
use sim_model::consensus::steps::StepResource;
use sim_model::gossip::params::ForwardRule;
use sim_model::keys::cost::{Cost, Costs};
use sim_model::model::chain::mean_other_blobs;
use sim_model::model::limits::SCALE_PPM;
use sim_model::model::{FleetModel, Model, frontier};
use sim_model::rollup::economy::forecast::CONGESTED;
use sim_model::rollup::params::FeesPlan;
use sim_model::workload::fill::layout::FillLayout;
use sim_model::workload::params::{FillPlan, WorkloadPlan};

/// A resource that a probe run improves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lever {
    Bandwidth,
    Latency,
    Execution,
    /// The flow-control window of connections.
    Window,
    /// The packet loss that congestion control reacts to.
    Loss,
    /// Pauses, the CPU time of messages, and the spread of execution times.
    Host,
    /// The first chain's time of publication, and its work on attestations.
    Publication,
    Attestations,
    /// Its KZG work on the columns of blobs.
    DataColumns,
    /// The time to make and to verify its sidecars.
    Sidecars,
    /// A step, by the positions of its chain and of itself.
    Step(usize, usize),
    /// The check before forwarding.
    ForwardCheck,
    /// Caps of the first chain, which the chain's metrics describe.
    GasLimit,
    SizeLimit,
    TransactionLimit,
    Blobs,
    /// The gas limit of a fleet's rollups.
    RollupGasLimit(usize),
    RollupSizeLimit(usize),
}

/// The key of a chain's steps.
pub(super) const STEPS: &str = "chain.steps";

/// Gas used over the limit from which a chain counts as saturated. EIP-1559 holds an overloaded chain at half of its limit.
pub(super) const GAS_SATURATED: f64 = 0.45;
/// The same for blobs, whose target is two thirds of the maximum.
const BLOBS_SATURATED: f64 = 0.6;
/// The share of full rollup blocks from which their gas limit counts as saturated.
const FULL_BLOCKS: f64 = 0.05;
/// Below this share of included transactions, a cap on a block's size or transactions may be leaving users out.
const INCLUDED: f64 = 0.99;
/// A shorter check before forwarding than this is not worth a run.
const CHECK_MIN_NS: u64 = 5_000_000;

/// Divides an expression by a factor.
fn divide(text: &mut String, factor: u64) {
    *text = format!("({text}) / {factor}");
}

impl Lever {
    /// The hardware, and those of the connection window, packet loss, the hosts' and the beacon chain's delays that the model has.
    pub fn physical(model: &Model) -> Vec<Self> {
        let executes =
            !model.rollups.is_empty() || model.chains.iter().any(|chain| chain.consensus.executes());
        let has_window = model.network.window_bytes().is_some();
        let has_loss = model.network.transport.is_some_and(|transport| {
            model.network.connections.loss_ppm > 0 || transport.class_loss.iter().any(Option::is_some)
        });
        let first = model.chains.first().and_then(|chain| chain.beacon.as_ref());
        let has = |has: fn(&BeaconPlan) -> Option<bool>| first.and_then(has) == Some(true);
        let waits = |time: &PublicationTime| {
            !matches!(time, PublicationTime::At { ns: 0 } | PublicationTime::Latest { .. })
        };
        let is_late = first
            .and_then(|beacon| beacon.publication.as_ref())
            .is_some_and(|publication| waits(&publication.time) || publication.per_blob_ns > 0);
        let has_blobs = model.chains.first().is_some_and(|chain| mean_other_blobs(chain) > 0.0)
            || model.rollups.iter().any(FleetModel::posts_blobs);
        let has_check = matches!(
            model.network.forward_rule(),
            ForwardRule::AfterHeaderCheck { check_ns } if check_ns >= CHECK_MIN_NS
        );
        let steps = model.chains.iter().enumerate().flat_map(|(number, chain)| {
            (0..chain.path.steps.len()).map(move |position| Self::Step(number, position))
        });
        let levers = [
            (Self::Bandwidth, true),
            (Self::Latency, true),
            (Self::Execution, executes),
            (Self::Window, has_window),
            (Self::Loss, has_loss),
            (Self::Host, !model.host.is_ideal()),
            (Self::Publication, is_late),
            (
                Self::Sidecars,
                model
                    .chains
                    .iter()
                    .take(1)
                    .flat_map(|chain| &chain.path.sidecars)
                    .any(|sidecar| [&sidecar.delay, &sidecar.verify] != ["0 s"; 2]),
            ),
            (Self::Attestations, has(|beacon| Some(beacon.epochs.is_some()))),
            (Self::DataColumns, has_blobs && has(|beacon| Some(beacon.data_columns.is_some()))),
            (Self::ForwardCheck, has_check),
        ];
        levers.into_iter().filter_map(|(lever, applies)| applies.then_some(lever)).chain(steps).collect()
    }

    /// The limit on size or transactions at which the first chain's full blocks end before their gas limit. Where the gas limit
    /// changes during the run, or the kind of block is searched for, that is not known.
    pub fn ending_full_blocks(model: &Model) -> Option<Self> {
        let chain = model.chains.first()?;
        let WorkloadPlan::Fill(plan) = chain.workload else { return None };
        let is_open =
            plan == FillPlan::Worst || chain.building.build_time_ns.is_some() || chain.frontier_sets_gas();
        if is_open || !chain.consensus.executes() {
            return None;
        }
        let room = chain.limits.room();
        let layout =
            FillLayout::new(plan, chain.limits.fork, chain.gas_limit, room, chain.initial_base_fee_wei);
        match layout.reached? {
            LimitKind::Size => Some(Self::SizeLimit),
            LimitKind::Transactions => Some(Self::TransactionLimit),
        }
    }

    /// The protocol's caps that these runs of a model saturate.
    pub fn saturated(model: &Model, runs: &[Values]) -> Vec<Self> {
        let Some(chain) = model.chains.first() else { return Vec::new() };
        let reaches = |metric: &Metric, least: f64| mean_of(metric, runs).is_some_and(|mean| mean >= least);
        let has_users = chain.workload.has_users();
        let leaves_out = has_users && !reaches(metrics::USER_INCLUDED_SHARE, INCLUDED);
        let has_load = !matches!(chain.workload, WorkloadPlan::Empty) && chain.consensus.executes();
        let lacks_blobs = reaches(metrics::BLOB_UTILISATION, BLOBS_SATURATED)
            || reaches(metrics::BLOB_CONGESTION_SHARE, CONGESTED);
        let lacks_gas = reaches(metrics::ROLLUP_FULL_BLOCKS_SHARE, FULL_BLOCKS)
            || reaches(metrics::BLOCK_CONGESTION_SHARE, CONGESTED);
        // Under a build time, a block is full at what its builder can execute.
        let mean = |metric: &Metric| mean_of(metric, runs).unwrap_or(0.0);
        let reaches_limit = chain.building.build_time_ns.is_none()
            || mean(metrics::GAS_PER_SECOND) * mean(metrics::BLOCK_INTERVAL_MS) / 1e3
                >= 0.9 * mean(metrics::GAS_UTILISATION) * chain.gas_limit as f64;
        let ending = Self::ending_full_blocks(model);
        let caps = [
            (
                Self::GasLimit,
                has_load
                    && reaches(metrics::GAS_UTILISATION, GAS_SATURATED)
                    && reaches_limit
                    && ending.is_none()
                    || reaches(metrics::L1_CONGESTION_SHARE, CONGESTED),
            ),
            (Self::SizeLimit, leaves_out),
            (Self::TransactionLimit, leaves_out && chain.limits.transactions.is_some()),
            (Self::Blobs, chain.blobs.is_some() && lacks_blobs),
        ];
        let fleets = (0..model.rollups.len()).filter(|_| lacks_gas);
        let caps = caps
            .into_iter()
            .filter_map(|(lever, is_saturated)| (is_saturated || Some(lever) == ending).then_some(lever));
        let caps = caps.filter(|lever| match lever {
            Self::GasLimit => !chain.frontier_sets_gas(),
            Self::Blobs => !chain.frontier_sets_blobs(),
            _ => true,
        });
        let is_limited = |fleet: &usize| model.rollups[*fleet].limits().size_bytes > 0;
        let sized = (0..model.rollups.len())
            .filter(is_limited)
            .filter(|_| reaches(metrics::ROLLUP_SIZE_LIMITED_SHARE, FULL_BLOCKS));
        caps.chain(fleets.map(Self::RollupGasLimit)).chain(sized.map(Self::RollupSizeLimit)).collect()
    }

    /// `bandwidth`, `latency`, `execution`, `packet loss` or a scenario key.
    pub fn name(self) -> String {
        match self {
            Self::Bandwidth => "bandwidth",
            Self::Latency => "latency",
            Self::Execution => "execution",
            Self::Window => "network.connections.window",
            Self::Loss => "packet loss",
            Self::Host => "host",
            Self::Publication => "chain.publication",
            Self::Sidecars => "chain.sidecars",
            Self::Step(0, position) => return format!("{STEPS}.{position}"),
            Self::Step(chain, position) => return format!("chains.{}.{STEPS}.{position}", chain - 1),
            Self::ForwardCheck => "network.forward",
            Self::Attestations => "chain.attestations",
            Self::DataColumns => "chain.data_columns",
            Self::GasLimit => "chain.gas_limit",
            Self::SizeLimit => "chain.size_limit",
            Self::TransactionLimit => "chain.transaction_limit",
            Self::Blobs => "chain.blobs",
            Self::RollupGasLimit(fleet) => return format!("rollups.{fleet}.gas_limit"),
            Self::RollupSizeLimit(fleet) => return format!("rollups.{fleet}.size_limit"),
        }
        .to_owned()
    }

    /// The improvement by a factor, in words.
    pub fn change(self, factor: u64) -> String {
        match self {
            Self::Latency | Self::Loss => format!("1/{factor} {}", self.name()),
            Self::Execution => format!("{factor}x execution speed"),
            Self::Host => format!("1/{factor} host delays"),
            Self::Publication => format!("1/{factor} publication time"),
            Self::Sidecars => format!("1/{factor} time to make and verify sidecars"),
            Self::Step(..) | Self::ForwardCheck => format!("1/{factor} time of {}", self.name()),
            Self::Attestations => format!("{factor}x consensus client speed"),
            Self::DataColumns => format!("{factor}x KZG speed"),
            Self::Window => format!("{factor}x connection window"),
            _ => format!("{factor}x {}", self.name()),
        }
    }

    fn shorten(self, beacon: &mut BeaconPlan, factor: u64) {
        let times = match (self, beacon) {
            (Self::Publication, BeaconPlan { publication: Some(publication), .. }) => {
                publication.per_blob_ns /= factor;
                if let PublicationTime::Drawn(slots) = &mut publication.time {
                    slots.per_blob_ns /= factor;
                }
                return publication.time.scale(|ns| ns / factor);
            }
            (Self::Attestations, BeaconPlan { epochs: Some(epochs), .. }) => {
                let (first_block_ns, transition_ns) = (&mut epochs.first_block_ns, &mut epochs.transition_ns);
                let attestations = &mut epochs.attestations;
                vec![
                    first_block_ns,
                    transition_ns,
                    &mut attestations.signing_ns,
                    &mut attestations.import_ns,
                    &mut attestations.verify_ns,
                    &mut attestations.verify_aggregate_ns,
                    &mut attestations.aggregation_ns,
                ]
            }
            (Self::DataColumns, BeaconPlan { data_columns: Some(columns), .. }) => vec![
                &mut columns.verify_ns,
                &mut columns.verify_cell_ns,
                &mut columns.extend_ns,
                &mut columns.reconstruct_ns,
            ],
            _ => Vec::new(),
        };
        times.into_iter().for_each(|ns| *ns /= factor);
    }

    /// Improves a model by a factor.
    pub fn improve(self, model: &mut Model, factor: u64) {
        let scaled = |ppm: u64| ppm.saturating_mul(factor).min(SCALE_PPM.1);
        let limits = &mut model.chains[0].limits;
        match self {
            Self::SizeLimit => limits.size_bytes = limits.size_bytes.saturating_mul(factor),
            Self::TransactionLimit => {
                limits.transactions = limits.transactions.map(|most| most.saturating_mul(factor as u32));
            }
            Self::Bandwidth => model.network.bandwidth_scale_ppm = scaled(model.network.bandwidth_scale_ppm),
            Self::Latency => {
                model.network.latency_scale_ppm = (model.network.latency_scale_ppm / factor).max(SCALE_PPM.0);
            }
            Self::Execution => {
                let chains = model.chains.iter_mut().map(|chain| &mut chain.execution);
                for execution in chains.chain(model.rollups.iter_mut().map(|fleet| &mut fleet.execution)) {
                    execution.speed_ppm = scaled(execution.speed_ppm);
                }
            }
            Self::Host => {
                model.host.improve(Cost::Host, factor);
                let steps = model.chains.iter_mut().flat_map(|chain| &mut chain.path.steps);
                steps
                    .filter(|step| step.on == StepResource::OtherCore)
                    .for_each(|step| divide(&mut step.time, factor));
            }
            Self::Step(chain, position) => divide(&mut model.chains[chain].path.steps[position].time, factor),
            Self::ForwardCheck => {
                if let ForwardRule::AfterHeaderCheck { check_ns } = &mut model.network.forward {
                    *check_ns /= factor;
                }
            }
            Self::Window => {
                model.network.transport.iter_mut().for_each(|transport| transport.window_bytes *= factor)
            }
            Self::Loss => {
                model.network.connections.loss_ppm /= factor;
                if let Some(transport) = &mut model.network.transport {
                    transport
                        .class_loss
                        .iter_mut()
                        .flatten()
                        .for_each(|class| class.loss_ppm /= factor as u32);
                }
            }
            Self::Publication | Self::Attestations | Self::DataColumns => {
                if let Some(beacon) = &mut model.chains[0].beacon {
                    self.shorten(beacon, factor);
                }
            }
            Self::Sidecars => {
                for text in model.chains[0]
                    .path
                    .sidecars
                    .iter_mut()
                    .flat_map(|sidecar| [&mut sidecar.delay, &mut sidecar.verify])
                {
                    divide(text, factor);
                }
            }
            Self::GasLimit => model.chains[0].gas_limit *= factor,
            Self::Blobs => {
                if let Some(blobs) = &mut model.chains[0].blobs {
                    // The initial price is unchanged.
                    blobs.initial_excess *= factor;
                    let market = &mut blobs.market;
                    market.target_blobs *= factor;
                    market.max_blobs *= factor;
                    market.update_fraction *= factor;
                }
            }
            Self::RollupGasLimit(fleet) => {
                let rules = &mut model.rollups[fleet].rules;
                rules.gas_limit *= factor;
                // As under EIP-1559, the targets follow the limit.
                if let FeesPlan::Windows(targets) = &mut rules.fees {
                    targets.iter_mut().for_each(|target| target.gas_per_s *= factor);
                }
            }
            Self::RollupSizeLimit(fleet) => {
                model.rollups[fleet].block_size_bytes =
                    Some(model.rollups[fleet].limits().size_bytes * factor);
            }
        }
        if matches!(self, Self::Bandwidth | Self::Execution) {
            frontier::follow(model);
        }
    }
}
