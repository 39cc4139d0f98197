//! Maps keys to names, using the user's keystore and the node's list of tokens and machines.

use super::titles::{self, Known};
use crate::prelude::*;
use althing_node::{
    api::{NAME_LIST, TITLE_LIST, realm::GRANT_LIST},
    outputs::node::Named,
};
use althing_protocol::PublicKey;
use std::collections::BTreeMap;

/// Known key names.
#[derive(Debug, Default)]
pub(super) struct Names {
    /// Keystore entries come first and have `is` set to `key`.
    keys: Vec<Named>,
    /// What people are called, by their token's key. `None` if the node does not tell.
    titles: Option<BTreeMap<String, String>>,
}

impl Names {
    /// Collects all available names. Best effort: commands also work without them.
    pub(super) async fn of(remote: &Remote) -> Self {
        let mut keys = keystore();
        // Ignore failures: the caller may lack permission.
        if let Ok(list) = remote.send(NAME_LIST, &Nothing {}).await {
            keys.extend(list.names);
        }
        let titles = remote.send(TITLE_LIST, &Nothing {}).await.ok().map(|it| it.people);
        Self { keys, titles }
    }

    /// Returns the key's name, followed by a key prefix if the name is ambiguous.
    pub(super) fn find(&self, key: &str) -> Option<String> {
        let found = self.keys.iter().find(|named| named.key == key)?;
        let is_shared = self.keys.iter().any(|other| other.name == found.name && other.key != key);
        Some(match is_shared {
            true => format!("{} ({})", found.name, short(key)),
            false => found.name.clone(),
        })
    }

    /// Returns the key's name, falling back to the full key.
    pub(super) fn or_key(&self, key: &str) -> String {
        self.find(key).unwrap_or_else(|| key.to_owned())
    }

    /// Returns what a person is called, or else the key's name.
    fn called(&self, key: &str) -> Option<String> {
        let title = self.titles.as_ref().and_then(|titles| titles.get(key));
        title.map(|title| printable(title).into_owned()).or_else(|| self.find(key))
    }

    /// Says who has `key`, falling back to its first digits.
    pub(super) fn or_short(&self, key: &str) -> String {
        self.called(key).unwrap_or_else(|| short(key).to_owned())
    }

    /// Formats `key` together with its name, if it has one.
    pub(super) fn with_key(&self, key: &str) -> String {
        self.called(key).map_or_else(|| key.to_owned(), |name| format!("{name}, key {key}"))
    }

    /// Resolves a name, a person's title or 64 hex digits to a public key.
    ///
    /// # Errors
    /// `not-found`; `invalid` when the node knows several keys of that name; `conflict` for an ambiguous title.
    pub(super) fn key(&self, wanted: &str) -> Result<PublicKey> {
        // Accept the `key:` prefix, as printed by `althing grants`.
        let digits = wanted.strip_prefix("key:").unwrap_or(wanted);
        if digits.len() == 64 && digits.bytes().all(|b| b.is_ascii_hexdigit()) {
            return digits.parse();
        }
        if let Some(token) = self.token_titled(wanted)? {
            return token.key.parse();
        }
        let mut found = self.keys.iter().filter(|named| named.name == wanted);
        let first = found.next().ok_or_else(|| {
            Error::not_found(format!(
                "key {wanted:?}: is not in your keystore, and the node knows no token or machine \
                 with that name; see `althing person list`, `althing key list`, `althing token list` and `althing \
                 members`, or give 64 hexadecimal digits"
            ))
        })?;
        // Keystore names take precedence, because the user chose them, whereas machines name themselves.
        let other = found.find(|other| other.key != first.key).filter(|_| first.is != "key");
        match other {
            None => first.key.parse(),
            Some(other) => Err(Error::invalid(format!(
                "key {wanted:?}: is a {}, key {}, and a {}, key {}; give the key that you mean",
                first.is, first.key, other.is, other.key
            ))),
        }
    }

    /// Finds a token by its title, as the `token` commands do. A key that has exactly this name takes precedence.
    fn token_titled(&self, wanted: &str) -> Result<Option<&Named>> {
        let is_name = !titles::is_title(wanted) || self.keys.iter().any(|it| it.name == wanted);
        let Some(people) = self.titles.as_ref().filter(|_| !is_name) else { return Ok(None) };
        let mut tokens = self.keys.iter().filter(|named| named.is == "token");
        let known = tokens
            .clone()
            .map(|token| Known { id: token.name.clone(), title: people.get(&token.key).cloned() });
        let id = titles::find(wanted, &Vec::from_iter(known))?;
        Ok(id.and_then(|id| tokens.find(|token| token.name == id)))
    }

