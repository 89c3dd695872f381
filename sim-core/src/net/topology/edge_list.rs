//! Edge lists as graph libraries, spreadsheets and users write them.
//!
//! One edge per line. With a heading that names them (`Source,Target,...`), the nodes are in those columns; else in
//! the first two, and a weight or attributes may follow. Weights and attributes are left out: an edge is there or
//! not. A first line is a heading only if it consists of words; a number with a typo in it is an error.

use super::TopologyError;
use crate::net::separated::number::{Numbers, as_digits, excerpt, is_word};
use crate::net::separated::{Cell, ParseError, Rows, error_at, heading};

/// An edge as it appears in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The node named first.
    pub a: u32,
    /// The other.
    pub b: u32,
    /// Its byte offset in the text, for [`error_at`].
    pub at: usize,
}

/// The columns of the two nodes in a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Columns {
    /// No row was read yet.
    Open,
    /// First and second, in rows of `width` cells.
    First { width: usize },
    /// Where the heading names them.
    Named(usize, usize),
}

/// Hands every edge of a text to `take`, in its order.
///
/// # Errors
/// The first entry that is not an edge, with its position, or an error of `take`.
pub fn each_edge(text: &str, take: impl FnMut(Edge) -> Result<(), ParseError>) -> Result<(), ParseError> {
    each_edge_with_headings(text, take).map(|_| ())
}

/// The headings of an edge list, with the columns of the two ends.
pub(crate) type Headings = (Vec<String>, usize, usize);

/// As [`each_edge`]; returns the headings if they named the ends.
pub(crate) fn each_edge_with_headings(
    text: &str,
    mut take: impl FnMut(Edge) -> Result<(), ParseError>,
) -> Result<Option<Headings>, ParseError> {
    check_format(text)?;
    let mut named = None;
    let mut rows = Rows::new(text);
    rows.comments_in_rows = true;
    let mut numbers = Numbers::new(rows.separator());
    let (mut columns, mut cells, mut words) = (Columns::Open, Vec::new(), None);
    loop {
        rows.skip_to_row();
        // Most lines are two numbers and nothing else; how they are separated may differ from line to line.
        if !matches!(columns, Columns::Named(..))
            && let Some((a, b)) = plain_pair(rows.line())
        {
            let at = rows.at();
            columns = same_width(&rows, columns, 2, at)?;
            take(Edge { a, b, at })?;
            rows.skip_line();
            continue;
        }
        if !rows.next_row(&mut cells)? {
            break;
        }
        while cells.last().is_some_and(Cell::is_empty) {
            cells.pop();
        }
        let at = cells.iter().find(|cell| !cell.is_empty()).map_or(0, |cell| cell.at);
        if columns == Columns::Open {
            let headings: Vec<&str> = cells.iter().map(|cell| &*cell.text).collect();
            if headings.iter().all(|heading| heading.is_empty() || is_word(heading)) {
                words = words.or(Some((at, excerpt(headings.first().unwrap_or(&"")))));
                let ends = heading::ends(&headings);
                named = ends.map(|(a, b)| (headings.iter().map(ToString::to_string).collect(), a, b));
                match ends {
                    // Only the nodes: as without a heading.
                    Some((0, 1)) if cells.len() == 2 => columns = Columns::First { width: 2 },
                    Some((a, b)) => {
                        columns = Columns::Named(a, b);
                        // Labels may hold anything.
                        rows.comments_in_rows = false;
                    }
                    None => {}
                }
                continue;
            }
        }
        let (a, b) = match columns {
            Columns::Named(a, b) => (a, b),
            _ => {
                if let Some((at, _)) = words.as_ref().filter(|_| cells.len() > 2) {
                    let problem = "which columns hold the nodes? Call them `Source` and `Target`";
                    return Err(rows.error(*at, problem));
                }
                columns = same_width(&rows, columns, cells.len(), at)?;
                check_rest(&rows, &cells)?;
                (0, 1)
            }
        };
        let mut node = |column: usize| match cells.get(column).filter(|cell| !cell.is_empty()) {
            Some(cell) => {
                node_number(&mut numbers, &cell.text).map_err(|problem| rows.error(cell.at, problem))
            }
            None => Err(rows.error(at, format!("column {} holds no node number", column + 1))),
        };
        take(Edge { a: node(a)?, b: node(b)?, at })?;
    }
    match (columns, words) {
        (Columns::Open, Some((at, word))) => Err(rows.error(at, not_a_node(&word))),
        _ => Ok(named),
    }
}

/// Two numbers and nothing else but separators and a comment.
fn plain_pair(line: &str) -> Option<(u32, u32)> {
    let line = line.split('#').next().unwrap_or_default();
    let mut fields = line.split([',', ';', ' ', '\t']).filter(|field| !field.is_empty());
    let (a, b) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
    fields.next().is_none().then_some((a, b))
}

fn node_number(numbers: &mut Numbers, text: &str) -> Result<u32, String> {
    if let Ok(number) = text.parse() {
        return Ok(number);
    }
    let number_like = |c: char| !c.is_alphabetic() || matches!(c, 'e' | 'E');
    if !text.starts_with(|c: char| c.is_ascii_digit()) || !text.chars().all(number_like) {
        return Err(not_a_node(text));
    }
    let number = numbers.read_whole(text)?;
    u32::try_from(number).map_err(|_| format!("there is no node {number}"))
}

