//! Streams log entries to a client.
//!
//! A feed is pull-based: it reads the next page only after its reader has consumed the last one, so a slow reader costs
//! one page of memory and blocks no other connection. Its own connection may drop: HTTP/2 libraries close a connection
//! with thousands of small unread messages. The token and grant are checked again for every page, so a reader that
//! loses them is cut off.

use crate::admission::Permit;
use crate::host::Host;
use althing_context::Follower;
use althing_operations::{Caller, Freshness};
use althing_protocol::{Error, Result};
use althing_realm::LogEntry;
use althing_realm_api::{ShownEntry, show_entry};
use althing_rpc::v1::LogRequest;
use futures::future::BoxFuture;
use futures::stream::{self, Stream};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

const FOLLOWER: Follower = Follower { entries_max: 256, bytes_max: 1 << 20 };
/// How often an idle feed checks that its reader is still authorised.
const IDLE_CHECK: Duration = Duration::from_secs(5);

/// Reads log entries starting at a given index.
pub(crate) struct LogFeed {
    host: Arc<Host>,
    caller: Caller,
    next: u64,
    /// Exclusive end index.
    end: u64,
    follow: bool,
    page: VecDeque<LogEntry>,
    _permit: Permit,
}

/// Turns a feed into a stream of the items from `next`. Ends with the feed, or after an error.
pub(crate) fn stream_of<F: Send + 'static, T: Send + 'static>(
    feed: F,
    next: impl for<'a> Fn(&'a mut F) -> BoxFuture<'a, Result<Option<T>>> + Send + 'static,
) -> impl Stream<Item = Result<T>> + Send {
    stream::unfold(Some((feed, next)), |state| async move {
        let (mut feed, next) = state?;
        let item = next(&mut feed).await.transpose()?;
        let rest = item.is_ok().then_some((feed, next));
        Some((item, rest))
    })
}

impl LogFeed {
    /// Opens the log for `caller`, who needs the sys/log_read grant. A `from` of 0 starts at the oldest retained entry,
    /// and a `limit` of 0 means unlimited. With `follow`, the feed waits for new entries.
    pub(crate) async fn open(
        host: &Arc<Host>,
        caller: Caller,
        LogRequest { from, limit, follow }: LogRequest,
    ) -> Result<Self> {
        host.allow_log(&caller)?;
        check_cursor(host, from.saturating_sub(1)).await?;
        let first_kept = host.realm.first_kept()?;
        if from > 0 && from < first_kept {
            return Err(Error::not_found(format!(
                "log from entry {from}: is no longer kept; read from {first_kept} on, or 0"
            )));
        }
        let next = from.max(first_kept);
        Ok(Self {
            caller,
            next,
            end: if limit == 0 { u64::MAX } else { next.saturating_add(limit) },
            follow,
            page: VecDeque::new(),
            _permit: host.admission.streams.take()?,
            host: Arc::clone(host),
        })
    }

    /// The next entry, or `None` at the end. With `follow`, the feed ends only when the node stops.
    pub(crate) async fn next(&mut self) -> Result<Option<LogEntry>> {
        while self.page.is_empty() {
            if self.next >= self.end {
                return Ok(None);
            }
            self.host.allow_log(&self.caller)?;
            self.page = FOLLOWER.page(&self.host.realm, self.next, self.end - 1).await?.into();
            if self.page.is_empty() && !(self.follow && self.wait().await?) {
                return Ok(None);
            }
        }
        Ok(self.page.pop_front().inspect(|entry| self.next = entry.index + 1))
    }

    /// Like [`Self::next`], but in the form that people read.
    pub(crate) async fn next_shown(&mut self) -> Result<Option<ShownEntry>> {
        self.next().await?.map(|item| show_entry(&self.host.realm, &item)).transpose()
    }

    /// Waits for new entries. Returns `false` on shutdown.
    async fn wait(&self) -> Result<bool> {
        let mut applied = self.host.realm.applied();
        loop {
            tokio::select! {
                () = self.host.stopping.cancelled() => return Ok(false),
                changed = applied.wait_for(|applied| *applied >= self.next) => {
                    return Ok(changed.is_ok());
                }
                () = tokio::time::sleep(IDLE_CHECK) => {
                    self.host.allow_log(&self.caller)?;
                    self.host.check_runs()?;
                }
            }
        }
    }
}

/// Rejects a position past the end of the log, which means that the realm was restored from a snapshot. Waiting for the
/// log to reach that position again would skip the entries in between.
pub(crate) async fn check_cursor(host: &Host, known: u64) -> Result<()> {
    let applied = host.realm.applied();
    if *applied.borrow() >= known {
        return Ok(());
    }
    // Catch up first, because the cursor may come from a node that is ahead of this one.
    host.realm.view(Freshness::Linearizable).await?;
    let last = *applied.borrow();
    if last >= known {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "entry {known}: is beyond the end of the log, whose last entry is {last}; if the realm was restored from \
         a snapshot, read it again, then continue from entry {}",
        last + 1
    )))
}