    /// Returns another key named `wanted` that is shadowed by the result of [`Self::key`].
    pub(super) fn namesake(&self, wanted: &str) -> Option<&Named> {
        let mut found = self.keys.iter().filter(|named| named.name == wanted);
        let first = found.next()?;
        found.find(|other| other.key != first.key)
    }

    /// Like [`Self::key`], but also accepts the name of a removed person, and the abbreviated form of any key that has a
    /// name or a grant.
    pub(super) async fn printed_key(&self, remote: &Remote, wanted: &str) -> Result<PublicKey> {
        let unknown = match self.key(wanted) {
            Err(error) if error.kind == Kind::NotFound => error,
            found => return found,
        };
        let listed = remote.send(GRANT_LIST, &Nothing {}).await;
        let grants = listed.map(|listed| listed.grants).unwrap_or_default();
        let granted = grants.iter().filter_map(|grant| grant.subject.strip_prefix("key:"));
        let named = self.keys.iter().map(|named| named.key.as_str());
        let called = self.titles.iter().flatten().filter(|(_, title)| *title == wanted);
        let abbreviated = granted.chain(named).filter(|key| short(key) == wanted);
        let mut found = abbreviated.chain(called.map(|(key, _)| key.as_str()));
        let first = found.next().filter(|first| found.all(|other| other == *first));
        first.ok_or(unknown)?.parse()
    }
}

fn keystore() -> Vec<Named> {
    let listed = Context::keystore().and_then(|keys| keys.list()).unwrap_or_default();
    let named = listed.into_iter().filter_map(|info| {
        Some(Named { key: info.public.ok()?.to_string(), name: info.name, is: "key".into() })
    });
    named.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(all: &[(u8, &str, &str)]) -> Names {
        let named = |(n, name, is): &(u8, &str, &str)| Named {
            key: format!("{n:02x}").repeat(32),
            name: (*name).into(),
            is: (*is).into(),
        };
        Names { keys: all.iter().map(named).collect(), ..Names::default() }
    }

    #[test]
    fn a_name_resolves_only_if_unambiguous() {
        let names = names(&[
            (1, "camera", "key"),
            (2, "camera", "token"),
            (3, "phone", "token"),
            (4, "phone", "member"),
            (5, "attic", "member"),
            (5, "attic", "token"),
        ]);
        let key = |n: u8| Ok(format!("{n:02x}").repeat(32));
        let taken = |name: &str| names.key(name).map(|key| key.to_string());
        assert_eq!((taken("camera"), taken("attic")), (key(1), key(5)));
        assert_eq!(taken(&"09".repeat(32)), key(9));
        assert_eq!(taken(&format!("key:{}", "09".repeat(32))), key(9));
        let twice = names.key("phone").unwrap_err();
        assert!(twice.kind == Kind::Invalid && twice.message.contains(&"04".repeat(32)), "{twice}");
        assert_eq!(names.key("tablet").unwrap_err().kind, Kind::NotFound);
    }

    #[test]
    fn a_title_leads_to_the_token_that_has_it_now() {
        let key = |n: u8| format!("{n:02x}").repeat(32);
        let mut names = names(&[(1, "ann", "token"), (2, "ann-2", "token"), (3, "nas", "member")]);
        assert_eq!(names.key("Ann").unwrap_err().kind, Kind::NotFound);
        names.titles = Some(BTreeMap::new());
        assert_eq!(names.key("Ann").unwrap().to_string(), key(1));
        assert_eq!(names.key("NAS").unwrap_err().kind, Kind::NotFound);
        names.titles = Some([(key(2), "Ann".into())].into());
        assert_eq!(names.key("Ann").unwrap_err().kind, Kind::Conflict);
        names.titles = Some([(key(1), "Grandma".into()), (key(2), "Ann".into())].into());
        for (typed, n) in [("Ann", 2), ("ann", 1), ("Grandma", 1)] {
            assert_eq!(names.key(typed).unwrap().to_string(), key(n), "{typed}");
        }
        assert_eq!([1, 3].map(|n| names.or_short(&key(n))), ["Grandma", "nas"]);
    }

    #[test]
    fn a_key_is_shown_by_its_first_name_and_disambiguated() {
        let names = names(&[(1, "camera", "key"), (2, "local", "token"), (3, "local", "member")]);
        let shown = [1_u8, 2, 9].map(|n| names.or_short(&format!("{n:02x}").repeat(32)));
        assert_eq!(shown, ["camera", "local (020202020202)", "090909090909"]);
        assert_eq!(names.or_key("ab"), "ab");
    }
}
