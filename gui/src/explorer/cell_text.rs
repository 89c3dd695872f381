//! Writes a cell's values into the text of its scenario, and takes them out again after the user has edited that text.

use super::plan::{Change, Input, Plan};
use crate::form::{rows, text};

/// The paths that a path stands for in a text: one for each item of the list before its `*`.
fn expanded(text: &str, path: &str) -> Vec<String> {
    let Some((list, rest)) = path.split_once(".*.") else { return vec![path.to_owned()] };
    let items = (0..).map(|at: usize| format!("{list}.{at}"));
    items
        .take_while(|item| text::written(text, item).is_some())
        .map(|item| format!("{item}.{rest}"))
        .collect()
}

/// A text with these changes.
///
/// # Errors
/// It has no place for one of them.
pub fn with(base: &str, changes: &[Change]) -> Result<String, String> {
    let mut each =
        changes.iter().flat_map(|(path, ron)| expanded(base, path).into_iter().map(move |path| (path, ron)));
    each.try_fold(base.to_owned(), |cell, (path, ron)| text::set(&cell, &path, ron))
}

/// The plan with those of its levels that turn `base` into the text of a `cell`, if there are such.
pub fn plan_of(mut plan: Plan, base: &str, cell: &str) -> Option<Plan> {
    for input in &mut plan.inputs {
        let paths =
            input.levels.iter().flat_map(|level| &level.changes).flat_map(|(path, _)| expanded(base, path));
        let paths: std::collections::BTreeSet<String> = paths.collect();
        let gives_cell =
            |text: String| paths.iter().all(|path| text::written(&text, path) == text::written(cell, path));
        input.at =
            Some(input.levels.iter().position(|level| with(base, &level.changes).is_ok_and(gives_cell))?);
    }
    (with(base, &plan.changes()).ok()? == cell).then_some(plan)
}

/// The baseline of a `cell` that has been `edited`, which has the edits but not the cell's values. Where an edit changes a key of an input,
/// the edit counts: the input returns to the scenario's value, or goes if the names of its levels may no longer be true.
///
/// # Errors
/// The edited text cannot be read, and the plan is then empty.
pub fn taken_out(plan: &mut Plan, base: &str, cell: &str, edited: &str) -> Result<String, String> {
    let mut inputs = std::mem::take(&mut plan.inputs);
    let is_edited = |input: &Input| {
        let written = |text, path| -> Vec<_> {
            expanded(text, path).iter().map(|path| text::written(text, path)).collect()
        };
        let mut changes = input.levels.iter().flat_map(|level| &level.changes);
        changes.any(|(path, _)| written(cell, path) != written(edited, path))
    };
    // Writing a key can do more, such as removing one that it supersedes. The cell then stays in the text.
    let is_reversible = restored(&inputs, base, cell).is_ok_and(|text| values(&text) == values(base));
    let is_kept = |input: &Input| is_reversible && !is_edited(input);
    inputs.retain(|input| input.key.is_some() || is_kept(input));
    inputs
        .iter_mut()
        .filter(|input| !is_kept(input) || input.changes().is_empty() && input.key.is_some())
        .for_each(|input| input.at = None);
    let base = restored(&inputs, base, edited)?;
    plan.inputs = inputs;
    Ok(base)
}

/// A text in which the keys that the inputs change are written as in `base`.
fn restored(inputs: &[Input], base: &str, text: &str) -> Result<String, String> {
    let mut paths = inputs.iter().flat_map(Input::changes).flat_map(|(path, _)| expanded(text, path));
    paths.try_fold(text.to_owned(), |text, path| match text::written(base, &path) {
        Some(ron) => text::set(&text, &path, ron),
        None => text::remove(&text, &path),
    })
}

/// Every field of a text's form, with its value.
fn values(text: &str) -> Vec<(String, String)> {
    let rows = rows::of(text).unwrap_or_default();
    rows::all(&rows).into_iter().filter(|row| row.has_field()).map(|row| (row.id(), row.shown())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_scenario::shipped::Shipped;

    /// The baseline and the plan after the last value of a key is selected, and the cell then gets another edit.
    fn edited(base: &str, key: &str, values: &str, edit: impl Fn(&str) -> String) -> (String, String, Plan) {
        let mut input = Input::of(rows::find(&rows::of(base).expect("rows"), key).expect("a row"));
        input.set_values(values).expect("values");
        input.at = Some(input.levels.len() - 1);
        let mut plan = Plan { inputs: vec![input], ..Plan::default() };
        let cell = with(base, &plan.changes()).expect("a text");
        let base = taken_out(&mut plan, base, &cell, &edit(&cell)).expect("a text");
        plan.fit(&base);
        (edit(&cell), base, plan)
    }

    #[test]
    fn a_cell_whose_key_has_superseded_another_stays_in_the_text() {
        let shipped = Shipped::named("timing-games").expect("it is shipped").text;
        let edit = |text: &str| text::set(text, "seed", "9").expect("a text");
        let (cell, base, plan) = edited(shipped, "chain.publication.margin", "1 s, 2 s", edit);
        assert_eq!((base, plan.inputs[0].at, plan.changes()), (cell, Some(1), Vec::new()));
    }

    #[test]
    fn the_selection_follows_a_value_that_another_preset_changes() {
        let edit = |text: &str| text.replace("mainnet", "bsc");
        let (cell, base, plan) = edited(r#"(version: 2, base: "mainnet")"#, "chain.slot", "6 s, 12 s", edit);
        assert_eq!((base, plan.inputs[0].at), (cell, None));
    }
}
