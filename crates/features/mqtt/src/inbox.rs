//! The messages of inputs, on their way to the recorder.
//!
//! A flood costs a copy of each message and no more: the inbox keeps the last few of each topic, and reads them once
//! a cycle.

use crate::{
    Mqtt,
    input::{Input, Inputs, NODE},
    payload::{self, Fault, PAYLOAD_BYTES_MAX},
    settings::Settings,
};
use althing_capsules::Change;
use althing_outbound::stored;
use althing_protocol::Result;
use althing_readings::{Measurement, Quality, Recorder};
use althing_realm::{Freshness, now_us};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    convert::Infallible,
    time::Duration,
};
use tokio::{
    sync::{Notify, watch},
    time::{sleep, timeout},
};

/// Each cycle is an entry of the log, so cycles are at least this far apart.
const CYCLE: Duration = Duration::from_secs(5);
/// Without messages, the recorder still has hours to close, and writes to repeat.
const IDLE_CYCLE: Duration = Duration::from_secs(10);
/// Messages of one topic that wait. More than one, because each may have other fields.
const MESSAGES_MAX: usize = 8;
/// As many series as the recorder allows a node.
const SERIES_MAX: usize = 1_024;

/// By topic: the time and the payload of each message, the newest first.
type Messages = BTreeMap<String, VecDeque<(u64, Vec<u8>)>>;

#[derive(Default)]
pub(crate) struct Inbox {
    messages: Mutex<Messages>,
    arrived: Notify,
}

impl Inbox {
    /// Keeps a message. The caller has checked that an input names `topic`.
    pub(crate) fn put(&self, topic: &str, payload: &[u8]) {
        // One byte more than the limit is enough to see that there are too many.
        let payload = payload[..payload.len().min(PAYLOAD_BYTES_MAX + 1)].to_vec();
        let mut all = self.messages.lock();
        let messages = all.entry(topic.to_owned()).or_default();
        messages.push_front((now_us(), payload));
        messages.truncate(MESSAGES_MAX);
        self.arrived.notify_one();
    }

    fn take(&self) -> Messages {
        std::mem::take(&mut self.messages.lock())
    }

    /// Records the messages, cycle by cycle.
    pub(crate) async fn record(
        &self,
        mqtt: &Mqtt,
        settings: &watch::Receiver<Settings>,
    ) -> Infallible {
        let recorder = Recorder::under(mqtt.node.realm.clone(), mqtt.node.key.clone(), NODE.into());
        let mut was_told = None;
        loop {
            let _ = timeout(IDLE_CYCLE, self.arrived.notified()).await;
            let inputs = settings.borrow().inputs.clone();
            let told = cycle(mqtt, &recorder, &inputs, self.take()).await.err();
            if let Some(error) = told.as_ref().filter(|_| told != was_told) {
                tracing::warn!(%error, "messages of the broker are not recorded as they should be");
            }
            was_told = told;
            sleep(CYCLE).await;
        }
    }
}

async fn cycle(
    mqtt: &Mqtt,
    recorder: &Recorder,
    inputs: &Inputs,
    messages: Messages,
) -> Result<()> {
    let prefix = format!("/readings/{NODE}/");
    let below = prefix.clone();
    let read = mqtt
        .capsules
        .look(Freshness::Local, move |_, view| stored::below(view, &below, SERIES_MAX));
    let known: BTreeSet<String> = read.await?.into_iter().map(|(name, _)| name).collect();
    // A realm without inputs needs no grants for readings.
    if inputs.is_empty() && known.is_empty() {
        return Ok(());
    }
    let measured = inputs.iter().filter_map(|(name, input)| {
        measure(name, input, messages.get(&input.topic)?, known.contains(name))
    });
    let recorded = recorder.record(measured.collect()).await;
    // The reading of a removed input would count as a silent sensor for ever. Its history stays.
    for name in known.iter().filter(|name| !inputs.contains_key(*name)) {
        mqtt.capsules.commit_as_node(Change::default().delete(&format!("{prefix}{name}"))).await?;
    }
    recorded
}

/// The newest value among `messages`. An absent field is a fault only until the series has a reading: then the field
/// is probably misspelt.
fn measure(
    name: &str,
    input: &Input,
    messages: &VecDeque<(u64, Vec<u8>)>,
    has_reading: bool,
) -> Option<Measurement> {
    let read = messages
        .iter()
        .map(|(at, payload)| (*at, payload::number(payload, input.field.as_deref())));
    let present = read.clone().find(|(_, number)| !matches!(number, Err(Fault::Absent(_))));
    let (time_us, number) = present.or_else(|| read.take(1).find(|_| !has_reading))?;
    let (value, quality) = match number {
        Ok(value) => (Some(value), Quality::Good),
        Err(Fault::Absent(reason) | Fault::Bad(reason)) => (None, Quality::Bad(reason)),
    };
    let (device, name) = name.split_once('/')?;
    Some(Measurement {
        plugin: device.into(),
        name: name.into(),
        value,
        unit: input.unit.clone(),
        quality,
        time_us,
        interval_us: u64::from(input.interval_s) * 1_000_000,
        simulated: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_leaves_the_newest_few_messages() {
        let inbox = Inbox::default();
        inbox.put("long", &[b'1'; 2 * PAYLOAD_BYTES_MAX]);
        (0..1_000).for_each(|n| inbox.put("t", n.to_string().as_bytes()));
        let kept = inbox.take();
        assert_eq!((kept["t"].len(), &kept["t"][0].1[..]), (MESSAGES_MAX, &b"999"[..]));
        assert_eq!(kept["long"][0].1.len(), PAYLOAD_BYTES_MAX + 1);
    }

    #[test]
    fn a_message_without_the_field_spoils_no_reading() {
        let input =
            Input { topic: "t".into(), field: Some("a".into()), unit: "".into(), interval_s: 5 };
        let value = |messages: &[&str], has_reading| {
            let messages = messages.iter().map(|text| (1, text.as_bytes().to_vec())).collect();
            measure("d/a", &input, &messages, has_reading).map(|measured| measured.value)
        };
        assert_eq!(value(&[r#"{"b":1}"#, r#"{"a":2}"#, r#"{"a":3}"#], true), Some(Some(2.0)));
        assert_eq!(value(&[r#"{"b":1}"#], true), None);
        assert_eq!(value(&[r#"{"b":1}"#], false), Some(None));
    }
}
