//! Problems with extensions.
//!
//! The words of a guest may name private files, so only the command shows them.

use crate::{Extension, State};
use althing_context::Problem;

/// The most urgent problem of an extension, if it has one.
pub(crate) fn most_urgent(extension: &Extension) -> Option<Problem> {
    let name = &extension.name;
    let problem = |title: &str, reason: &str, remedy: &str, command: &str| {
        let (id, title) = (format!("extension-{name}"), format!("The extension {name} {title}"));
        Some(
            Problem::new(id, title, reason, remedy).command(format!("althing extension {command}")),
        )
    };
    if extension.needs_rekey {
        let reason = "Its grants did not move when the realm keys were rotated.";
        problem("has an old key", reason, "Move them now.", "rekey")
    } else if extension.state == State::Failing {
        let reason = "Its events are waiting, and the nodes keep trying.";
        problem("is failing", reason, "Check the reason.", &format!("list {name}"))
    } else if extension.skipped > 0 {
        let reason = "It trapped or exceeded a limit while handling them.";
        let remedy = "Check the reason, then reload it.";
        problem("has skipped events", reason, remedy, &format!("logs {name}"))
    } else if !extension.waits_for.is_empty() {
        let reason = "A new version needs your consent.";
        let remedy = "Review its requests, then accept or decline them.";
        problem("is waiting for your approval", reason, remedy, &format!("grant {name}"))
    } else {
        None
    }
}
