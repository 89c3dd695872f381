//! Runs in lockstep give the same results as they do alone.

use crate::common;

use common::small_model;
use sim_core::{Change, Intervention, Model, Monitor, Resources, SimTime, Simulation, run_models};
use sim_engine::simulation::lockstep::Lockstep;
use sim_model::chain::fee_market::cap::AccountCap;
use sim_model::chain::fee_market::{Eip1559, FeeMarketPlan, KeyedBy};
use sim_model::net::params::Scope;
use sim_model::workload::params::WorkloadPlan;
use std::num::NonZeroUsize;

/// A base and arms that share its contents, one with an outage, and one that does not.
fn arms() -> Vec<Model> {
    let mut base = small_model(40);
    base.interventions = vec![
        Intervention { at_ns: 3_700_000_000, change: Change::Kill { of: Scope::Region(0) } },
        Intervention { at_ns: 7_100_000_000, change: Change::Restore { of: Scope::Region(0) } },
    ];
    let named = |name: &str| Model { name: name.into(), ..base.clone() };
    let mut faster = named("faster");
    faster.chains[0].execution.speed_ppm *= 10;
    let mut narrower = named("narrower");
    narrower.network.bandwidth_scale_ppm /= 8;
    let mut fuller = named("fuller");
    fuller.chains[0].gas_limit /= 2;
    vec![base, faster, narrower, fuller]
}

#[test]
fn a_run_side_by_side_has_the_digest_it_has_in_an_experiment() {
    let models = arms();
    let monitor = Monitor::new(models.len());
    let records = run_models(&models, NonZeroUsize::MIN, &monitor).unwrap();
    let mut together = Lockstep::new(models, &Resources::default()).unwrap();
    assert_eq!([1, 2, 3].map(|run| together.is_paired(run)), [true, true, false]);
    // With budgets that stop at arbitrary points, and a rewind in the middle.
    let half = SimTime(together.end().0 / 2);
    while !together.run_until(half, 1_777).unwrap() {
        let base = together.runs()[0].now();
        assert!(together.runs()[1..].iter().all(|arm| arm.now() <= base), "no arm is ahead of the baseline");
    }
    let saved = together.checkpoint();
    while !together.run_until(SimTime(half.0 + 5_000_000_000), 2_001).unwrap() {}
    together.restore(&saved);
    while !together.run_until(SimTime::MAX, 1_999).unwrap() {}
    assert!(together.is_finished());
    let digests: Vec<String> = together.into_runs().map(|run| run.finish().digest).collect();
    assert_eq!(digests, records.iter().map(|r| r.digest.clone()).collect::<Vec<_>>());
}

#[test]
fn the_first_difference_is_found_to_the_nanosecond_and_the_node() {
    let mut models = arms();
    models.truncate(2);
    // A change without effect, then one with an effect.
    models[1] = Model { name: "later".into(), ..models[0].clone() };
    let at_ns = 5_123_456_789;
    let change = Change::Latency { factor_ppm: 1_500_000 };
    models[1].interventions.insert(1, Intervention { at_ns, change });
    let mut together = Lockstep::new(models, &Resources::default()).unwrap();
    let start = together.checkpoint();
    together.run_until(SimTime(4_900_000_000), u64::MAX).unwrap();
    assert_eq!(together.divergence(1), None);
    together.run_until(SimTime(9_500_000_000), u64::MAX).unwrap();
    let coarse = together.divergence(1).expect("they differ by now");
    assert_eq!(coarse.second, 6, "the first recorded after the change");
    let different = together.different_nodes(1);
    assert!(coarse.nodes.clone().any(|n| different.contains(&n)), "{coarse}: {different:?}");
    together.restore(&start);
    let until = SimTime(coarse.second * 1_000_000_000 + 1);
    let parting = together.parting(1, until, |_| true).unwrap().expect("they part");
    assert!(parting.at_ns >= at_ns && parting.at_ns < until.0, "{parting:?}");
    // Equal until then, different from then on.
    together.restore(&start);
    together.run_until(SimTime(parting.at_ns), u64::MAX).unwrap();
    assert!(!together.differs(1));
    together.run_until(SimTime(parting.at_ns + 1), u64::MAX).unwrap();
    assert_eq!(together.different_nodes(1), parting.nodes);
    // And a search that is stopped finds nothing.
    together.restore(&start);
    assert_eq!(together.parting(1, until, |_| false).unwrap(), None);
}

#[test]
fn equal_runs_do_not_part() {
    let base = small_model(30);
    let twin = Model { name: "twin".into(), ..base.clone() };
    let mut together = Lockstep::new(vec![base, twin], &Resources::default()).unwrap();
    let end = together.end();
    assert_eq!(together.parting(1, end, |_| true).unwrap(), None);
    assert_eq!(together.divergence(1), None);
}

#[test]
fn a_run_that_takes_transactions_from_an_earlier_one_is_the_run_it_would_be_alone() {
    let mut base = small_model(40);
    let WorkloadPlan::Users(users) = &mut base.chains[0].workload else { panic!("a model with users") };
    // Bodies are shared in groups of two thousand.
    (users.rate_milli_tps, users.compute_iterations) = (600_000, 5);
    let run = |model: &Model, resources: &Resources| {
        let mut simulation = Simulation::with_resources(model.clone(), resources).unwrap();
        simulation.run_until(simulation.end(), u64::MAX).unwrap();
        let record = simulation.finish();
        (record.digest, record.transactions)
    };
    let shared = Resources::default();
    assert!(run(&base, &shared).1.len() > 3 * 2_048);
    let with =
        |change| Model { interventions: vec![Intervention { at_ns: 5_100_000_000, change }], ..base.clone() };
    let mut declaring = base.clone();
    let cap = AccountCap { keyed_by: KeyedBy::AccessList, cap_ppm: 500_000, base: Eip1559::MAINNET };
    declaring.chains[0].fee_market = FeeMarketPlan::Cap(cap);
    for (name, later) in [
        ("the same", base.clone()),
        ("more load", with(Change::Load { factor_ppm: 1_500_000 })),
        ("an outage", with(Change::Kill { of: Scope::Region(0) })),
        ("wallets that declare", declaring),
        ("another seed", Model { seed: base.seed + 1, ..base.clone() }),
    ] {
        assert!(run(&later, &shared) == run(&later, &Resources::default()), "{name}");
    }
}
