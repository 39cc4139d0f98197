//! The native `actor` program: contract-checked JSON state, messages and history.
//!
//! ```text
//!   Actor          the program: decodes, names the needed grants, dispatches (args)
//!     | life       spawn, stop, remove
//!     | mail       inboxes, the queue of actors with mail, dead letters
//!     | turn       one message to one actor
//!     | deliver    waiting mail, after the instructions of an entry and in ticks, in bounded parts
//!     | history    a hash-chained record of steps; rollbacks
//!     | timers     scheduled messages
//!     | topics     subscriptions to events and changed keys (subscribers)
//!     | tell       events and changed keys become messages to subscribers (news)
//!     | upgrade    another version takes over all actors of a program, or none
//!     | tick       due timers, deliveries and upgrades
//!     `-- records  the keys and values below all of them
//! ```
//!
//! A message is handled atomically. The new state and the sent messages are written to the entry's scope only after all
//! contracts of the actor have passed.

mod args;
mod deliver;
mod history;
mod life;
mod mail;
mod news;
mod query;
pub(crate) mod records;
mod replay;
mod running;
mod subscribers;
mod tell;
mod tick;
mod timers;
mod topics;
mod turn;
mod upgrade;

pub(crate) use query::upgrading_to;
pub use query::{ActorLetters, ActorPage, ActorState};
pub use replay::{ActorDifference, ActorReplay};
pub(crate) use running::is_quiet_request;
pub(crate) use tell::Notifications;
pub(crate) use topics::{TopicCache, topics_of};

use crate::{
    DeliveryExplained, Due, Fault, Halt, Handling, Native, Tick, Upkeep, context::Logs,
    contract::Contracts, native::Call,
};
use althing_protocol::{ACTOR, PublicKey, RequiredGrant, Result, SEMANTICS_FIRST, limits, v1};
use althing_state::{Scope, View};
use args::Args;
use prost::Message;
use std::sync::Arc;

/// The index and the time of an entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct At {
    /// The entry's log index.
    pub(crate) index: u64,
    /// The entry's timestamp.
    pub(crate) timestamp_us: u64,
}

/// The context in which actors run: in an instruction, after the instructions of an entry, or in a tick.
pub(crate) struct Actors<'a> {
    pub(crate) scope: &'a mut Scope,
    pub(crate) contracts: &'a Arc<Contracts>,
    pub(crate) at: At,
    pub(crate) logs: &'a mut Logs,
    /// The fuel that guests have used so far.
    pub(crate) fuel: u64,
}

/// The `actor` program. All its state is stored in the scope.
pub(crate) struct Actor;

impl Native for Actor {
    fn id(&self) -> &'static str {
        ACTOR
    }

    fn since(&self) -> u32 {
        SEMANTICS_FIRST
    }

    fn needs(&self, _semantics: u32, method: &str, args: &[u8]) -> Result<Vec<RequiredGrant>> {
        Args::decode(method, args)?.needs(method)
    }

    fn apply(&self, call: &mut Call<'_>, method: &str, args: &[u8]) -> Result<Vec<u8>, Fault> {
        let args = Args::decode(method, args)?;
        let author = call.context.author;
        let mut actors = call.actors();
        let done = actors.dispatch(&author, args);
        let fuel = actors.fuel;
        *call.guests.fuel = call.guests.fuel.saturating_add(fuel);
        let (output, event) = done?;
        if let Some((topic, actor)) = event {
            call.emit(topic, actor.as_bytes())?;
        }
        Ok(output)
    }

    fn handling(&self, method: &str) -> Handling {
        // `versions::guard` checks that a rollback crosses no migration.
        Handling { is_prepared: method == "rollback", ..Handling::default() }
    }

    fn due(&self, view: &View, now_us: u64) -> Result<Due, Halt> {
        tick::due(view, now_us)
    }

    fn tick(&self, tick: &mut Tick<'_>) -> Result<(), Fault> {
        let (mut actors, _, seen) = split(&mut tick.upkeep);
        settled(actors.tick(tick.budget, &mut tick.events, seen))?;
        tick.fuel = actors.fuel;
        Ok(())
    }

    fn after_instruction(
        &self,
        upkeep: &mut Upkeep<'_>,
        program: &str,
        events: &[v1::Event],
    ) -> Result<(), Halt> {
        let (mut actors, told, _) = split(upkeep);
        actors.tell(program, events, told)
    }

    /// Delivers mail if this entry's instructions sent any.
    fn after_entry(&self, upkeep: &mut Upkeep<'_>) -> Result<(), Halt> {
        if !has_mail(upkeep.scope)? {
            return Ok(());
        }
        let (mut actors, _, seen) = split(upkeep);
        settled(actors.deliver(limits::ENTRY_DELIVERIES_MAX, limits::DELIVERIES_FUEL_MAX, seen))
    }
}

