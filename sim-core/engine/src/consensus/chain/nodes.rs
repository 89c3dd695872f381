//! What each node of a chain remembers between events, and how it behaves.

use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::{GENESIS, Ledger};
use sim_model::consensus::behaviour::Behaviour;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::kernel::time::SimTime;

/// A node counts as behind while a block of at most this many slots ago still waits for its parent.
const BEHIND_SLOTS: u32 = 8;

#[derive(Clone, Debug)]
struct State {
    /// The block it builds on, as of its last fork choice.
    head: BlockIx,
    /// Its latest final block.
    root: BlockIx,
    /// Blocks that wait for their parent, another state or their blobs, in the order of arrival.
    waiting: Vec<BlockIx>,
    /// The number of items that it has created.
    items: u32,
    is_down: bool,
    /// After an outage, it only listens until this time.
    quiet_until: Option<SimTime>,
}

/// The nodes of a chain.
#[derive(Clone, Debug)]
pub(in crate::consensus) struct Nodes {
    states: Vec<State>,
    usual_behaviour: Behaviour,
    /// The nodes that have a behaviour of their own. Large runs consult this for every item, so it is sparse.
    behaviours: SortedMap<NodeId, Behaviour>,
    /// A slot after the end of the last partition. Handlers never read it.
    healed: Option<SimTime>,
}

impl Nodes {
    pub fn new(count: u32) -> Self {
        let fresh = State {
            head: GENESIS,
            root: GENESIS,
            waiting: Vec::new(),
            items: 0,
            is_down: false,
            quiet_until: None,
        };
        Self {
            states: vec![fresh; count as usize],
            usual_behaviour: Behaviour::default(),
            behaviours: SortedMap::new(),
            healed: None,
        }
    }

    pub fn count(&self) -> usize {
        self.states.len()
    }

