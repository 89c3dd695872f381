//! A condition: a metric and its limit, as users write them.

use sim_model::keys::units::{BitRate, Duration, Factor, GasAmount, Price, TxRate, UnitError};
use sim_model::model::metrics::MetricDefinition;
use sim_report::metrics::{self, Kind, Metric};

/// A metric that is to stay at or below a limit, or at or above it.
#[derive(Clone, Debug, PartialEq)]
pub struct Condition {
    /// The metric.
    pub metric: Metric,
    /// Whether the limit is a maximum; otherwise it is a minimum.
    pub is_most: bool,
    /// The limit, in the metric's unit.
    pub limit: f64,
    /// As it was written.
    pub text: String,
}

impl Condition {
    /// Reads `missed_votes <= 1 %` or `p95_final <= 2 s`. Names are those of the tables; the order of their parts does not
    /// matter, nor do unit suffixes.
    ///
    /// # Errors
    /// A message that describes the problem.
    pub fn parse(text: &str) -> Result<Self, String> {
        Self::parse_among(text, &[])
    }

    /// Like [`Condition::parse`], for a scenario that has `defined` metrics of its own.
    ///
    /// # Errors
    /// As [`Condition::parse`].
    pub fn parse_among(text: &str, defined: &[MetricDefinition]) -> Result<Self, String> {
        const SIGNS: [(&str, bool); 6] =
            [("<=", true), (">=", false), ("≤", true), ("≥", false), ("<", true), (">", false)];
        let parts = SIGNS.iter().find_map(|(sign, is_most)| Some((text.split_once(sign)?, *is_most)));
        let Some(((name, value), is_most)) = parts else {
            return Err(format!("`{text}` is not a condition; write it as 'missed_votes <= 1 %'"));
        };
        let metric = metrics::named(name.trim(), defined)?;
        let limit = limit_of(&metric, value.trim()).map_err(|e| e.to_string())?;
        let is_beyond_all = match metric.kind {
            Kind::Share if metric.definition().is_none() => limit >= 1.0,
            Kind::Share | Kind::Utilisation => limit > 1.0,
            _ => false,
        };
        if is_beyond_all {
            return Err(format!(
                "`{text}`: a share of {value} means 100 % or more; write 1 % as `1 %` or `0.01`"
            ));
        }
        Ok(Self { metric, is_most, limit, text: text.trim().to_owned() })
    }

    /// Whether a run's number is within the limit. One that was never reached is not.
    pub fn holds(&self, value: Option<f64>) -> bool {
        value.is_some_and(|value| if self.is_most { value <= self.limit } else { value >= self.limit })
    }

    /// The metric's name in words.
    pub fn subject(&self) -> String {
        self.metric.short_name()
    }

    /// Describes its violation.
    pub fn broken(&self) -> String {
        format!(
            "{} {} {}",
            self.subject(),
            if self.is_most { "above" } else { "below" },
            self.written(self.limit)
        )
    }

    /// A number of the metric with its unit.
    fn written(&self, value: f64) -> String {
        self.metric.format(value)
    }
}

/// A defined metric can be negative, and a plain number of any size.
fn limit_of(metric: &Metric, text: &str) -> Result<f64, UnitError> {
    let unit = metric.unit.symbol();
    if metric.definition().is_none() {
        return value_of(unit, text);
    }
    let (sign, size) = text.strip_prefix('-').map_or((1.0, text), |size| (-1.0, size.trim_start()));
    let plain = |size: &str| size.trim().parse().ok().filter(|size: &f64| size.is_finite() && *size >= 0.0);
    let size = match unit {
        "-" => plain(size),
        "1/s" => plain(size.strip_suffix("/s").unwrap_or(size)),
        _ => None,
    }
    .map_or_else(|| value_of(unit, size), Ok)?;
    Ok(sign * size)
}

/// A limit in a metric's unit.
fn value_of(unit: &str, text: &str) -> Result<f64, UnitError> {
    Ok(match unit {
        "ms" => Duration::parse(text)?.0 as f64 / 1e6,
        "gas/s" => GasAmount::parse(text.strip_suffix("/s").unwrap_or(text))?.0 as f64,
        "bit/s" => BitRate::parse(text)?.0 as f64,
        "gwei" => Price::parse(text)?.0 as f64 / 1e9,
        "1/s" => TxRate::parse(text)?.0 as f64 / 1e3,
        _ => Factor::parse(text)?.0 as f64 / 1e6,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> (String, bool, f64) {
        let condition = Condition::parse(text).expect(text);
        (condition.metric.to_string(), condition.is_most, condition.limit)
    }

    #[test]
    fn conditions_are_read_as_people_write_them() {
        assert_eq!(read("missed_votes <= 1%"), ("missed_votes_share".to_owned(), true, 0.01));
        assert_eq!(read("p95_final <= 2 s"), ("final_p95_ms".to_owned(), true, 2_000.0));
        assert_eq!(read("user final p95≤250 ms"), ("user_final_p95_ms".to_owned(), true, 250.0));
        assert_eq!(read("gas_per_second >= 40 Mgas/s"), ("gas_per_second".to_owned(), false, 4e7));
        assert_eq!(read("tx_per_second>300 tx/s"), ("tx_per_second".to_owned(), false, 300.0));
        assert_eq!(read("received_bps < 20 Mbit/s"), ("received_bps".to_owned(), true, 2e7));
    }

    #[test]
    fn what_is_wrong_with_a_condition_is_said() {
        let problem = |text| Condition::parse(text).expect_err(text);
        assert!(problem("missed_votes 1%").contains("not a condition"));
        assert!(problem("stale_shar <= 1%").contains("did you mean `stale_share`"));
        assert!(problem("mised_votes_share <= 1%").contains("did you mean `missed_votes_share`"));
        assert!(problem("final_p95_ms <= 2").contains("has no unit"));
        assert!(problem("missed_votes <= 2 s").contains("not a unit"));
        assert!(problem("missed_votes <= 1").contains("100 % or more"));
        assert!(problem("sequencer_utilisation <= 70").contains("write 1 % as"));
    }

    #[test]
    fn what_was_never_reached_is_within_no_limit() {
        for text in ["final_p95 <= 2 s", "final_p95 >= 2 s"] {
            assert!(!Condition::parse(text).expect(text).holds(None));
        }
    }
}
