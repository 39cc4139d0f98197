//! Capsule support in the state machine, and the `sys/capsules.*` methods.
//!
//! The core has no realm keys and no chunks. So it treats any value that looks like a record as a capsule, and asks
//! [`Contents`] for bytes only if the leader vouches for the record in the entry.

mod contents;
pub(crate) mod dropped;
pub(crate) mod holds;
pub(crate) mod mounts;
pub(crate) mod rules;

pub use contents::{Contents, NewCapsule, Occasion, Piece, Reader, Writer};
pub use dropped::{AtPath, Dropped};
pub use holds::{
    JOURNAL_CHANGES_MAX, RELEASED_AT_ONCE_MAX, changed_since, changes, find, held_by, held_in_row,
    holdings, list,
};
pub use mounts::{Mount, mount_of, mounts};

use crate::{
    Call, Fault, Halt, Handling, Native, Prerequisite, contract,
    family::check_size,
    grants::Read,
    keyspace, natives, programs,
    sys::{decode_pair, txn},
};
use althing_protocol::{
    Batch, Cause, Error, Hash, PublicKey, RequiredGrant, Result,
    capsules::{self, CALL, CAPSULE_BYTES_MAX, ENVELOPE_NAMED_MAX, NAMED_MAX, WRITE},
    decode, limits, v1,
};
use althing_state::View;
use prost::Message;
use std::collections::BTreeMap;

/// One version of a capsule. The record's seal has not been verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capsule {
    /// The hash of path and record.
    pub id: Hash,
    /// The path that the seal must be bound to. A held capsule keeps its first path.
    pub path: String,
    /// The record.
    pub record: Vec<u8>,
    /// The content size in bytes, according to the record.
    pub size: u64,
}

impl Capsule {
    /// Parses a capsule, or returns `None` if `value` does not look like a record.
    pub fn new(path: &str, value: &[u8]) -> Option<Self> {
        let size = size_of_record(value)?;
        Some(Self { id: capsules::id(path, value), path: path.into(), record: value.into(), size })
    }
}

fn size_of_record(value: &[u8]) -> Option<u64> {
    capsules::claimed_size(value).filter(|size| *size <= CAPSULE_BYTES_MAX)
}

/// A reference to a capsule, by path or by id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Name<'a> {
    Path(&'a str),
    Id(Hash),
}

impl<'a> Name<'a> {
    pub(crate) fn parse(text: &'a str) -> Result<Self> {
        check_size("name of a capsule", text.len(), "bytes", limits::KEY_BYTES_MAX)?;
        if text.starts_with('/') {
            return Ok(Self::Path(text));
        }
        text.parse().map(Self::Id).map_err(|_| {
            Error::invalid(format!(
                "capsule \"{}\": is neither a path like /photos/a.jpg nor an id of 64 hexadecimal digits",
                text.as_bytes()[..text.len().min(80)].escape_ascii()
            ))
        })
    }

    pub(crate) fn means(self, capsule: &Capsule) -> bool {
        self == Name::Id(capsule.id) || self == Name::Path(&capsule.path)
    }
}

/// The capsules that an instruction passes to its contract.
#[derive(Debug)]
pub(crate) enum CallCapsules {
    /// From `sys/capsules.call`: the capsules that may be opened.
    Named { names: Vec<String>, prepared: v1::Prepared },
    /// From `sys/capsules.write`: records, keyed by their destination paths in the mount.
    Records(BTreeMap<String, Vec<u8>>),
}

/// Looks up a capsule by path, or a held capsule by id.
///
/// # Errors
/// `invalid` if `name` is neither a path nor an id, or a local disk error.
pub fn named(view: &View, name: &str) -> Result<Option<Capsule>, Fault> {
    Ok(match Name::parse(name)? {
        Name::Id(id) => find(view, &id)?,
        Name::Path(path) => with_value(view, path, |value| Capsule::new(path, value))?.flatten(),
    })
}

