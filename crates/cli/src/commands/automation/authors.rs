//! The automations of a token that is about to be revoked. Without an author, they stop switching.

use super::name;
use crate::{
    commands::{confirm, titles},
    prelude::*,
};
use althing_automations::api::{AUTOMATION_LIST, AUTOMATION_SET};
use std::io::{IsTerminal as _, stdin};

/// Names the automations that one of `keys` has set. Takes them over with `adopt`, or if the user agrees. Returns notes
/// on the result. No failure here may hold up the revocation: the token may be in the wrong hands.
pub(in crate::commands) async fn offer_to_adopt(
    remote: &Remote,
    keys: &[&str],
    adopt: bool,
) -> Vec<String> {
    let all = remote.send_if_offered(AUTOMATION_LIST).await.ok().flatten();
    let mut own = all.map(|list| list.automations).unwrap_or_default();
    own.retain(|automation| keys.contains(&automation.author.as_str()));
    let titles = titles::all(remote).await.unwrap_or_default();

    let mut notes = Vec::new();
    for automation in own {
        let id = &automation.rule.name;
        let name = name(&automation, &titles);
        let rule = titles::in_text(&titles, &automation.sentence);
        remote.out.note(&format!("this token has set the automation {name}: {rule}"));
        let may_ask = stdin().is_terminal() && !remote.out.json();
        let question = "Take it over, so that it goes on with your rights?";
        let left = format!("the automation {name} stops switching, and its device stays as it is");
        notes.push(if adopt || (may_ask && confirm(false, question).is_ok()) {
            match remote.send(AUTOMATION_SET, &automation.rule).await {
                Ok(_) => format!("the automation {name} goes on with your rights"),
                Err(error) => format!("{left}: {}", error.message),
            }
        } else {
            format!("{left}; to take it over: althing automation adopt {id}")
        });
    }
    notes
}
