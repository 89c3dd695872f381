//! One node under [`VotingRules`]: its state machine. It has no network, no clock and no contents.
//!
//! A view has at most one proposal, so a view's number stands for its block. A quorum of votes *certifies* it, and a quorum of skip
//! votes ends the view without it. Two arguments keep finality safe, and they decide when a node may skip:
//!
//! * **Without a fast path**, a node may skip a view after voting in it. A skip vote names the highest certificate that its
//!   sender knows, and the next leader builds on the highest of these. A vote of the last round is only cast by a node that knows
//!   the block's certificate and has not skipped since, so every later quorum of skip votes names that block or a later one.
//! * **With a fast path**, a node that has voted skips only after this many others have that the fast path is out of reach. A final
//!   view can then never be skipped, and views end strictly in order.

use crate::consensus::signers::Signers;
use sim_model::consensus::voting_rules::{Optimistic, Quorums, VotesTo, VotingRules};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;

/// Votes of views this far before the current one no longer count, even if nothing has become final.
const VIEWS_KEPT: u32 = 64;

/// Proof that all views before this one are over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ViewProof {
    pub view: u32,
    /// The view to build on; 0 is the genesis.
    pub parent: u32,
    /// A view whose block is to be proposed again: it may have been certified, and the leader that collected its votes has failed.
    pub again: Option<u32>,
}

/// The public facts of a proposal.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProposalLink {
    pub parent: u32,
    /// The view in which its block was first proposed.
    pub origin: u32,
    /// The turn that it proves; `None` if its leader did not wait for the parent's certificate.
    pub turn: Option<ViewProof>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BftMessage {
    /// Rounds count from 1.
    Vote { view: u32, round: u8 },
    /// A vote for a view's block from a node that has skipped the view. It counts towards progress only.
    Fallback { view: u32 },
    /// A skip vote, with the sender's highest certificate, its latest vote and its turn.
    Skip { view: u32, high: u32, voted: u32, turn: ViewProof },
    /// A quorum in a round before the last one, or the one that certifies.
    Certificate { view: u32, round: u8 },
    /// A quorum that finalises: the view's block, or under pipelining the one to which it gives its last round.
    Decided { view: u32 },
    /// A quorum of skip or fallback votes.
    Turn(ViewProof),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum To {
    All,
    /// The nodes that collect the votes of this view under the rules.
    Collectors(u32),
    LeaderOf(u32),
}

/// An action of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplicaAction {
    /// Casts its first vote in a view. One that is not needed any more only counts as cast.
    Vote {
        view: u32,
        is_needed: bool,
    },
    Send(BftMessage, To),
    /// Calls [`Replica::on_timeout`] later, in place of any earlier call.
    Wait(u32),
    /// Proposes, if it leads this view. The turn is no proof if the leader is optimistic.
    Lead {
        turn: ViewProof,
        is_optimistic: bool,
    },
    Certified(u32),
    Final(u32),
}

/// The state that all nodes share, and the list that receives one node's steps.
pub(super) struct Setting<'a> {
    pub rules: &'a VotingRules,
    pub quorums: &'a Quorums,
    /// Whether blocks whose votes were lost with a failed leader are proposed again.
    pub recovers: bool,
    /// By view. A node reads only those for which it holds the proposal, a vote or a certificate.
    pub links: &'a SortedMap<u32, ProposalLink>,
    /// Whether this node leads a view.
    pub leads: &'a dyn Fn(u32) -> bool,
    pub steps: &'a mut Vec<ReplicaAction>,
}

#[derive(Clone, Debug, Default)]
struct View {
    has_proposal: bool,
    has_voted: bool,
    /// The last of the later rounds in which the node has voted, and the last round that has a quorum.
    later: u8,
    completed: u8,
    is_decided: bool,
    has_skipped: bool,
    has_fallen_back: bool,
    votes: [Signers; 3],
    /// First votes and fallback votes together.
    either: Signers,
    skips: Signers,
    /// The stake of the skip votes, by the last view in which their senders had voted.
    tips: SortedMap<u32, u64>,
}

