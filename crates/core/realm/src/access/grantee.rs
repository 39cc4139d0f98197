//! All that one key holds, for requests that must know more than whether one grant is there.

use super::{Privacy, is_shown};
use crate::{GrantTable, Realm};
use althing_machine::Subject;
use althing_protocol::{EXTENSION_ROLE, PublicKey, RequiredGrant, Result, v1::Grant};
use std::sync::Arc;

/// A key with its grants and roles at one moment. It may be the key of a link.
#[derive(Debug)]
pub struct Grantee {
    key: PublicKey,
    table: Arc<GrantTable>,
    now_us: u64,
}

impl Realm {
    /// What `key` holds now, as far as this node knows.
    pub fn grantee(&self, key: &PublicKey) -> Result<Grantee> {
        let (table, now_us) = self.grants_for(key)?;
        Ok(Grantee { key: *key, table, now_us })
    }
}

impl Grantee {
    /// The unexpired grants to the key, to its roles and to everybody.
    pub fn grants(&self) -> impl Iterator<Item = &Grant> {
        self.table.live_grants(Subject::Key(&self.key), self.now_us).map(|(_, grant)| grant)
    }

    /// Whether the key itself has a role or a grant, and has not expired.
    pub fn is_named(&self) -> bool {
        self.table.names(&self.key, self.now_us)
    }

    /// Whether the key has the role `role`.
    pub fn has_role(&self, role: &str) -> bool {
        self.table.roles(&self.key).any(|own| own == role)
    }

    /// The name of the extension that signs with the key.
    pub fn extension(&self) -> Option<&str> {
        self.table.roles(&self.key).find_map(|role| role.strip_prefix(EXTENSION_ROLE))
    }

    /// Whether the key holds a grant for `need`.
    pub fn may(&self, need: &RequiredGrant) -> bool {
        self.table.allows(&self.key, need, self.now_us)
    }

    /// Like [`Self::may`], but says what is lacking.
    pub fn allow(&self, need: &RequiredGrant) -> Result<()> {
        self.table.allow(&self.key, need, self.now_us)
    }

    /// Whether a list would show the key what is at the path of `need` now.
    pub fn is_shown(&self, need: &RequiredGrant) -> bool {
        is_shown(&self.table, &self.key, need, self.now_us)
    }

    /// Whether a shared link has given the key other grants than those in `stored`.
    pub fn differs_from(&self, stored: &GrantTable) -> bool {
        self.table.own_grants(&self.key).ne(stored.own_grants(&self.key))
    }

    /// Whether any other key holds a grant for `need`.
    pub fn shares(&self, need: &RequiredGrant) -> bool {
        let is_other =
            |subject: &Subject<'_>| matches!(subject, Subject::Key(key) if **key != self.key);
        self.table.subjects().filter(is_other).any(|it| self.table.allows(it, need, self.now_us))
    }

    /// What is private. A link meets more private folders than a person.
    pub fn privacy(&self) -> Privacy {
        Privacy::of(&self.table, self.now_us)
    }
}
