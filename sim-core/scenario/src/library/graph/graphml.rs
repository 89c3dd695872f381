//! GraphML, as networkx, igraph and Gephi write it. Nested graphs and hyperedges are refused.

use super::{Graph, Node, check_size, summary};
use crate::library::table::number::excerpt;
use crate::library::table::{ParseError, TextCell, error_at};
use roxmltree::{Document, Node as Element};
use std::collections::{BTreeMap, BTreeSet};

/// The longest default value: every node gets a copy.
const DEFAULT_MAX_BYTES: usize = 256;

pub(super) fn read(text: &str) -> Result<Graph<'_>, ParseError> {
    // The parser refuses a DTD, so entities can neither expand nor name other files.
    let document = Document::parse(text).map_err(|error| ParseError {
        line: error.pos().row as usize,
        column: error.pos().col as usize,
        problem: format!("this is XML, but not valid GraphML: {error}"),
    })?;
    let root = document.root_element();
    let graph = only_graph(root)?;
    let (mut names, mut defaults, mut of_edges) = (BTreeMap::new(), BTreeMap::new(), BTreeSet::new());
    for key in children(root, "key") {
        let id = attribute(key, "id")?.text;
        let name = excerpt(key.attribute("attr.name").unwrap_or(&id));
        let domain = key.attribute("for").unwrap_or("all");
        if matches!(domain, "edge" | "all") {
            of_edges.insert(name.clone());
        }
        if !matches!(domain, "node" | "all") {
            continue;
        }
        if let Some(default) = children(key, "default").next().map(content) {
            if default.text.len() > DEFAULT_MAX_BYTES {
                return Err(error(key, format!("the default of `{name}` is over {DEFAULT_MAX_BYTES} bytes")));
            }
            defaults.insert(name.clone(), default);
        }
        if names.insert(id, name).is_some() {
            return Err(error(key, "an earlier key has the same id"));
        }
    }
    check_size(text, children(graph, "node").count(), names.len())?;
    let mut nodes = Vec::new();
    for node in children(graph, "node") {
        let (mut attributes, mut unset) = (Vec::new(), defaults.clone());
        for data in children(node, "data") {
            let key = attribute(data, "key")?.text;
            let undeclared = || error(data, format!("the key `{}` is not declared for nodes", excerpt(&key)));
            let name = names.get(&key).ok_or_else(undeclared)?;
            unset.remove(name);
            attributes.push((name.clone(), content(data)));
        }
        attributes.extend(unset);
        nodes.push(Node { id: attribute(node, "id")?, attributes });
    }
    let ends = |edge| Ok([attribute(edge, "source")?, attribute(edge, "target")?]);
    let edges = children(graph, "edge").map(ends).collect::<Result<Vec<_>, ParseError>>()?;
    Graph::declared(text, nodes, &edges, summary("GraphML edges", of_edges.iter().map(String::as_str)))
}

fn only_graph<'a, 't>(root: Element<'a, 't>) -> Result<Element<'a, 't>, ParseError> {
    if !root.has_tag_name("graphml") {
        let name = excerpt(root.tag_name().name());
        return Err(error(
            root,
            format!("this is XML with the root `{name}`; export it as GraphML, GML or CSV"),
        ));
    }
    let graph = children(root, "graph").next().ok_or_else(|| error(root, "there is no `graph` element"))?;
    if let Some(other) = root.descendants().find(|other| other.has_tag_name("graph") && *other != graph) {
        return Err(error(other, "this is a second or nested graph; export a single flat graph"));
    }
    let is_known =
        |child: &Element<'_, '_>| matches!(child.tag_name().name(), "node" | "edge" | "data" | "desc");
    match graph.children().filter(Element::is_element).find(|child| !is_known(child)) {
        Some(other) => {
            Err(error(other, format!("`{}` elements are not supported", excerpt(other.tag_name().name()))))
        }
        None => Ok(graph),
    }
}

fn children<'a, 't>(parent: Element<'a, 't>, name: &'static str) -> impl Iterator<Item = Element<'a, 't>> {
    parent.children().filter(move |child| child.has_tag_name(name))
}

fn attribute(element: Element<'_, '_>, name: &str) -> Result<TextCell<'static>, ParseError> {
    let missing = || error(element, format!("this `{}` has no `{name}`", element.tag_name().name()));
    let value = element.attribute(name).ok_or_else(missing)?;
    Ok(TextCell { text: value.trim().to_owned().into(), at: element.range().start })
}

fn content(element: Element<'_, '_>) -> TextCell<'static> {
    let text: String = element.children().filter(Element::is_text).filter_map(|part| part.text()).collect();
    TextCell { text: text.trim().to_owned().into(), at: element.range().start }
}

fn error(element: Element<'_, '_>, problem: impl Into<String>) -> ParseError {
    error_at(element.document().input_text(), element.range().start, problem)
}
