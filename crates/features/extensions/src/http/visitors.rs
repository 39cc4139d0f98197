//! The grants that let people open an app.
//!
//! They are ordinary grants, which owners may also give and revoke by hand. So a new version changes only those of the
//! visitors that it adds or drops.

use crate::{Http, signer::Grants};
use althing_operations::presets::ReadyMade;
use althing_protocol::{EXTENSION_ROLE, NODE_ROLE, PublicKey, RequiredGrant, sys, v1};
use althing_realm::GrantTable;

pub(crate) const APP: &str = "app";
pub(crate) const VISIT: &str = "visit";

/// The grant that a person needs to open the app `name`.
pub fn visit_grant(name: &str) -> RequiredGrant {
    RequiredGrant::new(APP, VISIT).at(format!("{name}/"))
}

/// The grants that open the app `name` and no other.
pub(crate) fn grants_for<'a>(
    grants: &'a Grants,
    name: &str,
) -> impl Iterator<Item = &'a v1::Grant> + use<'a> {
    let need = visit_grant(name);
    let all = grants.iter().map(|(_, grant)| grant);
    all.filter(move |grant| grant.program == APP && !grant.prefix.is_empty() && grant.covers(&need))
}

/// The realm's grants and roles at one moment.
pub(crate) struct Rights<'a> {
    pub(crate) grants: &'a Grants,
    pub(crate) table: &'a GrantTable,
    pub(crate) now_us: u64,
}

/// When the grant of a visitor must end, where 0 means never. `None` for a key that is not a person's valid token.
///
/// A token is valid for as long as its key has a grant, so a visit must neither outlast it nor bring it back.
pub(crate) fn expiry_us(table: &GrantTable, subject: &str, now_us: u64) -> Option<u64> {
    let Some(key) = subject.strip_prefix("key:") else { return Some(0) };
    let key: PublicKey = key.parse().ok()?;
    let is_person =
        table.roles(&key).all(|role| role != NODE_ROLE && !role.starts_with(EXTENSION_ROLE));
    (is_person && table.names(&key, now_us)).then(|| table.ends_us(&key).unwrap_or(0))
}

/// What a change of version does to the visit grants.
pub(crate) struct VisitorChange {
    given: Vec<v1::Grant>,
    taken: Vec<v1::Grant>,
}

impl VisitorChange {
    /// Without `new`, the extension is no longer an app, and loses all its visitors.
    pub(crate) fn between(
        name: &str,
        old: Option<&Http>,
        new: Option<&Http>,
        rights: &Rights<'_>,
    ) -> Self {
        let held = grants_for(rights.grants, name).cloned();
        let Some(new) = new else { return Self { given: Vec::new(), taken: held.collect() } };
        let was_listed = |subject: &String| old.is_some_and(|old| old.visitors.contains(subject));
        let taken =
            held.filter(|it| was_listed(&it.subject) && !new.visitors.contains(&it.subject));
        let grant = |subject: &String| {
            Some(v1::Grant {
                subject: subject.clone(),
                program: APP.into(),
                method: VISIT.into(),
                prefix: visit_grant(name).path,
                exclusive: false,
                expires_us: expiry_us(rights.table, subject, rights.now_us)?,
            })
        };
        let added = new.visitors.iter().filter(|subject| !was_listed(subject)).filter_map(grant);
        Self { given: added.filter(|grant| !rights.has(grant)).collect(), taken: taken.collect() }
    }

    pub(crate) fn reversed(self) -> Self {
        Self { given: self.taken, taken: self.given }
    }

    /// The instructions for the parts of the change that `rights` do not show yet.
    pub(crate) fn instructions(&self, rights: &Rights<'_>) -> Vec<v1::Instruction> {
        let taken = rights.grants.iter().filter(|(_, grant)| self.taken.contains(grant));
        let mut instructions: Vec<_> = taken.map(|(id, _)| sys::revoke(*id)).collect();
        for grant in self.given.iter().filter(|grant| !rights.has(grant)) {
            instructions.extend(rights.preset_due(&grant.subject));
            instructions.push(sys::grant(grant));
        }
        instructions
    }
}

impl Rights<'_> {
    pub(crate) fn has(&self, grant: &v1::Grant) -> bool {
        self.grants.iter().any(|(_, held)| held == grant)
    }

    /// A ready-made role gets its preset only while it has no grant. Without this, a household that is created after
    /// its first app could open nothing else.
    fn preset_due(&self, subject: &str) -> Vec<v1::Instruction> {
        let Some(role) = ReadyMade::of_subject(subject) else { return Vec::new() };
        let has_members =
            self.table.with_role(role.name()).iter().any(|(name, _)| *name == role.name());
        role.on_first_use(self.grants, has_members)
            .map(|preset| preset.instructions)
            .unwrap_or_default()
    }
}
