//! Keeps the last writes before a power cut, if Raft replaces them although they may have been acknowledged.
//!
//! No disk records that the very last entries were committed. So if another member restarts without them, nothing tells
//! whether it never had them, or was rolled back to just before them. The realm goes on, and a person decides.
//!
//! ```text
//! log/replaced:  "althing replaced writes 1\n" ‖ the signed envelopes, each as protobuf with its length in front
//! ```

use super::{
    chain::Records,
    compare::{Question, ask, with_chain},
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
    collections::BTreeMap,
    fs,
    ops::Range,
    path::{Path, PathBuf},
    sync::{Arc, atomic::Ordering},
};

const HEADER: &[u8] = b"althing replaced writes 1\n";

/// The writes that a node has set aside. All functions block.
pub struct ReplacedWrites {
    path: PathBuf,
}

impl ReplacedWrites {
    /// The replaced writes of the realm in `realm_dir`. Its node may be running.
    pub fn of(realm_dir: &Path) -> Self {
        Self { path: realm_dir.join("log").join("replaced") }
    }

    /// Their instructions, the oldest first.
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

    /// Deletes them. Returns whether there were any.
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

/// The clients' writes that were in the log at the start, and were not known to be committed.
pub(super) struct Tail {
    writes: BTreeMap<Id, v1::Envelope>,
    /// The other members, as this node remembered them at the start.
    marks: BTreeMap<u64, Mark>,
}

impl Tail {
    /// None if there is no such write among `entries`. Blocks.
    pub(super) fn read(
        core: &Core,
        log: &RealmLog,
        mut entries: Range<u64>,
    ) -> Result<Option<Self>> {
        let directory = core.cluster.links.directory();
        let is_of_client =
            |batch: Batch| batch.session != 0 && directory.id(&batch.author).is_none();
        let mut writes = BTreeMap::new();
        while !entries.is_empty() {
            let page = log.page(entries.clone())?;
            entries.start = page.last().map_or(entries.end, |last| last.id.index + 1);
            for Record { id, body } in page {
                if let Some(envelope) = envelope_of(body)
                    && Batch::decode(&envelope).is_ok_and(is_of_client)
                {
                    writes.insert(id, envelope);
                }
            }
        }
        let marks = core.cluster.history.memory.get().marks.clone();
        Ok((!writes.is_empty()).then_some(Self { writes, marks }))
    }

    /// Whether each write has been committed or replaced by now.
    fn is_decided(&self, core: &Core) -> bool {
        let view = core.store.view();
        self.writes
            .keys()
            .all(|id| view.applied().index >= id.index || view.applied().term > id.term)
    }

    /// If all other voters have kept running, none has forgotten anything, and a replaced write was never acknowledged.
    fn may_be_forgotten(&self, core: &Core) -> bool {
        let has_kept_running = |member: u64| {
            let now = core.cluster.history.recent(member).and_then(|compared| compared.account);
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

/// Sets the replaced writes aside, and notices when a person has dealt with them. Runs after each poll.
pub(super) async fn review(core: &Arc<Core>) -> Result<()> {
    let history = &core.cluster.history;
    let tail = history.tail.lock().clone();
    if let Some(tail) = tail.filter(|tail| tail.is_decided(core)) {
        if tail.may_be_forgotten(core) {
            set_aside(core, &tail).await?;
        }
        *history.tail.lock() = None;
    }
    if history.has_replaced_writes.load(Ordering::Relaxed) {
        let exist = |core: &Core| Ok(ReplacedWrites::of(&core.options.dir).exist());
        history.has_replaced_writes.store(blocking_with(core, exist).await?, Ordering::Relaxed);
    }
    Ok(())
}

async fn set_aside(core: &Arc<Core>, tail: &Tail) -> Result<()> {
    let mut replaced = Vec::new();
    // Raft replaces only the end of a log.
    for (id, envelope) in tail.writes.iter().rev() {
        if !is_replaced(core, *id).await? {
            break;
        }
        replaced.push(envelope.clone());
    }
    blocking_with(core, |core| {
        let mut lost = Vec::new();
        for envelope in replaced.into_iter().rev() {
            if !was_retried(core, &envelope)? {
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
    // After a snapshot, only the other members know which entry has this index.
    let mut others = core.cluster.others().into_iter();
    while point.is_none()
        && let Some(member) = others.next()
    {
        let answer = ask(core, member, Question { index: id.index, ..Question::default() }).await;
        point = answer.ok().and_then(|answer| answer.point).filter(|it| it.id.index == id.index);
    }
    Ok(point.is_some_and(|point| point.id != id))
}

/// Whether the client has sent the write again, and got an outcome. Blocks.
fn was_retried(core: &Core, envelope: &v1::Envelope) -> Result<bool> {
    let view = core.store.view();
    let decision =
        core.machine.admit(&view, &Batch::decode(envelope)?, view.applied().timestamp_us);
    Ok(matches!(decision.map_err(internal)?, Ok(IntakeDecision::Decided(_))))
}

impl Realm {
    /// The members that have set writes aside, as of the last comparison with each.
    pub fn members_with_replaced_writes(&self) -> Vec<u64> {
        let cluster = &self.core.cluster;
        let mut members = cluster.others();
        let compared = cluster.history.compared.lock();
        let account = |member: &u64| compared.get(member)?.account.as_ref();
        members.retain(|member| account(member).is_some_and(|it| it.has_replaced_writes));
        if cluster.history.has_replaced_writes.load(Ordering::Relaxed) {
            members.push(cluster.me);
        }
        members
    }
}
