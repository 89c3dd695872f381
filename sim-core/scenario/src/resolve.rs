//! Spec to model: every default filled in, every name looked up, every number checked.
//!
//! Resolving may read files (latency tables, edge lists, block folders); reading a scenario never does.

use super::error::{ScenarioError, Warning};
use super::library::{Library, LoadError};
use super::sections::{
    beacon, blobs, building, chain, economy, execution, fees, gossip, host, interventions, lanes, metrics,
    network, nodes, rollups, sidecars,
};
use super::spec::Spec;
use super::tree::Sources;
use super::warnings::{CheckedChain, Message, chains};
use super::{answer, de, extensions, merge};
use crate::hooks::Hooks;
use crate::sections::chain::ChainSpec;
use serde::de::DeserializeOwned;
use sim_model::keys::tree::{Node, TreeValue};
use sim_model::keys::{Refusal, Settings, thousands};
use sim_model::model::run::RunPlan;
use sim_model::model::{ChainModel, Model, limits};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::RangeInclusive;

/// Resolves a merged tree (preset, file and overrides, without `compare`) into the model called `name`.
pub fn model(
    name: &str,
    tree: &Node,
    sources: &Sources,
    library: &Library,
    hooks: Hooks,
) -> Result<(Model, Vec<Warning>), ScenarioError> {
    audited(name, tree, sources, library, hooks, false)
}

