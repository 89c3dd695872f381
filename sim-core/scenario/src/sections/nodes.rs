//! `nodes`: the keys, and how they are resolved, written back, described and warned about.

use crate::data;
use crate::error::ScenarioError;
use crate::library::{LatencyData, MachineRow, NodeTable, integer_weights, is_whole_file};
use crate::resolve::Context;
use crate::warnings::{broadcasts, if_minor, if_written};
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::{self, MapAccess};
use sim_model::execution::params::ClientPlan;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::shared_list::SharedList;
use sim_model::keys::group::{GroupBuilder, choice, names, numbers, real, text, whole, with};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{BitRate, Factor, Real};
use sim_model::keys::{Declared, Keys, Settings, plural, thousands};
use sim_model::model::population::region_name;
use sim_model::model::run::{PlacedPlan, StakePlan};
use sim_model::model::{Model, NodesModel, limits};
use sim_model::net::geography::assign;
use sim_model::net::params::{HardwareClass, HardwareKeys, LatencyTable};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The nodes: their number, regions, hardware and stake.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct NodesSpec {
    /// Number of nodes. Allowed: 2 to 10,000,000. A question about the rollups of `mainnet` lowers the default, usually to 30.
    pub count: Option<u64>,
    /// A table with a node in each row, such as "nodes.csv" or "nodes.csv.gz", or a GraphML or GML file with node attributes.
    /// Its columns can be `node` or `index`, `peer_id`, `region`, `city`, `country` (name or ISO code), `continent`, `latitude`
    /// and `longitude`, `up`, `down`, `bandwidth`, `cores`, `speed` (of the CPU) and `stake` (in any unit). An exact heading
    /// wins, and ambiguous ones are an error. `check` and `run` list the columns that were read and ignored. What the table
    /// does not say is taken from here. Default: none.
    pub from: Option<String>,
    /// Where the nodes are: the name of a region mix (see `list`), a file with regions, cities or countries and their
    /// shares, such as "mix.csv", or shares by region of the latency table, as in
    /// `{ "eu-central-1": 60, "us-east-1": 40 }`. Shares are relative and need not add up to 100.
    pub regions: Option<RegionsSpec>,
    /// The hardware mix, as shares per hardware class. A class is either named (see `list`), as in
    /// `{ "attester": 80, "home-staker": 20 }`, or defined inline, as in
    /// `{ "mine": (share: 5, up: "25 Mbit/s", down: "50 Mbit/s", cores: 8, speed: 1.0) }`. A file such as "machines.csv"
    /// selects all its classes with their shares, and "machines.csv#fast" selects one. Shares can differ by region, as in
    /// `{ "us-east-1": { "datacenter": 1 }, "others": { "attester": 3, "home-staker": 1 } }`.
    pub hardware: Option<HardwareMixSpec>,
    /// The stake distribution. Nodes propose in proportion to their stake.
    pub stake: Option<StakeSpec>,
    /// Execution clients and their shares, as in `{ "geth": 50, "nethermind": 25, "reth": 25 }`. Each runs its cost
    /// profile, such as "geth-trie-2026". A profile's whole name (see `list`) or its file is a client too. Default: the
    /// preset's, unless the scenario sets `execution.profile`. Without clients, all nodes use that profile.
    pub clients: Option<BTreeMap<String, u64>>,
}

/// Where the nodes are.
#[derive(Clone, Debug, PartialEq, JsonSchema)]
#[serde(untagged)]
pub enum RegionsSpec {
    /// A region mix, by its name or its file.
    Named(String),
    /// Relative shares by region.
    Shares(BTreeMap<String, u64>),
}

/// Shares by hardware class.
#[derive(Clone, Debug, PartialEq, JsonSchema)]
#[serde(untagged)]
pub enum HardwareMixSpec {
    /// All nodes of one named class, or the classes of a file.
    One(String),
    /// Relative shares by class.
    Shares(BTreeMap<String, HardwareSpec>),
}

