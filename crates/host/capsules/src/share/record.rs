//! The sealed records of links. Nodes write them, so sharing needs no right to change grants.

use super::{
    item::Item,
    links::{State, is_named},
};
use crate::{Capsules, Change};
use althing_context::{Retries, json};
use althing_keys::KEYS;
use althing_protocol::{Kind, PublicKey, Result};
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Each link's record is at this prefix, followed by the guest's key.
pub const RECORDS: &str = "/.althing/nodes/links/";
/// Rewritten with every record, so that one revision validates the cache and guards all of them.
const HEAD: &str = "/.althing/nodes/links";
const VERSION: u32 = 1;
/// Maximum records of ended links that one write deletes.
const SWEPT_MAX: usize = 32;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct LinkRecord {
    pub(super) items: Vec<Item>,
    /// Absent for a guest token, whose grants state the terms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) terms: Option<Terms>,
    /// The grants of a guest token that `items` accounts for.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) adopted: BTreeSet<u64>,
    /// The paths of the last items, once there are none.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) former_paths: BTreeSet<String>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Terms {
    /// The creator's key. The link shows only what this key may still share.
    pub(super) creator: String,
    /// The folder in which the items were selected. Absent if the link is for a whole folder.
    pub(super) selected_in: Option<String>,
    pub(super) positions: bool,
    /// 0 means never.
    pub(super) ends_us: u64,
}

impl Terms {
    pub(super) fn has_expired(&self, now_us: u64) -> bool {
        (1..=now_us).contains(&self.ends_us)
    }
}

impl LinkRecord {
    /// Where the shared files and folders were last known to be.
    pub(super) fn last_paths(&self) -> BTreeSet<String> {
        self.items.iter().map(|item| &item.path).chain(&self.former_paths).cloned().collect()
    }

    /// The approximate size of the items, for [`crate::limits::LINK_BYTES_MAX`].
    pub(super) fn bytes(&self) -> usize {
        json::encode(&self.items).len()
    }
}

#[derive(Serialize, Deserialize)]
struct Versioned {
    version: u32,
    link: LinkRecord,
}

/// All records of one state.
#[derive(Default)]
pub(super) struct LinkRecords {
    revision: u64,
    /// The revision of the realm keys, since a new key can make a record readable.
    keys_revision: u64,
    pub(super) by_key: BTreeMap<PublicKey, LinkRecord>,
    /// The links whose records are damaged or from a newer version. They show nothing.
    pub(super) unreadable: BTreeSet<PublicKey>,
}

/// What to do with a link's record.
pub(super) enum Edit {
    Keep,
    Write(LinkRecord),
    Delete,
}

impl Capsules {
    pub(super) fn link_records(&self, view: &View) -> Result<Arc<LinkRecords>> {
        let revision = kv::revision(view, HEAD)?;
        let cached = Arc::clone(&self.links.records.lock());
        let keys_revision = kv::revision(view, KEYS)?;
        if cached.revision == revision && cached.keys_revision == keys_revision {
            return Ok(cached);
        }
        let mut records = LinkRecords { revision, keys_revision, ..LinkRecords::default() };
        for (name, stored) in kv::below(view, RECORDS)? {
            let Ok(key) = name.parse() else { continue };
            let plain = self.keyring.unseal_value(view, &record_key(&key), &stored.value);
            // One bad record must not stop every write.
            let plain = plain.ok().flatten().unwrap_or_default();
            if let Ok(Versioned { version: VERSION, link }) = serde_json::from_slice(&plain) {
                records.by_key.insert(key, link);
            } else {
                records.unreadable.insert(key);
            }
        }
        let records = Arc::new(records);
        *self.links.records.lock() = Arc::clone(&records);
        Ok(records)
    }

    /// Applies the edit that `decide` makes on the latest state to the record of `key`.
    pub(super) async fn edit_link(
        self: &Arc<Self>,
        key: PublicKey,
        decide: impl Fn(&State<'_>) -> Result<Edit> + Send + Sync + 'static,
    ) -> Result<()> {
        let decide = Arc::new(decide);
        let _one_at_a_time = self.links.editing.lock().await;
        let mut retries = Retries::default();
        loop {
            let decide = Arc::clone(&decide);
            let decided = self.inspect(Freshness::Linearizable, move |this, view| {
                let state = State::of(this, view)?;
                Ok((decide(&state)?, state.sweep()))
            });
            let (edit, sweep) = decided.await?;
            let change = match edit {
                Edit::Keep => return Ok(()),
                Edit::Delete => Change::default().delete(&record_key(&key)),
                Edit::Write(link) => {
                    let plain = json::encode(&Versioned { version: VERSION, link });
                    self.seal_value(&record_key(&key), &plain).await?
                }
            };
            match self.commit_as_node(sweep.and(change)).await {
                Err(error) if error.kind == Kind::Conflict => {
                    retries.wait_or_give_up("shared links").await?;
                }
                committed => return committed,
            }
        }
    }
}

impl State<'_> {
    /// Whether a record can be deleted. A link that lost its files stays, so that its creator can see what it showed.
    pub(super) fn is_obsolete(&self, key: &PublicKey, link: &LinkRecord) -> bool {
        let Some(terms) = &link.terms else { return self.grants.own_grants(key).next().is_none() };
        let now_us = self.capsules.realm.earliest_now_us();
        let has_creator = terms.creator.parse().is_ok_and(|key| self.grants.names(&key, now_us));
        (terms.has_expired(now_us) || !has_creator) && !is_named(&self.grants, key)
    }

    /// Ends the link `key`. If stored grants name it, an expired record stays to keep them from applying.
    pub(super) fn revocation(&self, key: &PublicKey) -> Edit {
        match self.terms(key) {
            Some(terms) if is_named(&self.grants, key) => {
                let terms = Some(Terms { ends_us: 1, ..terms.clone() });
                Edit::Write(LinkRecord { terms, ..LinkRecord::default() })
            }
            _ => Edit::Delete,
        }
    }

    /// Starts a change of the records, which also deletes some that have ended.
    fn sweep(&self) -> Change {
        let ended = self.records.by_key.iter().filter(|(key, link)| self.is_obsolete(key, link));
        let head =
            Change::default().expect(HEAD, Some(self.records.revision)).put(HEAD, Vec::new());
        ended.take(SWEPT_MAX).fold(head, |change, (key, _)| change.delete(&record_key(key)))
    }
}

fn record_key(key: &PublicKey) -> String {
    format!("{RECORDS}{key}")
}
