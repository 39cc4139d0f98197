//! Remembers the chunks that were last read in part, because a player or a database asks for the next range soon.

use althing_operations::memory::{BUDGET, Share};
use althing_protocol::Hash;
use bytes::Bytes;
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

const CHUNKS_MAX: usize = 16;
/// The cache takes at most one of this many parts of the budget.
const PARTS_OF_BUDGET: usize = 8;
/// After this time, a chunk is read from its disk again.
const AGE_MAX: Duration = Duration::from_secs(10);

/// The oldest first.
#[derive(Default)]
pub(crate) struct DecodedChunks(Mutex<VecDeque<Decoded>>);

struct Decoded {
    name: Hash,
    plain: Bytes,
    at: Instant,
    _share: Share,
}

impl DecodedChunks {
    pub(crate) fn get(&self, name: Hash) -> Option<Bytes> {
        let mut chunks = self.0.lock();
        chunks.retain(|chunk| chunk.at.elapsed() < AGE_MAX);
        chunks.iter().find(|chunk| chunk.name == name).map(|chunk| chunk.plain.clone())
    }

    pub(crate) fn keep(&self, name: Hash, plain: Bytes) {
        let Some(share) = BUDGET.take_spare(plain.len()) else { return };
        let mut chunks = self.0.lock();
        chunks.retain(|chunk| chunk.name != name);
        chunks.push_back(Decoded { name, plain, at: Instant::now(), _share: share });
        let bytes =
            |chunks: &VecDeque<Decoded>| chunks.iter().map(|it| it.plain.len()).sum::<usize>();
        while chunks.len() > CHUNKS_MAX || bytes(&chunks) > BUDGET.bytes() / PARTS_OF_BUDGET {
            chunks.pop_front();
        }
    }
}
