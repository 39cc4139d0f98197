//! Tracks how promptly each member responds, so that a silent member costs one timeout rather than one per chunk.

use althing_protocol::{Hash, Kind, Result};
use parking_lot::Mutex;
use std::{collections::HashMap, time::Duration};
use tokio::time::Instant;

/// Base delay before a read hedges to other members. [`SLOWDOWN_MAX`] times the member's last fetch time is added.
const READ_PATIENCE: Duration = Duration::from_millis(500);
const SLOWDOWN_MAX: u32 = 4;
/// A put picks a substitute for a member after this long without progress.
const WRITE_PATIENCE: Duration = Duration::from_secs(3);
/// Shorter write timeout for members already suspected to be offline.
const SUSPECT_PATIENCE: Duration = Duration::from_millis(50);

/// How each member has answered lately.
#[derive(Default)]
pub struct Pulses(Mutex<HashMap<u64, Pulse>>);

#[derive(Clone, Copy, Default)]
struct Pulse {
    /// Whether the member timed out or was unreachable, and has not responded since.
    is_suspect: bool,
    last_fetch: Duration,
    send_advanced: Option<Instant>,
}

impl Pulses {
    fn with<T>(&self, member: u64, work: impl FnOnce(&mut Pulse) -> T) -> T {
        work(self.0.lock().entry(member).or_default())
    }

    /// Whether `member` should be asked last.
    pub fn is_suspect(&self, member: u64) -> bool {
        self.with(member, |pulse| pulse.is_suspect)
    }

    pub(crate) fn suspect(&self, member: u64) {
        self.with(member, |pulse| pulse.is_suspect = true);
    }

    /// Records a request's outcome. A rejection still shows that the member is reachable.
    pub fn note<T>(&self, member: u64, outcome: &Result<T>) {
        let is_away = outcome.as_ref().is_err_and(|error| error.kind == Kind::Unavailable);
        self.with(member, |pulse| pulse.is_suspect = is_away);
    }

    pub(crate) fn fetched(&self, member: u64, took: Duration) {
        self.with(member, |pulse| pulse.last_fetch = took);
    }

    pub(crate) fn send_advanced(&self, member: u64) {
        self.with(member, |pulse| {
            (pulse.is_suspect, pulse.send_advanced) = (false, Some(Instant::now()));
        });
    }

    /// Ranks `member` as a source for chunk `name`; lowest wins. The last fetch time is scaled by a per-chunk factor of
    /// 1 to 5, which spreads reads over similarly fast members and avoids slow ones.
    pub(crate) fn rank(&self, member: u64, name: Hash) -> Duration {
        self.with(member, |pulse| pulse.last_fetch) * (64 + u32::from(name.0[member as usize % 32]))
    }

    /// The deadline for a read request sent now.
    pub(crate) fn read_deadline(&self, member: u64) -> Instant {
        Instant::now() + self.with(member, |pulse| READ_PATIENCE + SLOWDOWN_MAX * pulse.last_fetch)
    }

    /// The deadline for a send started at `begun`. On a slow link, any progress extends it.
    pub(crate) fn write_deadline(&self, member: u64, begun: Instant) -> Instant {
        self.with(member, |pulse| match pulse.is_suspect {
            true => begun + SUSPECT_PATIENCE,
            false => pulse.send_advanced.map_or(begun, |last| last.max(begun)) + WRITE_PATIENCE,
        })
    }
}

/// Waits until `deadline`. Without a deadline, waits for ever.
pub(crate) async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Error;

    #[test]
    fn unresponsive_member_times_out_once_and_slow_member_gets_a_longer_deadline() {
        let pulses = Pulses::default();
        let begun = Instant::now();
        assert_eq!(pulses.write_deadline(1, begun), begun + WRITE_PATIENCE);
        pulses.note::<()>(1, &Err(Error::unavailable("silent")));
        assert_eq!(pulses.write_deadline(1, begun), begun + SUSPECT_PATIENCE);
        pulses.note::<()>(1, &Err(Error::exhausted("full")));
        assert!(!pulses.is_suspect(1));

        let later = Instant::now();
        pulses.suspect(1);
        pulses.send_advanced(1);
        assert!(pulses.write_deadline(1, begun) >= later + WRITE_PATIENCE);
        let slow = Duration::from_secs(60);
        pulses.fetched(1, slow);
        assert!(pulses.read_deadline(1) >= later + READ_PATIENCE + SLOWDOWN_MAX * slow);
        assert!(pulses.read_deadline(2) <= Instant::now() + READ_PATIENCE);
    }
}
