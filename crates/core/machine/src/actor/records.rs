//! The keyspaces of actors, and the functions that read and write their records.
//!
//! Ids of actors, programs and timers have no zero byte. So a zero separates the parts of a key, and keys sort by their
//! parts.

use super::Actors;
use crate::{
    Fault, Halt,
    grants::{Read, decode_stored},
};
use althing_protocol::{Result, v1};
use althing_state::{Key, Scope, Value};
use prost::Message;

/// actor -> `ActorInfo`.
pub(crate) const INFO: &str = "actor.info";
/// program ‖ 0 ‖ actor -> nothing.
pub(crate) const OF: &str = "actor.of";
/// actor ‖ 0 ‖ step (8 bytes, big-endian) -> the state after that step, canonical JSON.
pub(crate) const STATE: &str = "actor.state";
/// actor ‖ 0 ‖ step (8 bytes, big-endian) -> `ActorStep`.
pub(crate) const STEP: &str = "actor.step";
/// actor ‖ 0 ‖ number (8 bytes, big-endian) -> `ActorMail`.
pub(crate) const INBOX: &str = "actor.inbox";
/// turn (8 bytes, big-endian) ‖ actor -> nothing.
pub(crate) const READY: &str = "actor.ready";
/// program -> `ActorShare`.
pub(crate) const SHARE: &str = "actor.share";
/// number (8 bytes, big-endian) -> `ActorLetter`.
pub(crate) const LETTER: &str = "actor.letter";
/// program ‖ 0 ‖ number (8 bytes, big-endian) -> nothing.
pub(crate) const LETTER_OF: &str = "actor.letter_of";
/// actor ‖ 0 ‖ timer -> `ActorTimer`, without its message.
pub(crate) const TIMER: &str = "actor.timer";
/// actor ‖ 0 ‖ timer -> the message, canonical JSON.
pub(crate) const TIMER_MESSAGE: &str = "actor.timer_message";
/// time (8 bytes, big-endian) ‖ actor ‖ 0 ‖ timer -> nothing.
pub(crate) const DUE: &str = "actor.due";
/// program ‖ 0 ‖ topic ‖ 0 ‖ actor ‖ 0 ‖ prefix -> `ActorSubscription`.
pub(crate) const TOPIC: &str = "actor.topic";
/// actor ‖ 0 ‖ program ‖ 0 ‖ topic ‖ 0 ‖ prefix -> nothing, or the number (8 bytes, big-endian) of the dead
/// letter that reports a missed notification.
pub(crate) const SUBSCRIBED: &str = "actor.subscribed";
/// program -> `ActorProgram`.
pub(crate) const PROGRAM: &str = "actor.program";
/// actor -> `ActorShadow`.
pub(crate) const SHADOW: &str = "actor.shadow";
/// `queue` -> `ActorQueue`.
pub(crate) const META: &str = "actor.meta";

pub(crate) fn info_key(actor: &str) -> Key {
    Key::new(INFO, actor.as_bytes())
}

pub(crate) fn of_key(program: &str, actor: &str) -> Key {
    Key::new(OF, &joined(&[program.as_bytes(), actor.as_bytes()]))
}

pub(crate) fn program_key(program: &str) -> Key {
    Key::new(PROGRAM, program.as_bytes())
}

pub(crate) fn shadow_key(actor: &str) -> Key {
    Key::new(SHADOW, actor.as_bytes())
}

pub(crate) fn queue_key() -> Key {
    Key::new(META, b"queue")
}

/// The key of a numbered row: a state, step or message of an actor, or a dead letter of a program.
pub(crate) fn numbered_key(keyspace: &str, actor: &str, number: u64) -> Key {
    Key::new(keyspace, &numbered(actor, number))
}

/// The bytes of a [`numbered_key`], without the keyspace.
pub(crate) fn numbered(actor: &str, number: u64) -> Vec<u8> {
    let mut key = of_actor(actor);
    key.extend_from_slice(&number.to_be_bytes());
    key
}

/// The big-endian number in the last 8 bytes of `key`.
pub(crate) fn number_of(key: &[u8]) -> Result<u64, Halt> {
    let number = key.last_chunk::<8>().map(|number| u64::from_be_bytes(*number));
    number.ok_or_else(|| Halt::new("state: a key of an actor has no number"))
}

