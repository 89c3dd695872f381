//! `lightcone upgrade`, and the names of version 1 where only today's are accepted.

use super::{files, fixture, fourth, kept};
use crate::workspace::Workspace;
use sim_core::{Changes, Library, Scenario};
use sim_scenario::tokens::{is_blank, tokens};
use std::fs;

const OLD: &str = r#"// Question: what does a longer timeout cost?
(
  version: 1,
  run: (blocks: 4, partitions: 2), // Short.
  nodes: (count: 12),
  // As in Jolteon.
  consensus: Bft(timeout: "30 s"),
  compare: [("shared", { "network.links": FairShare })],
)
"#;

fn comments(text: &str) -> Vec<&str> {
    let mut comments: Vec<&str> = tokens(text)
        .map(|(_, token)| token.trim())
        .filter(|token| is_blank(token) && !token.is_empty())
        .collect();
    comments.sort_unstable();
    comments
}

#[test]
fn every_scenario_of_every_release_equals_its_upgraded_file() {
    let releases = ["283972c", "edf2b83", "d97e6862", "000d4c03"];
    let external =
        releases.iter().flat_map(|release| [(*release).to_owned(), format!("{release}/scenarios")]);
    let folders = external.chain(["scenarios".to_owned()]).filter_map(|name| kept(&name));
    let all =
        folders.chain([fixture(""), fourth(), fourth().join("scenarios")]).flat_map(|folder| files(&folder));
    for file in all {
        let old = fs::read_to_string(&file).unwrap();
        // Sweeps and cost profiles are no scenarios.
        if old.contains("axes:") || file.ends_with("profile.ron") {
            continue;
        }
        let upgraded = sim_core::upgrade::scenario(&old, &file).unwrap_or_else(|error| panic!("{error}"));
        let new = upgraded.expect("it has version 1").text;
        let resolved = |text: &str| {
            let scenario = Scenario::parse(text, &file, &Library::of(&file), &Changes::default());
            let scenario = scenario.unwrap_or_else(|error| panic!("{error}\n{text}"));
            (scenario.models(), scenario.answer, scenario.replications, scenario.comment)
        };
        assert!(resolved(&new) == resolved(&old), "{}:\n{new}", file.display());
        assert_eq!(comments(&new), comments(&old), "{}", file.display());
        assert!(sim_core::upgrade::scenario(&new, &file).unwrap().is_none(), "{}", file.display());
    }
}

#[test]
fn the_command_rewrites_a_file_once_and_keeps_the_original() {
    let workspace = Workspace::with(&[("mine.ron", OLD)]);
    let load = || Scenario::load(workspace.path("mine.ron")).unwrap();
    let before = load();
    for _ in 0..2 {
        workspace.call("upgrade mine.ron");
        assert_eq!(workspace.names("."), ["mine.ron", "mine.ron.v1"]);
        assert_eq!(workspace.read("mine.ron.v1"), OLD.as_bytes());
    }
    let text = String::from_utf8(workspace.read("mine.ron")).unwrap();
    assert!(
        text.contains("  version: 2,\n  base: \"ideal-ethereum\",\n  run: (blocks: 4), // Short.\n"),
        "{text}"
    );
    assert!(text.contains("// As in Jolteon.\n  consensus: Voting("), "{text}");
    assert!(load().models() == before.models());

    workspace.write("mine.ron", OLD.replace("12", "13"));
    let files = workspace.files(".");
    workspace.refusal("upgrade mine.ron");
    assert!(workspace.files(".") == files);
}

#[test]
fn a_comment_follows_its_field_when_another_takes_its_name() {
    let old = "(version: 1, chain: (relays: (\n  count: 2, // Relays.\n  builders: 3, // Builders.\n)))";
    let new = sim_core::upgrade::scenario(old, "old.ron".as_ref()).unwrap().expect("it has version 1").text;
    assert!(new.contains("(builders: (\n  relays: 2, // Relays.\n  count: 3, // Builders.\n)"), "{new}");
}

#[test]
fn only_fitted_rollups_of_version_1_with_their_own_state_get_a_larger_cache() {
    const FITTED: &str = r#"(version: 1, economy: (demand: (rate: "10 tx/s"), fit_appeal: true),
        rollups: [Fleet(count: 2, sustain: 0.8, execution: (state: (keys: 3200000000)))])"#;
    let upgraded = |text: &str| {
        let new = sim_core::upgrade::scenario(text, "old.ron".as_ref()).unwrap().expect("it has version 1");
        let is_announced = new.effects.iter().any(|effect| effect.path == "execution.state.cache");
        (new.text.contains("32 GiB"), is_announced)
    };
    assert_eq!(upgraded(FITTED), (true, true));
    let others = [
        ("true", "false"),
        ("sustain: 0.8, ", ""),
        ("keys: 3200000000", r#"keys: 3200000000, cache: "8 GiB""#),
        ("version: 1,", r#"version: 1, execution: (state: (cache: "8 GiB")),"#),
    ];
    for (old, new) in others {
        assert_eq!(upgraded(&FITTED.replace(old, new)), (false, false), "{new}");
    }
}

#[test]
fn only_a_file_of_version_1_starts_from_the_ideal_protocol() {
    let workspace = Workspace::with(&[("1.ron", "(version: 1)"), ("2.ron", "(version: 2)")]);
    let presets = ["1.ron", "2.ron"].map(|name| Scenario::load(workspace.path(name)).unwrap().preset);
    assert_eq!(presets, ["ideal-ethereum", "mainnet"]);
}

#[test]
fn an_old_name_outside_an_old_file_is_refused_with_the_new_one() {
    let workspace = Workspace::with(&[("old.ron", OLD), ("new.ron", r#"(version: 2, base: "glamsterdam")"#)]);
    for (command, new_name) in [
        ("check new.ron", "ideal-glamsterdam"),
        ("check ethereum-2026", "ideal-ethereum"),
        ("new --from glamsterdam", "ideal-glamsterdam"),
        ("check old.ron --set network.links=FairShare", "MaxMin"),
        ("check old.ron --vs consensus=Bft()", "Voting"),
        ("find chain.relays.share=0.1..0.9 mainnet --until verified_p95<=4s", "chain.builders."),
        ("explain chain.relays.share", "chain.builders."),
    ] {
        let message = workspace.refusal(command);
        assert!(message.contains(new_name), "{command}: {message}");
        // The list of allowed values has these new names anyway.
        if command.starts_with("check") && command.contains(".ron") {
            assert!(message.contains("belongs to version 1"), "{command}: {message}");
        }
    }
}

#[test]
fn a_sweep_keeps_its_old_names() {
    let sweep = |preset: &str, links: &str, group: &str| {
        format!(
            r#"(version: 2, scenario: "{preset}", set: {{ "nodes.count": 30, "network.links": {links} }},
                axes: [(path: "chain.{group}.share", from: 0.2, to: 0.8, steps: 2)])"#
        )
    };
    let workspace = Workspace::with(&[
        ("old.ron", &sweep("ethereum-2026", "FairShare", "relays")),
        ("new.ron", &sweep("ideal-ethereum", "MaxMin", "builders")),
    ]);
    let [old, new] = ["old.ron", "new.ron"].map(|name| {
        let sweep = sim_core::sweep::Sweep::load(&workspace.path(name), &Default::default()).unwrap();
        [0, 1].map(|point| sweep.model(point, 0).unwrap())
    });
    assert!(old[0] != old[1]);
    assert!(old.iter().zip(&new).all(|(old, new)| old.network == new.network));
}
