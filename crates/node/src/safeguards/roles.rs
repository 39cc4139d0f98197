//! Applies the rules for ready-made roles to calls of the API.

use super::current_grants;
use althing_operations::{
    Context,
    presets::{Addition, ReadyMade},
};
use althing_protocol::Result;
use althing_realm::Realm;
use std::sync::Arc;

/// Returns the preset of `role` if the realm has not used the role yet.
pub(super) async fn preset_due(realm: &Arc<Realm>, role: ReadyMade) -> Result<Option<Addition>> {
    let grants = current_grants(realm).await?;
    let (table, _) = realm.grants()?;
    let has_members = table.with_role(role.name()).iter().any(|(name, _)| *name == role.name());
    Ok(role.on_first_use(&grants, has_members))
}

/// Marks the role that revoking grant `id` narrows. Returns a note if it did.
pub(super) async fn keep_narrow(
    realm: &Arc<Realm>,
    context: &Context,
    id: u64,
) -> Result<Option<String>> {
    let grants = current_grants(realm).await?;
    let Some(mark) = ReadyMade::on_revocation(&grants, id) else { return Ok(None) };
    // A full grant table must not prevent a revocation.
    Ok(context.submit_each(mark.instructions).await.is_ok().then_some(mark.note))
}
