//! Streams raw log records to an observer.

use crate::admission::Permit;
use crate::feed::check_cursor;
use crate::host::Host;
use althing_operations::Caller;
use althing_protocol::{Error, Result};
use axum::body::Bytes;
use prost::Message;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;

/// Maximum entries per chunk.
const PIECE_ENTRIES_MAX: u64 = 8_192;
/// Maximum bytes per chunk.
const PIECE_BYTES_MAX: usize = 1 << 20;
/// After this long without an entry, an empty record is sent as a keep-alive. The reader's grant is checked at the same
/// interval.
const KEEP_ALIVE: Duration = Duration::from_secs(5);

/// Length-prefixed records, starting at an index.
pub(crate) struct RecordFeed {
    host: Arc<Host>,
    caller: Caller,
    next: u64,
    follow: bool,
    results: bool,
    applied: watch::Receiver<u64>,
    _permit: Permit,
}

impl RecordFeed {
    /// Opens the log. `caller` needs the grant sys/log_read.
    pub(crate) async fn open(
        host: &Arc<Host>,
        caller: Caller,
        from: u64,
        follow: bool,
        results: bool,
    ) -> Result<Self> {
        host.allow_log(&caller)?;
        check_cursor(host, from.saturating_sub(1)).await?;
        // Fail before the response has started.
        host.realm.decided(from, 0, 0, results).await?;
        Ok(Self {
            caller,
            next: from,
            follow,
            results,
            applied: host.realm.applied(),
            _permit: host.admission.streams.take()?,
            host: Arc::clone(host),
        })
    }

    /// Returns the next records, or `None` at the end. In follow mode, the feed ends only on shutdown.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>> {
        self.host.allow_log(&self.caller)?;
        let realm = &self.host.realm;
        let records =
            realm.decided(self.next, PIECE_ENTRIES_MAX, PIECE_BYTES_MAX, self.results).await?;
        if let Some(last) = records.last() {
            self.next = last.index + 1;
            let size = records.iter().map(|record| record.encoded_len() + 10).sum();
            let mut piece = Vec::with_capacity(size);
            for record in &records {
                record
                    .encode_length_delimited(&mut piece)
                    .map_err(|e| Error::internal(e.to_string()))?;
            }
            return Ok(Some(piece.into()));
        }
        if !self.follow {
            return Ok(None);
        }
        let next = self.next;
        let stopping = self.host.stopping.clone();
        tokio::select! {
            () = stopping.cancelled() => Ok(None),
            // Waiting on the applied index is enough, because committed entries are applied almost immediately.
            news = timeout(KEEP_ALIVE, self.applied.wait_for(|applied| *applied >= next)) => match news {
                Ok(Err(_)) => Ok(None),
                Ok(Ok(_)) | Err(_) => Ok(Some(Bytes::from_static(&[0]))),
            }
        }
    }
}
