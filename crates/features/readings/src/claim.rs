//! Assigns each node a stable name for its series, which survives renaming the machine.
//!
//! The key `/readings-history/NODE/.machine` holds the public key of the node that owns the name. A node that asks
//! for a taken name gets a number appended. When a member is removed for good, its name becomes free, so that its
//! replacement can continue its series.
//!
//! Spokes are not members. A `.spoke` key next to the claim marks a spoke's name, which stays reserved by its grant.

use crate::series::{HISTORY, NAME_BYTES_MAX, READINGS};
use crate::store::{self, Write};
use crate::submit::submit;
use althing_operations::Freshness;
use althing_protocol::{Error, Kind, PublicKey, RequiredGrant, Result, SYS, SecretKey, v1};
use althing_realm::Realm;
use althing_state::View;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Reserved node name for series recorded from an MQTT broker.
pub const MQTT_IN: &str = "mqtt-in";
const CLAIM: &str = "/.machine";
/// Maximum attempts to claim a name, since other nodes may claim it concurrently.
const TRIES_MAX: usize = 8;
/// Bytes reserved for a numeric suffix.
const NUMBER_BYTES: usize = 5;

/// The name that the series of `node` begin with. If it has none yet, returns the name it would get, based on `wish`,
/// unless another machine claims that first.
///
/// # Errors
/// `unavailable` when the realm has stopped.
pub async fn node_name(realm: &Arc<Realm>, node: &PublicKey, wish: &str) -> Result<String> {
    choose(realm, node, wish, Freshness::Local).await.map(|choice| choice.name)
}

/// Like [`node_name`], but also claims the name for the node that signs with `secret`.
///
/// # Errors
/// When the realm rejects the claim.
pub async fn claim(realm: &Arc<Realm>, secret: &SecretKey, wish: &str) -> Result<String> {
    let node = secret.public();
    for _ in 0..TRIES_MAX {
        let Choice { name, claimed } = choose(realm, &node, wish, Freshness::Linearizable).await?;
        let Some(after) = claimed else { return Ok(name) };
        let writes = vec![write(&name, &node, after), Write::delete(spoke_key(&name))];
        match submit(realm, secret, writes).await {
            Err(error) if error.kind == Kind::Conflict => {}
            submitted => return submitted.map(|()| name),
        }
    }
    Err(Error::unavailable(format!(
        "name {wish:?} for readings: other nodes keep claiming it first; try again"
    )))
}

struct Choice {
    name: String,
    /// Revision of the name's last claim, or 0 if unclaimed. `None` if the node already owns the name.
    claimed: Option<u64>,
}

async fn choose(realm: &Realm, node: &PublicKey, wish: &str, read: Freshness) -> Result<Choice> {
    let claims = claims(&realm.view(read).await?)?;
    let own = node.to_string();
    if let Some((name, _)) = claims.iter().find(|(_, claim)| claim.machine == own) {
        return Ok(Choice { name: name.clone(), claimed: None });
    }
    let members = realm.members()?;
    let holder = |name: &str| claims.get(name)?.holder(realm, &members);
    let name = free(wish, |name| holder(name).is_some());
    let claimed = Some(claims.get(&name).map_or(0, |claim| claim.modify));
    Ok(Choice { name, claimed })
}

/// Builds a write that assigns `name` to `machine`, provided the claim is still at revision `after`.
pub(crate) fn write(name: &str, machine: &PublicKey, after: u64) -> Write {
    let value = Some(machine.to_string().into_bytes());
    Write { key: format!("{HISTORY}{name}{CLAIM}"), value, after: Some(after) }
}

/// The key that marks `name` as the name of a spoke.
pub(crate) fn spoke_key(name: &str) -> String {
    format!("{HISTORY}{name}/.spoke")
}

/// Returns the grant that a spoke needs to record under `name`.
pub fn spoke_need(name: &str) -> RequiredGrant {
    RequiredGrant::new(SYS, "put").at(format!("{READINGS}{name}"))
}

pub(crate) struct Claim {
    name: String,
    /// The public key, in hexadecimal.
    pub(crate) machine: String,
    pub(crate) modify: u64,
    /// The value of [`spoke_key`], if the machine is a spoke.
    pub(crate) note: Option<Vec<u8>>,
}

impl Claim {
    pub(crate) fn read(view: &View, name: &str) -> Result<Option<Self>> {
        let Some(stored) = store::get(view, &format!("{HISTORY}{name}{CLAIM}"))? else {
            return Ok(None);
        };
        let machine = String::from_utf8_lossy(&stored.value).into_owned();
        let note = store::get(view, &spoke_key(name))?.map(|note| note.value);
        Ok(Some(Self { name: name.into(), machine, modify: stored.modify, note }))
    }

    /// Returns the name's owner, or `None` if that machine was permanently removed.
    pub(crate) fn holder(&self, realm: &Realm, members: &[v1::Member]) -> Option<PublicKey> {
        let key: PublicKey = self.machine.parse().ok()?;
        let holds = match self.note {
            Some(_) => realm.allow(&key, &spoke_need(&self.name)).is_ok(),
            None => members.iter().any(|member| member.key == key.0),
        };
        holds.then_some(key)
    }
}

/// Returns all claimed names. Reads one key per node.
pub(crate) fn claims(view: &View) -> Result<BTreeMap<String, Claim>> {
    let mut claims = BTreeMap::new();
    for name in store::folders(view, HISTORY)? {
        claims.extend(Claim::read(view, &name)?.map(|claim| (name, claim)));
    }
    Ok(claims)
}

/// Derives a valid, unused name from `wish`, appending a number if necessary.
fn free(wish: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let plain = plain(wish);
    let numbered = (2_u32..).map(|number| format!("{plain}-{number}"));
    let mut names = std::iter::once(plain.clone()).chain(numbered);
    names.find(|name| name != MQTT_IN && !is_taken(name)).unwrap_or(plain)
}

/// Sanitises `wish` for use in a key.
pub fn plain(wish: &str) -> String {
    let name = String::from_iter(wish.trim().chars().take(NAME_BYTES_MAX - NUMBER_BYTES));
    let words = name.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    if words.is_empty() { "machine".into() } else { words.join("-").to_ascii_lowercase() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::series::is_name;

    #[test]
    fn any_name_is_made_valid_and_unique() {
        let taken = |name: &str| ["kitchen", "kitchen-2"].contains(&name);
        for (wish, name) in [
            ("Kitchen", "kitchen-3"),
            ("Anna's Pi.local", "anna-s-pi-local"),
            ("  ", "machine"),
            ("../..", "machine"),
            ("attic_1", "attic_1"),
            ("MQTT in", "mqtt-in-2"),
        ] {
            assert_eq!(free(wish, taken), name);
        }
        let long = "ü1".repeat(1_000);
        assert!(is_name(&free(&long, |name| !name.ends_with("-9999"))));
    }
}
