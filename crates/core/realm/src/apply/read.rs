//! Decodes committed entries and batch-verifies their signatures, which halves the verification time.

use super::Applier;
use althing_log::Committed;
use althing_protocol::{Batch, Result, decode, v1, verify_all};

pub(super) struct Read {
    pub(super) entry: Result<v1::Entry>,
    /// Whether the signature is valid or not required. If false, the machine reports the error in the outcome.
    pub(super) is_verified: bool,
}

impl Applier {
    pub(super) fn read(&self, entries: &[Committed]) -> Vec<Read> {
        let mut all: Vec<_> = entries.iter().map(|committed| self.read_one(committed)).collect();
        // Light observers do not execute entries, so they skip verification.
        let is_due = |read: &&mut Read| !read.is_verified && self.core.observer.light().is_none();
        let due = all.iter_mut().filter(is_due).filter_map(|Read { entry, is_verified }| {
            let envelope = signed(entry)?.envelope.as_ref()?;
            Some((is_verified, (envelope, Batch::decode(envelope).ok()?.author)))
        });
        let (marks, envelopes): (Vec<_>, Vec<_>) = due.unzip();
        for (is_verified, verdict) in marks.into_iter().zip(verify_all(&envelopes, rand::rng())) {
            *is_verified = verdict.is_ok();
        }
        all
    }

    fn read_one(&self, Committed { index, bytes, .. }: &Committed) -> Read {
        let entry = decode("entry", bytes.as_deref().unwrap_or_default());
        let verified = &self.core.verified;
        let is_verified = signed(&entry).is_none_or(|signed| {
            verified.needs_no_check(*index)
                || self.checked.has(*index)
                || signed.envelope.as_ref().is_some_and(|envelope| verified.take(envelope))
        });
        Read { entry, is_verified }
    }
}

/// Decodes the batch in a signed entry. Returns `None` if either is malformed.
pub(crate) fn batch_of(entry: &[u8]) -> Option<Batch> {
    Batch::decode(signed(&decode("entry", entry))?.envelope.as_ref()?).ok()
}

fn signed(entry: &Result<v1::Entry>) -> Option<&v1::Signed> {
    match entry.as_ref().ok()?.kind.as_ref()? {
        v1::entry::Kind::Signed(signed) => Some(signed),
        _ => None,
    }
}