/// Like [`model`]. If it `audits_preset`, the keys that a preset has set also draw the warning that they have no effect.
pub(super) fn audited(
    name: &str,
    tree: &Node,
    sources: &Sources,
    library: &Library,
    hooks: Hooks,
    audits_preset: bool,
) -> Result<(Model, Vec<Warning>), ScenarioError> {
    let spec: Spec = extensions::spec(tree, sources, "")?;
    let warnings = RefCell::new(Vec::new());
    let context =
        Context { tree, sources, library, hooks, prefix: String::new(), warnings: &warnings, audits_preset };
    let run = RunPlan { partitions: 1, ..context.settings("run", &spec.run.keys)? };
    let seed = context.given("seed", spec.seed)?;
    let latency = network::latency(&context, &spec.network)?;
    let mut nodes = nodes::resolve(&context, &spec.nodes, &latency)?;
    let network = network::resolve(&context, &spec.network, latency, &nodes)?;
    let metrics = metrics::resolve(tree, sources, context.hooks)?;
    let asks_for_finality =
        answer::of(tree, sources, context.hooks)?.is_some_and(|answer| answer.needs_finality);
    let mut around = chain::Surroundings {
        scenario: tree,
        nodes: &mut nodes,
        latency: &network.latency,
        bandwidth_ppm: network.bandwidth_scale_ppm,
        blocks: run.blocks,
        asks_for_finality,
    };
    let of_first = RefCell::new(Vec::new());
    let first = Context { prefix: String::new(), warnings: &of_first, ..context };
    let mut main = spec.main_chain();
    let mut economy = spec.economy.clone();
    if tree.find("economy.l1").is_some_and(|node| sources.is_unit(node)) {
        economy.iter_mut().for_each(|economy| economy.l1 = Some(Default::default()));
    }
    if let Some(economy) = economy.as_mut().filter(|economy| economy.l1.is_some()) {
        economy::prepare_l1(&context, economy, &mut main)?;
    }
    if main.chain.frontier.is_some() && spec.rollups.as_ref().is_some_and(|fleets| !fleets.is_empty()) {
        main.chain.blobs.get_or_insert_with(|| blobs::BlobsSpec::Named(blobs::SCHEDULE.to_owned()));
    }
    let mut chains = vec![chain::resolve(&first, "main".to_owned(), &main, &mut around)?];
    let count = spec.chains.as_ref().map_or(0, Vec::len);
    context.at_most("chains", count, limits::CHAINS_MAX, "chains")?;
    let trees: Vec<_> =
        (0..count).map(|index| (further_tree(tree, index), RefCell::new(Vec::new()))).collect();
    let further: Vec<Context<'_>> = (0..)
        .zip(&trees)
        .map(|(index, (tree, warnings))| Context {
            tree,
            prefix: format!("chains.{index}"),
            warnings,
            ..context
        })
        .collect();
    for chain_context in &further {
        chains.push(further_chain(chain_context, &mut around)?);
    }
    let mut names = BTreeSet::new();
    for (index, chain) in chains.iter().enumerate() {
        if !names.insert(&chain.name) {
            let path = format!("chains.{}.name", index.saturating_sub(1));
            return Err(context.error(&path, format!("two chains are called `{}`", chain.name)));
        }
    }
    let fleets = spec.rollups.as_deref().unwrap_or_default();
    let has_economy = spec.economy.is_some();
    let rollups = rollups::resolve(&context, fleets, has_economy, &mut nodes, &network.latency, &mut chains)?;
    let interventions = Vec::new();
    let mut model = Model {
        name: name.to_owned(),
        seed,
        run,
        nodes,
        network,
        chains,
        rollups,
        interventions,
        metrics,
        economy: None,
        origin: None,
        host: Default::default(),
    };
    economy.iter().try_for_each(|economy| economy::resolve(&context, economy, fleets, &mut model))?;
    if !model.rollups.is_empty() && model.slots_of(&model.chains[0]).1 == 1 {
        let problem = "the users of rollups are measured from the first measured block to the last, so one block measures nothing";
        return Err(context.error("run.blocks", problem).help("use at least 2"));
    }
    if model.run.is_forecast && model.equilibrium().is_none() {
        let problem =
            "a forecast gives the steady state of an economy that is solved, and this scenario has none";
        return Err(context.error("run.forecast", problem).help("see `economy` and `economy.equilibrium`"));
    }
    lanes::resolve_of_fleets(&context, fleets, &mut model)?;
    blobs::check(&context, &model.chains, &model.nodes, &model.network)?;
    execution::check(&context, &model)?;
    if let Some(host_spec) = &spec.host {
        model.host = host::resolve(&context, host_spec, &model)?;
    }
    model.interventions = interventions::resolve(&context, spec.interventions.as_deref(), &model)?;
    if model.run.is_forecast && (!model.interventions.is_empty() || model.has_burst()) {
        let problem = "a forecast gives a steady state, which has neither interventions nor bursts of demand";
        return Err(context.error("run.forecast", problem).help("remove them, or make a full run"));
    }
    for (index, chain_context) in std::iter::once(&first).chain(&further).enumerate() {
        let spec = if index == 0 {
            main.clone()
        } else {
            extensions::spec(chain_context.tree, chain_context.sources, &chain_context.prefix)?
        };
        super::sections::workload::follow_chain(chain_context, &mut model, index);
        model.chains[index].demand_curve =
            fees::demand_curve(chain_context, spec.chain.gas_demand, &model, index);
        fees::price_out_users(chain_context, &mut model.chains[index]);
        lanes::resolve_of_chain(chain_context, spec.chain.lanes.as_ref(), &mut model, index)?;
        model.chains[index].path = sidecars::resolve(chain_context, &spec, &model, &model.chains[index])?;
        let steps = spec.chain.steps.as_deref().unwrap_or_default();
        model.chains[index].path.steps =
            super::sections::steps::resolve(chain_context, steps, &model, &model.chains[index])?;
        beacon::complete(chain_context, &spec.chain, &mut model, index)?;
        super::sections::validation::resolve(
            chain_context,
            spec.chain.validation.as_deref().unwrap_or_default(),
            &mut model,
            index,
        )?;
    }
    super::sections::steps::resolve_of_fleets(&context, fleets, &mut model)?;
    gossip::follow_mempool(&context, &mut model)?;
    gossip::check(&context, &model)?;
    building::check(&context, &model)?;
    for (index, (chain_context, chain)) in
        std::iter::once(&first).chain(&further).zip(&model.chains).enumerate()
    {
        let fleets: &[_] = if index == 0 { &model.rollups } else { &[] };
        chain::warnings(chain_context, CheckedChain { model: &model, chain, fleets });
        if index > 0 || model.l1_venue().is_none() {
            super::contradictions::check_calls(chain_context, chain)?;
        }
    }
    let of_further: Vec<_> = further.iter().map(|chain_context| chain_context.warnings.take()).collect();
    let further_trees: Vec<_> = further.iter().map(|chain| chain.tree).collect();
    let of_chains = chains::of_all(tree, &of_first.take(), &further_trees, &of_further);
    warnings.borrow_mut().extend(of_chains);
    metrics::warnings(&context, &model);
    super::warnings::look_over(&context, &model)?;
    Ok((model, warnings.take()))
}

