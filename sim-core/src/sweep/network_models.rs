//! The range of an answer over plausible network models, which differ in what measurements of mainnet do not settle.
//!
//! `docs/network.md` gives the reason for each.

use super::find::figures::{in_words, open_in_words};
use super::find::{CellAnswer, FindError, Note, Progress, Question, answer_again};
use super::replicated::{self, Probing, Replicated};
use super::{RunOptions, Store};
use crate::Scenario;
use sim_engine::simulation::experiment::{ExperimentError, Hosting, Monitor};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::model::Model;
use sim_model::net::connections::Stack;
use sim_model::net::hosts::HostModel;
use sim_model::net::params::TransportPlan;
use sim_report::outcome::{Estimate, metric_of};
use sim_report::warnings::RunWarningKind;

/// One change to a scenario's congestion control or to its hosts.
#[derive(Clone, Copy, Debug)]
pub struct Assumption {
    /// What it assumes.
    pub name: &'static str,
    change: Change,
}

#[derive(Clone, Copy, Debug)]
enum Change {
    Transport(fn(&mut TransportPlan)),
    /// Another stack of libp2p, which is no alternative for a chain that runs on TCP.
    OfQuic(fn(&mut TransportPlan)),
    Hosts(fn(&mut HostModel)),
}

/// The variants of congestion control that are tried in addition to the scenario's own model.
pub const ASSUMPTIONS: [Assumption; 4] = [
    Assumption { name: "56 % TCP", change: Change::OfQuic(|transport| transport.tcp_ppm = 560_000) },
    Assumption { name: "quic-go", change: Change::OfQuic(|transport| transport.stack = Stack::QuicGo) },
    Assumption {
        name: "buffers of 30 ms",
        change: Change::Transport(|transport| transport.buffer_ns = 30_000_000),
    },
    Assumption {
        name: "buffers of 300 ms",
        change: Change::Transport(|transport| transport.buffer_ns = 300_000_000),
    },
];

/// The variants of the hosts. The preset `ideal-ethereum` says what their values were fitted to.
const OF_HOSTS: [Assumption; 5] = [
    Assumption {
        name: "validation of 100 ms per MB",
        change: Change::Hosts(|hosts| hosts.all.per_mb_ns = hosts.all.per_mb_ns.max(100_000_000)),
    },
    Assumption {
        name: "mainnet's pauses",
        change: Change::Hosts(|hosts| {
            (hosts.all.pause_ns, hosts.all.pause_p90_ppm, hosts.all.pause_every_ns) =
                (10_000_000, 6_000_000, 200_000_000);
        }),
    },
    Assumption {
        name: "execution with a p90 of 2",
        change: Change::Hosts(|hosts| hosts.all.set_pooled_p90(2_000_000)),
    },
    Assumption { name: "execution with a p90 of 3", change: Change::Hosts(HostModel::widen_execution) },
    Assumption { name: "ideal hosts", change: Change::Hosts(|hosts| *hosts = HostModel::default()) },
];

/// The assumptions that change one of these models, and keep the differences between them.
fn assumptions(models: &[Model]) -> Vec<Assumption> {
    let varied = |model: &Model| (model.host.clone(), model.network.transport);
    // One model for each combination of the values that an assumption can change.
    let mut kinds: Vec<(&Model, _)> = Vec::new();
    for (model, values) in models.iter().map(|model| (model, varied(model))) {
        if kinds.iter().all(|(_, known)| *known != values) {
            kinds.push((model, values));
        }
    }
    let applies = |assumption: &Assumption| {
        let after =
            Vec::from_iter(kinds.iter().map(|(model, _)| varied(&assumption.applied((*model).clone()))));
        let is_other = after.iter().zip(&kinds).any(|(after, (_, before))| after != before);
        is_other && (1..after.len()).all(|at| !after[..at].contains(&after[at]))
    };
    ASSUMPTIONS.into_iter().chain(OF_HOSTS).filter(applies).collect()
}

/// The name of the model that the scenario has.
const OWN: &str = "the scenario's own";

impl Assumption {
    /// A model under this assumption. A variant of congestion control leaves a model without that as it is.
    pub fn applied(&self, mut model: Model) -> Model {
        match self.change {
            Change::Transport(change) => model.network.transport.iter_mut().for_each(change),
            Change::OfQuic(change) => model
                .network
                .transport
                .iter_mut()
                .filter(|transport| !transport.stack.is_tcp())
                .for_each(change),
            Change::Hosts(change) => change(&mut model.host),
        }
        model.origin = model.origin.take().map(|base| Box::new(self.applied(*base)));
        model
    }
}

/// An answer under one model.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ModelAnswer {
    /// The model's name.
    pub model: &'static str,
    /// The value, if there is one.
    pub value: Option<f64>,
    /// The value with its unit and confidence interval, or why there is none.
    pub text: String,
}

impl ModelAnswer {
    /// Whether its model is a variant of congestion control.
    fn varies_transport(&self) -> bool {
        ASSUMPTIONS.iter().any(|assumption| assumption.name == self.model)
    }
}

