//! Which rows of the manual are evidence: each is an input, fitted or predicted.

/// How a row's reference has influenced the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// The scenario sets it, or nearly determines it.
    Input,
    /// A parameter or a choice of some version of the model was made to match it.
    Fitted,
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
            Self::Predicted => "predicted",
        }
    }

    /// The role of a check's case, and its name without a label.
    pub fn of<'a>(check: &str, case: &'a str) -> (Self, &'a str) {
        let labelled = LABELS
            .iter()
            .find_map(|(label, role)| Some((*role, case.strip_prefix(label).or(case.strip_suffix(label))?)));
        let (role, name) = labelled.unwrap_or((Self::Predicted, case));
        let exception =
            EXCEPTIONS.iter().find(|(check_name, part, _)| *check_name == check && name.contains(part));
        (exception.map_or(role, |exception| exception.2), name)
    }
}
