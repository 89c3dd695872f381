//! The connections of a network, from an edge list, GraphML or GML, matched with the nodes of the scenario.

use super::edge_list::{EdgeList, Named};
use super::graph::Graph;
use super::node_ids::{IdColumn, NodeIds};
use super::table::number::excerpt;
use super::table::{ParseError, error_at};
use super::table_file::{TableKind, TableName};
use super::{Library, LoadError};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::model::limits;
use std::collections::BTreeMap;

/// The longest edge list that is read: the maximum number of edges, on ordinary lines.
const EDGES_MAX_BYTES: u64 = 4 << 30;
const TABLE: TableKind = TableKind::new(None, "from to");

/// The connections of a file.
struct Connections {
    /// Each once, with the lower node first, sorted.
    edges: Vec<(u32, u32)>,
    /// What was read, and how the nodes were identified.
    summary: String,
}

impl Connections {
    fn new(mut edges: Vec<(u32, u32)>, summary: String) -> Self {
        edges.cold_sort();
        edges.dedup();
        Self { edges, summary }
    }
}

/// The scenario's table of nodes.
struct Table<'a> {
    file: &'a str,
    ids: NodeIds,
}

impl Library {
    /// Edges of a graph, each once and in order, with its nodes numbered from 0.
    pub fn edges(&self, name: &str, nodes: u64) -> Result<Vec<(u32, u32)>, LoadError> {
        self.connections(name, nodes, None)
    }

    /// As [`Library::edges`]; the file may refer to the nodes by their ids in `table`.
    pub(crate) fn connections(
        &self,
        name: &str,
        nodes: u64,
        table: Option<&str>,
    ) -> Result<Vec<(u32, u32)>, LoadError> {
        let Connections { edges, summary } = self.read_connections(name, nodes, table)?;
        self.note_columns(name, &summary);
        Ok(edges)
    }

    fn read_connections(
        &self,
        name: &str,
        nodes: u64,
        table: Option<&str>,
    ) -> Result<Connections, LoadError> {
        let parts = TableName::of(name);
        let (named, text) = (&parts.columns(&TABLE)?, self.table_text(parts.file, EDGES_MAX_BYTES)?);
        let in_file = |error: ParseError| LoadError::in_file(name, &error);
        if !named.is_empty() {
            EdgeList::check_named(&text, named).map_err(in_file)?;
        }
        let table = table.map(|file| self.node_ids(file).map(|ids| Table { file, ids })).transpose()?;
        if let Some(graph) = Graph::read(&text).map_err(in_file)? {
            return identified(graph, nodes, table.as_ref()).map_err(in_file);
        }
        // Numbers in the list may be ids of the table, which need not count from 0.
        let has_own_ids = table.as_ref().is_some_and(|t| t.ids.first != Some(0) && !t.ids.columns.is_empty());
        let has_numeric_ids = has_own_ids
            && table
                .iter()
                .flat_map(|t| &t.ids.columns)
                .any(|c| c.values.iter().any(|id| id.parse::<u64>().is_ok()));
        let by_number = numbered(name, &text, named, nodes, has_numeric_ids);
        if by_number.is_ok() && !has_own_ids {
            return by_number;
        }
        let graph = match Graph::of_edge_list(&text, named) {
            Ok(graph) => graph,
            Err(error) => {
                // The reader that got further has understood the file.
                let other = each_numbered_edge(&text, named, |_, _| Ok(())).err();
                return if other.is_some_and(|other| other.line < error.line) {
                    Err(in_file(error))
                } else {
                    by_number
                };
            }
        };
        let ids = || graph.nodes.rows.iter().map(|row| &*row[0].text);
        // A few names among numbers are typos.
        let is_named = ids().filter(|id| id.parse::<f64>().is_ok()).count() * 2 < ids().count();
        if !is_named && !has_numeric_ids {
            return by_number;
        }
        identified(graph, nodes, table.as_ref())
            .or_else(|error| by_number.ok().filter(|_| !is_named).ok_or_else(|| in_file(error)))
    }
}

/// Hands each edge of a list with node numbers to `take`, with its byte offset, and returns the summary of the columns.
fn each_numbered_edge(
    text: &str,
    named: &Named<'_>,
    mut take: impl FnMut((u32, u32), usize) -> Result<(), ParseError>,
) -> Result<String, ParseError> {
    let mut list = EdgeList::of_numbers(text, named)?;
    while let Some([a, b]) = list.next_edge()? {
        take((list.node_number(&a)?, list.node_number(&b)?), a.at)?;
    }
    Ok(list.summary())
}

/// An edge list with node numbers. They count from the lowest if they span all nodes, unless they could be mistyped ids of a table.
fn numbered(
    name: &str,
    text: &str,
    named: &Named<'_>,
    nodes: u64,
    has_numeric_ids: bool,
) -> Result<Connections, LoadError> {
    let mut edges: Vec<(u32, u32)> = Vec::new();
    let (mut beyond, mut least, mut most) = (None, u64::MAX, 0);
    let take = |(a, b): (u32, u32), at| {
        if a == b {
            return Err(error_at(text, at, format!("node {a} is connected with itself")));
        }
        if edges.len() as u64 >= limits::EDGES_MAX {
            return Err(error_at(text, at, format!("more than {} connections", limits::EDGES_MAX)));
        }
        let (low, high) = (u64::from(a.min(b)), u64::from(a.max(b)));
        (least, most) = (least.min(low), most.max(high));
        // Whether that is an error depends on the rest of the file.
        if beyond.is_none() && high >= nodes {
            beyond = Some((at, high));
        }
        edges.push((a.min(b), a.max(b)));
        Ok(())
    };
    let columns = each_numbered_edge(text, named, take).map_err(|error| LoadError::in_file(name, &error))?;
    if edges.is_empty() {
        return Err(LoadError::new(format!("`{name}` holds no connection")));
    }
    let first = if most - least + 1 == nodes && !has_numeric_ids { least as u32 } else { 0 };
    if let Some((at, node)) = beyond.filter(|_| first == 0) {
        let problem = format!("node {node} does not exist: there are {nodes}, from 0");
        return Err(LoadError::in_file(name, &error_at(text, at, problem)));
    }
    if first == 0 && least == 1 {
        let problem =
            format!("the numbers run from 1 to {most}, so one of the {nodes} nodes has no connection");
        return Err(LoadError::in_file(name, &error_at(text, 0, problem)));
    }
    for (a, b) in &mut edges {
        (*a, *b) = (*a - first, *b - first);
    }
    Ok(Connections::new(edges, format!("{columns}; nodes are counted from {first}")))
}

