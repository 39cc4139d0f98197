//! Handles automations whose author is about to be revoked, which would stop them from running.

use super::{AutomationShown, SetInput, name};
use crate::{
    commands::{confirm, titles},
    prelude::*,
};
use althing_automations::api::{AUTOMATION_LIST, AUTOMATION_SET};
use std::io::{IsTerminal as _, stdin};

/// Lists the automations authored by `keys`, and adopts them if `adopt` is set or the user confirms. Returns notes to
/// print. Errors must not block the revocation, because the token may be compromised.
pub(in crate::commands) async fn offer_to_adopt(
    remote: &Remote,
    keys: &[&str],
    adopt: bool,
) -> Vec<String> {
    let own = set_by(remote, keys).await;
    let titles = titles::all(remote).await;

    let mut notes = Vec::new();
    for automation in own {
        let id = &automation.rule.name;
        let name = name(&automation, &titles);
        let rule = titles::in_text(&titles, &automation.sentence);
        remote.out.note(&format!("this token has set the automation {name}: {rule}"));
        let may_ask = stdin().is_terminal() && !remote.out.json();
        let question = "Take it over, so that it goes on with your rights?";
        let left = format!(
            "the automation {name} stops switching, and its device goes to its safe state, if it has one"
        );
        notes.push(if adopt || (may_ask && confirm(false, question).is_ok()) {
            match remote.send(AUTOMATION_SET, &SetInput::adoption(id.clone())).await {
                Ok(_) => format!("the automation {name} goes on with your rights"),
                Err(error) => format!("{left}: {}", error.message),
            }
        } else {
            format!("{left}; to take it over: althing automation adopt {id}")
        });
    }
    notes
}

/// Returns a warning for each automation that depends on the grants of any of `keys`.
pub(in crate::commands) async fn dependants(remote: &Remote, keys: &[&str]) -> Vec<String> {
    let note = |automation: AutomationShown| {
        let id = automation.rule.name;
        format!(
            "the automation {id} runs with this key's grants, and stops switching without them; to take it over: \
             althing automation adopt {id}"
        )
    };
    set_by(remote, keys).await.into_iter().map(note).collect()
}

async fn set_by(remote: &Remote, keys: &[&str]) -> Vec<AutomationShown> {
    let all = remote.send(AUTOMATION_LIST, &Nothing {}).await;
    let mut own = all.map(|list| list.automations).unwrap_or_default();
    own.retain(|automation| keys.contains(&automation.author.as_str()));
    own
}
