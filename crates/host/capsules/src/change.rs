//! The commit phase of a write: a transaction prepared by a node and signed with the caller's key.

use crate::{
    Capsules, VersionId, attached,
    limits::{IDLE_MAX, UNSIGNED_MAX},
    maintenance::passed_over,
    mount,
    moves::Turn,
    share::Move,
    target::Target,
};
use althing_chunks::Hold;
use althing_context::{Concluded, RevisionCheck, Transaction, Unsigned};
use althing_operations::Context;
use althing_protocol::{
    Error, Hash, Kind, Result, SecretKey, capsules,
    limits::{ENVELOPE_BYTES_MAX, TXN_OPS_MAX},
    sys, v1,
};
use althing_realm::{Freshness, Realm, kv};
use parking_lot::Mutex;
use std::{collections::HashMap, sync::Arc, time::Instant};

/// An atomic set of writes. The chunks that it references are protected from GC until it is dropped.
#[derive(Default)]
#[must_use = "nothing changes before `Capsules::commit`"]
pub struct Change {
    pub(crate) txn: Transaction,
    holds: Vec<Arc<Hold>>,
    /// The version being written, if this change is a put or copy of a single capsule.
    pub version_id: VersionId,
    /// The cached destination of a put or copy, so that later steps need not read the state again.
    pub(crate) target: Option<Box<Target>>,
    /// Whether the file at `target` is new to the realm, and not a copy.
    pub(crate) is_upload: bool,
    /// The size of a put before its transforms, if any ran.
    pub(crate) sent_bytes: Option<u64>,
    /// The moves that this change performs, which shared links follow.
    pub(crate) moves: Vec<Move>,
    /// The caller's turns, which the change keeps until it is committed.
    pub(crate) turns: Vec<Turn>,
}

impl From<Transaction> for Change {
    fn from(txn: Transaction) -> Self {
        Self { txn, ..Self::default() }
    }
}

impl Change {
    /// Makes the change conditional on `path` being at `revision`, if given. A missing key has revision 0.
    pub fn expect(self, path: &str, revision: Option<u64>) -> Self {
        Self { txn: self.txn.expect(path, revision), ..self }
    }

    /// Adds a write of `value` at `path`.
    pub fn put(self, path: &str, value: Vec<u8>) -> Self {
        Self { txn: self.txn.put(path, value), ..self }
    }

    /// Adds the deletion of `path`.
    pub fn delete(self, path: &str) -> Self {
        Self { txn: self.txn.delete(path), ..self }
    }

    /// Merges `later` into this change. If both write the same path, `later` wins.
    pub fn and(mut self, later: Self) -> Self {
        self.txn.expected.extend(later.txn.expected);
        self.txn.writes.extend(later.txn.writes);
        self.holds.extend(later.holds);
        self.moves.extend(later.moves);
        self.turns.extend(later.turns);
        self
    }

    pub(crate) fn holding(mut self, hold: Arc<Hold>) -> Self {
        self.holds.push(hold);
        self
    }

    /// Returns the log index after which a GC run that skipped this node could have missed this change's holds.
    fn unwitnessed_since(&self) -> Option<u64> {
        self.holds.iter().map(|hold| hold.unwitnessed_since).min()
    }

    /// Checks that GC cannot have deleted the change's chunks. Checking before the write keeps broken records out of
    /// the log, but only the check afterwards proves that the record is intact.
    async fn check_holds(&self, realm: &Realm, read: Freshness) -> Result<()> {
        passed_over::check(realm, read, self.unwitnessed_since()).await
    }

    /// Whether the change writes nothing.
    pub fn is_empty(&self) -> bool {
        self.txn.writes.is_empty()
    }

    /// Whether one more capsule with all its attached keys might not fit into the transaction.
    pub(crate) fn is_full(&self) -> bool {
        let bytes: usize = self.txn.writes.values().flatten().map(Vec::len).sum();
        self.txn.writes.len() + 2 * attached::KEYS_MAX + 2 > TXN_OPS_MAX
            || bytes > ENVELOPE_BYTES_MAX / 4
    }

    fn instructions(&self, is_mounted: bool) -> Vec<v1::Instruction> {
        let txn = self.txn.message();
        vec![if is_mounted { capsules::write(&txn) } else { sys::txn(&txn) }]
    }

    /// Returns the index of the log entry that applied the change.
    async fn entry(&self, realm: &Realm, outcomes: Vec<v1::Outcome>) -> Result<u64> {
        // Paths in a mount are not plain keys, so any of them may have changed.
        let check: RevisionCheck = |view, path, revision| {
            Ok(!mount::is_mounted(view, path)? && kv::revision(view, path)? == revision)
        };
        self.txn.entry(realm, outcomes, check).await
    }

