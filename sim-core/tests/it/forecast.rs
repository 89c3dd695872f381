//! Steady states from a calibration, against closed forms and full runs.

use crate::common::sample;
use crate::common::uniform::parse;
use sim_core::{RunRecord, Simulation};
use sim_engine::simulation::Forecaster;
use sim_model::rollup::economy::forecast::{Forecast, RollupBottleneck};
use sim_report::economy::VenueView;

/// Transfers that cost only their gas and data. The gas target of each rollup is 100 of them per second.
const BASE: &str = r#"(version: 2, base: "ideal-ethereum", host: None, seed: 5, run: (blocks: 3, warm_up: 1), network: (topology: FullMesh), workload: Empty,
    nodes: (count: 8, regions: { "us-east-1": 1 }, hardware: "datacenter", stake: Equal), chain: (slot: "4 s", base_fee: "0.001 gwei"),
    economy: (demand: (rate: "100 tx/s", accounts: 400, mix: { "transfer": 1 }), waiting: (median: "0 wei"), value: (median: "100000 gwei", p90: 10),
      bridges: [Relayed(flat: "1 eth")], substitution: 2, equilibrium: Solve(two_starts: false), fit_appeal: true),
    rollups: [Fleet(name: "a", gas_limit: "8.4 Mgas", da_footprint: 0, base_fee: "0.002 gwei", venue: (users: 0.8), proof: Off, followers: 0),
              Fleet(name: "b", gas_limit: "8.4 Mgas", da_footprint: 0, base_fee: "0.002 gwei", proof: Off, followers: 0)])"#;
/// The machines of `a` set its limits.
const SUSTAINED: [&str; 6] = [
    "execution.profile=reth-trie-2026",
    "rollups.0.sustain=0.8",
    "rollups.0.flashblock=1 ms",
    "rollups.0.gas_limit=10 Ggas",
    "rollups.0.followers=1",
    "rollups.0.follower.down=100 Mbit/s",
];