    pub fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.states.len() as u32).map(NodeId)
    }

    #[inline]
    pub fn behaviour(&self, node: NodeId) -> Behaviour {
        *self.behaviours.get(&node).unwrap_or(&self.usual_behaviour)
    }

    pub fn set_behaviour(&mut self, node: NodeId, behaviour: Behaviour) {
        self.behaviours.insert(node, behaviour);
    }

    /// Sets the behaviour of the nodes that have none of their own.
    pub fn set_usual_behaviour(&mut self, behaviour: Behaviour) {
        self.usual_behaviour = behaviour;
    }

    pub fn head(&self, node: NodeId) -> BlockIx {
        self.states[node.index()].head
    }

    pub fn set_head(&mut self, node: NodeId, head: BlockIx) {
        self.states[node.index()].head = head;
    }

    pub fn root(&self, node: NodeId) -> BlockIx {
        self.states[node.index()].root
    }

    /// A block is final for a node. It becomes the node's root, unless a later one is.
    pub fn on_final(&mut self, ledger: &Ledger, node: NodeId, block: BlockIx) {
        let root = &mut self.states[node.index()].root;
        if ledger.id(block).slot > ledger.id(*root).slot {
            *root = block;
        }
    }

    pub fn waiting(&self, node: NodeId) -> &[BlockIx] {
        &self.states[node.index()].waiting
    }

    pub fn wait(&mut self, node: NodeId, ix: BlockIx) {
        self.states[node.index()].waiting.push(ix);
    }

    pub fn stop_waiting(&mut self, node: NodeId, ix: BlockIx) {
        let waiting = &mut self.states[node.index()].waiting;
        if let Some(place) = waiting.iter().position(|other| *other == ix) {
            waiting.remove(place);
        }
    }

    /// The sequence number of a node's next item. It includes the chain, because several chains create items at one node.
    pub fn next_item(&mut self, node: NodeId, chain: u32) -> u32 {
        let items = &mut self.states[node.index()].items;
        *items += 1;
        *items << 8 | (chain & 0xff)
    }

    pub fn is_down(&self, node: NodeId) -> bool {
        self.states[node.index()].is_down
    }

    pub fn fail(&mut self, node: NodeId) {
        self.states[node.index()].is_down = true;
    }

    pub fn recover(&mut self, node: NodeId, quiet_until: SimTime) {
        let state = &mut self.states[node.index()];
        (state.is_down, state.quiet_until) = (false, Some(quiet_until));
    }

    pub fn heal(&mut self, settled: SimTime) {
        self.healed = Some(settled);
    }

    /// The time from which a node takes part: the start of the run, or the end of its listening after an outage.
    pub fn active_since(&self, node: NodeId) -> SimTime {
        self.states[node.index()].quiet_until.unwrap_or(SimTime::ZERO)
    }

    /// Whether a node is still listening after an outage, or has blocks whose ancestors it lacks.
    pub fn is_behind(&self, ledger: &Ledger, node: NodeId, now: SimTime, slot: u32) -> bool {
        let state = &self.states[node.index()];
        let Some(quiet_until) = state.quiet_until else { return false };
        // A block at or below the finalised slot is stale.
        let oldest = slot.saturating_sub(BEHIND_SLOTS).max(ledger.id(state.root).slot + 1);
        now < quiet_until || state.waiting.iter().any(|ix| ledger.id(*ix).slot >= oldest)
    }

    // The methods below read the state of all nodes, so they serve results, and handlers never call them.

    /// When the node that returned last, from an outage or a partition, had listened for a slot.
    pub fn last_return(&self) -> Option<SimTime> {
        self.states.iter().filter_map(|state| state.quiet_until).max().max(self.healed)
    }

    /// Whether two nodes have finalised conflicting blocks.
    pub fn have_conflicting_finality(&self, ledger: &Ledger) -> bool {
        let (latest, roots) = (self.latest_final(ledger), self.states.iter().map(|state| state.root));
        roots.collect::<SortedSet<_>>().into_iter().any(|root| !ledger.tree.is_ancestor(root, latest))
    }

    /// The block of the highest slot that is final at some node.
    pub fn latest_final(&self, ledger: &Ledger) -> BlockIx {
        self.states.iter().map(|state| state.root).max_by_key(|root| ledger.id(*root).slot).unwrap_or(GENESIS)
    }

    /// The stake that follows each head, over the nodes that are up; over all nodes if no stake is up.
    pub fn stake_by_head(&self, schedule: &Schedule) -> SortedMap<BlockIx, u64> {
        let nodes = || self.states.iter().zip(self.ids().map(|node| schedule.stake(node)));
        let all_down = nodes().all(|(state, stake)| state.is_down || stake == 0);
        let mut stakes = SortedMap::new();
        for (state, stake) in nodes().filter(|(state, _)| all_down || !state.is_down) {
            *stakes.entry(state.head).or_default() += stake;
        }
        stakes
    }

    /// From the latest final block, follows the child with the most stake behind it, as long as no more stake has stayed
    /// at its parent. This is LMD-GHOST with each node's head as its latest message.
    pub fn majority_head(&self, ledger: &Ledger, schedule: &Schedule) -> BlockIx {
        let (tree, heads) = (&ledger.tree, self.stake_by_head(schedule));
        let mut head = self.latest_final(ledger);
        let mut behind: SortedMap<BlockIx, u64> = SortedMap::new();
        for (tip, stake) in &heads {
            for ix in tree.ancestors(*tip).take_while(|ix| *ix > head) {
                *behind.entry(ix).or_default() += stake;
            }
        }
        loop {
            let children = tree.children(head).filter_map(|child| Some((child, *behind.get(&child)?)));
            // Children are in content order, and the first of equals wins.
            match children.reduce(|best, next| if next.1 > best.1 { next } else { best }) {
                Some((child, stake)) if stake >= heads.get(&head).copied().unwrap_or(0) => head = child,
                _ => return head,
            }
        }
    }
}
