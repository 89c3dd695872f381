//! Fitted appeals, arms that continue from their base, jumps, and runs that depart from the solver.

use crate::common::uniform::{number, parse, run_text};
use sim_core::compare::side::load_scenario;
use sim_core::sweep::find::{Asked, CellAnswer, Open, Question, Tried, sentence};
use sim_core::{Changes, Model, RunRecord, Scenario, Simulation, summarise};
use sim_report::bottleneck::first_probes;
use sim_report::economy::VenueView;
use sim_report::sentence::on_appeals;
use sim_scenario::overrides::Override;

/// Transfers that cost only their gas, which costs twice as much on `a`.
const BASE: &str = r#"(version: 2, base: "ideal-ethereum", seed: 5, run: (blocks: 3, warm_up: 0), network: (topology: FullMesh), workload: Empty,
    nodes: (count: 8, regions: { "us-east-1": 1 }, hardware: "datacenter", stake: Equal), chain: (slot: "4 s", base_fee: "0.001 gwei"),
    economy: (demand: (rate: "100 tx/s", accounts: 400, mix: { "transfer": 1 }), waiting: (median: "0 wei"), value: (median: "0.1 eth"),
      bridges: [Relayed(flat: "1 eth")], substitution: 2, equilibrium: Solve(two_starts: false), fit_appeal: true),
    rollups: [Fleet(name: "a", base_fee: "2 gwei", venue: (users: 0.8), proof: Off, followers: 0),
              Fleet(name: "b", base_fee: "1 gwei", proof: Off, followers: 0)])"#;
/// Price impact is most of the cost.
const DEPTH: [&str; 3] = [
    r#"economy.demand.mix={"swap": 1}"#,
    r#"rollups.0.base_fee="0.001 gwei""#,
    r#"rollups.1.base_fee="0.001 gwei""#,
];

fn try_run(model: &Model) -> Result<RunRecord, String> {
    let mut simulation = Simulation::of(model.clone()).map_err(|error| error.to_string())?;
    simulation.run().unwrap();
    Ok(simulation.finish())
}

fn runs(set: &[&str]) -> Vec<RunRecord> {
    parse(BASE, set).unwrap().plans().map(|model| try_run(model).unwrap()).collect()
}

fn warns(record: &RunRecord, text: &str) -> bool {
    record.warnings.iter().any(|warning| warning.message.contains(text))
}

#[track_caller]
fn assert_funds(record: &RunRecord, expected: &[f64]) {
    let shares: Vec<f64> = record.rollups.venues.iter().map(|venue| venue.funds_share).collect();
    assert!(
        shares.iter().zip(expected).all(|(a, b)| (a - b).abs() < 0.005),
        "{shares:?}, expected {expected:?}"
    );
}

#[test]
fn appeals_are_the_inverted_shares_and_arms_keep_them() {
    let arms = r#"compare=[("dearer", {"rollups.0.base_fee": "4 gwei"}), ("incentives", {"rollups.1.venue.appeal": 4}),
        ("entrant", {"rollups.1.count": 2, "rollups.0.name": "renamed"}), ("none", {"economy.fit_appeal": false})]"#;
    let all = runs(&[arms]);
    // Four times the share at twice the cost takes 4 x 2^2 times the appeal.
    let appeals: Vec<f64> = all[0].rollups.venues.iter().map(|venue| venue.appeal).collect();
    assert!((appeals[0] / 4.0 - 1.0).abs() < 0.01 && (appeals[1] / 0.25 - 1.0).abs() < 0.01, "{appeals:?}");
    assert!((VenueView::all(&all[0]).next().unwrap().share().unwrap() - 0.8).abs() < 0.04);
    let expected: [&[f64]; 5] = [&[0.8], &[0.5], &[0.5], &[4.0 / 6.0, 1.0 / 6.0], &[0.2]];
    for (record, funds) in all.iter().zip(expected) {
        assert_funds(record, funds);
        assert!(!warns(record, "jumped") && number(&summarise(record), "equilibrium_departure") < 0.06);
    }
    assert_funds(&runs(&["economy.fit_appeal=false", "rollups.0.venue.appeal=16"])[0], &[0.8]);
}

