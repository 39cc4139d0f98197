//! Remembers how each client spells the names that the realm stores in another Unicode form.
//!
//! A sync client compares names bytewise. If a listing lacked the name that it had put, it would upload the file again
//! and delete the listed one, on every run. The spelling is kept per client, so that two can sync one folder.

use crate::{Capsules, Change, access::may};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use std::{collections::HashMap, sync::Arc};

/// Maximum names that one client spells in another Unicode form than the realm.
pub const SPELLINGS_MAX: usize = 4_096;
/// Followed by a client and a stored path. The value is the client's spelling of the path's last name. For a folder,
/// both end with a slash.
const SPELLINGS: &str = "/.althing/nodes/s3-spellings/";

/// The spellings of an S3 key, or of one device of a person.
pub struct Spellings<'a> {
    capsules: &'a Arc<Capsules>,
    context: &'a Context,
    device: Option<&'a str>,
}

/// Whether a delete may proceed.
pub enum Deletion {
    /// It must expect this revision, since a sync client sends its put and its delete at once.
    Allowed(Option<u64>),
    /// The client has written the name in another form. It takes them for two files, and means to keep one.
    Mistaken,
}

/// A non-ASCII name in the path of a request.
struct Name {
    /// The key of the client's record for this name.
    key: String,
    stored: String,
    sent: String,
}

impl<'a> Spellings<'a> {
    /// The spellings of the caller, or of its `device`.
    pub fn of(capsules: &'a Arc<Capsules>, context: &'a Context, device: Option<&'a str>) -> Self {
        Self { capsules, context, device }
    }

    /// The prefix of the client's records.
    pub fn base(&self) -> String {
        let key = self.context.caller.key;
        match self.device {
            Some(device) => format!("{SPELLINGS}{device}@{key}"),
            None => format!("{SPELLINGS}{key}"),
        }
    }

    fn names(&self, stored: &str, sent: &str) -> Vec<Name> {
        let mut key = self.base();
        let mut names = Vec::new();
        for (stored, sent) in stored.split_inclusive('/').zip(sent.split_inclusive('/')) {
            key.push_str(stored);
            if !sent.is_ascii() {
                names.push(Name { key: key.clone(), stored: stored.into(), sent: sent.into() });
            }
        }
        names
    }

    /// Records that the client spells the path `stored` as `sent`. It must be allowed to write there.
    pub async fn remember(&self, stored: &str, sent: &str) -> Result<()> {
        let names = self.names(stored, sent);
        if names.is_empty() {
            return Ok(());
        }
        let base = self.base();
        let change = self.capsules.inspect(Freshness::Local, move |_, view| {
            let mut change = Change::default();
            let mut added = 0;
            for Name { key, stored, sent } in names {
                let known = kv::get(view, &key)?.map(|record| record.value);
                if known.as_deref().unwrap_or(stored.as_bytes()) != sent.as_bytes() {
                    added += usize::from(known.is_none());
                    change = change.put(&key, sent.into());
                }
            }
            Ok(if added == 0 { change } else { make_room(view, &base, added)?.and(change) })
        });
        self.capsules.commit_as_node(change.await?).await
    }

    /// Maps the respelled children of `folder`, which ends with a slash, to the paths that a listing must show.
    pub async fn of_children(&self, folder: &str) -> Result<HashMap<String, String>> {
        let below = self.base() + folder;
        let records =
            self.capsules.inspect(self.context.read, move |_, view| kv::below(view, &below));
        let mut children = HashMap::new();
        for (name, record) in records.await? {
            if name.split_inclusive('/').count() == 1 {
                let shown = String::from_utf8_lossy(&record.value);
                children.insert(format!("{folder}{name}"), format!("{folder}{shown}"));
            }
        }
        Ok(children)
    }

    /// Judges the delete of the file `stored`, which the client has named as `sent`.
    pub async fn judge_delete(&self, stored: &str, sent: &str) -> Result<Deletion> {
        let names = self.names(stored, sent);
        if names.is_empty() {
            return Ok(Deletion::Allowed(None));
        }
        let path = stored.to_owned();
        let may_read = may(self.context, "get", stored);
        let verdict = self.capsules.inspect(Freshness::Local, move |_, view| {
            let revision = kv::revision(view, &path)?;
            if was_respelled(view, &names, revision)? {
                return Ok(Deletion::Mistaken);
            }
            // A condition needs a grant to read, and the files of a mount have no revision here.
            Ok(Deletion::Allowed((may_read && revision > 0).then_some(revision)))
        });
        verdict.await
    }

    /// Judges the delete of a folder with all its files. Both paths end with a slash.
    pub async fn judge_folder_delete(&self, stored: &str, sent: &str) -> Result<Deletion> {
        let names = self.names(stored, sent);
        let is_mistaken = self
            .capsules
            .inspect(Freshness::Local, move |_, view| was_respelled(view, &names, u64::MAX));
        Ok(if is_mistaken.await? { Deletion::Mistaken } else { Deletion::Allowed(None) })
    }
}

/// Whether the client has used another form of one of `names` before the log index `before`. Blocks.
fn was_respelled(view: &View, names: &[Name], before: u64) -> Result<bool> {
    for name in names {
        let record = kv::get(view, &name.key)?;
        if record.is_some_and(|it| it.value != name.sent.as_bytes() && it.create < before) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Builds a change that keeps the records within their limit, by dropping those of names that are gone. Blocks.
fn make_room(view: &View, base: &str, added: usize) -> Result<Change> {
    let records = kv::below(view, base)?;
    let mut excess = (records.len() + added).saturating_sub(SPELLINGS_MAX);
    let mut change = Change::default();
    for (path, _) in &records {
        if excess > 0 && kv::first(view, path, path.as_bytes())?.is_none() {
            change = change.delete(&format!("{base}{path}"));
            excess -= 1;
        }
    }
    if excess > 0 {
        return Err(Error::invalid(format!(
            "path: this client already spells {SPELLINGS_MAX} names in another Unicode form than the realm; use the \
             spelling that a listing shows"
        )));
    }
    Ok(change)
}
