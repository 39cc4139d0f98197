//! Host functions for capsule holds, readers and writers. The host owns their state and reports the work to charge for.

use super::{Bytes, Entered, Function, entered::offer, error::Tried};
use crate::{
    CapsuleInfo, Effort, Host, HostError, fuel, limits::CAPSULE_BLOCK_BYTES_MAX, state::State,
};
use althing_protocol::limits::KEY_BYTES_MAX;
use wasmtime::{
    Result,
    component::{LinkerInstance, WasmStr},
};

pub(super) const NAME: &str = "althing:contract/capsules@0.1.0";

const FIND: &str = "func(string) -> result<record { id: string, size: u64, holds: u64 }, error>";

pub(super) const FUNCTIONS: &[Function] = &[
    ("stat", FIND),
    ("hold", FIND),
    ("release", "func(string) -> result<_, error>"),
    ("open", "func(string) -> result<u32, error>"),
    ("read", "func(u32, u32) -> result<list<u8>, error>"),
    ("seek", "func(u32, u64) -> result<_, error>"),
    ("close", "func(u32) -> result<_, error>"),
    ("create", "func() -> result<u32, error>"),
    ("write", "func(u32, list<u8>) -> result<_, error>"),
    ("finish", "func(u32) -> result<record { id: string, size: u64, holds: u64 }, error>"),
];

pub(super) fn define(capsules: &mut LinkerInstance<'_, State>) -> Result<()> {
    let nothing = |_: &()| String::new();
    let reader = |handle: &u32| format!("reader {handle}");
    let writer = |handle: &u32| format!("writer {handle}");
    // Trace only the length, since whoever reads the trace may not have access to the capsule.
    let length = |bytes: &Vec<u8>| format!("{} bytes", bytes.len());
    offer(capsules, "capsules.stat", fuel::CAPSULE_FIND, shown, |on, (capsule,): (WasmStr,)| {
        named(on, "capsule", &capsule, |host, name, effort| host.holds()?.stat(name, effort))
    })?;
    offer(capsules, "capsules.hold", fuel::CAPSULE_HOLD, shown, |on, (capsule,): (WasmStr,)| {
        on.writes()?;
        named(on, "capsule", &capsule, |host, name, effort| host.holds()?.hold(name, effort))
    })?;
    offer(capsules, "capsules.release", fuel::CAPSULE_HOLD, nothing, |on, (id,): (WasmStr,)| {
        on.writes()?;
        named(on, "id", &id, |host, id, effort| host.holds()?.release(id, effort))
    })?;
    offer(capsules, "capsules.open", fuel::CAPSULE_FIND, reader, |on, (capsule,): (WasmStr,)| {
        named(on, "capsule", &capsule, |host, name, effort| host.streams()?.open(name, effort))
    })?;
    offer(capsules, "capsules.read", fuel::CAPSULE_STEP, length, read)?;
    offer(capsules, "capsules.seek", fuel::CAPSULE_STEP, nothing, seek)?;
    offer(capsules, "capsules.close", fuel::CAPSULE_STEP, nothing, |on, (handle,): (u32,)| {
        on.tell("handle", handle);
        ask(on, |host, _| host.streams()?.close(handle))
    })?;
    offer(capsules, "capsules.create", fuel::CAPSULE_FIND, writer, |on, (): ()| {
        on.writes()?;
        ask(on, |host, _| host.streams()?.create())
    })?;
    offer(capsules, "capsules.write", fuel::CAPSULE_STEP, nothing, write)?;
    offer(capsules, "capsules.finish", fuel::CAPSULE_FINISH, shown, |on, (writer,): (u32,)| {
        on.tell("writer", writer);
        on.writes()?;
        ask(on, |host, effort| host.streams()?.finish(writer, effort))
    })
}

fn read(on: &mut Entered<'_>, (reader, length): (u32, u32)) -> Tried<Vec<u8>> {
    on.tell("reader", reader);
    on.tell("length", length);
    let length = (length as usize).min(CAPSULE_BLOCK_BYTES_MAX);
    let bytes = ask(on, |host, effort| host.streams()?.read(reader, length, effort))?;
    assert!(bytes.len() <= length, "the host gave more bytes than asked for");
    on.charge_bytes(bytes.len(), fuel::COPY_PER_BYTE)?;
    Ok(bytes)
}

fn seek(on: &mut Entered<'_>, (reader, offset): (u32, u64)) -> Tried<()> {
    on.tell("reader", reader);
    on.tell("offset", offset);
    ask(on, |host, _| host.streams()?.seek(reader, offset))
}

fn write(on: &mut Entered<'_>, (writer, bytes): (u32, Bytes)) -> Tried<()> {
    on.writes()?;
    on.tell("writer", writer);
    // Trace only the length, to avoid leaking the capsule's contents.
    on.tell("bytes", bytes.len());
    on.check("bytes", bytes.len(), CAPSULE_BLOCK_BYTES_MAX)?;
    on.charge_bytes(bytes.len(), fuel::CHUNK_STORE_PER_BYTE)?;
    let bytes = bytes.as_le_slice(&on.store).to_vec();
    ask(on, |host, _| host.streams()?.write(writer, &bytes))
}

/// Decodes the capsule name in argument `what` and passes it to the host.
fn named<T>(
    on: &mut Entered<'_>,
    what: &'static str,
    name: &WasmStr,
    function: impl FnOnce(&mut dyn Host, &str, &mut Effort) -> Result<T, HostError>,
) -> Tried<T> {
    let name = on.text_at_most(what, name, KEY_BYTES_MAX)?;
    ask(on, |host, effort| function(host, &name, effort))
}

/// Calls the host, then charges for the reported work. The guest can therefore overrun its fuel by one operation, which
/// then aborts the call.
fn ask<T>(
    on: &mut Entered<'_>,
    function: impl FnOnce(&mut dyn Host, &mut Effort) -> Result<T, HostError>,
) -> Tried<T> {
    let mut effort = Effort::default();
    let answer = function(&mut *on.store.data_mut().host, &mut effort);
    // Do not charge after a node failure, or an out-of-fuel outcome could mask it.
    if !matches!(answer, Err(HostError::Halt(_))) {
        on.charge(price(effort))?;
    }
    Ok(answer?)
}

fn price(effort: Effort) -> u64 {
    let Effort { rows, record_bytes, parsed_bytes, chunks, chunk_bytes } = effort;
    let parts = [
        (rows, fuel::DB_READ),
        (record_bytes, fuel::RECORD_PER_BYTE),
        (parsed_bytes, fuel::JSON_PER_BYTE),
        (chunks, fuel::CHUNK_LOAD),
        (chunk_bytes, fuel::CHUNK_LOAD_PER_BYTE),
    ];
    parts.iter().fold(0, |sum, (count, price)| sum.saturating_add(count.saturating_mul(*price)))
}

fn shown(info: &CapsuleInfo) -> String {
    format!("capsule {}, {} bytes, {} holds", info.id, info.size, info.holds)
}
