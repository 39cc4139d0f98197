//! Applies log entries to the state.

use crate::{
    Context, Fault, Halt, Machine,
    actor::Notifications,
    capsules::Dropped,
    context::Events,
    contract::Work,
    explain::Notes,
    family::{Editor, atomically},
    grants::{self, GrantTable},
    idempotency,
    machine::{Asked, Verdict},
    native::{Call, Guests},
    semantics, sessions,
};
use althing_protocol::{Batch, Error, PublicKey, Result, entry_seed, limits, v1};
use althing_state::{Scope, View, Writes};
use prost::Message;
use std::{mem, sync::Arc};

/// An entry with its log index.
#[derive(Clone, Copy, Debug)]
pub struct EntryAt<'a> {
    /// The entry's log index.
    pub index: u64,
    /// The entry.
    pub entry: &'a v1::Entry,
    /// Whether this node already verified the signature, at intake or when it first applied the entry.
    pub is_verified: bool,
}

/// The effects of an entry.
#[derive(Debug)]
pub struct Applied {
    /// The changes to the state.
    pub writes: Writes,
    /// The outcomes, and the digest of the writes. The chain of results covers both.
    pub result: v1::Result,
    /// The log's clock after the entry.
    pub timestamp_us: u64,
    /// Guest log lines. Local to this node, and not part of any digest.
    pub logs: Vec<LogLine>,
    /// The grants under which instructions ran, in order. Local to this node, and not part of any digest.
    pub granted: Vec<Granted>,
    /// Capsules that the entry unlinked. Local to this node, and not part of any digest.
    pub dropped: Option<Dropped>,
}

/// A grant that let an instruction run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Granted {
    /// The position of the instruction in its entry.
    pub position: u32,
    /// The id of the grant.
    pub grant: u64,
}

/// A line that a guest wrote to its log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// Index of the entry.
    pub index: u64,
    /// The program that wrote the line.
    pub program: String,
    /// The actor that wrote the line, for an actor program.
    pub actor: Option<String>,
    /// `debug`, `info`, `warn` or `error`.
    pub level: &'static str,
    /// The text.
    pub text: String,
}

/// What a program has left of its work, the fuel that it used, and its output.
pub(crate) type Ran = (Work, u64, Result<Vec<u8>>);

/// Execution state for one entry. The scope is `None` only while a guest holds it.
pub(crate) struct EntryRun<'a> {
    pub(crate) machine: &'a Machine,
    pub(crate) index: u64,
    pub(crate) timestamp_us: u64,
    pub(crate) seed: &'a [u8],
    /// The semantics version in force before the entry. The whole entry runs under it.
    pub(crate) semantics: u32,
    /// The grants after the last instruction.
    table: Arc<GrantTable>,
    /// Whether the entry has the field `semantics`.
    may_switch: bool,
    /// The person for whom the entry is signed.
    person: Option<PublicKey>,
    prepared: Option<&'a v1::Prepared>,
    scope: Option<Scope>,
    /// Writes of sessions and decided outcomes. They bypass the scope, so an outcome is recorded even if instructions
    /// have used up the write budget.
    session_writes: Writes,
    pub(crate) logs: Vec<LogLine>,
    granted: Vec<Granted>,
    pub(crate) told: Notifications,
    /// Set only when the run is being explained.
    pub(crate) notes: Option<Box<Notes>>,
}

impl Machine {
    /// Applies `at` to `view`. Checks the signature, then each instruction's session, grant and route. These checks are
    /// authoritative, even if intake decided differently.
    ///
    /// # Errors
    /// When this node cannot continue. A bad instruction produces an outcome instead.
    pub fn apply(&self, view: View, at: EntryAt<'_>) -> Result<Applied, Halt> {
        Ok(EntryRun::new(self, view, &at)?.entry(&at)?.0)
    }
}

