//! The world of today, to which an economy's appeals are fitted.
//!
//! A scenario file describes today, apart from its [`FACTORS`]. Whatever changes the file afterwards is either one of the
//! [`ASSUMPTIONS`] about today, and so needs another fit, or a change in the world, which keeps the appeals. The key alone decides.

use crate::hooks::Hooks;
use crate::library::Library;
use crate::tree::{SourceKind, Sources};
use crate::{merge, reader, resolve};
use sim_model::keys::tree::{Node, TreeValue};
use sim_model::model::Model;

/// These are multiples of today's values, so they are changes even in a file.
const FACTORS: [&str; 4] =
    ["economy.demand_scale", "execution.speed", "network.bandwidth", "network.latency_scale"];

/// What is assumed of today's users, markets and distances, and how closely they are simulated.
const ASSUMPTIONS: &[&str] = &[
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
    "economy.quotes",
    "economy.substitution",
    "economy.value",
    "economy.waiting",
    "economy.swap_value",
    "economy.demand.mix",
    "economy.demand.trade",
    "economy.demand.hot_spot",
    "economy.demand.accounts",
    "economy.demand.instances",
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

/// Today's shares. Beside a venue that enters or leaves, they are only where the solver starts.
const SHARES: [&str; 5] = [
    "rollups.*.venue.users",
    "rollups.*.venue.liquidity",
    "rollups.*.shares",
    "economy.l1.users",
    "economy.l1.liquidity",
];

/// A scenario that describes today, with what its values refer to.
#[derive(Clone, Debug)]
pub struct Today {
    pub(super) tree: Node,
    pub(super) sources: Sources,
    pub(super) library: Library,
}

impl Today {
    /// Whether its own appeals are fitted.
    pub fn fits_appeal(&self) -> bool {
        value(&self.tree, "economy.fit_appeal").is_some_and(|flag| flag.value == TreeValue::Bool(true))
    }

    /// The same world under the assumptions of `changed`, which may come from another file.
    pub(super) fn assuming(&self, changed: &Node) -> Option<Self> {
        let mut today = self.clone();
        let shares = SHARES.iter().filter(|_| venues(&self.tree) == venues(changed));
        for pattern in ASSUMPTIONS.iter().chain(shares) {
            let paths = merge::expand(changed, pattern).unwrap_or_default();
            // Items cannot be told apart once a list has gained or lost one.
            if merge::expand(&self.tree, pattern).as_ref() != Ok(&paths) {
                continue;
            }
            for path in paths {
                let [old, new] = [&self.tree, changed].map(|tree| value(tree, &path).map(Node::to_ron));
                if old != new {
                    let text = new.unwrap_or_else(|| "None".to_owned());
                    let source = today.sources.add(SourceKind::File, &path, &text);
                    today.replace(&path, reader::read(&text, source).ok()?)?;
                }
            }
        }
        Some(today)
    }

    /// Its model; `None` if it is valid only with the changes.
    pub(super) fn model(mut self, hooks: Hooks) -> Option<Model> {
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

    fn replace(&mut self, path: &str, new: Node) -> Option<()> {
        let span = new.span;
        [Node::new(TreeValue::Null, span), new]
            .into_iter()
            .try_for_each(|layer| merge::set(&mut self.tree, path, span, layer).ok())
    }
}

fn value<'t>(tree: &'t Node, path: &str) -> Option<&'t Node> {
    tree.find(path).filter(|node| node.value != TreeValue::Null)
}

/// The number of rollups of each fleet as it is written, and whether the L1 is a venue.
fn venues(tree: &Node) -> (Vec<String>, bool) {
    let count = |path: &String| value(tree, path).map_or("1".to_owned(), Node::to_ron);
    let counts = merge::expand(tree, "rollups.*.count").unwrap_or_default().iter().map(count).collect();
    (counts, tree.find("economy.l1").is_some())
}
