//! Plots of the compared runs laid over each other, each in its colour.

pub mod figure;

use super::crossover::{self, dots, place};
use crate::bars::{self, Colouring, marks, nice_step, short, stack};
use crate::chart::ChartView;
use crate::theme::{Tokens, size};
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::nothing;
use eframe::egui::{
    Align2, FontId, Rect, RichText, Role, Sense, Stroke, Ui, UiBuilder, WidgetInfo, pos2, vec2,
};
use egui_plot::Corner;
use sim_core::Snapshot;
use sim_core::live::comparison::Lane;
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_engine::simulation::snapshot::{BlockSummary, DurationHistogram, Spent, Standing};
use sim_report::metrics::MetricScope;
use sim_report::plot::table::DataTable;
use sim_report::plot::{Axis, Chart, Colour, Mark, Series};

/// The plots.
#[derive(Default)]
pub struct Overlay;

/// Newest blocks of a run in the crossover chart.
const BLOCKS_MAX: usize = 60;
/// Blocks over which throughput is averaged.
const WINDOW: usize = 5;

/// What is drawn of a run.
pub struct Curve {
    /// Its name.
    pub name: String,
    /// Which of the runs it is: gives its colour, dash and mark.
    pub lane: usize,
    /// Logarithms of ms, by block: the time in the network and in execution.
    pub crossover: Vec<[f64; 2]>,
    /// Users' waits until finality: s, and the cumulative percentage.
    pub waits: Vec<[f64; 2]>,
    /// Gas by slot.
    pub gas: Vec<[f64; 2]>,
    /// Where the time went.
    pub spent: Option<Spent>,
}

impl Panel for Overlay {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let curves = curves(cx.scene);
        if curves.is_empty() {
            nothing(ui, cx.tokens, "Compare runs first (Ctrl+D)");
            return;
        }
        if let Some(chart) = rollup_waits(cx.scene) {
            ui.label(RichText::new(ROLLUP_WAITS).size(size::SMALL).color(cx.tokens.faint));
            return ChartView::new(ROLLUP_WAITS, &chart).legend(Corner::RightBottom).show(ui, cx.tokens);
        }
        let delay = format!("mean time until 2/3 of the {} have executed a block", cx.scene.terms().weight);
        plots(ui, cx.tokens, &curves, [&delay, "canonical throughput (Mgas/s)"]);
    }
}

const ROLLUP_WAITS: &str = "Rollup users: time until the sequencer's confirmation";

/// The waits on the chosen fleet in every run, if the scenario is about rollups.
fn rollup_waits(scene: &Scene) -> Option<Chart> {
    scene.opened.as_ref().filter(|opened| opened.metric.scope == MetricScope::Fleet)?;
    let lanes =
        scene.comparison.as_ref()?.lanes.iter().zip(scene.whole().map_or(&[][..], |whole| &whole.rollups));
    let curves = lanes.enumerate().filter_map(|(at, (lane, rollups))| {
        let waits = rollups.fleets.get(scene.selection.fleet as usize)?.waits.first()?;
        Some(Series::line(at, waits.points.iter().copied()).named(&lane.name))
    });
    Some(Chart::new(Axis::log("time since submission", "s"), Axis::percent("share"), curves))
}

