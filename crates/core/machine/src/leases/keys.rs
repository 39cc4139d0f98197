//! `sys` keys that are deleted when their lease ends.
//!
//! The lease stores a digest of each key, so ordinary puts need not check for leases: a put changes the revision, which
//! invalidates the digest.

use super::{save, terms};
use crate::{Call, Fault, Halt, capsules::dropped, family::Editor, keyspace, sys::txn};
use althing_protocol::{Error, Hash, RequiredGrant, Result, SYS, leases::KEY_DELETED, limits, v1};
use data_encoding::HEXLOWER;

/// Length of the hex-encoded holder plus a space.
const HOLDER_BYTES: usize = 65;

/// Returns the grants needed to bind keys. This includes `delete`, because the keys are deleted on the holder's behalf
/// when the lease ends.
pub(super) fn needs(txn: &v1::Txn) -> Result<Vec<RequiredGrant>> {
    let mut needs = txn::needs(txn)?;
    let keys = [&txn.success, &txn.failure].into_iter().flat_map(|ops| txn::put_keys(ops));
    needs.extend(keys.map(|key| RequiredGrant::new(SYS, "delete").at(key)));
    Ok(needs)
}

/// Runs a transaction and binds the keys it writes to the lease.
pub(super) fn bind(
    call: &mut Call<'_>,
    mut named: v1::NamedLease,
    txn: v1::Txn,
) -> Result<v1::TxnResult, Fault> {
    let success = txn::put_keys(&txn.success);
    let failure = txn::put_keys(&txn.failure);
    let result = txn::run(call, txn)?;
    let editor = &mut call.editor();
    for key in if result.succeeded { success } else { failure } {
        named.keys.retain(|bound| bound.key != key);
        named.keys.extend(digest(editor, &key)?.map(|digest| v1::LeasedKey { key, digest }));
    }
    if !is_within_limits(&named) {
        named.keys = still_bound(editor, &named)?;
    }
    if !is_within_limits(&named) {
        return Err(Error::exhausted(format!(
            "lease {}: at most {} keys with {} bytes of names disappear with one lease; use a second lease",
            named.name,
            limits::LEASE_KEYS_MAX,
            limits::LEASE_KEYS_BYTES_MAX
        ))
        .into());
    }
    save(editor, &named)?;
    Ok(result)
}

/// Deletes the keys still bound to a lease. Emits events for watchers, since the keys appear in no instruction.
pub(super) fn delete(editor: &mut Editor<'_>, named: &v1::NamedLease) -> Result<(), Fault> {
    let holder = HEXLOWER.encode(&terms(named)?.holder);
    for v1::LeasedKey { key, .. } in still_bound(editor, named)? {
        let row = keyspace::kv(&key);
        let old = editor.scope.get(&row)?;
        dropped::note(editor.scope, &row, old);
        editor.scope.delete(row)?;
        editor.emit(KEY_DELETED, &[holder.as_bytes(), b" ", &key].concat())?;
    }
    Ok(())
}

/// Upper bound on the size of the events that [`delete`] emits.
pub(super) fn events_bytes(named: &v1::NamedLease) -> usize {
    named.keys.iter().map(|bound| KEY_DELETED.len() + HOLDER_BYTES + bound.key.len()).sum()
}

fn is_within_limits(named: &v1::NamedLease) -> bool {
    let bytes: usize = named.keys.iter().map(|bound| bound.key.len()).sum();
    named.keys.len() <= limits::LEASE_KEYS_MAX && bytes <= limits::LEASE_KEYS_BYTES_MAX
}

fn still_bound(editor: &Editor<'_>, named: &v1::NamedLease) -> Result<Vec<v1::LeasedKey>, Halt> {
    let mut keys = Vec::new();
    for bound in &named.keys {
        if digest(editor, &bound.key)?.as_ref() == Some(&bound.digest) {
            keys.push(bound.clone());
        }
    }
    Ok(keys)
}

fn digest(editor: &Editor<'_>, key: &[u8]) -> Result<Option<Vec<u8>>, Halt> {
    Ok(editor.scope.get(&keyspace::kv(key))?.map(|stored| Hash::of(&stored).0.to_vec()))
}
