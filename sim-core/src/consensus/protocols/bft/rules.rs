//! The rules of one node under the default [`VotingRules`](crate::consensus::voting_rules::VotingRules), for programs that drive a node
//! themselves. The engine does not use them.
//!
//! Views are numbered; each has a leader. A *certificate* is a ballot for which two thirds of the stake voted. A block is
//! final when it and a block on it were certified in consecutive views. Nothing certified is lost: a node votes once a
//! view, and only for what rests on the certificate of the view before, or, after a view that was given up, on the
//! latest certificate that anybody of two thirds knew.

use crate::chain::tree::BlockIx;
use crate::consensus::chain::two_thirds;
use crate::kernel::ids::NodeId;
use crate::kernel::sorted::{SortedMap, SortedSet};

/// What is voted for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ballot {
    /// In which view.
    pub view: u32,
    /// The block.
    pub block: BlockIx,
    /// View of the certificate on which it rests.
    pub after: u32,
}

impl Ballot {
    /// Everybody agrees on the genesis block.
    pub const GENESIS: Self = Self { view: 0, block: BlockIx(0), after: 0 };
}

/// What a leader proposes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// What to vote for.
    pub ballot: Ballot,
    /// The certificate on which it rests: that of the block's parent.
    pub justify: Ballot,
    /// The view before was given up; the latest certificate that any of two thirds knew then is of this view.
    pub excuse: Option<u32>,
}

/// A node has given up a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Complaint {
    /// Which.
    pub view: u32,
    /// The latest certificate it knows.
    pub high: Ballot,
    /// What it voted for last.
    pub last: Ballot,
    /// How the view began before which all are over: who has not heard of it does now.
    pub since: Turn,
}

/// A leader's turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Turn {
    /// Its view.
    pub view: u32,
    /// To build on this.
    pub justify: Ballot,
    /// As in [`Proposal`].
    pub excuse: Option<u32>,
    /// To propose this once more: it may have been certified, and the leader who would know failed.
    pub again: Option<Ballot>,
}

impl Turn {
    /// The first leader builds on the genesis block.
    pub const FIRST: Self = Self { view: 1, justify: Ballot::GENESIS, excuse: None, again: None };
}

/// What a node does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Vote: tell the leader of the next view.
    Vote(Ballot),
    /// Tell everybody, itself included.
    Complain(Complaint),
    /// A view begins, or goes on: give it up if it is still on after the timeout.
    Wait(u32),
    /// Propose, if it is the leader of that view.
    Lead(Turn),
}

/// One node.
#[derive(Clone, Debug)]
pub struct Replica {
    /// Blocks whose votes a failed leader took along are proposed again.
    recovers: bool,
    view: u32,
    /// The last view in which it voted, or which it gave up.
    spent: u32,
    /// The first view that no certificate and no complaints of two thirds have ended. Who has voted goes ahead of it.
    since: Turn,
    /// Views from there on that it has given up.
    given_up: SortedSet<u32>,
    led: u32,
    high: Ballot,
    last: Ballot,
    /// The stake behind each ballot.
    votes: SortedMap<Ballot, u64>,
    complaints: SortedMap<u32, SortedMap<NodeId, (Complaint, u64)>>,
}

impl Replica {
    /// A node before the first view.
    pub fn new(recovers: bool) -> Self {
        Self {
            recovers,
            view: 0,
            spent: 0,
            since: Turn::FIRST,
            given_up: SortedSet::new(),
            led: 0,
            high: Ballot::GENESIS,
            last: Ballot::GENESIS,
            votes: SortedMap::new(),
            complaints: SortedMap::new(),
        }
    }

    /// The view whose proposal it waits for, or considers.
    pub fn view(&self) -> u32 {
        self.view
    }

    /// The first view begins.
    pub fn start(&mut self, steps: &mut Vec<Step>) {
        self.begin(Turn::FIRST, steps);
    }

    /// It has accepted what a leader proposes.
    pub fn on_proposal(&mut self, proposal: &Proposal, steps: &mut Vec<Step>) {
        let Proposal { ballot, justify, excuse } = *proposal;
        self.high = self.high.max(justify);
        self.begin(Turn { view: ballot.view, justify, excuse, again: None }, steps);
        let rests = justify.view + 1 == ballot.view || excuse.is_some_and(|least| justify.view >= least);
        if ballot.view == self.view && self.spent < ballot.view && rests {
            (self.spent, self.last) = (ballot.view, ballot);
            steps.push(Step::Vote(ballot));
            // Now it waits for the next leader.
            self.enter(ballot.view + 1, steps);
        }
    }

