//! Events built from log entries. Each is one `Letter`, shared by all queues.

use crate::{
    Manifest, program_events,
    schedule::{Firing, SECOND_US},
    topic,
};
use althing_capsules::{Capsules, path::MODELS};
use althing_outbound::events::{self, Announcement};
use althing_protocol::{PublicKey, RequiredGrant, Result, SYS, decode, is_prefix, v1};
use althing_readings::Reading;
use althing_realm::{ChangedKey, LogEntry, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{collections::BTreeMap, sync::Arc};

/// An event that was published to a topic.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Published {
    /// The topic, like `orders/new`.
    pub topic: String,
    /// The publisher's JSON.
    pub payload: Value,
    /// `node`, `extension:NAME`, `program:NAME` or `key:HEX`.
    pub publisher: String,
    /// The index of the log entry. Several events may share an entry.
    pub index: u64,
    /// The time of that entry, in microseconds since the Unix epoch.
    pub time_us: u64,
}

pub(crate) struct Letter {
    pub(crate) cause: Cause,
    pub(crate) payload: String,
    /// An instance that resumes at this cursor would receive the event again.
    pub(crate) cursor: u64,
    pub(crate) time_us: u64,
}

/// The source of an event. `need` is the grant required to receive it.
pub(crate) enum Cause {
    Entry { need: RequiredGrant, author: PublicKey },
    Published { need: RequiredGrant, topic: String, publisher: String },
    Reading { need: RequiredGrant, author: PublicKey },
    Schedule { name: String },
    Job { id: u64 },
    Resync(Reason),
}

#[derive(Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Reason {
    Start,
    /// A model was installed, so the extension can retry deferred work.
    Model,
    Gap,
}

impl Letter {
    pub(crate) fn resync(reason: Reason, cursor: u64, time_us: u64) -> Arc<Self> {
        let payload = json!({"reason": reason}).to_string();
        Arc::new(Self { cause: Cause::Resync(reason), payload, cursor, time_us })
    }

    pub(crate) fn firing(extension: &str, firing: &Firing, cursor: u64) -> Arc<Self> {
        let Firing { name, due_us, .. } = firing;
        let id = format!("{extension}-{name}-{}", due_us / SECOND_US);
        let payload = json!({"name": name, "due_us": due_us, "id": id}).to_string();
        Arc::new(Self {
            cause: Cause::Schedule { name: name.clone() },
            payload,
            cursor,
            time_us: *due_us,
        })
    }

    /// An attempt at `job`. It is in no queue.
    pub(crate) fn job(job: &v1::Job) -> Arc<Self> {
        let spec = job.spec.clone().unwrap_or_default();
        let payload = json!({
            "id": job.id,
            "type": spec.job_type,
            "arguments": spec.arguments.parse::<Value>().unwrap_or_else(|_| json!({})),
            "attempt": job.attempt,
            // A realm that was restored from a backup gives its ids out again.
            "key": format!("{}-{}", job.requested_us, job.id),
        });
        let (cause, payload) = (Cause::Job { id: job.id }, payload.to_string());
        Arc::new(Self { cause, payload, cursor: 0, time_us: job.claimed_us })
    }

    /// The first argument of `on-event`.
    pub(crate) fn topic(&self) -> &'static str {
        match self.cause {
            Cause::Entry { .. } => "entry",
            Cause::Published { .. } => "published",
            Cause::Reading { .. } => "reading",
            Cause::Schedule { .. } => "schedule",
            Cause::Job { .. } => "job",
            Cause::Resync(_) => "resync",
        }
    }

    /// Describes the event for display.
    pub(crate) fn subject(&self) -> String {
        match &self.cause {
            Cause::Entry { need, .. } | Cause::Reading { need, .. } => {
                format!("event {}", String::from_utf8_lossy(&need.path))
            }
            Cause::Published { topic, .. } => format!("event {topic}"),
            Cause::Schedule { name } => format!("schedule {name}"),
            Cause::Job { id } => format!("job {id}"),
            Cause::Resync(_) => "event resync".into(),
        }
    }
}

/// A queue's event filter.
#[derive(Default)]
pub(crate) struct Interests {
    pub(crate) paths: Vec<String>,
    pub(crate) topics: Vec<String>,
    /// The keys of the newest readings.
    pub(crate) readings: Vec<String>,
}

fn reaches(prefixes: &[String], path: &[u8]) -> bool {
    prefixes.iter().any(|prefix| is_prefix(prefix.as_bytes(), path))
}

impl Manifest {
    /// Whether anything is delivered to `on-event`.
    pub(crate) fn has_events(&self) -> bool {
        !Interests::of(self).is_empty() || !self.schedules.is_empty() || !self.jobs.is_empty()
    }
}

