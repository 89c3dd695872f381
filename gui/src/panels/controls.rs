//! The controls: every slider is an intervention, which is applied on release and can be undone.

mod history;
mod late;
mod selection;
mod venue;

use crate::theme::{Tokens, size};
use crate::view::{Action, Cx, Exportable, Panel};
use crate::widgets::nothing;
use eframe::egui::{
    Align, Button, ComboBox, FontId, Label, Layout, Response, RichText, ScrollArea, Slider, TextWrapMode, Ui,
    WidgetInfo, vec2,
};
use sim_core::Model;
use sim_core::live::change::{
    Algorithm, Change, Levels, ONE_PPM, Pipeline, Scope, at_node, region_name, when, words,
};
use sim_core::live::format;
use sim_core::live::measured::State;
use sim_core::live::scene::Scene;
use sim_core::live::terms::Terms;
use sim_model::model::ChainModel;
use sim_report::plot::table::{DataCell, DataTable};
use std::sync::Arc;

/// The controls.
#[derive(Default)]
pub struct Controls {
    /// The slider that is being dragged, and its value.
    turning: Option<(&'static str, f64)>,
    /// Region of the regional knobs.
    region: Option<usize>,
    /// The nodes of the knobs for a group.
    selection: selection::Selection,
    /// What the probes have measured for each resource, in words.
    probed: Vec<(String, String)>,
    /// The changes that were made, newest first, each with its effect in few words and in full.
    effects: Vec<(Change, [String; 2])>,
    /// The scenario's metric in words.
    metric: String,
}

/// A slider on a logarithmic scale.
struct Knob<'a> {
    name: &'static str,
    /// The current value.
    value: f64,
    range: (f64, f64),
    /// Formats the value.
    text: &'a dyn Fn(f64) -> String,
    whole: bool,
    /// The resource whose probe gives its effect; empty without one.
    reach: &'static str,
}

/// Range of a factor.
const FACTOR: (f64, f64) = (0.05, 20.0);

impl Panel for Controls {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        let (Some(model), Some(opened)) = (cx.scene.model().cloned(), &cx.scene.opened) else {
            nothing(ui, tokens, "");
            return;
        };
        let (base, metric) = (Arc::clone(&opened.model), opened.metric.clone());
        let levels = Levels::at(&model, cx.scene.interventions(), cx.scene.snapshot().now_ns);
        // A probe solves an equilibrium again, which a slider does not.
        let bottleneck = cx.scene.bottleneck().filter(|_| model.equilibrium().is_none());
        self.probed = bottleneck.map(|bottleneck| bottleneck.effects.clone()).unwrap_or_default();
        self.effects = effects(cx.scene);
        self.metric = metric.label();
        let (mut made, corner) = (Vec::new(), ui.max_rect().right_top());
        late::show(ui, cx, &model, corner);
        // Otherwise the scroll bar covers the values.
        ui.spacing_mut().scroll.floating_allocated_width = 6.0;
        ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            ui.spacing_mut().item_spacing.y = 3.0;
            if cx.scene.comparison.is_some() {
                let text = "Settings cannot be changed while runs are compared.";
                ui.add(Label::new(RichText::new(text).size(size::SMALL).color(tokens.warning)).wrap());
                ui.disable();
            }
            venue::show(ui, cx, &base);
            if !cx.scene.is_ready() {
                return;
            }
            self.network(ui, tokens, &model, &levels, &mut made);
            ui.add_space(size::GAP);
            self.execution(ui, tokens, &model, &levels, &mut made);
            ui.add_space(size::GAP);
            self.slot(ui, tokens, &model, &levels, &mut made);
            self.demand(ui, tokens, &model, &levels, &mut made);
            ui.add_space(size::GAP);
            self.regions(ui, tokens, &model, &levels, &mut made);
            ui.add_space(size::GAP);
            self.selected_nodes(ui, tokens, &model, cx.scene, &mut made);
            self.node(ui, cx, &mut made);
            ui.add_space(size::GAP);
            history::show(ui, cx, &model);
        });
        made.into_iter().for_each(|change| cx.ask(Action::Apply(change, None)));
    }
}