    /// Submits the change signed by this node. An empty change writes no entry.
    pub(crate) async fn submit_as(self, realm: &Realm, node: &SecretKey) -> Result<()> {
        if self.is_empty() {
            return Ok(());
        }
        self.check_holds(realm, Freshness::Local).await?;
        let outcomes = realm.submit_as(node, self.instructions(false)).await?;
        let index = self.entry(realm, outcomes).await?;
        self.check_holds(realm, Freshness::AtLeast(index)).await
    }
}

/// Changes that may still be committed, keyed by ticket. Protects their chunks from GC.
#[derive(Default)]
pub(crate) struct Pending(Mutex<HashMap<String, (Instant, Change)>>);

impl Pending {
    fn add(&self, mut change: Change) -> Result<String> {
        // It may never be committed, and the caller's other requests must not wait for that.
        change.turns.clear();
        let mut all = self.0.lock();
        if all.len() >= UNSIGNED_MAX {
            return Err(Error::exhausted(format!(
                "transactions: {UNSIGNED_MAX} are waiting for a signature; confirm them, or try again later"
            )));
        }
        let ticket = Hash(rand::random()).to_string();
        all.insert(ticket.clone(), (Instant::now(), change));
        Ok(ticket)
    }

    /// Releases a change's chunks. Success proves that GC did not delete them before the record was written.
    pub(crate) async fn confirm(&self, realm: &Realm, ticket: &str) -> Result<()> {
        if ticket == Unsigned::NOTHING_HELD {
            return Ok(());
        }
        let (_, change) = self.0.lock().remove(ticket).ok_or_else(|| {
            Error::not_found(
                "ticket: has expired, or the node was restarted, so chunks may be gone; \
                 repeat the command",
            )
        })?;
        change.check_holds(realm, Freshness::Linearizable).await
    }

    pub(crate) fn expire(&self) {
        self.0.lock().retain(|_, (since, _)| since.elapsed() < IDLE_MAX);
    }
}

impl Capsules {
    /// Commits a change, signed with the caller's key held by this node. Returns the log index.
    ///
    /// # Errors
    /// `conflict` when a path does not have the expected revision, and any error from the realm.
    pub async fn commit(self: &Arc<Self>, context: &Context, change: Change) -> Result<u64> {
        self.refuse_late_companion(&change).await?;
        self.update_links(context, &change).await?;
        let instructions = change.instructions(self.is_for_mount(&change).await?);
        change.check_holds(&self.realm, Freshness::Local).await?;
        let this = Arc::clone(self);
        let context = context.clone();
        // Spawn a task so that the chunks stay protected even if the client disconnects.
        let commit = async move {
            match context.authority.submit(&context.caller, instructions).await {
                // The entry may still be committed.
                Err(error) if error.kind == Kind::Unavailable => {
                    drop(this.pending.add(change));
                    Err(error)
                }
                outcomes => {
                    let index = change.entry(&this.realm, outcomes?).await?;
                    this.bind_links(&change).await;
                    change.check_holds(&this.realm, Freshness::AtLeast(index)).await.map(|()| index)
                }
            }
        };
        self.tasks.spawn(commit).await
    }

    /// Commits a change signed by this node, which may write below [`NODES`](crate::path::NODES).
    pub async fn commit_as_node(&self, change: Change) -> Result<()> {
        self.records.commit(change).await
    }

    /// Commits a change, or hands it to a client that signs with its own key.
    pub async fn conclude(
        self: &Arc<Self>,
        context: &Context,
        change: Change,
        client_signs: bool,
    ) -> Result<Concluded> {
        if change.is_empty() {
            return Ok(Concluded::default());
        }
        if !client_signs {
            let index = Some(self.commit(context, change).await?);
            return Ok(Concluded { index, unsigned: None });
        }
        self.refuse_late_companion(&change).await?;
        self.update_links(context, &change).await?;
        change.check_holds(&self.realm, Freshness::Local).await?;
        let action = self.is_for_mount(&change).await?.then(|| "action:capsule.write.v1".into());
        let unsigned =
            Unsigned { txn: change.txn.input(), action, ticket: self.pending.add(change)? };
        Ok(Concluded { index: None, unsigned: Some(unsigned) })
    }

    /// Whether `change` touches a path in a mount. Other changes remain plain transactions, which every realm accepts.
    async fn is_for_mount(self: &Arc<Self>, change: &Change) -> Result<bool> {
        let expected = change.txn.expected.iter().map(|(path, _)| path);
        let paths: Vec<_> = expected.chain(change.txn.writes.keys()).cloned().collect();
        let is_alone = |target: &&Target| paths.iter().all(|path| path == target.path.as_str());
        if let Some(target) = change.target.as_deref().filter(is_alone) {
            return Ok(target.is_mounted);
        }
        let any = self.inspect(Freshness::Local, move |_, view| {
            paths.iter().try_fold(false, |any, path| Ok(any || mount::is_mounted(view, path)?))
        });
        any.await
    }
}
