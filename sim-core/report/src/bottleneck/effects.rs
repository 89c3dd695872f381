//! What each probe does to the metric, and whether the seeds tell two probes apart.

use super::lever::Lever;
use super::{COMPARABLE, FAR, NEAR, Probe};
use crate::inference::Intervals;
use crate::metrics::{Metric, Missing, as_growth};
use crate::outcome::{CONFIDENCE, Estimate, SHARE_RESOLUTION, Values, mean_of};
use crate::precision::{Observation, Pairs};
use serde::Serialize;
use sim_model::model::metrics::{Better, Unit};
use std::borrow::Cow;

/// What a probe does to the metric.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct ProbeEffect {
    /// The resources that it improves.
    pub resources: Vec<String>,
    /// The factor by which it improves them.
    pub factor: u64,
    /// Both in words: `2x bandwidth`.
    pub change: String,
    /// The metric in the probe.
    #[serde(flatten)]
    pub estimate: Estimate,
    /// The improvement over the larger of the two values, from -1 to 1: a time that halves or a throughput that doubles gains 0.5.
    /// If the metric grows without bound in the baseline, it is the improvement of that growth.
    pub gain: f64,
    /// Whether the seeds leave open if it helps: its gain is not significant, and its confidence interval includes one that helps.
    pub is_unresolved: bool,
    /// If so, the replications that would probably settle that; `None` if there are more than is ever advised.
    pub replications_needed: Option<u32>,
    /// Whether it was so far behind another probe with the first seed that the others were not run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_ruled_out: bool,
    #[serde(skip)]
    pub(super) levers: Vec<Lever>,
}

impl ProbeEffect {
    pub(super) fn helps(&self) -> bool {
        self.gain >= helpful_gain(self.factor)
    }
}

fn helpful_gain(factor: u64) -> f64 {
    if factor == NEAR.0 { NEAR.1 } else { FAR.1 }
}

/// The [`ProbeEffect::gain`] between two values of a metric.
pub(super) fn gain(metric: &Metric, before: f64, after: f64) -> f64 {
    let resolution = if metric.unit == Unit::Share { SHARE_RESOLUTION } else { 0.0 };
    if (after - before).abs() <= resolution {
        return 0.0;
    }
    let rise = ((after - before) / after.abs().max(before.abs())).clamp(-1.0, 1.0);
    match metric.better {
        Better::Less => -rise,
        Better::More => rise,
        Better::Neither => rise.abs(),
    }
}

/// Whether a metric grows without bound in one of these runs.
pub(super) fn is_unbounded(metric: &Metric, runs: &[Values]) -> bool {
    runs.iter().any(|run| run.get(metric).missing() == Some(Missing::Unbounded))
}

/// Runs as they are compared with a base. If that does not keep up, the metric's growth takes the place of its value.
fn compared<'r>(metric: &Metric, base: &[Values], runs: &'r [Values]) -> Cow<'r, [Values]> {
    if is_unbounded(metric, base) { Cow::Owned(as_growth(metric, runs)) } else { Cow::Borrowed(runs) }
}

/// The baseline's value from which gains count. A value that is never reached is worse than any that is.
fn reference(metric: &Metric, base: &[Values], probes: &[Probe]) -> f64 {
    let mean = |runs: &[Values]| mean_of(metric, &compared(metric, base, runs));
    mean(base).unwrap_or_else(|| {
        let worst = probes.iter().filter_map(|probe| mean(&probe.runs)).fold(0.0, f64::max);
        if metric.better == Better::Less { (2.0 * worst).max(1.0) } else { 0.0 }
    })
}

/// The effect of each probe, in their order.
pub(super) fn effects(metric: &Metric, base: &[Values], probes: &[Probe]) -> Vec<ProbeEffect> {
    let (before, base_runs) = (reference(metric, base, probes), compared(metric, base, base));
    let (of_base, mut intervals) = (Observation::of_runs(metric, &base_runs), Intervals::new(CONFIDENCE));
    let effect = |probe: &Probe| {
        if probe.runs.len() == 1 && base.len() > 1 {
            let alone = effects(metric, &base[..1], std::slice::from_ref(probe)).remove(0);
            return ProbeEffect {
                is_ruled_out: true,
                is_unresolved: false,
                replications_needed: None,
                ..alone
            };
        }
        let runs = compared(metric, base, &probe.runs);
        let judged = Estimate::of(metric, &runs, base_runs.get(..runs.len()));
        let (helpful, of_probe) = (helpful_gain(probe.factor), Observation::of_runs(metric, &runs));
        let difference = judged.difference.unwrap_or(0.0);
        let ends = judged.difference_ends.unwrap_or([difference; 2]);
        let may_help = ends.iter().any(|end| gain(metric, before, before + end) >= helpful);
        let pairs =
            of_base.as_ref().zip(of_probe.as_ref()).map(|(before, after)| Pairs { metric, before, after });
        let open = pairs.filter(|pairs| {
            may_help
                && pairs.differ()
                && (judged.significant == Some(false) || pairs.differ_in_few_events(&mut intervals))
        });
        let size = difference.abs().max(helpful * before.abs());
        ProbeEffect {
            resources: probe.levers.iter().map(|lever| lever.name()).collect(),
            factor: probe.factor,
            change: probe.model.name.clone(),
            gain: judged.mean.map_or(0.0, |after| gain(metric, before, after)),
            is_unresolved: open.is_some(),
            replications_needed: open.and_then(|pairs| pairs.replications_needed(size, &mut intervals)),
            is_ruled_out: false,
            levers: probe.levers.clone(),
            estimate: match is_unbounded(metric, base) {
                true => Estimate::of(metric, &probe.runs, base.get(..runs.len())),
                false => judged,
            },
        }
    };
    probes.iter().map(effect).collect()
}

/// How a probe compares with one that gains at least as much.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    /// It gains less.
    Behind,
    /// It gains about as much.
    Level,
    /// The seeds show neither. This many would probably do so.
    Open(Option<u32>),
}

/// The standing of a `rival`. Each verdict needs its own evidence, so that other seeds give the same one or none. With one seed, the
/// gains count as they are.
pub(super) fn standing(
    metric: &Metric,
    base: &[Values],
    probes: &[Probe],
    leader: &Probe,
    rival: &Probe,
) -> Standing {
    let [ahead, behind] = [leader, rival].map(|probe| compared(metric, base, &probe.runs));
    let (Some(before), Some(after)) =
        (Observation::of_runs(metric, &behind), Observation::of_runs(metric, &ahead))
    else {
        return Standing::Behind;
    };
    let (pairs, lead) =
        (Pairs { metric, before: &before, after: &after }, Estimate::of(metric, &ahead, Some(&behind[..])));
    let (Some(mean), Some(difference)) = (lead.mean, lead.difference) else { return Standing::Behind };
    let margin = (1.0 - COMPARABLE) * (mean - reference(metric, base, probes)).abs();
    let ends = lead.difference_ends.unwrap_or([difference; 2]);
    if !pairs.differ() || ends.iter().all(|end| end.abs() <= margin) {
        Standing::Level
    } else if lead.significant == Some(false) {
        Standing::Open(
            pairs.replications_needed(difference.abs().max(margin), &mut Intervals::new(CONFIDENCE)),
        )
    } else {
        Standing::Behind
    }
}
