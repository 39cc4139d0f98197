//! Collects the device announcements received on a connection.

use super::{climate, tasmota};
use crate::Broker;
use rumqttc::Publish;
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc};

/// Maximum announcement size. Each entity takes about 1 KiB.
const MESSAGE_BYTES_MAX: usize = 128 << 10;
const ALL_BYTES_MAX: usize = 8 << 20;
const MESSAGES_MAX: usize = 16_384;
const TASMOTAS_MAX: usize = 512;

/// The latest announcement on each topic.
#[derive(Clone, Default)]
pub(crate) struct Announcements {
    payloads: BTreeMap<String, Arc<[u8]>>,
    bytes: usize,
    /// Incremented on every change.
    pub(super) version: u64,
}

impl Announcements {
    pub(crate) fn hear(&mut self, Publish { topic, payload, .. }: &Publish) {
        let topic = String::from_utf8_lossy(topic).into_owned();
        let old = self.payloads.remove(&topic);
        self.version += u64::from(old.as_deref() != Some(payload));
        self.bytes -= old.map_or(0, |old| topic.len() + old.len());
        let bytes = self.bytes + topic.len() + payload.len();
        let has_room = bytes <= ALL_BYTES_MAX && self.payloads.len() < MESSAGES_MAX;
        if has_room && (1..=MESSAGE_BYTES_MAX).contains(&payload.len()) {
            self.bytes = bytes;
            self.payloads.insert(topic, payload[..].into());
        }
    }

    pub(super) fn into_json(self) -> BTreeMap<String, Value> {
        let parse = |payload: &[u8]| serde_json::from_slice(payload).unwrap_or_default();
        self.payloads.into_iter().map(|(topic, payload)| (topic, parse(&payload))).collect()
    }
}

/// Translates Tasmota devices and thermostats into plain Home Assistant entities, and adds them to `messages`.
pub(super) fn translated(
    broker: &Broker,
    mut messages: BTreeMap<String, Value>,
) -> BTreeMap<String, Value> {
    let tasmotas = messages.keys().filter_map(|topic| tasmota::translate(topic, &messages));
    let added: Vec<_> =
        tasmotas.take(TASMOTAS_MAX).chain(climate::translate(broker, &messages)).collect();
    messages.extend(added);
    messages
}

pub(crate) fn filters(broker: &Broker) -> [String; 3] {
    let [short, long] =
        ["+/+", "+/+/+"].map(|levels| format!("{}/{levels}/config", broker.discovery));
    [short, long, format!("{}+/+", tasmota::DISCOVERY)]
}

pub(crate) fn is_announcement(broker: &Broker, topic: &str) -> bool {
    topic.starts_with(tasmota::DISCOVERY)
        || (topic.starts_with(&broker.discovery) && topic.ends_with("/config"))
}
