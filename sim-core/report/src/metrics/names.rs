//! Finds metrics by their names as users write them, where word order and unit suffixes do not matter.

use super::{Metric, REGISTRY, with_defined};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::closest;
use sim_model::model::metrics::MetricDefinition;
use std::sync::LazyLock;

/// Parts of names that may be left out.
pub(super) const OPTIONAL_WORDS: [&str; 4] = ["ms", "bps", "share", "gwei"];

/// The distinguishing words of a name, regardless of their order.
fn words(name: &str) -> Vec<String> {
    let lower = name.to_lowercase();
    let mut words: Vec<String> = lower
        .split(['_', ' ', '-'])
        .filter(|word| !word.is_empty() && !OPTIONAL_WORDS.contains(word))
        .map(str::to_owned)
        .collect();
    words.cold_sort();
    words
}

/// Looks up a built-in metric by its exact name.
pub fn find(name: &str) -> Option<&'static Metric> {
    REGISTRY.iter().find(|metric| metric.name() == name)
}

/// The built-in metric that a name means, without the search for a similar name, which is slow.
pub fn meant_by(name: &str) -> Option<&'static Metric> {
    static WORDS: LazyLock<Vec<Vec<String>>> =
        LazyLock::new(|| REGISTRY.iter().map(|metric| words(metric.name())).collect());
    let wanted = words(name);
    find(name).or_else(|| Some(&REGISTRY[WORDS.iter().position(|metric_words| *metric_words == wanted)?]))
}

/// The built-in or `defined` metric that a user means by a name such as `p95_final`.
///
/// # Errors
/// The name fits no metric, or two defined ones. The message names those that exist.
pub fn named(name: &str, defined: &[MetricDefinition]) -> Result<Metric, String> {
    let (all, wanted) = (with_defined(defined), words(name));
    let alike: Vec<&Metric> = all.iter().filter(|metric| words(metric.name()) == wanted).collect();
    match (alike.iter().copied().find(|metric| metric.name() == name), &alike[..]) {
        (None, [first, second, ..]) if first.definition().is_some() => {
            Err(format!("`{name}` could be `{first}` or `{second}`"))
        }
        (Some(metric), _) | (None, &[metric, ..]) => Ok(metric.clone()),
        (None, []) => {
            let names: Vec<&str> = all.iter().map(Metric::name).collect();
            let keys: Vec<String> = names.iter().map(|name| words(name).join(" ")).collect();
            // A truncated optional word would count as a further word.
            let truncated =
                names.iter().position(|other| other.len() <= name.len() + 2 && other.starts_with(name));
            let near = truncated.or_else(|| {
                closest(&wanted.join(" "), &keys).and_then(|near| keys.iter().position(|key| *key == near))
            });
            Err(match near.filter(|_| !wanted.is_empty()) {
                Some(near) => format!("there is no metric `{name}`; did you mean `{}`?", names[near]),
                None => format!("there is no metric `{name}`. All of them: {}", names.join(", ")),
            })
        }
    }
}
