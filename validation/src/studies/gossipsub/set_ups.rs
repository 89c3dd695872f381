//! The networks of the published emulations that Lightcone misses, in the real gossipsub. If that agrees with Lightcone, the miss lies
//! in the emulation's stack or library, and not in the model of links and windows.

use super::{each, ratios, written};
use crate::checks::libp2p::FIVE_REGIONS;
use crate::checks::reality::{CRAWLED, EMULATED, World, moved};
use crate::reference::gossipsub::{Case, run};
use crate::reference::job::Job;
use crate::reference::{Links, simulate};
use crate::studies::{Lab, table};
use anyhow::Result;

/// A published network, with as many nodes as the reference can afford.
struct SetUp {
    name: &'static str,
    world: &'static World,
    /// The share of the nodes, and their uplink and downlink in Mbit/s.
    links: &'static [[u32; 3]],
    peers: u32,
    case: Case,
}

fn set_ups() -> [SetUp; 5] {
    const VAC: &[[u32; 3]] = &[[1, 40, 40], [1, 80, 80], [1, 120, 120], [1, 160, 160], [1, 200, 200]];
    const SHADOW: &[[u32; 3]] = &[[20, 1_024, 1_024], [80, 50, 50]];
    let case = |seed, nodes, [burst, kilobytes]: [usize; 2], messages, interval_ms| Case {
        nodes,
        burst,
        messages,
        interval_ms,
        seed,
        ..Case::new(Links::Even, kilobytes)
    };
    [
        ("Prysm", &FIVE_REGIONS, &[[1, 50, 100]][..], 70, case(751, 100, [1, 1_492], 1, 60_000)),
        ("nim-libp2p", &EMULATED, VAC, 16, case(752, 100, [1, 1_800], 1, 10_000)),
        ("nim-libp2p", &EMULATED, VAC, 16, case(753, 150, [1, 200], 3, 10_000)),
        ("go-libp2p", &CRAWLED, SHADOW, 35, case(754, 60, [16, 128], 1, 60_000)),
        ("go-libp2p", &CRAWLED, SHADOW, 35, case(755, 100, [64, 2], 2, 12_000)),
    ]
    .map(|(name, world, links, peers, case)| SetUp { name, world, links, peers, case })
}

impl SetUp {
    fn row(&self, lab: &Lab) -> Result<Vec<String>> {
        let class = |[share, up, down]: &[u32; 3]| {
            format!(r#""up-{up}": (share: {share}, up: "{up} Mbit/s", down: "{down} Mbit/s", cores: 4)"#)
        };
        let hardware =
            format!("nodes.hardware={{{}}}", Vec::from_iter(self.links.iter().map(class)).join(", "));
        let (peers, case) = (format!("network.topology.degree={}", self.peers), &self.case);
        let record =
            |set: &[&str]| simulate(&moved(self.world, case.model(&[&[&*hardware, &*peers], set].concat())?));
        let base = record(&[])?;
        let real = |reno: bool| {
            let mut job: Job = case.job(&base)?;
            job.network.reno = reno;
            case.real(&job, &run(&job, &lab.runs)?)
        };
        let as_go =
            ["network.connections.transport=QuicGo", r#"network.connections.clients={"go-libp2p": 1}"#];
        let reference @ [median, p95, duplicates] = real(false)?;
        let others = [case.simulated(&base)?, real(true)?, case.simulated(&record(&as_go)?)?];
        let name = format!("{}: {} x {} kB, {} nodes", self.name, case.burst, case.kilobytes, case.nodes);
        let cells = others.map(|figures| written(&ratios(figures, reference)));
        Ok([name, format!("{median:.0} / {p95:.0} / {duplicates:.1}")].into_iter().chain(cells).collect())
    }
}

pub(super) fn compared(lab: &Lab) -> Result<String> {
    let columns = [
        "network",
        "reference: median / p95 in ms / duplicates",
        "Lightcone",
        "the reference with NewReno",
        "Lightcone with `QuicGo` and `go-libp2p`",
    ];
    Ok(table(&columns, each(lab, &set_ups(), |set_up| set_up.row(lab))?))
}
