//! Extensions: guests that act on a realm through its operations, with grants of their own.
//!
//! By default, one instance runs on the leader. It keeps its fields between events, but the host may replace it, so
//! store persistent data in the realm.
//!
//! ```
//! use althing_sdk::{extension, extension::*};
//! use serde_json::json;
//!
//! /// Notes the last writer of each file.
//! struct Byline;
//!
//! impl Extension for Byline {
//!     fn init(_: &Client) -> Result<Self> {
//!         Ok(Self)
//!     }
//!
//!     fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
//!         if let Event::Entry(Change { kind: ChangeKind::Written, path, writer, .. }) = event {
//!             client.update_metadata(path, "byline", &json!({"writer": writer})).optional()?;
//!         }
//!         Ok(Progress::Done)
//!     }
//! }
//!
//! extension!(Byline);
//!
//! // The same code runs natively, against a tree in memory:
//! let host = testing::MockHost::new();
//! let mut byline = host.start::<Byline>()?;
//! host.owner().put_capsule("/a.txt", b"hello")?;
//! host.settle(&mut byline)?;
//! assert_eq!(host.owner().get_entry("/a.txt")?.metadata["byline"]["writer"], testing::OWNER);
//! # Ok::<(), Error>(())
//! ```
//!
//! The crate must be a `cdylib` and enable this SDK's `extension` feature. Panics and output from the
//! [`log`](crate::log) macros appear in `althing extension logs`.

mod bytes;
mod client;
mod config;
mod event;
#[cfg(target_arch = "wasm32")]
#[doc(hidden)]
pub mod guest;
mod household;
mod job;
mod mail;
#[rustfmt::skip]
pub mod ops;
mod shortcuts;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;
pub mod web;

pub use crate::{Error, Kind, Result};
pub use bytes::TakesBytes;
pub use client::{Client, Host, Operation, Optional};
pub use config::{Config, Limits};
pub use event::{Change, ChangeKind, Event, Progress};
pub use household::{Firing, Reading};
pub use job::Job;
pub use mail::{MailSource, extract_pdf};
pub use ops::{Entry, EntryPage, OcrOutput, Published};
pub use serde_json;
pub use shortcuts::{CreateEntryInput, OcrOptions};
pub use uuid::Uuid;

/// The lifecycle of an extension instance.
pub trait Extension: Sized {
    /// Creates the instance. Must finish within 10 seconds. During a reload, the old instance is still running.
    ///
    /// # Errors
    /// An error aborts the install or reload, leaving the old version active.
    fn init(client: &Client) -> Result<Self>;

    /// Handles an event matching the manifest's `events` or `topics`. Events are delivered in order, at least once.
    ///
    /// # Errors
    /// After an error, the host redelivers the event after a pause, and later events wait. So only return errors that
    /// may be temporary, like a missing grant.
    fn on_event(&mut self, _client: &Client, _event: Event) -> Result<Progress> {
        Ok(Progress::Done)
    }

    /// Handles a firing of one of the manifest's `schedules`.
    ///
    /// # Errors
    /// As for [`on_event`](Self::on_event).
    fn on_schedule(&mut self, _client: &Client, _firing: Firing) -> Result<Progress> {
        Ok(Progress::Done)
    }

    /// Handles a measurement in one of the manifest's `readings`.
    ///
    /// # Errors
    /// As for [`on_event`](Self::on_event).
    fn on_reading(&mut self, _client: &Client, _reading: Reading) -> Result<Progress> {
        Ok(Progress::Done)
    }

    /// Runs a job, and returns its result. Jobs get instances of their own, beside the one for events.
    ///
    /// # Errors
    /// An error ends this attempt. The job is tried again after a pause, and other jobs go on.
    fn on_job(&mut self, _client: &Client, job: Job) -> Result<serde_json::Value> {
        Err(format!("job type {}: the extension has no `on_job`", job.job_type).into())
    }

    /// Runs on graceful shutdown.
    fn cleanup(self, _client: &Client) {}
}

/// Runs the event's handler. Authors may match [`Event`] exhaustively, so it cannot gain variants.
fn deliver(extension: &mut impl Extension, client: &Client, event: Event) -> Result<Progress> {
    match event {
        Event::Other { topic, payload } if topic == Firing::TOPIC => {
            extension.on_schedule(client, serde_json::from_str(&payload)?)
        }
        Event::Other { topic, payload } if topic == Reading::TOPIC => {
            extension.on_reading(client, serde_json::from_str(&payload)?)
        }
        Event::Other { topic, payload } if topic == Job::TOPIC => {
            let result = extension.on_job(client, serde_json::from_str(&payload)?)?;
            client
                .call(Job::ANSWER, &serde_json::json!({ "value": result }))
                .map(|()| Progress::Done)
        }
        event => extension.on_event(client, event),
    }
}

/// Exports an [`Extension`] from this crate. Use it once per crate.
#[macro_export]
macro_rules! extension {
    ($extension:ty) => {
        // Native builds export nothing, so reference the type to avoid a dead code warning.
        const _: fn(&$crate::extension::Client) -> $crate::Result<$extension> =
            <$extension as $crate::extension::Extension>::init;

        #[cfg(target_arch = "wasm32")]
        const _: () = {
            type __Exports = $crate::extension::guest::Exports<$extension>;
            $crate::bindings::extension::export!(__Exports with_types_in $crate::bindings::extension);
        };
    };
}
