//! The segment format: a sequence of changes. All numbers are big-endian.
//!
//! ```text
//! change    type u32, fields, CRC-32 of type and fields as u64
//! name      leader u64 (term in the upper 44 bits, node in the lower 20), index u64
//! vote      term u64, node u64, committed u8
//! X?        0 u8; or 1 u8, X
//! ```

use super::{Body, Id, Record, State, Vote};
use crate::{ENTRY_BYTES_MAX, NODE_MAX};
use bytes::{Buf, BufMut, Bytes};
use std::io;

const VOTE: u32 = 0;
pub(super) const APPEND: u32 = 1;
const COMMIT: u32 = 2;
const TRUNCATE: u32 = 3;
const PURGE: u32 = 4;
const BEGIN: u32 = 5;
/// The framing of the state at the start of a segment: a version, and an optional field that is always absent.
const BEGIN_FRAME: (u8, u8) = (1, 0);

const NODE_BITS: u32 = (NODE_MAX + 1).trailing_zeros();
/// The largest term that fits into an encoded entry id.
pub(crate) const TERM_MAX: u64 = u64::MAX >> NODE_BITS;
/// The largest accepted index. No real log reaches it, and it leaves enough headroom to rule out overflow.
pub(crate) const INDEX_MAX: u64 = 1 << 62;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Change {
    Vote(Vote),
    Append {
        record: Record,
        /// The offset up to which the log was durable when the entry was written, masked with the log's salt.
        mark: u64,
    },
    Commit(Id),
    TruncateAfter(Option<Id>),
    Purge(Id),
    /// Each segment starts with the full state, so that older segments can be deleted.
    Begin(State),
}

impl Change {
    /// Appends the encoded change to `out`.
    pub(super) fn encode(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let start = out.len();
        match self {
            Self::Vote(vote) => put_vote(typed(out, VOTE), vote),
            Self::Append { record, mark } => {
                put_name(typed(out, APPEND), &record.id)?;
                out.put_u64(*mark);
                put_body(out, &record.body)?;
            }
            Self::Commit(id) => put_name(typed(out, COMMIT), id)?,
            Self::TruncateAfter(id) => put_optional_name(typed(out, TRUNCATE), id)?,
            Self::Purge(id) => put_name(typed(out, PURGE), id)?,
            Self::Begin(state) => put_state(typed(out, BEGIN), state)?,
        }
        let sum = crc32fast::hash(&out[start..]);
        out.put_u64(sum.into());
        Ok(())
    }
}

fn typed(out: &mut Vec<u8>, kind: u32) -> &mut Vec<u8> {
    out.put_u32(kind);
    out
}

fn put_name(out: &mut Vec<u8>, id: &Id) -> io::Result<()> {
    if id.node > NODE_MAX || id.term > TERM_MAX {
        return Err(io::Error::other(format!(
            "term {} or node {} is too large to store",
            id.term, id.node
        )));
    }
    out.put_u64(id.term << NODE_BITS | id.node);
    out.put_u64(id.index);
    Ok(())
}

fn put_optional_name(out: &mut Vec<u8>, id: &Option<Id>) -> io::Result<()> {
    out.put_u8(id.is_some().into());
    id.iter().try_for_each(|id| put_name(out, id))
}

fn put_vote(out: &mut Vec<u8>, vote: &Vote) {
    out.put_u64(vote.term);
    out.put_u64(vote.node);
    out.put_u8(vote.committed.into());
}

fn put_body(out: &mut Vec<u8>, body: &Body) -> io::Result<()> {
    let (kind, bytes): (u8, &[u8]) = match body {
        Body::Blank => (0, &[]),
        Body::Command(bytes) => (1, bytes),
        Body::Membership(bytes) => (2, bytes),
    };
    if bytes.len() > ENTRY_BYTES_MAX {
        return Err(io::Error::other(format!("an entry of {} bytes is too large", bytes.len())));
    }
    out.put_u8(kind);
    out.put_u32(bytes.len() as u32);
    out.put_slice(bytes);
    Ok(())
}

fn put_state(out: &mut Vec<u8>, state: &State) -> io::Result<()> {
    out.put_u8(BEGIN_FRAME.0);
    out.put_u8(state.vote.is_some().into());
    if let Some(vote) = &state.vote {
        put_vote(out, vote);
    }
    for id in [&state.last, &state.committed, &state.purged] {
        put_optional_name(out, id)?;
    }
    out.put_u8(BEGIN_FRAME.1);
    Ok(())
}

/// Decodes changes up to the first torn or damaged one, without copying the entries.
pub(super) struct Changes<'a> {
    bytes: &'a Bytes,
    /// The offset after the last complete change.
    pub(super) end: usize,
}

impl<'a> Changes<'a> {
    pub(super) fn at(bytes: &'a Bytes, offset: usize) -> Self {
        Self { bytes, end: offset }
    }
}

impl Iterator for Changes<'_> {
    type Item = Change;

    fn next(&mut self) -> Option<Change> {
        let mut fields = Fields { all: self.bytes, rest: self.bytes.get(self.end..)? };
        let change = fields.change()?;
        let sum = crc32fast::hash(&self.bytes[self.end..fields.offset()]);
        (fields.number()? == u64::from(sum)).then(|| {
            self.end = fields.offset();
            change
        })
    }
}

