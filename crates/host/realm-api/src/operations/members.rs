//! Lists the members, their liveness and the invitations, and transfers the leadership.

use super::{blocking, need_sys};
use crate::api;
use althing_operations::{Context, Operation, with};
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, MemberList, Realm, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::MEMBER_LIST,
            "Lists the members of the realm, their status, and the open invitations.",
            need_sys("members"),
            with(realm, list),
        )
        .example(json!({})),
        Operation::needing(
            api::LEADER_TRANSFER,
            "Transfers the leadership to another voter.",
            need_sys("transfer_leader"),
            with(realm, transfer),
        )
        .example(json!({})),
    ]
}

/// Which members to list.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Also list former members.
    #[serde(default)]
    pub removed: bool,
}

/// The target of a leadership transfer.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TransferInput {
    /// The voter that should become the leader. Default: the most suitable other voter.
    pub to: Option<u64>,
}

/// The leadership after a transfer.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Transferred {
    /// The new leader.
    pub leader: u64,
    /// The voter that gets the leadership back once it has been healthy for a while, because its priority is
    /// higher.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub returns_to: Option<u64>,
}

async fn list(realm: Arc<Realm>, context: Context, input: ListInput) -> Result<MemberList> {
    let (view, unsettled) = view(&realm, context.read).await?;
    let listed = realm.members_in(view, input.removed).await?;
    Ok(MemberList { unsettled, ..listed })
}

/// Returns a view with the requested freshness, or else the local view and the error. Linearizable reads need a leader,
/// but the member list matters most when there is none.
pub(super) async fn view(realm: &Realm, read: Freshness) -> Result<(View, Option<String>)> {
    match realm.view(read).await {
        Ok(view) => Ok((view, None)),
        Err(error) if error.kind == Kind::Unavailable => {
            Ok((realm.view(Freshness::Local).await?, Some(error.message)))
        }
        Err(error) => Err(error),
    }
}

async fn transfer(realm: Arc<Realm>, _: Context, input: TransferInput) -> Result<Transferred> {
    let leader = realm.transfer_leader(input.to).await?;
    blocking(move || {
        let members = realm.members()?;
        let voters = members.iter().filter(|member| member.is_voter());
        let first = voters.max_by_key(|member| (member.priority, u64::MAX - member.id));
        let priority = |id: u64| members.iter().find(|m| m.id == id).map_or(0, |m| m.priority);
        let above = first.filter(|first| first.priority > priority(leader));
        Ok(Transferred { leader, returns_to: above.map(|member| member.id) })
    })
    .await
}
