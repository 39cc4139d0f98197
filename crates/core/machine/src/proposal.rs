//! Intake checks, which run before an entry exists. None of them affects an outcome.

use crate::{
    Fault, Halt, Machine, Native, actor,
    capsules::{self, Capsule},
    idempotency,
    machine::{Asked, Verdict},
    sessions, versions,
};
use althing_protocol::{Batch, Error, Hash, Result, v1};
use althing_state::View;

/// The intake's decision on a batch.
#[derive(Debug, PartialEq)]
pub enum IntakeDecision {
    /// Propose the batch.
    Propose,
    /// The batch is a retry, and all its instructions are decided. These are their outcomes.
    Decided(Vec<v1::Outcome>),
}

/// How a node treats calls of a method before they enter the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Handling {
    /// A call may have [prerequisites](Native::prerequisites).
    pub is_prepared: bool,
    /// Whether to accept the call when disk space is low, because it frees space or enables a call that does.
    pub frees_space: bool,
    /// Whether the call touches only one key and is therefore cheap.
    pub has_one_key: bool,
}

/// A condition outside the state that the leader ensures before it proposes an instruction.
#[derive(Clone, Debug, PartialEq)]
pub enum Prerequisite {
    /// The leader has this image, verified and compiled.
    ImageHere(Hash),
    /// A quorum of the voters can run this image.
    ImageOnQuorum(Hash),
    /// The images do not match a pattern that would repeat or skip a migration.
    SafeMigration {
        /// In the pattern, each of these images exports `migrate`.
        migrating: Vec<Hash>,
        /// In the pattern, none of these does.
        plain: Vec<Hash>,
        /// The error to return on a match.
        refusal: Error,
    },
    /// A quorum is reachable without this member. All such members in a batch are excluded together.
    QuorumWithout(u64),
    /// The members support the semantics version of this switch.
    MembersRun(v1::Semantics),
    /// A quorum of the voters has the newest realm key. The leader writes its id into [`v1::Prepared`].
    RealmKeyOnQuorum,
    /// The record has a valid seal, and a quorum of the voters has its chunks and keys. The leader writes the
    /// id into [`v1::Prepared`].
    CapsuleOnQuorum(Capsule),
}

impl Machine {
    /// Runs apply's checks against `view` before a validly signed batch is proposed. The inner error rejects the whole
    /// batch.
    pub fn admit(
        &self,
        view: &View,
        batch: &Batch,
        now_us: u64,
    ) -> Result<Result<IntakeDecision>, Halt> {
        let checked = batch.instructions.iter().try_for_each(|one| self.check_proposal(one));
        if let Err(error) = checked.and_then(|()| self.check_realm(batch)) {
            return Ok(Err(error));
        }
        let mut highest = match sessions::find(view, &batch.author, batch.session)? {
            Ok(session) => session.highest,
            Err(error) => return Ok(Err(error)),
        };
        let table = self.table_to_run(view)?;
        let mut decided = Vec::new();
        for (sequence, instruction) in (batch.sequence..).zip(&batch.instructions) {
            let asked = Asked { batch, highest, sequence, instruction, now_us, may_switch: true };
            match self.verdict(view, &table, &asked, drop)? {
                Verdict::Run(_) | Verdict::Repeated(_) => highest = highest.max(sequence),
                Verdict::Decided(outcome) => decided.push(outcome),
                Verdict::Unseated(error) | Verdict::Refused(error) => return Ok(Err(error)),
            }
        }
        if decided.len() == batch.instructions.len() {
            return Ok(Ok(IntakeDecision::Decided(decided)));
        }
        Ok(self.admit_switch(table.semantics(), batch).map(|()| IntakeDecision::Propose))
    }

    fn check_proposal(&self, instruction: &v1::Instruction) -> Result<()> {
        let Some(native) = self.newest_native(instruction) else { return Ok(()) };
        native.check_proposal(&instruction.method, &instruction.args)
    }

    /// How a node treats `instruction` before it enters the log. Reads no state and decodes no args.
    pub fn handling(&self, instruction: &v1::Instruction) -> Handling {
        let native = self.newest_native(instruction);
        native.map(|native| native.handling(&instruction.method)).unwrap_or_default()
    }

    /// The keys of `sys` that `instruction` may write, if the instruction may share an entry with
    /// instructions that write other keys. Two writes of one key in one entry would share a revision.
    ///
    /// `None` if the instruction needs its own entry. That includes instructions that may notify actors, and requests
    /// to actors that may send, because an entry has one budget for such messages.
    pub fn footprint(
        &self,
        view: &View,
        instruction: &v1::Instruction,
    ) -> Result<Option<Vec<Vec<u8>>>, Halt> {
        let topics = || actor::topics_of(&self.contracts.topics, view);
        let Some(native) = self.newest_native(instruction) else {
            return Ok((!topics()?.watch_contracts()).then(Vec::new));
        };
        if actor::is_quiet_request(&*self.contracts.images, view, instruction)? {
            return Ok(Some(Vec::new()));
        }
        match native.footprint(&instruction.method, &instruction.args) {
            Some(keys) if !topics()?.watch_keys(&keys) => Ok(Some(keys)),
            _ => Ok(None),
        }
    }

    /// The conditions that must hold before an admitted batch is proposed, in the order in which
    /// to ensure them. The inner error refuses the batch.
    pub fn prerequisites(
        &self,
        view: &View,
        batch: &Batch,
    ) -> Result<Result<Vec<Prerequisite>>, Halt> {
        if let Err(error) = capsules::check_envelope(batch) {
            return Ok(Err(error));
        }
        let table = self.grants(view)?;
        let author = table.person_of(&batch.author);
        // A repeat does not run, and its first run may have used up what it needed.
        if let [only] = batch.instructions.as_slice()
            && let Ok(Some(_)) = idempotency::first_outcome(view, table.semantics(), &author, only)?
        {
            return Ok(Ok(Vec::new()));
        }
        let mut all = Vec::new();
        for instruction in &batch.instructions {
            let v1::Instruction { method, args, .. } = instruction;
            if let Some(native) = self.newest_native(instruction)
                && native.handling(method).is_prepared
            {
                match Fault::outcome(native.prerequisites(view, &author, method, args))? {
                    Ok(more) => all.extend(more),
                    Err(error) => return Ok(Err(error)),
                }
            }
        }
        let guards = Fault::outcome(versions::guard::prerequisites(view, batch))?;
        Ok(guards.map(|guards| [all, guards].concat()))
    }

    /// Finds the handler under the newest semantics, without reading state. If the active version lacks the method,
    /// [`admit`](Self::admit) rejects the call.
    fn newest_native(&self, instruction: &v1::Instruction) -> Option<&dyn Native> {
        self.natives.find(self.semantics_max, instruction)
    }
}
