//! The variations: a chain's design parameters, and the model's uncertain parameters.

use sim_model::execution::params::{Algorithm, ExecutionPlan};
use sim_model::gossip::params::GossipPlan;
use sim_model::keys::cost::{Cost, Costs};
use sim_model::model::{Model, frontier};
use sim_model::net::connections::Stack;
use sim_model::net::hosts::HostModel;
use sim_scenario::Template;

/// Why something is varied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum VariationKind {
    /// A design parameter, changed by 10 %.
    Lever,
    /// An uncertain parameter, varied within the range of its sources.
    Doubt,
}

/// A scenario with one thing changed.
#[derive(Clone, Debug)]
pub struct Variation {
    /// What is changed: `execution speed +10 %`.
    pub name: String,
    /// Why it is varied.
    pub kind: VariationKind,
    /// Variations of one subject are not added up: `execution`.
    pub subject: &'static str,
    /// The reason for this range; empty for levers.
    pub source: &'static str,
    /// The changed model.
    pub plan: Model,
}

/// Changes a model and describes the change; `None` if there is nothing to change.
type Change = fn(&mut Model) -> Option<String>;

/// The first four are the physical ones; they are tried in pairs as well.
pub const LEVERS: [(&str, Change); 8] = [
    ("execution", |model| {
        speed(model, 11, 10).then(|| frontier::follow(model))?;
        Some("execution speed +10 %".to_owned())
    }),
    ("bandwidth", |model| {
        model.network.bandwidth_scale_ppm = model.network.bandwidth_scale_ppm * 11 / 10;
        frontier::follow(model);
        Some("bandwidth +10 %".to_owned())
    }),
    ("latency", |model| {
        model.network.latency_scale_ppm = model.network.latency_scale_ppm * 9 / 10;
        Some("latency -10 %".to_owned())
    }),
    ("windows", |model| {
        let window = &mut model.network.transport.as_mut()?.window_bytes;
        *window = *window * 11 / 10;
        (*window > 0).then(|| "connection windows +10 %".to_owned())
    }),
    ("cores", more_cores),
    ("neighbours", |model| {
        let GossipPlan::Gossipsub(gossip) = &mut model.network.gossip else { return None };
        let fewer = gossip.mesh.checked_sub(1).filter(|mesh| *mesh > 1)?;
        let name = format!("{fewer} neighbours in the mesh instead of {}", gossip.mesh);
        (gossip.mesh, gossip.mesh_low) = (fewer, gossip.mesh_low.min(fewer));
        Some(name)
    }),
    ("slot", shorter_slots),
    ("gas limit", |model| {
        if !model.chains.iter().any(|chain| chain.consensus.executes()) {
            return None;
        }
        model.chains.iter_mut().for_each(|chain| chain.gas_limit = chain.gas_limit * 9 / 10);
        Some("gas limit -10 %".to_owned())
    }),
];

/// How many of [`LEVERS`] are tried in pairs.
pub const PAIRED: usize = 4;

const PRICES: &str =
    "in two-fold cross-validation on recorded blocks, the cost models have a p90 error of 24 to 36 %";
const LINES: &str = "EIP-7870 recommends an uplink of 15 or 25 Mbit/s, depending on the node's role";
const STACKS: &str = "about half of Ethereum's connections still use TCP";
const SIZES: &str = "the real network may be larger or smaller than the simulated one";

const HOSTS: &str = "hosts are fitted to Ethereum's nodes or assumed, and its clients' execution has a p90 of up to 2.7 times the median";

const DOUBTS: [(&str, &str, Change); 7] = [
    ("execution", PRICES, |model| speed(model, 100, 135).then(|| "execution cost +35 %".to_owned())),
    ("execution", PRICES, |model| speed(model, 100, 65).then(|| "execution cost -35 %".to_owned())),
    ("lines", LINES, |model| scale_slow_links(model, 5, 3).then(|| "slow links 1.67x faster".to_owned())),
    ("lines", LINES, |model| scale_slow_links(model, 3, 5).then(|| "slow links 1.67x slower".to_owned())),
    ("transport", STACKS, |model| {
        let transport = model.network.transport.as_mut().filter(|transport| !transport.stack.is_tcp())?;
        transport.stack = Stack::Tcp;
        Some("TCP instead of QUIC".to_owned())
    }),
    ("hosts", HOSTS, |model| {
        hosts(model, |host| host.improve(Cost::Host, 2)).then(|| "host delays halved".to_owned())
    }),
    ("hosts", HOSTS, |model| {
        let executes = model.chains.iter().any(|chain| chain.consensus.executes());
        (executes && hosts(model, HostModel::widen_execution)).then(|| "execution with a p90 of 3".to_owned())
    }),
];

/// Applies a change to the hosts and returns whether they changed. Ideal hosts count as intended, and stay.
fn hosts(model: &mut Model, change: fn(&mut HostModel)) -> bool {
    {
        let before = model.host.clone();
        if !before.is_ideal() {
            change(&mut model.host);
        }
        model.host != before
    }
}

