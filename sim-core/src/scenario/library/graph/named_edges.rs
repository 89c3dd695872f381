//! Edge lists that name their nodes, for example by peer id.

use super::{Graph, summary};
use crate::net::separated::heading::{self, plain};
use crate::net::separated::number::is_word;
use crate::net::separated::{Cell, ParseError, Rows};
use crate::net::topology::edge_list::{Headings, check_format, check_rest};
use crate::scenario::library::columns::has;
use crate::scenario::library::node_ids::canonical;
use crate::scenario::library::sheet::{Sheet, width};
use crate::scenario::limits;
use std::collections::BTreeMap;

/// The start of an edge list.
struct Start<'t> {
    /// At the first edge.
    rows: Rows<'t>,
    headings: Option<Headings>,
}

impl<'t> Start<'t> {
    fn of(text: &'t str) -> Result<Self, ParseError> {
        let (mut top, mut cells) = (Rows::new(text), Vec::new());
        top.comments_in_rows = true;
        let mut rows = top.clone();
        // A title has a single cell.
        while rows.next_row(&mut cells)? && width(&cells) == 1 {}
        let names: Vec<String> = cells[..width(&cells)].iter().map(|cell| cell.text.to_string()).collect();
        let column = |list| names.iter().position(|name| has(list, &plain(name)));
        let crawled =
            column("peer peerid node nodeid id").zip(column("neighbor neighbour neighborid neighbourid"));
        let Some((a, b)) = heading::ends(&names).or(crawled).filter(|(a, _)| is_word(&names[*a])) else {
            return Ok(Self { rows: top, headings: None });
        };
        // Labels in other columns may hold anything.
        rows.comments_in_rows = names.len() == 2;
        // `node1,node2` may be headings or an edge. In a connected graph, one end of an edge has another edge.
        let mut below = rows.clone();
        while below.next_row(&mut cells)? {
            if [a, b]
                .iter()
                .filter_map(|end| cells.get(*end))
                .any(|c| c.text == names[a] || c.text == names[b])
            {
                return Ok(Self { rows: top, headings: None });
            }
        }
        Ok(Self { rows, headings: Some((names, a, b)) })
    }
}

/// Which columns of an edge list were read.
pub(in crate::scenario::library) fn columns(headings: Option<&Headings>) -> String {
    let Some((names, a, b)) = headings else {
        return "the first two columns as connections; ignored: any weights or attributes".to_owned();
    };
    let others =
        names.iter().enumerate().filter(|(column, name)| column != a && column != b && !name.is_empty());
    summary(&format!("`{}` and `{}`", names[*a], names[*b]), others.map(|(_, name)| name.as_str()))
}

/// Reads an edge list; the nodes are in the order in which they first appear.
pub(in crate::scenario::library) fn read(text: &str) -> Result<Graph<'_>, ParseError> {
    check_format(text)?;
    let start = Start::of(text)?;
    let nodes = Sheet::of(text, vec!["id".to_owned()], Vec::new());
    let mut graph =
        Graph { nodes, edges: Vec::new(), self_loop: None, summary: columns(start.headings.as_ref()) };
    let Start { mut rows, headings } = start;
    let (a, b) = headings.as_ref().map_or((0, 1), |(_, a, b)| (*a, *b));
    let (mut cells, mut row_of) = (Vec::new(), BTreeMap::<String, u32>::new());
    let mut expected = headings.as_ref().map(|(names, ..)| names.len());
    while rows.next_row(&mut cells)? {
        cells.truncate(width(&cells));
        let (at, count, expected) = (cells[0].at, cells.len(), *expected.get_or_insert(cells.len()));
        if count > expected || (count < expected && headings.is_none()) {
            return Err(
                rows.error(at, format!("the lines above have {expected} values, and this one has {count}"))
            );
        }
        if headings.is_none() {
            check_rest(&rows, &cells)?;
        }
        if graph.edges.len() as u64 >= limits::EDGES_MAX || row_of.len() as u64 > limits::NODES_MAX {
            let problem =
                format!("more than {} connections or {} nodes", limits::EDGES_MAX, limits::NODES_MAX);
            return Err(rows.error(at, problem));
        }
        let mut end = |column: usize| {
            let Some(cell) = cells.get(column).filter(|cell| !cell.is_empty()) else {
                return Err(rows.error(at, format!("column {} names no node", column + 1)));
            };
            let (id, next) = (canonical(&cell.text), row_of.len() as u32);
            Ok(*row_of.entry(id.to_owned()).or_insert_with(|| {
                graph.nodes.rows.push(vec![Cell { text: id.to_owned().into(), at: cell.at }]);
                next
            }))
        };
        let (source, target) = (end(a)?, end(b)?);
        graph.connect(source, target, &cells[a]);
    }
    Ok(graph)
}
