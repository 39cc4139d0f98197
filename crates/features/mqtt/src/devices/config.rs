//! One entity in Home Assistant's format of discovery.

use crate::{
    Availability, Broker, Command, Input, InputKind, Source,
    input::{INTERVAL_S, ONLY_CHANGES_S},
    payload::text_of,
};
use althing_context::words::quoted;
use serde::Deserialize as _;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The filters of a template that at most round its value, without their digits.
const FILTERS: [&str; 8] =
    ["float", "float()", "int", "int()", "round", "round()", "is_defined", "default('')"];

/// Not a key of Home Assistant: the translation of a Tasmota device lists the other sources of a value here.
pub(super) const ALSO: &str = "althing_also";

pub(super) struct Config<'a> {
    /// The levels of the topic: kind, node and object. Without a node, the object stands for it.
    levels: [&'a str; 3],
    own: &'a Value,
    /// The whole message. The components of a device inherit from it.
    root: &'a Value,
}

pub(super) struct Device<'a> {
    pub(super) id: &'a str,
    /// Its name, in any script.
    pub(super) title: Option<&'a str>,
}

impl<'a> Config<'a> {
    /// The entities that the message `root` announces.
    pub(super) fn all(broker: &Broker, topic: &'a str, root: &'a Value) -> Vec<Self> {
        let path = topic.strip_prefix(&format!("{}/", broker.discovery)).unwrap_or(topic);
        let levels @ [kind, node, _] = match Vec::from_iter(path.split('/'))[..] {
            [kind, node, object, "config"] => [kind, node, object],
            [kind, object, "config"] => [kind, object, object],
            _ => return Vec::new(),
        };
        let Some(Value::Object(parts)) = root.get("components").or(root.get("cmps")) else {
            return vec![Self { levels, own: root, root }];
        };
        Vec::from_iter(parts.iter().map(|(key, own)| Self { levels: [kind, node, key], own, root }))
    }

