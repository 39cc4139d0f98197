//! Manages the sessions that assign sequence numbers to a caller's instructions.

use super::merged_calls::MergedCalls;
use crate::{halt::internal, intake::Origin, realm::Core};
use althing_protocol::{Batch, Error, Kind, Result, SecretKey, limits, phrases, sign, sys, v1};
use prost::Message;
use rand::Rng;
use std::{collections::BTreeSet, ops::Range, sync::Arc};
use tokio::sync::{Mutex, Notify};

/// Maximum number of times an envelope is re-signed because its session was closed.
const REOPEN_MAX: usize = 3;
/// Maximum retries when opening a session hits an already used sequence number.
const OPEN_MAX: usize = 3;

/// A key's session, opened lazily.
#[derive(Default)]
pub(super) struct Signer(Mutex<Option<OpenSession>>);

struct OpenSession {
    session: u64,
    /// Next sequence number.
    next: u64,
    /// First sequence number of each in-flight envelope.
    outstanding: BTreeSet<u64>,
    /// Highest sequence number with a committed outcome.
    decided: u64,
}

/// Whether the error proves that the envelope was not proposed.
pub(super) fn is_refusal(error: &Error) -> bool {
    !matches!(error.kind, Kind::Unavailable | Kind::Internal)
}

impl Signer {
    pub(super) async fn sign_and_route(
        &self,
        core: &Arc<Core>,
        key: &SecretKey,
        merged_calls: &MergedCalls,
        passed: Option<Arc<Notify>>,
    ) -> Result<Vec<v1::Outcome>> {
        // Another leader answers only after the flush. The refusal of a lone call is final, so no later call needs it.
        if let Some(passed) = passed.as_ref().filter(|_| merged_calls.calls.len() == 1)
            && !core.cluster.standing()?.leads
        {
            passed.notify_one();
        }
        let origin = Origin::ThisNode { passed };
        for _ in 0..REOPEN_MAX {
            let instructions = merged_calls.instructions();
            let (session, numbers) = self.take(core, key, instructions.len() as u64).await?;
            let sequence = numbers.start;
            let batch =
                Batch { realm: core.id, author: key.public(), session, sequence, instructions };
            let result = core.route(sign(key, batch), &origin).await;
            if is_closed(session, &result) {
                self.0.lock().await.take_if(|open| open.session == session);
                continue;
            }
            self.settle(session, numbers, &result).await;
            return result;
        }
        Err(Error::unavailable(
            "session of the caller: closed repeatedly because too many nodes or programs use the caller's key; \
             give each of them its own key",
        ))
    }

    /// Reserves `count` sequence numbers. Opens a new session if there is none or its window is full.
    async fn take(
        &self,
        core: &Arc<Core>,
        key: &SecretKey,
        count: u64,
    ) -> Result<(u64, Range<u64>)> {
        let mut open_session = self.0.lock().await;
        // Fast envelopes must not push a slow one out of the session window while the leader is still preparing it.
        let has_room = |open: &OpenSession| {
            open.outstanding
                .first()
                .is_none_or(|oldest| open.next + count <= oldest + limits::SESSION_WINDOW)
        };
        let open = match open_session.take().filter(has_room) {
            Some(open) => open,
            None => {
                // Boxed to keep this function's future small in the common case.
                let session = Box::pin(open(core, key)).await?;
                OpenSession { session, next: 1, outstanding: BTreeSet::new(), decided: 0 }
            }
        };
        let open = open_session.insert(open);
        let numbers = open.next..open.next + count;
        open.next += count;
        open.outstanding.insert(numbers.start);
        Ok((open.session, numbers))
    }

    /// Records an envelope's result. If it was rejected, its sequence `numbers` can be reused.
    async fn settle(&self, session: u64, numbers: Range<u64>, result: &Result<Vec<v1::Outcome>>) {
        let mut open_session = self.0.lock().await;
        let Some(open) = open_session.as_mut().filter(|open| open.session == session) else {
            return;
        };
        open.outstanding.remove(&numbers.start);
        match result {
            Ok(_) => open.decided = open.decided.max(numbers.end - 1),
            // Abandon the session: the outcome is unknown, so the envelope may still commit.
            Err(error) if !is_refusal(error) => *open_session = None,
            Err(_) if open.outstanding.is_empty() => open.next = open.decided + 1,
            Err(_) if open.next == numbers.end => open.next = numbers.start,
            Err(_) => {}
        }
    }
}

/// Returns whether the envelope had no effect because its session is closed.
fn is_closed(session: u64, result: &Result<Vec<v1::Outcome>>) -> bool {
    let is_missing = |error: &Error| phrases::closed_session(error) == Some(session);
    match result {
        Err(error) => is_missing(error),
        Ok(outcomes) => outcomes.iter().all(|outcome| match &outcome.result {
            Some(v1::outcome::Result::Failure(failure)) => is_missing(&failure.into()),
            _ => false,
        }),
    }
}

/// Opens a session using the author's next sequence number in session 0. Retries if the number is already used, which
/// can happen when this node lags.
async fn open(core: &Arc<Core>, key: &SecretKey) -> Result<u64> {
    let mut opened = open_once(core, key).await;
    for _ in 0..OPEN_MAX {
        match &opened {
            Err(error) if error.kind == Kind::Conflict && !core.cluster.is_alone() => {
                let index = core.cluster.read_index().await?;
                core.progress.reach(index).await?;
                opened = open_once(core, key).await;
            }
            _ => break,
        }
    }
    opened
}

async fn open_once(core: &Arc<Core>, key: &SecretKey) -> Result<u64> {
    let author = key.public();
    let view = core.store.view();
    let (sequence, _) = core.machine.session_list(&view, &author).map_err(internal)?;
    drop(view);
    // Use a random label, so that two users of the same key racing for a sequence number get different sessions.
    let label = format!("node {:016x}", rand::rng().next_u64());
    let instructions = vec![sys::session_open(label)];
    let batch = Batch { realm: core.id, author, session: 0, sequence, instructions };
    let outcomes = core.route(sign(key, batch), &Origin::ThisNode { passed: None }).await?;
    let outcome = outcomes.into_iter().next();
    let outcome = outcome.ok_or_else(|| internal("a session was opened without an outcome"))?;
    Ok(v1::SessionOpened::decode(outcome.into_output()?.as_slice()).map_err(internal)?.session)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{key, realm};

    #[tokio::test]
    async fn quick_envelopes_move_to_a_new_session_before_a_slow_one_leaves_the_window() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        let signer = Signer::default();
        let take = async |count| signer.take(&realm.core, &key(1), count).await.unwrap();
        let (of_slow, _) = take(1).await;
        let (session, numbers) = take(limits::SESSION_WINDOW - 1).await;
        assert_eq!(session, of_slow);
        signer.settle(session, numbers, &Ok(Vec::new())).await;
        assert_ne!(take(1).await.0, of_slow);
        realm.shutdown().await.unwrap();
    }
}
