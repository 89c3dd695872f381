//! What a live run shows: the settings in effect, and the numbers of runs side by side.

use sim_core::live::change::{Levels, ONE_PPM, at_node, words};
use sim_core::live::comparison::slot_ns;
use sim_core::live::rows::{Cell, data, rows};
use sim_core::{Change, Intervention, Scenario, Snapshot};
use sim_engine::simulation::snapshot::{BlockKey, BlockSummary, Standing};
use sim_model::model::population::Population;
use sim_model::net::params::{Scope, Selector, ShareOf};
use std::collections::BTreeSet;
use std::sync::Arc;

#[test]
fn what_is_in_force_follows_the_list() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/quickstart.ron");
    let mut model = Scenario::load(file).expect("it is shipped").base;
    model.nodes.region_weights = vec![(2, 1), (3, 1)];
    let at = |at_ns: u64, change: Change| Intervention { at_ns, change };
    let list = [
        at(10, Change::Bandwidth { of: Scope::Region(3), factor_ppm: 500_000 }),
        at(20, Change::Kill { of: Scope::Region(2) }),
        at(30, Change::Bandwidth { of: Scope::All, factor_ppm: 2_000_000 }),
        at(40, Change::Restore { of: Scope::Region(2) }),
    ];
    let levels = Levels::at(&model, &list, 20);
    assert_eq!((levels.bandwidth_ppm, levels.bandwidth_of[&3]), (ONE_PPM, 500_000));
    assert_eq!(levels.down, BTreeSet::from([2]));
    let levels = Levels::at(&model, &list, 99);
    assert_eq!((levels.bandwidth_ppm, levels.bandwidth_of.len()), (2_000_000, 0));
    assert!(levels.down.is_empty());
    let population = Population::of(&model);
    let [in_2, in_3] = [2, 3]
        .map(|region| (0..).find(|node| population.contains(Scope::Region(region), *node)).expect("a node"));
    let of_node = at(15, Change::Bandwidth { of: Scope::Node(in_3), factor_ppm: 250_000 });
    let with_node: Vec<Intervention> = [&list[..1], &[of_node], &list[1..]].concat();
    let state = |list: &[Intervention], now_ns, node| at_node(&population, list, now_ns, node);
    assert_eq!(state(&with_node, 10, in_3), (500_000, false));
    assert_eq!(state(&with_node, 20, in_3), (250_000, false));
    assert_eq!(state(&with_node, 30, in_2), (2_000_000, true));
    assert_eq!(state(&with_node, 99, in_3), (2_000_000, false));
    let half = [at(10, Change::Kill { of: Scope::Nodes { share_ppm: 500_000 } })];
    let down = (0..model.nodes.count).filter(|node| state(&half, 10, *node).1);
    assert_eq!(down.count() as u32, model.nodes.count.div_ceil(2));
    assert_eq!(words(&half[0].change, &model), "nodes fail (50 % of the nodes)");
    assert_eq!(words(&list[0].change, &model), "bandwidth 0.50x in sa-east-1");
    let mut selector = Selector::from(Scope::Region(3));
    selector.share = Some((ShareOf::Stake, 300_000));
    let slower = [at(10, Change::ExecutionSpeed { factor_ppm: 500_000 }.only(selector.into()))];
    assert_eq!(words(&slower[0].change, &model), "execution speed 0.50x (sa-east-1, 30 % of the stake)");
    let speed = |scope: Scope| Levels::within(&model, &slower, 10, scope).execution_ppm;
    assert_eq!([speed(selector.into()), speed(Scope::All)], [500_000, ONE_PPM]);
}

fn snapshot(blocks: &[(u32, u64)]) -> Snapshot {
    let block = |(slot, network): &(u32, u64)| {
        Arc::new(BlockSummary {
            key: BlockKey { slot: *slot, proposer: 1 },
            network_ns: [None, None, Some(*network), None],
            gas_used: 10_000_000,
            standing: Standing::Canonical,
            missed_payload: false,
            ..BlockSummary::default()
        })
    };
    let blocks = blocks.iter().map(block).collect();
    Snapshot { blocks, now_ns: u64::MAX, ..Snapshot::default() }
}

#[test]
fn numbers_are_over_the_slots_that_all_runs_have() {
    // The arm has not got to slot 3; slot 9 is only in the arm.
    let (base, arm) = (snapshot(&[(1, 100), (2, 300), (3, 9_000)]), snapshot(&[(1, 50), (2, 150), (9, 1)]));
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/quickstart.ron");
    let mut model = Scenario::load(file).expect("it is shipped").base;
    (model.run.warm_up, model.run.blocks) = (0, 10);
    let seconds = 10.0 * slot_ns(&model) as f64 / 1e9;
    let rows = rows(&[&base, &arm], &[&model; 2]);
    let by_name = |name: &str| rows.iter().find(|r| r.name.starts_with(name)).expect("a row");
    assert_eq!(
        by_name("network").cells[1],
        Cell { text: "50 ns".into(), value: Some(5e-5), change: Some(-0.5) }
    );
    assert_eq!(by_name("slots compared").cells[0].text, "2");
    // 3 blocks of 10 Mgas in 10 slots, in both.
    let gas = &by_name("gas").cells[1];
    assert_eq!((gas.value, gas.change), (Some(30e6 / seconds), Some(0.0)));
    assert_eq!(by_name("final").cells[1], Cell { text: "-".into(), value: None, change: None });
    let csv = data(&["base".to_owned(), "10x execution speed".to_owned()], &rows).csv();
    assert!(
        csv.starts_with("quantity,unit,base,10x execution speed,10x execution speed: change (%)\n"),
        "{csv}"
    );
    assert!(csv.contains("gas per second,gas/s,"), "{csv}");
}
