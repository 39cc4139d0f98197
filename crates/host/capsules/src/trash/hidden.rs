//! Keeps `ingest` from republishing a file that somebody has moved to a private folder.
//!
//! To the next ingest, that file is simply missing, and its user may not look into the private folder. So the nodes
//! remember the move, in a key that reveals neither path.

use super::Trash;
use crate::record::Record;
use althing_protocol::{Cause, Error, Hash, Result};
use althing_realm::{Freshness, kv};
use std::sync::Arc;

/// The metadata in which `ingest` identifies a file's machine, folder and first path. Moves keep it.
pub const INGEST_SOURCE: &str = "ingest-source";

const HIDDEN: &str = "/.althing/nodes/hidden/";

/// The key that marks `record` as hidden. None unless `ingest` has put it.
pub(super) fn key(record: &Record) -> Option<String> {
    let details = &record.details;
    let source = details.metadata.get(INGEST_SOURCE)?;
    // A scanner may reuse a name for the next document, so the content counts too.
    let content = details.sent.as_ref().map_or(&details.hash, |(hash, _)| hash);
    Some(format!("{HIDDEN}{}", Hash::of(format!("{source} {content}").as_bytes())))
}

impl Trash {
    /// Refuses the new `record` for `path` if `ingest` has put it before, and it was then hidden.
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
