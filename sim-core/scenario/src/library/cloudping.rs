//! Latencies in the JSON of cloudping.co, as a table of pairs.
//!
//! The forms are `{"data": {FROM: {TO: ms}}}`, the inner object alone, and the older
//! `[{"region": FROM, "averages": [{"regionTo": TO, "average": ms}]}]`. The scenario reader parses them because it keeps the
//! position of every value and refuses duplicate keys.

use super::columns::has;
use super::sheet::Sheet;
use super::table::{ParseError, TextCell, error_at};
use crate::reader;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::tree::{MapEntry, Node, Span, TreeValue};

/// The table of pairs, if the text is JSON.
pub(super) fn read(text: &str) -> Result<Option<Sheet<'_>>, ParseError> {
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("//"));
    if !lines.next().is_some_and(|line| line.starts_with(['{', '['])) {
        return Ok(None);
    }
    if text.len() > reader::MAX_BYTES {
        let problem =
            format!("this is JSON of over {} MiB; export the latencies as CSV", reader::MAX_BYTES >> 20);
        return Err(error_at(text, 0, problem));
    }
    let root =
        reader::read(text, 0).map_err(|e| error(e.span, format!("this is not valid JSON: {}", e.problem)))?;
    let data = field(&root, "data").ok();
    let mut pairs: Vec<(&str, &str, &Node)> = Vec::new();
    if let TreeValue::List(sources) = &root.value {
        for source in sources {
            let TreeValue::List(targets) = &field(source, "averages")?.value else {
                return Err(unexpected(source));
            };
            let from = string(field(source, "region")?)?;
            for target in targets {
                pairs.push((from, string(field(target, "regionTo")?)?, field(target, "average")?));
            }
        }
    } else {
        for from in entries(data.unwrap_or(&root))? {
            pairs.extend(
                entries(&from.value)?.iter().map(|to| (from.key.as_str(), to.key.as_str(), &to.value)),
            );
        }
    }
    if pairs.is_empty() {
        return Err(unexpected(&root));
    }
    let unit = field(&root, "metadata")
        .and_then(|metadata| field(metadata, "unit"))
        .or_else(|_| field(&root, "unit"));
    if let Ok(unit) = unit
        && !has("ms milliseconds", &string(unit)?.to_lowercase())
    {
        return Err(error(unit.span, "latencies in JSON must be in milliseconds".to_owned()));
    }
    // The values are in the order of the text, so one pass finds the byte of each.
    let mut positions = (1..)
        .zip(text.split_inclusive('\n'))
        .flat_map(|(line, characters)| {
            (1..).zip(characters.chars()).map(move |(column, c)| ((line, column), c.len_utf8()))
        })
        .peekable();
    let (mut rows, mut at) = (Vec::new(), 0);
    for (from, to, latency) in pairs {
        while let Some((_, bytes)) =
            positions.next_if(|(here, _)| *here < (latency.span.line, latency.span.column))
        {
            at += bytes;
        }
        let number = match &latency.value {
            TreeValue::Number(number) | TreeValue::Text(number) => number,
            TreeValue::Null => "null",
            _ => return Err(unexpected(latency)),
        };
        rows.push([from, to, number].map(|cell| TextCell { text: cell.to_owned().into(), at }).to_vec());
    }
    // The order of keys means nothing in JSON, so it must not decide the order of the regions.
    rows.cold_sort_by(|a, b| (&a[0].text, &a[1].text).cmp(&(&b[0].text, &b[1].text)));
    // cloudping measures round trips; a bare matrix may come from anywhere.
    let latency = if data.is_some() || matches!(root.value, TreeValue::List(_)) { "rtt ms" } else { "ms" };
    Ok(Some(Sheet::of(text, ["from", "to", latency].map(str::to_owned).to_vec(), rows)))
}

fn entries(node: &Node) -> Result<&[MapEntry], ParseError> {
    if let TreeValue::Map(entries) = &node.value { Ok(entries) } else { Err(unexpected(node)) }
}

fn field<'a>(node: &'a Node, key: &str) -> Result<&'a Node, ParseError> {
    entries(node)?
        .iter()
        .find(|entry| entry.key == key)
        .map(|entry| &entry.value)
        .ok_or_else(|| unexpected(node))
}

fn string(node: &Node) -> Result<&str, ParseError> {
    if let TreeValue::Text(text) = &node.value { Ok(text) } else { Err(unexpected(node)) }
}

fn unexpected(node: &Node) -> ParseError {
    let form = r#"{"data": {"eu-west-1": {"us-east-1": 70.2}}}"#;
    error(
        node.span,
        format!("this is JSON, but not a table of latencies; expected milliseconds as in {form}"),
    )
}

fn error(span: Span, problem: String) -> ParseError {
    ParseError { line: span.line as usize, column: span.column as usize, problem }
}
