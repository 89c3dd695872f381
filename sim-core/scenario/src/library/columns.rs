//! Which column of a table holds what, judged by the headings, and the record of that choice for the user.

use super::sheet::Sheet;
use super::table::ParseError;
use super::table::heading::words;
use super::table::number::excerpt;

/// A quantity that a column can hold. Lists of words are separated by spaces.
pub(super) struct ColumnRole {
    /// What messages call it.
    pub what: &'static str,
    /// Words that name it, in groups of synonyms. A later group counts only if no heading has a word of an earlier one.
    pub names: &'static [&'static str],
    /// Words next to the name that leave its meaning unchanged.
    pub qualifiers: &'static str,
    /// Words next to the name that change its meaning, as in `up_time`.
    pub vetoes: &'static str,
}

/// Words that make a column a data rate.
pub(super) const RATE_UNITS: &str = "bps kbps mbps gbps bit bits kbit mbit gbit mbits gbits kb mb gb";
const OTHER_UNITS: &str = "s in per second deg degrees wei gwei eth lamports sol ms us ns";
/// Words that make an amount relative; the absolute amount is more precise.
const RELATIVE: &str = "percent percentage pct share fraction";

/// How well a heading fits a role, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    Exact,
    /// A synonym, or the name with a unit.
    Synonym,
    Qualified,
    Relative,
    /// The name next to an unknown word.
    Doubtful,
}

/// Whether a list of words has this one.
pub(super) fn has(list: &str, word: &str) -> bool {
    // The search for a substring is much faster, and mostly fails.
    list.contains(word) && list.split(' ').any(|known| known == word)
}

/// The words of a heading. GML allows no underscores, so igraph writes `up_mbps` as `upmbps`: such pairs are split.
pub(super) fn terms(heading: &str) -> Vec<String> {
    const FIRST: &str = "up upload uplink down download downlink bandwidth speed node peer country city region \
                         active activated stake cpu";
    const SECOND: &str = "bps kbps mbps gbps id index code name stake wei gwei lamports cores";
    let split = |word: String| {
        let pair = FIRST.split(' ').find_map(|first| {
            let second = word.strip_prefix(first).filter(|second| has(SECOND, second))?;
            Some(vec![first.to_owned(), second.to_owned()])
        });
        pair.unwrap_or_else(|| vec![word])
    };
    // These pairs name a stake, which neither of their words does alone.
    let joined = words(&heading.replace('%', " percent "))
        .join(" ")
        .replace("voting power", "votingpower")
        .replace("effective balance", "effectivebalance")
        .replace("validator count", "validatorcount")
        .replace("validator share", "validatorcount share")
        .replace("hash rate", "hashpower")
        .replace("hash power", "hashpower")
        .replace("mining power", "hashpower");
    joined.split_whitespace().map(str::to_owned).flat_map(split).collect()
}

impl ColumnRole {
    /// The exact heading, and the key by which the column can be named.
    fn name(&self) -> &'static str {
        self.names[0].split(' ').next().unwrap_or_default()
    }

    fn fit(&self, names: &str, terms: &[String]) -> Option<Fit> {
        if !terms.iter().any(|term| has(names, term)) || terms.iter().any(|term| has(self.vetoes, term)) {
            return None;
        }
        let fit = |term: &String| match term.as_str() {
            term if term == self.name() => Fit::Exact,
            term if [names, RATE_UNITS, OTHER_UNITS].iter().any(|list| has(list, term)) => Fit::Synonym,
            term if has(self.qualifiers, term) || has("node peer host validator", term) => Fit::Qualified,
            term if has(RELATIVE, term) => Fit::Relative,
            _ => Fit::Doubtful,
        };
        terms.iter().map(fit).max()
    }

    fn best_fit(&self, heading: &str) -> Option<Fit> {
        let terms = terms(heading);
        self.names.iter().filter_map(|names| self.fit(names, &terms)).min()
    }

    /// Whether a heading names this role unambiguously.
    pub fn is_named_by(&self, heading: &str) -> bool {
        self.best_fit(heading).is_some_and(|fit| fit < Fit::Doubtful)
    }
}

