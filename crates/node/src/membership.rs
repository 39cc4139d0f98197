//! Membership operations: leaving the realm, proceeding without absent members, and drafting join tokens.

use crate::{api, removal, tokens::PROGRAM};
use althing_capsules::Capsules;
use althing_operations::{Context, Nothing, Operation, RequiredGrant, task::spawn, with};
use althing_protocol::{Contact, Error, JoinToken, Result, SYS, limits, v1};
use althing_realm::{MemberShown, Realm};
use futures::future::try_join_all;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The result of leaving the realm.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Left {
    /// Index of the entry that ended the membership; absent when the node lost contact before it learned the index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
}

/// The result of proceeding without the members that are off.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Proceeded {
    /// Whether any member was waiting. If not, nothing has changed.
    pub was_waiting: bool,
}

/// A join token that is not valid yet.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct JoinDraft {
    /// The secret for `althing join`. It is not stored on any node.
    pub token: String,
    /// The public key for action:member.invite.v1.
    pub invite: String,
}

pub(crate) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    let ends = "Ends this node's membership, once the others have its files. Repeat it while the cause is `handing-over`.";
    let drafts = "Makes a join token. It becomes valid once action:member.invite.v1 has its key.";
    vec![
        Operation::needing(
            api::NODE_LEAVE,
            ends,
            RequiredGrant::new(PROGRAM, "leave"),
            with(capsules, leave),
        ),
        Operation::needing(
            api::JOIN_DRAFT,
            drafts,
            RequiredGrant::new(SYS, "member_invite"),
            with(capsules.realm(), draft),
        )
        .admits_machine(),
        Operation::needing(
            api::NODE_PROCEED,
            "Lets the running members go on without those that may have later writes.",
            RequiredGrant::new(PROGRAM, "proceed"),
            with(capsules.realm(), proceed),
        )
        // A grant is not enough, because the grants themselves may be outdated.
        .only_for_local("on a member's machine, run `althing proceed` without a token file"),
    ]
}

async fn proceed(realm: Arc<Realm>, _: Context, _: Nothing) -> Result<Proceeded> {
    Ok(Proceeded { was_waiting: realm.proceed().await? })
}

async fn draft(realm: Arc<Realm>, _: Context, _: Nothing) -> Result<JoinDraft> {
    let token = join_token(&realm).await?;
    Ok(JoinDraft { token: token.text().to_string(), invite: token.invite().to_string() })
}

/// Makes a join token that is not valid yet.
pub(crate) async fn join_token(realm: &Arc<Realm>) -> Result<JoinToken> {
    let members = realm.members_now().await?.members;
    if members.len() == 1 {
        realm.check_peer_listener()?;
    }
    let advertised = join_contacts(&members)?;
    let asked = Vec::from_iter(members.iter().map(|member| contacts_of(realm, member)));
    let contacts = with_alternatives(advertised, &try_join_all(asked).await?);
    Ok(JoinToken { realm: realm.id(), secret: althing_client::generate()?, contacts })
}

async fn contacts_of(realm: &Realm, member: &MemberShown) -> Result<Vec<Contact>> {
    let key = member.key.parse()?;
    let addresses = realm.addresses_of(member.id).await;
    Ok(addresses.into_iter().map(|address| Contact { address, key }).collect())
}

/// Fills the remaining room in a token with further addresses, taking one from each member in turn.
fn with_alternatives(mut contacts: Vec<Contact>, by_member: &[Vec<Contact>]) -> Vec<Contact> {
    for _ in 0..limits::JOIN_CONTACTS_MAX {
        for of_member in by_member {
            let next = of_member.iter().find(|contact| !contacts.contains(contact));
            contacts.extend(next.cloned());
        }
    }
    contacts.truncate(limits::JOIN_CONTACTS_MAX);
    contacts
}

/// Returns the members that a joining machine can contact. Voters come first, as they are closest to the leader.
fn join_contacts(members: &[MemberShown]) -> Result<Vec<Contact>> {
    let reached = members.iter().filter_map(|member| Some((member, member.address.clone()?)));
    let mut reached: Vec<_> = reached.collect();
    if reached.is_empty() {
        return Err(Error::conflict(
            "members of the realm: no member has an address at which other machines can reach it, so \
             nobody could join; on a member, run `althing config set peers.listen 0.0.0.0:3001`",
        ));
    }
    reached.sort_by_key(|(member, _)| member.role != v1::MemberRole::Voter.to_string());
    let contact = |(member, address): (&MemberShown, String)| {
        Ok(Contact { address, key: member.key.parse()? })
    };
    reached.into_iter().take(limits::JOIN_CONTACTS_MAX).map(contact).collect()
}

async fn leave(capsules: Arc<Capsules>, _: Context, _: Nothing) -> Result<Left> {
    let realm = Arc::clone(capsules.realm());
    let leave = async {
        // Spawn a task so that a client disconnect cannot cancel the operation halfway.
        let left = spawn(async move { realm.leave().await }).await;
        left.map_err(|error| Error::internal(format!("leaving: {error}")))?
    };
    let index = removal::after_hand_over(&capsules, &[capsules.realm().me()], leave).await?;
    Ok(Left { index })
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{Kind, PublicKey};

    #[test]
    fn reachable_voters_are_contacted_first() {
        let member = |id, role: &str, address: Option<&str>| MemberShown {
            role: role.into(),
            address: address.map(Into::into),
            ..crate::names::tests::member(id, &[])
        };
        let members = [
            member(1, "voter", None),
            member(2, "learner", Some("pi:1")),
            member(3, "voter", Some("nas:1")),
        ];
        let addresses = |members: &[MemberShown]| {
            Vec::from_iter(join_contacts(members).unwrap().into_iter().map(|it| it.address))
        };
        assert_eq!(addresses(&members), ["nas:1", "pi:1"]);
        let many = Vec::from_iter((10..90).map(|id| member(id, "voter", Some("pi:1"))));
        assert_eq!(addresses(&many).len(), limits::JOIN_CONTACTS_MAX);
        let error = join_contacts(&members[..1]).unwrap_err();
        assert!(error.kind == Kind::Conflict && error.message.contains("peers.listen"), "{error}");
    }

    #[test]
    fn a_member_with_many_networks_leaves_room_for_the_others() {
        let contact = |member: u8, network: u8| Contact {
            address: format!("10.0.{network}.{member}:3001"),
            key: PublicKey([member; 32]),
        };
        let many = (0..20).map(|network| contact(1, network)).collect();
        let by_member = [many, vec![contact(2, 0), contact(2, 1)]];
        let contacts = with_alternatives(vec![contact(1, 0), contact(2, 0)], &by_member);
        assert_eq!(contacts[..4], [contact(1, 0), contact(2, 0), contact(1, 1), contact(2, 1)]);
        assert_eq!(contacts.len(), limits::JOIN_CONTACTS_MAX);
    }
}
