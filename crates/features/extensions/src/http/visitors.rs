//! The grants that let people open an app, and call the contract of an application.
//!
//! They are ordinary grants, which owners may also give and revoke by hand. So a new version changes only those of the
//! visitors that it adds or drops.
//!
//! An expiring token has copies of a role's grants instead of the role. A mark says which role that was, so that the
//! token gains and loses visits together with it.

use crate::{Http, Manifest, record::Version, signer::Grants};
use althing_operations::presets::ReadyMade;
use althing_protocol::{
    EXTENSION_ROLE, NODE_ROLE, PublicKey,
    grant::{APP, VISIT, visit_grant, visitors_of},
    sys, v1,
};
use althing_realm::GrantTable;

/// A pseudo-method, which allows nothing. Its path is `ROLE/`.
const FOLLOWS_ROLE: &str = "follows_role";

/// The mark for a token that has copies of all grants of `role`. The caller sets its subject and expiry.
pub fn follower_mark(role: &str) -> v1::Grant {
    v1::Grant {
        program: APP.into(),
        method: FOLLOWS_ROLE.into(),
        prefix: format!("{role}/").into(),
        ..v1::Grant::default()
    }
}

/// The ids of the tokens' copies that must end with the grant `id`, if that lets a role visit apps.
///
/// A token keeps its copy if one of the roles that it follows has another such grant.
pub fn visit_copies(grants: &[(u64, v1::Grant)], id: u64, now_us: u64) -> Vec<u64> {
    let Some((_, revoked)) = grants.iter().find(|(its, _)| *its == id) else { return Vec::new() };
    if revoked.program != APP || !revoked.is_for(APP, VISIT) {
        return Vec::new();
    }
    let same_terms = |a: &v1::Grant, b: &v1::Grant| {
        a.program == b.program && a.method == b.method && a.prefix == b.prefix
    };
    let stems_from = |copy: &v1::Grant, source: &v1::Grant| {
        let Some(role) = source.subject.strip_prefix("role:") else { return false };
        let mut own = grants.iter().filter(|(_, held)| held.subject == copy.subject);
        same_terms(copy, source) && own.any(|(_, held)| same_terms(held, &follower_mark(role)))
    };
    let ends = |copy: &v1::Grant| {
        let mut others = grants.iter().filter(|(its, held)| *its != id && held.is_live(now_us));
        copy.subject.starts_with("key:")
            && stems_from(copy, revoked)
            && !others.any(|(_, source)| stems_from(copy, source))
    };
    grants.iter().filter(|(_, held)| ends(held)).map(|(id, _)| *id).collect()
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
    pub(crate) fn between(
        name: &str,
        old: Option<&Version>,
        new: Option<&Version>,
        rights: &Rights<'_>,
    ) -> Self {
        let http = |version: Option<&Version>| version?.manifest.http.clone();
        let mut change = Self::of_visits(name, http(old).as_ref(), http(new).as_ref(), rights);
        let calls = new.and_then(|new| new.contract.as_ref()).map_or_default(|it| it.grants(name));
        let held = rights.grants.iter().map(|(_, held)| held);
        let subject = visitors_of(name);
        change
            .taken
            .extend(held.filter(|it| it.subject == subject && !calls.contains(it)).cloned());
        change.given.extend(calls.into_iter().filter(|grant| !rights.has(grant)));
        change
    }

    /// Without `new`, the extension is no longer an app, and loses all its visitors.
    fn of_visits(name: &str, old: Option<&Http>, new: Option<&Http>, rights: &Rights<'_>) -> Self {
        let held = grants_for(rights.grants, name).cloned();
        let Some(new) = new else { return Self { given: Vec::new(), taken: held.collect() } };
        let old = old.map(|old| rights.with_followers(&old.visitors)).unwrap_or_default();
        let listed = &new.visitors;
        let new = rights.with_followers(listed);
        let taken = held.filter(|it| old.contains(&it.subject) && !new.contains(&it.subject));
        let grant = |subject: &String| {
            Some(v1::Grant {
                subject: subject.clone(),
                program: APP.into(),
                method: VISIT.into(),
                prefix: visit_grant(name).path,
                exclusive: false,
                expires_us: rights.visit_expiry_us(subject, listed)?,
            })
        };
        let added = new.iter().filter(|subject| !old.contains(subject)).filter_map(grant);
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

    /// The roles among an app's visitors that hold their grant, but are not ready-made, and lead to no token.
    pub(crate) fn empty_roles<'m>(&self, manifest: &'m Manifest) -> Vec<&'m str> {
        let listed = manifest.http.iter().flat_map(|http| &http.visitors);
        listed
            .filter(|subject| {
                grants_for(self.grants, &manifest.name).any(|it| it.subject == **subject)
            })
            .filter(|subject| self.with_followers(std::slice::from_ref(*subject)).len() == 1)
            .filter_map(|subject| subject.strip_prefix("role:"))
            .filter(|role| ReadyMade::named(role).is_none() && !self.has_members(role))
            .collect()
    }

    fn has_members(&self, role: &str) -> bool {
        self.table.with_role(role).iter().any(|(name, _)| *name == role)
    }

    /// Adds the tokens that follow a role among `visitors`.
    fn with_followers(&self, visitors: &[String]) -> Vec<String> {
        let roles = visitors.iter().filter_map(|subject| subject.strip_prefix("role:"));
        let marks: Vec<_> = roles.map(follower_mark).collect();
        let mut subjects = visitors.to_vec();
        for (_, held) in self.grants {
            let terms = v1::Grant { subject: String::new(), expires_us: 0, ..held.clone() };
            let follows = held.subject.starts_with("key:") && marks.contains(&terms);
            if follows && held.is_live(self.now_us) && !subjects.contains(&held.subject) {
                subjects.push(held.subject.clone());
            }
        }
        subjects
    }

    /// When a new visit of `subject` must end. It outlasts no mark, or a later version could not take it back.
    fn visit_expiry_us(&self, subject: &str, listed: &[String]) -> Option<u64> {
        let token_us = expiry_us(self.table, subject, self.now_us)?;
        if listed.iter().any(|it| it == subject) {
            return Some(token_us);
        }
        let own = self.grants.iter().map(|(_, held)| held).filter(|held| held.subject == subject);
        let marks = own.filter(|held| held.method == FOLLOWS_ROLE && held.is_live(self.now_us));
        let ends = marks.map(|mark| mark.expires_us).chain([token_us]);
        Some(ends.filter(|us| *us > 0).min().unwrap_or(0))
    }

    /// A ready-made role gets its preset only while it has no grant. Without this, a household that is created after
    /// its first app could open nothing else.
    fn preset_due(&self, subject: &str) -> Vec<v1::Instruction> {
        let Some(role) = ReadyMade::of_subject(subject) else { return Vec::new() };
        role.on_first_use(self.grants, self.has_members(role.name()))
            .map(|preset| preset.instructions)
            .unwrap_or_default()
    }
}