/// Tables of latencies that can stand in for each other.
const TABLES: [&str; 2] = ["aws-2026", "ethshadow"];
const OTHER_TABLE: &str = "another latency table for the same regions";

/// What is varied, and what cannot be.
#[derive(Clone, Debug, Default)]
pub struct Variations {
    /// Scenarios with one thing changed.
    pub all: Vec<Variation>,
    /// What the scenario does not allow to be changed, and why.
    pub untried: Vec<(String, String)>,
}

impl Variations {
    /// All variations of a scenario whose model is `base`.
    pub fn of(template: &Template, base: &Model) -> Self {
        let vary = |kind, subject, source, change: Change| {
            let mut model = base.clone();
            let name = change(&mut model)?;
            if kind == VariationKind::Lever {
                model.continue_from(base);
            } else if let Some(today) = &mut model.origin {
                change(today);
            }
            Some(Variation { name, kind, subject, source, plan: model })
        };
        let levers =
            LEVERS.iter().filter_map(|(subject, change)| vary(VariationKind::Lever, subject, "", *change));
        let mut variations = Self { all: levers.collect(), untried: Vec::new() };
        let count = u64::from(base.nodes.count);
        // Pairing neighbours needs an even number.
        for count in [count * 2, if count < 4 { count / 2 } else { count / 4 * 2 }] {
            variations.try_out(
                template,
                "number of nodes",
                SIZES,
                if count == 1 { "1 node".to_owned() } else { format!("{count} nodes") },
                &format!("nodes.count={count}"),
            );
        }
        let doubts = DOUBTS
            .iter()
            .filter_map(|(subject, source, change)| vary(VariationKind::Doubt, subject, source, *change));
        variations.all.extend(doubts);
        for table in TABLES.into_iter().filter(|table| *table != base.network.latency.name).take(1) {
            let change = format!("network.latency={table:?}");
            variations.try_out(
                template,
                "latencies",
                OTHER_TABLE,
                format!("latencies of `{table}`"),
                &change,
            );
        }
        variations
    }

    /// Adds a variation of an uncertain scenario value, unless the scenario rejects it.
    fn try_out(
        &mut self,
        template: &Template,
        subject: &'static str,
        source: &'static str,
        name: String,
        change: &str,
    ) {
        let mut template = template.clone();
        match template.set(&name, change).and_then(|()| template.resolve("base", &[])) {
            Ok((model, _)) => {
                self.all.push(Variation { name, kind: VariationKind::Doubt, subject, source, plan: model })
            }
            Err(error) => self.untried.push((name, error.details().problem.clone())),
        }
    }
}

/// Two of the first [`LEVERS`] at once, by their positions.
pub fn pairs(base: &Model) -> Vec<([usize; 2], Model)> {
    let both = |[a, b]: [usize; 2]| {
        let mut model = base.clone();
        (LEVERS[a].1)(&mut model)?;
        (LEVERS[b].1)(&mut model)?;
        model.continue_from(base);
        Some(([a, b], model))
    };
    (0..PAIRED).flat_map(|a| (a + 1..PAIRED).map(move |b| [a, b])).filter_map(both).collect()
}

fn speed(model: &mut Model, times: u64, over: u64) -> bool {
    executions(model).map(|execution| execution.speed_ppm = execution.speed_ppm * times / over).count() > 0
}

/// The execution settings of the chains that execute blocks, and of the rollups.
fn executions(model: &mut Model) -> impl Iterator<Item = &mut ExecutionPlan> {
    let chains = model.chains.iter_mut().filter(|chain| chain.consensus.executes());
    chains.map(|chain| &mut chain.execution).chain(model.rollups.iter_mut().map(|fleet| &mut fleet.execution))
}

fn more_cores(model: &mut Model) -> Option<String> {
    let nodes = model.nodes.clone();
    if executions(model)
        .all(|execution| execution.algorithm == Algorithm::Serial && !nodes.run_clients(&execution.profile))
    {
        return None;
    }
    let more = |cores: u32| cores + (cores / 10).max(1);
    let shown = model.chains[0].execution.cores.unwrap_or(model.nodes.hardware.first()?.0.cores);
    for cores in executions(model).filter_map(|execution| execution.cores.as_mut()) {
        *cores = more(*cores);
    }
    model.nodes.hardware.iter_mut().for_each(|(class, _)| class.cores = more(class.cores));
    Some(format!("{} cores instead of {shown}", more(shown)))
}

fn shorter_slots(model: &mut Model) -> Option<String> {
    model.chains.iter_mut().for_each(|chain| chain.scale_times(|ns| ns * 9 / 10));
    Some("block time -10 %".to_owned())
}

/// Residential links: those below 100 Mbit/s up.
fn scale_slow_links(model: &mut Model, times: u64, over: u64) -> bool {
    const SLOW_BPS: u64 = 100_000_000;
    let slow = model.nodes.hardware.iter_mut().filter(|(class, _)| class.up_bps < SLOW_BPS);
    slow.map(|(class, _)| {
        (class.up_bps, class.down_bps) = (class.up_bps * times / over, class.down_bps * times / over);
    })
    .count()
        > 0
}
