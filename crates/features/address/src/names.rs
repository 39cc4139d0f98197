//! The realm's configured host names.

use crate::certificates::is_home;
use althing_context::{records::Record, words::quoted};
use althing_protocol::{Error, Result};
use serde::{Deserialize, Serialize};

pub(crate) const NAMES: &str = "/.althing/address";
pub(crate) const LOCAL: &str = ".local";
pub(crate) const LABEL_BYTES_MAX: usize = 63;
const NAME_BYTES_MAX: usize = 200;

/// The names of a realm, in lower case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Names {
    /// The mDNS name, ending in `.local`.
    pub local: String,
    /// A name that the router's DNS resolves to the members.
    pub dns: Option<String>,
    /// Number of times the owner has replaced the CA.
    pub(crate) generation: u32,
}

impl Record for Names {
    const NOUN: &str = "address of the realm";
    const VERSION: u32 = 1;
}

impl Default for Names {
    fn default() -> Self {
        Self { local: "home.local".into(), dns: None, generation: 0 }
    }
}

impl Names {
    /// Iterates over the mDNS name and the DNS name, if set.
    pub fn all(&self) -> impl Iterator<Item = &String> {
        [&self.local].into_iter().chain(&self.dns)
    }

    /// Whether the lower-case `host` is one of the realm's names.
    pub fn has(&self, host: &str) -> bool {
        self.all().any(|name| name == host)
    }

    /// The public name, if any. An authority must list it explicitly to certify it.
    pub fn beyond_home(&self) -> Option<&String> {
        self.dns.as_ref().filter(|name| !is_home(name))
    }

    /// Replaces the mDNS name or the DNS name, depending on the form of `typed`.
    pub(crate) fn with(self, typed: &str) -> Result<Self> {
        let name = read(typed)?;
        Ok(match name.ends_with(LOCAL) {
            true => Self { local: name, ..self },
            false => Self { dns: Some(name), ..self },
        })
    }

    /// Whether both names are valid. They go into headers, and `kv put` can write anything.
    pub(crate) fn are_sound(&self) -> bool {
        self.local.ends_with(LOCAL) && self.all().all(|name| read(name).as_ref() == Ok(name))
    }
}

/// Parses a typed or pasted name. A single word gets the suffix `.local`.
fn read(typed: &str) -> Result<String> {
    let refused = |why: &str| Err(Error::invalid(format!("name {}: {why}", quoted(typed))));
    let lower = typed.trim().to_ascii_lowercase();
    let bare = lower.split_once("://").map_or(&*lower, |(_, rest)| rest);
    let bare = bare.trim_end_matches(['/', '.']);
    if bare.parse::<std::net::IpAddr>().is_ok() {
        return refused("is the address of one machine; use a name like home or home.example.org");
    }
    if bare.contains(':') {
        return refused("has a port; leave it out, because the members' own port counts");
    }
    let name = if bare.contains('.') { bare.to_owned() } else { format!("{bare}{LOCAL}") };
    if name.len() > NAME_BYTES_MAX || !name.split('.').all(is_label) {
        return refused("is not a host name; use the letters a to z, digits and hyphens");
    }
    if name.strip_suffix(LOCAL).is_some_and(|first| first.contains('.')) {
        return refused("many phones cannot resolve it; use a single word before .local");
    }
    Ok(name)
}

pub(crate) fn is_label(label: &str) -> bool {
    (1..=LABEL_BYTES_MAX).contains(&label.len())
        && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        && label.trim_matches('-') == label
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_names_are_normalised() {
        for typed in ["attic", "Attic.local", " https://attic.local/ ", "attic.local."] {
            let names = Names::default().with(typed).unwrap();
            assert_eq!((&*names.local, names.dns), ("attic.local", None), "{typed}");
        }
        let names = Names::default().with("House.Fritz.Box").unwrap();
        assert_eq!(Vec::from_iter(names.all()), ["home.local", "house.fritz.box"]);
        assert!(names.are_sound() && names.beyond_home().is_some());
        assert_eq!(names.with("house.lan").unwrap().beyond_home(), None);
    }

    #[test]
    fn invalid_names_are_rejected_with_a_reason() {
        for (typed, reason) in [
            ("", "not a host name"),
            ("Küche", "not a host name"),
            ("a; script-src *", "not a host name"),
            ("-a.lan", "not a host name"),
            ("192.168.1.7", "one machine"),
            ("home.local:3000", "has a port"),
            ("a.b.local", "single word"),
        ] {
            let error = Names::default().with(typed).unwrap_err();
            assert!(error.message.contains(reason), "{error}");
        }
        assert!(!Names { dns: Some("a b".into()), ..Names::default() }.are_sound());
    }
}
