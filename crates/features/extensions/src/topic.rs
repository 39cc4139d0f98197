//! Event topics and their grants.

use crate::fence::NODE;
use althing_operations::text::on_one_line;
use althing_protocol::{Error, ProgramId, RequiredGrant, Result};

/// Maximum length of a topic.
pub(crate) const TOPIC_BYTES_MAX: usize = 200;
pub(crate) const PUBLISH: &str = "events_publish";
pub(crate) const SUBSCRIBE: &str = "events_subscribe";
/// The start of a contract's topics. [`check`] rejects the colon, so nobody can publish there.
pub(crate) const PROGRAM: &str = "program:";

/// Validates a topic. Grants and subscriptions match by prefix, so only one spelling is allowed.
pub(crate) fn check(topic: &str) -> Result<()> {
    let fits = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_' | b'.');
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(fits);
    if topic.len() <= TOPIC_BYTES_MAX && topic.split('/').all(is_word) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "topic {:?}: is malformed; use words of a-z 0-9 - _ . with / between them, like orders/new, \
         and at most {TOPIC_BYTES_MAX} bytes",
        on_one_line(topic, 60)
    )))
}

/// Returns the program whose events are at `topic`, if any.
pub(crate) fn program_of(topic: &str) -> Option<&str> {
    topic.strip_prefix(PROGRAM)?.split('/').next()
}

/// Validates the topic of a subscription. Contracts choose their topics freely, so only their name is checked.
pub(crate) fn check_subscription(topic: &str) -> Result<()> {
    match program_of(topic) {
        Some(program) => ProgramId::new(program).map(drop),
        None => check(topic),
    }
}

/// The grant required to receive the events at `topic`.
pub(crate) fn subscribe_need(topic: &str) -> RequiredGrant {
    match program_of(topic) {
        Some(program) => RequiredGrant::new(program, "events"),
        None => RequiredGrant::new(NODE, SUBSCRIBE).at(topic),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_must_be_slash_separated_words() {
        let longest = "a".repeat(TOPIC_BYTES_MAX);
        for good in ["a", "orders/new", "v1.2/a-b_c", &longest] {
            assert!(check(good).is_ok(), "{good}");
        }
        for bad in ["", "/a", "a/", "a//b", "a/*", "A", "a b", "ä", &(longest + "a")] {
            assert!(check(bad).is_err(), "{bad}");
        }
    }
}
