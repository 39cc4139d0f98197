//! Steps that make an operation safe, and that its plan cannot take because they depend on the state. They run in the
//! caller's name, so they give nobody a new right.

use crate::{revocation::is_for_reader, tokens};
use althing_operations::{
    Context, Freshness,
    api::{GRANT_ADD, GRANT_REVOKE, MEMBER_UNINVITE},
};
use althing_protocol::{PublicKey, RequiredGrant, Result, SYS, grant::reservations, sys};
use althing_realm::{Realm, blocking_with};
use serde_json::Value;
use std::sync::Arc;

/// The extra step of one call.
#[derive(Clone, Copy)]
pub(crate) enum Safeguard {
    /// A private folder stays closed when this grant is revoked.
    Revocation(u64),
    /// The same when the new grant expires.
    Expiry,
    /// An invitation with this key loses the grants that would have made its machine an owner.
    Withdrawal(PublicKey),
}

impl Safeguard {
    /// None also for an input that the operation will refuse.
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
            // A caller that may only revoke must still be able to shut out a stolen key.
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

/// Reserves the folder that the grant `id` hides. Revoking the reservation itself is the way to open it.
async fn keep_private(realm: &Arc<Realm>, context: &Context, id: u64) -> Result<()> {
    let view = realm.view(Freshness::Linearizable).await?;
    let grants = blocking_with(realm, move |realm| realm.grant_list(&view)).await?;
    if !grants.iter().any(|(its, grant)| *its == id && is_for_reader(grant)) {
        return Ok(());
    }
    let lacking = reservations(&grants, &[id], realm.grants()?.1);
    context.submit_each(lacking.iter().map(sys::grant).collect()).await
}
