//! Remembers which photos each person has hidden, deleted or moved, so that adding them again does not undo that.
//!
//! A photo is known by its content, whatever its name. So are a hidden photo's sidecars, and its state before edits. Only
//! the person's own steps count, so nobody's upload is left out because of what somebody else did.

use crate::{
    Capsules, Change, access::may, camera::is_transient, moves::late, record::Record, sealed,
};
use althing_context::records;
use althing_keys::Keys;
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::{PublicKey, Result};
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

const MARKS: &str = "/.althing/nodes/tidied/";

/// What a person has last done with a photo.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Tidying {
    /// It went to a private folder, or was deleted while hidden.
    Hidden,
    Moved,
    Deleted,
}

#[derive(Serialize, Deserialize)]
struct Mark {
    step: Tidying,
    /// The capsule, by which its present paths are found.
    id: Uuid,
}

impl records::Record for Mark {
    const NOUN: &str = "mark of a tidied photo";
    const VERSION: u32 = 1;
}

/// A photo that the caller has tidied away.
pub(crate) struct Tidied {
    pub(crate) step: Tidying,
    /// Where the caller finds it now, if anywhere.
    pub(crate) path: Option<String>,
}

fn key(keys: &Keys, person: &PublicKey, hash: &str) -> String {
    let name = keys.hash("tidied photo", &[&person.0[..], hash.as_bytes()].concat());
    format!("{MARKS}{:.32}", name.to_string())
}

/// Whether leaving `path` is worth a mark for `record`. A phone's temporary name is no tidying.
pub(crate) fn is_photo(path: &str, record: &Record) -> bool {
    record.size() > 0
        && MediaKind::of(path, &record.details.content_type).is_some()
        && !is_transient(path)
}

/// The change that notes the `step` that `person` has taken with `record`. With `counts_for_original`, it also applies to
/// the photo as it was before any edit.
pub(super) fn note(
    keys: &Keys,
    person: &PublicKey,
    record: &Record,
    step: Tidying,
    counts_for_original: bool,
) -> Result<Change> {
    let identity = record.details.identity.as_ref().filter(|_| counts_for_original);
    let original = identity.and_then(|identity| identity.original.as_deref());
    let mark = Mark { step, id: record.details.id };
    let mut change = Change::default();
    for hash in original.into_iter().chain([record.sent_hash()]) {
        change = change.and(sealed::put(keys, &key(keys, person, hash), &mark)?);
    }
    Ok(change)
}

/// The change that makes the content `hash` new to `person` again. Blocks.
pub(crate) fn forget(view: &View, keys: &Keys, person: &PublicKey, hash: &str) -> Result<Change> {
    let key = key(keys, person, hash);
    Ok(if kv::revision(view, &key)? > 0 {
        Change::default().delete(&key)
    } else {
        Change::default()
    })
}

impl Capsules {
    /// What the caller has done with the content `hash`, which they now send to `wanted`. The trash must be filled, and the
    /// catalog up to date. Blocks.
    pub(crate) fn tidied(
        &self,
        view: &View,
        keys: &Keys,
        context: &Context,
        wanted: &str,
        hash: &str,
    ) -> Result<Option<Tidied>> {
        // Many photos have equal sidecars, so one counts as tidied only while its photo is missing too.
        if let Some(photo) = self.finder().and_then(|finder| finder.photo_of(wanted))
            && self.has_photo(view, &photo)?
        {
            return Ok(None);
        }
        let is_readable = |path: &str| may(context, "get", path);
        let key = key(keys, &context.caller.key, hash);
        let Some(Mark { step, id }) = sealed::get(view, keys, &key)? else {
            // Release 0.1.2 noted only where the photo of each path was hidden.
            let path = late::hidden_at(view, keys, wanted)?.filter(|path| is_readable(path));
            let file = path.as_ref().map(|path| self.find(view, path)).transpose()?.flatten();
            let is_same = file.is_some_and(|file| file.is_upload_of(hash));
            return Ok(is_same.then_some(Tidied { step: Tidying::Hidden, path }));
        };
        let paths = self.records.index().paths_of(id);
        let path = paths.iter().find(|path| is_readable(path)).map(|path| path.to_string());
        // If a moved photo is gone, somebody else has taken it.
        Ok((step != Tidying::Moved || path.is_some()).then_some(Tidied { step, path }))
    }
}
