//! Makes the retained messages at the broker match the readings of the realm.
//!
//! Nothing queues here. After a slow round, the next round sends the newest reading of each series.

use crate::{
    NODE,
    connection::Message,
    discovery::{self, OFFLINE, ONLINE, Topics},
};
use althing_protocol::{Hash, Result};
use althing_readings::{Feed, QualityShown, Reading};
use althing_realm::Realm;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

/// A feed does not tell of deleted series. So a new feed lists all series this often.
const SWEEP_EVERY: Duration = Duration::from_secs(5);
/// Series that go out, as many as `althing readings list` shows.
pub(crate) const SERIES_MAX: usize = 10_000;

/// The hashes of the last state, availability and config of a series.
type Sent = [Option<Hash>; 3];

pub(crate) struct Outbox {
    realm: Arc<Realm>,
    feed: Feed,
    /// None makes the next round a sweep.
    swept: Option<Instant>,
    sent: BTreeMap<String, Sent>,
}

impl Outbox {
    pub(crate) fn new(realm: &Arc<Realm>) -> Self {
        let feed = Feed::new(realm.clone());
        Self { realm: realm.clone(), feed, swept: None, sent: BTreeMap::new() }
    }

    /// Makes the next round send everything.
    pub(crate) fn repeat(&mut self) {
        self.sent.values_mut().for_each(|sent| *sent = Sent::default());
        self.swept = None;
    }

    /// Notes a series that an earlier holder has announced. If the series is gone, the next sweep withdraws it.
    pub(crate) fn inherit(&mut self, series: String) {
        self.sent.entry(series).or_default();
    }

    /// The messages of one round. If one of them fails, the caller must drop `self`.
    pub(crate) async fn round(&mut self, topics: &Topics) -> Result<Vec<Message>> {
        let is_sweep = self.swept.is_none_or(|at| at.elapsed() >= SWEEP_EVERY);
        if is_sweep {
            (self.feed, self.swept) = (Feed::new(self.realm.clone()), Some(Instant::now()));
        }
        let mut readings = self.feed.next().await?.readings;
        // These values came from the broker. Sent back, they could circle, and Home Assistant would have them twice.
        readings.retain(|reading| reading.node != NODE);
        // Such a sensor would be unavailable for ever.
        readings.retain(|reading| !reading.is_imported());
        let mut messages = if is_sweep { self.withdraw(topics, &readings) } else { Vec::new() };
        for reading in &readings {
            if self.sent.len() < SERIES_MAX || self.sent.contains_key(&reading.series) {
                messages.extend(self.changes(topics, reading));
            }
        }
        Ok(messages)
    }

    /// The config comes last, so Home Assistant finds a value when it subscribes.
    fn changes(&mut self, topics: &Topics, reading: &Reading) -> impl Iterator<Item = Message> {
        let series = &reading.series;
        let has_value = reading.value.is_some() && reading.quality != QualityShown::Bad;
        let availability = if has_value && !reading.stale { ONLINE } else { OFFLINE };
        let wanted = [
            (topics.state(series), discovery::state(reading).to_string()),
            (topics.availability(series), availability.to_owned()),
            (topics.config(series), topics.describe(reading).to_string()),
        ];
        let sent = self.sent.entry(series.clone()).or_default();
        wanted.into_iter().zip(sent).filter_map(|((topic, payload), sent)| {
            let hash = Hash::of(payload.as_bytes());
            (sent.replace(hash) != Some(hash)).then_some(Message { topic, payload })
        })
    }

    /// An empty message deletes a retained one.
    fn withdraw(&mut self, topics: &Topics, all: &[Reading]) -> Vec<Message> {
        let present: BTreeSet<&str> = all.iter().map(|reading| reading.series.as_str()).collect();
        let gone = self.sent.extract_if(.., |series, _| !present.contains(series.as_str()));
        let topics = gone
            .flat_map(|(it, _)| [topics.config(&it), topics.availability(&it), topics.state(&it)]);
        topics.map(|topic| Message { topic, payload: String::new() }).collect()
    }
}
