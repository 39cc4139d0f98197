//! Filters a queue down to the events that one extension may receive.

use crate::{
    Extensions,
    acting::denial,
    letter::{Cause, Interests, Letter},
    queue::Queue,
    record::Version,
    signer::{self, Signer},
};
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv, now_us};
use std::{collections::BTreeMap, sync::Arc};

/// Events sent to the guest's thread in one batch.
const BATCH_LETTERS_MAX: usize = 256;
/// A reading that has waited this long is dropped if its series has a newer one. Otherwise a thermostat would replay
/// yesterday's switching after an outage.
const READING_WAIT_US_MAX: u64 = 60_000_000;

pub(crate) struct Mailbox {
    pub(crate) queue: Arc<Queue>,
    /// Cached until the grants change, since deriving keys costs more than handling an event.
    pub(crate) signer: Option<Signer>,
}

impl Mailbox {
    /// Returns the oldest unhandled events. They stay in the queue.
    ///
    /// If no subscription is granted and there is no schedule to hold up, the events wait for a grant.
    pub(crate) async fn next(
        &mut self,
        extensions: &Extensions,
        version: &Version,
    ) -> Result<Vec<Arc<Letter>>> {
        if self.queue.is_empty() {
            return Ok(Vec::new());
        }
        let name = &version.manifest.name;
        let interests = Interests::of(&version.manifest);
        let overdue_us = now_us().saturating_sub(READING_WAIT_US_MAX);
        let revisions = match self.queue.oldest_us() {
            Some(oldest_us) if oldest_us < overdue_us && !interests.readings.is_empty() => {
                let keys = interests.readings.clone();
                extensions.node.read(Freshness::Local, move |view| revisions(view, keys)).await?
            }
            _ => Revisions::new(),
        };
        let signer = match self.signer.take().and_then(|kept| kept.renewed(extensions.realm())) {
            Some(kept) => kept,
            None => extensions.inspect(Freshness::Local, name, Signer::of).await?,
        };
        let (signer, writer) = (&*self.signer.insert(signer), signer::writer(name));
        let may = signer.asker();
        if let Some(first) = interests.needs().next()
            && version.schedules.is_empty()
            && !interests.needs().any(|need| may(&need))
        {
            return Err(denial(version, &first));
        }
        // An app hears what it publishes, because that is how its requests reach `on-event`.
        let is_app = version.manifest.http.is_some();
        // Check each event: the owner may have declined a path, or an exclusive grant may hide part of one.
        let is_open = |letter: &Letter| match &letter.cause {
            Cause::Entry { need, author } | Cause::Reading { need, author } => {
                !signer.is_own(author) && may(need)
            }
            Cause::Published { need, publisher, .. } => {
                (is_app || *publisher != writer) && may(need)
            }
            Cause::Resync(_) | Cause::Schedule { .. } | Cause::Job { .. } => true,
        };
        // The queue may still hold events for an earlier version.
        let is_heard = |letter: &Letter| {
            interests.include(letter)
                && is_open(letter)
                && !is_superseded(letter, &revisions, overdue_us)
        };
        Ok(self.queue.sift(BATCH_LETTERS_MAX, is_heard))
    }
}

/// The index of the last write to each key.
type Revisions = BTreeMap<Vec<u8>, u64>;

fn revisions(view: &View, keys: Vec<String>) -> Result<Revisions> {
    let mut revisions = Revisions::new();
    for key in keys {
        if let Some(stored) = kv::get(view, &key)? {
            revisions.insert(key.into_bytes(), stored.modify);
        }
    }
    Ok(revisions)
}

/// Whether `letter` is a reading from before `overdue_us` that a later entry has replaced.
fn is_superseded(letter: &Letter, revisions: &Revisions, overdue_us: u64) -> bool {
    let Cause::Reading { need, .. } = &letter.cause else { return false };
    let index = letter.cursor + 1;
    letter.time_us < overdue_us && revisions.get(&need.path).is_some_and(|newest| *newest > index)
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::PublicKey;

    #[test]
    fn a_reading_is_dropped_only_if_it_is_both_overdue_and_replaced() {
        let need = althing_readings::need("a/b/c");
        let written_at = |index| Revisions::from([(need.path.clone(), index)]);
        let cause = Cause::Reading { need: need.clone(), author: PublicKey::default() };
        let letter = Letter { cause, payload: String::new(), cursor: 6, time_us: 100 };
        assert!(is_superseded(&letter, &written_at(8), 101));
        assert!(!is_superseded(&letter, &written_at(7), 101));
        assert!(!is_superseded(&letter, &written_at(8), 100));
    }
}
