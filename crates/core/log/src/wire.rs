//! The encoding of the messages between nodes.
//!
//! The engine trusts its input, so each incoming message is validated as far as possible in isolation. Its encoding
//! must be minimal, terms and node ids must fit the storage format, a request's vote must be the sender's, and entries
//! must be in log order.

use crate::NODE_MAX;
use crate::config::APPEND_ENTRIES_MAX;
use crate::membership;
use crate::replica::Position;
use crate::store::{INDEX_MAX, Id, TERM_MAX, Vote, id_of, vote_of};
use crate::types::{Command, Entry, LeaderId, LogId, Payload, RaftVote, Types};
use althing_protocol::{Error, Result};
use bytes::Bytes;
use openraft::AsyncRuntime;
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, TransferLeaderRequest, VoteRequest,
    VoteResponse,
};
use prost::encoding::{DecodeContext, decode_key, skip_field};
use prost::{DecodeError, Message, Oneof};

/// Size limit for a single RPC. It is small because entries are sent through an exchange.
const ASK_BYTES_MAX: usize = 64 << 10;
/// The field number of the entries in an [`AppendMessage`].
const ENTRIES_TAG: u32 = 4;

#[derive(Clone, PartialEq, Message)]
struct AskMessage {
    #[prost(oneof = "AskBody", tags = "1, 2, 3, 4, 5")]
    body: Option<AskBody>,
}

#[derive(Clone, PartialEq, Oneof)]
enum AskBody {
    #[prost(message, tag = "1")]
    Vote(VoteRequestMessage),
    #[prost(message, tag = "2")]
    PreVote(VoteRequestMessage),
    #[prost(message, tag = "3")]
    Append(AppendMessage),
    #[prost(message, tag = "4")]
    Transfer(TransferMessage),
    /// Asks whether the node would accept leadership.
    #[prost(message, tag = "5")]
    Willing(()),
}

#[derive(Clone, Copy, PartialEq, Message)]
struct VoteRequestMessage {
    #[prost(message, required, tag = "1")]
    vote: Vote,
    #[prost(message, optional, tag = "2")]
    last: Option<Id>,
    /// The leader asked for this election, so voters ignore its lease.
    #[prost(bool, tag = "3")]
    transfer: bool,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct VoteAnswer {
    #[prost(message, required, tag = "1")]
    vote: Vote,
    #[prost(message, optional, tag = "2")]
    last: Option<Id>,
    #[prost(bool, tag = "3")]
    granted: bool,
}

#[derive(Clone, PartialEq, Message)]
struct AppendMessage {
    #[prost(message, required, tag = "1")]
    vote: Vote,
    /// The entry preceding `entries`, or `None` at the start of the log.
    #[prost(message, optional, tag = "2")]
    prev: Option<Id>,
    #[prost(message, optional, tag = "3")]
    commit: Option<Id>,
    /// The entries to append. Their indexes continue from `prev`.
    #[prost(message, repeated, tag = "4")]
    entries: Vec<EntryMessage>,
}

#[derive(Clone, PartialEq, Message)]
struct EntryMessage {
    #[prost(uint64, tag = "1")]
    term: u64,
    #[prost(uint64, tag = "2")]
    node: u64,
    /// The payload, or `None` for a leader's initial blank entry.
    #[prost(oneof = "EntryBody", tags = "3, 4")]
    body: Option<EntryBody>,
}

#[derive(Clone, PartialEq, Oneof)]
enum EntryBody {
    #[prost(bytes = "bytes", tag = "3")]
    Command(Bytes),
    #[prost(bytes = "bytes", tag = "4")]
    Membership(Bytes),
}

#[derive(Clone, Copy, PartialEq, Message)]
struct TransferMessage {
    #[prost(message, required, tag = "1")]
    vote: Vote,
    #[prost(uint64, tag = "2")]
    to: u64,
    #[prost(message, optional, tag = "3")]
    last: Option<Id>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct AppendAnswer {
    #[prost(oneof = "AnswerBody", tags = "1, 2, 3, 4")]
    result: Option<AnswerBody>,
}

#[derive(Clone, Copy, PartialEq, Oneof)]
enum AnswerBody {
    /// All entries up to this one are durable on the follower.
    #[prost(message, tag = "1")]
    Matched(Id),
    /// The request had no entries and no previous entry.
    #[prost(message, tag = "2")]
    Nothing(()),
    /// The follower lacks this entry, the request's `prev`.
    #[prost(message, tag = "3")]
    Conflict(Id),
    #[prost(message, tag = "4")]
    HigherVote(Vote),
}

#[derive(Clone, PartialEq, Message)]
struct OfferMessage {
    #[prost(message, required, tag = "1")]
    vote: Vote,
    #[prost(message, required, tag = "2")]
    at: Id,
    #[prost(bytes = "vec", tag = "3")]
    membership: Vec<u8>,
}

/// A request sent to another node as a single RPC.
pub(crate) enum Ask<A: Send + Sync + 'static, T: AsyncRuntime> {
    Vote(VoteRequest<Types<A, T>>),
    PreVote(VoteRequest<Types<A, T>>),
    Append(AppendEntriesRequest<Types<A, T>>),
    Transfer(TransferLeaderRequest<Types<A, T>>),
    Willing,
}

/// Announces a snapshot before its file is sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Offer {
    pub(crate) vote: RaftVote,
    pub(crate) position: Position,
}

