//! Checks, their findings, and the verdicts that follow.

use crate::known_misses;
use serde::Serialize;
use sim_report::metrics::Quantity;

/// How much work a check may do. The questions are the same; samples differ, and tolerances follow them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effort {
    /// For tests: seconds.
    Quick,
    /// For the page: some minutes for all checks together.
    Full,
}

impl Effort {
    /// `quick` or `full`.
    pub fn pick<T>(self, quick: T, full: T) -> T {
        match self {
            Self::Quick => quick,
            Self::Full => full,
        }
    }
}

/// One question about the simulator's behaviour.
#[derive(Clone, Copy, Debug)]
pub struct Check {
    /// Short name, unique in the registry.
    pub name: &'static str,
    /// Which part of the simulator it is about.
    pub family: &'static str,
    /// The question, in one sentence.
    pub question: &'static str,
    /// The formula, with its symbols explained.
    pub expected: &'static str,
    /// The source of the formula.
    pub source: &'static str,
    /// The tolerance and its justification.
    pub tolerance: &'static str,
    /// Why some rows are known to miss. Only the rows listed in `known_misses.rs` are excused, each at its pinned value.
    pub understood_miss: Option<&'static str>,
    /// Takes the measurements.
    pub run: fn(Effort) -> anyhow::Result<Finding>,
}

/// The expectation that a measurement is compared with.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub enum Expected {
    /// Exactly this value.
    Exactly(f64),
    /// The value, give or take the tolerance.
    Near {
        /// The value.
        value: f64,
        /// Largest distance that is accepted, in the same unit.
        tolerance: f64,
    },
    /// The value, multiplied or divided by up to a factor.
    Factor {
        /// The value, above 0.
        value: f64,
        /// At least 1.
        factor: f64,
    },
    /// A lower bound.
    AtLeast(f64),
    /// An upper bound.
    AtMost(f64),
    /// An inclusive range.
    Within {
        /// The minimum.
        low: f64,
        /// The maximum.
        high: f64,
    },
}

impl Expected {
    /// Whether a measurement is as expected. A measurement that is not a number never is.
    pub fn accepts(&self, measured: f64) -> bool {
        match *self {
            Self::Exactly(value) => measured == value,
            Self::Near { value, tolerance } => (measured - value).abs() <= tolerance,
            Self::Factor { value, factor } => (value / factor..=value * factor).contains(&measured),
            Self::AtLeast(low) => measured >= low,
            Self::AtMost(high) => measured <= high,
            Self::Within { low, high } => (low..=high).contains(&measured),
        }
    }
}

/// What a row shows about the model's realism, unless it is an input or fitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Evidence {
    /// Its reference is no measurement, but a calculation, another simulator or another model of Lightcone.
    CrossCheck,
    /// Its reference is a further sample of a source to which rows of the same kind are fitted.
    BesideFit,
    /// It predicts a measured mean, median or single value of this quantity.
    Typical(Quantity),
    /// It predicts a measured percentile from the p90 on, or a maximum.
    Tail(Quantity),
    /// It predicts a measurement to which no metric corresponds.
    Other,
}

/// One measured number.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Row {
    /// The case within the check.
    pub case: String,
    /// The measured value.
    pub measured: f64,
    /// The expected value.
    pub expected: Expected,
    /// Unit of both.
    pub unit: &'static str,
    /// How many observations the number rests on, in words.
    pub sample: String,
    /// What it shows about the model.
    pub evidence: Evidence,
}

impl Row {
    /// A row.
    pub fn new(
        case: impl Into<String>,
        measured: f64,
        expected: Expected,
        unit: &'static str,
        sample: impl Into<String>,
    ) -> Self {
        Self {
            case: case.into(),
            measured,
            expected,
            unit,
            sample: sample.into(),
            evidence: Evidence::CrossCheck,
        }
    }

    /// The same row as other evidence than a cross-check.
    #[must_use]
    pub fn counts_as(self, evidence: Evidence) -> Self {
        Self { evidence, ..self }
    }

    /// Whether the measurement is as expected.
    pub fn holds(&self) -> bool {
        self.expected.accepts(self.measured)
    }
}

/// The results of a check.
#[derive(Clone, Debug, Default)]
pub struct Finding {
    /// All rows, passing or failing.
    pub rows: Vec<Row>,
    /// Further remarks, such as parts that were skipped.
    pub notes: Vec<String>,
    /// A figure, as an SVG document.
    pub plot: Option<String>,
    /// Nothing was measured, because external data are missing; `notes` name them.
    pub skipped: bool,
}

/// The verdict of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// Every row is as expected.
    Holds,
    /// A row misses without an explanation, or a known miss has moved or vanished.
    Missed,
    /// A row misses for a recorded reason and by about the recorded amount.
    UnderstoodMiss,
    /// A row that is recorded as a known miss is as expected: the record is out of date.
    NoLongerMissed,
    /// Nothing was measured, because external data are missing. It neither passes nor fails.
    Skipped,
    /// The check could not be run.
    Failed,
}

impl Verdict {
    /// Whether the verdict fails the whole run.
    pub fn is_bad(self) -> bool {
        matches!(self, Self::Missed | Self::NoLongerMissed | Self::Failed)
    }

    /// The verdict as text.
    pub fn words(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Missed => "MISSED",
            Self::UnderstoodMiss => "understood miss",
            Self::NoLongerMissed => "holds, but is recorded as a miss",
            Self::Skipped => "skipped",
            Self::Failed => "COULD NOT RUN",
        }
    }
}

/// A check that has been run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The check.
    pub check: Check,
    /// Its results, or why it could not be run.
    pub finding: Result<Finding, String>,
}

impl Outcome {
    /// Runs a check.
    pub fn of(check: &Check, effort: Effort) -> Self {
        let finding = (check.run)(effort).map(|finding| known_misses::pinned(check, effort, finding));
        Self { check: *check, finding: finding.map_err(|e| format!("{e:#}")) }
    }

    /// The verdict. A check without rows has shown nothing and fails.
    pub fn verdict(&self) -> Verdict {
        let Ok(finding) = &self.finding else { return Verdict::Failed };
        if finding.skipped {
            return Verdict::Skipped;
        }
        if finding.rows.is_empty() {
            return Verdict::Failed;
        }
        let rows = || finding.rows.iter();
        if rows().any(|row| row.holds() && known_misses::band(finding, row).is_some()) {
            Verdict::NoLongerMissed
        } else if rows().all(Row::holds) {
            Verdict::Holds
        } else if rows().all(|row| row.holds() || known_misses::excuses(finding, row)) {
            Verdict::UnderstoodMiss
        } else {
            Verdict::Missed
        }
    }
}
