//! Things about extensions that need a person.
//!
//! The words of a guest may name private files, so only the command shows them.

use crate::{Extension, State};
use althing_context::Need;

/// The most urgent need of an extension, if it has one.
pub(crate) fn need(extension: &Extension) -> Option<Need> {
    let name = &extension.name;
    let (title, reason, remedy, command) = if extension.needs_rekey {
        (
            "has an old key",
            "Its grants did not move when the realm keys were rotated.",
            "Move them now.",
            "rekey".into(),
        )
    } else if extension.state == State::Failing {
        (
            "is failing",
            "Its events wait, and the nodes keep trying.",
            "Look at the reason.",
            format!("list {name}"),
        )
    } else if extension.skipped > 0 {
        (
            "has skipped events",
            "It trapped at them, or passed a limit.",
            "Look at the reason, then reload it.",
            format!("logs {name}"),
        )
    } else if !extension.waits_for.is_empty() {
        (
            "waits for your answer",
            "A new version needs your consent.",
            "Read its requests, and answer.",
            format!("grant {name}"),
        )
    } else {
        return None;
    };
    let (id, title) = (format!("extension-{name}"), format!("The extension {name} {title}"));
    Some(Need::new(id, title, reason, remedy).command(format!("althing extension {command}")))
}
