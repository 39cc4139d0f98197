//! The `sys/people.*` instructions: devices that sign for a person.
//!
//! A person is a key, and holds grants like any other. That key is also the person's first device. Each further device
//! has its own key, and what it signs runs as the person. So a device can be signed out, even the first, and the person
//! keeps everything.
//!
//! The error texts of this module are part of outcomes.

use crate::{Error, PublicKey, RequiredGrant, Result, SecretKey, is_prefix, sys::instruction, v1};
use ed25519_zebra::{Signature, VerificationKey};

/// The method that adds a device.
pub const ADD_DEVICE: &str = "people.add_device";
/// The method that ends a device.
pub const SIGN_OUT: &str = "people.sign_out";
/// Followed by a person's key: a JSON object whose `title` is the name that contracts get.
pub const TITLES: &str = "/.althing/nodes/titles/people/";

const PROOF_DOMAIN: &[u8] = b"althing device v1\0";
/// No limited device reaches the realm's settings, even if its person is an owner.
const RESERVED: &[u8] = b"/.althing";

/// Adds a device.
pub fn add_device(args: &v1::DeviceAdd) -> v1::Instruction {
    instruction(ADD_DEVICE, args)
}

/// Ends the device with `key`, for good.
pub fn sign_out(key: &PublicKey) -> v1::Instruction {
    instruction(SIGN_OUT, &v1::DeviceKey { key: key.0.to_vec() })
}

impl v1::DeviceAdd {
    /// A device with all the rights of `person`.
    pub fn new(key: &SecretKey, person: &PublicKey, name: &str) -> Self {
        Self {
            key: key.public().0.to_vec(),
            person: person.0.to_vec(),
            name: name.to_owned(),
            proof: key.sign(&[PROOF_DOMAIN, person.as_bytes()].concat()).to_vec(),
            ..Self::default()
        }
    }

    /// Checks that the holder of the key has agreed.
    ///
    /// # Errors
    /// `invalid`.
    pub fn check_proof(&self) -> Result<()> {
        let key = VerificationKey::try_from(self.key.as_slice()).ok();
        let proof = <[u8; 64]>::try_from(self.proof.as_slice()).ok().map(Signature::from);
        let message = [PROOF_DOMAIN, &self.person].concat();
        if key.zip(proof).is_some_and(|(key, proof)| key.verify(&proof, &message).is_ok()) {
            return Ok(());
        }
        Err(Error::invalid("proof of the device: is not its key's signature over the person"))
    }
}

impl v1::Device {
    /// Whether the device may still sign at `now_us`.
    pub fn is_live(&self, now_us: u64) -> bool {
        !self.is_signed_out && (!self.is_code() || now_us < self.code_ends_us)
    }

    /// Whether the device only serves to add another.
    pub fn is_code(&self) -> bool {
        self.code_ends_us != 0
    }

    /// Whether the device has all the rights of its person.
    pub fn is_full(&self) -> bool {
        self.limits.is_empty() && !self.is_code()
    }

    /// Whether the device may use `need`, if its person may.
    pub fn reaches(&self, need: &RequiredGrant) -> bool {
        let is_within_limits =
            || !is_prefix(RESERVED, &need.path) && self.limits.iter().any(|it| it.covers(need));
        self.is_full() || (!self.is_code() && is_within_limits())
    }
}
