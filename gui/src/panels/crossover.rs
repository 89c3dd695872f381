//! Wires or EVM: for every block, how long the network takes against how long execution takes. On the
//! diagonal both take the same; above it faster execution helps, below it only better wires do.

mod figure;

use super::{Cx, Panel, nothing};
use crate::change::Levels;
use crate::chart::{ChartView, bounds};
use crate::format;
use crate::session::forecast::forecast;
use crate::session::{Selection, Session};
use crate::theme::{Tokens, sequential, size};
use eframe::egui::{Align2, Color32, RichText, Stroke, Ui};
use egui_plot::{Line, LineStyle, Plot, PlotPoint, PlotPoints, PlotUi, Points, Polygon, Text};
use sim_core::observe::plot::scale::Scale;
use sim_core::observe::plot::{Axis, Chart, Colour, Mark, Rule, Series};
use sim_core::observe::record::{Part, Resource};
use sim_core::simulation::snapshot::{BlockKey, BlockSummary, GroupDetail};
use std::sync::Arc;

/// The chart.
#[derive(Default)]
pub struct Crossover;

/// Newest blocks that are drawn.
const BLOCKS_MAX: usize = 400;

/// One block's place.
pub struct Dot {
    key: BlockKey,
    /// Publication to arrival at 95 % of the nodes, ms.
    network_ms: f64,
    /// Execution at the median node, ms.
    execution_ms: f64,
    /// From 0, old, to 1, new.
    age: f32,
}

impl Panel for Crossover {
    fn show(&mut self, ui: &mut Ui, cx: &mut Cx<'_>) {
        let tokens = cx.tokens;
        let dots = dots(&cx.session.snapshot().blocks);
        // In a narrow panel the choice stands below.
        ui.horizontal_wrapped(|ui| {
            ui.label(RichText::new(headline(&dots)).color(tokens.ink));
            for (over_time, name) in [(false, "scatter plot"), (true, "over time")] {
                let name = RichText::new(name).size(size::SMALL);
                ui.selectable_value(&mut cx.settings.over_time, over_time, name);
            }
        });
        if dots.is_empty() {
            let has_spread = cx.session.snapshot().blocks.iter().any(|b| b.network_ns[2].is_some());
            let why = if has_spread {
                "No block has needed execution: all of the delay is in the network"
            } else {
                "Appears with the first block that has reached 95 % of the nodes"
            };
            nothing(ui, tokens, why);
            return;
        }
        let under = if cx.settings.over_time {
            over_time(ui, tokens, &dots, cx);
            None
        } else {
            let (groups, ghost) = (groups(cx.session), ghost(cx.session, &dots));
            against(ui, tokens, &dots, &cx.session.selection, ghost, &groups)
        };
        if let Some((key, clicked)) = under {
            cx.session.hover_block(key);
            if clicked {
                cx.session.selection.choose_block(key);
            }
        }
    }
}

/// What the newest block says.
fn headline(dots: &[Dot]) -> String {
    let Some(newest) = dots.last() else { return String::new() };
    let ratio = newest.network_ms / newest.execution_ms.max(1e-6);
    if ratio >= 1.0 {
        format!("The network takes {}x as long", format::three_digits(ratio))
    } else {
        format!("Execution takes {}x as long", format::three_digits(1.0 / ratio))
    }
}

/// Where the shown block stands for the brushed nodes and for the rest: name and place.
fn groups(session: &Session) -> Vec<(&'static str, [f64; 2])> {
    let (Some(groups), Some(block)) = (session.snapshot().groups.as_deref(), session.block()) else {
        return Vec::new();
    };
    let published = block.published_ns.saturating_sub(block.slot_start_ns);
    let place = |group: &GroupDetail| {
        let network = group.arrived_ns[2]?.saturating_sub(published).max(1);
        let own = group.spent.get(Part::Execution) / u64::from(group.spent_nodes.max(1));
        let execution = if own > 0 { own } else { block.execution_ns };
        (execution > 0).then(|| [network, execution].map(|ns| (ns as f64 / 1e6).log10()))
    };
    ["selected", "others"].into_iter().zip(groups).filter_map(|(name, g)| Some((name, place(g)?))).collect()
}

/// Where the newest block would be if the knob that is being turned were let go.
fn ghost(session: &Session, dots: &[Dot]) -> Option<[f64; 2]> {
    let (change, plan, last) = (session.draft.as_ref()?, session.plan()?, dots.last()?);
    let levels = Levels::at(plan, &session.frame.interventions, session.snapshot().now_ns);
    let found = forecast(change, &levels, &session.verdict()?.spent)?;
    Some([(last.network_ms * found.network).log10(), (last.execution_ms * found.execution).log10()])
}

