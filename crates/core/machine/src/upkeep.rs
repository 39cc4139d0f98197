//! Background work of the state machine: periodic ticks and post-instruction hooks.

use crate::{
    Fault, Halt, Machine, Native,
    actor::Notifications,
    apply::EntryRun,
    context::{Events, Logs},
    contract::Contracts,
    explain::Notes,
    idempotency, later,
};
use althing_protocol::{Result, entry_seed, limits, v1};
use althing_state::{Scope, View};
use std::sync::Arc;

/// When a tick next has work. Earlier values compare as less.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Due {
    /// Now.
    Now,
    /// At this time of the log's clock, in microseconds since the Unix epoch.
    At(u64),
    /// Not until an instruction changes something.
    Never,
}

impl Due {
    /// Work scheduled for `at_us`, given the current time `now_us`.
    pub(crate) fn at(at_us: u64, now_us: u64) -> Self {
        if at_us <= now_us { Self::Now } else { Self::At(at_us) }
    }
}

/// One native program's share of a tick. It stops starting new steps once any limit is reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// Maximum units of work, such as message deliveries.
    pub steps: usize,
    /// Fuel available to guests.
    pub fuel: u64,
    /// Maximum bytes written by a method family. Actors have separate write limits.
    pub bytes: usize,
}

impl Budget {
    /// Splits a tick's budget equally among the programs with due work, so that one backlog cannot starve the others.
    fn share(programs: usize) -> Self {
        Self {
            steps: limits::TICK_DELIVERIES_MAX.div_ceil(programs),
            fuel: limits::DELIVERIES_FUEL_MAX / programs as u64,
            bytes: limits::TICK_FAMILIES_BYTES_MAX / programs,
        }
    }
}

/// The state and time available to a [`Native`] hook. A hook has no author.
pub struct Upkeep<'a> {
    /// The state, and the writes of the entry so far.
    pub scope: &'a mut Scope,
    /// Index of the entry.
    pub index: u64,
    /// The log's clock, in microseconds since the Unix epoch. Never decreases.
    pub timestamp_us: u64,
    /// The semantics version in force.
    pub semantics: u32,
    pub(crate) contracts: &'a Arc<Contracts>,
    pub(crate) logs: &'a mut Logs,
    /// Notification state shared by all hooks in the entry.
    pub(crate) told: &'a mut Notifications,
    pub(crate) notes: Option<&'a mut Notes>,
}

/// One native program's part of a tick.
pub struct Tick<'a> {
    /// The state and the time.
    pub upkeep: Upkeep<'a>,
    /// This part's share of the tick's budget.
    pub budget: Budget,
    /// 32 bytes that were unpredictable before the tick was proposed. Different for each part.
    pub seed: [u8; 32],
    program: &'static str,
    pub(crate) events: Events,
    /// The fuel that guests used.
    pub(crate) fuel: u64,
}

impl Tick<'_> {
    /// Emits an event, delivered once the tick is applied.
    ///
    /// # Errors
    /// `invalid` or `exhausted` if the per-instruction event limits are exceeded.
    pub fn emit(&mut self, topic: &str, data: &[u8]) -> Result<()> {
        self.events.emit(self.program, topic, data)
    }
}

impl Machine {
    /// Returns when a tick is next needed, given the state `view` and the current time `now_us`.
    ///
    /// # Errors
    /// When this node's disk fails, or this binary cannot run the state.
    pub fn due(&self, view: &View, now_us: u64) -> Result<Due, Halt> {
        let now_us = now_us.max(view.applied().timestamp_us);
        let mut natives = self.natives.all(self.table_to_run(view)?.semantics());
        let own = later::WAKES.due(view, now_us)?.min(idempotency::ENDS.due(view, now_us)?);
        natives.try_fold(own, |due, (_, native)| Ok(due.min(native.due(view, now_us)?)))
    }
}

impl EntryRun<'_> {
    /// Notifies every native program that `program` succeeded. The savepoint of `program` is still open.
    pub(crate) fn after_instruction(
        &mut self,
        scope: &mut Scope,
        logs: &mut Logs,
        program: &str,
        events: &[v1::Event],
    ) -> Result<(), Halt> {
        let mut natives = self.machine.natives.all(self.semantics);
        let mut upkeep = self.upkeep(scope, logs);
        natives.try_for_each(|(_, native)| native.after_instruction(&mut upkeep, program, events))
    }

    pub(crate) fn after_entry(&mut self, scope: &mut Scope) -> Result<(), Halt> {
        for (program, native) in self.machine.natives.all(self.semantics) {
            let mut logs = Logs::default();
            native.after_entry(&mut self.upkeep(scope, &mut logs))?;
            self.logs.extend(logs.into_lines(self.index, program));
        }
        Ok(())
    }

    /// Runs each native program's due work. A program produces an outcome only if it emits events or fails.
    pub(crate) fn tick(&mut self, scope: &mut Scope) -> Result<Vec<v1::Outcome>, Halt> {
        let mut due = Vec::new();
        for (program, native) in self.machine.natives.all(self.semantics) {
            if native.due(scope.view(), self.timestamp_us)? <= Due::At(self.timestamp_us) {
                due.push((program, native));
            }
        }
        let mut outcomes = Vec::new();
        for (position, part) in (0..).zip(&due) {
            outcomes.extend(self.part_of_tick(scope, *part, position, Budget::share(due.len()))?);
        }
        Ok(outcomes)
    }

    fn part_of_tick(
        &mut self,
        scope: &mut Scope,
        (program, native): (&'static str, &dyn Native),
        position: u32,
        budget: Budget,
    ) -> Result<Option<v1::Outcome>, Halt> {
        let seed = entry_seed(self.seed, self.index, position);
        let savepoint = scope.savepoint();
        let mut logs = Logs::default();
        let upkeep = self.upkeep(scope, &mut logs);
        let mut tick = Tick { upkeep, budget, seed, program, events: Events::default(), fuel: 0 };
        let done = Fault::outcome(native.tick(&mut tick))?;
        let events = tick.events.list;
        let fuel = tick.fuel;
        let outcome = match done {
            Ok(()) => {
                self.after_instruction(scope, &mut logs, program, &events)?;
                scope.release(savepoint);
                let result = Some(v1::outcome::Result::Output(Vec::new()));
                let outcome = v1::Outcome { index: self.index, result, events, fuel };
                (!outcome.events.is_empty()).then_some(outcome)
            }
            Err(error) => {
                scope.rollback(savepoint);
                Some(v1::Outcome { fuel, ..self.failed(&error) })
            }
        };
        self.logs.extend(logs.into_lines(self.index, program));
        Ok(outcome)
    }

    fn upkeep<'a>(&'a mut self, scope: &'a mut Scope, logs: &'a mut Logs) -> Upkeep<'a> {
        Upkeep {
            scope,
            index: self.index,
            timestamp_us: self.timestamp_us,
            semantics: self.semantics,
            contracts: &self.machine.contracts,
            logs,
            told: &mut self.told,
            notes: self.notes.as_deref_mut(),
        }
    }
}