/// Inspects the value of a `sys` key, without its revisions.
pub(crate) fn with_value<T>(
    rows: &dyn Read,
    key: &str,
    look: impl FnOnce(&[u8]) -> T,
) -> Result<Option<T>, Halt> {
    let Some(stored) = rows.read(&keyspace::kv(key.as_bytes()))? else { return Ok(None) };
    Ok(Some(look(decode_pair(&stored)?.value)))
}

/// Limits the capsules per envelope at intake, because the leader reads each record and writes its id into the entry.
pub(crate) fn check_envelope(batch: &Batch) -> Result<()> {
    let calls = batch.instructions.iter().filter_map(capsules::called);
    let count = calls.map(|call| call.capsules.len()).sum();
    check_size("envelope", count, "named capsules", ENVELOPE_NAMED_MAX)
}

enum Args {
    Call { inner: v1::Instruction, names: Vec<String> },
    Write(v1::Txn),
}

impl Args {
    fn decode(method: &str, args: &[u8]) -> Result<Self> {
        let what = "args of sys";
        match method {
            CALL => {
                let v1::CapsulesCall { instruction, capsules } = decode(what, args)?;
                Ok(Self::Call { inner: instruction.unwrap_or_default(), names: capsules })
            }
            WRITE => Ok(Self::Write(decode(what, args)?)),
            _ => Err(Error::not_found(format!(
                "method {method} of sys: does not exist; capsules have call, write"
            ))
            .because(Cause::UnknownMethod)),
        }
    }
}

fn check_call(inner: &v1::Instruction, names: &[String]) -> Result<()> {
    inner.check()?;
    if natives::PROGRAMS.contains(&inner.program_id.as_str()) {
        return Err(Error::invalid(format!(
            "program {}: is part of the node, and opens no capsules; name capsules only for a contract",
            inner.program_id
        )));
    }
    check_size("instruction", names.len(), "named capsules", NAMED_MAX)?;
    names.iter().try_for_each(|name| Name::parse(name).map(drop))
}

pub(crate) struct Capsules;

impl Native for Capsules {
    fn id(&self) -> &'static str {
        "capsules"
    }

    fn since(&self) -> u32 {
        2
    }

    fn needs(&self, _: u32, method: &str, args: &[u8]) -> Result<Vec<RequiredGrant>> {
        match Args::decode(method, args)? {
            Args::Call { inner, names } => {
                check_call(&inner, &names)?;
                programs::call_need(&inner.program_id, &inner.method)
            }
            Args::Write(txn) => txn::needs(&txn),
        }
    }

    fn apply(&self, call: &mut Call<'_>, method: &str, args: &[u8]) -> Result<Vec<u8>, Fault> {
        match Args::decode(method, args)? {
            Args::Call { inner, names } => {
                let prepared = call.guests.prepared.cloned().unwrap_or_default();
                contract::call(call, &inner, CallCapsules::Named { names, prepared })
            }
            Args::Write(txn) => Ok(mounts::write(call, txn)?.encode_to_vec()),
        }
    }

    fn handling(&self, method: &str) -> Handling {
        Handling { is_prepared: method == CALL, ..Handling::default() }
    }

    /// Returns the call's prerequisites. Missing capsules add none; the contract gets `not-found` for them.
    fn prerequisites(
        &self,
        view: &View,
        _: &PublicKey,
        method: &str,
        args: &[u8],
    ) -> Result<Vec<Prerequisite>, Fault> {
        let Args::Call { inner, names } = Args::decode(method, args)? else {
            return Ok(Vec::new());
        };
        // Do not transfer any bytes for a call that cannot run.
        programs::contract(view, &inner.program_id)??;
        let mut all = vec![Prerequisite::RealmKeyOnQuorum];
        for name in &names {
            all.extend(named(view, name)?.map(Prerequisite::CapsuleOnQuorum));
        }
        Ok(all)
    }
}
