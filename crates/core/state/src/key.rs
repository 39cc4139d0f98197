//! Keys: a keyspace, a zero byte, and the key within it.

use smallvec::SmallVec;
use std::{borrow::Borrow, fmt};

/// The longest name of a keyspace, in bytes. A name is a program's id with an optional suffix.
pub const KEYSPACE_BYTES_MAX: usize = 128;

/// Keys up to this length are stored inline. This covers most keys, including the session keys that every entry writes.
const INLINE_BYTES: usize = 56;

/// `keyspace ‖ 0 ‖ key`, ordered bytewise.
///
/// A keyspace's name has no zero byte, so a keyspace is a contiguous range, and no key of one
/// keyspace can be read as a key of another.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key(SmallVec<u8, INLINE_BYTES>);

impl Key {
    /// Creates a key in `keyspace`. Its length is only checked on write.
    ///
    /// # Panics
    /// When `keyspace` is empty, has a zero byte or is longer than [`KEYSPACE_BYTES_MAX`]: names
    /// of keyspaces come from checked program ids, never from a guest.
    #[inline]
    pub fn new(keyspace: &str, key: &[u8]) -> Self {
        let name = keyspace.as_bytes();
        assert!(
            !name.is_empty() && name.len() <= KEYSPACE_BYTES_MAX && !name.contains(&0),
            "keyspace {keyspace:?}: wants 1 to {KEYSPACE_BYTES_MAX} bytes, none of them zero"
        );
        let length = name.len() + 1 + key.len();
        if length > INLINE_BYTES {
            return Self(SmallVec::from_vec([name, &[0], key].concat()));
        }
        let mut bytes = [0; INLINE_BYTES];
        bytes[..name.len()].copy_from_slice(name);
        bytes[name.len() + 1..length].copy_from_slice(key);
        let mut bytes = SmallVec::from(bytes);
        bytes.truncate(length);
        Self(bytes)
    }

    /// Parses a stored key, returning `None` if it is malformed.
    pub(crate) fn from_stored(bytes: &[u8]) -> Option<Self> {
        let end = bytes.iter().take(KEYSPACE_BYTES_MAX + 1).position(|b| *b == 0)?;
        let named = end > 0 && std::str::from_utf8(&bytes[..end]).is_ok();
        named.then(|| Self(SmallVec::from(bytes)))
    }

    /// The keyspace's name.
    pub fn keyspace(&self) -> &str {
        let Ok(name) = std::str::from_utf8(&self.0[..self.separator()]) else {
            unreachable!("a key begins with a string")
        };
        name
    }

    /// The key within its keyspace.
    pub fn key(&self) -> &[u8] {
        &self.0[self.separator() + 1..]
    }

    /// The keyspace, the zero byte and the key, as they are ordered and stored.
    #[inline]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    fn separator(&self) -> usize {
        let Some(end) = self.0.iter().position(|b| *b == 0) else {
            unreachable!("a key has a separator")
        };
        end
    }
}

/// Escapes and truncates a key for use in messages.
pub(crate) fn shown(bytes: &[u8]) -> String {
    match bytes.split_at_checked(64) {
        Some((start, rest)) if !rest.is_empty() => format!("\"{}...\"", start.escape_ascii()),
        _ => format!("\"{}\"", bytes.escape_ascii()),
    }
}

impl Borrow<[u8]> for Key {
    #[inline]
    fn borrow(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.keyspace(), shown(self.key()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keyspace_and_key_round_trip() {
        for (keyspace, key) in [("sys", &b""[..]), ("sys.grants", b"\0a\0"), ("a", &[7; 300])] {
            let made = Key::new(keyspace, key);
            assert_eq!((made.keyspace(), made.key()), (keyspace, key));
            assert_eq!(Key::from_stored(made.as_bytes()), Some(made));
        }
    }

    #[test]
    fn a_stored_key_without_a_keyspace_is_refused() {
        for bytes in [&b""[..], b"\0key", b"no separator", &[b'a'; 200], b"\xff\0key"] {
            assert_eq!(Key::from_stored(bytes), None, "{bytes:?}");
        }
    }

    #[test]
    fn inline_and_heap_keys_preserve_their_bytes() {
        for length in 0..2 * INLINE_BYTES {
            let key = Key::new("k", &vec![7; length]);
            assert_eq!(key.as_bytes(), [b"k\0".to_vec(), vec![7; length]].concat());
            assert_eq!(key.clone(), key);
        }
    }

    #[test]
    fn the_key_type_stays_small() {
        assert_eq!(size_of::<Key>(), 64);
    }
}
