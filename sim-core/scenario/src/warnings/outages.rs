//! The combined effect of a scenario's faults: how much they take offline, and which of them affect no node.

use super::{Message, WarningKind};
use sim_model::gossip::params::GossipPlan;
use sim_model::model::Model;
use sim_model::model::downtime::Downtime;
use sim_model::model::intervention::{Change, Intervention};
use sim_model::model::population::Population;
use sim_model::net::params::{Role, Scope, Selector};
use std::cell::LazyCell;
use std::collections::BTreeMap;

const ALL_STAKE: Scope = Scope::Stake { share_ppm: 1_000_000 };

/// The largest share of the nodes, or of the stake, that `Kill` holds offline at one time while others are online.
pub(crate) fn largest_share(model: &Model, of_stake: bool) -> f64 {
    let population = LazyCell::new(|| Population::of(model));
    let whole = if of_stake { ALL_STAKE } else { Scope::Nodes { share_ppm: 1_000_000 } };
    let (mut downtime, mut largest) = (Downtime::default(), 0.0_f64);
    let instants = model.interventions.chunk_by(|a, b| a.at_ns == b.at_ns);
    for instant in instants.filter(|instant| instant[0].at_ns < model.latest_end_ns()) {
        let mut count = 0;
        for made in instant {
            let (Change::Kill { of: scope } | Change::Restore { of: scope }) = made.change else { continue };
            let selected = population.select(scope);
            downtime.change(model.seed, made.at_ns, &made.change, &selected);
            count = selected.len() as u32;
        }
        if count > 0 {
            let down: Vec<bool> = (0..count).map(|node| downtime.is_killed(node)).collect();
            largest = Some(population.share(&down, whole.into()))
                .filter(|share| *share < 1.0)
                .map_or(largest, |share| share.max(largest));
        }
    }
    largest
}

fn has_share(change: &Change) -> bool {
    change.scope().is_some_and(|scope| Selector::from(scope).share.is_some())
}

fn numbers(selected: &[bool]) -> impl Iterator<Item = u32> + Clone {
    (0..).zip(selected).filter(|(_, is_selected)| **is_selected).map(|(node, _)| node)
}

const DISJOINT: &str =
    "a larger share contains a smaller one, and `Where(.., after: \"20 %\")` selects another";

/// The changes of a list, by position, that other faults keep from acting as they are written, each with the reason.
pub(crate) fn hindered(
    model: &Model,
    population: &LazyCell<Population, impl FnOnce() -> Population>,
    list: &[Intervention],
) -> BTreeMap<usize, Message> {
    let (mut downtime, mut warnings) = (Downtime::default(), BTreeMap::new());
    let last_restore = list.iter().rposition(|made| matches!(made.change, Change::Restore { .. }));
    // By node that never returns: since when it is down in ns, and whether a share took it.
    let mut dead: Vec<Option<(u64, bool)>> = Vec::new();
    for (place, made) in list.iter().enumerate().filter(|(_, made)| Downtime::concerns(&made.change)) {
        let selected = population.select(made.change.scope().unwrap_or(Scope::All));
        let nodes = numbers(&selected);
        let were_killed: Vec<bool> = nodes.clone().map(|node| downtime.is_killed(node)).collect();
        let had_churn = nodes.clone().any(|node| downtime.is_churning(node));
        downtime.change(model.seed, made.at_ns, &made.change, &selected);
        dead.resize(selected.len(), None);
        for node in nodes.clone() {
            let death = &mut dead[node as usize];
            *death =
                death.or(Some((made.at_ns, has_share(&made.change)))).filter(|_| downtime.is_killed(node));
        }
        let any = |is: &dyn Fn(u32) -> bool| nodes.clone().any(is);
        let why = match made.change {
            _ if were_killed.is_empty()
                || nodes.clone().map(|node| downtime.is_killed(node)).ne(were_killed.iter().copied()) =>
            {
                continue;
            }
            // It would still hold them after the `Restore` of another `Kill`.
            Change::Kill { .. } if last_restore > Some(place) => "these nodes are down already",
            Change::Kill { .. } => {
                warnings.insert(place, WarningKind::NoEffect.message("these nodes are down already"));
                continue;
            }
            Change::Restore { .. } if any(&|node| downtime.is_killed(node)) => {
                "these nodes stay down, because another `Kill` holds them"
            }
            Change::Restore { .. } if any(&|node| downtime.is_churning(node)) => {
                "`Restore` ends only a `Kill`; `Churn()` stops churn"
            }
            Change::Restore { .. } => "no node of these is down",
            Change::Churn { churn, .. } if churn.is_none() && !had_churn => {
                "these nodes have no churn to stop"
            }
            _ => continue,
        };
        warnings.insert(place, why.into());
    }
    let mut later = LaterFaults::default();
    for (place, made) in list.iter().enumerate().rev() {
        let change = &made.change;
        let is_of_outage = matches!(change, Change::Kill { .. } | Change::Restore { .. });
        let Some(scope) = change.scope().filter(|_| !is_of_outage) else { continue };
        if dead.is_empty() && !matches!(change, Change::Behave { .. } | Change::Churn { .. }) {
            continue;
        }
        let selected = population.select(scope);
        let why = on_dead_nodes(made, &selected, &dead)
            .or(later.replacing(made, &selected))
            .or_else(|| idle_behaviour(change, &selected, model, population).map(str::to_owned));
        if let Some(why) = why {
            warnings.entry(place).or_insert(why.into());
        }
    }
    warnings
}