/// The blocks whose times are known, oldest first.
pub fn dots(blocks: &[Arc<BlockSummary>]) -> Vec<Dot> {
    let known = |b: &&Arc<BlockSummary>| b.network_ns[2].is_some() && b.execution_ns > 0;
    let known: Vec<&Arc<BlockSummary>> = blocks.iter().filter(known).collect();
    let shown = &known[known.len().saturating_sub(BLOCKS_MAX)..];
    let last = shown.len().saturating_sub(1).max(1) as f32;
    let dot = |(index, b): (usize, &&Arc<BlockSummary>)| Dot {
        key: b.key,
        network_ms: b.network_ns[2].unwrap_or(0).max(1) as f64 / 1e6,
        execution_ms: b.execution_ns as f64 / 1e6,
        age: index as f32 / last,
    };
    shown.iter().enumerate().map(dot).collect()
}

/// Execution against network time, ms, with the diagonal on which they are equal. The axes also hold the times in `more_ms`.
pub fn chart(series: Vec<Series>, more_ms: impl IntoIterator<Item = f64>) -> Chart {
    let times = series.iter().flat_map(|series| series.points.iter().flatten().flatten().copied());
    // The room below the shortest time keeps dots clear of the text in the corners.
    let scale = Scale::log_around(times.chain(more_ms).flat_map(|ms| [ms / 3.0, ms]));
    let x = Axis::fixed("network, from publication to 95 % of nodes", "ms", scale);
    Chart::new(x, Axis::fixed("execution at the median node", "ms", scale), series).rules([Rule::Diagonal])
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
    ghost: Option<[f64; 2]>,
    groups: &[(&'static str, [f64; 2])],
) -> Option<(BlockKey, bool)> {
    let chosen = selection.hovered_block.or(selection.block);
    let marks = groups.iter().map(|(_, at)| *at).chain(ghost).flatten();
    let chart = chart(vec![trail(dots)], marks.map(|log| 10_f64.powf(log)));
    let [low, high] = bounds(chart.scales()[0]);
    let view = ChartView::new("Execution time against network time", &chart).axis_titles();
    let (under, response) = view.show_with(ui, tokens, |plot| {
        let half = |name: &str, points: Vec<[f64; 2]>, colour: Color32| {
            let fill = colour.gamma_multiply(if tokens.is_dark() { 0.10 } else { 0.08 });
            Polygon::new(name.to_owned(), points).fill_color(fill).stroke(Stroke::NONE).allow_hover(false)
        };
        let (wires, evm) = (tokens.resource(Resource::Uplink), tokens.resource(Resource::Execution));
        let (a, b) = (low - 1.0, high + 1.0);
        plot.polygon(half("network", vec![[a, a], [b, a], [b, b]], wires));
        plot.polygon(half("execution", vec![[a, a], [b, b], [a, b]], evm));
        let inset = (high - low) * 0.03;
        let text = |resource| tokens.resource_text(resource);
        let right = [high - inset, low + inset];
        let wires = ("network is slower", "than execution", text(Resource::Uplink));
        corner(plot, right, wires, Align2::RIGHT_BOTTOM);
        let left = [low + inset, high - inset];
        let evm = ("execution is slower", "than the network", text(Resource::Execution));
        corner(plot, left, evm, Align2::LEFT_TOP);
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
        if let (Some(at), Some(last)) = (ghost, dots.last()) {
            let way = Line::new("estimate", vec![place(last), at]).color(tokens.warning).width(1.5);
            plot.line(way.style(LineStyle::dashed_dense()).allow_hover(false));
            let ring = Points::new("estimate", vec![at]).radius(7.0).filled(false).color(tokens.warning);
            plot.points(ring.allow_hover(false));
            let text = RichText::new("estimate").size(size::SMALL).color(tokens.warning);
            let label = Text::new("", PlotPoint::new(at[0], at[1] - (high - low) * 0.05), text);
            plot.text(label.allow_hover(false));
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

/// Where a block lies: logarithms of ms.
pub fn place(dot: &Dot) -> [f64; 2] {
    [dot.network_ms.log10(), dot.execution_ms.log10()]
}

/// Which side of the diagonal it is, and what follows.
fn corner(
    plot: &mut PlotUi<'_>,
    at: [f64; 2],
    (what, follows, colour): (&str, &str, Color32),
    anchor: Align2,
) {
    let text = RichText::new(format!("{what}\n{follows}")).size(12.5).color(colour);
    plot.text(Text::new("", PlotPoint::new(at[0], at[1]), text).anchor(anchor).allow_hover(false));
}

/// Both over the slots, so that one sees what an intervention did.
fn over_time(ui: &mut Ui, tokens: &'static Tokens, dots: &[Dot], cx: &Cx<'_>) {
    let slot_ns = cx.session.opened.as_ref().map_or(1, |o| o.slot_ns).max(1);
    let interventions: Vec<f64> =
        cx.session.frame.interventions.iter().map(|i| i.at_ns as f64 / slot_ns as f64).collect();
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
        plot.line(series("network, to 95 % of nodes", |d| d.network_ms, tokens.resource(Resource::Uplink)));
        plot.line(series("execution", |d| d.execution_ms, tokens.resource(Resource::Execution)));
    });
}

fn axis_name(text: &str, tokens: &Tokens) -> RichText {
    RichText::new(text).size(size::SMALL).color(tokens.faint)
}
