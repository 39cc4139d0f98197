//! Extra safety steps that an operation's plan cannot include because they depend on the state. They run as the caller,
//! so they cannot escalate permissions.

use crate::{revocation::is_for_reader, tokens};
use althing_operations::{
    Context, Freshness,
    api::{GRANT_ADD, GRANT_REVOKE, MEMBER_UNINVITE},
};
use althing_protocol::{PublicKey, RequiredGrant, Result, SYS, grant::reservations, sys};
use althing_realm::{Realm, blocking_with};
use serde_json::Value;
use std::sync::Arc;

/// The safety step that a call needs.
#[derive(Clone, Copy)]
pub(crate) enum Safeguard {
    /// Keeps a folder private when this grant is revoked.
    Revocation(u64),
    /// Keeps a folder private when the new grant expires.
    Expiry,
    /// Revokes the owner grants of the withdrawn invitation with this key.
    Withdrawal(PublicKey),
}

impl Safeguard {
    /// Returns the safeguard for a call, or `None` if it needs none or its input is invalid.
    pub(crate) fn of(operation: &str, input: &Value) -> Option<Self> {
        if operation == GRANT_REVOKE.name() {
            input["id"].as_u64().map(Self::Revocation)
        } else if operation == GRANT_ADD.name() {
            (input["exclusive"] == true && input["expires_us"].as_u64() > Some(0))
                .then_some(Self::Expiry)
        } else if operation == MEMBER_UNINVITE.name() {
            input["invite"].as_str()?.parse().ok().map(Self::Withdrawal)
        } else {
            None
        }
    }

    pub(crate) async fn around(
        self,
        realm: &Arc<Realm>,
        context: &Context,
        operation: impl Future<Output = Result<Value>>,
    ) -> Result<Value> {
        if let Self::Revocation(id) = self {
            let may = async |method| context.allow(&RequiredGrant::new(SYS, method)).await.is_ok();
            // A caller with only the revoke permission must still be able to lock out a stolen key.
            if may("revoke").await && may("grant").await {
                keep_private(realm, context, id).await?;
            }
        }
        let output = operation.await?;
        match self {
            Self::Revocation(_) => {}
            Self::Expiry => keep_private(realm, context, GRANT_ADD.decode(&output)?.id).await?,
            Self::Withdrawal(key) => tokens::end(realm, context, &key).await?,
        }
        Ok(output)
    }
}

/// Reserves the folder that grant `id` makes private. Revoking the reservation makes the folder accessible again.
async fn keep_private(realm: &Arc<Realm>, context: &Context, id: u64) -> Result<()> {
    let view = realm.view(Freshness::Linearizable).await?;
    let grants = blocking_with(realm, move |realm| realm.grant_list(&view)).await?;
    if !grants.iter().any(|(its, grant)| *its == id && is_for_reader(grant)) {
        return Ok(());
    }
    let lacking = reservations(&grants, &[id], realm.grants()?.1);
    context.submit_each(lacking.iter().map(sys::grant).collect()).await
}
