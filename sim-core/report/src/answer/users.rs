//! Users of rollups: how long they wait, what they pay, how many are left out.
//!
//! They wait for what their kind of rollup lets them act on: a sequencer's confirmation, or, where the L1's proposers
//! sequence, an L1 block. Fees are medians of what transactions in blocks paid for gas.

use super::facts::{Fact, Statement, time};
use super::{Run, Subject};
use crate::metrics::{PROVEN_P50_MS, ROLLUP_FINAL_P50_MS, SOFT_P50_MS, SOFT_P95_MS};
use sim_model::kernel::stats::{Sample, ratio};
use sim_model::keys::plural;
use sim_model::model::{FleetModel, Model};
use sim_model::records::record::Fate;
use sim_model::rollup::params::SequencingPlan;
use sim_model::workload::params::TxKind;

/// General users of rollups.
pub struct Users;

/// Whether users send anything other than swaps with tracked sizes.
fn is_general(fleet: &FleetModel) -> bool {
    let demand = &fleet.demand;
    let only_swaps = demand.trade.is_some() && demand.mix.iter().all(|(kind, _)| *kind == TxKind::Swap);
    demand.rate_milli_tps > 0 && fleet.travellers.is_empty() && !only_swaps
}

/// What users of a design act on: its position in [`LABELS`](crate::rollups::LABELS), and in words.
pub fn acts_on(sequencing: SequencingPlan) -> (usize, &'static str) {
    match sequencing {
        SequencingPlan::Based { .. } => (1, "for an L1 block with their transaction"),
        SequencingPlan::Own | SequencingPlan::Shared { .. } => (0, "for their sequencer's confirmation"),
    }
}

/// How long users wait until they can act, ns; `None` if the median exceeds the run.
pub fn wait(sequencing: SequencingPlan, median_ns: Option<u64>) -> Fact {
    Fact::time("wait", "wait", median_ns, acts_on(sequencing).1)
}

/// What they pay for the gas of a transaction, wei.
pub fn fee(median_wei: f64) -> Fact {
    Fact::ether("fee", "pay a median of", median_wei, "per transaction for gas")
}

/// What the L1 is paid for the data of a transaction, wei.
pub fn data(mean_wei: f64) -> Fact {
    Fact::ether("data", "cost their rollup a mean of", mean_wei, "each for data on the L1")
}

/// The share of their transactions that are never included.
pub fn unserved(share: f64) -> Fact {
    Fact::share("not served", "are not served in", share, "of cases")
}

impl Subject for Users {
    fn name(&self) -> &'static str {
        "users"
    }

    fn asked(&self, model: &Model) -> bool {
        model.rollups.iter().any(is_general)
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let several = run.fleets_of(is_general).count() > 1;
        let statements = run.fleets_of(is_general).map(|(fleet, fleet_model)| {
            let final_after =
                match run.record.model.chains[fleet_model.l1 as usize].has_single_slot_finality() {
                    true => "have it final on the L1, which has single-slot finality, after",
                    false => "have it final on the L1 after",
                };
            let half = |label: usize| fleet.labels[label].percentile(500);
            let grows = |metric| run.summary.is_unbounded_in(fleet.fleet, metric);
            let later = |label: usize, metric, what, verb| {
                half(label).filter(|_| !grows(metric)).map(|ns| Fact::time(what, verb, Some(ns), ""))
            };
            let (mut all, mut left_out) = (0, 0);
            let people =
                run.record.fleet_transactions(fleet.fleet.chain).filter(|tx| tx.measured && tx.of_people());
            let fees: Sample = people
                .inspect(|tx| (all, left_out) = (all + 1, left_out + u64::from(tx.fate != Fate::Included)))
                .filter_map(|tx| tx.paid.map(|paid| Some(u64::try_from(paid.fee_wei()).unwrap_or(u64::MAX))))
                .collect();
            let facts = [
                (!fleet.labels[0].is_empty()).then(|| {
                    wait(fleet_model.rules.sequencing, half(acts_on(fleet_model.rules.sequencing).0))
                        .unless_unbounded(grows(SOFT_P50_MS))
                }),
                later(2, ROLLUP_FINAL_P50_MS, "final after", final_after),
                later(3, PROVEN_P50_MS, "proven after", "have it proven after"),
                fees.percentile(500).map(|wei| fee(wei as f64)),
                fleet.data_cost_gwei().map(|gwei| data(gwei * 1e9)),
                Some(unserved(ratio(left_out, all))),
            ];
            let subject = if several { format!("users of {}", fleet_model.name) } else { "users".to_owned() };
            Statement::new(subject, facts.into_iter().flatten())
        });
        statements.collect()
    }

    fn how(&self, run: &Run<'_>) -> Option<String> {
        let samples = run.fleets_of(is_general).map(|(fleet, fleet_model)| {
            let sample = &fleet.labels[acts_on(fleet_model.rules.sequencing).0];
            (sample.len(), sample.percentile(950))
        });
        let samples: Vec<(u64, Option<u64>)> = samples.collect();
        let most = samples
            .iter()
            .map(|(_, p95)| *p95)
            .collect::<Option<Vec<_>>>()
            .and_then(|all| all.into_iter().max());
        let slow = match run
            .fleets_of(is_general)
            .any(|(fleet, _)| run.summary.is_unbounded_in(fleet.fleet, SOFT_P95_MS))
        {
            true => "unbounded".to_owned(),
            false => most.map_or("not measured because the run ended first".to_owned(), time),
        };
        let all = samples.iter().map(|(many, _)| many).sum::<u64>();
        (all > 0).then(|| {
            let all = plural(all, "transaction");
            format!(
                "Times are medians from submission, over {all} after the warm-up; the p95 wait is {slow}."
            )
        })
    }
}
