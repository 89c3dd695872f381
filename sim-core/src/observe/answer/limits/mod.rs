//! What binds: parameters of the scenario that hold a run back, each with its key, its value and how that shows.
//!
//! A rule is a function in a file of its own subject; a line in [`RULES`] makes it known. It names a parameter only where the
//! run shows that it binds: blocks that left somebody out, offers below the base fee, votes that came too late.

mod block_limits;
pub mod chain;
pub mod rollups;
pub(crate) mod stalls;

use super::Run;
use super::facts::list;
use serde::Serialize;

/// A parameter that binds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Limit {
    /// Its key in scenario files.
    pub key: String,
    /// Its value, as one writes it there.
    pub value: String,
    /// How it shows, as a sentence without its end.
    pub shows: String,
}

/// A limit and the runs that it binds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Binding {
    /// What binds; how it shows is that of the first of the runs.
    #[serde(flatten)]
    pub limit: Limit,
    /// Names of the runs.
    pub arms: Vec<String>,
    /// It shows in another way in some of them.
    #[serde(skip)]
    pub varies: bool,
}

/// From a run to what binds it.
type Rule = fn(&Run<'_>) -> Vec<Limit>;

/// All rules, in the order in which what they find is told.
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

/// Runs that are named one by one; of more it is told how many.
const NAMED: usize = 3;

/// What binds runs.
pub fn find(runs: &[Run<'_>]) -> Vec<Binding> {
    let mut found: Vec<Binding> = Vec::new();
    for rule in RULES {
        for run in runs {
            for limit in rule(run) {
                let name = run.summary.name.clone();
                let same =
                    |known: &&mut Binding| known.limit.key == limit.key && known.limit.value == limit.value;
                match found.iter_mut().find(same) {
                    Some(known) => {
                        known.varies |= known.limit.shows != limit.shows;
                        known.arms.push(name);
                    }
                    None => found.push(Binding { limit, arms: vec![name], varies: false }),
                }
            }
        }
    }
    found
}

/// A run as one speaks of it.
fn named(arm: &str) -> String {
    if arm == "base" { "the base".to_owned() } else { format!("`{arm}`") }
}

impl Binding {
    /// In a sentence, given how many runs there are.
    pub fn sentence(&self, runs: usize) -> String {
        let Limit { key, value, shows } = &self.limit;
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
        let limit = Limit {
            key: "rollups.0.gas_limit".to_owned(),
            value: "40 Mgas".to_owned(),
            shows: "97 % of the blocks left somebody out".to_owned(),
        };
        let of = |arms: &[&str]| Binding {
            limit: limit.clone(),
            arms: arms.iter().map(|a| (*a).to_owned()).collect(),
            varies: arms.contains(&"c"),
        };
        let expected =
            "Limit reached: 97 % of the blocks left somebody out (`rollups.0.gas_limit`, 40 Mgas).";
        assert_eq!(of(&["base"]).sentence(1), expected);
        assert!(of(&["base", "x"]).sentence(5).starts_with("Limit reached in the base and `x`: "));
        assert!(
            of(&["a", "c"]).sentence(3).starts_with("Limit reached in `a` and `c`: in `a`, 97 % of the ")
        );
        assert!(
            of(&["a", "b", "c", "d"]).sentence(9).starts_with("Limit reached in 4 of 9 runs, first in `a`: ")
        );
    }
}