    /// The value of the first of `keys` that is there. Most keys have an abbreviation.
    fn get(&self, keys: &[&str]) -> Option<&'a Value> {
        let within = |json: &'a Value| keys.iter().find_map(|key| json.get(*key));
        within(self.own).or(within(self.root))
    }

    fn text(&self, keys: &[&str]) -> Option<&'a str> {
        self.get(keys)?.as_str()
    }

    pub(super) fn topic(&self, keys: &[&str]) -> Option<String> {
        self.whole_topic(self.text(keys)?)
    }

    /// A `~` at either end stands for the base topic.
    fn whole_topic(&self, topic: &str) -> Option<String> {
        let base = self.text(&["~"]).unwrap_or("~");
        let topic = match (topic.strip_prefix('~'), topic.strip_suffix('~')) {
            (Some(rest), _) => format!("{base}{rest}"),
            (_, Some(rest)) => format!("{rest}{base}"),
            _ => topic.to_owned(),
        };
        crate::topic::check_topic(&topic).is_ok().then_some(topic)
    }

    /// Its platform in Home Assistant, like `sensor`.
    fn kind(&self) -> &'a str {
        self.text(&["platform", "p"])
            .filter(|_| self.levels[0] == "device")
            .unwrap_or(self.levels[0])
    }

    /// Whether it is one way of pressing a button, such as a double click.
    pub(super) fn is_trigger(&self) -> bool {
        self.kind() == "device_automation"
    }

    /// The topic at which the device reports.
    pub(super) fn state_topic(&self) -> Option<String> {
        self.topic(if self.is_trigger() { &["topic", "t"] } else { &["state_topic", "stat_t"] })
    }

    pub(super) fn device(&self) -> Device<'a> {
        let device = self.get(&["device", "dev"]).unwrap_or(&Value::Null);
        let ids = device.get("identifiers").unwrap_or(&device["ids"]);
        let id = ids.get(0).unwrap_or(ids).as_str().unwrap_or(self.levels[1]);
        Device { id, title: device["name"].as_str() }
    }

    /// The name that the device gives it, in any script.
    pub(super) fn title(&self) -> Option<&'a str> {
        self.own["name"].as_str()
    }

    /// The name from which its id is made.
    pub(super) fn name(&self) -> &'a str {
        let name = self.title().filter(is_legible);
        name.or(self.text(&["device_class", "dev_cla"])).unwrap_or(self.levels[2])
    }

    /// The input that records the state at `topic`, or the reason for which there is none.
    pub(super) fn input(&self, topic: String) -> Result<Input, String> {
        let is_text = |class: &&str| ["enum", "date", "timestamp"].contains(class);
        let class = self.text(&["device_class", "dev_cla"]).filter(is_text);
        let template = self.text(&["value_template", "val_tpl"]);
        let whole = template.unwrap_or("{{ value }}");
        let (kind, template) = match class.unwrap_or(self.kind()) {
            "sensor" | "number" => (InputKind::Measurement, whole),
            "binary_sensor" | "switch" => (InputKind::State, whole),
            "light" if self.has_json_schema() => (InputKind::State, "{{ value_json.state }}"),
            "device_automation" => (InputKind::Button, whole),
            "event" if template.is_none() => (InputKind::Button, "{{ value_json.event_type }}"),
            other => return Err(format!("the kind {} is not understood", quoted(other))),
        };
        let field = field(template)
            .ok_or_else(|| format!("the template {} is not understood", quoted(template)))?;
        let unit = self.text(&["unit_of_measurement", "unit_of_meas"]).unwrap_or_default();
        Ok(Input {
            topic,
            field,
            unit: unit.trim().into(),
            interval_s: self.interval_s(kind),
            map: self.map(kind),
            kind,
            also: Vec::<Source>::deserialize(&self.own[ALSO]).unwrap_or_default(),
            availability: self.availability(),
            command: self.command().filter(|_| kind == InputKind::State),
        })
    }

    fn has_json_schema(&self) -> bool {
        self.own["schema"] == "json"
    }

    /// A reading is stale after three intervals.
    fn interval_s(&self, kind: InputKind) -> u32 {
        let expiry = self.get(&["expire_after", "exp_aft"]).map(text_of);
        match expiry.and_then(|seconds| seconds.parse::<u32>().ok()) {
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
        let on = self.get(&["state_on", "stat_on", "payload_on", "pl_on"]).map(text_of);
        let off = self.get(&["state_off", "stat_off", "payload_off", "pl_off"]).map(text_of);
        on.zip(Some(1.0)).into_iter().chain(off.zip(Some(0.0))).collect()
    }

    fn command(&self) -> Option<Command> {
        let topic = self.topic(&["command_topic", "cmd_t"])?;
        if self.has_json_schema() {
            let [on, off] = ["ON", "OFF"].map(|state| json!({"state": state}).to_string());
            return Some(Command { topic, on, off });
        }
        // Nobody but Home Assistant knows what a template would send.
        if self.get(&["command_template", "cmd_tpl"]).is_some() {
            return None;
        }
        let usual = Command::at(topic);
        let on = self.get(&["payload_on", "pl_on"]).map_or(usual.on, text_of);
        let off = self.get(&["payload_off", "pl_off"]).map_or(usual.off, text_of);
        Some(Command { topic: usual.topic, on, off })
    }

    fn availability(&self) -> Vec<Availability> {
        let Some(list) = self.get(&["availability", "avty"]) else {
            let topic = self.text(&["availability_topic", "avty_t"]);
            let template = self.text(&["availability_template", "avty_tpl"]);
            return Vec::from_iter(self.one_availability(topic, template, self));
        };
        let list = list.as_array().map_or(std::slice::from_ref(list), Vec::as_slice);
        // An input is offline as soon as one topic says so, which is wrong for a device that needs only one of them.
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

/// The field of an input that picks the same value as `template`. None if there is no such input.
fn field(template: &str) -> Option<Option<String>> {
    let keys = keys(template)?;
    Some((!keys.is_empty()).then(|| keys.join(".")))
}

/// Whether something of `name` would remain in the name of a series.
pub(super) fn is_legible(name: &&str) -> bool {
    name.contains(|sign: char| sign.is_ascii_alphanumeric())
}

/// The keys that lead to the value of `template`. None if the template does more than to pick a value.
pub(super) fn keys(template: &str) -> Option<Vec<&str>> {
    let mut parts =
        template.trim().strip_prefix("{{")?.strip_suffix("}}")?.split('|').map(str::trim);
    let value = parts.next()?;
    parts.all(|filter| FILTERS.contains(&&*filter.replace(char::is_numeric, ""))).then_some(())?;
    let mut rest = if value == "value" { "" } else { value.strip_prefix("value_json")? };
    let mut keys = Vec::new();
    while !rest.is_empty() {
        let (key, after) = if let Some(name) = rest.strip_prefix('.') {
            let end = name.find(|sign: char| !sign.is_alphanumeric() && sign != '_');
            name.split_at(end.unwrap_or(name.len()))
        } else {
            let (index, after) = rest.strip_prefix('[')?.split_once(']')?;
            let text = index.strip_prefix(['\'', '"']).and_then(|it| it.strip_suffix(['\'', '"']));
            (text.or(index.parse::<usize>().ok().map(|_| index))?, after)
        };
        keys.push(Some(key).filter(|key| !key.is_empty() && !key.contains(['\'', '"', '\\']))?);
        rest = after;
    }
    Some(keys)
}
