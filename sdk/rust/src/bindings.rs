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

/// An additional import for contracts, available since semantics 2.
pub mod capsules {
    include!("bindings/capsules.rs");
}

/// The imports and exports of the world `described-actor`. That world is not used directly, because it imports a types
/// interface by name, which every component built with this crate would then import, even contracts.
pub mod actor {
    include!("bindings/actor.rs");
}

/// The extra export for state migration. Together with the world above it forms `migrating-actor`, whose own bindings
/// would define conflicting macros.
pub mod actor_migration {
    include!("bindings/actor_migration.rs");
}

/// The driver world, with the optional export `memory`. It uses the SDK's public types.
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
