//! Whose rights a signature uses. A key without a row signs for itself.

use super::GrantTable;
use crate::Halt;
use althing_protocol::{Error, PublicKey, RequiredGrant, Result, v1};
use std::sync::Arc;

impl GrantTable {
    /// The row of the device `key`, even if it has ended. A person's first device has one only once it is signed out.
    pub fn device(&self, key: &PublicKey) -> Option<&v1::Device> {
        self.devices.get(key).map(Arc::as_ref)
    }

    /// All rows, with their keys.
    pub fn devices(&self) -> impl Iterator<Item = (&PublicKey, &v1::Device)> {
        self.devices.iter().map(|(key, device)| (key, device.as_ref()))
    }

    /// The rows of the devices of `person`.
    pub fn devices_of(&self, person: PublicKey) -> impl Iterator<Item = (&PublicKey, &v1::Device)> {
        self.devices().filter(move |(_, device)| device.person == person.0)
    }

    /// The key as which `signer` acts, or has acted.
    pub fn person_of(&self, signer: &PublicKey) -> PublicKey {
        let person = self.device(signer).map(|device| device.person.as_slice());
        person.and_then(|person| PublicKey::try_from(person).ok()).unwrap_or(*signer)
    }

    /// Whether `signer` may still sign at `now_us`.
    pub fn is_signed_in(&self, signer: &PublicKey, now_us: u64) -> bool {
        self.device(signer).is_none_or(|device| device.is_live(now_us))
    }

    /// Whether `person` has a device with all rights.
    pub(super) fn can_sign(&self, person: &PublicKey) -> bool {
        self.device(person).is_none()
            || self.devices_of(*person).any(|(_, it)| it.is_full() && !it.is_signed_out)
    }

    /// Whether `key` has a grant or a role of its own, even an expired one.
    pub(crate) fn mentions(&self, key: &PublicKey) -> bool {
        self.by_key.contains_key(key) || self.roles.contains_key(key)
    }

    pub(crate) fn set_device(&mut self, device: v1::Device) -> Result<(), Halt> {
        let key = PublicKey::try_from(device.key.as_slice())
            .map_err(|_| Halt::new("state: the key of a device is malformed"))?;
        self.devices.insert(key, Arc::new(device));
        Ok(())
    }

    pub(crate) fn forget_device(&mut self, key: &PublicKey) {
        self.devices.remove(key);
    }
}

/// Checks the limits of `device`. Its person's grants are checked apart.
pub(crate) fn check_reach(device: &v1::Device, need: &RequiredGrant) -> Result<()> {
    if device.reaches(need) {
        return Ok(());
    }
    let RequiredGrant { program, method, .. } = need;
    Err(Error::denied(format!(
        "device {}: may not use {program}/{method} there; use a device with all its person's rights",
        device.name
    )))
}
