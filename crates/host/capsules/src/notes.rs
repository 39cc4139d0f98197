//! Writing the [notes](crate::Capsule::notes) of a capsule.

use crate::{Capsules, Change, Found, path::check_is_free, record::Record};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use serde_json::Value;
use std::sync::Arc;

impl Capsules {
    /// Gives `notes` to the record that `change` writes at `path`. Also tells whether its chunks are encrypted.
    pub async fn annotate(
        self: &Arc<Self>,
        change: Change,
        path: &str,
        notes: Value,
    ) -> Result<(Change, bool)> {
        let lost = || Error::internal(format!("capsule {path}: the change has no record for it"));
        let keys = self.look(Freshness::Local, |this, view| this.keyring.get(view)).await?;
        let (keys, value) =
            keys.zip(change.writes.get(path).cloned().flatten()).ok_or_else(lost)?;
        let mut record = Record::open(&keys, path.as_bytes(), &value)?.ok_or_else(lost)?;
        record.details.notes = notes;
        Ok((change.put(path, record.seal(&keys, path)?), record.details.is_encrypted))
    }

    /// The change that replaces the notes of `found`. Its UUID, its time and its version id stay.
    pub async fn replace_notes(
        &self,
        context: &Context,
        found: Found,
        notes: Value,
    ) -> Result<Change> {
        let Found { path, mut record, revision, first_path, .. } = found;
        check_is_free(&path)?;
        // A seal for this path would free the capsule from the transforms of its first path.
        if first_path.is_some() {
            let reason = "has the transforms of another path; put it again first";
            return Err(Error::invalid(format!("capsule {path}: {reason}")));
        }
        record.details.notes = notes;
        let keys = self.target(context, &path, false).await?.keys;
        let change = Change::default().put(&path, record.seal(&keys, &path)?);
        Ok(change.holding(self.store.ledger.hold(&record.links)).expect(&path, Some(revision)))
    }

    /// Whether the policy encrypts the bytes of a put at `path`. No placement program undoes that.
    pub async fn encrypts(&self, context: &Context, path: &str) -> Result<bool> {
        Ok(self.target(context, path, false).await?.packing().encrypts())
    }
}
