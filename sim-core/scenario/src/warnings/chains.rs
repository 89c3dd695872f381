//! The warnings of a model's chains. Further chains inherit the keys of the first, so a value at the top level has no effect only
//! if it has none on every chain that uses it.

use super::{WarningKind, denies};
use crate::error::Warning;
use sim_model::keys::tree::Node;

/// The warnings of all chains, from those of the first, whose keys are in `tree`, and from the keys and warnings of each further one.
pub(crate) fn of_all(
    tree: &Node,
    first: &[Warning],
    further_trees: &[&Node],
    further: &[Vec<Warning>],
) -> Vec<Warning> {
    let prefix = |index: usize| format!("chains.{index}");
    let place = |tree: &Node, key: &str| tree.find(key).map(|node| node.span);
    let inherits = |index: usize, key: &str| place(further_trees[index], key) == place(tree, key);
    let is_needed = |key: &str| {
        let uses = |(index, warnings): (usize, &Vec<Warning>)| {
            inherits(index, key) && !denies(warnings, &format!("{}.{key}", prefix(index)))
        };
        further.iter().enumerate().any(uses)
    };
    let is_idle = |warning: &Warning| warning.kind == WarningKind::NoEffect;
    let mut kept: Vec<Warning> =
        first.iter().filter(|warning| !is_idle(warning) || !is_needed(&warning.path)).cloned().collect();
    for (index, warnings) in further.iter().enumerate() {
        for warning in warnings {
            let key = warning.path.get(prefix(index).len() + 1..).unwrap_or_default();
            let is_repeated = first.iter().any(|known| known.path == key && known.message == warning.message);
            // If the first chain does not use a value, only the other chains' warnings about it apply.
            let at_top = Warning { path: key.to_owned(), ..warning.clone() };
            if !inherits(index, key) {
                kept.push(warning.clone());
            } else if !is_idle(warning) && !is_repeated {
                kept.push(if denies(first, key) && !kept.contains(&at_top) {
                    at_top
                } else {
                    warning.clone()
                });
            } else if is_idle(warning) && denies(first, key) && !is_needed(key) && !denies(&kept, key) {
                kept.push(at_top);
            }
        }
    }
    kept
}
