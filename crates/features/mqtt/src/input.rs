//! Inputs: MQTT topics that are recorded as series.

use crate::{devices::follow::LINKS, topic::check_topic};
use althing_context::records::{Entry, Folder, Record, check_name};
use althing_protocol::{Error, Result};
use althing_readings::PLUGIN_SERIES_MAX;
use althing_realm::{View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::RangeInclusive};

/// The node name used in all input series, regardless of which node records them.
pub const NODE: &str = althing_readings::MQTT_IN;
/// The value recorded while a valve, cover or lock is moving.
pub const MOVING: f64 = 0.5;
pub(crate) const INPUTS: Folder<Input> = Folder::new("/.althing/mqtt/inputs/");
pub(crate) const INPUTS_MAX: usize = 256;
const FIELD_BYTES_MAX: usize = 128;
const WORDS_MAX: usize = 32;
/// Limit on an input's additional sources, and on its availability topics.
const TOPICS_MAX: usize = 4;
/// Matches the recorder's unit length limit. An input that exceeded it would never be recorded.
const UNIT_BYTES_MAX: usize = 16;
/// A message may wait five seconds to be recorded, so a shorter interval would make each reading stale.
pub(crate) const INTERVAL_S: RangeInclusive<u32> = 5..=ONLY_CHANGES_S;
/// Interval for devices that only report changes, where long silences are normal.
pub(crate) const ONLY_CHANGES_S: u32 = 31 * 24 * 3_600;
/// Default measurement interval. Battery-powered sensors are often silent for most of an hour.
const MEASUREMENT_S: u32 = 3_600;

/// The inputs, by `DEVICE/NAME`.
pub type Inputs = BTreeMap<String, Input>;

/// A topic whose messages become a series.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Input {
    /// The topic.
    pub topic: String,
    /// If the messages are JSON: the field with the value, such as `AM2301.Temperature`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// The unit of the values.
    pub unit: String,
    /// The expected time between messages, in seconds. The reading is stale after three intervals without a value.
    pub interval_s: u32,
    /// Maps text payloads to numbers, ignoring case.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub map: BTreeMap<String, f64>,
    /// `measurement`; `state`, which is on or off; or `button`, where each message is a press.
    #[serde(default, skip_serializing_if = "InputKind::is_default")]
    pub kind: InputKind,
    /// Other messages that carry the same value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also: Vec<Source>,
    /// Availability topics. The device is offline while any of them reports offline.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub availability: Vec<Availability>,
    /// The commands to control the device, if the input is a switch's state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<Command>,
    /// Seconds after which the state resets to off, for sensors that only report "on".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_delay_s: Option<u32>,
}

/// How an input's messages are interpreted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "MqttInputKind")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum InputKind {
    #[default]
    Measurement,
    State,
    Button,
}

/// A topic and optional field in which a device reports a value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttSource")]
pub struct Source {
    /// The topic.
    pub topic: String,
    /// If the messages are JSON: the field with the value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
}

/// A topic on which a device or its last will reports whether it is online.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttAvailability")]
pub struct Availability {
    /// The topic.
    pub topic: String,
    /// For JSON messages, the field that holds the status. Default: `state`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// The payload that means online, ignoring case.
    pub online: String,
    /// The payload that means offline.
    pub offline: String,
}

/// The messages that switch a device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttCommand")]
pub struct Command {
    /// The command topic.
    pub topic: String,
    /// The payload that switches the device on.
    pub on: String,
    /// The payload that switches the device off.
    pub off: String,
}

impl InputKind {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Whether an input of this kind can ever have a value within these exclusive limits.
    pub fn can_meet(self, above: Option<f64>, below: Option<f64>) -> bool {
        let meets = |value: f64| {
            above.is_none_or(|limit| value > limit) && below.is_none_or(|limit| value < limit)
        };
        self != Self::State || [0.0, MOVING, 1.0].into_iter().any(meets)
    }

    /// Returns the default interval for this kind of input.
    pub(crate) fn usual_interval_s(self) -> u32 {
        match self {
            Self::Measurement => MEASUREMENT_S,
            Self::State | Self::Button => ONLY_CHANGES_S,
        }
    }
}

