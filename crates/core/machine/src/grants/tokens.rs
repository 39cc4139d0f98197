//! The names and lifetimes of tokens. Only a name affects outcomes: contracts get it as a person's id.

use super::GrantTable;
use althing_protocol::{PublicKey, TOKEN_ROLE, TokenRole};

impl GrantTable {
    /// The name of the token of `key`, if every node accepts it. For a person, that is the id.
    pub fn token_name(&self, key: &PublicKey) -> Option<&str> {
        self.roles(key).find_map(name_in)
    }

    /// The names and keys of all tokens that every node accepts, by name.
    pub fn tokens(&self) -> impl Iterator<Item = (&str, PublicKey)> {
        self.with_role(TOKEN_ROLE).into_iter().filter_map(|(role, key)| Some((name_in(role)?, key)))
    }

    /// Whether `key` itself has a role or a grant, and has not [expired](Self::ends_us). Grants to everybody do not
    /// count.
    pub fn names(&self, key: &PublicKey, now_us: u64) -> bool {
        let lasts = |ends_us| ends_us == 0 || now_us < ends_us;
        self.ends_us(key).map_or_else(|| self.roles.contains_key(key), lasts)
    }

    /// The expiry time that was set for the token of `key`.
    pub fn token_end_us(&self, key: &PublicKey) -> Option<u64> {
        let ends = self.roles(key).filter_map(|role| match TokenRole::parse(role)? {
            TokenRole::End(us) => Some(us),
            TokenRole::Name(_) => None,
        });
        ends.min()
    }

    /// The token's own expiry, or else that of its last grant, in microseconds since 1970. 0 means never. `None` if the
    /// key has no expiry, no grant and no ordinary role.
    pub fn ends_us(&self, key: &PublicKey) -> Option<u64> {
        self.token_end_us(key).or_else(|| {
            if self.roles(key).any(|role| TokenRole::parse(role).is_none()) {
                return Some(0);
            }
            let ends = self.by_key.get(key)?.iter().map(|held| held.grant.expires_us);
            ends.max_by_key(|ends| if *ends == 0 { u64::MAX } else { *ends })
        })
    }
}

fn name_in(role: &str) -> Option<&str> {
    match TokenRole::parse(role)? {
        TokenRole::Name(name) => Some(name),
        TokenRole::End(_) => None,
    }
}
