//! Streams entries from one node, and fails over to the next.

use super::{Observer, state};
use althing_client::{Body, Endpoint};
use althing_protocol::{Error, Kind, Result, v1};
use althing_realm::Realm;
use prost::Message;
use prost::encoding::decode_varint;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};

/// Read timeout. A live node sends data at least every five seconds.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// The delay before trying the next node.
const PAUSE: Duration = Duration::from_millis(500);
/// Maximum entries per log append.
const BATCH_ENTRIES: usize = 1_024;
/// Maximum entries stored but not yet applied. Reading ahead allows batch signature verification, which is twice as
/// fast.
const AHEAD_MAX: u64 = 3 * BATCH_ENTRIES as u64;
/// The maximum record size: the largest entry plus its surrounding fields.
const RECORD_BYTES_MAX: u64 = 5 << 20;

/// Replicates entries until the realm stops.
pub(super) async fn run(observer: Arc<Observer>, realm: Arc<Realm>) {
    for at in (0..observer.nodes.len()).cycle() {
        let (node, _) = &observer.nodes[at];
        let ended = read(&observer, &realm, at, node).await;
        if realm.stopped().is_some() {
            return;
        }
        observer.lost(&node.url, ended.err());
        sleep(PAUSE).await;
    }
}

impl Observer {
    /// Records that the node at `url` stopped sending entries. It is retried after the others, so a repeated reason is
    /// logged only once.
    fn lost(&self, url: &str, why: Option<Error>) {
        let mut told = self.told.lock();
        told.source = None;
        if why.is_some() && why != told.trouble {
            let error = why.as_ref().map(ToString::to_string).unwrap_or_default();
            tracing::warn!(url, error, "cannot get entries from a node; retrying");
            told.trouble = why;
        }
    }
}

/// Replicates entries from one node until its stream ends.
async fn read(observer: &Observer, realm: &Realm, at: usize, node: &Endpoint) -> Result<()> {
    let has_results = realm.keeps().is_some();
    let mut body = match open(realm, node, has_results).await {
        Err(error) if error.kind == Kind::NotFound => {
            state::fetch(observer, realm, at).await?;
            open(realm, node, has_results).await?
        }
        body => body?,
    };
    {
        let mut told = observer.told.lock();
        (told.source, told.trouble) = (Some(at), None);
    }
    let mut applied = realm.applied();
    let mut records = Records::default();
    loop {
        let piece = timeout(SILENCE_MAX, body.next()).await;
        let piece = piece.map_err(|_| Error::unavailable("it has stopped sending"))??;
        // After switching to light mode, reconnect to request the results too.
        let Some(piece) = piece.filter(|_| has_results == realm.keeps().is_some()) else {
            return Ok(());
        };
        observer.told.lock().heard = Some(Instant::now());
        let mut decided = records.take(&piece)?.into_iter();
        while let Some(last) =
            decided.as_slice().iter().take(BATCH_ENTRIES).next_back().map(|last| last.index)
        {
            realm.follow(decided.by_ref().take(BATCH_ENTRIES).collect(), has_results).await?;
            let stopped = applied.wait_for(|applied| applied + AHEAD_MAX > last).await.is_err();
            if stopped || realm.stopped().is_some() {
                return Ok(());
            }
        }
    }
}

async fn open(realm: &Realm, node: &Endpoint, has_results: bool) -> Result<Body> {
    let results = if has_results { "&results" } else { "" };
    node.get(&format!("/v1/log?bytes{results}&follow&from={}", realm.next_entry()?)).await
}

/// Reassembles records from chunks of any size.
#[derive(Default)]
pub(super) struct Records(Vec<u8>);

impl Records {
    pub(super) fn take(&mut self, piece: &[u8]) -> Result<Vec<v1::LogRecord>> {
        self.0.extend_from_slice(piece);
        let mut records = Vec::new();
        let mut rest = &self.0[..];
        loop {
            let mut behind = rest;
            // A varint is at most ten bytes long, so a shorter buffer may just be incomplete.
            let length = match decode_varint(&mut behind) {
                Ok(length) => length,
                Err(_) if rest.len() < 10 => break,
                Err(error) => return Err(malformed(&error)),
            };
            if length > RECORD_BYTES_MAX {
                return Err(malformed(&format!("one has {length} bytes")));
            }
            let Some((record, behind)) = behind.split_at_checked(length as usize) else { break };
            // An empty record is a keep-alive.
            if !record.is_empty() {
                records.push(v1::LogRecord::decode(record).map_err(|error| malformed(&error))?);
            }
            rest = behind;
        }
        let used = self.0.len() - rest.len();
        self.0.drain(..used);
        Ok(records)
    }
}

fn malformed(why: &dyn std::fmt::Display) -> Error {
    Error::invalid(format!(
        "records of the log: {why}; the other node runs a different version, or is damaged"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_reassembled_from_chunks_of_any_size() {
        let record = |index: u64, bytes: usize| v1::LogRecord {
            index,
            term: 3,
            node: 1,
            body: Some(v1::log_record::Body::Entry(vec![7; bytes])),
            result: Vec::new(),
        };
        let sent = [record(0, 0), record(1, 300), record(2, 70_000), record(3, 1)];
        let mut bytes = vec![0];
        for record in &sent {
            record.encode_length_delimited(&mut bytes).unwrap();
            bytes.push(0);
        }
        for size in [1, 2, 7, 1_000, bytes.len()] {
            let mut records = Records::default();
            let taken = bytes.chunks(size).flat_map(|piece| records.take(piece).unwrap());
            assert_eq!(taken.collect::<Vec<_>>(), sent, "in pieces of {size}");
        }
        assert!(Records::default().take(&[255; 10]).is_err());
        assert!(Records::default().take(&[255, 255, 255, 127]).is_err(), "too long");
    }
}
