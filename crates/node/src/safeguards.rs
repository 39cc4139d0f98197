//! Extra safety steps that an operation's plan cannot include because they depend on the state. They run as the caller,
//! so they cannot escalate permissions.

mod roles;

use crate::{revocation::is_for_reader, tokens};
use althing_extensions::visit_copies;
use althing_operations::{
    Context, Freshness,
    api::{GRANT_ADD, GRANT_REVOKE, MEMBER_UNINVITE, ROLE_ADD},
    presets::{OWN_ROLE, ReadyMade},
};
use althing_protocol::{
    PublicKey, RequiredGrant, Result, SYS, grant::reservations, sys, v1::Grant,
};
use althing_realm::{Realm, blocking_with};
use serde_json::Value;
use std::sync::Arc;

/// The safety step that a call needs.
#[derive(Clone, Copy)]
pub(crate) enum Safeguard {
    /// Keeps a folder private, or a role narrow, when this grant is revoked. Also ends the copies of a visit.
    Revocation(u64),
    /// Accompanies a new grant or a new member of a role.
    NewRight {
        /// Gets its preset if this is its first use.
        role: Option<ReadyMade>,
        /// Whether a folder must stay private when the grant expires.
        is_expiring_reservation: bool,
    },
    /// Revokes the owner grants of the withdrawn invitation with this key.
    Withdrawal(PublicKey),
}

impl Safeguard {
    /// Returns the safeguard for a call, or `None` if it needs none or its input is invalid.
    pub(crate) fn of(operation: &str, input: &Value) -> Option<Self> {
        if operation == GRANT_REVOKE.name() {
            input["id"].as_u64().map(Self::Revocation)
        } else if operation == GRANT_ADD.name() {
            let is_mark = input["program"] == SYS && input["method"] == OWN_ROLE;
            let role = ReadyMade::of_subject(input["subject"].as_str()?).filter(|_| !is_mark);
            let is_expiring_reservation =
                input["exclusive"] == true && input["expires_us"].as_u64() > Some(0);
            Some(Self::NewRight { role, is_expiring_reservation })
        } else if operation == ROLE_ADD.name() {
            let role = ReadyMade::named(input["role"].as_str()?);
            Some(Self::NewRight { role, is_expiring_reservation: false })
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
        let may = async |method| context.allow(&RequiredGrant::new(SYS, method)).await.is_ok();
        match self {
            Self::Revocation(id) => {
                let mut note = None;
                // A caller with only the revoke permission must still be able to lock out a stolen key.
                if may("revoke").await && may("grant").await {
                    keep_private(realm, context, id).await?;
                    note = roles::keep_narrow(realm, context, id).await?;
                }
                // The copies go first, so that repeating an interrupted call completes it.
                if may("revoke").await {
                    let grants = current_grants(realm).await?;
                    let copies = visit_copies(&grants, id, realm.grants()?.1);
                    context.submit_each(copies.into_iter().map(sys::revoke).collect()).await?;
                }
                Ok(with_note(operation.await?, note))
            }
            Self::NewRight { role, is_expiring_reservation } => {
                let preset = match role {
                    Some(role) if may("grant").await => roles::preset_due(realm, role).await?,
                    _ => None,
                };
                // The operation goes first, so that a refused one changes nothing.
                let output = operation.await?;
                if is_expiring_reservation {
                    keep_private(realm, context, GRANT_ADD.decode(&output)?.id).await?;
                }
                let Some(preset) = preset else { return Ok(output) };
                context.submit_each(preset.instructions).await?;
                Ok(with_note(output, Some(preset.note)))
            }
            Self::Withdrawal(key) => {
                let output = operation.await?;
                tokens::end(realm, context, &key).await?;
                Ok(output)
            }
        }
    }
}

fn with_note(mut output: Value, note: Option<String>) -> Value {
    if let Some(note) = note {
        output["note"] = note.into();
    }
    output
}

async fn current_grants(realm: &Arc<Realm>) -> Result<Vec<(u64, Grant)>> {
    let view = realm.view(Freshness::Linearizable).await?;
    blocking_with(realm, move |realm| realm.grant_list(&view)).await
}

/// Reserves the folder that grant `id` makes private. Revoking the reservation makes the folder accessible again.
async fn keep_private(realm: &Arc<Realm>, context: &Context, id: u64) -> Result<()> {
    let grants = current_grants(realm).await?;
    if !grants.iter().any(|(its, grant)| *its == id && is_for_reader(grant)) {
        return Ok(());
    }
    let lacking = reservations(&grants, &[id], realm.grants()?.1);
    context.submit_each(lacking.iter().map(sys::grant).collect()).await
}