/// The keys of a further chain: the top-level values with the entry's own laid over them.
fn further_tree(tree: &Node, index: usize) -> Node {
    let mut main = tree.clone();
    for key in [
        "version",
        "base",
        "metrics",
        "answer",
        "seed",
        "run",
        "nodes",
        "network",
        "host",
        "chains",
        "rollups",
        "economy",
        "interventions",
    ] {
        merge::take(&mut main, key);
    }
    merge::over(&main, tree.nearest(&format!("chains.{index}")))
}

fn further_chain(
    context: &Context<'_>,
    around: &mut chain::Surroundings<'_>,
) -> Result<ChainModel, ScenarioError> {
    let Context { tree, sources, prefix, .. } = context;
    let spec: ChainSpec = extensions::spec(tree, sources, prefix)?;
    let Some(name) = spec.name.clone().filter(|n| !n.trim().is_empty()) else {
        let error = ScenarioError::at(sources, tree.span, prefix, "a further chain needs a name");
        return Err(error.help("add `name: \"...\"`"));
    };
    chain::resolve(context, name, &spec, around)
}

impl Spec {
    /// The chain described by the top-level sections.
    fn main_chain(&self) -> ChainSpec {
        ChainSpec {
            name: None,
            chain: self.chain.clone(),
            consensus: self.consensus.clone(),
            execution: self.execution.clone(),
            workload: self.workload.clone(),
        }
    }
}

/// The most warnings about one section that are listed.
pub(super) const SECTION_WARNINGS_MAX: usize = 100;

/// What every step of resolving needs: the tree for locations, the library for names, and a list of warnings.
pub(super) struct Context<'a> {
    pub tree: &'a Node,
    pub sources: &'a Sources,
    pub library: &'a Library,
    pub hooks: Hooks,
    /// Path of `tree` in the scenario: empty, or `chains.N`.
    pub prefix: String,
    pub warnings: &'a RefCell<Vec<Warning>>,
    /// Whether the preset's keys are checked for an effect too.
    pub audits_preset: bool,
}

