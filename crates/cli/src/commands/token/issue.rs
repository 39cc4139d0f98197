//! Issues a token that every node of the realm accepts.
//!
//! The token is generated locally and not stored, unless it is for S3. The realm learns only its key's name and grants.

use super::{New, guest, lifetime, s3};
use crate::{
    commands::{
        doubts, grant, members, page,
        private::slips,
        rights::{self, Rights},
    },
    prelude::*,
    values,
};
use althing_client::{Endpoint, Token, generate};
use althing_extensions::follower_mark;
use althing_node::api::address::{ADDRESS_SHOW, AddressShown};
use althing_node::outputs::members::MemberShown;
use althing_operations::{api::ROLE_ADD, presets, sys::RoleInput, text::shell_word};
use althing_protocol::{AccessToken, Contact, RealmId, TokenRole, check_address, limits, v1};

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

/// Which node addresses to embed in a token.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Names {
    /// All externally reachable nodes, plus the realm's address.
    Nodes,
    /// Only the externally reachable voters.
    Voters,
}

/// Creates the token and its grants. Undoes everything if a grant is refused.
///
/// # Errors
/// Returns `denied` if the caller may not assign roles and grants.
pub(super) async fn issue(remote: &Remote, args: &New, names: Names) -> Result<Issued> {
    let address = remote.send_if_offered(ADDRESS_SHOW).await?.unwrap_or_default();
    let (realm, mut nodes) = nodes(remote, names).await?;
    let url = address.url.clone().or_else(|| Some(format!("https://{}", nodes.first()?.address)));
    if let Some(whole) = contact_of_realm(&address).filter(|_| names == Names::Nodes) {
        nodes.truncate(limits::ACCESS_CONTACTS_MAX - 1);
        nodes.push(whole);
    }
    let random = generate()?.seed();
    let token = AccessToken::new(&random, realm, nodes);
    let key = AccessToken::key_of(token.secret()).public().to_string();
    let endpoint = url.map(|url| Endpoint::new(&url, Token::new(token.secret())));
    let page = endpoint.as_ref().map(page::address).transpose()?;
    if args.qr && page.is_none() {
        return Err(Error::conflict(
            "--qr: no node listens for other machines, so no phone reaches the page; run \
             `althing config set http.listen 0.0.0.0:3000`, and start the node again",
        ));
    }
    let name = RoleInput { role: TokenRole::Name(&args.name).role(), key: key.clone() };
    remote.send(ROLE_ADD, &name).await?;
    match allow(remote, args, &key).await {
        Ok(notes) => Ok(Issued { token, key, page, s3_url: address.s3_url, notes }),
        Err(error) => {
            end(remote, &key).await?;
            Err(error)
        }
    }
}

async fn allow(remote: &Remote, args: &New, key: &str) -> Result<Vec<String>> {
    let ends = match args.ttl {
        None => 0,
        Some(ttl) => values::from_now_us(remote, ttl).await?.ok_or_else(|| {
            Error::invalid("--ttl: too long; leave it out for a token that never expires")
        })?,
    };
    if ends > 0 {
        lifetime::fix(remote, &key.parse()?, ends).await?;
    }
    let mut notes = Vec::new();
    let mut grants = Vec::new();
    let path = grant::new_prefix(remote, args.prefix.as_deref()).await?;
    for method in &args.grant {
        let (program, method) = grant::split(method)?;
        let program = program.into();
        let method = method.into();
        let prefix = path.clone().into();
        grants.push(v1::Grant { program, method, prefix, ..v1::Grant::default() });
    }
    match &args.role {
        Some(role) if ends == 0 && args.prefix.is_none() => {
            notes.extend(rights::prepare_role(remote, role).await?);
            notes.extend(doubts::of_role(remote, role).await);
            remote.send(ROLE_ADD, &RoleInput { role: role.clone(), key: key.into() }).await?;
        }
        // A role has no path, and role membership cannot expire on older nodes, so copy its grants to the token.
        Some(role) => {
            let rights = Rights::of(remote).await?;
            let now_us = lifetime::now_us(remote).await;
            if role == presets::GUEST {
                grants.extend(guest::grants(args, &path, &rights.grants, now_us)?);
                notes
                    .extend(guest::notes(remote, &path, guest::chosen(args), args.positions).await);
                notes.extend(guest::empty_paths(remote, &path, guest::chosen(args)).await);
            } else {
                grants.extend(presets::copies(&rights.grants, role, &path, now_us)?);
                grants.extend(path.is_empty().then(|| follower_mark(role)));
            }
        }
        None => {}
    }
    notes.extend(grants.iter().find_map(|it| doubts::of_prefix(&it.program, &it.method, &path)));
    for grant in grants {
        rights::submit(remote, &[presets::giving(&key.parse()?, ends, grant)]).await?;
    }
    notes.extend(slips::of_log_reader(remote, &key.parse()?).await);
    if args.grant.is_empty() && args.role.is_none() {
        // Without a prefix, the suggested grant would open every folder.
        let folder = if path.is_empty() { "/FOLDER/".into() } else { shell_word(&path) };
        notes.push(format!(
            "the token has no grants yet; to let it read files, run: althing grant {} 'sys/get|list' --prefix {folder}",
            args.name
        ));
    }
    Ok(notes)
}

/// Removes the sealed secret of `key`, its grants, and then its roles. Returns notes for giving the same person a new
/// token.
///
/// # Errors
/// Fails if one of them cannot be removed.
pub(super) async fn end(remote: &Remote, key: &str) -> Result<Vec<String>> {
    s3::forget(remote, key).await?;
    let rights = Rights::of(remote).await?;
    let public = key.parse()?;
    let ids = Vec::from_iter(rights.grants_of(&public).map(|(id, _)| *id));
    let mut notes = grant::revoke_all(remote, &rights, &ids).await?;
    let roles = Vec::from_iter(rights.roles_of(&public).map(String::as_str));
    let ordinary = roles.iter().filter(|role| TokenRole::parse(role).is_none());
    notes.extend(ordinary.map(|role| format!("it had the role {role}")));
    for removal in presets::removals(&public, roles) {
        rights::submit(remote, &[removal]).await?;
    }
    Ok(notes)
}

/// Builds a contact from the realm's address and certificate authority, which also works for future members.
fn contact_of_realm(shown: &AddressShown) -> Option<Contact> {
    let address = shown.url.as_ref()?.strip_prefix("https://")?.to_owned();
    Some(Contact { address, key: shown.authority_id.as_ref()?.parse().ok()? })
}

/// Returns the realm id and the externally reachable nodes, voters first.
async fn nodes(remote: &Remote, names: Names) -> Result<(RealmId, Vec<Contact>)> {
    let list = members::list(remote, false).await?;
    let votes = |member: &MemberShown| member.role == v1::MemberRole::Voter.to_string();
    let members = list.members.iter();
    let mut members: Vec<_> =
        members.filter(|member| names == Names::Nodes || votes(member)).collect();
    members.sort_by_key(|member| !votes(member));
    let contact = |member: &MemberShown| {
        let address = member.labels.get("https")?.clone();
        check_address(&address).ok()?;
        Some(Contact { address, key: member.key.parse().ok()? })
    };
    let nodes = members.into_iter().filter_map(contact).take(limits::ACCESS_CONTACTS_MAX);
    Ok((list.realm.parse()?, nodes.collect()))
}