/// The measured changes of a run until now, newest first, each with its effect in few words and in full.
fn effects(scene: &Scene) -> Vec<(Change, [String; 2])> {
    let describe = |state: &State| match state {
        State::Running(_) => ["measuring its effect", "Two paired runs measure it."].map(str::to_owned),
        State::Ended(Ok(effect)) => [effect.brief.clone(), format::capital(&effect.text)],
        State::Ended(Err(why)) => ["not measured".to_owned(), why.clone()],
    };
    let made = scene.interventions().iter().rev().filter(|made| made.at_ns <= scene.snapshot().now_ns + 1);
    made.filter_map(|intervention| Some((intervention.change.clone(), describe(scene.effect(intervention)?))))
        .collect()
}

/// The slowest and the fastest uplink with a factor on the scenario's bandwidth.
fn uplinks(model: &Model, factor: f64) -> String {
    let factor = factor * ppm(model.network.bandwidth_scale_ppm);
    let classes = model.nodes.hardware.iter().filter(|(_, share)| *share > 0).map(|(class, _)| class.up_bps);
    let ends = [classes.clone().min(), classes.max()];
    match ends.map(|bps| format::bits_per_s((bps.unwrap_or(0) as f64 * factor) as u64).replace(' ', "\u{a0}"))
    {
        [least, most] if least == most => format!("Uplinks: {least}"),
        [least, most] => format!("Up: {least} to {most}"),
    }
}

impl Controls {
    fn network(
        &mut self,
        ui: &mut Ui,
        tokens: &Tokens,
        model: &Model,
        levels: &Levels,
        made: &mut Vec<Change>,
    ) {
        title(ui, tokens, "Network");
        let knob = Knob {
            name: "Bandwidth",
            value: ppm(levels.bandwidth_ppm),
            range: FACTOR,
            text: &times,
            whole: false,
            reach: "bandwidth",
        };
        let factor =
            self.turning.filter(|(name, _)| *name == knob.name).map_or(knob.value, |(_, value)| value);
        ui.add(
            Label::new(RichText::new(uplinks(model, factor)).size(size::SMALL).color(tokens.faint))
                .truncate(),
        );
        self.turn(ui, tokens, &knob, made, |f| Change::Bandwidth { of: Scope::All, factor_ppm: to_ppm(f) });
        let knob = Knob {
            name: "Latency",
            value: ppm(levels.latency_ppm),
            range: (0.1, 10.0),
            text: &times,
            whole: false,
            reach: "latency",
        };
        self.turn(ui, tokens, &knob, made, |f| Change::Latency { factor_ppm: to_ppm(f) });
    }

    fn execution(
        &mut self,
        ui: &mut Ui,
        tokens: &Tokens,
        model: &Model,
        levels: &Levels,
        made: &mut Vec<Change>,
    ) {
        title(ui, tokens, "Execution");
        let knob = Knob {
            name: "Execution speed",
            value: ppm(levels.execution_ppm),
            range: FACTOR,
            text: &times,
            whole: false,
            reach: "execution",
        };
        self.turn(ui, tokens, &knob, made, |f| Change::ExecutionSpeed { factor_ppm: to_ppm(f) });
        let class_cores = model.nodes.hardware.first().map_or(1, |(c, _)| c.cores);
        let cores = f64::from(levels.cores.unwrap_or(class_cores));
        let text = |c: f64| format!("{c:.0}");
        let knob =
            Knob { name: "Cores", value: cores, range: (1.0, 64.0), text: &text, whole: true, reach: "" };
        self.turn(ui, tokens, &knob, made, |c| Change::Cores { cores: c as u32 });
        ui.add_space(2.0);
        let mut choose = |ui: &mut Ui, name: &str, algorithm: Algorithm| {
            let chosen = levels.algorithm == Some(algorithm);
            ui.spacing_mut().button_padding.x = 2.0;
            let button = Button::selectable(chosen, name)
                .wrap_mode(TextWrapMode::Extend)
                .min_size(vec2(ui.available_width(), 22.0));
            if ui.add(button).clicked() && !chosen {
                made.push(Change::Algorithm(algorithm));
            }
        };
        ui.columns(2, |columns| {
            choose(&mut columns[0], "Serial", Algorithm::Serial);
            choose(&mut columns[1], "Block-STM", Algorithm::BlockStm);
        });
        if model.chains.iter().all(ChainModel::has_access_lists) {
            choose(ui, "By access lists", Algorithm::AccessList);
        }
    }