impl Sheet<'_> {
    /// The column for a role, among those that `admits` accepts. A column that the user has named wins, and then an exact heading.
    ///
    /// # Errors
    /// Several headings fit and none is exact.
    pub fn find(
        &self,
        role: &ColumnRole,
        admits: impl Fn(usize) -> bool,
    ) -> Result<Option<usize>, ParseError> {
        if let Some(column) = self.chosen.get(role.name()) {
            return Ok(*column);
        }
        let mut candidates: Vec<(Fit, usize)> = Vec::new();
        for names in role.names {
            let columns =
                (0..self.headings.len()).filter(|column| !self.is_chosen(*column) && admits(*column));
            let fits = columns.filter_map(|c| Some((role.fit(names, &terms(&self.headings[c]))?, c)));
            // A fallback such as `weight` does not overrule `stake_2025`, nor the other way round.
            let best = if candidates.is_empty() { Fit::Exact } else { Fit::Doubtful };
            let fits: Vec<_> = fits.filter(|(_, c)| candidates.iter().all(|(_, known)| known != c)).collect();
            candidates.extend(fits.into_iter().map(|(fit, column)| (fit.max(best), column)));
            if candidates.iter().any(|(fit, _)| *fit < Fit::Doubtful) {
                break;
            }
        }
        let Some((best, column)) = candidates.iter().min().copied() else { return Ok(None) };
        candidates.retain(|(fit, _)| *fit == best || (best > Fit::Synonym && *fit != Fit::Relative));
        if candidates.len() == 1 {
            return Ok(Some(column));
        }
        let rivals = self.quoted(candidates.iter().map(|(_, column)| *column));
        let name = role.name();
        Err(self.heading_error(format!(
            "the columns {rivals} are ambiguous: each could be the {}; name one, as in `FILE#{name}=COLUMN`",
            role.what
        )))
    }

    /// Notes the column that `FILE#KEY=COLUMN` names.
    pub fn choose(&mut self, key: &str, wanted: &str) -> Result<(), ParseError> {
        let mut candidates: Vec<usize> = (0..self.headings.len()).collect();
        candidates.retain(|at| self.headings[*at].eq_ignore_ascii_case(wanted));
        if candidates.iter().any(|at| self.headings[*at] == wanted) {
            candidates.retain(|at| self.headings[*at] == wanted);
        }
        let column = match candidates[..] {
            _ if wanted.is_empty() => Ok(None),
            [column] => Ok(Some(column)),
            [] if self.headings.is_empty() => {
                Err(format!("there is no column `{wanted}`: the table has no headings"))
            }
            [] => Err(format!(
                "there is no column `{wanted}`; there are {}",
                self.quoted(0..self.headings.len())
            )),
            _ => Err(format!("several columns are called `{wanted}`; rename all but one")),
        };
        self.chosen.insert(key.to_owned(), column.map_err(|problem| self.heading_error(problem))?);
        Ok(())
    }

    /// The column that the user has named for a key.
    pub fn named(&self, key: &str) -> Option<usize> {
        self.chosen.get(key).copied().flatten()
    }

    /// Whether the user has named a column for any key.
    pub fn is_chosen(&self, column: usize) -> bool {
        self.chosen.values().any(|chosen| *chosen == Some(column))
    }

    /// Whether a column's heading, or the key for which the user has named it, has one of these words.
    pub fn says(&self, column: usize, list: &str) -> bool {
        self.headings.get(column).is_some_and(|heading| terms(heading).iter().any(|term| has(list, term)))
            || self.chosen.iter().any(|(key, chosen)| *chosen == Some(column) && has(list, key))
    }

    /// As [`Sheet::take`] among the free columns, for a role whose values would not show a mistake.
    ///
    /// # Errors
    /// A heading only resembles the role.
    pub fn take_certain(&mut self, role: &ColumnRole) -> Result<Option<usize>, ParseError> {
        let is_free = |column: usize| !self.taken.contains_key(&column);
        let fit = |column: usize| role.best_fit(&self.headings[column]);
        if let Some(column) =
            self.find(role, |c| is_free(c) && fit(c).is_some_and(|fit| fit <= Fit::Qualified))?
        {
            return self.take_as(column, role).map(Some);
        }
        self.find(role, is_free)?.map_or(Ok(None), |column| self.ask_about(column, role).map(|()| None))
    }

    /// Asks whether a column has a role that its heading resembles.
    ///
    /// # Errors
    /// The user has not yet said which column has that role, if any.
    pub fn ask_about(&self, column: usize, role: &ColumnRole) -> Result<(), ParseError> {
        if self.chosen.contains_key(role.name()) {
            return Ok(());
        }
        let (heading, what, name) = (excerpt(&self.headings[column]), role.what, role.name());
        Err(self.heading_error(format!(
            "is `{heading}` the {what}? Write `FILE#{name}={heading}` if so, and `FILE#{name}=` if not"
        )))
    }

    /// As [`Sheet::find`] among all columns, and records the choice.
    pub fn take(&mut self, role: &ColumnRole) -> Result<Option<usize>, ParseError> {
        let column = self.find(role, |_| true)?;
        column.map(|column| self.take_as(column, role)).transpose()
    }

    /// Records that a column is read for a role.
    ///
    /// # Errors
    /// It is read for something else already.
    pub fn take_as(&mut self, column: usize, role: &ColumnRole) -> Result<usize, ParseError> {
        let (heading, what) = (self.quoted([column]), role.what);
        if let Some(other) = self.taken.insert(column, what.to_owned()) {
            let problem = format!(
                "the column {heading} is ambiguous: it could be the {other} or the {what}; rename it"
            );
            return Err(self.heading_error(problem));
        }
        if !self.is_chosen(column) && !role.is_named_by(&self.headings[column]) {
            self.warnings
                .push(format!("{heading} is read as the {what}; write `FILE#{}=` if it is not", role.name()));
        }
        Ok(column)
    }

    /// The columns that nothing was read from.
    pub fn ignored(&self) -> impl Iterator<Item = usize> {
        let is_used = |column: &usize| {
            !self.headings[*column].is_empty()
                || (0..self.rows.len()).any(|row| self.value(row, *column).is_some())
        };
        (0..self.headings.len()).filter(|column| !self.taken.contains_key(column)).filter(is_used)
    }

    /// Which column was taken for what, and which were ignored.
    pub fn summary(&self) -> String {
        let taken = Vec::from_iter(&self.taken);
        let taken = taken.chunk_by(|a, b| a.1 == b.1).flat_map(|alike| match alike {
            [(first, what), _, _, .., (last, _)] => {
                vec![format!("{} to {} as {what}", self.quoted([**first]), self.quoted([**last]))]
            }
            few => {
                few.iter().map(|(column, what)| format!("{} as {what}", self.quoted([**column]))).collect()
            }
        });
        let ignored = self.quoted(self.ignored());
        let ignored = if ignored.is_empty() { "none" } else { &ignored };
        format!("{}; ignored: {ignored}{}", taken.collect::<Vec<_>>().join(", "), self.remark)
    }

    /// The warnings about a small table, which is expected to have no spare column.
    pub fn warnings_with_ignored(&self, file: &str) -> Vec<String> {
        let ignored = self.ignored().next().map(|_| format!("read {}", self.summary()));
        self.warnings.iter().chain(&ignored).map(|warning| format!("{file}: {warning}")).collect()
    }

    /// Columns as messages name them.
    pub fn quoted(&self, columns: impl IntoIterator<Item = usize>) -> String {
        let name = |column: usize| match self.headings.get(column).filter(|heading| !heading.is_empty()) {
            Some(heading) => format!("`{}`", excerpt(heading)),
            None => format!("column {}", column + 1),
        };
        columns.into_iter().map(name).collect::<Vec<_>>().join(", ")
    }
}
