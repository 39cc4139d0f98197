//! `althing members`, `promote`, `demote` and `member remove`.

use super::{
    capsule::hand_over,
    confirm,
    keys::rotation_after_removal,
    names::Names,
    status::without::{self, lasting_effects},
};
use crate::prelude::*;
use althing_node::{
    api::HOUSE_SHOW,
    api::realm::REALM_STATUS,
    api::realm::{MEMBER_LIST, MemberListInput},
    outputs::house::{Comparison, Effect, EffectKind},
    outputs::members::{InviteShown, MemberList, MemberNow, MemberShown},
};
use althing_operations::{
    api::{MEMBER_REMOVE, MEMBER_SET},
    sys::{RemoveInput, Role, SetInput},
};
use althing_protocol::{Build, Cause, v1};
use std::io::{IsTerminal as _, stdout};

/// List the realm's members and open invitations
#[derive(Debug, clap::Args)]
#[command(after_help = "In a terminal, the table has the labels of each member only with -v.")]
pub(crate) struct Members {
    /// Include former members
    #[arg(long)]
    removed: bool,
}

/// Remove a member of the realm
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    Remove(Remove),
}

/// Remove a member of the realm
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Its node gets no more entries, and its key can never join again. The machine can come back as a new
member: it needs a new invitation and an empty data directory. The command also rotates the realm
keys, so that the machine cannot decrypt later files. Its rules, schedules, links, programs and
private folders become yours, and its grants end.

First the other machines fetch what they lack, and read their copies back, which takes about an hour
for 100 GiB. If the machine may have the only good copy of a file, the node refuses.

Example:
  althing member remove 3")]
pub(crate) struct Remove {
    /// Name or number of the member, as `althing members` shows it
    member: String,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Only say what would change
    #[arg(long)]
    dry_run: bool,
    /// End the grants of its keys [default]
    #[arg(long, conflicts_with = "keep_grants")]
    grants: bool,
    /// Let its keys keep their grants
    #[arg(long)]
    keep_grants: bool,
    /// Remove it even if it may have the only good copy of some files
    #[arg(long)]
    lose_files: bool,
}

/// Make a member a voter, or change its priority
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The member votes once it has caught up. The voter with the highest priority leads, if it is fit to.
A new member has priority 100.

Examples:
  althing promote 3
  althing promote 1 --priority 200")]
pub(crate) struct Promote {
    /// Name or number of the member, as `althing members` shows it
    member: String,
    /// Its leader priority
    #[arg(long, value_name = "NUMBER")]
    priority: Option<u32>,
}

/// Make a voter a learner, which follows without a vote
#[derive(Debug, clap::Args)]
pub(crate) struct Demote {
    /// Name or number of the member, as `althing members` shows it
    member: String,
    /// Let it vote again once there are three machines
    #[arg(long)]
    standby: bool,
}

/// Fetches the members and open invitations.
pub(super) async fn list(remote: &Remote, removed: bool) -> Result<Answer<MemberList>> {
    remote.answer(MEMBER_LIST, &MemberListInput { removed }).await
}

/// Resolves a member name or number to its id.
async fn number(remote: &Remote, wanted: &str) -> Result<u64> {
    if let Ok(id) = wanted.parse() {
        return Ok(id);
    }
    let machines = remote.send(HOUSE_SHOW, &Nothing {}).await?.machines;
    let found = machines.iter().find(|it| it.name.to_lowercase() == wanted.to_lowercase());
    found.map(|machine| machine.id).ok_or_else(|| {
        Error::not_found(format!(
            "member {}: does not exist; use a name or a number from `althing members`",
            printable(wanted)
        ))
    })
}

pub(crate) async fn members(context: &Context, args: Members) -> Outcome {
    let remote = context.remote().await?;
    let output = list(&remote, args.removed).await?;
    let names = Names::of(&remote).await;
    context.out.show(&output, || {
        // The labels make the table too wide for a terminal, but scripts may look for them.
        let has_labels = context.verbose() || !stdout().is_terminal();
        let mut parts = vec![listed(&output.members, &names, has_labels)];
        let invites = &output.invites;
        parts.extend((!invites.is_empty()).then(|| invited(invites, &names)));
        parts
            .extend(output.unsettled.as_ref().map(|old| format!("This may be out of date: {old}")));
        parts.join("\n\n")
    })
}

