//! Resolves a download address.

use crate::{
    limits::ZIP_FILES_AT_ONCE_MAX,
    selections::Selections,
    ticket::{Target, Ticket},
    zip::{self, Contents},
};
use althing_capsules::{Body, Capsules, Found};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use std::sync::Arc;
use tokio::sync::Semaphore;

/// A node's download service.
pub struct Downloads {
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) selections: Selections,
    /// Limits the total files in active ZIP downloads. Permits are held until each ZIP finishes.
    pub(crate) room: Arc<Semaphore>,
}

/// The content at a download address.
pub enum Download {
    /// One file.
    File {
        /// The file, to be passed to [`Capsules::read`].
        found: Box<Found>,
        /// Whether the caller wants a browser to show the file.
        inline: bool,
    },
    /// A ZIP stream. On failure, it ends with an error and has no central directory.
    Zip(Body),
}

impl Downloads {
    /// Creates the service, without writing state or spawning tasks.
    pub fn new(capsules: &Arc<Capsules>) -> Arc<Self> {
        Arc::new(Self {
            capsules: Arc::clone(capsules),
            selections: Selections::default(),
            room: Arc::new(Semaphore::new(ZIP_FILES_AT_ONCE_MAX)),
        })
    }

    /// Decrypts and validates the ticket in `address`.
    ///
    /// # Errors
    /// `denied` if the ticket is forged or expired.
    pub async fn ticket(&self, address: &str) -> Result<Ticket> {
        let now_us = self.capsules.realm().log_time_us();
        Ticket::read(&self.capsules, address, now_us).await
    }

    /// Opens the download. `context` must belong to the ticket's caller.
    ///
    /// # Errors
    /// `denied`, `not-found`; `conflict` if the file has changed.
    pub async fn open(&self, context: &Context, ticket: &Ticket) -> Result<Download> {
        match &ticket.target {
            Target::File { path, version, raw, inline } => {
                let found = self.capsules.open(context, path, *raw).await?;
                // Media players and `curl -C` resume without preconditions, and would splice two versions of the file.
                if found.version() != *version {
                    return Err(Error::conflict(format!(
                        "file {path}: has changed since this address was made; start the download again"
                    )));
                }
                Ok(Download::File { found: Box::new(found), inline: *inline })
            }
            Target::Zip { folder, selection } => {
                let chosen = selection.map(|id| self.selections.get(id)).transpose()?;
                let contents = Contents::list(self, context, folder, chosen.as_deref()).await?;
                Ok(Download::Zip(zip::stream(Arc::clone(&self.capsules), context, contents)))
            }
        }
    }
}