/// A share of the nodes: of a named class, or of one described in place.
#[derive(Clone, Debug, PartialEq, JsonSchema)]
#[serde(untagged)]
pub enum HardwareSpec {
    /// Relative share of the class named by the key.
    Share(u64),
    /// A class defined inline; the key is its name.
    Inline(InlineHardware),
    /// Relative shares by class in the region named by the key; `others` stands for all regions that are not named.
    Region(BTreeMap<String, HardwareSpec>),
}

/// A hardware class defined inline.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct InlineHardware {
    /// Relative share of the nodes.
    #[key(default = 1)]
    pub share: u64,
    #[key(flatten)]
    machine: HardwareKeys,
}

/// The distribution of stake over the nodes.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum StakeSpec {
    /// Every node has the same stake.
    Equal,
    /// The node of rank r has stake proportional to r^-exponent; ranks are assigned at random.
    Zipf(Real),
    /// Relative stake by node in any unit, repeated from the start when there are more nodes.
    Given(Vec<u64>),
    /// Share of the stake per hardware class, as in `ByHardware({ "datacenter": 9, "home-staker": 1 })`, divided equally
    /// within a class. Nodes of unlisted classes get the mean stake of the other nodes.
    ByHardware(BTreeMap<String, u64>),
}

text_or! { RegionsSpec, "the name of a region mix, or { \"region\": share, ... }",
    fn visit_str<E: de::Error>(self, name: &str) -> Result<RegionsSpec, E> {
        Ok(RegionsSpec::Named(name.to_owned()))
    }
    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<RegionsSpec, A::Error> {
        BTreeMap::deserialize(de::value::MapAccessDeserializer::new(map)).map(RegionsSpec::Shares)
    }
}

text_or! { HardwareMixSpec, "the name of a hardware class, or { \"class\": share, ... }",
    fn visit_str<E: de::Error>(self, name: &str) -> Result<HardwareMixSpec, E> {
        Ok(HardwareMixSpec::One(name.to_owned()))
    }
    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<HardwareMixSpec, A::Error> {
        BTreeMap::deserialize(de::value::MapAccessDeserializer::new(map)).map(HardwareMixSpec::Shares)
    }
}

/// A map whose first key has already been read.
struct PeekedMap<A> {
    first: Option<String>,
    rest: A,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for PeekedMap<A> {
    type Error = A::Error;

    fn next_key_seed<K: de::DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        match self.first.take() {
            Some(key) => seed.deserialize(de::value::StringDeserializer::new(key)).map(Some),
            None => self.rest.next_key_seed(seed),
        }
    }

    fn next_value_seed<V: de::DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.rest.next_value_seed(seed)
    }
}

text_or! { HardwareSpec, "a share (a whole number, 0 or more), or a class (share: .., up: .., down: .., cores: ..)",
    fn visit_u64<E: de::Error>(self, share: u64) -> Result<HardwareSpec, E> {
        Ok(HardwareSpec::Share(share))
    }
    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<HardwareSpec, A::Error> {
        let first = map.next_key::<String>()?;
        // A misspelt field also counts as a field.
        let is_field = |key: &String| InlineHardware::table().names.iter().any(|field| strsim::damerau_levenshtein(field, key) < 2);
        let inline = first.as_ref().is_none_or(is_field);
        let map = de::value::MapAccessDeserializer::new(PeekedMap { first, rest: map });
        if inline {
            InlineHardware::deserialize(map).map(HardwareSpec::Inline)
        } else {
            BTreeMap::deserialize(map).map(HardwareSpec::Region)
        }
    }
}

/// Key for all regions that are not named.
pub(crate) const OTHERS: &str = "others";

/// Entity of the draws that give machines of the scenario to a table's nodes.
const MACHINES: u64 = 5;

/// Entity of the draws that give them clients.
const CLIENTS: u64 = 6;

/// The maximum number of distinct machines in a table; interventions add more.
const MACHINES_MAX: usize = 20_000;

