//! Which probes need further seeds. A probe that gains far less than another with the first seed cannot be named as the
//! bottleneck, provided that the other one keeps its lead with all seeds.

use super::effects::effects;
use super::{COMPARABLE, NEAR, Probe, ProbeEffect};
use crate::metrics::Metric;
use crate::outcome::Values;

/// A probe with less than this share of the best gain with the first seed is behind.
const BEHIND: f64 = 0.5;

/// A first probe's gain with one seed; `None` if it or the baseline has no value.
fn gain(metric: &Metric, base: &[Values], probe: &Probe, seed: usize) -> Option<f64> {
    let run = probe.runs.get(seed).filter(|_| probe.factor == NEAR.0)?;
    let alone = Probe { runs: vec![run.clone()], model: probe.model.clone(), levers: Vec::new(), ..*probe };
    let effect = effects(metric, &base[seed..=seed], &[alone]).pop()?;
    effect.estimate.difference.map(|_| effect.gain)
}

/// The probe that helps most with the first seed, and its gain.
fn leader<'p>(metric: &Metric, base: &[Values], probes: &'p [Probe]) -> Option<(&'p Probe, f64)> {
    let gains = probes.iter().filter_map(|probe| Some((probe, gain(metric, base, probe, 0)?)));
    gains.max_by(|a, b| a.1.total_cmp(&b.1)).filter(|(_, gain)| *gain >= NEAR.1)
}

/// The positions of the probes that continue after the first seed.
pub fn contenders(metric: &Metric, base: &[Values], probes: &[Probe]) -> Vec<usize> {
    let best = leader(metric, base, probes).map(|(_, gain)| gain);
    let is_behind = |probe| {
        gain(metric, base, probe, 0).zip(best).is_some_and(|(probe_gain, best)| probe_gain < BEHIND * best)
    };
    (0..probes.len()).filter(|at| !is_behind(&probes[*at])).collect()
}

/// Whether the seeds agree on a quantity, so that the first can stand for the others.
fn is_steady(values: &[f64]) -> bool {
    values.iter().all(|low| values.iter().all(|high| *low >= COMPARABLE * high))
}

/// The positions of the probes that were left behind and need the other seeds after all: the leader's effect is not
/// significant, the baseline varies much between seeds, or the leader's lead is small for how much its gain varies.
pub fn reopened(metric: &Metric, base: &[Values], probes: &[Probe]) -> Vec<usize> {
    let is_shown = |effect: &ProbeEffect| effect.helps() && !effect.is_unresolved;
    let of_base: Option<Vec<f64>> = base.iter().map(|run| run.number(metric)).collect();
    let least = leader(metric, base, probes)
        .filter(|_| of_base.is_some_and(|values| is_steady(&values)))
        .filter(|(leader, _)| effects(metric, base, std::slice::from_ref(leader)).iter().all(is_shown))
        .and_then(|(leader, _)| (0..base.len()).map(|seed| gain(metric, base, leader, seed)).collect())
        .and_then(|gains: Vec<f64>| {
            let (least, most) =
                (gains.iter().copied().reduce(f64::min)?, gains.into_iter().reduce(f64::max)?);
            // Another probe's gain may vary between seeds by the same factor.
            (least > 0.0).then(|| least * least / most)
        });
    let is_settled = |probe: &Probe| {
        probe.runs.len() == base.len()
            || gain(metric, base, probe, 0)
                .zip(least)
                .is_some_and(|(probe_gain, least)| probe_gain < COMPARABLE * least)
    };
    (0..probes.len()).filter(|at| !is_settled(&probes[*at])).collect()
}
