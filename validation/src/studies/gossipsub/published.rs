//! Which mechanisms move Lightcone towards the published series. Each row changes the set-up of a check in one way.

use crate::checks::reality::{
    Dispersion, SHADOW_STACK, Wires, dispersion, duplicates, last_node_s, vac_network,
};
use crate::studies::table;
use anyhow::Result;
use sim_model::gossip::params::GossipPlan;

const BLOCKS: u32 = 20;

/// Mainnet's blocks of 9, 107 and 238 kB, and of 1.5 MB.
pub(super) fn mainnet() -> Result<String> {
    let cases: [(&str, &[&str]); 13] = [
        ("`ethereum-2026`", &[]),
        ("without `warm`", &["warm=None"]),
        ("without pauses", &["host.pause=0 s"]),
        ("without `host.per_mb`", &["host.per_mb=0 s"]),
        ("without `warm` and `host.per_mb`", &["warm=None", "host.per_mb=0 s"]),
        ("validation of 100 ms per MB", &["host.per_mb=100 ms"]),
        ("56 % TCP", &["tcp=0.56"]),
        ("56 % TCP, without `host.per_mb`", &["tcp=0.56", "host.per_mb=0 s"]),
        ("only TCP", &["transport=Tcp"]),
        ("quic-go", &["transport=QuicGo"]),
        ("1 % loss on residential links", &[r#"class_loss={"home-staker": 0.01}"#]),
        ("buffers of 30 ms", &["buffer=30 ms"]),
        ("buffers of 300 ms", &["buffer=300 ms"]),
    ];
    let mut rows = vec![
        ["measured", "104 / 427", "232 / 1047", "348 / 1248", "0.93 / 2.50 / 3.66", ""]
            .map(str::to_owned)
            .into(),
    ];
    for (name, set) in cases {
        let wires = Wires::mainnet(set)?;
        let [small, usual, large] = [9, 107, 238].map(|kilobytes| dispersion(&wires, kilobytes, BLOCKS));
        let (small, large) = (small?, large?);
        let growth = [large.median - small.median, large.p95 - small.p95, large.p99 - small.p99];
        let growth = growth.map(|ms| format!("{:.2}", ms / (238.0 - 9.0))).join(" / ");
        let cell = |delays: Dispersion| format!("{:.0} / {:.0}", delays.median, delays.p99);
        rows.push(vec![
            name.to_owned(),
            cell(small),
            cell(usual?),
            cell(large),
            growth,
            cell(dispersion(&wires, 1_500, BLOCKS / 4)?),
        ]);
    }
    Ok(table(
        &[
            "median / p99, ms",
            "9 kB",
            "107 kB",
            "238 kB",
            "growth of the median / p95 / p99, ms per kB",
            "1.5 MB",
        ],
        rows,
    ))
}

/// nim-libp2p in Shadow, with 200, 1,000 and 1,800 kB.
pub(super) fn emulations() -> Result<String> {
    let mut rows = vec![["measured", "0.88 / 4.5", "5.76 / 5.6", "12.56 / 7.2"].map(str::to_owned).into()];
    let cases = [
        ("as in the check", Wires::cold(SHADOW_STACK)?, true),
        ("warm connections", Wires::emulated(SHADOW_STACK)?, true),
        ("without IDONTWANT", Wires::cold(SHADOW_STACK)?, false),
        ("Linux TCP, which restarts after idle time", Wires::cold("Tcp")?, true),
    ];
    for (name, wires, idontwant) in cases {
        let cell = |kilobytes: u64| {
            let mut model = vac_network(1_500, kilobytes, 10)?;
            if let GossipPlan::Gossipsub(gossip) = &mut model.network.gossip {
                gossip.idontwant = idontwant;
            }
            let record = wires.run(model)?;
            Ok(format!("{:.2} / {:.1}", last_node_s(&record)?, duplicates(&record)))
        };
        rows.push(
            [Ok(name.to_owned())].into_iter().chain([200, 1_000, 1_800].map(cell)).collect::<Result<_>>()?,
        );
    }
    Ok(table(&["last node in s / duplicates", "200 kB", "1,000 kB", "1,800 kB"], rows))
}
