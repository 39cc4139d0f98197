//! The grant with which the nodes store the mail of connected accounts.
//!
//! It follows the accounts if the caller may grant and revoke. Otherwise an account's state names the command.

use crate::source::{ACCOUNTS, ACCOUNTS_MAX, WRITER_METHODS};
use althing_capsules::need;
use althing_context::NodeContext;
use althing_operations::Context;
use althing_protocol::{NODE_ROLE, Result, SYS, sys, v1::Grant};
use althing_realm::Freshness;
use std::sync::Arc;

/// Lets the nodes write below `path`. Returns whether that took a new grant.
pub(crate) async fn admit(node: &NodeContext, context: &Context, path: &str) -> Result<bool> {
    if !context.may(&need("grant", "")) || id_of_grant(node, path).await?.is_some() {
        return Ok(false);
    }
    context.submit_each(vec![sys::grant(&grant(path))]).await.map(|()| true)
}

/// Revokes the grant for `path`, unless an account writes there.
pub(crate) async fn dismiss(node: &NodeContext, context: &Context, path: &str) -> Result<()> {
    let accounts = node.read(Freshness::Linearizable, |view| ACCOUNTS.list(view, ACCOUNTS_MAX));
    let mut followed = accounts
        .await?
        .into_iter()
        .filter_map(|(name, entry)| entry.record.ok()?.checked(&name).ok());
    if followed.any(|account| account.source.path == path) || !context.may(&need("revoke", "")) {
        return Ok(());
    }
    context.submit_each(Vec::from_iter(id_of_grant(node, path).await?.map(sys::revoke))).await
}

fn grant(path: &str) -> Grant {
    Grant {
        subject: format!("role:{NODE_ROLE}"),
        program: SYS.into(),
        method: WRITER_METHODS.into(),
        prefix: path.into(),
        ..Grant::default()
    }
}

async fn id_of_grant(node: &NodeContext, path: &str) -> Result<Option<u64>> {
    let (realm, wanted) = (Arc::clone(&node.realm), grant(path));
    let grants = node.read(Freshness::Linearizable, move |view| realm.grant_list(view)).await?;
    Ok(grants.into_iter().find(|(_, grant)| *grant == wanted).map(|(id, _)| id))
}
