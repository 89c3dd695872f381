//! What puts the equilibrium of an economy in doubt.

use crate::model::Model;
use crate::records::format::{percent, three_digits};
use crate::records::record::{RunRecord, SecondStart, VenueRecord};
use crate::rollup::economy::record::{DISTINCT, departs};
use crate::rollup::params::OrderPlan;

/// The share of the journeys that may fail without putting an equilibrium in doubt.
const FAILED_MAX: f64 = 0.1;
/// A venue has lost its liquidity if its share of it is less than this part of its share of the funds.
const DRAINED: f64 = 0.05;

/// By the position of a venue: its share of the considered actions in the run, the share that the solver expects, and their number.
pub fn departures(record: &RunRecord) -> impl Iterator<Item = (usize, [f64; 3])> {
    let rows = || record.rollups.demand.iter();
    let actions = rows().map(|row| row.actions.begun + row.abstained).sum::<u64>() as f64;
    record.rollups.venues.iter().enumerate().filter(move |_| actions > 0.0).filter_map(move |(at, venue)| {
        let begun = rows()
            .filter(|row| (row.chain, row.rollup) == (venue.chain, venue.rollup))
            .map(|row| row.actions.begun);
        Some((at, [begun.sum::<u64>() as f64 / actions, venue.expected_share?, actions]))
    })
}

/// A message if a fitted appeal mostly makes up for liquidity that the solver has taken from a large venue.
fn drained(record: &RunRecord, model: &Model) -> Option<String> {
    let venues =
        record.rollups.venues.iter().enumerate().filter(|_| model.fits_appeal() && !model.inherits_appeal());
    let (at, venue) = venues.max_by(|a, b| a.1.appeal.total_cmp(&b.1.appeal))?;
    (venue.liquidity_share < DRAINED * venue.funds_share).then(|| {
        format!(
            "The fit leaves `{}` {} of the funds but hardly any liquidity, and its appeal of {} makes up for that. A small change can \
             then tip the economy; try a lower `economy.substitution`.",
            model.venues()[at].name(),
            percent(venue.funds_share),
            three_digits(venue.appeal)
        )
    })
}

/// A message if the solver's runs ended with a backlog that it does not expect.
pub(super) fn backlog(record: &RunRecord) -> Option<String> {
    let backlog_s = record.rollups.equilibria.iter().find_map(|solved| solved.backlog_s)?;
    Some(format!(
        "The run departs from the solver: the L1 or a based rollup had a backlog of {} s, which its limits do not explain, so this is no \
         steady state. The L1 may miss slots, lack blobs, or be too slow to fill its blocks.",
        three_digits(backlog_s)
    ))
}

pub(super) fn messages(record: &RunRecord, model: &Model) -> impl Iterator<Item = String> {
    let second = record.rollups.equilibria.first().and_then(|equilibrium| match equilibrium.second_start {
        SecondStart::NotTried | SecondStart::Same => None,
        SecondStart::NotConverged => Some("A second start did not converge, so the economy may have other equilibria."),
        _ => Some("The economy has a second equilibrium. All metrics describe the one that the scenario's shares lead to."),
    });
    let is_overtaken = |venue: &VenueRecord| {
        let Some(rules) = model.fleet_of(venue.chain).map(|fleet| fleet.rules) else { return false };
        rules.order == OrderPlan::PriorityFee
            && venue.surcharge_wei == 0.0
            && venue.queue_s * 1e9 > rules.block_ns as f64
    };
    let overtaken = (!record.rollups.equilibria.is_empty() && record.rollups.venues.iter().any(is_overtaken)).then_some(
        "A venue that orders by tip has a queue for its execution, which the solver takes as first come, first served. High tips overtake it, so the \
         waits of a short run are too low; `sustain` or a lower gas limit replaces the queue by a price.",
    );
    let mut open = record.rollups.venues.iter().filter(|venue| venue.is_open);
    let is_last_at_a_loss = open.next().filter(|_| open.next().is_none()).is_some_and(|venue| {
        let has_fixed_cost = model
            .fleet_of(venue.chain)
            .and_then(|fleet| fleet.venue)
            .is_some_and(|operator| operator.fixed_wei_per_day > 0);
        has_fixed_cost && venue.revenue_wei_per_s < venue.cost_wei_per_s
    });
    let loss =
        is_last_at_a_loss.then_some("The only open venue loses money. It stays open because it is the last.");
    let jump = record.rollups.equilibria.iter().any(|solved| solved.jump > Some(DISTINCT)).then_some(
        "The economy has jumped to another equilibrium than its baseline's, so the difference between them depends on history and is not the \
         effect of the change alone.",
    );
    let is_steady = model.interventions.is_empty() && !model.has_burst();
    let departure = departures(record)
        .find(|(_, [share, expected, actions])| is_steady && departs(*share, *expected, *actions));
    let departure = departure.map(|(at, [share, expected, _])| {
        format!(
            "The run departs from the solver: `{}` got {} of the considered actions, and would get {} at steady prices. Its fee or its \
             queue may oscillate. The figures are the run's, with the solver's funds and liquidity.",
            model.venues()[at].name(),
            percent(share),
            percent(expected)
        )
    });
    let ended = || {
        record.rollups.trips.iter().filter(|trip| trip.chain == 0 && trip.measured && trip.outcome.is_some())
    };
    let failed = ended().filter(|trip| trip.loss.is_none()).count() as f64 / ended().count().max(1) as f64;
    let failures = (is_steady && !record.rollups.equilibria.is_empty() && failed > FAILED_MAX).then(|| {
        format!("The run departs from the solver: {} of the travellers' journeys failed or are overdue, but fees and liquidity were solved as if all succeed.", percent(failed))
    });
    departure
        .into_iter()
        .chain(failures)
        .chain(drained(record, model))
        .chain([jump, second, overtaken, loss].into_iter().flatten().map(str::to_owned))
}
