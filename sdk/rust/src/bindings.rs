//! The worlds of `wit/`, as wit-bindgen generates them.
//!
//! The code ships with the SDK, because compiling wit-bindgen's macro would be most of each project's first build.
//! `verify/bindings` has the options for each world, and writes the files.

#![allow(missing_docs, unreachable_pub, unsafe_code, clippy::all, clippy::unwrap_used)]

include!("bindings/contract.rs");

/// The world of a contract that exports `migrate` as well. What it imports is the same.
pub mod migrating {
    include!("bindings/migrating.rs");
}

/// The further import of a contract, from semantics 2 on.
pub mod capsules {
    include!("bindings/capsules.rs");
}

/// What the world `described-actor` imports and exports. That world itself imports an interface of types
/// by name: every component made with this crate would import it too, contracts as well.
pub mod actor {
    include!("bindings/actor.rs");
}

/// What an actor exports besides, to take over the states of another version: with the world above it
/// is the world `migrating-actor`, whose own bindings would have macros of the same names.
pub mod actor_migration {
    include!("bindings/actor_migration.rs");
}

/// The world of a plugin that measures, with the optional export `memory`. Its types are those that authors use.
#[cfg(feature = "plugin")]
pub mod plugin {
    include!("bindings/plugin.rs");
}

/// The world of an extension.
#[cfg(feature = "extension")]
pub mod extension {
    include!("bindings/extension.rs");
}

/// The world of a task.
#[cfg(feature = "task")]
pub mod task {
    include!("bindings/task.rs");
}

/// The three functions of WASI for time and sleep. With these imports, extensions and tasks
/// build for the same target as all other guests.
#[cfg(any(feature = "extension", feature = "task"))]
pub mod clocks {
    include!("bindings/clocks.rs");
}
