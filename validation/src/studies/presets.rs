//! Parts of a study that run several presets, each with several factors on one key.

use super::arms::{Stored, named};
use super::{Files, Lab, markdown, options, serious};
use anyhow::{Context, Result};
use serde::Deserialize;
use sim_core::sweep::replicated::Probing;
use sim_core::{Changes, Model, Scenario};
use sim_model::records::warnings::RunWarning;
use sim_report::metrics::Metric;
use sim_report::outcome::Estimate;
use sim_report::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use sim_report::plot::scale::Scale;
use sim_report::plot::{line, theme};

/// A table of one metric, with a row for each preset.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Presets {
    presets: Vec<String>,
    seeds: u32,
    metric: String,
    /// `path=value` changes to every preset.
    set: Vec<String>,
    /// A key that is 1 in every preset, and its value in each arm.
    key: String,
    factors: Vec<f64>,
    /// The file for the figure of the changes.
    #[serde(default)]
    plot: Option<String>,
}

impl Presets {
    fn changes(&self) -> Changes {
        Changes {
            set: [format!("answer={}", self.metric)].into_iter().chain(self.set.clone()).collect(),
            vs: self.factors.iter().map(|factor| format!("{}={factor}", self.key)).collect(),
            ..Changes::default()
        }
    }

    fn load(&self, preset: &str, more: &[String]) -> Result<Scenario> {
        let mut changes = self.changes();
        changes.set.push(format!("run.replications={}", self.seeds));
        changes.set.extend_from_slice(more);
        Ok(Scenario::load_with(preset, &changes)?)
    }

    pub fn command(&self) -> String {
        let changes = self.changes();
        let (set, vs) = (options("set", &changes.set), options("vs", &changes.vs));
        let run = |preset: &str| {
            format!("lightcone run {preset}{set}{vs} --replications {} --no-probes", self.seeds)
        };
        match &self.presets[..] {
            [only] => run(only),
            presets => format!("for preset in {}; do {}; done", presets.join(" "), run("$preset")),
        }
    }

    /// The base of each preset.
    pub fn samples(&self, shorter: &[String]) -> Result<Vec<Model>> {
        self.presets.iter().map(|preset| Ok(self.load(preset, shorter)?.base)).collect()
    }

    pub fn table(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        let arms =
            self.factors.iter().flat_map(|factor| [format!("{factor}x"), format!("change at {factor}x")]);
        let mut rows = vec![["preset", "1x"].map(str::to_owned).into_iter().chain(arms).collect::<Vec<_>>()];
        let (mut label, mut warnings, mut changes) = (String::new(), Vec::new(), Vec::new());
        for preset in &self.presets {
            let scenario = self.load(preset, &[])?;
            let metric = &named(&scenario, std::slice::from_ref(&self.metric))?[0];
            let stored = Stored::of(lab, &scenario, Probing::Never).with_context(|| preset.clone())?;
            let base = &stored.runs[0][..];
            let arms =
                Vec::from_iter(stored.runs[1..].iter().map(|runs| Estimate::of(metric, runs, Some(base))));
            let cells = arms.iter().flat_map(|arm| [arm.text(metric), arm.change_text(metric)]);
            rows.push(
                [preset.clone(), Estimate::of(metric, base, None).text(metric)]
                    .into_iter()
                    .chain(cells)
                    .collect(),
            );
            changes.push(arms.iter().map(|arm| Ratio::of(arm, metric)).collect());
            let named_warning =
                |warning: &RunWarning| RunWarning::new(warning.kind, format!("`{preset}`: {warning}"));
            warnings.extend(stored.warnings.iter().map(named_warning));
            label = metric.label();
        }
        files.extend(self.plot.iter().map(|file| (file.clone(), self.figure(&label, &changes))));
        Ok(format!(
            "{}\nThe columns give the {label} by `{}`, as means over {} seeds with their 95 % confidence intervals.{}",
            markdown(rows),
            self.key,
            self.seeds,
            serious(&warnings)
        ))
    }

    /// A line for each preset, of its ratios by factor.
    fn figure(&self, label: &str, ratios: &[Vec<Option<Ratio>>]) -> String {
        let subtitle = format!("Mean over {} seeds, with 95 % confidence intervals", self.seeds);
        let title = format!("Gain in {label} by {}", self.key);
        let mut canvas = Canvas::column(&title, &subtitle);
        let item = |(n, preset): (usize, &String)| {
            LegendItem::new(preset, theme::series_colour(n), Swatch::Line(theme::series_dash(n)))
        };
        canvas.legend(&self.presets.iter().enumerate().map(item).collect::<Vec<_>>());
        let tops =
            ratios.iter().flatten().flatten().map(|ratio| ratio.ends.map_or(ratio.mean, |[_, high]| high));
        let x = Scale::spanning(self.factors.iter().copied().chain([1.0]));
        let y = Scale::Linear { low: 0.0, high: tops.fold(1.0, f64::max).ceil() };
        let panel = Panel::below(&mut canvas, 240.0, x, y);
        panel.draw_y(&mut canvas.svg, &format!("{label}, as a multiple of that at 1x"));
        panel.draw_x(&mut canvas.svg, &format!("{} (x)", self.key));
        for (n, ratios) in ratios.iter().enumerate() {
            let (colour, arms) = (theme::series_colour(n), || self.factors.iter().zip(ratios));
            let points = arms().map(|(factor, ratio)| ratio.as_ref().map(|ratio| (*factor, ratio.mean)));
            let points: Vec<_> = [Some((1.0, 1.0))].into_iter().chain(points).collect();
            line::draw(&mut canvas.svg, &panel, &points, colour, 2.0, theme::series_dash(n));
            for (factor, ends) in arms().filter_map(|(factor, ratio)| Some((factor, ratio.as_ref()?.ends?))) {
                panel.interval_up(&mut canvas.svg, panel.px(*factor), ends, colour);
            }
        }
        canvas.finish(8.0, &title)
    }
}

/// An arm's value as a multiple of the baseline's, with its confidence interval.
struct Ratio {
    mean: f64,
    ends: Option<[f64; 2]>,
}

impl Ratio {
    fn of(arm: &Estimate, metric: &Metric) -> Option<Self> {
        let change = arm.change(metric).filter(|change| change.is_relative)?;
        let ends = change.ends.and_then(|[low, high]| Some([1.0 + low?, 1.0 + high?]));
        Some(Self { mean: 1.0 + change.size, ends })
    }
}
