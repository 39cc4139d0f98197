//! Extensions: guests that act on the realm through its operations, with a key and grants of their own.
//!
//! ```text
//!   any node     operations/ ─> record: versions and settings      signer: key and grants
//!                     │ peer service: trials, journals, logs, lags
//!   each member  supervisor ─> shared_state ─> instance_loop ─> runner ─> instance ─> gate ─> host_calls ─> operations ─> acting
//!                  │                   placement,  │ mailbox           `call`, limits, journal          fence, grants
//!                  │                   lease       │
//!                  └─> reader ─> letter ─> queue ──┴─> operations/events: subscribers
//!
//!   manifest, permit    a package's requests, and the grants they resolve to
//!   schedule            firings, which the runner delivers between the queue's events
//!   worker              the jobs that an extension runs, in instances beside the runner's
//!   flood, health       limits on notices and messages; whether a device may rely on an extension
//!   raw                 a core module in place of a component, between instance and gate
//!   http/               apps: a fresh instance for each request, on any member
//!   application/        the contract and the tasks that an app may bring, and that change with it
//! ```
//!
//! Out of scope: specific operations, listeners and tokens.

mod acting;
pub mod api;
mod application;
mod code;
mod extensions;
mod fence;
mod flood;
mod gate;
mod health;
mod host_calls;
mod http;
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
mod section;
mod shared_state;
mod shown;
mod signer;
mod supervisor;
mod topic;
mod worker;

pub use self::http::{
    App, HttpBody, Sender,
    files::StaticFiles,
    link::provides_import,
    settings::{Http, uploads_folder},
    visitors::{follower_mark, visit_copies},
};
pub use althing_protocol::grant::visit_grant;
pub use api::{EventLogged, EventPage, ExtensionList};
pub use application::{
    Contract,
    parts::{Parts, Task},
};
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

    /// Requests that one visitor or webhook may have in progress at one app, on each member.
    pub const SENDER_REQUESTS_MAX: usize = 64;
    /// Further requests of that sender that may wait for a place.
    pub const SENDER_QUEUE_MAX: usize = 256;
    /// Requests in progress for one app, on each member.
    pub const APP_REQUESTS_MAX: usize = 96;
    /// Requests in progress for all apps, on each member.
    pub const NODE_REQUESTS_MAX: usize = 256;
    /// How long a request waits for a place.
    pub const QUEUE_WAIT_MAX: Duration = Duration::from_secs(5);
    /// How long an app may take to begin its response, counted from the last piece of the request that it read.
    pub const ANSWER_WAIT_MAX: Duration = Duration::from_secs(30);
    /// How long an app waits for the next piece of a request's body.
    pub const BODY_PAUSE_MAX: Duration = Duration::from_secs(20);
    /// How long an instance keeps running after its sender has left.
    pub const ABANDONED_MAX: Duration = Duration::from_secs(2);
    /// How long after its arrival a request may command a device.
    pub const DEVICE_REQUEST_AGE_MAX: Duration = Duration::from_secs(10);
    /// Maximum size of a request's body for `wasi:http`. For `on-request`, the limit is `payload_bytes_max`.
    pub const STREAMED_BODY_BYTES_MAX: u64 = 64 << 20;
    /// Maximum size of a set of headers that an app creates.
    pub const HEADER_BYTES_MAX: usize = 64 << 10;
    /// Streams, headers and other host resources that an app's instance may hold.
    pub const APP_HANDLES_MAX: usize = 512;
    /// An app's requests together may grow their memories by this many times `memory_bytes_max`.
    pub const APP_GROWTH_FACTOR: usize = 8;
    /// Threads for the requests of one app.
    pub const APP_THREADS_MAX: usize = 8;
}
