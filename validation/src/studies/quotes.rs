//! Values of the studies' tables inside sentences, so that no figure is typed twice.
//!
//! A *reference* names a cell as `PAGE/PART | ROW | COLUMN`. On a study's own page, `PAGE/` may be left out. `ROW` is the row's first
//! cell, or its first cells joined by ` & `. The value is quoted without its confidence interval, unless `| interval` follows.
//!
//! A page of the manual or the README quotes a value as `<!--=REFERENCE-->VALUE<!--/-->`. The head of a scenario has no room for such
//! markers, so `docs/studies/answers.ron` holds its `Answer:` with `{REFERENCE}` in place of each value.

use super::{END, FOLDERS, START, page_of};
use anyhow::{Context, Result, bail, ensure};
use sim_report::metrics;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

const OPEN: &str = "<!--=";
const CLOSE: &str = "<!--/-->";

/// The longest line of an answer, characters.
const WIDTH: usize = 140;

fn read(path: &Path) -> Result<String> {
    Ok(fs::read_to_string(path).with_context(|| path.display().to_string())?.replace("\r\n", "\n"))
}

fn cells(line: &str) -> Vec<String> {
    let inner = line.trim().trim_start_matches('|').trim_end_matches('|');
    inner.split('|').map(|cell| cell.replace("**", "").trim().to_owned()).collect()
}

/// A metric's column may be headed by its name or by its label.
fn label(column: &str) -> String {
    metrics::find(column).map_or_else(|| column.to_owned(), |metric| metric.label())
}

/// A cell without its confidence interval and its remarks. That a change is not significant is never left out.
fn mean(cell: &str) -> String {
    let value = cell.split(['(', ';']).next().unwrap_or(cell).trim_end();
    let value = match value.split_once(" ± ") {
        Some((mean, rest)) if mean.ends_with(|last: char| last.is_ascii_digit()) => {
            rest.split_once(' ').map_or_else(|| mean.to_owned(), |(_, unit)| format!("{mean} {unit}"))
        }
        Some((with_unit, _)) => with_unit.to_owned(),
        None => value.to_owned(),
    };
    if cell.contains("not significant") { format!("{value} (not significant)") } else { value }
}

/// The value of a reference that appears on `current_page`.
fn value(root: &Path, current_page: &str, reference: &str) -> Result<String> {
    let (part, row, column, is_whole) = match reference.split('|').map(str::trim).collect::<Vec<_>>()[..] {
        [part, row, column] => (part, row, column, false),
        [part, row, column, "interval"] => (part, row, column, true),
        _ => bail!("expected `PAGE/PART | ROW | COLUMN`"),
    };
    let (page, marker) = part.split_once('/').unwrap_or((current_page, part));
    let text = read(&page_of(root, page))?;
    let part = text.split_once(&format!("{START}{marker} -->")).and_then(|(_, rest)| rest.split(END).next());
    let lines: Vec<&str> = part.context("the page has no such part")?.lines().collect();
    let mut matching = Vec::new();
    for table in lines.split(|line| !line.starts_with('|')).filter(|table| !table.is_empty()) {
        let Some(at) = cells(table[0]).iter().position(|heading| label(heading) == label(column)) else {
            continue;
        };
        let is_named = |cells: &Vec<String>| (1..=cells.len()).any(|count| cells[..count].join(" & ") == row);
        let rows = table.iter().skip(2).map(|line| cells(line)).filter(is_named);
        matching.extend(rows.filter_map(|cells| cells.get(at).cloned()));
    }
    let [cell] = &matching[..] else { bail!("{} cells have this row and column", matching.len()) };
    ensure!(!cell.is_empty(), "the cell is empty");
    Ok(if is_whole { cell.clone() } else { mean(cell) })
}

/// A page of the manual with the current values between its markers.
fn page_with_values(root: &Path, name: &str, text: &str) -> Result<String> {
    let mut pieces = text.split(OPEN);
    let mut filled = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (reference, rest) = piece.split_once("-->").context("a reference does not end")?;
        let (_, after) = rest.split_once(CLOSE).with_context(|| format!("`{reference}` lacks `{CLOSE}`"))?;
        // Markdown would take the whole line for HTML.
        ensure!(!filled.trim_end_matches([' ', '-']).ends_with('\n'), "`{reference}` must not begin a line");
        let value = value(root, name, reference).with_context(|| format!("`{reference}`"))?;
        filled += &format!("{OPEN}{reference}-->{value}{CLOSE}{after}");
    }
    Ok(filled)
}

/// A scenario or a sweep with this answer in its head.
fn with_answer(root: &Path, answer: &str, text: &str) -> Result<String> {
    let mut pieces = answer.split('{');
    let mut answer = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (reference, after) = piece.split_once('}').context("a reference does not end")?;
        // A line does not break between a number and its unit.
        answer += &value(root, "", reference).with_context(|| format!("`{reference}`"))?.replace(' ', "\0");
        answer += after;
    }
    let mut lines = vec!["// Answer:".to_owned()];
    for word in answer.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= WIDTH => {
                *line += &format!(" {word}")
            }
            _ => lines.push(format!("//   {word}")),
        }
    }
    let (before, rest) = text.split_once("// Answer:").context("its head has no `Answer:`")?;
    let after: String =
        rest.split_inclusive('\n').skip(1).skip_while(|line| line.starts_with("//   ")).collect();
    Ok(format!("{before}{}\n{after}", lines.join("\n").replace('\0', " ")))
}

/// The files that quote a value which is no longer that of its table, each with its corrected text.
///
/// # Errors
/// A reference names no cell or several, or a file cannot be read.
pub fn outdated(root: &Path) -> Result<Vec<(PathBuf, String)>> {
    let mut pages = vec![root.join("README.md")];
    for folder in
        FOLDERS.into_iter().chain(["docs"]).map(|folder| root.join(folder)).filter(|folder| folder.is_dir())
    {
        let entries = fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
        pages.extend(entries.collect::<Result<Vec<_>>>()?);
    }
    pages.retain(|path| path.is_file() && path.extension().is_some_and(|ending| ending == "md"));
    pages.sort();
    let mut outdated = Vec::new();
    let mut check = |path: PathBuf, fill: &dyn Fn(&str) -> Result<String>| {
        let text = read(&path)?;
        let filled = fill(&text).with_context(|| path.display().to_string())?;
        outdated.extend((filled != text).then_some((path, filled)));
        anyhow::Ok(())
    };
    for path in pages {
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        check(path, &|text| page_with_values(root, &name, text))?;
    }
    let answers: BTreeMap<String, String> =
        ron::from_str(&read(&root.join("docs/studies/answers.ron"))?).context("docs/studies/answers.ron")?;
    for (scenario, answer) in answers {
        check(root.join(format!("scenarios/{scenario}.ron")), &|text| with_answer(root, &answer, text))?;
    }
    Ok(outdated)
}
