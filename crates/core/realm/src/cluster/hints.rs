//! Addresses that the state does not have yet.
//!
//! A member that has joined or moved reports its address through the leader. If the leader does not listen, neither can
//! dial the other. So a member without a leader tells its address in each poll, and the others pass it on in their answers.

use althing_protocol::check_address;
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// A hint is repeated every second for as long as it is needed.
const KEPT_FOR: Duration = Duration::from_secs(5);

/// By member.
#[derive(Default)]
pub(super) struct Hints {
    /// Only these are passed on, so that no hint circles for ever.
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
        (self.at.elapsed() < KEPT_FOR).then(|| self.address.clone())
    }
}

impl Hints {
    /// Notes the address in a poll of `member`, if there is one.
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