pub(crate) fn resolve(
    context: &Context<'_>,
    spec: &NodesSpec,
    latency: &LatencyData,
) -> Result<NodesModel, ScenarioError> {
    let path = "nodes.from";
    let table = spec.from.as_ref().map(|file| {
        let read = context
            .library
            .once((file.clone(), latency.clone()), || context.library.read_nodes(file, latency));
        let read = read.map_err(|m| context.missing(path, file, m))?;
        warn(context, path, read.warnings);
        Ok((file, read.table))
    });
    let table = table.transpose()?;
    let count = match &table {
        None => context.count_u32("nodes.count", spec.count, limits::NODES_MIN, limits::NODES_MAX)?,
        Some((file, table)) => {
            let rows = table.count as u64;
            if context.written("nodes.count") && spec.count != Some(rows) {
                let problem = format!("{file} lists {} nodes", thousands(rows));
                return Err(context.error("nodes.count", problem).help("leave `count` out"));
            }
            context.count_u32(path, Some(rows), limits::NODES_MIN, limits::NODES_MAX)?
        }
    };
    let (hardware, hardware_by_region) = hardware(context, spec.hardware.as_ref(), latency)?;
    // The preset's mix need not fit the latency table if the table of nodes replaces it.
    let is_replaced = table.as_ref().is_some_and(|(_, table)| !table.regions.is_empty())
        && !context.written("nodes.regions");
    let mut nodes = NodesModel {
        count,
        region_weights: if is_replaced {
            Vec::new()
        } else {
            regions(context, spec.regions.as_ref(), latency)?
        },
        stake: stake(context, spec.stake.as_ref(), &hardware)?,
        hardware: hardware.into(),
        hardware_by_region,
        placed: None,
        clients: Vec::new(),
        client_of: SharedList::default(),
    };
    let with_clients = |mut nodes: NodesModel| {
        spec.clients.iter().try_for_each(|shares| run_clients(context, &mut nodes, shares)).map(|()| nodes)
    };
    let Some((file, table)) = table else { return with_clients(nodes) };
    if !table.stakes.is_empty() {
        if_written(context, "nodes.stake", &format!("{file} gives every node's stake"));
    }
    if !table.regions.is_empty() {
        if_written(context, "nodes.regions", &format!("{file} gives every node's region"));
    }
    // Models that differ only in their stake share the table's machines.
    let stake = std::mem::replace(&mut nodes.stake, StakePlan::Equal);
    let key = (file.clone(), Arc::clone(&table), nodes.clone(), spec.clients.clone());
    let nodes = context.library.once(key, || with_clients(place(context, nodes, file, &table)?))?;
    Ok(if table.stakes.is_empty() { NodesModel { stake, ..nodes } } else { nodes })
}

fn warn(context: &Context<'_>, path: &str, warnings: Vec<String>) {
    for warning in warnings {
        context.warn(path, warning);
    }
}

/// Combines every machine with every client.
fn run_clients(
    context: &Context<'_>,
    nodes: &mut NodesModel,
    shares: &BTreeMap<String, u64>,
) -> Result<(), ScenarioError> {
    let path = "nodes.clients";
    let mut clients = Vec::new();
    for (name, share) in shares {
        let here = format!("{path}.{name}");
        let share = context.between(&here, *share, (0, limits::SHARE_MAX), thousands)?;
        let profile = context.library.client(name).map_err(|m| context.missing(&here, name, m))?;
        if share > 0 {
            clients.push((ClientPlan { name: name.clone(), profile }, share));
        }
    }
    if clients.is_empty() {
        return Err(context.error(path, "no client has a share above 0"));
    }
    let count = clients.len();
    if nodes.hardware.len() * count > MACHINES_MAX {
        let problem = format!("{count} clients on {} different machines are too many", nodes.hardware.len());
        return Err(context.error(path, problem).help("round the rates in the table of nodes"));
    }
    let shares: Vec<u64> = clients.iter().map(|(_, share)| *share).collect();
    let spread = |weight: u64| shares.iter().map(move |share| weight.saturating_mul(*share));
    if let Some(placed) = &mut nodes.placed
        && !placed.classes.is_empty()
    {
        let draws = |k: u64| draw(0, Purpose::PLACEMENT, CLIENTS, k);
        let drawn = assign(&shares, placed.classes.len() as u32, draws);
        let drawn = drawn.map_err(|e| context.error(path, e.to_string()))?;
        for (class, client) in placed.classes.iter_mut().zip(drawn) {
            *class = *class * count as u16 + client as u16;
        }
    }
    let each =
        nodes.hardware.iter().flat_map(|(class, weight)| spread(*weight).map(move |w| (class.clone(), w)));
    nodes.hardware = each.collect();
    for (_, weights) in &mut nodes.hardware_by_region {
        *weights = weights.iter().flat_map(|weight| spread(*weight)).collect();
    }
    nodes.client_of = (0..nodes.hardware.len()).map(|class| (class % count) as u16).collect();
    nodes.clients = clients;
    Ok(())
}

