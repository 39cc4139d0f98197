//! Notes stored alongside each signed entry's result, recording which grants authorised its instructions.
//!
//! A note is a version byte followed by two varints per grant: the instruction's position and the grant id. Notes are
//! not hashed, so a node without them does not diverge.

use crate::{Realm, halt::internal};
use althing_machine::Granted;
use althing_protocol::Result;
use prost::encoding::{decode_varint, encode_varint};

const VERSION: u8 = 1;

impl Realm {
    /// Returns the grants that authorised entry `index`, or `None` if this node did not record them. Reads from disk.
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

/// Decodes a note. An unreadable note is treated as missing.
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