fn listed(members: &[MemberShown], names: &Names, has_labels: bool) -> String {
    let mut columns = Columns::of(members.iter())
        .column("ID", |it| it.id)
        .column("NAME", |it| or_blank(names.find(&it.key)))
        .column("ROLE", |it| match it.removed {
            None => it.role.clone(),
            Some(index) => format!("removed at entry {index}"),
        })
        .column("NOW", |it| or_blank(it.live.as_ref().map(state)))
        .column("BEHIND", |it| {
            or_blank(
                it.live.as_ref().filter(|live| live.fork.is_none()).and_then(|live| live.behind),
            )
        })
        .column("HEARD", |it| or_blank(it.live.as_ref().map(heard)))
        .column("PRIORITY", |it| it.priority)
        .column("ADDRESS", |it| or_blank(it.address.as_ref()));
    if has_labels {
        columns = columns.column("LABELS", |it| output::labels(&it.labels));
    }
    let text = columns
        .column("KEY", |it| short(&it.key))
        .column("VERSION", |it| or_blank(it.live.as_ref().and_then(version)))
        .column("HISTORY", |it| or_blank(it.live.as_ref().map(history)))
        .or("no members");
    let unfit: Vec<_> = members
        .iter()
        .filter_map(|member| {
            let why = member.live.as_ref()?.unfit.as_ref()?;
            Some(format!("member {} cannot lead: {why}", member.id))
        })
        .collect();
    if unfit.is_empty() { text } else { format!("{text}\n\n{}", unfit.join("\n")) }
}

/// Describes a member's live state, which may differ from its assigned role.
fn state(live: &MemberNow) -> String {
    if live.fork.is_some() {
        return "split off".to_owned();
    }
    if let Some(ms) = live.silent_ms {
        return format!("silent for {} s", ms / 1_000);
    }
    match live.is.as_str() {
        "leader" => "leads",
        "voter" => "votes",
        "learner" => "learns",
        "none" => "waits",
        _ => "",
    }
    .to_owned()
}

fn history(live: &MemberNow) -> String {
    match (live.history, live.fork) {
        (_, Some(fork)) => format!("DIFFERS after entry {}", fork.shared),
        (Comparison::Same, _) => "same".to_owned(),
        (Comparison::WentBack, _) => "went back".to_owned(),
        (Comparison::Waiting, _) => "may be old".to_owned(),
        (Comparison::OtherResults, _) => "OTHER RESULTS".to_owned(),
        _ => "not compared".to_owned(),
    }
}

fn version(live: &MemberNow) -> Option<String> {
    live.version.as_deref().map(Build::describe)
}

fn heard(live: &MemberNow) -> String {
    match (live.heard_ms_ago, live.silent_ms) {
        (Some(ms), Some(_)) => format!("{} s ago", ms / 1_000),
        (Some(_), None) => "now".to_owned(),
        // The leader has not heard from this member since its election.
        (None, Some(ms)) => format!("not heard for {} s", ms / 1_000),
        (None, None) => "not heard yet".to_owned(),
    }
}

fn invited(invites: &[InviteShown], names: &Names) -> String {
    Columns::of(invites.iter())
        .column("INVITATION", |it| short(&it.invite))
        .column("ROLE", |it| &it.role)
        .column("EXPIRES", |it| time(it.expires_us))
        .column("BY", |it| names.or_short(&it.author))
        .or("")
}

pub(crate) async fn promote(context: &Context, args: Promote) -> Outcome {
    let remote = context.remote().await?;
    change(&remote, number(&remote, &args.member).await?, Role::Voter, args.priority).await
}

pub(crate) async fn demote(context: &Context, args: Demote) -> Outcome {
    let remote = context.remote().await?;
    let id = number(&remote, &args.member).await?;
    // Machines are usually demoted because they will be offline at times, so report what that would affect.
    let effects = lasting_effects(&remote, id).await.ok().flatten().unwrap_or_default();
    change(&remote, id, if args.standby { Role::Standby } else { Role::Learner }, None).await?;
    if !effects.is_empty() {
        context.out.note(&format!("Without member {id}:{}", without::lines(&effects)));
    }
    Ok(())
}

async fn change(remote: &Remote, id: u64, role: Role, priority: Option<u32>) -> Outcome {
    let input = SetInput { id, role: Some(role), priority, ..Default::default() };
    let output = remote.send(MEMBER_SET, &input).await?;
    let mut document = MEMBER_SET.encode(&input)?;
    document["index"] = output.index.into();
    remote.out.show(&document, || {
        let role = v1::MemberRole::from(role);
        let index = output.index;
        let with = or_blank(priority.map(|priority| format!(" with priority {priority}")));
        format!(
            "member {id}: will become a {role}{with} (entry {index}); the leader applies the \
             change"
        )
    })
}