#[test]
fn a_stored_arm_gives_its_result_without_its_base() {
    let scenario =
        parse(BASE, &["seed=77", r#"compare=[("dearer", {"rollups.0.base_fee": "4 gwei"})]"#]).unwrap();
    let alone =
        try_run(&serde_json::from_str(&serde_json::to_string(&scenario.arms[0]).unwrap()).unwrap()).unwrap();
    assert_funds(&alone, &[0.5]);
    try_run(&scenario.base).unwrap();
    assert_eq!(try_run(&scenario.arms[0]).unwrap().digest, alone.digest);
}

#[test]
fn an_arm_continues_from_its_base_and_a_jump_is_reported() {
    let arms =
        r#"compare=[("more", {"rollups.1.venue.appeal": 4}), ("dear", {"rollups.0.base_fee": "1000 gwei"})]"#;
    let set = [
        &DEPTH[..],
        &["economy.fit_appeal=false", "rollups.0.venue.users=0.55", r#"economy.demand.rate="20 tx/s""#, arms],
    ]
    .concat();
    // From the given shares, four times the appeal wins. Against a venue with all depth, it does not.
    for (appeal, of_a) in [(&["rollups.0.venue.appeal=1"][..], [1.0, 1.0, 0.0]), (&[], [1.0, 0.0, 0.0])] {
        for (record, share) in runs(&[&set, appeal].concat()).iter().zip(of_a) {
            assert_funds(record, &[share]);
            assert_eq!(warns(record, "jumped"), share == 0.0, "{}", record.model.name);
        }
    }
}

#[test]
fn shares_that_no_appeal_produces_are_refused_with_the_reason() {
    let cases: [(&[&str], &str); 5] = [
        (&DEPTH, "lower `economy.substitution`"),
        (&["rollups.0.venue.users=1"], "`b` a share of 0"),
        (
            &[r#"rollups.0.gas_limit="500 kgas""#, r#"economy.value.median="1000000 gwei""#],
            "`a` its share of the actions, because its limits",
        ),
        (
            &[r#"economy.classes=[(rate: "40 tx/s", home: "b")]"#],
            "`b` its share of the actions, because it gets more",
        ),
        (
            &[r#"rollups.1.venue.fixed_cost="10 eth""#, r#"rollups.1.base_fee="0.1 gwei""#],
            "`b` does not cover",
        ),
    ];
    for (set, reason) in cases {
        // These describe today, as they would in the file.
        let error =
            try_run(&Model { origin: None, ..parse(BASE, set).unwrap().base }).err().unwrap_or_default();
        assert!(error.contains(reason), "{reason}: {error}");
    }
}

#[test]
fn a_run_that_departs_from_the_solver_is_a_result() {
    // The solver does not know that a sequencer's quotes grow stale on a link that its users' transactions fill.
    let set = [
        "economy.equilibrium=Solve(funds: false, iterations: 2, tolerance: 0.1)",
        r#"rollups.0.sequencer=(up: "20 kbit/s")"#,
        r#"economy.waiting.median="0.02 eth""#,
        "run.blocks=10",
    ];
    let record = &runs(&set)[0];
    let departure = number(&summarise(record), "equilibrium_departure");
    assert!(departure > 0.1 && warns(record, "departs from the solver"), "{departure}");
}

#[test]
fn the_values_of_sweeps_and_searches_and_all_probes_keep_the_appeals() {
    let template =
        sim_core::parse_template(BASE, "a.ron".as_ref(), &Default::default(), Default::default()).unwrap();
    let change = Override::argument("--set", "rollups.0.base_fee=4 gwei", &mut Default::default()).unwrap();
    assert_funds(&try_run(&template.resolve("base", &[change]).unwrap().0).unwrap(), &[0.5]);
    let probes = first_probes(&template.resolve("base", &[]).unwrap().0);
    assert!(!probes.is_empty() && probes.iter().all(|probe| probe.origin.is_some()));
}

/// Doubling the gas price of `a` divides its odds of 4 by 2^2. Another substitution is fitted, and leaves them at 4.
#[test]
fn the_key_alone_decides_whether_appeals_are_fitted_again() {
    let (dearer, loyal) = ("rollups.0.base_fee=4 gwei", "economy.substitution=1");
    let edits = [(dearer, r#""2 gwei""#, r#""4 gwei""#), (loyal, "substitution: 2", "substitution: 1")];
    let folder = tempfile::tempdir().unwrap();
    let [first, second] = ["first.ron", "second.ron"].map(|name| folder.path().join(name));
    std::fs::write(&first, BASE).unwrap();
    let base = parse(BASE, &[]).unwrap().base;
    // With both, the odds of 4 are divided by 2^1.
    for (edits, are_kept, funds) in
        [(&edits[..1], true, 0.5), (&edits[1..], false, 0.8), (&edits[..], false, 2.0 / 3.0)]
    {
        let set: Vec<&str> = edits.iter().map(|edit| edit.0).collect();
        let by_set = parse(BASE, &set).unwrap().base;
        assert_eq!(by_set.has_appeals_of(&base), Some(are_kept));
        assert_funds(&try_run(&by_set).unwrap(), &[funds]);

        let (before, last) = set.split_at(set.len() - 1);
        let [before, vs] = [before, last].map(|texts| texts.iter().map(ToString::to_string).collect());
        let by_vs = Scenario::load_with(&first, &Changes { set: before, vs, ..Changes::default() }).unwrap();
        let template = sim_core::load_template(&first, Default::default()).unwrap();
        let mut sources = template.sources.clone();
        let changes: Vec<_> =
            set.iter().map(|text| Override::argument("axis", text, &mut sources).unwrap()).collect();
        let by_sweep = template.resolve("base", &changes).unwrap().0;
        let edited = edits.iter().fold(BASE.to_owned(), |text, (_, old, new)| text.replace(old, new));
        std::fs::write(&second, edited).unwrap();
        let by_compare = load_scenario(&second, &Changes::default(), Some((&first, &base))).unwrap().0.base;
        for model in [&by_vs.arms[0], &by_sweep, &by_compare] {
            assert_eq!(model.essentials(), by_set.essentials(), "{set:?}");
        }
    }
}

#[test]
fn the_answer_of_a_run_names_the_arms_whose_appeals_are_fitted_again() {
    let arms =
        r#"compare=[("dearer", {"rollups.0.base_fee": "4 gwei"}), ("loyal", {"economy.substitution": 1})]"#;
    let scenario = parse(BASE, &[arms]).unwrap();
    let [base, dearer, loyal] =
        [&scenario.base, &scenario.arms[0], &scenario.arms[1]].map(|model| try_run(model).unwrap());
    let sentences =
        |arm| sim_report::analysis::analyse(&[base.clone(), arm]).sentence("").matches(". ").count();
    assert_eq!([dearer, loyal].map(sentences), [0, 1]);
}

#[test]
fn a_factor_on_todays_values_keeps_the_appeals_even_in_a_file() {
    let base = parse(BASE, &[]).unwrap().base;
    for (set, old, new) in [
        ("execution.speed=0.3", "seed: 5,", "seed: 5, execution: (speed: 0.3),"),
        ("economy.demand_scale=3", "substitution: 2,", "substitution: 2, demand_scale: 3,"),
    ] {
        let written = parse(&BASE.replace(old, new), &[]).unwrap().base;
        assert_eq!(written, parse(BASE, &[set]).unwrap().base);
        assert!(written.inherits_appeal() && written.has_appeals_of(&base) == Some(true));
    }
}

#[test]
fn new_shares_are_fitted_again_unless_a_venue_enters() {
    let base = parse(BASE, &[]).unwrap().base;
    let users = "rollups.0.venue.users=0.6";
    for (set, are_kept) in [(&[users][..], false), (&[users, r#"rollups.2=Fleet(name: "c")"#], true)] {
        assert_eq!(parse(BASE, set).unwrap().base.has_appeals_of(&base), Some(are_kept));
    }
}

#[test]
fn a_venue_that_enters_or_leaves_changes_nothing_about_today() {
    // On mainnet, further sequencers bring further nodes.
    let text = r#"(version: 2, economy: (fit_appeal: true, l1: (users: 0.1)), rollups: [Fleet(count: 8)])"#;
    let base = parse(text, &[]).unwrap().base;
    for set in ["rollups.0.count=9", "economy.l1=None"] {
        assert_eq!(parse(text, &[set]).unwrap().base.has_appeals_of(&base), Some(true), "{set}");
    }
}

#[test]
fn the_stored_appeals_of_a_preset_are_fitted_again_under_other_assumptions() {
    let model = |keys: &str, set: &[&str]| {
        parse(&format!(r#"(version: 2, base: "rollups-2026", {keys})"#), set).unwrap().base
    };
    let (preset, loyal) = (model("", &[]), model("", &["economy.substitution=0.5"]));
    assert_eq!(model("", &["economy.substitution=1"]), preset);
    assert!(!model("", &["rollups.0.base_fee=0.05 gwei"]).fits_appeal());
    assert!(loyal.has_appeals_of(&preset) == Some(false) && !loyal.inherits_appeal());
    let busy = model(r#"economy: (substitution: 0.5, demand: (rate: "900 tx/s"))"#, &[]);
    assert_eq!(busy, model("", &["economy.substitution=0.5", "economy.demand.rate=900 tx/s"]));
    assert_eq!(busy.has_appeals_of(&loyal), Some(true));
}

#[test]
fn a_search_says_whether_it_kept_the_appeals() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.ron");
    std::fs::write(&path, BASE).unwrap();
    for (field, are_kept) in [("economy.demand_scale", true), ("economy.substitution", false)] {
        let asked = Asked {
            field: field.to_owned(),
            until: vec!["effective_venues >= 1.2".to_owned()],
            along: Vec::new(),
            changes: Changes::default(),
            replications: Some(2),
            precision_ppm: 50_000,
        };
        let question = Question::read(&path, &asked).unwrap();
        let [least, greatest] = [1_000_000, 3_000_000];
        let answer = CellAnswer {
            cell: question.cells().remove(0),
            limit: Err(Open::Everywhere(Tried { least, greatest, count: 2, beyond: Vec::new() })),
            notes: Vec::new(),
            tried: vec![(least, Vec::new()), (greatest, Vec::new())],
        };
        assert!(sentence::of_limits(&question, &[answer]).ends_with(on_appeals(Some(are_kept))), "{field}");
    }
}

#[test]
fn the_shares_of_todays_rollups_are_a_steady_state() {
    let text = r#"(version: 2, base: "rollups-2026", seed: 8, run: (blocks: 2, warm_up: 0), workload: Empty,
        economy: (equilibrium: Solve(two_starts: false, blocks: 2)))"#;
    let record = run_text(text, &[]);
    for (venue, fleet) in VenueView::all(&record).zip(record.model.clone().rollups) {
        let given = fleet.venue.unwrap().users_ppm as f64 / 1e6;
        let shares = [venue.share().unwrap(), venue.record.funds_share];
        assert!(shares.iter().all(|share| (share - given).abs() < 0.02), "{}: {shares:?}", fleet.name);
    }
}

#[test]
fn incentives_draw_liquidity_to_an_added_venue_like_fees() {
    // 10 swaps per second of 0.1 eth pay 259.2 eth a day, and the new venue has no users.
    let record = &runs(&[
        r#"economy.demand=(rate: "10 tx/s", mix: {"swap": 1}, trade: (p90: 1))"#,
        "economy.market.arbitrageurs=0",
        "economy.equilibrium.funds=false",
        r#"rollups.2=Fleet(name: "c", venue: (users: 0, incentives_eth: 86.4), proof: Off)"#,
    ])[0];
    let shares = record.rollups.venues.iter().map(|venue| (venue.liquidity_share * 100.0).round());
    assert_eq!(shares.collect::<Vec<_>>(), [60.0, 15.0, 25.0]);
}

#[test]
fn an_appeal_that_makes_up_for_lost_liquidity_is_named() {
    let text = r#"(version: 1, run: (blocks: 3, warm_up: 1), nodes: (count: 30, hardware: "datacenter"), workload: Empty,
        economy: (demand: (rate: "20 tx/s"), equilibrium: Solve(two_starts: false), fit_appeal: true),
        rollups: [Fleet(name: "a", venue: (users: 0.56), preset: "base-like", followers: 0, proof: Off),
                  Fleet(name: "b", venue: (users: 0.37), preset: "base-like", followers: 0, proof: Off),
                  Fleet(name: "c", preset: "base-like", followers: 0, proof: Off)])"#;
    for (set, is_named) in [("economy.substitution=1", false), ("economy.substitution=3", true)] {
        let record = try_run(&parse(text, &[set]).unwrap().base).unwrap();
        assert_eq!(warns(&record, "hardly any liquidity"), is_named, "{:?}", record.rollups.venues);
    }
}
