//! The messages of inputs, on their way to the recorder.
//!
//! A flood costs a copy of each message and no more: the inbox keeps only so many of each topic, counts the others,
//! and reads the messages once a cycle.

use crate::{
    Trouble,
    holder::Holder,
    input::{Input, Inputs, NODE},
    payload::{self, Fault, PAYLOAD_BYTES_MAX},
};
use althing_capsules::Change;
use althing_context::{records, words::quoted};
use althing_protocol::Result;
use althing_readings::{Measurement, NODE_SERIES_MAX, Quality, Recorder};
use althing_realm::{Freshness, now_us};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    convert::Infallible,
    time::{Duration, Instant},
};
use tokio::{
    sync::Notify,
    time::{sleep, timeout},
};

/// Each cycle is an entry of the log, so cycles are at least this far apart.
const CYCLE: Duration = Duration::from_secs(5);
/// Without messages, the recorder still has hours to close, and writes to repeat.
const IDLE_CYCLE: Duration = Duration::from_secs(10);
/// Messages of one topic in one cycle. An hour of so many values still fits into one key of the history.
const MESSAGES_MAX: usize = 64;
const TOPIC_BYTES_MAX: usize = 128 << 10;
/// A flood is over when its topic has lost no message for this time.
const FLOOD_END: Duration = Duration::from_secs(60);

/// The time and the payload of each message of one topic, the oldest first.
type Messages = VecDeque<(u64, Vec<u8>)>;

#[derive(Default)]
pub(crate) struct Inbox {
    /// By topic: the messages that wait, and the number of those that were dropped for them.
    waiting: Mutex<BTreeMap<String, (Messages, u64)>>,
    /// By topic: the number of dropped messages, and the last cycle that missed some.
    floods: Mutex<BTreeMap<String, (u64, Instant)>>,
    arrived: Notify,
}

impl Inbox {
    /// Keeps a message. The caller has checked that an input names `topic`.
    pub(crate) fn put(&self, topic: &str, payload: &[u8]) {
        // One byte more than the limit is enough to see that there are too many.
        let payload = payload[..payload.len().min(PAYLOAD_BYTES_MAX + 1)].to_vec();
        let mut waiting = self.waiting.lock();
        let (messages, dropped) = waiting.entry(topic.to_owned()).or_default();
        // The history has one value for each time.
        let time_us = now_us().max(messages.back().map_or(0, |(last_us, _)| last_us + 1));
        messages.push_back((time_us, payload));
        while messages.len() > MESSAGES_MAX
            || messages.iter().map(|(_, payload)| payload.len()).sum::<usize>() > TOPIC_BYTES_MAX
        {
            messages.pop_front();
            *dropped += 1;
        }
        self.arrived.notify_one();
    }

    fn take(&self) -> BTreeMap<String, Messages> {
        let (waiting, mut floods) = (std::mem::take(&mut *self.waiting.lock()), self.floods.lock());
        floods.retain(|_, (_, last)| last.elapsed() < FLOOD_END);
        for (topic, (_, dropped)) in waiting.iter().filter(|(_, (_, dropped))| *dropped > 0) {
            let before = floods.get(topic).map_or(0, |(count, _)| *count);
            floods.insert(topic.clone(), (before + dropped, Instant::now()));
        }
        waiting.into_iter().map(|(topic, (messages, _))| (topic, messages)).collect()
    }

    /// Names the devices that send too much. Each new text is an entry of the log, so a count shows only its doublings.
    pub(crate) fn flood(&self, inputs: &Inputs) -> Option<Trouble> {
        let floods = self.floods.lock();
        let sentences = floods.iter().filter_map(|(topic, (count, _))| {
            let (name, _) = inputs.iter().find(|(_, input)| input.topic == *topic)?;
            let (device, topic, count) = (name.split('/').next()?, quoted(topic), 1_u64 << count.ilog2());
            Some(format!("The device {device} sends too much at {topic}: the node has dropped at least {count} of its messages."))
        });
        let reason = Vec::from_iter(sentences).join(" ");
        let remedy = "Let the device send less often, or remove its inputs.";
        (!reason.is_empty()).then(|| Trouble::lasting(reason, remedy))
    }
}

/// Records the messages, cycle by cycle.
pub(crate) async fn record(holder: &Holder<'_>) -> Infallible {
    let Holder { mqtt, inbox, .. } = holder;
    let recorder = Recorder::under(mqtt.node.realm.clone(), mqtt.node.key.clone(), NODE.into());
    let mut was_told = None;
    loop {
        let _ = timeout(IDLE_CYCLE, inbox.arrived.notified()).await;
        let told = cycle(holder, &recorder).await.err();
        if let Some(error) = told.as_ref().filter(|_| told != was_told) {
            tracing::warn!(%error, "some messages from the broker could not be recorded");
        }
        was_told = told;
        sleep(CYCLE).await;
    }
}

