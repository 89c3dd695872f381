//! The lasting differences between machines.
//!
//! **Captures.** Nodes with one client, one speed of their hardware and similar stakes form a group. A group of `n` gets the midpoints of
//! `n` equally likely ranges of a log-normal distribution, in an order that is drawn from the seed. So a seed decides which nodes are slow,
//! but not how many or with how much stake, and a node without equals has the median speed. Small networks thus lack the slowest machines:
//! a group of 4 has 71 % of the stated variance, one of 10 has 88 %, and one of 50 has 97 %.
//!
//! **Leaves out.** Correlation of a machine's speed with its link, its pauses and its time for messages.
//!
//! **Parameters.** `host.machine_p90`. **Checked against** closed forms in `tests/it/machines.rs`, and mainnet in `validation`.

use sim_model::kernel::math;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::sorted::SortedMap;
use sim_model::net::params::{HardwareClass, Role};
use sim_model::net::selection::{Candidate, ClassLabel};

/// No machine is faster or slower than its class by more than this factor.
const FACTOR_MAX: f64 = 100.0;
/// The entity of the order within a group. Those of pauses and of executions contain a node's number, which is never this large.
const ORDER: u64 = u64::MAX;

/// The standard deviation of the logarithm of a log-normal quantity with this ratio of its p90 to its median.
pub(super) fn sigma(p90_ppm: u64) -> f64 {
    math::ln(p90_ppm.max(1_000_000) as f64 / 1e6) / math::normal_quantile(0.9)
}

/// By node: its lasting speed relative to its hardware class, parts per million. A dedicated machine has exactly the speed of
/// its class. The list is empty if all machines have.
pub(super) fn speeds_ppm(
    seed: u64,
    nodes: &[Candidate],
    hardware: &[&HardwareClass],
    labels: &[ClassLabel],
    machine_p90_ppm: impl Fn(usize) -> u64,
) -> Vec<u64> {
    let mut groups = SortedMap::new();
    for (index, node) in nodes.iter().enumerate() {
        let p90_ppm = machine_p90_ppm(index);
        let is_dedicated = Role::ALL.iter().any(|role| role.is_dedicated() && node.roles.contains(*role));
        if p90_ppm > 1_000_000 && !is_dedicated {
            let client = labels.get(node.class).and_then(|label| label.client);
            let group = (p90_ppm, client, hardware[node.class].speed_ppm, node.stake.checked_ilog2());
            let place = draw(seed, Purpose::HOST, ORDER, index as u64);
            groups.entry(group).or_insert_with(Vec::new).push((place, index));
        }
    }
    let mut speeds_ppm = if groups.is_empty() { Vec::new() } else { vec![1_000_000; nodes.len()] };
    for ((p90_ppm, ..), mut members) in groups {
        members.sort_unstable();
        let sigma = sigma(p90_ppm);
        for (rank, (_, index)) in members.iter().enumerate() {
            let speed = math::exp(sigma * math::normal_quantile((rank as f64 + 0.5) / members.len() as f64));
            speeds_ppm[*index] = (1e6 * speed.clamp(1.0 / FACTOR_MAX, FACTOR_MAX)).round() as u64;
        }
    }
    speeds_ppm
}