impl<'a> EntryRun<'a> {
    pub(crate) fn new(machine: &'a Machine, view: View, at: &EntryAt<'a>) -> Result<Self, Halt> {
        let table = machine.table_to_run(&view)?;
        Ok(Self {
            machine,
            index: at.index,
            timestamp_us: at.entry.timestamp_us.max(view.applied().timestamp_us),
            seed: &at.entry.seed,
            semantics: table.semantics(),
            table,
            may_switch: false,
            person: None,
            prepared: match &at.entry.kind {
                Some(v1::entry::Kind::Signed(signed)) => signed.prepared.as_ref(),
                _ => None,
            },
            scope: Some(Scope::new(view)),
            session_writes: Writes::new(),
            logs: Vec::new(),
            granted: Vec::new(),
            told: Notifications::default(),
            notes: None,
        })
    }

    pub(crate) fn entry(mut self, at: &EntryAt<'_>) -> Result<(Applied, Option<Box<Notes>>), Halt> {
        let mut outcomes = match &at.entry.kind {
            Some(v1::entry::Kind::Signed(signed)) => self.signed(signed, at.is_verified)?,
            Some(v1::entry::Kind::Tick(_)) => {
                self.edit(idempotency::expire)?.map_err(|error| Halt::new(error.message))?;
                self.run_turns()?
            }
            _ => Vec::new(),
        };
        let mut scope = self.scope.take().ok_or_else(lost_scope)?;
        match &at.entry.kind {
            Some(v1::entry::Kind::Signed(_)) => self.after_entry(&mut scope)?,
            Some(v1::entry::Kind::Tick(_)) => outcomes.extend(self.tick(&mut scope)?),
            // Checkpoints are verified by the `realm` crate.
            Some(v1::entry::Kind::Checkpoint(_)) | None => {}
        }
        let dropped = Dropped::of(&scope, self.timestamp_us, self.person);
        let mut writes = scope.into_writes();
        writes.merge(mem::take(&mut self.session_writes));
        let result = v1::Result { outcomes, writes: writes.digest().0.to_vec() };
        let Self { timestamp_us, logs, granted, notes, .. } = self;
        Ok((Applied { writes, result, timestamp_us, logs, granted, dropped }, notes))
    }

    /// Decodes and validates an entry's batch. An error rejects the whole envelope.
    fn batch(&self, signed: &v1::Signed, is_verified: bool) -> Result<Batch> {
        let empty = v1::Envelope::default();
        let envelope = signed.envelope.as_ref().unwrap_or(&empty);
        let batch = Batch::decode(envelope)?;
        if !is_verified {
            althing_protocol::verify(envelope, &batch.author)?;
        }
        self.machine.check_realm(&batch)?;
        semantics::check_field(signed.semantics, &batch)?;
        Ok(batch)
    }

    fn signed(&mut self, signed: &v1::Signed, is_verified: bool) -> Result<Vec<v1::Outcome>, Halt> {
        self.machine.check_runs(signed.semantics)?;
        self.may_switch = signed.semantics != 0;
        let batch = match self.batch(signed, is_verified) {
            Ok(batch) => batch,
            Err(error) => return Ok(vec![self.failed(&error)]),
        };
        self.person = Some(self.table.person_of(&batch.author));
        let mut session = match sessions::find(self.scope()?, &batch.author, batch.session)? {
            Ok(session) => session,
            Err(error) => return Ok(vec![self.failed(&error); batch.instructions.len()]),
        };
        let key = sessions::session_key(&batch.author, batch.session);
        let mut outcomes = Vec::with_capacity(batch.instructions.len());
        for (position, instruction) in (0..).zip(&batch.instructions) {
            let outcome = self.instruction(&batch, &mut session, position, instruction)?;
            outcomes.push(outcome);
            if grants::is_touched(self.scope()?) {
                self.table = self.machine.contracts.grants.get(self.scope()?)?;
            }
            // If an instruction closed its own session, the session's records are dropped, and the rest of the batch is
            // refused.
            if self.scope()?.writes().get(&key) == Some(None) {
                self.session_writes = Writes::new();
                let closed = sessions::not_open(&batch.author, batch.session);
                outcomes.resize(batch.instructions.len(), self.failed(&closed));
                return Ok(outcomes);
            }
        }
        if !self.session_writes.is_empty() {
            self.session_writes.put(key, session.encode_to_vec());
        }
        Ok(outcomes)
    }