/// Splits `upkeep` into the actor context, the entry's notification state, and the delivery trace if the run is being
/// explained.
fn split<'a>(
    upkeep: &'a mut Upkeep<'_>,
) -> (Actors<'a>, &'a mut Notifications, Option<&'a mut Vec<DeliveryExplained>>) {
    let at = At { index: upkeep.index, timestamp_us: upkeep.timestamp_us };
    let Upkeep { scope, contracts, logs, told, notes, .. } = upkeep;
    let seen = notes.as_mut().map(|notes| &mut notes.deliveries);
    (Actors { scope, contracts, at, logs, fuel: 0 }, told, seen)
}

/// The output of a call, and the topic and actor of its event, if any.
type Done = (Vec<u8>, Option<(&'static str, String)>);

impl Actors<'_> {
    fn dispatch(&mut self, author: &PublicKey, args: Args) -> Result<Done, Fault> {
        let actor = args.actor().to_owned();
        let mut event = args.topic().map(|topic| (topic, actor));
        let output = match args {
            Args::Spawn(args) => self.spawn(author, args)?.encode_to_vec(),
            Args::Send(args) => self.send(author, args)?.encode_to_vec(),
            Args::Request(args) => self.request(author, args)?.encode_to_vec(),
            Args::Stop(args) => self.stop(&args)?.encode_to_vec(),
            Args::Remove(args) => {
                let removed = self.remove(&args)?;
                event.take_if(|_| removed.more);
                removed.encode_to_vec()
            }
            Args::Rollback(args) => self.rollback(author, args)?.encode_to_vec(),
            Args::Retry(args) => self.retry(&args)?.encode_to_vec(),
            Args::SendAt(args) => self.send_at(args, author)?.encode_to_vec(),
            Args::SendEvery(args) => self.send_every(args, author)?.encode_to_vec(),
            Args::Cancel(args) => self.cancel(&args).map(|()| Vec::new())?,
            Args::Subscribe(args) => self.subscribe(args, author)?.encode_to_vec(),
            Args::Unsubscribe(args) => self.unsubscribe(&args).map(|()| Vec::new())?,
        };
        Ok((output, event))
    }
}

/// Whether the writes of `scope` queued an actor. Reads no state unless they changed the queue's record.
fn has_mail(scope: &Scope) -> Result<bool, Halt> {
    if scope.writes().get(&records::queue_key()).is_none() {
        return Ok(false);
    }
    Ok(records::queue(scope)?.placed > records::queue(scope.view())?.placed)
}

/// Converts an error to a halt, since there is no instruction to report it. Any such error is a bug: failed messages
/// become dead letters, and nothing else can fail within the delivery limits.
fn settled<T>(done: Result<T, Fault>) -> Result<T, Halt> {
    Fault::outcome(done)?.map_err(|error| {
        Halt::new(format!("mail of actors: {}: a defect of the machine", error.message))
    })
}
