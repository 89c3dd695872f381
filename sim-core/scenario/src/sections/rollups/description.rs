//! A fleet in one line of text, as `check` prints it.

use crate::sections::workload::in_wasm;
use sim_model::chain::fork::Fork;
use sim_model::kernel::math;
use sim_model::keys::units::{BitRate, Duration, GasAmount, Real, Share, Size, TxRate};
use sim_model::keys::{plural, thousands};
use sim_model::model::FleetModel;
use sim_model::rollup::params::{Atomic, SequencingPlan, SharesPlan};
use sim_model::rollup::presets::Limits;

/// Lists the names of a fleet's bridges or travellers.
fn named_list<'a>(what: &str, names: impl Iterator<Item = &'a String>) -> String {
    let names: Vec<&str> = names.map(String::as_str).collect();
    if names.is_empty() { String::new() } else { format!("; {what}: {}", names.join(", ")) }
}

pub(crate) fn described(fleet: &FleetModel) -> String {
    let (rules, batcher) = (&fleet.rules, &fleet.batcher);
    let soft = if let SequencingPlan::Based { lead_ns } = rules.sequencing {
        format!(", built by the proposers of the L1 {} before their slots,", Duration(lead_ns))
    } else if let SequencingPlan::Shared { atomic } = rules.sequencing {
        format!(
            ", one sequencer for all with atomic {}, confirmed every {},",
            if atomic == Atomic::Inclusion { "inclusion" } else { "execution" },
            Duration(rules.soft_ns)
        )
    } else if rules.soft_ns == rules.block_ns {
        String::new()
    } else {
        format!(", confirmed every {},", Duration(rules.soft_ns))
    };
    let proof = fleet.proof.map_or("no proofs".to_owned(), |proof| {
        format!(
            "proofs after {}, which take effect {} after they are final",
            Duration(proof.latency_ns),
            Duration(proof.window_ns)
        )
    });
    let liquidity = match &fleet.liquidity {
        None => String::new(),
        Some(SharesPlan::Equal) => "; liquidity in equal parts".to_owned(),
        Some(SharesPlan::Zipf { exponent_ppm }) => format!("; liquidity by Zipf({})", Real(*exponent_ppm)),
        Some(SharesPlan::Given(_)) => "; liquidity in given parts".to_owned(),
    };
    let trade = fleet.demand.trade;
    let pools = trade.and_then(|trade| trade.pools.log_end()).map_or(String::new(), |end| {
        let up = Real(((math::exp(end) - 1.0) * 1e6).round() as u64);
        format!("; pools concentrated up to {up} above the first price and as far below")
    });
    let (arbitrageurs, searchers) = trade.map_or((0, 0), |t| (t.arbitrageurs, t.searchers));
    let providers = trade.map_or(0, |t| t.providers);
    let providers =
        if providers > 0 { format!(", {providers} providers who can leave") } else { String::new() };
    let searchers = if searchers > 0 { format!(", {searchers} searchers") } else { String::new() };
    let market = fleet.market.as_ref().filter(|_| fleet.venue.is_none()).map_or(String::new(), |market| {
        format!(
            "; reference prices move every {}, {arbitrageurs} arbitrageurs{searchers}{providers}",
            Duration(market.step_ns)
        )
    });
    let Limits { da_footprint, size_bytes } = fleet.limits();
    let limits = [
        (fleet.fork != Fork::default()).then(|| format!(" under {}", fleet.fork.name())),
        Some(crate::sections::lanes::described(&fleet.lanes)),
        (da_footprint > 0).then(|| format!(", DA footprint of {da_footprint} gas per byte")),
        (size_bytes > 0).then(|| format!(", at most {}", Size(size_bytes))),
        fleet
            .sustain_ppm
            .map(|ppm| format!(", or what its machines sustain in {} of their time", Share(ppm))),
    ];
    let limits: String = limits.into_iter().flatten().collect();
    let demand = fleet.venue.map_or_else(
        || format!("{} in all", TxRate(fleet.demand.rate_milli_tps)),
        |venue| {
            format!(
                "a venue with {} of the users and {} of the liquidity",
                Share(venue.users_ppm),
                Share(venue.liquidity_ppm)
            )
        },
    );
    let full = fleet.data_layer.map_or_else(
        || plural(batcher.target_blobs, "blob"),
        |layer| {
            format!("{} to an external layer of {}", Size(layer.batch_bytes), BitRate(layer.throughput_bps))
        },
    );
    let steps = crate::sections::steps::described(&fleet.steps);
    let wasm = in_wasm(&fleet.demand.wasm);
    let bridges = named_list("bridges", fleet.bridges.iter().map(|bridge| &bridge.name));
    let travellers = named_list("travellers", fleet.travellers.iter().map(|travellers| &travellers.name));
    format!(
        "{} ({}) on {} nodes, {demand}; blocks of {}{soft} and {}{limits}; batches after {} or {full}, brotli {}{}; {proof}{steps}{liquidity}{pools}{wasm}{market}{bridges}{travellers}",
        thousands(fleet.count.into()),
        fleet.preset,
        thousands(fleet.sequencers.into()),
        Duration(rules.block_ns),
        GasAmount(rules.gas_limit),
        Duration(batcher.max_delay_ns),
        batcher.brotli_quality,
        if batcher.sharing { ", in shared blobs" } else { "" },
    )
}
