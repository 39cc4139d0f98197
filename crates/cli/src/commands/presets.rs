//! Roles that a realm gets when somebody first has them.

use super::grant;
use crate::context::Remote;
use althing_node::outputs::admin::{Grant, Grants};
use althing_protocol::{ACTOR, Kind, Result, SYS, is_prefix, jobs::TASKS};
use serde_json::json;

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
        "reader" => READS.to_vec(),
        "writer" => [&READS[..], &WRITES].concat(),
        "operator" => vec![("*", "*", None)],
        "worker" => WORKS.to_vec(),
        "submitter" => vec![SUBMITS, SIGNS],
        "locker" => vec![LOCKS, SIGNS],
        _ => Vec::new(),
    }
}

/// The grants of `role`: those that the realm has, else those of the preset.
///
/// # Errors
/// When the realm does not show its grants.
pub(super) async fn grants_of(remote: &Remote, role: &str) -> Result<(Vec<Grant>, bool)> {
    let subject = format!("role:{role}");
    let list: Grants = remote.ask("query:grant.list.v1", json!({})).await?;
    let there = Vec::from_iter(list.grants.into_iter().filter(|grant| grant.subject == subject));
    if !there.is_empty() {
        return Ok((there, true));
    }
    let draft = |(program, method, path): May| Grant {
        prefix: path.map(Into::into),
        ..grant::draft(&subject, program, method)
    };
    Ok((preset(role).into_iter().map(draft).collect(), false))
}

/// Gives `role` the grants of its preset, if it has one and the realm has no grants for the role yet. Says so.
///
/// # Errors
/// When a grant is refused.
pub(super) async fn prepare(remote: &Remote, role: &str) -> Result<Option<String>> {
    if preset(role).is_empty() {
        return Ok(None);
    }
    let (grants, is_there) = match grants_of(remote, role).await {
        // `sys/role_add` alone is enough for `role add`, whatever the role is called.
        Err(error) if error.kind == Kind::Denied => return Ok(None),
        found => found?,
    };
    if is_there {
        return Ok(None);
    }
    for grant in &grants {
        grant::add(remote, grant).await?;
    }
    let may = grants.iter().map(|Grant { program, method, prefix, .. }| match prefix {
        Some(path) => format!("{program}/{method} at {path}"),
        None => format!("{program}/{method}"),
    });
    Ok(Some(format!("role {role} is new, and may use {}", may.collect::<Vec<_>>().join(", "))))
}

/// The part of `grant` that holds at `path` and below it, if there is one. Only keys have paths, and only `sys` has keys.
pub(super) fn below(path: &str, grant: Grant) -> Result<Option<Grant>> {
    let own = grant::prefix(&grant)?;
    if path.is_empty() || is_prefix(path.as_bytes(), &own) {
        return Ok(Some(grant));
    }
    let is_of_keys = ["*", SYS].contains(&grant.program.as_str());
    if !is_of_keys || !is_prefix(&own, path.as_bytes()) {
        return Ok(None);
    }
    Ok(Some(Grant { prefix: Some(path.into()), prefix_base64: None, ..grant }))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use althing_protocol::limits;

    #[test]
    fn a_preset_is_one_that_the_realm_takes() {
        for role in ["reader", "writer", "operator", "worker", "submitter", "locker"] {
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
                Grant { prefix: Some(prefix.into()), ..grant::draft("any", program, "get") };
            below(path, grant).unwrap()?.prefix
        };
        assert_eq!(at(SYS, "", "/notes").as_deref(), Some("/notes"));
        assert_eq!(at(SYS, "/notes", "/notes/a").as_deref(), Some("/notes/a"));
        assert_eq!(at(SYS, "/notes/a/b", "/notes/a").as_deref(), Some("/notes/a/b"));
        assert_eq!(at(SYS, "/no", "/notes"), None);
        assert_eq!(at(ACTOR, "", "/notes"), None);
        assert_eq!(at(ACTOR, "", "").as_deref(), Some(""));
    }
}
