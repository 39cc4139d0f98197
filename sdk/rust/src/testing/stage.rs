//! An in-memory actor runtime for tests.

use crate::{
    Actor, MigrateState,
    actor::{Instance, migrate_text},
};
use serde::Serialize;
use serde_json::Value;
use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
    mem,
};

const ID_BYTES_MAX: usize = 128;
const STATE_BYTES_MAX: usize = 512 << 10;
const MESSAGE_BYTES_MAX: usize = 64 << 10;
const SENDS_MAX: usize = 64;
const SENDS_BYTES_MAX: usize = 256 << 10;
const HOPS_MAX: u32 = 1_024;
const WAITING_MAX: usize = 1_024;
/// Maximum deliveries caused by one test message. A realm only limits the length of each chain, but a test has to
/// finish.
const DELIVERIES_MAX: usize = 10_000;
const LEVELS_MAX: usize = 64;
/// All integers up to this one are exact as doubles.
const INTEGER_MAX: u64 = 1 << 53;

/// Runs actors in memory and records their logs and messages.
///
/// The order matches a realm: `message_contract`, `state_contract` and `handle` run in one instance, then
/// `state_contract` in a fresh one. Then the new state is stored, and outgoing messages are queued for their receivers,
/// which take turns. The stage does not meter fuel or memory, and grants everything. A panic fails the test.
#[derive(Debug, Default)]
pub struct Stage {
    /// All log lines so far, each with its actor.
    pub logs: Vec<(String, String)>,
    /// All messages that actors sent so far.
    pub sent: Vec<Sent>,
    /// Messages that could not be delivered.
    pub letters: Vec<Letter>,
    actors: BTreeMap<String, Member>,
    /// The actors that have queued messages, each listed once.
    ready: VecDeque<String>,
}

/// A message that an actor sent.
#[derive(Clone, Debug, PartialEq)]
pub struct Sent {
    /// The sender.
    pub from: String,
    /// The recipient.
    pub to: String,
    /// The message.
    pub message: Value,
}

/// A message that could not be delivered.
#[derive(Clone, Debug, PartialEq)]
pub struct Letter {
    /// The intended recipient.
    pub to: String,
    /// The message.
    pub message: Value,
    /// Why delivery failed.
    pub reason: String,
}

#[derive(Debug)]
struct Member {
    code: Code,
    /// The actor's state as canonical JSON.
    state: String,
    /// Queued messages with their hop counts.
    inbox: VecDeque<(String, u32)>,
}

/// Type-erased actor functions. Each call uses a fresh instance.
#[derive(Clone, Copy, Debug)]
struct Code {
    init: fn() -> Result<String, String>,
    turn: fn(&str, &str) -> Result<String, String>,
    state_contract: fn(&str) -> Result<(), String>,
}

impl Code {
    fn of<A: Actor>() -> Self {
        Self {
            init: || Instance::<A>::default().init(),
            turn: turn::<A>,
            state_contract: |state| Instance::<A>::default().state_contract(state.to_owned()),
        }
    }
}

/// Runs the contract checks and `handle` in one instance, without checking the new state.
fn turn<A: Actor>(message: &str, state: &str) -> Result<String, String> {
    let mut instance = Instance::<A>::default();
    instance
        .message_contract(message.to_owned(), state.to_owned())
        .map_err(|reason| format!("message contract refused the message: {reason}"))?;
    instance.state_contract(state.to_owned()).map_err(|reason| {
        format!("state contract refused the state before the message: {reason}")
    })?;
    may_send(true);
    let next = instance.handle(message.to_owned(), state.to_owned());
    may_send(false);
    next.map_err(|reason| format!("handle failed; it logged: {reason}"))
}

/// The log lines and messages captured on this thread.
#[derive(Debug, Default)]
struct Captured {
    may_send: bool,
    logs: Vec<String>,
    sends: Vec<(String, String)>,
}

thread_local! {
    static CAPTURED: RefCell<Option<Captured>> = const { RefCell::new(None) };
}

fn may_send(may: bool) {
    CAPTURED.with_borrow_mut(|hands| {
        if let Some(hands) = hands {
            hands.may_send = may;
        }
    });
}

/// Logs a line, if an actor runs on this thread.
pub(crate) fn log(text: &str) -> bool {
    CAPTURED
        .with_borrow_mut(|hands| hands.as_mut().map(|hands| hands.logs.push(text.to_owned())))
        .is_some()
}

/// Implements the `send` import.
pub(crate) fn send(actor: &str, message: &str) {
    CAPTURED.with_borrow_mut(|hands| match hands {
        Some(hands) if hands.may_send => hands.sends.push((actor.to_owned(), message.to_owned())),
        _ => panic!("actor::send: only while `handle` runs, on a `testing::Stage`"),
    });
}

