//! Sessions let each instruction take effect exactly once, with bounded state.
//!
//! A session keeps the outcomes of its last [`limits::SESSION_WINDOW`] sequence numbers in a ring buffer. Numbers below
//! the window count as decided, so a captured envelope cannot be replayed. Within it, a retry gets the recorded
//! outcome. Every author has a session 0, which is only used to open sessions.

use crate::{
    Halt,
    context::digest,
    grants::{Read, decode_stored},
    keyspace,
    machine::{Asked, Verdict},
};
use althing_protocol::{Cause, Error, PublicKey, Result, limits, v1};
use althing_state::{Key, Writes};
use prost::Message;

/// A session, as returned by queries.
#[derive(Clone, Debug, PartialEq)]
pub struct Session {
    /// The session number, unique per author.
    pub session: u64,
    /// The stored record of the session.
    pub state: v1::SessionState,
}

/// Checks an instruction's sequence number against its session. Returns `None` if the number is unused.
///
/// A refusal is `conflict` if the number is below the window or was used for another instruction, and `invalid` if the
/// number is 0 or too far ahead.
pub(crate) fn verdict(state: &impl Read, asked: &Asked<'_>) -> Result<Option<Verdict>, Halt> {
    let Asked { batch, highest, sequence, instruction, .. } = *asked;
    let session = batch.session;
    let refused = |error| Ok(Some(Verdict::Unseated(error)));
    if sequence == 0 {
        return refused(Error::invalid("sequence 0: the first number of a session is 1"));
    }
    if sequence > highest.saturating_add(limits::SESSION_WINDOW) {
        return refused(Error::invalid(format!(
            "sequence {sequence} of session {session}: too far ahead, the last one was {highest}"
        )));
    }
    let decided = || {
        Error::conflict(format!(
            "sequence {sequence} of session {session}: already decided; use the next number"
        ))
        .because(Cause::AlreadyDecided)
    };
    if sequence + limits::SESSION_WINDOW <= highest {
        return refused(decided());
    }
    // No recorded number exceeds `highest`, so the common case needs no read.
    if sequence > highest {
        return Ok(None);
    }
    let Some(bytes) = state.read(&decided_key(asked))? else {
        return Ok(None);
    };
    let record: v1::Decided = decode_stored("decided instruction", &bytes)?;
    if record.sequence != sequence {
        return Ok(None);
    }
    if record.digest != digest(instruction) {
        return refused(decided());
    }
    Ok(Some(Verdict::Decided(record.outcome.unwrap_or_default())))
}

/// Looks up one of `author`'s sessions.
pub(crate) fn find(
    state: &impl Read,
    author: &PublicKey,
    session: u64,
) -> Result<Result<v1::SessionState>, Halt> {
    match state.read(&session_key(author, session))? {
        Some(bytes) => Ok(Ok(decode_stored("session", &bytes)?)),
        None if session == 0 => Ok(Ok(v1::SessionState::default())),
        None => Ok(Err(not_open(author, session))),
    }
}

/// The error for a session that was never opened, or is closed.
pub(crate) fn not_open(author: &PublicKey, session: u64) -> Error {
    Error::not_found(format!(
        "session {session} of key {author}: not open; it may have been closed as the least \
         recently used; open another"
    ))
    .because(Cause::SessionClosed)
}

/// Records the outcome of `asked`, and returns that outcome.
pub(crate) fn decide(writes: &mut Writes, asked: &Asked<'_>, outcome: v1::Outcome) -> v1::Outcome {
    let sequence = asked.sequence;
    let digest = digest(asked.instruction);
    let record = v1::Decided { sequence, digest, outcome: Some(outcome) };
    writes.put(decided_key(asked), record.encode_to_vec());
    record.outcome.unwrap_or_default()
}

/// Lists the sessions of `author` by number, excluding session 0.
pub(crate) fn list(state: &impl Read, author: &PublicKey) -> Result<Vec<Session>, Halt> {
    let limit = limits::SESSIONS_PER_AUTHOR_MAX + 2;
    let mut sessions = Vec::new();
    for (key, bytes) in state.pairs(keyspace::SESSION, author.as_bytes(), limit)? {
        let number = key.get(32..40).and_then(|b| b.try_into().ok()).map_or(0, u64::from_be_bytes);
        if number != 0 {
            sessions.push(Session { session: number, state: decode_stored("session", &bytes)? });
        }
    }
    Ok(sessions)
}

pub(crate) fn session_key(author: &PublicKey, session: u64) -> Key {
    Key::new(keyspace::SESSION, &session_bytes(author, session))
}

/// Returns the key prefix for a session's recorded outcomes.
pub(crate) fn session_bytes(author: &PublicKey, session: u64) -> [u8; 40] {
    let mut bytes = [0; 40];
    bytes[..32].copy_from_slice(author.as_bytes());
    bytes[32..].copy_from_slice(&session.to_be_bytes());
    bytes
}

fn decided_key(asked: &Asked<'_>) -> Key {
    let slot = (asked.sequence % limits::SESSION_WINDOW) as u16;
    let mut bytes = [0; 42];
    bytes[..40].copy_from_slice(&session_bytes(&asked.batch.author, asked.batch.session));
    bytes[40..].copy_from_slice(&slot.to_be_bytes());
    Key::new(keyspace::DECIDED, &bytes)
}