/// The connections of a graph whose nodes have ids.
fn identified(
    mut graph: Graph<'_>,
    nodes: u64,
    table: Option<&Table<'_>>,
) -> Result<Connections, ParseError> {
    if let Some(error) = graph.self_loop.take() {
        return Err(error);
    }
    if graph.edges.is_empty() {
        return Err(graph.nodes.error(None, "the graph holds no connection"));
    }
    let graph_ids = NodeIds::read(&mut graph.nodes)?;
    let count = graph_ids.rows.len();
    let cell = |node: usize| graph.nodes.rows[graph_ids.rows[node]].first();
    let matched = table.map(|table| matched(&graph_ids, table)).transpose();
    let (numbers, how) = match matched
        .map_err(|(node, problem)| graph.nodes.error(cell(node), problem))?
        .flatten()
    {
        Some(matched) => matched,
        None if count as u64 != nodes => {
            let first = excerpt(&graph.nodes.rows[0][0].text);
            let problem = format!(
                "the file has {count} nodes, beginning with `{first}`, but the scenario has {nodes} (`nodes.count`)"
            );
            return Err(graph.nodes.error(None, problem));
        }
        None => {
            let order = if graph_ids.first.is_some() {
                &graph_ids.columns[0].heading
            } else {
                "their first appearance"
            };
            ((0..count as u32).collect(), format!("nodes are in the order of {order}"))
        }
    };
    let mut of_row = vec![0; count];
    for (row, number) in graph_ids.rows.iter().zip(numbers) {
        of_row[*row] = number;
    }
    let ends = graph.edges.iter().map(|(a, b)| (of_row[*a as usize], of_row[*b as usize]));
    let attributes = graph.nodes.quoted(graph.nodes.ignored());
    let unread = if attributes.is_empty() {
        attributes
    } else {
        format!("; node attributes count only if `nodes.from` names this file: {attributes}")
    };
    Ok(Connections::new(
        ends.map(|(a, b)| (a.min(b), a.max(b))).collect(),
        format!("{}; {how}{unread}", graph.summary),
    ))
}

/// A node of a graph that cannot be matched with the table, and why.
type Unmatched = (usize, String);

/// The table's number for each node of a graph, and how it was found; `None` if both simply count their nodes.
fn matched(graph_ids: &NodeIds, table: &Table<'_>) -> Result<Option<(Vec<u32>, String)>, Unmatched> {
    let mut failure: Option<(usize, Unmatched)> = None;
    // Names come first: accompanying numbers are often only positions in the file.
    for by_number in [false, true] {
        for ours in graph_ids.columns.iter().filter(|column| column.is_numeric == by_number) {
            for theirs in &table.ids.columns {
                match look_up(ours, theirs, table.file) {
                    Ok(numbers) => {
                        return Ok(Some((
                            numbers,
                            format!("nodes are matched with {} of {}", theirs.heading, table.file),
                        )));
                    }
                    Err((known_count, why))
                        if failure.as_ref().is_none_or(|(most, _)| known_count > *most) =>
                    {
                        failure = Some((known_count, why))
                    }
                    Err(_) => {}
                }
            }
        }
        // Some ids are in the table and some are not: the files do not belong together.
        if let Some((_, why)) =
            failure.take_if(|(known_count, _)| (1..graph_ids.rows.len()).contains(known_count))
        {
            return Err(why);
        }
    }
    // igraph calls its nodes `n0`, `n1` and so on.
    let counts =
        |column: &IdColumn| column.values.iter().enumerate().all(|(node, id)| *id == format!("n{node}"));
    if graph_ids.first.is_some() || graph_ids.columns.iter().all(counts) {
        return Ok(None);
    }
    let no_ids = || {
        (0, format!("the nodes have names here, but {} has no column `id` to match them with", table.file))
    };
    Err(failure.map_or_else(no_ids, |(_, why)| why))
}

/// The position in `theirs` of each of our ids; or how many of them occur there, and the first that has no node of its own.
fn look_up(ours: &IdColumn, theirs: &IdColumn, file: &str) -> Result<Vec<u32>, (usize, Unmatched)> {
    let mut nodes: BTreeMap<&str, Option<u32>> = BTreeMap::new();
    for (node, id) in (0..).zip(&theirs.values) {
        nodes.entry(id).and_modify(|node| *node = None).or_insert(Some(node));
    }
    let known_count = ours.values.iter().filter(|id| nodes.contains_key(id.as_str())).count();
    let number = |(node, id): (usize, &String)| {
        let problem = match nodes.get_mut(id.as_str()).map(Option::take) {
            Some(Some(number)) => return Ok(number),
            Some(None) => "does not identify a single node in",
            None => "is not in",
        };
        Err((known_count, (node, format!("`{}` {problem} {} of {file}", excerpt(id), theirs.heading))))
    };
    ours.values.iter().enumerate().map(number).collect()
}