/// Returns the key prefix for an actor's rows in keyspaces keyed by actor.
pub(crate) fn of_actor(actor: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(actor.len() + 9);
    key.extend_from_slice(actor.as_bytes());
    key.push(0);
    key
}

pub(crate) fn ready_key(turn: u64, actor: &str) -> Key {
    Key::new(READY, &[&turn.to_be_bytes()[..], actor.as_bytes()].concat())
}

pub(crate) fn split_ready(key: &[u8]) -> Result<&str, Halt> {
    let actor = key.split_first_chunk::<8>().and_then(|(_, id)| std::str::from_utf8(id).ok());
    actor.ok_or_else(|| Halt::new("state: a place in the queue of actors is malformed"))
}

pub(crate) fn share_key(program: &str) -> Key {
    Key::new(SHARE, program.as_bytes())
}

pub(crate) fn letter_key(letter: u64) -> Key {
    Key::new(LETTER, &letter.to_be_bytes())
}

pub(crate) fn letter_of_key(program: &str, letter: u64) -> Key {
    numbered_key(LETTER_OF, program, letter)
}

pub(crate) fn timer_key(actor: &str, timer: &str) -> Key {
    Key::new(TIMER, &joined(&[actor.as_bytes(), timer.as_bytes()]))
}

pub(crate) fn timer_message_key(timer: &v1::ActorTimer) -> Key {
    Key::new(TIMER_MESSAGE, &joined(&[timer.actor.as_bytes(), timer.timer.as_bytes()]))
}

pub(crate) fn due_key(timer: &v1::ActorTimer) -> Key {
    let name = joined(&[timer.actor.as_bytes(), timer.timer.as_bytes()]);
    Key::new(DUE, &[&timer.due_us.to_be_bytes()[..], &name].concat())
}

pub(crate) fn topic_key(topic: &v1::ActorTopic) -> Key {
    let v1::ActorTopic { actor, program, topic, prefix } = topic;
    let parts = [program.as_bytes(), topic.as_bytes(), actor.as_bytes(), prefix];
    Key::new(TOPIC, &joined(&parts))
}

pub(crate) fn subscribed_key(topic: &v1::ActorTopic) -> Key {
    let v1::ActorTopic { actor, program, topic, prefix } = topic;
    let parts = [actor.as_bytes(), program.as_bytes(), topic.as_bytes(), prefix];
    Key::new(SUBSCRIBED, &joined(&parts))
}

pub(crate) fn split_subscribed(key: &[u8]) -> Result<v1::ActorTopic, Halt> {
    let mut parts = key.splitn(4, |byte| *byte == 0);
    let mut part = || parts.next().map(<[u8]>::to_vec).unwrap_or_default();
    let texts = [part(), part(), part()].map(String::from_utf8);
    let [Ok(actor), Ok(program), Ok(topic)] = texts else {
        return Err(Halt::new("state: a subscription of an actor is malformed"));
    };
    Ok(v1::ActorTopic { actor, program, topic, prefix: part() })
}

/// The number of the dead letter in a value of [`SUBSCRIBED`], if any.
pub(crate) fn noted(subscribed: &[u8]) -> Result<Option<u64>, Halt> {
    match subscribed {
        [] => Ok(None),
        number => number_of(number).map(Some),
    }
}

fn joined(parts: &[&[u8]]) -> Vec<u8> {
    parts.join(&0)
}

fn record<M: Message + Default>(
    state: &impl Read,
    what: &str,
    key: &Key,
) -> Result<Option<M>, Halt> {
    state.read(key)?.map(|bytes| decode_stored(what, &bytes)).transpose()
}

pub(crate) fn info(state: &impl Read, actor: &str) -> Result<Option<v1::ActorInfo>, Halt> {
    record(state, "actor", &info_key(actor))
}

/// Reads the realm-wide actor counters.
pub(crate) fn queue(state: &impl Read) -> Result<v1::ActorQueue, Halt> {
    decode_stored("queue of actors", state.read_often(&queue_key())?.as_deref().unwrap_or_default())
}

/// The actor count and the upgrade status of a program.
pub(crate) fn program(state: &impl Read, program: &str) -> Result<v1::ActorProgram, Halt> {
    let found = record(state, "actors of a program", &program_key(program))?;
    Ok(found.unwrap_or_else(|| v1::ActorProgram {
        program: program.to_owned(),
        ..v1::ActorProgram::default()
    }))
}

