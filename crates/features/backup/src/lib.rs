//! Backups of a realm.
//!
//! ```text
//!   take       a running node writes its contents as streams      unpack     a stopped node gets them back
//!   streams    the names and the order of the streams             files      the machine's settings and secrets
//!   archive/   stream storage: a file, a folder, a bucket         schedule/  backups by the clock, retention
//!   recovery   the key that opens backups                         operation  `action:backup.take.v1`
//!   extract    single capsules come back as bytes                 heartbeat  a webhook hears of good backups
//!   clear      the places that hold unencrypted backups
//! ```
//!
//! Out of scope: HTTP, tokens and node settings.

pub mod api;
pub mod archive;
mod clear;
mod extract;
pub mod files;
mod heartbeat;
mod operation;
pub mod recovery;
pub mod schedule;
mod streams;
mod take;
mod unpack;

pub use extract::Extraction;
pub use take::{Backups, Request, Taken};
pub use unpack::{Source, Unpacked};