#[derive(Clone, Debug)]
pub(super) struct Replica {
    /// The view on which its timer runs. A node goes ahead of `turn` only by joining the skip votes of others.
    view: u32,
    turn: ViewProof,
    /// The highest views that are certified, that it has voted in, that it has skipped, and whose timer has run out.
    high: u32,
    voted: u32,
    skipped: u32,
    expired: u32,
    /// Earlier views are forgotten.
    floor: u32,
    /// How often a turn has followed a skip since the last final block.
    pub failures: u32,
    views: SortedMap<u32, View>,
}

impl Replica {
    pub fn new() -> Self {
        let turn = ViewProof { view: 0, parent: 0, again: None };
        Self {
            view: 0,
            turn,
            high: 0,
            voted: 0,
            skipped: 0,
            expired: 0,
            floor: 1,
            failures: 0,
            views: SortedMap::new(),
        }
    }

    pub fn view(&self) -> u32 {
        self.view
    }

    pub fn start(&mut self, cx: &mut Setting<'_>) {
        self.begin(cx, ViewProof { view: 1, parent: 0, again: None });
    }

    #[inline]
    fn at(&mut self, view: u32) -> &mut View {
        self.views.entry(view).or_default()
    }

    /// Whether a message can still change anything, and is worth verifying.
    pub fn wants(&self, message: &BftMessage) -> bool {
        let open = |view: &u32, is_open: &dyn Fn(&View) -> bool| {
            *view >= self.floor && self.views.get(view).is_none_or(is_open)
        };
        match message {
            BftMessage::Vote { view, .. } | BftMessage::Decided { view } => {
                open(view, &|state| !state.is_decided)
            }
            BftMessage::Certificate { view, round } => open(view, &|state| state.completed < *round),
            BftMessage::Fallback { view } | BftMessage::Skip { view, .. } => *view >= self.turn.view,
            BftMessage::Turn(turn) => turn.view > self.turn.view,
        }
    }

    /// The node has accepted a view's block.
    pub fn on_proposal(&mut self, cx: &mut Setting<'_>, view: u32) {
        if let Some(turn) = cx.links[&view].turn {
            // It carries its parent's certificate.
            self.complete(cx, turn.parent, 1, false);
            if cx.rules.is_pipelined && cx.quorums.finalise <= cx.quorums.certify {
                self.decide(cx, turn.parent, false);
            }
            self.begin(cx, turn);
        }
        if view < self.floor {
            return cx.steps.push(ReplicaAction::Vote { view, is_needed: false });
        }
        self.at(view).has_proposal = true;
        self.vote(cx, view);
    }

    /// Casts the first vote in a view, if the rules allow it now.
    fn vote(&mut self, cx: &mut Setting<'_>, view: u32) {
        let Some(state) = self.views.get(&view).filter(|state| state.has_proposal && !state.has_voted) else {
            return;
        };
        let has_skipped = if cx.quorums.fast.is_some() { state.has_skipped } else { self.skipped >= view };
        if has_skipped {
            return;
        }
        let follows_own_vote = !cx.rules.is_pipelined
            && cx.rules.optimistic == Optimistic::InWindow
            && self.views.get(&(view - 1)).is_some_and(|parent| parent.has_voted);
        if cx.links[&view].turn.is_none() && self.high + 1 < view && !follows_own_vote {
            return self.skip_if_broken(cx);
        }
        // A leader that collects votes has no use for those that come after its certificate.
        let is_late = view < self.view && cx.rules.is_pipelined && cx.rules.votes_to != VotesTo::All;
        if is_late && cx.quorums.finalise <= cx.quorums.certify {
            return cx
                .steps
                .extend((self.high == view).then_some(ReplicaAction::Vote { view, is_needed: false }));
        }
        (self.at(view).has_voted, self.voted) = (true, self.voted.max(view));
        cx.steps.push(ReplicaAction::Vote { view, is_needed: true });
        self.vote_again(cx, view);
        let runs_ahead = match cx.rules.optimistic {
            Optimistic::Never => false,
            Optimistic::InWindow => view < cx.rules.window_end(view),
            Optimistic::Always => true,
        };
        if runs_ahead && view >= self.turn.view {
            cx.steps.push(ReplicaAction::Lead {
                turn: ViewProof { view: view + 1, parent: view, again: None },
                is_optimistic: true,
            });
        }
        // The certificate comes only with the next block, whose leader waits for `chain.slot`.
        if cx.rules.votes_to == VotesTo::NextLeader
            && view == self.view
            && !cx.steps.contains(&ReplicaAction::Wait(view))
        {
            cx.steps.push(ReplicaAction::Wait(view));
        }
        self.fall_back(cx, view);
        self.vote(cx, view + 1);
    }