impl Context<'_> {
    pub fn full(&self, path: &str) -> String {
        if self.prefix.is_empty() { path.to_owned() } else { format!("{}.{path}", self.prefix) }
    }

    /// An error about the value at `path`.
    pub fn error(&self, path: &str, problem: impl Into<String>) -> ScenarioError {
        let error = ScenarioError::at(self.sources, self.tree.nearest(path).span, self.full(path), problem);
        if self.tree.find(path).is_some_and(|node| self.sources.is_default(node.span)) {
            return error
                .help(format!("this value comes from the preset; give `{}` one that fits", self.full(path)));
        }
        error
    }

    /// An error about something that the library could not load.
    pub fn missing(&self, path: &str, written: &str, missing: LoadError) -> ScenarioError {
        let mut error = self.error(path, missing.problem);
        if !missing.allowed.is_empty() {
            // `FILE#NAME`: the names are those in the file.
            error = error.allowed(written.rsplit('#').next().unwrap_or(written), missing.allowed);
        }
        match missing.help {
            Some(help) => error.help(help),
            None => error,
        }
    }

    /// A warning about the value at `path`. A generated list can draw thousands, so those about one section are cut off.
    pub fn warn(&self, path: &str, message: impl Into<Message>) {
        let (full, mut warnings) = (self.full(path), self.warnings.borrow_mut());
        let section = full.split('.').next().unwrap_or_default();
        let earlier = warnings.iter().filter(|warning| warning.path.starts_with(section)).count();
        let Message { kind, text } = match earlier {
            _ if earlier < SECTION_WARNINGS_MAX || self.audits_preset => message.into(),
            SECTION_WARNINGS_MAX => {
                format!("the warnings about `{section}` are left out from here on").into()
            }
            _ => return,
        };
        let place = self.sources.place(self.tree.nearest(path).span);
        warnings.push(Warning { place, path: full, kind, message: text });
    }

    /// Whether this value comes from the scenario, rather than a preset.
    pub fn written(&self, path: &str) -> bool {
        self.tree
            .find(path)
            .is_some_and(|n| !matches!(n.value, TreeValue::Null) && !self.sources.is_default(n.span))
    }

    /// The same, even if the value is `None`.
    pub fn mentioned(&self, path: &str) -> bool {
        self.tree.find(path).is_some_and(|node| !self.sources.is_default(node.span))
    }

    /// The preset's value, even if the scenario has overridden it.
    pub fn in_preset<T: DeserializeOwned>(&self, path: &str) -> Option<T> {
        de::from_node(self.sources.in_preset(path)?, self.sources, path).ok()
    }

    /// The part of the model that the keys at `path` declare.
    pub fn settings<T: Settings>(&self, path: &str, spec: &T::Spec) -> Result<T, ScenarioError> {
        T::resolve(spec, path, None).map_err(|Refusal { path, problem }| self.error(&path, problem))
    }

    /// The same, with the values of `base` for everything that is left out.
    pub fn settings_over<T: Settings>(
        &self,
        path: &str,
        spec: &T::Spec,
        base: &T,
    ) -> Result<T, ScenarioError> {
        T::resolve(spec, path, Some(base)).map_err(|Refusal { path, problem }| self.error(&path, problem))
    }

    /// A required value, which the preset provides.
    pub fn given<T>(&self, path: &str, value: Option<T>) -> Result<T, ScenarioError> {
        value.ok_or_else(|| self.error(path, "a value is needed here"))
    }

    /// A number between two bounds, which are shown as `show` writes them.
    pub fn between<T: Display>(
        &self,
        path: &str,
        value: u64,
        (low, high): (u64, u64),
        show: impl Fn(u64) -> T,
    ) -> Result<u64, ScenarioError> {
        if (low..=high).contains(&value) {
            return Ok(value);
        }
        let side = if value < low { "too little" } else { "too much" };
        let problem = format!("{} is {side}; allowed: {} to {}", show(value), show(low), show(high));
        Err(self.error(path, problem))
    }

    /// A whole number between two bounds, as 32 bits.
    pub fn count_u32(
        &self,
        path: &str,
        value: Option<u64>,
        low: u64,
        high: u64,
    ) -> Result<u32, ScenarioError> {
        let value = self.given(path, value)?;
        let value = self.between(path, value, (low, high.min(u64::from(u32::MAX))), thousands)?;
        Ok(u32::try_from(value).unwrap_or(u32::MAX))
    }

    /// Checks a count whose bounds depend on other keys.
    pub fn count_within(
        &self,
        path: &str,
        count: u32,
        allowed: RangeInclusive<u32>,
    ) -> Result<(), ScenarioError> {
        let bounds = (u64::from(*allowed.start()), u64::from(*allowed.end()));
        self.between(path, count.into(), bounds, thousands).map(drop)
    }

    pub fn at_most(&self, path: &str, length: usize, most: usize, what: &str) -> Result<(), ScenarioError> {
        if length <= most {
            return Ok(());
        }
        Err(self.error(path, format!("{length} {what} are too many; at most {most}")))
    }
}
