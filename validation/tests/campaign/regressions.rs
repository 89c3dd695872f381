//! The cases that have found a fault. Their text is stored, so that a change to the generator cannot make them other scenarios.

use super::case::Case;
use super::features;
use serde::Deserialize;
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::{merge, reader};

/// An entry of `regressions.ron`: the fields of a [`Case`], and its scenario.
#[derive(Deserialize)]
struct Entry {
    number: u64,
    nodes: u32,
    blocks: u32,
    slow_node: (u32, u64),
    failing: u32,
    outage_ms: [u64; 2],
    features: Vec<String>,
    text: String,
}

/// The scenario of a regression case.
#[derive(Clone)]
pub struct Stored {
    text: String,
    /// What today's generator makes of the same case.
    generated: String,
}

impl Stored {
    /// The stored scenario. If a relation has varied the case, the sections that this changes are taken from `generated`.
    pub fn text(&self, generated: &str) -> String {
        if generated == self.generated {
            return self.text.clone();
        }
        let [mut tree, before, after] =
            [&self.text, &self.generated, generated].map(|text| reader::read(text, 0).expect("a scenario"));
        for entry in after.entries() {
            if before.get(&entry.key).map(Node::to_ron) != Some(entry.value.to_ron()) {
                merge::take(&mut tree, &entry.key);
                let TreeValue::Map(entries) = &mut tree.value else { unreachable!("a scenario is a group") };
                entries.push(entry.clone());
            }
        }
        tree.to_ron()
    }
}

/// A case as `regressions.ron` stores it.
pub fn entry(case: &Case) -> String {
    let Case { number, nodes, blocks, slow_node, failing, outage_ms: [from, to], features, .. } = case;
    let fields = format!(
        "number: {number}, nodes: {nodes}, blocks: {blocks}, slow_node: {slow_node:?}, failing: {failing}"
    );
    let text = case.text();
    format!(
        "  (\n    {fields}, outage_ms: ({from}, {to}),\n    features: {features:?},\n    text: r#\"{text}\"#,\n  ),"
    )
}

pub fn cases() -> Vec<Case> {
    let entries: Vec<Entry> = ron::from_str(include_str!("regressions.ron")).expect("a list of cases");
    let case = |Entry { number, nodes, blocks, slow_node, failing, outage_ms, features, text }: Entry| {
        let features = features.iter().map(|name| features::named(name)).collect();
        let case = Case { nodes, blocks, slow_node, failing, outage_ms, ..Case::new(number, features) };
        Case { stored: Some(Stored { text, generated: case.text() }), ..case }
    };
    entries.into_iter().map(case).collect()
}

#[test]
fn a_stored_scenario_outlives_the_generator_and_can_be_varied() {
    let folder = super::folder();
    let mut case = cases().remove(0);
    let stored = case.stored.as_mut().expect("its text");
    // As if the generator had written another seed when the case was stored.
    stored.text = stored.text.replace(&format!("seed: {}", case.number), "seed: 77");
    let mut model = case.model(folder.path()).expect("a scenario");
    assert_eq!(model.seed, 77);
    model.run.blocks += 5;
    assert_eq!(Case { blocks: case.blocks + 5, ..case }.model(folder.path()), Ok(model));
}