    /// Votes in the round after the last one that has a quorum.
    fn vote_again(&mut self, cx: &mut Setting<'_>, view: u32) {
        let (skipped, state) = (self.skipped, self.at(view));
        let may_vote = match cx.quorums.fast {
            Some(_) => state.has_voted && !state.has_skipped && !state.has_fallen_back,
            None => skipped < view,
        };
        let round = state.completed + 1;
        if may_vote
            && !cx.rules.is_pipelined
            && (2..=cx.rules.rounds).contains(&round.into())
            && state.later < round
        {
            state.later = round;
            cx.steps.push(ReplicaAction::Send(BftMessage::Vote { view, round }, To::Collectors(view)));
        }
    }

    pub fn on_message(&mut self, cx: &mut Setting<'_>, from: NodeId, stake: u64, message: BftMessage) {
        match message {
            BftMessage::Vote { view, round } if view >= self.floor => {
                self.on_vote(cx, from, stake, view, round)
            }
            BftMessage::Fallback { view } if view >= self.turn.view => {
                self.at(view).either.insert(from.0, stake);
                self.fall_back(cx, view);
            }
            BftMessage::Skip { view, high, voted, turn } => {
                self.certify(cx, high);
                self.begin(cx, turn);
                if view >= self.turn.view && self.at(view).skips.insert(from.0, stake) {
                    *self.at(view).tips.entry(voted).or_default() += stake;
                    self.on_skips(cx, view);
                }
            }
            BftMessage::Certificate { view, round } => {
                if view >= self.turn.view && cx.rules.votes_to == VotesTo::BothLeaders {
                    cx.steps.push(ReplicaAction::Send(message, To::LeaderOf(view + 1)));
                }
                self.complete(cx, view, round, cx.rules.broadcasts_certificates);
                if cx.rules.is_pipelined && cx.quorums.finalise <= cx.quorums.certify {
                    self.decide(cx, view, false);
                }
            }
            BftMessage::Decided { view } => self.decide(cx, view, cx.rules.broadcasts_certificates),
            BftMessage::Turn(turn) => self.end_view(cx, turn),
            BftMessage::Vote { .. } | BftMessage::Fallback { .. } => {}
        }
    }

    fn on_vote(&mut self, cx: &mut Setting<'_>, from: NodeId, stake: u64, view: u32, round: u8) {
        let (rules, quorums, state) = (cx.rules, cx.quorums, self.at(view));
        let tally = &mut state.votes[usize::from(round) - 1];
        if !tally.insert(from.0, stake) {
            return;
        }
        let weight = tally.weight();
        if round == 1 && quorums.fallback.is_some() {
            state.either.insert(from.0, stake);
        }
        let is_last = rules.is_pipelined || u32::from(round) == rules.rounds;
        let completes = weight >= quorums.certify && state.completed < round && (round == 1 || !is_last);
        let is_fast = round == 1 && quorums.fast.is_some_and(|fast| weight >= fast);
        let decides = (is_fast || is_last && weight >= quorums.finalise) && !state.is_decided;
        if completes || decides {
            let is_collector =
                matches!(rules.votes_to, VotesTo::Leader | VotesTo::BothLeaders) && (cx.leads)(view);
            let announces = rules.broadcasts_certificates || is_collector;
            // Under pipelining with one threshold, the certificate implies the decision.
            let is_implied = rules.is_pipelined && quorums.finalise <= quorums.certify;
            if completes {
                self.complete(cx, view, round, announces);
            }
            // The next leader's own block makes public what its certificate finalises.
            if decides && (announces || rules.votes_to != VotesTo::NextLeader) {
                self.decide(cx, view, announces && !is_implied);
            }
        }
        if quorums.fallback.is_some() {
            self.fall_back(cx, view);
        }
    }

    /// A round of a view has a quorum. If that is new to the node and it `announces`, it broadcasts the certificate.
    fn complete(&mut self, cx: &mut Setting<'_>, view: u32, round: u8, announces: bool) {
        if view < self.floor || self.at(view).completed >= round {
            return;
        }
        self.at(view).completed = round;
        cx.steps.push(ReplicaAction::Certified(view));
        cx.steps.extend(
            announces.then_some(ReplicaAction::Send(BftMessage::Certificate { view, round }, To::All)),
        );
        self.vote_again(cx, view);
        self.certify(cx, view);
    }

