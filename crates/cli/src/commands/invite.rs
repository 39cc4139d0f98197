//! `althing invite` and `uninvite`: who may join.

use super::{members, token};
use crate::{prelude::*, values};
use althing_node::{join_contacts, outputs::members::InviteShown};
use althing_operations::{
    api::{MEMBER_INVITE, MEMBER_UNINVITE},
    sys::{self, InviteInput, UninviteInput},
};
use althing_protocol::{JoinToken, v1};
use std::{str::FromStr, time::Duration};

/// Let one machine join the realm, and print the token that it joins with
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The token is a secret: the first machine that joins with it becomes a member. The token names the
members to ask. At least one member therefore needs an address that other machines reach:
peers.advertise in its configuration.

A voter may lead, and each write waits for more than half of the voters. A learner holds the same
data and has no vote. `althing promote` and `althing demote` change the role later. An observer is
no member: it reads along by HTTPS, so a voter must listen for other machines (http.listen).
`althing token` lists and revokes the tokens of observers.

Examples:
  althing invite
  althing invite --role learner --ttl 10m
  althing invite --role observer
  althing invite --json | jq -r .token")]
pub(crate) struct Invite {
    /// Role of the machine: voter, learner or observer
    #[arg(long, value_name = "ROLE", default_value = "voter")]
    role: Role,
    /// How long the token is valid: 90s, 12h, 30d [default: 1h; that of an observer has no end]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    ttl: Option<Duration>,
}

/// Without a time of its own.
const TTL: Duration = Duration::from_secs(3_600);

/// The role of a machine that is invited.
#[derive(Clone, Copy, Debug)]
enum Role {
    Member(sys::Role),
    Observer,
}

impl FromStr for Role {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        match text {
            "voter" => Ok(Self::Member(sys::Role::Voter)),
            "learner" => Ok(Self::Member(sys::Role::Learner)),
            "observer" => Ok(Self::Observer),
            _ => Err(Error::invalid(format!("role {text:?}: wants voter, learner or observer"))),
        }
    }
}

/// Take back an invitation that no machine has used
#[derive(Debug, clap::Args)]
pub(crate) struct Uninvite {
    /// The invitation, as `althing members` shows it, or the beginning of it
    invite: String,
}

/// The key is made here, so its secret half is in the token and nowhere else.
pub(crate) async fn invite(context: &Context, args: Invite) -> Outcome {
    let remote = context.remote().await?;
    let role = match args.role {
        Role::Member(role) => role,
        Role::Observer => return token::invite_observer(&remote, args.ttl).await,
    };
    let expires_us = values::from_now_us(&remote, args.ttl.unwrap_or(TTL))
        .await?
        .ok_or_else(|| Error::invalid("--ttl: too far away; give a shorter time"))?;
    let list = members::list(&remote, false).await?;
    let token = JoinToken {
        realm: list.realm.parse()?,
        secret: althing_client::generate()?,
        contacts: join_contacts(&list.members)?,
    };
    let invite = token.invite().to_string();
    let input = InviteInput { invite: invite.clone(), role, expires_us };
    let output = remote.send(MEMBER_INVITE, &input).await?;
    let token = token.text();
    let document = json!({
        "token": *token, "invite": invite, "role": role, "expires_us": expires_us,
        "index": output.index,
    });
    context.out.show(&document, || {
        format!(
            "althing join {}\n\nOne machine can join with it, as a {}, until {}. Until then it \
             is a secret.\nTo take it back: althing uninvite {}",
            *token,
            v1::MemberRole::from(role),
            time(expires_us),
            short(&invite)
        )
    })
}

pub(crate) async fn uninvite(context: &Context, args: Uninvite) -> Outcome {
    let remote = context.remote().await?;
    let list = members::list(&remote, false).await?;
    let invite = find(&list.invites, &args.invite)?;
    let output = remote.send(MEMBER_UNINVITE, &UninviteInput { invite: invite.clone() }).await?;
    let document = json!({ "invite": invite, "index": output.index });
    context.out.show(&document, || format!("took invitation {} back", short(&invite)))
}

/// The one invitation that begins with `wanted`.
fn find(invites: &[InviteShown], wanted: &str) -> Result<String> {
    let keys = invites.iter().map(|invite| invite.invite.clone());
    let mut found = keys.filter(|key| wanted.len() >= 6 && key.starts_with(wanted));
    match (found.next(), found.next()) {
        (Some(one), None) => Ok(one),
        (Some(one), Some(other)) => Err(Error::invalid(format!(
            "invitation {wanted}: is {one} and {other}; give more of one of them"
        ))),
        (None, _) => Err(Error::not_found(format!(
            "invitation {wanted}: is none of the {} that are open; `althing members` lists them",
            invites.len()
        ))),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use althing_node::outputs::members::MemberShown;
    use althing_protocol::{Kind, limits};

    fn member(n: u8, role: &str, address: Option<&str>) -> MemberShown {
        let key = format!("{n:02}").repeat(32);
        MemberShown {
            key,
            address: address.map(Into::into),
            ..members::tests::member(n.into(), role)
        }
    }

    #[test]
    fn voters_that_are_reached_are_asked_first() {
        let members = [
            member(1, "voter", None),
            member(2, "learner", Some("pi:1")),
            member(3, "voter", Some("nas:1")),
        ];
        let addresses = |members: &[MemberShown]| {
            let contacts = join_contacts(members).unwrap().into_iter();
            contacts.map(|contact| contact.address).collect::<Vec<_>>()
        };
        assert_eq!(addresses(&members), ["nas:1", "pi:1"]);
        let many: Vec<_> = (10..90).map(|n| member(n, "voter", Some("pi:1"))).collect();
        assert_eq!(addresses(&many).len(), limits::JOIN_CONTACTS_MAX);
        let error = join_contacts(&members[..1]).unwrap_err();
        assert!(
            error.kind == Kind::Conflict && error.message.contains("peers.advertise"),
            "{error}"
        );
    }

    #[test]
    fn an_invitation_is_named_by_its_beginning() {
        let invites = ["ab".repeat(32), format!("{:c<64}", "ababab")].map(|invite| InviteShown {
            invite,
            role: "voter".into(),
            expires_us: 0,
            index: 1,
            author: String::new(),
        });
        assert_eq!(find(&invites, "abababa"), Ok("ab".repeat(32)));
        assert_eq!(find(&invites, &"ab".repeat(32)), Ok("ab".repeat(32)));
        assert_eq!(find(&invites, "ababab").unwrap_err().kind, Kind::Invalid);
        for none in ["", "ababa", "cccccc"] {
            assert_eq!(find(&invites, none).unwrap_err().kind, Kind::NotFound, "{none}");
        }
    }
}
