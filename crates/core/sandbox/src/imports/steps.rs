//! Host functions for a migration that goes on over many entries.

use super::{Function, entered::offer, offer_plain};
use crate::{fuel, state::State};
use althing_protocol::limits::KEY_BYTES_MAX;
use wasmtime::{
    Result,
    component::{LinkerInstance, WasmStr},
};

pub(super) const NAME: &str = "althing:contract/steps@0.1.0";

pub(super) const FUNCTIONS: &[Function] =
    &[("cursor", "func() -> option<string>"), ("continue-at", "func(string) -> result<_, error>")];

/// Room for any key in hexadecimal.
const CURSOR_BYTES_MAX: usize = 2 * KEY_BYTES_MAX;

pub(super) fn define(steps: &mut LinkerInstance<'_, State>) -> Result<()> {
    offer_plain(steps, "steps.cursor", fuel::CONTEXT, |on, (): ()| {
        let cursor = on.store.data().host.cursor().map(str::to_owned);
        on.charge_bytes(cursor.as_ref().map_or(0, String::len), fuel::COPY_PER_BYTE)?;
        Ok(cursor)
    })?;
    let shown = |(): &()| String::new();
    offer(steps, "steps.continue-at", fuel::CONTEXT, shown, |on, (cursor,): (WasmStr,)| {
        let cursor = on.text_at_most("cursor", &cursor, CURSOR_BYTES_MAX)?;
        Ok(on.store.data_mut().host.continue_at(cursor)?)
    })
}
