//! The binding files, and the wit-bindgen options for each.

/// One generated file.
pub(crate) struct Bindings {
    /// Output path, relative to the repository root.
    pub(crate) file: &'static str,
    /// Source directory under `wit/`.
    pub(crate) folder: Option<&'static str>,
    /// An inline package, for a world that is not in `wit/`.
    pub(crate) inline: Option<&'static str>,
    pub(crate) world: &'static str,
    pub(crate) exporter: Exporter,
    /// Maps interfaces and types to existing Rust paths in the SDK. All others are generated.
    pub(crate) with: &'static [(&'static str, &'static str)],
}

/// Which crate invokes the bindings' `export!` macro.
#[derive(Clone, Copy)]
pub(crate) enum Exporter {
    /// The crate that contains the bindings, or none at all.
    Own,
    /// A guest crate, which accesses the bindings through the given SDK module.
    Guest(&'static str),
}

const CONTRACT_TYPES: (&str, &str) =
    ("althing:contract/types@0.1.0", "crate::bindings::althing::contract::types");

pub(crate) const ALL: [Bindings; 13] = [
    Bindings {
        file: "sdk/rust/src/bindings/contract.rs",
        folder: Some("contract"),
        inline: None,
        world: "contract",
        exporter: Exporter::Guest("althing_sdk::bindings"),
        with: &[],
    },
    Bindings {
        file: "sdk/rust/src/bindings/migrating.rs",
        folder: Some("contract"),
        inline: None,
        world: "migrating-contract",
        exporter: Exporter::Guest("althing_sdk::bindings::migrating"),
        with: &[
            CONTRACT_TYPES,
            ("althing:contract/db@0.1.0", "crate::bindings::althing::contract::db"),
            ("althing:contract/context@0.1.0", "crate::bindings::althing::contract::context"),
            ("althing:contract/events@0.1.0", "crate::bindings::althing::contract::events"),
            ("althing:contract/log@0.1.0", "crate::bindings::althing::contract::log"),
            ("althing:contract/crypto@0.1.0", "crate::bindings::althing::contract::crypto"),
            ("althing:contract/programs@0.1.0", "crate::bindings::althing::contract::programs"),
        ],
    },
    Bindings {
        file: "sdk/rust/src/bindings/optional.rs",
        folder: Some("contract"),
        inline: Some(
            "
            package althing:sdk;

            world optional {
                import althing:contract/capsules@0.1.0;
                import althing:contract/later@0.1.0;
                import althing:contract/people@0.1.0;
                import althing:contract/steps@0.1.0;
                import althing:contract/tables@0.1.0;
            }
        ",
        ),
        world: "althing:sdk/optional",
        exporter: Exporter::Own,
        with: &[CONTRACT_TYPES],
    },
    Bindings {
        file: "sdk/rust/src/bindings/actor.rs",
        folder: Some("actor"),
        inline: Some(
            "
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
        ),
        world: "althing:sdk/actor",
        exporter: Exporter::Guest("althing_sdk::bindings::actor"),
        with: &[],
    },
    Bindings {
        file: "sdk/rust/src/bindings/actor_migration.rs",
        folder: Some("actor"),
        inline: Some(
            "
            package althing:sdk;

            world actor-migration {
                export althing:actor/migration@0.1.0;
            }
        ",
        ),
        world: "althing:sdk/actor-migration",
        exporter: Exporter::Guest("althing_sdk::bindings::actor_migration"),
        with: &[],
    },
    Bindings {
        file: "sdk/rust/src/bindings/plugin.rs",
        folder: Some("driver"),
        inline: Some(
            "
            package althing:sdk;

            world driver {
                include althing:driver/driver-plugin@0.1.0;
                export althing:driver/memory@0.1.0;
            }
        ",
        ),
        world: "althing:sdk/driver",
        exporter: Exporter::Guest("althing_sdk::bindings::plugin"),
        with: &[
            ("althing:driver/types@0.1.0", "crate::plugin"),
            ("althing:driver/i2c@0.1.0/step", "crate::plugin::i2c::Step"),
            ("althing:driver/gpio@0.1.0/edge", "crate::plugin::gpio::Edge"),
            ("althing:driver/gpio@0.1.0/climate", "crate::plugin::gpio::Climate"),
            ("althing:driver/system@0.1.0/memory-use", "crate::plugin::system::MemoryUse"),
            ("althing:driver/log@0.1.0/level", "crate::log::Level"),
        ],
    },
    Bindings {
        file: "sdk/rust/src/bindings/extension.rs",
        folder: Some("extension"),
        inline: None,
        world: "extension",
        exporter: Exporter::Guest("althing_sdk::bindings::extension"),
        with: &[
            ("althing:extension/host@1.0.0/level", "crate::log::Level"),
            ("althing:extension/events@1.0.0/progress", "crate::extension::Progress"),
        ],
    },
    Bindings {
        file: "sdk/rust/src/bindings/requests.rs",
        folder: Some("extension"),
        inline: Some(
            "
            package althing:sdk;

            world requests {
                export althing:extension/requests@1.0.0;
            }
        ",
        ),
        world: "althing:sdk/requests",
        exporter: Exporter::Guest("althing_sdk::bindings::requests"),
        with: &[],
    },
    Bindings {
        file: "sdk/rust/src/bindings/task.rs",
        folder: Some("task"),
        inline: None,
        world: "task",
        exporter: Exporter::Guest("althing_sdk::bindings::task"),
        with: &[("althing:task/host@1.0.0/failure", "crate::task::Failure")],
    },
    Bindings {
        file: "sdk/rust/src/bindings/clocks.rs",
        folder: None,
        inline: Some(
            "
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
        ),
        world: "clocks",
        exporter: Exporter::Own,
        with: &[],
    },
    Bindings {
        file: "sdk/rust/src/bindings/placement.rs",
        folder: Some("placement"),
        inline: None,
        world: "placement",
        exporter: Exporter::Guest("althing_sdk::placement::guest"),
        with: &[],
    },
    Bindings {
        file: "packages/extensions/probe/src/bindings.rs",
        folder: Some("extension"),
        inline: None,
        world: "extension",
        exporter: Exporter::Own,
        with: &[],
    },
    Bindings {
        file: "packages/transforms/rotate/src/bindings.rs",
        folder: Some("transform"),
        inline: None,
        world: "transform",
        exporter: Exporter::Own,
        with: &[],
    },
];
