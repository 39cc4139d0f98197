//! Delivers key changes and program events to watchers.
//!
//! One task reads the log for all watchers, and buffers recent updates in memory. A watcher that starts further back
//! reads the log itself until it catches up. If it later falls behind the buffer, it gets an error, so a slow reader
//! does not affect the others.

mod hub;
mod news;
mod watched;

pub(crate) use hub::Hub;
pub(crate) use news::{News, VisibleNews, What};
pub(crate) use watched::Watched;

use crate::admission::Permit;
use crate::feed::check_cursor;
use crate::host::Host;
use althing_context::Follower;
use althing_operations::{Authority, Caller, RequiredGrant};
use althing_protocol::{Error, Result};
use hub::Since;
use news::{NewsBatch, of_entries};
use std::sync::Arc;
use std::time::Duration;

/// How often an idle watcher checks that its reader is still authorised.
const IDLE_CHECK: Duration = Duration::from_secs(5);
const FOLLOWER: Follower = Follower { entries_max: 1_024, bytes_max: 1 << 20 };

/// Where a watcher begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    /// At the next entry.
    Now,
    /// At the given entry. 0 means the oldest retained entry.
    Entry(u64),
    /// After the last update received: an entry, and a position in it.
    After(u64, u32),
}

/// An endless stream of updates for one target.
pub(crate) struct Watcher {
    host: Arc<Host>,
    caller: Caller,
    watched: Arc<Watched>,
    need: RequiredGrant,
    next: u64,
    after: Option<(u64, u32)>,
    /// The first entry that the caller may see, if the requested start predates its access.
    pub(crate) later_start: Option<u64>,
    /// Whether it has caught up with the log at least once.
    is_level: bool,
    watching: tokio::sync::watch::Receiver<u64>,
    _permit: Permit,
}

impl Watcher {
    /// Starts watching `watched`. `caller` needs the grants for reading it.
    pub(crate) async fn open(
        host: &Arc<Host>,
        caller: Caller,
        watched: Watched,
        start: Start,
    ) -> Result<Self> {
        let need = watched.need();
        host.allow(&caller, &need)?;
        let watching = host.watches.join();
        let (next, known, after) = match start {
            Start::Now => (*host.realm.applied().borrow() + 1, 0, None),
            Start::Entry(index) => (index, index.saturating_sub(1), None),
            Start::After(index, position) => (index, index, Some((index, position))),
        };
        check_cursor(host, known).await?;
        let next = if next == 0 { host.realm.first_kept()? } else { next };
        check_is_kept(host, &watched, next)?;
        let permit = host.admission.streams.take()?;
        let check = host.read_check(&caller, need.clone())?.with_past(&host.realm).await?;
        Ok(Self {
            later_start: check.later_start(next),
            host: Arc::clone(host),
            caller,
            watched: Arc::new(watched),
            need,
            next,
            after,
            is_level: false,
            watching,
            _permit: permit,
        })
    }

    /// The next updates in order, at least one; `None` when the node stops.
    pub(crate) async fn next(&mut self) -> Result<Option<VisibleNews>> {
        loop {
            self.host.allow(&self.caller, &self.need)?;
            let mut told = match self.host.watches.since(&self.watched, self.next) {
                Since::Here(told) => told,
                Since::Nothing => {
                    self.is_level = true;
                    if !self.wait().await? {
                        return Ok(None);
                    }
                    continue;
                }
                Since::Before if self.is_level => return Err(self.too_slow()),
                Since::Before => self.read().await?,
            };
            // Create the check after reading the updates, so that its grants are at least as new.
            let check = self.host.read_check(&self.caller, self.need.clone())?;
            let check = check.with_past(&self.host.realm).await?;
            self.next = told.next;
            if let Some(after) = self.after {
                told = told.behind(after);
            }
            if let Some(visible) = told.visible(&check) {
                return Ok(Some(visible));
            }
        }
    }

    /// Reads updates that are no longer buffered from the log.
    async fn read(&mut self) -> Result<Arc<NewsBatch>> {
        check_is_kept(&self.host, &self.watched, self.next)?;
        let entries = FOLLOWER.page(&self.host.realm, self.next, u64::MAX).await?;
        let next = entries.last().map_or(self.next, |last| last.index + 1);
        let mut news = of_entries(&entries)?;
        news.retain(|news| self.watched.has(&news.what));
        Ok(NewsBatch::new(news, next))
    }

    /// Waits until updates may be available. Returns `false` on shutdown.
    async fn wait(&mut self) -> Result<bool> {
        tokio::select! {
            () = self.host.stopping.cancelled() => Ok(false),
            _ = self.watching.wait_for(|read| *read > self.next) => Ok(true),
            () = tokio::time::sleep(IDLE_CHECK) => self.host.check_runs().map(|()| true),
        }
    }

    fn too_slow(&self) -> Error {
        Error::exhausted(format!(
            "watch of {}: its reader is too slow, and is at entry {} of {}; read faster, watch less, or continue \
             from there",
            self.watched,
            self.next,
            *self.host.realm.applied().borrow()
        ))
    }
}

fn check_is_kept(host: &Host, watched: &Watched, from: u64) -> Result<()> {
    let first = host.realm.first_kept()?;
    if from >= first {
        return Ok(());
    }
    Err(Error::not_found(format!(
        "{watched} from entry {from}: that entry is no longer kept; read what is there now, and watch from \
         entry {first} on"
    )))
}
