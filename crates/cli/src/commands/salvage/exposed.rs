//! Finds what the other side of a split had closed, and the realm still has open. A salvage deletes and revokes
//! nothing, so it must name these.

use crate::{commands::names::Names, prelude::*};
use althing_capsules::limits::PAGE_ITEMS_MAX;
use althing_media::api::{CopiesInput, MEDIA_COPIES};
use althing_node::{
    Salvage,
    api::{TOKEN_LIST, realm::GRANT_LIST},
};
use althing_protocol::PublicKey;
use std::collections::BTreeSet;

/// Returns the names of the keys that have access here which they lacked on the other side. Empty unless the caller
/// may list the grants. `shared` is the last entry that both sides have.
pub(super) async fn revoked_keys(
    remote: &Remote,
    other_side: &Salvage,
    shared: u64,
) -> Result<Vec<String>> {
    let Some(list) = remote.send_if_offered(GRANT_LIST).await? else { return Ok(Vec::new()) };
    let mut keys = BTreeSet::<PublicKey>::new();
    for grant in list.grants {
        let key = grant.subject.strip_prefix("key:").map(str::parse).transpose()?;
        keys.extend(key.filter(|key| other_side.has_revoked(grant.id, key, shared)));
    }
    // Most people have only a role, which does not say when it was given.
    let tokens = remote.send_if_offered(TOKEN_LIST).await?.into_iter().flat_map(|it| it.tokens);
    for token in tokens.filter(|it| it.ends_us.is_some() && !it.has_ended) {
        let key = token.key.parse()?;
        if other_side.shuts_out(&key, token.created_us) {
            keys.insert(key);
        }
    }
    let names = Names::of(remote).await;
    Ok(keys.iter().map(|key| names.or_key(&key.to_string())).collect())
}

/// Returns the copies of the `private` photos that lie outside the other side's private folders.
pub(super) async fn open_copies(
    remote: &Remote,
    other_side: &Salvage,
    private: &[String],
) -> Result<Vec<String>> {
    let mut copies = BTreeSet::new();
    for paths in private.chunks(PAGE_ITEMS_MAX) {
        let input = CopiesInput { paths: paths.to_vec() };
        copies.extend(remote.send(MEDIA_COPIES, &input).await?.paths);
    }
    Ok(copies.into_iter().filter(|path| !other_side.is_private(path)).collect())
}
