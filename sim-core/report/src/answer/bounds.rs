//! The distance of blocks from their [physical lower bound](sim_model::records::physics), and the next bottleneck.

use super::facts::list;
use crate::measure::ArmSummary;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::records::format::{duration, three_digits};
use sim_model::records::record::Resource;
use sim_model::records::verdict::Verdict;

/// An excess over the bound below this share of the time is not reported.
const LITTLE: f64 = 0.05;

/// `The largest part would be execution if latency took 1.8x less time.`
pub fn next(verdict: &Verdict) -> Option<String> {
    /// A bottleneck beyond this factor is not reported.
    const FAR: f64 = 20.0;
    let (leader, _) = verdict.leader()?;
    let (next, times) = verdict.next().filter(|(_, times)| *times < FAR)?;
    Some(format!(
        "The largest part would be {} if {} took {}x less time.",
        next.name(),
        leader.name(),
        two_digits(times)
    ))
}

/// The blocks' time in excess of the lower bound, and its causes.
pub fn distance(summary: &ArmSummary) -> Option<String> {
    let physics = summary.physics.as_ref()?;
    let times = physics.ratio()?;
    let above = |resource: Resource| {
        let at = resource as usize;
        physics.took_by_ns[at] - physics.least_by_ns[at]
    };
    let mut parts = [
        ("bandwidth", above(Resource::Uplink) + above(Resource::Downlink)),
        ("latency", above(Resource::Latency)),
        ("execution", above(Resource::Execution)),
        ("protocol", above(Resource::Protocol)),
    ];
    parts.cold_sort_by(|a, b| b.1.total_cmp(&a.1));
    let gap_ns = physics.took_ns - physics.least_ns;
    let causes = parts.iter().filter(|(_, ns)| *ns > (LITTLE * gap_ns).max(1.0));
    let causes: Vec<String> = causes.map(|(name, ns)| format!("{name} {}", duration(*ns as u64))).collect();
    let adds =
        if causes.is_empty() { String::new() } else { format!(" The excess is due to {}.", list(&causes)) };
    Some(format!(
        "Two thirds of the stake have {} a block after {} on average, {}x the physical lower bound.{adds}",
        if summary.executes { "executed" } else { "received" },
        duration(physics.took_ns as u64),
        two_digits(times),
    ))
}

fn two_digits(times: f64) -> String {
    if times < 9.95 { format!("{times:.1}") } else { three_digits(times.round()) }
}
