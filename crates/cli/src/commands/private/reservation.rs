//! Keeps a path private while other commands add and revoke its exclusive grants.

use super::{give, is_of_realm, opener, reserves_reads};
use crate::{
    commands::{access, doubts, names::Names, rights::Rights, token::lifetime},
    prelude::*,
};
use althing_operations::text::shell_word;
use althing_protocol::{SYS, grant::reservations, v1::Grant};
use std::collections::BTreeSet;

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
    give(remote, &reservations(&grants, &[id], 0)).await?;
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
pub(in crate::commands) async fn keep(
    remote: &Remote,
    rights: &Rights,
    ids: &[u64],
) -> Vec<String> {
    let now_us = lifetime::now_us(remote).await;
    let lacking = reservations(&rights.grants, ids, now_us);
    let failure = give(remote, &lacking).await.err();
    let is_private = |path: &&Vec<u8>| {
        let mut grants = rights.grants.iter().map(|(_, grant)| grant);
        grants.any(|it| it.exclusive && it.is_live(now_us) && it.prefix == **path)
    };
    let ending = rights.grants.iter().filter(|(id, _)| ids.contains(id));
    let paths = BTreeSet::from_iter(ending.map(|(_, grant)| &grant.prefix).filter(is_private));
    let note = |prefix: &Vec<u8>| {
        let path = preview(prefix, usize::MAX);
        match failure.as_ref().filter(|_| lacking.iter().any(|it| it.prefix == *prefix)) {
            Some(error) => {
                Some(format!("{path} is no longer reserved, and open to others: {}", error.message))
            }
            None if prefix.is_empty() || is_of_realm(prefix) => None,
            None => Some(format!(
                "{path} stays private, even without a holder; add one with `althing private add \
                 {} NAME`, or open it with `{}`",
                shell_word(&path),
                opener(&path)
            )),
        }
    };
    paths.into_iter().filter_map(note).collect()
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
