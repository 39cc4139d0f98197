//! Parses an entity in Home Assistant's discovery format.

use super::template::{Choice, field};
use crate::{
    Availability, Broker, Command, Input, InputKind, Source,
    input::{INTERVAL_S, ONLY_CHANGES_S},
    payload::text_of,
};
use althing_context::words::quoted;
use serde::Deserialize as _;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// Althing-specific key under which translated Tasmota devices list additional sources for a value.
pub(super) const ALSO: &str = "althing_also";

pub(super) struct Config<'a> {
    /// Topic levels: kind, node and object. The node defaults to the object.
    pub(super) levels: [&'a str; 3],
    own: &'a Value,
    /// The entire message, from which a device's components inherit settings.
    root: &'a Value,
}

pub(super) struct Device<'a> {
    pub(super) id: &'a str,
    /// The device's display name, which may be non-ASCII.
    pub(super) title: Option<&'a str>,
}

impl<'a> Config<'a> {
    /// Returns the entities announced in `root`.
    pub(super) fn all(broker: &Broker, topic: &'a str, root: &'a Value) -> Vec<Self> {
        let path = topic.strip_prefix(&format!("{}/", broker.discovery)).unwrap_or(topic);
        let levels @ [kind, node, _] = match path.split('/').collect::<Vec<_>>()[..] {
            [kind, node, object, "config"] => [kind, node, object],
            [kind, object, "config"] => [kind, object, object],
            _ => return Vec::new(),
        };
        let Some(Value::Object(parts)) = root.get("components").or(root.get("cmps")) else {
            return vec![Self { levels, own: root, root }];
        };
        parts
            .iter()
            .map(|(key, own)| Self { levels: [kind, node, key], own, root })
            .collect::<Vec<_>>()
    }

