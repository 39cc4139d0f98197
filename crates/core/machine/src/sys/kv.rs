//! Keys and values with their revisions.
//!
//! A stored value is create revision (8 bytes, big-endian) ‖ modify revision (8) ‖ value. The format is raw for speed,
//! because the metadata of every file is stored this way.

use crate::{
    Fault, Halt,
    bounds::{check_bytes, check_filled},
    capsules::{dropped, mounts},
    keyspace,
    native::Call,
};
use althing_protocol::{Error, Result, limits, v1};

const HEADER: usize = 16;

/// A value and its revisions, decoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pair<'a> {
    /// Index of the entry that created the key.
    pub create: u64,
    /// Index of the entry that last modified the key.
    pub modify: u64,
    /// The value.
    pub value: &'a [u8],
}

/// Decodes a stored value.
///
/// # Errors
/// When `stored` is too short to hold the revisions.
pub fn decode_pair(stored: &[u8]) -> Result<Pair<'_>, Halt> {
    let parts = stored.split_first_chunk::<8>();
    let parts = parts.and_then(|(create, rest)| Some((create, rest.split_first_chunk::<8>()?)));
    let Some((create, (modify, value))) = parts else {
        return Err(Halt::new("state: a value of sys is shorter than its revisions"));
    };
    Ok(Pair { create: u64::from_be_bytes(*create), modify: u64::from_be_bytes(*modify), value })
}

/// Encodes a value and its revisions for storage.
pub fn encode_pair(pair: &Pair<'_>) -> Vec<u8> {
    let mut stored = Vec::with_capacity(HEADER + pair.value.len());
    stored.extend(pair.create.to_be_bytes());
    stored.extend(pair.modify.to_be_bytes());
    stored.extend(pair.value);
    stored
}

pub(super) fn check_key(key: &[u8]) -> Result<()> {
    check_filled("key", key.len(), limits::KEY_BYTES_MAX)
}

pub(super) fn check_put(put: &v1::Put) -> Result<()> {
    check_key(&put.key)?;
    check_value(&put.key, &put.value)
}

pub(super) fn check_swap(args: &v1::CompareAndSwap) -> Result<()> {
    use v1::compare_and_swap::Expected;
    check_key(&args.key)?;
    check_value(&args.key, &args.new_value)?;
    match args.expected {
        None | Some(Expected::Absent(false)) => Err(Error::invalid(format!(
            "compare_and_swap of {}: says nothing to expect; give absent = true, a value or a \
             modify revision",
            args.key.escape_ascii()
        ))),
        Some(_) => Ok(()),
    }
}

fn check_value(key: &[u8], value: &[u8]) -> Result<()> {
    let what = format_args!("value of key {}", key.escape_ascii());
    check_bytes(what, value.len(), limits::VALUE_BYTES_MAX)
}

pub(super) fn put(call: &mut Call<'_>, put: v1::Put) -> Result<v1::Written, Fault> {
    mounts::check_plain_put(call, &put)?;
    let key = keyspace::kv(&put.key);
    let index = call.context.index;
    let old = call.scope.get(&key)?;
    let create = match &old {
        Some(old) => decode_pair(old)?.create,
        None => index,
    };
    dropped::note(call.scope, &key, old);
    call.scope.put(key, encode_pair(&Pair { create, modify: index, value: &put.value }))?;
    Ok(v1::Written { revision: Some(v1::Revision { create, modify: index }) })
}

pub(super) fn delete(call: &mut Call<'_>, key: &[u8]) -> Result<v1::Deleted, Fault> {
    let key = keyspace::kv(key);
    let old = call.scope.get(&key)?;
    let existed = old.is_some();
    if existed {
        dropped::note(call.scope, &key, old);
        call.scope.delete(key)?;
    }
    Ok(v1::Deleted { existed })
}

pub(super) fn get(call: &Call<'_>, key: &[u8]) -> Result<v1::Found, Fault> {
    let Some(stored) = call.scope.get(&keyspace::kv(key))? else {
        return Ok(v1::Found::default());
    };
    let pair = decode_pair(&stored)?;
    let revision = Some(v1::Revision { create: pair.create, modify: pair.modify });
    let pair = v1::KeyValue { key: key.to_vec(), value: pair.value.to_vec(), revision };
    Ok(v1::Found { pair: Some(pair) })
}

pub(super) fn compare_and_swap(
    call: &mut Call<'_>,
    args: v1::CompareAndSwap,
) -> Result<v1::Written, Fault> {
    use v1::compare_and_swap::Expected;
    let stored = call.scope.get(&keyspace::kv(&args.key))?;
    let pair = stored.as_deref().map(decode_pair).transpose()?;
    let found = match &pair {
        Some(pair) => format!("has modify revision {}", pair.modify),
        None => "does not exist".to_owned(),
    };
    let holds = match (&args.expected, pair) {
        (Some(Expected::Absent(_)), pair) => pair.is_none(),
        (Some(Expected::Value(value)), Some(pair)) => pair.value == value,
        (Some(Expected::Modify(modify)), Some(pair)) => pair.modify == *modify,
        (_, _) => false,
    };
    if !holds {
        return Err(Error::conflict(format!(
            "key {}: is not as expected, it {found}; read it and try again",
            args.key.escape_ascii()
        ))
        .into());
    }
    put(call, v1::Put { key: args.key, value: args.new_value })
}
