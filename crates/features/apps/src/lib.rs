//! Decides which web requests reach an app: those of signed-in visitors, and webhooks with a secret.
//!
//! ```text
//!   an app's host ───> hosts ─> visit/   ticket, cookie, grant, Origin ─┐
//!                                                                       ├─> relay ─> `Extensions::serve`
//!   /hooks/NAME/SECRET/PATH ──> hook/    secret, listed paths ──────────┘
//! ```
//!
//! `visit/routes` passes a screen's calls and files to the node's [`Gateway`] instead, and `devices` has the keys that
//! sign those calls.
//!
//! Out of scope: listeners, tokens, certificates, and running the app.

pub mod api;
mod apps;
mod cache;
mod devices;
mod gateway;
mod hook;
mod hosts;
mod operations;
mod relay;
mod visit;

pub use apps::Apps;
pub use gateway::{ContractRoute, Gateway};
pub use hook::{HOOKS, Transport, store::PREFIX as HOOK_RECORDS};
pub use hosts::{AppHost, ConfiguredName, Site};
pub use visit::error_page;

/// The limits on sign-ins and webhooks.
pub mod limits {
    use std::time::Duration;

    /// How long a sign-in address works.
    pub const TICKET_LIFE_S: u64 = 60;
    /// How long a cookie works. The page then signs the browser in again.
    pub const SESSION_LIFE_S: u64 = 30 * 24 * 3_600;
    /// Maximum sessions per token, and likewise unused tickets. A new one replaces the oldest.
    pub const PASSES_MAX: usize = 64;
    /// Maximum length of the path and query that a sign-in leads to.
    pub const PATH_BYTES_MAX: usize = 2_048;
    /// Maximum webhooks per app.
    pub const HOOKS_MAX: usize = 64;
    /// Maximum requests per node whose cookie or secret is being checked.
    pub const CHECKS_MAX: usize = 1_024;
    /// How often a request in progress has its sender's access confirmed by a majority.
    pub const RECHECK_INTERVAL: Duration = Duration::from_secs(1);
}