/// The range of the answers under all models, as a sentence about `subject`.
pub fn sentence(subject: &str, answers: &[ModelAnswer]) -> String {
    let (mut valued, open): (Vec<&ModelAnswer>, Vec<&ModelAnswer>) =
        answers.iter().partition(|answer| answer.value.is_some());
    valued.cold_sort_by(|a, b| a.value.partial_cmp(&b.value).expect("a value is a number"));
    let range = match valued[..] {
        [low, .., high] if low.value < high.value => {
            // Of equal answers the first is named, which is the scenario's own if a model changes nothing.
            let [low, high] =
                [low, high].map(|end| answers.iter().find(|answer| answer.value == end.value).unwrap_or(end));
            format!("ranges from {} with {} to {} with {}", low.text, low.model, high.text, high.model)
        }
        [only, ..] => format!("is {}", only.text),
        [] => "has no value".to_owned(),
    };
    let open: String = open
        .iter()
        .filter(|_| !valued.is_empty())
        .map(|answer| format!(" With {}: {}.", answer.model, answer.text))
        .collect();
    if let [_] = answers {
        return format!("No other network model applies, and {subject} {range}.");
    }
    format!("Over {} network models, {subject} {range}.{open}", answers.len())
}

/// The answer under each model, as a sentence. `None` if [`sentence`] already names them all.
pub fn by_model(answers: &[ModelAnswer]) -> Option<String> {
    let each: Vec<String> =
        answers.iter().map(|answer| format!("{}: {}", answer.model, answer.text)).collect();
    (each.len() > 2).then(|| format!("By model, {}.", each.join("; ")))
}

/// Runs a scenario again under each assumption, with the same seeds. Returns the main metric by arm and model.
///
/// # Errors
/// As [`replicated::run`](crate::sweep::replicated::run).
pub fn of_runs(
    scenario: &Scenario,
    baseline: &Replicated,
    hosting: &Hosting,
    monitor: &Monitor,
) -> Result<Vec<Vec<ModelAnswer>>, ExperimentError> {
    let metric = &metric_of(scenario.answer.as_deref(), &scenario.base);
    let mut by_arm = vec![Vec::new(); baseline.arms.len()];
    let mut add = |model: &'static str, runs: &Replicated| {
        for (answers, (_, runs)) in by_arm.iter_mut().zip(&runs.arms) {
            let estimate = Estimate::of(metric, runs, None);
            answers.push(ModelAnswer { model, value: estimate.mean, text: estimate.text(metric) });
        }
    };
    add(OWN, baseline);
    for assumption in assumptions(&scenario.plans().cloned().collect::<Vec<_>>()) {
        let arms = scenario.arms.iter().map(|arm| assumption.applied(arm.clone())).collect();
        let (base, replications) =
            (assumption.applied(scenario.base.clone()), Some(baseline.arms[0].1.len() as u32));
        let varied = Scenario { base, arms, replications, ..scenario.clone() };
        let whole = Hosting { keeps_partial: false, ..hosting.clone() };
        add(assumption.name, &replicated::run_hosted(&varied, Probing::Never, &whole, monitor)?);
    }
    Ok(by_arm)
}

/// Searches again as [`of_limits`] does, and puts the range of each limit, and its value under each model, first among its notes.
///
/// # Errors
/// As [`super::find::answer_with`].
pub fn add_ranges(
    question: &Question,
    answers: &mut [CellAnswer],
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
) -> Result<(), FindError> {
    let ranges = of_limits(question, answers, store, options, progress)?;
    let is_about_size =
        |note: &Note| note.warning().is_some_and(|warning| warning.kind == RunWarningKind::LargeMessages);
    for (answer, alternatives) in answers.iter_mut().zip(ranges) {
        // The range quantifies the warning about large messages.
        if alternatives.iter().any(ModelAnswer::varies_transport) {
            answer.notes.retain(|note| !is_about_size(note));
        }
        let each = by_model(&alternatives);
        answer
            .notes
            .splice(..0, [sentence("the limit", &alternatives)].into_iter().chain(each).map(Note::Remark));
    }
    Ok(())
}

/// Searches for the limits of a question again under each assumption. Returns them by cell and model.
///
/// # Errors
/// As [`super::find::answer_with`].
pub fn of_limits(
    question: &Question,
    baseline: &[CellAnswer],
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
) -> Result<Vec<Vec<ModelAnswer>>, FindError> {
    let mut by_cell = vec![Vec::new(); baseline.len()];
    let mut add = |model: &'static str, answers: &[CellAnswer]| {
        for (alternatives, answer) in by_cell.iter_mut().zip(answers) {
            let (value, text) = match &answer.limit {
                Ok(limit) => (Some(limit.ends().0), in_words(question, limit)),
                Err(open) => (None, open_in_words(question, open)),
            };
            let doubt = if answer.is_in_doubt() { "; the runs were too short" } else { "" };
            alternatives.push(ModelAnswer { model, value, text: text + doubt });
        }
    };
    add(OWN, baseline);
    // Two values of the searched key show whether a variant would overwrite it.
    let ends = baseline.iter().flat_map(|answer| {
        let values = || answer.tried.iter().map(|(value, _)| *value);
        let ends = [values().min(), values().max()].into_iter().flatten();
        ends.filter_map(|value| question.model(&answer.cell, value, None, 0).ok())
    });
    for assumption in assumptions(&ends.collect::<Vec<_>>()) {
        add(
            assumption.name,
            &answer_again(&question.assuming(assumption), baseline, store, options, progress)?,
        );
    }
    Ok(by_cell)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_model_that_changes_nothing_is_not_named_as_an_end_of_the_range() {
        let answers = [(OWN, 5.0), ("idle", 5.0), ("faster", 3.0)].map(|(model, value)| ModelAnswer {
            model,
            value: Some(value),
            text: value.to_string(),
        });
        let expected = "Over 3 network models, it ranges from 3 with faster to 5 with the scenario's own.";
        assert_eq!(sentence("it", &answers), expected);
    }
}
