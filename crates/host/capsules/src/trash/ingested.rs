//! Keeps `ingest` from republishing a file that somebody has moved to a private folder.
//!
//! The next ingest would see the file as missing, and its user may lack access to the private folder. The move is
//! therefore recorded under a hashed key that reveals neither path.

use super::{Fate, Trash};
use crate::record::Record;
use althing_protocol::{Cause, Error, Hash, Result};
use althing_realm::{Freshness, View, kv};
use std::sync::Arc;

/// Metadata field where `ingest` records a file's source machine, folder and original path. Preserved by moves.
pub const INGEST_SOURCE: &str = "ingest-source";

const HIDDEN: &str = "/.althing/nodes/hidden/";

/// Returns the moved-to-private marker key for `record`, or `None` if it was not ingested.
pub(super) fn key(record: &Record) -> Option<String> {
    let source = record.details.metadata.get(INGEST_SOURCE)?;
    // Include the content hash, since scanners may reuse file names.
    let content = record.sent_hash();
    Some(format!("{HIDDEN}{}", Hash::of(format!("{source} {content}").as_bytes())))
}

impl Record {
    /// Whether this file was ingested, and then moved to a private folder. Blocks.
    pub(crate) fn was_hidden(&self, view: &View) -> Result<bool> {
        key(self).map_or(Ok(false), |key| Ok(kv::revision(view, &key)? > 0))
    }

    /// The path from which this trashed record was hidden or deleted. `None` if it was overwritten. Blocks.
    pub(crate) fn tidied_from(&self, view: &View) -> Result<Option<&str>> {
        let Some(origin) = &self.details.origin else { return Ok(None) };
        let is_tidied = match origin.fate {
            Some(Fate::MovedTo(_)) => true,
            Some(Fate::Overwritten) => false,
            // An old record has no fate even if it was overwritten.
            None => kv::revision(view, &origin.path)? == 0,
        };
        Ok(is_tidied.then_some(origin.path.as_str()))
    }
}

impl Trash {
    /// Whether any ingested file was moved to a private folder. Blocks.
    pub(crate) fn has_hidden(view: &View) -> Result<bool> {
        Ok(kv::first(view, HIDDEN, HIDDEN.as_bytes())?.is_some())
    }

    /// Rejects `record` if the same file was ingested earlier and then moved to a private folder.
    pub(crate) async fn refuse_hidden(self: &Arc<Self>, path: &str, record: &Record) -> Result<()> {
        let Some(key) = key(record) else { return Ok(()) };
        // The move may have happened a moment ago, on another node.
        self.fill(Freshness::Linearizable).await?;
        let mark = self.records.inspect(Freshness::Local, move |_, view| kv::get(view, &key));
        if mark.await?.is_none() {
            return Ok(());
        }
        let message = format!(
            "file {path}: was moved to a private folder; to share it again, use `althing file put`"
        );
        Err(Error::conflict(message).because(Cause::PrivateFolder))
    }
}
