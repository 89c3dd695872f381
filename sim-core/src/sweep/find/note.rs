//! What to read before quoting the result of a search.

use super::steady::{Doubt, Length};
use sim_model::records::warnings::RunWarning;
use sim_report::seeds::Resolution;
use std::fmt;

/// Something to read before quoting a limit or an optimum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
    /// A sentence about the search.
    Remark(String),
    /// A warning of its runs or of their scenario.
    Warning(RunWarning),
    /// The runs were lengthened to this length, because shorter ones had left a doubt.
    Lengthened(Length, Doubt),
    /// A doubt remains with runs of this length, and they could not be lengthened further.
    TooShort(Length, Doubt),
    /// The limit's confidence interval is wider than the range that was searched. This many seeds are advised.
    TooWide(usize),
    /// The budget ended before the result was resolved.
    Unresolved(Resolution),
}

impl Note {
    /// Its warning, if it is one.
    pub fn warning(&self) -> Option<&RunWarning> {
        if let Self::Warning(warning) = self { Some(warning) } else { None }
    }

    /// What the seeds leave open, if it says that.
    pub fn resolution(&self) -> Option<&Resolution> {
        if let Self::Unresolved(resolution) = self { Some(resolution) } else { None }
    }

    /// The name of the reason why the result should not be quoted, if it is one.
    pub(super) fn doubt(&self) -> Option<&'static str> {
        match self {
            Self::TooShort(..) => Some("too_short"),
            Self::TooWide(_) => Some("too_wide"),
            Self::Remark(_) | Self::Warning(_) | Self::Lengthened(..) | Self::Unresolved(_) => None,
        }
    }

    /// Whether it qualifies the result, and does not only describe the runs.
    pub fn is_caveat(&self) -> bool {
        self.warning().is_none_or(|warning| warning.kind.is_serious())
    }
}

/// A warning is followed by its kind in brackets.
impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Remark(sentence) => f.write_str(sentence),
            Self::Unresolved(resolution) => f.write_str(&resolution.sentence().unwrap_or_default()),
            Self::Warning(warning) => write!(f, "{warning} [{}]", warning.kind.name()),
            Self::Lengthened(Length { warm_up, blocks }, doubt) => write!(
                f,
                "The runs were lengthened to `run.warm_up={warm_up}` and `run.blocks={blocks}`, because {}.",
                doubt.clause()
            ),
            Self::TooWide(seeds) => write!(
                f,
                "The confidence interval is wider than the range that was searched, so do not quote this limit. Use more seeds \
                 (`--replications {seeds}`) or more blocks (`run.blocks`)."
            ),
            Self::TooShort(Length { warm_up, blocks }, doubt) => write!(
                f,
                "Do not quote this {}: {} with {blocks} blocks after a warm-up of {warm_up}, and they could not be lengthened \
                 further. Raise `--longer-by`, `run.blocks` or `run.warm_up`.",
                if *doubt == Doubt::DriftAtEnd { "result" } else { "limit" },
                doubt.clause(),
            ),
        }
    }
}
