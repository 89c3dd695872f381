//! Scenario errors and warnings, with their location, the problem, the allowed values and advice.

use super::tree::Sources;
use sim_model::keys::closest;
use sim_model::keys::tree::Span;
use sim_model::records::warnings::{RunWarning, RunWarningKind};
use std::fmt;

/// Why a scenario was rejected.
///
/// It prints as `file:line:column: field.path: what is wrong`, followed by the allowed values, a suggestion and the offending line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioError(Box<Details>);

/// The parts of a [`ScenarioError`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Details {
    /// The error's location.
    pub place: SourceLocation,
    /// The field's path, such as `network.gossip.mesh`; empty for the file as a whole.
    pub path: String,
    /// The problem, as one sentence without a full stop.
    pub problem: String,
    /// The allowed values; empty if a list would not help.
    pub allowed: Vec<String>,
    /// The allowed name closest to the one found.
    pub suggestion: Option<String>,
    /// How to fix it, if that is not obvious.
    pub help: Option<String>,
}

/// A position in a source, ready to be shown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceLocation {
    /// The file as the user named it, `preset "..."`, or `--set ...`.
    pub source: String,
    /// Line from 1; 0 when the source has no lines (a command-line argument, a file that cannot be read).
    pub line: u32,
    /// Column from 1, in characters; 0 as for `line`.
    pub column: u32,
    /// The text of the line.
    pub excerpt: String,
}

impl SourceLocation {
    /// A location that names a whole source, without a line.
    pub fn whole(source: impl Into<String>) -> Self {
        Self { source: source.into(), ..Self::default() }
    }
}

impl fmt::Display for SourceLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.source)?;
        if self.line > 0 {
            write!(f, ":{}:{}", self.line, self.column)?;
        }
        Ok(())
    }
}

/// Protocol names used by real chains, with their equivalents here.
const ELSEWHERE: [(&str, &str); 7] = [
    ("Rotor", "Coded"),
    ("Turbine", "Coded"),
    ("RaptorCast", "Coded"),
    ("PeerDAS", "Columns"),
    ("devp2p", "Announce"),
    ("Praos", "Announce"),
    ("CompactBlocks", "Announce"),
];

impl ScenarioError {
    /// An error at a known place.
    pub fn new(place: SourceLocation, path: impl Into<String>, problem: impl Into<String>) -> Self {
        Self(Box::new(Details { place, path: path.into(), problem: problem.into(), ..Details::default() }))
    }

    /// An error at a span of one of `sources`.
    pub fn at(sources: &Sources, span: Span, path: impl Into<String>, problem: impl Into<String>) -> Self {
        Self::new(sources.place(span), path, problem)
    }

    /// Adds the allowed values, and suggests the one closest to `found`.
    #[must_use]
    pub fn allowed<S: AsRef<str>>(self, written: &str, allowed: impl IntoIterator<Item = S>) -> Self {
        self.with_allowed(written, allowed.into_iter().map(|s| s.as_ref().to_owned()).collect())
    }

    /// The part of [`Self::allowed`] that is compiled once.
    fn with_allowed(mut self, written: &str, allowed: Vec<String>) -> Self {
        self.0.allowed = allowed;
        let elsewhere = ELSEWHERE.iter().find(|(name, _)| name.eq_ignore_ascii_case(written));
        let same = elsewhere.map(|(_, here)| (*here).to_owned()).filter(|here| self.0.allowed.contains(here));
        self.0.suggestion = same.or_else(|| closest(written, &self.0.allowed));
        self
    }

    /// Adds a suggestion without listing the allowed values.
    #[must_use]
    pub fn suggest(mut self, meant: Option<String>) -> Self {
        self.0.suggestion = meant;
        self
    }

    /// Adds advice on fixing the error.
    #[must_use]
    pub fn help(mut self, help: impl Into<String>) -> Self {
        self.0.help = Some(help.into());
        self
    }

    /// The error's details.
    pub fn details(&self) -> &Details {
        &self.0
    }
}

impl std::error::Error for ScenarioError {}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Details { place, path, problem, allowed, suggestion, help } = &*self.0;
        write!(f, "{place}: ")?;
        if !path.is_empty() {
            write!(f, "{path}: ")?;
        }
        f.write_str(problem)?;
        if let Some(name) = suggestion {
            write!(f, "; did you mean `{name}`?")?;
        }
        if !allowed.is_empty() {
            let separator = if suggestion.is_some() { " " } else { "; " };
            write!(f, "{separator}allowed: {}", allowed.join(", "))?;
        }
        if place.line > 0 && !place.excerpt.is_empty() {
            write_excerpt(f, place)?;
        }
        if let Some(help) = help {
            write!(f, "\n  help: {help}")?;
        }
        Ok(())
    }
}

/// Shows the line with a caret under the column; long lines are cut around it.
fn write_excerpt(f: &mut fmt::Formatter<'_>, place: &SourceLocation) -> fmt::Result {
    const WIDTH: usize = 100;
    let column = place.column.max(1) as usize - 1;
    let skip = column.saturating_sub(WIDTH * 3 / 4);
    let shown: String =
        place.excerpt.chars().skip(skip).take(WIDTH).map(|c| if c.is_control() { ' ' } else { c }).collect();
    write!(f, "\n  {:>4} | {}\n       | {}^", place.line, shown.trim_end(), " ".repeat(column - skip))
}

/// A warning to check before trusting a result, such as a parameter without effect or an arm that changes nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// The warning's location.
    pub place: SourceLocation,
    /// The field's path.
    pub path: String,
    /// What it says about the field.
    pub kind: super::WarningKind,
    /// The warning's text.
    pub message: String,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}: {}", self.place, self.path, self.message)
    }
}

/// A scenario's warning, to go with those of its runs.
impl From<&Warning> for RunWarning {
    fn from(warning: &Warning) -> Self {
        Self::new(RunWarningKind::Scenario, format!("{}: {}", warning.path, warning.message))
    }
}
