//! Hash chains and other values derived from log entries.

use crate::{Hash, RealmId};
use blake3::{
    Hasher,
    hazmat::{ContextKey, HasherExt, hash_derive_key_context},
};
use std::sync::LazyLock;

/// A context of BLAKE3's key derivation mode, hashed once instead of for every entry.
type Domain = LazyLock<ContextKey>;

static ENTRY_CHAIN: Domain = LazyLock::new(|| hash_derive_key_context("althing entry chain v1"));
static RESULT_CHAIN: Domain = LazyLock::new(|| hash_derive_key_context("althing result chain v1"));
static REALM_ID: Domain = LazyLock::new(|| hash_derive_key_context("althing realm id v1"));
static ACTOR_CHAIN: Domain = LazyLock::new(|| hash_derive_key_context("althing actor chain v1"));
static SEED: Domain = LazyLock::new(|| hash_derive_key_context("althing instruction seed v1"));

/// The realm's id: the hash of its encoded genesis.
pub fn realm_id(genesis: &[u8]) -> RealmId {
    RealmId(*Hasher::new_from_context_key(&REALM_ID).update(genesis).finalize().as_bytes())
}

/// Extends the entry chain by hashing `previous`, the index and the entry's stored bytes.
pub fn next_entry_chain(previous: &Hash, index: u64, entry: &[u8]) -> Hash {
    link(&ENTRY_CHAIN, previous, index, entry)
}

/// Extends the result chain by hashing `previous`, the index and the encoded [`Result`](crate::v1::Result).
pub fn next_result_chain(previous: &Hash, index: u64, result: &[u8]) -> Hash {
    link(&RESULT_CHAIN, previous, index, result)
}

/// The initial value of an actor's step chain, derived from its id.
pub fn actor_chain_start(actor: &str) -> Hash {
    Hash(*Hasher::new_from_context_key(&ACTOR_CHAIN).update(actor.as_bytes()).finalize().as_bytes())
}

/// Extends an actor's step chain by hashing `previous` and the stored [`ActorStep`](crate::v1::ActorStep).
pub fn next_actor_chain(previous: &Hash, step: &[u8]) -> Hash {
    let hash =
        Hasher::new_from_context_key(&ACTOR_CHAIN).update(&previous.0).update(step).finalize();
    Hash(*hash.as_bytes())
}

/// Derives the random seed for the instruction at `position` in an entry.
pub fn entry_seed(seed: &[u8], index: u64, position: u32) -> [u8; 32] {
    *Hasher::new_from_context_key(&SEED)
        .update(&index.to_le_bytes())
        .update(&position.to_le_bytes())
        .update(seed)
        .finalize()
        .as_bytes()
}

fn link(domain: &Domain, previous: &Hash, index: u64, bytes: &[u8]) -> Hash {
    let hash = Hasher::new_from_context_key(domain)
        .update(&previous.0)
        .update(&index.to_le_bytes())
        .update(bytes)
        .finalize();
    Hash(*hash.as_bytes())
}
