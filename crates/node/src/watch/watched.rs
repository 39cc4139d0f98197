//! Things that can be watched.

use super::news::What;
use althing_operations::RequiredGrant;
use althing_protocol::SYS;
use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Watched {
    /// Changes of one key.
    Key(Vec<u8>),
    /// Changes of all keys with this prefix.
    Prefix(Vec<u8>),
    /// Program events, optionally filtered by program and topics.
    Events { program: Option<String>, topics: Vec<String> },
}

impl Watched {
    pub(super) fn need(&self) -> RequiredGrant {
        match self {
            Self::Key(key) => RequiredGrant::new(SYS, "get").at(key.clone()),
            Self::Prefix(prefix) => RequiredGrant::new(SYS, "list").at(prefix.clone()),
            Self::Events { program: Some(program), .. } => {
                RequiredGrant::new(program.as_str(), "events")
            }
            // The `log_read` grant covers the events of all programs.
            Self::Events { program: None, .. } => RequiredGrant::new(SYS, "log_read"),
        }
    }

    pub(super) fn has(&self, what: &What) -> bool {
        match (self, what) {
            (Self::Key(key), What::Change(change)) => *key == change.key,
            (Self::Prefix(prefix), What::Change(change)) => change.key.starts_with(prefix),
            (Self::Events { program, topics }, What::Event(event)) => {
                program.as_ref().is_none_or(|program| *program == event.program)
                    && (topics.is_empty() || topics.contains(&event.topic))
            }
            _ => false,
        }
    }
}

impl fmt::Display for Watched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(key) => write!(f, "key {}", key.escape_ascii()),
            Self::Prefix(prefix) => write!(f, "keys under {}", prefix.escape_ascii()),
            Self::Events { program: Some(program), .. } => write!(f, "events of {program}"),
            Self::Events { program: None, .. } => f.write_str("events of all programs"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::v1;

    #[test]
    fn events_are_filtered_by_program_and_topic() {
        let event = |program: &str, topic: &str| {
            What::Event(v1::Event { program: program.into(), topic: topic.into(), data: vec![] })
        };
        let watched = |program: Option<&str>, topics: &[&str]| Watched::Events {
            program: program.map(Into::into),
            topics: topics.iter().map(|topic| (*topic).into()).collect(),
        };
        assert!(watched(None, &[]).has(&event("a", "x")));
        assert!(watched(Some("a"), &["x", "y"]).has(&event("a", "y")));
        assert!(!watched(Some("a"), &["x", "y"]).has(&event("b", "y")));
        assert!(!watched(None, &["x", "y"]).has(&event("a", "z")));
        assert!(!Watched::Prefix(Vec::new()).has(&event("a", "x")));
    }
}
