//! Message types exchanged between nodes.

use althing_peers::Kind;

/// A Raft request that expects a response: votes, heartbeats.
pub(crate) const RAFT: Kind = Kind(1);
/// Pipe carrying Raft append requests and their responses.
pub(crate) const APPENDS: Kind = Kind(2);
/// Pipe carrying a snapshot.
pub(crate) const SNAPSHOT: Kind = Kind(3);
/// Forwards an envelope to the leader, which returns its outcomes.
pub(crate) const SUBMIT: Kind = Kind(4);
/// Requests an index that covers all writes acknowledged so far.
pub(crate) const READ_INDEX: Kind = Kind(5);
/// Requests part of a blob.
pub(crate) const BLOB: Kind = Kind(6);
/// Health check. The request may include the sender's address.
pub(crate) const HEALTH: Kind = Kind(7);
/// Requests the chain hashes after an entry.
pub(crate) const FINGERPRINT: Kind = Kind(8);
/// Requests the node's signed checkpoint values.
pub(crate) const VOUCH: Kind = Kind(9);
/// Requests a leadership transfer.
pub(crate) const TRANSFER: Kind = Kind(10);
/// Join request from an invited machine.
pub(crate) const JOIN: Kind = Kind(11);

/// Queries whether an image is ready on the node.
pub(crate) const READINESS: Kind = Kind(12);

/// Requests a liveness report for all members.
pub(crate) const LIVE: Kind = Kind(13);

/// Requests a copy of the state for a stopped member.
pub(crate) const SEED: Kind = Kind(14);
/// Requests part of the snapshot offered in response to `SEED`.
pub(crate) const SEED_PART: Kind = Kind(15);

/// Requests the member list, if it is newer than the requester's.
pub(crate) const MEMBERS: Kind = Kind(16);

/// Pipe for data too large for the log. Opaque to the realm.
pub(crate) const BULK: Kind = Kind(17);

/// A request to a service that only some members run. Opaque to the realm.
pub(crate) const SERVICE: Kind = Kind(18);

/// Pipe for the chunks and keys needed to apply entries. Opaque to the realm.
pub(crate) const SUPPLY: Kind = Kind(19);
/// Requests a history comparison.
pub(crate) const HISTORY: Kind = Kind(20);
/// Requests log entries that a sole voter has lost.
pub(crate) const ENTRIES: Kind = Kind(21);
/// Sends the member list to a node whose data predates the sender's membership.
pub(crate) const INTRODUCE: Kind = Kind(22);
/// Requests the addresses at which the node listens, for an invitation.
pub(crate) const ADDRESSES: Kind = Kind(23);

/// The kinds that carry Raft's traffic.
pub(crate) const RAFT_KINDS: [Kind; 3] = [RAFT, APPENDS, SNAPSHOT];

/// The kinds that yield to all others on a busy connection.
pub(crate) const BULK_KINDS: [Kind; 3] = [BULK, SNAPSHOT, SEED_PART];

/// The kinds that a non-member may send.
pub(crate) const FOR_STRANGERS: [Kind; 2] = [JOIN, INTRODUCE];
