//! Activity counters, reset when the node starts.

use std::sync::atomic::{AtomicU64, Ordering};

/// A number that only grows.
#[derive(Default)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Increases the number.
    pub fn add(&self, amount: u64) {
        self.0.fetch_add(amount, Ordering::Relaxed);
    }
}

macro_rules! counters {
    ($($name:ident: $help:literal,)*) => {
        /// The counters of one node.
        #[derive(Default)]
        pub struct Counters {
            $(#[doc = $help] pub $name: Counter,)*
        }

        impl Counters {
            /// Name, help text and value of each counter.
            pub fn all(&self) -> Vec<(&'static str, &'static str, u64)> {
                vec![$((stringify!($name), $help, self.$name.0.load(Ordering::Relaxed)),)*]
            }
        }
    };
}

counters! {
    put_bytes: "Bytes received by puts",
    shared_bytes: "Bytes of puts that were already stored",
    stored_bytes: "Bytes of chunks that this node wrote",
    read_bytes: "Bytes of originals that were read",
    decoded_bytes: "Bytes of chunks that were decoded for those reads",
    peer_sent_bytes: "Bytes sent to other nodes",
    peer_received_bytes: "Bytes received from other nodes",
    mended_chunks: "Missing or damaged chunks that other nodes replaced",
    repaired_bytes: "Bytes of chunks from which repairs and moves made copies and shards",
    surplus_parts: "Copies and shards that were deleted because other members keep their chunks",
    freed_bytes: "Bytes of chunks that collections deleted",
    placement_decisions: "Decisions of placement programs",
    placement_warnings: "Decisions that fell back to the default",
    chain_runs: "Runs of a chain of transforms",
    cache_hits: "Reads that reused the result of another read",
}
