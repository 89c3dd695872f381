//! What the user asks about a field, and the values that are proposed for it.

use crate::form::rows::{self, Row};
use sim_core::sweep::find::condition::Condition;
use sim_model::model::metrics::MetricDefinition;
use sim_report::metrics::Metric;
use sim_scenario::reader;

/// The kinds of experiment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// `lightcone compare`.
    Compare,
    /// `lightcone find`.
    Find,
}

impl Kind {
    /// Its name on a button.
    pub fn name(self) -> &'static str {
        match self {
            Self::Compare => "Compare",
            Self::Find => "Find the limit",
        }
    }

    /// What it does to a field.
    pub fn title(self, row: &Row) -> String {
        format!("{}{} {}", self.name(), if self == Self::Find { " of" } else { "" }, row.id())
    }

    /// Why it does not apply to a field, if it does not.
    pub fn refusal(self, row: &Row) -> Option<&'static str> {
        match self {
            _ if matches!(row.path.split('.').next(), Some("answer" | "metrics")) => {
                Some("This key does not change the run.")
            }
            _ if row.path == "seed" || row.path == "run.replications" => {
                Some("Experiments choose their own seeds.")
            }
            Self::Find if row.number_kind().is_none() => Some("Only a numeric key has a limit."),
            _ => None,
        }
    }
}

/// A condition of a search, as it is edited.
#[derive(Clone, Debug)]
pub struct Bound {
    /// The metric.
    pub metric: Metric,
    /// Whether the value is a maximum.
    pub is_most: bool,
    /// The value with its unit.
    pub value: String,
}

impl Bound {
    fn parse(text: &str, defined: &[MetricDefinition]) -> Option<Self> {
        let Condition { metric, is_most, .. } = Condition::parse_among(text, defined).ok()?;
        Some(Self { metric, is_most, value: text.rsplit(['=', '<', '>']).next()?.trim().to_owned() })
    }

    /// As `--until` takes it.
    pub fn text(&self) -> String {
        let sign = if self.is_most { "<=" } else { ">=" };
        format!("{} {sign} {}", self.metric, self.value.trim())
    }
}

/// An experiment before it is started.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Its kind.
    pub kind: Kind,
    /// The field that is varied.
    pub row: Row,
    /// The other value of a comparison.
    pub other: String,
    /// The ends of a search. Without them, it starts from the scenario's value.
    pub range: [String; 2],
    /// What has to hold at a limit.
    pub until: Vec<Bound>,
    /// Other fields, with the values for which the limit is searched.
    pub along: Vec<(String, String)>,
    /// Whether the limit is also searched for the scenario's arms.
    pub with_arms: bool,
    /// Seeds per value; `None` adds seeds until the answer is resolved.
    pub seeds: Option<u32>,
    /// The metrics that the scenario defines.
    pub defined: Vec<MetricDefinition>,
}

/// The search that a scenario's header comment recommends.
#[derive(Debug, Default)]
pub struct Recommended {
    /// The key that is searched.
    pub path: String,
    range: [String; 2],
    until: Vec<Bound>,
}

impl Recommended {
    /// Reads the first `lightcone find` command of a scenario's header.
    pub fn of(text: &str) -> Option<Self> {
        let comment = reader::head_comment(text);
        let command = comment.iter().find_map(|line| line.split_once("lightcone find "))?.1;
        // Every second part is quoted.
        let parts = command.split('\'').enumerate();
        let words: Vec<&str> = parts
            .flat_map(|(n, part)| if n % 2 == 1 { vec![part] } else { part.split_whitespace().collect() })
            .collect();
        let field = words.first()?;
        let (path, range) = field.split_once('=').unwrap_or((field, ""));
        let range = <[&str; 2]>::from(range.split_once("..").unwrap_or_default()).map(str::to_owned);
        let until = words.windows(2).filter(|pair| pair[0] == "--until");
        let defined = defined_metrics(text);
        Some(Self {
            path: path.to_owned(),
            range,
            until: until.filter_map(|pair| Bound::parse(pair[1], &defined)).collect(),
        })
    }
}

