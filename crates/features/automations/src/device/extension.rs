//! The stored demands of extensions, and the limits on changing them.

use super::{Assessed, Device, Position, validity::Validity};
use althing_extensions::Epoch;
use althing_mqtt::Command;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A renewal this soon after the last one is not worth a write.
const RENEWAL_GAP_MS: u64 = 1_000;

/// An extension's last demand on a device. Its field names must not change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct ExtensionDemand {
    /// `None` once it is withdrawn.
    pub(super) position: Option<Position>,
    /// The series that must have fresh values.
    pub(super) based_on: BTreeSet<String>,
    /// When the demand last changed.
    pub(super) since_ms: u64,
    pub(super) renewed_ms: u64,
    /// The expiry, which does not apply to the safe state.
    pub(super) until_ms: u64,
    /// Whether a sensor has failed since the last renewal. The extension must see its next value first.
    pub(super) needs_renewal: bool,
    pub(super) epoch: Epoch,
    /// The extension's public key, which must keep its grant.
    pub(super) key: String,
    /// A copy, so that the device can still be switched back if its input is removed.
    pub(super) command: Command,
}

/// The device was switched too often, and accepts only demands for its safe state.
#[derive(Debug, PartialEq)]
pub(super) struct Resting;

impl Device {
    /// Stores or renews the demand of `extension`.
    pub(super) fn take_demand(
        &mut self,
        extension: &str,
        mut new: ExtensionDemand,
    ) -> Result<(), Resting> {
        let is_safe = new.position.is_some_and(|position| self.is_safe(position));
        let is_resting = self.rests_until_ms.is_some();
        if is_resting && !is_safe {
            return Err(Resting);
        }
        match self.extensions.get(extension) {
            None if new.position.is_none() => return Ok(()),
            Some(old)
                if old.position == new.position && (is_resting || old.based_on == new.based_on) =>
            {
                let is_early = new.renewed_ms < old.renewed_ms + RENEWAL_GAP_MS
                    && new.until_ms.abs_diff(old.until_ms) < RENEWAL_GAP_MS;
                let is_intact = old.epoch == new.epoch && old.key == new.key && !old.needs_renewal;
                if is_intact && (is_safe || is_early) {
                    return Ok(());
                }
                new.since_ms = old.since_ms;
            }
            // Count here, because the leader's polls would miss most changes of a flood.
            _ => self.count_switching(new.renewed_ms),
        }
        self.extensions.insert(extension.to_owned(), new);
        Ok(())
    }

    /// Suspends the demands whose sensors have failed, until they are renewed.
    pub(super) fn suspend_stale<'a>(&mut self, demands: impl Iterator<Item = &'a Assessed>) {
        for stale in demands.filter(|it| it.validity == Validity::Stale && it.until_ms.is_some()) {
            if let Some(stored) = self.extensions.get_mut(&stale.extension) {
                stored.needs_renewal = true;
            }
        }
    }

    /// Deletes the demands that have ended, once the device has confirmed its safe state.
    pub(super) fn forget_lapsed<'a>(&mut self, demands: impl Iterator<Item = &'a Assessed>) {
        let is_reached = |safe| self.position() == Some(safe) && self.confirmed_ms.is_some();
        // While the device rests, its problem must keep naming the extensions.
        if self.safe.position().is_none_or(is_reached) && self.rests_until_ms.is_none() {
            for lapsed in demands.filter(|demand| demand.has_lapsed()) {
                self.extensions.remove(&lapsed.extension);
            }
        }
    }

    pub(crate) fn remembered_command(&self) -> Option<&Command> {
        self.extensions.values().map(|demand| &demand.command).next()
    }
}
