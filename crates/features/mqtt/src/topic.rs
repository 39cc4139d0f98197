//! Topic name validation.

use althing_context::words::quoted;
use althing_protocol::{Error, Result};

const TOPIC_BYTES_MAX: usize = 256;

/// Checks that `topic` is valid and has no wildcards. Brokers disconnect clients that send an invalid topic.
pub(crate) fn check_topic(topic: &str) -> Result<()> {
    let is_no_character =
        |c: char| matches!(c, '\u{fdd0}'..='\u{fdef}') || c as u32 & 0xfffe == 0xfffe;
    let fault = if topic.is_empty() || topic.len() > TOPIC_BYTES_MAX {
        format!("must be 1 to {TOPIC_BYTES_MAX} bytes")
    } else if topic.contains(['+', '#']) {
        "has a wildcard; name one topic".to_owned()
    } else if topic.contains(char::is_control) || topic.contains(is_no_character) {
        "has a character that MQTT forbids; leave it out".to_owned()
    } else {
        return Ok(());
    };
    Err(Error::invalid(format!("topic {}: {fault}", quoted(topic))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topic_must_be_plain_text_without_wildcards() {
        check_topic("zigbee2mqtt/Küche oben").unwrap();
        for topic in ["", "a/+", "#", "a\n", "a\u{ffff}", &"a".repeat(TOPIC_BYTES_MAX + 1)] {
            assert!(check_topic(topic).is_err(), "{topic}");
        }
    }
}