impl<A: Send + Sync + 'static, T: AsyncRuntime> Ask<A, T> {
    pub(crate) fn encode(self) -> Bytes {
        let body = match self {
            Self::Vote(request) => AskBody::Vote(vote_request(&request)),
            Self::PreVote(request) => AskBody::PreVote(vote_request(&request)),
            Self::Append(request) => AskBody::Append(append(request)),
            Self::Transfer(request) => AskBody::Transfer(TransferMessage {
                vote: vote_of(request.from_leader()),
                to: *request.to_node_id(),
                last: request.last_log_id().map(id_of),
            }),
            Self::Willing => AskBody::Willing(()),
        };
        encode(&AskMessage { body: Some(body) })
    }

    pub(crate) fn decode(from: u64, bytes: Bytes) -> Result<Self> {
        if bytes.len() > ASK_BYTES_MAX {
            return Err(malformed("a request", "it is larger than the limit"));
        }
        let ask: AskMessage = parse("a request", bytes)?;
        Ok(match ask.body.ok_or_else(|| malformed("a request", "it is empty"))? {
            AskBody::Vote(message) => Self::Vote(parse_vote_request(from, &message)?),
            AskBody::PreVote(message) => Self::PreVote(parse_vote_request(from, &message)?),
            AskBody::Append(message) => Self::Append(parse_append(from, message)?),
            AskBody::Transfer(TransferMessage { vote, to, last }) => {
                let vote = leaders_vote(from, &vote)?;
                Self::Transfer(TransferLeaderRequest::new(vote, to, parse_at(last)?))
            }
            AskBody::Willing(()) => Self::Willing,
        })
    }
}

pub(crate) fn encode_append<A: Send + Sync + 'static, T: AsyncRuntime>(
    request: AppendEntriesRequest<Types<A, T>>,
) -> Bytes {
    encode(&append(request))
}

pub(crate) fn decode_append<A: Send + Sync + 'static, T: AsyncRuntime>(
    from: u64,
    bytes: Bytes,
) -> Result<AppendEntriesRequest<Types<A, T>>> {
    check_count(&bytes)?;
    parse_append(from, parse("an append", bytes)?)
}

/// Counts the entries before any is decoded, because a decoded entry can be many times larger than its encoding.
fn check_count(mut bytes: &[u8]) -> Result<()> {
    const WHAT: &str = "an append";
    let damaged = |error: DecodeError| malformed(WHAT, &error.to_string());
    let mut entries = 0;
    while !bytes.is_empty() {
        let (tag, wire_type) = decode_key(&mut bytes).map_err(damaged)?;
        skip_field(wire_type, tag, &mut bytes, DecodeContext::default()).map_err(damaged)?;
        entries += u64::from(tag == ENTRIES_TAG);
        if entries > APPEND_ENTRIES_MAX {
            return Err(malformed(WHAT, "it has more entries than the limit"));
        }
    }
    Ok(())
}

pub(crate) fn encode_append_answer<A: Send + Sync + 'static, T: AsyncRuntime>(
    result: &AppendResult<Types<A, T>>,
) -> Bytes {
    let result = match result {
        Ok(Some(id)) => AnswerBody::Matched(id_of(id)),
        Ok(None) => AnswerBody::Nothing(()),
        Err(AppendError::Conflict { log_id: id, .. }) => AnswerBody::Conflict(id_of(id)),
        Err(AppendError::HigherVote(higher)) => AnswerBody::HigherVote(vote_of(higher)),
    };
    encode(&AppendAnswer { result: Some(result) })
}

