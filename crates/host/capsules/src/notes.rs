//! Writing the [notes](crate::Capsule::notes) of a capsule.

use crate::{
    Capsules, Change, Found,
    path::check_is_free,
    record::{Details, Record},
    target::Target,
};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use serde_json::Value;

impl Change {
    /// Sets `notes` on the record written by this put or copy. Also returns whether its chunks are encrypted.
    pub fn annotate(self, notes: Value) -> Result<(Self, bool)> {
        self.amend(|details| details.notes = notes)
    }

    /// Like [`annotate`](Self::annotate), for any of the record's details.
    pub(crate) fn amend(mut self, edit: impl FnOnce(&mut Details)) -> Result<(Self, bool)> {
        let lost = || Error::internal("notes: the change has no record for them");
        let Target { path, keys, .. } = self.target.as_deref().ok_or_else(lost)?;
        let value =
            self.txn.writes.get_mut(path.as_str()).and_then(Option::as_mut).ok_or_else(lost)?;
        let mut record = Record::open(keys, path.as_bytes(), value)?.ok_or_else(lost)?;
        let before = record.details.clone();
        edit(&mut record.details);
        if record.details != before {
            *value = record.seal(keys, path)?;
        }
        Ok((self, record.details.is_encrypted))
    }
}

impl Capsules {
    /// Builds a change that replaces the notes of `found`, preserving its UUID, timestamp and version id.
    pub async fn replace_notes(
        &self,
        context: &Context,
        mut found: Found,
        notes: Value,
    ) -> Result<Change> {
        found.record.details.notes = notes;
        self.rewrite(context, found).await
    }

    /// Builds a change that stores the edited record of `found` in place.
    pub(crate) async fn rewrite(&self, context: &Context, found: Found) -> Result<Change> {
        let Found { path, record, revision, first_path, .. } = found;
        check_is_free(&path)?;
        // Resealing for this path would bypass the transforms of the capsule's original path.
        if first_path.is_some() {
            let reason = "still uses the transforms of its original path; upload it again first";
            return Err(Error::invalid(format!("capsule {path}: {reason}")));
        }
        let keys = self.target(context, &path, false).await?.keys;
        let change = Change::default().put(&path, record.seal(&keys, &path)?);
        Ok(change.holding(self.store.ledger.hold(&record.links)).expect(&path, Some(revision)))
    }

    /// Whether the policy at `path` requires encryption. Placement programs cannot override this.
    pub async fn encrypts(&self, context: &Context, path: &str) -> Result<bool> {
        Ok(self.target(context, path, false).await?.packing().encrypts())
    }
}