    /// The timing of a slot: execution, and the deadlines of votes and payloads.
    fn slot(&mut self, ui: &mut Ui, tokens: &Tokens, model: &Model, levels: &Levels, made: &mut Vec<Change>) {
        let Some(pipeline) = levels.pipeline else { return };
        let whose = if model.rollups.is_empty() { "Blocks" } else { "L1 blocks" };
        title(ui, tokens, &format!("{whose} executed before or after {}", Terms::of(Some(model)).act));
        let later = Pipeline::Deferred { blocks: 3 };
        let all = [("Before", Pipeline::BeforeVoting), ("After", Pipeline::AfterVoting), ("3 later", later)];
        ui.columns(3, |columns| {
            for (column, (name, wanted)) in columns.iter_mut().zip(all) {
                column.spacing_mut().button_padding.x = 2.0;
                let size = vec2(column.available_width(), 22.0);
                let button = Button::selectable(pipeline == wanted, name)
                    .wrap_mode(TextWrapMode::Extend)
                    .min_size(size);
                let can_be = Change::Pipeline(wanted).check(model).is_ok() || pipeline == wanted;
                let shown = column.add_enabled(can_be, button);
                let text = format!("Blocks are executed {}", when(wanted, model));
                if shown.on_hover_text(text).clicked() && pipeline != wanted {
                    made.push(Change::Pipeline(wanted));
                }
            }
        });
        let Some(slots) = model.chains.first().and_then(|chain| chain.consensus.slots()) else {
            return;
        };
        let text = |ms: f64| format::duration((ms * 1e6) as u64);
        let deadline = |ns: u64, name, (low, high): (u64, u64)| Knob {
            name,
            value: ns as f64 / 1e6,
            range: (low.div_ceil(1_000_000) as f64, (high / 1_000_000) as f64),
            text: &text,
            whole: true,
            reach: "",
        };
        let ns = |ms: f64| ms as u64 * 1_000_000;
        let knob = deadline(levels.votes_by_ns, "Votes due", slots.votes_by_range_ns());
        self.turn(ui, tokens, &knob, made, |ms| Change::VotesBy { ns: ns(ms) });
        if let Some(range) = slots.payload_due_range_ns() {
            let knob = deadline(levels.payload_due_ns, "Payload due", range);
            self.turn(ui, tokens, &knob, made, |ms| Change::PayloadDue { ns: ns(ms) });
        }
        ui.add_space(size::GAP);
    }

    fn demand(
        &mut self,
        ui: &mut Ui,
        tokens: &Tokens,
        model: &Model,
        levels: &Levels,
        made: &mut Vec<Change>,
    ) {
        let users = model.chains.first().is_some_and(|chain| chain.workload.users().is_some());
        if model.chains.is_empty() {
            return;
        }
        title(ui, tokens, "Demand");
        let gas = |g: f64| format!("{}gas", format::prefixed(g));
        let knob = Knob {
            name: if model.rollups.is_empty() { "Gas limit" } else { "L1 gas limit" },
            value: levels.gas_limit as f64,
            range: (5e6, 2e9),
            text: &gas,
            whole: true,
            reach: "",
        };
        ui.add_enabled_ui(users, |ui| {
            self.turn(ui, tokens, &knob, made, |g| Change::GasLimit {
                gas: (g / 1e6).round().max(1.0) as u64 * 1_000_000,
            });
        });
        ui.add_enabled_ui(levels.rate_milli_tps > 0, |ui| {
            let rate = levels.rate_milli_tps as f64 / 1e3;
            let text = |f: f64| format!("{}  {} tx/s", times(f), format::count((rate * f) as u64));
            let knob = Knob {
                name: "Load",
                value: ppm(levels.load_ppm),
                range: (0.05, 10.0),
                text: &text,
                whole: false,
                reach: "",
            };
            self.turn(ui, tokens, &knob, made, |f| Change::Load { factor_ppm: to_ppm(f) });
        });
    }

