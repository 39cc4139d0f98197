//! Read-only queries on actors.

use super::{history, records, running, upgrade};
use crate::{Fault, Halt, Machine, grants::decode_stored, programs};
use althing_protocol::{Error, limits, v1};
use althing_sandbox::{ActorLimits, Deadline};
use althing_state::{Order, Page, Range, Scope, Value, View};
use prost::Message;
use std::ops::Bound;
use v1::image_info::Kind;

/// One page of actors, steps, timers or subscriptions.
#[derive(Clone, Debug, PartialEq)]
pub struct ActorPage<T> {
    /// The items, in order.
    pub items: Vec<T>,
    /// Whether more items follow.
    pub more: bool,
}

/// The state of an actor after one of its steps.
#[derive(Clone, Debug, PartialEq)]
pub struct ActorState {
    /// The actor's current record.
    pub info: v1::ActorInfo,
    /// The step number.
    pub step: u64,
    /// BLAKE3 of the state after the step.
    pub hash: Vec<u8>,
    /// The state as canonical JSON or, if it was evicted, the step to replay from.
    pub state: Result<Value, u64>,
}

/// One page of dead letters.
#[derive(Clone, Debug, PartialEq)]
pub struct ActorLetters {
    /// The dead letters, oldest first.
    pub letters: Vec<v1::ActorLetter>,
    /// The `after` cursor for the next page, if there may be more.
    pub next: Option<u64>,
}

/// The actor's current record, and a scope for reading its other rows. The scope has the migrated state of a finished
/// upgrade, even if no entry has stored that state yet. The scope is never merged.
pub(super) fn now(view: &View, actor: &str) -> Result<(v1::ActorInfo, Scope), Fault> {
    let info = records::info(view, actor)?.ok_or_else(|| running::unknown(actor))?;
    as_of_now(view, info)
}

fn as_of_now(view: &View, info: v1::ActorInfo) -> Result<(v1::ActorInfo, Scope), Fault> {
    let mut scope = Scope::new(view.clone());
    let info = upgrade::adopt(&mut scope, info)?;
    Ok((info, scope))
}

/// Like [`now`], but refuses an actor that is being removed.
pub(super) fn whole(view: &View, actor: &str) -> Result<(v1::ActorInfo, Scope), Fault> {
    let (info, scope) = now(view, actor)?;
    running::check_whole(&info)?;
    Ok((info, scope))
}

impl Machine {
    /// Returns an actor's record.
    ///
    /// # Errors
    /// `not-found`, or a halt.
    pub fn actor(&self, view: &View, actor: &str) -> Result<v1::ActorInfo, Fault> {
        Ok(now(view, actor)?.0)
    }

    /// The current state of an actor, or its state after `step`.
    ///
    /// # Errors
    /// `not-found` for an unknown actor or step; `conflict` while the actor is being removed; or a halt.
    pub fn actor_state(
        &self,
        view: &View,
        actor: &str,
        step: Option<u64>,
    ) -> Result<ActorState, Fault> {
        let (info, scope) = whole(view, actor)?;
        let step = step.unwrap_or(info.step);
        let record = records::step(&scope, actor, step)?.ok_or_else(|| no_step(&info, step))?;
        let state = history::kept(&scope, actor, &record)?;
        Ok(ActorState { info, step, hash: record.after, state })
    }

    /// Lists actors whose ids start with `prefix`, sorted by id and optionally filtered by `program`.
    ///
    /// # Errors
    /// Fails only with a halt.
    pub fn actor_list(
        &self,
        view: &View,
        program: Option<&str>,
        prefix: &str,
        after: Option<&str>,
        limit: usize,
    ) -> Result<ActorPage<v1::ActorInfo>, Fault> {
        let Some(program) = program else {
            let page = page(view, records::INFO, prefix.as_bytes(), after.map(Vec::from), limit)?;
            let ActorPage { items, more } = decoded("actor", page)?;
            let items = items.into_iter().map(|info| Ok(as_of_now(view, info)?.0));
            return Ok(ActorPage { items: items.collect::<Result<_, Fault>>()?, more });
        };
        let of = |actor: &str| records::of_key(program, actor).key().to_vec();
        let page = page(view, records::OF, &of(prefix), after.map(of), limit)?;
        let info = |(key, _): &(Vec<u8>, Value)| Ok(now(view, records::actor_of(key)?)?.0);
        let items = page.pairs.iter().map(info).collect::<Result<_, Fault>>()?;
        Ok(ActorPage { items, more: page.more })
    }

