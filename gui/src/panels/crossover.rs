//! Network or execution: the time of each on the path of every block to the node that completes two thirds of the stake. These are
//! the times of the panel *Where the time went*.

mod figure;

use crate::chart::{ChartView, bounds};
use crate::theme::{Tokens, sequential, size};
use crate::view::{Action, Cx, Panel};
use crate::widgets::nothing;
use eframe::egui::{Align2, Color32, RichText, Stroke, Ui};
use egui_plot::{Line, LineStyle, Plot, PlotPoint, PlotPoints, PlotUi, Points, Polygon, Text};
use sim_core::Snapshot;
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::selection::{Pick, Selection};
use sim_engine::simulation::snapshot::{BlockKey, Spent};
use sim_model::records::record::Resource;
use sim_report::plot::scale::Scale;
use sim_report::plot::{Axis, Chart, Colour, Mark, Rule, Series};

/// The chart.
#[derive(Default)]
pub struct Crossover;

/// Newest blocks that are drawn.
const BLOCKS_MAX: usize = 400;

/// One block's place.
pub struct Dot {
    key: BlockKey,
    /// The time in the network, ms.
    network_ms: f64,
    /// That in execution, ms.
    execution_ms: f64,
    /// From 0, old, to 1, new.
    age: f32,
}

impl Panel for Crossover {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        let dots = dots(cx.scene.snapshot());
        // In a narrow panel the choice is below.
        ui.horizontal_wrapped(|ui| {
            ui.label(RichText::new(headline(cx.scene)).color(tokens.ink));
            for (over_time, name) in [(false, "scatter plot"), (true, "over time")] {
                let name = RichText::new(name).size(size::SMALL);
                if ui.selectable_label(cx.settings.over_time == over_time, name).clicked() {
                    cx.ask(Action::OverTime(over_time));
                }
            }
        });
        if dots.is_empty() {
            let has_spread = cx.scene.snapshot().blocks.iter().any(|b| b.spent.is_some());
            let why = if has_spread {
                "No block has needed execution: all of the delay is in the network"
            } else {
                "Appears with the first block that two thirds of the nodes have executed"
            };
            nothing(ui, tokens, why);
            return;
        }
        let under = if cx.settings.over_time {
            over_time(ui, tokens, &dots, cx);
            None
        } else {
            against(ui, tokens, &dots, &cx.scene.selection, &groups(cx.scene))
        };
        if let Some((key, clicked)) = under {
            cx.point(Pick::Block(key), clicked);
        }
    }
}

/// Both times, ms; `None` if nothing was executed.
fn times_ms(spent: &Spent) -> Option<[f64; 2]> {
    let [network_ns, execution_ns] = spent.network_and_execution_ns();
    (execution_ns > 0).then(|| [network_ns.max(1), execution_ns].map(|ns| ns as f64 / 1e6))
}

/// The mean of the recent blocks.
fn headline(scene: &Scene) -> String {
    match scene.delay().and_then(|delay| times_ms(&delay.spent)) {
        Some([network, execution]) if network >= execution => {
            format!("The network takes {}x as long", format::three_digits(network / execution))
        }
        Some([network, execution]) => {
            format!("Execution takes {}x as long", format::three_digits(execution / network))
        }
        None => String::new(),
    }
}

/// The shown block's point for the brushed nodes and for the others: name and position.
fn groups(scene: &Scene) -> Vec<(&'static str, [f64; 2])> {
    scene
        .groups()
        .into_iter()
        .filter_map(|(name, spent)| Some((name, times_ms(&spent)?.map(f64::log10))))
        .collect()
}

/// The blocks whose times are known, oldest first.
pub fn dots(snapshot: &Snapshot) -> Vec<Dot> {
    let known = snapshot
        .blocks
        .iter()
        .rev()
        .filter_map(|block| Some((block.key, times_ms(&snapshot.imports.spent(block)?)?)));
    let shown: Vec<(BlockKey, [f64; 2])> = known.take(BLOCKS_MAX).collect();
    let last = shown.len().saturating_sub(1).max(1) as f32;
    let dot = |(index, (key, [network_ms, execution_ms])): (usize, (BlockKey, [f64; 2]))| Dot {
        key,
        network_ms,
        execution_ms,
        age: index as f32 / last,
    };
    shown.into_iter().rev().enumerate().map(dot).collect()
}

/// Execution against network time, ms, with the diagonal on which they are equal. The axes also hold the times in `more_ms`.
pub fn chart(series: Vec<Series>, more_ms: impl IntoIterator<Item = f64>) -> Chart {
    let times = series.iter().flat_map(|series| series.points.iter().flatten().flatten().copied());
    // The room below the shortest time keeps dots clear of the text in the corners.
    let scale = Scale::log_around(times.chain(more_ms).flat_map(|ms| [ms / 3.0, ms]));
    let x = Axis::fixed("network", "ms", scale);
    Chart::new(x, Axis::fixed("execution, with building", "ms", scale), series).rules([Rule::Diagonal])
}

/// The line from block to block.
fn trail(dots: &[Dot]) -> Series {
    Series::new(Mark::Line, Colour::Faint, dots.iter().map(|d| [d.network_ms, d.execution_ms]))
        .size(1.0)
        .opacity(0.45)
}

