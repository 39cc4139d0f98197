//! Gossips member addresses that are not yet in the state.
//!
//! A new or moved member publishes its address through the leader. If the leader does not accept connections, neither
//! can dial the other. A leaderless member therefore includes its address in each poll, and peers relay it in their
//! responses.

use althing_protocol::check_address;
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// Hint lifetime. Hints are resent every second while needed.
const HINT_TTL: Duration = Duration::from_secs(5);

/// Address hints, keyed by member id.
#[derive(Default)]
pub(super) struct Hints {
    /// Hints received directly from the member. Only these are relayed, to prevent loops.
    first_hand: Mutex<BTreeMap<u64, Hint>>,
    passed_on: Mutex<BTreeMap<u64, Hint>>,
}

struct Hint {
    address: String,
    at: Instant,
}

impl Hint {
    fn new(address: &str) -> Option<Self> {
        let is_usable = !address.is_empty() && check_address(address).is_ok();
        is_usable.then(|| Self { address: address.to_owned(), at: Instant::now() })
    }

    fn current(&self) -> Option<String> {
        (self.at.elapsed() < HINT_TTL).then(|| self.address.clone())
    }
}

impl Hints {
    /// Records the address that `member` sent in its poll, if any.
    pub(super) fn told_by(&self, member: u64, address: &str) {
        if let Some(hint) = Hint::new(address) {
            self.first_hand.lock().insert(member, hint);
        }
    }

    pub(super) fn to_pass_on(&self) -> BTreeMap<u64, String> {
        self.first_hand
            .lock()
            .iter()
            .filter_map(|(id, hint)| Some((*id, hint.current()?)))
            .collect()
    }

    pub(super) fn receive(&self, addresses: &BTreeMap<u64, String>) {
        let mut hints = self.passed_on.lock();
        hints.retain(|_, hint| hint.current().is_some());
        hints.extend(addresses.iter().filter_map(|(id, address)| Some((*id, Hint::new(address)?))));
    }

    pub(super) fn address_of(&self, member: u64) -> Option<String> {
        self.passed_on.lock().get(&member)?.current()
    }
}
