//! The recovery key: a second founder's key, whose secret half is on paper. Backups are encrypted to it.
//!
//! The key is marked by a grant for `sys/recovery`, a method that does not exist. A grant is used because setting one
//! needs permission, and it can be part of the genesis.

pub(crate) mod operations;

use althing_capsules::{Capsules, path::RESERVED};
use althing_protocol::{Error, PublicKey, Result, SYS, SecretKey, v1};
use althing_realm::{Freshness, GrantTable, Realm, View};
use bip39::Mnemonic;
use parking_lot::Mutex;
use std::{collections::BTreeSet, sync::Arc};

/// The method of the grant that marks the recovery key.
const MARK: &str = "recovery";

/// Encodes a recovery key's seed and a checksum as 24 English BIP-39 words.
///
/// # Errors
/// `internal`, if the library rejects the seed.
pub fn words(key: &SecretKey) -> Result<Vec<&'static str>> {
    let words = Mnemonic::from_entropy(key.seed().as_slice())
        .map_err(|error| Error::internal(format!("words of the key: {error}")))?;
    Ok(words.words().collect())
}

/// The recovery key of the realm in `view`, if the realm has one. Reads the disk.
pub fn of(realm: &Realm, view: &View) -> Result<Option<PublicKey>> {
    Ok(among(&realm.grant_list(view)?))
}

/// Caches the recovery key until the grants change, since the web page polls every second.
#[derive(Default)]
pub(crate) struct Cache(Mutex<Option<(Arc<GrantTable>, Option<PublicKey>)>>);

impl Cache {
    pub(crate) async fn get(&self, capsules: &Arc<Capsules>) -> Result<Option<PublicKey>> {
        // Fetch the table before the view, so the cached key is never older than the table.
        let ((table, _), known) = (capsules.realm().grants()?, self.0.lock().clone());
        if let Some((_, key)) = known.filter(|(then, _)| Arc::ptr_eq(then, &table)) {
            return Ok(key);
        }
        let key = capsules.inspect(Freshness::Local, |it, view| of(it.realm(), view)).await?;
        *self.0.lock() = Some((table, key));
        Ok(key)
    }
}

/// Finds the recovery key in `grants`: the newest marked key with full permissions.
pub fn among(grants: &[(u64, v1::Grant)]) -> Option<PublicKey> {
    let founders = grants.iter().filter(|(_, grant)| *grant == lasting(&grant.subject, "*", "*"));
    let founders: BTreeSet<&str> = founders.map(|(_, grant)| grant.subject.as_str()).collect();
    let marks = grants.iter().filter(|(_, grant)| is_mark(grant));
    marks
        .filter(|(_, grant)| founders.contains(grant.subject.as_str()))
        .filter_map(|(id, grant)| Some((id, grant.subject.strip_prefix("key:")?.parse().ok()?)))
        .max()
        .map(|(_, key)| key)
}

/// Whether `grant` marks its subject as a recovery key.
pub fn is_mark(grant: &v1::Grant) -> bool {
    *grant == lasting(&grant.subject, SYS, MARK)
}

/// Returns the grants that make `key` the recovery key, given the existing grants `present`. The marker grant is last.
pub fn grants(key: &PublicKey, present: &[(u64, v1::Grant)]) -> Vec<v1::Grant> {
    // An older realm may not reserve the path yet, and adding the first exclusive grant would lock out all other keys.
    let reserves = |grant: &v1::Grant| grant.exclusive && grant.prefix == RESERVED.as_bytes();
    with_reservation(key, present.iter().any(|(_, grant)| reserves(grant)))
}

/// The grants that make `key` the recovery key of a new realm.
pub fn founding_grants(key: &PublicKey) -> Vec<v1::Grant> {
    with_reservation(key, true)
}

fn with_reservation(key: &PublicKey, exclusive: bool) -> Vec<v1::Grant> {
    let subject = format!("key:{key}");
    let of_owner = althing_context::access::grants(&[*key]).into_iter();
    let of_owner = of_owner.filter(|grant| grant.subject == subject);
    let mut grants = vec![lasting(&subject, "*", "*")];
    grants.extend(of_owner.map(|grant| v1::Grant { exclusive, ..grant }));
    grants.push(lasting(&subject, SYS, MARK));
    grants
}

/// A grant with no path and no expiry.
fn lasting(subject: &str, program: &str, method: &str) -> v1::Grant {
    let subject = subject.into();
    let program = program.into();
    let method = method.into();
    v1::Grant { subject, program, method, ..v1::Grant::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    fn numbered(grants: Vec<v1::Grant>) -> Vec<(u64, v1::Grant)> {
        (1..).zip(grants).collect()
    }

    #[test]
    fn the_newest_marked_founder_is_the_recovery_key() {
        let mut all = numbered([founding_grants(&key(2)), founding_grants(&key(1))].concat());
        assert_eq!(among(&all), Some(key(1)));
        all[3].1.expires_us = 5;
        assert_eq!(among(&all), Some(key(2)), "a founder's grant has no end");
        all.remove(2);
        assert_eq!(among(&all), None, "neither the mark nor the grant counts alone");
    }

    #[test]
    fn recovery_grants_do_not_lock_out_existing_keys() {
        let reserves = |present| grants(&key(1), present).iter().any(|grant| grant.exclusive);
        let new_realm = numbered(althing_context::access::grants(&[key(2)]));
        assert!(reserves(&new_realm) && !reserves(&[]));
    }
}