    /// A page of an actor's history in `order`. The page starts after the step `after`, if given.
    ///
    /// # Errors
    /// `not-found`; `conflict`, while the actor is being removed; or a halt.
    pub fn actor_history(
        &self,
        view: &View,
        actor: &str,
        after: Option<u64>,
        order: Order,
        limit: usize,
    ) -> Result<ActorPage<v1::ActorStep>, Fault> {
        let (_, scope) = whole(view, actor)?;
        let prefix = records::of_actor(actor);
        let after = after.map(|step| records::numbered(actor, step));
        let bound = after.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        let range = match order {
            Order::Ascending => Range { start: bound, ..Range::of_prefix(&prefix) },
            Order::Descending => Range { end: bound, order, ..Range::of_prefix(&prefix) },
        };
        let pairs = limit.min(limits::SCAN_PAIRS_MAX);
        let page = scope.range(records::STEP, range, pairs, limits::SCAN_BYTES_MAX)?;
        Ok(decoded("step", page)?)
    }

    /// Lists dead letters numbered above `after`, optionally filtered by `actor`.
    pub fn actor_letters(
        &self,
        view: &View,
        actor: Option<&str>,
        after: Option<u64>,
        limit: usize,
    ) -> Result<ActorLetters, Halt> {
        let after = after.map(|letter| letter.to_be_bytes().to_vec());
        let of = |letter: &v1::ActorLetter| actor.is_none_or(|actor| letter.actor == actor);
        // Letters of other actors are read too, and count against the scan's limit.
        let page = page(view, records::LETTER, b"", after, limits::SCAN_PAIRS_MAX)?;
        let ActorPage { items, mut more } = decoded::<v1::ActorLetter>("dead letter", page)?;
        let mut letters = Vec::new();
        let mut last = None;
        for letter in items {
            if letters.len() == limit.min(limits::SCAN_PAIRS_MAX) {
                more = true;
                break;
            }
            last = Some(letter.letter);
            letters.extend(Some(letter).filter(of));
        }
        Ok(ActorLetters { letters, next: last.filter(|_| more) })
    }

    /// The dead letter with the highest number.
    pub fn newest_actor_letter(&self, view: &View) -> Result<Option<v1::ActorLetter>, Halt> {
        let range = Range { order: Order::Descending, ..Range::of_prefix(b"") };
        let page = view.range(records::LETTER, range, 1, limits::SCAN_BYTES_MAX)?;
        Ok(decoded::<v1::ActorLetter>("dead letter", page)?.items.pop())
    }

    /// Lists an actor's timers, sorted by name.
    pub fn actor_timers(
        &self,
        view: &View,
        actor: &str,
        after: Option<&str>,
        limit: usize,
    ) -> Result<ActorPage<v1::ActorTimer>, Halt> {
        let after = after.map(|timer| records::timer_key(actor, timer).key().to_vec());
        let page = page(view, records::TIMER, &records::of_actor(actor), after, limit)?;
        let ActorPage { mut items, mut more } = decoded::<v1::ActorTimer>("timer", page)?;
        let mut bytes = 0;
        let mut fits = |timer: &v1::ActorTimer| {
            bytes += timer.message_bytes;
            bytes <= limits::SCAN_BYTES_MAX as u64
        };
        let count = items.iter().take_while(|timer| fits(timer)).count();
        more |= count < items.len();
        items.truncate(count);
        for timer in &mut items {
            timer.message = records::timer_message(view, timer)?;
        }
        Ok(ActorPage { items, more })
    }

