//! Host functions for a contract's later work.

use super::{Entered, Function, entered::offer, error::Tried};
use crate::{fuel, host::LaterCall, state::State};
use althing_protocol::limits::{
    JOB_SPEC_BYTES_MAX, LATER_ARGS_BYTES_MAX, METHOD_BYTES_MAX, NAME_BYTES_MAX,
};
use wasmtime::{
    Result,
    component::{LinkerInstance, WasmStr},
};

pub(super) const NAME: &str = "althing:contract/later@0.1.0";

pub(super) const FUNCTIONS: &[Function] = &[
    ("call", "func(string, u64, string, string) -> result<_, error>"),
    ("job", "func(string, string, string, string) -> result<_, error>"),
    ("cancel", "func(string) -> result<bool, error>"),
];

pub(super) fn define(later: &mut LinkerInstance<'_, State>) -> Result<()> {
    offer(later, "later.call", fuel::LATER, |()| String::new(), call)?;
    offer(later, "later.job", fuel::LATER_JOB, |()| String::new(), job)?;
    offer(later, "later.cancel", fuel::LATER_JOB, bool::to_string, cancel)
}

fn call(
    on: &mut Entered<'_>,
    (name, at_us, method, args): (WasmStr, u64, WasmStr, WasmStr),
) -> Tried<()> {
    let call = later_call(on, &name, &method, &args)?;
    on.tell("at-us", at_us);
    Ok(on.store.data_mut().host.later()?.call(call, at_us)?)
}

fn job(
    on: &mut Entered<'_>,
    (name, job, method, args): (WasmStr, WasmStr, WasmStr, WasmStr),
) -> Tried<()> {
    let then = later_call(on, &name, &method, &args)?;
    let job = on.json("job", &job, JOB_SPEC_BYTES_MAX)?;
    Ok(on.store.data_mut().host.later()?.job(&job, then)?)
}

fn cancel(on: &mut Entered<'_>, (name,): (WasmStr,)) -> Tried<bool> {
    on.writes()?;
    let name = on.text_at_most("name", &name, NAME_BYTES_MAX)?;
    Ok(on.store.data_mut().host.later()?.cancel(&name)?)
}

fn later_call(
    on: &mut Entered<'_>,
    name: &WasmStr,
    method: &WasmStr,
    args: &WasmStr,
) -> Tried<LaterCall> {
    on.writes()?;
    Ok(LaterCall {
        name: on.text_at_most("name", name, NAME_BYTES_MAX)?,
        method: on.text_at_most("method", method, METHOD_BYTES_MAX)?,
        args: on.json("args", args, LATER_ARGS_BYTES_MAX)?,
    })
}
