//! Graph files whose nodes have identifiers: GraphML, GML, and edge lists with peer ids.
//!
//! In GML, `label` identifies the nodes if it is unique, and otherwise `id`.

mod gml;
mod graphml;

use super::edge_list::{EdgeList, Named};
use super::node_ids::canonical;
use super::sheet::Sheet;
use super::table::number::excerpt;
use super::table::{ParseError, TextCell, error_at};
use sim_model::model::limits;
use std::collections::BTreeMap;

/// The longest GraphML or GML file: it is parsed in memory, which takes several times its size.
pub(super) const GRAPH_MAX_BYTES: u64 = 256 << 20;
/// The most nodes times attributes: about 600 MB as a table.
const CELLS_MAX: usize = 20_000_000;
/// The most distinct node attributes.
const ATTRIBUTES_MAX: usize = 1_000;

/// A graph, with its nodes as a table.
pub(super) struct Graph<'t> {
    /// A row for each node; the first column identifies it.
    pub nodes: Sheet<'t>,
    /// Pairs of rows.
    pub edges: Vec<(u32, u32)>,
    /// The first edge from a node to itself, which only a topology has to refuse.
    pub self_loop: Option<ParseError>,
    /// What the edges were read from, and what was ignored.
    pub summary: String,
}

/// A node as a file declares it.
struct Node<'t> {
    id: TextCell<'t>,
    attributes: Vec<(String, TextCell<'t>)>,
}

impl<'t> Graph<'t> {
    /// Reads GraphML or GML; `None` if the text is neither.
    pub fn read(text: &'t str) -> Result<Option<Self>, ParseError> {
        let is_xml = text.trim_start().starts_with('<');
        if !is_xml && !gml::is_gml(text) {
            return Ok(None);
        }
        if text.len() as u64 > GRAPH_MAX_BYTES {
            let problem =
                format!("the graph is over {} MiB; export it as an edge list", GRAPH_MAX_BYTES >> 20);
            return Err(error_at(text, 0, problem));
        }
        if is_xml { graphml::read(text) } else { gml::read(text) }.map(Some)
    }

    /// Reads an edge list that names its nodes, which are in the order in which they first appear.
    pub fn of_edge_list(text: &'t str, named: &Named<'_>) -> Result<Self, ParseError> {
        let mut list = EdgeList::of_names(text, named)?;
        let nodes = Sheet::of(text, vec!["id".to_owned()], Vec::new());
        let mut graph = Self { nodes, edges: Vec::new(), self_loop: None, summary: list.summary() };
        let mut row_of = BTreeMap::<String, u32>::new();
        while let Some(ends) = list.next_edge()? {
            if graph.edges.len() as u64 >= limits::EDGES_MAX || row_of.len() as u64 > limits::NODES_MAX {
                let problem =
                    format!("more than {} connections or {} nodes", limits::EDGES_MAX, limits::NODES_MAX);
                return Err(error_at(text, ends[0].at, problem));
            }
            let [source, target] = ends.each_ref().map(|cell| {
                let (id, next) = (canonical(&cell.text), row_of.len() as u32);
                *row_of.entry(id.to_owned()).or_insert_with(|| {
                    graph.nodes.rows.push(vec![TextCell { text: id.to_owned().into(), at: cell.at }]);
                    next
                })
            });
            graph.connect(source, target, &ends[0]);
        }
        Ok(graph)
    }

    /// A graph of declared nodes, whose ids the edges refer to.
    fn declared(
        text: &'t str,
        nodes: Vec<Node<'t>>,
        edges: &[[TextCell<'_>; 2]],
        summary: String,
    ) -> Result<Self, ParseError> {
        let mut row_of: BTreeMap<String, u32> = BTreeMap::new();
        let (mut headings, mut rows) = (vec!["id".to_owned()], Vec::new());
        for (row, Node { id, attributes }) in (0..).zip(nodes) {
            let at = id.at;
            if row_of.insert(id.text.to_string(), row).is_some() {
                return Err(error_at(text, at, format!("two nodes have the id `{}`", excerpt(&id.text))));
            }
            let mut cells = vec![id];
            for (name, value) in attributes {
                let known = (1..headings.len()).find(|column| headings[*column] == name);
                let column = known.unwrap_or(headings.len());
                headings.extend(known.is_none().then_some(name));
                check_size(text, rows.len(), headings.len())?;
                cells.resize(cells.len().max(column + 1), TextCell { text: "".into(), at });
                // A repeated attribute is a list, which no column that we read accepts.
                cells[column] = match &cells[column] {
                    before if before.is_empty() => value,
                    before => TextCell {
                        text: format!("{} | {}", excerpt(&before.text), value.text).into(),
                        at: value.at,
                    },
                };
            }
            rows.push(cells);
        }
        if rows.is_empty() {
            return Err(error_at(text, 0, "the graph has no nodes"));
        }
        let mut graph =
            Self { nodes: Sheet::of(text, headings, rows), edges: Vec::new(), self_loop: None, summary };
        let row = |end: &TextCell<'_>| {
            let unknown = || format!("the edge refers to `{}`, but no node has that id", excerpt(&end.text));
            row_of.get(&*end.text).copied().ok_or_else(|| error_at(text, end.at, unknown()))
        };
        for [source, target] in edges {
            graph.connect(row(source)?, row(target)?, source);
        }
        Ok(graph)
    }

    fn connect(&mut self, a: u32, b: u32, source: &TextCell<'_>) {
        if a == b && self.self_loop.is_none() {
            let problem = format!("node {} is connected with itself", excerpt(&source.text));
            self.self_loop = Some(self.nodes.error(Some(source), problem));
        }
        self.edges.push((a, b));
    }
}

fn check_size(text: &str, nodes: usize, attributes: usize) -> Result<(), ParseError> {
    if attributes > ATTRIBUTES_MAX || nodes * attributes > CELLS_MAX {
        return Err(error_at(
            text,
            0,
            "the nodes have too many attributes; export only those that are needed",
        ));
    }
    Ok(())
}

/// What the edges were read from, with the edge attributes or columns that were ignored.
pub(super) fn summary<'a>(source: &str, ignored: impl IntoIterator<Item = &'a str>) -> String {
    let ignored: Vec<String> = ignored.into_iter().map(|name| format!("`{}`", excerpt(name))).collect();
    let ignored = if ignored.is_empty() { "none".to_owned() } else { ignored.join(", ") };
    format!("{source} as connections; ignored: {ignored}")
}