    /// Returns the value for the first of `keys` that is present. Most keys also have an abbreviated form.
    pub(super) fn get(&self, keys: &[&str]) -> Option<&'a Value> {
        let within = |json: &'a Value| keys.iter().find_map(|key| json.get(*key));
        within(self.own).or(within(self.root))
    }

    pub(super) fn text(&self, keys: &[&str]) -> Option<&'a str> {
        self.get(keys)?.as_str()
    }

    pub(super) fn topic(&self, keys: &[&str]) -> Option<String> {
        self.whole_topic(self.text(keys)?)
    }

    /// Expands a leading or trailing `~` to the base topic.
    fn whole_topic(&self, topic: &str) -> Option<String> {
        let base = self.text(&["~"]).unwrap_or("~");
        let topic = match (topic.strip_prefix('~'), topic.strip_suffix('~')) {
            (Some(rest), _) => format!("{base}{rest}"),
            (_, Some(rest)) => format!("{rest}{base}"),
            _ => topic.to_owned(),
        };
        crate::topic::check_topic(&topic).is_ok().then_some(topic)
    }

    /// Returns the entity's Home Assistant platform, such as `sensor`.
    pub(super) fn kind(&self) -> &'a str {
        self.text(&["platform", "p"])
            .filter(|_| self.levels[0] == "device")
            .unwrap_or(self.levels[0])
    }

    /// Returns whether the entity is a button trigger, such as a double click.
    pub(super) fn is_trigger(&self) -> bool {
        self.kind() == "device_automation"
    }

    /// Returns the topic on which the device publishes its state.
    pub(super) fn state_topic(&self) -> Option<String> {
        self.topic(if self.is_trigger() { &["topic", "t"] } else { &["state_topic", "stat_t"] })
    }

    pub(super) fn device(&self) -> Device<'a> {
        let device = self.get(&["device", "dev"]).unwrap_or(&Value::Null);
        let ids = device.get("identifiers").unwrap_or(&device["ids"]);
        let id = ids.get(0).unwrap_or(ids).as_str().unwrap_or(self.levels[1]);
        Device { id, title: device["name"].as_str() }
    }

    /// Returns an id that is stable across renames. `unique_id` is not enough, as some firmware reuses it across
    /// devices.
    pub(super) fn id(&self) -> String {
        let own = self
            .text(&["unique_id", "uniq_id"])
            .map_or_else(|| self.levels.join("/"), str::to_owned);
        format!("{:.128} {own:.256}", self.device().id)
    }

    /// Returns the entity's device and availability settings.
    pub(super) fn shared(&self) -> Map<String, Value> {
        let is_shared = |key: &str| {
            ["~", "dev", "device"].contains(&key)
                || key.contains("avail")
                || key.starts_with("avty")
        };
        let all = [self.root, self.own].into_iter().filter_map(Value::as_object).flatten();
        all.filter(|(key, _)| is_shared(key))
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect()
    }

    /// Returns the entity's announced display name, which may be non-ASCII.
    pub(super) fn title(&self) -> Option<&'a str> {
        self.own["name"].as_str()
    }

    /// Returns the name from which the input's id is derived.
    pub(super) fn name(&self) -> &'a str {
        let name = self.title().filter(is_legible);
        name.or(self.text(&["device_class", "dev_cla"])).unwrap_or(self.levels[2])
    }

    /// Builds an input for the state at `topic`, or returns why the entity is unsupported.
    pub(super) fn input(&self, topic: String) -> Result<Input, String> {
        let is_text = |class: &&str| ["enum", "date", "timestamp"].contains(class);
        let class = self.text(&["device_class", "dev_cla"]).filter(is_text);
        let template =
            self.text(&["state_value_template", "stat_val_tpl", "value_template", "val_tpl"]);
        let whole = template.unwrap_or("{{ value }}");
        let (kind, template) = match class.unwrap_or(self.kind()) {
            "sensor" | "number" => (InputKind::Measurement, whole),
            "binary_sensor" | "switch" | "valve" | "cover" | "lock" | "fan" => {
                (InputKind::State, whole)
            }
            "light" if self.has_json_schema() => (InputKind::State, "{{ value_json.state }}"),
            "device_automation" => (InputKind::Button, whole),
            "event" if template.is_none() => (InputKind::Button, "{{ value_json.event_type }}"),
            other => return Err(format!("the kind {} is not understood", quoted(other))),
        };
        let understood = match Choice::parse(template).filter(|_| kind == InputKind::State) {
            Some(choice) => choice.states(&self.states()).map(|map| (Some(choice.field), map)),
            None => field(template).map(|field| (field, self.map(kind))),
        };
        let (field, map) = understood
            .ok_or_else(|| format!("the template {} is not understood", quoted(template)))?;
        let unit = self.text(&["unit_of_measurement", "unit_of_meas"]).unwrap_or_default();
        Ok(Input {
            topic,
            field,
            unit: unit.trim().into(),
            interval_s: self.interval_s(kind),
            map,
            kind,
            also: Vec::<Source>::deserialize(&self.own[ALSO]).unwrap_or_default(),
            availability: self.availability(),
            command: self.command().filter(|_| kind == InputKind::State),
            off_delay_s: self
                .seconds(&["off_delay", "off_dly"])
                .filter(|_| self.kind() == "binary_sensor"),
        })
    }

    fn seconds(&self, keys: &[&str]) -> Option<u32> {
        text_of(self.get(keys)?).parse().ok()
    }

    fn has_json_schema(&self) -> bool {
        self.own["schema"] == "json"
    }

    /// Derives the reporting interval from `expire_after`, given that a reading is stale after three intervals.
    fn interval_s(&self, kind: InputKind) -> u32 {
        match self.seconds(&["expire_after", "exp_aft"]) {
            Some(seconds @ 1..) => {
                seconds.div_ceil(3).clamp(*INTERVAL_S.start(), *INTERVAL_S.end())
            }
            _ if self.kind() == "number" => ONLY_CHANGES_S,
            _ => kind.usual_interval_s(),
        }
    }

    fn map(&self, kind: InputKind) -> BTreeMap<String, f64> {
        if kind == InputKind::Button {
            let events = self.get(&["event_types", "evt_typ"]).and_then(Value::as_array);
            let words = events.into_iter().flatten().chain(self.get(&["payload", "pl"]));
            return words.map(text_of).zip((1..).map(f64::from)).collect();
        }
        self.states()
    }

    fn command(&self) -> Option<Command> {
        let topic = self.topic(&["command_topic", "cmd_t"])?;
        if self.has_json_schema() {
            let [on, off] = ["ON", "OFF"].map(|state| json!({"state": state}).to_string());
            return Some(Command { topic, on, off });
        }
        // Command templates are unsupported, because only Home Assistant can evaluate them.
        if self.get(&["command_template", "cmd_tpl"]).is_some() {
            return None;
        }
        let [on, off] = self.commands()?;
        Some(Command { topic, on, off })
    }

    fn availability(&self) -> Vec<Availability> {
        let Some(list) = self.get(&["availability", "avty"]) else {
            let topic = self.text(&["availability_topic", "avty_t"]);
            let template = self.text(&["availability_template", "avty_tpl"]);
            return Vec::from_iter(self.one_availability(topic, template, self));
        };
        let list = list.as_array().map_or(std::slice::from_ref(list), Vec::as_slice);
        // Mode `any` cannot be represented, because an input goes offline as soon as one topic reports offline.
        if list.len() > 1 && self.text(&["availability_mode", "avty_mode"]) == Some("any") {
            return Vec::new();
        }
        let read = |own: &'a Value| {
            let item = Self { levels: self.levels, own, root: own };
            let template = item.text(&["value_template", "val_tpl"]);
            self.one_availability(item.text(&["topic", "t"]), template, &item)
        };
        list.iter().filter_map(read).collect()
    }

    fn one_availability(
        &self,
        topic: Option<&str>,
        template: Option<&str>,
        words: &Self,
    ) -> Option<Availability> {
        let usual = Availability::at(self.whole_topic(topic?)?);
        Some(Availability {
            topic: usual.topic,
            field: template.map_or(Some(None), field)?,
            online: words.get(&["payload_available", "pl_avail"]).map_or(usual.online, text_of),
            offline: (words.get(&["payload_not_available", "pl_not_avail"]))
                .map_or(usual.offline, text_of),
        })
    }
}

/// Returns whether `name` would be non-empty after conversion to a series name.
pub(super) fn is_legible(name: &&str) -> bool {
    name.contains(|sign: char| sign.is_ascii_alphanumeric())
}
