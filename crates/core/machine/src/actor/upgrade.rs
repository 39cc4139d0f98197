//! Atomically upgrades all actors of a program to another version.
//!
//! ```text
//!   begin     sys/activate, sys/rollback: the program's actors pause, their mail waits
//!   migrate   ticks: each actor's migrated state is stored as a shadow, beside the current state
//!   flip      one tick: the next version is the active one | discard: a state could not be migrated
//!   sweep     ticks: each actor adopts its shadow | drops it; actors with mail are queued again
//! ```
//!
//! Between flip and sweep, `adopt` runs before each new step and each query of an actor. The migration step has the
//! index and the time of the flip, so the step is the same whenever it is written. Each upgrade has a generation
//! number. Numbers are never reused, so no actor adopts the shadow of a discarded upgrade.
//!
//! If the states already have the right version, the ticks only check them, and store neither shadows nor steps.

use super::{
    Actors, At,
    history::{NewStep, append},
    records,
    running::Running,
};
use crate::{
    Fault, Halt,
    context::Events,
    grants::{Read, decode_stored},
    programs,
    versions::{Change, History, version_of},
};
use althing_protocol::{Error, Result, SYS, limits, v1};
use althing_state::{Scope, Value};
use prost::Message;
use std::ops::Bound;
use v1::{actor_info::Status, actor_step::Kind};

/// Event topic for a failed upgrade.
const FAILED: &str = "program.upgrade_failed";
/// Retry delay while actors are being migrated or swept, in milliseconds.
const RETRY_MS: u64 = 500;

/// Brings an actor to its program's generation: the migrated state, if any, becomes the current state.
pub(super) fn adopt(scope: &mut Scope, mut info: v1::ActorInfo) -> Result<v1::ActorInfo, Fault> {
    let of = records::program(scope, &info.program)?;
    if info.generation == of.generation {
        return Ok(info);
    }
    // A stopped actor was not migrated. An actor that is being removed gets no further step.
    let shadow = records::shadow(scope, &info.actor)?
        .filter(|shadow| shadow.generation == of.generation && info.status() != Status::Removing);
    if let Some(shadow) = shadow {
        let flip = of.last.unwrap_or_default();
        let at = At { index: flip.index, timestamp_us: flip.timestamp_us };
        let image = program_info(scope, &info.program)?.active.unwrap_or_default();
        let kind = Kind::Migrated(shadow.migrated.unwrap_or_default());
        let happened = NewStep::new(kind, shadow.state.into(), shadow.fuel);
        append(scope, &mut info, at, &image, happened)?;
    }
    info.generation = of.generation;
    records::delete_present(scope, records::shadow_key(&info.actor))?;
    scope.put(records::info_key(&info.actor), info.encode_to_vec())?;
    Ok(info)
}

fn program_info(state: &impl Read, program: &str) -> Result<v1::ProgramInfo, Halt> {
    let found = programs::find(state, program)?;
    found.ok_or_else(|| Halt::new(format!("state: program {program} of actors is missing")))
}

