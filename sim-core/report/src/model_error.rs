//! How far the model has missed real measurements, by kind of figure. It stands beside every answer.
//!
//! The program `validation` generates the numbers from the predictions in `validation/report/README.md`.

use super::answer::facts::list;
use super::metrics::{Kind, Metric, Quantity};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::LazyLock;

/// The errors of all kinds of figure that have predictions, as JSON.
pub const DATA: &str = include_str!("../../data/model-error.json");

static ERRORS: LazyLock<Vec<ModelError>> =
    LazyLock::new(|| serde_json::from_str(DATA).expect("the validation has written the file"));

/// A kind of figure that has its own error. The model misses tails by other amounts than means and medians.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FigureKind {
    /// What is measured.
    pub quantity: Quantity,
    /// Whether it is a percentile from the p90 on, or a maximum.
    pub is_tail: bool,
}

impl fmt::Display for FigureKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (noun, ending) = match self.quantity {
            Quantity::Propagation => ("propagation", " times"),
            Quantity::Columns => ("data column", " times"),
            Quantity::Attestations => ("attestation", " times"),
            Quantity::Execution => ("execution", " times"),
            Quantity::Stages => ("execution stage", " times"),
            Quantity::Finality => ("finality", " times"),
            Quantity::MissedVotes => ("missed votes", ""),
            Quantity::StaleBlocks => ("stale blocks", ""),
            Quantity::Traffic => ("traffic", ""),
            Quantity::Duplicates => ("duplicates", ""),
        };
        write!(f, "{noun}{}", if self.is_tail { " tails" } else { ending })
    }
}

/// The error of the predictions of one kind of figure. A factor is the larger of a prediction and its measurement over the smaller.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct ModelError {
    /// The kind of figure.
    #[serde(flatten)]
    pub figure: FigureKind,
    /// The number of predictions.
    pub cases: u32,
    /// The median of their factors.
    pub typical_factor: f64,
    /// The largest of them.
    pub worst_factor: f64,
}

/// The errors of the quantities that a metric consists of. There are none if it is not validated.
pub fn of(metric: &Metric) -> Vec<ModelError> {
    let error = |quantity: &Quantity| {
        let figure = FigureKind { quantity: *quantity, is_tail: metric.kind == Kind::Tail };
        ERRORS.iter().find(|error| error.figure == figure).copied()
    };
    metric.quantities.iter().map(error).collect::<Option<_>>().unwrap_or_default()
}

/// The model error of an answer that rests on these metrics, in one line. It is empty if there are none.
pub fn line<'a>(metrics: impl IntoIterator<Item = &'a Metric>) -> String {
    let (mut factors, mut unvalidated) = (Vec::new(), Vec::new());
    let add = |items: &mut Vec<String>, item: String| {
        if !items.contains(&item) {
            items.push(item);
        }
    };
    for metric in metrics {
        let errors = of(metric);
        if errors.is_empty() {
            add(&mut unvalidated, format!("the {}", metric.label()));
        }
        for ModelError { figure, cases, typical_factor, worst_factor } in errors {
            let basis = if cases == 1 {
                "from only 1 case".to_owned()
            } else {
                format!("{cases} cases, worst {worst_factor}")
            };
            add(&mut factors, format!("{typical_factor} for {figure} ({basis})"));
        }
    }
    let clauses: Vec<String> = [("typically a factor of", factors), ("not validated for", unvalidated)]
        .iter()
        .filter(|(_, items)| !items.is_empty())
        .map(|(lead, items)| format!("{lead} {}", list(items)))
        .collect();
    if clauses.is_empty() { String::new() } else { format!("Model error: {}.", clauses.join("; ")) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics;

    fn figures(metric: &Metric) -> Vec<(Quantity, bool)> {
        of(metric).iter().map(|error| (error.figure.quantity, error.figure.is_tail)).collect()
    }

    #[test]
    fn a_metric_has_the_errors_of_its_quantities_and_of_its_kind() {
        use Quantity::{Execution, Propagation};
        assert_eq!(figures(metrics::ARRIVED_P50_MS), [(Propagation, false)]);
        assert_eq!(figures(metrics::VERIFIED_P95_MS), [(Propagation, true), (Execution, true)]);
        assert_eq!(of(metrics::ONLINE_VERIFIED_P95_MS), of(metrics::VERIFIED_P95_MS));
        // The median of the attestations is fitted, and only their tail is predicted.
        assert!(of(metrics::ATTESTED_P50_MS).is_empty() && !of(metrics::ATTESTED_P95_MS).is_empty());
        let mut of_economy =
            metrics::REGISTRY.iter().filter(|metric| metric.needs == metrics::Needs::Economy);
        assert!(of_economy.all(|metric| of(metric).is_empty()));
    }

    #[test]
    fn every_error_belongs_to_a_metric() {
        let used: Vec<ModelError> = metrics::REGISTRY.iter().flat_map(of).collect();
        assert!(ERRORS.iter().all(|error| used.contains(error)));
    }

    #[test]
    fn a_line_names_each_kind_once_and_hides_no_metric_without_predictions() {
        let error = of(metrics::ARRIVED_P95_MS)[0];
        let text = line([metrics::ARRIVED_P95_MS, metrics::ARRIVED_P99_MS, metrics::ECONOMY_COST_GWEI]);
        assert_eq!(
            text.matches(&format!("{} for {} ({} ", error.typical_factor, error.figure, error.cases)).count(),
            1
        );
        assert!(
            text.contains("not validated") && text.contains(&metrics::ECONOMY_COST_GWEI.label()),
            "{text}"
        );
        assert!(!line([metrics::ARRIVED_P95_MS]).contains("not validated"));
    }
}
