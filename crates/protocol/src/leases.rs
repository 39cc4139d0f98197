//! Builders for the `sys/leases.*` instructions, and lease validation.
//!
//! The error texts of this module are part of outcomes, so they are frozen.

use crate::{Error, PublicKey, RequiredGrant, Result, SYS, limits, sys::instruction, v1};

/// The grant that covers all lease instructions. Its path is the lease name.
pub const HOLD: &str = "leases.hold";
/// The grant to list leases.
pub const READ: &str = "leases.read";
/// Event emitted for each key deleted when its lease ends. The data is the holder's 64 hex digits, a space and the key.
pub const KEY_DELETED: &str = "leases.key_deleted";

/// The grant for the lease `name`.
pub fn need(name: &str) -> RequiredGrant {
    RequiredGrant::new(SYS, HOLD).at(name)
}

/// Acquires a lease on a free name.
pub fn acquire(args: &v1::LeaseAcquire) -> v1::Instruction {
    instruction("leases.acquire", args)
}

/// Extends a lease.
pub fn renew(args: &v1::LeaseHeld) -> v1::Instruction {
    instruction("leases.renew", args)
}

/// Releases a lease.
pub fn release(args: &v1::LeaseHeld) -> v1::Instruction {
    instruction("leases.release", args)
}

/// Runs a transaction only while the author holds a lease.
pub fn txn(args: &v1::LeaseTxn) -> v1::Instruction {
    instruction("leases.txn", args)
}

/// # Errors
/// `invalid` if `ttl_us` is out of range.
pub fn check_ttl(ttl_us: u64) -> Result<()> {
    if (limits::LEASE_US_MIN..=limits::LEASE_US_MAX).contains(&ttl_us) {
        return Ok(());
    }
    Err(Error::invalid(format!("ttl of the lease: {} ms, wants 1 s to 24 h", ttl_us / 1_000)))
}

impl v1::Lease {
    /// Creates a lease granted by entry `index` at `now_us`.
    pub fn new(holder: &PublicKey, index: u64, now_us: u64, ttl_us: u64) -> Self {
        let ends_us = now_us.saturating_add(ttl_us);
        Self { holder: holder.0.to_vec(), fence: index, ttl_us, ends_us }
    }

    /// Extends the lease to one TTL after `now_us`.
    pub fn renew(&mut self, now_us: u64) {
        self.ends_us = now_us.saturating_add(self.ttl_us);
    }

    /// Returns why `key` does not hold this lease with `fence` at `now_us`, or `None` if it does.
    pub fn objection(&self, key: &PublicKey, fence: u64, now_us: u64) -> Option<String> {
        if fence != self.fence {
            Some(format!("the lease has the fence {}, not {fence}", self.fence))
        } else if self.holder != key.0 {
            Some("another key holds the lease".to_owned())
        } else {
            (self.ends_us <= now_us).then(|| "the lease has run out".to_owned())
        }
    }
}
