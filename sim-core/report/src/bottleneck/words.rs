//! The verdict and its evidence as sentences.

use super::work::Work;
use super::{Bottleneck, NEAR, ProbeEffect};
use crate::metrics::Missing;
use crate::precision::ADVISED_MAX;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::cost::Cost;
use sim_model::records::format::percent;

/// The effects that a sentence names.
const NAMED: usize = 4;

impl Bottleneck {
    fn open(&self) -> Option<&ProbeEffect> {
        self.effects.get(self.open_effect?)
    }

    /// Why it is unresolved and what would settle it, as a sentence; `None` if it is resolved.
    pub fn doubt(&self) -> Option<String> {
        let open = self.open()?;
        let needed =
            open.replications_needed.map_or(format!("more than {ADVISED_MAX}"), |n| format!("about {n}"));
        let name = open.resources.join(" and ");
        if let Some(rival) = self.rival_effect.and_then(|position| self.effects.get(position)) {
            let rival = rival.resources.join(" and ");
            return Some(format!(
                "The lead of {name} over {rival} is not significant; {needed} replications would settle it."
            ));
        }
        let is_shown =
            |effect: &ProbeEffect| effect.factor == open.factor && effect.estimate.significant == Some(true);
        let why = match self.effects.iter().any(is_shown) {
            true => format!("The effect of {} is not significant", open.change),
            false => "No effect is significant".to_owned(),
        };
        // An effect that is open only because it is noisy is no suspect.
        let what = if open.helps() { format!("whether it is {name}") } else { "it".to_owned() };
        Some(format!("{why}; {needed} replications would settle {what}."))
    }

    /// The verdict: `Bottleneck: latency.`
    pub fn verdict(&self) -> String {
        let (name, is_pair) = (self.name(), self.second_resource.is_some());
        if let Some(doubt) = self.doubt() {
            return format!("Bottleneck: {name}. {doubt}");
        }
        if !self.measured {
            return format!("Bottleneck: {name} (an estimate from delays and saturation).");
        }
        let reserve = if self.has_one_seed { " (one seed, so it may be noise)" } else { "" };
        let has_failed = |effect: &ProbeEffect| effect.estimate.missing == Some(Missing::Failed);
        let end = match is_pair {
            true if self.needs_both => " together; neither helps alone",
            true => "; each helps about as much",
            false if !self.effects.is_empty() && self.effects.iter().all(has_failed) => {
                ". No probe gives the metric a value, as after an outage or a partition"
            }
            false => "",
        };
        format!("Bottleneck: {name}{end}{reserve}.")
    }

    fn limiting_work(&self) -> Option<Work> {
        self.work.filter(|_| self.costs().contains(&Cost::Execution))
    }

    /// If it is the execution of blocks and not their building, the time of a block and its largest stages, in words.
    pub fn stages(&self) -> Option<(String, Vec<String>)> {
        self.limiting_work()?.stages()
    }

    /// The evidence for it, as a sentence. If it is execution, a second one says where the time goes.
    pub fn evidence(&self) -> String {
        let work = self.limiting_work().and_then(Work::sentence);
        [self.probed()].into_iter().chain(work).collect::<Vec<_>>().join(" ")
    }

    fn probed(&self) -> String {
        let metric = &self.metric;
        if !self.measured {
            return "It was not measured; `--probes` does that with further runs.".to_owned();
        }
        if self.effects.is_empty() {
            return format!(
                "The baseline has nothing to improve in {}; other arms are not probed.",
                metric.name()
            );
        }
        let decisive =
            self.effects.iter().filter(|effect| effect.helps() && effect.resources.contains(&self.resource));
        let decisive = decisive.chain(self.open());
        let stage =
            decisive.map(|effect| (effect.resources.len(), effect.factor)).min().unwrap_or((1, NEAR.0));
        let text = |effect: &ProbeEffect| {
            if self.is_unbounded && effect.estimate.mean.is_some() {
                return format!("{} keeps up, with {}", effect.change, effect.estimate.text(metric));
            }
            if self.is_unbounded && effect.gain > 0.0 {
                return format!("{} slows its growth by {}", effect.change, percent(effect.gain));
            }
            if self.is_unbounded && effect.estimate.is_unbounded() {
                return format!("{} does not slow its growth", effect.change);
            }
            let change = effect.estimate.change_text(metric);
            let change = match change.as_str() {
                "" if effect.estimate.mean.is_none() => {
                    format!("no value ({})", effect.estimate.text(metric))
                }
                "" => effect.estimate.text(metric),
                "none" => "no change".to_owned(),
                _ => change,
            };
            let seeds = if effect.is_ruled_out { " (first seed only)" } else { "" };
            format!("{} gives {change}{seeds}", effect.change)
        };
        let mut effects: Vec<&ProbeEffect> = self.effects.iter().collect();
        effects.cold_sort_by_key(|effect| !effect.resources.contains(&self.resource));
        let named =
            effects.into_iter().filter(|effect| (effect.resources.len(), effect.factor) == stage).take(NAMED);
        format!("Effect on {}: {}.", metric.name(), named.map(text).collect::<Vec<_>>().join("; "))
    }
}
