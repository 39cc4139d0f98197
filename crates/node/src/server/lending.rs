//! Serves chunks and realm keys to observers, which need them to replay contracts that read capsules.

use super::{admitted::Admitted, refusal::Reply};
use crate::host::Host;
use althing_capsules::GET_KEYS;
use althing_operations::{Authority, Caller, Freshness};
use althing_protocol::{Error, RequiredGrant, Result, SYS};
use axum::extract::Path;

/// Requires a grant covering every path, because some chunks are stored unencrypted and the keys decrypt all others.
async fn check(host: &Host, caller: &Caller) -> Result<()> {
    if host.realm.observes() {
        return Err(Error::conflict("capsules: an observer has none; ask a member of the realm"));
    }
    let allow = || host.allow(caller, &RequiredGrant::new(SYS, GET_KEYS).at("/"));
    if allow().is_err() {
        // An observer treats a refusal as final, so check again with the latest grants.
        host.realm.view(Freshness::Linearizable).await?;
    }
    allow()
}

pub(super) async fn keys(
    Admitted { host, caller }: Admitted,
    Path(node): Path<String>,
) -> Reply<Vec<u8>> {
    check(&host, &caller).await?;
    Ok(host.features.supplier.lend_keys(vec![node.parse()?]).await?)
}

pub(super) async fn chunk(
    Admitted { host, caller }: Admitted,
    Path((id, name)): Path<(String, String)>,
) -> Reply<Vec<u8>> {
    check(&host, &caller).await?;
    let stored = host.features.supplier.lend_chunk(id.parse()?, name.parse()?).await?;
    Ok(stored.ok_or_else(|| Error::not_found(format!("chunk {name}: is no longer kept")))?)
}