    /// Lists an actor's subscriptions, sorted by program, topic and prefix.
    pub fn actor_subscriptions(
        &self,
        view: &View,
        actor: &str,
        after: Option<&v1::ActorTopic>,
        limit: usize,
    ) -> Result<ActorPage<v1::ActorSubscription>, Halt> {
        let after = after.map(|topic| records::subscribed_key(topic).key().to_vec());
        let page = page(view, records::SUBSCRIBED, &records::of_actor(actor), after, limit)?;
        let subscription = |(key, _): &(Vec<u8>, Value)| {
            let missing = || records::missing("a subscription", actor);
            let topic = records::split_subscribed(key).map_err(|_| missing())?;
            let bytes = view.get(&records::topic_key(&topic))?.ok_or_else(missing)?;
            decode_stored("subscription", &bytes)
        };
        let items = page.pairs.iter().map(subscription).collect::<Result<_, _>>()?;
        Ok(ActorPage { items, more: page.more })
    }

    /// The actor count and the upgrade status of a program.
    pub fn actor_program(&self, view: &View, program: &str) -> Result<v1::ActorProgram, Halt> {
        records::program(view, program)
    }

    /// The active version's description of its messages and states, as canonical JSON, if it has one. The guest runs
    /// until `deadline` at most. The calling thread needs enough stack for a guest.
    ///
    /// # Errors
    /// `not-found` for an unknown or inactive program; `invalid` for a contract; the guest's error; or a halt.
    pub fn actor_describe(
        &self,
        view: &View,
        program: &str,
        deadline: Deadline,
    ) -> Result<Option<Vec<u8>>, Fault> {
        let info = programs::find(view, program)?.ok_or_else(|| programs::unknown(program))?;
        let active = info.active.ok_or_else(|| programs::not_active(program))?;
        running::check_actor(program, &active)?;
        let allowed = ActorLimits { deadline: Some(deadline), ..running::limits_of(&active) };
        Ok(self.contracts.compiled(&active)?.actor_describe(&allowed)??)
    }

    /// The realm's counts of actors, waiting mail, timers, subscriptions and dead letters.
    pub fn actor_queue(&self, view: &View) -> Result<v1::ActorQueue, Halt> {
        records::queue(view)
    }
}

pub(super) fn no_step(info: &v1::ActorInfo, step: u64) -> Error {
    let actor = &info.actor;
    let last = info.step;
    Error::not_found(format!(
        "step {step} of actor {actor}: is not in its history, which has {last}; `althing actor \
         history {actor}` shows them"
    ))
}

/// A page of keys with `prefix`, after the key `after`.
fn page(
    view: &View,
    keyspace: &str,
    prefix: &[u8],
    after: Option<Vec<u8>>,
    limit: usize,
) -> Result<Page, Halt> {
    let start = after.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
    let pairs = limit.min(limits::SCAN_PAIRS_MAX);
    Ok(view.scan(keyspace, start, prefix, pairs, limits::SCAN_BYTES_MAX)?)
}

fn decoded<M: Message + Default>(what: &str, page: Page) -> Result<ActorPage<M>, Halt> {
    let items = page.pairs.iter().map(|(_, bytes)| decode_stored(what, bytes));
    Ok(ActorPage { items: items.collect::<Result<_, _>>()?, more: page.more })
}

/// The image to which the actors of a program are being upgraded.
pub(crate) fn upgrading_to(
    view: &View,
    program: &v1::ProgramInfo,
) -> Result<Option<Vec<u8>>, Halt> {
    // A contract has no actors: nothing to read.
    if program.active.as_ref().is_none_or(|active| active.kind() != Kind::Actor) {
        return Ok(None);
    }
    let upgrade = records::program(view, &program.program)?.upgrade;
    Ok(upgrade.and_then(|upgrade| upgrade.image).map(|image| image.image))
}
