//! The end of a token that every node takes.
//!
//! A token without an end of its own ends with its last grant. So a command that changes its roles or revokes its
//! ended grants first makes that end its own.

use crate::{
    commands::rights::{self, Rights},
    prelude::*,
    values,
};
use althing_node::{api::TOKEN_LIST, outputs::tokens::Listed};
use althing_operations::presets::member;
use althing_protocol::{PublicKey, TokenRole, sys};
use std::time::{Duration, UNIX_EPOCH};

/// The time of the log. If the caller may not ask for it, the time of this machine.
pub(crate) async fn now_us(remote: &Remote) -> u64 {
    let log_time = values::from_now_us(remote, Duration::ZERO).await.ok().flatten();
    log_time.unwrap_or_else(|| UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64)
}

/// The token of `subject` and its end, if it has one.
async fn ending(remote: &Remote, subject: &str) -> Result<Option<(Listed, u64)>> {
    // A caller that may give grants may not always see the tokens.
    let Some(list) = remote.send_if_offered(TOKEN_LIST).await? else { return Ok(None) };
    let is_it =
        |token: &Listed| token.is_everywhere && subject.strip_prefix("key:") == Some(&token.key);
    let token = list.tokens.into_iter().find(is_it);
    Ok(token.and_then(|token| token.ends_us.filter(|us| *us > 0).map(|us| (token, us))))
}

/// The end of a new grant or role of `subject`: that of its token.
///
/// # Errors
/// `conflict` when the token has ended.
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

/// Gives the token of `key` this end, unless it has an earlier one.
pub(crate) async fn fix(remote: &Remote, key: &PublicKey, ends_us: u64) -> Result<()> {
    let add = sys::role_add(&member(&TokenRole::End(ends_us).role(), key));
    rights::submit(remote, &[add]).await.map(drop)
}

/// If `subject` is a token that has ended, lets that end outlast the token's grants.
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

/// Moves the token's own end to `ends_us`, if that is later. Gives a note if it did.
pub(crate) async fn extend(remote: &Remote, subject: &str, ends_us: u64) -> Result<Option<String>> {
    let Some((token, _)) = ending(remote, subject).await?.filter(|(_, us)| *us < ends_us) else {
        return Ok(None);
    };
    let (key, rights) = (token.key.parse()?, Rights::if_shown(remote).await?);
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
