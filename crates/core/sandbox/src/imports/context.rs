//! The context of a call: caller, author, index, time, seed and program.

use super::{Function, offer_plain, world::althing::contract::context::Subject};
use crate::{
    fuel,
    host::{CallContext, Caller},
    state::State,
};
use wasmtime::{
    Result,
    component::{LinkerInstance, Lower},
};

pub(super) const NAME: &str = "althing:contract/context@0.1.0";

pub(super) const FUNCTIONS: &[Function] = &[
    ("caller", "func() -> variant { key(list<u8>), program(string) }"),
    ("author", "func() -> list<u8>"),
    ("index", "func() -> u64"),
    ("timestamp-us", "func() -> u64"),
    ("seed", "func() -> list<u8>"),
    ("program", "func() -> string"),
];

pub(super) fn define(context: &mut LinkerInstance<'_, State>) -> Result<()> {
    offer_identity(context, "context.caller", |call| match &call.caller {
        Caller::Key(key) => Subject::Key(key.to_vec()),
        Caller::Program(program) => Subject::Program(program.clone()),
    })?;
    offer_identity(context, "context.author", |call| call.author.to_vec())?;
    offer_field(context, "context.index", |call| call.index)?;
    offer_field(context, "context.timestamp-us", |call| call.timestamp_us)?;
    offer_field(context, "context.seed", |call| call.seed.to_vec())?;
    offer_field(context, "context.program", |call| call.program.clone())
}

fn offer_field<T: Lower + 'static>(
    context: &mut LinkerInstance<'_, State>,
    name: &'static str,
    read: impl Fn(&CallContext) -> T + Send + Sync + 'static,
) -> Result<()> {
    offer_plain(context, name, fuel::CONTEXT, move |on, (): ()| {
        Ok(read(on.store.data().host.context()))
    })
}

fn offer_identity<T: Lower + 'static>(
    context: &mut LinkerInstance<'_, State>,
    name: &'static str,
    read: impl Fn(&CallContext) -> T + Send + Sync + 'static,
) -> Result<()> {
    offer_plain(context, name, fuel::CONTEXT, move |on, (): ()| {
        let host = &mut on.store.data_mut().host;
        host.note_asks_who();
        Ok(read(host.context()))
    })
}
