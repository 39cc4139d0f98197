//! Extracts key changes and events from log entries, and encodes them as server-sent events.

use althing_operations::text;
use althing_protocol::{Error, Result, v1};
use althing_realm::{ChangedKey, LogEntry, access::ReadCheck, changed_keys};
use althing_realm_api::show_event;
use axum::body::Bytes;
use prost::Message;
use std::sync::{Arc, OnceLock};

/// One update: a key change or an event of an entry.
#[derive(Debug)]
pub(crate) struct News {
    /// Index of the entry.
    pub(crate) index: u64,
    /// Position among the keys that the entry changed, or among its events.
    pub(crate) position: u32,
    pub(crate) what: What,
    /// The server-sent event encoding, cached for all watchers.
    text: OnceLock<Bytes>,
}

#[derive(Debug)]
pub(crate) enum What {
    Change(ChangedKey),
    Event(v1::Event),
}

impl News {
    pub(super) fn new(index: u64, position: u32, what: What) -> Arc<Self> {
        Arc::new(Self { index, position, what, text: OnceLock::new() })
    }

    /// Estimates the memory usage in bytes.
    pub(super) fn weight(&self) -> usize {
        let bytes = match &self.what {
            What::Change(change) => change.key.len() + change.value.as_ref().map_or(0, Vec::len),
            What::Event(event) => event.program.len() + event.topic.len() + event.data.len(),
        };
        // The encoded text is a second copy, possibly in base64.
        200 + 3 * bytes
    }

    fn text(&self) -> &Bytes {
        self.text.get_or_init(|| {
            let data = match &self.what {
                What::Change(ChangedKey { key, value, .. }) => {
                    text::changed_key(key.clone(), value.clone(), self.index).to_string()
                }
                What::Event(event) => {
                    serde_json::to_string(&show_event(event.clone())).unwrap_or_default()
                }
            };
            // Compact JSON has no raw newlines, so it fits on one `data` line.
            format!("id: {}.{}\ndata: {data}\n\n", self.index, self.position).into()
        })
    }
}

/// The updates of `entries`, in order. Keys and events are numbered separately.
///
/// # Errors
/// `not-found` when the result of an entry is no longer kept.
pub(super) fn of_entries(entries: &[LogEntry]) -> Result<Vec<Arc<News>>> {
    let mut news = Vec::new();
    for entry in entries {
        let changes = (0..).zip(changed_keys(entry)?.into_iter().map(What::Change));
        let events = events_of(entry)?.map(|(position, event)| (position, What::Event(event)));
        let both = changes.chain(events);
        news.extend(both.map(|(position, what)| News::new(entry.index, position, what)));
    }
    Ok(news)
}

/// The events of an entry with their positions.
fn events_of(entry: &LogEntry) -> Result<impl Iterator<Item = (u32, v1::Event)>> {
    let index = entry.index;
    let result = match (&entry.entry, &entry.result) {
        (_, Some(result)) => v1::Result::decode(result.as_slice())
            .map_err(|error| Error::internal(format!("result of entry {index}: {error}")))?,
        (None, None) => v1::Result::default(),
        (Some(_), None) => {
            return Err(Error::not_found(format!(
                "events of entry {index}: its result is no longer kept; start from a later entry"
            )));
        }
    };
    let emitted = result.outcomes.into_iter().flat_map(|outcome| {
        let first = outcome.index;
        outcome.events.into_iter().map(move |event| (first, event))
    });
    // A retried instruction repeats its original outcome. Skip those events, which were already sent, but still count
    // their positions.
    let numbered = (0..).zip(emitted).filter(move |(_, (first, _))| *first == index);
    Ok(numbered.map(|(position, (_, event))| (position, event)))
}

/// Updates that are sent together. Watchers with the same target and position share a batch.
#[derive(Debug)]
pub(super) struct NewsBatch {
    pub(super) news: Vec<Arc<News>>,
    /// The entry to continue from.
    pub(super) next: u64,
    text: OnceLock<Bytes>,
}

impl NewsBatch {
    pub(super) fn new(news: Vec<Arc<News>>, next: u64) -> Arc<Self> {
        Arc::new(Self { news, next, text: OnceLock::new() })
    }

    /// Returns the updates after `place`, given as entry index and position.
    pub(super) fn behind(self: Arc<Self>, place: (u64, u32)) -> Arc<Self> {
        let is_new = |news: &Arc<News>| (news.index, news.position) > place;
        if self.news.first().is_none_or(is_new) {
            return self;
        }
        Self::new(self.news.iter().filter(|news| is_new(news)).cloned().collect(), self.next)
    }

    /// Filters the batch by `check`. Returns `None` if nothing is visible.
    pub(super) fn visible(self: Arc<Self>, check: &ReadCheck) -> Option<VisibleNews> {
        let passes = |news: &&Arc<News>| match &news.what {
            What::Change(change) => check.past(&change.key, news.index).is_some(),
            What::Event(_) => check.past("", news.index).is_some(),
        };
        // Watchers that may see the whole batch share it, so it is encoded only once.
        let told = match self.news.iter().all(|news| passes(&news)) {
            true => self,
            false => Self::new(self.news.iter().filter(passes).cloned().collect(), self.next),
        };
        (!told.news.is_empty()).then_some(VisibleNews(told))
    }
}

/// Updates that have passed a watcher's access check. Routes only get updates through this type.
pub(crate) struct VisibleNews(Arc<NewsBatch>);

impl VisibleNews {
    pub(crate) fn news(&self) -> &[Arc<News>] {
        &self.0.news
    }

    /// Encodes the updates as server-sent events.
    pub(crate) fn text(&self) -> Bytes {
        let join = || match self.news() {
            [only] => only.text().clone(),
            all => all.iter().map(|news| &news.text()[..]).collect::<Vec<_>>().concat().into(),
        };
        self.0.text.get_or_init(join).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(topic: &str) -> v1::Event {
        v1::Event { program: "sys".into(), topic: topic.into(), data: Vec::new() }
    }

    #[test]
    fn retry_does_not_duplicate_events_or_shift_positions() {
        let outcome = |index, topics: [&str; 2]| {
            let events = topics.map(event).to_vec();
            v1::Outcome { index, events, ..v1::Outcome::default() }
        };
        let outcomes = vec![outcome(5, ["old", "older"]), outcome(7, ["new", "newer"])];
        let result = v1::Result { outcomes, ..v1::Result::default() }.encode_to_vec();
        let mut entry =
            LogEntry { index: 7, term: 1, entry: Some(Bytes::new()), result: Some(result) };
        let told: Vec<_> = events_of(&entry).unwrap().collect();
        assert_eq!(told, [(2, event("new")), (3, event("newer"))]);

        entry.result = None;
        assert_eq!(events_of(&entry).err().unwrap().kind, althing_protocol::Kind::NotFound);
        entry.entry = None;
        assert_eq!(events_of(&entry).unwrap().count(), 0, "an entry of the log's own");
    }
}
