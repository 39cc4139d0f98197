//! `althing actor`: JSON state guarded by contracts, with its messages and history.

mod back;
mod history;
mod letters;
mod life;
mod list;
mod messages;
mod test;
mod timers;
mod topics;

use super::{deploy, new, shown};
use crate::{
    prelude::*,
    values::{self, Source},
};
use althing_protocol::{json, limits};
use serde::de::IgnoredAny;

/// Spawn actors, send them messages, and inspect their history
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
An actor has an id and a state in JSON. Its program has contracts that check each message and each
new state. If a contract refuses, nothing changes. Messages are JSON: text, @FILE, or @- for stdin.

Examples:
  althing deploy ledger.wasm
  althing actor spawn bank/alice ledger
  althing actor request bank/alice '{\"open\": {\"account\": \"alice\"}}'
  althing actor history bank/alice
  althing actor rollback bank/alice --to 1
  althing actor replay bank/alice")]
pub(crate) enum Command {
    /// Create an actor from a program
    #[command(after_help = "\
The program's `init` returns the first state. The program's state contract must accept it.

Examples:
  althing actor spawn bank/alice ledger")]
    Spawn {
        /// The actor's id: 1 to 128 characters of a-z A-Z 0-9 . - _, in segments separated by /
        actor: String,
        /// The program that handles the actor's messages
        program: String,
    },
    /// Put a message into an actor's mailbox
    ///
    /// The command does not wait until the actor handles the message. If the actor refuses the message, it
    /// becomes a dead letter.
    #[command(after_help = "\
Examples:
  althing actor send bank/alice '{\"open\": {\"account\": \"alice\"}}'
  althing actor send home/heating @reading.json
  althing actor letters bank/alice")]
    Send(messages::Message),
    /// Deliver a message to an actor, and print its new state
    ///
    /// If a contract refuses the message, the command fails and nothing changes. The message runs before
    /// waiting messages. It is refused if more than 64 messages are waiting, or if one of them is yours.
    #[command(after_help = "\
Examples:
  althing actor request bank/alice '{\"open\": {\"account\": \"alice\"}}'
  althing actor request bank/alice '{\"open\": {\"account\": \"bob\"}}' -v")]
    Request(messages::Message),
    State(list::State),
    List(list::List),
    History(history::History),
    Replay(history::Replay),
    Rollback(back::Rollback),
    /// Show the message and state formats of a program's actors
    #[command(after_help = "\
The description comes from the active version. Programs built with an SDK provide JSON schemas.

Examples:
  althing actor describe ledger")]
    Describe {
        /// The program
        program: String,
    },
    Upgrade(deploy::Upgrade),
    /// Stop an actor: it accepts no more messages
    ///
    /// Its state and its history stay until `althing actor remove` deletes them. Messages waiting for the
    /// actor become dead letters.
    Stop {
        /// The actor's id
        actor: String,
    },
    Remove(life::Remove),
    Letters(letters::Letters),
    /// Send a dead letter again
    Retry {
        /// The id of the actor that should have received the message
        actor: String,
        /// The number of the letter, as `althing actor letters` shows it
        letter: u64,
    },
    SendAt(timers::SendAt),
    SendEvery(timers::SendEvery),
    /// Cancel an actor's timer
    Cancel {
        /// The actor's id
        actor: String,
        /// The timer's name
        timer: String,
    },
    Timers(timers::Timers),
    /// Send an actor a message for each event of a program, or for each key that changes
    #[command(after_help = "\
A message looks like {\"event\": {\"program\": .., \"topic\": .., \"index\": .., \"data\": ..}}.
If a key changed, the data is {\"key\": .., \"value\": ..}. If it was deleted, the value is null.
Bytes that are not text come in base64. Text that is not JSON comes as data_text. Data that is too
long for a message comes without its value, and with \"truncated\": true.
See docs/internals/stored-formats.md.

Examples:
  althing actor subscribe home/heating --keys /readings
  althing actor subscribe shop/stats shop shop.sold")]
    Subscribe(topics::Topic),
    /// End a subscription of an actor
    Unsubscribe(topics::Topic),
    /// List the subscriptions of an actor
    Subscriptions {
        /// The actor's id
        actor: String,
    },
    Test(test::Test),
    New(new::Actor),
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Spawn { actor, program } => life::spawn(context, actor, program).await,
        Command::Send(args) => messages::send(context, args).await,
        Command::Request(args) => messages::request(context, args).await,
        Command::State(args) => list::state(context, args).await,
        Command::List(args) => list::list(context, args).await,
        Command::History(args) => history::history(context, args).await,
        Command::Replay(args) => history::replay(context, args).await,
        Command::Rollback(args) => back::rollback(context, args).await,
        Command::Describe { program } => list::describe(context, program).await,
        Command::Upgrade(args) => deploy::upgrade(context, args).await,
        Command::Stop { actor } => life::stop(context, actor).await,
        Command::Remove(args) => life::remove(context, args).await,
        Command::Letters(args) => letters::letters(context, args).await,
        Command::Retry { actor, letter } => letters::retry(context, actor, letter).await,
        Command::SendAt(args) => timers::send_at(context, args).await,
        Command::SendEvery(args) => timers::send_every(context, args).await,
        Command::Cancel { actor, timer } => timers::cancel(context, actor, timer).await,
        Command::Timers(args) => timers::timers(context, args).await,
        Command::Subscribe(args) => topics::change(context, args, true).await,
        Command::Unsubscribe(args) => topics::change(context, args, false).await,
        Command::Subscriptions { actor } => topics::subscriptions(context, actor).await,
        Command::Test(args) => test::run(context, args).await,
        Command::New(args) => new::actor(context, args),
    }
}

/// Returns the help text for a message argument.
fn message_help() -> String {
    format!("The message as JSON: {}", values::HELP)
}

/// Parses a message argument. Rejects JSON that the realm would interpret differently.
fn message(source: &Source) -> Result<Value> {
    let text = source.read_text(limits::INSTRUCTION_BYTES_MAX)?;
    // This parse reports the position of a syntax error.
    serde_json::from_str::<IgnoredAny>(&text).map_err(|e| {
        Error::invalid(format!("message: not JSON: {e}; a string must be quoted: '\"text\"'"))
    })?;
    json::parse("message", text.as_bytes())
}

fn with_more(page: String, more: bool) -> String {
    if more { page + "\n(there are more: --limit, --after)" } else { page }
}

/// Formats JSON as one line.
fn line(value: &Value, width: usize) -> String {
    crate::output::preview(value.to_string().as_bytes(), width)
}
