//! What a run could not sustain although the solver's prices have settled, because the solver leaves it out.

use super::flows::{Flows, l1_prices};
use super::observed::Observed;
use super::posting::{full_bytes, posting};
use super::running::BACKLOG_MAX;
use sim_model::rollup::bridge::params::BridgeKind;
use sim_model::rollup::economy::params::VenueBridge;
use sim_model::rollup::economy::state::State;
use sim_model::rollup::params::SequencingPlan;

/// Each rollup draws the highest blob fee that it pays around the median, and 99 % of them pay this share of it.
const SURE_TO_PAY: f64 = 0.125;

/// The first obstacle to a state, as a clause.
pub(super) fn first(seen: &Observed, state: &State, flows: &Flows) -> Option<String> {
    let (terms, prices) = (&seen.terms, l1_prices(&seen.terms, state));
    let is_too_expensive = |median_wei: u64| prices.blob_gas_wei > SURE_TO_PAY * median_wei as f64;
    let bytes_per_s = |at: usize| flows.venues[at].bytes * terms.rate() * seen.bytes_ratio;
    let posted =
        |at: usize| posting(&terms.venues[at].plan, bytes_per_s(at), state.venues[at].txs_per_s, prices);
    let of_venue = |at: usize| {
        let (venue, solved) = (&terms.venues[at], &state.venues[at]);
        let (rules, neighbours) = (
            &venue.plan.rules,
            (0..terms.venues.len()).filter(|other| terms.venues[*other].host() == venue.host()),
        );
        let fleet_bps = 8.0 * neighbours.map(bytes_per_s).sum::<f64>() * f64::from(venue.plan.sequencers);
        let queue_max =
            if rules.queue_max == 0 { BACKLOG_MAX } else { BACKLOG_MAX.min(rules.queue_max.into()) };
        let lead_s = if let SequencingPlan::Based { lead_ns } = rules.sequencing {
            lead_ns as f64 / 1e9
        } else {
            f64::INFINITY
        };
        // A proposer executes the batches of all rollups of a fleet.
        let fleet = (0..terms.venues.len()).filter(|other| terms.venues[*other].fleet == venue.fleet);
        let busy: f64 =
            fleet.map(|other| state.venues[other].gas_per_s * seen.venues[other].execution_s_per_gas).sum();
        let hottest = flows.venues[at].gas_by_key.values().copied().fold(0.0, f64::max);
        let cap = venue.plan.key_cap(seen.venues[at].gas_limit as u64);
        let obstacles = [
            (
                cap.is_some_and(|cap| hottest * terms.rate() * rules.block_ns as f64 / 1e9 > cap as f64),
                "would have more calls of one account than its cap admits, which only `CapAndLocal` prices",
                "fees",
            ),
            (
                busy * terms.l1.slot_s > lead_s,
                "would not have executed its batch when the slot begins",
                "sequencing.lead",
            ),
            (
                posted(at).blobs > 0.0 && is_too_expensive(venue.plan.batcher.max_blob_fee_median_wei),
                "might not pay the blob fee",
                "batch.max_blob_fee",
            ),
            (
                venue.plan.data_layer.is_some_and(|layer| fleet_bps > layer.throughput_bps as f64),
                "would post more than its node's part of the data layer carries",
                "batch.external.throughput",
            ),
            (
                solved.queue_s * (solved.txs_per_s - solved.lane_txs_per_s) > queue_max,
                "would have a longer queue than it can hold",
                "queue",
            ),
            (
                rules.timeout_ns > 0 && solved.queue_s * 1e9 > rules.timeout_ns as f64,
                "would drop its queue as too old",
                "timeout",
            ),
        ];
        let (_, what, key) = obstacles.into_iter().find(|obstacle| obstacle.0)?;
        let key = if venue.plan.is_l1() {
            if key == "fees" { "chain.fee_market" } else { "chain.gas_limit" }.to_owned()
        } else {
            format!("rollups.{}.{key}", venue.fleet)
        };
        Some(format!("`{}` {what} (`{key}`)", venue.name()))
    };
    // By Little's law, relayers are owed what they pay out until they are repaid.
    let of_bridge = |(number, bridge): (usize, &VenueBridge)| {
        let Some(BridgeKind::Intents { inventory_ppb, repay_ns, .. }) = bridge.kind else { return None };
        let most_wei = flows.venues.iter().map(|flow| flow.bridged_wei[number]).fold(0.0, f64::max);
        let owed = most_wei * terms.rate() * repay_ns as f64
            / 1e9
            / terms.menu.worth_wei
            / f64::from(terms.common().demand.instances);
        (owed > inventory_ppb as f64 / 1e9).then(|| {
            format!("relayers would run out before they are repaid, unless they hold {owed:.6} (`economy.bridges.{number}.inventory`)")
        })
    };
    let gas_per_slot = (0..terms.venues.len()).map(|at| posted(at).gas).sum::<f64>() * terms.l1.slot_s;
    let of_l1 = [
        (
            gas_per_slot > terms.l1.gas_limit / 2.0,
            "batches and proofs would exceed the L1's gas target (`chain.gas_limit`)",
        ),
        (
            terms.l1.others_pay_wei.is_some_and(is_too_expensive),
            "a fleet with a demand of its own might not pay the blob fee (its `batch.max_blob_fee`)",
        ),
    ];
    (0..terms.venues.len())
        .find_map(of_venue)
        .or_else(|| terms.plan.bridges.iter().enumerate().find_map(of_bridge))
        .or_else(|| Some(of_l1.into_iter().find(|obstacle| obstacle.0)?.1.to_owned()))
}

/// The first venue whose batcher would throttle its blocks below their load, as a clause. A run shows what follows, but a forecast cannot.
pub(super) fn throttled(seen: &Observed, state: &State, flows: &Flows) -> Option<String> {
    let terms = &seen.terms;
    terms.venues.iter().enumerate().find_map(|(at, venue)| {
        let (plan, throttle) = (&venue.plan, venue.plan.batcher.throttle.filter(|_| !venue.plan.is_carried())?);
        let bytes_per_s = flows.venues[at].bytes * terms.rate() * seen.bytes_ratio;
        // The backlog peaks when a batch has filled, and then waited until it is posted.
        let backlog_s = (full_bytes(plan) / bytes_per_s).min(plan.batcher.max_delay_ns as f64 / 1e9)
            + plan.data_layer.map_or(terms.l1.slot_s, |layer| layer.latency_ns as f64 / 1e9);
        let [raw_bytes, bytes] = [state.venues[at].gas_per_s * seen.venues[at].bytes_per_gas, bytes_per_s]
            .map(|per_s| (per_s * backlog_s) as u64);
        let block_bytes = plan.controller().block_bytes(throttle, raw_bytes, bytes)?;
        ((block_bytes as f64) < bytes_per_s * plan.rules.block_ns as f64 / 1e9).then(|| {
            format!(
                "`{}` would be throttled by its batcher, which only a full run can show (`rollups.{}.batch.throttle_at`)",
                venue.name(),
                venue.fleet
            )
        })
    })
}
