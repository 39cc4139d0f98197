//! Inviting, changing and removing members. Joining uses a separate request, not these operations.

use super::done;
use crate::{Effect, GrantTemplate, Operation, api, schema::plain_enum, text};
use althing_protocol::{Result, SYS, sys, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;

pub(super) fn actions() -> Vec<Operation> {
    let key = "00".repeat(32);
    vec![
        Operation::action(
            api::MEMBER_INVITE,
            "Lets one machine join the realm: the machine that has the secret half of a key.",
            GrantTemplate::new(SYS, "member_invite"),
            |input: InviteInput| Ok(vec![sys::member_invite(&invite(input)?)]),
            done,
        ).admits_machine()
        .example(json!({"invite": key, "role": "voter", "expires_us": 4_102_444_800_000_000_u64})),
        Operation::action(
            api::MEMBER_UNINVITE,
            "Withdraws an unused invitation.",
            GrantTemplate::new(SYS, "member_uninvite"),
            |input: UninviteInput| {
                Ok(vec![sys::member_uninvite(&text::public_key("invite", &input.invite)?)])
            },
            done,
        )
        .effect(Effect::WithdrawsInvitation)
        .example(json!({"invite": key})),
        Operation::action(
            api::MEMBER_SET,
            "Changes role, leader priority, address or given labels of a member; fields left out \
             do not change.",
            GrantTemplate::new(SYS, "member_set"),
            |input: SetInput| Ok(vec![sys::member_set(&set(input))]),
            done,
        )
        .example(json!({"id": 2, "role": "learner", "priority": 50, "given": {"rack": "2"}})),
        Operation::action(
            api::MEMBER_REMOVE,
            "Removes a member permanently, once the others have its files, and ends its grants. Repeat it while the cause is `handing-over`.",
            GrantTemplate::new(SYS, "member_remove"),
            |RemoveInput { id, lose_files, keep_grants }| {
                let kept = keep_grants.then(|| sys::put(settled_key(id), "kept"));
                let consent = lose_files.then(|| sys::member_lose_files(id));
                Ok(kept.into_iter().chain(consent).chain([sys::member_remove(id)]).collect())
            },
            |outcomes| {
                let index = done(&outcomes[outcomes.len().saturating_sub(1)..])?.index;
                Ok(MemberRemoved { index, note: None })
            },
        )
        .effect(Effect::RemovesMember)
        .example(json!({"id": 2})),
    ]
}

/// An invitation.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InviteInput {
    /// Public key generated for this invitation, in hexadecimal. The secret key appears only in the join token.
    pub invite: String,
    /// The machine's role in the realm.
    #[serde(default)]
    pub role: Role,
    /// When the invitation expires, in microseconds since the Unix epoch.
    pub expires_us: u64,
}

/// Identifies an invitation.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UninviteInput {
    /// The invitation's public key, in hexadecimal, as query:member.list.v1 shows it.
    pub invite: String,
}

/// Changes to a member.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetInput {
    /// The member id, as listed by query:member.list.v1.
    pub id: u64,
    /// Whether the member votes.
    pub role: Option<Role>,
    /// Leader priority. The eligible voter with the highest priority becomes leader.
    pub priority: Option<u32>,
    /// HOST:PORT at which other members reach this member, until the member reports another one.
    /// Empty: other members cannot reach it.
    pub address: Option<String>,
    /// The complete set of user-assigned labels. They override the labels that the member reports.
    pub given: Option<BTreeMap<String, String>>,
}

/// The member to remove.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveInput {
    /// The member id, as listed by query:member.list.v1.
    pub id: u64,
    /// Remove the member immediately, even if it may have the only good copy of some files. Also requires
    /// sys/member_set.
    #[serde(default)]
    pub lose_files: bool,
    /// Let the machine's keys keep their grants. Only for an owner.
    #[serde(default)]
    pub keep_grants: bool,
}

/// A removal.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberRemoved {
    /// Index of the log entry.
    pub index: u64,
    /// What the caller has taken over from the machine, and what became of its grants, one fact in each line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// The role of a member.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = plain_enum)]
pub enum Role {
    /// The member votes.
    Voter,
    /// The member follows the log, and gets a vote once that makes three voters, unless it is often off.
    #[default]
    Standby,
    /// The member only follows the log.
    Learner,
}

same_variants!(Role => v1::MemberRole: Voter, Standby, Learner);

/// The key that says that the grants of the removed `member` have ended, or are to be kept.
pub fn settled_key(member: u64) -> String {
    format!("/.althing/removed/{member}")
}

fn invite(input: InviteInput) -> Result<v1::MemberInvite> {
    let invite = text::public_key("invite", &input.invite)?.0.to_vec();
    let role = v1::MemberRole::from(input.role).into();
    Ok(v1::MemberInvite { invite, role, expires_us: input.expires_us })
}

fn set(SetInput { id, role, priority, address, given }: SetInput) -> v1::MemberSet {
    let role = role.map(|role| v1::MemberRole::from(role).into());
    let given = given.map(|given| v1::Labels { labels: v1::Label::list(given) });
    v1::MemberSet { id, role, priority, address, given }
}
