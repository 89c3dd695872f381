//! The presets' hosts against the execution times of mainnet's clients, and of one machine.

use super::beacon::{mean, run};
use super::reality::within;
use crate::check::{Check, Effort, Evidence, Finding, Row};
use crate::nets;
use anyhow::Result;
use sim_core::{Changes, Library, RunRecord, Scenario};
use sim_report::metrics::Quantity;
use std::path::Path;

/// Execution whose time varies.
pub const EXECUTION: Check = Check {
    name: "host-execution",
    family: "reality",
    question: "Do the factors on execution that give each client's correlation with gas also give its tail, and the spread of one machine?",
    expected: "the time of `engine_newPayload` has a correlation with the block's gas of 0.55 for reth, 0.74 for geth, 0.59 for Nethermind, \
               0.43 for Besu and 0.39 for Erigon. Its p99 is 128, 199, 404, 1,052 and 3,396 ms. For blocks of 326 Mgas with access \
               lists, one machine with reth has a median of 73 ms, a p90 of 95 ms and a p99 of 134 ms",
    source: "aubury.org, ethereum-block-timing, which pools unequal machines whose number changes; paradigmxyz/reth, pull \
             request 27273 (six runs of 60 merged blocks)",
    tolerance: "25 % for correlations and 40 % for tails",
    understood_miss: Some(
        "the source pools unequal machines, and its means for Nethermind and Erigon are twice the medians to which their profiles are \
         fitted. Factors with a median of 1 cannot give that",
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
    // Ten machines per client would lack the slowest, which make the pooled tail.
    let (nodes, slots, seeds) = effort.pick((200, 32, 1), (200, 128, 3));
    let clients = format!("nodes.clients={{{}}}", CLIENTS.map(|(name, _)| format!("{name:?}: 1")).join(", "));
    let set = [
        "nodes.stake=Equal",
        "nodes.hardware=datacenter",
        // The preset's value, which keeps its classes too.
        "host.machine_p90=1.9",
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
            Row::new(format!("{role}: {name}: p99"), tail_ms, within(p99_ms, 0.4), "ms", &sample)
                .counts_as(Evidence::Tail(Quantity::Execution)),
        ]);
    }
    rows.extend(one_machine(effort)?);
    Ok(Finding { rows, ..Finding::default() })
}

/// The tail of equal machines, over their median.
fn one_machine(effort: Effort) -> Result<[Row; 2]> {
    let blocks = effort.pick(40, 120);
    let text = format!(
        r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: {blocks}, warm_up: 1),
            nodes: (count: 10, hardware: "datacenter", stake: Equal), network: (topology: FullMesh),
            chain: (gas_limit: "326 Mgas", size_limit: "200 MB"), workload: Fill(Mainnet),
            execution: (algorithm: AccessList, cores: 16, profile: "reth-trie-2026"))"#
    );
    let scenario = Scenario::parse(&text, Path::new("equal.ron"), &Library::default(), &Changes::default())?;
    let record = nets::run(scenario.base)?;
    let received = record.node_blocks.iter().filter(|row| row.sender.is_some() && row.verified_ns.is_some());
    let mut times_ns: Vec<u64> = received.map(|row| row.executing_ns).collect();
    times_ns.sort_unstable();
    let at = |percent: usize| times_ns.get(times_ns.len() * percent / 100).map_or(f64::NAN, |ns| *ns as f64);
    let sample = format!("{} executions of {blocks} blocks", times_ns.len());
    Ok([(90, 95.0), (99, 134.0)].map(|(percent, measured_ms)| {
        let case = format!("fitted: one machine: p{percent} over the median");
        Row::new(case, at(percent) / at(50), within(measured_ms / 73.0, 0.4), "", &sample)
    }))
}
