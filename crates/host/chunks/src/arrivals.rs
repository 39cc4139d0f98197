//! The parts that are on their way to this node, so that a put and a repair never both transfer the same one.

use crate::Part;
use parking_lot::Mutex;
use std::collections::HashSet;
use tokio::sync::Notify;

#[derive(Default)]
pub(crate) struct Arrivals {
    parts: Mutex<HashSet<Part>>,
    ended: Notify,
}

/// Keeps others from transferring its parts.
pub(crate) struct Claim<'a> {
    arrivals: &'a Arrivals,
    parts: Vec<Part>,
    /// Whether another transfer came first. It may have stored some of the parts.
    pub(crate) has_waited: bool,
}

impl Arrivals {
    /// Waits until none of `parts` is on its way. They are claimed all at once, so two claims cannot block each other.
    pub(crate) async fn claim(&self, parts: Vec<Part>) -> Claim<'_> {
        let mut has_waited = false;
        loop {
            let ended = self.ended.notified();
            if self.try_claim(&parts) {
                return Claim { arrivals: self, parts, has_waited };
            }
            has_waited = true;
            ended.await;
        }
    }

    fn try_claim(&self, parts: &[Part]) -> bool {
        let mut arriving = self.parts.lock();
        let are_free = !parts.iter().any(|part| arriving.contains(part));
        if are_free {
            arriving.extend(parts);
        }
        are_free
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let mut arriving = self.arrivals.parts.lock();
        for part in &self.parts {
            arriving.remove(part);
        }
        self.arrivals.ended.notify_waiters();
    }
}
