//! The kinds of messages between the nodes of a realm.

use althing_peers::Kind;

/// A Raft request that expects a response: votes, heartbeats.
pub(crate) const RAFT: Kind = Kind(1);
/// A pipe: appends of the log one way, their answers the other.
pub(crate) const APPENDS: Kind = Kind(2);
/// A pipe: a snapshot.
pub(crate) const SNAPSHOT: Kind = Kind(3);
/// An envelope for the leader; the answer is its outcomes.
pub(crate) const SUBMIT: Kind = Kind(4);
/// Asks for the index that a state must reach to show all writes acknowledged so far.
pub(crate) const READ_INDEX: Kind = Kind(5);
/// A part of a blob.
pub(crate) const BLOB: Kind = Kind(6);
/// The node's health. The request may carry the sender's address.
pub(crate) const HEALTH: Kind = Kind(7);
/// The chains after an entry.
pub(crate) const FINGERPRINT: Kind = Kind(8);
/// The node's signed values at a checkpoint.
pub(crate) const VOUCH: Kind = Kind(9);
/// The leader hands over.
pub(crate) const TRANSFER: Kind = Kind(10);
/// A machine that was invited wants to become a member.
pub(crate) const JOIN: Kind = Kind(11);

/// Whether an image is ready on the node.
pub(crate) const READINESS: Kind = Kind(12);

/// The liveness of all members.
pub(crate) const LIVE: Kind = Kind(13);

/// A member whose node is stopped wants the state.
pub(crate) const SEED: Kind = Kind(14);
/// A part of the state that `SEED` offered.
pub(crate) const SEED_PART: Kind = Kind(15);

/// The list of members, if it is newer than the asking node's.
pub(crate) const MEMBERS: Kind = Kind(16);

/// A pipe: data that is too large for the log. The realm does not read it.
pub(crate) const BULK: Kind = Kind(17);

/// A request to a service that only some members run. Opaque to the realm.
pub(crate) const SERVICE: Kind = Kind(18);

/// A pipe: the chunks and keys that entries need. The realm does not read it.
pub(crate) const SUPPLY: Kind = Kind(19);
/// A comparison of histories.
pub(crate) const HISTORY: Kind = Kind(20);
/// Entries of the log, for a sole voter that has lost them.
pub(crate) const ENTRIES: Kind = Kind(21);
/// The list of members, for a node whose data is too old to know the sender.
pub(crate) const INTRODUCE: Kind = Kind(22);

/// The kinds that carry Raft's traffic.
pub(crate) const RAFT_KINDS: [Kind; 3] = [RAFT, APPENDS, SNAPSHOT];

/// The kinds that a non-member may send.
pub(crate) const FOR_STRANGERS: [Kind; 2] = [JOIN, INTRODUCE];
