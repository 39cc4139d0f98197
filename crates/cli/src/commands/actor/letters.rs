//! `althing actor letters` and `retry`: messages that could not be delivered.

use super::{line, with_more};
use crate::prelude::*;
use althing_node::api::realm::{ACTOR_LETTERS, LettersInput};
use althing_operations::{
    actor::{RetryInput, ShownFailure, ShownSender},
    api::ACTOR_RETRY,
};
use althing_protocol::phrases;

/// Maximum characters shown of a message or a reason.
const WIDTH: usize = 48;

/// List dead letters: messages that could not be delivered, and why
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing actor letters
  althing actor letters bank/alice --json")]
pub(crate) struct Letters {
    /// Only letters for this actor
    actor: Option<String>,
    /// Only letters with a number above this one
    #[arg(long, value_name = "LETTER")]
    after: Option<u64>,
    /// Maximum number of letters to list, up to 1,000
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    limit: u64,
}

pub(super) async fn letters(context: &Context, args: Letters) -> Outcome {
    let remote = context.remote().await?;
    let mut input = LettersInput { actor: args.actor, after: args.after, limit: None };
    let mut letters = Vec::new();
    // A page may have no letters for this actor even though more pages follow.
    let more = loop {
        input.limit = Some(args.limit - letters.len() as u64);
        let page = remote.send(ACTOR_LETTERS, &input).await?;
        letters.extend(page.letters);
        match page.next {
            Some(_) if letters.len() as u64 >= args.limit => break true,
            Some(next) => input.after = Some(next),
            None => break false,
        }
    };
    let output = json!({ "letters": letters, "more": more });
    context.out.show(&output, || {
        let table = Columns::of(letters.iter())
            .column("LETTER", |it| it.letter)
            .column("FOR", |it| &it.actor)
            .column("FROM", |it| sender(&it.mail.from))
            .column("MESSAGE", |it| line(&it.mail.message, WIDTH))
            .column("ENTRY", |it| it.index)
            .column("WHY", |it| why(&it.failure));
        with_more(table.or("no letters"), more)
    })
}

/// Formats the sender as a short name.
pub(super) fn sender(from: &ShownSender) -> String {
    match from {
        ShownSender::Key { key } => format!("key:{}", crate::output::short(key)),
        ShownSender::Actor { actor, .. } => actor.clone(),
        ShownSender::Timer { timer, .. } => format!("timer {timer}"),
        ShownSender::Topic { program, topic, .. } => format!("{program} {topic}"),
        ShownSender::Unknown => String::new(),
    }
}

/// Formats a failure as one line. An exception says more than the trap that follows it.
pub(super) fn why(failure: &ShownFailure) -> String {
    let reason = phrases::actor_exception(&failure.message).unwrap_or(&failure.message);
    format!("{}: {}", failure.kind, preview(reason.as_bytes(), 2 * WIDTH))
}

pub(super) async fn retry(context: &Context, actor: String, letter: u64) -> Outcome {
    let input = RetryInput { actor: actor.clone(), letter };
    let output = context.remote().await?.answer(ACTOR_RETRY, &input).await?;
    context.out.show(&output, || format!("{actor}: letter {letter} sent, entry {}", output.index))
}
