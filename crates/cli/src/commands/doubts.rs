//! Warnings about grants that probably do not do what the user intends. The realm itself accepts any grant.

use super::{names::Names, rights::Rights};
use crate::context::Remote;
use althing_operations::presets::{self, ON_KEYS};
use althing_operations::{Nothing, api::OPERATION_LIST};
use althing_protocol::SYS;

/// A name in the keystore shadows a token or a machine of the same name.
pub(super) fn of_subject(names: &Names, subject: &str) -> Option<String> {
    let name = subject.strip_prefix("key:").unwrap_or(subject);
    let other = names.namesake(name)?;
    Some(format!(
        "this grant is for the key {name} in your keystore, not for the {} of the same name; for that one, use key:{}",
        other.is, other.key
    ))
}

/// Commands for files add a missing slash to a path, but a grant compares bytes.
pub(super) fn of_prefix(program: &str, methods: &str, prefix: &str) -> Option<String> {
    let is_on_keys = program == SYS && methods.split('|').any(|method| ON_KEYS.contains(&method));
    (is_on_keys && !prefix.is_empty() && !prefix.starts_with('/')).then(|| {
        format!("the prefix {prefix} has no leading slash, so it does not cover /{prefix}")
    })
}

/// A listing treats `*` literally, because a name may contain it.
pub(super) fn of_empty_list(prefix: &str) -> Option<&'static str> {
    prefix.contains('*').then_some("a * is not a wildcard in a list; name the folder without it")
}

/// The realm accepts any role name.
pub(super) async fn of_role(remote: &Remote, role: &str) -> Option<String> {
    let rights = Rights::of(remote).await.ok()?;
    let lacks_grants = rights.granted_to(format!("role:{role}")).next().is_none();
    lacks_grants.then(|| match role {
        presets::GUEST => presets::GUEST_NEEDS_FOLDER.into(),
        _ => {
            format!("role {role} has no grants yet; `althing role --help` lists the built-in roles")
        }
    })
}

/// Readings are stored under several paths, and the nodes write them.
pub(super) fn of_private_readings(path: &str) -> Option<String> {
    let node = path.strip_prefix("/readings/")?.split('/').next()?;
    Some(format!(
        "the keys of past values are stored below /readings-history/{node}, so make that private too; \
         role:node must be a holder of both paths, or it records nothing"
    ))
}

/// The operations do not list every method, so only a near match counts as a typo.
pub(super) async fn of_methods(remote: &Remote, program: &str, methods: &str) -> Option<String> {
    let is_usual = |method: &str| method == "*" || (program == SYS && ON_KEYS.contains(&method));
    if ![SYS, "node"].contains(&program) || methods.split('|').all(is_usual) {
        return None;
    }
    let all = remote.send(OPERATION_LIST, &Nothing {}).await.ok()?;
    let grants = all.operations.iter().map(|it| &it.grant).filter(|it| it.program == program);
    let known: Vec<_> = grants.flat_map(|grant| grant.methods()).collect();
    let mut unknown = methods.split('|').filter(|it| !is_usual(it) && !known.contains(it));
    unknown.find_map(|method| {
        let is_near =
            |it: &&&str| strsim::damerau_levenshtein(method, it) == 1 || it.starts_with(method);
        let near = known.iter().find(is_near)?;
        Some(format!("no operation requires {program}/{method}; did you mean {program}/{near}?"))
    })
}
