//! The topics that become series.

use crate::topic::check_topic;
use althing_context::records::{Entry, Folder, Record, check_name};
use althing_protocol::{Error, Result};
use althing_readings::PLUGIN_SERIES_MAX;
use althing_realm::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::RangeInclusive};

/// The series of inputs begin with this name, whichever node records them.
pub const NODE: &str = althing_readings::MQTT_IN;
const INPUTS: Folder<Input> = Folder::new("/.althing/mqtt/inputs/");
const INPUTS_MAX: usize = 256;
const FIELD_BYTES_MAX: usize = 128;
const WORDS_MAX: usize = 32;
/// The recorder has this limit. An input beyond it would never get a value.
const UNIT_BYTES_MAX: usize = 16;
/// The holder records at most every five seconds, so a shorter interval would make each reading stale.
pub(crate) const INTERVAL_S: RangeInclusive<u32> = 5..=31 * 24 * 3_600;

/// The inputs, by `DEVICE/NAME`.
pub(crate) type Inputs = BTreeMap<String, Input>;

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
    /// The time between two messages, in seconds. After three such times without a value, the reading is stale.
    pub interval_s: u32,
    /// The numbers that words stand for, in any letter case.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub map: BTreeMap<String, f64>,
}

impl Record for Input {
    const NOUN: &str = "input";
    const VERSION: u32 = 1;
}

impl Input {
    pub(crate) fn check(&self, name: &str) -> Result<()> {
        key(name)?;
        check_topic(&self.topic)?;
        let is_plain = |text: &str, most| text.len() <= most && !text.contains(char::is_control);
        let is_field = |field: &str| !field.is_empty() && is_plain(field, FIELD_BYTES_MAX);
        let fault = if !self.field.as_deref().is_none_or(is_field) {
            format!("the field must be 1 to {FIELD_BYTES_MAX} bytes of plain text")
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

/// `DEVICE/NAME`, also of the whole name of the series.
pub(crate) fn short(name: &str) -> &str {
    let rest = name.strip_prefix(NODE).and_then(|rest| rest.strip_prefix('/'));
    rest.filter(|rest| rest.contains('/')).unwrap_or(name)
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

/// The valid inputs. Blocks.
pub(crate) fn read(view: &View) -> Result<Inputs> {
    let mut inputs = Inputs::new();
    for (name, entry) in INPUTS.list(view, INPUTS_MAX)? {
        if let Some(input) = validated(&name, entry) {
            inputs.insert(name, input);
        }
    }
    Ok(inputs)
}

/// The name of the first key among the inputs that holds no valid input. Blocks.
pub(crate) fn unreadable(view: &View) -> Result<Option<String>> {
    for (name, entry) in INPUTS.list(view, INPUTS_MAX)? {
        if validated(&name, entry).is_none() {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

/// Anybody with a grant may have written the key, so the input is checked again.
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
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn there_is_room_for_so_many_inputs() {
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
