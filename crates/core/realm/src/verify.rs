//! Recomputes the chains of the log, and checks its signatures (`althing log verify`).

use crate::{Comparison, Realm, blocking, blocking_with, checkpoint::copied_at, halt::internal};
use althing_operations::task::spawn_blocking;
use althing_protocol::{
    Batch, CheckpointValues, Error, Hash, RealmId, Result, decode, next_entry_chain,
    next_result_chain,
    v1::{self, entry::Kind},
    verify_all,
};
use althing_state::Applied;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Maximum entries and bytes per verification batch.
const PAGE_ENTRIES: u64 = 4_096;
const PAGE_BYTES: usize = 8 << 20;

/// The start of the part of the log that a node can verify.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum VerifyRange {
    /// From the first entry on: the chains start from the realm's id.
    #[default]
    Genesis,
    /// From the oldest kept checkpoint on, at this index. Earlier entries are compacted away.
    Checkpoint(u64),
}

/// Summary of a successful verification.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verified {
    /// Where the verified part of the log starts.
    pub from: VerifyRange,
    /// The last entry checked.
    pub to: u64,
    /// Entries checked.
    pub entries: u64,
    /// Signatures checked.
    pub signatures: u64,
    /// Checkpoints in the log whose chains agree.
    pub checkpoints: u64,
    /// Hash chain over entries at `to`. The recomputed chain and the state agree on it.
    pub entry_chain: String,
    /// Hash chain over results at `to`. The recomputed chain and the state agree on it.
    pub result_chain: String,
    /// The last entry that the state on disk includes. The log holds the entries after it.
    pub state_index: u64,
    /// Hash of the state on disk, recomputed from every pair.
    pub state_hash: String,
    /// Members whose chain hashes match this node's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub same_as: Vec<u64>,
    /// The other members that could not be compared: they are offline or catching up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_compared: Vec<u64>,
}

/// State of an in-progress log verification.
pub(crate) struct Walk {
    realm: RealmId,
    /// Index at which the next page starts.
    pub(crate) next: u64,
    pub(crate) chains: [Hash; 2],
    /// Chain hashes at each multiple of the checkpoint interval.
    marks: Vec<(u64, [Hash; 2])>,
    pub(crate) done: Verified,
}

impl Realm {
    /// Recomputes both chains and checks all signatures up to the last applied entry, and recomputes the hash of the
    /// state on disk. Then compares the chains with the other members.
    /// `progress` gets the last index of each page, and the target index.
    ///
    /// # Errors
    /// `internal`, with the first entry that fails verification.
    pub async fn verify(&self, progress: impl Fn(u64, u64) + Send) -> Result<Verified> {
        let start = self.verify_start().await?;
        let target = self.core.store.view().applied().clone();
        let mut walk = Walk::new(self.core.id, start, &target);
        while walk.next <= target.index {
            let limit = PAGE_ENTRIES.min(target.index + 1 - walk.next);
            let page = self.entries(walk.next, limit, PAGE_BYTES).await?;
            let last = page.last().ok_or_else(|| missing(walk.next))?.index;
            walk = blocking(move || walk.page(page).map(|()| walk)).await?;
            progress(last, target.index);
        }
        let [entry_chain, result_chain] = walk.chains;
        if entry_chain != target.entry_chain || result_chain != target.result_chain {
            return Err(Error::internal(format!(
                "log up to entry {}: its chains are {entry_chain} and {result_chain}, the state \
                 has {} and {}; restore this node from a snapshot, or from another \
                 member with `althing repair`",
                target.index, target.entry_chain, target.result_chain
            )));
        }
        let store = self.core.store.clone();
        let report = spawn_blocking(move || store.check()).await.map_err(internal)?;
        let report = report.map_err(|e| Error::internal(format!("state on disk: {e}")))?;
        walk.done.state_index = report.applied.index;
        walk.done.state_hash = report.state_hash.to_string();
        self.verify_against_members(walk.done).await
    }

    /// Compares histories with the other members, since a self-consistent log can still have diverged.
    async fn verify_against_members(&self, mut verified: Verified) -> Result<Verified> {
        for (member, comparison) in self.compare_histories().await {
            let same_side = self.core.cluster.history.check_same_side(member);
            same_side.map_err(|forked| Error::internal(forked.message))?;
            match comparison {
                Comparison::Same => verified.same_as.push(member),
                Comparison::OtherResults => {
                    return Err(Error::internal(format!(
                        "member {member}: got other results from the same entries; see `althing status`"
                    )));
                }
                _ => verified.not_compared.push(member),
            }
        }
        Ok(verified)
    }