/// Overrides the scenario's node settings with a table of nodes.
fn place(
    context: &Context<'_>,
    mut nodes: NodesModel,
    file: &str,
    table: &NodeTable,
) -> Result<NodesModel, ScenarioError> {
    let (regions, others) = (table.regions.clone().into(), nodes.hardware.clone());
    let mut placed = PlacedPlan { file: file.to_owned(), regions, classes: SharedList::default(), others };
    if !table.stakes.is_empty() {
        nodes.stake = StakePlan::Given(table.stakes.clone().into());
    }
    if !placed.regions.is_empty() {
        let mut weights = BTreeMap::new();
        placed.regions.iter().for_each(|region| *weights.entry(usize::from(*region)).or_insert(0) += 1);
        nodes.region_weights = weights.into_iter().collect();
    }
    if !table.machines.is_empty() {
        let drawn = machines(context, &nodes, &placed, &table.machines)?;
        // A name fully identifies its machine, and the table of nodes refers to a class by it.
        let mut classes: BTreeMap<String, u16> = BTreeMap::new();
        let mut mix: Vec<(HardwareClass, u64)> = Vec::new();
        for (machine, drawn) in table.machines.iter().zip(drawn) {
            let hardware = machine_of(context, machine, &nodes.hardware[drawn as usize].0, file)?;
            let class = match classes.get(&hardware.name) {
                Some(class) => *class,
                None if mix.len() >= MACHINES_MAX => {
                    let problem =
                        format!("{file} has more than {} different machines", thousands(MACHINES_MAX as u64));
                    return Err(context.error("nodes.from", problem).help("round the rates"));
                }
                None => {
                    let class = mix.len() as u16;
                    classes.insert(hardware.name.clone(), class);
                    mix.push((hardware, 0));
                    class
                }
            };
            mix[usize::from(class)].1 += 1;
            placed.classes.push(class);
        }
        (nodes.hardware, nodes.hardware_by_region) = (mix.into(), Vec::new());
    }
    Ok(NodesModel { placed: Some(placed), ..nodes })
}

/// Which of the scenario's machines each node of a table has: the same ones with every seed.
fn machines(
    context: &Context<'_>,
    nodes: &NodesModel,
    placed: &PlacedPlan,
    given: &[MachineRow],
) -> Result<Vec<u32>, ScenarioError> {
    let draw_classes = |weights: &[u64], count: usize, entity: u64| {
        let draws = |k: u64| draw(0, Purpose::PLACEMENT, entity, k);
        assign(weights, count as u32, draws).map_err(|e| context.error("nodes.hardware", e.to_string()))
    };
    let weights: Vec<u64> = nodes.hardware.iter().map(|(_, weight)| *weight).collect();
    let mut drawn = draw_classes(&weights, given.len(), MACHINES)?;
    if placed.regions.is_empty() && !nodes.hardware_by_region.is_empty() {
        let problem =
            format!("machines differ by region, and {} does not say where its nodes are", placed.file);
        return Err(context.error("nodes.hardware", problem));
    }
    for (region, weights) in &nodes.hardware_by_region {
        let here: Vec<usize> =
            (0..given.len()).filter(|node| usize::from(placed.regions[*node]) == *region).collect();
        let regional_classes = draw_classes(weights, here.len(), MACHINES ^ (*region as u64 + 1) << 8)?;
        here.into_iter().zip(regional_classes).for_each(|(node, class)| drawn[node] = class);
    }
    Ok(drawn)
}

