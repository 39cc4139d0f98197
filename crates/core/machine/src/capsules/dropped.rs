//! Reports the capsule records that an entry unlinked, so that nodes can move them to the trash.
//!
//! The machine only reports them, so no outcome depends on the trash, and it works under every semantics version.

use super::held_in_row;
use crate::sys::decode_pair;
use althing_protocol::{
    PublicKey, SYS,
    capsules::{attached, is_reserved, split},
};
use althing_state::{Key, Scope, Value};
use prost::Message;
use std::collections::BTreeSet;

/// The effect of one entry on capsules. Seals have not been verified.
#[derive(Clone, PartialEq, Message)]
pub struct Dropped {
    /// The time of the entry, in microseconds since the Unix epoch.
    #[prost(uint64, tag = "1")]
    pub time_us: u64,
    /// Records that were unlinked or lost their last hold, and the values attached to their paths.
    #[prost(message, repeated, tag = "2")]
    pub old: Vec<AtPath>,
    /// The records that the entry wrote. They distinguish a move from a deletion.
    #[prost(message, repeated, tag = "3")]
    pub new: Vec<AtPath>,
    /// The key of the person for whom the entry was signed. Empty if nobody signed it.
    #[prost(bytes = "vec", tag = "4")]
    pub author: Vec<u8>,
}

/// The value of a key, or a held record.
#[derive(Clone, PartialEq, Message)]
pub struct AtPath {
    /// The key, or the path that the record is sealed for.
    #[prost(string, tag = "1")]
    pub path: String,
    /// The bytes.
    #[prost(bytes, tag = "2")]
    pub value: Vec<u8>,
    /// Index of the entry that created the key, or 0 for a held record.
    #[prost(uint64, tag = "3")]
    pub create: u64,
    /// Index of the entry that wrote the value. 0 for a held record.
    #[prost(uint64, tag = "4")]
    pub modify: u64,
}

impl AtPath {
    /// Returns `None` unless the row holds a user's record or is attached to a path.
    fn of(key: &Key, row: &[u8]) -> Option<Self> {
        if key.keyspace() != SYS {
            let held = held_in_row(key.keyspace(), row).filter(|held| !is_reserved(&held.path))?;
            return Some(Self { path: held.path, value: held.record, create: 0, modify: 0 });
        }
        let path = str::from_utf8(key.key()).ok()?;
        let pair = decode_pair(row).ok()?;
        let is_record = split(pair.value).is_some() && !is_reserved(path);
        (is_record || attached(path).is_some()).then(|| Self {
            path: path.to_owned(),
            value: pair.value.to_vec(),
            create: pair.create,
            modify: pair.modify,
        })
    }

    fn is_record(&self) -> bool {
        attached(&self.path).is_none()
    }
}

/// Remembers `old` for the trash. Must be called before replacing or deleting a `sys` key or a held capsule.
pub(crate) fn note(scope: &mut Scope, key: &Key, old: Option<Value>) {
    if let Some(old) = old.filter(|old| AtPath::of(key, old).is_some()) {
        scope.set_aside(key, old);
    }
}

impl Dropped {
    /// Collects the records unlinked in `scope`, or returns `None` if there are none.
    pub(crate) fn of(scope: &Scope, time_us: u64, author: Option<PublicKey>) -> Option<Self> {
        let mut old: Vec<_> = scope.aside().filter_map(|(key, row)| AtPath::of(key, row)).collect();
        let paths =
            BTreeSet::from_iter(old.iter().filter(|it| it.is_record()).map(|it| it.path.clone()));
        if paths.is_empty() {
            return None;
        }
        old.retain(|it| attached(&it.path).is_none_or(|(path, _)| paths.contains(path)));
        let new = scope.writes().iter().filter_map(|(key, row)| AtPath::of(key, row?));
        let author = author.map(|key| key.0.to_vec()).unwrap_or_default();
        Some(Self { time_us, old, new: new.filter(AtPath::is_record).collect(), author })
    }
}
