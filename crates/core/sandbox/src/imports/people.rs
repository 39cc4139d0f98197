//! Host functions that tell a contract which person calls.

use super::{Function, offer_plain};
use crate::{HostError, fuel, state::State};
use althing_protocol::limits::NAME_BYTES_MAX;
use wasmtime::{
    Error, Result,
    component::{LinkerInstance, WasmStr},
};

pub(super) const NAME: &str = "althing:contract/people@0.1.0";

pub(super) const FUNCTIONS: &[Function] = &[
    ("caller", "func() -> option<record { id: string, name: string }>"),
    ("has-role", "func(string) -> bool"),
];

pub(super) fn define(people: &mut LinkerInstance<'_, State>) -> Result<()> {
    offer_plain(people, "people.caller", fuel::PERSON, |on, (): ()| {
        on.store.data_mut().host.person().map_err(stop)
    })?;
    offer_plain(people, "people.has-role", fuel::DB_READ, |on, (role,): (WasmStr,)| {
        let Ok(role) = on.text("role", &role, NAME_BYTES_MAX)? else { return Ok(false) };
        on.store.data_mut().host.has_role(&role).map_err(stop)
    })
}

fn stop(error: HostError) -> Error {
    match error {
        HostError::Refused(error) => Error::new(error),
        HostError::Halt(halt) => Error::new(halt),
    }
}
