//! The number of the semantics in force, and whether the members could follow a switch.

use super::{Nothing, blocking, members::view, need_sys};
use crate::{
    Realm, api,
    cluster::{MemberSemantics, left_behind, old_leader},
    halt::internal,
};
use althing_operations::{Context, Operation, sys::SwitchInput, with};
use althing_protocol::{Result, SEMANTICS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::SEMANTICS_SHOW,
            "Shows the number of the semantics in force, and the highest number that each member runs.",
            need_sys("status"),
            with(realm, show),
        )
        .example(json!({})),
        Operation::needing(
            api::SEMANTICS_CHECK,
            "Checks whether the members can follow a switch of the semantics; changes nothing.",
            need_sys("status"),
            with(realm, check),
        )
        .example(json!({"to": 2})),
    ]
}

/// The semantics of a realm and of its members.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SemanticsShown {
    /// The number in force.
    pub semantics: u32,
    /// The highest number that the binary of this node runs.
    pub newest: u32,
    /// The member that leads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// The members, by id. An observer lists none.
    pub members: Vec<MemberSemantics>,
    /// Why the number in force may be out of date on this node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsettled: Option<String>,
}

/// A switch that all voters can follow.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SwitchChecked {
    /// The number in force.
    pub from: u32,
    /// The new number.
    pub to: u32,
    /// The member that leads. The leader saves a snapshot before the switch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// The learners that do not answer or cannot run the new number.
    pub left_behind: Vec<u64>,
}

async fn show(realm: Arc<Realm>, context: Context, _: Nothing) -> Result<SemanticsShown> {
    let (view, unsettled) = view(&realm, context.read).await?;
    let semantics = blocking(move || view.semantics().map_err(internal)).await?;
    let members = realm.core.semantics_of_members().await?;
    let leader = realm.core.cluster.leader_in_reach(&realm.standing()?);
    Ok(SemanticsShown { semantics, newest: SEMANTICS, leader, members, unsettled })
}

async fn check(realm: Arc<Realm>, context: Context, input: SwitchInput) -> Result<SwitchChecked> {
    let SwitchInput { to, anyway } = input;
    realm.core.cluster.check_decides()?;
    let view = realm.view(context.read).await?;
    let from = blocking(move || view.semantics().map_err(internal)).await?;
    realm.core.machine.check_switch(from, to)?;
    let left_behind = left_behind(&realm.core.semantics_of_members().await?, to, anyway)?;
    match realm.standing()?.leader {
        // A leader that was demoted may still lead.
        Some(leader) if left_behind.contains(&leader) => Err(old_leader(leader)),
        leader => Ok(SwitchChecked { from, to, leader, left_behind }),
    }
}