    /// A block may be built on.
    fn certify(&mut self, cx: &mut Setting<'_>, view: u32) {
        if view > self.high {
            self.high = view;
            self.begin(cx, ViewProof { view: view + 1, parent: view, again: None });
            self.vote(cx, view + 1);
        }
    }

    fn decide(&mut self, cx: &mut Setting<'_>, view: u32, announces: bool) {
        if view < self.floor || std::mem::replace(&mut self.at(view).is_decided, true) {
            return;
        }
        self.complete(cx, view, 1, false);
        cx.steps.extend(announces.then_some(ReplicaAction::Send(BftMessage::Decided { view }, To::All)));
        let depth = if cx.rules.is_pipelined { cx.rules.rounds - 1 } else { 0 };
        let is_chain = view > depth
            && (view - depth + 1..=view)
                .all(|child| cx.links.get(&child).is_some_and(|link| link.parent + 1 == child));
        if is_chain {
            cx.steps.push(ReplicaAction::Final(view - depth));
            self.failures = 0;
            self.forget_before(view - depth + 1);
        }
    }

    fn forget_before(&mut self, view: u32) {
        self.floor = self.floor.max(view);
        while self.views.first_key_value().is_some_and(|(first, _)| *first < self.floor) {
            self.views.pop_first();
        }
    }

    /// Under a fast path: adds a vote for the other side if the first votes have split, and ends a view that such votes certify.
    fn fall_back(&mut self, cx: &mut Setting<'_>, view: u32) {
        let Some(threshold) = cx.quorums.fallback.filter(|_| view >= self.turn.view) else { return };
        let state = self.at(view);
        let (votes, skips) = (state.votes[0].weight(), state.skips.weight());
        let is_safe = votes >= threshold || votes > 0 && votes + skips.min(threshold) >= cx.quorums.certify;
        if state.either.weight() >= cx.quorums.certify {
            return self.end_view(cx, ViewProof { view: view + 1, parent: view, again: None });
        }
        if !state.has_voted
            && state.has_skipped
            && is_safe
            && !std::mem::replace(&mut state.has_fallen_back, true)
        {
            cx.steps.push(ReplicaAction::Send(BftMessage::Fallback { view }, To::All));
        } else if state.has_voted && !state.has_skipped && skips >= threshold {
            self.skip(cx, view);
            self.skip_unvoted(cx, view + 1..=cx.rules.window_end(view), false);
        }
    }

    fn on_skips(&mut self, cx: &mut Setting<'_>, view: u32) {
        let state = self.at(view);
        let (weight, has_skipped) = (state.skips.weight(), state.has_skipped);
        let is_in_order = cx.quorums.fast.is_none() || view == self.turn.view;
        if weight >= cx.quorums.skip && is_in_order {
            let again = self.recoverable(cx, view);
            self.end_view(cx, ViewProof { view: view + 1, parent: self.high, again });
        } else if cx.quorums.fast.is_some() {
            self.fall_back(cx, view);
        } else if weight > cx.quorums.total - cx.quorums.skip && !has_skipped {
            // Every quorum includes one of these nodes, so further waiting is useless.
            self.enter(cx, view + 1 - cx.rules.views_per_window());
            self.skip(cx, view);
        }
    }

    /// The latest proposal that may have been certified, judging by the skip votes of a view.
    fn recoverable(&self, cx: &Setting<'_>, view: u32) -> Option<u32> {
        let mut support: SortedMap<u32, (u64, u32)> = SortedMap::new();
        // A proposal that builds below the highest certificate cannot have been certified later.
        for (tip, stake) in self.views[&view].tips.range(self.high + 1..).filter(|_| cx.recovers) {
            if cx.links[tip].parent >= self.high {
                let entry = support.entry(cx.links[tip].origin).or_default();
                *entry = (entry.0 + stake, *tip);
            }
        }
        let min_overlap = (cx.quorums.certify + cx.quorums.skip).saturating_sub(cx.quorums.total);
        support.into_values().filter(|(stake, _)| *stake >= min_overlap).map(|(_, tip)| tip).max()
    }

