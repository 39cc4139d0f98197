//! Keeps the broker's retained messages in sync with the realm's readings.
//!
//! There is no queue. After a slow round, only the latest reading of each series is sent.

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

/// Interval between full listings, which are needed because the feed does not report deleted series.
const SWEEP_EVERY: Duration = Duration::from_secs(5);
/// Maximum number of published series. Matches the limit of `althing readings list`.
pub(crate) const SERIES_MAX: usize = 10_000;

/// The hashes of the last state, availability and config of a series.
type Sent = [Option<Hash>; 3];

pub(crate) struct Outbox {
    realm: Arc<Realm>,
    feed: Feed,
    /// Time of the last full sweep. `None` forces one in the next round.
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

    /// Tracks a series announced by a previous lease holder, so that the next sweep removes it if it was deleted.
    pub(crate) fn inherit(&mut self, series: String) {
        self.sent.entry(series).or_default();
    }

    /// Returns the messages to publish this round. If sending any of them fails, the caller must drop `self`.
    pub(crate) async fn round(&mut self, topics: &Topics) -> Result<Vec<Message>> {
        let is_sweep = self.swept.is_none_or(|at| at.elapsed() >= SWEEP_EVERY);
        if is_sweep {
            (self.feed, self.swept) = (Feed::new(self.realm.clone()), Some(Instant::now()));
        }
        let mut readings = self.feed.next().await?.readings;
        // Do not republish values received from the broker: they could loop, and would be duplicated in Home Assistant.
        readings.retain(|reading| reading.node != NODE);
        // Skip imported readings, whose sensors would be permanently unavailable.
        readings.retain(|reading| !reading.is_imported());
        let mut messages = if is_sweep { self.withdraw(topics, &readings) } else { Vec::new() };
        for reading in &readings {
            if self.sent.len() < SERIES_MAX || self.sent.contains_key(&reading.series) {
                messages.extend(self.changes(topics, reading));
            }
        }
        Ok(messages)
    }

    /// Returns a reading's changed messages. The config is last, so that a value exists when Home Assistant subscribes.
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

    /// Returns empty messages that clear the retained topics of deleted series.
    fn withdraw(&mut self, topics: &Topics, all: &[Reading]) -> Vec<Message> {
        let present: BTreeSet<&str> = all.iter().map(|reading| reading.series.as_str()).collect();
        let gone = self.sent.extract_if(.., |series, _| !present.contains(series.as_str()));
        let topics = gone
            .flat_map(|(it, _)| [topics.config(&it), topics.availability(&it), topics.state(&it)]);
        topics.map(|topic| Message { topic, payload: String::new() }).collect()
    }
}
