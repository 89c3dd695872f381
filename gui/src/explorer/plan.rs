//! The inputs of a map, and the sweeps that they stand for.

use crate::files::source::Chosen;
use crate::form::rows::{self, Row};
use crate::form::schema::Shape;
use crate::form::value;
use sim_core::live::format;
use std::path::Path;

/// A path as `--set` takes it, and its value in RON.
pub type Change = (String, String);

/// One value of an input.
#[derive(Clone, Debug, PartialEq)]
pub struct Level {
    /// Its name.
    pub label: String,
    /// What it changes.
    pub changes: Vec<Change>,
}

/// An axis or a slider.
#[derive(Clone, Debug)]
pub struct Input {
    /// Its name.
    pub name: String,
    /// Its values.
    pub levels: Vec<Level>,
    /// The position of the selected one; `None` keeps the scenario's value, which is not among them.
    pub at: Option<usize>,
    /// The key that it varies, and its values as they were typed; `None` if its levels have names of their own.
    pub key: Option<(Row, String)>,
}

impl Input {
    /// The values that the form proposes for a key.
    pub fn of(row: &Row) -> Self {
        let values = row.proposed().join(&format!("{} ", separator(row)));
        let key = Some((row.clone(), String::new()));
        let mut input = Self { name: row.path.clone(), levels: Vec::new(), at: None, key };
        // Without a proposal it has no levels, and asks for some.
        _ = input.set_values(&values);
        input
    }

    /// Takes the values of its key as they were typed. The selected one stays if it is among them.
    ///
    /// # Errors
    /// There is none, or one is not of the key's shape. The input is then unchanged.
    pub fn set_values(&mut self, typed: &str) -> Result<(), String> {
        let Some((row, values)) = &mut self.key else { return Ok(()) };
        let level = |label: &str| {
            Ok(Level { label: label.to_owned(), changes: vec![(row.path.clone(), row.ron(label)?)] })
        };
        let levels: Vec<Level> =
            value::split(typed, separator(row)).into_iter().map(level).collect::<Result<_, String>>()?;
        if !(1..=sim_core::sweep::grid::NAMES_MAX).contains(&levels.len()) {
            return Err(format!("Enter 1 to {} values for {}.", sim_core::sweep::grid::NAMES_MAX, row.id()));
        }
        let kept = self.at.and_then(|at| levels.iter().position(|level| *level == self.levels[at]));
        self.at = kept.or_else(|| levels.iter().position(|level| row.has(&level.label)));
        (self.levels, *values) = (levels, typed.to_owned());
        Ok(())
    }

    /// The changes of the selected value; none if the scenario has that value.
    pub fn changes(&self) -> &[Change] {
        let is_given = |level: &&Level| self.key.as_ref().is_some_and(|(row, _)| row.has(&level.label));
        self.at
            .map(|at| &self.levels[at])
            .filter(|level| !is_given(level))
            .map_or(&[], |level| &level.changes)
    }

    /// The name of the selected value.
    pub fn label(&self) -> &str {
        self.at.map_or("as in the scenario", |at| &self.levels[at].label)
    }

    fn axis(&self) -> String {
        let listed =
            |item: &dyn Fn(&Level) -> String| self.levels.iter().map(item).collect::<Vec<_>>().join(", ");
        match self.key {
            Some(_) => {
                format!("(path: {:?}, values: [{}])", self.name, listed(&|level| level.changes[0].1.clone()))
            }
            None => {
                let levels = listed(&|level| format!("({:?}, {})", level.label, in_ron(&level.changes)));
                format!("(name: {:?}, levels: [{levels}])", self.name)
            }
        }
    }
}

/// What separates the typed values of a key. Shares and lists have commas of their own.
pub fn separator(row: &Row) -> &'static str {
    if matches!(row.shape, Shape::Free(_) | Shape::List(_)) { ";" } else { "," }
}

fn in_ron(changes: &[Change]) -> String {
    let entries: Vec<String> = changes.iter().map(|(path, ron)| format!("{path:?}: {ron}")).collect();
    format!("{{{}}}", entries.join(", "))
}

/// What a map shows.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The rows, the columns, and then the sliders. There are no axes if the scenario cannot be read.
    pub inputs: Vec<Input>,
    /// The name of the metric; `None` for the scenario's own.
    pub metric: Option<String>,
    /// Seeds per cell; `None` adds seeds until its value is resolved.
    pub seeds: Option<u32>,
}

impl Plan {
    /// Follows a scenario's text: keys take its values, those that it lacks go, and its main inputs stand in for missing axes.
    pub fn fit(&mut self, text: &str) {
        let rows = rows::of(text).unwrap_or_default();
        self.inputs.retain_mut(|input| {
            let Some((row, values)) = &mut input.key else { return true };
            let Some(now) = rows::all(&rows).into_iter().find(|now| now.id() == row.id()) else {
                return false;
            };
            let (values, _) = (values.clone(), std::mem::replace(row, now.clone()));
            input.set_values(&values).is_ok()
        });
        for row in rows::main_inputs(&rows) {
            if self.inputs.len() < 2 && self.inputs.iter().all(|input| input.name != row.path) {
                self.inputs.push(Input::of(row));
            }
        }
    }