/// Network against execution, the waits of users, and gas by slot.
fn charts(curves: &[Curve], gas_unit: &'static str) -> [Chart; 3] {
    let dots = |run: &Curve, logs: &[[f64; 2]]| {
        Series::new(
            Mark::Dots,
            Colour::Nth(run.lane),
            logs.iter().map(|point| point.map(|log| 10_f64.powf(log))),
        )
    };
    let means = curves.iter().filter(|run| !run.crossover.is_empty()).map(|run| {
        let mean = [0, 1]
            .map(|axis| run.crossover.iter().map(|p| p[axis]).sum::<f64>() / run.crossover.len() as f64);
        dots(run, &[mean]).named(format!("{}, mean", run.name)).unlisted().size(6.5)
    });
    let blocks = curves.iter().map(|run| dots(run, &run.crossover).named(&run.name).size(2.8).opacity(0.55));
    let lines = |points: fn(&Curve) -> &[[f64; 2]]| {
        curves.iter().map(move |run| Series::line(run.lane, points(run).iter().copied()).named(&run.name))
    };
    let slots = || curves.iter().flat_map(|run| &run.gas).map(|[slot, _]| *slot as u32);
    let slots = Axis::slots(slots().min().unwrap_or(0), slots().max().unwrap_or(0));
    [
        crossover::chart(means.chain(blocks).collect(), []),
        Chart::new(
            Axis::from_zero("time to finality", "s"),
            Axis::percent("included txs"),
            lines(|run| &run.waits),
        ),
        Chart::new(slots, Axis::from_zero("gas", gas_unit), lines(|run| &run.gas)),
    ]
}

/// All plots, with a legend, in all of `ui`; the names of those whose meaning depends on where they come from.
pub fn plots(ui: &mut Ui, tokens: &'static Tokens, curves: &[Curve], [time, gas]: [&str; 2]) {
    legend(ui, tokens, curves);
    let area = ui.available_rect_before_wrap();
    let columns = if area.width() > area.height() * 1.8 { 4 } else { 2 };
    let (wide, high) = (area.width() / columns as f32, area.height() / (4 / columns) as f32);
    // The caption gives the unit of gas.
    let charts = charts(curves, "");
    let names = ["network against execution", "time to finality, included transactions only", gas, time];
    for (index, name) in names.into_iter().enumerate() {
        let at = vec2((index % columns) as f32 * wide, (index / columns) as f32 * high);
        let cell = Rect::from_min_size(area.min + at, vec2(wide, high)).shrink2(vec2(4.0, 2.0));
        ui.scope_builder(UiBuilder::new().max_rect(cell).id_salt(("overlay", index)), |ui| {
            ui.label(RichText::new(name).size(size::SMALL).color(tokens.faint));
            match charts.get(index) {
                Some(chart) => ChartView::new(&format!("Chart of {name}"), chart).show(ui, tokens),
                None => bars(ui, tokens, curves),
            }
        });
    }
}

/// The compared runs as they are now.
fn curves(scene: &Scene) -> Vec<Curve> {
    let Some(comparison) = scene.comparison.as_ref().filter(|_| scene.is_ready()) else {
        return Vec::new();
    };
    let curve = |(lane, l): (usize, &Lane)| {
        let snapshot = scene.snapshot_of(lane);
        let all = dots(snapshot);
        let newest = &all[all.len().saturating_sub(BLOCKS_MAX)..];
        Curve {
            name: l.name.clone(),
            lane,
            crossover: newest.iter().map(place).collect(),
            waits: cumulative(snapshot),
            gas: mean_gas(snapshot.blocks.iter().map(|b| &**b), l.slot_ns),
            spent: snapshot.recent_delay(0).map(|delay| delay.spent),
        }
    };
    comparison.lanes.iter().enumerate().map(curve).collect()
}

fn cumulative(snapshot: &Snapshot) -> Vec<[f64; 2]> {
    let mut all = DurationHistogram::default();
    snapshot.confirmation.finalised.iter().for_each(|h| all.merge(h));
    all.cumulative().map(|(ns, share)| [ns as f64 / 1e9, share * 100.0]).collect()
}

fn legend(ui: &mut Ui, tokens: &Tokens, curves: &[Curve]) {
    ui.horizontal_wrapped(|ui| {
        for run in curves {
            let font = FontId::proportional(size::SMALL);
            let galley = ui.painter().layout_no_wrap(run.name.clone(), font, tokens.ink);
            let (rect, response) = ui.allocate_exact_size(galley.size() + vec2(24.0, 2.0), Sense::hover());
            response
                .widget_info(|| WidgetInfo::labeled(Role::Label, true, format!("Colour of {}", run.name)));
            let mark = Rect::from_center_size(rect.left_center() + vec2(6.0, 0.0), vec2(12.0, 4.0));
            ui.painter().rect_filled(mark, 1, tokens.lane(run.lane));
            ui.painter().galley(rect.left_top() + vec2(16.0, 1.0), galley, tokens.ink);
        }
        ui.separator();
        let drawn: Vec<_> = curves.iter().filter_map(|run| run.spent).collect();
        bars::legend(ui, tokens, Colouring::Resources, &drawn, None);
    });
}

