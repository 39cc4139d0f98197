//! Things about capsules that need a person.

use super::Need;
use althing_capsules::Report;

/// The needs in the report of this node, the most urgent first.
pub(super) fn needs(report: &Report) -> impl Iterator<Item = Need> {
    let need = |id: &str, title: &str, reason: &str, remedy: &str, command: &str| Need {
        id: id.into(),
        title: title.into(),
        reason: reason.into(),
        since_us: None,
        remedy: remedy.into(),
        command: Some(command.into()),
    };
    let locked = report.needs_import.then(|| {
        need(
            "keys-missing",
            "No capsule can be read",
            "No machine has the realm keys.",
            "Import the keys that you exported.",
            "althing keys import FILE",
        )
    });
    let damaged = (report.damaged > 0).then(|| {
        need(
            "capsules-damaged",
            "Capsules are damaged",
            "No machine has a whole copy of them.",
            "See which they are, then put these files again, or remove them.",
            "althing capsule verify",
        )
    });
    let lost = (report.lost > 0).then(|| {
        need(
            "capsules-lost",
            "Capsules cannot be read",
            "Too many of the machines that keep them are gone.",
            "See which they are. Start these machines, or put the files again.",
            "althing capsule health",
        )
    });
    let degraded = (report.degraded > 0).then(|| {
        need(
            "capsules-degraded",
            "Capsules lack copies",
            "A machine that keeps them is gone, and no other machine can take its place.",
            "Start that machine, or let another one join.",
            "althing capsule health",
        )
    });
    let full = (report.full && report.paths > 0).then(|| {
        need(
            "capsules-full",
            "This machine takes no more capsules",
            "Its disk is nearly full.",
            "Remove capsules that you do not need, then free their space.",
            "althing capsule gc",
        )
    });
    let known = report.needs_rotation.then(|| {
        need(
            "keys-rotate",
            "A former member knows the realm keys",
            "New capsules are encrypted with a key that has left with the machine.",
            "Make a new key. No data is written anew.",
            "althing keys rotate",
        )
    });
    [locked, lost, damaged, degraded, full, known].into_iter().flatten()
}
