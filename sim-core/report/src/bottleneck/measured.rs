//! The verdict that the effects of probes give.

use super::effects::{ProbeEffect, Standing, effects, is_unbounded, standing};
use super::work::Work;
use super::{Bottleneck, COMPARABLE, FAR, NEAR, NONE, Probe, UNRESOLVED};
use crate::metrics::{Metric, MetricScope, Missing};
use crate::outcome::{Values, rollup_bottleneck};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::rollup::economy::forecast::RollupBottleneck;

impl Bottleneck {
    /// The bottleneck that probes show, given the baseline's runs.
    pub fn measured(metric: &Metric, base: &[Values], probes: &[Probe]) -> Self {
        let mut ranked: Vec<(ProbeEffect, &Probe)> =
            effects(metric, base, probes).into_iter().zip(probes).collect();
        ranked.cold_sort_by(|a, b| b.0.gain.total_cmp(&a.0.gain));
        let (effects, ranked): (Vec<ProbeEffect>, Vec<&Probe>) = ranked.into_iter().unzip();
        let mut bottleneck = Self {
            metric: metric.clone(),
            measured: true,
            has_one_seed: base.len() == 1 && !effects.is_empty(),
            is_unbounded: is_unbounded(metric, base),
            work: probes.first().and_then(|probe| Work::of(metric, &probe.model, base)),
            effects,
            ..Self::default()
        };
        let named =
            bottleneck.decide(|leader, rival| standing(metric, base, probes, ranked[leader], ranked[rival]));
        // No probe lifts a throttle.
        let is_throttled =
            metric.scope == MetricScope::Fleet && rollup_bottleneck(base) == RollupBottleneck::Posting;
        let otherwise = match bottleneck.open_effect {
            Some(_) => UNRESOLVED,
            None if is_throttled && !probes.is_empty() => RollupBottleneck::Posting.name(),
            // Runs that end too soon cannot show that nothing helps.
            None if base.iter().all(|run| run.get(metric).missing() == Some(Missing::Censored)) => UNRESOLVED,
            None => NONE,
        };
        bottleneck.needs_both = named.first().is_some_and(|first| ranked[*first].levers.len() == 2);
        bottleneck
            .set(named.iter().flat_map(|position| ranked[*position].levers.clone()).collect(), otherwise);
        bottleneck
    }

    /// The positions of the effects to name. If the seeds do not decide, there are none, and it records what is open.
    fn decide(&mut self, standing: impl Fn(usize, usize) -> Standing) -> Vec<usize> {
        let candidates = candidates(&self.effects);
        let Some((&leader, rivals)) = candidates.split_first() else {
            self.open_effect =
                self.effects.iter().position(|effect| effect.factor == NEAR.0 && effect.is_unresolved);
            return Vec::new();
        };
        if self.effects[leader].is_unresolved {
            self.open_effect = Some(leader);
            return Vec::new();
        }
        let (mut named, mut open) = (vec![leader], None);
        for &rival in rivals {
            match standing(leader, rival) {
                Standing::Behind => {}
                Standing::Level => named.push(rival),
                Standing::Open(needed) => open = open.or(Some((rival, needed))),
            }
        }
        // A third place does not change a pair.
        if let Some((rival, needed)) =
            open.filter(|(rival, _)| named.get(1).is_none_or(|second| rival < second))
        {
            (self.open_effect, self.rival_effect) = (Some(leader), Some(rival));
            self.effects[leader].replications_needed = needed;
            return Vec::new();
        }
        if named.len() > 1 && !self.has_one_seed {
            // Noise must not decide the order within a pair.
            named.truncate(2);
            named.cold_sort_by_key(|position| self.effects[*position].levers[0].cost);
        }
        named
    }
}

/// The positions of the effects that could be named, in the first stage in which one helps. `effects` begins with the largest gain.
fn candidates(effects: &[ProbeEffect]) -> Vec<usize> {
    let helping = |(count, factor): (usize, u64)| -> Vec<usize> {
        let counts = |effect: &ProbeEffect| {
            effect.levers.len() == count && effect.factor == factor && effect.helps() && !effect.is_ruled_out
        };
        (0..effects.len()).filter(|position| counts(&effects[*position])).collect()
    };
    let stages = [(1, NEAR.0), (1, FAR.0), (2, FAR.0)].map(helping);
    let stage = stages.into_iter().find(|stage| !stage.is_empty()).unwrap_or_default();
    let is_explained = |whole: &ProbeEffect| {
        stage.iter().map(|position| &effects[*position]).any(|part| {
            matches!((&part.levers[..], &whole.levers[..]), ([part], [whole]) if part.is_part_of(*whole))
                && part.gain >= COMPARABLE * whole.gain
        })
    };
    stage.iter().copied().filter(|position| !is_explained(&effects[*position])).collect()
}
