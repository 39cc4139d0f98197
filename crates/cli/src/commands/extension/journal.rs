//! `althing extension audit` and `logs`.

use crate::prelude::*;
use althing_extensions::{
    LogLine, Logs,
    api::{EXTENSION_AUDIT, EXTENSION_LOGS, InstanceInput},
};
use std::time::Duration;

const ASK_EVERY: Duration = Duration::from_millis(300);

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
    /// Wait for more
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
    let mut tail = Tail { member: args.member, ..Tail::new(&remote, &args.name) };
    let lines = tail.news().await?;
    if lines.is_empty() {
        context.out.note("no lines on this member");
    }
    print(remote.out, &lines[lines.len().saturating_sub(args.lines)..])?;
    if !follow {
        return Ok(());
    }
    tokio::select! {
        ended = tail.follow() => ended,
        Ok(()) = tokio::signal::ctrl_c() => Ok(()),
    }
}

fn print(out: Output, lines: &[LogLine]) -> Outcome {
    lines.iter().try_for_each(|line| {
        let LogLine { time_us, level, text } = line;
        out.item(line, || format!("{}  {level:5}  {}", time(*time_us), printable(text)))
    })
}

/// Reads the lines of an extension, each line once.
pub(super) struct Tail<'a> {
    remote: &'a Remote,
    name: &'a str,
    member: Option<u64>,
    last: Option<LogLine>,
}

impl<'a> Tail<'a> {
    pub(super) fn new(remote: &'a Remote, name: &'a str) -> Self {
        Self { remote, name, member: None, last: None }
    }

    /// The lines since the last call. Their times cannot tell, because the next node has another clock.
    pub(super) async fn news(&mut self) -> Result<Vec<LogLine>> {
        let input = InstanceInput { name: self.name.into(), member: self.member };
        let Logs { mut lines } = self.remote.send(EXTENSION_LOGS, &input).await?;
        let seen = lines.iter().rposition(|line| Some(line) == self.last.as_ref());
        self.last = lines.last().cloned();
        Ok(lines.split_off(seen.map_or(0, |at| at + 1)))
    }

    /// Prints new lines, also across elections and restarts.
    pub(super) async fn follow(&mut self) -> Outcome {
        loop {
            tokio::time::sleep(ASK_EVERY).await;
            match self.news().await {
                Err(error) if matches!(error.kind, Kind::Unavailable | Kind::Exhausted) => {
                    tracing::warn!("{error}; trying again");
                }
                lines => print(self.remote.out, &lines?)?,
            }
        }
    }
}
