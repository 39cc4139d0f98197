//! Things about extensions that need a person.
//!
//! The words of a guest may name private files, so only the command shows them.

use crate::{Extension, State};
use althing_context::Need;

/// The most urgent need of an extension, if it has one.
pub(crate) fn need(extension: &Extension) -> Option<Need> {
    let name = &extension.name;
    let need = |title: &str, reason: &str, remedy: &str, command: &str| {
        let (id, title) = (format!("extension-{name}"), format!("The extension {name} {title}"));
        Some(Need::new(id, title, reason, remedy).command(format!("althing extension {command}")))
    };
    if extension.needs_rekey {
        let reason = "Its grants did not move when the realm keys were rotated.";
        need("has an old key", reason, "Move them now.", "rekey")
    } else if extension.state == State::Failing {
        let reason = "Its events wait, and the nodes keep trying.";
        need("is failing", reason, "Look at the reason.", &format!("list {name}"))
    } else if extension.skipped > 0 {
        let reason = "It trapped at them, or passed a limit.";
        let remedy = "Look at the reason, then reload it.";
        need("has skipped events", reason, remedy, &format!("logs {name}"))
    } else if !extension.waits_for.is_empty() {
        let reason = "A new version needs your consent.";
        let remedy = "Read its requests, and answer.";
        need("waits for your answer", reason, remedy, &format!("grant {name}"))
    } else {
        None
    }
}