impl Availability {
    /// Creates an availability topic with the default payloads `online` and `offline`.
    pub fn at(topic: String) -> Self {
        Self { topic, field: None, online: "online".into(), offline: "offline".into() }
    }
}

impl Command {
    /// Returns the on or off payload.
    pub fn payload(&self, turns_on: bool) -> &str {
        if turns_on { &self.on } else { &self.off }
    }

    /// Whether this message switches the device on, or off. None if it does neither.
    pub fn position(&self, topic: &str, payload: &str) -> Option<bool> {
        (self.topic == topic).then(|| self.meaning_of(payload))?
    }

    /// Parses `word` as on or off. Tries an exact match first, since a few devices' commands differ only in case.
    pub(crate) fn meaning_of(&self, word: &str) -> Option<bool> {
        let exact = [true, false].into_iter().find(|on| self.payload(*on) == word);
        exact.or_else(|| {
            [true, false].into_iter().find(|on| self.payload(*on).eq_ignore_ascii_case(word))
        })
    }
}

impl Record for Input {
    const NOUN: &str = "input";
    const VERSION: u32 = 1;
}

impl Input {
    /// Returns the topics that carry the input's value.
    pub(crate) fn value_topics(&self) -> impl Iterator<Item = &String> {
        [&self.topic].into_iter().chain(self.also.iter().map(|source| &source.topic))
    }

    pub(crate) fn availability_topics(&self) -> impl Iterator<Item = &String> {
        self.availability.iter().map(|availability| &availability.topic)
    }

    /// Returns all topics that the input subscribes to.
    pub(crate) fn topics(&self) -> impl Iterator<Item = &String> {
        self.value_topics().chain(self.availability_topics())
    }

    /// Returns the field names and payloads from `also`, `availability` and `command`.
    fn texts(&self) -> Vec<&String> {
        let mut texts: Vec<_> = self.also.iter().flat_map(|source| &source.field).collect();
        for Availability { field, online, offline, .. } in &self.availability {
            texts.extend(field.iter().chain([online, offline]));
        }
        texts.extend(self.command.iter().flat_map(|command| [&command.on, &command.off]));
        texts
    }

    pub(crate) fn check(&self, name: &str) -> Result<()> {
        key(name)?;
        let command_topic = self.command.iter().map(|command| &command.topic);
        self.topics().chain(command_topic).try_for_each(|topic| check_topic(topic))?;
        let is_plain = |text: &str, most| text.len() <= most && !text.contains(char::is_control);
        let is_field = |field: &str| !field.is_empty() && is_plain(field, FIELD_BYTES_MAX);
        let fault = if !self.field.as_deref().is_none_or(is_field) {
            format!("the field must be 1 to {FIELD_BYTES_MAX} bytes of plain text")
        } else if self.also.len().max(self.availability.len()) > TOPICS_MAX {
            format!(
                "may have at most {TOPICS_MAX} other sources, and as many topics of availability"
            )
        } else if !self.texts().into_iter().all(|text| is_field(text)) {
            format!(
                "each field, word and command must be 1 to {FIELD_BYTES_MAX} bytes of plain text"
            )
        } else if self.command.is_some() && self.kind != InputKind::State {
            "only an input of the kind `state` can have a command".to_owned()
        } else if self.off_delay_s.is_some()
            && (self.kind != InputKind::State || self.command.is_some())
        {
            "only a sensor of the kind `state` can have an off delay".to_owned()
        } else if !is_plain(&self.unit, UNIT_BYTES_MAX) {
            format!("the unit must be at most {UNIT_BYTES_MAX} bytes of plain text")
        } else if self.map.len() > WORDS_MAX
            || !self.map.keys().all(|word| is_plain(word, FIELD_BYTES_MAX))
        {
            format!(
                "the map may have at most {WORDS_MAX} words, each up to {FIELD_BYTES_MAX} bytes of plain text"
            )
        } else if !INTERVAL_S.contains(&self.interval_s) {
            "the interval must be 5 s to 31 days".to_owned()
        } else {
            return Ok(());
        };
        Err(Error::invalid(format!("input {name}: {fault}")))
    }
}

