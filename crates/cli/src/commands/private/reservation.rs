//! Keeps a path private while other commands add and revoke its exclusive grants.

use super::reserves_reads;
use crate::{
    commands::{
        access, doubts,
        names::Names,
        rights::{self, Rights},
    },
    prelude::*,
};
use althing_node::{
    api::{KeepInput, PRIVATE_KEEP},
    is_of_realm, opener,
};
use althing_protocol::{SYS, grant::reservations, sys, v1::Grant};

/// Reserves the path of a new exclusive grant, so that it stays private after the grant ends. Returns notes to print.
pub(in crate::commands) async fn reserve(
    remote: &Remote,
    names: &Names,
    id: u64,
    grant: Grant,
) -> Result<Vec<String>> {
    if grant.prefix.is_empty() || is_of_realm(&grant.prefix) {
        return Ok(Vec::new());
    }
    let path = String::from_utf8_lossy(&grant.prefix).into_owned();
    let mut grants = Rights::if_shown(remote).await?.grants;
    grants.retain(|(_, present)| present.is_reservation());
    grants.push((id, grant.clone()));
    // The node plans this only for those who may list the grants, and a client with its own key need not.
    let lacking = Vec::from_iter(reservations(&grants, &[id], 0).iter().map(sys::grant));
    rights::submit(remote, &lacking).await?;
    let mut notes =
        vec![format!("{path} stays reserved when this grant ends, until: {}", opener(&path))];
    if grant.is_for(SYS, "*") {
        notes.push("reads and sys/seal are reserved too, unlike with 'sys/put|delete'".into());
    }
    if reserves_reads(&grant) {
        notes.extend(doubts::of_private_readings(&path));
        notes.push(access::readers(remote, names, &path).await);
    }
    Ok(notes)
}

/// Reserves the private paths of the grants `ids` before they are revoked. Returns a note for each path.
///
/// Failures are returned as notes, because they must not block revoking a stolen key.
pub(in crate::commands) async fn keep(remote: &Remote, ids: &[u64]) -> Vec<String> {
    let input = KeepInput { grants: ids.into(), sign: true };
    // Whoever may not list the grants learns nothing about their paths.
    let Ok(plan) = remote.send(PRIVATE_KEEP, &input).await else { return Vec::new() };
    match remote.sign(plan).await {
        Ok(changed) => changed.notes,
        Err(error) => {
            vec![format!("a folder is no longer reserved, and open to others: {}", error.message)]
        }
    }
}

/// Refuses to revoke a reservation, so that cleaning up grants cannot expose a private folder.
pub(in crate::commands) fn refuse_reservation(id: u64, grant: &Grant) -> Result<()> {
    if !grant.is_reservation() {
        return Ok(());
    }
    let path = preview(&grant.prefix, usize::MAX);
    Err(Error::conflict(format!(
        "grant {id}: keeps {path} private; to open the folder, run: {}",
        opener(&path)
    )))
}
