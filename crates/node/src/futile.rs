//! Refuses grants and roles that the log would accept, but that would not do what they seem to.

use crate::revocation::arguments;
use althing_operations::{Registry, misspelt_method};
use althing_protocol::{Error, PublicKey, Result, v1};
use althing_realm::Realm;

/// # Errors
/// `invalid`, with what was probably meant.
pub(crate) fn check(
    realm: &Realm,
    registry: &Registry,
    instructions: &[v1::Instruction],
) -> Result<()> {
    for grant in arguments::<v1::Grant>(instructions, "grant") {
        check_reserves_something(realm, registry, &grant)?;
        if let Some(Ok(key)) = grant.subject.strip_prefix("key:").map(str::parse) {
            check_is_no_device(realm, &key)?;
        }
    }
    let members = arguments::<v1::RoleMember>(instructions, "role_add");
    let mut keys = members.filter_map(|member| PublicKey::try_from(member.key.as_slice()).ok());
    keys.try_for_each(|key| check_is_no_device(realm, &key))
}

/// An exclusive grant for a misspelt method would leave open what it is meant to reserve.
fn check_reserves_something(realm: &Realm, registry: &Registry, grant: &v1::Grant) -> Result<()> {
    // Revoking such a grant that is stored already takes a reservation for the same methods.
    let is_same = |old: &v1::Grant| old.prefix == grant.prefix && old.method == grant.method;
    if !grant.exclusive || realm.privacy()?.exclusive_grants().any(is_same) {
        return Ok(());
    }
    match misspelt_method(registry.list(), &grant.program, &grant.method) {
        Some(doubt) => {
            Err(Error::invalid(format!("exclusive grant: would protect nothing: {doubt}")))
        }
        None => Ok(()),
    }
}

/// A device signs with its person's rights, and never with any of its own.
fn check_is_no_device(realm: &Realm, key: &PublicKey) -> Result<()> {
    let (grants, _) = realm.grants()?;
    let person = grants.person_of(key);
    if person == *key {
        return Ok(());
    }
    let id = grants.token_name(&person).map_or_else(|| person.to_string(), str::to_owned);
    Err(Error::invalid(format!(
        "key {key}: is a device of {id}, and has only that person's rights; give the right to {id}, or make a token \
         of its own with `althing token new`"
    )))
}
