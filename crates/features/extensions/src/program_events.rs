//! Presents the events that contracts emit as events at the topics `program:NAME/TOPIC`.

use crate::{
    operations::events::{PAYLOAD_DEPTH_MAX, depth},
    topic::PROGRAM,
};
use althing_operations::text::encode_base64;
use althing_outbound::events::Announcement;
use althing_protocol::{Result, decode, v1};
use althing_realm::LogEntry;
use serde_json::{Value, json};

/// Returns the events that programs emitted in `entry`, at the topics that match `is_wanted`.
pub(crate) fn of(entry: &LogEntry, is_wanted: impl Fn(&str) -> bool) -> Result<Vec<Announcement>> {
    let result: v1::Result = decode("result", entry.result.as_deref().unwrap_or_default())?;
    // A retry repeats the outcome of an earlier entry.
    let outcomes = result.outcomes.into_iter().filter(|outcome| outcome.index == entry.index);
    let mut all = Vec::new();
    for event in outcomes.flat_map(|outcome| outcome.events) {
        let publisher = format!("{PROGRAM}{}", event.program);
        let topic = format!("{publisher}/{}", event.topic);
        if is_wanted(&topic) {
            all.push(Announcement { topic, publisher, payload: payload(&event.data) });
        }
    }
    Ok(all)
}

fn payload(data: &[u8]) -> Value {
    if data.is_empty() {
        return Value::Null;
    }
    let parsed = serde_json::from_slice(data).ok().filter(|json| depth(json) <= PAYLOAD_DEPTH_MAX);
    parsed.unwrap_or_else(|| json!({"data_base64": encode_base64(data)}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_that_subscribers_could_not_parse_is_sent_as_base64() {
        assert_eq!(payload(b""), Value::Null);
        assert_eq!(payload(b"[1]"), json!([1]));
        assert_eq!(payload(b"\xff"), json!({"data_base64": "/w=="}));
        let deep = "[".repeat(PAYLOAD_DEPTH_MAX + 1) + &"]".repeat(PAYLOAD_DEPTH_MAX + 1);
        assert!(payload(deep.as_bytes())["data_base64"].is_string());
    }
}
