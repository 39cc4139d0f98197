//! The number of the semantics in force: the one pair whose meaning the store knows.
//!
//! The number is the format version of the state file and of a snapshot, so a binary refuses a state that
//! it cannot run. Every writer derives the version from the pair, so the two cannot drift apart.

use crate::{Key, Result, StateError, View, Writes};
use althing_protocol::SEMANTICS_FIRST;

impl Key {
    /// The key of the number in force. A state at the first number does not have the key.
    pub fn semantics() -> Self {
        Self::new("sys.meta", b"semantics")
    }
}

impl View {
    /// The number of the semantics that the next entry runs under.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn semantics(&self) -> Result<u32> {
        decode_semantics(self.get(&Key::semantics())?.as_deref())
    }
}

impl Writes {
    /// Sets the number in force. The first number needs no write.
    pub fn put_semantics(&mut self, number: u32) {
        if number > SEMANTICS_FIRST {
            self.put(Key::semantics(), encode_semantics(number));
        }
    }
}

/// The value of [`Key::semantics`] for a number above the first.
pub fn encode_semantics(number: u32) -> [u8; 4] {
    number.to_be_bytes()
}

/// The number that a value of [`Key::semantics`] stands for.
///
/// # Errors
/// When the value is not a number above the first.
pub fn decode_semantics(value: Option<&[u8]>) -> Result<u32> {
    let Some(value) = value else { return Ok(SEMANTICS_FIRST) };
    match value.try_into().map(u32::from_be_bytes) {
        Ok(number) if number > SEMANTICS_FIRST => Ok(number),
        _ => Err(StateError::Corrupt("the number of the semantics is malformed".to_owned())),
    }
}
