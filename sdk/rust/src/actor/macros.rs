//! The macros [`data!`](crate::data) and [`actor!`](crate::actor).

/// Declares the structs and enums for an actor's messages and state, including nested types.
///
/// They derive `Clone`, `Debug`, `PartialEq`, JSON serialisation and a schema. Unknown fields are rejected. Enum
/// variants are named in `snake_case`: `Add { by: u32 }` is `{"add": {"by": 1}}`. serde and schemars attributes work on
/// types, variants and fields.
#[macro_export]
macro_rules! data {
    ($($(#[$meta:meta])* $vis:vis $kind:ident $name:ident $body:tt)*) => {
        $($crate::__data!($kind, { $(#[$meta])* $vis $kind $name $body });)*
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! __data {
    (enum, { $($item:tt)* }) => {
        #[derive(
            Clone, Debug, PartialEq,
            $crate::serde::Serialize, $crate::serde::Deserialize, $crate::schemars::JsonSchema,
        )]
        #[serde(crate = "::althing_sdk::serde", rename_all = "snake_case", deny_unknown_fields)]
        #[schemars(crate = "::althing_sdk::schemars")]
        $($item)*
    };
    (struct, { $($item:tt)* }) => {
        #[derive(
            Clone, Debug, PartialEq,
            $crate::serde::Serialize, $crate::serde::Deserialize, $crate::schemars::JsonSchema,
        )]
        #[serde(crate = "::althing_sdk::serde", deny_unknown_fields)]
        #[schemars(crate = "::althing_sdk::schemars")]
        $($item)*
    };
}

/// Exports an [`Actor`](crate::actor::Actor) from this crate. Use it once, in a `cdylib` crate.
///
/// `actor!(Mine, migrate)` exports its [`MigrateState`](crate::actor::MigrateState) as well.
#[macro_export]
macro_rules! actor {
    ($actor:ty $(, $migrate:ident)?) => {
        #[cfg(target_arch = "wasm32")]
        const _: () = {
            struct Component;
            $crate::__actor!($actor);
            $($crate::__actor_migration!($actor, $migrate);)?
        };
    };
}

/// Generates the exports common to all actors. Used by [`actor!`].
#[doc(hidden)]
#[macro_export]
macro_rules! __actor {
    ($actor:ty) => {
        ::std::thread_local! {
            static INSTANCE: ::std::cell::RefCell<$crate::actor::Instance<$actor>> =
                ::std::default::Default::default();
        }

        impl $crate::bindings::actor::Guest for Component {
            fn init() -> ::std::string::String {
                $crate::actor::guest::or_trap(|| INSTANCE.with_borrow(|instance| instance.init()))
            }

            fn handle(
                msg: ::std::string::String,
                state: ::std::string::String,
            ) -> ::std::string::String {
                $crate::actor::guest::or_trap(|| {
                    INSTANCE.with_borrow_mut(|instance| instance.handle(msg, state))
                })
            }

            fn message_contract(
                msg: ::std::string::String,
                state: ::std::string::String,
            ) -> bool {
                $crate::actor::guest::verdict(|| {
                    INSTANCE.with_borrow_mut(|instance| instance.message_contract(msg, state))
                })
            }

            fn state_contract(state: ::std::string::String) -> bool {
                $crate::actor::guest::verdict(|| {
                    INSTANCE.with_borrow_mut(|instance| instance.state_contract(state))
                })
            }
        }

        impl $crate::bindings::actor::exports::althing::actor::description::Guest for Component {
            fn describe() -> ::std::string::String {
                INSTANCE.with_borrow(|instance| instance.describe())
            }
        }

        $crate::bindings::actor::export!(Component with_types_in $crate::bindings::actor);

        /// Called once at build time by `althing build`.
        #[unsafe(export_name = "althing-prepare")]
        extern "C" fn prepare() {
            $crate::actor::guest::or_trap(|| INSTANCE.with_borrow(|instance| instance.prepare()));
        }
    };
}

/// Generates the `migrate` export. Used by [`actor!`].
#[doc(hidden)]
#[macro_export]
macro_rules! __actor_migration {
    ($actor:ty, migrate) => {
        impl $crate::bindings::actor_migration::exports::althing::actor::migration::Guest
            for Component
        {
            fn migrate(
                state: ::std::string::String,
                from_version: ::std::string::String,
            ) -> ::std::string::String {
                $crate::actor::guest::or_trap(|| {
                    $crate::actor::migrate_text::<$actor>(&state, &from_version)
                })
            }
        }

        $crate::bindings::actor_migration::export!(
            Component with_types_in $crate::bindings::actor_migration
        );
    };
}