    fn instruction(
        &mut self,
        batch: &Batch,
        session: &mut v1::SessionState,
        position: u32,
        instruction: &v1::Instruction,
    ) -> Result<v1::Outcome, Halt> {
        let sequence = batch.sequence + u64::from(position);
        let highest = session.highest;
        let now_us = self.timestamp_us;
        let asked =
            Asked { batch, highest, sequence, instruction, now_us, may_switch: self.may_switch };
        let verdict = self.verdict(&asked, position)?;
        let outcome = match &verdict {
            Verdict::Decided(outcome) | Verdict::Repeated(outcome) => outcome.clone(),
            Verdict::Unseated(error) | Verdict::Refused(error) => self.failed(error),
            Verdict::Run(image) => self.run(batch, position, instruction, image.as_ref())?,
        };
        if let Some(notes) = &mut self.notes {
            notes.instruction(self.machine, &self.table, &asked, &verdict, &outcome);
        }
        if matches!(verdict, Verdict::Decided(_) | Verdict::Unseated(_)) {
            return Ok(outcome);
        }
        session.highest = session.highest.max(sequence);
        session.used = self.index;
        Ok(sessions::decide(&mut self.session_writes, &asked, outcome))
    }

    /// Decides whether an instruction may run, and if so records each grant it uses once.
    fn verdict(&mut self, asked: &Asked<'_>, position: u32) -> Result<Verdict, Halt> {
        let scope = self.scope.as_ref().ok_or_else(lost_scope)?;
        let first = self.granted.len();
        let all = &mut self.granted;
        let verdict = self.machine.verdict(scope, &self.table, asked, |grant| {
            let one = Granted { position, grant };
            if !all[first..].contains(&one) {
                all.push(one);
            }
        })?;
        if !matches!(verdict, Verdict::Run(_)) {
            all.truncate(first);
        }
        Ok(verdict)
    }