    /// Returns the checkpoint to start from, if the log was truncated. After a repair, results before the copied state
    /// are unavailable.
    async fn verify_start(&self) -> Result<Option<CheckpointValues>> {
        let copied = blocking_with(&self.core, |core| copied_at(&core.store)).await?;
        let Some(cut) = self.log.first_kept()?.checked_sub(1).max(copied) else { return Ok(None) };
        let first = cut + 1;
        let store = self.core.store.clone();
        let values = blocking(move || store.checkpoint_get(cut).map_err(internal)).await?;
        values.map(Some).ok_or_else(|| {
            Error::internal(format!(
                "log from entry {first}: the checkpoint before it is not kept on this node, so its \
                 chains cannot be recomputed"
            ))
        })
    }
}

impl Walk {
    /// Starts verifying after checkpoint `start`, or from the first entry if `None`, up to `target`.
    pub(crate) fn new(realm: RealmId, start: Option<CheckpointValues>, target: &Applied) -> Self {
        let next = start.map_or(0, |at| at.index.saturating_add(1));
        let chains = start.map_or([Hash(realm.0); 2], |at| [at.entry_chain, at.result_chain]);
        let done = Verified {
            from: start.map_or(VerifyRange::Genesis, |at| VerifyRange::Checkpoint(at.index)),
            to: target.index,

            entry_chain: target.entry_chain.to_string(),
            result_chain: target.result_chain.to_string(),
            ..Verified::default()
        };
        Self { realm, next, chains, marks: vec![(next.saturating_sub(1), chains)], done }
    }

    pub(crate) fn page(&mut self, page: Vec<crate::LogEntry>) -> Result<()> {
        let mut envelopes = Vec::new();
        for item in &page {
            if item.index != self.next {
                return Err(missing(self.next));
            }
            self.next += 1;
            if let Some(bytes) = &item.entry {
                let result = item.result.as_deref().ok_or_else(|| {
                    Error::internal(format!("entry {}: its result is not kept", item.index))
                })?;
                self.chains = [
                    next_entry_chain(&self.chains[0], item.index, bytes),
                    next_result_chain(&self.chains[1], item.index, result),
                ];
                self.done.entries += 1;
                let entry: v1::Entry = decode("entry", bytes).map_err(|e| at(item.index, e))?;
                match entry.kind {
                    Some(Kind::Signed(signed)) => {
                        envelopes.push((item.index, signed.envelope.unwrap_or_default()));
                    }
                    Some(Kind::Checkpoint(claimed)) => self.checkpoint(item.index, &claimed)?,
                    Some(Kind::Tick(_)) | None => {}
                }
            }
            if item.index.is_multiple_of(althing_protocol::limits::CHECKPOINT_INTERVAL) {
                self.marks.push((item.index, self.chains));
            }
        }
        self.signatures(&envelopes)
    }

    fn checkpoint(&mut self, index: u64, checkpoint: &v1::Checkpoint) -> Result<()> {
        let Some((_, chains)) = self.marks.iter().find(|(at, _)| *at == checkpoint.index) else {
            return Ok(());
        };
        let claimed = [&checkpoint.entry_chain, &checkpoint.result_chain];
        if claimed.iter().zip(chains).any(|(claimed, own)| claimed.as_slice() != own.0) {
            return Err(Error::internal(format!(
                "checkpoint in entry {index}: its chains at entry {} differ from the log's",
                checkpoint.index
            )));
        }
        self.done.checkpoints += 1;
        Ok(())
    }

    fn signatures(&mut self, envelopes: &[(u64, v1::Envelope)]) -> Result<()> {
        let mut signed = Vec::with_capacity(envelopes.len());
        for (index, envelope) in envelopes {
            let batch = Batch::decode(envelope).map_err(|e| at(*index, e))?;
            if batch.realm != self.realm {
                return Err(Error::internal(format!("entry {index}: signed for {}", batch.realm)));
            }
            signed.push((envelope, batch.author));
        }
        for (group, indices) in signed.chunks(256).zip(envelopes.chunks(256)) {
            let verdicts = verify_all(group, rand::rng());
            for (verdict, (index, _)) in verdicts.into_iter().zip(indices) {
                verdict.map_err(|e| at(*index, e))?;
                self.done.signatures += 1;
            }
        }
        Ok(())
    }
}

fn at(index: u64, error: Error) -> Error {
    Error::internal(format!("entry {index}: {}", error.message))
}

fn missing(index: u64) -> Error {
    Error::internal(format!("entry {index}: missing from the log of this node"))
}
