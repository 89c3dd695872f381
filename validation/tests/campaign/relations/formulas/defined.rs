//! Metrics that the scenarios define, each with a formula over the tables that does without the expression language.

use super::super::tables::{Row, Tables};
use super::{only, over, percentile, share, sum};

/// A metric's name, its other keys, and its formula.
type Defined = (&'static str, &'static str, fn(&Tables) -> Option<f64>);

const DEFINED: [Defined; 9] = [
    (
        "voted_share",
        r#"table: "blocks", statistic: Share, value: "votes_stake / total_stake >= 0.95", filter: "total_stake > 0""#,
        |t| {
            let blocks = only(&t.measured("blocks"), |row| row.number("total_stake") > 0.0);
            share(&blocks, |row| 100.0 * row.number("votes_stake") >= 95.0 * row.number("total_stake"))
        },
    ),
    (
        "nodes_reached_ms",
        r#"table: "node_blocks", statistic: Percentile("75 %"), value: "(arrived_ns - slot_start_ns) / 1e6",
           filter: "stake > 0 && node % 2 == 1 && canonical""#,
        |t| {
            let counts = |row: &Row| {
                let (block, node) = (joined(t, row, "block"), joined(t, row, "node"));
                block.is("measured")
                    && block.is("canonical")
                    && node.number("stake") > 0.0
                    && row.number("node") % 2.0 == 1.0
            };
            let time = |row: &Row| {
                Some((row.get("arrived_ns")? - joined(t, row, "block").number("slot_start_ns")) / 1e6)
            };
            percentile(t.all("node_blocks").iter().filter(|row| counts(row)).map(time), 75)
        },
    ),
    (
        "nodes_on_time_share",
        r#"table: "node_blocks", statistic: Share, value: "arrived_ns < slot_start_ns + 5e8", weight: "stake""#,
        |t| {
            let rows = t.all("node_blocks").iter().filter(|row| joined(t, row, "block").is("measured"));
            let is_on_time = |row: &&Row| {
                row.get("arrived_ns")
                    .is_some_and(|ns| ns < joined(t, row, "block").number("slot_start_ns") + 5e8)
            };
            let stake = |row: &Row| joined(t, row, "node").number("stake");
            over(rows.clone().filter(is_on_time).map(stake).sum(), rows.map(stake).sum())
        },
    ),
    (
        "user_wait_ms",
        r#"table: "transactions", statistic: Mean, value: "(included_ns - submitted_ns) / 1e6""#,
        |t| {
            let waits = super::between(&t.measured("transactions"), "submitted_ns", "included_ns");
            over(waits.iter().copied().sum::<Option<f64>>()? / 1e6, waits.len() as f64)
        },
    ),
    (
        "gas_of_users",
        r#"table: "transactions", statistic: Sum, value: "coalesce(gas_used, 0) / 3", whole_run: true"#,
        |t| {
            let rows = t.all("transactions");
            (!rows.is_empty()).then(|| sum(rows, "gas_used") / 3.0)
        },
    ),
    ("block_bytes_per_second", r#"table: "blocks", statistic: Rate, value: "size_bytes""#, |t| {
        let rate = |row: &&Row| {
            let seconds = t.run.measurements[row.number("chain") as usize].duration_ns() as f64 / 1e9;
            over(row.number("size_bytes"), seconds)
        };
        Some(t.measured("blocks")).filter(|blocks| !blocks.is_empty())?.iter().map(rate).sum()
    }),
    (
        "top_fee_gwei",
        r#"table: "rollup_transactions", statistic: Max, value: "base_fee_wei / 1e9", filter: "rollup == 0 && fate == 'included'""#,
        |t| {
            let rows = only(&t.measured("rollup_transactions"), |row| row.number("rollup") == 0.0);
            rows.iter().filter_map(|row| Some(row.get("base_fee_wei")? / 1e9)).reduce(f64::max)
        },
    ),
    (
        "least_surplus",
        r#"table: "nodes", statistic: Min, value: "sent_block_bytes - received_block_bytes""#,
        |t| {
            t.all("nodes")
                .iter()
                .map(|row| row.number("sent_block_bytes") - row.number("received_block_bytes"))
                .reduce(f64::min)
        },
    ),
    ("middle_node", r#"table: "nodes", statistic: Percentile("50 %"), value: "node", weight: "0.7""#, |t| {
        percentile(t.all("nodes").iter().map(|row| row.get("node")), 50)
    }),
];

/// The row's block or node.
fn joined<'a>(tables: &'a Tables, row: &Row, key: &str) -> &'a Row {
    &tables.all(&format!("{key}s"))[row.number(key) as usize]
}

/// The entries of `metrics` that the bits of a random number choose.
pub fn entries(random: u64) -> String {
    let chosen = DEFINED.iter().enumerate().filter(|(bit, _)| random >> bit & 1 == 1);
    chosen.map(|(_, (name, keys, _))| format!("\n    (name: \"{name}\", {keys}),")).collect()
}

/// The value of the metric of this name.
pub fn expected(name: &str, tables: &Tables) -> Option<f64> {
    DEFINED.iter().find(|(metric, ..)| *metric == name).expect("a metric of the campaign").2(tables)
}