/// A field decoder. Each method returns `None` on truncated or invalid input.
struct Fields<'a> {
    all: &'a Bytes,
    rest: &'a [u8],
}

impl Fields<'_> {
    fn offset(&self) -> usize {
        self.all.len() - self.rest.len()
    }

    fn change(&mut self) -> Option<Change> {
        Some(match self.rest.try_get_u32().ok()? {
            VOTE => Change::Vote(self.vote()?),
            APPEND => {
                let id = self.name()?;
                let mark = self.number()?;
                let body = self.body()?;
                Change::Append { record: Record { id, body }, mark }
            }
            COMMIT => Change::Commit(self.name()?),
            TRUNCATE => Change::TruncateAfter(self.optional(Self::name)?),
            PURGE => Change::Purge(self.name()?),
            BEGIN => Change::Begin(self.state()?),
            _ => return None,
        })
    }

    fn byte(&mut self) -> Option<u8> {
        self.rest.try_get_u8().ok()
    }

    fn number(&mut self) -> Option<u64> {
        self.rest.try_get_u64().ok()
    }

    fn flag(&mut self) -> Option<bool> {
        self.byte().filter(|byte| *byte <= 1).map(|byte| byte == 1)
    }

    fn optional<T>(&mut self, read: fn(&mut Self) -> Option<T>) -> Option<Option<T>> {
        if self.flag()? { read(self).map(Some) } else { Some(None) }
    }

    fn name(&mut self) -> Option<Id> {
        let leader = self.number()?;
        let index = self.number()?;
        Some(Id { term: leader >> NODE_BITS, node: leader & NODE_MAX, index })
    }

    fn vote(&mut self) -> Option<Vote> {
        Some(Vote { term: self.number()?, node: self.number()?, committed: self.flag()? })
    }

    fn body(&mut self) -> Option<Body> {
        let kind = self.byte()?;
        let length = self.rest.try_get_u32().ok()? as usize;
        let bytes = self.all.slice_ref(self.rest.split_off(..length)?);
        match kind {
            0 if length == 0 => Some(Body::Blank),
            1 => Some(Body::Command(bytes)),
            2 => Some(Body::Membership(bytes)),
            _ => None,
        }
    }

    fn state(&mut self) -> Option<State> {
        let version = self.byte()?;
        let state = State {
            vote: self.optional(Self::vote)?,
            last: self.optional(Self::name)?,
            committed: self.optional(Self::name)?,
            purged: self.optional(Self::name)?,
        };
        ((version, self.byte()?) == BEGIN_FRAME).then_some(state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{option, prelude::*, test_runner::RngSeed};

    fn ids() -> impl Strategy<Value = Id> {
        let id = |(term, node, index)| Id { term, node, index };
        (0..=TERM_MAX, 0..=NODE_MAX, any::<u64>()).prop_map(id)
    }

    fn votes() -> impl Strategy<Value = Vote> {
        any::<(u64, u64, bool)>().prop_map(|(term, node, committed)| Vote { term, node, committed })
    }

    fn bodies() -> impl Strategy<Value = Body> {
        let bytes = || proptest::collection::vec(any::<u8>(), 0..200).prop_map(Bytes::from);
        prop_oneof![
            Just(Body::Blank),
            bytes().prop_map(Body::Command),
            bytes().prop_map(Body::Membership)
        ]
    }

    fn changes() -> impl Strategy<Value = Change> {
        let append = |(id, body, mark)| Change::Append { record: Record { id, body }, mark };
        let begin = |(vote, last, committed, purged)| {
            Change::Begin(State { vote, last, committed, purged })
        };
        let id = || option::of(ids());
        prop_oneof![
            votes().prop_map(Change::Vote),
            (ids(), bodies(), any::<u64>()).prop_map(append),
            ids().prop_map(Change::Commit),
            id().prop_map(Change::TruncateAfter),
            ids().prop_map(Change::Purge),
            (option::of(votes()), id(), id(), id()).prop_map(begin),
        ]
    }

    fn read(bytes: &[u8]) -> Vec<Change> {
        Changes::at(&Bytes::copy_from_slice(bytes), 0).collect()
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 2_000, rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn changes_round_trip_and_damage_is_detected(
            change in changes(), place: prop::sample::Index, bit in 0..8_u32,
        ) {
            let mut bytes = Vec::new();
            change.encode(&mut bytes).unwrap();
            prop_assert_eq!(read(&bytes), [change]);
            let place = place.index(bytes.len());
            bytes[place] ^= 1 << bit;
            prop_assert_eq!(read(&bytes), []);
            prop_assert_eq!(read(&bytes[..place]), []);
        }
    }

    #[test]
    fn an_out_of_range_term_or_node_is_rejected() {
        for (term, node) in [(TERM_MAX + 1, 0), (0, NODE_MAX + 1)] {
            assert!(Change::Commit(Id { term, node, index: 0 }).encode(&mut Vec::new()).is_err());
        }
    }
}
