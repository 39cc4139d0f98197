//! Fetches a sole voter's lost entries from other members before its log opens. Afterwards it elects itself, so no
//! leader could send them.

use super::{
    Comparison,
    chain::{Chain, PAGE_BYTES, Records},
    compare::{Answer, Question, ask, hear},
};
use crate::{
    blocking_with,
    cluster::{body_of, kind, message, number},
    halt::internal,
    observe::{from_wire, to_wire},
    realm::Core,
    repair::fetch_state,
    replica::LogReplica,
};
use althing_log::{Id, LogConfig, Record, Replica, StoppedLog};
use althing_peers::limits::BACKOFF_MAX;
use althing_protocol::{Error, Kind, Result, v1};
use bytes::Bytes;
use futures::future::join_all;
use prost::Message;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{runtime::Handle, time::sleep};

/// Upper bound on the time a running member needs to drop its stale connection and redial this node.
const DIAL_WAIT: Duration = BACKOFF_MAX.saturating_add(Duration::from_secs(1));
/// Timeout for a member that is connected but still starting, e.g. after a power cut.
const START_WAIT: Duration = Duration::from_secs(30);
const PAGE_WAIT: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone, PartialEq, Message)]
struct Page {
    #[prost(message, repeated, tag = "1")]
    records: Vec<v1::LogRecord>,
}

/// Returns a page of consecutive entries starting at the index in `body`, if it is still in the log.
pub(crate) async fn entries(core: &Core, body: &[u8]) -> Result<Bytes> {
    let log = core.cluster.log()?;
    let first = number("request for entries", body)?;
    let next = first.saturating_add(1);
    let mut records = log.written(first..next, PAGE_BYTES).await?;
    if !records.is_empty() || log.first_kept()? == next {
        records.extend(log.written(next..u64::MAX, PAGE_BYTES).await?);
    }
    Ok(Page { records: records.into_iter().map(to_wire).collect() }.encode_to_vec().into())
}

/// Fetches missing entries if this node is the sole voter. Must run before the existing log is opened.
///
/// # Errors
/// Fails if this node is a clone of a running node, or cannot fetch the missing entries.
pub(crate) async fn refill(replica: &Arc<LogReplica>, config: &LogConfig) -> Result<()> {
    let core = &replica.core;
    let applied = replica.applied();
    if core.cluster.identity.is_none() || !core.cluster.votes_alone(&applied.membership)? {
        return Ok(());
    }
    let asked = core.cluster.others().into_iter().map(|id| ask_with_retries(core, id));
    let answers = join_all(asked).await.into_iter().collect::<Result<Vec<_>>>()?;
    let answers = answers.into_iter().flatten().filter(|answer| answer.fork.is_none());
    let Some(newest) = answers.max_by_key(|answer| answer.account.last) else { return Ok(()) };
    let is_level = |last: &Id| last.index <= applied.index && !core.cluster.history.has_gone_back();
    let Some(target) = newest.account.last.filter(|last| !is_level(last)) else { return Ok(()) };

    let member = newest.account.side.member;
    let runtime = Handle::current();
    let config = config.clone();
    let fetch = move |replica: &LogReplica| {
        Refill { replica, config, runtime, member, target }.run(&newest)
    };
    blocking_with(replica, fetch).await
}

/// Queries `member`'s history. Returns `None` if it is offline or its release is too old.
async fn ask_with_retries(core: &Core, member: u64) -> Result<Option<Answer>> {
    let links = &core.cluster.links;
    let begun = Instant::now();
    let only_dials = links.directory().peer(member)?.address.is_empty();
    let mut conflict = None;
    loop {
        let error = match ask(core, member, Question::default()).await {
            Ok(answer) => return Ok(Some(answer)),
            Err(error) => error,
        };
        // Another running node has this key, or had it a moment ago. A later dial that merely fails does not disprove
        // that; only a connection does.
        if error.kind == Kind::Conflict {
            conflict = Some(error.clone());
        } else if links.is_connected(member) {
            conflict = None;
        }
        let wait = match error.kind {
            _ if conflict.is_some() => DIAL_WAIT,
            Kind::Unavailable if error.cause.is_none() && links.is_connected(member) => START_WAIT,
            Kind::Unavailable if only_dials => DIAL_WAIT,
            _ => Duration::ZERO,
        };
        if begun.elapsed() >= wait {
            return conflict.map_or(Ok(None), Err);
        }
        sleep(PAUSE).await;
    }
}