    /// The position of a key's input, which is added as a slider if there is none.
    pub fn input_of(&mut self, row: &Row) -> usize {
        self.inputs.iter().position(|input| input.name == row.path).unwrap_or_else(|| {
            self.inputs.push(Input::of(row));
            self.inputs.len() - 1
        })
    }

    /// Makes a key the columns, unless it is an axis. The columns so far become the rows, and those a slider.
    pub fn add_axis(&mut self, row: &Row) {
        let at = self.input_of(row);
        if at > 1 {
            self.inputs.swap(0, 1);
            self.inputs.swap(1, at);
        }
    }

    /// What the user has chosen of it.
    pub fn chosen(&self) -> Chosen {
        let typed = |input: &Input| input.key.as_ref().map(|(_, values)| values.clone()).unwrap_or_default();
        let inputs = self.inputs.iter().map(|input| (input.name.clone(), typed(input), input.at)).collect();
        Chosen { inputs, metric: self.metric.clone() }
    }

    /// The plan with the chosen inputs, which are among its own or are keys of a scenario's text.
    pub fn with(self, chosen: &Chosen, text: &str) -> Self {
        let rows = rows::of(text).unwrap_or_default();
        let input = |(name, typed, at): &(String, String, Option<usize>)| {
            let own = self.inputs.iter().find(|input| input.name == *name).cloned();
            let mut input = own.or_else(|| rows::find(&rows, name).map(Input::of))?;
            input.set_values(typed).ok()?;
            Some(Input { at: at.filter(|at| *at < input.levels.len()), ..input })
        };
        let inputs = chosen.inputs.iter().filter_map(input).collect();
        let mut plan = Self { inputs, metric: chosen.metric.clone(), ..self };
        plan.fit(text);
        plan
    }

    /// The changes that make the scenario the selected cell.
    pub fn changes(&self) -> Vec<Change> {
        self.inputs.iter().flat_map(Input::changes).cloned().collect()
    }

    /// The scenario's name and the values of the sliders, in words.
    pub fn setting(&self, scenario: &Path) -> String {
        let name = format::name(&scenario.file_stem().unwrap_or_default().to_string_lossy());
        self.sliders().fold(name, |text, (slider, value)| format!("{text}; {slider}: {value}"))
    }

    /// The names and values of the sliders.
    pub fn sliders(&self) -> impl Iterator<Item = (&str, &str)> {
        self.inputs
            .iter()
            .skip(2)
            .filter(|input| input.at.is_some())
            .map(|input| (&*input.name, input.label()))
    }

    /// Its axes, and the sliders that change the scenario, in words.
    pub fn title(&self) -> String {
        let axes: Vec<&str> = self.inputs.iter().take(2).map(|input| &*input.name).collect();
        let moved = self.inputs.iter().skip(2).filter(|input| !input.changes().is_empty());
        moved.fold(format!("Map over {}", axes.join(" and ")), |text, input| {
            format!("{text}; {}: {}", input.name, input.label())
        })
    }

    /// The sweep of all cells, for the scenario at this path; empty while an axis has no values.
    pub fn map(&self, scenario: &Path) -> String {
        let [rows, columns, sliders @ ..] = &self.inputs[..] else { return String::new() };
        if rows.levels.is_empty() || columns.levels.is_empty() {
            return String::new();
        }
        let set: Vec<Change> = sliders.iter().flat_map(Input::changes).cloned().collect();
        let sweep = self.sweep(scenario, &set, &format!("{},\n    {}", rows.axis(), columns.axis()));
        format!("// {}\n{sweep}", format::line(&self.setting(scenario), usize::MAX))
    }

    /// The sweep of the unchanged scenario and the selected cell.
    pub fn pair(&self, scenario: &Path) -> String {
        let levels = format!(r#"[("unchanged", {{}}), ("selected", {})]"#, in_ron(&self.changes()));
        self.sweep(scenario, &[], &format!(r#"(name: "cell", levels: {levels})"#))
    }

    fn sweep(&self, scenario: &Path, set: &[Change], axes: &str) -> String {
        let seeds = self.seeds.map(|seeds| format!("  replications: Fixed({seeds}),\n")).unwrap_or_default();
        let metric = self.metric.as_ref().map(|name| format!("  metrics: [{name:?}],\n")).unwrap_or_default();
        let set = in_ron(set);
        format!(
            "(\n  version: 2,\n  scenario: {scenario:?},\n  set: {set},\n  axes: [\n    {axes},\n  ],\n{seeds}{metric})\n"
        )
    }
}
