//! Replay: reruns an actor's history and verifies every hash in it.
//!
//! A step records its component, its message and its limits, and the previous step gives its starting state. So a
//! replay needs no other input. Fuel use and error texts may differ between binaries, and are not compared.
//!
//! A step cannot be verified once the realm has dropped its component. Migrated states are never evicted, so a replay
//! can start after each migration.
//!
//! A state that a rollback restored is evicted like the state after a message. A replay then computes that state again:
//! it follows rollbacks to their targets, and reruns the steps that first produced the state.

use super::{
    history,
    query::{no_step, whole},
    records,
};
use crate::{Fault, Halt, Machine, grants::decode_stored, programs};
use althing_protocol::{
    Error, Hash, Kind as ErrorKind, Result, actor_chain_start, json, limits, next_actor_chain, v1,
};
use althing_sandbox::{ActorLimits, Deadline, Image, Next, Turn};
use althing_state::{Scope, Value, View};
use data_encoding::HEXLOWER;
use std::{ops::Bound, sync::Arc};
use v1::actor_step::Kind;

/// The result of replaying part of an actor's history.
#[derive(Clone, Debug, PartialEq)]
pub struct ActorReplay {
    /// The number of verified steps.
    pub steps: u64,
    /// The first mismatch.
    pub difference: Option<ActorDifference>,
    /// The step at which to continue with [`state`](Self::state), if the replay is incomplete.
    pub next: Option<u64>,
    /// The last verified step.
    pub step: u64,
    /// The state after `step`, as canonical JSON.
    pub state: Value,
}

/// A mismatch between a recorded step and its replay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActorDifference {
    /// The step number.
    pub step: u64,
    /// The part of the step that differs.
    pub what: String,
    /// The value in the history.
    pub recorded: String,
    /// The value that the replay computed.
    pub replayed: String,
}

/// The result of running a step again.
struct Rerun {
    state: Value,
    failure: Option<Error>,
    sends: Vec<v1::ActorOut>,
}

enum Stop {
    Differs(ActorDifference),
    Fault(Fault),
}

impl From<ActorDifference> for Stop {
    fn from(difference: ActorDifference) -> Self {
        Self::Differs(difference)
    }
}

impl<E: Into<Fault>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Fault(error.into())
    }
}

struct Replayer<'a> {
    machine: &'a Machine,
    scope: Scope,
    info: v1::ActorInfo,
    program: v1::ProgramInfo,
    deadline: Deadline,
    image: Option<Arc<Image>>,
    /// The step being verified. `runs` and `fuel` are totals of the whole replay.
    step: u64,
    runs: usize,
    fuel: u64,
}

impl Machine {
    /// Replays an actor's history from step `from` to step `to`, or to the end. Stops after
    /// [`limits::ACTOR_REPLAY_STEPS_MAX`] steps, or at `deadline`. `state` supplies the state before `from`, if the
    /// realm no longer keeps it.
    ///
    /// # Errors
    /// `not-found` if the actor, step, state or component is not stored; `conflict` while the actor is being removed;
    /// `invalid` if `state` does not match the history; `exhausted` at the deadline; or a halt.
    pub fn actor_replay(
        &self,
        view: &View,
        actor: &str,
        from: u64,
        to: Option<u64>,
        state: Option<Vec<u8>>,
        deadline: Deadline,
    ) -> Result<ActorReplay, Fault> {
        let (info, scope) = whole(view, actor)?;
        let to = to.unwrap_or(info.step);
        if let Some(step) = [from, to].into_iter().find(|step| !(1..=info.step).contains(step)) {
            return Err(no_step(&info, step).into());
        }
        if from > to {
            let text = format!("replay of actor {actor}: from step {from} is behind to step {to}");
            return Err(Error::invalid(text).into());
        }
        let program = programs::find(view, &info.program)?.unwrap_or_default();
        let machine = self;
        let image = None;
        let step = from;
        let runs = 0;
        let fuel = 0;
        let mut replayer =
            Replayer { machine, scope, info, program, deadline, image, step, runs, fuel };
        let (chain, state) = replayer.start(from, state)?;
        replayer.steps(from..=to, chain, state)
    }
}

