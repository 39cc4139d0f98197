//! Inviting, changing and removing members. Joining uses a separate request, not these operations.

use super::done;
use crate::{GrantTemplate, Operation, api, descriptor::plain_enum, text};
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
        )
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
            api::MEMBER_REMOVAL,
            "Removes a member permanently, once the others have its files. Repeat it while the cause is `handing-over`.",
            GrantTemplate::new(SYS, "member_remove"),
            |RemovalInput { id, lose_files }| {
                let consent = lose_files.then(|| sys::member_lose_files(id));
                Ok(consent.into_iter().chain([sys::member_remove(id)]).collect())
            },
            |outcomes| done(&outcomes[outcomes.len().saturating_sub(1)..]),
        )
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

/// Identifies a member.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveInput {
    /// The member id, as listed by query:member.list.v1.
    pub id: u64,
}

/// The member to remove.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "RemoveInput")]
#[non_exhaustive]
pub struct RemovalInput {
    /// The member id, as listed by query:member.list.v1.
    pub id: u64,
    /// Remove the member immediately, even if it may have the only good copy of some files. Also requires
    /// sys/member_set.
    #[serde(default)]
    pub lose_files: bool,
}

impl RemovalInput {
    /// Creates a request to remove member `id` without losing files.
    pub fn new(id: u64) -> Self {
        Self { id, lose_files: false }
    }
}

/// The role of a member.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = plain_enum)]
pub enum Role {
    /// The member votes.
    Voter,
    /// The member only follows the log.
    Learner,
}

same_variants!(Role => v1::MemberRole: Voter, Learner);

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
