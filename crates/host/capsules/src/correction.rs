//! The date that a person has set for a picture or video.
//!
//! It is a metadata field of the record, so copies, moves, the trash and backups carry it, and each copy has its own.
//! A value keyed by UUID or hash would let anyone who can copy a picture change the date of the original.
//!
//! A correction may also be stored in the path's entry. That one applies to records without the field.

use crate::{
    Capsules, Change, Found,
    attached::{self, HEAD},
    record::Details,
    records::Records,
};
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use serde_json::Value;
use std::sync::Arc;

const FIELD: &str = "corrected-date";
/// The field's value if the correction in the entry was undone, or belongs to an earlier file at this path.
const NONE: &str = "none";
const VALUE_BYTES_MAX: usize = "1965-06-01T12:00:00Z".len();

/// Whether a metadata field is a correction, which does not count towards the metadata limit.
pub(crate) fn is_field(name: &str, value: &str) -> bool {
    name == FIELD && value.len() <= VALUE_BYTES_MAX
}

impl Found {
    /// Returns the corrected date. Any writer can set it, so it may be malformed. Blocks.
    pub fn corrected_date(&self, view: &View) -> Result<Option<String>> {
        Ok(self.correction(view)?.filter(|date| date != NONE))
    }

    /// Returns the value that the field must have in another record of this picture.
    fn correction(&self, view: &View) -> Result<Option<String>> {
        let correction = match self.record.details.metadata.get(FIELD) {
            Some(value) => Some(value.clone()),
            // The entry describes the path's current file.
            None if self.is_old() => None,
            None => self.date_in_entry(view)?,
        };
        Ok(correction.filter(|value| value.len() <= VALUE_BYTES_MAX))
    }

    fn date_in_entry(&self, view: &View) -> Result<Option<String>> {
        let key = attached::key(&self.path, HEAD);
        let Some(head) = kv::get(view, &key)? else { return Ok(None) };
        if kv::get(view, &self.path)?.is_none_or(|file| head.modify < file.create) {
            return Ok(None);
        }
        let Some(head) = self.keys.unseal(key.as_bytes(), &head.value)? else { return Ok(None) };
        let head: Value = serde_json::from_slice(&head).unwrap_or_default();
        Ok(head["metadata"]["media"]["taken"].as_str().map(str::to_owned))
    }
}

impl Capsules {
    /// Sets or removes the corrected date of the file at `path`. Its other copies keep their dates.
    ///
    /// # Errors
    /// `denied` without `sys/get` and `sys/put`; `conflict` if the file is not at `revision`.
    pub async fn correct_date(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        revision: u64,
        date: Option<String>,
    ) -> Result<()> {
        let mut found = self.open(context, path, false).await?;
        let prepared = self.inspect(Freshness::Local, move |_, view| {
            let undone = found.date_in_entry(view)?.map(|_| NONE.to_owned());
            set(&mut found.record.details, date.or(undone));
            Ok((touch_attached(view, &found)?.expect(&found.path, Some(revision)), found))
        });
        let (attached, found) = prepared.await?;
        let change = self.rewrite(context, found).await?.and(attached);
        self.commit(context, change).await.map(drop)
    }
}

impl Records {
    /// Gives `copy` the correction of `source`, even if the caller has replaced the metadata. A date from an XMP file is a
    /// fact, which the caller cannot sign, so it is returned for the node to commit. Blocks.
    pub(crate) fn copy_correction(
        &self,
        view: &View,
        source: &Found,
        to: &str,
        copy: &mut Details,
    ) -> Result<Change> {
        let mut facts = Change::default();
        if is_media(&source.path, copy) {
            if !copy.metadata.contains_key(FIELD) {
                set(copy, source.correction(view)?);
            }
            facts = source.facts_for_copy(view, to)?;
        }
        self.keep_correction(view, to, copy).map(|()| facts)
    }

    /// Gives `new` the correction of the file that it replaces, but only if both have the same content. Blocks.
    pub(crate) fn keep_correction(&self, view: &View, path: &str, new: &mut Details) -> Result<()> {
        if !is_media(path, new) || new.metadata.contains_key(FIELD) {
            return Ok(());
        }
        let kept = match self.find(view, path)? {
            Some(old) if old.record.details.hash == new.hash => old.correction(view)?,
            Some(old) => old.date_in_entry(view)?.map(|_| NONE.to_owned()),
            None => None,
        };
        set(new, kept);
        Ok(())
    }
}

/// Only pictures and videos have corrections, so other writes skip the lookups.
pub(crate) fn is_media(path: &str, details: &Details) -> bool {
    MediaKind::of(path, &details.content_type).is_some()
}

fn set(details: &mut Details, correction: Option<String>) {
    match correction {
        Some(value) => details.metadata.insert(FIELD.into(), value),
        None => details.metadata.remove(FIELD),
    };
}

/// Rewrites the up-to-date attached keys, since a sidecar with a lower revision than its file counts as stale.
pub(crate) fn touch_attached(view: &View, found: &Found) -> Result<Change> {
    let mut change = Change::default();
    for name in attached::names(view, &found.path, found.revision)? {
        let key = attached::key(&found.path, &name);
        if let Some(stored) = kv::get(view, &key)? {
            change = change.expect(&key, Some(stored.modify)).put(&key, stored.value);
        }
    }
    Ok(change)
}
