//! `althing events`: topic-based publish and subscribe for extensions and programs.

use crate::{
    prelude::*,
    values::{self, Source},
};
use althing_extensions::{
    EventPage, Published,
    api::{EVENTS_PUBLISH, EVENTS_SUBSCRIBE, PublishInput, SubscribeInput},
};
use althing_protocol::limits::VALUE_BYTES_MAX;
use std::time::Duration;

/// Long-poll timeout. Shorter than the client's request timeout.
const WAIT_MS: u64 = 5_000;
/// Retry delay after a transient error.
const PAUSE: Duration = Duration::from_millis(500);

/// Publish events to topics, and wait for them
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
An event is an entry of the log. Each subscriber of its topic gets it, in the order of the log.

Examples:
  althing events publish door/opened '{\"room\": \"hall\"}'
  althing events subscribe door
  althing events subscribe program:counter
  althing events subscribe door --after 0 --no-wait")]
pub(crate) enum Command {
    /// Publish an event
    Publish {
        /// The topic, like door/opened
        topic: String,
        #[arg(help = format!("The payload as JSON: {}", values::HELP), default_value = "null")]
        payload: Source,
    },
    Subscribe(Subscribe),
}

/// Print the events of a topic and of the topics below it, until Ctrl-C
#[derive(Debug, clap::Args)]
pub(crate) struct Subscribe {
    /// The topic, or program:NAME[/TOPIC] for a contract [default: all published events]
    topic: Option<String>,
    /// Start after this log entry [default: now]
    #[arg(long, value_name = "INDEX")]
    after: Option<u64>,
    /// Exit after the events that are already in the log
    #[arg(long, requires = "after")]
    no_wait: bool,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Publish { topic, payload } => {
            context.refuse_key("events")?;
            let input = PublishInput { topic, payload: payload.read_json(VALUE_BYTES_MAX)? };
            let logged = context.remote().await?.send(EVENTS_PUBLISH, &input).await?;
            context.out.show(&logged, || format!("published at entry {}", logged.index))
        }
        Command::Subscribe(args) => {
            let remote = context.remote().await?;
            tokio::select! {
                ended = subscribe(&remote, &args) => ended,
                Ok(()) = tokio::signal::ctrl_c() => Ok(()),
            }
        }
    }
}

/// Prints events as they arrive. The cursor is client-side, so the subscription survives restarts and elections.
async fn subscribe(remote: &Remote, args: &Subscribe) -> Outcome {
    let mut input = SubscribeInput { topic: args.topic.clone(), ..SubscribeInput::default() };
    let start = remote.send(EVENTS_SUBSCRIBE, &input).await?;
    let mut after = args.after.unwrap_or(start.next);
    let wait_ms = if args.no_wait { 0 } else { WAIT_MS };
    if args.after.is_none() {
        print(remote.out, &start)?;
    }
    if !args.no_wait {
        remote.out.note(&format!("waiting for events after entry {after}"));
    }
    loop {
        (input.after, input.wait_ms) = (Some(after), wait_ms);
        let page = match remote.send(EVENTS_SUBSCRIBE, &input).await {
            Err(error)
                if !args.no_wait && matches!(error.kind, Kind::Unavailable | Kind::Exhausted) =>
            {
                tracing::warn!("{error}; trying again");
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            page => page?,
        };
        print(remote.out, &page)?;
        after = page.next;
        if args.no_wait && after >= start.next {
            return Ok(());
        }
    }
}

fn print(out: Output, page: &EventPage) -> Outcome {
    if page.gap {
        // Log a warning instead of a note, which scripts would not see.
        tracing::warn!("the log has lost entries before {}; events may be missing", page.next + 1);
    }
    page.events.iter().try_for_each(|event| {
        let Published { topic, payload, publisher, index, time_us } = event;
        let line = || format!("{index}  {}  {topic}  {payload}  {publisher}", time(*time_us));
        out.item(event, || printable(&line()).into_owned())
    })
}