impl Actors<'_> {
    /// Starts an upgrade to `image`, which later ticks carry out. Returns false if none is needed: the program has no
    /// actors, or the component is unchanged and nothing `migrates`.
    pub(crate) fn begin_upgrade(
        &mut self,
        info: &v1::ProgramInfo,
        image: &v1::ImageInfo,
        topic: &str,
        migrates: bool,
    ) -> Result<bool, Fault> {
        let Some(active) = &info.active else { return Ok(false) };
        let mut of = self.program(&info.program)?;
        check_settled(&of)?;
        if of.actors == 0 || (active.image == image.image && !migrates) {
            return Ok(false);
        }
        of.generation_last += 1;
        of.upgrade = Some(v1::ActorUpgrade {
            image: Some(image.clone()),
            generation: of.generation_last,
            index: self.at.index,
            after: String::new(),
            migrated: 0,
            topic: topic.to_owned(),
        });
        self.put_program(&of)?;
        self.count_upgrading(1)?;
        Ok(true)
    }

    /// Starts a sweep, which queues the actors whose mail waited while the program was disabled.
    pub(crate) fn resume(&mut self, program: &str) -> Result<(), Fault> {
        let mut of = self.program(program)?;
        // An upgrade ends with a sweep anyway.
        if of.actors == 0 || of.upgrade.is_some() {
            return Ok(());
        }
        if of.swept.replace(String::new()).is_none() {
            self.count_upgrading(1)?;
        }
        self.put_program(&of)
    }

    /// Deletes the actor bookkeeping for a removed program.
    pub(crate) fn forget_program(&mut self, program: &str) -> Result<(), Fault> {
        let of = self.program(program)?;
        if of.actors > 0 {
            return Err(Error::conflict(format!(
                "program {program}: has {} actors; `althing actor list {program}` lists them, stop and \
                 remove them first",
                of.actors
            ))
            .into());
        }
        if of.swept.is_some() {
            self.count_upgrading(-1)?;
        }
        self.forget_share(program)?;
        records::delete_present(self.scope, records::program_key(program))
    }

    fn count_upgrading(&mut self, change: i64) -> Result<(), Fault> {
        let mut queue = self.queue()?;
        queue.upgrading = queue.upgrading.saturating_add_signed(change);
        self.put_queue(&queue)
    }

    /// Advances upgrades round-robin within the tick's limits, starting after the program where the last tick stopped
    /// so that none starves. Stops starting guests once `fuel_max` is used.
    pub(super) fn advance_upgrades(
        &mut self,
        fuel_max: u64,
        events: &mut Events,
    ) -> Result<(), Fault> {
        let mut queue = self.queue()?;
        if queue.upgrading == 0 {
            return Ok(());
        }
        let mut programs = self.scope.pairs(records::PROGRAM, b"", limits::PROGRAMS_MAX)?;
        let behind = programs.partition_point(|(key, _)| **key <= *queue.upgraded.as_bytes());
        programs.rotate_left(behind);
        let bytes_before = self.scope.writes().bytes();
        let mut budget = Budget { actors: limits::TICK_MIGRATIONS_MAX, fuel_max, bytes_before };
        for (_, bytes) in programs {
            if budget.is_spent(self) {
                break;
            }
            let of: v1::ActorProgram = decode_stored("actors of a program", &bytes)?;
            let program = of.program.clone();
            match (&of.upgrade, &of.swept) {
                (Some(_), _) => self.migrate_some(of, &mut budget, events)?,
                (None, Some(_)) => self.sweep_some(of, &mut budget)?,
                (None, None) => continue,
            }
            queue.upgraded = program;
        }
        let upgraded = queue.upgraded;
        self.put_queue(&v1::ActorQueue { upgraded, ..self.queue()? })
    }

    fn migrate_some(
        &mut self,
        mut of: v1::ActorProgram,
        budget: &mut Budget,
        events: &mut Events,
    ) -> Result<(), Fault> {
        let mut upgrade = of.upgrade.take().unwrap_or_default();
        let program = program_info(self.scope, &of.program)?;
        let from = program.active.clone().unwrap_or_default();
        let next = self.version(upgrade.image.clone().unwrap_or_default())?;
        let only_checks = self.only_checks(&of.program, &from, &next)?;
        while let Some(actor) = self.actor_after(&of.program, &upgrade.after)? {
            if budget.is_spent(self) {
                of.upgrade = Some(upgrade);
                return self.put_program(&of);
            }
            budget.actors -= 1;
            let info = self.info(&actor)?.ok_or_else(|| records::missing("info", &actor))?;
            // A stopped actor never runs again, so it keeps its state.
            if info.status() == Status::Running {
                let accepted = if only_checks {
                    self.check_state(&info, &next)?
                } else {
                    self.migrate(&info, &from, &next, upgrade.generation)?
                };
                if let Err(error) = accepted {
                    return self.discard(of, &upgrade, actor, &error, events);
                }
                upgrade.migrated += 1;
            }
            upgrade.after = actor;
        }
        budget.actors = budget.actors.saturating_sub(1);
        if only_checks {
            upgrade.migrated = 0;
        }
        self.flip(of, &upgrade, program, next, events)
    }

    /// Whether the states must stay as they are. An upgrade that began before semantics 3 has no history, and so ends
    /// under the rules that it began with.
    fn only_checks(
        &self,
        program: &str,
        from: &v1::ImageInfo,
        next: &Running,
    ) -> Result<bool, Halt> {
        let history = History::find(self.scope, program)?;
        Ok(match history.map(|history| history.change(from, &next.image)) {
            Some(Change::Rebuild) => true,
            // Without the export, a migration step only records the change of version.
            Some(Change::Return) => next.compiled.has_migration(),
            Some(Change::Advance) | None => false,
        })
    }

    /// The previous upgrade's sweep has ended, so the stored state is current.
    fn stored_state(&self, info: &v1::ActorInfo) -> Result<Value, Fault> {
        let state = records::state(self.scope, &info.actor, info.state_step)?;
        Ok(state.ok_or_else(|| records::missing("the state", &info.actor))?)
    }

    /// Runs the state contract of `next` on an actor's state.
    fn check_state(&mut self, info: &v1::ActorInfo, next: &Running) -> Result<Result<()>, Fault> {
        let state = self.stored_state(info)?;
        let turn = next.compiled.actor_check(&info.actor, &state, &next.limits)?;
        self.used(info, &turn);
        Ok(turn.result.map(drop))
    }

    /// Migrates an actor's state with `next`, and stores the result as the actor's shadow.
    fn migrate(
        &mut self,
        info: &v1::ActorInfo,
        from: &v1::ImageInfo,
        next: &Running,
        generation: u32,
    ) -> Result<Result<()>, Fault> {
        let state = self.stored_state(info)?;
        let from_version = version_of(from);
        let actor = &info.actor;
        let limits = &next.limits;
        let turn = next.compiled.actor_migrate(actor, &state, from_version, limits)?;
        let fuel = self.used(info, &turn);
        let state = match turn.result {
            Ok(next) => next.state,
            Err(error) => return Ok(Err(error)),
        };
        let from_version = from_version.to_owned();
        let from_image = from.image.clone();
        let migrated = Some(v1::ActorMigrated { from_version, from_image });
        let shadow = v1::ActorShadow { generation, state, fuel, migrated };
        self.put(records::shadow_key(actor), &shadow)?;
        Ok(Ok(()))
    }

    fn flip(
        &mut self,
        mut of: v1::ActorProgram,
        upgrade: &v1::ActorUpgrade,
        mut program: v1::ProgramInfo,
        next: Running,
        events: &mut Events,
    ) -> Result<(), Fault> {
        let Running { image, compiled, .. } = next;
        of.generation = upgrade.generation;
        of.swept = Some(String::new());
        of.last = Some(v1::ActorUpgraded {
            image: image.image.clone(),
            index: self.at.index,
            timestamp_us: self.at.timestamp_us,
            migrated: upgrade.migrated,
            ..v1::ActorUpgraded::default()
        });
        self.put_program(&of)?;
        programs::activate(
            self.scope,
            &mut program,
            image,
            self.at.index,
            compiled.has_migration(),
        )?;
        Ok(events.emit(SYS, &upgrade.topic, of.program.as_bytes())?)
    }

    fn discard(
        &mut self,
        mut of: v1::ActorProgram,
        upgrade: &v1::ActorUpgrade,
        actor: String,
        error: &Error,
        events: &mut Events,
    ) -> Result<(), Fault> {
        of.swept = Some(String::new());
        of.last = Some(v1::ActorUpgraded {
            image: upgrade.image.clone().unwrap_or_default().image,
            index: self.at.index,
            timestamp_us: self.at.timestamp_us,
            migrated: upgrade.migrated,
            failure: Some(error.into()),
            actor,
        });
        self.put_program(&of)?;
        Ok(events.emit(SYS, FAILED, of.program.as_bytes())?)
    }

    fn sweep_some(&mut self, mut of: v1::ActorProgram, budget: &mut Budget) -> Result<(), Fault> {
        let mut swept = of.swept.take().unwrap_or_default();
        while let Some(actor) = self.actor_after(&of.program, &swept)? {
            if budget.is_spent(self) {
                of.swept = Some(swept);
                return self.put_program(&of);
            }
            budget.actors -= 1;
            let info = self.info(&actor)?.ok_or_else(|| records::missing("info", &actor))?;
            let info = adopt(self.scope, info)?;
            // A discarded upgrade may have left a shadow.
            records::delete_present(self.scope, records::shadow_key(&actor))?;
            if info.waiting > 0 && info.turn == 0 {
                self.requeue(info)?;
            }
            swept = actor;
        }
        budget.actors = budget.actors.saturating_sub(1);
        self.put_program(&of)?;
        self.count_upgrading(-1)
    }

    /// The first actor of `program` whose id sorts after `after`.
    fn actor_after(&self, program: &str, after: &str) -> Result<Option<String>, Halt> {
        let prefix = records::of_actor(program);
        let after = [&prefix, after.as_bytes()].concat();
        let start = Bound::Excluded(after.as_slice());
        let page = self.scope.scan(records::OF, start, &prefix, 1, usize::MAX)?;
        page.pairs.first().map(|(key, _)| Ok(records::actor_of(key)?.to_owned())).transpose()
    }
}

fn check_settled(of: &v1::ActorProgram) -> Result<()> {
    let program = &of.program;
    let actors = of.actors;
    if let Some(upgrade) = &of.upgrade {
        return Err(Error::conflict(format!(
            "program {program}: is being upgraded since entry {}, {} of its {actors} actors are \
             migrated; wait for the end",
            upgrade.index, upgrade.migrated
        ))
        .retry_after_ms(RETRY_MS));
    }
    if of.swept.is_some() {
        return Err(Error::conflict(format!(
            "program {program}: its {actors} actors are looked after behind the last change; try again \
             in a moment"
        ))
        .retry_after_ms(RETRY_MS));
    }
    Ok(())
}

/// The remaining budget of one tick for upgrades.
struct Budget {
    actors: usize,
    fuel_max: u64,
    bytes_before: usize,
}

impl Budget {
    fn is_spent(&self, actors: &Actors<'_>) -> bool {
        let bytes = actors.scope.writes().bytes().saturating_sub(self.bytes_before);
        self.actors == 0
            || actors.fuel >= self.fuel_max
            || bytes >= limits::DELIVERIES_WRITES_BYTES_MAX
    }
}
