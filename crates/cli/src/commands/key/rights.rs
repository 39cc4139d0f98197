//! Asks the node to take the rights of a key, for `key revoke` and `key rotate`.

use crate::prelude::*;
use althing_capsules::api::TRUST_LIST;
use althing_node::api::{GRANT_REVOKE_ALL, RevokeRightsInput, RightsRemoved};
use althing_protocol::PublicKey;

/// A stolen key may grant itself new rights while this client signs, so that can take several rounds.
const ROUNDS_MAX: usize = 8;

/// The public keys of the keystore.
pub(super) fn held() -> Result<Vec<String>> {
    let keys = Context::keystore()?.list()?.into_iter().filter_map(|info| info.public.ok());
    Ok(keys.map(|key| key.to_string()).collect())
}

/// Revokes all grants and roles of `key`.
pub(in crate::commands) async fn revoke(remote: &Remote, key: &PublicKey) -> Result<RightsRemoved> {
    let input = RevokeRightsInput { key: key.to_string(), held: held()?, sign: remote.signs() };
    until_done(remote, async || remote.send(GRANT_REVOKE_ALL, &input).await).await
}

/// Signs what `ask` plans, until nothing is left. Returns its first answer.
pub(super) async fn until_done(
    remote: &Remote,
    ask: impl AsyncFn() -> Result<RightsRemoved>,
) -> Result<RightsRemoved> {
    let mut removed = ask().await?;
    for _ in 0..ROUNDS_MAX {
        if removed.changed.unsigned.is_empty() {
            return Ok(removed);
        }
        removed.changed = remote.sign(removed.changed).await?;
        removed.changed.unsigned = ask().await?.changed.unsigned;
    }
    Err(Error::conflict(
        "key: keeps getting new rights; `althing audit` shows which key grants them; revoke that key first",
    ))
}

/// Puts the `name` that the user has typed in the place of `key`.
pub(super) fn by_name(error: &Error, key: &PublicKey, name: &str) -> Error {
    error.reworded(error.message.replace(&format!("key {key}:"), &format!("key {name}:")))
}

pub(super) fn in_words(removed: &RightsRemoved) -> String {
    let count = |count: usize, what| counted(count as u64, what);
    format!(
        "{}, {} and the rules of {}",
        count(removed.grants.len(), "grant"),
        count(removed.roles.len(), "role"),
        count(removed.programs.len(), "program")
    )
}

pub(super) fn in_json(RightsRemoved { grants, roles, programs, changed }: &RightsRemoved) -> Value {
    json!({ "grants": grants, "roles": roles, "programs": programs, "index": changed.index })
}

/// Returns a note if `key` is a trusted transform publisher. Removing the trust is left to the user, because it breaks
/// policies that use the key's images.
pub(super) async fn trust_note(remote: &Remote, key: &PublicKey) -> Option<String> {
    let trusted = remote.send(TRUST_LIST, &Nothing {}).await.ok()?;
    trusted.publishers.iter().any(|publisher| publisher.key == key.to_string()).then(|| {
        format!("The realm still trusts images that the key signs. To end that: althing trust remove {key}")
    })
}
