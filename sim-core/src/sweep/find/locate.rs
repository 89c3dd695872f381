//! Finds a cell's border with few runs. *Previews* come first: runs of the first seed, with fewer blocks where that is likely to
//! show the same. All seeds are then run near the border that the previews suggest.
//!
//! A shortened run has a model of its own, and hence its own name in the folder.
//!
//! Must never be true: that a preview's result is reported, or enters a limit or its interval. Previews only choose the values to run,
//! and the length of the runs.

use super::approach::{Approach, ConditionSample, SampledStep, Trend};
use super::border::{self, Border, Line, SearchOutcome};
use super::question::{Question, SearchCell};
use super::steady::Lengthening;
use super::{Doubt, FindError, MetricCurve, Runset, Search, mean, missing};
use sim_model::kernel::math;
use sim_model::model::metrics::Unit;
use sim_model::model::{ChainModel, Model};
use sim_report::metrics::Missing;
use sim_scenario::estimate::cpu_s;

/// A preview has this fraction of the blocks.
const SHORTER_BY: u32 = 4;
/// The fewest blocks that show a time or a rate.
const BLOCKS_MIN: u32 = 2;
/// The fewest blocks that show a share, which often counts rare events.
const BLOCKS_MIN_OF_SHARES: u32 = 32;
/// A preview stands in for one of the first five values of a range if it is beyond the bound or within it by this factor.
const CLEAR: f64 = 2.0;

/// The border of the previous cell in a row.
#[derive(Clone, Copy)]
pub(super) struct Previous {
    pub value: u64,
    /// `None` if the conditions held everywhere.
    pub trend: Option<Trend>,
}

/// The conditions in these runs.
pub(super) fn sample(question: &Question, runs: &Runset) -> ConditionSample {
    let means = || question.until.iter().map(|condition| (condition, mean(runs, &condition.metric, None)));
    let excess = means().try_fold(f64::MIN, |most, (condition, mean)| {
        let ratio = mean.filter(|mean| *mean > 0.0 && condition.limit > 0.0)? / condition.limit;
        Some(most.max(if condition.is_most { math::ln(ratio) } else { -math::ln(ratio) }))
    });
    ConditionSample { holds: means().all(|(condition, mean)| condition.holds(mean)), excess }
}

/// The beginning of a run, if it costs at most half as much and nothing in the model needs the rest.
fn shortened(question: &Question, model: &Model) -> Option<Model> {
    // Runs with epochs go on until finality anyway, and the queues of rollups take long to fill.
    let takes_time = |chain: &ChainModel| {
        chain.beacon.as_ref().is_some_and(|beacon| beacon.epochs.is_some())
            || chain.workload.users().is_some_and(|users| users.burst.is_some())
    };
    if !model.interventions.is_empty() || !model.rollups.is_empty() || model.chains.iter().any(takes_time) {
        return None;
    }
    let blocks = question.deciding().try_fold(model.run.blocks / SHORTER_BY, |blocks, metric| {
        match metric.unit {
            // It may be a count, which grows with the run.
            Unit::Number => None,
            Unit::Share => Some(blocks.max(BLOCKS_MIN_OF_SHARES)),
            _ => Some(blocks.max(BLOCKS_MIN)),
        }
    })?;
    let slots = |blocks: u32| u64::from(model.run.warm_up) + u64::from(blocks);
    (2 * slots(blocks) <= slots(model.run.blocks) && question.path != "run.blocks").then(|| {
        let mut short = model.clone();
        short.run.blocks = blocks;
        short
    })
}

/// The search of one cell.
pub(super) struct Locator<'a, 'c> {
    pub search: &'a Search<'a>,
    pub cell: &'a SearchCell,
    pub curve: &'a mut MetricCurve<'c>,
    /// The next length of runs that are in doubt at a value, if they can be lengthened.
    pub longer: &'a dyn Fn(Doubt, u64) -> Option<Lengthening>,
    /// That value and length, if previews have shown this. The border that was located is then only theirs.
    pub too_short: Option<(u64, Lengthening)>,
}