async fn cycle(Holder { mqtt, settings, inbox }: &Holder<'_>, recorder: &Recorder) -> Result<()> {
    let inputs = settings.borrow().inputs.clone();
    let messages = inbox.take();
    let prefix = format!("/readings/{NODE}/");
    let below = prefix.clone();
    let names =
        mqtt.node.read(Freshness::Local, move |view| records::names(view, &below, NODE_SERIES_MAX));
    let known = BTreeSet::from_iter(names.await?);
    // A realm without inputs needs no grants for readings.
    if inputs.is_empty() && known.is_empty() {
        return Ok(());
    }
    let measured = inputs.iter().filter_map(|(name, input)| {
        Some(measure(name, input, messages.get(&input.topic)?, known.contains(name)))
    });
    let recorded = recorder.record(measured.flatten().collect()).await;
    // The reading of a removed input would count as a silent sensor for ever. Its history stays.
    for name in known.iter().filter(|name| !inputs.contains_key(*name)) {
        mqtt.capsules.commit_as_node(Change::default().delete(&format!("{prefix}{name}"))).await?;
    }
    recorded
}

/// The values among `messages`. An absent field is a fault only until the series has a reading: then the field is
/// probably misspelt.
fn measure(
    name: &str,
    input: &Input,
    messages: &Messages,
    mut has_reading: bool,
) -> Vec<Measurement> {
    let (device, name) = name.split_once('/').unwrap_or_default();
    let measured = messages.iter().filter_map(|(time_us, payload)| {
        let (value, quality) = match payload::number(payload, input.field.as_deref(), &input.map) {
            Ok(value) => (Some(value?), Quality::Good),
            Err(Fault::Absent(_)) if has_reading => return None,
            Err(Fault::Absent(reason) | Fault::Bad(reason)) => (None, Quality::Bad(reason)),
        };
        has_reading = true;
        Some(Measurement {
            plugin: device.into(),
            name: name.into(),
            value,
            unit: input.unit.clone(),
            quality,
            time_us: *time_us,
            interval_us: u64::from(input.interval_s) * 1_000_000,
            simulated: false,
        })
    });
    measured.collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_flood_leaves_the_newest_messages_and_is_named_and_counted() {
        let inbox = Inbox::default();
        let input = |topic: &str| Input { topic: topic.into(), ..Input::default() };
        let inputs = [("meter/power".into(), input("t")), ("door/a".into(), input("door"))].into();
        inbox.put("door", b"open");
        (0..100).for_each(|_| inbox.put("long", &[b'1'; 2 * PAYLOAD_BYTES_MAX]));
        (0..1_000).for_each(|n| inbox.put("t", n.to_string().as_bytes()));
        let kept = inbox.take();
        assert_eq!(
            (kept["t"].len(), &kept["t"].back().unwrap().1[..]),
            (MESSAGES_MAX, &b"999"[..])
        );
        assert!(kept["t"].iter().is_sorted_by(|a, b| a.0 < b.0));
        assert_eq!((kept["long"].len(), kept["long"][0].1.len()), (7, PAYLOAD_BYTES_MAX + 1));
        assert_eq!(kept["door"].len(), 1);
        let flood = inbox.flood(&inputs).unwrap();
        let words = "The device meter sends too much at \"t\": the node has dropped at least 512 of its messages.";
        assert_eq!(flood.reason, words);
        (0..100).for_each(|_| inbox.put("t", b"1"));
        inbox.take();
        assert_eq!(inbox.flood(&inputs), Some(flood), "the count has not doubled");
        inbox.floods.lock().values_mut().for_each(|(_, last)| *last -= FLOOD_END);
        inbox.take();
        assert_eq!(inbox.flood(&inputs), None);
    }

    #[test]
    fn each_value_counts_and_a_message_without_one_spoils_no_reading() {
        let input = Input { field: Some("a".into()), ..Input::default() };
        let values = |messages: &[&str], has_reading| {
            let messages = messages.iter().map(|text| (1, text.as_bytes().to_vec())).collect();
            Vec::from_iter(measure("d/a", &input, &messages, has_reading).iter().map(|it| it.value))
        };
        let messages = [r#"{"a":3}"#, r#"{"a":2}"#, r#"{"b":1}"#];
        assert_eq!(values(&messages, false), [Some(3.0), Some(2.0)]);
        assert_eq!(values(&[r#"{"b":1}"#], true), []);
        assert_eq!(values(&[r#"{"b":1}"#], false), [None]);
        assert_eq!(values(&[r#"{"a":""}"#], false), []);
    }
}
