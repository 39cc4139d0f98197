//! Saves possibly acknowledged writes that Raft overwrites after a power cut.
//!
//! The commit of the very last entries is never on disk. If another member restarts without them, it is impossible to
//! tell whether it never had them or was rolled back. The realm continues, and the operator decides what to do with the
//! writes.
//!
//! ```text
//! log/replaced:  "althing replaced writes 1\n" ‖ the signed envelopes, each as protobuf with its length in front
//! ```

use super::{
    chain::Records,
    compare::{Question, ask, with_chain},
    memory::Memory,
    past::Mark,
};
use crate::{
    Realm, blocking_with, disk::write_whole, halt::internal, realm::Core, replica::RealmLog,
};
use althing_log::{Body, Id, Record};
use althing_machine::IntakeDecision;
use althing_protocol::{Batch, Error, Result, file_error, if_exists, v1};
use prost::Message;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    ops::Range,
    path::{Path, PathBuf},
    sync::{Arc, atomic::Ordering},
};

const HEADER: &[u8] = b"althing replaced writes 1\n";

/// The file in which a node saves writes that Raft overwrote. All methods block.
pub struct ReplacedWrites {
    path: PathBuf,
}

impl ReplacedWrites {
    /// Returns a handle for the realm in `realm_dir`. Safe to use while the node is running.
    pub fn of(realm_dir: &Path) -> Self {
        Self { path: realm_dir.join("log").join("replaced") }
    }

    /// Returns the saved instructions, oldest first.
    ///
    /// # Errors
    /// When the file is damaged, or cannot be read.
    pub fn instructions(&self) -> Result<Vec<v1::Instruction>> {
        let bytes = self.read()?;
        let damaged = || Error::invalid(format!("{}: is damaged", self.path.display()));
        let mut rest = bytes.strip_prefix(HEADER).ok_or_else(damaged)?;
        let mut instructions = Vec::new();
        while !rest.is_empty() {
            let envelope =
                v1::Envelope::decode_length_delimited(&mut rest).map_err(|_| damaged())?;
            let batch = Batch::decode(&envelope).map_err(|_| damaged())?;
            althing_protocol::verify(&envelope, &batch.author).map_err(|_| damaged())?;
            instructions.extend(batch.instructions);
        }
        Ok(instructions)
    }

    /// Deletes the saved writes. Returns whether there were any.
    pub fn discard(&self) -> Result<bool> {
        let removed = if_exists(fs::remove_file(&self.path));
        Ok(removed.map_err(|error| file_error(&self.path, &error))?.is_some())
    }

    pub(super) fn exist(&self) -> bool {
        self.path.exists()
    }

    fn read(&self) -> Result<Vec<u8>> {
        let bytes = if_exists(fs::read(&self.path));
        Ok(bytes.map_err(|error| file_error(&self.path, &error))?.unwrap_or_else(|| HEADER.into()))
    }

    fn append(&self, envelopes: &[v1::Envelope]) -> Result<()> {
        let mut bytes = self.read()?;
        bytes.extend(envelopes.iter().flat_map(Message::encode_length_delimited_to_vec));
        write_whole(&self.path, &bytes)
    }
}

/// Client writes that were in the log at one startup, but not known to be committed. They are copied to disk before
/// Raft can truncate them, because the node may stop again before it learns their fate.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Tail {
    /// In log order.
    #[prost(message, repeated, tag = "1")]
    writes: Vec<PendingWrite>,
    /// The other members' progress, as this node remembered it at that startup.
    #[prost(btree_map = "uint64, message", tag = "2")]
    marks: BTreeMap<u64, Mark>,
}

#[derive(Clone, PartialEq, Message)]
struct PendingWrite {
    #[prost(message, required, tag = "1")]
    id: Id,
    #[prost(message, required, tag = "2")]
    envelope: v1::Envelope,
}

impl Tail {
    /// Reads the client writes in `entries`, or returns `None` if there are none. Blocks.
    pub(super) fn read(
        core: &Core,
        log: &RealmLog,
        mut entries: Range<u64>,
    ) -> Result<Option<Self>> {
        let directory = core.cluster.links.directory();
        let is_of_client =
            |batch: Batch| batch.session != 0 && directory.id(&batch.author).is_none();
        let Memory { marks, tails, .. } = core.cluster.history.memory.get().clone();
        let saved: BTreeSet<_> =
            tails.iter().flat_map(|tail| &tail.writes).map(|write| write.id).collect();
        let mut writes = Vec::new();
        while !entries.is_empty() {
            let page = log.page(entries.clone())?;
            entries.start = page.last().map_or(entries.end, |last| last.id.index + 1);
            for Record { id, body } in page {
                if let Some(envelope) = envelope_of(body)
                    && !saved.contains(&id)
                    && Batch::decode(&envelope).is_ok_and(is_of_client)
                {
                    writes.push(PendingWrite { id, envelope });
                }
            }
        }
        Ok((!writes.is_empty()).then_some(Self { writes, marks }))
    }