/// Both axes logarithmic: the coordinates are logarithms of ms. The block under the pointer, and whether it is
/// clicked.
fn against(
    ui: &mut Ui,
    tokens: &'static Tokens,
    dots: &[Dot],
    selection: &Selection,
    groups: &[(&'static str, [f64; 2])],
) -> Option<(BlockKey, bool)> {
    let chosen = selection.hovered_block.or(selection.block);
    let marks = groups.iter().flat_map(|(_, at)| *at);
    let chart = chart(vec![trail(dots)], marks.map(|log| 10_f64.powf(log)));
    let [low, high] = bounds(chart.scales()[0]);
    let view = ChartView::new("Execution time against network time", &chart).axis_titles();
    let (under, response) = view.show_with(ui, tokens, |plot| {
        let half = |name: &str, points: Vec<[f64; 2]>, colour: Color32| {
            let fill = colour.gamma_multiply(if tokens.is_dark() { 0.10 } else { 0.08 });
            Polygon::new(name.to_owned(), points).fill_color(fill).stroke(Stroke::NONE).allow_hover(false)
        };
        let (network, evm) = (tokens.resource(Resource::Uplink), tokens.resource(Resource::Execution));
        let (a, b) = (low - 1.0, high + 1.0);
        plot.polygon(half("network", vec![[a, a], [b, a], [b, b]], network));
        plot.polygon(half("execution", vec![[a, a], [b, b], [a, b]], evm));
        let inset = (high - low) * 0.03;
        let text = |resource| tokens.resource_text(resource);
        let right = [high - inset, low + inset];
        corner(
            plot,
            right,
            "network is slower\nthan execution",
            text(Resource::Uplink),
            Align2::RIGHT_BOTTOM,
        );
        let left = [low + inset, high - inset];
        corner(
            plot,
            left,
            "execution is slower\nthan the network",
            text(Resource::Execution),
            Align2::LEFT_TOP,
        );
        for d in dots {
            let new = d.age >= 1.0 || dots.len() == 1;
            let colour = if tokens.is_dark() {
                sequential(0.25 + 0.75 * d.age)
            } else {
                sequential(0.85 * (1.0 - d.age))
            };
            if new || chosen == Some(d.key) {
                let ring = Points::new("ring", vec![place(d)]).radius(8.0).filled(false).color(tokens.ink);
                plot.points(ring.allow_hover(false));
            }
            let name = format!("slot {}", d.key.slot);
            plot.points(Points::new(name, vec![place(d)]).radius(if new { 5.0 } else { 3.2 }).color(colour));
        }
        for (name, at) in groups {
            let mark = Points::new(*name, vec![*at]).radius(5.5).color(tokens.accent);
            plot.points(mark.shape(egui_plot::MarkerShape::Diamond).filled(*name == "selected"));
            let text = RichText::new(*name).size(size::SMALL).color(tokens.accent);
            let label = Text::new("", PlotPoint::new(at[0], at[1] + (high - low) * 0.05), text);
            plot.text(label.allow_hover(false));
        }
        let pointer = plot.response().hover_pos()?;
        let distance = |d: &Dot| {
            let [x, y] = place(d);
            plot.screen_from_plot(PlotPoint::new(x, y)).distance(pointer)
        };
        let nearest = dots.iter().min_by(|a, b| distance(a).total_cmp(&distance(b)))?;
        (distance(nearest) < 10.0).then_some(nearest.key)
    });
    under.map(|key| (key, response.clicked()))
}

/// A block's position, in logarithms of ms.
pub fn place(dot: &Dot) -> [f64; 2] {
    [dot.network_ms.log10(), dot.execution_ms.log10()]
}

/// Labels a side of the diagonal with its consequence.
fn corner(plot: &mut PlotUi<'_>, at: [f64; 2], label: &str, colour: Color32, anchor: Align2) {
    let text = RichText::new(label).size(12.5).color(colour);
    plot.text(Text::new("", PlotPoint::new(at[0], at[1]), text).anchor(anchor).allow_hover(false));
}

/// Both times by slot, to show the effect of an intervention.
fn over_time(ui: &mut Ui, tokens: &'static Tokens, dots: &[Dot], cx: &Cx<'_>) {
    let slot_ns = cx.scene.slot_ns().max(1);
    let interventions: Vec<f64> =
        cx.scene.interventions().iter().map(|i| i.at_ns as f64 / slot_ns as f64).collect();
    let highest = dots.iter().map(|d| d.network_ms.max(d.execution_ms)).fold(1.0, f64::max);
    let (first, last) = (f64::from(dots[0].key.slot), f64::from(dots[dots.len() - 1].key.slot));
    let plot = Plot::new("crossover over time")
        .grid_color(tokens.line)
        .allow_scroll(false)
        .legend(egui_plot::Legend::default())
        .x_axis_label(axis_name("slot", tokens))
        .y_axis_label(axis_name("time (ms)", tokens))
        .include_y(0.0)
        .include_y(highest * 1.1)
        .include_x(first)
        .include_x(last.max(first + 5.0));
    plot.show(ui, |plot| {
        for at in interventions {
            let line = egui_plot::VLine::new("intervention", at)
                .color(tokens.warning)
                .style(LineStyle::dashed_loose());
            plot.vline(line);
        }
        let series = |name: &str, value: fn(&Dot) -> f64, colour: Color32| {
            let points: PlotPoints<'_> = dots.iter().map(|d| [f64::from(d.key.slot), value(d)]).collect();
            Line::new(name.to_owned(), points).color(colour).width(2.0)
        };
        plot.line(series("network", |d| d.network_ms, tokens.resource(Resource::Uplink)));
        plot.line(series("execution", |d| d.execution_ms, tokens.resource(Resource::Execution)));
    });
}

fn axis_name(text: &str, tokens: &Tokens) -> RichText {
    RichText::new(text).size(size::SMALL).color(tokens.faint)
}
