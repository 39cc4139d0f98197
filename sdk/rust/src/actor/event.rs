//! Events that actors receive through subscriptions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An event delivered by a subscription, as `{"event": {...}}`. To receive it, add a variant `Event(Event)` to the
/// message enum.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Event {
    /// The program that emitted the event.
    pub program: String,
    /// The event's topic.
    pub topic: String,
    /// Index of the log entry that emitted the event.
    pub index: u64,
    /// The data, if it is JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<Value>,
    /// The data, if it is text but not JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_text: Option<String>,
    /// The data in base64, if it is not text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
    /// Whether the data was too large for a message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub truncated: bool,
}

/// A changed key, from an [`Event`] with program `sys` and topic `kv`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The key, when it is text.
    pub key: Option<String>,
    /// The key in base64, if it is not text.
    pub key_base64: Option<String>,
    /// The new value.
    pub value: NewValue,
}

/// The new value of a changed key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NewValue {
    /// A text value.
    Text(String),
    /// A binary value, in base64.
    Base64(String),
    /// The value is too large for a message.
    TooLong,
    /// The key was deleted.
    Deleted,
}

impl NewValue {
    /// The value, if it was included and is text.
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            Self::Base64(_) | Self::TooLong | Self::Deleted => None,
        }
    }
}

impl Event {
    /// Whether this event reports a key change.
    pub fn is_kv(&self) -> bool {
        self.program == "sys" && self.topic == "kv"
    }

    /// The key change, if this event reports one.
    pub fn kv(&self) -> Option<Change> {
        let data = self.data.as_ref().filter(|_| self.is_kv())?.as_object()?;
        let text = |name: &str| data.get(name).and_then(Value::as_str).map(str::to_owned);
        let value = match data.get("value") {
            Some(Value::String(text)) => NewValue::Text(text.clone()),
            Some(Value::Null) => NewValue::Deleted,
            Some(_) => return None,
            None => match text("value_base64") {
                Some(base64) => NewValue::Base64(base64),
                None if self.truncated => NewValue::TooLong,
                None => return None,
            },
        };
        Some(Change { key: text("key"), key_base64: text("key_base64"), value })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    /// Parses a key event as a realm sends it.
    fn read(data: Value, truncated: bool) -> Option<Change> {
        let mut event = json!({"program": "sys", "topic": "kv", "index": 7, "data": data});
        if truncated {
            event["truncated"] = json!(true);
        }
        serde_json::from_value::<Event>(event).unwrap().kv()
    }

    #[test]
    fn each_kind_of_key_change_is_distinguished() {
        for (data, truncated, value) in [
            (json!({"key": "/a", "value": ""}), false, NewValue::Text(String::new())),
            (json!({"key": "/a", "value_base64": "/w=="}), false, NewValue::Base64("/w==".into())),
            (json!({"key": "/a", "value": null}), false, NewValue::Deleted),
            (json!({"key": "/a"}), true, NewValue::TooLong),
        ] {
            let change = Change { key: Some("/a".into()), key_base64: None, value };
            assert_eq!(read(data, truncated), Some(change));
        }
        for forged in
            [json!({"key": "/a"}), json!({"key": "/a", "value": 1}), json!([]), json!(null)]
        {
            assert_eq!(read(forged, false), None);
        }
        assert_eq!(read(json!({"key_base64": "/w==", "value": "x"}), false).unwrap().key, None);
    }

    #[test]
    fn only_kv_events_contain_key_changes() {
        for (program, topic) in [("sys", "programs"), ("book", "kv")] {
            let data = json!({"key": "/a", "value": "x"});
            let event = json!({"program": program, "topic": topic, "index": 7, "data": data});
            assert_eq!(serde_json::from_value::<Event>(event).unwrap().kv(), None);
        }
    }
}
