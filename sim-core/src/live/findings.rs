//! What a live run has shown so far: its answer, the state of its latest blocks, and its bottleneck.

use super::change::Levels;
use super::format::{self, capital};
use super::scene::Scene;
use super::status::{
    delay_explanation, delay_headline, health_facts, health_headline, largest_part, outage_headline,
};
use super::summary::Run;
use sim_engine::simulation::snapshot::{CauseKind, RECENT_SLOTS, Standing};
use sim_model::records::record::Resource;
use sim_report::metrics::{self, Metric, MetricScope};

/// How grave a finding is, or what it blames.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Tone {
    Faint,
    Good,
    Warning,
    Error,
    Cause(CauseKind),
    Resource(Resource),
}

/// A finding about the run.
pub struct Finding {
    pub tone: Tone,
    /// The period that it covers.
    pub when: String,
    pub headline: String,
    /// Its details.
    pub text: String,
}

/// The state of the shown run, the gravest first. It is never empty.
pub fn findings(scene: &Scene) -> Vec<Finding> {
    let now = now(scene);
    let mut findings = match outage(scene).filter(|_| scene.failed.is_none()) {
        Some(headline) => {
            let outage = Finding { tone: Tone::Error, when: String::new(), headline, text: now.text.clone() };
            // The delay of the blocks that got through says nothing about an outage.
            [outage].into_iter().chain((now.tone == Tone::Error).then_some(now)).collect()
        }
        None => vec![now],
    };
    if let Some(comparison) = &scene.comparison {
        findings[0].when += &format!(" ({})", comparison.lanes[scene.lane()].name);
    }
    findings
}

/// The outage or partition of the shown run, if it has one now.
fn outage(scene: &Scene) -> Option<String> {
    let snapshot = scene.snapshot();
    let is_partitioned = Levels::at(scene.model()?, scene.interventions(), snapshot.now_ns).is_partitioned;
    let absent = scene.absences().last().and_then(|(_, absent)| outage_headline(*absent, snapshot.nodes));
    absent.or_else(|| (is_partitioned && scene.is_ready()).then(|| "The network is partitioned".to_owned()))
}

/// The latest blocks: what is wrong, or else the largest part of their delay.
fn now(scene: &Scene) -> Finding {
    let terms = scene.terms();
    let words = |tone: Tone, headline: &str, text: String| Finding {
        tone,
        when: format!("last {RECENT_SLOTS} {}s", terms.step),
        headline: headline.to_owned(),
        text,
    };
    if let Some(reason) = &scene.failed {
        return Finding { when: String::new(), ..words(Tone::Error, "This run has stopped", reason.clone()) };
    }
    if scene.opened.as_ref().is_some_and(|opened| opened.metric.scope == MetricScope::Fleet) {
        return rollups(scene);
    }
    let ready = scene.is_ready();
    if let Some(stale) = stale_blocks(scene).filter(|_| ready && terms.is_mined) {
        return stale;
    }
    let health = scene.health().filter(|_| ready);
    let mut facts = health.as_ref().map(|health| health_facts(health, scene.slot_ns())).unwrap_or_default();
    let wrong = health.as_ref().and_then(health_headline);
    match (scene.delay().filter(|_| ready), wrong) {
        (delay, Some(wrong)) => {
            let limit = delay
                .map(|delay| format!("{}: {}", delay_headline(&delay), delay_explanation(&delay, terms)));
            let text = format!("{}. {}", capital(&facts.join("; ")), limit.unwrap_or_default());
            words(Tone::Error, wrong, text)
        }
        (Some(delay), None) => {
            facts.iter_mut().for_each(|fact| *fact = format!("{}. ", capital(fact)));
            let text = format!("{}{}", facts.concat(), delay_explanation(&delay, terms));
            let when = format!("last {}", format::plural(delay.blocks as u64, "block"));
            Finding { when, ..words(Tone::Cause(largest_part(&delay)), &delay_headline(&delay), text) }
        }
        (None, None) => {
            let what = scene.frame.busy.as_ref().map_or("No block has been executed yet", |b| &b.what);
            let text = format!("Appears once two thirds of the {} have executed a block.", terms.weight);
            Finding { when: String::new(), ..words(Tone::Faint, what, text) }
        }
    }
}

/// What a mined chain loses to forks, before the largest part of its delay; `None` until a block has won or lost.
fn stale_blocks(scene: &Scene) -> Option<Finding> {
    let blocks = &scene.snapshot().blocks;
    let count =
        |standing| blocks.iter().filter(|block| block.measured && block.standing == standing).count() as u64;
    let (stale, canonical) = (count(Standing::Stale), count(Standing::Canonical));
    let delay = scene.delay().filter(|_| stale + canonical > 0)?;
    Some(Finding {
        tone: if stale > 0 { Tone::Warning } else { Tone::Good },
        when: "since the warm-up".to_owned(),
        headline: format!("Stale blocks: {stale} of {}", format::count(stale + canonical)),
        text: format!("{}, {}", delay_headline(&delay), delay_explanation(&delay, scene.terms())),
    })
}