/// A machine of a table; omitted values come from `default_class`.
fn machine_of(
    context: &Context<'_>,
    machine: &MachineRow,
    default_class: &HardwareClass,
    file: &str,
) -> Result<HardwareClass, ScenarioError> {
    let rate = |what: &str, rate: u64| {
        let bounds = (limits::RATE_MIN_BPS, limits::RATE_MAX_BPS);
        if (bounds.0..=bounds.1).contains(&rate) {
            return Ok(rate);
        }
        let [rate, low, high] = [rate, bounds.0, bounds.1].map(BitRate);
        Err(context.error("nodes.from", format!("{file}: {what} of {rate}; allowed: {low} to {high}")))
    };
    let up_bps = rate("an uplink", machine.up_bps.unwrap_or(default_class.up_bps))?;
    let down_bps = rate("a downlink", machine.down_bps.unwrap_or(default_class.down_bps))?;
    let (cores, speed_ppm) =
        (machine.cores.unwrap_or(default_class.cores), machine.speed_ppm.unwrap_or(default_class.speed_ppm));
    let name =
        format!("{} up, {} down, {cores} cores at {}", BitRate(up_bps), BitRate(down_bps), Factor(speed_ppm));
    Ok(HardwareClass { name, up_bps, down_bps, cores, speed_ppm, source: file.to_owned() })
}

fn regions(
    context: &Context<'_>,
    spec: Option<&RegionsSpec>,
    latency: &LatencyData,
) -> Result<Vec<(usize, u64)>, ScenarioError> {
    let path = "nodes.regions";
    match context.given(path, spec)? {
        RegionsSpec::Named(name) => {
            // A mix of the preset is not at fault: the table that was written is.
            let at = if context.written(path) { path } else { "network.latency" };
            let mut warnings = Vec::new();
            let read = context.library.once((name.clone(), latency.clone()), || {
                context.library.read_regions(name, latency, &mut warnings).map(|weights| (weights, warnings))
            });
            let (weights, warnings) = read.map_err(|m| context.missing(at, name, m))?;
            warn(context, path, warnings);
            if latency.table.regions.len() == 1 && name != "even" {
                if_written(context, path, "the latency table has only one region");
            }
            Ok(weights)
        }
        RegionsSpec::Shares(shares) => {
            let (mut weights, latency) = (Vec::new(), &latency.table);
            for (name, share) in shares {
                let here = format!("{path}.{name}");
                let Some(index) = latency.regions.iter().position(|r| r.name == *name) else {
                    let problem = format!("the latency table `{}` has no region `{name}`", latency.name);
                    let names = latency.regions.iter().map(|r| r.name.as_str());
                    return Err(context.error(&here, problem).allowed(name, names));
                };
                let share = context.between(&here, *share, (0, limits::SHARE_MAX), thousands)?;
                if share > 0 {
                    weights.push((index, share));
                }
            }
            weights.cold_sort();
            if weights.is_empty() {
                return Err(context.error(path, "the region mix is empty: no region has a share above 0"));
            }
            Ok(weights)
        }
    }
}

/// Classes with their shares.
type Mix = Vec<(HardwareClass, u64)>;

/// Shares of the classes in a region.
type RegionShares = (usize, Vec<u64>);

