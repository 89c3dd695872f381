//! The numbers and names by which a file identifies its nodes, and the order of the nodes that follows from them.

use super::columns::{has, terms};
use super::sheet::Sheet;
use super::table::ParseError;
use super::table::number::excerpt;
use sim_model::kernel::cold_sort::ColdSort;
use std::collections::BTreeSet;

/// A heading that consists of these words identifies nodes.
const ID_WORDS: &str = "node id index idx number no nr name label peer vertex validator identity pubkey public key enr \
                        enode host hostname ip address multi hash";

/// A column of identifiers.
#[derive(Clone, Debug)]
pub(super) struct IdColumn {
    /// As messages name it.
    pub heading: String,
    /// By node.
    pub values: Vec<String>,
    pub is_numeric: bool,
}

/// The nodes of a file.
#[derive(Clone, Debug)]
pub(super) struct NodeIds {
    /// The row of each node.
    pub rows: Vec<usize>,
    /// The number of the first node, if the file numbers them without gaps. That column is the first of `columns`.
    pub first: Option<u64>,
    pub columns: Vec<IdColumn>,
}

/// An identifier without what tools add to a number: pandas writes 3 as `3.0`.
pub(super) fn canonical(id: &str) -> &str {
    id.strip_suffix(".0").filter(|digits| digits.parse::<u64>().is_ok()).unwrap_or(id)
}

impl NodeIds {
    /// Nodes are in the order of their numbers if those count from 0 or 1 without gaps, and else in that of the rows.
    pub fn read(sheet: &mut Sheet<'_>) -> Result<Self, ParseError> {
        let mut columns = id_columns(sheet);
        columns.cold_sort_by_key(|column| precedence(&sheet.headings[*column]));
        let numbering = numbering(sheet, &columns)?;
        let numbered = numbering.as_ref().map(|numbering| numbering.column);
        columns.cold_sort_by_key(|column| Some(*column) != numbered);
        let first = numbering.as_ref().map(|numbering| numbering.first);
        let rows = numbering.map_or_else(|| (0..sheet.rows.len()).collect(), |numbering| numbering.rows);
        let mut ids = Self { rows, first, columns: Vec::new() };
        let mut duplicates = Vec::new();
        for column in columns {
            let values: Vec<String> = ids.rows.iter().map(|row| id(sheet, *row, column).to_owned()).collect();
            let mut seen = BTreeSet::new();
            duplicates
                .extend(values.iter().find(|id| !id.is_empty() && !seen.insert(*id)).map(|id| excerpt(id)));
            let what = if Some(column) == numbered { "node number" } else { "node id" };
            sheet.taken.insert(column, what.to_owned());
            let is_numeric = values.iter().all(|id| id.parse::<u64>().is_ok());
            ids.columns.push(IdColumn { heading: sheet.quoted([column]), values, is_numeric });
        }
        if let Some(id) = duplicates.first().filter(|_| duplicates.len() == ids.columns.len()) {
            sheet.warnings.push(format!("`{id}` has several rows; each row counts as a node"));
        }
        Ok(ids)
    }
}

fn id<'s>(sheet: &'s Sheet<'_>, row: usize, column: usize) -> &'s str {
    sheet.rows[row].get(column).map_or("", |cell| canonical(&cell.text))
}

