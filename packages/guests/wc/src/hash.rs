//! Incremental BLAKE3 hashing across contract calls.
//!
//! A `blake3::Hasher` cannot be stored. But the hash is a binary tree, and a block whose size is a power of
//! two is one of its subtrees. So the state between two blocks is the hashes of the complete subtrees: one
//! for each set bit in the number of blocks.

use blake3::{
    Hash, Hasher,
    hazmat::{ChainingValue, HasherExt, Mode, merge_subtrees_non_root, merge_subtrees_root},
};
use serde::{Deserialize, Serialize};

/// The size of each block but the last.
pub(crate) const BLOCK_BYTES: u64 = 64 << 10;

/// The complete subtrees so far, the largest first.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Subtrees(Vec<ChainingValue>);

impl Subtrees {
    /// Adds a non-final block at `offset`. The final block must go to `finish`, which computes the root.
    pub(crate) fn push(&mut self, offset: u64, block: &[u8]) {
        let merges = (offset / BLOCK_BYTES).trailing_ones() as usize;
        let merged = join(&self.0.split_off(self.0.len() - merges), subtree(offset, block));
        self.0.push(merged);
    }

    /// Adds the final block and returns the root hash.
    pub(crate) fn finish(&self, offset: u64, block: &[u8]) -> Hash {
        match self.0.split_first() {
            Some((left, rest)) => {
                merge_subtrees_root(left, &join(rest, subtree(offset, block)), Mode::Hash)
            }
            None => blake3::hash(block),
        }
    }
}

fn subtree(offset: u64, block: &[u8]) -> ChainingValue {
    Hasher::new().set_input_offset(offset).update(block).finalize_non_root()
}

/// Merges `last` with the subtrees on its left, the nearest first.
fn join(lefts: &[ChainingValue], last: ChainingValue) -> ChainingValue {
    lefts.iter().rfold(last, |right, left| merge_subtrees_non_root(left, &right, Mode::Hash))
}
