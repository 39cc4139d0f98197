//! Write contracts and actors for Althing in Rust. This page covers contracts. See [`mod@actor`] for actors and
//! [`plugin`] for sensor drivers. The `extension` and `task` features add modules for extensions and job tasks.
//!
//! A contract is a type with two functions: one runs instructions, the other answers queries. Its
//! messages are enums; a variant is a method, its fields are the arguments (JSON on the wire).
//!
//! ```
//! use althing_sdk::{Contract, Reply, Result, contract, db, methods, reply};
//!
//! methods! {
//!     /// Instructions.
//!     pub enum Call {
//!         /// Greets `name` once more.
//!         Greet { name: String },
//!     }
//! }
//!
//! methods! {
//!     /// Queries.
//!     pub enum Query {
//!         /// How often `name` was greeted.
//!         Count { name: String },
//!     }
//! }
//!
//! struct Greeter;
//!
//! impl Contract for Greeter {
//!     type Call = Call;
//!     type Query = Query;
//!
//!     fn apply(call: Call) -> Result<Reply> {
//!         let Call::Greet { name } = call;
//!         let count = db::get_json::<u64>(&name)?.unwrap_or(0) + 1;
//!         db::put_json(&name, &count)?;
//!         reply(format!("hello, {name}"))
//!     }
//!
//!     fn query(query: Query) -> Result<Reply> {
//!         let Query::Count { name } = query;
//!         reply(db::get_json::<u64>(&name)?.unwrap_or(0))
//!     }
//! }
//!
//! contract!(Greeter);
//!
//! // The same code runs natively, against a keyspace in memory:
//! use althing_sdk::testing::Realm;
//! let mut realm = Realm::new();
//! realm.apply::<Greeter>("greet", r#"{"name":"Ada"}"#).unwrap();
//! assert_eq!(realm.query::<Greeter>("count", r#"{"name":"Ada"}"#).unwrap(), 1);
//! ```
//!
//! **Guarantees.** Each call gets a fresh instance: `static`s are reset, and only [`db`] and [`tables`] persist. An error or panic
//! rolls back the call's writes and events. A panic also costs the whole fuel limit, and its message goes to the log
//! (`althing program logs PROGRAM`).
//!
//! **Restrictions.** There is no network and there are no threads. Time comes only from [`context::timestamp_us`],
//! randomness from [`context::seed`], and files from [`capsules`]. A hash map's iteration order is the same on every
//! node, but arbitrary, so use a `BTreeMap` where order matters.

pub mod actor;
#[cfg(target_arch = "wasm32")]
#[doc(hidden)]
pub mod bindings;
pub mod capsules;
#[cfg(any(target_arch = "wasm32", test))]
mod compare;
pub mod context;
pub mod crypto;
pub mod db;
mod error;
pub mod events;
#[cfg(feature = "extension")]
pub mod extension;
mod host;
pub mod later;
pub mod log;
#[cfg(target_arch = "wasm32")]
mod memory;
mod message;
pub mod migration;
#[cfg(target_arch = "wasm32")]
mod panics;
pub mod people;
#[cfg(any(feature = "placement", not(target_arch = "wasm32")))]
pub mod placement;
#[cfg(any(feature = "plugin", not(target_arch = "wasm32")))]
pub mod plugin;
pub mod programs;
#[doc(hidden)]
pub mod schema;
#[doc(hidden)]
pub mod source;
pub mod tables;
#[cfg(any(feature = "task", not(target_arch = "wasm32")))]
pub mod task;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;
pub mod transform;

pub use actor::{Actor, MigrateState};
pub use error::{Error, Kind, Result};
pub use message::{Reply, reply};
pub use {schemars, serde, serde_json};

/// A replicated program.
pub trait Contract {
    /// The instruction enum, declared with [`methods!`].
    type Call: serde::de::DeserializeOwned;
    /// The query enum, declared with [`methods!`].
    type Query: serde::de::DeserializeOwned;

    /// The contract's [tables].
    const TABLES: &'static [tables::Declaration] = &[];

    /// Runs an instruction. An error undoes everything the call did, and its text becomes the
    /// outcome.
    ///
    /// # Errors
    /// If the contract rejects the call.
    fn apply(call: Self::Call) -> Result<Reply>;

    /// Answers a query. Writing or emitting events fails with `denied`.
    ///
    /// # Errors
    /// If the contract rejects the query.
    fn query(query: Self::Query) -> Result<Reply>;

    /// Runs what the contract has scheduled for [later]. No outside caller reaches this.
    ///
    /// # Errors
    /// An error undoes the call, and it is repeated after a pause.
    fn scheduled(_due: later::Due) -> Result<()> {
        Err(Error::new("the contract schedules work; implement `Contract::scheduled`"))
    }
}

