//! The controls for the nodes of a selector.

use super::{Controls, FACTOR, Knob, ppm, times, to_ppm};
use crate::theme::{Tokens, size};
use eframe::egui::{self, Button, CollapsingHeader, ComboBox, DragValue, Label, RichText, Ui, WidgetInfo};
use sim_core::Model;
use sim_core::live::change::{Algorithm, Change, Levels, Scope, class_name, region_name};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_model::model::ChainModel;
use sim_model::model::population::Population;
use sim_model::net::params::{Role, Selector, ShareOf};
use std::sync::Arc;

/// The selector that is being edited, and what it selects. Both passes over all nodes are too slow for every frame.
#[derive(Default)]
pub(super) struct Selection {
    selector: Selector,
    population: Option<(Arc<Model>, Population)>,
    selected: Option<(Selector, Vec<bool>)>,
}

impl Selection {
    /// The nodes of a model. A selector holds positions in one model, so another model resets it.
    pub(super) fn population(&mut self, model: &Arc<Model>) -> &Population {
        if !self.population.as_ref().is_some_and(|(cached, _)| Arc::ptr_eq(cached, model)) {
            *self = Self::default();
        }
        &self.population.get_or_insert_with(|| (Arc::clone(model), Population::of(model))).1
    }

    /// Shows the conditions and the share, and returns the number of selected nodes with a sentence about them.
    fn edit(&mut self, ui: &mut Ui, model: &Arc<Model>) -> (usize, String) {
        self.population(model);
        let Self { selector, population: Some((_, population)), selected } = self else {
            return Default::default();
        };
        let nodes = &model.nodes;
        let regions =
            (0..model.network.latency.regions.len()).map(|region| (region, region_name(model, region)));
        choose(ui, "Any region", &mut selector.region, regions);
        // A class is listed once per client.
        let classes = (0..nodes.hardware.len()).step_by(nodes.clients.len().max(1));
        choose(
            ui,
            "Any hardware",
            &mut selector.hardware,
            classes.map(|class| (class, class_name(model, class))),
        );
        if !nodes.clients.is_empty() {
            let clients = nodes.clients.iter().map(|(client, _)| format::name(&client.name)).enumerate();
            choose(ui, "Any client", &mut selector.client, clients);
        }
        choose(
            ui,
            "Any role",
            &mut selector.role,
            Role::ALL.iter().map(|role| (*role, role.plural().to_owned())),
        );
        let (mut measure, mut percent) =
            selector.share.map_or((None, 30.0), |(measure, ppm)| (Some(measure), ppm as f64 / 1e4));
        let measures = [(ShareOf::Nodes, "a share of them"), (ShareOf::Stake, "a share of their stake")];
        choose(
            ui,
            "All of them",
            &mut measure,
            measures.into_iter().map(|(measure, name)| (measure, name.to_owned())),
        );
        if measure.is_some() {
            ui.add(DragValue::new(&mut percent).range(0.0..=100.0).max_decimals(1).suffix(" %"));
        }
        selector.share = measure.map(|measure| (measure, (percent * 10.0).round() as u64 * 1_000));
        selected.take_if(|(cached, _)| cached != selector);
        let (_, selected) =
            selected.get_or_insert_with(|| (*selector, population.select((*selector).into())));
        let count = selected.iter().filter(|is_selected| **is_selected).count();
        let roles = Role::ALL.iter().map(|role| (role.plural(), population.with_role(*role, selected)));
        let roles = roles
            .filter(|(_, (hit, _))| *hit > 0)
            .map(|(name, (hit, all))| format!(", {hit} of {all} {name}"));
        (count, format!("Selected: {}{}", format::plural(count as u64, "node"), roles.collect::<String>()))
    }
}

/// A list of values, in which `unset` stands for none.
fn choose<T: PartialEq>(
    ui: &mut Ui,
    unset: &str,
    value: &mut Option<T>,
    choices: impl Iterator<Item = (T, String)> + Clone,
) {
    let chosen = choices.clone().find(|(choice, _)| Some(choice) == value.as_ref());
    let text = chosen.map_or_else(|| unset.to_owned(), |(_, name)| name);
    let shown =
        ComboBox::from_id_salt(unset).selected_text(text).width(ui.available_width()).show_ui(ui, |ui| {
            ui.selectable_value(value, None, unset);
            choices.for_each(|(choice, name)| _ = ui.selectable_value(value, Some(choice), name));
        });
    shown.response.widget_info(|| WidgetInfo::labeled(egui::Role::ComboBox, true, unset));
}

