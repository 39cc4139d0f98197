//! The host function for guest logging.

use super::{Entered, Function};
use crate::{fuel, host::Level, state::State};
use wasmtime::{
    Result,
    component::{LinkerInstance, WasmStr},
};

pub(super) const NAME: &str = "althing:contract/log@0.1.0";

pub(super) const FUNCTIONS: &[Function] =
    &[("log", "func(enum { debug, info, warn, error }, string)")];

pub(super) fn define(log: &mut LinkerInstance<'_, State>) -> Result<()> {
    log.func_wrap("log", |store, (level, message): (Level, WasmStr)| {
        line(Entered::new(store, "log.log", fuel::LOG)?, level, &message)
    })
}

pub(super) fn line(mut on: Entered<'_>, level: Level, message: &WasmStr) -> Result<()> {
    let room = on.store.data().log_room();
    let text = on.text("message", message, room)?.ok();
    on.store.data_mut().log(level, text.as_deref());
    Ok(())
}