    /// Whether each write has been committed or replaced by now.
    fn is_decided(&self, core: &Core) -> bool {
        let view = core.store.view();
        self.writes.iter().all(|PendingWrite { id, .. }| {
            view.applied().index >= id.index || view.applied().term > id.term
        })
    }

    /// Returns whether another voter may have lost data. If none has restarted, an overwritten write was never
    /// acknowledged.
    fn may_be_forgotten(&self, core: &Core) -> bool {
        let has_kept_running = |member: u64| {
            let now = core.cluster.history.recent(member).map(|compared| compared.account);
            now.zip(self.marks.get(&member))
                .is_some_and(|(now, then)| now.mark.is_of_same_run(*then))
        };
        let directory = core.cluster.links.directory();
        directory.voters().any(|member| member != core.cluster.me && !has_kept_running(member))
    }
}

fn envelope_of(body: Body) -> Option<v1::Envelope> {
    let Body::Command(bytes) = body else { return None };
    match v1::Entry::decode(bytes).ok()?.kind? {
        v1::entry::Kind::Signed(signed) => signed.envelope,
        _ => None,
    }
}

/// Saves overwritten writes, and detects when the operator has resolved them. Runs after each poll.
pub(super) async fn review(core: &Arc<Core>) -> Result<()> {
    let history = &core.cluster.history;
    let tails = history.memory.get().tails.clone();
    for tail in tails.iter().filter(|tail| tail.is_decided(core)) {
        if tail.may_be_forgotten(core) {
            set_aside(core, tail).await?;
        }
        history.memory.update(|memory| memory.tails.retain(|other| other != tail));
        super::save(core).await;
    }
    if history.has_replaced_writes.load(Ordering::Relaxed) {
        let exist = |core: &Core| Ok(ReplacedWrites::of(&core.options.dir).exist());
        history.has_replaced_writes.store(blocking_with(core, exist).await?, Ordering::Relaxed);
    }
    Ok(())
}

async fn set_aside(core: &Arc<Core>, tail: &Tail) -> Result<()> {
    let mut replaced = Vec::new();
    // Raft only overwrites a suffix of the log.
    for PendingWrite { id, envelope } in tail.writes.iter().rev() {
        if !is_replaced(core, *id).await? {
            break;
        }
        replaced.push(envelope.clone());
    }
    blocking_with(core, |core| {
        let mut lost = Vec::new();
        for envelope in replaced.into_iter().rev() {
            if !has_outcome(core, &envelope)? {
                lost.push(envelope);
            }
        }
        if !lost.is_empty() {
            ReplacedWrites::of(&core.options.dir).append(&lost)?;
            core.cluster.history.has_replaced_writes.store(true, Ordering::Relaxed);
            tracing::warn!(
                "the realm went on without this node's last writes; see `althing status`"
            );
        }
        Ok(())
    })
    .await
}

async fn is_replaced(core: &Arc<Core>, id: Id) -> Result<bool> {
    if core.progress.applied() < id.index {
        return Ok(true);
    }
    let mut point = with_chain(core, move |chain| chain.point(id.index)).await?;
    // After a snapshot install, the entry at this index must be looked up on other members.
    let mut others = core.cluster.others().into_iter();
    while point.is_none()
        && let Some(member) = others.next()
    {
        let answer = ask(core, member, Question { index: id.index, ..Question::default() }).await;
        point = answer.ok().and_then(|answer| answer.point).filter(|it| it.id.index == id.index);
    }
    // If no member remembers the entry, keeping the write is the safe choice.
    Ok(point.is_none_or(|point| point.id != id))
}

/// Returns the instructions of saved writes that have no outcome in the state. Once the whole log is applied, Raft has
/// overwritten these, but the node stopped before it had set them aside. Blocks.
pub(crate) fn pending_instructions(core: &Core) -> Result<Vec<v1::Instruction>> {
    let tails = core.cluster.history.memory.get().tails.clone();
    let mut instructions = Vec::new();
    for PendingWrite { envelope, .. } in tails.iter().flat_map(|tail| &tail.writes) {
        if !has_outcome(core, envelope)? {
            instructions.extend(Batch::decode(envelope)?.instructions);
        }
    }
    Ok(instructions)
}

/// Returns whether the write was applied, perhaps because the client retried it. Blocks.
fn has_outcome(core: &Core, envelope: &v1::Envelope) -> Result<bool> {
    let view = core.store.view();
    let decision =
        core.machine.admit(&view, &Batch::decode(envelope)?, view.applied().timestamp_us);
    Ok(matches!(decision.map_err(internal)?, Ok(IntakeDecision::Decided(_))))
}

impl Realm {
    /// Returns the members that have saved overwritten writes, as of their last comparison.
    pub fn members_with_replaced_writes(&self) -> Vec<u64> {
        let cluster = &self.core.cluster;
        let mut members = cluster.others();
        let compared = cluster.history.compared.lock();
        members.retain(|id| compared.get(id).is_some_and(|it| it.account.has_replaced_writes));
        if cluster.history.has_replaced_writes.load(Ordering::Relaxed) {
            members.push(cluster.me);
        }
        members
    }
}
