//! Runs the turns that are due. Each has an outcome of its own, like an instruction.

use super::{WAKES, agenda, author_for, rearm};
use crate::{
    Call, Context, Due, Fault, Halt, LogLine,
    apply::EntryRun,
    contract::{self, Work},
    family::Editor,
    programs::{self, Standing},
    upgrade,
};
use althing_protocol::{Error, SYS, entry_seed, v1};

/// A tick starts no further turn beyond these, so that authors' calls hardly wait behind it.
const TURNS_MAX: u32 = 64;
const FUEL_MAX: u64 = 2_000_000;
const WRITES_BYTES_MAX: usize = 1 << 20;
/// The seeds of the turns follow those of the native programs' parts.
const FIRST_POSITION: u32 = 1 << 16;

const RETRY_US_FIRST: u64 = 1_000_000;
const RETRY_US_MAX: u64 = 3_600_000_000;

/// One turn of a program.
struct Turn<'a> {
    program: &'a str,
    position: u32,
}

impl EntryRun<'_> {
    pub(crate) fn run_turns(&mut self) -> Result<Vec<v1::Outcome>, Halt> {
        let mut outcomes = Vec::<v1::Outcome>::new();
        if WAKES.due(self.scope()?.view(), self.timestamp_us)? != Due::Now {
            return Ok(outcomes);
        }
        for position in (FIRST_POSITION..).take(TURNS_MAX as usize) {
            let Ok(Some(name)) = self.edit(|editor| WAKES.first_due(editor))? else { break };
            self.run_turn(
                &Turn { program: &String::from_utf8_lossy(&name), position },
                &mut outcomes,
            )?;
            let fuel: u64 = outcomes.iter().map(|outcome| outcome.fuel).sum();
            if fuel >= FUEL_MAX || self.scope()?.writes().bytes() >= WRITES_BYTES_MAX {
                break;
            }
        }
        Ok(outcomes)
    }

    fn run_turn(&mut self, turn: &Turn<'_>, outcomes: &mut Vec<v1::Outcome>) -> Result<(), Halt> {
        let program = turn.program;
        let due = self.edit(|editor| Ok(agenda::first_due(editor, program)?))?;
        // These writes are small, and a failed call has been undone. If one fails all the same, the next tick repeats it.
        let _ = match (programs::standing(self.scope()?, program)?, due) {
            (Standing::Upgrading, _) => {
                let outcome =
                    self.as_program(turn, "migrate", "", |call| upgrade::advance(call, program))?;
                let failure = outcomes.push_mut(outcome).clone().into_output().err();
                self.edit(|editor| {
                    failure.map(|error| upgrade::fail(editor, program, &error)).transpose()?;
                    rearm(editor, program)
                })?
            }
            (Standing::Running, Ok(Some(item))) => {
                let outcome = self.as_program(turn, &item.method, &item.args, |call| {
                    agenda::remove(&mut call.editor(), program, &item)?;
                    contract::call_later(call, program, &item)
                })?;
                match outcomes.push_mut(outcome).clone().into_output() {
                    Ok(_) => Ok(()),
                    Err(error) => {
                        self.log_failure(program, &item, &error);
                        self.edit(|editor| postpone(editor, program, item))?
                    }
                }
            }
            _ => self.edit(|editor| rearm(editor, program))?,
        };
        Ok(())
    }

    /// Nobody waits for the outcome, so its error goes to the program's log.
    fn log_failure(&mut self, program: &str, item: &v1::Later, error: &Error) {
        self.logs.push(LogLine {
            index: self.index,
            program: program.to_owned(),
            actor: None,
            level: "error",
            text: format!("later work {}: will be tried again: {}", item.name, error.message),
        });
    }

    /// Runs `run` like an instruction of the program itself. `method` and `args` only explain it.
    fn as_program(
        &mut self,
        turn: &Turn<'_>,
        method: &str,
        args: &str,
        run: impl FnOnce(&mut Call<'_>) -> Result<(), Fault>,
    ) -> Result<v1::Outcome, Halt> {
        let author = author_for(turn.program);
        let context = Context {
            author,
            signer: author,
            index: self.index,
            position: turn.position,
            timestamp_us: self.timestamp_us,
            seed: entry_seed(self.seed, self.index, turn.position),
            semantics: self.semantics,
        };
        let work = |this: &Self, work: Work| {
            this.run_native(work, &context, SYS, |call| run(call).map(|()| Vec::new()))
        };
        let outcome = self.all_or_nothing(turn.program, work, |_, _| Ok(()))?;
        if let Some(notes) = &mut self.notes {
            let instruction = v1::Instruction::new(turn.program, method, args.into());
            notes.turn(author, instruction, &outcome);
        }
        Ok(outcome)
    }
}

/// Lets a failed call wait, so that it holds up no other. A fixed version of the contract will get it again.
fn postpone(editor: &mut Editor<'_>, program: &str, mut item: v1::Later) -> Result<(), Fault> {
    agenda::remove(editor, program, &item)?;
    let pause_us = RETRY_US_FIRST.saturating_mul(2_u64.saturating_pow(item.failures));
    item.at_us = editor.now_us.saturating_add(pause_us.min(RETRY_US_MAX));
    item.failures = item.failures.saturating_add(1);
    agenda::add(editor, program, &item).map(drop)
}
