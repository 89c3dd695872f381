//! Limits reached: parameters of the scenario that hold a run back, each with its key, its value and the evidence.
//!
//! A rule is a function in the file of its subject, registered in [`RULES`]. It names a parameter only if the run has evidence for it:
//! blocks that left a transaction out, offers below the base fee, late votes.

mod block_limits;
pub mod chain;
pub mod rollups;
pub(crate) mod stalls;

use super::Run;
use super::facts::list;
use serde::Serialize;

/// A parameter that limits a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LimitingParameter {
    /// Its key in scenario files.
    pub key: String,
    /// Its value in scenario syntax.
    pub value: String,
    /// The evidence, as a sentence without its full stop.
    pub shows: String,
}

/// A limit and the runs that reach it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Binding {
    /// The limit, with the evidence of the first run.
    #[serde(flatten)]
    pub limit: LimitingParameter,
    /// Names of the runs.
    pub arms: Vec<String>,
    /// Whether the evidence differs between the runs.
    #[serde(skip)]
    pub varies: bool,
}

/// Finds the limits that a run reaches.
type Rule = fn(&Run<'_>) -> Vec<LimitingParameter>;

/// All rules, in the order in which their findings are reported.
const RULES: [Rule; 15] = [
    rollups::execution,
    rollups::followers,
    rollups::gas_limit,
    rollups::fees,
    rollups::blob_fee,
    rollups::throttle,
    rollups::drops,
    chain::blobs,
    block_limits::reached,
    chain::gas_limit,
    chain::fees,
    stalls::undecoded,
    stalls::attestations,
    chain::deadline,
    chain::sidecars,
];

/// The most runs that are named; more are only counted.
const NAMED: usize = 3;

/// The limits that runs reach.
pub fn find(runs: &[Run<'_>]) -> Vec<Binding> {
    let mut bindings: Vec<Binding> = Vec::new();
    for rule in RULES {
        for run in runs.iter().filter(|run| !run.summary.is_forecast()) {
            for limit in rule(run) {
                let name = run.summary.name.clone();
                let same =
                    |known: &&mut Binding| known.limit.key == limit.key && known.limit.value == limit.value;
                match bindings.iter_mut().find(same) {
                    Some(known) => {
                        known.varies |= known.limit.shows != limit.shows;
                        known.arms.push(name);
                    }
                    None => bindings.push(Binding { limit, arms: vec![name], varies: false }),
                }
            }
        }
    }
    bindings
}

/// The name of a run in a sentence.
fn named(arm: &str) -> String {
    if arm == "base" { "the baseline".to_owned() } else { format!("`{arm}`") }
}

impl Binding {
    /// The limit as a sentence, given the number of runs.
    pub fn sentence(&self, runs: usize) -> String {
        let LimitingParameter { key, value, shows } = &self.limit;
        let place = match self.arms.len() {
            all if all == runs => String::new(),
            few if few <= NAMED => {
                format!(" in {}", list(&self.arms.iter().map(|arm| named(arm)).collect::<Vec<_>>()))
            }
            many => format!(" in {many} of {runs} runs, first in {}", named(&self.arms[0])),
        };
        let first = match self.arms.len() {
            2..=NAMED if self.varies && self.arms.len() < runs => format!("in {}, ", named(&self.arms[0])),
            _ => String::new(),
        };
        format!("Limit reached{place}: {first}{shows} (`{key}`, {value}).")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_told_with_its_key_its_value_and_its_runs() {
        let limit = LimitingParameter {
            key: "rollups.0.gas_limit".to_owned(),
            value: "40 Mgas".to_owned(),
            shows: "97 % of the blocks left somebody out".to_owned(),
        };
        let binding_in = |arms: &[&str]| Binding {
            limit: limit.clone(),
            arms: arms.iter().map(|a| (*a).to_owned()).collect(),
            varies: arms.contains(&"c"),
        };
        let expected =
            "Limit reached: 97 % of the blocks left somebody out (`rollups.0.gas_limit`, 40 Mgas).";
        assert_eq!(binding_in(&["base"]).sentence(1), expected);
        assert!(
            binding_in(&["base", "x"]).sentence(5).starts_with("Limit reached in the baseline and `x`: ")
        );
        assert!(
            binding_in(&["a", "c"])
                .sentence(3)
                .starts_with("Limit reached in `a` and `c`: in `a`, 97 % of the ")
        );
        assert!(
            binding_in(&["a", "b", "c", "d"])
                .sentence(9)
                .starts_with("Limit reached in 4 of 9 runs, first in `a`: ")
        );
    }
}
