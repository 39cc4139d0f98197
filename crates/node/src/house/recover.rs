//! Reports a machine that is on a different history after a recovery or restore.

use super::{Problem, words};
use althing_realm::OtherHistory;

pub(super) fn problem(other: &OtherHistory) -> Problem {
    let OtherHistory { member, address, says, is_former } = other;
    let former = if *is_former { "Former member" } else { "Member" };
    let place = if address.is_empty() { String::new() } else { format!(" at {address}") };
    let refusal = says.as_ref().map(|says| format!(" It says: {}", words::said(says)));
    let refusal = refusal.unwrap_or_default();
    let title = format!("{former} {member}{place} has another history");
    let reason = format!(
        "Since a recovery or a restore, the two machines share no writes. Devices with a safe state are kept \
         in it until one side has stopped.{refusal}"
    );
    let remedy = "Choose the history that you keep. Stop the machines of the other history, and let them \
                  join with empty data directories. Keep their old ones: they may have the only copy of some files.";
    Problem::new(format!("history-{member}"), title, reason, remedy)
        .command("althing recover --help")
}
