//! The functions that contracts and actors may import: a file for each interface.
//!
//! Each one refuses to run during instantiation, charges its base price, then checks lengths, charges for the bytes,
//! and only then copies. A recoverable failure reaches the guest as an `error` record. Any other failure stops the
//! call.

mod actor;
mod capsules;
mod context;
mod crypto;
mod db;
mod entered;
mod error;
mod events;
mod later;
mod log;
mod people;
mod programs;
mod steps;
mod tables;

pub(crate) use actor::has_send;
pub(crate) use entered::{Entered, offer_plain};
pub(crate) use error::shorten;
pub(crate) use tables::NAME as TABLES;

use crate::state::State;
use wasmtime::{
    Result,
    component::{Linker, WasmList},
};

/// Only the types are used. The generated functions would copy an argument before its length is checked and paid for.
mod world {
    wasmtime::component::bindgen!({ path: "../../../wit/contract", world: "contract" });
}

/// A function's name, and its type as [`signature`](crate::signature) writes it.
pub(crate) type Function = (&'static str, &'static str);

/// An interface that guests may import, with its functions.
pub(crate) type Interface = (&'static str, &'static [Function]);

/// The interfaces that an actor may import.
pub(crate) const ACTOR: &[Interface] =
    &[("althing:actor/types@0.1.0", &[]), (actor::NAME, actor::FUNCTIONS)];

/// The interfaces that a contract may import from semantics 2 on.
pub(crate) const CONTRACT_SINCE_2: &[Interface] = &[(capsules::NAME, capsules::FUNCTIONS)];

/// The interfaces that a contract may import from semantics 4 on.
pub(crate) const CONTRACT_SINCE_4: &[Interface] = &[
    (tables::NAME, tables::FUNCTIONS),
    (later::NAME, later::FUNCTIONS),
    (people::NAME, people::FUNCTIONS),
    (steps::NAME, steps::FUNCTIONS),
];

/// The interfaces that a contract may import under every semantics version.
pub(crate) const CONTRACT: &[Interface] = &[
    ("althing:contract/types@0.1.0", &[]),
    (db::NAME, db::FUNCTIONS),
    (context::NAME, context::FUNCTIONS),
    (events::NAME, events::FUNCTIONS),
    (log::NAME, log::FUNCTIONS),
    (crypto::NAME, crypto::FUNCTIONS),
    (programs::NAME, programs::FUNCTIONS),
];

/// Registers all interfaces with the linker. Imports not allowed for a guest's kind are rejected during inspection.
pub(crate) fn define(linker: &mut Linker<State>) -> Result<()> {
    linker.instance("althing:contract/types@0.1.0")?;
    db::define(&mut linker.instance(db::NAME)?)?;
    context::define(&mut linker.instance(context::NAME)?)?;
    events::define(&mut linker.instance(events::NAME)?)?;
    log::define(&mut linker.instance(log::NAME)?)?;
    crypto::define(&mut linker.instance(crypto::NAME)?)?;
    programs::define(&mut linker.instance(programs::NAME)?)?;
    capsules::define(&mut linker.instance(capsules::NAME)?)?;
    tables::define(&mut linker.instance(tables::NAME)?)?;
    later::define(&mut linker.instance(later::NAME)?)?;
    people::define(&mut linker.instance(people::NAME)?)?;
    steps::define(&mut linker.instance(steps::NAME)?)?;
    linker.instance("althing:actor/types@0.1.0")?;
    actor::define(&mut linker.instance(actor::NAME)?)
}

type Bytes = WasmList<u8>;