/// The machines, and their shares in regions that have their own.
fn hardware(
    context: &Context<'_>,
    spec: Option<&HardwareMixSpec>,
    latency: &LatencyData,
) -> Result<(Mix, Vec<RegionShares>), ScenarioError> {
    let path = "nodes.hardware";
    let shares = match context.given(path, spec)? {
        HardwareMixSpec::One(name) if is_whole_file(name) => {
            let mut warnings = Vec::new();
            let read = context.library.once(name.clone(), || {
                context.library.read_hardware(name, &mut warnings).map(|classes| (classes, warnings))
            });
            let (classes, warnings) = read.map_err(|m| context.missing(path, name, m))?;
            warn(context, path, warnings);
            return Ok((classes.into_iter().filter(|(_, share)| *share > 0).collect(), Vec::new()));
        }
        HardwareMixSpec::One(name) => return Ok((vec![(named(context, name, path)?, 1)], Vec::new())),
        HardwareMixSpec::Shares(shares) => shares,
    };
    let by_region = |entry: &HardwareSpec| matches!(entry, HardwareSpec::Region(_));
    if !shares.values().any(by_region) {
        return Ok((mix(context, path, shares)?, Vec::new()));
    }
    if let Some((name, _)) = shares.iter().find(|(_, entry)| !by_region(entry)) {
        let problem = "this is a class, and others of this list are regions";
        let help = "give the classes of every region, as in { \"us-east-1\": { \"datacenter\": 1 }, \"others\": { .. } }";
        return Err(context.error(&format!("{path}.{name}"), problem).help(help));
    }
    let mut classes: Mix = Vec::new();
    let mut regions: Vec<(Option<usize>, Mix)> = Vec::new();
    for (name, entry) in shares {
        let (here, HardwareSpec::Region(shares)) = (format!("{path}.{name}"), entry) else { continue };
        let region = latency.table.regions.iter().position(|region| region.name == *name);
        if region.is_none() && name != OTHERS {
            let problem = format!("the latency table `{}` has no region `{name}`", latency.table.name);
            let names = latency.table.regions.iter().map(|r| r.name.as_str()).chain([OTHERS]);
            return Err(context.error(&here, problem).allowed(name, names));
        }
        let regional_mix = mix(context, &here, shares)?;
        for (class, _) in &regional_mix {
            match classes.iter().find(|(known, _)| known.name == class.name) {
                Some((known, _)) if known != class => {
                    let problem = format!("`{}` is defined differently in another region", class.name);
                    return Err(context.error(&here, problem));
                }
                Some(_) => {}
                None => classes.push((class.clone(), 0)),
            }
        }
        regions.push((region, regional_mix));
    }
    let weights = |regional_mix: &Mix| -> Vec<u64> {
        let share = |name: &str| {
            regional_mix.iter().find(|(class, _)| class.name == name).map_or(0, |(_, share)| *share)
        };
        classes.iter().map(|(class, _)| share(&class.name)).collect()
    };
    let others =
        regions.iter().find(|(region, _)| region.is_none()).map(|(_, regional_mix)| weights(regional_mix));
    let by_region: Vec<(usize, Vec<u64>)> = regions
        .iter()
        .filter_map(|(region, regional_mix)| Some(((*region)?, weights(regional_mix))))
        .collect();
    let Some(others) = others.or_else(|| {
        let all = (0..latency.table.regions.len()).all(|r| by_region.iter().any(|(region, _)| *region == r));
        all.then(|| vec![1; classes.len()])
    }) else {
        let missing =
            (0..latency.table.regions.len()).find(|r| by_region.iter().all(|(region, _)| region != r));
        let missing = missing.map_or("", |region| latency.table.regions[region].name.as_str());
        let problem = format!("no hardware is specified for `{missing}`");
        let help = "add `\"others\": { .. }` for all regions that are not named";
        return Err(context.error(path, problem).help(help));
    };
    let mix = classes.into_iter().zip(others).map(|((class, _), share)| (class, share)).collect();
    Ok((mix, by_region))
}

pub(super) fn named(context: &Context<'_>, name: &str, here: &str) -> Result<HardwareClass, ScenarioError> {
    context.library.hardware_class(name).map_err(|m| context.missing(here, name, m))
}

/// The classes whose share is above 0, with their shares.
fn mix(
    context: &Context<'_>,
    path: &str,
    shares: &BTreeMap<String, HardwareSpec>,
) -> Result<Mix, ScenarioError> {
    let mut classes = Vec::new();
    for (name, entry) in shares {
        let here = format!("{path}.{name}");
        let (class, share) = match entry {
            HardwareSpec::Share(share) => (named(context, name, &here)?, *share),
            HardwareSpec::Inline(inline) => {
                (inline_class(context, &here, name, &inline.machine)?, inline.share)
            }
            HardwareSpec::Region(_) => return Err(context.error(&here, "a region within a region")),
        };
        let share = context.between(&here, share, (0, limits::SHARE_MAX), thousands)?;
        if share > 0 {
            classes.push((class, share));
        }
    }
    if classes.is_empty() {
        return Err(context.error(path, "the hardware mix is empty: no class has a share above 0"));
    }
    Ok(classes)
}

