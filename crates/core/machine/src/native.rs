//! Native programs: written in Rust and not sandboxed, but bound by the same rules.

use crate::{
    Context, Due, Fault, Halt, Handling, Prerequisite, Tick, Upkeep,
    actor::{Actors, At},
    context::{Events, Logs},
    contract::Contracts,
    explain::Trace,
};
use althing_protocol::{PublicKey, RequiredGrant, Result, v1};
use althing_state::{Scope, View};
use std::sync::Arc;

/// A program built into the binary. Like any program it must be deterministic, reading only the scope and the context.
///
/// `sys` and `actor` are the only native program ids, because user programs may take any other. Every other
/// implementation is a *family* of `sys` methods. For example, `jobs` handles `sys/jobs.request`, receives the full
/// name `jobs.request` as `method`, emits events as `sys`, and owns keyspaces such as `jobs.ready`.
pub trait Native: Send + Sync {
    /// Returns the program id or, for a family, the method name prefix before the dot.
    fn id(&self) -> &'static str;

    /// The first semantics version that includes this code. It never runs under an earlier version.
    fn since(&self) -> u32;

    /// The grants that the author needs for this call. Also checks the args; a refused call is not proposed.
    ///
    /// # Errors
    /// `invalid` or `not-found`, naming method or field.
    fn needs(&self, semantics: u32, method: &str, args: &[u8]) -> Result<Vec<RequiredGrant>>;

    /// Runs an admitted call. The machine undoes the writes if the call fails.
    ///
    /// # Errors
    /// A deterministic error that becomes the outcome, or a local halt.
    fn apply(&self, call: &mut Call<'_>, method: &str, args: &[u8]) -> Result<Vec<u8>, Fault>;

    /// How a node treats calls of `method` before they enter the log. Does not affect outcomes.
    fn handling(&self, _method: &str) -> Handling {
        Handling::default()
    }

    /// The `sys` keys that the call may write, if a node may merge it with other calls into one entry. `None` for a
    /// call that is prepared, emits events, or changes permissions. Does not affect outcomes.
    fn footprint(&self, _method: &str, _args: &[u8]) -> Option<Vec<Vec<u8>>> {
        None
    }

    /// Rejects args that apply must keep accepting, because existing logs may contain them. Does not affect outcomes.
    ///
    /// # Errors
    /// `invalid`, naming the field.
    fn check_proposal(&self, _method: &str, _args: &[u8]) -> Result<()> {
        Ok(())
    }

    /// The conditions outside the state that must hold before this call is proposed. Only called for methods that are
    /// [prepared](Handling::is_prepared). Does not affect outcomes.
    ///
    /// # Errors
    /// A rejection of the call, or a local halt.
    fn prerequisites(
        &self,
        _view: &View,
        _author: &PublicKey,
        _method: &str,
        _args: &[u8],
    ) -> Result<Vec<Prerequisite>, Fault> {
        Ok(Vec::new())
    }

    /// Returns when [`tick`](Self::tick) next has work. The leader keeps proposing ticks while this is [`Due::Now`], so
    /// every tick must make progress.
    fn due(&self, _view: &View, _now_us: u64) -> Result<Due, Halt> {
        Ok(Due::Never)
    }

    /// Does due work within the budget of `tick`. Runs only if work was due when the tick began.
    ///
    /// # Errors
    /// A local halt, or a deterministic error, which rolls back only this program's part of the tick.
    fn tick(&self, _tick: &mut Tick<'_>) -> Result<(), Fault> {
        Ok(())
    }

    /// Runs after each successful instruction or part of a tick. `program` emitted `events`, and [`Scope::changes`] has
    /// its writes. This runs for every put, so return early.
    ///
    /// # Errors
    /// Only on a fatal local error. The hook cannot fail the instruction.
    fn after_instruction(
        &self,
        _upkeep: &mut Upkeep<'_>,
        _program: &str,
        _events: &[v1::Event],
    ) -> Result<(), Halt> {
        Ok(())
    }

    /// Runs after the last instruction of a signed entry.
    ///
    /// # Errors
    /// Only on a fatal local error.
    fn after_entry(&self, _upkeep: &mut Upkeep<'_>) -> Result<(), Halt> {
        Ok(())
    }
}

/// The state and the context of one call of a native program.
pub struct Call<'a> {
    /// The state, and the writes so far.
    pub scope: &'a mut Scope,
    /// The entry, time and author of the instruction.
    pub context: &'a Context,
    /// Events emitted so far.
    pub(crate) events: &'a mut Events,
    /// The program that runs.
    pub(crate) program: &'a str,
    pub(crate) guests: Guests<'a>,
}

/// The context for the guests that a native program runs.
pub(crate) struct Guests<'a> {
    pub(crate) contracts: &'a Arc<Contracts>,
    pub(crate) logs: &'a mut Logs,
    pub(crate) nested: &'a mut u32,
    pub(crate) trace: &'a mut Option<Box<Trace>>,
    /// The fuel that the guests used. The outcome reports this number.
    pub(crate) fuel: &'a mut u64,
    /// The entry's field `Signed.prepared`.
    pub(crate) prepared: Option<&'a v1::Prepared>,
}

impl Call<'_> {
    /// The context for running actors within this call.
    pub(crate) fn actors(&mut self) -> Actors<'_> {
        let Context { index, timestamp_us, .. } = *self.context;
        Actors {
            scope: self.scope,
            contracts: self.guests.contracts,
            at: At { index, timestamp_us },
            logs: self.guests.logs,
            fuel: 0,
        }
    }

    /// Emits an event, delivered once the entry is applied.
    ///
    /// # Errors
    /// `invalid` or `exhausted` if an event limit is exceeded.
    pub fn emit(&mut self, topic: &str, data: &[u8]) -> Result<()> {
        self.events.emit(self.program, topic, data)
    }
}
