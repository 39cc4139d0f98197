//! Actors: functions from JSON to JSON, checked by a message contract and a state contract.
//!
//! ```text
//!   mod    the steps of a turn, in order
//!   run    calls functions in successive instances that share a fuel budget
//!   host   an actor's side effects: log lines and sent messages
//! ```
//!
//! The result depends only on the image, the message, the state and the limits. There is no keyspace and no context, so
//! these four inputs are enough to verify a node's result.

mod host;
mod run;

pub(crate) use host::ActorHost;

use crate::{
    Deadline, Halt, Image,
    image::{ActorExports, Exports},
};
use althing_protocol::Error;
use run::{End, Run};

/// The limits of one run of an actor's functions.
#[derive(Clone, Copy, Debug)]
pub struct ActorLimits {
    /// Total fuel budget for all functions. The run fails if it is exhausted.
    pub fuel: u64,
    /// Linear memory limit per instance.
    pub memory_bytes_max: u64,
    /// The deadline of a query. `None` for a replicated run, which only fuel may stop.
    pub deadline: Option<Deadline>,
}

/// The deterministic outcome of an actor run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Turn {
    /// The next state and sent messages, or an error that includes the actor's id. On error, nothing changes.
    pub result: Result<Next, Error>,
    /// Fuel that the run used: the whole limit, if a function trapped or ran out of fuel.
    pub fuel_used: u64,
    /// The lines that the run logged.
    pub logs: Vec<String>,
    /// Number of log lines dropped for exceeding the limit.
    pub logs_dropped: u32,
}

/// The result of a successful run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Next {
    /// The actor's new state, canonical JSON.
    pub state: Vec<u8>,
    /// The messages that the actor sent, in order.
    pub sends: Vec<Sent>,
}

/// A message that was sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sent {
    /// The recipient. The id is valid, but the actor may not exist.
    pub to: String,
    /// The message, canonical JSON.
    pub message: Vec<u8>,
}

/// Actor entry points. They run on the calling thread, which needs [`STACK_BYTES_MAX`](crate::limits::STACK_BYTES_MAX)
/// of stack plus some for the host. They return a [`Halt`] on a node failure, or if the image is not an actor.
impl Image {
    /// Computes the initial state of an actor.
    pub fn actor_init(&self, actor: &str, limits: &ActorLimits) -> Result<Turn, Halt> {
        self.turn(actor, limits, |run| {
            let state = run.fresh(|instance| instance.init())?;
            run.fresh(|instance| instance.takes_state(&state, " that `init` returned"))?;
            Ok(state)
        })
    }

    /// Delivers `message` to an actor in `state`. Both are canonical JSON.
    pub fn actor_turn(
        &self,
        actor: &str,
        message: &[u8],
        state: &[u8],
        limits: &ActorLimits,
    ) -> Result<Turn, Halt> {
        self.turn(actor, limits, |run| {
            let next = run.fresh(|instance| {
                instance.takes_message(message, state)?;
                instance.takes_state(state, " before the message")?;
                instance.handle(message, state)
            })?;
            // A fresh instance, so that memory left by `handle` cannot influence the check.
            run.fresh(|instance| instance.takes_state(&next, " that `handle` returned"))?;
            Ok(next)
        })
    }

    /// Migrates an actor's `state` from the version `from_version` to this image.
    pub fn actor_migrate(
        &self,
        actor: &str,
        state: &[u8],
        from_version: &str,
        limits: &ActorLimits,
    ) -> Result<Turn, Halt> {
        self.turn(actor, limits, |run| {
            let Some(migrate) = &run.exports.migrate else {
                let left = format!(
                    " as version {from_version} left it (this version has no export `migrate`)"
                );
                run.fresh(|instance| instance.takes_state(state, &left))?;
                return Ok(state.to_vec());
            };
            let next = run.fresh(|instance| instance.migrate(migrate, state, from_version))?;
            run.fresh(|instance| instance.takes_state(&next, " that `migrate` returned"))?;
            Ok(next)
        })
    }

    /// Runs only the state contract. The state does not change.
    pub fn actor_check(
        &self,
        actor: &str,
        state: &[u8],
        limits: &ActorLimits,
    ) -> Result<Turn, Halt> {
        self.turn(actor, limits, |run| {
            run.fresh(|instance| instance.takes_state(state, ""))?;
            Ok(state.to_vec())
        })
    }

    /// The actor's description of its messages and state, as canonical JSON. `None` without the export `describe`. The
    /// inner error is the guest's fault.
    pub fn actor_describe(
        &self,
        limits: &ActorLimits,
    ) -> Result<Result<Option<Vec<u8>>, Error>, Halt> {
        let Some(describe) = &self.actor_exports()?.describe else { return Ok(Ok(None)) };
        let image = format!("image {}", self.hash());
        let turn =
            self.turn(&image, limits, |run| run.fresh(|instance| instance.describe(describe)))?;
        Ok(turn.result.map(|next| Some(next.state)))
    }

    fn actor_exports(&self) -> Result<&ActorExports, Halt> {
        match &self.linked().exports {
            Exports::Actor(exports) => Ok(exports),
            Exports::Contract { .. } | Exports::Placement { .. } => {
                Err(Halt::new("another kind was called like an actor: a defect"))
            }
        }
    }

    /// Runs `work`, which returns the next state.
    fn turn<'a>(
        &'a self,
        actor: &'a str,
        limits: &'a ActorLimits,
        work: impl FnOnce(&mut Run<'a>) -> Result<Vec<u8>, End>,
    ) -> Result<Turn, Halt> {
        let exports = self.actor_exports()?;
        // The slot must outlive each store, because the store's instance occupies it.
        let _slot = match limits.deadline.map(|_| self.linked().queries.enter()).transpose() {
            Ok(slot) => slot,
            Err(full) => {
                return Ok(Turn {
                    result: Err(full),
                    fuel_used: 0,
                    logs: Vec::new(),
                    logs_dropped: 0,
                });
            }
        };
        let mut run = Run::new(self, exports, actor, limits);
        let ended = work(&mut run);
        run.finish(ended)
    }
}
