//! Tracks the entries that a follower has acknowledged to this leader.

use crate::types::{LogId, RaftVote, Types};
use crate::wire::Sent;
use openraft::AsyncRuntime;
use openraft::raft::{AppendError, AppendResult};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The last entry that a follower has reported as durable. The engine assumes that a follower never loses such entries.
/// If it saw a conflict among them, it would repeat the same request for ever.
#[derive(Debug, Default)]
pub(crate) struct Acknowledged(Mutex<Word>);

#[derive(Debug, Default)]
struct Word {
    /// The leader's vote under which `upto` was acknowledged.
    vote: Option<RaftVote>,
    upto: Option<LogId>,
    /// Whether the loss of acknowledged entries was logged.
    is_told: bool,
}

impl Acknowledged {
    /// The last entry acknowledged under `vote`. Call this before sending an append.
    pub(crate) fn upto(&self, vote: &RaftVote) -> Option<LogId> {
        let word = self.word();
        word.upto.filter(|_| word.vote == Some(*vote))
    }

    /// Records the answer to an append. `known` is the result of `upto` at the time of sending.
    ///
    /// # Errors
    /// When the follower lacks an entry that it had acknowledged.
    pub(crate) fn hear<A: Send + Sync + 'static, T: AsyncRuntime>(
        &self,
        node: u64,
        sent: &Sent,
        known: Option<LogId>,
        answer: &AppendResult<Types<A, T>>,
    ) -> Result<(), String> {
        let mut word = self.word();
        if word.vote != Some(sent.vote) {
            *word = Word { vote: Some(sent.vote), ..Word::default() };
        }
        match (answer, known) {
            (Ok(matched), _) => word.upto = word.upto.max(*matched),
            (Err(AppendError::Conflict { log_id: missing, .. }), Some(known))
                if missing.index <= known.index =>
            {
                let why = format!(
                    "it lost entries that it had acknowledged: it had all entries up to {}, and now \
                     entry {} is missing",
                    known.index, missing.index
                );
                if !word.is_told {
                    tracing::error!(
                        node,
                        "{why}; its data directory is an old copy: remove the member, and let the \
                         machine join again"
                    );
                    word.is_told = true;
                }
                return Err(why);
            }
            _ => {}
        }
        Ok(())
    }

    fn word(&self) -> MutexGuard<'_, Word> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::types::LeaderId;
    use openraft_rt_tokio::TokioRuntime;

    type Answer = AppendResult<Types<u64, TokioRuntime>>;

    fn id(index: u64) -> LogId {
        LogId::new(LeaderId { term: 1, node_id: 1 }, index)
    }

    fn sent(term: u64) -> Sent {
        let vote = RaftVote { leader_id: LeaderId { term, node_id: 1 }, committed: true };
        Sent { vote, prev: None, last: None }
    }

    #[test]
    fn only_what_was_acknowledged_before_it_was_sent_is_taken_back() {
        let node = Acknowledged::default();
        let hear = |term, known, answer: Answer| node.hear(2, &sent(term), known, &answer);
        let missing = |index| Err(AppendError::Conflict { log_id: id(index), hint: None });
        let upto = |term| node.upto(&sent(term).vote).map(|id| id.index);
        // Before the first acknowledgement, a conflict is normal: the leader searches for the last common entry.
        hear(1, None, missing(9)).unwrap();
        hear(1, None, Ok(Some(id(5)))).unwrap();
        hear(1, None, Ok(Some(id(3)))).unwrap();
        assert_eq!(upto(1), Some(5));
        // A late answer to an append that was sent before the acknowledgement.
        hear(1, None, missing(4)).unwrap();
        hear(1, Some(id(5)), missing(6)).unwrap();
        let error = hear(1, Some(id(5)), missing(5)).unwrap_err();
        assert!(error.contains("all entries up to 5, and now entry 5 is missing"), "{error}");
        // Acknowledgements do not carry over to another term.
        assert_eq!(upto(2), None);
        hear(2, None, missing(5)).unwrap();
        assert_eq!(upto(1), None);
    }
}
