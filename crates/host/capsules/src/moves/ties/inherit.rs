//! An edit or a policy gives a file a new UUID. The new version is still the same photo, or the same companion.

use super::stored::{self, Note};
use crate::{Change, keys::Keys};
use althing_protocol::Result;
use althing_realm::View;
use uuid::Uuid;

/// Returns the changes that give `heir` those ties of the `earlier` versions that it lacks. Blocks.
pub(super) fn bequests(
    view: &View,
    keys: &Keys,
    earlier: impl IntoIterator<Item = Uuid>,
    heir: Uuid,
) -> Result<Vec<Change>> {
    let mut changes = Vec::new();
    for id in earlier {
        for note in Note::all_of(view, keys, [id])? {
            changes.push(note.attach(view, keys, heir)?);
        }
        for noted in stored::noted_as(view, id)? {
            changes.push(stored::link(view, noted, heir)?);
        }
    }
    changes.retain(|change| !change.is_empty());
    Ok(changes)
}

/// Adds the ties of the `earlier` versions to their `heir`, until `change` is full. Returns whether the heir has them
/// all already. Blocks.
pub(crate) fn pass_on_ties(
    change: &mut Change,
    view: &View,
    keys: &Keys,
    earlier: impl IntoIterator<Item = Uuid>,
    heir: Uuid,
) -> Result<bool> {
    let missing = bequests(view, keys, earlier, heir)?;
    let has_all = missing.is_empty();
    for bequest in missing {
        if !change.is_full() {
            *change = std::mem::take(change).and(bequest);
        }
    }
    Ok(has_all)
}
