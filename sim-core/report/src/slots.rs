//! The slots of a run's first chain: publication, votes, finality by epochs, blobs and proofs.

use super::measure::ArmSummary;
use super::metrics::{self, Metric, Missing, Value};
use sim_model::consensus::beacon::BeaconPlan;
use sim_model::consensus::params::SlotsPlan;
use sim_model::kernel::stats::{Sample, mean};
use sim_model::keys::plural;
use sim_model::model::Model;
use sim_model::model::intervention::Change;
use sim_model::records::format::{duration, percent, prefixed, three_digits};
use sim_model::records::latency::Latencies;
use sim_model::records::outages::Outages;
use sim_model::records::record::{BlockRecord, Ending, RunRecord, SlotRecord};
use sim_model::records::rows::{counts, two_thirds_accepted_ns};
use sim_model::records::tally::{AtNodes, at_nodes};
use sim_model::records::usage;

/// Blocks are classed by their median arrival at these shares of the deadline: 2.0 and 2.8 s of 4 s.
const ARRIVAL_CLASSES: [f64; 2] = [0.5, 0.7];

/// What the metrics of slots are read from. Read it through the registry, [`super::metrics`].
#[derive(Clone, Debug)]
pub struct SlotSummary {
    /// Publication times of the blocks, or of their consensus part under ePBS.
    pub(super) published: Sample,
    pub(super) head_votes_share: Option<f64>,
    pub(super) latest_publication_ms: Value,
    pub(super) missed_slots_share: Option<f64>,
    pub(super) relayed_share: Option<f64>,
    pub(super) blobs_per_block: Option<f64>,
    pub(super) pool_miss_share: Option<f64>,
    /// Each is the median over the slots.
    pub(super) attested_p50_ms: Value,
    pub(super) attested_p95_ms: Value,
    pub(super) quorum_p50_ms: Value,
    pub(super) confirmed_p50_ms: Value,
    pub(super) columns_p95_ms: Value,
    pub(super) proofs_p95_ms: Value,
    pub(super) participation_share: Option<f64>,
    pub(super) epochs_since_finality: Option<f64>,
    /// Whether the run ends in an inactivity leak, with the largest of these distances.
    pub(super) ends_in_leak: bool,
    /// From the last return of nodes or the end of a partition.
    pub(super) head_recovery_ms: Value,
    pub(super) finality_recovery_ms: Value,
    /// Bytes that the median node received per slot.
    pub(super) received_per_slot_bytes: Option<f64>,
}

/// The measured part of a run's first chain, if it has slots.
#[derive(Clone, Copy)]
struct Measured<'a> {
    run: &'a RunRecord,
    clock: &'a SlotsPlan,
}

fn share(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

/// Formats a time that is usually many minutes.
fn minutes(ns: u64) -> String {
    if ns < 120_000_000_000 { duration(ns) } else { format!("{:.1} min", ns as f64 / 60e9) }
}

fn size(bytes: f64) -> String {
    format!("{}B", prefixed(bytes))
}

/// The share of the stake that accepted these blocks before their deadlines.
fn head_votes<'a>(blocks: impl Iterator<Item = &'a BlockRecord>) -> Option<f64> {
    let shares: Vec<f64> = blocks.filter_map(|block| share(block.timely_stake, block.total_stake)).collect();
    mean(&shares)
}

/// The time of the last `Restore` or `Heal` that had something to end, ns; `None` if a partition lasts until the end.
fn last_repair_ns(run: &RunRecord) -> Option<u64> {
    let (outages, mut is_split) = (Outages::of(run), false);
    let made = run.model.interventions.iter().filter(|intervention| intervention.at_ns < run.end_ns);
    let repairs = made.filter(|intervention| match intervention.change {
        Change::Partition { .. } => {
            is_split = true;
            false
        }
        Change::Heal => std::mem::take(&mut is_split),
        Change::Restore { .. } => outages.down_at(intervention.at_ns.saturating_sub(1)).next().is_some(),
        _ => false,
    });
    repairs.map(|intervention| intervention.at_ns).max().filter(|_| !is_split)
}

