//! The shapes that the shipped sweeps show, asserted on small versions of the same files: 80 nodes, four blocks, and mostly two
//! replications.

use sim_core::sweep::grid::{Field, Grid};
use sim_core::sweep::{Merged, RunOptions, Shard, Store, Sweep, SweepChanges, SweepProgress, merge, run};
use sim_report::metrics;
use std::num::NonZeroUsize;
use std::path::Path;

struct Swept {
    sweep: Sweep,
    merged: Merged,
}

impl Swept {
    fn new(name: &str) -> Self {
        Self::sampled(name, 4, 2)
    }

    fn sampled(name: &str, blocks: u32, replications: u32) -> Self {
        Self::changed(name, &[&format!("run.blocks={blocks}")], replications)
    }

    fn changed(name: &str, set: &[&str], replications: u32) -> Self {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios/sweeps").join(name);
        let set = ["nodes.count=80", "run.warm_up=1"]
            .iter()
            .chain(set)
            .map(|setting| (*setting).to_owned())
            .collect();
        let changes = SweepChanges { set, replications: Some(replications) };
        let sweep = Sweep::load(&file, &changes).expect("a shipped sweep is sound");
        let folder = tempfile::tempdir().expect("a folder");
        let store = Store::create(&folder.path().join("out"), &sweep).expect("a folder");
        let jobs = NonZeroUsize::new(2).expect("two");
        let (shard, clock_s) = (Shard::ALL, &|| 0.0);
        let options = RunOptions { jobs, shard, retry_failed: false, reports: false, clock_s };
        run(&sweep, &store, &options, &SweepProgress::default()).expect("it runs");
        let merged = merge(&sweep, &[store]).expect("it merges");
        assert!(merged.is_complete() && merged.failed().is_empty());
        Self { sweep, merged }
    }

    /// Means of a metric, by row and column of the sweep's grid.
    fn grid(&self, metric: &str) -> Vec<Vec<f64>> {
        let metric = metrics::find(metric).expect("a metric");
        let fields = Grid::new(&self.sweep, &self.merged, metric).fields;
        let mean = |field: Field| field.mean().expect("every point has it");
        fields.into_iter().map(|row| row.into_iter().map(mean).collect()).collect()
    }
}

fn falls(values: &[f64]) -> bool {
    values.windows(2).all(|pair| pair[1] < pair[0])
}

fn column(grid: &[Vec<f64>], at: usize) -> Vec<f64> {
    grid.iter().map(|row| row[at]).collect()
}

/// Rows: 1, 2, 4, 8, 16 cores; columns: 0.5x, 1x, 2x, 4x, 8x bandwidth.
#[test]
#[ignore = "slow; run by .ci/full"]
fn cores_are_worth_more_the_more_bandwidth_there_is() {
    // On the slowest links, 8 cores are slower than 4 with one of 16 seeds, and that seed outweighs a single other one.
    let swept = Swept::sampled("cores-x-bandwidth.ron", 4, 4);
    let p95 = swept.grid("verified_p95_ms");
    // Points are paired and execute the same blocks: the order holds at every one of them.
    assert!(p95.iter().all(|row| falls(row)), "{p95:?}");
    assert!((0..5).all(|bandwidth| falls(&column(&p95, bandwidth))), "{p95:?}");
    let gain = |bandwidth: usize| 1.0 - p95[4][bandwidth] / p95[0][bandwidth];
    // Cores save about the same time at any bandwidth, so their relative gain grows as p95 shrinks. Latency dominates
    // here: 16 times the bandwidth shortens p95, and so raises the gain, by much less than a factor of two.
    assert!(gain(4) > 1.2 * gain(0), "{} of p95 at 8x, {} at 0.5x", gain(4), gain(0));
    // A slow or pausing host makes execution the largest delay of a fifth of the blocks even on 16 cores.
    let ideal = Swept::changed("cores-x-bandwidth.ron", &["run.blocks=4", "host=None"], 2);
    let execution = ideal.grid("bound_by_execution_share");
    assert!(execution[0][4] > 0.5 && execution[4][0] < 0.1, "{execution:?}");
    let uplink = ideal.grid("bound_by_uplink_share");
    assert!(uplink.iter().flatten().all(|share| *share < 0.5), "the network is latency: {uplink:?}");
}

/// One row; columns: degrees 3, 4, 6, 8, 12, 16.
#[test]
#[ignore = "slow; run by .ci/full"]
fn a_larger_mesh_is_faster_and_costs_bytes() {
    let swept = Swept::new("mesh-degree.ron");
    let bytes = &swept.grid("received_bps")[0];
    assert!(bytes.windows(2).all(|pair| pair[0] < pair[1]), "{bytes:?}");
    // Copies start at once: hardly any is cancelled.
    assert!(bytes[5] > 4.0 * bytes[0] && bytes[5] < 16.0 / 3.0 * bytes[0], "{bytes:?}");
    let p95 = &swept.grid("arrived_p95_ms")[0];
    assert!(falls(p95) && p95[5] < 0.6 * p95[0], "{p95:?}");
}

/// Rows: speeds 0.25x to 4x; columns: latencies 0.1x to 2x.
#[test]
#[ignore = "slow; run by .ci/full"]
fn a_faster_machine_is_worth_more_the_nearer_the_others_are() {
    let swept = Swept::new("exec-speed-x-latency.ron");
    let p95 = swept.grid("verified_p95_ms");
    assert!((0..4).all(|latency| falls(&column(&p95, latency))), "{p95:?}");
    assert!(p95.iter().all(|row| row.windows(2).all(|pair| pair[0] < pair[1])), "{p95:?}");
    let gain = |latency: usize| 1.0 - p95[4][latency] / p95[2][latency];
    assert!(gain(0) > 2.0 * gain(3), "{} of p95 at 0.1x, {} at 2x", gain(0), gain(3));
    let execution = swept.grid("bound_by_execution_share");
    assert!(execution[0][0] > 0.9 && execution[4][3] < 0.1, "{execution:?}");
    let latency = swept.grid("bound_by_latency_share");
    assert!(latency[4][3] > 0.5 && latency[0][0] < 0.1, "{latency:?}");
}

/// Rows: 7.5, 15, 30, 60 Mgas; columns: every 1, 2, 4, 8 s.
#[test]
#[ignore = "slow; run by .ci/full"]
fn at_equal_throughput_small_blocks_often_are_verified_sooner_until_there_is_no_time_to_vote() {
    // Late votes come in whole blocks, so their shares need more of them.
    let swept = Swept::sampled("block-size-x-interval.ron", 12, 10);
    let (p95, gas) = (swept.grid("verified_p95_ms"), swept.grid("gas_per_second"));
    // The diagonal of 7.5 Mgas per second.
    let diagonal = |grid: &[Vec<f64>]| (0..4).map(|n| grid[n][n]).collect::<Vec<_>>();
    let throughput = diagonal(&gas);
    assert!(throughput.iter().all(|g| (g / throughput[0] - 1.0).abs() < 0.05), "{throughput:?}");
    assert!(falls(&diagonal(&p95).into_iter().rev().collect::<Vec<_>>()), "{p95:?}");
    // A quarter of the gas saves less than three quarters of the time, because latency stays.
    let share = p95[1][1] / p95[3][3];
    assert!((0.25..0.6).contains(&share), "15 Mgas every 2 s, 60 Mgas every 8 s: {p95:?}");
    let missed = swept.grid("missed_votes_share");
    assert!(missed[3][0] > 10.0 * missed[3][1] && missed[3][3] < 0.02 && missed[0][0] < 0.02, "{missed:?}");
}