pub(crate) fn inline_class(
    context: &Context<'_>,
    here: &str,
    name: &str,
    keys: &HardwareKeys,
) -> Result<HardwareClass, ScenarioError> {
    let source = "described in the scenario".to_owned();
    Ok(HardwareClass { name: name.to_owned(), source, ..context.settings(here, keys)? })
}

fn stake(
    context: &Context<'_>,
    spec: Option<&StakeSpec>,
    hardware: &Mix,
) -> Result<StakePlan, ScenarioError> {
    let path = "nodes.stake";
    match context.given(path, spec)? {
        StakeSpec::Equal => Ok(StakePlan::Equal),
        StakeSpec::Zipf(exponent) => Ok(StakePlan::Zipf { exponent_ppm: context.exponent(path, *exponent)? }),
        StakeSpec::Given(list) => {
            if list.iter().all(|stake| *stake == 0) {
                return Err(context.error(path, "no node has any stake"));
            }
            let amounts: Vec<f64> = list.iter().map(|stake| *stake as f64).collect();
            Ok(StakePlan::Given(integer_weights(&amounts).into()))
        }
        StakeSpec::ByHardware(shares) => {
            if shares.values().all(|share| *share == 0) {
                return Err(context.error(path, "no class has any stake"));
            }
            for (name, share) in shares {
                let here = format!("{path}.ByHardware.{name}");
                if !hardware.iter().any(|(class, _)| class.name == *name) {
                    // Not in this network, but there is such a class: an arm may have other machines.
                    named(context, name, &here)?;
                }
                context.between(&here, *share, (0, limits::SHARE_MAX), thousands)?;
            }
            Ok(StakePlan::ByHardware(shares.clone().into_iter().collect()))
        }
    }
}

pub(crate) fn written(nodes: &NodesModel, latency: &LatencyTable) -> Node {
    let clients = nodes.clients.iter().map(|(client, share)| (client.name.clone(), whole(*share)));
    let clients = (!nodes.clients.is_empty()).then(|| names(clients));
    let nodes = &nodes.machines();
    let same = |name: &&str| data::region_mix(name, latency).is_ok_and(|mix| mix == nodes.region_weights);
    let regions = match data::region_mix_names().into_iter().find(same) {
        Some(mix) => text(mix),
        None => names(
            nodes.region_weights.iter().map(|(region, share)| (region_name(latency, *region), whole(*share))),
        ),
    };
    let placed = nodes.placed.as_ref();
    let given_classes =
        placed.filter(|placed| !placed.classes.is_empty()).map_or(&nodes.hardware, |placed| &placed.others);
    let hardware = match given_classes.as_slice() {
        [(class, 1)] if is_known(class) && nodes.hardware_by_region.is_empty() => text(&class.name),
        classes if nodes.hardware_by_region.is_empty() => {
            written_mix(classes, classes.iter().map(|(_, share)| *share))
        }
        classes => {
            let by_region = nodes.hardware_by_region.iter();
            let by_region = by_region.map(|(region, shares)| {
                (region_name(latency, *region), written_mix(classes, shares.iter().copied()))
            });
            let others = (OTHERS.to_owned(), written_mix(classes, classes.iter().map(|(_, share)| *share)));
            names(by_region.chain([others]))
        }
    };
    let from_table = placed.is_some_and(|placed| !placed.regions.is_empty());
    let stake = match &nodes.stake {
        StakePlan::Equal => choice("Equal"),
        StakePlan::Zipf { exponent_ppm } => with("Zipf", real(*exponent_ppm)),
        StakePlan::Given(stakes) => with("Given", numbers(stakes)),
        StakePlan::ByHardware(shares) => {
            with("ByHardware", names(shares.iter().map(|(class, share)| (class.clone(), whole(*share)))))
        }
    };
    GroupBuilder::default()
        .with("count", whole(nodes.count))
        .maybe("from", placed.map(|placed| text(&placed.file)))
        .maybe("regions", (!from_table).then_some(regions))
        .with("hardware", hardware)
        .with("stake", stake)
        .maybe("clients", clients)
        .node()
}

