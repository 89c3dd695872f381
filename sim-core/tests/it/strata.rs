//! Stratified slots: a short run represents the distributions of its inputs, and so varies less between seeds.

use crate::beacon_support::{measured, run};
use crate::common::draw;
use crate::common::uniform::run_text;
use sim_model::kernel::stats::{Sample, deviation, mean};

/// When each node verified a block, ns after the start of its slot.
type Times = Vec<Option<u64>>;

#[test]
fn builders_and_relays_share_32_slots_equally() {
    let record = run(&["run.blocks=32", "nodes.count=12", "chain.builders=(share: 1, count: 2, relays: 4)"]);
    let slots = measured(&record);
    let (mut built, mut relayed) = ([0; 12], [0; 12]);
    for (_, slot) in slots {
        built[slot.builder.expect("a builder") as usize] += 1;
        relayed[slot.relay.expect("a relay") as usize] += 1;
    }
    let used = |counts: [u32; 12]| Vec::from_iter(counts.into_iter().filter(|count| *count > 0));
    assert_eq!((used(built), used(relayed)), (vec![16; 2], vec![8; 4]));
}

/// The measured blocks of the preset `mainnet` with 100 nodes, the latest publication first.
fn blocks_of_mainnet(seed: u64) -> Vec<Times> {
    let text = r#"(version: 2, base: "mainnet", nodes: (count: 100))"#;
    let record = run_text(text, &[&format!("seed={seed}")]);
    let mut blocks = vec![Times::new(); record.blocks.len()];
    for row in &record.node_blocks {
        let block = &record.blocks[row.block as usize];
        if block.measured {
            blocks[row.block as usize].push(row.verified_ns.map(|ns| ns - block.slot_start_ns));
        }
    }
    let delays_ns = record.blocks.iter().map(|block| block.published_ns - block.slot_start_ns);
    let mut blocks: Vec<(u64, Times)> =
        delays_ns.zip(blocks).filter(|(_, times)| !times.is_empty()).collect();
    blocks.sort_unstable();
    blocks.into_iter().rev().map(|(_, times)| times).collect()
}

fn p95_ms<'a>(blocks: impl Iterator<Item = &'a Times>) -> f64 {
    blocks.flatten().copied().collect::<Sample>().percentile(950).expect("a p95") as f64 / 1e6
}

/// With `--nocapture`, it prints the standard deviation of a run's p95 under each way of drawing its slots.
#[test]
#[ignore = "40 runs of mainnet, which take 150 s"]
fn the_p95_of_mainnet_has_less_than_a_third_of_the_variance_of_independent_slots() {
    const SEEDS: u64 = 40;
    let runs: Vec<Vec<Times>> = (1..=SEEDS).map(blocks_of_mainnet).collect();
    let paired: Vec<f64> = runs.iter().map(|blocks| p95_ms(blocks.iter())).collect();
    // A run that takes each of its blocks from a random seed has no antithetic pairs. With random ranks too, it has no strata.
    let random = draw(1);
    let mixed = |keeps_ranks: bool| -> Vec<f64> {
        let block = |sample: u64, rank: u64| {
            let bits = random(sample << 8 | rank);
            runs[(bits % SEEDS) as usize].get(if keeps_ranks { rank } else { bits / SEEDS % 32 } as usize)
        };
        (0..1_000).map(|sample| p95_ms((0..32).filter_map(|rank| block(sample, rank)))).collect()
    };
    let pooled_ms = p95_ms(runs.iter().flatten());
    let ways = [("antithetic pairs", paired), ("strata", mixed(true)), ("independent", mixed(false))];
    let [paired, _, independent] = ways.map(|(name, p95s)| {
        let (mean_ms, deviation_ms) = (mean(&p95s).expect("values"), deviation(&p95s).expect("values"));
        println!("{name}: mean {mean_ms:.0} ms, standard deviation {deviation_ms:.0} ms; all blocks: {pooled_ms:.0} ms");
        ((mean_ms - pooled_ms).abs(), deviation_ms * deviation_ms)
    });
    assert!(paired.0 < independent.0, "the bias of a short run has grown");
    assert!(3.0 * paired.1 < independent.1);
}
