//! Changing the grant table.

use crate::{
    Fault, Halt, bounds,
    grants::{GrantTable, check_role, decode_stored, role_key},
    keyspace,
    native::Call,
};
use althing_protocol::{Error, NODE_ROLE, PublicKey, Result, limits, v1};
use althing_state::Key;
use prost::Message;
use std::sync::Arc;

pub(super) fn check_member(member: &v1::RoleMember) -> Result<()> {
    check_role(&member.role)?;
    if member.role == NODE_ROLE {
        return Err(Error::invalid(format!(
            "role {NODE_ROLE}: the keys of members have it, and no others; `althing invite` lets a \
             machine become a member"
        )));
    }
    PublicKey::try_from(member.key.as_slice()).map(drop)
}

pub(super) fn add(call: &mut Call<'_>, grant: &v1::Grant) -> Result<v1::GrantId, Fault> {
    check_room("grants", table(call)?.grant_count)?;
    let id = call.context.index << 8 | u64::from(call.context.position);
    let bytes = grant.encode_to_vec();
    change(call, &bytes, |table| table.add(id, grant.clone()))?;
    call.scope.put(grant_key(id), bytes)?;
    Ok(v1::GrantId { id })
}

pub(super) fn revoke(call: &mut Call<'_>, id: u64) -> Result<Vec<u8>, Fault> {
    let Some(stored) = call.scope.get(&grant_key(id))? else {
        return Err(Error::not_found(format!(
            "grant {id}: does not exist; `althing grants` lists them"
        ))
        .into());
    };
    let grant = decode_stored("grant", &stored)?;
    let table = change(call, &id.to_be_bytes(), |table| table.revoke(id, &grant))?;
    call.scope.delete(grant_key(id))?;
    keep_a_grantor(&table)
}

pub(super) fn role_add(call: &mut Call<'_>, member: &v1::RoleMember) -> Result<Vec<u8>, Fault> {
    let key = PublicKey::try_from(member.key.as_slice())?;
    let stored = role_key(&member.role, &key);
    // A no-op must not count as a change: the table would get the same version as after a removal.
    if call.scope.get(&stored)?.is_some() {
        return Ok(Vec::new());
    }
    check_room("roles", table(call)?.membership_count)?;
    change(call, &member.encode_to_vec(), |table| {
        table.add_role(key, member.role.clone());
        Ok(())
    })?;
    call.scope.put(stored, Vec::new())?;
    Ok(Vec::new())
}

pub(super) fn role_remove(call: &mut Call<'_>, member: &v1::RoleMember) -> Result<Vec<u8>, Fault> {
    let key = PublicKey::try_from(member.key.as_slice())?;
    let stored = role_key(&member.role, &key);
    if call.scope.get(&stored)?.is_none() {
        return Err(
            Error::not_found(format!("key {key}: does not hold role {}", member.role)).into()
        );
    }
    let table = change(call, &member.encode_to_vec(), |table| {
        table.remove_role(key, &member.role);
        Ok(())
    })?;
    call.scope.delete(stored)?;
    keep_a_grantor(&table)
}

fn table(call: &Call<'_>) -> Result<Arc<GrantTable>, Halt> {
    call.guests.contracts.grants.get(&*call.scope)
}

fn change(
    call: &mut Call<'_>,
    change: &[u8],
    amend: impl FnOnce(&mut GrantTable) -> Result<(), Halt>,
) -> Result<Arc<GrantTable>, Fault> {
    call.guests.contracts.grants.change(call.scope, change, amend)
}

/// Rejects a change that would leave the realm without an administrator, which could never be fixed.
pub(crate) fn keep_a_grantor(table: &GrantTable) -> Result<Vec<u8>, Fault> {
    if table.has_grantor() {
        return Ok(Vec::new());
    }
    Err(Error::conflict(
        "the last lasting grant of sys/grant that a key holds: without it nobody could grant \
         anything again; grant it to another key first",
    )
    .into())
}

fn check_room(what: &str, count: usize) -> Result<(), Fault> {
    // The count is part of an outcome's text, and has never been shown above the limit.
    let count = count.min(limits::GRANTS_MAX);
    Ok(bounds::check_room(what, count, limits::GRANTS_MAX, "remove some, or use roles")?)
}

fn grant_key(id: u64) -> Key {
    Key::new(keyspace::GRANT, &id.to_be_bytes())
}
