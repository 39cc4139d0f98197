//! Fetches new messages from a mailbox's folders over a single connection.

use crate::{
    Mail,
    imap::{self, DOWNLOAD_BYTES_MAX, LISTED_MAX, Listed, MESSAGE_BYTES_MAX, Session},
    source::Source,
    status::Fault,
    writer::{BATCH_MESSAGES_MAX, Cursor, MessageWriter},
};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, mem::take, net::SocketAddr, sync::Arc, time::Duration};

/// Minimum delay between fetch passes, in case a server sends endless new-mail notifications.
const PASS_PAUSE: Duration = Duration::from_millis(250);
/// Maximum number of failed messages tracked per folder cursor.
const FAILED_MAX: usize = 500;

/// The result of a fetch.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MailFetched")]
pub struct Fetched {
    /// The paths of the new files.
    pub stored: Vec<String>,
    /// Messages with a new UID that were already stored in the destination folder.
    pub known: u64,
    /// Messages that were skipped because of their size.
    pub too_large: u64,
    /// Whether the fetch has stopped at its limit. The next fetch continues from there.
    pub more: bool,
}

pub(crate) struct Fetcher<'a> {
    source: &'a Source,
    pub(crate) session: Session,
    writer: MessageWriter,
    /// The result of the current pass, and how many more messages it may examine.
    fetched: Fetched,
    left: usize,
}

impl<'a> Fetcher<'a> {
    /// Connects and logs in. Messages are stored on behalf of the caller in `context`.
    pub(crate) async fn open(
        mail: &Arc<Mail>,
        context: &Context,
        account: &str,
        source: &'a Source,
        checked: Option<&[SocketAddr]>,
    ) -> Result<Self, Fault> {
        let session = imap::open(&mail.outbound, source, checked).await?;
        let Session { user, has_limit, .. } = &session;
        let writer =
            MessageWriter::open(&mail.capsules, context, account, source, user, *has_limit).await?;
        Ok(Self { source, session, writer, fetched: Fetched::default(), left: 0 })
    }

    /// Stores the new messages of all folders, examining at most `limit`. An error in one folder is returned only after
    /// the others are done.
    pub(crate) async fn pass(&mut self, limit: usize) -> Result<Fetched> {
        (self.fetched, self.left) = (Fetched::default(), limit);
        let mut all = Ok(());
        // Fetch all new mail before any retries, because a failed message may break the connection again.
        for retries in [false, true] {
            // Visit the first folder last, so that it remains selected and receives new-mail notifications.
            for folder in self.source.folders.iter().rev() {
                all = all.and(self.folder(folder, retries).await);
                if self.fetched.more {
                    return Ok(take(&mut self.fetched));
                }
            }
            if self.writer.progress.cursors.values().all(|cursor| cursor.failed.is_empty()) {
                break;
            }
        }
        all.map(|()| take(&mut self.fetched))
    }

    /// Waits until there may be new mail, or for roughly `most`.
    pub(crate) async fn wait(&mut self, most: Duration) -> Result<()> {
        tokio::time::sleep(PASS_PAUSE).await;
        self.session.wait(most.saturating_sub(PASS_PAUSE)).await
    }

    async fn folder(&mut self, folder: &str, retries: bool) -> Result<()> {
        let open = self.session.select(folder, self.source.mark_read).await?;
        let mut cursor = self.writer.cursor(folder, open.validity);
        for uid in cursor.failed.clone().into_iter().take(if retries { self.left } else { 0 }) {
            let listed = self.session.list(uid, uid).await?;
            cursor.failed.remove(&uid);
            self.batch(folder, &mut cursor, &listed).await?;
        }
        let mut uid = cursor.last;
        let mut width = LISTED_MAX as u32;
        while uid < open.uid_last {
            let end = uid.saturating_add(width).min(open.uid_last);
            let listed = self.session.list(uid + 1, end).await?;
            // UID gaps can be arbitrarily large, so grow the window to cross them in a few requests.
            (uid, width) = match listed.last() {
                Some(last) if listed.len() == LISTED_MAX => (last.uid, LISTED_MAX as u32),
                _ if listed.len() < LISTED_MAX / 2 => (end, width.saturating_mul(2)),
                _ => (end, width),
            };
            let mut rest = &listed[..];
            while !rest.is_empty() {
                if self.left == 0 {
                    self.fetched.more = true;
                    return Ok(());
                }
                let batch;
                (batch, rest) = rest.split_at(batch_size(self.source, rest, self.left));
                self.batch(folder, &mut cursor, batch).await?;
            }
        }
        Ok(())
    }

    async fn batch(&mut self, folder: &str, cursor: &mut Cursor, listed: &[Listed]) -> Result<()> {
        let wanted: Vec<_> = listed.iter().filter(|one| is_wanted(self.source, one)).collect();
        let small = wanted.iter().filter(|one| one.bytes <= MESSAGE_BYTES_MAX);
        let uids = Vec::from_iter(small.map(|one| one.uid));
        let mut sent = BTreeMap::new();
        let downloaded = self.session.download(&uids, &mut sent).await;
        cursor.last = cursor.last.max(listed.last().map_or(0, |last| last.uid));
        cursor.failed.extend(uids.iter().filter(|uid| !sent.contains_key(*uid)));
        if cursor.failed.len() > FAILED_MAX {
            let reason = format!("the server failed to send many messages in {folder:?}");
            return Err(Error::unavailable(format!("{reason}; move them to another folder")));
        }
        let cut = sent.values().filter(|bytes| bytes.is_none()).count();
        let too_large = (wanted.len() - uids.len() + cut) as u64;
        let (whole, messages): (Vec<_>, Vec<_>) =
            sent.into_iter().filter_map(|(uid, bytes)| Some((uid, bytes?))).unzip();
        let stored = self.writer.put(folder, cursor, messages, too_large).await?;
        self.fetched.known += (whole.len() - stored.len()) as u64;
        self.fetched.too_large += too_large;
        self.fetched.stored.extend(stored);
        // Mark messages as read only after the commit, so that every marked message is safely stored.
        if downloaded.is_ok() && self.source.mark_read {
            self.session.mark_read(&whole).await?;
        }
        downloaded.map(|()| self.left -= wanted.len())
    }
}

fn is_wanted(source: &Source, listed: &Listed) -> bool {
    source.since.as_ref().zip(listed.day.as_ref()).is_none_or(|(since, day)| day >= since)
}

/// Returns how many leading messages fit in one download and transaction. Always at least one.
fn batch_size(source: &Source, listed: &[Listed], count_max: usize) -> usize {
    let mut count = 0;
    let mut bytes = 0_usize;
    let fitting = listed.iter().take_while(|one| {
        if is_wanted(source, one) {
            (count, bytes) = (count + 1, bytes.saturating_add(one.bytes));
        }
        count <= count_max.min(BATCH_MESSAGES_MAX) && bytes <= DOWNLOAD_BYTES_MAX
    });
    fitting.count().max(1)
}
