//! If one cost takes most of a metric, it is the bottleneck. No line of an answer contradicts another.

use super::{Checked, Relation, Trial, measured, simulate};
use sim_core::{Model, analyse, summarise};
use sim_model::keys::cost::{Cost, Costs, Role};
use sim_model::model::metrics::Better;
use sim_report::bottleneck::{Bottleneck, NONE, probe};
use sim_report::metrics::{self, Missing, Values, values_of};

pub const RELATIONS: &[Relation] = &[
    ("a cost that takes most of a metric is its bottleneck", a_cost_that_takes_most_is_the_bottleneck),
    ("an estimate agrees with the rest of its run", an_estimate_agrees_with_its_run),
    ("an estimate agrees with the table", an_estimate_agrees_with_the_table),
];

/// A model with one cost improved by a factor of two.
pub fn improved(base: &Model, cost: Cost) -> Model {
    let mut model = base.clone();
    model.improve(cost, 2);
    model.continue_from(base);
    model
}

fn values(trial: &Trial<'_>, model: &Model) -> Result<Values, String> {
    Ok(values_of(&summarise(&simulate(model.clone(), trial.resources)?.finish())))
}

/// The case gets one large cost. If halving that saves 30 % of a time, it takes 60 % of it.
fn a_cost_that_takes_most_is_the_bottleneck(trial: &Trial<'_>) -> Checked {
    const EVERY: u64 = 7;
    let of_blocks = [Cost::Forwarding, Cost::Latency, Cost::Execution, Cost::Bandwidth, Cost::Host];
    let others = [
        (Cost::Votes, metrics::FINAL_P50_MS),
        (Cost::Sidecars, metrics::PROOFS_P95_MS),
        (Cost::DataColumns, metrics::COLUMNS_P95_MS),
    ];
    let mut costs = [&of_blocks.map(|cost| (cost, metrics::VERIFIED_P50_MS))[..], &others].concat();
    costs.retain(|(_, metric)| metric.read(&trial.summary).number().is_some());
    let Some(&(cost, metric)) = costs.get((trial.case.number / EVERY) as usize % costs.len().max(1)) else {
        return Ok(false);
    };
    let Some(usual_ms) = metric.read(&trial.summary).number().filter(|_| trial.is_one_of(EVERY)) else {
        return Ok(false);
    };
    let mut model = trial.model.clone();
    model.chains.iter_mut().for_each(|chain| chain.frontier = None);
    model.scale_cost(cost, &|role, amount| match (cost, role) {
        (Cost::Latency, _) => 4 * amount,
        (_, Role::Capacity) => amount / 16,
        (_, Role::Spread) => amount,
        _ => (2e6 * usual_ms.min(500.0)) as u64,
    });
    let base = [values(trial, &model)?];
    let Some(before) = base[0].number(metric) else { return Ok(false) };
    let after = values(trial, &improved(&model, cost))?.number(metric);
    let Some(gain) = after.map(|after| 1.0 - after / before).filter(|gain| *gain > 0.3) else {
        return Ok(false);
    };
    let run = |models: &[Model]| -> Result<Vec<Vec<Values>>, String> {
        models.iter().map(|model| Ok(vec![values(trial, model)?])).collect()
    };
    let bottleneck = Bottleneck::measured(metric, &base, &probe(&model, metric, &base, run)?);
    // Costs overlap where a queue builds up, or where one is a part of another. The one that is named must then gain as much.
    let named = bottleneck.effects.iter().find(|effect| effect.resources == [bottleneck.resource.clone()]);
    ensure!(
        bottleneck.costs().contains(&cost) || named.is_some_and(|effect| effect.gain >= 0.8 * gain),
        "halving {cost:?} gains {gain}. {} {}",
        bottleneck.verdict(),
        bottleneck.evidence()
    );
    ensure!(bottleneck.has_one_seed(), "one seed has no reserve: {}", bottleneck.verdict());
    Ok(true)
}

fn an_estimate_agrees_with_its_run(trial: &Trial<'_>) -> Checked {
    let has_metric =
        |metric: &&metrics::Metric| metric.read(&trial.summary).missing() != Some(Missing::NotApplicable);
    let asked = [
        metrics::VERIFIED_P95_MS,
        metrics::TX_PER_SECOND,
        metrics::USER_INCLUDED_P95_MS,
        metrics::FOLLOWER_LAG_P95_MS,
    ];
    for metric in asked.into_iter().filter(has_metric) {
        let bottleneck = Bottleneck::estimated(metric, &trial.model, &trial.summary);
        let is_unbounded = metric.read(&trial.summary).missing() == Some(Missing::Unbounded);
        ensure!(
            !is_unbounded || bottleneck.resource != NONE,
            "{metric} does not keep up, and nothing limits it"
        );
        if bottleneck.costs() == [Cost::GasLimit]
            && !metric.describes_rollups()
            && trial.model.economy.is_none()
        {
            // A fee market holds blocks at half of the limit.
            let is_reached =
                measured(&trial.record).any(|block| block.gas_used as f64 >= 0.45 * block.gas_limit as f64);
            let counts_limits = trial.model.chains[0].limits.gas_counted != Default::default();
            ensure!(
                is_reached || counts_limits,
                "the gas limit is the bottleneck of {metric}, and no block comes near it"
            );
        }
    }
    Ok(true)
}

/// An arm improves the estimated bottleneck by a factor of two. If the answer still names it, the table must show a gain.
fn an_estimate_agrees_with_the_table(trial: &Trial<'_>) -> Checked {
    if !trial.is_one_of(3) {
        return Ok(false);
    }
    let costs = analyse(std::slice::from_ref(&trial.record)).bottleneck.costs();
    let [cost @ (Cost::Bandwidth | Cost::Latency | Cost::Execution)] = costs[..] else { return Ok(false) };
    let arm = simulate(improved(&trial.model, cost), trial.resources)?.finish();
    let analysis = analyse(&[trial.record.clone(), arm]);
    let means: Vec<Option<f64>> = analysis.table.arms.iter().map(|arm| arm.estimates[0].mean).collect();
    let ([Some(before), Some(after)], Better::Less) = (&means[..], analysis.bottleneck.metric.better) else {
        return Ok(false);
    };
    ensure!(
        analysis.bottleneck.costs() != [cost] || *after < 0.96 * before,
        "{} However, halving that cost turns {before} into {after}",
        analysis.answer.bottleneck
    );
    Ok(true)
}