/// From the last `Restore` or `Heal` until the first canonical block of a later slot has reached a milestone.
pub(super) fn recovery_ms(run: &RunRecord, after_start_ns: impl Fn(&BlockRecord) -> Option<u64>) -> Value {
    let Some(since_ns) = last_repair_ns(run) else { return Value::Missing(Missing::NotApplicable) };
    if run.measurements.iter().any(|measurement| measurement.has_split) {
        return Value::Missing(Missing::Failed);
    }
    let later = run
        .blocks
        .iter()
        .filter(|block| block.chain == 0 && !block.is_stale() && block.slot_start_ns >= since_ns);
    let reached_ns = later.filter_map(|block| Some(block.slot_start_ns + after_start_ns(block)?)).min();
    let has_stalled = run.measurement(0).ending == Ending::Stalled;
    let missing = Value::Missing(if has_stalled { Missing::Failed } else { Missing::Censored });
    reached_ns.map_or(missing, |ns| ((ns - since_ns) as f64 / 1e6).into())
}

impl<'a> Measured<'a> {
    fn of(run: &'a RunRecord) -> Option<Self> {
        let consensus = &run.model.chains.first()?.consensus;
        Some(Self { run, clock: consensus.slots()? })
    }

    fn beacon(self) -> Option<BeaconPlan> {
        self.run.model.chains[0].beacon.clone()
    }

    fn blocks(self) -> impl Iterator<Item = &'a BlockRecord> {
        self.run.blocks.iter().filter(|block| block.chain == 0 && block.measured)
    }

    fn slots(self) -> impl Iterator<Item = &'a SlotRecord> {
        let measured = self.run.measurement(0);
        self.run.slots.iter().filter(move |record| record.chain == 0 && measured.contains(record.slot))
    }

    fn slot(self, slot: u32) -> Option<&'a SlotRecord> {
        self.run.slots.get(slot.checked_sub(1)? as usize).filter(|record| record.chain == 0)
    }

    /// Slot and number of blobs of the measured blocks.
    fn blobs(self) -> impl Iterator<Item = (u32, u32)> {
        let measured = self.run.measurement(0);
        let blocks = self
            .run
            .rollups
            .blob_blocks
            .iter()
            .filter(move |block| block.chain == 0 && measured.contains(block.slot));
        blocks.map(|block| (block.slot, block.blobs))
    }

    fn missing(self) -> Value {
        let is_cut_off = self.run.measurement(0).ending == Ending::CutOff;
        Value::Missing(if is_cut_off { Missing::Censored } else { Missing::Failed })
    }

    /// The median of times in which a missing one ranks last, ms.
    fn median_ms(self, times_ns: impl Iterator<Item = Option<u64>>) -> Value {
        let sample: Sample = times_ns.collect();
        if sample.is_empty() {
            return Value::Missing(Missing::NotApplicable);
        }
        sample.percentile(500).map_or(self.missing(), |ns| (ns as f64 / 1e6).into())
    }

    fn of_attestations(self, time_ns: fn(&SlotRecord) -> Option<u64>) -> Value {
        self.median_ms(self.slots().filter(|record| record.attestations.is_some()).map(time_ns))
    }

    /// From the proposer's signature until two thirds of the observed stake had accepted a block, ns.
    fn to_two_thirds_ns(self, block: &BlockRecord, nodes: AtNodes<'_>) -> Option<u64> {
        let stake = |node: u32| self.run.nodes.get(node as usize).map_or(0, |node| node.stake);
        let at_ns = match nodes {
            AtNodes::Rows(rows) => {
                two_thirds_accepted_ns(rows.iter().map(|row| (row.accepted_ns, stake(row.node))))
            }
            AtNodes::Tally(tally) => tally.two_thirds_accepted_ns,
        }?;
        let signed_ns =
            self.slot(block.slot).and_then(|record| record.signed_ns).map(|ns| block.slot_start_ns + ns);
        Some(at_ns.saturating_sub(signed_ns.unwrap_or(block.published_ns)))
    }

    fn latest_publication_ms(self) -> Value {
        let measured = at_nodes(self.run).filter(|(block, _)| block.chain == 0 && block.measured);
        let needed_ns = measured.map(|(block, nodes)| self.to_two_thirds_ns(block, nodes));
        match self.median_ms(needed_ns) {
            Value::Number(ms) if ms * 1e6 <= self.clock.attest_by_ns as f64 => {
                (self.clock.attest_by_ns as f64 / 1e6 - ms).into()
            }
            Value::Number(_) => Value::Missing(Missing::Failed),
            missing @ Value::Missing(_) => missing,
        }
    }

    /// The median over the canonical blocks. Nothing keeps a run going until they are confirmed.
    fn confirmed_p50_ms(self) -> Value {
        let slots = self.blocks().filter(|block| !block.is_stale()).filter_map(|block| self.slot(block.slot));
        match self.median_ms(
            slots.filter(|record| record.attestations.is_some()).map(|record| record.confirmed_ns[0]),
        ) {
            Value::Missing(Missing::Failed) if self.run.measurement(0).ending != Ending::Stalled => {
                Value::Missing(Missing::Censored)
            }
            value => value,
        }
    }

    fn received_per_slot_bytes(self) -> Option<f64> {
        let slots = self.run.slots.iter().filter(|record| record.chain == 0).count();
        let received: Sample =
            usage::by_node(self.run).map(|usage| Some(usage.received_bytes.iter().sum())).collect();
        let covered_slots = match usage::is_recorded(self.run) {
            true => usage::duration_ns(self.run) as f64 / self.clock.slot_ns as f64,
            false => slots as f64,
        };
        Some(received.percentile(500).filter(|_| slots > 0 && covered_slots > 0.0)? as f64 / covered_slots)
    }
}

