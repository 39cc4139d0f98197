//! The note that apply keeps beside the result of each signed entry: the grants under which its instructions ran.
//!
//! A note is a version byte, then two varints for each grant: the place of the instruction, and the grant's id.
//! No hash covers a note, so a node that has none still agrees with the others.

use crate::{Realm, halt::internal};
use althing_machine::Granted;
use althing_protocol::Result;
use prost::encoding::{decode_varint, encode_varint};

const VERSION: u8 = 1;

impl Realm {
    /// The grants under which the instructions of entry `index` ran. None if this node has no note of the entry.
    /// Reads the disk.
    pub fn noted_grants(&self, index: u64) -> Result<Option<Vec<Granted>>> {
        let note = self.core.store.view().note(index).map_err(internal)?;
        Ok(note.as_deref().and_then(decode))
    }
}

pub(crate) fn encode(granted: &[Granted]) -> Vec<u8> {
    let mut note = Vec::with_capacity(1 + 8 * granted.len());
    note.push(VERSION);
    for Granted { position, grant } in granted {
        encode_varint(u64::from(*position), &mut note);
        encode_varint(*grant, &mut note);
    }
    note
}

/// None for a note that this binary cannot read. Such an entry counts as one without a note.
fn decode(note: &[u8]) -> Option<Vec<Granted>> {
    let mut rest = note.strip_prefix(&[VERSION])?;
    let mut granted = Vec::new();
    while !rest.is_empty() {
        let position = decode_varint(&mut rest).ok()?.try_into().ok()?;
        granted.push(Granted { position, grant: decode_varint(&mut rest).ok()? });
    }
    Some(granted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_note_encoding_is_stable() {
        let granted = [Granted { position: 0, grant: 1 }, Granted { position: 2, grant: 7 << 8 }];
        let note = [1, 0, 1, 2, 0x80, 0x0e];
        assert_eq!(encode(&granted), note);
        assert_eq!(decode(&note), Some(granted.to_vec()));
        assert_eq!(decode(&[1]), Some(Vec::new()));
        for unreadable in [&note[..0], &note[..2], &note[..5], &[2, 0, 1]] {
            assert_eq!(decode(unreadable), None, "{unreadable:?}");
        }
    }
}
