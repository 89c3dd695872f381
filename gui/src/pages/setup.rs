//! An experiment before it starts: its values, conditions and seeds.

use crate::form::rows::{self, Row};
use crate::task::setup::{Bound, Kind, Setup};
use crate::theme::Tokens;
use crate::widgets::{heading, line, main_button, note, small_button};
use eframe::egui::{ComboBox, DragValue, Role, Ui, WidgetInfo};
use sim_core::live::format;
use sim_model::model::metrics::MetricDefinition;
use sim_report::metrics;

/// Further fields of a search; two are drawn as a map.
const ALONG_MAX: usize = 2;

/// What the user wants to do with it.
pub enum Wish {
    /// Start it.
    Start,
    /// Discard it.
    Close,
}

/// Draws it. `obstacle` is what keeps the scenario from being used, and `run_cpu_s` the cost of one run.
pub fn show(
    ui: &mut Ui,
    tokens: &Tokens,
    setup: &mut Setup,
    rows: &[Row],
    obstacle: Option<String>,
    run_cpu_s: Option<f64>,
) -> Option<Wish> {
    heading(ui, tokens, &setup.kind.title(&setup.row));
    match setup.kind {
        Kind::Compare => {
            note(
                ui,
                tokens.faint,
                "Runs the scenario and a changed copy with the same seeds, and reports their differences.",
            );
            ui.horizontal_wrapped(|ui| {
                let current = Some(setup.row.shown()).filter(|text| !text.is_empty());
                ui.label(format!("Compare {} with", current.as_deref().unwrap_or("the default")));
                line(ui, &mut setup.other, "Other value", "", 220.0);
            });
        }
        Kind::Find => search(ui, tokens, setup, rows),
    }
    let problem = obstacle.or_else(|| setup.problem());
    if let Some(problem) = &problem {
        note(ui, tokens.error, problem);
    } else if let Some(cpu_s) = run_cpu_s {
        let seeds = setup.first_seeds();
        let text = match setup.kind {
            Kind::Compare => {
                format!("Its first {} runs take {}", 2 * seeds, format::cost(cpu_s * f64::from(2 * seeds)))
            }
            Kind::Find => {
                format!("Each value that is tried takes {}", format::cost(cpu_s * f64::from(seeds)))
            }
        };
        note(ui, tokens.faint, &format!("{text}, if they cost as much as the scenario itself."));
    }
    let buttons = ui.horizontal(|ui| {
        let (mut adds_seeds, mut seeds) = (setup.seeds.is_none(), setup.first_seeds());
        ui.checkbox(&mut adds_seeds, "Add seeds until resolved");
        if !adds_seeds {
            let label = ui.label("Seeds per value");
            ui.add(DragValue::new(&mut seeds).range(2..=10_000).speed(0.1)).labelled_by(label.id);
        }
        setup.seeds = (!adds_seeds).then_some(seeds);
        let start = ui.add_enabled(problem.is_none(), main_button(tokens, "Start")).clicked();
        let close = ui.button("Discard").clicked();
        start.then_some(Wish::Start).or(close.then_some(Wish::Close))
    });
    buttons.inner
}

fn search(ui: &mut Ui, tokens: &Tokens, setup: &mut Setup, rows: &[Row]) {
    let text = "Searches for the highest or lowest value with which all conditions hold. Without a range, the search starts \
                at the scenario's value.";
    note(ui, tokens.faint, text);
    let path = setup.row.path.clone();
    match setup.sequencers(rows) {
        Some((_, true)) => {
            _ = note(ui, tokens.faint, "With every count, each rollup keeps its own sequencer machine.")
        }
        Some((row, false)) => {
            _ = note(
                ui,
                tokens.warning,
                &format!("{} is set, so every count has that many machines.", row.path),
            )
        }
        None => {}
    }
    ui.horizontal(|ui| {
        for (end, name) in setup.range.iter_mut().zip(["From", "to"]) {
            ui.label(name);
            line(ui, end, &format!("Range: {name}"), "any", 110.0);
        }
    });
    let (count, mut removed) = (setup.until.len(), None);
    for (n, bound) in setup.until.iter_mut().enumerate() {
        ui.horizontal(|ui| {
            condition(ui, bound, n + 1, &setup.defined);
            if count > 1 && small_button(ui, "\u{d7}", &format!("Remove condition {}", n + 1)).clicked() {
                removed = Some(n);
            }
        });
    }
    removed.take().into_iter().for_each(|n| _ = setup.until.remove(n));
    for (n, (path, values)) in setup.along.iter_mut().enumerate() {
        ui.horizontal(|ui| {
            ui.label(format!("For each {path}"));
            line(ui, values, &format!("Values of {path}"), "1x, 2x, 4x", 200.0);
            if small_button(ui, "\u{d7}", &format!("Do not vary {path}")).clicked() {
                removed = Some(n);
            }
        });
    }
    removed.into_iter().for_each(|n| _ = setup.along.remove(n));
    ui.horizontal_wrapped(|ui| {
        if ui.button("Add a condition").clicked() {
            setup.until.extend(setup.until.last().cloned());
        }
        ui.add_enabled_ui(setup.along.len() < ALONG_MAX, |ui| {
            let combo = ComboBox::from_id_salt("along").selected_text("Vary another field").height(320.0);
            let combo = combo.show_ui(ui, |ui| {
                let is_numeric =
                    |row: &&Row| row.number_kind().is_some() && row.value.is_some() && row.path != path;
                let mut numeric: Vec<&Row> = rows::all(rows).into_iter().filter(is_numeric).collect();
                numeric.sort_by_key(|row| (!row.is_written, row.path.split('.').count()));
                for row in numeric {
                    let is_new = setup.along.iter().all(|(path, _)| *path != row.path);
                    if is_new && ui.selectable_label(false, format!("for each {}", row.path)).clicked() {
                        setup.along.push((row.path.clone(), row.proposed().join(", ")));
                    }
                }
            });
            combo.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, "Vary another field"));
        });
        ui.checkbox(&mut setup.with_arms, "Also for the scenario's arms");
    });
}

fn condition(ui: &mut Ui, bound: &mut Bound, number: usize, defined: &[MetricDefinition]) {
    let combo = ComboBox::from_id_salt(("metric", number))
        .selected_text(bound.metric.label())
        .width(300.0)
        .height(320.0);
    let combo =
        combo.show_ui(ui, |ui| {
            let mut all = metrics::with_defined(defined);
            all.sort_by_cached_key(|metric| (metric.definition().is_none(), metric.label()));
            for metric in all {
                ui.selectable_value(&mut bound.metric, metric.clone(), metric.label())
                    .on_hover_text(format!("{}: {}", metric.name(), metric.meaning()));
            }
        });
    let name = format!("Metric of condition {number}");
    combo
        .response
        .on_hover_text(bound.metric.meaning())
        .widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, &name));
    if ui
        .button(if bound.is_most { "at most" } else { "at least" })
        .on_hover_text("Click to reverse")
        .clicked()
    {
        bound.is_most = !bound.is_most;
    }
    line(ui, &mut bound.value, &format!("Bound of condition {number}"), "", 110.0);
}