impl Setup {
    /// A proposal for a field of the scenario with this text and these top-level rows.
    pub fn new(kind: Kind, row: &Row, text: &str, rows: &[Row]) -> Self {
        let recommended = Recommended::of(text).unwrap_or_default();
        let is_count = row.path.starts_with("rollups.") && row.path.split('.').skip(2).eq(["count"]);
        let range = match recommended.path == row.path {
            true => recommended.range,
            false if is_count => ["1", "32"].map(str::to_owned),
            false => Default::default(),
        };
        let until = if recommended.until.is_empty() { usual_bounds(rows) } else { recommended.until };
        let mut proposed = row.proposed().into_iter();
        let other = if row.variant().is_some() { proposed.nth(1) } else { proposed.next_back() };
        Self {
            kind,
            row: row.clone(),
            other: other.unwrap_or_default(),
            range,
            until,
            along: Vec::new(),
            with_arms: false,
            seeds: None,
            defined: defined_metrics(text),
        }
    }

    /// If a search is for a fleet's count and the scenario sets the fleet's sequencers: their row, and whether each rollup has
    /// its own. That then holds for every count that is tried.
    pub fn sequencers<'r>(&self, rows: &'r [Row]) -> Option<(&'r Row, bool)> {
        let fleet = self.row.path.strip_suffix(".count")?;
        let row = rows::find(rows, &format!("{fleet}.sequencers")).filter(|row| row.is_written)?;
        Some((row, row.shown() == self.row.shown()))
    }

    /// What it does.
    pub fn title(&self) -> String {
        let until: Vec<String> = self.until.iter().map(Bound::text).collect();
        match self.kind {
            Kind::Compare => format!("{} with {}", self.kind.title(&self.row), self.other.trim()),
            Kind::Find => format!("{} for {}", self.kind.title(&self.row), until.join(" and ")),
        }
    }

    /// The other value of a comparison, in RON.
    ///
    /// # Errors
    /// It is missing, or not of the field's shape.
    pub fn other_value(&self) -> Result<String, String> {
        match self.other.trim() {
            "" => Err("Enter the value to compare with.".to_owned()),
            typed => self.row.ron(typed),
        }
    }

    /// The seeds that each value gets before its answer can count as resolved.
    pub fn first_seeds(&self) -> u32 {
        self.seeds.unwrap_or(sim_report::seeds::SEEDS_MIN)
    }

    /// What is wrong with it, as far as is known without resolving the scenario.
    pub fn problem(&self) -> Option<String> {
        if self.kind == Kind::Compare {
            return self.other_value().err();
        }
        let given = self.range.iter().filter(|end| !end.trim().is_empty());
        if given.clone().count() == 1 {
            return Some("Enter both ends of the range, or neither.".to_owned());
        }
        let of_range = given.filter_map(|end| self.row.ron(end).err());
        let of_bounds =
            self.until.iter().filter_map(|bound| Condition::parse_among(&bound.text(), &self.defined).err());
        let empty = self.along.iter().filter(|(_, values)| values.trim().is_empty());
        of_range.chain(of_bounds).chain(empty.map(|(path, _)| format!("Enter values for {path}."))).next()
    }
}

/// The metrics that a scenario's text defines; none while it has errors, which the form shows.
fn defined_metrics(text: &str) -> Vec<MetricDefinition> {
    let template = crate::form::text::template(text).ok();
    template.and_then(|template| template.metrics().ok()).unwrap_or_default()
}

/// Conditions that a scenario of this kind can be asked about.
fn usual_bounds(rows: &[Row]) -> Vec<Bound> {
    let row = |path: &str| rows.iter().find(|row| row.path == path);
    let has_rollups = row("rollups").is_some_and(|row| !row.children.is_empty());
    let usual = match row("consensus").and_then(Row::variant).map(|variant| variant.name.as_str()) {
        _ if has_rollups => "soft_p95 <= 4 s",
        Some("Slots") => "missed_votes <= 1 %",
        Some("Nakamoto") => "stale_share <= 1 %",
        Some("Broadcast") => "arrived_p95 <= 4 s",
        _ => "final_p95 <= 4 s",
    };
    // Votes do not wait for a payload that follows its block.
    let has_payloads = usual.starts_with("missed_votes")
        && rows::find(rows, "consensus.payload").is_some_and(|row| row.value.is_some());
    let of_payloads = has_payloads.then_some("empty_share <= 1 %");
    std::iter::once(usual).chain(of_payloads).filter_map(|text| Bound::parse(text, &[])).collect()
}
