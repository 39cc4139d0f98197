//! Host functions for calling other programs.

use super::{
    Bytes, Entered, Function,
    entered::{Shown, offer},
    error::Tried,
};
use crate::{fuel, host::Callee, state::State};
use althing_protocol::limits;
use wasmtime::{
    Result,
    component::{LinkerInstance, WasmStr},
};

pub(super) const NAME: &str = "althing:contract/programs@0.1.0";

pub(super) const FUNCTIONS: &[Function] = &[
    ("call", "func(string, string, list<u8>) -> result<list<u8>, error>"),
    ("query", "func(string, string, list<u8>) -> result<list<u8>, error>"),
];

type Args = (WasmStr, WasmStr, Bytes);

pub(super) fn define(programs: &mut LinkerInstance<'_, State>) -> Result<()> {
    let shown = |output: &Vec<u8>| Shown(output).to_string();
    offer(programs, "programs.call", fuel::PROGRAM, shown, |on, args: Args| {
        on.writes()?;
        call(on, &args, false)
    })?;
    offer(programs, "programs.query", fuel::PROGRAM, shown, |on, args: Args| call(on, &args, true))
}

/// The caller pays for the callee's fuel, even if the callee fails.
fn call(on: &mut Entered<'_>, (program, method, args): &Args, is_query: bool) -> Tried<Vec<u8>> {
    let program = on.text_at_most("program", program, limits::PROGRAM_ID_BYTES_MAX)?;
    let method = on.text_at_most("method", method, limits::METHOD_BYTES_MAX)?;
    let max = limits::INSTRUCTION_BYTES_MAX;
    let args = on.bytes("args", args, max, fuel::COPY_PER_BYTE)?.to_vec();
    let callee = Callee { program: &program, method: &method, args: &args, is_query };
    let fuel = on.store.get_fuel()?;
    let (output, used) = on.store.data_mut().host.call_program(callee, fuel)?;
    on.charge(used.min(fuel))?;
    let output = output.map_err(crate::HostError::Refused)?;
    on.charge_bytes(output.len(), fuel::COPY_PER_BYTE)?;
    Ok(output)
}
