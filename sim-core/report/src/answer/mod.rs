//! The answer of runs to their scenario's question, in words.
//!
//! A [`Subject`] is something that scenarios ask about: how long users of rollups wait, what swaps cost, how journeys over bridges
//! end, what limits the blocks of a chain. Each is a small file, registered in [`SUBJECTS`], that specifies which models ask about it
//! and what a run reports. A run reports numbers with their wording ([`facts`]), so that every arm is compared with the baseline by one
//! rule. [`limits`] names the limits reached, with key and value; [`health`] reports problems of the chain itself.
//!
//! Pure functions of records. The constructors of facts, limits and troubles take plain numbers, so a running simulation can use the
//! same wording.

pub mod blocks;
pub mod bounds;
pub mod burst;
pub mod calls;
mod chains;
mod economy;
pub mod facts;
pub mod health;
pub mod journeys;
pub mod limits;
mod online;
pub mod outage;
pub mod posting;
pub mod prices;
pub mod searchers;
pub mod swaps;
pub mod users;

use super::measure::ArmSummary;
use super::rollups::{self, FleetSummary};
use facts::{Statement, differences};
use limits::Binding;
use serde::Serialize;
use sim_model::consensus::measurement::Ending;
use sim_model::model::{FleetModel, Model};
use sim_model::records::record::RunRecord;

/// A run with the numbers that several subjects need.
pub struct Run<'a> {
    /// Its record.
    pub record: &'a RunRecord,
    /// Its summary.
    pub summary: &'a ArmSummary,
    /// Its fleets of rollups.
    pub fleets: Vec<FleetSummary<'a>>,
}

impl<'a> Run<'a> {
    /// A run.
    pub fn new(record: &'a RunRecord, summary: &'a ArmSummary) -> Self {
        Self { record, summary, fleets: rollups::fleets(record) }
    }

    /// Fleets of a kind, with their models.
    fn fleets_of(
        &self,
        is: fn(&FleetModel) -> bool,
    ) -> impl Iterator<Item = (&FleetSummary<'a>, &'a FleetModel)> {
        let chains = self.record.model.chains.len();
        let model_of = move |fleet: &FleetSummary<'a>| {
            self.record.model.rollups.get((fleet.fleet.chain as usize).checked_sub(chains)?)
        };
        self.fleets
            .iter()
            .filter_map(move |fleet| Some((fleet, model_of(fleet).filter(|fleet_model| is(fleet_model))?)))
    }
}

/// A run with its statements on one subject.
#[derive(Clone, Copy)]
pub struct Reported<'a> {
    /// The run.
    pub run: &'a Run<'a>,
    /// The result of [`Subject::tell`].
    pub statements: &'a [Statement],
}

/// Something that scenarios ask about.
pub trait Subject: Sync {
    /// Its name, as in `summary.json`.
    fn name(&self) -> &'static str;

    /// Whether a model asks about it.
    fn asked(&self, model: &Model) -> bool;

    /// A run's statements on it.
    fn tell(&self, run: &Run<'_>) -> Vec<Statement>;

    /// The statements as sentences.
    fn sentences(&self, run: &Run<'_>, reported: &[Statement]) -> Vec<String> {
        let _ = run;
        reported.iter().filter_map(Statement::sentence).collect()
    }

    /// An arm's differences from the baseline, the most important first.
    fn changes(&self, base: Reported<'_>, arm: Reported<'_>) -> Vec<String> {
        differences(base.statements, arm.statements)
    }

    /// The definition and the sample size of the numbers, as a sentence.
    fn how(&self, run: &Run<'_>) -> Option<String>;
}

/// All subjects, the most specific first.
pub const SUBJECTS: [&dyn Subject; 9] = [
    &searchers::Searchers,
    &journeys::Journeys,
    &users::Users,
    &swaps::Swaps,
    &prices::Prices,
    &posting::Posting,
    &burst::Burst,
    &outage::Outage,
    &blocks::Blocks,
];

/// The most changes reported per arm.
const CHANGES: usize = 4;

/// The answer: what a person reads at a glance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Answer {
    /// Everything in one line: the baseline, each arm's changes, the limits reached.
    pub headline: String,
    /// The sentence that names the bottleneck, with which the headline begins.
    pub bottleneck: String,
    /// What the probes measured, as a sentence.
    pub evidence: String,
    /// The definition of its numbers, including the baseline's sample size.
    pub detail: String,
    /// The baseline's results, a sentence each, the most important first.
    pub base: Vec<String>,
    /// What every arm changes, in the order of the runs.
    pub arms: Vec<ArmAnswer>,
    /// The limits reached, a sentence each.
    pub limits: Vec<String>,
    /// If the baseline's blocks are a subject: their next bottleneck, and their distance from the physical lower bound, a sentence each.
    pub beyond: Vec<String>,
    /// What finality means in the baseline, and under epochs what became of it; empty without slots.
    pub finality: String,
}

/// What an arm changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ArmAnswer {
    /// Its name.
    pub arm: String,
    /// `wait 1.13 s (base: 23.1 s)`.
    pub text: String,
}