    pub fn on_timeout(&mut self, cx: &mut Setting<'_>, view: u32) {
        if view != self.view {
            return;
        }
        let (is_repeated, last) =
            (std::mem::replace(&mut self.expired, view) == view, cx.rules.window_end(view));
        if cx.quorums.fast.is_some() {
            self.skip_unvoted(cx, view..=last, true);
        } else {
            // Nodes that have not voted may be stuck a view earlier.
            let earlier = cx.rules.window_end(self.turn.view);
            if is_repeated && earlier < last {
                self.skip(cx, earlier);
            }
            self.skip(cx, last);
        }
        cx.steps.push(ReplicaAction::Wait(view));
    }

    /// Under a fast path: skips those of some views in which it has not voted. If it `repeats`, it also resends its other messages.
    fn skip_unvoted(&mut self, cx: &mut Setting<'_>, views: std::ops::RangeInclusive<u32>, repeats: bool) {
        for view in views {
            let &mut View { has_voted, has_skipped, has_fallen_back, .. } = self.at(view);
            if has_skipped && repeats || !has_skipped && !has_voted {
                self.skip(cx, view);
                self.fall_back(cx, view);
            }
            if repeats {
                let vote =
                    has_voted.then_some([BftMessage::Turn(self.turn), BftMessage::Vote { view, round: 1 }]);
                let all = vote
                    .into_iter()
                    .flatten()
                    .chain(has_fallen_back.then_some(BftMessage::Fallback { view }));
                cx.steps.extend(all.map(|message| ReplicaAction::Send(message, To::All)));
            }
        }
    }

    fn skip(&mut self, cx: &mut Setting<'_>, view: u32) {
        (self.at(view).has_skipped, self.skipped) = (true, self.skipped.max(view));
        let Self { high, voted, turn, .. } = *self;
        cx.steps.push(ReplicaAction::Send(BftMessage::Skip { view, high, voted, turn }, To::All));
    }

    /// Skips the rest of the window at once if its leader has built, or must build, on a view that was skipped.
    fn skip_if_broken(&mut self, cx: &mut Setting<'_>) {
        let ViewProof { view, parent, .. } = self.turn;
        let last = cx.rules.window_end(view);
        let is_held = self.views.get(&view).is_some_and(|state| state.has_proposal && !state.has_voted)
            && cx.links[&view].turn.is_none();
        if parent + 1 == view || self.high + 1 >= view || !is_held && cx.rules.window_end(view - 1) != last {
            return;
        }
        if cx.quorums.fast.is_some() {
            self.skip_unvoted(cx, view..=last, false);
        } else if !self.at(last).has_skipped {
            self.skip(cx, last);
        }
    }

    /// Skip or fallback votes have ended the view before a turn.
    fn end_view(&mut self, cx: &mut Setting<'_>, turn: ViewProof) {
        if turn.view > self.turn.view && cx.rules.broadcasts_certificates {
            cx.steps.push(ReplicaAction::Send(BftMessage::Turn(turn), To::All));
        }
        self.begin(cx, turn);
    }

    fn enter(&mut self, cx: &mut Setting<'_>, view: u32) {
        if view > self.view {
            self.view = view;
            cx.steps.push(ReplicaAction::Wait(view));
        }
    }

    fn begin(&mut self, cx: &mut Setting<'_>, turn: ViewProof) {
        self.high = self.high.max(turn.parent);
        if turn.view <= self.turn.view {
            return;
        }
        let starts_window = cx.rules.window_end(turn.view - 1) < turn.view;
        let follows_skip = turn.parent + 1 < turn.view;
        self.turn = turn;
        self.failures += u32::from(follows_skip && starts_window);
        self.forget_before(turn.view.saturating_sub(VIEWS_KEPT));
        self.enter(cx, turn.view);
        if turn.view >= self.view && (starts_window || !follows_skip) {
            cx.steps.push(ReplicaAction::Lead { turn, is_optimistic: false });
        }
        self.vote(cx, turn.view);
        self.skip_if_broken(cx);
        // Skip votes for this view may have come before it began.
        if self.turn == turn && cx.quorums.fast.is_some() {
            self.on_skips(cx, turn.view);
        }
    }
}

#[cfg(test)]
mod tests;
