//! `althing actor send` and `request`.

use super::{line, message, message_help, shown};
use crate::{prelude::*, values::Source};
use althing_operations::{
    actor::MessageInput,
    api::{ACTOR_REQUEST, ACTOR_SEND},
};

/// Characters of a message on a line.
const WIDTH: usize = 100;

/// Put a message into an actor's mailbox
///
/// The command does not wait until the actor handles the message. If the actor refuses the message, it
/// becomes a dead letter.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing actor send bank/alice '{\"open\": {\"account\": \"alice\"}}'
  althing actor send home/heating @reading.json
  althing actor letters bank/alice")]
pub(crate) struct Send {
    #[command(flatten)]
    message: Message,
}

/// Deliver a message to an actor, and print its new state
///
/// If a contract refuses the message, the command fails and nothing changes. The message runs before
/// waiting messages. It is refused if more than 64 messages wait, or if one of them is yours.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing actor request bank/alice '{\"open\": {\"account\": \"alice\"}}'
  althing actor request bank/alice '{\"open\": {\"account\": \"bob\"}}' -v")]
pub(crate) struct Request {
    #[command(flatten)]
    message: Message,
}

#[derive(Debug, clap::Args)]
struct Message {
    /// The actor's id
    actor: String,
    #[arg(help = message_help(), allow_hyphen_values = true)]
    message: Source,
}

impl Message {
    fn input(&self) -> althing_protocol::Result<MessageInput> {
        Ok(MessageInput { actor: self.actor.clone(), message: message(&self.message)? })
    }
}

pub(super) async fn send(context: &Context, args: Send) -> Outcome {
    let output = context.perform(ACTOR_SEND, &args.message.input()?).await?;
    context.out.show(&output, || format!("{}: sent, entry {}", args.message.actor, output.index))
}

pub(super) async fn request(context: &Context, args: Request) -> Outcome {
    let output = context.perform(ACTOR_REQUEST, &args.message.input()?).await?;
    context.out.show(&output, || match &output.state {
        Some(state) => shown(state),
        None => format!(
            "done; the new state is too long to show here: althing actor state {}",
            args.message.actor
        ),
    })?;
    if context.verbose() {
        let pairs = [
            ("step", output.step.to_string()),
            ("index", output.index.to_string()),
            ("fuel", output::number(output.fuel)),
            ("hash", output.state_hash.clone()),
            ("chain", output.chain.clone()),
        ];
        context.out.say(fields(&pairs))?;
        for sent in &output.sends {
            let message = line(sent.message.as_ref().unwrap_or(&json!(sent.hash)), WIDTH);
            context.out.say(format!("sent  {}  {message}", sent.to))?;
        }
    }
    Ok(())
}
