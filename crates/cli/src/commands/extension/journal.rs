//! `althing extension audit` and `logs`.

use crate::prelude::*;
use althing_extensions::{
    LogLine, Logs,
    api::{EXTENSION_AUDIT, EXTENSION_LOGS, InstanceInput},
};
use althing_protocol::Hash;
use std::{collections::BTreeSet, time::Duration};

const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// Beyond this, a tail forgets the lines that the node no longer returns.
const SEEN_LINES_MAX: usize = 100_000;

#[derive(Debug, clap::Args)]
pub(crate) struct Journal {
    /// The extension
    name: String,
    /// Number of recent lines to show
    #[arg(short = 'n', long, default_value_t = 100, value_name = "LINES")]
    lines: usize,
    /// Ask the instance on this member [default: any that runs it; for an app, all]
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
    note_silent(context.out, &audit.silent_members);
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
    if tail.seen.is_empty() {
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

fn note_silent(out: Output, members: &[u64]) {
    for member in members {
        out.note(&format!(
            "member {member} did not respond, so its part is missing; `althing status` shows the members"
        ));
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
    seen: BTreeSet<Hash>,
    silent_members: Vec<u64>,
}

impl Tail {
    pub(in crate::commands) fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            member: None,
            seen: BTreeSet::new(),
            silent_members: Vec::new(),
        }
    }

    /// Prints up to `wanted` of the latest new lines.
    pub(in crate::commands) async fn print_new_lines(
        &mut self,
        remote: &Remote,
        wanted: usize,
    ) -> Outcome {
        let input = InstanceInput { name: self.name.clone(), member: self.member };
        let Logs { lines, silent_members } = remote.send(EXTENSION_LOGS, &input).await?;
        if silent_members != self.silent_members {
            note_silent(remote.out, &silent_members);
            if remote.out.json() {
                remote.out.item(&json!({ "silent_members": silent_members }), String::new)?;
            }
            self.silent_members = silent_members;
        }
        let lines = self.unseen(lines);
        print(remote.out, &lines[lines.len().saturating_sub(wanted)..])
    }

    /// Keeps the lines that are new. No cursor would do, because an app's log merges those of members whose clocks
    /// differ, and which may miss a turn.
    fn unseen(&mut self, mut lines: Vec<LogLine>) -> Vec<LogLine> {
        let id = |line: &LogLine| Hash::of(format!("{} {}", line.time_us, line.text).as_bytes());
        let current: Vec<_> = lines.iter().map(id).collect();
        lines.retain(|line| !self.seen.contains(&id(line)));
        if self.seen.len() > SEEN_LINES_MAX {
            self.seen.clear();
        }
        self.seen.extend(current);
        lines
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_of_a_merged_log_is_new_once() {
        let lines = |times: &[u64]| -> Vec<LogLine> {
            let line = |time_us| LogLine { time_us, level: "info".into(), text: "hello".into() };
            times.iter().copied().map(line).collect()
        };
        let mut tail = Tail::new("shop");
        assert_eq!(tail.unseen(lines(&[1, 9])), lines(&[1, 9]));
        assert_eq!(tail.unseen(lines(&[1])), lines(&[]), "a member did not respond");
        assert_eq!(tail.unseen(lines(&[1, 2, 9])), lines(&[2]), "a member's clock is behind");
    }
}