impl Locator<'_, '_> {
    /// What whole runs of all seeds show, and the trend if there is a border.
    pub fn locate(
        &mut self,
        previous: Option<Previous>,
    ) -> Result<(SearchOutcome, Option<Trend>), FindError> {
        let (question, ground) = (self.search.question, self.curve.ground);
        let (first, last, octave) = (ground.first, ground.last, question.octave());
        let near = previous.map(|previous| question.nearest(ground, previous.value));
        if let Some((near, trend)) = near.zip(previous.and_then(|previous| previous.trend))
            && let Some(border) = self.approach(Approach { first, last, octave, trend }, &[near])?
        {
            return Ok((SearchOutcome::Border(border), Some(trend)));
        }
        let line = Line { first, last, start: near.or(ground.ends.is_none().then_some(0)), stride: octave };
        let scan = question.even_steps(ground).unwrap_or_else(|| line.quarters());
        let is_scanned = line.start.is_none();
        let enclosed = border::enclose(line, scan, |step| {
            let preview = self.preview(step)?;
            let is_clear = preview.excess.is_some_and(|excess| excess.abs() >= math::ln(CLEAR));
            Ok::<_, FindError>(if is_scanned && !is_clear { self.whole(step)?.holds } else { preview.holds })
        })?;
        match enclosed {
            Ok(Border { holds, fails }) => {
                let trend = Trend::between(
                    SampledStep { step: holds, sample: self.preview(holds)? },
                    SampledStep { step: fails, sample: self.preview(fails)? },
                );
                // A border elsewhere in a range contradicts a preview, so there may be several.
                let (first, last) =
                    if is_scanned { (holds.min(fails), holds.max(fails)) } else { (first, last) };
                if let Some(border) =
                    self.approach(Approach { first, last, octave, trend }, &[holds, fails])?
                {
                    return Ok((SearchOutcome::Border(border), Some(trend)));
                }
            }
            Err(uniform @ (SearchOutcome::Everywhere | SearchOutcome::Nowhere)) if !is_scanned => {
                if self.is_uniform(uniform == SearchOutcome::Everywhere)? {
                    return Ok((uniform, None));
                }
            }
            Err(_) => {}
        }
        self.without_previews(line, scan)
    }

    /// Approaches a border with previews, and from there with all seeds.
    fn approach(&mut self, approach: Approach, from: &[i32]) -> Result<Option<Border>, FindError> {
        let Some(Border { holds, fails }) = approach.border(from, |step| self.preview(step))? else {
            return Ok(None);
        };
        // If the first seed drifts on both sides of the border, it will do so at the limit.
        let values = [holds, fails].map(|step| self.search.question.value(self.curve.ground, step));
        if values
            .iter()
            .all(|value| self.search.drifts(self.cell, *value, 1) && self.is_previewed_whole(*value))
            && let Some(longer) = (self.longer)(Doubt::Drift, values[0])
        {
            self.too_short = Some((values[0], longer));
            return Ok(Some(Border { holds, fails }));
        }
        let excesses = self.preview(holds)?.excess.zip(self.preview(fails)?.excess);
        let nearer = if excesses.is_some_and(|(within, beyond)| beyond < -within) { fails } else { holds };
        approach.border(&[nearer], |step| self.whole(step))
    }

    /// Whether the preview of a value is the first seed's whole run. Otherwise, that run may or may not be in the folder.
    fn is_previewed_whole(&self, value: u64) -> bool {
        let question = self.search.question;
        question.model(self.cell, value, None, 0).is_ok_and(|model| shortened(question, &model).is_none())
    }

    /// Whether all seeds agree with previews that all have one outcome: at both ends, and where it was closest to changing.
    fn is_uniform(&mut self, holds: bool) -> Result<bool, FindError> {
        let MetricCurve { question, ground, previews, .. } = &*self.curve;
        let margins =
            previews.iter().filter_map(|(step, runs)| Some((*step, sample(question, runs).excess?.abs())));
        let closest = margins.min_by(|a, b| a.1.total_cmp(&b.1)).map(|(step, _)| step);
        for step in [ground.first, ground.last].into_iter().chain(closest) {
            self.whole(step)?;
        }
        Ok(self.curve.steps.keys().all(|step| self.curve.holds(*step, None) == holds))
    }