impl SlotSummary {
    /// The summary of a run whose first chain has slots.
    pub(super) fn of(run: &RunRecord) -> Option<Self> {
        let period = Measured::of(run)?;
        let sum = |get: fn(&SlotRecord) -> Option<u64>| period.slots().filter_map(get).sum::<u64>();
        let (measured, blocks) = (run.measurement(0), period.blocks().count() as u64);
        let begun = (measured.first_slot..=measured.last_slot)
            .filter(|slot| u64::from(*slot) * period.clock.slot_ns < run.end_ns)
            .count() as u64;
        let beacon = period.beacon();
        let has = |has: fn(&BeaconPlan) -> bool| beacon.as_ref().is_some_and(has);
        let is_built =
            |block: &&BlockRecord| period.slot(block.slot).is_some_and(|slot| slot.builder.is_some());
        // The blobs of a late payload count, although its block has none.
        let with_blobs = period.blobs().filter_map(|(slot, blobs)| {
            period.slot(slot).filter(|record| record.published_blobs.unwrap_or(blobs.into()) > 0)
        });
        let path = &run.model.chains.first()?.path;
        let proved = period
            .blocks()
            .filter(|_| has(|beacon| beacon.provers.is_some()))
            .filter_map(|block| period.slot(block.slot));
        // The blocks that a stalled chain has left undecided are lost.
        let is_kept =
            |block: &&BlockRecord| block.canonical || block.undecided && measured.ending != Ending::Stalled;
        let since_start =
            |block: &BlockRecord| (block.published_ns > 0).then(|| block.published_ns - block.slot_start_ns);
        Some(Self {
            published: period.blocks().map(since_start).collect(),
            head_votes_share: head_votes(period.blocks()),
            latest_publication_ms: period.latest_publication_ms(),
            missed_slots_share: share(
                begun.saturating_sub(period.blocks().filter(is_kept).count() as u64),
                begun,
            ),
            relayed_share: share(period.blocks().filter(is_built).count() as u64, blocks)
                .filter(|_| beacon.is_some() && run.model.chains[0].has_builders()),
            blobs_per_block: share(
                period.blobs().map(|(_, blobs)| u64::from(blobs)).sum(),
                period.blobs().count() as u64,
            ),
            pool_miss_share: share(sum(|slot| slot.pool_misses), sum(|slot| slot.pool_lookups)),
            attested_p50_ms: period.of_attestations(|slot| slot.attested_ns[0]),
            attested_p95_ms: period.of_attestations(|slot| slot.attested_ns[2]),
            quorum_p50_ms: period.of_attestations(|slot| slot.quorum_ns[0]),
            confirmed_p50_ms: period.confirmed_p50_ms(),
            head_recovery_ms: recovery_ms(run, |block| {
                (3 * u128::from(block.timely_stake) >= 2 * u128::from(block.total_stake)).then_some(0)
            }),
            finality_recovery_ms: recovery_ms(run, |block| block.final_quantiles_ns[0]),
            columns_p95_ms: period.median_ms(with_blobs.map(|slot| slot.columns_ns[1])),
            proofs_p95_ms: match period.median_ms(proved.map(|slot| slot.proofs_ns[1])) {
                // The run does not wait for optional proofs.
                Value::Missing(Missing::Failed)
                    if path.proofs().is_some_and(|proofs| !path.awaits(&proofs.rule)) =>
                {
                    Value::Missing(Missing::Censored)
                }
                value => value,
            },
            participation_share: share(
                sum(|slot| slot.included),
                sum(|slot| slot.included.and(slot.attestations)),
            ),
            epochs_since_finality: lags(run).max().map(|epochs| epochs as f64),
            ends_in_leak: lags(run)
                .next_back()
                .is_some_and(|last| last > LEAK_AFTER && Some(last) == lags(run).max()),
            received_per_slot_bytes: period.received_per_slot_bytes(),
        })
    }
}