/// Declares an enum of methods. Each variant is a method, named in `snake_case`, and its fields are the arguments.
/// Unknown methods, unknown fields and missing fields are rejected with an error that names them.
///
/// Serde attributes work on variants and fields: `#[serde(default)]` makes an argument optional. Nested structs should
/// have their own `#[serde(deny_unknown_fields)]`.
///
/// `althing describe` shows the methods, their arguments and their documentation to users.
#[macro_export]
macro_rules! methods {
    ($(#[$($meta:tt)*])* $vis:vis enum $name:ident { $($variants:tt)* }) => {
        $(#[$($meta)*])*
        #[derive(Debug, $crate::serde::Deserialize)]
        #[serde(crate = "::althing_sdk::serde", rename_all = "snake_case", deny_unknown_fields)]
        $vis enum $name { $($variants)* }

        $crate::__source!(
            $name { $(#[$($meta)*])* enum $name { $($variants)* } } {} $(#[$($meta)*])*
        );
    };
}

/// A contract that migrates its data when it replaces another version.
pub trait Migrate {
    /// Runs once when this version replaces another, to convert the data in [`db`] to this version's format.
    /// `from_version` comes from the replaced version's manifest. From semantics 3,
    /// this runs once for each change of version. Before that, a rollback also calls it on the restored version.
    ///
    /// An error rolls everything back, and the previous version stays active. A migration may query other [`programs`],
    /// but not call them. With [`migration`], it goes on in steps.
    ///
    /// # Errors
    /// If the data cannot be migrated from that version.
    fn migrate(from_version: &str) -> Result<()>;
}

/// Exports a [`Contract`] from this crate. Use it once, in a `cdylib` crate.
///
/// `contract!(Mine, migrate)` exports its [`Migrate`] as well.
#[macro_export]
macro_rules! contract {
    ($contract:ty) => {
        #[cfg(target_arch = "wasm32")]
        const _: () = {
            struct Component;
            $crate::__guest!($contract, $crate::bindings);
    $crate::bindings::export!(Component with_types_in $crate::bindings);
        };
    };
    ($contract:ty, migrate) => {
        #[cfg(target_arch = "wasm32")]
        const _: () = {
            struct Component;
            $crate::__guest!($contract, $crate::bindings::migrating);

            impl $crate::bindings::migrating::exports::althing::contract::migration::Guest
                for Component
            {
                fn migrate(
                    from_version: ::std::string::String,
                ) -> ::std::result::Result<(), ::std::string::String> {
                    $crate::__migrate::<$contract>(&from_version)
                }
            }

            $crate::bindings::migrating::export!(
                Component with_types_in $crate::bindings::migrating
            );
        };
    };
}

/// Generates the exports common to all contracts. Used by [`contract!`].
#[doc(hidden)]
#[macro_export]
macro_rules! __guest {
    ($contract:ty, $($world:tt)*) => {
        $crate::__sources!($contract);

        impl $($world)*::Guest for Component {
            fn apply(
                method: ::std::string::String,
                args: ::std::vec::Vec<u8>,
            ) -> ::std::result::Result<::std::vec::Vec<u8>, ::std::string::String> {
                $crate::__apply::<$contract>(&method, &args)
            }

            fn query(
                method: ::std::string::String,
                args: ::std::vec::Vec<u8>,
            ) -> ::std::result::Result<::std::vec::Vec<u8>, ::std::string::String> {
                $crate::__query::<$contract>(&method, &args)
            }
        }
    };
}

/// Implements the `apply` export for [`contract!`].
#[doc(hidden)]
pub fn __apply<C: Contract>(method: &str, args: &[u8]) -> Result<Vec<u8>, String> {
    host::enter_contract();
    let reply = match method.starts_with(later::PREFIX) {
        true => later::Due::decode(method, args).and_then(C::scheduled).and_then(reply),
        false => message::decode(method, args).and_then(C::apply),
    };
    reply.map(Reply::into_bytes).map_err(Error::into_outcome)
}

/// Implements the `query` export for [`contract!`].
#[doc(hidden)]
pub fn __query<C: Contract>(method: &str, args: &[u8]) -> Result<Vec<u8>, String> {
    host::enter_contract();
    let reply = match method {
        tables::DECLARATIONS => {
            reply(Vec::from_iter(C::TABLES.iter().map(|table| table.to_json())))
        }
        _ => message::decode(method, args).and_then(C::query),
    };
    reply.map(Reply::into_bytes).map_err(Error::into_outcome)
}

/// Implements the `migrate` export for [`contract!`].
#[doc(hidden)]
pub fn __migrate<C: Migrate>(from_version: &str) -> Result<(), String> {
    host::enter_contract();
    C::migrate(from_version).map_err(Error::into_text)
}
