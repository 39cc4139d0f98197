//! Apps: extensions that answer HTTP requests.
//!
//! ```text
//!   serve ─> served ─> files, outage, pool
//!     └─> places ─> workers ─> exchange ─> handler ─> state ─> keyvalue, config, logging, outgoing, output, host calls
//!                                 └─ bodies, fault      ^
//!   runner ─> resident ─────────────────────────────────┘
//!
//!   link                 what an app may import, and must export
//!   settings, visitors   `[http]` of the manifest, and the grants that it leads to
//!   devices              when a request may move a device
//! ```
//!
//! Out of scope: host names, sign-in and the secrets of webhooks.

mod backlog;
mod bodies;
mod config;
pub(crate) mod devices;
mod exchange;
mod fault;
pub(crate) mod files;
mod handler;
pub(crate) mod keyvalue;
pub(crate) mod link;
mod logging;
mod memory;
pub(crate) mod outage;
mod outgoing;
mod output;
pub(crate) mod places;
pub(crate) mod pool;
pub(crate) mod resident;
mod serve;
pub(crate) mod served;
pub(crate) mod settings;
mod state;
pub(crate) mod visitors;
mod workers;

use crate::{Http, record::Record};
use althing_protocol::PublicKey;
use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;

/// The body of a request or a response.
pub type HttpBody = UnsyncBoxBody<Bytes, Box<dyn std::error::Error + Send + Sync>>;

/// An extension whose active version has `[http]`.
#[derive(Clone, Debug, PartialEq)]
pub struct App {
    /// The name of the extension.
    pub name: String,
    /// The description in its manifest.
    pub description: String,
    /// The `[http]` table of its manifest.
    pub http: Http,
    /// Whether it is an application, whose contract has the same name.
    pub has_contract: bool,
    /// Changes when the extension is removed and installed again.
    pub installation: u64,
    /// Whether its owner has disabled it.
    pub is_disabled: bool,
}

impl Record {
    pub(crate) fn is_app(&self) -> bool {
        self.http().is_some()
    }
}

impl App {
    pub(crate) fn of(record: &Record) -> Option<Self> {
        let manifest = &record.active.as_ref()?.manifest;
        Some(Self {
            http: manifest.http.clone()?,
            name: manifest.name.clone(),
            description: manifest.description.clone(),
            has_contract: record.has_contract(),
            installation: record.created,
            is_disabled: record.is_disabled,
        })
    }
}

/// Who sent a request. The caller has already checked that they may.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Sender {
    /// A person who is signed in.
    Visitor {
        /// The id by which the app tells people apart.
        id: String,
        /// What the person is called. It can change.
        name: String,
        /// The person's key, which the app never sees.
        key: PublicKey,
    },
    /// The holder of a webhook's secret.
    Webhook {
        /// The label of that secret.
        label: String,
    },
}
