//! Asks for a token that every node of the realm accepts, and adds the addresses at which it works.

use super::{
    New, guest,
    whereabouts::{self, Names, Whereabouts},
};
use crate::{
    commands::{doubts, grant, private::slips},
    prelude::*,
    values,
};
use althing_node::api::{IssueInput, RevokeTokenInput, TOKEN_ISSUE, TOKEN_REVOKE};
use althing_operations::{presets::GUEST, text::shell_word};
use althing_protocol::{AccessToken, SYS};

/// A newly issued token, with notes to print.
pub(super) struct Issued {
    pub(super) token: AccessToken,
    pub(super) key: String,
    /// Sign-in URL for the page, if a node is reachable from other machines.
    pub(super) page: Option<String>,
    /// S3 endpoint for clients on other machines.
    pub(super) s3_url: Option<String>,
    pub(super) notes: Vec<String>,
}

/// Creates the token and its grants. Undoes everything if a grant is refused.
///
/// # Errors
/// Returns `denied` if the caller may not assign roles and grants.
pub(super) async fn issue(remote: &Remote, args: &New, names: Names) -> Result<Issued> {
    let Whereabouts { realm, nodes, url, s3_url } = Whereabouts::of(remote, names).await?;
    if args.qr && url.is_none() {
        return Err(whereabouts::no_phone_reaches());
    }
    let is_guest = args.role.as_deref() == Some(GUEST);
    let path = grant::new_prefix(remote, args.prefix.as_deref()).await?;
    let input = IssueInput {
        name: args.name.clone(),
        role: args.role.clone(),
        grants: args.grant.clone(),
        prefix: args.prefix.is_some().then(|| path.clone()),
        ttl_seconds: args.ttl.map(values::ttl_seconds).transpose()?,
        positions: args.positions.then_some(true),
        paths: guest::chosen(args).map(<[String]>::to_vec),
        as_role: is_guest,
        sign: remote.signs(),
    };
    let made = remote.send(TOKEN_ISSUE, &input).await?;
    let mut notes = match remote.sign(made.changed).await {
        Ok(changed) => changed.notes,
        Err(error) => {
            // If the first step was refused, there is no token to revoke.
            none_if(&[Kind::NotFound], end(remote, &args.name).await)?;
            return Err(error);
        }
    };
    notes.extend(advice(remote, args, &path).await);
    notes.extend(slips::of_log_reader(remote, &made.key.parse()?).await);
    let token = AccessToken::with_nodes(&made.token, realm, nodes);
    let page = url.map(|url| whereabouts::page(&url, &token)).transpose()?;
    Ok(Issued { token, key: made.key, page, s3_url, notes })
}

/// Points out what the user has probably not meant.
async fn advice(remote: &Remote, args: &New, path: &str) -> Vec<String> {
    let mut notes = Vec::new();
    match args.role.as_deref() {
        Some(role) if args.ttl.is_none() && path.is_empty() => {
            notes.extend(doubts::of_role(remote, role).await);
        }
        Some(GUEST) => {
            notes.extend(guest::notes(remote, path, guest::chosen(args), args.positions).await);
            notes.extend(guest::empty_paths(remote, path, guest::chosen(args)).await);
        }
        None if args.grant.is_empty() => {
            // Without a prefix, the suggested grant would open every folder.
            let folder = if path.is_empty() { "/FOLDER/".into() } else { shell_word(path) };
            notes.push(format!(
                "the token has no grants yet; to let it read files, run: althing grant {} 'sys/get|list' --prefix {folder}",
                args.name
            ));
        }
        _ => {}
    }
    let of_role = args.role.as_ref().map(|_| (SYS, "get"));
    let mut methods = args.grant.iter().filter_map(|it| it.split_once('/')).chain(of_role);
    notes.extend(methods.find_map(|(program, methods)| doubts::of_prefix(program, methods, path)));
    notes
}

/// Revokes the token `name`. Returns notes for giving the same person a new token.
pub(super) async fn end(remote: &Remote, name: &str) -> Result<Vec<String>> {
    let input = RevokeTokenInput { name: name.into(), sign: remote.signs() };
    Ok(remote.sign(remote.send(TOKEN_REVOKE, &input).await?.changed).await?.notes)
}
