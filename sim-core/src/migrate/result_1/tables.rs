//! Adds the columns that a table did not have yet when it was written.

use sim_report::tables::reader::{ColumnValues, RowBatch};

/// The value of an absent column in every row.
#[derive(Clone, Copy)]
enum Fill {
    Null,
    Zero,
    False,
    Real(f64),
    Text(&'static str),
}

const GROWTH: &str = "new_accounts new_slots cleared_slots new_code_bytes state_gas";
const STAGES: &str = "recovery_ns reads_ns evm_ns root_ns fixed_ns writing_ns read_keys missed_keys changed_keys trie_nodes missed_nodes \
                      background_ns cpu_ns disk_ns";
const LATER_PARTS: &str = "uplink_sharing_ns congestion_control_ns missing_parent_ns host_ns steps_ns";
const BYTES: &str = "block_bytes transactions_bytes vote_bytes aggregate_bytes control_bytes blob_bytes";

/// The table, the value, a prefix of the columns' names, and the names.
const ADDED: &[(&str, Fill, &str, &str)] = &[
    ("blocks", Fill::Zero, "", "access_list_bytes"),
    ("blocks", Fill::False, "", "empty uncle undecided"),
    ("blocks", Fill::Null, "certified_", "p50_ns p90_ns p95_ns p100_ns"),
    ("blocks", Fill::Null, "", GROWTH),
    ("blocks", Fill::Null, "", STAGES),
    ("node_blocks", Fill::Null, "", "late_ns"),
    ("node_blocks", Fill::False, "", "censored"),
    ("node_blocks", Fill::Zero, "verified_", LATER_PARTS),
    ("node_blocks", Fill::Zero, "final_", LATER_PARTS),
    ("block_totals", Fill::Zero, "verified_", "missing_parent_ns host_ns steps_ns"),
    ("nodes", Fill::Null, "", "client"),
    ("nodes", Fill::Real(1.0), "", "host_speed"),
    ("nodes", Fill::Null, "measured_", "ns duplicates first_arrivals uplink_busy_ns execution_busy_ns"),
    ("nodes", Fill::Null, "measured_sent_", BYTES),
    ("nodes", Fill::Null, "measured_received_", BYTES),
    ("slots", Fill::Null, "", "published_blobs effective_balance_gwei confirmed_p50_ns confirmed_p95_ns"),
    (
        "rollups",
        Fill::Zero,
        "",
        "full_blocks throttled_blocks footprint_limited_blocks size_limited_blocks growth_ns",
    ),
    (
        "rollups",
        Fill::Zero,
        "",
        "priced_out underpriced too_large_for_block too_large_for_batch refused_by_censors",
    ),
    (
        "rollups",
        Fill::Null,
        "",
        "liquidity_parts pools_gain base_fees_eth tips_eth express_lane_gain_gwei gas_limit",
    ),
    (
        "rollups",
        Fill::Null,
        "",
        "sequencer_utilisation writer_utilisation contention_share demand_until_ns sustained_interval_ns",
    ),
    ("rollups", Fill::Null, "follower_", "utilisation link_utilisation lag_p95_ns"),
    ("rollups", Fill::Null, "follower_lag_", "1_ns 2_ns 3_ns 4_ns 5_ns 6_ns 7_ns 8_ns"),
    ("rollups", Fill::Null, "", GROWTH),
    ("rollups", Fill::Null, "sequencer_", STAGES),
    ("rollups", Fill::Null, "follower_", STAGES),
    (
        "rollup_transactions",
        Fill::Null,
        "",
        "trade_sold trade_value liquidity_pool liquidity_part liquidity_surplus round",
    ),
    ("rollup_transactions", Fill::False, "", "of_journey of_burst"),
    ("venues", Fill::Real(0.0), "", "surcharge_wei"),
    ("venues", Fill::Real(1.0), "", "appeal"),
    ("venues", Fill::Null, "", "expected_share"),
    ("venues", Fill::False, "", "link_slowest"),
    ("venues", Fill::Null, "", "limit capacity_gas_per_s gas_per_s follower_bps"),
    ("demand", Fill::Text("users"), "", "class"),
    ("equilibria", Fill::Null, "", "jump backlog_s"),
];

pub(in crate::migrate) fn upgrade(table: &str, group: &mut RowBatch) {
    for (_, fill, prefix, names) in ADDED.iter().filter(|(name, ..)| *name == table) {
        for name in names.split(' ') {
            group.add(&format!("{prefix}{name}"), fill.column(group.rows));
        }
    }
    match table {
        // A node could vote once it had verified the block.
        "node_blocks" => {
            if let Ok(verified_ns) = group.numbers("verified_ns") {
                group.add("accepted_ns", ColumnValues::U64(verified_ns.to_vec()));
            }
        }
        // Only the first and the last time were kept.
        "rollup_transactions" => {
            if let (Ok(first_ns), Ok(last_ns)) =
                (group.numbers("derived_first_ns"), group.numbers("derived_last_ns"))
            {
                let spaced = |(first_ns, last_ns): (&Option<u64>, &Option<u64>)| {
                    let times: Vec<String> = first_ns.iter().chain(last_ns).map(u64::to_string).collect();
                    (!times.is_empty()).then(|| times.join(" "))
                };
                group.add(
                    "derived_ns",
                    ColumnValues::Text(first_ns.iter().zip(last_ns).map(spaced).collect()),
                );
            }
        }
        _ => {}
    }
}

impl Fill {
    fn column(self, rows: usize) -> ColumnValues {
        match self {
            Self::Null => ColumnValues::U64(vec![None; rows]),
            Self::Zero => ColumnValues::U64(vec![Some(0); rows]),
            Self::False => ColumnValues::Bool(vec![Some(false); rows]),
            Self::Real(value) => ColumnValues::F64(vec![Some(value); rows]),
            Self::Text(text) => ColumnValues::Text(vec![Some(text.to_owned()); rows]),
        }
    }
}