impl Interests {
    pub(crate) fn of(manifest: &Manifest) -> Self {
        let key = |series: &String| {
            String::from_utf8_lossy(&althing_readings::need(series).path).into_owned()
        };
        Self {
            paths: manifest.events.clone(),
            topics: manifest.topics.clone(),
            readings: manifest.readings.iter().map(key).collect(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.paths.is_empty() && self.topics.is_empty() && self.readings.is_empty()
    }

    fn has_programs(&self) -> bool {
        self.topics.iter().any(|name| topic::program_of(name).is_some())
    }

    /// A subscription to all topics excludes those of contracts, which have their own grants.
    fn has_topic(&self, name: &str) -> bool {
        self.topics.iter().any(|prefix| {
            is_prefix(prefix.as_bytes(), name.as_bytes())
                && topic::program_of(prefix) == topic::program_of(name)
        })
    }

    pub(crate) fn include(&self, letter: &Letter) -> bool {
        match &letter.cause {
            Cause::Entry { need, .. } => reaches(&self.paths, &need.path),
            Cause::Published { topic, .. } => self.has_topic(topic),
            Cause::Reading { need, .. } => reaches(&self.readings, &need.path),
            Cause::Schedule { .. } | Cause::Job { .. } => true,
            Cause::Resync(Reason::Model) => !self.paths.is_empty(),
            Cause::Resync(_) => !self.is_empty(),
        }
    }

    /// The grants required to receive these events.
    pub(crate) fn needs(&self) -> impl Iterator<Item = RequiredGrant> {
        let topics = self.topics.iter().map(|name| topic::subscribe_need(name));
        self.paths.iter().chain(&self.readings).map(|path| to_list(path)).chain(topics)
    }
}

fn to_list(path: &str) -> RequiredGrant {
    RequiredGrant::new(SYS, "list").at(path)
}

pub(crate) fn is_model(key: &[u8]) -> bool {
    is_prefix(MODELS.as_bytes(), key)
}

/// The events of one entry that match any `wanted` interest. `changes` are all its writes, in order. Blocks.
pub(crate) fn letters(
    capsules: &Capsules,
    view: &View,
    entry: &LogEntry,
    mut changes: Vec<ChangedKey>,
    wanted: &[Arc<Interests>],
) -> Result<Vec<Arc<Letter>>> {
    let has_model = changes.iter().any(|change| is_model(&change.key) && change.value.is_some());
    let mut announced: Vec<Announcement> = changes
        .extract_if(.., |change| change.key == events::KEY.as_bytes())
        // An owner may write invalid data to the key. Ignore it.
        .filter_map(|change| serde_json::from_slice(&change.value?).ok())
        .collect();
    announced.retain(|event| topic::program_of(&event.topic).is_none());
    if wanted.iter().any(|one| one.has_programs()) {
        let is_wanted = |topic: &str| wanted.iter().any(|one| one.has_topic(topic));
        announced.extend(program_events::of(entry, is_wanted)?);
    }
    let is_reading =
        |change: &&ChangedKey| wanted.iter().any(|one| reaches(&one.readings, &change.key));
    let readings: Vec<_> = changes.iter().filter(is_reading).cloned().collect();
    changes.retain(|change| wanted.iter().any(|one| reaches(&one.paths, &change.key)));
    if !has_model && announced.is_empty() && readings.is_empty() && changes.is_empty() {
        return Ok(Vec::new());
    }
    let index = entry.index;
    let bytes = entry.entry.as_deref().unwrap_or_default();
    let time_us = decode::<v1::Entry>("entry", bytes)?.timestamp_us;
    let letter = |cause, payload: Value| {
        Arc::new(Letter { cause, payload: payload.to_string(), cursor: index - 1, time_us })
    };
    let mut all =
        Vec::from_iter(has_model.then(|| Letter::resync(Reason::Model, index - 1, time_us)));
    for changes in last_by_author(changes).chunk_by(|a, b| a.author == b.author) {
        for event in althing_vdfs::events(capsules, view, index, changes)? {
            let cause = Cause::Entry { need: to_list(&event.path), author: changes[0].author };
            all.push(letter(cause, json!(event)));
        }
    }
    for ChangedKey { key, value, author } in readings {
        if let Some(reading) = value.and_then(|value| Reading::of_write(&key, &value)) {
            let need = althing_readings::need(&reading.series);
            all.push(letter(Cause::Reading { need, author }, json!(reading)));
        }
    }
    for Announcement { topic, publisher, payload } in announced {
        let need = topic::subscribe_need(&topic);
        let cause = Cause::Published { need, topic: topic.clone(), publisher: publisher.clone() };
        all.push(letter(cause, json!(Published { topic, payload, publisher, index, time_us })));
    }
    Ok(all)
}

/// Keeps the last write to each key, grouped by author. One entry can have several authors when leases delete keys.
fn last_by_author(changes: Vec<ChangedKey>) -> Vec<ChangedKey> {
    let mut last = BTreeMap::new();
    last.extend(changes.into_iter().map(|change| (change.key.clone(), change)));
    let mut last: Vec<_> = last.into_values().collect();
    last.sort_by_key(|change| change.author.0);
    last
}
