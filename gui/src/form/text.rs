//! Edits of a scenario's text by path. Everything else stays as it is written, and no comment is lost. A file of an earlier version is
//! upgraded by its first edit.

use super::value;
use crate::check;
use sim_core::Library;
use sim_model::keys::tree::Span;
use sim_model::model::notes::Notes;
use sim_scenario::layout::{self, WrittenValue, comments};
use sim_scenario::overrides::Override;
use sim_scenario::shipped::Shipped;
use sim_scenario::tree::Sources;
use sim_scenario::{Template, merge, reader};
use std::path::Path;

/// A text over its preset. No file is read.
///
/// # Errors
/// It cannot be read, in words.
pub fn template(text: &str) -> Result<Template, String> {
    sim_core::parse_template(text, Path::new(""), &Library::default(), Sources::default()).map_err(|error| {
        let details = error.details();
        format!("line {}: {}", details.place.line, details.problem)
    })
}

/// The text with a value at a path, which has the effect of `--set`.
///
/// # Errors
/// The text is not RON, could not be read afterwards, or has no place for the value.
pub fn set(text: &str, path: &str, ron: &str) -> Result<String, String> {
    let text = &upgraded(text)?;
    let (root, keys) = (parse(text)?, path.split('.').collect::<Vec<_>>());
    let items = root.walk(&keys);
    let parent = items.last().map_or(&root, |item| &item.value);
    let open = parent.group().filter(|group| items.len() < keys.len() && group.bracket == "(");
    // What has to be written is the value of the first `depth` keys.
    let depth = items.len() + usize::from(open.is_some());
    let with = |ron: &str| {
        readable(match (open, items.last()) {
            (Some(group), _) => group.with(text, &format!("{}: {ron}", keys[items.len()])),
            (None, item) => item.ok_or(NOT_RON)?.replaced(text, ron),
        })
    };
    let value = reader::read(ron, 0).map_err(|error| error.problem)?;
    let change = [Override { path: path.to_owned(), span: Span::default(), value }];
    let template = template(text)?;
    let changed = |path: &str| template.value(path, &change).map_err(|error| check::in_words(&error));
    if depth == keys.len() {
        // A new field may supersede another, as `margin` does `at`.
        let siblings =
            open.iter().flat_map(|group| &group.items).filter_map(|item| item.key).filter(|_| depth > 1);
        let paths = siblings.map(|key| format!("{}.{key}", keys[..depth - 1].join(".")));
        let is_superseded = |path: &String| {
            changed(path) == Ok(None) && template.value(path, &[]).is_ok_and(|now| now.is_some())
        };
        return paths.filter(is_superseded).try_fold(with(ron)?, |text, path| remove(&text, &path));
    }
    let outer = keys[..depth].join(".");
    let mut merged = changed(&outer)?.ok_or_else(|| format!("`{outer}` has no value"))?;
    if open.is_some() {
        merge::keep_only(&mut merged, &keys[depth - 1..]);
    } else {
        // What the text has turned off stays off.
        let preset = self::template(&format!("(version: 2, base: {:?})", template.preset))?;
        let inherited = preset.value(&outer, &[]).ok().flatten();
        inherited.iter().for_each(|inherited| merge::disinherit(&mut merged, inherited, keys[depth - 1]));
    }
    with(&value::written(&merged))
}

/// The value at a path as the text writes it, if it does.
pub fn written<'t>(text: &'t str, path: &str) -> Option<&'t str> {
    let (root, keys) = (parse(text).ok()?, path.split('.').collect::<Vec<_>>());
    root.walk(&keys).get(keys.len() - 1).map(|item| &text[item.value.range.clone()])
}

/// The text with a further item in the list at a path.
///
/// # Errors
/// As [`set`].
pub fn append(text: &str, path: &str, ron: &str) -> Result<String, String> {
    let text = &upgraded(text)?;
    let (root, keys) = (parse(text)?, path.split('.').collect::<Vec<_>>());
    let list = root.walk(&keys).get(keys.len() - 1).and_then(|item| item.value.group());
    if let Some(list) = list.filter(|list| list.bracket == "[") {
        return readable(list.with(text, ron));
    }
    let of_preset = template(text)?.value(path, &[]).ok().flatten();
    let items =
        (0..).map_while(|index: usize| of_preset.as_ref()?.get(&index.to_string())).map(value::written);
    set(text, path, &format!("[{}]", items.chain([ron.to_owned()]).collect::<Vec<_>>().join(", ")))
}

