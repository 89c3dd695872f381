//! How scenarios name extensions: like built-in choices, as in `consensus: Simplex(timeout: "1 s")`.
//!
//! The `Spec` types know only the built-in choices. An extension is hidden from them and read from the tree instead.

use super::de::from_node;
use super::error::ScenarioError;
use super::registry::{self, ExtensionKind, RegisteredExtension};
use super::resolve::Context;
use super::spec::{ProtocolsSpec, Spec};
use super::tree::Sources;
use schemars::SchemaGenerator;
use serde::de::DeserializeOwned;
use serde_json::json;
use sim_model::kernel::ExtensionPlan;
use sim_model::keys::Declared;
use sim_model::keys::group::with;
use sim_model::keys::tree::{Node, Span, TreeValue};
use std::sync::{Arc, Mutex, PoisonError};

impl ExtensionKind {
    /// The kind of extension that is allowed at a path.
    fn at(path: &str) -> Option<Self> {
        match path.split('.').collect::<Vec<_>>()[..] {
            ["consensus"] | ["chains", _, "consensus"] => Some(Self::Consensus),
            ["workload"] | ["chains", _, "workload"] => Some(Self::Workload),
            ["network", "gossip"] => Some(Self::Dissemination),
            ["network", "protocols", topic] if ProtocolsSpec::table().names.contains(&topic) => {
                Some(Self::Dissemination)
            }
            _ => None,
        }
    }

    /// The name of its choices in the schema.
    fn definition(self) -> &'static str {
        match self {
            Self::Consensus => "ConsensusSpec",
            Self::Dissemination => "GossipSpec",
            Self::Workload => "WorkloadSpec",
        }
    }
}

pub(super) fn is_built_in(kind: ExtensionKind, name: &str) -> bool {
    let schema = schemars::schema_for!(Spec).to_value();
    let mut choices = schema["$defs"][kind.definition()]["oneOf"].as_array().into_iter().flatten();
    choices.any(|choice| choice["const"] == name || choice["properties"].get(name).is_some())
}

/// The schema of scenarios, with the registered extensions among the choices.
pub fn schema() -> Arc<serde_json::Value> {
    // `find` asks for it several times per run. Extensions are only ever added, so their number shows whether it is current.
    static LATEST: Mutex<Option<(usize, Arc<serde_json::Value>)>> = Mutex::new(None);
    let (registered, mut latest) =
        (registry::registered(), LATEST.lock().unwrap_or_else(PoisonError::into_inner));
    latest.take_if(|(count, _)| *count != registered);
    Arc::clone(&latest.get_or_insert_with(|| (registered, Arc::new(generate(registry::entries())))).1)
}

fn generate(entries: Vec<RegisteredExtension>) -> serde_json::Value {
    let mut generator = SchemaGenerator::default();
    let choices: Vec<_> =
        entries.into_iter().map(|entry| ((entry.schema)(&mut generator).to_value(), entry)).collect();
    let mut schema = generator.into_root_schema_for::<Spec>().to_value();
    for (parameters, RegisteredExtension { kind, name, .. }) in choices {
        let description = parameters.get("description").cloned().unwrap_or_else(|| json!("An extension."));
        let choice = json!({ "description": description, "type": "object", "properties": { name: parameters }, "required": [name], "additionalProperties": false });
        schema["$defs"][kind.definition()]["oneOf"].as_array_mut().expect("a list of choices").push(choice);
    }
    schema
}

/// The name and the parameters of a choice, in any of the forms in which it can be written.
fn choice(node: &Node) -> Option<(&str, Option<&Node>)> {
    match &node.value {
        TreeValue::Variant(name, parameters) => Some((name, parameters.as_deref())),
        TreeValue::Text(name) => Some((name, None)),
        TreeValue::Map(entries) if entries.len() == 1 => Some((&entries[0].key, Some(&entries[0].value))),
        _ => None,
    }
}

