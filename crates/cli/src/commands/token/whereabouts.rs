//! Finds the addresses that a token carries, so that it works on other machines.

use crate::{
    commands::{members, page},
    prelude::*,
};
use althing_client::{Endpoint, Token};
use althing_node::api::address::{ADDRESS_SHOW, AddressShown};
use althing_node::outputs::members::MemberShown;
use althing_protocol::{AccessToken, Contact, RealmId, check_address, limits, v1};

const QR_ADVICE: &str = "\
Scan it with the phone's camera. The browser warns first, because the realm made its certificate \
itself. Install the certificate that the page offers: the warning ends, and the page can move to \
another machine if one dies.

If the phone does not find this name, use a member's address in its place: `althing address` lists \
them.";

/// Which node addresses to embed in a token.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::commands) enum Names {
    /// All externally reachable nodes, plus the realm's address.
    Nodes,
    /// Only the externally reachable voters.
    Voters,
}

/// Where other machines reach a realm.
pub(in crate::commands) struct Whereabouts {
    pub(in crate::commands) realm: RealmId,
    pub(in crate::commands) nodes: Vec<Contact>,
    /// `None` if no node listens for other machines.
    pub(in crate::commands) url: Option<String>,
    pub(in crate::commands) s3_url: Option<String>,
}

impl Whereabouts {
    pub(in crate::commands) async fn of(remote: &Remote, names: Names) -> Result<Self> {
        let address = remote.send(ADDRESS_SHOW, &Nothing {}).await.unwrap_or_default();
        let (realm, mut nodes) = nodes(remote, names).await?;
        let of_first = || Some(format!("https://{}", nodes.first()?.address));
        let url = address.url.clone().or_else(of_first);
        if let Some(whole) = contact_of_realm(&address).filter(|_| names == Names::Nodes) {
            nodes.truncate(limits::ACCESS_CONTACTS_MAX - 1);
            nodes.push(whole);
        }
        Ok(Self { realm, nodes, url, s3_url: address.s3_url })
    }
}

/// The link that opens the page at `url`, signed in with `token`.
pub(in crate::commands) fn page(url: &str, token: &AccessToken) -> Result<String> {
    page::address(&Endpoint::new(url, Token::new(token.secret())))
}

/// The link `page` as a QR code, with advice for the phone.
pub(in crate::commands) fn for_phone(page: &str) -> Result<String> {
    Ok(format!("\n{}\n{page}\n\n{QR_ADVICE}", page::qr(page)?))
}

pub(in crate::commands) fn no_phone_reaches() -> Error {
    Error::conflict(
        "--qr: no node listens for other machines, so no phone reaches the page; run \
         `althing config set http.listen 0.0.0.0:3000`, and start the node again",
    )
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
