//! Warnings about grants that probably do not do what the user intends. The realm itself accepts any grant.

use super::{names::Names, rights::Rights, token::lifetime};
use crate::context::Remote;
use althing_operations::presets::{self, ON_KEYS, ReadyMade};
use althing_operations::{Nothing, api::OPERATION_LIST, misspelt_method};
use althing_protocol::SYS;

/// Warns if a keystore name shadows a token or machine of the same name.
pub(super) fn of_subject(names: &Names, subject: &str) -> Option<String> {
    let name = subject.strip_prefix("key:").unwrap_or(subject);
    let other = names.namesake(name)?;
    Some(format!(
        "this grant is for the key {name} in your keystore, not for the {} of the same name; for that one, use key:{}",
        other.is, other.key
    ))
}

/// Warns about a missing leading slash. File commands add it implicitly, but grants match paths byte for byte.
pub(super) fn of_prefix(program: &str, methods: &str, prefix: &str) -> Option<String> {
    let is_on_keys = program == SYS && methods.split('|').any(|method| ON_KEYS.contains(&method));
    (is_on_keys && !prefix.is_empty() && !prefix.starts_with('/')).then(|| {
        format!("the prefix {prefix} has no leading slash, so it does not cover /{prefix}")
    })
}

/// Returns a hint if `prefix` contains `*`, which listings treat literally because it is valid in names.
pub(super) fn of_empty_list(prefix: &str) -> Option<&'static str> {
    prefix.contains('*').then_some("a * is not a wildcard in a list; name the folder without it")
}

/// Warns if `role` has no grants, since the realm accepts any role name, or if it lacks some of its preset.
pub(super) async fn of_role(remote: &Remote, role: &str) -> Option<String> {
    let rights = Rights::of(remote).await.ok()?;
    if let Some(ready_made) = ReadyMade::named(role) {
        let gaps = ready_made.gaps(&rights.grants, lifetime::now_us(remote).await);
        let gaps: Vec<_> = gaps.iter().map(ToString::to_string).collect();
        return (!gaps.is_empty()).then(|| {
            format!(
                "role {role} lacks {}; `althing grant role:{role}` adds grants",
                gaps.join(", ")
            )
        });
    }
    let lacks_grants = rights.granted_to(format!("role:{role}")).next().is_none();
    lacks_grants.then(|| match role {
        presets::GUEST => presets::GUEST_NEEDS_FOLDER.into(),
        _ => {
            format!("role {role} has no grants yet; `althing role --help` lists the built-in roles")
        }
    })
}

/// Warns, when readings are made private, that they span several paths and that nodes need write access.
pub(super) fn of_private_readings(path: &str) -> Option<String> {
    let node = path.strip_prefix("/readings/")?.split('/').next()?;
    Some(format!(
        "the keys of past values are stored below /readings-history/{node}, so make that private too; \
         role:node must be a holder of both paths, or it records nothing"
    ))
}

/// Warns about misspelt methods.
pub(super) async fn of_methods(remote: &Remote, program: &str, methods: &str) -> Option<String> {
    // The list of operations is long, and the usual methods need no look at it.
    if methods.split('|').all(|it| it == "*" || (program == SYS && ON_KEYS.contains(&it))) {
        return None;
    }
    let all = remote.send(OPERATION_LIST, &Nothing {}).await.ok()?;
    misspelt_method(&all.operations, program, methods)
}