fn not_a_node(text: &str) -> String {
    let meant = as_digits(text).parse::<u32>();
    let meant =
        meant.map_or_else(|_| "; nodes are numbered from 0".to_owned(), |n| format!("; did you mean {n}?"));
    format!("`{}` is not a node number{meant}", excerpt(text))
}

/// Rows of an edge list have the same columns: where they do not, a number may be missing, or it is a list of
/// neighbours.
fn same_width(rows: &Rows<'_>, columns: Columns, width: usize, at: usize) -> Result<Columns, ParseError> {
    let here = if width == 1 { "one value".to_owned() } else { format!("{width} values") };
    match columns {
        Columns::First { width: before } if before != width => {
            let problem =
                format!("{here} in this line, {before} in those above; an edge list has two nodes per line");
            Err(rows.error(at, problem))
        }
        _ if width < 2 => Err(rows.error(at, format!("expected two node numbers, found {here}"))),
        _ => Ok(Columns::First { width }),
    }
}

/// Without a heading, a weight or attributes in braces may follow the two nodes.
pub(crate) fn check_rest(rows: &Rows<'_>, cells: &[Cell<'_>]) -> Result<(), ParseError> {
    let of_number = |c: char| c.is_ascii_digit() || matches!(c, '.' | ',' | '-' | '+' | 'e' | 'E');
    let known = |cell: &Cell<'_>| cell.text.starts_with('{') || cell.text.chars().all(of_number);
    match cells {
        [_, _] => Ok(()),
        [_, _, rest] if known(rest) => Ok(()),
        [_, _, rest, ..] => {
            let problem = "expected two node numbers and perhaps a weight; a table with more columns needs a heading \
                           with `Source` and `Target`";
            Err(rows.error(rest.at, problem))
        }
        _ => Ok(()),
    }
}

/// Refuses a graph that is not written as an edge list.
pub(crate) fn check_format(text: &str) -> Result<(), ParseError> {
    let Some(other) = other_format(text) else { return Ok(()) };
    let problem = format!("this is {other}; export an edge list: one edge per line, two node numbers each");
    Err(error_at(text, text.len() - text.trim_start().len(), problem))
}

/// Other ways to write a graph, by how they begin.
fn other_format(text: &str) -> Option<&'static str> {
    let start: String = text.trim_start().chars().take(200).flat_map(char::to_lowercase).collect();
    let braces = start.contains(['[', '{']);
    Some(match start.as_str() {
        xml if xml.starts_with('<') => "XML, perhaps GraphML or GEXF",
        json if json.starts_with(['{', '[']) => "JSON",
        dot if braces && ["graph", "digraph", "strict"].iter().any(|word| dot.starts_with(word)) => {
            "a graph in GML or DOT"
        }
        pajek if pajek.starts_with("*vertices") => "a graph of Pajek",
        matrix if matrix.starts_with("%%matrixmarket") => "a matrix of Matrix Market",
        _ => return None,
    })
}

/// Reads an edge list over nodes `0..nodes`, each edge once. `file` is the name used in errors and in the plan.
///
/// # Errors
/// [`TopologyError::EdgeList`] with the line: not two numbers, a node out of range, a loop, an edge that was
/// given before (in either direction, with the line where), or a file without edges.
pub fn read_edge_list(file: &str, text: &str, nodes: u32) -> Result<Vec<(u32, u32)>, TopologyError> {
    let mut edges: Vec<Edge> = Vec::new();
    let bad = |error: ParseError| TopologyError::EdgeList {
        file: file.to_owned(),
        line: error.line,
        message: error.problem,
    };
    let take = |edge: Edge| {
        let Edge { a, b, at } = edge;
        if let Some(node) = [a, b].into_iter().find(|node| *node >= nodes) {
            let most = i64::from(nodes) - 1;
            let problem = format!("node {node} is out of range: {nodes} nodes, 0 to {most}");
            return Err(error_at(text, at, problem));
        }
        if a == b {
            return Err(error_at(text, at, format!("node {a} is connected to itself")));
        }
        edges.push(edge);
        Ok(())
    };
    each_edge(text, take).map_err(bad)?;
    if edges.is_empty() {
        return Err(bad(error_at(text, 0, "no edges: one edge per line, two node numbers each")));
    }
    if let Some((first, again)) = first_repeat(&edges) {
        let line = error_at(text, first.at, "").line;
        let (a, b) = (first.a.min(first.b), first.a.max(first.b));
        let problem = format!("edge {a} {b} was given in line {line} already (edges have no direction)");
        return Err(bad(error_at(text, again.at, problem)));
    }
    Ok(edges.into_iter().map(|edge| (edge.a, edge.b)).collect())
}

/// The earliest edge that repeats another, after that other.
fn first_repeat(edges: &[Edge]) -> Option<(Edge, Edge)> {
    let mut sorted = edges.to_vec();
    let key = |edge: &Edge| (edge.a.min(edge.b), edge.a.max(edge.b));
    sorted.sort_unstable_by_key(|edge| (key(edge), edge.at));
    let repeats = sorted.windows(2).filter(|pair| key(&pair[0]) == key(&pair[1]));
    repeats.min_by_key(|pair| pair[1].at).map(|pair| (pair[0], pair[1]))
}
