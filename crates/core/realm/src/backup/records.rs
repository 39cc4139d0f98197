//! Backup log format: one [`Start`], then a [`Stored`] per entry. Each message has a little-endian u32 length prefix.

use althing_log::{Body, Id, Record};
use althing_protocol::{CheckpointValues, Error, Hash, Result};
use bytes::Bytes;
use prost::Message;
use std::io::{self, Read, Write};

/// Maximum message size, well above the largest possible entry plus result.
const MESSAGE_BYTES_MAX: u32 = 256 << 20;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Start {
    /// The member whose log was backed up.
    #[prost(uint64, tag = "1")]
    pub(super) member: u64,
    /// The last truncated entry, if any.
    #[prost(message, optional, tag = "2")]
    pub(super) purged: Option<Id>,
    #[prost(message, repeated, tag = "3")]
    checkpoints: Vec<Checkpoint>,
}

#[derive(Clone, PartialEq, Message)]
struct Checkpoint {
    #[prost(uint64, tag = "1")]
    index: u64,
    /// Entry chain, result chain and state hash.
    #[prost(bytes = "vec", tag = "2")]
    hashes: Vec<u8>,
}

/// A backed-up log entry. The blank entry that starts a leader's term has neither `command` nor `membership`.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Stored {
    #[prost(message, required, tag = "1")]
    id: Id,
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub(super) command: Option<Bytes>,
    #[prost(bytes = "bytes", optional, tag = "3")]
    membership: Option<Bytes>,
    #[prost(bytes = "vec", optional, tag = "4")]
    pub(super) result: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "5")]
    pub(super) note: Option<Vec<u8>>,
}

impl Start {
    pub(super) fn new(member: u64, purged: Option<Id>, checkpoints: &[CheckpointValues]) -> Self {
        let stored = |values: &CheckpointValues| Checkpoint {
            index: values.index,
            hashes: [values.entry_chain.0, values.result_chain.0, values.state_hash.0].concat(),
        };
        Self { member, purged, checkpoints: checkpoints.iter().map(stored).collect() }
    }

    pub(super) fn checkpoints(&self) -> Result<Vec<CheckpointValues>> {
        let values = |Checkpoint { index, hashes }: &Checkpoint| match hashes.as_chunks() {
            (&[entries, results, state], []) => Ok(CheckpointValues {
                index: *index,
                entry_chain: Hash(entries),
                result_chain: Hash(results),
                state_hash: Hash(state),
            }),
            _ => Err(damaged(&format_args!("checkpoint {index} is missing its hashes"))),
        };
        self.checkpoints.iter().map(values).collect()
    }
}

impl Stored {
    pub(super) fn new(record: Record, result: Option<Vec<u8>>, note: Option<Vec<u8>>) -> Self {
        let (command, membership) = match record.body {
            Body::Blank => (None, None),
            Body::Command(bytes) => (Some(bytes), None),
            Body::Membership(bytes) => (None, Some(bytes)),
        };
        Self { id: record.id, command, membership, result, note }
    }

    pub(super) fn record(&self) -> Record {
        let body = match (self.command.clone(), self.membership.clone()) {
            (Some(bytes), _) => Body::Command(bytes),
            (None, Some(bytes)) => Body::Membership(bytes),
            (None, None) => Body::Blank,
        };
        Record { id: self.id, body }
    }
}

pub(super) fn write(out: &mut impl Write, message: &impl Message) -> Result<()> {
    let bytes = message.encode_to_vec();
    let length = u32::try_from(bytes.len()).ok().filter(|length| *length <= MESSAGE_BYTES_MAX);
    let length =
        length.ok_or_else(|| Error::internal("backup: an entry of the log is too large"))?;
    let written = out.write_all(&length.to_le_bytes()).and_then(|()| out.write_all(&bytes));
    written.map_err(|error| Error::unavailable(format!("backup of the log: {error}")))
}

/// Reads the next message, or returns `None` at end of input.
pub(super) fn read<M: Message + Default>(input: &mut impl Read) -> Result<Option<M>> {
    // Allocate for the bytes actually read, not for the claimed length.
    let mut take = |length: u32| -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        input.by_ref().take(length.into()).read_to_end(&mut bytes).map(|_| bytes)
    };
    let length = match take(4).map_err(|error| damaged(&error))?[..] {
        [] => return Ok(None),
        [a, b, c, d] => u32::from_le_bytes([a, b, c, d]),
        _ => return Err(damaged(&"it is truncated")),
    };
    if length > MESSAGE_BYTES_MAX {
        return Err(damaged(&format_args!("an entry claims {length} bytes")));
    }
    let bytes = take(length).map_err(|error| damaged(&error))?;
    if bytes.len() < length as usize {
        return Err(damaged(&"it is truncated"));
    }
    M::decode(Bytes::from(bytes)).map(Some).map_err(|error| damaged(&error))
}

pub(super) fn damaged(reason: &dyn std::fmt::Display) -> Error {
    Error::invalid(format!("the log in the backup: {reason}; use another backup"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_or_oversized_message_is_rejected() {
        let mut bytes = Vec::new();
        let start = Start::new(3, Some(Id::default()), &[]);
        write(&mut bytes, &start).unwrap();
        assert_eq!(read(&mut &bytes[..]), Ok(Some(start)));
        for length in 1..bytes.len() {
            assert!(
                read::<Start>(&mut &bytes[..length]).unwrap_err().message.contains("is truncated")
            );
        }
        let long = (MESSAGE_BYTES_MAX + 1).to_le_bytes();
        assert!(read::<Start>(&mut &long[..]).unwrap_err().message.contains("claims"));
    }
}
