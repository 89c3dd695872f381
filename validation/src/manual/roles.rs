//! Which rows of the report are evidence: only the predictions of real measurements.

use crate::check::{Evidence, Row};

/// How a row's reference has influenced the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// The scenario sets it, or nearly determines it.
    Input,
    /// A parameter or a choice of some version of the model was made to match it.
    Fitted,
    /// The reference is not a measurement.
    CrossCheck,
    /// It is a further sample of a source to which rows of the same kind are fitted.
    BesideFit,
    /// It is a measurement that has not influenced the model.
    Predicted,
}

/// The labels with which checks begin or end the names of their cases.
const LABELS: [(&str, Role); 6] = [
    ("input: ", Role::Input),
    ("mostly input: ", Role::Input),
    ("fitted: ", Role::Fitted),
    ("fitted after a miss: ", Role::Fitted),
    (", fitted", Role::Fitted),
    ("predicted: ", Role::Predicted),
];

/// Further rows that are not predictions, by their check and a part of their case.
const EXCEPTIONS: [(&str, &str, Role); 7] = [
    // The link model and the transport were chosen by these times.
    ("reality-gossipsub-shadow", "last node", Role::Fitted),
    // These set-ups were tried after the row above them had missed.
    ("reality-gossipsub-quic", "links shared equally", Role::Fitted),
    ("bitcoin-measured", "the same", Role::Fitted),
    ("reality-proposals", "the same", Role::Fitted),
    // The clients' earlier costs were fitted to this figure, so it is no prediction.
    ("clients-stages", "reth, gain from access lists, 300 Mgas", Role::Fitted),
    ("clients-stages", "assumed share", Role::Input),
    ("fast-chains", "monad: block interval", Role::Input),
];

impl Role {
    pub fn word(self) -> &'static str {
        match self {
            Self::Input => "input",
            Self::Fitted => "fitted",
            Self::CrossCheck => "cross-check",
            Self::BesideFit => "beside a fit",
            Self::Predicted => "predicted",
        }
    }

    /// The role of a check's row, and its case without a label.
    pub fn of<'a>(check: &str, row: &'a Row) -> (Self, &'a str) {
        let case = row.case.as_str();
        let labelled = LABELS
            .iter()
            .find_map(|(label, role)| Some((*role, case.strip_prefix(label).or(case.strip_suffix(label))?)));
        let (role, name) = labelled.unwrap_or((Self::Predicted, case));
        let exception =
            EXCEPTIONS.iter().find(|(check_name, part, _)| *check_name == check && name.contains(part));
        let role = match (exception.map_or(role, |exception| exception.2), row.evidence) {
            (Self::Predicted, Evidence::CrossCheck) => Self::CrossCheck,
            (Self::Predicted, Evidence::BesideFit) => Self::BesideFit,
            (role, _) => role,
        };
        (role, name)
    }
}
