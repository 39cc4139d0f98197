//! Finds the devices that announce themselves at the broker, and gives their entities the names of inputs.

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

/// MQTT does not mark the end of the retained messages. A broker has queued them within this time.
const LISTEN: Duration = Duration::from_secs(1);
const ENTITIES_MAX: usize = 4_096;

/// The devices that announce themselves.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttDevices")]
pub struct Devices {
    /// Their sensors, switches and buttons, by `DEVICE/NAME`.
    pub entities: BTreeMap<String, Entity>,
}

/// One sensor, switch or button of a device.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttEntity")]
pub struct Entity {
    /// The input that records it, if the node understands the announcement.
    pub input: Option<Input>,
    /// Why there is no input.
    pub reason: Option<String>,
    /// The topic that takes its commands.
    pub command_topic: Option<String>,
    /// Its name as the device announces it, in any script.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The same for its device.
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
        // The answer comes behind the messages that the broker has queued.
        sender.unsubscribe(&filters[0]).await
    };
    let mut announcements = Announcements::default();
    connection::once(mqtt, &broker, listen, |message| announcements.hear(&message)).await?;
    althing_realm::blocking(move || Ok(devices(&broker, announcements.into_json()))).await
}

/// The entities of other systems, each with the topic of its state.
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
    // Some releases list no triggers or thermostats, so these must not take the name of another entity.
    configs
        .sort_by_key(|(_, config)| (config.get(&[climate::PART]).is_some(), config.is_trigger()));
    // Only one config of a device needs to have its name.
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
        // Home Assistant's older convention begins each name with that of the device.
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
