//! The active semantics version, the only key that the store itself interprets.
//!
//! It doubles as the format version of the state file and of snapshots, so a binary rejects a state that it cannot run.
//! Every writer derives the format version from the pair, so the two cannot drift apart.

use crate::{Key, Result, StateError, View, Writes};
use althing_protocol::SEMANTICS_FIRST;

impl Key {
    /// The key of the semantics version. It is absent at the first version.
    pub fn semantics() -> Self {
        Self::new("sys.meta", b"semantics")
    }
}

impl View {
    /// The semantics version that the next entry runs under.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn semantics(&self) -> Result<u32> {
        decode_semantics(self.get(&Key::semantics())?.as_deref())
    }
}

impl Writes {
    /// Sets the semantics version. The first version needs no write.
    pub fn put_semantics(&mut self, number: u32) {
        if number > SEMANTICS_FIRST {
            self.put(Key::semantics(), encode_semantics(number));
        }
    }
}

/// Encodes a version above the first as the value of [`Key::semantics`].
pub fn encode_semantics(number: u32) -> [u8; 4] {
    number.to_be_bytes()
}

/// Decodes the version from a value of [`Key::semantics`].
///
/// # Errors
/// When the value is not a version above the first.
pub fn decode_semantics(value: Option<&[u8]>) -> Result<u32> {
    let Some(value) = value else { return Ok(SEMANTICS_FIRST) };
    match value.try_into().map(u32::from_be_bytes) {
        Ok(number) if number > SEMANTICS_FIRST => Ok(number),
        _ => Err(StateError::Corrupt("the number of the semantics is malformed".to_owned())),
    }
}