impl Stage {
    /// Creates an empty stage.
    pub fn new() -> Self {
        Self::default()
    }

    /// Spawns an actor of type `A` as `id`, and returns its initial state.
    ///
    /// # Errors
    /// If `init` fails, the state contract rejects its result, or the id is invalid or taken.
    pub fn spawn<A: Actor>(&mut self, id: &str) -> Result<Value, String> {
        check_id(id)?;
        if self.actors.contains_key(id) {
            return Err(format!("{id}: there is an actor of that id"));
        }
        let code = Code::of::<A>();
        let state = self.run(id, || {
            let state =
                (code.init)().map_err(|reason| format!("init failed; it logged: {reason}"))?;
            accepted(code, "init", &state)
        })?;
        let shown = value(&state);
        self.actors.insert(id.to_owned(), Member { code, state, inbox: VecDeque::new() });
        Ok(shown)
    }

    /// Sends `message` to the actor `id`, then delivers all resulting messages. Returns the actor's state right after
    /// `message`. Use [`Stage::state`] for the final states.
    ///
    /// # Errors
    /// Why the message was rejected, prefixed with the actor's id as in a realm. Only the logs change in that case.
    /// Follow-up messages that fail go to `letters`.
    ///
    /// # Panics
    /// If more than 10,000 follow-up messages are delivered.
    pub fn send(&mut self, id: &str, message: impl Serialize) -> Result<Value, String> {
        let message = serde_json::to_string(&message).map_err(|e| format!("message: {e}"))?;
        let message = canonical("message", &message, MESSAGE_BYTES_MAX)?;
        let next = self.turn(id, &message, 0)?;
        self.deliver();
        Ok(value(&next))
    }

    /// The state of an actor.
    ///
    /// # Panics
    /// If there is no actor with this id.
    pub fn state(&self, id: &str) -> Value {
        match self.actors.get(id) {
            Some(member) => value(&member.state),
            None => panic!("actor {id}: spawn it first"),
        }
    }

    /// Migrates the actor `id` from `from_version` to `A`, and returns its new state.
    ///
    /// # Errors
    /// If `migrate` fails or the state contract rejects its result. The actor is left unchanged.
    pub fn migrate<A: MigrateState>(
        &mut self,
        id: &str,
        from_version: &str,
    ) -> Result<Value, String> {
        let code = Code::of::<A>();
        let state = self.state(id).to_string();
        let next = self.run(id, || {
            let next = migrate_text::<A>(&state, from_version)
                .map_err(|reason| format!("migrate failed; it logged: {reason}"))?;
            accepted(code, "migrate", &next)
        })?;
        let shown = value(&next);
        if let Some(member) = self.actors.get_mut(id) {
            (member.code, member.state) = (code, next);
        }
        Ok(shown)
    }

    /// Handles one message and returns the new state. Outgoing messages are queued.
    fn turn(&mut self, id: &str, message: &str, hops: u32) -> Result<String, String> {
        let Some(member) = self.actors.get(id) else {
            return Err(format!("{id}: there is no actor of that id"));
        };
        let (code, state) = (member.code, member.state.clone());
        let (next, sends) = self.run(id, || {
            let next = accepted(code, "handle", &(code.turn)(message, &state)?)?;
            Ok((next, sends()?))
        })?;
        if let Some(member) = self.actors.get_mut(id) {
            member.state.clone_from(&next);
        }
        for (to, message) in sends {
            let sent = Sent { from: id.to_owned(), to, message: value(&message) };
            self.post(&sent, message, hops + 1);
            self.sent.push(sent);
        }
        Ok(next)
    }

    fn post(&mut self, sent: &Sent, message: String, hops: u32) {
        let refused = match self.actors.get_mut(&sent.to) {
            _ if hops > HOPS_MAX => Some(format!("{HOPS_MAX} messages led to one another")),
            None => Some("there is no actor of that id".to_owned()),
            Some(member) if member.inbox.len() >= WAITING_MAX => {
                Some(format!("{WAITING_MAX} messages wait"))
            }
            Some(member) => {
                if member.inbox.is_empty() {
                    self.ready.push_back(sent.to.clone());
                }
                member.inbox.push_back((message, hops));
                None
            }
        };
        if let Some(reason) = refused {
            let (to, message) = (sent.to.clone(), sent.message.clone());
            self.letters.push(Letter { reason: format!("{to}: {reason}"), to, message });
        }
    }