/// The epochs without finality after which the inactivity leak begins (`MIN_EPOCHS_TO_INACTIVITY_PENALTY`).
const LEAK_AFTER: u64 = 4;

/// The epochs since finality in each slot of the first chain.
fn lags(run: &RunRecord) -> impl DoubleEndedIterator<Item = u64> {
    run.slots.iter().filter(|slot| slot.chain == 0).filter_map(|slot| slot.epochs_since_finality)
}

/// A row of the table that describes a run's slots.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SlotFigure {
    /// Whether the figure is an input of the scenario. Only the other figures are results.
    pub is_input: bool,
    /// What it is.
    pub label: String,
    /// Its value with the unit.
    pub value: String,
}

/// The figures by which a chain is compared with Ethereum's mainnet; none unless the first chain has a [`BeaconPlan`].
pub fn figures(run: &RunRecord, summary: &ArmSummary) -> Vec<SlotFigure> {
    let (Some(period), Some(slots)) =
        (Measured::of(run).filter(|period| period.beacon().is_some()), &summary.slots)
    else {
        return Vec::new();
    };
    let time = |value: Value| match value {
        Value::Number(ms) => Some(duration((ms * 1e6).round() as u64)),
        Value::Missing(Missing::NotApplicable) => None,
        Value::Missing(reason) => Some(reason.word().to_owned()),
    };
    let times = |all: &[Option<u64>]| {
        all.iter().map(|ns| ns.map(duration)).collect::<Option<Vec<_>>>().map(|all| all.join(" / "))
    };
    let read = |metric: &Metric| metric.read(summary);
    let both = |first: Value, second: Value| Some(format!("{} / {}", time(first)?, time(second)?));
    let canonical = || period.blocks().filter(|block| counts(block) && !block.empty);
    let mean = |get: fn(&BlockRecord) -> u64| share(canonical().map(get).sum(), canonical().count() as u64);
    let block = mean(|block| block.gas_used)
        .zip(mean(|block| block.transactions.into()))
        .zip(mean(|block| block.size_bytes));
    let blobs = slots.blobs_per_block.zip(share(
        period.blobs().filter(|(_, blobs)| *blobs == 0).count() as u64,
        period.blobs().count() as u64,
    ));
    let published = (!slots.published.is_empty())
        .then(|| [100, 500, 900].map(|permille| slots.published.percentile(permille)));
    let blobs = blobs.map(|(mean, none)| format!("{mean:.1}; none in {}", percent(none)));
    // Simulated batchers decide how many blobs they post.
    let has_batchers = run.model.rollups.iter().any(|fleet| fleet.l1 == 0);
    let inputs = [
        ("publication, p10 / p50 / p90", published.and_then(|sample| times(&sample))),
        ("blocks from builders", slots.relayed_share.map(percent)),
        (
            "mean block",
            block.map(|((gas, count), bytes)| {
                format!(
                    "{} Mgas, {}, {} on the wire",
                    three_digits(gas / 1e6),
                    plural(count.round() as u64, "transaction"),
                    size(bytes)
                )
            }),
        ),
        ("blobs per block", blobs.clone().filter(|_| !has_batchers)),
        ("aggregates published, p50", time(period.of_attestations(|slot| slot.aggregated_ns))),
    ];
    let missed = slots
        .missed_slots_share
        .map(|share| format!("{} (stale blocks: {})", percent(share), percent(summary.stale_share)));
    let results = [
        ("slots without a canonical block", missed),
        ("arrival, p50 / p95", both(read(metrics::ARRIVED_P50_MS), read(metrics::ARRIVED_P95_MS))),
        ("blobs per block", blobs.filter(|_| has_batchers)),
        ("blobpool misses", slots.pool_miss_share.map(percent)),
        ("median slot: columns, p95", time(read(metrics::COLUMNS_P95_MS))),
        ("median slot: proofs, p95", time(read(metrics::PROOFS_P95_MS))),
        (
            "median slot: attestations, p50 / p95",
            both(read(metrics::ATTESTED_P50_MS), read(metrics::ATTESTED_P95_MS)),
        ),
        ("participation", slots.participation_share.map(percent)),
        ("median block: fast confirmation", time(read(metrics::CONFIRMED_P50_MS))),
        ("recovery of the head / of finality", both(slots.head_recovery_ms, slots.finality_recovery_ms)),
        ("received per slot, median node", slots.received_per_slot_bytes.map(size)),
    ];
    let rows = |is_input: bool, (label, value): (&str, Option<String>)| {
        Some(SlotFigure { is_input, label: label.to_owned(), value: value? })
    };
    let (inputs, results) = (
        inputs.into_iter().filter_map(|row| rows(true, row)),
        results.into_iter().filter_map(|row| rows(false, row)),
    );
    inputs.chain(results).chain(by_arrival(period)).collect()
}

