//! The keys of the simulated realm: the same for all seeds.

use althing_protocol::SecretKey;

fn key(kind: u8, number: u64) -> SecretKey {
    let mut seed = [kind; 32];
    seed[..8].copy_from_slice(&number.to_le_bytes());
    SecretKey::from_seed(&seed)
}

/// The key that holds every grant.
pub(crate) fn founder() -> SecretKey {
    key(1, 0)
}

/// Returns a node key. A machine gets a new one each time it joins.
pub(crate) fn node(number: u64) -> SecretKey {
    key(2, number)
}

/// Returns an invitation's secret key.
pub(crate) fn invite(number: u64) -> SecretKey {
    key(3, number)
}

pub(crate) fn worker(number: u64) -> SecretKey {
    key(5, number)
}

pub(crate) fn client(number: u64) -> SecretKey {
    key(4, number)
}