/// Decodes the response to the append `sent`. It must report a match at `sent.last`, a conflict at `sent.prev`, or a
/// higher vote.
pub(crate) fn decode_append_answer<A: Send + Sync + 'static, T: AsyncRuntime>(
    bytes: Bytes,
    sent: &Sent,
) -> Result<AppendResult<Types<A, T>>> {
    const WHAT: &str = "the answer to an append";
    let answer: AppendAnswer = parse(WHAT, bytes)?;
    let id = |message| parse_at(Some(message));
    match answer.result {
        Some(AnswerBody::Matched(message)) => {
            let matched = id(message)?;
            (matched == sent.last).then_some(Ok(matched))
        }
        Some(AnswerBody::Nothing(())) => sent.last.is_none().then_some(Ok(None)),
        Some(AnswerBody::Conflict(message)) => id(message)?
            .filter(|_| id(message).ok() == Some(sent.prev))
            .map(|log_id| Err(AppendError::Conflict { log_id, hint: None })),
        Some(AnswerBody::HigherVote(message)) => {
            let higher = parse_vote(&message)?;
            (higher > sent.vote).then_some(Err(AppendError::HigherVote(higher)))
        }
        None => None,
    }
    .ok_or_else(|| malformed(WHAT, "it does not match what was sent"))
}

/// The fields of a sent append that are needed to validate its response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sent {
    pub(crate) vote: RaftVote,
    pub(crate) prev: Option<LogId>,
    pub(crate) last: Option<LogId>,
}

impl Sent {
    pub(crate) fn of<A: Send + Sync + 'static, T: AsyncRuntime>(
        request: &AppendEntriesRequest<Types<A, T>>,
    ) -> Self {
        let last = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
        Self { vote: request.vote, prev: request.prev_log_id, last }
    }
}

pub(crate) fn encode_vote_answer<A: Send + Sync + 'static, T: AsyncRuntime>(
    answer: &VoteResponse<Types<A, T>>,
) -> Bytes {
    encode(&VoteAnswer {
        vote: vote_of(&answer.vote),
        last: answer.last_log_id.as_ref().map(id_of),
        granted: answer.vote_granted,
    })
}

pub(crate) fn decode_vote_answer<A: Send + Sync + 'static, T: AsyncRuntime>(
    bytes: Bytes,
) -> Result<VoteResponse<Types<A, T>>> {
    let answer: VoteAnswer = parse("the answer to a vote", bytes)?;
    Ok(VoteResponse::new(parse_vote(&answer.vote)?, parse_at(answer.last)?, answer.granted))
}

impl Offer {
    pub(crate) fn encode(self) -> Bytes {
        let Position { index, term, node, membership } = self.position;
        encode(&OfferMessage {
            vote: vote_of(&self.vote),
            at: Id { term, node, index },
            membership,
        })
    }

    pub(crate) fn decode(from: u64, bytes: Bytes) -> Result<Self> {
        const WHAT: &str = "the offer of a snapshot";
        let OfferMessage { vote, at, membership } = parse(WHAT, bytes)?;
        let vote = leaders_vote(from, &vote)?;
        let id = checked_at(&at)?;
        if id.leader_id > vote.leader_id {
            return Err(malformed(WHAT, "its entries are from a later leader than the sender"));
        }
        let stored = membership::decode_stored(&membership)
            .map_err(|error| malformed(WHAT, &error.to_string()))?;
        let is_ours = membership::encode_stored(&stored) == membership;
        // The membership has no log id if the realm began from a snapshot of another realm.
        let is_behind = stored.log_id().is_none_or(|set| set <= id);
        if !is_ours || !is_behind || stored.voter_ids().next().is_none() {
            return Err(malformed(WHAT, "its membership is not one of its entries"));
        }
        let Id { term, node, index } = at;
        Ok(Self { vote, position: Position { index, term, node, membership } })
    }
}

pub(crate) fn encode_snapshot_answer(answer: &RaftVote) -> Bytes {
    encode(&vote_of(answer))
}

pub(crate) fn decode_snapshot_answer(bytes: Bytes) -> Result<RaftVote> {
    parse_vote(&parse("the answer to a snapshot", bytes)?)
}

fn encode(message: &impl Message) -> Bytes {
    Bytes::from(message.encode_to_vec())
}

/// Decodes a message without copying the bodies of entries. Refuses unknown fields and overlong encodings.
fn parse<M: Message + Default>(what: &str, bytes: Bytes) -> Result<M> {
    let length = bytes.len();
    let message = M::decode(bytes).map_err(|error| malformed(what, &error.to_string()))?;
    if message.encoded_len() != length {
        return Err(malformed(what, "it has unknown or repeated fields"));
    }
    Ok(message)
}

fn malformed(what: &str, why: &str) -> Error {
    Error::invalid(format!(
        "{what} from another node is malformed: {why}; run the same version on all nodes"
    ))
}

fn parse_at(message: Option<Id>) -> Result<Option<LogId>> {
    message.as_ref().map(checked_at).transpose()
}

