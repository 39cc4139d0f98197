//! Problems with extensions.
//!
//! Guest messages may mention private files, so problems omit them and point to a command instead.

use crate::{Extension, State};
use althing_context::Problem;

impl Extension {
    /// Whether this is `photos` and once ran the version that wrote thumbnails to a separate folder, where they remain
    /// after an upgrade.
    pub fn has_left_open_thumbnails(&self) -> bool {
        let versions = self.active.iter().chain(&self.earlier).filter(|it| it.version == "0.1.0");
        let mut grants = versions.flat_map(|it| &it.requests).flat_map(|request| &request.grants);
        self.name == "photos" && grants.any(|grant| grant.prefix == "/processed_photos")
    }
}

/// The most urgent problem of an extension, if it has one.
pub(crate) fn most_urgent(extension: &Extension) -> Option<Problem> {
    let name = &extension.name;
    let problem = |title: &str, reason: &str, remedy: &str, command: &str| {
        let id = format!("extension-{name}");
        let title = format!("The extension {name} {title}");
        Some(
            Problem::new(id, title, reason, remedy).command(format!("althing extension {command}")),
        )
    };
    if extension.has_left_open_thumbnails() {
        let title = "Old thumbnails may show private and deleted photos";
        let reason = "Version 0.1 of the extension photos put them in /processed_photos, apart from their pictures.";
        let remedy = "Attach them to their pictures.";
        Some(
            Problem::new("extension-photos", title, reason, remedy)
                .command("althing media take-over"),
        )
    } else if extension.needs_rekey {
        let reason = "Its grants did not move when the realm keys were rotated.";
        problem("has an old key", reason, "Move them now.", "rekey")
    } else if let Some(limit) = extension.instances.iter().find_map(|it| it.flood.as_ref()) {
        let mut reason = format!("It tried to send more than {limit}, and the excess was refused.");
        if extension.state == State::Failing {
            reason += " It is failing, so all its other events are waiting.";
        }
        let remedy = "Check its calls, then correct, reload or disable it.";
        problem("sends too much", &reason, remedy, &format!("audit {name}"))
    } else if extension.state == State::Failing {
        let reason = match extension.active.as_ref().is_some_and(|it| it.http.is_some()) {
            true => "A machine cannot answer its visitors, or cannot handle its events.",
            false => "Its events are waiting, and the nodes keep trying.",
        };
        problem("is failing", reason, "Check the reason.", &format!("list {name}"))
    } else if extension.lacks_contract {
        let title = format!("The application {name} does not have its contract");
        let reason = "That is disabled, or has another version than the screen.";
        let remedy = "Put it back, or deploy the application again.";
        let problem = Problem::new(format!("extension-{name}"), title, reason, remedy);
        Some(problem.command(format!("althing extension reload {name}")))
    } else if extension.skipped > 0 {
        let reason = "It trapped or exceeded a limit while handling them.";
        let remedy = "Check the reason, then reload it.";
        problem("has skipped events", reason, remedy, &format!("logs {name}"))
    } else if !extension.waits_for.is_empty() {
        let reason = "A new version needs your consent.";
        let remedy = "Review its requests, then accept or decline them.";
        problem("is waiting for your approval", reason, remedy, &format!("grant {name}"))
    } else if !extension.missing.is_empty() {
        let reason =
            "Its manifest names a sensor, device, webhook or role that the realm has not seen.";
        let remedy = "Check the spelling, or add what is missing.";
        problem("needs something that is missing", reason, remedy, &format!("list {name}"))
    } else {
        None
    }
}
