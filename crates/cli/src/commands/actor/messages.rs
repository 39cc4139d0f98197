//! `althing actor send` and `request`.

use super::{line, message, message_help, shown};
use crate::{prelude::*, values::Source};
use althing_operations::{
    actor::MessageInput,
    api::{ACTOR_REQUEST, ACTOR_SEND},
};

/// Maximum characters shown of a message.
const WIDTH: usize = 100;

#[derive(Debug, clap::Args)]
pub(crate) struct Message {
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

pub(super) async fn send(context: &Context, args: Message) -> Outcome {
    let output = context.perform(ACTOR_SEND, &args.input()?).await?;
    context.out.show(&output, || format!("{}: sent, entry {}", args.actor, output.index))
}

pub(super) async fn request(context: &Context, args: Message) -> Outcome {
    let output = context.perform(ACTOR_REQUEST, &args.input()?).await?;
    context.out.show(&output, || match &output.state {
        Some(state) => shown(state),
        None => format!(
            "done; the new state is too long to show here: althing actor state {}",
            args.actor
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