/// Reads the state stored with `step`, unless it was evicted.
pub(crate) fn state(state: &impl Read, actor: &str, step: u64) -> Result<Option<Value>, Halt> {
    Ok(state.read(&numbered_key(STATE, actor, step))?)
}

pub(crate) fn step(
    state: &impl Read,
    actor: &str,
    step: u64,
) -> Result<Option<v1::ActorStep>, Halt> {
    record(state, "step of an actor", &numbered_key(STEP, actor, step))
}

/// Reads one message from an inbox.
pub(crate) fn mail(
    state: &impl Read,
    actor: &str,
    number: u64,
) -> Result<Option<v1::ActorMail>, Halt> {
    record(state, "mail of an actor", &numbered_key(INBOX, actor, number))
}

pub(crate) fn shadow(state: &impl Read, actor: &str) -> Result<Option<v1::ActorShadow>, Halt> {
    record(state, "shadow of an actor", &shadow_key(actor))
}

pub(crate) fn timer(
    state: &impl Read,
    actor: &str,
    timer: &str,
) -> Result<Option<v1::ActorTimer>, Halt> {
    record(state, "timer of an actor", &timer_key(actor, timer))
}

pub(crate) fn timer_message(state: &impl Read, timer: &v1::ActorTimer) -> Result<Vec<u8>, Halt> {
    let found = state.read(&timer_message_key(timer))?;
    Ok(found.ok_or_else(|| missing("the message of a timer", &timer.actor))?.to_vec())
}

/// A program's use of the shared queue, timers and dead letters.
pub(crate) fn share(state: &impl Read, program: &str) -> Result<v1::ActorShare, Halt> {
    Ok(record(state, "share of a program", &share_key(program))?.unwrap_or_default())
}

pub(crate) fn letter(state: &impl Read, letter: u64) -> Result<Option<v1::ActorLetter>, Halt> {
    record(state, "dead letter", &letter_key(letter))
}

/// Deletes the row only if it exists, because deleting an absent row would still count as a write.
pub(crate) fn delete_present(scope: &mut Scope, key: Key) -> Result<(), Fault> {
    if scope.get(&key)?.is_some() {
        scope.delete(key)?;
    }
    Ok(())
}

/// Builds the halt error for a missing required record.
pub(crate) fn missing(what: &str, actor: &str) -> Halt {
    Halt::new(format!("state: {what} of actor {actor} is missing"))
}

/// Extracts the actor id from the last part of `key`.
pub(crate) fn actor_of(key: &[u8]) -> Result<&str, Halt> {
    let id = key.rsplit(|b| *b == 0).next().unwrap_or_default();
    std::str::from_utf8(id).map_err(|_| Halt::new("state: an actor's id is malformed"))
}

impl Actors<'_> {
    pub(crate) fn info(&self, actor: &str) -> Result<Option<v1::ActorInfo>, Halt> {
        info(self.scope, actor)
    }

    pub(crate) fn put_info(&mut self, info: &v1::ActorInfo) -> Result<(), Fault> {
        self.put(info_key(&info.actor), info)
    }

    pub(crate) fn queue(&self) -> Result<v1::ActorQueue, Halt> {
        queue(self.scope)
    }

    pub(crate) fn put_queue(&mut self, queue: &v1::ActorQueue) -> Result<(), Fault> {
        self.put(queue_key(), queue)
    }

    pub(crate) fn program(&self, program: &str) -> Result<v1::ActorProgram, Halt> {
        self::program(self.scope, program)
    }

    pub(crate) fn put_program(&mut self, program: &v1::ActorProgram) -> Result<(), Fault> {
        self.put(program_key(&program.program), program)
    }

    pub(crate) fn share(&self, program: &str) -> Result<v1::ActorShare, Halt> {
        share(self.scope, program)
    }

    /// Stores a program's usage record, or deletes it if it equals the default.
    pub(crate) fn put_share(&mut self, program: &str, share: &v1::ActorShare) -> Result<(), Fault> {
        let key = share_key(program);
        if *share == v1::ActorShare::default() {
            return delete_present(self.scope, key);
        }
        self.put(key, share)
    }

    pub(crate) fn put(&mut self, key: Key, record: &impl Message) -> Result<(), Fault> {
        Ok(self.scope.put(key, record.encode_to_vec())?)
    }
}