/// The text without the key or item at a path, if it has one.
///
/// # Errors
/// As [`set`].
pub fn remove(text: &str, path: &str) -> Result<String, String> {
    let text = &upgraded(text)?;
    let (root, keys) = (parse(text)?, path.split('.').collect::<Vec<_>>());
    let items = root.walk(&keys);
    let Some(item) = items.get(keys.len() - 1) else { return Ok(text.to_owned()) };
    // `()` would turn the group off, so one that has nothing left goes too.
    let parent = keys
        .len()
        .checked_sub(2)
        .and_then(|depth| items[depth].value.brackets.as_ref().map(|group| (depth, group)));
    if let Some((depth, group)) = parent
        && group.bracket == "("
        && group.items.len() == 1
        && text[items[depth].value.range.clone()].starts_with('(')
        && items[depth].key.is_some()
    {
        return remove(text, &keys[..=depth].join("."));
    }
    let (mut before, mut after) = (&text[..item.start], &text[item.end()..]);
    let kept = comments(text, item.start..text.len() - after.len());
    let line = before.trim_end_matches([' ', '\t']);
    after = after.trim_start_matches([' ', '\t']);
    if after.starts_with(['\r', '\n']) && kept.is_empty() {
        before = line.strip_suffix('\n').map_or(line, |rest| rest.trim_end_matches('\r'));
    } else if item.comma.is_none() && kept.is_empty() {
        before = line.strip_suffix(',').unwrap_or(before);
    }
    readable(format!("{before}{kept}{after}"))
}

const NOT_RON: &str = "the form changes RON files only; edit this one as text";

fn readable(text: String) -> Result<String, String> {
    template(&text).map(|_| text)
}

/// The text in today's version of the format, in which the paths of the form lead to its keys. An edit outdates a shipped answer, so that goes.
fn upgraded(text: &str) -> Result<String, String> {
    template(text)?;
    let upgraded =
        sim_core::upgrade::scenario(text, Path::new("")).map_err(|error| check::in_words(&error))?;
    let text = upgraded.map_or_else(|| text.to_owned(), |upgraded| upgraded.text);
    let is_shipped = |lines: &String| Shipped::all().any(|shipped| answer_lines(shipped.text) == *lines);
    Ok(match Some(answer_lines(&text)).filter(is_shipped) {
        Some(lines) => text.replacen(&lines, "", 1),
        None => text,
    })
}

/// The line `Answer:` of a header comment, with the indented lines that continue it.
fn answer_lines(text: &str) -> String {
    let mut lines = text.split_inclusive('\n').skip_while(|line| !line.starts_with("// Answer:"));
    lines.next().into_iter().chain(lines.take_while(|line| line.starts_with("//  "))).collect()
}

fn parse(text: &str) -> Result<WrittenValue<'_>, String> {
    layout::root(text)
        .filter(|root| root.group().is_some_and(|group| group.bracket == "("))
        .ok_or_else(|| NOT_RON.to_owned())
}