/// Copies missing entries from `member` into the stopped log. All methods block.
struct Refill<'a> {
    replica: &'a LogReplica,
    config: LogConfig,
    runtime: Handle,
    member: u64,
    /// The member's last entry.
    target: Id,
}

/// Why the log was not extended further.
enum End {
    /// The log reached the target, or the histories have forked, which is detected once this node is running.
    Done,
    /// The member no longer has the next entry.
    CutOff(Comparison),
}

impl Refill<'_> {
    fn run(&self, answer: &Answer) -> Result<()> {
        let history = &self.replica.core.cluster.history;
        loop {
            let applied = self.replica.applied();
            // The state may have been copied from the member, possibly just before a crash.
            if history.has_gone_back() && !applied.is_start() {
                althing_log::fit(&self.config.dir, &applied)?;
            }
            let mut log = StoppedLog::open(&self.config)?;
            let end = self.extend(&mut log, answer);
            log.close()?;
            match end? {
                End::Done => return Ok(()),
                End::CutOff(Comparison::Same) => self.take_state()?,
                End::CutOff(_) => return Err(self.too_old()),
            }
        }
    }

    fn extend(&self, log: &mut StoppedLog, answer: &Answer) -> Result<End> {
        let core = &self.replica.core;
        let Some(mut last) = log.last() else { return Ok(End::Done) };
        self.runtime.block_on(hear(core, self.member, answer.seen, last.index));
        if last.index >= self.target.index {
            return Ok(End::Done);
        }
        let question = Question { index: last.index, ..Question::default() };
        let comparison = match self.runtime.block_on(ask(core, self.member, question))?.point {
            Some(theirs) => Chain::new(core, log).compare(&theirs)?,
            None => Comparison::NotCompared,
        };
        while comparison != Comparison::Forked && last.index < self.target.index {
            let mut page = self.page_from(last.index)?;
            match page.first() {
                Some(first) if first.id.index == last.index => {
                    let own = log.record(last.index)?;
                    if first.id != last || own.is_some_and(|own| own != *first) {
                        break;
                    }
                    page.remove(0);
                }
                Some(_) if comparison == Comparison::Same => {}
                _ => return Ok(End::CutOff(comparison)),
            }
            let Some(newest) = page.last() else { break };
            last = newest.id;
            log.append(page)?;
        }
        Ok(End::Done)
    }

    fn page_from(&self, index: u64) -> Result<Vec<Record>> {
        let links = &self.replica.core.cluster.links;
        let asked = links.ask(self.member, kind::ENTRIES, body_of(index), PAGE_WAIT);
        let Page { records } =
            message::read("entries of a member", &self.runtime.block_on(asked)?)?;
        Ok(records.into_iter().map(from_wire).collect())
    }

    fn take_state(&self) -> Result<()> {
        let core = &self.replica.core;
        core.cluster.history.memory.commit(|it| _ = it.past.setback.get_or_insert_default())?;
        let file = self.runtime.block_on(fetch_state(core, self.member))?;
        if file.position.index <= self.replica.applied().index {
            return Err(self.too_old());
        }
        self.runtime.block_on(self.replica.install(file)).map_err(internal)
    }

    fn too_old(&self) -> Error {
        let member = self.member;
        Error::conflict(format!(
            "this node was started from an old copy of its data, which is too old to compare with member {member}; \
             keep this data directory, run `althing recover --alone` on member {member}, and let this machine join \
             again with an empty one"
        ))
    }
}
