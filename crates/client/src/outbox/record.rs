//! The outbox file format: the line `althing outbox v1`, the little-endian CRC-32 of the rest, and one protobuf
//! message.

use althing_protocol::{RealmId, limits, v1};
use prost::Message;
use std::time::UNIX_EPOCH;

const HEADER: &[u8] = b"althing outbox v1\n";
/// Maximum file size: one envelope plus headroom for the other fields.
pub(super) const FILE_BYTES_MAX: u64 = limits::ENVELOPE_BYTES_MAX as u64 + (64 << 10);
/// Maximum number of (realm, address) session cursors kept per outbox.
const CURSORS_MAX: usize = 64;

/// The state of a command. Completed commands are removed from the outbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub enum State {
    /// The command was never sent.
    Waiting = 0,
    /// The command may have reached the log. The next flush sends the same envelope.
    Sent = 1,
    /// The realm rejected the command with no effect. The next flush retries it.
    Refused = 2,
    /// Only some of the command's instructions took effect. Each flush stops here.
    Partial = 3,
    /// The command was sent, but the realm no longer retains its outcome. It is never resent.
    Unknown = 4,
}

impl State {
    /// The state's name, for display and scripts.
    pub fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Sent => "sent",
            Self::Refused => "refused",
            Self::Partial => "partial",
            Self::Unknown => "unknown",
        }
    }
}

/// A command in the outbox.
#[derive(Clone, PartialEq, Message)]
pub struct Command {
    /// A title for display.
    #[prost(string, tag = "1")]
    pub title: String,
    /// The action that produced the instructions and decodes their outcomes.
    #[prost(string, tag = "2")]
    pub operation: String,
    /// When the key first signed the command, on this machine's clock.
    #[prost(uint64, tag = "3")]
    pub signed_us: u64,
    #[prost(message, required, tag = "4")]
    pub(super) envelope: v1::Envelope,
    #[prost(enumeration = "State", tag = "5")]
    state: i32,
    /// The error of the last flush.
    #[prost(message, optional, tag = "6")]
    pub failure: Option<v1::Failure>,
}

impl Command {
    pub(super) fn new(title: &str, operation: &str, envelope: v1::Envelope) -> Self {
        let signed_us = UNIX_EPOCH.elapsed().map_or(0, |since| since.as_micros() as u64);
        let title = title.to_owned();
        let operation = operation.to_owned();
        Self { title, operation, signed_us, envelope, ..Self::default() }
    }
}

/// Everything needed to add a command without reading the others.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Head {
    #[prost(uint64, tag = "1")]
    pub(super) last_id: u64,
    /// Upper bound on the command count. As with `bytes`, removals are not subtracted, so a crash cannot make it too
    /// low. The files are recounted when a limit is reached.
    #[prost(uint64, tag = "2")]
    pub(super) commands: u64,
    #[prost(uint64, tag = "3")]
    pub(super) bytes: u64,
    /// Most recently used first.
    #[prost(message, repeated, tag = "4")]
    pub(super) seats: Vec<SessionCursor>,
}

impl Head {
    pub(super) fn remember(&mut self, seat: SessionCursor) {
        self.seats.retain(|old| old.realm != seat.realm || old.url != seat.url);
        // The address may have belonged to another realm.
        self.seats.iter_mut().filter(|old| old.url == seat.url).for_each(|old| old.url.clear());
        self.seats.insert(0, seat);
        self.seats.truncate(CURSORS_MAX);
    }
}

/// The key's session in a realm and its last known next sequence number.
#[derive(Clone, PartialEq, Message)]
pub(super) struct SessionCursor {
    #[prost(bytes = "vec", tag = "1")]
    pub(super) realm: Vec<u8>,
    /// A node URL for this realm, or empty if unknown.
    #[prost(string, tag = "2")]
    pub(super) url: String,
    #[prost(uint64, tag = "3")]
    pub(super) session: u64,
    #[prost(uint64, tag = "4")]
    pub(super) sequence: u64,
}

impl SessionCursor {
    pub(super) fn new(realm: &RealmId, url: &str, session: u64, sequence: u64) -> Self {
        Self { realm: realm.0.to_vec(), url: url.to_owned(), session, sequence }
    }
}

pub(super) fn encode(message: &impl Message) -> Vec<u8> {
    let body = message.encode_to_vec();
    [HEADER, &crc32fast::hash(&body).to_le_bytes(), &body].concat()
}

/// Decodes a file, or returns why it is invalid.
pub(super) fn decode<M: Message + Default>(bytes: &[u8]) -> Result<M, &'static str> {
    let rest = bytes.strip_prefix(HEADER).ok_or("its first line is not `althing outbox v1`")?;
    // Four zeros would pass as the checksum of an empty message.
    let parts = rest.split_first_chunk().filter(|(_, body)| !body.is_empty());
    let (checksum, body) = parts.ok_or("it is cut short")?;
    if crc32fast::hash(body).to_le_bytes() != *checksum {
        return Err("its checksum is wrong");
    }
    M::decode(body).map_err(|_| "its fields are malformed")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, sample::Index, test_runner::RngSeed};

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn a_file_round_trips_and_corruption_is_detected(
            body in any::<Vec<u8>>(), at in any::<Index>(), flipped in 1..=255u8,
        ) {
            let mut command = Command::new("put", "action", v1::Envelope { body, signature: vec![] });
            command.set_state(State::Sent);
            let mut bytes = encode(&command);
            prop_assert_eq!(decode(&bytes), Ok(command));
            let at = at.index(bytes.len());
            prop_assert!(decode::<Command>(&bytes[..at]).is_err());
            bytes[at] ^= flipped;
            prop_assert!(decode::<Command>(&bytes).is_err());
        }
    }

    #[test]
    fn an_address_maps_to_one_realm_and_old_cursors_are_evicted() {
        let mut head = Head::default();
        (0..100).for_each(|n| head.remember(SessionCursor::new(&RealmId([n; 32]), "here", 1, 1)));
        assert_eq!(head.seats.len(), CURSORS_MAX);
        head.seats.retain(|seat| seat.url == "here");
        assert_eq!(head.seats, [SessionCursor::new(&RealmId([99; 32]), "here", 1, 1)]);
    }
}
