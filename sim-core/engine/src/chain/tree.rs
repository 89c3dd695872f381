//! The tree of one chain's blocks, which all its nodes share. A proposer has at most one block per slot. Siblings are ordered by their slot
//! and proposer, so nothing depends on the order of insertion.

use super::block::BlockId;
use thiserror::Error;

/// Position of a block in a [`BlockTree`]: a handle, not an identity. Parents come before children.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlockIx(pub u32);

impl BlockIx {
    /// The genesis block of every tree.
    pub const GENESIS: Self = Self(0);

    /// The handle as an index.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// Why a block could not be inserted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum TreeError {
    /// The tree has no such parent. Fetch the parent first.
    #[error("the tree has no parent at position {0}")]
    UnknownParent(u32),
    /// A block must be in a later slot than its parent.
    #[error("block in slot {slot} on a parent in slot {parent_slot}")]
    SlotNotAfterParent {
        /// The block's slot.
        slot: u32,
        /// The parent's slot.
        parent_slot: u32,
    },
    /// The block belongs to another chain.
    #[error("a block of chain {found} in the tree of chain {expected}")]
    OtherChain {
        /// The tree's chain.
        expected: u32,
        /// The block's chain.
        found: u32,
    },
}

#[derive(Clone, Debug)]
struct Node {
    id: BlockId,
    height: u32,
    parent: BlockIx,
    first_child: Option<BlockIx>,
    next_sibling: Option<BlockIx>,
}

/// The tree of one chain's blocks. Cheap links, no allocation while walking.
#[derive(Clone, Debug)]
pub struct BlockTree {
    nodes: Vec<Node>,
}

impl BlockTree {
    /// A tree that holds the genesis block only.
    pub fn new(genesis: BlockId) -> Self {
        let node =
            Node { id: genesis, height: 0, parent: BlockIx::GENESIS, first_child: None, next_sibling: None };
        Self { nodes: vec![node] }
    }

    /// Adds a block under `parent` and returns its handle.
    ///
    /// Siblings are kept in content order, so the tree's shape does not depend on the order of insertion.
    pub fn insert(&mut self, id: BlockId, parent: BlockIx) -> Result<BlockIx, TreeError> {
        let above = self.nodes.get(parent.index()).ok_or(TreeError::UnknownParent(parent.0))?;
        if above.id.chain != id.chain {
            return Err(TreeError::OtherChain { expected: above.id.chain, found: id.chain });
        }
        if id.slot <= above.id.slot {
            return Err(TreeError::SlotNotAfterParent { slot: id.slot, parent_slot: above.id.slot });
        }
        let height = above.height + 1;
        let ix = BlockIx(u32::try_from(self.nodes.len()).expect("fewer than 2^32 blocks"));
        // Find the place among the siblings.
        let mut before = None;
        let mut after = above.first_child;
        while let Some(sibling) = after {
            if self.nodes[sibling.index()].id.tie_key() > id.tie_key() {
                break;
            }
            before = Some(sibling);
            after = self.nodes[sibling.index()].next_sibling;
        }
        self.nodes.push(Node { id, height, parent, first_child: None, next_sibling: after });
        match before {
            Some(sibling) => self.nodes[sibling.index()].next_sibling = Some(ix),
            None => self.nodes[parent.index()].first_child = Some(ix),
        }
        Ok(ix)
    }

    /// Identity of a block.
    pub fn id(&self, ix: BlockIx) -> BlockId {
        self.nodes[ix.index()].id
    }

    /// Height of a block; the genesis has 0.
    pub fn height(&self, ix: BlockIx) -> u32 {
        self.nodes[ix.index()].height
    }

    /// Parent of a block; `None` for the genesis.
    pub fn parent(&self, ix: BlockIx) -> Option<BlockIx> {
        (ix != BlockIx::GENESIS).then(|| self.nodes[ix.index()].parent)
    }

    /// Children of a block, in content order.
    pub fn children(&self, ix: BlockIx) -> impl Iterator<Item = BlockIx> + '_ {
        let mut next = self.nodes[ix.index()].first_child;
        std::iter::from_fn(move || {
            let child = next?;
            next = self.nodes[child.index()].next_sibling;
            Some(child)
        })
    }

    /// Handles given out so far, genesis included: handles are below this.
    pub fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Always false: the genesis is always present.
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// The block itself, its parent, ... down to the genesis.
    pub fn ancestors(&self, ix: BlockIx) -> impl Iterator<Item = BlockIx> + '_ {
        std::iter::successors(Some(ix), move |ix| self.parent(*ix))
    }

    /// Whether `ancestor` is `ix` or above it.
    pub fn is_ancestor(&self, ancestor: BlockIx, ix: BlockIx) -> bool {
        let height = self.height(ancestor);
        self.ancestors(ix).find(|ix| self.height(*ix) <= height) == Some(ancestor)
    }

    /// The ancestor of `ix` (or itself) with the highest slot not after `slot`.
    pub fn ancestor_at_slot(&self, ix: BlockIx, slot: u32) -> BlockIx {
        self.ancestors(ix).find(|ix| self.id(*ix).slot <= slot).unwrap_or(BlockIx::GENESIS)
    }

    /// The latest block that both chains of ancestors contain.
    pub fn common_ancestor(&self, a: BlockIx, b: BlockIx) -> BlockIx {
        let (mut a, mut b) = (a, b);
        while a != b {
            if self.height(a) >= self.height(b) {
                a = self.nodes[a.index()].parent;
            } else {
                b = self.nodes[b.index()].parent;
            }
        }
        a
    }

    /// The chain that ends in `head`, genesis first.
    pub fn canonical_chain(&self, head: BlockIx) -> Vec<BlockIx> {
        let mut chain: Vec<BlockIx> = self.ancestors(head).collect();
        chain.reverse();
        chain
    }
}
