//! A scenario's actors and their mailboxes. Delivery is round-robin, one message per actor, in the same order as in a
//! realm.

use super::{
    file::{Actor, InitialState},
    run::Cast,
};
use crate::Done;
use althing_protocol::{ActorId, Error, Result, limits};
use althing_sandbox::{Halt, Sent, Turn};
use std::collections::{BTreeMap, VecDeque};

/// Maximum deliveries caused by one external message. A realm only limits the length of each chain, but here a user is
/// waiting for the run to finish.
pub(super) const DELIVERIES_MAX: usize = 10_000;
/// Log lines kept per external message.
const LOG_LINES_MAX: usize = 1_000;

/// The states and mailboxes of a scenario's actors.
pub(super) struct Stage<'a> {
    cast: &'a Cast,
    states: BTreeMap<String, Vec<u8>>,
    inboxes: BTreeMap<String, VecDeque<Mail>>,
    /// Round-robin queue of actors with pending mail, without duplicates.
    turns: VecDeque<String>,
}

struct Mail {
    message: Vec<u8>,
    /// Number of earlier messages in the causal chain.
    hops: u32,
}

/// The result of an external message, including everything it caused.
#[derive(Debug, Default)]
pub(super) struct Delivery {
    /// The error, if the message was rejected.
    pub(super) error: Option<Error>,
    /// The messages that the receiver sent.
    pub(super) sends: Vec<Sent>,
    /// Fuel used by the receiving actor.
    pub(super) fuel: u64,
    /// Log lines, each with the actor that wrote it.
    pub(super) logs: Vec<(String, String)>,
    /// Dead letters: the recipient and the error.
    pub(super) letters: Vec<(String, Error)>,
    /// Whether the actors were still sending when the delivery limit was reached.
    pub(super) is_endless: bool,
}

impl<'a> Stage<'a> {
    /// Creates the actors with their initial states. If one fails to initialise, returns a failed step instead.
    pub(super) fn new(
        cast: &'a Cast,
        actors: &BTreeMap<String, Actor>,
    ) -> Result<Result<Self, Done>> {
        let Cast { image, limits } = cast;
        let mut states = BTreeMap::new();
        for (id, Actor { line, begins }) in actors {
            let turn = match begins {
                InitialState::Init => image.actor_init(id, limits),
                InitialState::State(state) => image.actor_check(id, state, limits),
                InitialState::Migrated { state, from_version } => {
                    image.actor_migrate(id, state, from_version, limits)
                }
            };
            let next = match turn.map_err(halted)?.result {
                Ok(next) => next,
                Err(error) => {
                    let does = format!("begin with {id}");
                    let differences = vec![format!("failed: {error}")];
                    return Ok(Err(Done { line: *line, does, differences, ..Done::default() }));
                }
            };
            let state = match begins {
                InitialState::State(state) => state.clone(),
                InitialState::Init | InitialState::Migrated { .. } => next.state,
            };
            states.insert(id.clone(), state);
        }
        Ok(Ok(Self { cast, states, inboxes: BTreeMap::new(), turns: VecDeque::new() }))
    }

    /// The state of an existing actor.
    pub(super) fn state(&self, actor: &str) -> &[u8] {
        self.states.get(actor).map_or(b"null", Vec::as_slice)
    }

    /// Delivers a message to an actor, then delivers follow-up messages until all mailboxes are empty.
    pub(super) fn deliver(&mut self, to: &str, message: &[u8]) -> Result<Delivery> {
        let mut came = Delivery::default();
        match self.turn(to, message, 0, &mut came)? {
            (fuel, Ok(sends)) => (came.fuel, came.sends) = (fuel, sends),
            (fuel, Err(error)) => (came.fuel, came.error) = (fuel, Some(error)),
        }
        for _ in 0..DELIVERIES_MAX {
            let Some(actor) = self.turns.pop_front() else { return Ok(came) };
            let inbox = self.inboxes.entry(actor.clone()).or_default();
            let Some(mail) = inbox.pop_front() else { continue };
            if !inbox.is_empty() {
                self.turns.push_back(actor.clone());
            }
            if let (_, Err(error)) = self.turn(&actor, &mail.message, mail.hops, &mut came)? {
                came.letters.push((actor, error));
            }
        }
        came.is_endless = !self.turns.is_empty();
        Ok(came)
    }

    /// Delivers one message. Returns the fuel used and the outgoing messages, which are already queued.
    fn turn(
        &mut self,
        actor: &str,
        message: &[u8],
        hops: u32,
        came: &mut Delivery,
    ) -> Result<(u64, Result<Vec<Sent>>)> {
        let (state, Cast { image, limits }) = (self.state(actor), self.cast);
        let turn = image.actor_turn(actor, message, state, limits).map_err(halted)?;
        let Turn { result, fuel_used, logs, .. } = turn;
        let room = LOG_LINES_MAX.saturating_sub(came.logs.len());
        came.logs.extend(logs.into_iter().take(room).map(|line| (actor.to_owned(), line)));
        let next = match result {
            Ok(next) => next,
            Err(error) => return Ok((fuel_used, Err(error))),
        };
        self.states.insert(actor.to_owned(), next.state);
        for sent in &next.sends {
            if let Err(error) = self.post(sent, hops + 1) {
                came.letters.push((sent.to.clone(), error));
            }
        }
        Ok((fuel_used, Ok(next.sends)))
    }

    fn post(&mut self, sent: &Sent, hops: u32) -> Result<()> {
        let to = ActorId::new(sent.to.as_str())?.to_string();
        if !self.states.contains_key(&to) {
            return Err(Error::not_found(format!("actor {to}: is not in this scenario")));
        }
        if hops > limits::ACTOR_HOPS_MAX {
            return Err(Error::exhausted(format!(
                "message to {to}: comes after a chain of {} messages, which is the limit",
                limits::ACTOR_HOPS_MAX
            )));
        }
        let inbox = self.inboxes.entry(to.clone()).or_default();
        if inbox.len() as u64 >= limits::ACTOR_WAITING_MAX {
            return Err(Error::exhausted(format!(
                "actor {to}: {} messages are waiting",
                inbox.len()
            )));
        }
        if inbox.is_empty() {
            self.turns.push_back(to);
        }
        inbox.push_back(Mail { message: sent.message.clone(), hops });
        Ok(())
    }
}

/// The error for a component that this machine cannot run.
pub(super) fn halted(halt: Halt) -> Error {
    Error::unavailable(format!("this machine: {halt}"))
}
