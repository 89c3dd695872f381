//! From `lightcone-run/1` to `lightcone-run/2`, which stores metrics by name instead of by position.

use super::fields::RonFields;
use std::collections::BTreeMap;

pub(super) const FORMAT: &str = "lightcone-run/1";

/// The metrics of the first and of the second release, in the order in which each wrote them. Only the number of
/// values tells their files apart. The second release inserted `empty_share` in the middle.
const ORDERS: [&str; 2] = [
    "verified_p50_ms verified_p95_ms arrived_p50_ms arrived_p95_ms final_p50_ms final_p95_ms \
     user_included_p50_ms user_included_p95_ms user_final_p50_ms user_final_p95_ms gas_per_second \
     tx_per_second gas_utilisation blocks_canonical stale_share missed_votes_share goodput_bps received_bps \
     duplicates_per_item mesh_degree uplink_utilisation execution_utilisation events bound_by_uplink_share \
     bound_by_downlink_share bound_by_latency_share bound_by_execution_share bound_by_protocol_share \
     mean_leader_wait_ms mean_build_ms mean_uplink_serialisation_ms mean_downlink_serialisation_ms \
     mean_uplink_queue_ms mean_downlink_queue_ms mean_propagation_ms mean_forward_check_ms \
     mean_protocol_wait_ms mean_cpu_wait_ms mean_execution_ms mean_vote_wait_ms mean_vote_aggregation_ms \
     mean_offline_ms",
    "verified_p50_ms verified_p95_ms arrived_p50_ms arrived_p95_ms final_p50_ms final_p95_ms \
     user_included_p50_ms user_included_p95_ms user_final_p50_ms user_final_p95_ms gas_per_second \
     tx_per_second gas_utilisation blocks_canonical stale_share empty_share missed_votes_share goodput_bps \
     received_bps duplicates_per_item mesh_degree uplink_utilisation execution_utilisation events \
     bound_by_uplink_share bound_by_downlink_share bound_by_latency_share bound_by_execution_share \
     bound_by_protocol_share mean_leader_wait_ms mean_build_ms mean_uplink_serialisation_ms \
     mean_downlink_serialisation_ms mean_uplink_queue_ms mean_downlink_queue_ms mean_propagation_ms \
     mean_forward_check_ms mean_protocol_wait_ms mean_cpu_wait_ms mean_execution_ms mean_vote_wait_ms \
     mean_vote_aggregation_ms mean_offline_ms mean_uplink_sharing_ms accepted_p50_ms accepted_p95_ms \
     certified_p50_ms times_physics arrived_p99_ms uncle_share",
];

/// Rewrites the outcome of a finished run. Returns `None` if no release wrote this many values, because their names could only be guessed.
pub(super) fn upgrade(done: &mut RonFields) -> Option<()> {
    let values: Vec<Option<f64>> = done.get("metrics")?;
    let order = ORDERS.iter().find(|order| order.split(' ').count() == values.len())?;
    done.set("metrics", &order.split(' ').zip(values).collect::<BTreeMap<_, _>>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_report::metrics;

    /// Some values of a run in which each equals its position.
    fn named(count: u32) -> Option<[Option<f64>; 4]> {
        let values: Vec<_> = (0..count).map(|position| Some(f64::from(position))).collect();
        let mut done = RonFields::read(&format!("Done(metrics:{values:?})")).unwrap();
        upgrade(&mut done)?;
        let values: BTreeMap<String, Option<f64>> = done.get("metrics").unwrap();
        Some(["stale_share", "empty_share", "events", "uncle_share"].map(|name| *values.get(name)?))
    }

    #[test]
    fn positions_get_the_names_of_the_release_that_wrote_them() {
        assert_eq!(named(42), Some([Some(14.0), None, Some(22.0), None]));
        assert_eq!(named(50), Some([14.0, 15.0, 23.0, 49.0].map(Some)));
        assert_eq!(named(46), None);
    }

    #[test]
    fn every_released_metric_still_exists() {
        for name in ORDERS.iter().flat_map(|order| order.split(' ')) {
            assert!(metrics::find(name).is_some(), "{name}");
        }
    }
}
