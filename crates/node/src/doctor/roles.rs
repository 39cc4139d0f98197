//! Checks that the ready-made roles in use have their grants.

use super::diagnosis::Notes;
use althing_operations::{
    presets::{OWN_ROLE, ReadyMade},
    text::shell_word,
};
use althing_protocol::{RequiredGrant, Result, SYS};
use althing_realm::{Freshness, Realm, blocking_with};
use std::sync::Arc;

pub(super) async fn check(realm: &Arc<Realm>) -> Result<Notes> {
    // Members are read first, because a role usually gets its grants before its first member.
    let (table, now_us) = realm.grants()?;
    let view = realm.view(Freshness::Local).await?;
    let grants = blocking_with(realm, move |realm| realm.grant_list(&view)).await?;
    let members = table.with_role("");
    let has_members = |role: &ReadyMade| members.iter().any(|(name, _)| *name == role.name());
    let used: Vec<_> = ReadyMade::all().filter(has_members).collect();
    let mut notes = Notes::new(format!("Ready-made roles in use: {}.", used.len()));
    for role in used {
        let gaps = role.gaps(&grants, now_us);
        if gaps.is_empty() {
            continue;
        }
        let name = role.name();
        let listed: Vec<_> = gaps.iter().map(ToString::to_string).collect();
        let fact = format!("The role {name} lacks {}.", listed.join(", "));
        // Someone has revoked the rest, so this is no fault.
        if role.has_had_preset(&grants) {
            notes.see(fact);
            continue;
        }
        let remedy = format!(
            "Give it these ready-made grants. If it is meant to lack them, run `althing grant role:{name} \
             {SYS}/{OWN_ROLE}` instead."
        );
        let commands: Vec<_> = gaps.iter().map(|gap| command(name, gap)).collect();
        notes.find(format!("role-{name}"), fact, remedy, Some(&commands.join(" && ")));
    }
    Ok(notes)
}

fn command(role: &str, RequiredGrant { program, method, path }: &RequiredGrant) -> String {
    let command =
        format!("althing grant role:{role} {}", shell_word(&format!("{program}/{method}")));
    if path.is_empty() {
        return command;
    }
    format!("{command} --prefix {}", shell_word(&String::from_utf8_lossy(path)))
}
