//! An economy: where its users and its liquidity are, what an action costs, and whether that is an equilibrium.

use super::facts::Statement;
use super::{Reported, Run, Subject};
use crate::economy::{self, EconomySummary, VenueView, effective_number};
use crate::metrics::ECONOMY_COST_GWEI;
use crate::rollup_summary::over;
use crate::saturation;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::model::Model;
use sim_model::records::format::{count, percent, price, three_digits};
use sim_model::records::record::{RunRecord, SecondStart};
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_model::rollup::economy::record::DISTINCT;

/// A sentence names at most this many venues.
const NAMED: usize = 4;

pub(super) struct Economy;

/// The largest venues with their shares of the actions and of the liquidity.
fn largest(
    run: &RunRecord,
    has_pools: bool,
    shares: impl Fn(VenueView<'_>) -> Option<[f64; 2]>,
) -> Option<String> {
    let mut all: Vec<_> =
        VenueView::all(run).map(|venue| Some((venue.name(), shares(venue)?))).collect::<Option<_>>()?;
    let effective = three_digits(effective_number(all.iter().map(|venue| venue.1[0]))?);
    all.cold_sort_by(|a, b| b.1[0].total_cmp(&a.1[0]));
    let named = all.iter().take(NAMED).map(|(name, [actions, liquidity])| {
        let liquidity = if has_pools { format!(" ({})", percent(*liquidity)) } else { String::new() };
        format!("`{name}` {}{liquidity}", percent(*actions))
    });
    let what = if has_pools { "actions (and of the liquidity)" } else { "actions" };
    Some(format!(
        "{effective} effective venues of {}. Shares of the {what}: {}.",
        all.len(),
        named.collect::<Vec<_>>().join(", ")
    ))
}

fn costs(run: &RunRecord, summary: &EconomySummary) -> Option<String> {
    let all = economy::actions(run, |_| true);
    let (served, bridged) = (percent(summary.served_share?), percent(summary.bridged_share?));
    let Some(cost_gwei) = summary.cost_gwei.number() else {
        let (failed, open) = (count(all.failed), count(all.begun - all.served - all.failed));
        return Some(format!(
            "{served} of the demand is served. {failed} actions failed, and {open} had not ended when the run did."
        ));
    };
    let parts = [
        ("gas", all.gas_wei),
        ("data", all.data_wei),
        ("price impact", all.impact_wei),
        ("bridge fees", all.bridge_wei),
        ("waiting", all.waiting_wei),
    ];
    let parts = parts
        .iter()
        .filter(|part| part.1 > 0.0)
        .map(|(name, wei)| format!("{name} {}", percent(wei / all.cost_wei())));
    Some(format!(
        "{served} of the demand is served, {bridged} of it over a bridge. Without pool fees, an action costs {} gwei: {}.",
        three_digits(cost_gwei),
        parts.collect::<Vec<_>>().join(", ")
    ))
}

/// A sentence for each class, if there are several.
fn classes(run: &RunRecord) -> Option<String> {
    let class = |(class, name): (u32, String)| {
        let all = economy::actions(run, |row| row.class == class);
        let abstained: u64 =
            run.rollups.demand.iter().filter(|row| row.class == class).map(|row| row.abstained).sum();
        let served = percent(over(all.served as f64, (all.begun + abstained) as f64)?);
        let on = |venue: &VenueView<'_>| {
            economy::actions(run, |row| {
                (row.class, row.chain, row.rollup) == (class, venue.record.chain, venue.record.rollup)
            })
            .served
        };
        let largest = VenueView::all(run).max_by_key(on).filter(|_| all.served > 0).map(|venue| {
            let (cost_gwei, share) =
                (all.cost_wei() / 1e9 / all.served as f64, on(&venue) as f64 / all.served as f64);
            format!(
                " for {} gwei each, {} of them on `{}`",
                three_digits(cost_gwei),
                percent(share),
                venue.name()
            )
        });
        Some(format!("Of the actions of `{name}`, {served} are served{}.", largest.unwrap_or_default()))
    };
    let sentences: Vec<String> = (0..).zip(economy::class_names(run)).filter_map(class).collect();
    (sentences.len() > 1).then(|| sentences.join(" "))
}

