//! Signs and submits the worker's instructions in batches, and returns a result for each.
//!
//! If a node fails, the same envelope is resent to the next node, which returns the recorded outcomes. Signing a new
//! claim instead would orphan the jobs from the first claim.

use crate::link::{Link, is_of_node, within};
use althing_protocol::{Batch, Error, Kind, RealmId, Result, limits, sign, v1};
use futures::TryFutureExt as _;
use prost::Message as _;
use std::{
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};

/// The output of an instruction, or its failure.
pub(crate) type Verdict = Result<Vec<u8>>;

/// Maximum batch size, with headroom for the rest of the envelope.
const BATCH_BYTES_MAX: usize = limits::ENVELOPE_BYTES_MAX / 2;

/// Assumed minimum throughput. Extends the timeout for large envelopes, which a slow link would otherwise resend
/// forever.
const SLOW_LINE_BYTES_PER_MS: u64 = 16;

#[derive(Default)]
pub(crate) struct Signer {
    session: Option<Session>,
    /// Index of the worker's last entry.
    pub(crate) seen: u64,
}

struct Session {
    realm: RealmId,
    number: u64,
    next: u64,
}

impl Signer {
    /// Returns the results in the order of `all`. Retries until a node returns a definite result.
    pub(crate) async fn submit(&mut self, link: &Link, all: &[v1::Instruction]) -> Vec<Verdict> {
        let mut verdicts = Vec::with_capacity(all.len());
        let mut parts: Vec<_> = all.chunks(limits::BATCH_PAYLOADS_MAX).rev().collect();
        while let Some(part) = parts.pop() {
            match self.submit_whole(link, part).await {
                Ok(outcomes) => {
                    self.seen = outcomes.iter().map(|one| one.index).fold(self.seen, u64::max);
                    verdicts.extend(outcomes.into_iter().map(v1::Outcome::into_output));
                }
                Err(refusal) if part.len() == 1 => verdicts.push(Err(refusal)),
                // One bad instruction gets the whole envelope rejected without being identified, so bisect to find it.
                Err(_) => {
                    let (first, second) = part.split_at(part.len() / 2);
                    parts.extend([second, first]);
                }
            }
        }
        verdicts
    }

    async fn submit_whole(
        &mut self,
        link: &Link,
        part: &[v1::Instruction],
    ) -> Result<Vec<v1::Outcome>> {
        part.iter().try_for_each(v1::Instruction::check)?;
        if part.iter().map(|one| one.encoded_len()).sum::<usize>() > BATCH_BYTES_MAX {
            return Err(Error::invalid("batch: is too large for one envelope"));
        }
        let was_open = self.session.is_some();
        match self.send(link, part).await {
            // The session may have been evicted by other clients using this key, or rolled back by a restore.
            Err(error) if was_open && matches!(error.kind, Kind::NotFound | Kind::Conflict) => {
                self.session = None;
                self.send(link, part).await
            }
            answer => answer,
        }
    }

    async fn send(&mut self, link: &Link, part: &[v1::Instruction]) -> Result<Vec<v1::Outcome>> {
        let Session { realm, number, next } = match self.session.take() {
            Some(session) => session,
            None => {
                let opened = link.persist(Duration::MAX, |client| {
                    within(link.patience * 2, async move { client.new_session("worker").await })
                });
                opened.await.map(|(realm, number)| Session { realm, number, next: 1 })?
            }
        };
        let author = link.key.public();
        let instructions = part.to_vec();
        let batch = Batch { realm, author, session: number, sequence: next, instructions };
        let envelope = &sign(&link.key, batch);
        let may_be_in_log = &AtomicBool::new(false);
        let on_line = Duration::from_millis(envelope.body.len() as u64 / SLOW_LINE_BYTES_PER_MS);
        let answer = link.persist(Duration::MAX, |client| {
            within(link.patience + on_line, async move { client.submit_envelope(envelope).await })
                .inspect_err(|error| _ = may_be_in_log.fetch_or(is_of_node(error), Relaxed))
        });
        let answer = answer.await;
        self.session = match &answer {
            Ok(_) => Some(Session { realm, number, next: next + part.len() as u64 }),
            Err(_) if may_be_in_log.load(Relaxed) => None,
            Err(_) => Some(Session { realm, number, next }),
        };
        answer
    }
}
