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
use althing_realm::Freshness;
use std::sync::Arc;

/// Events sent to the guest's thread in one batch.
const BATCH_LETTERS_MAX: usize = 256;

pub(crate) struct Mailbox {
    pub(crate) queue: Arc<Queue>,
    /// Cached until the grants change, since deriving keys costs more than handling an event.
    pub(crate) signer: Option<Signer>,
}

impl Mailbox {
    /// Returns the oldest unhandled events. They stay in the queue.
    ///
    /// If none of the paths and topics is granted, the events wait for a grant.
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
        let signer = match self.signer.take().and_then(|kept| kept.renewed(extensions.realm())) {
            Some(kept) => kept,
            None => extensions.inspect(Freshness::Local, name, Signer::of).await?,
        };
        let (signer, writer) = (&*self.signer.insert(signer), signer::writer(name));
        let may = signer.asker();
        if let Some(first) = interests.needs().next()
            && !interests.needs().any(|need| may(&need))
        {
            return Err(denial(version, &first));
        }
        // Check each event: the owner may have declined a path, or an exclusive grant may hide part of one.
        let is_open = |letter: &Letter| match &letter.cause {
            Cause::Entry { need, author } => !signer.is_own(author) && may(need),
            Cause::Published { need, publisher } => *publisher != writer && may(need),
            Cause::Resync(_) => true,
        };
        // The queue may still hold events for an earlier version.
        let is_heard = |letter: &Letter| interests.include(letter) && is_open(letter);
        Ok(self.queue.sift(BATCH_LETTERS_MAX, is_heard))
    }
}
