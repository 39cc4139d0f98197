//! The expiry of realm-wide tokens.
//!
//! A token with no explicit expiry ends with its last grant. A command that changes its roles or revokes its expired
//! grants therefore makes that expiry explicit first.

use crate::{
    commands::rights::{self, Rights},
    prelude::*,
    values,
};
use althing_node::{api::TOKEN_LIST, outputs::tokens::Listed};
use althing_operations::presets::member;
use althing_protocol::{PublicKey, TokenRole, sys};
use std::time::{Duration, UNIX_EPOCH};

/// Returns the log's current time, falling back to the local clock if the caller may not read it.
pub(crate) async fn now_us(remote: &Remote) -> u64 {
    let log_time = values::from_now_us(remote, Duration::ZERO).await.ok().flatten();
    log_time.unwrap_or_else(|| UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64)
}

/// Returns the token for `subject` and its expiry, if it has one.
async fn ending(remote: &Remote, subject: &str) -> Result<Option<(Listed, u64)>> {
    // A caller may be allowed to grant but not to list tokens.
    let list = none_if(&[Kind::Denied], remote.send(TOKEN_LIST, &Nothing {}).await)?;
    let Some(list) = list else { return Ok(None) };
    let is_it =
        |token: &Listed| token.is_everywhere && subject.strip_prefix("key:") == Some(&token.key);
    let token = list.tokens.into_iter().find(is_it);
    Ok(token.and_then(|token| token.ends_us.filter(|us| *us > 0).map(|us| (token, us))))
}

/// Returns the expiry for a new grant or role of `subject`, which matches its token's expiry.
///
/// # Errors
/// `conflict` if the token has expired.
pub(crate) async fn of_new_right(remote: &Remote, subject: &str) -> Result<Option<u64>> {
    match ending(remote, subject).await? {
        Some((token, ends_us)) if token.has_ended => Err(Error::conflict(format!(
            "token {}: expired at {}; revoke it and make a new one, or bring it back with a grant that has --expires",
            token.name,
            time(ends_us)
        ))),
        running => Ok(running.map(|(_, ends_us)| ends_us)),
    }
}

/// Sets the expiry of `key`'s token, unless it already expires earlier.
pub(crate) async fn fix(remote: &Remote, key: &PublicKey, ends_us: u64) -> Result<()> {
    let add = sys::role_add(&member(&TokenRole::End(ends_us).role(), key));
    rights::submit(remote, &[add]).await
}

/// If `subject` is an expired token, keeps it expired after its grants are gone.
pub(in crate::commands) async fn keep_ended(
    remote: &Remote,
    rights: &Rights,
    subject: &str,
) -> Result<()> {
    let Some((token, ends_us)) = ending(remote, subject).await? else { return Ok(()) };
    let key = token.key.parse()?;
    let lacks_own_end = end_roles(rights, &key).next().is_none();
    if token.has_ended && lacks_own_end { fix(remote, &key, ends_us).await } else { Ok(()) }
}

/// Extends the token's expiry to `ends_us`, if that is later. Returns a note if it did.
pub(crate) async fn extend(remote: &Remote, subject: &str, ends_us: u64) -> Result<Option<String>> {
    let Some((token, _)) = ending(remote, subject).await?.filter(|(_, us)| *us < ends_us) else {
        return Ok(None);
    };
    let key = token.key.parse()?;
    let rights = Rights::if_shown(remote).await?;
    let removals =
        Vec::from_iter(end_roles(&rights, &key).map(|role| sys::role_remove(&member(role, &key))));
    if removals.is_empty() {
        return Ok(None);
    }
    fix(remote, &key, ends_us).await?;
    rights::submit(remote, &removals).await?;
    Ok(Some(format!("the token {} and its roles now last until {}", token.name, time(ends_us))))
}

fn end_roles<'a>(rights: &'a Rights, key: &PublicKey) -> impl Iterator<Item = &'a String> {
    rights.roles_of(key).filter(|role| matches!(TokenRole::parse(role), Some(TokenRole::End(_))))
}