/// Gas per second over the last canonical blocks, by slot.
fn mean_gas<'a>(blocks: impl Iterator<Item = &'a BlockSummary>, slot_ns: u64) -> Vec<[f64; 2]> {
    let known: Vec<(f64, f64)> = blocks
        .filter(|b| b.published_ns > 0 && b.standing == Standing::Canonical)
        .map(|b| (f64::from(b.key.slot), b.gas_used as f64 / 1e6))
        .collect();
    let seconds = slot_ns.max(1) as f64 / 1e9;
    let mean = |end: usize| {
        let window = &known[end.saturating_sub(WINDOW - 1)..=end];
        let slots = window[window.len() - 1].0 - window[0].0 + 1.0;
        [known[end].0, window.iter().map(|(_, gas)| gas).sum::<f64>() / (slots * seconds)]
    };
    (0..known.len()).map(mean).collect()
}

/// One stacked bar per run.
fn bars(ui: &mut Ui, tokens: &'static Tokens, curves: &[Curve]) {
    let (rect, response) = ui.allocate_exact_size(ui.available_size(), Sense::hover());
    response.widget_info(|| WidgetInfo::labeled(Role::Image, true, "Where the time went, by run"));
    let painter = ui.painter_at(rect);
    let longest = curves.iter().filter_map(|c| c.spent).map(|s| s.total_ns()).max().unwrap_or(1).max(1);
    let step = nice_step(longest);
    let end = longest.div_ceil(step) * step;
    let x = |ns: u64| rect.left() + 12.0 + ns as f32 / end as f32 * (rect.width() - 30.0);
    let axis = 16.0;
    for tick in marks(step, end, x(step) - x(0)) {
        let at = pos2(x(tick), rect.bottom() - axis);
        painter.vline(at.x, rect.top()..=at.y, Stroke::new(1.0, tokens.line));
        let text = if tick == 0 { "0".to_owned() } else { short(tick) };
        painter.text(at + vec2(0.0, 2.0), Align2::CENTER_TOP, text, FontId::proportional(10.0), tokens.faint);
    }
    let high = (rect.height() - axis) / curves.len().max(1) as f32;
    let bar = (high - 15.0).clamp(4.0, 22.0);
    let mut hit = None;
    for (index, run) in curves.iter().enumerate() {
        let top = rect.top() + index as f32 * high;
        let mark = Rect::from_min_size(pos2(rect.left(), top + 13.0), vec2(5.0, bar));
        painter.rect_filled(mark, 1, tokens.lane(run.lane));
        let at = pos2(x(0), top + 12.0);
        painter.text(at, Align2::LEFT_BOTTOM, &run.name, FontId::proportional(10.0), tokens.ink);
        if let Some(spent) = run.spent {
            hit = hit.or(stack(
                &painter,
                tokens,
                Colouring::Resources,
                &spent,
                mark.y_range(),
                &x,
                response.hover_pos(),
            ));
        }
    }
    if let Some((part, ns, total)) = hit {
        response.on_hover_ui_at_pointer(|ui| {
            ui.strong(bars::meaning(part));
            let share = format::percent(ns as f64 / total.max(1) as f64);
            ui.label(format!("{} · {share}", format::duration(ns)));
        });
    }
}

impl Exportable for Overlay {
    fn stem(&self) -> &'static str {
        "laid-over-each-other"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        rollup_waits(scene).map(|chart| chart.table()).or_else(|| figure::numbers(&curves(scene), "Mgas/s"))
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        rollup_waits(scene)
            .map(|chart| chart.svg(ROLLUP_WAITS, "", 300.0))
            .or_else(|| figure::drawing(&curves(scene), "Mgas/s"))
    }
}