fn checked_at(message: &Id) -> Result<LogId> {
    if message.index > INDEX_MAX {
        return Err(malformed("an entry id", "its index is out of range"));
    }
    Ok(LogId::new(leader(message.term, message.node)?, message.index))
}

fn leader(term: u64, node_id: u64) -> Result<LeaderId> {
    if term > TERM_MAX || node_id > NODE_MAX {
        return Err(malformed("a leader", "its term or node is out of range"));
    }
    Ok(LeaderId { term, node_id })
}

fn parse_vote(message: &Vote) -> Result<RaftVote> {
    let leader_id = leader(message.term, message.node)?;
    Ok(RaftVote { leader_id, committed: message.committed })
}

/// Decodes a vote, and checks that it names `from` as the elected leader.
fn leaders_vote(from: u64, message: &Vote) -> Result<RaftVote> {
    let vote = parse_vote(message)?;
    if !vote.committed || vote.leader_id.node_id != from {
        return Err(malformed("a leader's message", "the sender is not the leader it names"));
    }
    Ok(vote)
}

fn vote_request<A: Send + Sync + 'static, T: AsyncRuntime>(
    request: &VoteRequest<Types<A, T>>,
) -> VoteRequestMessage {
    VoteRequestMessage {
        vote: vote_of(&request.vote),
        last: request.last_log_id.as_ref().map(id_of),
        transfer: request.leadership_transfer_from.is_some(),
    }
}

fn parse_vote_request<A: Send + Sync + 'static, T: AsyncRuntime>(
    from: u64,
    message: &VoteRequestMessage,
) -> Result<VoteRequest<Types<A, T>>> {
    let vote = parse_vote(&message.vote)?;
    if vote.committed || vote.leader_id.node_id != from {
        return Err(malformed("a candidate's message", "the sender is not the candidate"));
    }
    let mut request = VoteRequest::new(vote, parse_at(message.last)?);
    // The message omits the outgoing leader. The receiving voter replaces this with its own leader.
    request.leadership_transfer_from = message.transfer.then_some(vote);
    Ok(request)
}

fn append<A: Send + Sync + 'static, T: AsyncRuntime>(
    request: AppendEntriesRequest<Types<A, T>>,
) -> AppendMessage {
    let entry = |Entry { log_id, payload }: Entry| EntryMessage {
        term: log_id.leader_id.term,
        node: log_id.leader_id.node_id,
        body: match payload {
            Payload::Blank => None,
            Payload::Normal(Command(bytes)) => Some(EntryBody::Command(bytes)),
            Payload::Membership(members) => {
                Some(EntryBody::Membership(membership::encode(&members).into()))
            }
        },
    };
    AppendMessage {
        vote: vote_of(&request.vote),
        prev: request.prev_log_id.as_ref().map(id_of),
        commit: request.leader_commit.as_ref().map(id_of),
        entries: request.entries.into_iter().map(entry).collect(),
    }
}

fn parse_append<A: Send + Sync + 'static, T: AsyncRuntime>(
    from: u64,
    message: AppendMessage,
) -> Result<AppendEntriesRequest<Types<A, T>>> {
    const WHAT: &str = "an append";
    let vote = leaders_vote(from, &message.vote)?;
    let prev = parse_at(message.prev)?;
    let leader_commit = parse_at(message.commit)?;
    let mut last = prev;
    let mut entries = Vec::with_capacity(message.entries.len());
    for EntryMessage { term, node, body } in message.entries {
        let index = last.map_or(0, |last| last.index + 1);
        let log_id = checked_at(&Id { term, node, index })?;
        if last.is_some_and(|last| last.leader_id > log_id.leader_id) {
            return Err(malformed(WHAT, "a later entry is from an earlier leader"));
        }
        last = Some(log_id);
        entries.push(Entry { log_id, payload: payload(body)? });
    }
    if last.max(leader_commit).is_some_and(|id| id.leader_id > vote.leader_id) {
        return Err(malformed(WHAT, "its entries are from a later leader than the sender"));
    }
    Ok(AppendEntriesRequest { vote, prev_log_id: prev, leader_commit, entries })
}

fn payload(body: Option<EntryBody>) -> Result<Payload> {
    Ok(match body {
        None => Payload::Blank,
        Some(EntryBody::Command(bytes)) => {
            if bytes.len() > crate::ENTRY_BYTES_MAX {
                return Err(malformed("an entry", "it is larger than the limit"));
            }
            Payload::Normal(Command(bytes))
        }
        Some(EntryBody::Membership(bytes)) => Payload::Membership(
            membership::decode(&bytes)
                .map_err(|error| malformed("an entry", &error.to_string()))?,
        ),
    })
}

#[cfg(test)]
mod tests;
