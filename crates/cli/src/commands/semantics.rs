//! `althing semantics`: shows or raises the realm's semantics version.

use crate::prelude::*;
use althing_node::{
    api::realm::{SEMANTICS_CHECK, SEMANTICS_SHOW},
    outputs::semantics::{MemberSemantics, SemanticsShown, SwitchChecked},
};
use althing_operations::{api::SEMANTICS_RAISE, sys::SwitchInput};
use serde::Serialize;

/// Show or raise the realm's semantics number
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The semantics are the rules by which nodes run the log. A binary runs every number up to its own.
Once all members run a new version, an owner's machine switches the realm by itself. Otherwise
`althing status` names the command, which requires the grant sys/semantics. After the switch, older
binaries cannot run the realm.

Before the switch, the leader saves the snapshot before-semantics-NUMBER, and keeps it for 30 days.

Examples:
  althing semantics
  althing semantics 4 --dry-run
  althing semantics 4")]
pub(crate) struct Args {
    /// Switch the realm to this number
    number: Option<u32>,
    /// Only check the number and the members; change nothing
    #[arg(long, requires = "number")]
    dry_run: bool,
    /// Continue without learners that are not responding or cannot run the number
    #[arg(long, requires = "number")]
    anyway: bool,
}

#[derive(Serialize)]
struct Switched {
    #[serde(flatten)]
    checked: SwitchChecked,
    dry_run: bool,
    /// Log index of the switch.
    #[serde(skip_serializing_if = "Option::is_none")]
    index: Option<u64>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let Some(to) = args.number else { return show(context).await };
    // Use a long timeout, because the leader writes a full snapshot first.
    let remote = context.patient_remote().await?;
    let input = SwitchInput { to, anyway: args.anyway };
    let checked = remote.send(SEMANTICS_CHECK, &input).await?;
    let index =
        if args.dry_run { None } else { Some(remote.send(SEMANTICS_RAISE, &input).await?.index) };
    let switched = Switched { checked, dry_run: args.dry_run, index };
    context.out.show(&switched, || report(&switched))
}

async fn show(context: &Context) -> Outcome {
    let shown = context.remote().await?.answer(SEMANTICS_SHOW, &Nothing {}).await?;
    context.out.show(&shown, || {
        let doubt = shown
            .unsettled
            .iter()
            .map(|why| format!("This may be out of date: {}", printable(why)));
        [vec![advice(&shown)], doubt.collect(), vec![listed(&shown.members)]].concat().join("\n\n")
    })
}

fn advice(shown: &SemanticsShown) -> String {
    let SemanticsShown { semantics, newest, members, .. } = shown;
    let next = if semantics >= newest {
        "This node supports no newer semantics.".to_owned()
    } else if members.is_empty() {
        format!("This node can run semantics {newest}.")
    } else if members.iter().all(|member| member.can_run(*newest)) {
        format!(
            "All members can run {newest}. If it does not switch by itself: althing semantics {newest}"
        )
    } else {
        format!("It can switch to {newest} once all members run the new binary.")
    };
    format!("The realm runs semantics {semantics}. {next}")
}

fn listed(members: &[MemberSemantics]) -> String {
    Columns::of(members.iter())
        .column("ID", |it| it.id)
        .column("ROLE", |it| if it.votes { "voter" } else { "learner" })
        .column("RUNS", |it| it.runs.map_or("not responding".into(), |n| format!("up to {n}")))
        .column("VERSION", |it| or_blank(it.version.as_ref()))
        .or("")
}

fn report(switched: &Switched) -> String {
    let SwitchChecked { from, to, leader, left_behind } = &switched.checked;
    let leader = leader.map_or_else(|| "The leader".to_owned(), |id| format!("Member {id}"));
    let mut lines = vec![match switched.index {
        None => format!("The realm can switch from semantics {from} to {to}. This was a dry run."),
        Some(index) => format!(
            "The realm runs semantics {to} since entry {index}.\n\
             {leader} saved the snapshot before-semantics-{to}."
        ),
    }];
    lines.extend(left_behind.iter().map(|id| {
        format!(
            "If learner {id} has an older binary, it stops at the switch and loses nothing. \
             Start it with the new binary."
        )
    }));
    lines.join("\n")
}
