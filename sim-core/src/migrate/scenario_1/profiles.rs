//! The built-in cost profiles that charged per key. Each gives way to the profile of today's client that is nearest to it.

use super::key::{OldKey, Rewritten};
use sim_model::keys::tree::{Node, TreeValue};

const SUCCESSORS: [(&str, &str); 9] = [
    ("besu-2026", "besu-trie-2026"),
    ("disk-2026", "reth-trie-2026"),
    ("erigon-2026", "erigon-trie-2026"),
    ("ethrex-2026", "ethrex-trie-2026"),
    ("geth-2026", "geth-trie-2026"),
    ("nethermind-2026", "nethermind-trie-2026"),
    ("reth-2026", "reth-trie-2026"),
    ("revm43-blocks-2026", "reth-trie-2026"),
    ("revm43-memory-2026", "reth-trie-2026"),
];

const EFFECT: &str = "the profiles that charge per key are no longer built in, and a client that follows the trie takes other \
                      times; a profile file with the old name as its `base` keeps the old costs";

fn successor(name: &str) -> Option<&'static str> {
    SUCCESSORS.iter().find(|(old, _)| *old == name).map(|(_, new)| *new)
}

pub(super) fn rewrite(old: &OldKey<'_>) -> Option<Rewritten> {
    if let Some(client) = old.path.strip_prefix("nodes.clients.") {
        let path = format!("nodes.clients.{}", successor(client)?);
        return Some(Rewritten::to(path, old.value.clone()).with_effect(EFFECT));
    }
    if old.is("execution.profile") || old.is("rollups.*.execution.profile") {
        return Some(Rewritten::to(old.path, renamed(old.value)?).with_effect(EFFECT));
    }
    // A selector follows the name of its client.
    let selector = if old.path.ends_with(".client") { renamed(old.value) } else { selecting(old.value) };
    Some(Rewritten::to(old.path, selector?))
}

fn renamed(name: &Node) -> Option<Node> {
    Some(Node::new(TreeValue::Text(successor(name.as_text()?)?.to_owned()), name.span))
}

/// A choice such as `Kill(Client("geth-2026"))`, with the successor of its client.
fn selecting(choice: &Node) -> Option<Node> {
    let TreeValue::Variant(name, Some(inner)) = &choice.value else { return None };
    let inner = if name == "Client" { renamed(inner) } else { selecting(inner) }?;
    Some(Node::new(TreeValue::Variant(name.clone(), Some(Box::new(inner))), choice.span))
}
