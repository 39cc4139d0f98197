//! In-memory implementation of the `capsules` interface, with the same rules as a node.

use super::{Capsule, Hold};
use crate::{
    Error, Kind, Result,
    capsules::{HANDLES_MAX, Info},
    testing::{
        Mode, Realm,
        host::{check_writes, with},
    },
};
use std::{collections::BTreeMap, sync::Arc};

/// The readers and writers of one call.
#[derive(Clone, Debug, Default)]
pub(in crate::testing) struct Handles {
    open: BTreeMap<u32, Handle>,
    next: u32,
}

#[derive(Clone, Debug)]
enum Handle {
    Reader { content: Arc<[u8]>, position: u64 },
    Writer(Vec<u8>),
}

impl Handles {
    fn add(&mut self, handle: Handle) -> Result<u32> {
        if self.open.len() >= HANDLES_MAX {
            let text = format!("{HANDLES_MAX} readers and writers are open already; close one");
            return Err(Error::of(Kind::Exhausted, text));
        }
        self.next += 1;
        self.open.insert(self.next, handle);
        Ok(self.next)
    }
}

fn not_open(handle: u32) -> Error {
    Error::of(Kind::Invalid, format!("handle {handle}: not open in this call"))
}

fn hold_key(realm: &Realm, id: &str) -> (String, String) {
    (realm.context.program.clone(), id.to_owned())
}

fn not_held(id: &str) -> Error {
    if blake3::Hash::from_hex(id).is_err() {
        return Error::of(
            Kind::Invalid,
            format!("capsule {id}: is no id of 64 hexadecimal digits"),
        );
    }
    Error::of(Kind::NotFound, format!("capsule {id}: this program does not hold it"))
}

/// Matches a prefix on component boundaries: `/a` covers `/a/b`, but not `/ab`.
fn is_below(prefix: &str, path: &str) -> bool {
    let rest = path.strip_prefix(prefix.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.starts_with('/') || path == prefix)
}

fn check_grant(realm: &Realm, grants: &[(String, String)], name: &str, path: &str) -> Result<()> {
    let program = &realm.context.program;
    if grants.iter().any(|(holder, prefix)| holder == program && is_below(prefix, path)) {
        return Ok(());
    }
    let text = format!("capsule {path}: program:{program} lacks the grant {name} there");
    Err(Error::of(Kind::Denied, text))
}

/// Resolves a path or id for the running program.
fn reach(realm: &Realm, capsule: &str) -> Result<Capsule> {
    if !capsule.starts_with('/') {
        let hold = realm.capsules.holds.get(&hold_key(realm, capsule));
        return hold.map(|hold| hold.capsule.clone()).ok_or_else(|| not_held(capsule));
    }
    check_grant(realm, &realm.capsules.grants, "sys/get", capsule)?;
    let found = realm.capsules.paths.get(capsule).cloned();
    found.ok_or_else(|| Error::of(Kind::NotFound, format!("capsule {capsule}: not found")))
}

fn info(realm: &Realm, capsule: &Capsule) -> Info {
    let hold = realm.capsules.holds.get(&hold_key(realm, &capsule.id));
    let holds = hold.map_or(0, |hold| hold.count);
    Info { id: capsule.id.clone(), size: capsule.content.len() as u64, holds }
}

fn add_hold(realm: &mut Realm, capsule: &Capsule) -> Info {
    let hold = realm.capsules.holds.entry(hold_key(realm, &capsule.id));
    hold.or_insert_with(|| Hold { capsule: capsule.clone(), count: 0 }).count += 1;
    info(realm, capsule)
}

pub(crate) fn stat(capsule: &str) -> Result<Info> {
    with(|realm| Ok(info(realm, &reach(realm, capsule)?)))
}

pub(crate) fn hold(capsule: &str) -> Result<Info> {
    with(|realm| {
        check_writes(realm)?;
        let capsule = reach(realm, capsule)?;
        Ok(add_hold(realm, &capsule))
    })
}

pub(crate) fn release(id: &str) -> Result<()> {
    with(|realm| {
        check_writes(realm)?;
        let key = hold_key(realm, id);
        let hold = realm.capsules.holds.get_mut(&key).ok_or_else(|| not_held(id))?;
        hold.count -= 1;
        if hold.count == 0 {
            realm.capsules.holds.remove(&key);
        }
        Ok(())
    })
}

pub(crate) fn open(name: &str) -> Result<u32> {
    with(|realm| {
        let capsule = reach(realm, name)?;
        let store = &realm.capsules;
        // Queries made during an instruction are also limited to its declared capsules.
        let is_named = store.named.as_ref().is_some_and(|ids| ids.contains(&capsule.id));
        if realm.is_entry && !is_named {
            let text =
                format!("capsule {name}: the instruction does not name it; use `apply_with`");
            return Err(Error::of(Kind::Denied, text));
        }
        if let Some(path) = &capsule.path
            && store.on_read.iter().any(|prefix| is_below(prefix, path))
        {
            check_grant(realm, &store.raw_grants, "sys/get_raw", path)?;
        }
        realm.capsules.handles.add(Handle::Reader { content: capsule.content, position: 0 })
    })
}

fn with_reader<T>(reader: u32, run: impl FnOnce(&[u8], &mut u64) -> T) -> Result<T> {
    with(|realm| match realm.capsules.handles.open.get_mut(&reader) {
        Some(Handle::Reader { content, position }) => Ok(run(content, position)),
        _ => Err(not_open(reader)),
    })
}

pub(crate) fn read(reader: u32, length: u32) -> Result<Vec<u8>> {
    with_reader(reader, |content, position| {
        let rest = &content[(*position).min(content.len() as u64) as usize..];
        let piece = &rest[..rest.len().min(length as usize)];
        *position += piece.len() as u64;
        piece.to_vec()
    })
}

pub(crate) fn seek(reader: u32, offset: u64) -> Result<()> {
    with_reader(reader, |_, position| *position = offset)
}

pub(crate) fn close(handle: u32) -> Result<()> {
    let closed = with(|realm| realm.capsules.handles.open.remove(&handle));
    closed.map(drop).ok_or_else(|| not_open(handle))
}

pub(crate) fn create() -> Result<u32> {
    with(|realm| {
        if realm.mode != Mode::Apply || realm.capsules.named.is_none() {
            let text =
                "a new capsule: only an instruction with capsules writes one; use `apply_with`";
            return Err(Error::of(Kind::Denied, text));
        }
        realm.capsules.handles.add(Handle::Writer(Vec::new()))
    })
}

pub(crate) fn write(writer: u32, bytes: &[u8]) -> Result<()> {
    with(|realm| match realm.capsules.handles.open.get_mut(&writer) {
        Some(Handle::Writer(content)) => {
            content.extend_from_slice(bytes);
            Ok(())
        }
        _ => Err(not_open(writer)),
    })
}

pub(crate) fn finish(writer: u32) -> Result<Info> {
    with(|realm| match realm.capsules.handles.open.remove(&writer) {
        Some(Handle::Writer(content)) => {
            let capsule = realm.capsules.version(None, &content);
            Ok(add_hold(realm, &capsule))
        }
        _ => Err(not_open(writer)),
    })
}