/// Why a change misses its nodes, if they are down permanently.
fn on_dead_nodes(made: &Intervention, selected: &[bool], dead: &[Option<(u64, bool)>]) -> Option<String> {
    let hit =
        numbers(selected).filter_map(|node| *dead.get(node as usize)?).filter(|(ns, _)| *ns <= made.at_ns);
    let (count, all) = (hit.clone().count(), numbers(selected).count());
    let is_nested = has_share(&made.change) && hit.clone().any(|(_, by_share)| by_share);
    let part = if count == all { "all".to_owned() } else { format!("{count} of the {all}") };
    let help = if is_nested { format!("; {DISJOINT}") } else { String::new() };
    (count > 0 && (count == all || is_nested))
        .then(|| format!("{part} nodes that it selects are down from then on{help}"))
}

/// The behaviours and churns of a list that have been seen while it is read from its end.
#[derive(Default)]
struct LaterFaults {
    /// For each of the two kinds, by node: when the next one takes it in ns, and whether it does so by a share.
    next: [Vec<Option<(u64, bool)>>; 2],
}

impl LaterFaults {
    /// Notes a behaviour or a churn. Returns why it never begins, if a later one of the same instant takes its place.
    fn replacing(&mut self, made: &Intervention, selected: &[bool]) -> Option<String> {
        let (name, is_fault, next) = match made.change {
            Change::Behave { behaviour, .. } => {
                ("Behave", behaviour != Default::default(), &mut self.next[0])
            }
            Change::Churn { churn, .. } => ("Churn", !churn.is_none(), &mut self.next[1]),
            _ => return None,
        };
        next.resize(selected.len(), None);
        let (is_share, mut all, mut count, mut is_nested) = (has_share(&made.change), 0, 0, false);
        for node in numbers(selected) {
            let later = next[node as usize].replace((made.at_ns, is_share));
            all += 1;
            if let Some((_, by_share)) = later.filter(|(at_ns, _)| *at_ns == made.at_ns) {
                count += 1;
                is_nested |= is_share && by_share;
            }
        }
        let part = if count == all { "all".to_owned() } else { format!("{count} of the {all}") };
        let help = if is_nested { format!("; {DISJOINT}") } else { String::new() };
        (is_fault && count > 0 && (count == all || is_nested)).then(|| {
            format!("a later `{name}` of the same instant replaces it at {part} nodes that it selects{help}")
        })
    }
}

/// Why a part of a behaviour changes nothing at its nodes.
fn idle_behaviour(
    change: &Change,
    selected: &[bool],
    model: &Model,
    population: &Population,
) -> Option<&'static str> {
    let Change::Behave { of: scope, behaviour } = *change else { return None };
    let mut with_payloads = model
        .chains
        .iter()
        .filter(|chain| chain.consensus.slots().is_some_and(|slots| slots.payload.is_some()));
    let is_of_validators = behaviour.skips_proposals
        || behaviour.skips_votes
        || behaviour.vote_delay_ns + behaviour.publication_delay_ns > 0;
    let mut protocols =
        model.network.protocols.iter().map(|(_, protocol)| protocol).chain([&model.network.gossip]);
    Some(match Selector::from(scope).role {
        _ if !selected.contains(&true) || behaviour == Default::default() => return None,
        Some(Role::Follower) => "followers have no behaviours, and follow their rollups as before",
        _ if behaviour.dropped_ppm > 0 && !model.rollups.is_empty() => {
            "`drops` concerns only the L1's messages, including batches; packet loss also delays those within rollups"
        }
        Some(Role::Sequencer)
            if behaviour.skips_votes || behaviour.skips_forwarding || behaviour.vote_delay_ns > 0 =>
        {
            "`votes`, `votes_late` and `forwards` concern only the L1, and not how these nodes sequence"
        }
        Some(Role::Sequencer) => return None,
        _ if is_of_validators && population.share(selected, ALL_STAKE.into()) == 0.0 => {
            "these nodes have no stake, so they neither propose nor vote"
        }
        Some(Role::Builder | Role::Relay)
            if behaviour.skips_proposals || behaviour.publication_delay_ns > 0 =>
        {
            "it concerns only the blocks that these nodes propose as validators, not those that they build or relay; use `Kill` or `drops`"
        }
        _ if behaviour.withheld_ppm > 0
            && with_payloads.all(|chain| {
                chain.building.builders.as_ref().is_some_and(|plan| plan.share_ppm == 1_000_000)
            })
            && population.with_role(Role::Builder, selected).0 == 0 =>
        {
            "only builders withhold payloads, and it selects none; use `Where(role: Builder)`"
        }
        _ if behaviour.censored_ppm > 0
            && population.with_role(Role::Builder, &vec![true; selected.len()]).0 > 0
            && population.with_role(Role::Builder, selected).0 == 0 =>
        {
            "it selects no builder, so it censors only in the blocks that proposers build themselves, if there are any; use \
             `Where(role: Builder)`"
        }
        _ if behaviour.skips_forwarding && protocols.all(|protocol| *protocol == GossipPlan::Direct) => {
            "`forwards: false` changes nothing, because nobody forwards under `Direct`"
        }
        _ if (behaviour.skips_proposals || behaviour.censored_ppm + behaviour.publication_delay_ns > 0)
            && model.rollups.iter().any(|fleet| !fleet.is_based())
            && population.with_role(Role::Sequencer, selected).0 > 0 =>
        {
            "the sequencers among these nodes sequence as before; `Where(role: Sequencer)` changes that"
        }
        _ => return None,
    })
}