impl std::fmt::Display for Answer {
    /// One line each for the baseline, the arms, the limits and the definition of the numbers.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if !self.bottleneck.is_empty() {
            writeln!(f, "{} {}", self.bottleneck, self.evidence)?;
        }
        f.write_str(&self.base.join("\n"))?;
        for arm in &self.arms {
            write!(f, "\n  {}: {}", arm.arm, arm.text)?;
        }
        for line in self
            .limits
            .iter()
            .chain(&self.beyond)
            .chain([&self.finality, &self.detail])
            .filter(|line| !line.is_empty())
        {
            write!(f, "\n{line}")?;
        }
        Ok(())
    }
}

/// The statements of all runs on a subject.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Finding {
    /// Name of the subject.
    pub subject: &'static str,
    /// By run, the baseline first.
    pub runs: Vec<Vec<Statement>>,
}

/// The data behind an answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Findings {
    /// By subject that the scenario asks about, the most specific first.
    pub findings: Vec<Finding>,
    /// The limits reached, and in which runs.
    pub limits: Vec<Binding>,
}

/// Answers with the records of runs and their summaries, the baseline first.
pub fn answer(records: &[RunRecord], summaries: &[ArmSummary]) -> (Answer, Findings) {
    let runs: Vec<Run<'_>> =
        records.iter().zip(summaries).map(|(record, summary)| Run::new(record, summary)).collect();
    let Some((base, others)) = runs.split_first() else {
        let headline = "No answer: no run.".to_owned();
        return (Answer { base: vec![headline.clone()], headline, ..Answer::default() }, Findings::default());
    };
    // A forecast has nothing to say on any subject but the economy.
    let has_forecast = summaries.iter().any(ArmSummary::is_forecast);
    let mut reported: Vec<(&dyn Subject, Vec<Vec<Statement>>)> = SUBJECTS
        .into_iter()
        .filter(|subject| !has_forecast && asked(*subject, &runs))
        .map(|subject| (subject, runs.iter().map(|run| subject.tell(run)).collect()))
        .collect();
    reported.retain(|(subject, by_run)| !subject.sentences(base, &by_run[0]).is_empty());
    if !base.record.rollups.venues.is_empty() {
        // It covers all venues at once.
        let has_others = base.record.model.rollups.iter().any(|fleet| fleet.venue.is_none());
        let is_covered =
            |name| [users::Users.name(), swaps::Swaps.name(), prices::Prices.name()].contains(&name);
        reported.retain(|(subject, _)| has_others || !is_covered(subject.name()));
        reported.insert(0, (&economy::Economy, vec![Vec::new(); runs.len()]));
    }
    if reported.is_empty() {
        reported.push((&blocks::Blocks, vec![Vec::new(); runs.len()]));
    }
    // The length of `SUBJECTS` is public.
    if !has_forecast && runs.iter().any(|run| !chains::Chains.sentences(run, &[]).is_empty()) {
        reported.push((&chains::Chains, vec![Vec::new(); runs.len()]));
    }
    let asks_for_blocks = reported.iter().any(|(subject, _)| subject.name() == blocks::Blocks.name());
    if asks_for_blocks && summaries.iter().any(ArmSummary::has_outages) {
        reported.push((&online::Online, vec![Vec::new(); runs.len()]));
    }
    if !base.record.applications.is_empty() {
        reported.insert(0, (&calls::Calls, vec![Vec::new(); runs.len()]));
    }
    let binding = limits::find(&runs);
    let beyond = if asks_for_blocks { blocks::beyond(base) } else { Vec::new() };

    let sentences = reported.iter().flat_map(|(subject, by_run)| subject.sentences(base, &by_run[0]));
    let base_says: Vec<String> = match health::of(base.record) {
        health if base.fleets.is_empty() => health.sentence().into_iter().chain(sentences).collect(),
        health => sentences.chain(health.clause().map(|clause| format!("On the L1, {clause}."))).collect(),
    };
    let arms = (1..).zip(others).map(|(n, arm)| {
        let changes = |(subject, by_run): &(&dyn Subject, Vec<Vec<Statement>>)| {
            subject.changes(
                Reported { run: base, statements: &by_run[0] },
                Reported { run: arm, statements: &by_run[n] },
            )
        };
        let has_stalled = arm.summary.chains.iter().any(|chain| chain.measurement.ending == Ending::Stalled);
        let trouble =
            health::of(arm.record).clause().or_else(|| has_stalled.then(|| "the chain stalls".to_owned()));
        let mut changes: Vec<String> = trouble.into_iter().chain(reported.iter().flat_map(changes)).collect();
        changes.truncate(CHANGES);
        let text = if changes.is_empty() { "as the baseline".to_owned() } else { changes.join(", ") };
        ArmAnswer { arm: arm.summary.name.clone(), text }
    });
    let arms: Vec<ArmAnswer> = arms.collect();
    let limits: Vec<String> = binding.iter().map(|binding| binding.sentence(runs.len())).collect();
    let changes: Vec<String> = arms.iter().map(|arm| format!("{}: {}", arm.arm, arm.text)).collect();
    let changes = (!changes.is_empty()).then(|| format!("{}.", changes.join("; ")));
    let headline = base_says.iter().cloned().chain(changes).chain(limits.iter().cloned());
    let answer = Answer {
        headline: headline.collect::<Vec<_>>().join(" "),
        detail: reported.iter().filter_map(|(subject, _)| subject.how(base)).collect::<Vec<_>>().join(" "),
        base: base_says,
        arms,
        limits,
        beyond,
        finality: if has_forecast { String::new() } else { finality(base, &runs[1..]) },
        ..Answer::default()
    };
    let findings = reported.into_iter().filter(|(_, by_run)| by_run.iter().any(|run| !run.is_empty()));
    let findings = findings.map(|(subject, runs)| Finding { subject: subject.name(), runs }).collect();
    (answer, Findings { findings, limits: binding })
}

/// Whether the baseline asks about a subject, or an arm if only arms have rollups.
fn asked(subject: &dyn Subject, runs: &[Run<'_>]) -> bool {
    let without = runs[0].record.model.rollups.is_empty();
    runs.iter()
        .map(|run| &run.record.model)
        .enumerate()
        .any(|(n, model)| (n == 0 || without && !model.rollups.is_empty()) && subject.asked(model))
}

/// What finality means in the baseline, and which arms have single-slot finality although the baseline has not.
fn finality(base: &Run<'_>, arms: &[Run<'_>]) -> String {
    let is_single_slot = |run: &Run<'_>| run.record.model.chains[0].has_single_slot_finality();
    let others = arms.iter().filter(|arm| is_single_slot(arm) && !is_single_slot(base));
    let names: Vec<String> = others.map(|arm| format!("\"{}\"", arm.summary.name)).collect();
    let of_arms =
        (!names.is_empty()).then(|| format!("Finality is single-slot with {}.", facts::list(&names)));
    super::slots::finality(base.record, base.summary).into_iter().chain(of_arms).collect::<Vec<_>>().join(" ")
}