/// The extension that a node at `path` names, and its parameters if it has any.
fn named<'n>(
    entries: &[RegisteredExtension],
    path: &str,
    node: &'n Node,
) -> Option<(RegisteredExtension, Option<&'n Node>)> {
    let (name, parameters) = choice(node)?;
    let entry =
        entries.iter().find(|entry| entry.name == name && Some(entry.kind) == ExtensionKind::at(path))?;
    Some((entry.clone(), parameters))
}

/// Replaces every extension by a built-in choice that needs no parameters.
fn hide(entries: &[RegisteredExtension], path: &str, node: &mut Node) {
    if let Some((entry, _)) = named(entries, path, node) {
        let stand_in = match entry.kind {
            ExtensionKind::Consensus => "Slots",
            ExtensionKind::Dissemination => "Flood",
            ExtensionKind::Workload => "Empty",
        };
        let parameters = (entry.kind == ExtensionKind::Consensus)
            .then(|| Box::new(Node::new(TreeValue::Map(Vec::new()), node.span)));
        node.value = TreeValue::Variant(stand_in.to_owned(), parameters);
        return;
    }
    let below = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
    match &mut node.value {
        TreeValue::Map(children) => {
            children.iter_mut().for_each(|entry| hide(entries, &below(&entry.key), &mut entry.value))
        }
        TreeValue::List(items) => {
            items.iter_mut().enumerate().for_each(|(at, item)| hide(entries, &below(&at.to_string()), item))
        }
        _ => {}
    }
}

/// Reads the built-in part of a scenario, or of the further chain at `prefix`.
pub fn spec<T: DeserializeOwned>(tree: &Node, sources: &Sources, prefix: &str) -> Result<T, ScenarioError> {
    let entries = registry::entries();
    let mut hidden = tree.clone();
    hide(&entries, prefix, &mut hidden);
    from_node(&hidden, sources, prefix).map_err(|error| {
        let details = error.details().clone();
        let below_prefix = details.path.strip_prefix(prefix).unwrap_or(&details.path).trim_start_matches('.');
        // Only the error about an unknown choice lists alternatives that lack the written name.
        let is_unknown =
            |name: &&str| !details.allowed.is_empty() && details.allowed.iter().all(|known| known != name);
        let unknown = hidden.find(below_prefix).and_then(choice).map(|(name, _)| name).filter(is_unknown);
        let (Some(kind), Some(unknown)) = (ExtensionKind::at(&details.path), unknown) else { return error };
        let registered = entries.iter().filter(|entry| entry.kind == kind).map(|entry| entry.name);
        let error = error.allowed(unknown, details.allowed.iter().map(String::as_str).chain(registered));
        match error.details().suggestion {
            Some(_) => error,
            None => error.help("if it is an extension, run the scenario with the program that registers it"),
        }
    })
}

/// The extension at a path, if the scenario names one there, with parameters that it accepts.
pub(super) fn resolve(context: &Context<'_>, path: &str) -> Result<Option<ExtensionPlan>, ScenarioError> {
    Ok(with_timeout(context, path)?.map(|(extension, _)| extension))
}

/// The same with the timeout in ns, if it is a consensus protocol.
pub(super) fn with_timeout(
    context: &Context<'_>,
    path: &str,
) -> Result<Option<(ExtensionPlan, Option<u64>)>, ScenarioError> {
    let Some(node) = context.tree.find(path) else { return Ok(None) };
    let Some((entry, parameters)) = named(&registry::entries(), path, node) else { return Ok(None) };
    let none = Node::new(TreeValue::Map(Vec::new()), node.span);
    let parameters = parameters.filter(|given| given.value != TreeValue::Null).unwrap_or(&none);
    let parameters = (entry.read)(parameters, context.sources, &context.full(path))?;
    let timeout_ns = (entry.check)(&parameters)
        .map_err(|problem| context.error(path, format!("{}: {problem}", entry.name)))?;
    Ok(Some((ExtensionPlan::new(entry.name, entry.version, parameters), timeout_ns)))
}

/// An extension as a scenario writes it.
pub(super) fn written(extension: &ExtensionPlan) -> Node {
    let parameters = super::reader::read(&extension.parameters.to_string(), 0);
    with(&extension.name, parameters.unwrap_or_else(|_| Node::new(TreeValue::Null, Span::default())))
}
