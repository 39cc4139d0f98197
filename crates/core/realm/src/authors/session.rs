//! The sessions in which this node numbers the instructions of a caller.

use super::merged_calls::MergedCalls;
use crate::{halt::internal, intake::Origin, realm::Core};
use althing_protocol::{Batch, Error, Kind, Result, SecretKey, limits, released, sign, sys, v1};
use prost::Message;
use rand::Rng;
use std::{collections::BTreeSet, ops::Range, sync::Arc};
use tokio::sync::{Mutex, Notify};

/// How often an envelope is signed again because its session has closed.
const REOPEN_MAX: usize = 3;
/// How often the lookup is retried if the sequence number is already taken.
const OPEN_MAX: usize = 3;

/// The session of one key. It is opened at its first use.
#[derive(Default)]
pub(super) struct Signer(Mutex<Option<OpenSession>>);

struct OpenSession {
    session: u64,
    /// The next number.
    next: u64,
    /// The first number of each envelope whose outcome is not known.
    outstanding: BTreeSet<u64>,
    /// The highest number that the log decided.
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

    /// Takes `count` numbers, opening a session if there is none with room.
    async fn take(
        &self,
        core: &Arc<Core>,
        key: &SecretKey,
        count: u64,
    ) -> Result<(u64, Range<u64>)> {
        let mut open_session = self.0.lock().await;
        // While the leader prepares a slow envelope, quick ones must not push its numbers out of the window.
        let has_room = |open: &OpenSession| {
            open.outstanding
                .first()
                .is_none_or(|oldest| open.next + count <= oldest + limits::SESSION_WINDOW)
        };
        let open = match open_session.take().filter(has_room) {
            Some(open) => open,
            None => {
                // Boxed: the future of each later call need not carry its size.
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

    /// Records the result of the envelope with `numbers`. The numbers of a refused envelope are free again.
    async fn settle(&self, session: u64, numbers: Range<u64>, result: &Result<Vec<v1::Outcome>>) {
        let mut open_session = self.0.lock().await;
        let Some(open) = open_session.as_mut().filter(|open| open.session == session) else {
            return;
        };
        open.outstanding.remove(&numbers.start);
        match result {
            Ok(_) => open.decided = open.decided.max(numbers.end - 1),
            // The outcome is unknown: the numbers may be decided yet.
            Err(error) if !is_refusal(error) => *open_session = None,
            Err(_) if open.outstanding.is_empty() => open.next = open.decided + 1,
            Err(_) if open.next == numbers.end => open.next = numbers.start,
            Err(_) => {}
        }
    }
}

/// Whether the session is gone, and nothing was decided.
fn is_closed(session: u64, result: &Result<Vec<v1::Outcome>>) -> bool {
    let is_missing = |error: &Error| released::closed_session(error) == Some(session);
    match result {
        Err(error) => is_missing(error),
        Ok(outcomes) => outcomes.iter().all(|outcome| match &outcome.result {
            Some(v1::outcome::Result::Failure(failure)) => is_missing(&failure.into()),
            _ => false,
        }),
    }
}

/// Opens a session, with the author's next number in session 0. Where this node is behind, that number
/// may be taken: then it is looked up again.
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
    // The label is random: two holders of a key that race for a number must not get the same session.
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