/// The classes whose share is above 0, with their shares.
fn written_mix(classes: &[(HardwareClass, u64)], shares: impl Iterator<Item = u64>) -> Node {
    let shares = classes.iter().zip(shares).filter(|(_, share)| *share > 0);
    names(shares.map(|((class, _), share)| (class.name.clone(), written_hardware(class, share))))
}

fn written_hardware(class: &HardwareClass, share: u64) -> Node {
    if is_known(class) {
        return whole(share);
    }
    GroupBuilder::default().with("share", whole(share)).and(Some(class.written())).node()
}

/// Whether the class is one that `list` shows, unchanged.
fn is_known(class: &HardwareClass) -> bool {
    data::hardware_class(&class.name).is_ok_and(|known| known == *class)
}

pub(crate) fn described(model: &Model) -> String {
    /// A table of nodes can give each its own machine.
    const CLASSES_LISTED: usize = 12;
    let nodes = &model.nodes.machines();
    let total: u128 = nodes.hardware.iter().map(|(_, w)| u128::from(*w)).sum();
    let drawn: BTreeSet<&str> = nodes.drawn_classes().map(|class| class.name.as_str()).collect();
    let classes: Vec<String> = nodes
        .hardware
        .iter()
        .filter(|(class, _)| drawn.contains(class.name.as_str()))
        .map(|(class, weight)| {
            format!(
                "{} % {} ({} up, {} down, {})",
                u128::from(*weight) * 100 / total.max(1),
                class.name,
                BitRate(class.up_bps),
                BitRate(class.down_bps),
                plural(class.cores, "core")
            )
        })
        .collect();
    let range = |bps: fn(&HardwareClass) -> u64| {
        let all = || nodes.drawn_classes().map(bps);
        format!("{} to {}", BitRate(all().min().unwrap_or(0)), BitRate(all().max().unwrap_or(0)))
    };
    let machines = match classes.len() {
        ..=CLASSES_LISTED => classes.join(", "),
        count => {
            let [up, down] = [range(|class| class.up_bps), range(|class| class.down_bps)];
            format!("{} kinds of machine, with {up} up and {down} down", thousands(count as u64))
        }
    };
    let stake = match &nodes.stake {
        StakePlan::Equal => "equal stake".to_owned(),
        StakePlan::Zipf { exponent_ppm } => format!("stake by Zipf({})", Real(*exponent_ppm)),
        StakePlan::Given(list) => format!("{} given stakes", list.len()),
        StakePlan::ByHardware(_) => "stake by hardware".to_owned(),
    };
    format!(
        "{} in {} regions; {}; {stake}",
        thousands(nodes.count.into()),
        nodes.region_weights.len(),
        machines
    )
}

pub(crate) fn warnings(context: &Context<'_>, model: &Model) {
    if model.chains.iter().all(broadcasts) && model.rollups.is_empty() {
        if_minor(context, "nodes.clients", "with Broadcast there are no blocks to execute");
    }
    if let StakePlan::Given(list) = &model.nodes.stake
        && list.len() > model.nodes.count as usize
    {
        let message = format!("{} stakes for {} nodes: the last are not used", list.len(), model.nodes.count);
        context.warn("nodes.stake", message);
    }
    if let StakePlan::ByHardware(shares) = &model.nodes.stake
        && model.nodes.hardware_by_region.is_empty()
    {
        let all: u64 = model.nodes.hardware.iter().map(|(_, weight)| weight).sum();
        for (name, _) in shares.iter().filter(|(_, share)| *share > 0) {
            let matching_classes = model.nodes.hardware.iter().filter(|(class, _)| class.name == *name);
            let nodes = matching_classes.map(|(_, weight)| u128::from(*weight)).sum::<u128>()
                * u128::from(model.nodes.count);
            if nodes > 0 && nodes < u128::from(all) {
                let message = format!(
                    "{} nodes are too few for one of `{name}`: others may have its stake; take more nodes, or raise its share",
                    thousands(model.nodes.count.into())
                );
                context.warn("nodes.stake", message);
            }
        }
    }
}