/// The L1's base fee, if it is a venue: demand may have taken it far from the stated one.
fn l1_fee(run: &RunRecord) -> Option<String> {
    let mean_wei = run.rollups.venues.iter().find(|venue| venue.chain == 0)?.base_fee_wei;
    let [mean, stated] = [mean_wei, run.model.chains[0].initial_base_fee_wei as f64].map(price);
    Some(format!("The L1's base fee averages {mean}, whereas `chain.base_fee` is {stated}."))
}

/// The venues' appeals, if they decide where funds are.
fn appeals(run: &RunRecord) -> Option<String> {
    let (model, solved) = (&run.model, run.model.economy.as_ref()?.equilibrium?);
    let how = match solved.fits_appeal {
        true if model.inherits_appeal() => {
            "are kept from the fit to today, so the shares respond to what has changed. They are"
        }
        true => "are fitted, so the shares of the actions are inputs. The fitted appeals are",
        false => model.has_appeal().then_some("are inputs")?,
    };
    let each: Vec<_> = VenueView::all(run)
        .map(|venue| format!("`{}` {}", venue.name(), three_digits(venue.record.appeal)))
        .collect();
    Some(format!("The appeals {how}: {}.", each.join(", ")))
}

fn congestion(run: &Run<'_>) -> String {
    match saturation::of(run.summary) {
        None if ECONOMY_COST_GWEI.read(run.summary).number().is_none() => {
            "What congestion costs users is not known.".to_owned()
        }
        None => "Congestion costs users little or nothing.".to_owned(),
        Some((limit @ (RollupBottleneck::GasLimit | RollupBottleneck::L1Blocks), shown))
            if run.record.model.fleets_with_l1().iter().any(|fleet| fleet.key_cap_ppm().is_some()) =>
        {
            format!(
                "Congestion comes mainly from {}, or from the cap on one account's part of it ({shown}).",
                limit.name()
            )
        }
        Some((limit @ (RollupBottleneck::GasLimit | RollupBottleneck::L1Blocks), shown))
            if run.record.model.fleets_with_l1().iter().any(|fleet| fleet.has_local_fees())
                && run.record.rollups.venues.iter().any(|venue| venue.surcharge_wei > venue.base_fee_wei) =>
        {
            format!(
                "Congestion comes mainly from {}, or from the local price of an account that exceeds its `target` share of it ({shown}).",
                limit.name()
            )
        }
        Some((limit @ (RollupBottleneck::GasLimit | RollupBottleneck::L1Blocks), shown))
            if run
                .record
                .model
                .fleets_with_l1()
                .iter()
                .any(|fleet| !fleet.lanes.is_empty() && !fleet.lanes.are_lent) =>
        {
            format!(
                "Congestion comes mainly from {}, or from the part of it that no lane reserves ({shown}).",
                limit.name()
            )
        }
        Some((limit, shown)) => format!("Congestion comes mainly from {} ({shown}).", limit.name()),
    }
}