    fn regions(
        &mut self,
        ui: &mut Ui,
        tokens: &Tokens,
        model: &Model,
        levels: &Levels,
        made: &mut Vec<Change>,
    ) {
        let mut regions: Vec<(usize, u64)> =
            model.nodes.region_weights.iter().copied().filter(|(_, w)| *w > 0).collect();
        regions.sort_by_key(|(region, weight)| (std::cmp::Reverse(*weight), *region));
        let Some(first) = regions.first() else { return };
        // The choice may be that of another scenario.
        let region = self
            .region
            .filter(|chosen| regions.iter().any(|(region, _)| region == chosen))
            .unwrap_or(first.0);
        self.region = Some(region);
        title(ui, tokens, "One region");
        // The button shares a line with the region, so it cannot be seen without it.
        let row = vec2(ui.available_width(), ui.spacing().interact_size.y);
        ui.allocate_ui_with_layout(row, Layout::right_to_left(Align::Center), |ui| {
            made.extend(outage(ui, tokens, "", Scope::Region(region), levels.down.contains(&region)));
            let choice =
                ComboBox::from_id_salt("region").selected_text(region_name(model, region)).truncate();
            let shown = choice.width(ui.available_width()).show_ui(ui, |ui| {
                for (index, _) in &regions {
                    let down = if levels.down.contains(index) { " (down)" } else { "" };
                    let name = format!("{}{down}", region_name(model, *index));
                    ui.selectable_value(&mut self.region, Some(*index), name);
                }
            });
            shown.response.widget_info(|| WidgetInfo::labeled(eframe::egui::Role::ComboBox, true, "Region"));
        });
        let value = levels.bandwidth_of.get(&region).copied().unwrap_or(levels.bandwidth_ppm);
        let knob = Knob {
            name: "Region's bandwidth",
            value: ppm(value),
            range: FACTOR,
            text: &times,
            whole: false,
            reach: "",
        };
        let scope = Scope::Region(region);
        self.turn(ui, tokens, &knob, made, |f| Change::Bandwidth { of: scope, factor_ppm: to_ppm(f) });
    }