pub(crate) async fn remove(context: &Context, args: &Remove) -> Outcome {
    let remote = context.remote().await?;
    let id = number(&remote, &args.member).await?;
    let list = list(&remote, false).await?;
    let members = &list.members;
    let member = members.iter().find(|member| member.id == id).ok_or_else(|| {
        Error::not_found(format!(
            "member {id}: is not one of the {} members; `althing members` lists them",
            members.len()
        ))
    })?;
    let voters = voters_without(members, id);
    let is_away = member.live.as_ref().is_some_and(|live| live.silent_ms.is_some());
    let effects = lasting_effects(&remote, id).await?.unwrap_or_default();
    let warning = warning(&effects, is_away);
    let described = described(member, Names::of(&remote).await.find(&member.key), is_away);
    if args.dry_run {
        let mut document = json!(member);
        document["dry_run"] = true.into();
        document["voters_left"] = voters.into();
        document["effects"] = json!(effects);
        return context.out.show(&document, || {
            let pairs = [
                ("would remove", described.clone()),
                ("key", member.key.clone()),
                ("then", consequence(voters)),
            ];
            format!("{}\n{warning}", fields(&pairs)).trim_end().to_owned()
        });
    }
    let is_here =
        remote.send(REALM_STATUS, &Nothing {}).await.is_ok_and(|status| status.member == id);
    let remove = async |lose_files| {
        remote
            .send(MEMBER_REMOVE, &RemoveInput { id, lose_files, keep_grants: args.keep_grants })
            .await
    };
    let removed = if voters == 0 {
        // No confirmation: the realm refuses, and explains what to do.
        remove(false).await
    } else {
        let then = consequence(voters);
        confirm(args.yes, &format!("{warning}Remove {described}? Then {then}."))?;
        if args.yes {
            // No prompt was shown, so print the effects here. Skip files, which the node handles.
            let is_shown =
                |it: &&Effect| it.part != Effect::FILES && it.kind != EffectKind::Unknown;
            for effect in effects.iter().filter(is_shown) {
                context.out.note(&format!("without it, {}", effect.text));
            }
        }
        if args.lose_files && is_away {
            remove(true).await
        } else {
            // If the machine is online, still hand over as many files as possible.
            match hand_over(&remote, async || remove(false).await).await {
                Err(error) if args.lose_files && error.is(Cause::WouldLoseFiles) => {
                    remove(true).await
                }
                removed => removed,
            }
        }
    };
    let removed = removed?;
    let index = removed.index;
    if is_here {
        let note = "Its node stops now. Unless you keep its grants, an owner's machine takes over its work and ends them.";
        let document = json!({"id": id, "index": index, "note": note, "keys_rotated": false, "keys_note": null});
        return context
            .out
            .show(&document, || format!("member {id}: removed, by entry {index}\n{note}"));
    }
    report_removal(&remote, id, index, removed.note).await?;
    offer_standby(&remote, args.yes).await
}

/// Formats the `effects` of a departure for the confirmation prompt. A reachable machine hands over its files.
pub(super) fn warning(effects: &[Effect], is_away: bool) -> String {
    let mut effects = effects.to_vec();
    let moves_files = effects.extract_if(.., |it| !is_away && it.loses_files()).count() > 0;
    let mut text = String::new();
    if moves_files {
        text += "It may have the only copy of some files. They move to other machines first, or \
                 else it remains a member.\n";
    }
    if !effects.is_empty() {
        text += &format!("Without it:{}\n", without::lines(&effects));
    }
    text
}

async fn report_removal(remote: &Remote, id: u64, index: u64, note: Option<String>) -> Outcome {
    let (rotated, rotation) = rotation_after_removal(remote).await;
    let document = json!({
        "id": id, "index": index, "note": note, "keys_rotated": rotated, "keys_note": rotation,
    });
    remote.out.show(&document, || {
        let done = format!("member {id}: removed, by entry {index}");
        [Some(done), note, rotation].into_iter().flatten().collect::<Vec<_>>().join("\n")
    })
}

