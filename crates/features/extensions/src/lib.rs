//! Extensions: guests that act on the realm through its operations, with a key and grants of their own.
//!
//! ```text
//!   any node     operations/ ─> record: versions and settings      signer: key and grants
//!                     │ peer service: trials, journals, logs, lags
//!   each member  supervisor ─> shared_state ─> instance_loop ─> runner ─> instance ─> gate ─> the node's operations ─> acting
//!                  │                   placement,  │ mailbox           `call`, limits, journal          fence, grants
//!                  │                   lease       │
//!                  └─> reader ─> letter ─> queue ──┴─> operations/events: subscribers
//!
//!   manifest, permit    a package's requests, and the grants they resolve to
//!   schedule            firings, which the runner delivers between the queue's events
//!   flood, health       limits on notices and messages; whether a device may rely on an extension
//!   raw                 a core module in place of a component, between instance and gate
//! ```
//!
//! Out of scope: specific operations, HTTP and tokens.

mod acting;
pub mod api;
mod code;
mod extensions;
mod fence;
mod flood;
mod gate;
mod health;
mod instance;
mod instance_loop;
mod instances;
mod jobs;
mod journal;
mod letter;
mod mailbox;
mod manifest;
mod missing;
mod operations;
mod peer_service;
mod permit;
mod placement;
mod problems;
mod program_events;
mod queue;
mod raw;
mod reader;
mod record;
mod runner;
mod schedule;
mod shared_state;
mod shown;
mod signer;
mod supervisor;
mod topic;

pub use api::{EventLogged, EventPage, ExtensionList};
pub use extensions::Extensions;
pub use fence::SWITCH_DEMAND;
pub use health::{Epoch, Health};
pub use instances::InstanceShown;
pub use journal::{Audit, Called, LogLine, Logs};
pub use letter::Published;
pub use manifest::{Limits, Manifest, Placement, Request};
pub use permit::Permit;
pub use queue::Lag;
pub use record::FOLDER;
pub use schedule::Schedule;
pub use shown::{Extension, Granted, RequestShown, State, VersionShown};
pub use signer::extension_of;

/// Global extension limits. Per-extension [`Limits`] come from the manifest.
pub mod limits {
    use std::time::Duration;

    /// Maximum extensions per realm.
    pub const EXTENSIONS_MAX: usize = 1_024;
    /// Size limit for the JSON manifest and for the owner's settings.
    pub const MANIFEST_BYTES_MAX: usize = 16 << 10;
    /// Maximum individual grants that a manifest may request.
    pub const PERMITS_MAX: usize = 100;
    /// Maximum schedules in a manifest.
    pub const SCHEDULES_MAX: usize = 16;
    /// Number of calls kept in each extension's journal.
    pub const JOURNAL_CALLS_MAX: usize = 500;
    /// The timeout for `init`, unless the manifest sets a lower one.
    pub const INIT_MAX: Duration = Duration::from_secs(10);
    /// The timeout for the current event when the owner changes the extension, and for `cleanup`.
    pub const DRAIN_MAX: Duration = Duration::from_secs(5);
    /// Maximum backoff after a failure.
    pub const PAUSE_MAX: Duration = Duration::from_secs(60);
    /// An event is skipped after crashing this many instances.
    pub const CRASHES_MAX: u32 = 3;
}
