//! Scenario files as the `ron` crate reads them; models as they are written into manifests.
//!
//! `cargo test -p validation --profile checked --features formats`: building these few comparisons takes minutes,
//! so only `.ci/full` runs them.

use sim_core::{Changes, Library, Model, Scenario};
use sim_scenario::{de, presets, reader, spec, tree};
use std::path::Path;

const SHIPPED: [&str; 5] = [
    include_str!("../../scenarios/quickstart.ron"),
    include_str!("../../sim-core/tests/scenarios/serial-vs-parallel.ron"),
    include_str!("../../sim-core/tests/scenarios/bandwidth-wall.ron"),
    include_str!("../../scenarios/mainnet-blocks.ron"),
    include_str!("../../scenarios/region-outage.ron"),
];

#[test]
fn the_reader_agrees_with_the_ron_crate() {
    use ron::extensions::Extensions;
    let options = ron::Options::default()
        .with_default_extension(Extensions::IMPLICIT_SOME | Extensions::UNWRAP_VARIANT_NEWTYPES);
    let presets = presets::all().map(|p| p.text);
    for text in SHIPPED.into_iter().chain(presets) {
        // Override values may be choices, which `ron` cannot read without knowing their type.
        let text = text.split("compare:").next().unwrap().trim_end().trim_end_matches(')').to_owned() + ")";
        let theirs: spec::Spec = options.from_str(&text).unwrap_or_else(|e| panic!("{e}\n{text}"));
        let mut sources = tree::Sources::default();
        let source = sources.add(tree::SourceKind::File, "test", text.clone());
        let node = reader::read(&text, source).unwrap();
        let ours: spec::Spec = de::from_node(&node, &sources, "").unwrap();
        assert_eq!(ours, theirs);
    }
}

#[test]
fn a_plan_survives_being_written_into_a_manifest() {
    let (library, changes) = (Library::default(), Changes::default());
    let model = Scenario::parse(SHIPPED[0], Path::new("quickstart.ron"), &library, &changes).unwrap().base;
    let json = serde_json::to_string(&model).unwrap();
    assert_eq!(serde_json::from_str::<Model>(&json).unwrap(), model);
}