impl Replayer<'_> {
    /// Returns the chain hash and state before step `from`.
    fn start(&self, from: u64, state: Option<Vec<u8>>) -> Result<(Hash, Value), Fault> {
        let actor = &self.info.actor;
        if from == 1 {
            return Ok((actor_chain_start(actor), Value::from(*b"")));
        }
        let (before, bytes) = self.record(from - 1)?;
        let previous = Hash::try_from(before.previous.as_slice())?;
        if let Some(state) = &state {
            json::check_canonical(&format!("state of {actor}"), state)?;
        }
        let state = history::state_after(&self.scope, actor, &before, state)?;
        Ok((next_actor_chain(&previous, &bytes), state))
    }

    fn steps(
        &mut self,
        steps: std::ops::RangeInclusive<u64>,
        mut chain: Hash,
        mut state: Value,
    ) -> Result<ActorReplay, Fault> {
        let from = *steps.start();
        let to = *steps.end();
        let mut replay = ActorReplay {
            steps: 0,
            difference: None,
            next: None,
            step: from - 1,
            state: Value::clone(&state),
        };
        for step in steps {
            let full = self.runs >= limits::ACTOR_REPLAY_STEPS_MAX;
            if full || self.fuel > limits::DELIVERIES_FUEL_MAX {
                replay.next = Some(step);
                break;
            }
            match self.step(step, &mut chain, &state) {
                Ok(after) => state = after,
                Err(Stop::Differs(found)) => {
                    replay.difference = Some(found);
                    break;
                }
                // The deadline has passed. Return the steps verified so far.
                Err(Stop::Fault(Fault::Outcome(error)))
                    if error.kind == ErrorKind::Exhausted && replay.steps > 0 =>
                {
                    replay.next = Some(step);
                    break;
                }
                Err(Stop::Fault(fault)) => return Err(fault),
            }
            replay.steps += 1;
            replay.step = step;
        }
        if replay.step == to && to == self.info.step {
            replay.difference = self.end(&chain, &state)?;
        }
        replay.state = state;
        Ok(replay)
    }

    /// Checks that a step continues the chain, and that a rerun gives the recorded result.
    fn step(&mut self, step: u64, chain: &mut Hash, state: &Value) -> Result<Value, Stop> {
        self.step = step;
        let (record, bytes) = self.record(step)?;
        same(step, "number", &record.step.to_string(), &step.to_string())?;
        same_hash(step, "chain before it", &record.previous, &chain.0)?;
        let before = if step == 1 { Vec::new() } else { Hash::of(state).0.to_vec() };
        same_hash(step, "state before", &record.before, &before)?;
        let rerun = self.rerun(&record, state)?;
        same_result(step, record.failure.as_ref(), rerun.failure.as_ref())?;
        same_hash(step, "state after", &record.after, &Hash::of(&rerun.state).0)?;
        same(step, "messages sent", &sends(&record.sends), &sends(&rerun.sends))?;
        *chain = next_actor_chain(chain, &bytes);
        Ok(rerun.state)
    }

    /// Checks the actor's stored chain and state against the end of the replayed history.
    fn end(&self, chain: &Hash, state: &Value) -> Result<Option<ActorDifference>, Fault> {
        let v1::ActorInfo { actor, step, state_step, .. } = &self.info;
        let stored = records::state(&self.scope, actor, *state_step)?;
        let stored = stored.ok_or_else(|| records::missing("the state", actor))?;
        let checked =
            same_hash(*step, "chain after it", &self.info.chain, &chain.0).and_then(|()| {
                same_hash(*step, "state in force", &Hash::of(&stored).0, &Hash::of(state).0)
            });
        Ok(checked.err())
    }

    fn rerun(&mut self, record: &v1::ActorStep, state: &Value) -> Result<Rerun, Stop> {
        let actor = &self.info.actor.clone();
        let limits = ActorLimits {
            fuel: record.fuel_max,
            memory_bytes_max: record.memory_bytes_max,
            deadline: Some(self.deadline),
        };
        let turn = match &record.kind {
            Some(Kind::Begun(_)) => self.image(record)?.actor_init(actor, &limits)?,
            Some(Kind::Mail(mail)) => {
                self.image(record)?.actor_turn(actor, &mail.message, state, &limits)?
            }
            Some(Kind::Migrated(migrated)) => {
                let from_version = &migrated.from_version;
                self.image(record)?.actor_migrate(actor, state, from_version, &limits)?
            }
            Some(Kind::Back(back)) => {
                let (then, _) = self.record(back.to)?;
                same_hash(record.step, "state that came back", &record.after, &then.after)?;
                let state = self.state_after(record)?;
                self.image(record)?.actor_check(actor, &state, &limits)?
            }
            None => return Err(Halt::new("state: a step of an actor has no kind").into()),
        };
        self.finished(turn, state, limits.fuel)
    }

    /// The state after a step that this or another replay has verified. Computes the state if it is not kept.
    fn state_after(&mut self, record: &v1::ActorStep) -> Result<Value, Stop> {
        let (state, path) = self.path_to(record)?;
        path.iter().rev().try_fold(state, |state, step| {
            let (record, _) = self.record(*step)?;
            let after = self.rerun(&record, &state)?.state;
            same_hash(*step, "state after", &record.after, &Hash::of(&after).0)?;
            Ok(after)
        })
    }

    /// Returns a stored state and the steps that lead from it to the state after `record`, in reverse order. The path
    /// contains no rollbacks, because the search jumps to each rollback's target.
    fn path_to(&self, record: &v1::ActorStep) -> Result<(Value, Vec<u64>), Fault> {
        let actor = &self.info.actor;
        let mut record = record.clone();
        let mut path = Vec::new();
        let mut fuel = 0_u64;
        loop {
            if let Ok(state) = history::kept(&self.scope, actor, &record)? {
                return Ok((state, path));
            }
            let before = match &record.kind {
                Some(Kind::Back(back)) => back.to,
                _ => {
                    fuel = fuel.saturating_add(record.fuel);
                    path.push(record.step);
                    record.step.saturating_sub(1)
                }
            };
            if before == 0 {
                return Ok((Value::from(*b""), path));
            }
            if path.len() > limits::ACTOR_REPLAY_STEPS_MAX || fuel > limits::DELIVERIES_FUEL_MAX {
                return Err(self.is_far()?.into());
            }
            record = self.record(before)?.0;
        }
    }

    fn finished(&mut self, turn: Turn, before: &Value, fuel_max: u64) -> Result<Rerun, Stop> {
        self.runs += 1;
        self.fuel = self.fuel.saturating_add(turn.fuel_used);
        match turn.result {
            Ok(Next { state, sends }) => {
                let sends = sends.iter().map(super::turn::out).collect();
                Ok(Rerun { state: state.into(), failure: None, sends })
            }
            // This node has no free instance, or the deadline has passed. Neither is a mismatch. A guest that fails
            // with `exhausted` by itself has used all its fuel.
            Err(error) if error.kind == ErrorKind::Exhausted && turn.fuel_used < fuel_max => {
                Err(error.into())
            }
            Err(error) => {
                Ok(Rerun { state: Value::clone(before), failure: Some(error), sends: Vec::new() })
            }
        }
    }

    fn record(&self, step: u64) -> Result<(v1::ActorStep, Value), Fault> {
        let key = records::numbered_key(records::STEP, &self.info.actor, step);
        let bytes = self.scope.get(&key)?.ok_or_else(|| no_step(&self.info, step))?;
        Ok((decode_stored("step of an actor", &bytes)?, bytes))
    }

    /// The component that ran a step, if the realm still has it.
    fn image(&mut self, record: &v1::ActorStep) -> Result<Arc<Image>, Fault> {
        let hash = Hash::try_from(record.image.as_slice())?;
        if let Some(image) = self.image.as_ref().filter(|image| image.hash() == hash) {
            return Ok(Arc::clone(image));
        }
        if !self.keeps_image(record) {
            return Err(self.image_is_gone(record, &hash)?.into());
        }
        let image = self.machine.contracts.images.image(&hash)?;
        let image = image.map_err(|error| Halt::new(format!("image {hash}: {error}")))?;
        self.image = Some(Arc::clone(&image));
        Ok(image)
    }

    fn keeps_image(&self, record: &v1::ActorStep) -> bool {
        let mut versions = self.program.active.iter().chain(&self.program.versions);
        versions.any(|version| version.image == record.image)
    }

    fn image_is_gone(&self, record: &v1::ActorStep, hash: &Hash) -> Result<Error, Fault> {
        let actor = &self.info.actor;
        let program = &self.info.program;
        let remedy = self.remedy()?;
        Ok(Error::not_found(format!(
            "component {hash}: ran step {} of actor {actor}, and is not kept any more: the realm keeps \
             the active image of program {program} and {} earlier ones; so the step cannot be \
             replayed; {remedy}",
            record.step,
            limits::PROGRAM_VERSIONS_MAX
        )))
    }

    /// The error for a rollback whose state takes too many steps or too much fuel to compute.
    fn is_far(&self) -> Result<Error, Fault> {
        let actor = &self.info.actor;
        let step = self.step;
        let remedy = self.remedy()?;
        Ok(Error::not_found(format!(
            "state that came back in step {step} of actor {actor}: is not kept any more, and {} steps or \
             {} of fuel are not enough to compute it; so the step cannot be replayed; {remedy}",
            limits::ACTOR_REPLAY_STEPS_MAX,
            limits::DELIVERIES_FUEL_MAX
        )))
    }

    /// Returns the hint to show when a step cannot be replayed.
    fn remedy(&self) -> Result<String, Fault> {
        Ok(match self.start_after(self.step)? {
            Some(from) => format!("what is behind can be, with --from {from}"),
            None => "nor can those behind it".to_owned(),
        })
    }

    /// Finds the first step after `step` whose component and starting state are both stored, so that a replay can start
    /// there.
    fn start_after(&self, step: u64) -> Result<Option<u64>, Fault> {
        let prefix = records::of_actor(&self.info.actor);
        let mut at = step;
        // Apart from the most recent states, only migrated states are stored.
        for _ in 0..limits::SCAN_PAIRS_MAX {
            let start = records::numbered(&self.info.actor, at);
            let start = Bound::Included(start.as_slice());
            let kept = self.scope.scan(records::STATE, start, &prefix, 1, usize::MAX)?.pairs.pop();
            let Some((key, _)) = kept else { break };
            at = records::number_of(&key)? + 1;
            if at > self.info.step {
                break;
            }
            if self.keeps_image(&self.record(at)?.0) {
                return Ok(Some(at));
            }
        }
        Ok(None)
    }
}