impl Subject for Economy {
    fn name(&self) -> &'static str {
        "economy"
    }

    fn asked(&self, _: &Model) -> bool {
        true
    }

    fn tell(&self, _: &Run<'_>) -> Vec<Statement> {
        Vec::new()
    }

    fn sentences(&self, run: &Run<'_>, _: &[Statement]) -> Vec<String> {
        let congestion = congestion(run);
        let (run, Some(summary)) = (run.record, EconomySummary::of(run.record)) else { return Vec::new() };
        let has_pools = summary.effective_liquidity.is_some();
        let shares = largest(run, has_pools, |venue| Some([venue.share()?, venue.record.liquidity_share]));
        let closed: Vec<String> = VenueView::all(run)
            .filter(|venue| !venue.record.is_open)
            .map(|venue| format!("`{}`", venue.name()))
            .collect();
        let state = match &summary.equilibrium {
            None if run.model.economy.as_ref().is_some_and(|economy| economy.l1.is_some()) => {
                "This is no equilibrium: funds, liquidity and the L1's first base fee are inputs, and the rollups' fees start at their minimum.".to_owned()
            }
            None => {
                "This is no equilibrium: funds and liquidity are inputs, and fees start at their minimum."
                    .to_owned()
            }
            Some(equilibrium) if equilibrium.backlog_s.is_some() => {
                "This is no equilibrium: the solver's state leads to a backlog that it does not expect.".to_owned()
            }
            Some(equilibrium) if run.model.run.is_forecast => format!(
                "This is the forecast of an equilibrium, with a blob fee of {} gwei. No run has confirmed it.",
                three_digits(equilibrium.blob_fee_wei / 1e9)
            ),
            Some(equilibrium) => format!(
                "This is an equilibrium{}, with a residual of {:.3} after {} runs and a blob fee of {} gwei{}.",
                if run.model.interventions.is_empty() { "" } else { " only until the first intervention" },
                equilibrium.residual,
                equilibrium.runs,
                three_digits(equilibrium.blob_fee_wei / 1e9),
                if equilibrium.second_start == SecondStart::Same {
                    "; an even start and concentrated ones end in it too"
                } else {
                    ""
                }
            ),
        };
        let is_even = summary
            .equilibrium
            .as_ref()
            .is_some_and(|equilibrium| equilibrium.second_start == SecondStart::EvenDiffers);
        let start = if is_even { "An even" } else { "A concentrated" };
        let other = largest(run, has_pools, |venue| venue.record.other_shares);
        let sentences = [
            Some(shares.map_or("No action was served.".to_owned(), |text| format!("The economy has {text}"))),
            (!closed.is_empty()).then(|| format!("These venues have closed: {}.", closed.join(", "))),
            costs(run, &summary),
            classes(run),
            economy::has_outage(run)
                .then(|| "These figures include an outage, and the waits that it caused.".to_owned()),
            Some(congestion),
            Some(state),
            appeals(run),
            l1_fee(run),
            other.map(|text| format!("{start} start ends in another equilibrium, with {text}")),
        ];
        sentences.into_iter().flatten().collect()
    }

    fn changes(&self, base: Reported<'_>, arm: Reported<'_>) -> Vec<String> {
        let (base, arm) = (base.run, arm.run);
        let figures = |run: &Run<'_>| {
            let summary = EconomySummary::of(run.record)?;
            let limit =
                saturation::of(run.summary).map_or(RollupBottleneck::Nothing, |saturated| saturated.0);
            Some([
                format!("{} effective venues", three_digits(summary.effective_venues?)),
                format!("{} of the demand served", percent(summary.served_share?)),
                summary.cost_gwei.number().map_or("no mean cost".to_owned(), |gwei| {
                    format!("{} gwei per action", three_digits(gwei))
                }),
                format!("congestion: {}", limit.name()),
                if summary.equilibrium.as_ref().is_some_and(|solved| solved.backlog_s.is_some()) {
                    "no equilibrium"
                } else if summary.equilibrium.is_some_and(|solved| solved.jump > Some(DISTINCT)) {
                    "a jump to another equilibrium"
                } else {
                    ""
                }
                .to_owned(),
            ])
        };
        let pairs = figures(arm).into_iter().flatten().zip(figures(base).into_iter().flatten());
        let mut changes: Vec<String> =
            pairs.filter(|(arm, base)| arm != base && !arm.is_empty()).map(|(arm, _)| arm).collect();
        match arm.record.model.has_appeals_of(&base.record.model) {
            Some(false) => changes.push("appeals fitted again".to_owned()),
            Some(true) if !changes.is_empty() => changes.push("appeals kept".to_owned()),
            _ => {}
        }
        changes
    }

    fn how(&self, run: &Run<'_>) -> Option<String> {
        let considered = count(EconomySummary::of(run.record)?.considered as u64);
        let when = if run.summary.is_forecast() {
            "would consider in a day"
        } else {
            "considered in the measured time"
        };
        Some(format!("The economy's figures cover the {considered} actions that users {when}."))
    }
}
