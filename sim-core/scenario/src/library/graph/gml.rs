//! GML, as networkx, igraph and Gephi write it: keys with numbers, strings, or lists in brackets.
//!
//! The crates for GML have had no release for years, and the grammar has four kinds of token.

use super::{Graph, Node, summary};
use crate::library::table::number::excerpt;
use crate::library::table::{ParseError, TextCell, error_at};
use std::borrow::Cow;
use std::collections::BTreeSet;

/// The deepest nesting of lists; it bounds the recursion.
const DEPTH_MAX: usize = 32;

enum Value<'t> {
    Scalar(Cow<'t, str>),
    List(Vec<Entry<'t>>),
}

struct Entry<'t> {
    key: &'t str,
    at: usize,
    value: Value<'t>,
}

/// Tokens with the bytes at which they begin. A string keeps its quotes.
struct Tokens<'t> {
    text: &'t str,
    at: usize,
}

impl<'t> Iterator for Tokens<'t> {
    type Item = (usize, &'t str);

    fn next(&mut self) -> Option<Self::Item> {
        let mut rest = self.text[self.at..].trim_start();
        while rest.starts_with('#') {
            rest = rest.split_once('\n')?.1.trim_start();
        }
        let length = match rest.chars().next()? {
            '[' | ']' => Some(1),
            '"' => rest[1..].find('"').map(|end| end + 2),
            _ => rest.find(|c: char| c.is_whitespace() || matches!(c, '[' | ']' | '"' | '#')),
        };
        let (start, token) = (self.text.len() - rest.len(), &rest[..length.unwrap_or(rest.len())]);
        self.at = start + token.len();
        Some((start, token))
    }
}

/// Whether `graph [` follows a few entries such as `Creator` and `Version`.
pub(super) fn is_gml(text: &str) -> bool {
    let start: Vec<&str> = Tokens { text, at: 0 }.take(20).map(|(_, token)| token).collect();
    start.chunks(2).any(|pair| pair == ["graph", "["])
}

pub(super) fn read(text: &str) -> Result<Graph<'_>, ParseError> {
    let top = list(&mut Tokens { text, at: 0 }, 0, 0)?;
    let (mut nodes, mut edges, mut of_edges) = (Vec::new(), Vec::new(), BTreeSet::new());
    for entry in only(text, &top, "graph", 0)?.entries() {
        let field = |key| only(text, entry.entries(), key, entry.at).map(Entry::cell);
        let fields = entry.entries().iter();
        match entry.key {
            "node" => {
                let attributes =
                    fields.filter(|field| field.key != "id").map(|f| (f.key.to_owned(), f.cell()));
                nodes.push(Node { id: field("id")?, attributes: attributes.collect() });
            }
            "edge" => {
                edges.push([field("source")?, field("target")?]);
                of_edges
                    .extend(fields.map(|field| field.key).filter(|key| !matches!(*key, "source" | "target")));
            }
            other if !entry.entries().is_empty() => {
                of_edges.insert(other);
            }
            _ => {}
        }
    }
    let mut graph = Graph::declared(text, nodes, &edges, summary("GML edges", of_edges))?;
    identify_by_label(&mut graph);
    Ok(graph)
}

/// networkx writes a node's own name or number as `label`, and as `id` only its position in the file.
fn identify_by_label(graph: &mut Graph<'_>) {
    let sheet = &mut graph.nodes;
    let Some(label) = sheet.headings.iter().position(|heading| heading == "label") else { return };
    let labels = sheet.rows.iter().filter_map(|row| row.get(label)).filter(|cell| !cell.is_empty());
    if labels.map(|cell| &cell.text).collect::<BTreeSet<_>>().len() == sheet.rows.len() {
        sheet.headings[0] = sheet.headings.remove(label);
        for row in &mut sheet.rows {
            row[0] = row.remove(label);
        }
    }
}

impl<'t> Entry<'t> {
    fn entries(&self) -> &[Self] {
        match &self.value {
            Value::List(entries) => entries,
            Value::Scalar(_) => &[],
        }
    }

    fn cell(&self) -> TextCell<'t> {
        let text = match &self.value {
            Value::Scalar(text) => text.clone(),
            Value::List(_) => "[...]".into(),
        };
        TextCell { text, at: self.at }
    }
}

fn only<'a, 't>(
    text: &str,
    entries: &'a [Entry<'t>],
    key: &str,
    at: usize,
) -> Result<&'a Entry<'t>, ParseError> {
    let mut matching = entries.iter().filter(|entry| entry.key == key);
    match (matching.next(), matching.next()) {
        (Some(entry), None) => Ok(entry),
        (_, Some(again)) => Err(error_at(text, again.at, format!("`{key}` is given twice"))),
        (None, None) => Err(error_at(text, at, format!("this GML list has no `{key}`"))),
    }
}

/// The entries up to the bracket that closes the one at `opened`; at depth 0, up to the end of the text.
fn list<'t>(tokens: &mut Tokens<'t>, depth: usize, opened: usize) -> Result<Vec<Entry<'t>>, ParseError> {
    let text = tokens.text;
    if depth > DEPTH_MAX {
        return Err(error_at(text, opened, format!("GML lists are nested more than {DEPTH_MAX} deep")));
    }
    let mut entries = Vec::new();
    loop {
        let (at, key) = match tokens.next() {
            None if depth == 0 => return Ok(entries),
            None => return Err(error_at(text, opened, "this `[` is never closed")),
            Some((_, "]")) if depth > 0 => return Ok(entries),
            Some((at, key)) if key.starts_with(|c: char| c.is_alphabetic() || c == '_') => (at, key),
            Some((at, other)) => {
                return Err(error_at(text, at, format!("expected a GML key, found `{}`", excerpt(other))));
            }
        };
        let value = match tokens.next() {
            None | Some((_, "]")) => {
                return Err(error_at(text, at, format!("`{}` has no value", excerpt(key))));
            }
            Some((at, "[")) => Value::List(list(tokens, depth + 1, at)?),
            Some((at, quoted)) if quoted.starts_with('"') => {
                let inner = quoted[1..].strip_suffix('"');
                Value::Scalar(unescape(
                    inner.ok_or_else(|| error_at(text, at, "this quote is never closed"))?.trim(),
                ))
            }
            Some((_, bare)) => Value::Scalar(bare.into()),
        };
        entries.push(Entry { key, at, value });
    }
}

/// Replaces references such as `&#227;` and `&amp;` by their characters.
fn unescape(text: &str) -> Cow<'_, str> {
    let Some((start, rest)) = text.split_once('&') else { return text.into() };
    let character = |name: &str| match name {
        "amp" => Some('&'),
        "quot" => Some('"'),
        "apos" => Some('\''),
        "lt" => Some('<'),
        "gt" => Some('>'),
        _ => match name.strip_prefix("#x") {
            Some(hex) => char::from_u32(u32::from_str_radix(hex, 16).ok()?),
            None => char::from_u32(name.strip_prefix('#')?.parse().ok()?),
        },
    };
    let mut plain = start.to_owned();
    for part in rest.split('&') {
        let known = part.split_once(';').and_then(|(name, after)| Some((character(name)?, after)));
        let (first, after) = known.unwrap_or(('&', part));
        plain.push(first);
        plain.push_str(after);
    }
    plain.into()
}
