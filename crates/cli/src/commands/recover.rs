//! `althing recover`.

use super::{confirm, restore::access, up};
use crate::prelude::*;
use althing_capsules::limits::PATHS_SHOWN_MAX;
use althing_node::{Config, FormerMember, Recovery, Stuck, Survived};
use std::time::{Duration, UNIX_EPOCH};

/// Make this stopped node the whole realm, after most voters were permanently lost
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The node keeps its log and its state, and becomes the only member. Your caller `local` may then do
everything. The command first names the data that may be lost, and asks. If several members survive,
recover the member with the most entries: --dry-run shows the last entry of each.

The other machines stay out until they join again, with empty data directories. If two machines have
recovered, they have two histories that never merge. Keep one, and let the other machine join it.

If more than half of the voters answer, the command refuses. If no member survives, use
`althing restore`.

Examples:
  althing recover --alone --dry-run
  althing recover --alone")]
pub(crate) struct Args {
    /// Continue without all other members
    #[arg(long, required = true)]
    alone: bool,
    /// Only list the data that may be lost; change nothing
    #[arg(long)]
    dry_run: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let data = context.data()?;
    let recovery = Recovery::prepare(Config::load(&data, &up::overrides(context))?).await?;
    let asks = !args.dry_run && !args.yes;
    if asks {
        let member = recovery.survived.recovered.member;
        context.out.say(losses(&recovery) + "\n")?;
        confirm(args.yes, &format!("Make member {member} the realm's only member?"))?;
    }
    let previous = (!args.dry_run).then(|| recovery.commit()).transpose()?;
    let Survived { recovered, last_us, stuck, answering } = &recovery.survived;
    let document = json!({
        "realm": recovered.realm.to_string(), "member": recovered.member,
        "line": previous.as_ref().map(|_| &recovered.line),
        "last": recovered.index - 1, "last_us": last_us, "stuck": stuck, "former": recovered.former,
        "answering": answering, "disabled": recovered.disabled, "incomplete": recovery.incomplete,
        "previous": previous, "dry_run": args.dry_run, "access": recovery.access,
    });
    context.out.show(&document, || match &previous {
        None => format!("{}\n\nNothing has changed: this was a dry run.", losses(&recovery)),
        Some(previous) => {
            let member =
                format!("{}, the only one since entry {}", recovered.member, recovered.index);
            let done = fields(&[
                ("realm", recovered.realm.to_string()),
                ("member", member),
                ("line", recovered.line.clone()),
                ("before", format!("moved to {}", previous.display())),
                ("next", format!("{} up", up::command(context, &data))),
            ]);
            if asks { done } else { format!("{}\n\n{done}", losses(&recovery)) }
        }
    })
}

/// Describes the data that may be lost, and the members that will be removed.
fn losses(recovery: &Recovery) -> String {
    let Survived { recovered, last_us, stuck, answering } = &recovery.survived;
    let last = recovered.index - 1;
    let time = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_micros(*last_us));
    let mut text = format!(
        "This machine has the entries up to {last}, from {time}.\n\
         If the other members have acknowledged later writes, these writes are lost."
    );
    if let Some(Stuck { first, last, why }) = stuck {
        text += &format!(
            "\nEntries {first} to {last} are lost too. This machine cannot run entry {first}: {why}."
        );
    }
    let member = |FormerMember { id, address, .. }: &FormerMember| match answering.get(id) {
        Some(theirs) if *theirs > last => {
            format!(
                "{id} {address} is responding, and has entry {theirs}: recover that machine instead"
            )
        }
        Some(theirs) => format!("{id} {address} is responding, and has applied entry {theirs}"),
        None => format!("{id} {address} is not responding"),
    };
    let former: Vec<_> = recovered.former.iter().map(member).collect();
    let members = counted(former.len() as u64, "member");
    text += &paragraph(&format!("The realm loses {members}"), &former);
    let capsules = counted(recovery.incomplete.len() as u64, "file");
    text += &paragraph(&format!("This machine lacks chunks of {capsules}"), &recovery.incomplete);
    if !recovery.incomplete.is_empty() {
        text += "\nKeep the disks of the other machines: docs/operate/repair.md explains how to recover their files.";
    }
    let programs =
        "These programs lack their images, and are disabled until you deploy and enable them";
    text += &paragraph(programs, &recovered.disabled);
    text + "\n\n" + &access::report(*last_us, &recovery.access)
}

/// Formats a heading and a truncated list. Returns an empty string if there are no items.
pub(super) fn paragraph(head: &str, items: &[String]) -> String {
    if items.is_empty() {
        return String::new();
    }
    let shown = items.iter().take(PATHS_SHOWN_MAX).map(|item| format!("\n  {}", printable(item)));
    let more = if items.len() > PATHS_SHOWN_MAX { "\n  (--json names all)" } else { "" };
    format!("\n\n{head}:{}{more}", shown.collect::<String>())
}
