//! `althing extension audit` and `logs`.

use crate::prelude::*;
use althing_extensions::{
    LogLine, Logs,
    api::{EXTENSION_AUDIT, EXTENSION_LOGS, InstanceInput},
};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(300);

#[derive(Debug, clap::Args)]
pub(crate) struct Journal {
    /// The extension
    name: String,
    /// Number of recent lines to show
    #[arg(short = 'n', long, default_value_t = 100, value_name = "LINES")]
    lines: usize,
    /// Ask the instance on this member [default: any member that runs the extension]
    #[arg(long, value_name = "ID")]
    member: Option<u64>,
}

/// Print the last lines that an extension has logged
#[derive(Debug, clap::Args)]
pub(crate) struct LogsArgs {
    /// Follow output
    #[arg(short, long)]
    follow: bool,
    #[command(flatten)]
    journal: Journal,
}

pub(super) async fn audit(context: &Context, args: &Journal) -> Outcome {
    let input = InstanceInput { name: args.name.clone(), member: args.member };
    let mut audit = context.remote().await?.send(EXTENSION_AUDIT, &input).await?;
    audit.calls.drain(..audit.calls.len().saturating_sub(args.lines));
    context.out.show(&audit, || {
        Columns::of(audit.calls.iter())
            .column("TIME", |call| time(call.time_us))
            .column("OPERATION", |call| &call.operation)
            .column("TARGET", |call| or_blank(call.target.as_ref()))
            .column("CALLS", |call| call.count)
            .column("ENTRY", |call| or_blank(call.index))
            .column("RESULT", |call| call.error.as_deref().unwrap_or("ok"))
            .or("no calls on this member")
    })
}

pub(super) async fn logs(
    context: &Context,
    LogsArgs { follow, journal: args }: &LogsArgs,
) -> Outcome {
    let remote = context.remote().await?;
    let mut tail = Tail { member: args.member, ..Tail::new(&args.name) };
    tail.print_new_lines(&remote, args.lines).await?;
    if tail.last.is_none() {
        context.out.note("no lines on this member; one that ran the extension earlier may have some: --member ID");
    }
    if !follow {
        return Ok(());
    }
    tokio::select! {
        ended = tail.follow(&remote) => ended,
        Ok(()) = tokio::signal::ctrl_c() => Ok(()),
    }
}

fn print(out: Output, lines: &[LogLine]) -> Outcome {
    lines.iter().try_for_each(|line| {
        let LogLine { time_us, level, text } = line;
        out.item(line, || format!("{}  {level:5}  {}", time(*time_us), printable(text)))
    })
}

/// Follows an extension's log without repeating lines.
pub(in crate::commands) struct Tail {
    name: String,
    member: Option<u64>,
    last: Option<LogLine>,
}

impl Tail {
    pub(in crate::commands) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), member: None, last: None }
    }

    /// Prints up to `wanted` of the latest new lines. Timestamps cannot serve as a cursor, because the extension may
    /// move to a node with a different clock.
    pub(in crate::commands) async fn print_new_lines(
        &mut self,
        remote: &Remote,
        wanted: usize,
    ) -> Outcome {
        let input = InstanceInput { name: self.name.clone(), member: self.member };
        let Logs { lines } = remote.send(EXTENSION_LOGS, &input).await?;
        let seen = lines.iter().rposition(|line| Some(line) == self.last.as_ref());
        self.last = lines.last().cloned();
        let first = seen.map_or(0, |at| at + 1).max(lines.len().saturating_sub(wanted));
        print(remote.out, &lines[first..])
    }

    /// Prints new lines continuously, surviving elections and restarts.
    pub(super) async fn follow(&mut self, remote: &Remote) -> Outcome {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            match self.print_new_lines(remote, usize::MAX).await {
                Err(Stop::Failed(error))
                    if matches!(error.kind, Kind::Unavailable | Kind::Exhausted) =>
                {
                    tracing::warn!("{error}; trying again");
                }
                printed => printed?,
            }
        }
    }
}