/// Shows a control, disabled with the reason if the model refuses its change.
fn if_allowed(ui: &mut Ui, model: &Model, change: &Change, show: impl FnOnce(&mut Ui)) {
    let refusal = change.check(model).err().map(|error| error.to_string());
    let refusal = refusal.or_else(|| change.without_effect(model).map(str::to_owned));
    let response = ui.add_enabled_ui(refusal.is_none(), show).response;
    if let Some(why) = refusal {
        response.on_hover_text(why);
    }
}

impl Controls {
    pub(super) fn selected_nodes(
        &mut self,
        ui: &mut Ui,
        tokens: &Tokens,
        model: &Arc<Model>,
        scene: &Scene,
        made: &mut Vec<Change>,
    ) {
        let header = RichText::new("A group of nodes").size(size::SMALL).color(tokens.faint).strong();
        CollapsingHeader::new(header).show_unindented(ui, |ui| {
            let (count, text) = self.selection.edit(ui, model);
            ui.add(Label::new(RichText::new(text).size(size::SMALL).color(tokens.faint)).wrap());
            let scope = Scope::from(self.selection.selector);
            let levels = Levels::within(model, scene.interventions(), scene.snapshot().now_ns, scope);
            ui.add_enabled_ui(count > 0, |ui| {
                ui.horizontal_wrapped(|ui| {
                    let outages = [
                        ("Kill group", tokens.error, Change::Kill { of: scope }),
                        ("Restore group", tokens.good, Change::Restore { of: scope }),
                        ("Cut group off", tokens.error, Change::Partition { of: scope }),
                        ("Heal partitions", tokens.good, Change::Heal),
                    ];
                    for (name, colour, change) in outages {
                        made.extend(
                            ui.add(Button::new(RichText::new(name).color(colour)))
                                .clicked()
                                .then_some(change),
                        );
                    }
                });
                self.turn_group(ui, tokens, model, &levels, scope, made);
            });
        });
    }

    fn turn_group(
        &mut self,
        ui: &mut Ui,
        tokens: &Tokens,
        model: &Model,
        levels: &Levels,
        scope: Scope,
        made: &mut Vec<Change>,
    ) {
        type Make = fn(f64) -> Change;
        let factor = |name, value: u64| Knob {
            name,
            value: ppm(value),
            range: FACTOR,
            text: &times,
            whole: false,
            reach: "",
        };
        let cores = levels.cores.or(model.nodes.hardware.first().map(|(class, _)| class.cores)).unwrap_or(1);
        let whole = |cores: f64| format!("{cores:.0}");
        let cores = Knob {
            name: "Group's cores",
            value: cores.into(),
            range: (1.0, 64.0),
            text: &whole,
            whole: true,
            reach: "",
        };
        let gas = |gas: f64| format!("{}gas", format::prefixed(gas));
        let gas_limit = Knob {
            name: "Group's gas limit",
            value: levels.gas_limit as f64,
            range: (5e6, 2e9),
            text: &gas,
            whole: true,
            reach: "",
        };
        let knobs: [(Knob<'_>, Make); 6] = [
            (gas_limit, |gas| Change::GasLimit { gas: (gas / 1e6).round().max(1.0) as u64 * 1_000_000 }),
            (factor("Group's bandwidth", levels.bandwidth_ppm), |f| Change::Bandwidth {
                of: Scope::All,
                factor_ppm: to_ppm(f),
            }),
            (factor("Group's latency", levels.latency_ppm), |f| Change::Latency { factor_ppm: to_ppm(f) }),
            (factor("Group's load", levels.load_ppm), |f| Change::Load { factor_ppm: to_ppm(f) }),
            (factor("Group's speed", levels.execution_ppm), |f| Change::ExecutionSpeed {
                factor_ppm: to_ppm(f),
            }),
            (cores, |cores| Change::Cores { cores: cores as u32 }),
        ];
        for (knob, make) in knobs {
            let change = |value: f64| make(value).only(scope);
            if_allowed(ui, model, &change(knob.value), |ui| self.turn(ui, tokens, &knob, made, change));
        }
        let algorithms = [
            ("Group: serial", Algorithm::Serial),
            ("Group: Block-STM", Algorithm::BlockStm),
            ("Group: by access lists", Algorithm::AccessList),
        ];
        let has_lists = model.chains.iter().all(ChainModel::has_access_lists);
        for (name, algorithm) in
            algorithms.into_iter().filter(|(_, algorithm)| has_lists || *algorithm != Algorithm::AccessList)
        {
            let (change, is_chosen) =
                (Change::Algorithm(algorithm).only(scope), levels.algorithm == Some(algorithm));
            if_allowed(ui, model, &change, |ui| {
                if ui.add(Button::selectable(is_chosen, name)).clicked() && !is_chosen {
                    made.push(change.clone());
                }
            });
        }
    }
}