fn arm(set: &[&str], keys: &str) -> sim_core::Model {
    let mut scenario =
        parse(BASE, &[set, &[&format!(r#"compare=[("arm", {{ {keys} }})]"#)]].concat()).unwrap();
    let mut arm = scenario.arms.remove(0);
    arm.set_origin(&as_today(scenario.base));
    arm
}

/// The model as if its overrides were written in the file, so that its appeals are fitted to them.
fn as_today(model: sim_core::Model) -> sim_core::Model {
    sim_core::Model { origin: None, ..model }
}

fn forecast(set: &[&str], keys: &str) -> Forecast {
    Forecaster::default().forecast(&arm(set, keys)).unwrap()
}

fn run(model: sim_core::Model) -> RunRecord {
    let mut simulation = Simulation::of(model).unwrap();
    simulation.run().unwrap();
    simulation.finish()
}

#[track_caller]
fn assert_near(actual: f64, expected: f64, relative: f64) {
    assert!((actual / expected - 1.0).abs() < relative, "{actual} is not {expected}");
}

#[test]
fn one_calibration_serves_every_demand_and_prices_ration_it() {
    let forecaster = Forecaster::default();
    let at = |keys| forecaster.forecast(&arm(&[], keys)).unwrap();
    let spare = at(r#""economy.demand.rate": "110 tx/s""#);
    assert_near(spare.venues[0].share, 0.8, 0.01);
    assert_eq!(spare.bottlenecks(), []);
    // Serving half of the actions takes their median value as the price, and serving a tenth their p90.
    for (keys, cost_gwei) in [
        (r#""economy.demand.rate": "400 tx/s", "economy.fit_appeal": false"#, 1e5),
        (r#""economy.demand.rate": "2000 tx/s", "economy.fit_appeal": false"#, 1e6),
        (
            r#""economy.demand.rate": "400 tx/s", "economy.fit_appeal": false, "economy.value.median": "5000 gwei""#,
            5e3,
        ),
    ] {
        let predicted = at(keys);
        assert_near(predicted.classes[0].served_per_s, 200.0, 0.01);
        assert_near(predicted.classes[0].cost_wei.unwrap() / 1e9, cost_gwei, 0.02);
        assert_eq!(predicted.bottlenecks()[0], RollupBottleneck::GasLimit);
        assert_eq!(predicted, forecast(&[], keys), "earlier forecasts change nothing");
    }
    assert_eq!(forecaster.calibrations(), 1);
    at(r#""network.latency_scale": 2"#);
    assert_eq!(forecaster.calibrations(), 2);
}

#[test]
fn blobs_carry_their_target() {
    let keys = r#""economy.demand.rate": "5000 tx/s", "rollups.0.gas_limit": "1 Ggas", "rollups.1.gas_limit": "1 Ggas", "chain.blobs": (target: 1, max: 6)"#;
    let predicted = forecast(&[], keys);
    assert_near(predicted.venues.iter().map(|venue| venue.bytes_per_s).sum(), 130_044.0 / 4.0, 0.01);
    assert_eq!(predicted.bottlenecks()[0], RollupBottleneck::Blobs);
}

#[test]
fn speed_scales_the_capacity_and_the_interval() {
    let [slow, fast] = [0.2, 0.8].map(|speed| {
        forecast(&SUSTAINED, &format!(r#""economy.demand.rate": "2000 tx/s", "execution.speed": {speed}"#))
    });
    // The interval is twice the 0.4 ms of an empty block, over the share and the speed, in whole flashblocks.
    assert_eq!([slow.venues[0].interval_s, fast.venues[0].interval_s], [0.005, 0.002]);
    assert_near(fast.venues[0].capacity_gas_per_s / slow.venues[0].capacity_gas_per_s, 4.0, 0.1);
    assert_eq!(slow.bottlenecks()[0], RollupBottleneck::Sequencer);
}

#[test]
fn a_full_run_agrees_that_a_link_is_the_bottleneck() {
    // The fixed costs keep the CPUs busier than this link, which is full only in a full block.
    let keys = r#""economy.demand.rate": "700 tx/s", "rollups.0.follower.down": "1 Mbit/s", "rollups.0.fees": Eip1559(elasticity: 5)"#;
    let (expected, record) = (forecast(&SUSTAINED, keys), run(arm(&SUSTAINED, keys)));
    let simulated = VenueView::all(&record).next().unwrap();
    assert_eq!([expected.bottlenecks()[0], simulated.bottleneck()], [RollupBottleneck::FollowerLinks; 2]);
    assert_near(simulated.share().unwrap(), expected.venues[0].share, 0.1);
}

/// A rollup whose machines set its gas limit, with the default client and mix, and with more demand than it can serve.
const CROWDED: &str = r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: 3, warm_up: 1), network: (topology: FullMesh), workload: Empty,
    nodes: (count: 8, hardware: "datacenter"), chain: (slot: "4 s"), execution: (state: (keys: 2000000000)),
    economy: (demand: (rate: "6000 tx/s"), equilibrium: Solve(two_starts: false), fit_appeal: true),
    rollups: [Fleet(preset: "base-like", sustain: 0.8, gas_limit: "100 Ggas", fees: Eip1559(elasticity: 5), followers: 0, proof: Off,
      batch: (compression: 1, throttle_at: "0 B", external: (throughput: "10 Gbit/s")))])"#;

#[test]
fn the_capacity_is_that_of_a_full_run_for_every_engine_and_interval() {
    // Each demand is about twice the capacity. A far higher one would price out the large transactions, which changes the mix.
    let engines = [("Serial", 8, 500.0), ("BlockStm", 8, 3_000.0), ("BlockStm", 64, 3_000.0)];
    let all =
        engines.into_iter().flat_map(|engine| ["50 ms", "200 ms", "2 s"].map(|interval| (engine, interval)));
    let speed = sample(0.25, 1.0);
    // The last case has the largest blocks, and so the largest gain over those of a light load.
    for ((algorithm, cores, demand_per_s), interval) in all.skip(sample(8, 0)) {
        let set = [
            format!("execution.algorithm={algorithm}"),
            format!("rollups.0.sequencer.cores={cores}"),
            format!("rollups.0.flashblock={interval}"),
            format!("execution.speed={speed}"),
            format!("economy.demand.rate={} tx/s", demand_per_s * speed),
        ];
        let model = as_today(parse(CROWDED, &set.each_ref().map(String::as_str)).unwrap().base);
        let expected = Forecaster::default().forecast(&model).unwrap();
        let forecast_gas_per_s = expected.venues[0].capacity_gas_per_s;
        // The gas target is a fifth of the limit, and a block takes 2 s.
        let run_gas_per_s = run(model).rollups.venues[0].gas_limit / 5.0 / 2.0;
        println!("{set:?}: forecast {forecast_gas_per_s:.3e} gas/s, full run {run_gas_per_s:.3e} gas/s");
        assert_eq!(expected.bottlenecks()[0], RollupBottleneck::Sequencer);
        assert_near(forecast_gas_per_s, run_gas_per_s, 0.15);
    }
}

#[test]
fn each_rollup_of_a_fleet_has_the_capacity_of_large_blocks() {
    let capacities = |count: u32| {
        let set =
            ["execution.algorithm=BlockStm", "execution.speed=0.1", &format!("rollups.0.count={count}")];
        let forecast = Forecaster::default().forecast(&as_today(parse(CROWDED, &set).unwrap().base)).unwrap();
        forecast.venues.iter().map(|venue| venue.capacity_gas_per_s).collect::<Vec<_>>()
    };
    let alone = capacities(1)[0];
    capacities(3).into_iter().for_each(|capacity| assert_near(capacity, alone, 0.1));
}

#[test]
fn what_has_no_steady_state_has_no_forecast() {
    let error = |set| {
        Forecaster::default().forecast(&as_today(parse(BASE, &[set]).unwrap().base)).unwrap_err().to_string()
    };
    assert!(error("economy.equilibrium=Off").contains("needs an economy with `equilibrium: Solve()`"));
    assert!(error("rollups.0.gas_limit=1 Mgas").contains("no appeal gives `a` its share"));
}