/// Head votes by the time at which the median node had the block. Under ePBS that time is the payload's, so there are none.
fn by_arrival(period: Measured<'_>) -> Vec<SlotFigure> {
    let [early_ns, late_ns] = ARRIVAL_CLASSES.map(|share| (period.clock.attest_by_ns as f64 * share) as u64);
    let (early, late) = (duration(early_ns), duration(late_ns));
    let classes = [
        (0..early_ns, format!("before {early}")),
        (early_ns..late_ns, format!("at {early} to {late}")),
        (late_ns..u64::MAX, "later".to_owned()),
    ];
    let figure = |(range, name): (std::ops::Range<u64>, String)| {
        let blocks = || {
            period
                .blocks()
                .filter(|block| block.arrival_quantiles_ns[0].is_some_and(|ns| range.contains(&ns)))
        };
        let (part, votes) =
            (share(blocks().count() as u64, period.blocks().count() as u64)?, head_votes(blocks())?);
        let value = format!("{} of the blocks, {:.2} % head votes", percent(part), votes * 100.0);
        Some(SlotFigure { is_input: false, label: format!("arrival {name}"), value })
    };
    classes.into_iter().filter(|_| period.clock.payload.is_none()).filter_map(figure).collect()
}

const SINGLE_SLOT: &str =
    "Finality is single-slot here, not Ethereum's two epochs; the preset `mainnet` has those.";

/// The sentence that must accompany a metric of finality, if the model's first chain has single-slot finality.
pub fn single_slot_note(metric: &Metric, model: &Model) -> Option<&'static str> {
    (metric.needs_finality && model.chains.first()?.has_single_slot_finality()).then_some(SINGLE_SLOT)
}

/// What finality means on a run's first chain, and under epochs what became of it; `None` unless it has slots.
pub fn finality(run: &RunRecord, summary: &ArmSummary) -> Option<String> {
    let (period, slots) = (Measured::of(run)?, summary.slots.as_ref()?);
    let Some(epochs) = period.beacon().and_then(|beacon| beacon.epochs) else {
        return Some(SINGLE_SLOT.to_owned());
    };
    let [least, most] = [2 * epochs.slots, epochs.finality_slots()]
        .map(|slots| minutes(u64::from(slots) * period.clock.slot_ns));
    // With one slot per epoch, a slot's attestations are only included in the next epoch.
    let usual = if epochs.slots < 3 { 3.0 } else { 2.0 };
    let lag = slots.epochs_since_finality.filter(|lag| *lag > usual);
    let lag = lag.map_or_else(String::new, |lag| {
        format!(" Finality fell behind by up to {lag} epochs; {usual} is normal.")
    });
    let online = Latencies { record: run, chain: Some(0) }.online();
    let (chain, place) =
        (summary.chains.first()?, if online.is_some() { " at the online nodes" } else { "" });
    let to_final = online.as_ref().map_or(&chain.to_final, |online| &online.finalised);
    Some(match (to_final.p50_ns, to_final.p95_ns, slots.participation_share) {
        _ if summary.metrics.is_unbounded(metrics::ONLINE_FINAL_P95_MS) => {
            format!("Blocks were final{place} later and later, because the chain does not keep up.{lag}")
        }
        (Some(p50_ns), Some(p95_ns), _) => format!(
            "Blocks were final{place} after {} (median) and {} (p95).{lag}",
            minutes(p50_ns),
            minutes(p95_ns)
        ),
        (.., Some(share)) if share < 2.0 / 3.0 => {
            format!("Participation of {} is below the two thirds that finality needs.{lag}", percent(share))
        }
        _ if epochs.until_final && to_final.censored > 0 => {
            format!(
                "The run ended before all measured blocks were final, but the chain had not stalled.{lag}"
            )
        }
        _ if epochs.until_final => format!("Not all measured blocks became final.{lag}"),
        _ => format!(
            "Finality lies beyond the end of the run: it takes {least} to {most}. `--set chain.epochs.until_final=true` measures it.{lag}"
        ),
    })
}
