//! Writing the interventions of a live run into a scenario's text, and leaving everything else in it alone.

use super::sections::interventions::written_change;
use super::tokens::{is_blank, token};
use sim_model::keys::units::Duration;
use sim_model::model::Model;
use sim_model::model::intervention::{Change, Intervention};
use std::ops::Range;

/// The text of a scenario file with `model`'s interventions in place of its own. A run of the result repeats
/// the live run that `model` was taken from. Unchanged entries stay as they are written, comments
/// included. `None` if the text is not a scenario in RON, `(...)`.
pub fn with_interventions(text: &str, model: &Model) -> Option<String> {
    let layout = Layout::of(text)?;
    let (range, new) = match layout.value {
        Some(range) => {
            let list = list_like(&text[range.clone()], model);
            (range, list)
        }
        None => {
            let comma = if layout.needs_comma { "," } else { "" };
            let list = interventions(model);
            // Insert before any comment between the last field and the end.
            (layout.fields_end..layout.fields_end, format!("{comma}\n  interventions: {list},"))
        }
    };
    Some(format!("{}{new}{}", &text[..range.start], &text[range.end..]))
}

/// The byte range of the value of `interventions` in a scenario's text; `None` if there is none, or
/// if the text is not a scenario in RON.
pub fn interventions_at(text: &str) -> Option<Range<usize>> {
    Layout::of(text)?.value
}

/// `model`'s interventions as a list; those that `written` has are copied from it.
fn list_like(written: &str, model: &Model) -> String {
    let (mut old, rest) = entries(written);
    if old.is_empty() || model.interventions.is_empty() {
        return interventions(model);
    }
    let mut list = "[".to_owned();
    for made in &model.interventions {
        let new = entry(made, model);
        let essence = essence(&new);
        let kept = old.iter().position(|e| e.essence == essence).map(|at| old.remove(at));
        let (text, remark) = kept.map_or((new, String::new()), |e| (e.text, e.remark));
        let space = if remark.is_empty() { "" } else { " " };
        list += &format!("\n    {text},{space}{remark}");
    }
    if !rest.is_empty() {
        list += &format!("\n    {rest}");
    }
    list + "\n  ]"
}

/// An entry of a list as it is written.
struct Entry {
    /// With the comments before it.
    text: String,
    /// The comment after it, on its line.
    remark: String,
    /// Without blanks and comments.
    essence: String,
}

/// The entries of a list `[...]`, and the comments after the last.
fn entries(list: &str) -> (Vec<Entry>, String) {
    let (mut parsed, mut depth, mut at) = (Vec::<Entry>::new(), 0_usize, 0);
    // Where the entry begins, and where its last token ends.
    let (mut from, mut tokens_end) = (1, 1);
    while at < list.len() {
        let end = at + token(&list[at..]);
        let piece = &list[at..end];
        match piece {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => depth = depth.saturating_sub(1),
            _ => {}
        }
        let closes = depth == 0 && piece == "]";
        if closes || depth == 1 && piece == "," {
            let essence = essence(&list[from..tokens_end.max(from)]);
            if essence.is_empty() {
                return (parsed, list[from..at].trim().to_owned());
            }
            let text = list[from..tokens_end].trim().to_owned();
            parsed.push(Entry { text, remark: list[tokens_end..at].trim().to_owned(), essence });
            (from, tokens_end) = (end, end);
        } else if piece.starts_with("//")
            && let Some(before) = parsed.last_mut()
            && before.remark.is_empty()
            && list[from..at].chars().all(|c| c == ' ' || c == '\t')
        {
            // A comment after the comma, on the same line, belongs to the previous entry.
            before.remark = piece.trim_end().to_owned();
            (from, tokens_end) = (end, end);
        } else if !is_blank(piece) && depth > 0 && at > 0 {
            tokens_end = end;
        }
        at = end;
    }
    (parsed, String::new())
}

/// A text's tokens without blanks and comments.
fn essence(text: &str) -> String {
    let (mut essence, mut at) = (String::new(), 0);
    while at < text.len() {
        let end = at + token(&text[at..]);
        let piece = &text[at..end];
        if !is_blank(piece) {
            essence += piece;
        }
        at = end;
    }
    essence
}

/// Where things are in a scenario's text, as byte offsets.
struct Layout {
    /// The value of `interventions`.
    value: Option<Range<usize>>,
    /// After the last field, comma included.
    fields_end: usize,
    /// The last field has no comma after it.
    needs_comma: bool,
}

impl Layout {
    fn of(text: &str) -> Option<Self> {
        let (mut depth, mut at) = (0_usize, 0);
        let (mut key_at, mut value_from, mut value) = (None, None, None);
        let (mut last, mut last_end) = (' ', 0);
        while at < text.len() {
            let end = at + token(&text[at..]);
            let piece = &text[at..end];
            if is_blank(piece) {
                at = end;
                continue;
            }
            match piece {
                "(" | "[" | "{" => depth += 1,
                ")" | "]" | "}" => {
                    depth = depth.checked_sub(1)?;
                    if depth == 0 && piece == ")" {
                        if let (Some(from), None) = (value_from, &value) {
                            value = Some(from..last_end);
                        }
                        let needs_comma = !matches!(last, ',' | '(');
                        return Some(Self { value, fields_end: last_end, needs_comma });
                    }
                }
                "interventions" if depth == 1 => key_at = Some(end),
                ":" if depth == 1 && key_at == Some(last_end) && value_from.is_none() => {
                    value_from = Some(end + text[end..].len() - text[end..].trim_start().len());
                }
                "," if depth == 1 => {
                    if let (Some(from), None) = (value_from, &value) {
                        value = Some(from..last_end);
                    }
                }
                _ => {}
            }
            (last, last_end) = (piece.chars().next_back()?, end);
            at = end;
        }
        None
    }
}

/// A change in scenario syntax.
pub fn change(change: &Change, model: &Model) -> String {
    written_change(change, model).to_ron()
}

fn entry(made: &Intervention, model: &Model) -> String {
    format!("(at: \"{}\", change: {})", Duration(made.at_ns), change(&made.change, model))
}

/// A model's interventions as the value of `interventions` in a scenario file, which then reproduces the run.
pub fn interventions(model: &Model) -> String {
    let entries: Vec<_> = model.interventions.iter().map(|made| entry(made, model)).collect();
    if entries.is_empty() { "[]".to_owned() } else { format!("[\n    {},\n  ]", entries.join(",\n    ")) }
}
