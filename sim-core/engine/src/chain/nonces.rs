//! The next nonce of every sender after a block. It duplicates the state's, to avoid a lookup by address.

use std::sync::Arc;

/// Senders in a piece that the lists of several blocks share.
const PIECE: usize = 256;

/// Next nonces by sender's number. Cheap to clone: a block's list shares with its parent's what did not change.
#[derive(Clone, Default)]
pub(crate) struct Nonces(Vec<Arc<[u32; PIECE]>>);

impl Nonces {
    /// The next nonce of a sender; 0 for one that has sent nothing.
    pub(crate) fn get(&self, sender: u32) -> u64 {
        self.0.get(sender as usize / PIECE).map_or(0, |piece| piece[sender as usize % PIECE].into())
    }

    /// Records that a sender's transaction with this nonce is included.
    pub(crate) fn include(&mut self, sender: u32, nonce: u64) {
        let piece = sender as usize / PIECE;
        if self.0.len() <= piece {
            self.0.resize(piece + 1, Arc::new([0; PIECE]));
        }
        Arc::make_mut(&mut self.0[piece])[sender as usize % PIECE] = nonce as u32 + 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_does_not_see_what_another_includes() {
        let mut parent = Nonces::default();
        parent.include(700, 0);
        let mut child = parent.clone();
        child.include(700, 1);
        child.include(3, 0);
        assert_eq!([700, 3, 701, 9_999].map(|sender| parent.get(sender)), [1, 0, 0, 0]);
        assert_eq!([700, 3, 701, 9_999].map(|sender| child.get(sender)), [2, 1, 0, 0]);
    }
}
