//! Writes messages, deduplication marks and cursors to the destination folder.
//!
//! Capsules, marks and cursor change in one transaction, signed by one key. So marks and cursors are stored under the
//! folder, where the same grant covers them. They are attached keys: lists omit them, and they remain when a message is
//! moved or deleted.

use crate::{identity::Identity, source::Source};
use althing_capsules::{Announced, Attributes, Capsules, Change, attached, body_of};
use althing_operations::Context;
use althing_outbound::stored::encode;
use althing_protocol::{Result, limits::TXN_OPS_MAX};
use althing_realm::{Freshness, View, blocking, kv, now_us};
use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

/// Maximum messages per transaction. Each needs two writes (capsule and mark), plus one write for the cursor.
pub(crate) const BATCH_MESSAGES_MAX: usize = (TXN_OPS_MAX - 1) / 2;
/// Number of messages whose chunks are written concurrently, to share flushes.
const WRITES_MAX: usize = 16;

/// An account's fetch progress for one destination folder.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// A hash of server, user and start date. The cursors are valid only for these.
    mailbox: String,
    /// Cursors, keyed by server folder name.
    pub(crate) cursors: BTreeMap<String, Cursor>,
    pub(crate) mails: u64,
    pub(crate) too_large: u64,
    pub(crate) last_mail_us: Option<u64>,
}

/// The position in one folder, valid while the folder has this `validity`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Cursor {
    validity: u32,
    /// All messages up to this UID are done.
    uid: u32,
    /// Highest UID processed. Up to here, only `failed` messages still need downloading.
    pub(crate) last: u32,
    /// UIDs to retry. The order varies per connection, so a message that breaks the connection is not always first.
    pub(crate) failed: HashSet<u32>,
}

/// Writes the messages of one account.
pub(crate) struct MessageWriter {
    capsules: Arc<Capsules>,
    context: Context,
    path: String,
    key: String,
    pub(crate) progress: Progress,
    /// Expected revision of `key`. Makes transactions from a stale lease holder fail.
    revision: u64,
}

fn progress_key(path: &str, account: &str) -> String {
    attached::key(path, &format!("mail/accounts/{account}"))
}

/// Reads the progress and its revision. A corrupt record only causes repeat downloads, which are deduplicated. Blocks.
pub(crate) fn progress(view: &View, path: &str, account: &str) -> Result<(Progress, u64)> {
    Ok(kv::get(view, &progress_key(path, account))?.map_or_else(Default::default, |stored| {
        (serde_json::from_slice(&stored.value).unwrap_or_default(), stored.modify)
    }))
}

impl MessageWriter {
    /// Opens a writer that signs as the caller in `context`.
    pub(crate) async fn open(
        capsules: &Arc<Capsules>,
        context: &Context,
        account: &str,
        source: &Source,
        user: &str,
        has_limit: bool,
    ) -> Result<Self> {
        let Source { address, folders, path, since, .. } = source;
        let key = progress_key(path, account);
        let own = (path.to_owned(), account.to_owned());
        let read = capsules
            .inspect(Freshness::Linearizable, move |_, view| progress(view, &own.0, &own.1));
        let (mut progress, revision) = read.await?;
        // A stored cursor whose hash lacks the mark may have skipped mail beyond the server's limit, so it is reset.
        let since = since.as_deref().unwrap_or_default();
        let limit = if has_limit { "\nlimit" } else { "" };
        let mailbox = format!("{address}\n{user}\n{since}{limit}");
        let mailbox = blake3::hash(mailbox.as_bytes()).to_hex().to_string();
        let is_same = progress.mailbox == mailbox;
        progress.cursors.retain(|folder, _| is_same && folders.contains(folder));
        progress.mailbox = mailbox;
        let capsules = Arc::clone(capsules);
        let context = context.clone();
        Ok(Self { capsules, context, path: path.into(), key, progress, revision })
    }

    pub(crate) fn cursor(&self, folder: &str, validity: u32) -> Cursor {
        match self.progress.cursors.get(folder).filter(|cursor| cursor.validity == validity) {
            Some(cursor) => Cursor { last: cursor.last.max(cursor.uid), ..cursor.clone() },
            None => Cursor { validity, ..Cursor::default() },
        }
    }

    /// Stores the new messages of `folder`, and advances its cursor. Returns the paths of the new capsules.
    pub(crate) async fn put(
        &mut self,
        folder: &str,
        cursor: &Cursor,
        messages: Vec<Vec<u8>>,
        too_large: u64,
    ) -> Result<Vec<String>> {
        let new = self.new_ones(messages).await?;
        let paths: Vec<_> = new.keys().cloned().collect();
        let writes: Vec<_> = new
            .into_iter()
            .map(|(path, (mark, bytes))| self.write(path, mark, bytes).boxed())
            .collect();
        let changes: Vec<Change> = stream::iter(writes).buffered(WRITES_MAX).try_collect().await?;
        let mut progress = self.progress.clone();
        let uid = cursor.failed.iter().min().map_or(cursor.last, |uid| uid.saturating_sub(1));
        progress.cursors.insert(folder.into(), Cursor { uid, ..cursor.clone() });
        progress.mails = progress.mails.saturating_add(paths.len() as u64);
        progress.too_large = progress.too_large.saturating_add(too_large);
        if !paths.is_empty() {
            progress.last_mail_us = Some(now_us());
        } else if progress == self.progress {
            return Ok(paths);
        }
        let cursor = Change::default().expect(&self.key, Some(self.revision));
        let change =
            changes.into_iter().fold(cursor.put(&self.key, encode(&progress)?), Change::and);
        self.revision = self.capsules.commit(&self.context, change).await?;
        self.progress = progress;
        Ok(paths)
    }

    /// Filters out messages previously stored in this folder. Returns the rest by path, each with its mark's key.
    async fn new_ones(
        &self,
        messages: Vec<Vec<u8>>,
    ) -> Result<BTreeMap<String, (String, Vec<u8>)>> {
        let view = self.capsules.realm().view(Freshness::Linearizable).await?;
        let folder = self.path.clone();
        blocking(move || {
            let mut new = BTreeMap::new();
            for message in messages {
                let identity = Identity::of(&message);
                let path = format!("{folder}/{}", identity.file_name);
                let mark = attached::key(&folder, &format!("mail/seen/{}", identity.hash));
                // A message can exist without a mark if the user has moved the whole folder here.
                if kv::get(&view, &mark)?.is_none() && kv::get(&view, &path)?.is_none() {
                    new.entry(path).or_insert((mark, message));
                }
            }
            Ok(new)
        })
        .await
    }

    async fn write(&self, path: String, mark: String, message: Vec<u8>) -> Result<Change> {
        let Self { capsules, context, .. } = self;
        let attributes =
            Attributes { content_type: Some("message/rfc822".into()), ..Attributes::default() };
        let size = Some(message.len() as u64);
        let announced = Announced { size, attributes: attributes.clone(), upload: None };
        let received = capsules.receive(context, &path, false, announced, body_of(message)).await?;
        let capsule = capsules.seal(context, &received, attributes).await?;
        // Another account may store the same message in this folder concurrently.
        Ok(capsule.expect(&path, Some(0)).expect(&mark, Some(0)).put(&mark, Vec::new()))
    }
}