    /// Delivers all queued messages round-robin, one per receiver at a time.
    fn deliver(&mut self) {
        for _ in 0..DELIVERIES_MAX {
            let Some(id) = self.ready.pop_front() else { return };
            let inbox = self.actors.get_mut(&id).map(|member| &mut member.inbox);
            let Some((inbox, (message, hops))) =
                inbox.and_then(|inbox| inbox.pop_front().map(|next| (inbox, next)))
            else {
                continue;
            };
            if !inbox.is_empty() {
                self.ready.push_back(id.clone());
            }
            if let Err(reason) = self.turn(&id, &message, hops) {
                self.letters.push(Letter { to: id, message: value(&message), reason });
            }
        }
        assert!(self.ready.is_empty(), "more than {DELIVERIES_MAX} messages follow from this one");
    }

    /// Runs `work` as the actor `id`, capturing its logs.
    fn run<T>(&mut self, id: &str, work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
        CAPTURED.set(Some(Captured::default()));
        let result = work();
        let hands = CAPTURED.take().unwrap_or_default();
        self.logs.extend(hands.logs.into_iter().map(|line| (id.to_owned(), line)));
        result.map_err(|reason| format!("{id}: {reason}"))
    }
}

/// Canonicalises the state returned by `function`, and validates it with the state contract.
fn accepted(code: Code, function: &str, state: &str) -> Result<String, String> {
    let what = format!("the state that `{function}` returned");
    let state = canonical(&what, state, STATE_BYTES_MAX)?;
    (code.state_contract)(&state).map_err(|reason| {
        format!("state contract refused the state that `{function}` returned: {reason}")
    })?;
    Ok(state)
}

/// The messages that `handle` sent, in canonical form.
fn sends() -> Result<Vec<(String, String)>, String> {
    let sends =
        CAPTURED.with_borrow_mut(|hands| hands.as_mut().map(|hands| mem::take(&mut hands.sends)));
    let sends = sends.unwrap_or_default();
    let bytes: usize = sends.iter().map(|(to, message)| to.len() + message.len()).sum();
    if sends.len() > SENDS_MAX || bytes > SENDS_BYTES_MAX {
        return Err(format!(
            "handle sent {} messages of {bytes} bytes; the limits are {SENDS_MAX}, and \
             {SENDS_BYTES_MAX} bytes",
            sends.len()
        ));
    }
    let checked = sends.into_iter().map(|(to, message)| {
        check_id(&to)?;
        let message = canonical(&format!("message to {to}"), &message, MESSAGE_BYTES_MAX)?;
        Ok((to, message))
    });
    checked.collect()
}

fn check_id(id: &str) -> Result<(), String> {
    let inner = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-' | b'_' | b'/');
    let is_id = id.len() <= ID_BYTES_MAX
        && id.bytes().all(inner)
        && id.split('/').all(|segment| !segment.is_empty());
    is_id.then_some(()).ok_or_else(|| format!("{id:?}: not an actor id"))
}

/// Canonicalises JSON, rejecting input that a realm would reject.
fn canonical(what: &str, text: &str, bytes_max: usize) -> Result<String, String> {
    let refused = |reason: String| format!("{what}: {reason}");
    let value: Value = serde_json::from_str(text).map_err(|e| refused(e.to_string()))?;
    check_value(&value, LEVELS_MAX).map_err(refused)?;
    let form = serde_json_canonicalizer::to_string(&value).map_err(|e| refused(e.to_string()))?;
    match form.len() <= bytes_max {
        true => Ok(form),
        false => Err(refused(format!("{} bytes, the limit is {bytes_max}", form.len()))),
    }
}

fn check_value(value: &Value, levels: usize) -> Result<(), String> {
    let mut below: Box<dyn Iterator<Item = &Value>> = match value {
        Value::Array(items) => Box::new(items.iter()),
        Value::Object(fields) => Box::new(fields.values()),
        Value::Number(n) if n.as_i128().is_some_and(|n| !is_a_double(n)) => {
            return Err(format!("number {n}: no double is exactly that; write it as a string"));
        }
        _ => return Ok(()),
    };
    let Some(levels) = levels.checked_sub(1) else {
        return Err(format!("more than {LEVELS_MAX} levels"));
    };
    below.try_for_each(|value| check_value(value, levels))
}

fn is_a_double(n: i128) -> bool {
    n.unsigned_abs() <= INTEGER_MAX.into()
        || serde_json_canonicalizer::to_string(&(n as f64)).is_ok_and(|form| form == n.to_string())
}

#[allow(clippy::expect_used)]
fn value(text: &str) -> Value {
    serde_json::from_str(text).expect("it was JSON before")
}
