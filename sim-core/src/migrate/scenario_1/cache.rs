//! In version 1, sequencers read state ahead. A file that fits appeals on machines with `sustain` relies on that capacity, because
//! those machines must carry the given shares. Version 2 has the same keys, so this is no rule.

use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::overrides::Override;

const PATH: &str = "execution.state.cache";
/// Fitted: with it, Base carries its share in the scenario `speed-and-bandwidth` of 0.5.0.
const CACHE: &str = "32 GiB";

pub(super) const EFFECT: &str = "sequencers now read state on demand, so the machines get a cache of 32 GiB instead of 4 GiB, to \
                                 carry the shares that the appeals are fitted to; write `execution.state.cache` to choose another";

/// The cache of a file whose fitted rollups have a state of their own, unless it gives one.
pub(super) fn for_fitted_shares(file: &Node) -> Option<Override> {
    let fits = file.find("economy.fit_appeal").filter(|fits| fits.to_ron() == "true")?;
    let TreeValue::List(fleets) = &file.get("rollups")?.value else { return None };
    let relies_on_it = |at: usize| {
        let has = |key: &str| file.find(&format!("rollups.{at}.{key}")).is_some();
        has("sustain") && has("execution.state.keys") && !has(PATH)
    };
    let value = Node::new(TreeValue::Text(CACHE.to_owned()), fits.span);
    (file.find(PATH).is_none() && (0..fleets.len()).any(relies_on_it)).then(|| Override {
        path: PATH.to_owned(),
        span: fits.span,
        value,
    })
}
