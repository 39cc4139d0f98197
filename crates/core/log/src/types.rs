//! The type configuration of the consensus engine.

use bytes::Bytes;
use openraft::impls::{BasicNode, BoxedErrorSource, InlineBatch, ProgressResponder, leader_id_adv};
use openraft::{AsyncRuntime, EntryPayload, OptionalSend, RaftTypeConfig};
use std::cmp::Ordering;
use std::fmt;
use std::marker::PhantomData;

/// The engine's types: responses `A`, async runtime `T`.
pub struct Types<A, T>(PhantomData<fn() -> (A, T)>);

/// The bytes of a proposal, opaque to the log.
#[derive(Clone, PartialEq, Eq)]
pub struct Command(pub Bytes);

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Identifies a leader by term and node. Two nodes may lead in the same term, and the higher id wins.
pub(crate) type LeaderId = leader_id_adv::LeaderId<u64, u64>;
pub(crate) type LogId = openraft::LogId<LeaderId>;
pub(crate) type Payload = EntryPayload<Command, Membership>;
pub(crate) type Entry = openraft::Entry<LeaderId, Payload>;
pub(crate) type RaftVote = openraft::Vote<LeaderId>;
pub(crate) type Membership = openraft::Membership<u64, BasicNode>;
pub(crate) type StoredMembership = openraft::StoredMembership<LeaderId, Membership>;
pub(crate) type SnapshotMeta = openraft::SnapshotMeta<LeaderId, Membership>;
pub(crate) type Snapshot = openraft::storage::Snapshot<LeaderId, Membership, crate::SnapshotFile>;

impl<A: Send + Sync + 'static, T: AsyncRuntime> RaftTypeConfig for Types<A, T> {
    type D = Command;
    /// The response type. `None` for the engine's internal entries.
    type R = Option<A>;
    type NodeId = u64;
    type Node = BasicNode;
    type Term = u64;
    type LeaderId = LeaderId;
    type Vote = RaftVote;
    type Membership = Membership;
    type MembershipEdit = openraft::ChangeMembers<u64, BasicNode>;
    type Payload = Payload;
    type Entry = Entry;
    type AsyncRuntime = T;
    type Responder<V>
        = ProgressResponder<Self, V>
    where
        V: OptionalSend + 'static;
    type Batch<V>
        = InlineBatch<V>
    where
        V: OptionalSend + 'static;
    type ErrorSource = BoxedErrorSource;
}

// Implemented manually, because derives would add bounds on `A` and `T`. The type has only one value.
impl<A, T> fmt::Debug for Types<A, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Types")
    }
}
impl<A, T> Clone for Types<A, T> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<A, T> Copy for Types<A, T> {}
impl<A, T> Default for Types<A, T> {
    fn default() -> Self {
        Self(PhantomData)
    }
}
impl<A, T> PartialEq for Types<A, T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
impl<A, T> Eq for Types<A, T> {}
impl<A, T> PartialOrd for Types<A, T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl<A, T> Ord for Types<A, T> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}
