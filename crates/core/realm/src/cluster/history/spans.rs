//! Summarises truncated log entries, so that histories can be compared with a member that was offline for months.
//! Otherwise a snapshot would silently overwrite its side of a fork.
//!
//! A restarted node leads only in a new term, so the sides of a fork differ in a leader, or in that leader's first write.

use super::chain::{Chain, ChainsAt, Point, Records, first_write, have_one_leader};
use crate::{blocking_with, halt::internal, realm::Core, replica::RealmLog};
use althing_log::Id;
use althing_protocol::Result;
use prost::Message;
use std::{ops::RangeInclusive, sync::Arc};

/// Maximum number of spans retained. Each election adds one of about 90 bytes.
const SPANS_MAX: usize = 512;

/// A range of consecutive entries from the same leader.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Span {
    #[prost(message, required, tag = "1")]
    first: Id,
    #[prost(uint64, tag = "2")]
    last: u64,
    /// Chain hashes after the span's first write.
    #[prost(message, optional, tag = "3")]
    chains: Option<ChainsAt>,
}

impl Span {
    pub(super) fn point(&self, index: u64) -> Option<Point> {
        (self.first.index..=self.last).contains(&index).then(|| Point {
            id: Id { index, ..self.first },
            chains: self.chains.clone().filter(|chains| chains.index <= index),
        })
    }
}

/// Summarises the applied `entries` before they are truncated.
pub(crate) async fn note_cut(
    core: &Arc<Core>,
    log: &RealmLog,
    entries: RangeInclusive<u64>,
) -> Result<()> {
    if core.cluster.identity.is_none() {
        return Ok(());
    }
    let log = log.clone();
    let spans = blocking_with(core, move |core| read(core, &log, entries)).await?;
    core.cluster.history.memory.update(|memory| extend(&mut memory.spans, spans));
    super::save(core).await;
    Ok(())
}

fn read(core: &Core, log: &dyn Records, entries: RangeInclusive<u64>) -> Result<Vec<Span>> {
    let chain = Chain::new(core, log);
    let id_at = |index| {
        let id = log.record(index)?.map(|record| record.id);
        id.ok_or_else(|| internal(format_args!("entry {index}: is no longer in the log")))
    };
    let (mut next, end) = entries.into_inner();
    let mut spans = Vec::new();
    while next <= end {
        let first = id_at(next)?;
        let mut last = next;
        let mut beyond = end + 1;
        while last + 1 < beyond {
            let middle = last.midpoint(beyond);
            if have_one_leader(id_at(middle)?, first) {
                last = middle;
            } else {
                beyond = middle;
            }
        }
        let point = chain.point(first_write(log, next..=last)?.unwrap_or(next))?;
        spans.push(Span { first, last, chains: point.and_then(|point| point.chains) });
        next = beyond;
    }
    Ok(spans)
}

/// Appends `new` to `spans`, skipping duplicates from a retried truncation.
fn extend(spans: &mut Vec<Span>, new: Vec<Span>) {
    for span in new {
        match spans.last_mut() {
            Some(known) if known.last >= span.last => {}
            Some(known) if have_one_leader(known.first, span.first) => known.last = span.last,
            _ => spans.push(span),
        }
    }
    spans.drain(..spans.len().saturating_sub(SPANS_MAX));
}
