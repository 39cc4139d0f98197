//! Extra safety steps that an operation's plan cannot include because they depend on the state. They run as the caller,
//! so they cannot escalate permissions.

use crate::{revocation::is_for_reader, rights::Rights, tokens};
use althing_extensions::visit_copies;
use althing_operations::{
    Context, Effect,
    api::GRANT_ADD,
    presets::{OWN_ROLE, ReadyMade},
    sys::{AddInput, RevokeInput, RoleInput, UninviteInput},
};
use althing_protocol::{PublicKey, RequiredGrant, Result, SYS, sys};
use althing_realm::Realm;
use serde::Deserialize as _;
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
    /// Returns the safeguard for a call with this `effect`, or `None` if it needs none or its input is invalid.
    pub(crate) fn of(effect: Effect, input: &Value) -> Option<Self> {
        match effect {
            Effect::RevokesGrant => {
                Some(Self::Revocation(RevokeInput::deserialize(input).ok()?.id))
            }
            Effect::AddsGrant => {
                let grant = AddInput::deserialize(input).ok()?;
                let is_mark = grant.program == SYS && grant.method == OWN_ROLE;
                let role = ReadyMade::of_subject(&grant.subject).filter(|_| !is_mark);
                let is_expiring_reservation = grant.exclusive && grant.expires_us > 0;
                Some(Self::NewRight { role, is_expiring_reservation })
            }
            Effect::GivesRole => {
                let role = ReadyMade::named(&RoleInput::deserialize(input).ok()?.role);
                Some(Self::NewRight { role, is_expiring_reservation: false })
            }
            Effect::WithdrawsInvitation => {
                UninviteInput::deserialize(input).ok()?.invite.parse().ok().map(Self::Withdrawal)
            }
            Effect::RemovesMember | Effect::RotatesRealmKeys => None,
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
                    note = keep_narrow(realm, context, id).await?;
                }
                // The copies go first, so that repeating an interrupted call completes it.
                if may("revoke").await {
                    let rights = Rights::current(realm).await?;
                    let copies = visit_copies(&rights.grants, id, rights.now_us);
                    context.submit_each(copies.into_iter().map(sys::revoke).collect()).await?;
                }
                Ok(with_note(operation.await?, note))
            }
            Self::NewRight { role, is_expiring_reservation } => {
                let preset = match role {
                    Some(role) if may("grant").await => {
                        Rights::current(realm).await?.preset_due(role)
                    }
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

/// Reserves the folder that grant `id` makes private. Revoking the reservation makes the folder accessible again.
async fn keep_private(realm: &Arc<Realm>, context: &Context, id: u64) -> Result<()> {
    let rights = Rights::current(realm).await?;
    if !rights.grants.iter().any(|(its, grant)| *its == id && is_for_reader(grant)) {
        return Ok(());
    }
    context.submit_each(rights.reserving(&[id])).await
}

/// Marks the ready-made role that revoking grant `id` narrows. Returns a note if it did.
async fn keep_narrow(realm: &Arc<Realm>, context: &Context, id: u64) -> Result<Option<String>> {
    let grants = Rights::current(realm).await?.grants;
    let Some(mark) = ReadyMade::on_revocation(&grants, id) else { return Ok(None) };
    // A full grant table must not prevent a revocation.
    Ok(context.submit_each(mark.instructions).await.is_ok().then_some(mark.note))
}