/// The text with another `Question:` in its header comment, or without one if `question` is blank.
pub fn with_question(text: &str, question: &str) -> String {
    if let Some(rest) = text.strip_prefix('\u{feff}') {
        return format!("\u{feff}{}", with_question(rest, question));
    }
    let is_question = |line: &&str| line.trim_start_matches(['/', ' ', '\t']).starts_with("Question:");
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let header =
        lines.iter().take_while(|line| line.trim().is_empty() || line.trim_start().starts_with("//")).count();
    let asked = |end: usize| Notes::of(&reader::head_comment(&lines[..end].concat()).join("\n")).question;
    let (written, first) = (asked(header), lines[..header].iter().position(is_question));
    let old = first.map_or(0..0, |first| {
        first..(first + 1..=header).find(|end| asked(*end) == written).unwrap_or(header)
    });
    let words = question.split_whitespace().collect::<Vec<_>>().join(" ");
    let end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let with = |new: &str| [&lines[..old.start].concat(), new, &lines[old.end..].concat()].concat();
    if words.is_empty() {
        return with("");
    }
    // A long line continues in the next one, unless an empty line separates them.
    let tight = with(&format!("// Question: {words}{end}"));
    let is_whole = Notes::of(&reader::head_comment(&tight).join("\n")).question == words;
    if is_whole { tight } else { with(&format!("// Question: {words}{end}//{end}")) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_core::{Changes, Scenario};

    const TEXT: &str = r#"// Question: mine?
(
  version: 2,
  base: "ideal-ethereum",
  // Few.
  nodes: (count: 60 /* was 90 */, hardware: {
    "datacenter": 1, // most
    "home-staker": 2,
  }),
  consensus: Slots,
  rollups: [Fleet(count: 2)] // last
)"#;

    fn read(text: &str, set: &[String]) -> Scenario {
        let changes = Changes { set: set.to_vec(), ..Changes::default() };
        Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes).expect(text)
    }

    #[test]
    fn a_question_replaces_all_lines_of_the_old_one_and_no_others() {
        let long = "is this question so long that it has to be broken at the end of its";
        let text = format!("// Question: {long}\n// line?\n// Found: yes.\n(version: 1)");
        assert_eq!(with_question(&text, "why?"), "// Question: why?\n// Found: yes.\n(version: 1)");
        assert_eq!(
            with_question("\u{feff}// My Question: a\n()", "b"),
            "\u{feff}// Question: b\n// My Question: a\n()"
        );
        assert_eq!(with_question(&text, " "), "// Found: yes.\n(version: 1)");
        assert_eq!(
            with_question("// Mine.\r\n()", long),
            format!("// Question: {long}\r\n//\r\n// Mine.\r\n()")
        );
    }

    #[test]
    fn an_edit_has_the_effect_of_set_and_keeps_every_comment() {
        let edits = [
            ("nodes.count", "80"),
            ("nodes.hardware", r#"{ "datacenter": 3, "home-staker": 1 }"#),
            ("nodes.stake", "Equal"),
            ("seed", "9"),
            ("execution.speed", "2.5"),
            // Inside values of the preset, whose other fields have to survive.
            ("network.connections.warm", r#""2 MB""#),
            ("network.gossip.idontwant", "false"),
            ("workload.accounts", "5000"),
            ("consensus.committees", "2"),
            ("rollups.0.count", "3"),
            ("rollups.0.execution.speed", "0.5"),
        ];
        for original in [TEXT.to_owned(), TEXT.replace('\n', "\r\n")] {
            let (mut text, mut sets) = (original.clone(), Vec::new());
            for (path, ron) in edits {
                let before = read(&text, &[]).base;
                text = set(&text, path, ron).expect(path);
                sets.push(format!("{path}={ron}"));
                let after = read(&text, &[]).base;
                assert!(after != before && after == read(&original, &sets).base, "{path}: {text}");
            }
            for comment in ["// Question: mine?", "// Few.", "/* was 90 */", "// most", "// last"] {
                assert!(text.contains(comment), "{comment}: {text}");
            }
        }
    }

    #[test]
    fn an_edit_inside_a_written_name_or_none_keeps_what_that_said() {
        for (keys, path, ron) in [
            (r#"chain: (blobs: "bpo1")"#, "chain.blobs.others", "3"),
            ("network: (connections: None)", "network.connections.loss", "0.01"),
            ("host: None", "host.per_mb", r#""5 ms""#),
            (r#"chain: (publication: (at: "1 s"))"#, "chain.publication.margin", r#""2 s""#),
        ] {
            let text = format!(r#"(version: 2, base: "mainnet", {keys})"#);
            let edited = set(&text, path, ron).expect(path);
            assert!(read(&edited, &[]).base == read(&text, &[format!("{path}={ron}")]).base, "{edited}");
        }
    }

    #[test]
    fn only_the_value_changes_and_removing_a_new_key_restores_the_text() {
        assert_eq!(set(TEXT, "nodes.count", "7"), Ok(TEXT.replace("count: 60", "count: 7")));
        let text = TEXT.replace("] // last", "], // last");
        for path in
            ["seed", "execution.cores", "nodes.stake", "network.connections.loss", "rollups.0.followers"]
        {
            assert_eq!(remove(&set(&text, path, "1").expect(path), path).as_ref(), Ok(&text), "{path}");
        }
        let longer = append(&text, "rollups", "Fleet()").expect("a list");
        assert_eq!(remove(&longer, "rollups.1").as_ref(), Ok(&text));
        let without = remove(&text, "nodes").expect("a key");
        assert!(without.contains("// most") && !without.contains("datacenter"), "{without}");
    }

    #[test]
    fn an_edit_that_would_break_the_text_is_refused() {
        assert!(set(TEXT, "base", r#""no such preset""#).is_err_and(|why| why.contains("no preset")));
        assert_eq!(set(r#"{ "version": 1 }"#, "seed", "2"), Err(NOT_RON.to_owned()));
    }
}