/// If two voters are left, offers to let the one that does not lead follow as a standby.
async fn offer_standby(remote: &Remote, is_script: bool) -> Outcome {
    let Ok(list) = list(remote, false).await else { return Ok(()) };
    let voter = v1::MemberRole::Voter.to_string();
    let voters = list.members.iter().filter(|member| member.role == voter);
    let [first, second] = voters.map(|member| member.id).collect::<Vec<_>>()[..] else {
        return Ok(());
    };
    let (stays, follows) =
        if list.leader == Some(second) { (second, first) } else { (first, second) };
    let offer = format!(
        "Both machines must now be up for every write. If member {follows} follows without a vote until there is a \
         third, member {stays} also works alone."
    );
    if is_script || remote.out.json() {
        remote.out.note(&format!("{offer} For that: althing demote {follows} --standby"));
    } else if confirm(false, &format!("{offer} Do that?")).is_ok() {
        change(remote, follows, Role::Standby, None).await?;
    }
    Ok(())
}

fn voters_without(members: &[MemberShown], id: u64) -> usize {
    let voter = v1::MemberRole::Voter.to_string();
    members.iter().filter(|member| member.role == voter && member.id != id).count()
}

/// Says enough about a member that a mistyped number stands out.
fn described(member: &MemberShown, name: Option<String>, is_away: bool) -> String {
    let name = or_blank(name.map(|name| format!(" ({})", printable(&name))));
    let place = or_blank(member.address.as_ref().map(|address| format!(" at {address}")));
    let state = if is_away { ", which is offline" } else { "" };
    format!("member {}{name}, a {}{place}{state}", member.id, member.role)
}

/// Describes the write quorum for this many voters.
pub(super) fn consequence(voters: usize) -> String {
    match voters {
        0 => "no voter would be left, so the realm will refuse this".to_owned(),
        1 => "one voter is left, and writes need it".to_owned(),
        2 => "2 voters are left, and writes stop whenever one of them is off".to_owned(),
        _ => format!("{voters} voters are left, and writes need {} of them", voters / 2 + 1),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(crate) fn member(id: u64, role: &str) -> MemberShown {
        MemberShown {
            id,
            key: String::new(),
            role: role.into(),
            priority: 100,
            address: None,
            labels: [].into(),
            joined: 1,
            removed: None,
            live: None,
        }
    }

    fn members() -> Vec<MemberShown> {
        vec![member(1, "voter"), member(2, "learner"), member(3, "voter"), member(4, "voter")]
    }

    #[test]
    fn removal_describes_the_remaining_quorum() {
        let then = |members: &[MemberShown], id| consequence(voters_without(members, id));
        assert_eq!(
            then(&members(), 1),
            "2 voters are left, and writes stop whenever one of them is off"
        );
        assert_eq!(then(&members(), 2), "3 voters are left, and writes need 2 of them");
        assert_eq!(then(&members()[..3], 1), "one voter is left, and writes need it");
        assert!(then(&members()[..2], 1).contains("will refuse"));
    }

    #[test]
    fn removal_names_the_machine_and_says_if_it_is_offline() {
        let voter = member(3, "voter");
        assert_eq!(described(&voter, None, false), "member 3, a voter");
        let away = described(&voter, Some("nas".into()), true);
        assert_eq!(away, "member 3 (nas), a voter, which is offline");
    }

    #[test]
    fn table_lists_members_and_labels() {
        let voter = |id, priority, live: serde_json::Value| MemberShown {
            priority,
            live: serde_json::from_value(live).ok(),
            ..member(id, "voter")
        };
        let leader = MemberShown {
            address: Some("pi:1".into()),
            key: "ab".repeat(32),
            labels: [("arch".into(), "arm64".into()), ("gpu".into(), "yes".into())].into(),
            ..voter(
                2,
                100,
                json!({"is": "leader", "behind": 0, "heard_ms_ago": 0, "history": "same", "version": "0.1.1+1a2b3c4d"}),
            )
        };
        let silence = json!({
            "is": "voter", "behind": 7, "heard_ms_ago": 61_000, "silent_ms": 61_000,
            "unfit": "no disk",
        });
        let silent = voter(4, 90, silence);
        let unheard = voter(5, 90, json!({"is": "voter", "silent_ms": 51_999}));
        let gone = MemberShown { removed: Some(9), ..member(3, "voter") };
        assert_eq!(
            listed(&[leader, gone, silent, unheard], &Names::default(), true),
            "\
ID  NAME  ROLE                NOW              BEHIND  HEARD               PRIORITY  ADDRESS  LABELS              KEY           VERSION           HISTORY
2         voter               leads            0       now                 100       pi:1     arch=arm64 gpu=yes  abababababab  0.1.1 (1a2b3c4d)  same
3         removed at entry 9                                               100
4         voter               silent for 61 s  7       61 s ago            90                                                                     not compared
5         voter               silent for 51 s          not heard for 51 s  90                                                                     not compared

member 4 cannot lead: no disk"
        );
    }
}
