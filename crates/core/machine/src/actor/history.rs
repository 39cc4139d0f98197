//! The history of an actor: a hash chain of steps, and rollbacks to earlier steps.

use super::{Actors, At, query::no_step, records, running::limits_of, upgrade};
use crate::{Fault, Halt, versions::History};
use althing_protocol::{Error, Hash, PublicKey, Result, limits, next_actor_chain, v1};
use althing_state::{Order, Range, Scope, Value};
use prost::Message;
use std::ops::Bound;
use v1::actor_step::Kind;

/// The fields of a step that the caller of [`append`] supplies.
pub(crate) struct NewStep {
    pub(crate) kind: Kind,
    /// The state after the step, or `None` if the state is unchanged.
    pub(crate) state: Option<Value>,
    pub(crate) fuel: u64,
    pub(crate) failure: Option<v1::Failure>,
    pub(crate) sends: Vec<v1::ActorOut>,
}

impl NewStep {
    /// Creates a step that produced `state` and sent no messages.
    pub(super) fn new(kind: Kind, state: Value, fuel: u64) -> Self {
        Self { kind, state: Some(state), fuel, failure: None, sends: Vec::new() }
    }
}

/// Appends a step that `image` ran to the actor's history. The caller stores `info`.
pub(super) fn append(
    scope: &mut Scope,
    info: &mut v1::ActorInfo,
    at: At,
    image: &v1::ImageInfo,
    happened: NewStep,
) -> Result<v1::ActorStep, Fault> {
    let NewStep { kind, state, fuel, failure, sends } = happened;
    let step = info.step + 1;
    let before = info.state_hash.clone();
    if let Some(state) = state {
        put_state(scope, info, step, &kind, state)?;
    }
    let allowed = limits_of(image);
    let record = v1::ActorStep {
        step,
        index: at.index,
        timestamp_us: at.timestamp_us,
        image: image.image.clone(),
        before,
        after: info.state_hash.clone(),
        fuel,
        kind: Some(kind),
        failure,
        sends,
        previous: info.chain.clone(),
        fuel_max: allowed.fuel,
        memory_bytes_max: allowed.memory_bytes_max,
    };
    let bytes = record.encode_to_vec();
    let previous = Hash::try_from(info.chain.as_slice()).map_err(|e| Halt::new(e.message))?;
    info.chain = next_actor_chain(&previous, &bytes).0.to_vec();
    info.step = step;
    info.history_bytes += bytes.len() as u64;
    scope.put(records::numbered_key(records::STEP, &info.actor, step), bytes)?;
    Ok(record)
}

/// Makes `state` the current state. A migrated state is never evicted, so a replay can start there when earlier steps
/// can no longer run. If too many other states are kept, the oldest is deleted, never the current one.
fn put_state(
    scope: &mut Scope,
    info: &mut v1::ActorInfo,
    step: u64,
    kind: &Kind,
    state: Value,
) -> Result<(), Fault> {
    let hash = Hash::of(&state).0.to_vec();
    let stays = matches!(kind, Kind::Migrated(_));
    if hash == info.state_hash && !stays {
        return Ok(());
    }
    info.state_hash = hash;
    info.state_step = step;
    info.state_bytes = state.len() as u64;
    scope.put(records::numbered_key(records::STATE, &info.actor, step), state)?;
    if stays {
        return Ok(());
    }
    info.kept.push(step);
    if info.kept.len() as u64 > limits::ACTOR_STATES_KEPT {
        let oldest = info.kept.remove(0);
        scope.delete(records::numbered_key(records::STATE, &info.actor, oldest))?;
    }
    Ok(())
}

impl Actors<'_> {
    /// Restores the state after an earlier step, if the active version accepts that state. Waiting messages and
    /// messages sent since that step are not affected.
    pub(super) fn rollback(
        &mut self,
        author: &PublicKey,
        args: v1::ActorRollback,
    ) -> Result<v1::ActorDone, Fault> {
        let (info, running) = self.standing(&args.actor)?;
        let mut info = upgrade::adopt(self.scope, info)?;
        let step = records::step(self.scope, &info.actor, args.to)?;
        let step = step.ok_or_else(|| no_step(&info, args.to))?;
        if let Some(history) = History::find(self.scope, &info.program)? {
            history.check_step(&info.actor, &step)?;
        }
        let state = state_after(self.scope, &info.actor, &step, args.state)?;
        let turn = running.compiled.actor_check(&info.actor, &state, &running.limits)?;
        let fuel = self.used(&info, &turn);
        turn.result?;
        let back = v1::ActorBack { to: args.to, author: author.0.to_vec() };
        let happened = NewStep::new(Kind::Back(back), state, fuel);
        append(self.scope, &mut info, self.at, &running.image, happened)?;
        self.put_info(&info)?;
        Ok(v1::ActorDone { info: Some(info) })
    }
}

/// Returns the state after `step`: `given` if the caller supplied one, otherwise the stored state.
pub(super) fn state_after(
    scope: &Scope,
    actor: &str,
    step: &v1::ActorStep,
    given: Option<Vec<u8>>,
) -> Result<Value, Fault> {
    let to = step.step;
    let state = match given {
        Some(state) if Hash::of(&state).0[..] == step.after[..] => Ok(state.into()),
        Some(_) => Err(Error::invalid(format!(
            "state given for step {to} of actor {actor}: its hash is not the one in the history; `althing \
             actor replay {actor} --to {to}` gives the right one"
        ))),
        None => kept(scope, actor, step)?.map_err(|from| {
            Error::not_found(format!(
                "state of actor {actor} after step {to}: is not kept any more; give it: `althing actor \
                 replay {actor} --from {from} --to {to}` computes it from the history"
            ))
        }),
    };
    Ok(state?)
}

/// Returns the stored state after `step`. If it was evicted, returns the step to replay from: the one after the nearest
/// earlier stored state, or step 1.
pub(super) fn kept(
    scope: &Scope,
    actor: &str,
    step: &v1::ActorStep,
) -> Result<Result<Value, u64>, Halt> {
    let end = records::numbered(actor, step.step);
    let prefix = records::of_actor(actor);
    let end = Bound::Included(end.as_slice());
    let order = Order::Descending;
    let range = Range { end, order, ..Range::of_prefix(&prefix) };
    let newest = scope.range(records::STATE, range, 1, usize::MAX)?.pairs.pop();
    let mut from = 1;
    if let Some((key, state)) = newest {
        // If the hashes differ, a later step changed the state, and that state was evicted.
        if Hash::of(&state).0[..] == step.after[..] {
            return Ok(Ok(state));
        }
        from = records::number_of(&key)? + 1;
    }
    Ok(Err(from))
}
