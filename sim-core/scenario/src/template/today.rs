//! The world of today, to which an economy's appeals are fitted.
//!
//! A scenario file describes today, apart from its [`FACTORS`]. Whatever changes the file afterwards is either an assumption about
//! today, and so needs another fit, or a change in the world, which keeps the appeals. The key alone decides.
//!
//! A preset with appeals stores the result of a fit. It describes today itself, and its appeals hold for its own [`BEHAVIOUR`].

use super::small_l1;
use crate::hooks::Hooks;
use crate::library::Library;
use crate::tree::{SourceKind, Sources};
use crate::{merge, reader, resolve};
use sim_model::keys::tree::{Node, TreeValue};
use sim_model::model::Model;

/// These are multiples of today's values, so they are changes even in a file.
const FACTORS: [&str; 4] =
    ["economy.demand_scale", "execution.speed", "network.bandwidth", "network.latency_scale"];

/// What is assumed of today's users and markets.
const BEHAVIOUR: &[&str] = &[
    "economy.quotes",
    "economy.substitution",
    "economy.value",
    "economy.waiting",
    "economy.swap_value",
    "economy.demand.mix",
    "economy.demand.trade",
    "economy.demand.hot_spot",
    "economy.classes.*.value",
    "economy.classes.*.waiting",
    "economy.classes.*.mix",
    "economy.classes.*.regions",
    "economy.classes.*.policy",
    "economy.worth_eth",
    "economy.market.volatility",
    "economy.market.step",
    "economy.market.arbitrageurs",
    "economy.market.inventory",
];

/// The same for the users of one venue. Beside a venue that enters or leaves, shares are only where the solver starts.
const OF_VENUES: &[&str] = &[
    "rollups.*.venue.users",
    "rollups.*.venue.liquidity",
    "rollups.*.shares",
    "economy.l1.users",
    "economy.l1.liquidity",
    "economy.l1.tip",
];

/// What is assumed of today's distances, and how closely today is simulated.
const SIMULATION: &[&str] = &[
    "answer",
    "metrics",
    "run.blocks",
    "run.warm_up",
    "nodes.count",
    "nodes.regions",
    "network.latency",
    "network.redundant",
    "network.topology",
    "economy.equilibrium",
    "economy.fit_appeal",
    "economy.closing",
    "economy.demand.accounts",
    "economy.demand.instances",
];

/// A scenario that describes today, with what its values refer to.
#[derive(Clone, Debug)]
pub struct Today {
    pub(super) tree: Node,
    pub(super) sources: Sources,
    pub(super) library: Library,
    pub(super) preset: String,
}

impl Today {
    /// The same world under the assumptions of `changed`, which may come from another file.
    pub(super) fn assuming(&self, changed: &Self) -> Option<Self> {
        self.with_users_of(changed)?.copying(changed, SIMULATION)
    }

    /// Its preset, if it uses the appeals that are stored there and they do not hold for its users.
    pub(super) fn outdated_preset(&self, hooks: Hooks) -> Option<Self> {
        let is_stored =
            |path: &String| self.tree.find(path).is_some_and(|appeal| self.sources.is_default(appeal.span));
        let appeals = merge::expand(&self.tree, "rollups.*.venue.appeal").ok()?;
        if !appeals.iter().any(is_stored) || value(&self.tree, "economy.fit_appeal").is_some() {
            return None;
        }
        let preset = Self { tree: self.sources.preset.clone()?, ..self.clone() };
        let assumed = preset.with_users_of(self).filter(|assumed| assumed.tree != preset.tree)?;
        // A value that only restates a default changes the tree, but not the model.
        (assumed.model(hooks)? != preset.clone().model(hooks)?).then_some(preset)
    }

    /// The same with `economy.fit_appeal`.
    pub(super) fn fitted(mut self) -> Option<Self> {
        let span = self.sources.in_preset("economy")?.span;
        self.replace("economy.fit_appeal", Node::new(TreeValue::Bool(true), span))?;
        Some(self)
    }

    /// Its model; `None` if it is valid only with the changes.
    pub(super) fn model(mut self, hooks: Hooks) -> Option<Model> {
        if small_l1::applies(&self.tree, &self.preset, &self.sources, hooks) {
            small_l1::apply(&mut self.tree, &self.sources);
        }
        merge::take(&mut self.tree, "interventions");
        for path in FACTORS {
            if let Some(span) = value(&self.tree, path).map(|factor| factor.span) {
                let neutral = self.sources.in_preset(path).cloned();
                self.replace(path, neutral.unwrap_or(Node::new(TreeValue::Null, span)))?;
            }
        }
        let (model, _) = resolve::model("base", &self.tree, &self.sources, &self.library, hooks).ok()?;
        Some(model)
    }

    fn with_users_of(&self, changed: &Self) -> Option<Self> {
        let of_venues = if self.venues() == changed.venues() { OF_VENUES } else { &[] };
        self.clone().copying(changed, BEHAVIOUR)?.copying(changed, of_venues)
    }

    /// The same with the values that `changed` has at these paths.
    fn copying(mut self, changed: &Self, patterns: &[&str]) -> Option<Self> {
        for pattern in patterns {
            let paths = merge::expand(&changed.tree, pattern).unwrap_or_default();
            // Items cannot be told apart once a list has gained or lost one.
            if merge::expand(&self.tree, pattern).as_ref() != Ok(&paths) {
                continue;
            }
            for path in paths {
                let [old, new] = [&self, changed].map(|side| value(&side.tree, &path).map(Node::to_ron));
                if old != new {
                    let text = new.unwrap_or_else(|| "None".to_owned());
                    let source = self.sources.add(SourceKind::File, &path, &text);
                    self.replace(&path, reader::read(&text, source).ok()?)?;
                }
            }
        }
        Some(self)
    }

    fn replace(&mut self, path: &str, new: Node) -> Option<()> {
        let span = new.span;
        [Node::new(TreeValue::Null, span), new]
            .into_iter()
            .try_for_each(|layer| merge::set(&mut self.tree, path, span, layer).ok())
    }

    /// The number of rollups of each fleet as it is written, and whether the L1 is a venue.
    fn venues(&self) -> (Vec<String>, bool) {
        let count = |path: &String| value(&self.tree, path).map_or("1".to_owned(), Node::to_ron);
        let counts = merge::expand(&self.tree, "rollups.*.count").unwrap_or_default();
        let is_on = |l1: &Node| l1.value != TreeValue::Null || self.sources.is_unit(l1);
        (counts.iter().map(count).collect(), self.tree.find("economy.l1").is_some_and(is_on))
    }
}

fn value<'t>(tree: &'t Node, path: &str) -> Option<&'t Node> {
    tree.find(path).filter(|node| node.value != TreeValue::Null)
}
