//! Traces the instructions of an entry, step by step.
//!
//! The entry is re-executed with tracing enabled. Its writes are returned to the caller, not stored.

use crate::{
    Applied, EntryAt, Halt, Machine,
    apply::EntryRun,
    grants::GrantTable,
    machine::{Asked, Verdict},
};
use althing_protocol::{PublicKey, RequiredGrant, v1};
use althing_sandbox::Observed;
use althing_state::{Change, View};
use std::mem;

/// The most host calls recorded for one instruction. Further calls are only counted.
pub const HOST_CALLS_EXPLAINED_MAX: usize = 10_000;

/// The trace of an entry.
#[derive(Debug)]
pub struct Explained {
    /// The same result that [`Machine::apply`] returns.
    pub applied: Applied,
    /// The instructions in order. Empty if the envelope itself is refused; the outcome then says why.
    pub instructions: Vec<InstructionExplained>,
    /// Messages delivered to actors after the instructions, or by a tick, in order.
    pub deliveries: Vec<DeliveryExplained>,
}

/// The result of delivering a message to an actor.
#[derive(Clone, Debug, PartialEq)]
pub struct DeliveryExplained {
    /// The actor.
    pub actor: String,
    /// The recorded step, or `None` if the message did not reach the actor.
    pub step: Option<v1::ActorStep>,
    /// The reason, if the message became a dead letter.
    pub failure: Option<v1::Failure>,
}

/// The trace of an instruction.
#[derive(Clone, Debug)]
pub struct InstructionExplained {
    /// The key that signed the instruction.
    pub author: PublicKey,
    /// The author's session.
    pub session: u64,
    /// The sequence number within the session.
    pub sequence: u64,
    /// The instruction.
    pub instruction: v1::Instruction,
    /// False if the instruction was refused, or is a retry of a decided instruction.
    pub ran: bool,
    /// The required permissions that were met, each with its grant.
    pub grants: Vec<GrantUsed>,
    /// The program's host calls, in order.
    pub calls: Vec<HostCall>,
    /// Host calls beyond [`HOST_CALLS_EXPLAINED_MAX`].
    pub calls_dropped: u64,
    /// The changes to the state, by key. Empty if the instruction failed.
    pub changes: Vec<Change>,
    /// The outcome.
    pub outcome: v1::Outcome,
}

/// A required permission, and the grant that provided it.
#[derive(Clone, Debug, PartialEq)]
pub struct GrantUsed {
    /// The access that the instruction needed.
    pub need: RequiredGrant,
    /// The grant that allows the access.
    pub grant: v1::Grant,
}

/// One call of a host function by a program.
#[derive(Clone, Debug, PartialEq)]
pub struct HostCall {
    /// Function, arguments, result and fuel.
    pub observed: Observed,
    /// The callee's trace, if the host call ran another program.
    pub callee: Option<CalleeExplained>,
}

/// The trace of a program that another program called.
#[derive(Clone, Debug, PartialEq)]
pub struct CalleeExplained {
    /// The grant that allowed the call.
    pub grant: v1::Grant,
    /// The callee's host calls, in order.
    pub calls: Vec<HostCall>,
}

/// The trace of a running instruction.
#[derive(Debug, Default)]
pub(crate) struct Trace {
    calls: Vec<HostCall>,
    noted: usize,
    dropped: u64,
    /// The callee of the host call that `add` records next.
    callee: Option<CalleeExplained>,
}

impl Trace {
    pub(crate) fn add(&mut self, observed: Observed) {
        let callee = self.callee.take();
        if self.noted == HOST_CALLS_EXPLAINED_MAX {
            self.dropped += 1;
            return;
        }
        self.noted += 1;
        self.calls.push(HostCall { observed, callee });
    }

    /// Starts the trace of a callee. Returns the caller's host calls so far.
    pub(crate) fn enter(&mut self) -> Vec<HostCall> {
        mem::take(&mut self.calls)
    }

    /// Ends the trace of a callee, and resumes the caller's trace.
    pub(crate) fn leave(&mut self, waiting: Vec<HostCall>, grant: v1::Grant) {
        let calls = mem::replace(&mut self.calls, waiting);
        self.callee = Some(CalleeExplained { grant, calls });
    }
}

/// Traces collected for an entry's instructions.
#[derive(Debug, Default)]
pub(crate) struct Notes {
    pub(crate) instructions: Vec<InstructionExplained>,
    pub(crate) deliveries: Vec<DeliveryExplained>,
    /// The trace of the running instruction.
    pub(crate) trace: Box<Trace>,
    pub(crate) changes: Vec<Change>,
}

impl Notes {
    /// Records a finished instruction.
    pub(crate) fn instruction(
        &mut self,
        machine: &Machine,
        table: &GrantTable,
        asked: &Asked<'_>,
        verdict: &Verdict,
        outcome: &v1::Outcome,
    ) {
        let author = asked.batch.author;
        let person = table.person_of(&author);
        let needs = machine.needs(table.semantics(), asked).unwrap_or_default();
        let granting = |need: RequiredGrant| {
            let grant = table.granting(&person, &need, asked.now_us).ok()?.clone();
            Some(GrantUsed { need, grant })
        };
        let traced = self.traced(author, asked.instruction.clone(), outcome);
        self.instructions.push(InstructionExplained {
            session: asked.batch.session,
            sequence: asked.sequence,
            ran: matches!(verdict, Verdict::Run(_)),
            grants: needs.into_iter().filter_map(granting).collect(),
            ..traced
        });
    }

    /// Records a finished turn of a contract in a tick, which has no session and needs no grant.
    pub(crate) fn turn(
        &mut self,
        author: PublicKey,
        instruction: v1::Instruction,
        outcome: &v1::Outcome,
    ) {
        let traced = self.traced(author, instruction, outcome);
        self.instructions.push(traced);
    }

    fn traced(
        &mut self,
        author: PublicKey,
        instruction: v1::Instruction,
        outcome: &v1::Outcome,
    ) -> InstructionExplained {
        let trace = mem::take(&mut *self.trace);
        InstructionExplained {
            author,
            session: 0,
            sequence: 0,
            instruction,
            ran: true,
            grants: Vec::new(),
            calls: trace.calls,
            calls_dropped: trace.dropped,
            changes: mem::take(&mut self.changes),
            outcome: outcome.clone(),
        }
    }
}

impl Machine {
    /// Runs `at` over `view` like [`apply`](Self::apply), and traces each instruction.
    ///
    /// # Errors
    /// When this node cannot run the entry.
    pub fn explain(&self, view: View, at: EntryAt<'_>) -> Result<Explained, Halt> {
        let mut run = EntryRun::new(self, view, &at)?;
        run.notes = Some(Box::default());
        let (applied, notes) = run.entry(&at)?;
        let Notes { instructions, deliveries, .. } =
            notes.map_or_else(Notes::default, |notes| *notes);
        Ok(Explained { applied, instructions, deliveries })
    }
}