    /// A vote reached it, the leader of the next view. The caller must pass each voter's vote only once.
    pub fn on_vote(&mut self, ballot: Ballot, stake: u64, total: u64, steps: &mut Vec<Step>) {
        if ballot.view + 1 < self.since.view {
            return;
        }
        let votes = self.votes.entry(ballot).or_default();
        let before = *votes;
        *votes += stake;
        if before < two_thirds(total) && *votes >= two_thirds(total) {
            self.high = self.high.max(ballot);
            let turn = Turn { view: ballot.view + 1, justify: ballot, excuse: None, again: None };
            self.begin(turn, steps);
        }
    }

    /// It has waited for a view as long as it may.
    pub fn on_timeout(&mut self, view: u32, steps: &mut Vec<Step>) {
        if view == self.view {
            self.give_up(view, steps);
            steps.push(Step::Wait(view));
        }
    }

    /// Somebody has given up a view.
    pub fn on_complaint(
        &mut self,
        from: NodeId,
        complaint: Complaint,
        stake: u64,
        total: u64,
        steps: &mut Vec<Step>,
    ) {
        self.high = self.high.max(complaint.high);
        let view = complaint.view;
        self.begin(complaint.since, steps);
        if view < self.since.view {
            return;
        }
        let complaints = self.complaints.entry(view).or_default();
        complaints.insert(from, (complaint, stake));
        let all: u64 = complaints.values().map(|(_, stake)| stake).sum();
        if all >= two_thirds(total) {
            let turn = self.turn_after(view, total);
            self.begin(turn, steps);
        } else if is_third(all, total) && !self.given_up.contains(&view) {
            // At least one of them is right: nobody need wait any longer.
            self.enter(view, steps);
            self.give_up(view, steps);
        }
    }

    /// What follows from the complaints about a view.
    fn turn_after(&self, view: u32, total: u64) -> Turn {
        let complaints = || self.complaints[&view].values();
        let justify = complaints().map(|(c, _)| c.high).max().expect("somebody complained");
        let mut support: SortedMap<BlockIx, (u64, Ballot)> = SortedMap::new();
        for (complaint, stake) in complaints() {
            let last = complaint.last;
            // What rests on less than the latest certificate cannot have got one later.
            if self.recovers && last.view > justify.view && last.after >= justify.view {
                let entry = support.entry(last.block).or_insert((0, last));
                *entry = (entry.0 + stake, entry.1.max(last));
            }
        }
        // Of the two thirds that certified a block, so many must be among the two thirds that complain.
        let least = 2 * two_thirds(total) - total;
        let possible = support.into_values().filter(|(stake, _)| *stake >= least);
        let again = possible.map(|(_, last)| last).max();
        Turn { view: view + 1, justify, excuse: Some(justify.view), again }
    }

    fn give_up(&mut self, view: u32, steps: &mut Vec<Step>) {
        self.spent = self.spent.max(view);
        self.given_up.insert(view);
        let Self { high, last, since, .. } = *self;
        steps.push(Step::Complain(Complaint { view, high, last, since }));
    }

    fn enter(&mut self, view: u32, steps: &mut Vec<Step>) {
        if view > self.view {
            self.view = view;
            steps.push(Step::Wait(view));
        }
    }

    /// All views before this turn's are over, for everybody.
    fn begin(&mut self, turn: Turn, steps: &mut Vec<Step>) {
        let view = turn.view;
        if view > self.since.view {
            self.since = turn;
            self.votes.retain(|ballot, _| ballot.view + 1 >= view);
            self.complaints = self.complaints.split_off(&view);
            self.given_up = self.given_up.split_off(&view);
        }
        self.enter(view, steps);
        if view >= self.view && view > self.led {
            self.led = turn.view;
            steps.push(Step::Lead(turn));
        }
    }
}

/// More than a third: not all of them can be at fault.
fn is_third(stake: u64, total: u64) -> bool {
    u128::from(stake) * 3 > u128::from(total)
}
