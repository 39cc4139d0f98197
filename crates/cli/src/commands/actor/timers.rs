//! `althing actor send-at`, `send-every`, `cancel`, `timers`.

use super::{line, message, message_help, with_more};
use crate::{
    prelude::*,
    values::{self, Source},
};
use althing_node::api::realm::{ACTOR_TIMERS, TimersInput};
use althing_operations::{
    actor::{CancelInput, SendAtInput, SendEveryInput},
    api::{ACTOR_CANCEL, ACTOR_SEND_AT, ACTOR_SEND_EVERY},
};
use std::time::{Duration, SystemTime};

/// Maximum characters shown of a message.
const WIDTH: usize = 60;

/// Send a message to an actor at a given time (by the log's clock)
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The timer replaces the actor's timer of the same name. When it is due, you must still hold the
grant.

Examples:
  althing actor send-at home/heating night 2026-12-24T22:00:00Z '{\"target\": 17}'
  althing actor send-at home/heating soon +90s '{\"target\": 21}'")]
pub(crate) struct SendAt {
    /// The actor's id
    actor: String,
    /// The timer's name
    timer: String,
    /// When: a time in UTC, or +DURATION from now
    #[arg(value_name = "TIME|+DURATION", value_parser = moment)]
    at: SystemTime,
    #[arg(help = message_help(), allow_hyphen_values = true)]
    message: Source,
}

/// Send a message to an actor at a fixed interval
#[derive(Debug, clap::Args)]
#[command(after_help = "\
If no node ran for a while, all missed messages arrive as one. The timer replaces the actor's timer
of the same name.

Examples:
  althing actor send-every home/heating check 1m '{\"check\": {}}'
  althing actor send-every home/report daily 1day '{}' --first 2026-12-24T06:00:00Z")]
pub(crate) struct SendEvery {
    /// The actor's id
    actor: String,
    /// The timer's name
    timer: String,
    /// How often: 500ms, 90s, 12h
    #[arg(value_parser = values::duration, value_name = "DURATION")]
    period: Duration,
    #[arg(help = message_help(), allow_hyphen_values = true)]
    message: Source,
    /// Time of the first message [default: one period from now]
    #[arg(long, value_name = "TIME|+DURATION", value_parser = moment)]
    first: Option<SystemTime>,
}

/// List the timers of an actor
#[derive(Debug, clap::Args)]
pub(crate) struct Timers {
    /// The actor's id
    actor: String,
    /// Only timers after this one
    #[arg(long, value_name = "TIMER")]
    after: Option<String>,
    /// Maximum number of timers to list, up to 1,000
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    limit: u64,
}

/// Parses an absolute time, or `+DURATION` from now.
fn moment(text: &str) -> Result<SystemTime, String> {
    let found = match text.strip_prefix('+') {
        Some(lifetime) => SystemTime::now().checked_add(values::duration(lifetime)?),
        None => humantime::parse_rfc3339_weak(text).ok(),
    };
    found.ok_or_else(|| "not a time; write 2026-12-24T18:00:00Z, or +90s from now".to_owned())
}

fn us(moment: SystemTime) -> Result<u64> {
    let fault = "time: is before 1970, or too far in the future";
    values::time_us(moment).ok_or_else(|| Error::invalid(fault))
}

pub(super) async fn send_at(context: &Context, args: SendAt) -> Outcome {
    let at_us = us(args.at)?;
    let message = message(&args.message)?;
    let input = SendAtInput { actor: args.actor, timer: args.timer, at_us, message };
    let output = context.perform(ACTOR_SEND_AT, &input).await?;
    context.out.show(&output, || {
        format!("{}: timer {} at {}", input.actor, input.timer, output::time(at_us))
    })
}

pub(super) async fn send_every(context: &Context, args: SendEvery) -> Outcome {
    let input = SendEveryInput {
        actor: args.actor,
        timer: args.timer,
        period_us: u64::try_from(args.period.as_micros()).unwrap_or(u64::MAX),
        message: message(&args.message)?,
        first_us: args.first.map(us).transpose()?,
    };
    let output = context.perform(ACTOR_SEND_EVERY, &input).await?;
    context.out.show(&output, || {
        let period = humantime::format_duration(args.period);
        format!("{}: timer {} every {period}", input.actor, input.timer)
    })
}

pub(super) async fn cancel(context: &Context, actor: String, timer: String) -> Outcome {
    let input = CancelInput { actor, timer };
    let output = context.perform(ACTOR_CANCEL, &input).await?;
    context.out.show(&output, || {
        format!("{}: timer {} ended, entry {}", input.actor, input.timer, output.index)
    })
}

pub(super) async fn timers(context: &Context, args: Timers) -> Outcome {
    let input = TimersInput { actor: args.actor, after: args.after, limit: Some(args.limit) };
    let output = context.remote().await?.answer(ACTOR_TIMERS, &input).await?;
    context.out.show(&output, || {
        let every = |us| humantime::format_duration(Duration::from_micros(us)).to_string();
        let table = Columns::of(output.timers.iter())
            .column("TIMER", |it| &it.timer)
            .column("NEXT", |it| time(it.due_us))
            .column("EVERY", |it| it.period_us.map_or_else(|| "once".to_owned(), every))
            .column("MESSAGE", |it| line(&it.message, WIDTH));
        with_more(table.or("no timers"), output.more)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_absolute_and_relative_times() {
        assert_eq!(
            moment("1970-01-01T00:00:01Z").and_then(|at| us(at).map_err(|e| e.message)),
            Ok(1_000_000)
        );
        let now = SystemTime::now();
        let soon = moment("+90s").unwrap_or(now);
        assert!(soon >= now + Duration::from_secs(90) && soon < now + Duration::from_secs(120));
        for text in ["", "+", "90s", "tomorrow", "+9999999999999999999y", "2026-13-01T00:00:00Z"] {
            assert!(moment(text).is_err(), "{text}");
        }
    }
}
