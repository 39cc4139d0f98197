//! One entity in Home Assistant's format of discovery.

use crate::{Broker, Input, input::INTERVAL_S, operations::EVERY_S, payload::text_of};
use althing_context::words::quoted;
use serde_json::Value;

/// The filters of a template that at most round its value, without their digits.
const FILTERS: [&str; 8] =
    ["float", "float()", "int", "int()", "round", "round()", "is_defined", "default('')"];

pub(super) struct Config<'a> {
    /// The levels of the topic: kind, node and object. Without a node, the object stands for it.
    levels: [&'a str; 3],
    own: &'a Value,
    /// The whole message. The components of a device inherit from it.
    root: &'a Value,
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

    /// A `~` at either end stands for the base topic.
    pub(super) fn topic(&self, keys: &[&str]) -> Option<String> {
        let (topic, base) = (self.text(keys)?, self.text(&["~"]).unwrap_or("~"));
        let topic = match (topic.strip_prefix('~'), topic.strip_suffix('~')) {
            (Some(rest), _) => format!("{base}{rest}"),
            (_, Some(rest)) => format!("{rest}{base}"),
            _ => topic.to_owned(),
        };
        crate::topic::check_topic(&topic).is_ok().then_some(topic)
    }

    /// The id of the device, and its name.
    pub(super) fn device(&self) -> (&'a str, Option<&'a str>) {
        let device = self.get(&["device", "dev"]).unwrap_or(&Value::Null);
        let ids = device.get("identifiers").unwrap_or(&device["ids"]);
        let id = ids.get(0).unwrap_or(ids).as_str().unwrap_or(self.levels[1]);
        (id, device["name"].as_str().filter(is_legible))
    }

    pub(super) fn name(&self) -> &'a str {
        let name = self.own["name"].as_str().filter(is_legible);
        name.or(self.text(&["device_class", "dev_cla"])).unwrap_or(self.levels[2])
    }

    /// The input that records the state at `topic`, or the reason for which there is none.
    pub(super) fn input(&self, topic: String) -> Result<Input, String> {
        let kind = self.text(&["platform", "p"]).filter(|_| self.levels[0] == "device");
        let kind = kind.unwrap_or(self.levels[0]);
        let is_text = |class: &&str| ["enum", "date", "timestamp"].contains(class);
        let template = self.text(&["value_template", "val_tpl"]).unwrap_or("{{ value }}");
        let template = match self.text(&["device_class", "dev_cla"]).filter(is_text).unwrap_or(kind)
        {
            "sensor" | "binary_sensor" | "switch" | "number" => template,
            "light" if self.own["schema"] == "json" => "{{ value_json.state }}",
            other => return Err(format!("the kind {} is not understood", quoted(other))),
        };
        let keys = keys(template)
            .ok_or_else(|| format!("the template {} is not understood", quoted(template)))?;
        let on = self.get(&["state_on", "stat_on", "payload_on", "pl_on"]).map(text_of);
        let off = self.get(&["state_off", "stat_off", "payload_off", "pl_off"]).map(text_of);
        let map = on.zip(Some(1.0)).into_iter().chain(off.zip(Some(0.0))).collect();
        let unit = self.text(&["unit_of_measurement", "unit_of_meas"]).unwrap_or_default();
        // A state is sent only when it changes, so its silence says little.
        let interval_s = if kind == "sensor" { EVERY_S } else { *INTERVAL_S.end() };
        let field = (!keys.is_empty()).then(|| keys.join("."));
        Ok(Input { topic, field, unit: unit.trim().into(), interval_s, map })
    }
}

/// Whether something of `name` would remain in the name of a series.
fn is_legible(name: &&str) -> bool {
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
