//! Discovers devices announced on the broker, and assigns input names to their entities.

mod announcements;
mod climate;
mod config;
pub(crate) mod follow;
mod positions;
mod tasmota;
mod template;
#[cfg(test)]
mod tests;

pub(crate) use announcements::{Announcements, filters, is_announcement};

use crate::{Broker, Input, Mqtt, connection, settings::Settings};
use althing_context::titles::TITLE_CHARS_MAX;
use althing_operations::text::on_one_line;
use althing_protocol::Result;
use althing_readings::transfer::plain;
use config::{Config, Device, is_legible};
use rumqttc::QoS;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::{collections::BTreeMap, time::Duration};

/// Time allowed for the broker to queue retained messages, since MQTT has no end marker for them.
const LISTEN: Duration = Duration::from_secs(1);
const ENTITIES_MAX: usize = 4_096;

/// The discovered devices.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttDevices")]
pub struct Devices {
    /// The sensors, switches and buttons, keyed by `DEVICE/NAME`.
    pub entities: BTreeMap<String, Entity>,
}

/// One sensor, switch or button of a device.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttEntity")]
pub struct Entity {
    /// An input that would record this entity, if its announcement is supported.
    pub input: Option<Input>,
    /// Why there is no input.
    pub reason: Option<String>,
    /// The entity's command topic.
    pub command_topic: Option<String>,
    /// The entity's announced display name, which may be non-ASCII.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The device's announced display name, which may be non-ASCII.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device_title: Option<String>,
}

pub(crate) async fn discover(mqtt: &Mqtt) -> Result<Devices> {
    let Settings { broker, .. } = Settings::now(mqtt).await?;
    let filters = filters(&broker);
    let listen = |sender: connection::Sender| async move {
        for filter in &filters {
            if !sender.subscribe(filter, QoS::AtMostOnce).await?
                && !filter.starts_with(tasmota::DISCOVERY)
            {
                return Err(connection::refused(filter));
            }
        }
        tokio::time::sleep(LISTEN).await;
        // Use the unsubscribe as a barrier: its response arrives after all queued messages.
        sender.unsubscribe(&filters[0]).await
    };
    let mut announcements = Announcements::default();
    connection::once(mqtt, &broker, listen, |message| announcements.hear(&message)).await?;
    althing_realm::blocking(move || Ok(devices(&broker, announcements.into_json()))).await
}

/// Returns the entities announced by other systems, each with its state topic.
fn configs<'a>(
    broker: &Broker,
    messages: &'a BTreeMap<String, Value>,
) -> Vec<(String, Config<'a>)> {
    let configs = messages.iter().flat_map(|(topic, json)| Config::all(broker, topic, json));
    let configs = configs.filter_map(|it| Some((it.state_topic()?, it)));
    configs.filter(|(at, _)| !broker.is_own(at)).take(ENTITIES_MAX).collect()
}

fn devices(broker: &Broker, messages: BTreeMap<String, Value>) -> Devices {
    let messages = announcements::translated(broker, messages);
    let mut configs = configs(broker, &messages);
    // Name triggers and thermostats last, so that they never change the names of other inputs.
    configs
        .sort_by_key(|(_, config)| (config.get(&[climate::PART]).is_some(), config.is_trigger()));
    // A device's name may appear in only one of its configs.
    let devices = configs.iter().map(|(_, config)| config.device());
    let titles = BTreeMap::from_iter(devices.filter_map(|Device { id, title }| Some((id, title?))));
    let legible = titles.iter().filter(|(_, title)| is_legible(title));
    let names = BTreeMap::from_iter(legible.map(|(id, title)| (*id, plain(title))));
    let mut entities = BTreeMap::new();
    for (topic, config) in configs {
        let id = config.device().id;
        let device = match names.get(id) {
            Some(name) if names.values().filter(|it| *it == name).count() == 1 => name.clone(),
            Some(name) => plain(&format!("{name:.24}-{id}")),
            None => plain(id),
        };
        // Home Assistant's older convention prefixes entity names with the device name.
        let own = plain(config.name());
        let own = own.strip_prefix(&format!("{device}-")).unwrap_or(&own);
        let first = format!("{device}/{own}");
        let mut names = std::iter::once(first.clone()).chain((2..).map(|n| format!("{first}-{n}")));
        let name = names.find(|name| !entities.contains_key(name)).unwrap_or_default();
        let entity = entity(&name, topic, &config, titles.get(id).copied());
        entities.insert(name, entity);
    }
    Devices { entities }
}

fn entity(name: &str, topic: String, config: &Config<'_>, device_title: Option<&str>) -> Entity {
    let input = config.input(topic);
    let input = input.and_then(|it| it.check(name).map(|()| it).map_err(|it| it.message));
    let without_device = |title: &'_ str| {
        let rest = device_title.and_then(|device| title.strip_prefix(device)?.strip_prefix(' '));
        shown(rest.unwrap_or(title))
    };
    Entity {
        reason: input.as_ref().err().cloned(),
        input: input.ok(),
        command_topic: config.topic(&["command_topic", "cmd_t"]),
        title: config.title().and_then(without_device),
        device_title: device_title.and_then(shown),
    }
}

fn shown(title: &str) -> Option<String> {
    Some(on_one_line(title.trim(), TITLE_CHARS_MAX)).filter(|title| !title.is_empty())
}