    /// The search with all seeds at every step, for when previews find no single border or have misled.
    fn without_previews(
        &mut self,
        line: Line,
        scan: [i32; 5],
    ) -> Result<(SearchOutcome, Option<Trend>), FindError> {
        let located = border::search_from(line, scan, |step| self.whole(step).map(|sample| sample.holds))?;
        let outcomes = || self.curve.steps.keys().map(|step| (*step, self.curve.holds(*step, None)));
        Ok(match located {
            SearchOutcome::Border(Border { holds, fails }) => {
                let trend = Trend::between(
                    SampledStep { step: holds, sample: self.whole(holds)? },
                    SampledStep { step: fails, sample: self.whole(fails)? },
                );
                (located, Some(trend))
            }
            // The steps that previews led to count as well.
            SearchOutcome::Everywhere | SearchOutcome::Nowhere
                if outcomes().any(|outcome| outcome.1 != (located == SearchOutcome::Everywhere)) =>
            {
                (SearchOutcome::Several(outcomes().collect()), None)
            }
            located => (located, None),
        })
    }

    /// Runs further steps until the border is enclosed whichever seed is left out, as its confidence interval needs.
    pub fn widen(&mut self, border: Border) -> Result<(), FindError> {
        let ground = self.curve.ground;
        for seed in 0..self.search.question.replications as usize {
            while let Err(outermost) = self.curve.border_without(seed, border) {
                let is_up = outermost >= border.holds.max(border.fails);
                let distance = (outermost - border.holds).abs().max(2);
                let next =
                    (outermost + if is_up { distance } else { -distance }).clamp(ground.first, ground.last);
                if next == outermost {
                    break;
                }
                self.whole(next)?;
            }
        }
        Ok(())
    }

    fn note(&self, step: i32, holds: Option<bool>) {
        let Search { question, progress, .. } = self.search;
        let value = question.value(self.curve.ground, step);
        let cpu_s = question.model(self.cell, value, None, 0).map_or(0.0, |model| cpu_s(&model, false));
        progress.note(question.written(value as f64), (cpu_s * 1e3).ceil() as u64, holds);
    }

    /// The conditions in whole runs of all seeds.
    fn whole(&mut self, step: i32) -> Result<ConditionSample, FindError> {
        let question = self.search.question;
        if !self.curve.steps.contains_key(&step) {
            self.note(step, None);
            let runs = self.search.runs_at(self.cell, question.value(self.curve.ground, step))?;
            self.note(step, Some(sample(question, &runs).holds));
            self.curve.steps.insert(step, runs);
            // Without a range, the search would go on to values a hundred times larger.
            if self.curve.ground.ends.is_none() {
                self.curve.check_numbers()?;
            }
        }
        Ok(sample(question, &self.curve.steps[&step]))
    }

    /// The conditions in the cheapest run that has a value for them, or in those of all seeds if they have been made.
    fn preview(&mut self, step: i32) -> Result<ConditionSample, FindError> {
        let question = self.search.question;
        if let Some(runs) = self.curve.steps.get(&step).or_else(|| self.curve.previews.get(&step)) {
            return Ok(sample(question, runs));
        }
        self.note(step, None);
        let model = question.model(self.cell, question.value(self.curve.ground, step), None, 0)?;
        let lacks =
            |runs: &Runset, reason| question.deciding().any(|metric| missing(runs, metric) == Some(reason));
        let runs = match shortened(question, &model).map(|short| self.search.measure(vec![short])) {
            Some(Ok(runs)) if !lacks(&runs, Missing::Censored) && !lacks(&runs, Missing::NotApplicable) => {
                runs
            }
            Some(Err(error @ FindError::Store(_))) => return Err(error),
            // The whole run shows whether the shortening was at fault.
            _ => self.search.measure(vec![model])?,
        };
        if lacks(&runs, Missing::NotApplicable) {
            return self.whole(step);
        }
        Ok(sample(question, self.curve.previews.entry(step).or_insert(runs)))
    }
}
