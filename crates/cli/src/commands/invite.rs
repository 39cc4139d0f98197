//! `althing invite` and `uninvite`: create and withdraw invitations.

use super::{key, members, rights::Rights, token};
use crate::{prelude::*, values};
use althing_node::{
    api::{CONFIG_SET, ConfigSetInput, INVITATION_ADD, Invitation, InvitationInput},
    outputs::members::InviteShown,
};
use althing_operations::{
    api::MEMBER_UNINVITE,
    sys::{self, UninviteInput},
};
use althing_protocol::v1;
use std::{str::FromStr, time::Duration};

/// Invite one machine to the realm, and print its join token
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The token is a secret: the first machine that joins with it becomes a member. The token names the
members to ask. If no member is listening for other nodes yet, this node starts to, on port 3001.

With --owner, commands on the new machine may do everything, as on the first one. So you can
continue there if the first machine dies.

A voter may lead, and each write waits for more than half of the voters. A learner holds the same
data and has no vote. A standby has none either until there are three machines, because two voters
are frailer than one. `althing promote` and `althing demote` change the role later. An observer is
not a member: it follows over HTTPS, so a voter must listen for other machines (http.listen).
`althing token` lists and revokes the tokens of observers.

Examples:
  althing invite --owner
  althing invite --role learner --ttl 10m
  althing invite --role observer
  althing invite --json | jq -r .token")]
pub(crate) struct Invite {
    /// Role of the machine: standby, voter, learner or observer
    #[arg(long, value_name = "ROLE", default_value = "standby")]
    role: Role,
    /// How long the token is valid: 90s, 12h, 30d [default: 1h; an observer's never expires]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    ttl: Option<Duration>,
    /// Make the machine an owner of the realm
    #[arg(long)]
    owner: bool,
}

/// The default address on which a node listens for peers.
pub(super) const PEERS_LISTEN: &str = "0.0.0.0:3001";
/// Like [`PEERS_LISTEN`], but includes IPv6.
pub(super) const PEERS_LISTEN_IPV6: &str = "[::]:3001";

/// The role offered by an invitation.
#[derive(Clone, Copy, Debug)]
enum Role {
    Member(sys::Role),
    Observer,
}

impl FromStr for Role {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        match text {
            "standby" => Ok(Self::Member(sys::Role::Standby)),
            "voter" => Ok(Self::Member(sys::Role::Voter)),
            "learner" => Ok(Self::Member(sys::Role::Learner)),
            "observer" => Ok(Self::Observer),
            _ => Err(Error::invalid(format!(
                "role {text:?}: expected standby, voter, learner or observer"
            ))),
        }
    }
}

/// Withdraw an unused invitation
#[derive(Debug, clap::Args)]
pub(crate) struct Uninvite {
    /// The invitation id from `althing members`, or a prefix of it
    invite: String,
}

pub(crate) async fn invite(context: &Context, args: Invite) -> Outcome {
    let remote = context.remote().await?;
    let role = match args.role {
        Role::Member(role) => role,
        Role::Observer if args.owner => {
            return Err(
                Error::invalid("--owner: an observer only reads; leave the flag out").into()
            );
        }
        Role::Observer => return token::invite_observer(&remote, args.ttl).await,
    };
    let ttl_seconds = args.ttl.map(values::ttl_seconds).transpose()?;
    let list = members::list(&remote, false).await?;
    if list.members.iter().all(|member| member.address.is_none()) {
        listen_for_peers(&remote).await?;
    }
    let input = InvitationInput { role, ttl_seconds, owner: args.owner, sign: remote.signs() };
    let Invitation { token, invite, expires_us, changed } =
        remote.send(INVITATION_ADD, &input).await?;
    let index = remote.sign(changed).await?.index;
    let owner = if args.owner { " and an owner" } else { "" };
    let document = json!({
        "token": token, "invite": invite, "role": role, "expires_us": expires_us,
        "index": index, "owner": args.owner,
    });
    context.out.show(&document, || {
        format!(
            "althing join {}\n\nOne machine can join with it, as a {}{owner}, until {}. Until then it \
             is a secret.\nTo take it back: althing uninvite {}",
            token,
            v1::MemberRole::from(role),
            time(expires_us),
            short(&invite)
        )
    })
}

async fn listen_for_peers(remote: &Remote) -> Result<()> {
    let input = ConfigSetInput { key: "peers.listen".into(), value: Some(PEERS_LISTEN.into()) };
    // Only `local` may change settings, and the node may reject this one. In both cases the invitation's
    // refusal explains the fix.
    let refusals = [Kind::Denied, Kind::Invalid];
    if none_if(&refusals, remote.send(CONFIG_SET, &input).await)?.is_some() {
        remote.out.note("This node now listens for other nodes, on port 3001 (peers.listen).");
    }
    Ok(())
}

pub(crate) async fn uninvite(context: &Context, args: Uninvite) -> Outcome {
    let remote = context.remote().await?;
    let list = members::list(&remote, false).await?;
    let invite = find(&list.invites, &args.invite)?;
    let output = remote.send(MEMBER_UNINVITE, &UninviteInput { invite: invite.clone() }).await?;
    let key = invite.parse()?;
    // Revoke leftover grants. The node normally does this, unless it cannot sign for the caller.
    if Rights::if_shown(&remote).await?.names(&key) {
        key::rights::revoke(&remote, &key).await?;
    }
    let document = json!({ "invite": invite, "index": output.index });
    context.out.show(&document, || format!("took invitation {} back", short(&invite)))
}

/// Finds the unique invitation that starts with `prefix`.
fn find(invites: &[InviteShown], prefix: &str) -> Result<String> {
    let keys = invites.iter().map(|invite| invite.invite.clone());
    let mut found = keys.filter(|key| prefix.len() >= 6 && key.starts_with(prefix));
    match (found.next(), found.next()) {
        (Some(one), None) => Ok(one),
        (Some(one), Some(other)) => Err(Error::invalid(format!(
            "invitation {prefix}: matches both {one} and {other}; give more characters"
        ))),
        (None, _) => Err(Error::not_found(format!(
            "invitation {prefix}: matches none of the {} that are open; `althing members` lists them",
            invites.len()
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invitation_is_found_by_prefix() {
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
