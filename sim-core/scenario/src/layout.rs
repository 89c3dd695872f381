//! Where the values of a scenario stand in its text, for edits that leave the rest alone.

use super::tokens::{is_blank, tokens};
use std::iter::Peekable;
use std::ops::Range;

/// A value as it is written, by byte offsets.
pub struct WrittenValue<'t> {
    /// All of it, with the name of a choice.
    pub range: Range<usize>,
    /// Its outer brackets.
    pub brackets: Option<Brackets<'t>>,
}

/// A group, map or list as it is written.
pub struct Brackets<'t> {
    /// The opening one.
    pub bracket: &'t str,
    /// Where the opening one is.
    pub open: usize,
    /// Where the closing one is.
    pub close: usize,
    /// What stands between them.
    pub items: Vec<WrittenItem<'t>>,
}

/// A field, or an item of a list.
pub struct WrittenItem<'t> {
    /// The name of a field, without quotes.
    pub key: Option<&'t str>,
    /// Where the key or else the value begins.
    pub start: usize,
    /// Its value.
    pub value: WrittenValue<'t>,
    /// The end of the comma after it.
    pub comma: Option<usize>,
}

/// The outermost value of a text. The reader must have accepted the text, because that bounds its nesting.
pub fn root(text: &str) -> Option<WrittenValue<'_>> {
    let mut rest = tokens(text).filter(|(_, token)| !is_blank(token) && *token != "\u{feff}").peekable();
    while rest.next_if(|(_, token)| *token == "#").is_some() {
        rest.find(|(_, token)| *token == "]");
    }
    item(&mut rest).map(|item| item.value)
}

fn item<'t>(rest: &mut Peekable<impl Iterator<Item = (usize, &'t str)>>) -> Option<WrittenItem<'t>> {
    let start = rest.peek()?.0;
    let (mut key, mut last, mut value) = (None, "", WrittenValue { range: start..start, brackets: None });
    while let Some((at, token)) = rest.next_if(|(_, token)| !matches!(*token, "," | ")" | "]" | "}")) {
        value.range.end = at + token.len();
        match token {
            ":" => (key, value.range.start) = (Some(last.trim_matches('"')), rest.peek()?.0),
            "(" | "[" | "{" => {
                let mut items = Vec::new();
                while !matches!(rest.peek()?.1, ")" | "]" | "}") {
                    items.push(item(rest)?);
                }
                let close = rest.next()?.0;
                value.range.end = close + 1;
                value.brackets = Some(Brackets { bracket: token, open: at, close, items });
            }
            _ => last = token,
        }
    }
    let comma = rest.next_if(|(_, token)| *token == ",").map(|(at, _)| at + 1);
    Some(WrittenItem { key, start, value, comma })
}

impl<'t> WrittenValue<'t> {
    /// The brackets that hold its fields or items, inside any `Some(..)` or outer variant.
    pub fn group(&self) -> Option<&Brackets<'t>> {
        let brackets = self.brackets.as_ref()?;
        match &brackets.items[..] {
            [WrittenItem { key: None, value, .. }] if brackets.bracket == "(" => value.group(),
            _ => Some(brackets),
        }
    }

    /// The items along a path, as far as they are written.
    pub fn walk(&self, keys: &[&str]) -> Vec<&WrittenItem<'t>> {
        let mut value = self;
        let step = |key: &&str| {
            let group = value.group()?;
            let item = match key.parse::<usize>() {
                Ok(index) if group.bracket == "[" => group.items.get(index),
                _ => group.items.iter().find(|item| item.key == Some(key)),
            }?;
            value = &item.value;
            Some(item)
        };
        keys.iter().map_while(step).collect()
    }
}

impl WrittenItem<'_> {
    /// Where it ends, with its comma.
    pub fn end(&self) -> usize {
        self.comma.unwrap_or(self.value.range.end)
    }

    /// The text with another value. Comments inside the old one move in front of the key.
    pub fn replaced(&self, text: &str, ron: &str) -> String {
        let Range { start, end } = self.value.range;
        let kept = comments(text, start..end);
        format!("{}{kept}{}{ron}{}", &text[..self.start], &text[self.start..start], &text[end..])
    }
}

impl Brackets<'_> {
    /// The text with a further item, on a line of its own if the closing bracket has one.
    pub fn with(&self, text: &str, item: &str) -> String {
        let Some(last) = self.items.last() else {
            return format!("{}{item}{}", &text[..self.close], &text[self.close..]);
        };
        let end = last.value.range.end;
        if !text[end..self.close].contains('\n') {
            return format!("{}, {item}{}", &text[..end], &text[end..]);
        }
        // After a comment on the last item.
        let at = text[..self.close].trim_end().len();
        let comma = if last.comma.is_some() { "" } else { "," };
        let line = new_line(text, last.start);
        format!("{}{comma}{}{line}{item},{}", &text[..end], &text[end..at], &text[at..])
    }
}

/// A line break with the indentation of the line at an offset.
pub fn new_line(text: &str, at: usize) -> String {
    let line = &text[text[..at].rfind('\n').map_or(0, |end| end + 1)..at];
    let indent = &line[..line.len() - line.trim_start().len()];
    format!("{}{indent}", if text.contains("\r\n") { "\r\n" } else { "\n" })
}

/// The comments in a part of a text, each followed by a line break.
pub fn comments(text: &str, part: Range<usize>) -> String {
    let line = new_line(text, part.start);
    let comment_tokens = tokens(&text[part]).filter(|(_, token)| is_blank(token) && !token.trim().is_empty());
    comment_tokens.flat_map(|(_, comment)| [comment.trim_end(), line.as_str()]).collect()
}
