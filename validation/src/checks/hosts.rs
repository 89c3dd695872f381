//! The hosts of the preset `mainnet` against the tails of its clients' execution times.

use super::beacon::{mean, run};
use super::reality::within;
use crate::check::{Check, Effort, Finding, Row};
use anyhow::Result;
use sim_core::RunRecord;

/// Execution whose time varies.
pub const EXECUTION: Check = Check {
    name: "host-execution",
    family: "reality",
    question: "Does a random factor on execution that gives each client's correlation with gas also give its tail?",
    expected: "the time of `engine_newPayload` has a correlation with the block's gas of 0.55 for reth, 0.74 for geth, 0.59 for Nethermind, \
               0.43 for Besu and 0.39 for Erigon. Its p99 is 128, 199, 404, 1,052 and 3,396 ms",
    source: "aubury.org, ethereum-block-timing, which pools unequal machines whose number changes",
    tolerance: "25 % for correlations and 40 % for tails",
    understood_miss: Some(
        "the source pools unequal machines, and its means for Nethermind and Erigon are twice the medians to which their profiles are \
         fitted. A factor with a median of 1 on equal machines cannot give that",
    ),
    run: execution,
};

/// Name, and the measured correlation and p99 in ms.
const CLIENTS: [(&str, [f64; 2]); 5] = [
    ("reth", [0.55, 128.0]),
    ("geth", [0.74, 199.0]),
    ("nethermind", [0.59, 404.0]),
    ("besu", [0.43, 1_052.0]),
    ("erigon", [0.39, 3_396.0]),
];

/// The gas and the time in ms of each execution of a measured block by a client.
fn executions(record: &RunRecord, client: &str) -> Vec<[f64; 2]> {
    let rows = record.node_blocks.iter().filter(|row| row.sender.is_some() && row.verified_ns.is_some());
    rows.filter(|row| {
        record.model.nodes.client(record.nodes[row.node as usize].class as usize) == Some(client)
    })
    .map(|row| (&record.blocks[row.block as usize], row.executing_ns))
    .filter(|(block, _)| block.measured)
    .map(|(block, ns)| [block.gas_used as f64, ns as f64 / 1e6])
    .collect()
}

fn correlation(pairs: &[[f64; 2]]) -> f64 {
    let means = [0, 1].map(|at| mean(pairs.iter().map(|pair| pair[at])));
    let moment =
        |a: usize, b: usize| mean(pairs.iter().map(|pair| (pair[a] - means[a]) * (pair[b] - means[b])));
    moment(0, 1) / (moment(0, 0) * moment(1, 1)).sqrt()
}

fn execution(effort: Effort) -> Result<Finding> {
    let (nodes, slots, seeds) = effort.pick((50, 32, 1), (50, 128, 3));
    let clients = format!("nodes.clients={{{}}}", CLIENTS.map(|(name, _)| format!("{name:?}: 1")).join(", "));
    let set = [
        "nodes.stake=Equal",
        "nodes.hardware=datacenter",
        "network.topology.degree=10",
        "chain.epochs=None",
        "chain.blob_pool=None",
        "chain.data_columns=None",
        "consensus.committees=2",
        "workload.accounts=2000",
        &clients,
    ];
    let records = (1..=seeds).map(|seed| run(nodes, slots, seed, &set)).collect::<Result<Vec<_>>>()?;
    let mut rows = Vec::new();
    for (name, [with_gas, p99_ms]) in CLIENTS {
        let mut samples: Vec<_> = records.iter().flat_map(|record| executions(record, name)).collect();
        samples.sort_by(|a, b| a[1].total_cmp(&b[1]));
        let sample = format!("{} executions of {} blocks", samples.len(), u64::from(slots) * seeds);
        // The form of the factor was chosen after Besu's tail had been missed.
        let role = if name == "besu" { "fitted after a miss" } else { "predicted" };
        let tail_ms = samples.get(samples.len() * 99 / 100).map_or(f64::NAN, |pair| pair[1]);
        rows.extend([
            Row::new(
                format!("fitted: {name}: correlation with gas"),
                correlation(&samples),
                within(with_gas, 0.25),
                "",
                &sample,
            ),
            Row::new(format!("{role}: {name}: p99"), tail_ms, within(p99_ms, 0.4), "ms", &sample),
        ]);
    }
    Ok(Finding { rows, ..Finding::default() })
}
