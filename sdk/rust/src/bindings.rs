//! The worlds of contracts, actors, drivers and extensions, as generated from `wit/`.

#![allow(missing_docs, unreachable_pub, unsafe_code, clippy::all, clippy::unwrap_used)]

wit_bindgen::generate!({
    path: "wit/contract",
    world: "contract",
    pub_export_macro: true,
    default_bindings_module: "althing_sdk::bindings",
});

/// The world of a contract that exports `migrate` as well. What it imports is the same.
pub mod migrating {
    wit_bindgen::generate!({
        path: "wit/contract",
        world: "migrating-contract",
        pub_export_macro: true,
        default_bindings_module: "althing_sdk::bindings::migrating",
        with: {
            "althing:contract/types@0.1.0": crate::bindings::althing::contract::types,
            "althing:contract/db@0.1.0": crate::bindings::althing::contract::db,
            "althing:contract/context@0.1.0": crate::bindings::althing::contract::context,
            "althing:contract/events@0.1.0": crate::bindings::althing::contract::events,
            "althing:contract/log@0.1.0": crate::bindings::althing::contract::log,
            "althing:contract/crypto@0.1.0": crate::bindings::althing::contract::crypto,
            "althing:contract/programs@0.1.0": crate::bindings::althing::contract::programs,
            "althing:contract/migration@0.1.0": generate,
        },
    });
}

/// The further import of a contract, from semantics 2 on.
pub mod capsules {
    wit_bindgen::generate!({
        path: "wit/contract",
        inline: "
            package althing:sdk;

            world capsules {
                import althing:contract/capsules@0.1.0;
            }
        ",
        world: "althing:sdk/capsules",
        with: {
            "althing:contract/types@0.1.0": crate::bindings::althing::contract::types,
            "althing:contract/capsules@0.1.0": generate,
        },
    });
}

/// What the world `described-actor` imports and exports. That world itself imports an interface of types
/// by name: every component made with this crate would import it too, contracts as well.
pub mod actor {
    wit_bindgen::generate!({
        path: "wit/actor",
        inline: "
            package althing:sdk;

            world actor {
                import althing:actor/host@0.1.0;
                export init: func() -> string;
                export handle: func(msg: string, state: string) -> string;
                export message-contract: func(msg: string, state: string) -> bool;
                export state-contract: func(state: string) -> bool;
                export althing:actor/description@0.1.0;
            }
        ",
        world: "althing:sdk/actor",
        pub_export_macro: true,
        default_bindings_module: "althing_sdk::bindings::actor",
        generate_all,
    });
}

/// What an actor exports besides, to take over the states of another version: with the world above it
/// is the world `migrating-actor`, whose own bindings would have macros of the same names.
pub mod actor_migration {
    wit_bindgen::generate!({
        path: "wit/actor",
        inline: "
            package althing:sdk;

            world actor-migration {
                export althing:actor/migration@0.1.0;
            }
        ",
        world: "althing:sdk/actor-migration",
        pub_export_macro: true,
        default_bindings_module: "althing_sdk::bindings::actor_migration",
        with: {
            "althing:actor/types@0.1.0": generate,
            "althing:actor/migration@0.1.0": generate,
        },
    });
}

/// The world of a plugin that measures, with the optional export `memory`. Its types are those that authors use.
#[cfg(feature = "plugin")]
pub mod plugin {
    wit_bindgen::generate!({
        path: "wit/driver",
        inline: "
            package althing:sdk;

            world driver {
                include althing:driver/driver-plugin@0.1.0;
                export althing:driver/memory@0.1.0;
            }
        ",
        world: "althing:sdk/driver",
        pub_export_macro: true,
        default_bindings_module: "althing_sdk::bindings::plugin",
        with: {
            "althing:driver/types@0.1.0": crate::plugin,
            "althing:driver/i2c@0.1.0/step": crate::plugin::i2c::Step,
            "althing:driver/gpio@0.1.0/edge": crate::plugin::gpio::Edge,
            "althing:driver/gpio@0.1.0/climate": crate::plugin::gpio::Climate,
            "althing:driver/system@0.1.0/memory-use": crate::plugin::system::MemoryUse,
            "althing:driver/log@0.1.0/level": crate::log::Level,
        },
        generate_all,
    });
}

/// The world of an extension.
#[cfg(feature = "extension")]
pub mod extension {
    wit_bindgen::generate!({
        path: "wit/extension",
        world: "extension",
        pub_export_macro: true,
        default_bindings_module: "althing_sdk::bindings::extension",
        with: {
            "althing:extension/host@1.0.0/level": crate::log::Level,
            "althing:extension/events@1.0.0/progress": crate::extension::Progress,
        },
        generate_all,
    });
}

/// The world of a task.
#[cfg(feature = "task")]
pub mod task {
    wit_bindgen::generate!({
        path: "wit/task",
        world: "task",
        pub_export_macro: true,
        default_bindings_module: "althing_sdk::bindings::task",
        with: { "althing:task/host@1.0.0/failure": crate::task::Failure },
        generate_all,
    });
}

/// The three functions of WASI for time and sleep. With these imports, extensions and tasks
/// build for the same target as all other guests.
#[cfg(any(feature = "extension", feature = "task"))]
pub mod clocks {
    wit_bindgen::generate!({
        path: [],
        inline: "
            package althing:sdk-clocks;

            world clocks {
                import wasi:clocks/monotonic-clock@0.2.0;
                import wasi:clocks/wall-clock@0.2.0;
            }

            package wasi:io@0.2.0 {
                interface poll {
                    resource pollable { block: func(); }
                }
            }

            package wasi:clocks@0.2.0 {
                interface monotonic-clock {
                    use wasi:io/poll@0.2.0.{pollable};
                    subscribe-duration: func(when: u64) -> pollable;
                }

                interface wall-clock {
                    record datetime { seconds: u64, nanoseconds: u32 }
                    now: func() -> datetime;
                }
            }
        ",
        generate_all,
    });
}
