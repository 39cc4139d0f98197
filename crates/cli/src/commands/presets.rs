//! Roles that a realm gets when somebody first has them.

use super::{
    doubts::ON_KEYS,
    rights::{self, Rights},
};
use crate::prelude::*;
use althing_protocol::{ACTOR, Need, SYS, is_prefix, jobs::TASKS, sys, v1::Grant};

/// This role reads one folder. It has no preset, because its members would read all folders.
pub(super) const GUEST: &str = "guest";
pub(super) const GUEST_NEEDS_FOLDER: &str =
    "role guest: may do nothing without a folder; make the token with --role guest --prefix FOLDER";

/// A grant: program, methods, and perhaps a path.
type May = (&'static str, &'static str, Option<&'static str>);

/// The log holds all jobs and leases, so their queries show a reader nothing more.
const READS: [May; 3] = [
    (
        SYS,
        "get|list|status|programs|log_read|members|grants|sessions|blob_stat|jobs.read|leases.read",
        None,
    ),
    (ACTOR, "list|state|history|logs|letters|timers|subscriptions", None),
    ("*", "events", None),
];
const WRITES: [May; 2] = [
    (SYS, "put|delete|compare_and_swap|txn|session_open|session_close", None),
    (ACTOR, "send|request|spawn|send_at|send_every|cancel|subscribe|unsubscribe", None),
];
/// A client that signs by itself asks for these.
const SIGNS: May = (SYS, "status|sessions|session_open|session_close", None);
/// Inputs and places are left out: their grants decide which jobs a worker is trusted with.
const WORKS: [May; 3] = [(SYS, "jobs.claim|seal", None), (SYS, "get", Some(TASKS)), SIGNS];
const SUBMITS: May = (SYS, "jobs.request|jobs.cancel|jobs.retry|jobs.schedule|jobs.read", None);
const LOCKS: May = (SYS, "leases.hold|leases.read", None);

/// Each role with the grants that it begins with.
fn preset(role: &str) -> Vec<May> {
    match role {
        "household" => vec![(SYS, "get|list|put|delete", None), SIGNS],
        "reader" => READS.to_vec(),
        "writer" => [&READS[..], &WRITES].concat(),
        "operator" => vec![("*", "*", None)],
        "worker" => WORKS.to_vec(),
        "submitter" => vec![SUBMITS, SIGNS],
        "locker" => vec![LOCKS, SIGNS],
        _ => Vec::new(),
    }
}

fn drafts(role: &str, preset: Vec<May>) -> Vec<Grant> {
    let draft = |(program, method, path): May| Grant {
        subject: format!("role:{role}"),
        program: program.into(),
        method: method.into(),
        prefix: path.unwrap_or_default().into(),
        ..Grant::default()
    };
    preset.into_iter().map(draft).collect()
}

/// Gives `role` the grants of its preset, if it has one and the realm has no grants for the role yet. Says so.
pub(super) async fn prepare(remote: &Remote, role: &str) -> Result<Option<String>> {
    let preset = preset(role);
    if preset.is_empty() || !lacks_grants(remote, role).await? {
        return Ok(None);
    }
    let may = Vec::from_iter(preset.iter().map(|(program, method, path)| match path {
        Some(path) => format!("{program}/{method} at {path}"),
        None => format!("{program}/{method}"),
    }));
    rights::submit(remote, &Vec::from_iter(drafts(role, preset).iter().map(sys::grant))).await?;
    Ok(Some(format!("role {role} is new, and may use {}", may.join(", "))))
}

/// Whether the caller can see that `role` has no grant.
pub(super) async fn lacks_grants(remote: &Remote, role: &str) -> Result<bool> {
    // `sys/role_add` alone is enough for `role add`, whatever the role is called.
    let rights = none_if(&[Kind::Denied], Rights::of(remote).await)?;
    Ok(rights.is_some_and(|rights| rights.granted_to(format!("role:{role}")).next().is_none()))
}

/// The grants that give a token the present rights of `role` at `path`. They take nothing from anybody, and keep
/// their ends.
///
/// # Errors
/// `invalid` if there are none, or if they would open a path that is closed to the role.
pub(super) fn copies(rights: &Rights, role: &str, path: &str, now_us: u64) -> Result<Vec<Grant>> {
    let mut own =
        Vec::from_iter(rights.granted_to(format!("role:{role}")).map(|(_, it)| it.clone()));
    if own.is_empty() && role == GUEST {
        if path.is_empty() {
            return Err(Error::invalid(GUEST_NEEDS_FOLDER));
        }
        own = drafts(role, vec![(SYS, "get|list", None)]);
    } else if own.is_empty() {
        own = drafts(role, preset(role));
    }
    own.retain(|grant| grant.is_live(now_us));
    let exclusive = rights
        .grants
        .iter()
        .map(|(_, grant)| grant)
        .filter(|it| it.exclusive && it.is_live(now_us));
    for reserved in exclusive {
        // A copy has a longer prefix than its source, so it would pass the reservation.
        let is_closed = |method: &&str| {
            let need = Need::new(SYS, *method).at(path);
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
    let copies = Vec::from_iter(own.into_iter().filter_map(|grant| below(path, grant)));
    if copies.is_empty() {
        return Err(Error::invalid(format!(
            "role {role}: may do nothing at {path:?}; `althing grants` shows its grants and their ends"
        )));
    }
    Ok(copies)
}

/// The part of `grant` that holds at `path` and below it, if there is one. Only keys have paths, and only `sys` has keys.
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
    #![allow(clippy::unwrap_used)]
    use super::*;
    use althing_protocol::limits;

    #[test]
    fn a_preset_is_one_that_the_realm_takes() {
        for role in ["household", "reader", "writer", "operator", "worker", "submitter", "locker"] {
            let may = preset(role);
            assert!(!may.is_empty());
            assert!(may.iter().all(|(_, methods, _)| methods.len() <= limits::METHOD_BYTES_MAX));
        }
        assert!(preset("photographer").is_empty());
    }

    #[test]
    fn a_role_gives_no_more_at_a_path_than_it_has_there() {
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