fn same(step: u64, what: &str, recorded: &str, replayed: &str) -> Result<(), ActorDifference> {
    if recorded == replayed {
        return Ok(());
    }
    let [what, recorded, replayed] = [what, recorded, replayed].map(str::to_owned);
    Err(ActorDifference { step, what, recorded, replayed })
}

fn same_hash(
    step: u64,
    what: &str,
    recorded: &[u8],
    replayed: &[u8],
) -> Result<(), ActorDifference> {
    same(step, what, &HEXLOWER.encode(recorded), &HEXLOWER.encode(replayed))
}

fn same_result(
    step: u64,
    recorded: Option<&v1::Failure>,
    replayed: Option<&Error>,
) -> Result<(), ActorDifference> {
    let recorded: Option<Error> = recorded.map(Into::into);
    if recorded.as_ref().map(|error| error.kind) == replayed.map(|error| error.kind) {
        return Ok(());
    }
    let told = |error: Option<&Error>| error.map_or("taken".to_owned(), ToString::to_string);
    same(step, "result", &told(recorded.as_ref()), &told(replayed))
}

fn sends(sends: &[v1::ActorOut]) -> String {
    let told = |out: &v1::ActorOut| format!("{} {}", out.to, HEXLOWER.encode(&out.hash));
    sends.iter().map(told).collect::<Vec<_>>().join(", ")
}