fn id_columns(sheet: &Sheet<'_>) -> Vec<usize> {
    if let Some(column) = sheet.chosen.get("node") {
        return Vec::from_iter(*column);
    }
    let all = || (0..sheet.headings.len()).filter(|column| !sheet.is_chosen(*column));
    let words = |column: &usize| terms(&sheet.headings[*column]);
    let is_id =
        |column: &usize| !words(column).is_empty() && words(column).iter().all(|word| has(ID_WORDS, word));
    let mut columns: Vec<usize> = all().filter(is_id).collect();
    if columns.iter().any(|column| numbers(sheet, *column).is_some()) {
        return columns;
    }
    // Headings such as `sim_node`, and the unnamed index of pandas and R, count if they do number the rows.
    let may_number = |column: &usize| {
        let any = |list| words(column).iter().any(|word| has(list, word));
        let is_unnamed = *column == 0 && columns.is_empty() && (words(column).is_empty() || any("unnamed"));
        is_unnamed
            || (any("node id number index")
                && !any(
                    "region city country client operator block as asn of count stake weight cores speed up down",
                ))
    };
    let does_number =
        |column: &usize| Numbering::of(sheet, *column).is_some_and(|numbering| numbering.is_ok());
    let loose: Vec<usize> = all().filter(may_number).filter(does_number).collect();
    columns.extend(loose);
    columns
}

/// Of several columns with numbers, the one with the lowest value here numbers the nodes.
fn precedence(heading: &str) -> u8 {
    let words = terms(heading);
    let any = |list| words.iter().any(|word| has(list, word));
    match () {
        () if words == ["node"] => 0,
        () if any("node") => 1,
        () if words.len() == 1 && any("id index idx number no nr") => 2,
        () => 3,
    }
}

fn numbers(sheet: &Sheet<'_>, column: usize) -> Option<Vec<u64>> {
    (0..sheet.rows.len()).map(|row| id(sheet, row, column).parse().ok()).collect()
}

/// A column that counts the nodes from 0 or 1.
struct Numbering {
    column: usize,
    first: u64,
    rows: Vec<usize>,
}

/// Why a column of numbers does not count the nodes.
enum Flaw {
    Duplicate(ParseError),
    Gap(ParseError),
}

impl Numbering {
    /// `None` if the column holds something other than numbers.
    fn of(sheet: &Sheet<'_>, column: usize) -> Option<Result<Self, Flaw>> {
        let numbers = numbers(sheet, column)?;
        let mut rows: Vec<usize> = (0..numbers.len()).collect();
        rows.cold_sort_by_key(|row| numbers[*row]);
        let first = numbers[*rows.first()?].min(1);
        let error = |row: usize, problem: String| sheet.error(sheet.rows[row].get(column), problem);
        if let Some(pair) = rows.windows(2).find(|pair| numbers[pair[0]] == numbers[pair[1]]) {
            return Some(Err(Flaw::Duplicate(error(
                pair[1],
                format!("node {} has two rows", numbers[pair[1]]),
            ))));
        }
        if let Some((expected, row)) =
            (first..).zip(&rows).find(|(expected, row)| numbers[**row] != *expected)
        {
            let problem = format!(
                "node {expected} has no row; the next one is {}. If gaps are intended, call the column `id`",
                numbers[*row]
            );
            return Some(Err(Flaw::Gap(error(*row, problem))));
        }
        Some(Ok(Self { column, first, rows }))
    }
}

/// The numbering of the nodes; `columns` are sorted by precedence.
fn numbering(sheet: &Sheet<'_>, columns: &[usize]) -> Result<Option<Numbering>, ParseError> {
    let rank = |column: usize| precedence(&sheet.headings[column]);
    let mut chosen: Option<Numbering> = None;
    for &column in columns {
        match (Numbering::of(sheet, column), &chosen) {
            (Some(Ok(numbering)), None) => chosen = Some(numbering),
            (Some(Ok(other)), Some(one)) if rank(one.column) == rank(column) && one.rows != other.rows => {
                return Err(sheet.heading_error(format!(
                    "the columns {} are ambiguous: they number the nodes differently; call exactly one `node`",
                    sheet.quoted([one.column, column])
                )));
            }
            (Some(Err(Flaw::Duplicate(error))), None) if rank(column) < 3 => return Err(error),
            (Some(Err(Flaw::Gap(error))), None) if rank(column) == 0 => return Err(error),
            _ => {}
        }
    }
    Ok(chosen)
}