/// Shortens a full series name to `DEVICE/NAME`. Other names are returned unchanged.
pub(crate) fn short(name: &str) -> &str {
    let rest = name.strip_prefix(NODE).and_then(|rest| rest.strip_prefix('/'));
    rest.filter(|rest| rest.contains('/')).unwrap_or(name)
}

/// The input that records `series`, which is a full name.
pub fn input_of<'a>(inputs: &'a Inputs, series: &str) -> Option<&'a Input> {
    inputs.get(series.strip_prefix(NODE)?.strip_prefix('/')?)
}

/// The key of the input `DEVICE/NAME`.
pub(crate) fn key(name: &str) -> Result<String> {
    let (device, measurement) = name.split_once('/').ok_or_else(|| {
        Error::invalid("name of the input: expected DEVICE/NAME, such as freezer/temperature")
    })?;
    check_name("device", device)?;
    check_name("measurement", measurement)?;
    Ok(INPUTS.key(name))
}

/// Reads all valid inputs. Blocks.
pub fn inputs(view: &View) -> Result<Inputs> {
    let mut inputs = Inputs::new();
    for (name, entry) in INPUTS.list(view, INPUTS_MAX)? {
        if let Some(input) = followed(view, &name, entry)? {
            inputs.insert(name, input);
        }
    }
    Ok(inputs)
}

/// Returns the sum of all input revisions, for change detection. Blocks.
pub(crate) fn revision(view: &View) -> Result<u64> {
    INPUTS.names(view, INPUTS_MAX)?.iter().map(|name| kv::revision(view, &INPUTS.key(name))).sum()
}

/// Returns the name of the first invalid stored input. Blocks.
pub(crate) fn unreadable(view: &View) -> Result<Option<String>> {
    for (name, entry) in INPUTS.list(view, INPUTS_MAX)? {
        if validated(&name, entry).is_none() {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

/// Returns the input, updated with its device's currently announced topics. Blocks.
fn followed(view: &View, name: &str, entry: Entry<Input>) -> Result<Option<Input>> {
    let link = LINKS.get(view, name)?.and_then(|link| link.record.ok());
    let moved = link.filter(|link| link.revision == entry.revision).map(|link| link.input);
    Ok(moved.filter(|input| input.check(name).is_ok()).or_else(|| validated(name, entry)))
}

/// Revalidates a stored input, since anyone with a grant could have written its key.
fn validated(name: &str, entry: Entry<Input>) -> Option<Input> {
    entry.record.ok().filter(|input| input.check(name).is_ok())
}

pub(crate) fn check_room(inputs: &Inputs, name: &str) -> Result<()> {
    let others = || inputs.keys().filter(|other| *other != name);
    let of_device = others().filter(|other| other.split('/').next() == name.split('/').next());
    let (owner, most) = match () {
        () if of_device.count() >= PLUGIN_SERIES_MAX => ("device", PLUGIN_SERIES_MAX),
        () if others().count() >= INPUTS_MAX => ("realm", INPUTS_MAX),
        () => return Ok(()),
    };
    Err(Error::exhausted(format!(
        "input {name}: the {owner} has reached its limit of {most} inputs; remove one with \
         `althing mqtt remove`"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn input_count_is_limited() {
        let input = Input { topic: "t".into(), interval_s: 5, ..Input::default() };
        let named = |n: usize| (format!("d{}/m{n}", n / PLUGIN_SERIES_MAX), input.clone());
        let full: Inputs = (0..INPUTS_MAX).map(named).collect();
        assert!(
            check_room(&full, "d0/more")
                .unwrap_err()
                .message
                .contains("device has reached its limit of 64")
        );
        assert!(
            check_room(&full, "new/more")
                .unwrap_err()
                .message
                .contains("realm has reached its limit of 256")
        );
        check_room(&full, "d0/m0").unwrap();
    }
}
