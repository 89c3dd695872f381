//! `block_histograms.parquet` and `block_totals.parquet`, which hold the [tallies](sim_model::records::tally) of blocks.

use super::blocks::parts;
use super::cells::named;
use super::columns::columns;
use sim_model::records::latency::Milestone;
use sim_model::records::physics::Bound;
use sim_model::records::record::{Breakdown, Resource, RunRecord};
use sim_model::records::tally::{Bin, BlockTally};

/// A tally, or one of its bins, with its run and the number of its block.
pub(super) struct TallyRow<'a, T> {
    run: &'a RunRecord,
    block: u64,
    record: &'a T,
}

pub(super) fn total_rows(records: &[RunRecord]) -> impl Iterator<Item = TallyRow<'_, BlockTally>> {
    records.iter().flat_map(|run| {
        (0..).zip(&run.streamed.tallies).map(move |(block, record)| TallyRow { run, block, record })
    })
}

pub(super) fn histogram_rows(records: &[RunRecord]) -> impl Iterator<Item = TallyRow<'_, Bin>> {
    total_rows(records).flat_map(|TallyRow { run, block, record }| {
        record.bins.iter().map(move |record| TallyRow { run, block, record })
    })
}

named!(Milestone, Milestone::ALL, Milestone::name);

columns! {
    pub(super) fn histogram_columns for |r: &TallyRow<'a, Bin>| {
        let block = r.block, "-", "number of the block in its arm";
        let milestone = r.record.milestone, "-", "arrived, accepted, verified or final, as in `node_blocks`";
        let online = r.record.is_online, "-", "the nodes were up from the slot's start until then";
        let time_ns = r.record.ns(),
            "ns", "middle of the bin, after the slot's start; null: the nodes did not get there";
        let censored = r.record.is_censored(), "-", "the run ended while the nodes were still waiting";
        let nodes = r.record.nodes, "-", "number of nodes; a bin may have several rows";
    }

    fn read_bin(run) {
        let tally = run.streamed.tallies.get_mut(block as usize).ok_or("there is no such block")?;
        tally.bins.push(Bin::new(milestone, online, time_ns, censored, nodes));
    }
}

fn by_resource(prefix: &str) -> [String; Resource::ALL.len()] {
    Resource::ALL.map(|resource| format!("{prefix}_{}_ns", resource.name()))
}

fn complete([a, b, c, d, e]: [Option<u64>; 5]) -> Option<[u64; 5]> {
    Some([a?, b?, c?, d?, e?])
}

columns! {
    pub(super) fn total_columns for |r: &TallyRow<'a, BlockTally>| {
        derived block = r.block, "-", "number of the block in its arm";
        let verified[n in parts("verified")] = r.record.verified_parts.0[n],
            "ns", "this part of the time to verified, summed over the nodes that got there";
        let closing[n in by_resource("closing")] = Some(r.record.closing_ns?[n]),
            "ns", "time to verified spent on this, at the node that completes two thirds of the stake; null: there is none";
        let least[n in by_resource("least")] = Some(r.record.bound?.verified_ns[n]),
            "ns", "the same in the physical lower bound; null: there is none";
        let least_final_ns = r.record.bound?.final_ns,
            "ns", "physical lower bound of the time until half of the nodes hold the block final; null: there is none";
        field two_thirds_accepted_ns,
            "ns", "moment two thirds of the stake could vote for the block; null: never";
        field is_awaited as "censored", "-", "the run ended while a node was still waiting";
    }

    fn read_total(run) {
        let record = BlockTally {
            bins: Vec::new(),
            verified_parts: Breakdown(verified),
            closing_ns: complete(closing),
            bound: complete(least).map(|verified_ns| Bound { verified_ns, final_ns: least_final_ns }),
        };
        run.streamed.tallies.push(record);
    }
}
