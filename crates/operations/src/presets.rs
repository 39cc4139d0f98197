//! Role presets, which are installed when a role is first used, and helpers to grant and revoke a token's
//! permissions.

mod role;

pub use role::{Addition, OWN_ROLE, ReadyMade};

use crate::shown::preview;
use althing_protocol::{
    ACTOR, Error, PublicKey, RequiredGrant, Result, SYS, TokenRole, is_prefix,
    jobs::TASKS,
    sys,
    v1::{Grant, Instruction, RoleMember},
};

/// The `sys` methods whose grants are scoped to keys.
pub const ON_KEYS: [&str; 6] = ["get", "put", "list", "delete", "get_raw", "put_raw"];
/// The role for read access to a single folder. It has no preset, which would let every guest read all folders.
pub const GUEST: &str = "guest";
/// The error for a guest token without a folder.
pub const GUEST_NEEDS_FOLDER: &str =
    "role guest: requires a folder; create the token with --role guest --prefix FOLDER";

/// A grant's program, methods and optional path.
type PresetGrant = (&'static str, &'static str, Option<&'static str>);

/// Read-only grants.
const READS: [PresetGrant; 3] = [
    (SYS, "get|list|status|programs|members|grants|sessions|blob_stat|jobs.read|leases.read", None),
    (ACTOR, "list|state|history|logs|letters|timers|subscriptions", None),
    ("*", "events", None),
];
/// The log has the names and values of private folders too.
const AUDITS: PresetGrant = (SYS, "log_read", None);
const WRITES: [PresetGrant; 2] = [
    (SYS, "put|delete|compare_and_swap|txn|session_open|session_close", None),
    (ACTOR, "send|request|spawn|send_at|send_every|cancel|subscribe|unsubscribe", None),
];
/// Needed by clients that sign their own instructions.
const SIGNS: PresetGrant = (SYS, "status|sessions|session_open|session_close", None);
/// Worker grants. Input and output paths are granted separately, to control which jobs a worker is trusted with.
const WORKS: [PresetGrant; 3] = [(SYS, "jobs.claim|seal", None), (SYS, "get", Some(TASKS)), SIGNS];
const SUBMITS: PresetGrant =
    (SYS, "jobs.request|jobs.cancel|jobs.retry|jobs.schedule|jobs.read", None);
const LOCKS: PresetGrant = (SYS, "leases.hold|leases.read", None);

/// The roles that have a preset.
const ROLES: [&str; 9] = [
    "household",
    "reader",
    "writer",
    "auditor",
    "operator",
    "owner",
    "worker",
    "submitter",
    "locker",
];

/// The initial grants of each role.
fn preset(role: &str) -> Vec<PresetGrant> {
    match role {
        "household" => vec![(SYS, "get|list|put|delete", None), SIGNS],
        "reader" => READS.to_vec(),
        "writer" => [&READS[..], &WRITES].concat(),
        "auditor" => [&READS[..], &[AUDITS]].concat(),
        "operator" => vec![("*", "*", None)],
        "owner" => vec![("*", "*", None), (SYS, "put|delete", Some("/.althing"))],
        "worker" => WORKS.to_vec(),
        "submitter" => vec![SUBMITS, SIGNS],
        "locker" => vec![LOCKS, SIGNS],
        _ => Vec::new(),
    }
}

fn drafts(role: &str, preset: Vec<PresetGrant>) -> Vec<Grant> {
    let draft = |(program, method, path): PresetGrant| Grant {
        subject: format!("role:{role}"),
        program: program.into(),
        method: method.into(),
        prefix: path.unwrap_or_default().into(),
        ..Grant::default()
    };
    preset.into_iter().map(draft).collect()
}

fn of_role(grants: &[(u64, Grant)], role: &str) -> Vec<Grant> {
    let subject = format!("role:{role}");
    grants.iter().map(|(_, it)| it).filter(|it| it.subject == subject).cloned().collect()
}

/// Returns the preset grants for `role`, unless `grants` already has some for that role.
pub fn lacking(grants: &[(u64, Grant)], role: &str) -> Vec<Grant> {
    if of_role(grants, role).is_empty() { drafts(role, preset(role)) } else { Vec::new() }
}

/// The error for a duplicate token name.
pub fn name_is_taken(name: &str) -> Error {
    Error::conflict(format!(
        "token {name}: already exists; revoke it first, or choose another name"
    ))
}

/// The membership of `key` in `role`.
pub fn member(role: &str, key: &PublicKey) -> RoleMember {
    RoleMember { role: role.to_owned(), key: key.0.to_vec() }
}

/// Builds the instruction that gives `grant` to the token `key`, expiring no later than `ends_us` (0 for no limit).
pub fn giving(key: &PublicKey, ends_us: u64, grant: Grant) -> Instruction {
    let expires_us = [ends_us, grant.expires_us].into_iter().filter(|us| *us > 0).min();
    sys::grant(&Grant {
        subject: format!("key:{key}"),
        expires_us: expires_us.unwrap_or(0),
        ..grant
    })
}

/// Removes `roles` from a token. The name is removed last, so that a retry still finds the token, and the expiry just
/// before it.
pub fn removals(key: &PublicKey, mut roles: Vec<&str>) -> Vec<Instruction> {
    roles.sort_by_key(|role| TokenRole::parse(role).map(|it| matches!(it, TokenRole::Name(_))));
    roles.into_iter().map(|role| sys::role_remove(&member(role, key))).collect()
}

/// Copies the current grants of `role` for a token, restricted to `path`. The copies are not exclusive, and keep their
/// expiry times.
///
/// # Errors
/// `invalid` if no grants apply, or if the copies would expose a path that the role cannot access.
pub fn copies(grants: &[(u64, Grant)], role: &str, path: &str, now_us: u64) -> Result<Vec<Grant>> {
    let mut own = of_role(grants, role);
    if own.is_empty() && role == GUEST {
        if path.is_empty() {
            return Err(Error::invalid(GUEST_NEEDS_FOLDER));
        }
        own = drafts(role, vec![(SYS, "get|list", None)]);
    } else if own.is_empty() {
        own = drafts(role, preset(role));
    }
    own.retain(|grant| grant.is_live(now_us) && !role::is_mark(grant));
    for (_, reserved) in grants.iter().filter(|(_, it)| it.exclusive && it.is_live(now_us)) {
        // A copy has a longer prefix than its source, so it would bypass the reservation.
        let is_closed = |method: &&str| {
            let need = RequiredGrant::new(SYS, *method).at(path);
            let longest = own.iter().filter(|it| it.covers(&need)).map(|it| it.prefix.len()).max();
            reserved.covers(&need) && longest.is_some_and(|bytes| bytes < reserved.prefix.len())
        };
        if let Some(method) = ON_KEYS.into_iter().find(is_closed) {
            return Err(Error::invalid(format!(
                "role {role}: may not use {SYS}/{method} at {path}, because {} is private; to share it all the \
                 same, name the methods in place of the role: --grant 'sys/get|list'",
                preview(&reserved.prefix, usize::MAX)
            )));
        }
    }
    let copies: Vec<_> = own.into_iter().filter_map(|grant| below(path, grant)).collect();
    if copies.is_empty() {
        return Err(Error::invalid(format!(
            "role {role}: has no access to {path:?}; `althing grants` shows its grants and when they expire"
        )));
    }
    Ok(copies)
}

/// Restricts `grant` to `path` and below, or returns `None` if it does not apply there. Paths apply only to `sys` keys.
fn below(path: &str, grant: Grant) -> Option<Grant> {
    let grant = Grant { exclusive: false, ..grant };
    if is_prefix(path.as_bytes(), &grant.prefix) {
        return Some(grant);
    }
    let is_of_keys = ["*", SYS].contains(&grant.program.as_str());
    (is_of_keys && is_prefix(&grant.prefix, path.as_bytes()))
        .then(|| Grant { prefix: path.into(), ..grant })
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::limits;

    #[test]
    fn every_preset_is_valid() {
        for role in ROLES {
            let may = preset(role);
            assert!(!may.is_empty());
            assert!(may.iter().all(|(_, methods, _)| methods.len() <= limits::METHOD_BYTES_MAX));
        }
        assert!(preset("photographer").is_empty());
    }

    #[test]
    fn grants_copied_to_a_path_never_exceed_the_role() {
        let at = |program: &str, prefix: &str, path: &str| {
            let grant =
                Grant { program: program.into(), prefix: prefix.into(), ..Grant::default() };
            Some(String::from_utf8(below(path, grant)?.prefix).unwrap())
        };
        assert_eq!(at(SYS, "", "/notes").as_deref(), Some("/notes"));
        assert_eq!(at(SYS, "/notes", "/notes/a").as_deref(), Some("/notes/a"));
        assert_eq!(at(SYS, "/notes/a/b", "/notes/a").as_deref(), Some("/notes/a/b"));
        assert_eq!(at(SYS, "/no", "/notes"), None);
        assert_eq!(at(ACTOR, "", "/notes"), None);
        assert_eq!(at(ACTOR, "", "").as_deref(), Some(""));
    }
}