    /// Runs one admitted instruction, and keeps its outcome if it has an idempotency key.
    fn run(
        &mut self,
        batch: &Batch,
        position: u32,
        instruction: &v1::Instruction,
        image: Option<&v1::ImageInfo>,
    ) -> Result<v1::Outcome, Halt> {
        let context = Context {
            author: self.table.person_of(&batch.author),
            signer: batch.author,
            index: self.index,
            position,
            timestamp_us: self.timestamp_us,
            seed: entry_seed(self.seed, self.index, position),
            semantics: self.semantics,
        };
        let program = &instruction.program_id;
        let work = |this: &Self, work| this.program(work, &context, instruction, image);
        let Some(mark) = &instruction.idempotency else {
            return self.all_or_nothing(program, work, |_, _| Ok(()));
        };
        match self.edit(|editor| idempotency::make_room(editor, &context.author, mark))? {
            Ok(true) => {}
            Ok(false) => return Ok(self.failed(&idempotency::full())),
            Err(error) => return Ok(self.failed(&error)),
        }
        let keep = |editor: &mut Editor<'_>, outcome: &v1::Outcome| {
            idempotency::keep(editor, &context.author, mark, outcome)
        };
        self.all_or_nothing(program, work, keep)
    }

    /// Runs `run` for `program`, and undoes its writes if it fails. A success stands only if `keep` can store it.
    pub(crate) fn all_or_nothing(
        &mut self,
        program: &str,
        run: impl FnOnce(&Self, Work) -> Result<Ran, Halt>,
        keep: impl Fn(&mut Editor<'_>, &v1::Outcome) -> Result<(), Fault>,
    ) -> Result<v1::Outcome, Halt> {
        let mut work = Work::new(self.scope.take().ok_or_else(lost_scope)?);
        work.trace = self.notes.as_mut().map(|notes| mem::take(&mut notes.trace));
        let savepoint = work.scope.savepoint();
        let (mut work, fuel, result) = run(self, work)?;
        let result = result.and_then(|output| within_limit(output, &work.events));
        if result.is_ok() {
            let Work { scope, logs, events, .. } = &mut work;
            self.after_instruction(scope, logs, program, &events.list)?;
        }
        if let Some(notes) = &mut self.notes {
            notes.trace = work.trace.take().unwrap_or_default();
            if result.is_ok() {
                notes.changes = work.scope.changes()?;
            }
        }
        self.scope = Some(work.scope);
        self.logs.extend(work.logs.into_lines(self.index, program));
        let error = match result {
            Ok(output) => {
                let result = Some(v1::outcome::Result::Output(output));
                let outcome =
                    v1::Outcome { index: self.index, result, events: work.events.list, fuel };
                let Err(error) = self.edit(|editor| keep(editor, &outcome))? else {
                    self.scope_mut()?.release(savepoint);
                    return Ok(outcome);
                };
                error
            }
            Err(error) => error,
        };
        self.scope_mut()?.rollback(savepoint);
        let outcome = v1::Outcome { fuel, ..self.failed(&error) };
        // A failure has no effect, so a repeat may well run again if the entry has no room for it.
        let _ = self.edit(|editor| keep(editor, &outcome))?;
        Ok(outcome)
    }

    /// Runs a native program or a contract.
    fn program(
        &self,
        work: Work,
        context: &Context,
        instruction: &v1::Instruction,
        image: Option<&v1::ImageInfo>,
    ) -> Result<Ran, Halt> {
        let Some(native) = self.machine.natives.find(self.semantics, instruction) else {
            let image = image.ok_or_else(|| Halt::new("a program without an image runs"))?;
            let (work, finished) =
                self.machine.contracts.apply(work, context, instruction, image)?;
            return Ok((work, finished.fuel_used, finished.output));
        };
        self.run_native(work, context, &instruction.program_id, |call| {
            native.apply(call, &instruction.method, &instruction.args)
        })
    }

    /// Runs native code, whose events are those of `program`.
    pub(crate) fn run_native(
        &self,
        mut work: Work,
        context: &Context,
        program: &str,
        run: impl FnOnce(&mut Call<'_>) -> Result<Vec<u8>, Fault>,
    ) -> Result<Ran, Halt> {
        let mut fuel = 0;
        let Work { scope, events, logs, nested, trace, .. } = &mut work;
        let (contracts, prepared) = (&self.machine.contracts, self.prepared);
        let guests = Guests { contracts, logs, nested, trace, fuel: &mut fuel, prepared };
        let result = run(&mut Call { scope, context, events, program, guests });
        Ok((work, fuel, Fault::outcome(result)?))
    }

    /// Changes the machine's own rows, whole or not at all. There is no room for events.
    pub(crate) fn edit<T>(
        &mut self,
        change: impl FnOnce(&mut Editor<'_>) -> Result<T, Fault>,
    ) -> Result<Result<T>, Halt> {
        let moment = (self.index, self.timestamp_us, [0; 32]);
        let grants = &self.machine.contracts.grants;
        Fault::outcome(atomically(self.scope_mut()?, |scope| {
            change(&mut Editor::new(scope, moment, &mut Events::default(), grants))
        }))
    }

    pub(crate) fn scope(&self) -> Result<&Scope, Halt> {
        self.scope.as_ref().ok_or_else(lost_scope)
    }

    fn scope_mut(&mut self) -> Result<&mut Scope, Halt> {
        self.scope.as_mut().ok_or_else(lost_scope)
    }

    pub(crate) fn failed(&self, error: &Error) -> v1::Outcome {
        v1::Outcome {
            index: self.index,
            result: Some(v1::outcome::Result::Failure(error.into())),
            ..v1::Outcome::default()
        }
    }
}

fn within_limit(output: Vec<u8>, events: &Events) -> Result<Vec<u8>> {
    let bytes = output.len() + events.bytes;
    if bytes <= limits::OUTCOME_BYTES_MAX {
        return Ok(output);
    }
    Err(Error::exhausted(format!(
        "output and events of the instruction: {bytes} bytes, the limit is {}",
        limits::OUTCOME_BYTES_MAX
    )))
}

fn lost_scope() -> Halt {
    Halt::new("the scope of an entry is gone: a defect of the machine")
}