/// Which resource of the rollups is saturated so far.
fn rollups(scene: &Scene) -> Finding {
    let whole = scene.whole().filter(|whole| whole.summary.has_answer());
    let when = "rollups, so far".to_owned();
    let Some(run) = whole.and_then(|whole| whole.summary.runs.get(scene.lane())) else {
        let so_far = scene.venues().and_then(|venues| Some((venues.confirmed, venues.soft_p95_ns?)));
        let waiting = scene.frame.busy.as_ref().map_or("No rollup block yet", |busy| &busy.what).to_owned();
        let headline = so_far.map_or(waiting, |(count, p95_ns)| {
            format!("{} confirmed, p95 {}", format::plural(count, "transaction"), format::duration(p95_ns))
        });
        let text =
            "These figures include the warm-up. Metrics appear three slots after the first measured L1 slot."
                .to_owned();
        return Finding { tone: Tone::Faint, when, headline, text };
    };
    let venues = scene.venues().into_iter().flat_map(|venues| &venues.list);
    let down = venues.filter(|venue| scene.is_down(venue)).count() as u64;
    let (tone, headline, shown) = match &run.saturated {
        _ if down > 0 => (Tone::Error, format!("Sequencer down: {}", format::plural(down, "rollup")), None),
        Some(saturated) => (
            Tone::Resource(saturated.resource),
            format!("Saturated: {}", saturated.name),
            Some(saturated.evidence.clone()),
        ),
        None => (Tone::Faint, "No rollup resource is saturated".to_owned(), None),
    };
    let figures = shown.into_iter().chain(figures(run, [metrics::SOFT_P95_MS, metrics::ROLLUP_SERVED_SHARE]));
    let l1 = scene.health().as_ref().and_then(health_headline).map(|wrong| format!("L1: {wrong}"));
    Finding { tone, when, headline, text: figures.chain(l1).collect::<Vec<_>>().join(" · ") }
}

/// The answer of the whole run so far, and its details; `None` until something was measured, and if the run has failed. `former`
/// is the scenario's metric before a change that has restarted the run.
pub fn sentence(scene: &Scene, former: Option<&str>) -> Option<[String; 2]> {
    let whole = scene.whole().filter(|whole| whole.summary.has_answer() && scene.failed.is_none())?;
    let (answer, metric) = (&whole.summary.answer, &scene.opened.as_ref()?.metric);
    let sentence = match former.filter(|_| scene.comparison.is_none()).zip(scene.main_value()) {
        Some((former, value)) => format!("The {} goes from {former} to {value}.", metric.label()),
        None if whole.finished => answer.sentence.clone(),
        None => {
            let rest = answer.sentence.strip_prefix("The ").map(|rest| format!("the {rest}"));
            format!("Until {}, {}", format::clock(whole.at_ns), rest.as_ref().unwrap_or(&answer.sentence))
        }
    };
    let findings = answer.headline.replacen(&answer.bottleneck, "", 1);
    Some([sentence, format!("{}\n\n{}", findings.trim_start(), answer.detail)])
}

/// The bottleneck of the whole run, if the metric has one and it is known.
pub fn bottleneck(scene: &Scene) -> Option<Finding> {
    let whole = scene.whole().filter(|whole| whole.summary.answer.has_bottleneck)?;
    let tone = |resource: Option<_>| resource.map_or(Tone::Faint, Tone::Resource);
    if let Some(bottleneck) = scene.bottleneck().filter(|_| outage(scene).is_none()) {
        let (headline, text) = (bottleneck.verdict.clone(), bottleneck.evidence.clone());
        return Some(Finding {
            tone: tone(bottleneck.kind),
            when: "measured by probe runs".to_owned(),
            headline,
            text,
        });
    }
    // The parts of the delay count the time of an outage as that of a resource.
    if whole.absences.first().is_some_and(|steps| !steps.is_empty()) || outage(scene).is_some() {
        return None;
    }
    // Even if nothing is saturated, an improvement may still help.
    let (answer, base) = (&whole.summary.answer, whole.summary.runs.first().filter(|_| whole.has_estimate)?);
    Some(Finding {
        tone: tone(if base.has_rollups {
            base.saturated.as_ref().map(|saturated| saturated.resource)
        } else {
            base.leader
        }),
        when: if whole.summary.runs.len() > 1 { "of the baseline" } else { "" }.to_owned(),
        headline: answer.bottleneck.clone(),
        text: answer.sentences.first().cloned().unwrap_or_default(),
    })
}

/// Metrics of a run with their labels.
fn figures<const N: usize>(run: &Run, metrics: [&Metric; N]) -> impl Iterator<Item = String> {
    metrics.into_iter().map(move |metric| format!("{}: {}", metric.label(), run.text(metric.name())))
}
