//! Values as the form shows them and as users type them: without quotes and brackets wherever the schema makes those needless.

use super::schema::{Shape, Variant};
use sim_model::keys::tree::{Node, TreeValue};
use sim_model::keys::units::{Dimension, Real, Share};
use sim_scenario::reader;
use sim_scenario::tokens::tokens;

/// A value as a field shows it. [`ron`] reads it back.
pub fn shown(shape: &Shape, node: &Node) -> String {
    let is_plain = |text: &str| !text.is_empty() && text.trim() == text && !text.contains([',', ':', '"']);
    let is_number = |node: &Node| matches!(node.value, TreeValue::Number(_));
    let is_word = |node: &Node| is_number(node) || node.as_text().is_some_and(is_plain);
    match (shape, &node.value) {
        (_, TreeValue::Null) => "None".to_owned(),
        (Shape::Free(_), TreeValue::Text(text)) if !is_plain(text) || is_ron(text) => node.to_ron(),
        (_, TreeValue::Text(text)) => text.clone(),
        (Shape::Free(_), TreeValue::Map(entries))
            if !entries.is_empty()
                && entries.iter().all(|entry| is_plain(&entry.key) && is_number(&entry.value)) =>
        {
            let shares = entries.iter().map(|entry| format!("{}: {}", entry.key, entry.value.to_ron()));
            shares.collect::<Vec<_>>().join(", ")
        }
        (Shape::List(item), TreeValue::List(items)) if !items.is_empty() && items.iter().all(is_word) => {
            items.iter().map(|element| shown(item, element)).collect::<Vec<_>>().join(", ")
        }
        _ => written(node),
    }
}

/// A value in RON, on one line.
pub fn written(node: &Node) -> String {
    node.to_ron().replace(": ()", ": None")
}

/// Whether a quantity is a number without any unit.
pub fn is_plain_number(dimension: &Dimension) -> bool {
    dimension.units == Real::DIMENSION.units
}

/// What was typed, in RON.
///
/// # Errors
/// It is not of this shape. Bounds are checked later, with the whole scenario.
pub fn ron(shape: &Shape, typed: &str) -> Result<String, String> {
    let typed = typed.trim();
    if typed == "None" {
        return Ok(typed.to_owned());
    }
    match shape {
        Shape::Flag => {
            typed.parse().map(|flag: bool| flag.to_string()).map_err(|_| "write true or false".to_owned())
        }
        Shape::Whole => match typed.replace('_', "").parse::<u64>() {
            Ok(number) => Ok(number.to_string()),
            Err(_) => Err(format!("`{typed}` is not a whole number")),
        },
        Shape::Quantity(dimension) => {
            // Messages and help quote their examples.
            let typed = typed.trim_matches('"');
            if typed.ends_with('%') && is_plain_number(dimension) {
                return Share::DIMENSION
                    .parse(typed)
                    .map(|ppm| Real(ppm).to_string())
                    .map_err(|error| error.to_string());
            }
            dimension.parse(typed).map_err(|error| error.to_string())?;
            Ok(if dimension.bare.is_some() && is_number(typed) { typed.to_owned() } else { quoted(typed) })
        }
        Shape::Text if !typed.starts_with('"') => Ok(quoted(typed)),
        _ if is_ron(typed) => checked(typed),
        Shape::Choice(variants) => {
            match variants.iter().find(|variant| variant.name.eq_ignore_ascii_case(typed)) {
                Some(variant) => Ok(blank_variant(variant)),
                None => {
                    let names: Vec<&str> = variants.iter().map(|variant| variant.name.as_str()).collect();
                    Err(format!("`{typed}` is not one of {}", names.join(", ")))
                }
            }
        }
        Shape::List(item) => {
            let items = split(typed, ",").into_iter().map(|element| ron(item, element));
            Ok(format!("[{}]", items.collect::<Result<Vec<_>, _>>()?.join(", ")))
        }
        Shape::Free(_) if typed.contains(':') => {
            let share = |entry: &str| match entry.split_once(':') {
                Some((name, share)) if is_number(share.trim()) => {
                    Ok(format!("{}: {}", quoted(name.trim()), share.trim()))
                }
                _ => Err(format!("`{entry}` is not a name with a number; write them as `a: 60, b: 40`")),
            };
            let shares = split(typed, ",").into_iter().map(share).collect::<Result<Vec<_>, _>>()?;
            checked(&format!("{{ {} }}", shares.join(", ")))
        }
        _ if is_number(typed) => Ok(typed.to_owned()),
        _ => Ok(quoted(typed)),
    }
}

/// A variant without any settings of its own.
pub fn blank_variant(variant: &Variant) -> String {
    match &variant.payload {
        None => variant.name.clone(),
        Some(choice @ Shape::Choice(_)) => format!("{}({})", variant.name, blank(choice)),
        Some(_) => format!("{}()", variant.name),
    }
}

/// A new item of a list.
pub fn blank(shape: &Shape) -> String {
    match shape {
        Shape::Choice(variants) if !variants.is_empty() => blank_variant(&variants[0]),
        _ => "()".to_owned(),
    }
}

/// The parts of a text between separators outside brackets and quotes, without empty ones.
pub fn split<'t>(text: &'t str, separator: &str) -> Vec<&'t str> {
    let (mut parts, mut from, mut depth) = (Vec::new(), 0, 0);
    for (at, token) in tokens(text) {
        depth += i32::from(matches!(token, "(" | "[" | "{")) - i32::from(matches!(token, ")" | "]" | "}"));
        if token == separator && depth == 0 {
            parts.push(text[from..at].trim());
            from = at + token.len();
        }
    }
    parts.push(text[from..].trim());
    parts.retain(|part| !part.is_empty());
    parts
}

fn is_ron(typed: &str) -> bool {
    typed.trim_start_matches(char::is_alphanumeric).starts_with(['(', '[', '{', '"'])
}

fn is_number(typed: &str) -> bool {
    !typed.contains('/') && matches!(reader::read(typed, 0), Ok(Node { value: TreeValue::Number(_), .. }))
}

/// A text in RON.
pub fn quoted(text: &str) -> String {
    format!("{text:?}")
}

fn checked(typed: &str) -> Result<String, String> {
    let node = reader::read(typed, 0).map_err(|error| error.problem)?;
    // A comment would swallow what follows the value on its line.
    let has_comment = tokens(typed).any(|(_, token)| token.starts_with("//"));
    Ok(if has_comment { written(&node) } else { typed.to_owned() })
}
