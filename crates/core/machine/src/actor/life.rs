//! Spawning, stopping and removing actors.

use super::{
    Actors,
    history::{NewStep, append},
    records,
    running::{check_upgrade, unknown},
};
use crate::{Fault, bounds::check_room};
use althing_protocol::{Error, PublicKey, actor_chain_start, limits, v1};
use althing_state::Key;
use std::ops::Bound;
use v1::{actor_info::Status, actor_step::Kind};

/// Maximum number of timers, and of subscriptions, deleted by one `actor/remove`.
const FORGET_MAX: usize = 256;
/// Retry delay while a stopped actor's messages are turned into dead letters, in milliseconds.
const RETRY_MS: u64 = 200;

impl Actors<'_> {
    /// Creates an actor with the state that the program's `init` returns.
    pub(super) fn spawn(
        &mut self,
        author: &PublicKey,
        args: v1::ActorSpawn,
    ) -> Result<v1::ActorDone, Fault> {
        let v1::ActorSpawn { actor, program } = args;
        let running = self.running(&program)?;
        if let Some(info) = self.info(&actor)? {
            return Err(Error::conflict(format!(
                "actor {actor}: exists since entry {}, of program {}; choose another id",
                info.spawned, info.program
            ))
            .into());
        }
        let mut queue = self.queue()?;
        let remedy = "`althing actor remove` makes room";
        check_room("actors", queue.actors, limits::ACTORS_MAX, remedy)?;
        let mut of = self.program(&program)?;
        let mut info = v1::ActorInfo {
            actor,
            program,
            generation: of.generation,
            spawned: self.at.index,
            author: author.0.to_vec(),
            ..v1::ActorInfo::default()
        };
        info.chain = actor_chain_start(&info.actor).0.to_vec();
        let turn = running.compiled.actor_init(&info.actor, &running.limits)?;
        let fuel = self.used(&info, &turn);
        let happened =
            NewStep::new(Kind::Begun(v1::ActorBegun {}), turn.result?.state.into(), fuel);
        append(self.scope, &mut info, self.at, &running.image, happened)?;
        of.actors += 1;
        queue.actors += 1;
        self.scope.put(records::of_key(&info.program, &info.actor), *b"")?;
        self.put_info(&info)?;
        self.put_program(&of)?;
        self.put_queue(&queue)?;
        Ok(v1::ActorDone { info: Some(info) })
    }

    /// Stops an actor. Waiting messages become dead letters when their turn comes, even while the program is disabled.
    /// Each timer and subscription ends when its next message is due.
    pub(super) fn stop(&mut self, args: &v1::ActorName) -> Result<v1::ActorDone, Fault> {
        let mut info = self.receiver(&args.actor)?;
        check_upgrade(self.scope, &info.program)?;
        info.set_status(Status::Stopped);
        Ok(v1::ActorDone { info: Some(self.requeue(info)?) })
    }

    /// Deletes a bounded part of a stopped actor's rows. The id is free once no row is left.
    pub(super) fn remove(&mut self, args: &v1::ActorName) -> Result<v1::ActorRemoved, Fault> {
        let mut info = self.info(&args.actor)?.ok_or_else(|| unknown(&args.actor))?;
        if info.status() == Status::Running {
            return Err(Error::conflict(format!(
                "actor {0}: runs; `althing actor stop {0}` before removing it",
                info.actor
            ))
            .into());
        }
        if info.waiting > 0 {
            return Err(Error::conflict(format!(
                "actor {}: {} messages wait for it, which become dead letters first; try again in a \
                 moment",
                info.actor, info.waiting
            ))
            .retry_after_ms(RETRY_MS)
            .into());
        }
        check_upgrade(self.scope, &info.program)?;
        let timers = self.forget_timers(&info.actor, FORGET_MAX)?;
        let subscriptions = self.forget_subscriptions(&info.actor, FORGET_MAX)?;
        let mut removed = v1::ActorRemoved {
            keys: (timers + subscriptions) as u64,
            more: timers == FORGET_MAX || subscriptions == FORGET_MAX,
        };
        self.clear(&info, &mut removed)?;
        if removed.more {
            info.set_status(Status::Removing);
            self.put_info(&info)?;
        } else {
            self.forget(&info)?;
        }
        Ok(removed)
    }

    /// Deletes states and steps, up to the per-instruction limits. The inbox is already empty and closed.
    fn clear(&mut self, info: &v1::ActorInfo, removed: &mut v1::ActorRemoved) -> Result<(), Fault> {
        let prefix = records::of_actor(&info.actor);
        let mut keys = limits::REMOVE_KEYS_MAX;
        let mut bytes = limits::REMOVE_BYTES_MAX;
        for keyspace in [records::STATE, records::STEP] {
            if keys == 0 || bytes == 0 {
                removed.more = true;
                break;
            }
            let page = self.scope.scan(keyspace, Bound::Unbounded, &prefix, keys, bytes)?;
            for (key, value) in &page.pairs {
                bytes = bytes.saturating_sub(key.len() + value.len());
                self.scope.delete(Key::new(keyspace, key))?;
            }
            keys -= page.pairs.len();
            removed.keys += page.pairs.len() as u64;
            removed.more |= page.more;
        }
        Ok(())
    }

    /// Deletes the actor's last records, and lowers the actor counts.
    fn forget(&mut self, info: &v1::ActorInfo) -> Result<(), Fault> {
        let mut of = self.program(&info.program)?;
        let mut queue = self.queue()?;
        of.actors = of.actors.saturating_sub(1);
        queue.actors = queue.actors.saturating_sub(1);
        self.put_program(&of)?;
        self.put_queue(&queue)?;
        self.scope.delete(records::shadow_key(&info.actor))?;
        self.scope.delete(records::of_key(&info.program, &info.actor))?;
        Ok(self.scope.delete(records::info_key(&info.actor))?)
    }
}
