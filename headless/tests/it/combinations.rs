//! What combines with what. Each cell of `tests/combinations.txt` is what resolving a small scenario gives.

use crate::manual;
use sim_core::{Changes, Library, Scenario};
use std::fmt::Write;
use std::path::Path;

const OWN_DEMAND: &str = r#"rollups: [Fleet(count: 2, demand: (mix: { "swap": 1 }))]"#;
const ECONOMY: &str = r#"economy: (demand: (rate: "10 tx/s"), equilibrium: Off), rollups: [Fleet(name: "a"), Fleet(name: "b")]"#;

/// A name, and the changes that make it, separated by semicolons.
type Part = (&'static str, &'static str);

const ORDERINGS: [Part; 4] = [
    ("own sequencer", ""),
    ("shared sequencer", "rollups.0.sequencing=Shared()"),
    ("based", "rollups.0.sequencing=Based()"),
    ("the L1", "economy.l1=(users: 0.2)"),
];

/// `VENUE` stands for the venue's name, and `FEES` and `FORK` for its keys.
const IN_AN_ECONOMY: [Part; 18] = [
    ("a class that stays there", r#"economy.classes=[(home: "VENUE", policy: Home)]"#),
    ("a class with `Choice`", "economy.classes=[(policy: Choice())]"),
    ("travellers", "economy.classes=[(policy: Travel())]"),
    ("`Canonical`", r#"economy.bridges=[Canonical(between: ["VENUE", "b"])]"#),
    ("`Intents`", r#"economy.bridges=[Intents(between: ["VENUE", "b"])]"#),
    ("`Fast`", r#"economy.bridges=[Fast(between: ["VENUE", "b"])]"#),
    ("`Standard`", r#"economy.bridges=[Standard(between: ["VENUE", "b"])]"#),
    ("`Interop`", r#"economy.bridges=[Interop(between: ["VENUE", "b"])]"#),
    ("`Interop(verify: true)`", r#"economy.bridges=[Interop(verify: true, between: ["VENUE", "b"])]"#),
    ("searchers and providers", "economy.market=(searchers: (count: 1), providers: (count: 1))"),
    ("concentrated pools", "economy.pools=Concentrated()"),
    ("`Local` fees", "FEES=Local()"),
    ("a cap per callee", "FEES=Cap()"),
    ("fees by write set", "FEES=Local(key: WriteSet)"),
    ("fees by resource", "FEES=Resources()"),
    ("`demand.burst`", r#"economy.demand.burst=(app: "swap/0", from: "30 s", until: "40 s", factor: 2)"#),
    ("another fork than the other venues", "FORK=Amsterdam"),
    ("an equilibrium", "economy.equilibrium=Solve()"),
];

const ON_THE_L1: [Part; 6] = [
    ("`Slots`", ""),
    ("`Voting`", "consensus=Voting()"),
    ("pipelined `Voting`", "consensus=Voting(pipelined: true, votes_to: NextLeader, recovers: true)"),
    ("`Nakamoto`", "consensus=Nakamoto()"),
    ("`chain.batches`", "consensus=Voting();chain.batches=Certified"),
    ("nodes that drop messages", r#"interventions=[(at: "1 s", change: Behave(of: All, drops: "1 %"))]"#),
];

const OF_A_FLEET: [Part; 9] = [
    ("`Choice`", r#"rollups.0.economy.classes=[(policy: Choice(scale: "1 gwei"))]"#),
    (
        "bridges and travellers",
        "rollups.0.economy.bridges=[Intents()];rollups.0.economy.classes=[(policy: Travel(strategy: Remote()))]",
    ),
    ("a market", "rollups.0.economy.market=(searchers: (count: 1), providers: (count: 1))"),
    ("flashblocks", r#"rollups.0.flashblock="200 ms""#),
    ("Timeboost", "rollups.0.order=Timeboost()"),
    ("followers", "rollups.0.followers=1"),
    ("derivers", "rollups.0.derivers=1"),
    ("calldata", r#"rollups.0.batch.data=Calldata("100 kB")"#),
    ("`demand.burst`", r#"rollups.0.demand.burst=(app: "swap/0", from: "30 s", until: "40 s", factor: 2)"#),
];

const POOLS: [Part; 3] = [
    ("constant product", ""),
    ("concentrated", "economy.pools=Concentrated()"),
    ("WASM", r#"economy.demand.wasm=["swap"]"#),
];

const ON_POOLS: [Part; 5] = [
    ("arbitrageurs", "economy.market.arbitrageurs=1"),
    ("searchers", "economy.market.searchers=(count: 1)"),
    ("providers", "economy.market.providers=(count: 1)"),
    ("travellers", "economy.classes=[(policy: Travel())]"),
    ("another fee", "economy.pool_fee=0.0005"),
];

const PROTOCOLS: [Part; 5] = [
    ("`Slots`", ""),
    ("with epochs", "chain.epochs=(slots: 32)"),
    ("ePBS", "consensus=Slots(payload: Later());execution.pipeline=AfterVoting"),
    ("`Voting`", "consensus=Voting()"),
    ("`Nakamoto`", "consensus=Nakamoto()"),
];

const ON_THE_PATH: [Part; 11] = [
    ("relays", "chain.builders=(share: 1)"),
    ("bids", "chain.builders=(count: 2, relays: 0, share: 1, private: 0)"),
    ("late publication", r#"chain.publication=(at: "1 s")"#),
    ("slices", "chain.slices=4"),
    ("slices from builders", "chain.slices=4;chain.builders=(count: 2, relays: 0, share: 1, private: 0)"),
    ("batches", "chain.batches=Certified"),
    ("sidecars", r#"chain.sidecars=[(size: "1 kB", awaited_by: Execution)]"#),
    ("steps", r#"chain.steps=[(time: "5 ms"), (time: "5 ms", at: BeforeVote)]"#),
    ("steps of building", r#"chain.steps=[(time: "5 ms", at: Building)]"#),
    (
        "validation by proofs, with builders",
        "chain.sidecars=[(holds: Proof, from: Provers(2), needed: 1, size: \"400 KiB\")];chain.validation=[(by: Proof)];chain.builders=(share: 1)",
    ),
    (
        "the same without builders",
        "chain.sidecars=[(holds: Proof, from: Provers(2), needed: 1, size: \"400 KiB\")];chain.validation=[(by: Proof)]",
    ),
];

/// Why two parts are refused together.
fn refusal(keys: &str, row: Part, column: Part) -> Option<String> {
    let [venue, fees, fork] = if column == ORDERINGS[3] {
        ["main", "chain.fee_market", "chain.fork"]
    } else {
        ["a", "rollups.0.fees", "rollups.0.fork"]
    };
    let changes =
        [column.1, row.1].join(";").replace("VENUE", venue).replace("FEES", fees).replace("FORK", fork);
    let set = changes.split(';').filter(|change| !change.is_empty()).map(str::to_owned).collect();
    let (text, changes) =
        (format!("(version: 1, nodes: (count: 100), {keys})"), Changes { set, ..Changes::default() });
    Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &changes)
        .err()
        .map(|error| error.details().problem.clone())
}

fn table(title: &str, keys: &str, rows: &[Part], columns: &[Part]) -> String {
    let names: Vec<&str> = columns.iter().map(|(name, _)| *name).collect();
    let (mut text, mut reasons) = (
        format!("\n## {title}\n| | {} |\n|---|{}\n", names.join(" | "), "---|".repeat(names.len())),
        Vec::new(),
    );
    for row in rows {
        let cells = columns.iter().map(|column| {
            let Some(reason) = refusal(keys, *row, *column) else { return "yes".to_owned() };
            let known = reasons.iter().position(|known| *known == reason);
            let number = known.unwrap_or(reasons.len()) + 1;
            reasons.extend(known.is_none().then_some(reason));
            format!("no ({number})")
        });
        writeln!(text, "| {} | {} |", row.0, cells.collect::<Vec<_>>().join(" | ")).unwrap();
    }
    text.push('\n');
    (1..).zip(reasons).for_each(|(number, reason)| {
        writeln!(text, "{number}. {}{}.", reason[..1].to_uppercase(), &reason[1..]).unwrap()
    });
    text
}

#[test]
fn each_combination_is_accepted_or_refused_with_its_reason() {
    let page = [
        "# What combines with what\n\nEach cell is a small scenario, and each reason is the message with which it is refused.\n\
         Regenerate the tables with LIGHTCONE_BLESS=1.\n".to_owned(),
        table("The path of a block", "", &ON_THE_PATH, &PROTOCOLS),
        table("Venues of an economy", ECONOMY, &IN_AN_ECONOMY, &ORDERINGS),
        table("Venues and their L1", ECONOMY, &ON_THE_L1, &ORDERINGS),
        table("Fleets with a demand of their own", OWN_DEMAND, &OF_A_FLEET, &ORDERINGS[..3]),
        table("Pools", ECONOMY, &ON_POOLS, &POOLS),
    ];
    manual::assert_current("../headless/tests/combinations.txt", &page.concat());
}
