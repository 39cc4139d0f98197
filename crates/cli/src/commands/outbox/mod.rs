//! `althing outbox`: commands that a key signed with `--later`.

pub(crate) mod later;

use super::confirm;
use crate::{exit, prelude::*};
use althing_client::{
    Client,
    outbox::{Flushed, Listed, Outbox, Report},
};
use serde::Serialize;
use std::collections::BTreeSet;

/// List, send or drop the commands that a key signed with --later
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Each key has an outbox, so name the key with --key. An online command of the key flushes the outbox
first.

Examples:
  althing --key phone outbox flush                 once while online: opens the key's session
  althing --key phone --later kv put /notes/a hi   needs no connection
  althing --key phone outbox list
  althing --key phone outbox flush")]
pub(crate) enum Command {
    /// List the commands in the outbox; needs no node
    List,
    /// Send the commands in order, and open the key's session for --later
    ///
    /// The flush stops at the first command that the realm refuses. No command takes effect twice.
    /// If the outcome of a command is unknown, the exit code is 1.
    Flush,
    /// Delete commands from the outbox; needs no node
    Drop {
        /// Numbers of the commands
        #[arg(value_name = "NUMBER", required_unless_present = "all")]
        ids: Vec<u64>,
        /// Delete all commands; asks first
        #[arg(long, conflicts_with = "ids")]
        all: bool,
        /// Do not ask
        #[arg(long)]
        yes: bool,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let outbox = context.outbox()?;
    // Fail on an unknown key, so that a typo does not look like an empty outbox.
    context.signer()?;
    match command {
        Command::List => list(context, &outbox),
        Command::Flush => flush(context, &outbox).await,
        Command::Drop { ids, all: false, .. } => {
            remove(context, &outbox, &BTreeSet::from_iter(ids))
        }
        Command::Drop { yes, .. } => {
            let ids = BTreeSet::from_iter(outbox.list()?.map(|listed| listed.id));
            if !ids.is_empty() {
                confirm(yes, &format!("Drop {}?", counted(ids.len() as u64, "command")))?;
            }
            remove(context, &outbox, &ids)
        }
    }
}

/// A row of `outbox list`. Title, operation and time are missing if the file is corrupt.
#[derive(Default, Serialize)]
struct Row {
    command: u64,
    realm: String,
    state: &'static str,
    title: Option<String>,
    operation: Option<String>,
    signed_us: Option<u64>,
    reason: Option<String>,
}

impl From<Listed> for Row {
    fn from(listed: Listed) -> Self {
        let row = Self { command: listed.id, realm: listed.realm.to_string(), ..Self::default() };
        match listed.command {
            Ok(command) => Self {
                state: command.state().name(),
                title: Some(command.title),
                operation: Some(command.operation),
                signed_us: Some(command.signed_us),
                reason: command.failure.as_ref().map(|failure| exit::text(&failure.into())),
                ..row
            },
            Err(error) => Self { state: "damaged", reason: Some(error.message), ..row },
        }
    }
}

fn list(context: &Context, outbox: &Outbox) -> Outcome {
    let rows = Vec::from_iter(outbox.list()?.map(Row::from));
    context.out.show(&json!({ "commands": rows }), || {
        let mut text = Columns::of(rows.iter())
            .column("NUMBER", |row| row.command)
            .column("STATE", |row| row.state)
            .column("SIGNED", |row| or_blank(row.signed_us.map(time)))
            .column("REALM", |row| short(&row.realm))
            .column("COMMAND", |row| or_blank(row.title.as_ref()))
            .or("the outbox is empty");
        text.extend(rows.iter().filter_map(|row| {
            Some(format!("\ncommand {}: {}", row.command, printable(row.reason.as_ref()?)))
        }));
        text
    })
}

async fn flush(context: &Context, outbox: &Outbox) -> Outcome {
    let client = context.unflushed_remote().await?.client;
    let mut printed = Ok(());
    let mut print = |report: Report<'_>| {
        let item = json!({
            "command": report.id, "title": report.command.title, "output": report.output,
            "state": if report.output.is_some() { "done" } else { "unknown" },
        });
        // Keep flushing if stdout is closed: `| head` must not leave half of the commands unsent.
        if printed.is_ok() {
            printed = context.out.item(&item, || line(outbox, &report));
        }
    };
    let flushed = outbox.flush(&client, &mut print).await?;
    outbox.open_session(&client).await?;
    let printed = printed.and_then(|()| context.out.say(summary(flushed)));
    if flushed.unknown > 0 { Err(Stop::Refuted) } else { printed }
}

/// Flushes the outbox before an online command, reporting to stderr to keep that command's stdout clean.
pub(crate) async fn flush_first(context: &Context, client: &Client) -> Result<()> {
    let outbox = context.outbox()?;
    let mut note =
        |report: Report<'_>| context.out.note(&format!("outbox: {}", line(&outbox, &report)));
    outbox.flush(client, &mut note).await.map(drop)
}

fn line(outbox: &Outbox, report: &Report<'_>) -> String {
    let id = report.id;
    let title = &report.command.title;
    let text = match report.output {
        Some(output) => format!("{id}  accepted  {title}  {output}"),
        None => format!(
            "{id}  unknown  {title}  was sent, but the realm no longer has the outcome; check \
             whether the command took effect, then run {}",
            outbox.hint(&format!("drop {id}"))
        ),
    };
    printable(&text).into_owned()
}

fn summary(Flushed { done, unknown, elsewhere }: Flushed) -> String {
    let kinds = [(unknown, "with an unknown outcome"), (elsewhere, "for other realms")];
    let left = kinds.into_iter().filter(|(count, _)| *count > 0);
    let left =
        Vec::from_iter(left.map(|(count, kind)| format!("{} {kind}", counted(count, "command"))));
    let rest =
        if left.is_empty() { "is empty".into() } else { format!("keeps {}", left.join(" and ")) };
    format!("sent {}; the outbox {rest}", counted(done, "command"))
}

fn remove(context: &Context, outbox: &Outbox, ids: &BTreeSet<u64>) -> Outcome {
    let doubtful = outbox.remove(ids)?;
    context.out.show(&json!({ "dropped": ids, "may_have_run": doubtful }), || {
        let mut text = format!("dropped {}", counted(ids.len() as u64, "command"));
        let warning = |id| format!("\ncommand {id} may have taken effect; a drop undoes nothing");
        text.extend(doubtful.iter().map(warning));
        text
    })
}