    /// The selected node, if any.
    fn node(&mut self, ui: &mut Ui, cx: &Cx<'_>, made: &mut Vec<Change>) {
        let tokens = cx.tokens;
        let (Some(model), Some(placement)) = (cx.scene.model(), cx.scene.placement()) else { return };
        let Some(node) = cx.scene.selection.node.filter(|node| (*node as usize) < placement.regions.len())
        else {
            return;
        };
        let (factor, down) = at_node(
            self.selection.population(model),
            cx.scene.interventions(),
            cx.scene.snapshot().now_ns,
            node,
        );
        let scope = Scope::Node(node);
        ui.horizontal(|ui| {
            title(ui, tokens, &format!("One node: {node}"));
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                made.extend(outage(ui, tokens, " node", scope, down));
            });
        });
        let name = "Node's bandwidth";
        let knob = Knob { name, value: ppm(factor), range: FACTOR, text: &times, whole: false, reach: "" };
        self.turn(ui, tokens, &knob, made, |f| Change::Bandwidth { of: scope, factor_ppm: to_ppm(f) });
        ui.add_space(size::GAP);
    }

    /// A slider whose change is applied on release.
    fn turn(
        &mut self,
        ui: &mut Ui,
        tokens: &Tokens,
        knob: &Knob<'_>,
        made: &mut Vec<Change>,
        change: impl Fn(f64) -> Change,
    ) {
        let mut value = self.turning.filter(|(name, _)| *name == knob.name).map_or(knob.value, |(_, v)| v);
        let turning = (value - knob.value).abs() > 1e-9;
        let spacing = ui.spacing().clone();
        (ui.spacing_mut().interact_size.y, ui.spacing_mut().item_spacing.y) = (16.0, 0.0);
        ui.horizontal(|ui| {
            ui.label(RichText::new(knob.name).color(tokens.ink));
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                let colour = if turning { tokens.warning } else { tokens.faint };
                let text = (knob.text)(value);
                let font = FontId::proportional(size::SMALL);
                let width = ui.painter().layout_no_wrap(text.clone(), font, colour).size().x;
                // Without room for both, the value is shown without its factor.
                let shown = match text.split_once(' ') {
                    Some((_, units)) if width > ui.available_width() => units.trim_start(),
                    _ => &text,
                };
                ui.add(Label::new(RichText::new(shown).size(size::SMALL).color(colour)))
                    .on_hover_text(text.as_str());
            });
        });
        ui.spacing_mut().slider_width = ui.available_width();
        let (low, high) = (knob.range.0.min(knob.value), knob.range.1.max(knob.value));
        let slider = Slider::new(&mut value, low..=high).logarithmic(true).show_value(false);
        let response: Response = ui.add(slider);
        response.widget_info(|| WidgetInfo::slider(ui.is_enabled(), value, knob.name));
        if knob.whole {
            value = value.round();
        } else if (value.log10()).abs() < 0.02 {
            value = 1.0;
        }
        if response.changed() {
            self.turning = Some((knob.name, value));
        }
        // The line is there even if it is empty, so that no control moves when an effect appears.
        let made_here = self
            .effects
            .iter()
            .find(|(measured, _)| *measured == change(knob.value))
            .map(|(_, texts)| texts.clone());
        let probed = self.probed.iter().find(|(resource, _)| resource == knob.reach).map(|(_, text)| {
            [
                text.clone(),
                format!(
                    "Probe runs measured this for the {}, with the change made from the start.",
                    self.metric
                ),
            ]
        });
        let [brief, full] = made_here.or(probed).unwrap_or_default();
        let effect =
            ui.add(Label::new(RichText::new(brief).size(size::SMALL).color(tokens.accent)).truncate());
        if !full.is_empty() {
            effect.on_hover_text(full);
        }
        *ui.spacing_mut() = spacing;
        let is_held = response.dragged() || response.is_pointer_button_down_on();
        if let Some((_, value)) = self.turning.take_if(|(name, _)| *name == knob.name && !is_held)
            && (value - knob.value).abs() > 1e-9
        {
            made.push(change(value));
        }
    }
}

impl Exportable for Controls {
    fn stem(&self) -> &'static str {
        "interventions"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let model = scene.model()?;
        let mut table = DataTable::new(["time (s)", "change", "metric", "without", "with"]);
        for made in scene.interventions() {
            let values = match scene.effect(made) {
                Some(State::Ended(Ok(effect))) => effect.values.clone(),
                _ => vec![Default::default()],
            };
            for (metric, values) in values {
                let (at_s, change) = (made.at_ns as f64 / 1e9, words(&made.change, model));
                let cells = [DataCell::Num(at_s), DataCell::Text(change), DataCell::Text(metric)];
                table.push(cells.into_iter().chain(values.map(DataCell::maybe)).collect());
            }
        }
        Some(table)
    }
}

/// The button that kills nodes, or restores them if they are down, and the change of a click.
fn outage(ui: &mut Ui, tokens: &Tokens, object: &str, scope: Scope, is_down: bool) -> Option<Change> {
    let (verb, colour, change) = match is_down {
        true => ("Restore", tokens.good, Change::Restore { of: scope }),
        false => ("Kill", tokens.error, Change::Kill { of: scope }),
    };
    ui.add(Button::new(RichText::new(format!("{verb}{object}")).color(colour))).clicked().then_some(change)
}

fn title(ui: &mut Ui, tokens: &Tokens, text: &str) {
    ui.label(RichText::new(text).size(size::SMALL).color(tokens.faint).strong());
}

fn times(factor: f64) -> String {
    format!("{}x", format::three_digits(factor))
}

fn ppm(ppm: u64) -> f64 {
    ppm as f64 / ONE_PPM as f64
}

/// Three significant digits are enough for a slider.
fn to_ppm(factor: f64) -> u64 {
    let digits = 10f64.powf(factor.log10().floor() - 2.0);
    ((factor / digits).round() * digits * ONE_PPM as f64).round() as u64
}
