//! Brings a scenario's text in line with a changed tree. What has not changed stays as it is written, and no comment is lost.

use super::layout::{self, Brackets, WrittenItem, WrittenValue, comments, new_line};
use super::tree::Sources;
use sim_model::keys::tree::{MapEntry, Node, TreeValue};

/// The text of `source`, from which `old` was read, with the values of `new`.
pub fn rewritten(sources: &Sources, source: u16, old: &Node, new: &Node) -> Option<String> {
    let text = sources.text(source);
    let root = layout::root(text)?;
    let is_json = root.group()?.bracket == "{";
    let value = Rewriter { text, sources, is_json }.value(&root, old, new);
    Some([&text[..root.range.start], &value, &text[root.range.end..]].concat())
}

struct Rewriter<'t> {
    text: &'t str,
    sources: &'t Sources,
    is_json: bool,
}

impl Rewriter<'_> {
    fn value(&self, written: &WrittenValue<'_>, old: &Node, new: &Node) -> String {
        if old.to_ron() == new.to_ron() {
            return self.text[written.range.clone()].to_owned();
        }
        self.edited(written, old, new)
            .unwrap_or_else(|| comments(self.text, written.range.clone()) + &self.notation(new))
    }

    /// A group or list with only its changed items written anew; `None` if the value is now of another kind.
    fn edited(&self, written: &WrittenValue<'_>, old: &Node, new: &Node) -> Option<String> {
        let group = written.group().filter(|group| !group.items.is_empty())?;
        let mut opening = self.text[written.range.start..=group.open].to_owned();
        let (old, new) = match (&old.value, &new.value) {
            (TreeValue::Variant(old_name, Some(old)), TreeValue::Variant(new_name, Some(new))) => {
                opening = opening.replacen(old_name, new_name, 1);
                (&**old, &**new)
            }
            _ => (old, new),
        };
        let (in_place, added) = match (&old.value, &new.value) {
            (TreeValue::Map(old), TreeValue::Map(new)) if !new.is_empty() => self.fields(group, old, new),
            (TreeValue::List(old), TreeValue::List(new))
                if old.len() == group.items.len() && old.len() <= new.len() =>
            {
                let items = group.items.iter().zip(old).zip(new);
                let in_place = items.map(|((item, old), new)| vec![self.value(&item.value, old, new)]);
                (in_place.collect(), new[old.len()..].iter().map(|item| self.notation(item)).collect())
            }
            _ => return None,
        };
        Some(opening + &self.joined(group, &in_place, &added) + &self.text[group.close..written.range.end])
    }

    /// The fields that take the place of each written one, and those that follow them.
    fn fields(
        &self,
        group: &Brackets<'_>,
        old: &[MapEntry],
        new: &[MapEntry],
    ) -> (Vec<Vec<String>>, Vec<String>) {
        let (mut in_place, mut added) = (vec![Vec::new(); old.len()], Vec::new());
        let key = |key: &str| if group.bracket == "{" { format!("{key:?}: ") } else { format!("{key}: ") };
        for entry in new {
            let fresh = || key(&entry.key) + &self.notation(&entry.value);
            // A renamed field still has the place of its value or of its key. Another field may have taken its name.
            let origin = old.iter().position(|old| old.value == entry.value);
            let same = || old.iter().position(|old| old.key == entry.key);
            let place = || old.iter().position(|old| old.span == entry.span);
            let Some(index) = origin.or_else(same).or_else(place) else {
                added.push(fresh());
                continue;
            };
            let item = &group.items[index];
            let value = || self.value(&item.value, &old[index].value, &entry.value);
            let is_replaced = origin.is_some() || new.iter().all(|new| new.key != old[index].key);
            if old[index].key == entry.key {
                in_place[index]
                    .insert(0, self.text[item.start..item.value.range.start].to_owned() + &value());
            } else if in_place[index].is_empty() && is_replaced {
                in_place[index].push(
                    comments(self.text, item.start..item.value.range.start) + &key(&entry.key) + &value(),
                );
            } else {
                in_place[index].push(fresh());
            }
        }
        (in_place, added)
    }

    /// What stands between the brackets, with the blanks, comments and commas that the text has.
    fn joined(&self, group: &Brackets<'_>, in_place: &[Vec<String>], added: &[String]) -> String {
        let text = self.text;
        let mut left = in_place.iter().flatten().count() + added.len();
        let ends_with_comma = group.items.last().is_some_and(|last| last.comma.is_some());
        let mut push = |joined: &mut String, item: &str| {
            left -= 1;
            *joined += item;
            if left > 0 || ends_with_comma {
                joined.push(',');
            }
        };
        let separator = |item: &WrittenItem<'_>| {
            let begins_line = text[..item.start].trim_end_matches([' ', '\t']).ends_with('\n');
            if begins_line { new_line(text, item.start) } else { " ".to_owned() }
        };
        let (mut joined, mut end) = (String::new(), group.open + 1);
        // What stood before the removed items since the last one that is kept.
        let mut unused_blanks: Option<&str> = None;
        for (item, replacements) in group.items.iter().zip(in_place) {
            let before = &text[end..item.start];
            let inner_start = if replacements.is_empty() { item.start } else { item.value.range.end };
            let kept = comments(text, inner_start..item.end());
            end = item.end();
            if replacements.is_empty() && kept.is_empty() && before.trim().is_empty() {
                unused_blanks = unused_blanks.or(Some(before));
                continue;
            }
            joined += unused_blanks.take().filter(|_| before == " ").unwrap_or(before);
            joined += &kept;
            for (index, replacement) in replacements.iter().enumerate() {
                if index > 0 {
                    joined += &separator(item);
                }
                push(&mut joined, replacement);
            }
        }
        let after = &text[end..group.close];
        let (remarks, last_blanks) = after.split_at(after.trim_end().len());
        joined += remarks;
        for (item, last) in added.iter().zip(group.items.last().into_iter().cycle()) {
            // A remark runs to the end of its line.
            joined += &if remarks.is_empty() { separator(last) } else { new_line(text, last.start) };
            push(&mut joined, item);
        }
        joined + last_blanks
    }

    /// A value on one line, in the notation of the text.
    fn notation(&self, node: &Node) -> String {
        let is_name = |key: &str| {
            key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') && key.starts_with(char::is_alphabetic)
        };
        match &node.value {
            TreeValue::Null if self.is_json => "null".to_owned(),
            TreeValue::Null => if self.sources.is_unit(node) { "()" } else { "None" }.to_owned(),
            TreeValue::Text(text) if self.is_json => serde_json::Value::from(text.as_str()).to_string(),
            TreeValue::Variant(name, None) if self.is_json => format!("{name:?}"),
            TreeValue::Variant(name, Some(inner)) => match self.notation(inner) {
                inner if self.is_json => format!("{{ {name:?}: {inner} }}"),
                fields if fields == "{}" => format!("{name}()"),
                fields if fields.starts_with('(') => format!("{name}{fields}"),
                inner => format!("{name}({inner})"),
            },
            TreeValue::List(items) => {
                format!("[{}]", items.iter().map(|item| self.notation(item)).collect::<Vec<_>>().join(", "))
            }
            // `()` would turn the group off.
            TreeValue::Map(entries) if entries.is_empty() => "{}".to_owned(),
            TreeValue::Map(entries) => {
                let is_group = !self.is_json && entries.iter().all(|entry| is_name(&entry.key));
                let field = |MapEntry { key, value, .. }: &MapEntry| {
                    let value = self.notation(value);
                    if is_group { format!("{key}: {value}") } else { format!("{key:?}: {value}") }
                };
                let fields = entries.iter().map(field).collect::<Vec<_>>().join(", ");
                if is_group { format!("({fields})") } else { format!("{{ {fields} }}") }
            }
            _ => node.to_ron(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tree::SourceKind;
    use crate::{merge, reader};
    use sim_model::keys::tree::Span;

    /// The text after removing some of its fields and setting others.
    fn changed(text: &str, removed: &[&str], set: &[(&str, &str)]) -> String {
        let mut sources = Sources::default();
        let source = sources.add(SourceKind::File, "", text);
        let old = reader::read(text, source).expect("well-formed");
        let mut new = old.clone();
        removed.iter().for_each(|key| _ = merge::take(&mut new, key));
        for (path, value) in set {
            let value = reader::read(value, u16::MAX).expect("a value");
            merge::set(&mut new, path, Span::default(), value).expect("a place");
        }
        let result = rewritten(&sources, source, &old, &new).expect("a group");
        reader::read(&result, 0).expect(&result);
        result
    }

    #[test]
    fn only_what_changed_is_written_anew() {
        let text = "// Head.\n(\n  a: 1_000, // First.\n  b: X(c: 2,d: [1, 2]),\n  e: 3, // Last.\n)\n";
        assert_eq!(
            changed(text, &[], &[("b.c", "5"), ("b.d.2", "(f: None)"), ("g", "Y()")]),
            "// Head.\n(\n  a: 1_000, // First.\n  b: X(c: 5,d: [1, 2, (f: None)]),\n  e: 3, // Last.\n  g: Y(),\n)\n"
        );
    }

    #[test]
    fn a_removed_field_leaves_its_comments_and_no_stray_comma() {
        assert_eq!(changed("(a: 1, b: 2, c: 3)", &["a", "c"], &[]), "(b: 2)");
        let text = changed("(\n  // Why.\n  a: (\n    b: 1, // Inner.\n  ),\n  c: 3,\n)", &["a"], &[]);
        assert!(text.contains("// Why.") && text.contains("// Inner.") && !text.contains("b: 1"), "{text}");
    }

    #[test]
    fn json_stays_json() {
        let text = changed(r#"{"a": {"b": 1}}"#, &[], &[("a.c", r#"X(d: None, e: Y, f: "g")"#)]);
        let value: serde_json::Value = serde_json::from_str(&text).expect("JSON");
        assert_eq!(value, serde_json::json!({"a": {"b": 1, "c": {"X": {"d": null, "e": "Y", "f": "g"}}}}));
    }
}
