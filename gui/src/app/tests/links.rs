//! Links, and the messages that carry a run from a Web Worker to a page.

use super::experiments::start_page;
use super::rollups::ROLLUPS;
use super::*;
use crate::wire;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sim_core::Scenario;
use sim_core::link::Link;
use sim_core::live::change::Model;

fn url(text: &str) -> String {
    Link::new("shared", text).url("").expect("it is small")
}

#[test]
fn a_link_runs_to_the_digest_of_its_scenario_and_a_damaged_one_changes_nothing() {
    let scenario = Scenario::load(file("linked.ron", SMALL)).expect("it is sound");
    let mut alone = Simulation::of(scenario.base).expect("the plan is sound");
    alone.run().expect("it runs");
    let (mut window, _home) = start_page();
    let (context, url) = (window.ctx.clone(), url(SMALL));
    window.state_mut().open_argument(Path::new(&url), &context);
    until(&mut window, "it has its digest", |app| !app.session.digests().is_empty());
    assert_eq!(window.state().session.digests(), [alone.finish().digest]);
    until(&mut window, "replays are in real time", |app| app.session.speed() == Default::default());
    window.state_mut().open_link(&url[..url.len() - 9]);
    window.run_steps(2);
    window.get_by_label_contains("incomplete or was edited");
    assert_eq!(window.state().files.document.text(), SMALL);
}

#[test]
fn a_link_that_names_a_file_is_not_opened() {
    // Made by hand, because `Link::url` refuses it: `(version: 1, nodes: (from: "/nodes.csv"))`.
    let url = "#scenario=H4sIAAAAAAACA0vkSuLSKEstKs7Mz7NSMNRRyMtPSS22UtBIK8rPtVJQ0gfz9ZKLy5Q0NQHVcjBHLQAAAA";
    let (mut window, _home) = start_page();
    window.state_mut().open_link(url);
    window.run_steps(2);
    window.get_by_label_contains("the scenario reads `/nodes.csv`");
    assert_eq!(window.state().files.document.number(), 0);
}

fn assert_survives<T: Serialize + DeserializeOwned + std::fmt::Debug>(message: &T) {
    assert_eq!(format!("{:?}", wire::read_reply::<T>(&wire::reply(message))), format!("{message:?}"));
}

#[test]
fn frames_summaries_and_answers_survive_their_encoding() {
    let (mut window, _home) = start_page();
    let changed = r#"interventions: [(at: "20 s", change: Load(2))], workload: Empty"#;
    window.state_mut().open_link(&url(&ROLLUPS.replace("workload: Empty", changed)));
    until(&mut window, "it has its digest", |app| !app.session.digests().is_empty());
    let selection = &mut window.state_mut().session.selection;
    (selection.node, selection.link, selection.nodes) = (Some(1), Some([1, 2]), [1, 2].into());
    until(&mut window, "all details are there", |app| {
        let shown = app.session.snapshot();
        shown.node.is_some() && shown.link.is_some() && shown.groups.is_some() && shown.fleet.is_some()
    });
    let session = &window.state().session;
    assert_eq!(session.frame.interventions.len(), 1);
    assert_survives(&*session.frame);
    assert_survives(session.whole().expect("it is added up"));
    assert_survives(session.placement().expect("it is set up"));
    let model: &Model = session.model().expect("it is open");
    assert_eq!(wire::read_request::<Model>(&wire::request(model)), *model);

    let context = window.ctx.clone();
    window.state_mut().answer(&context);
    until(&mut window, "it is answered", |app| !app.results.folders.is_empty());
    assert_survives(&window.state().results.folders[0]);
}
