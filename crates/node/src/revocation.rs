//! Prevents a grant revocation from accidentally exposing a private folder. The node cannot add a reservation to
//! instructions that a client composed or signed, so it rejects them.

use althing_capsules::path::RESERVED;
use althing_operations::text::shell_word;
use althing_protocol::{
    Error, PublicKey, RequiredGrant, Result, SYS, decode,
    grant::{OPENED, reservations},
    is_prefix,
    limits::GRANTS_MAX,
    v1,
};
use althing_realm::{Freshness, Realm, blocking_with};
use std::sync::Arc;

pub(crate) const METHOD: &str = "revoke";

/// Whether `grant` gives a holder read access to a user folder.
pub(crate) fn is_for_reader(grant: &v1::Grant) -> bool {
    (grant.is_for(SYS, "get") || grant.is_for(SYS, "list"))
        && !grant.is_reservation()
        && !is_prefix(RESERVED.as_bytes(), &grant.prefix)
}

/// # Errors
/// `conflict` if `instructions` would expose a private folder without explicitly intending to.
pub(crate) async fn check(
    realm: &Arc<Realm>,
    author: &PublicKey,
    instructions: &[v1::Instruction],
) -> Result<()> {
    let revoked = Vec::from_iter(arguments::<v1::GrantId>(instructions, METHOD).map(|it| it.id));
    let may = |method| realm.allow(author, &RequiredGrant::new(SYS, method)).is_ok();
    if revoked.is_empty() || realm.observes() {
        return Ok(());
    }
    let view = realm.view(Freshness::Linearizable).await?;
    let mut grants = blocking_with(realm, move |realm| realm.grant_list(&view)).await?;
    // A caller that cannot add a reservation must still be able to lock out a stolen key.
    if !may(METHOD) || !may("grant") || grants.len() >= GRANTS_MAX {
        return Ok(());
    }
    grants.extend(arguments(instructions, "grant").map(|grant| (u64::MAX, grant)));
    let lacking = reservations(&grants, &revoked, realm.log_time_us());
    let is_meant = |id: u64, prefix: &[u8]| {
        grants.iter().filter(|(_, other)| other.prefix == prefix).any(|(other_id, other)| {
            (other.method == OPENED && *other_id > id)
                || (other.is_reservation() && revoked.contains(other_id))
        })
    };
    let opening = grants.iter().find(|(id, grant)| {
        revoked.contains(id)
            && grant.exclusive
            && is_for_reader(grant)
            && lacking.iter().any(|it| it.prefix == grant.prefix)
            && !is_meant(*id, &grant.prefix)
    });
    let Some((id, grant)) = opening else { return Ok(()) };
    let path = String::from_utf8_lossy(&grant.prefix);
    Err(Error::conflict(format!(
        "grant {id}: is the last one that keeps {path} private; `althing revoke {id}` keeps the folder closed, and \
         `althing private open {}` opens it",
        shell_word(&path)
    )))
}

/// Decodes the arguments of the calls of `method` of `sys`.
pub(crate) fn arguments<T: prost::Message + Default>(
    instructions: &[v1::Instruction],
    method: &'static str,
) -> impl Iterator<Item = T> {
    let calls = instructions.iter().filter(move |it| it.program_id == SYS && it.method == method);
    calls.filter_map(move |it| decode(method, &it.args).ok())
}
