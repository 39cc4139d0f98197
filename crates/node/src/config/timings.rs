//! `[timings]`: election, handover and lease timeouts.

use althing_protocol::{Result, limits::within};
use serde::{Deserialize, Serialize};
use std::time::Duration;

const SECONDS_MAX: u32 = 3_600;
/// Minimum lease TTL. A lease is renewed three times per TTL, and each renewal is a write.
const LEASE_SECONDS_MIN: u32 = 3;
const ELECTION_MS: std::ops::RangeInclusive<u32> = 100..=5_000;

section! {
    /// `[timings]`: election, handover and lease timeouts.
    Timings {
        /// The election timeout. Slow machines need a longer one.
        election_ms: u32 = 250,
        /// How long a voter of higher priority must be healthy before this node hands it the leadership.
        handover_seconds: u32 = 10,
        /// Maximum time before another node takes over this node's single-instance extensions if it fails.
        extension_lease_seconds: u32 = 10,
    }
}

impl Timings {
    pub(super) fn check(&self) -> Result<()> {
        within("timings.election_ms", self.election_ms, ELECTION_MS)?;
        within("timings.handover_seconds", self.handover_seconds, 1..=SECONDS_MAX)?;
        let lease = LEASE_SECONDS_MIN..=SECONDS_MAX;
        within("timings.extension_lease_seconds", self.extension_lease_seconds, lease).map(drop)
    }

    pub(crate) fn election(&self) -> Duration {
        Duration::from_millis(self.election_ms.into())
    }

    pub(crate) fn handover(&self) -> Duration {
        Duration::from_secs(self.handover_seconds.into())
    }

    pub(crate) fn extension_lease(&self) -> Duration {
        Duration::from_secs(self.extension_lease_seconds.into())
    }
}
