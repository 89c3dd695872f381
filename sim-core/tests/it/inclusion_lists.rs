//! Inclusion lists beside private order flow, and against builders that do not obey them.

use crate::common::uniform::{from_the_start, measured, run};

const CHAIN: [&str; 5] = [
    "consensus=Slots(inclusion_lists: 16)",
    "chain.slot=12 s",
    "chain.builders=(share: 0.5, count: 1, private: 0)",
    r#"workload=Users(rate: "1 tx/s", accounts: 200, mix: {"transfer": 1})"#,
    "run.blocks=16",
];

#[test]
fn lists_see_only_public_transactions() {
    let censors = from_the_start(["Behave(of: Where(role: Builder), censors: 1)"]);
    let included = |private: &str| -> u32 {
        measured(&run(&[&CHAIN[..], &["chain.builders.share=1", &censors, private]].concat()))
            .map(|block| block.transactions)
            .sum()
    };
    assert!(included("chain.builders.private=0") > 150);
    assert_eq!(included("chain.builders.private=1"), 0);
}

#[test]
fn attesters_reject_what_lacks_a_listed_transaction() {
    let epbs = ["consensus.payload=Later(committee: 16)", "execution.pipeline=AfterVoting"];
    for (more, obeys) in [(&[][..], true), (&[], false), (&epbs, true), (&epbs, false)] {
        let censors =
            from_the_start([format!("Behave(of: Where(role: Builder), censors: 1, obeys_lists: {obeys})")]);
        let record = run(&[&CHAIN, more, &[&censors]].concat());
        // Nothing decides on the last one.
        let blocks = || record.blocks.iter().filter(|block| block.measured && block.slot < 20);
        assert!(
            blocks().all(|block| (block.canonical && !block.empty) == (block.transactions > 0)),
            "{more:?} {obeys}"
        );
        assert_eq!(blocks().all(|block| block.transactions > 0), obeys);
    }
}
