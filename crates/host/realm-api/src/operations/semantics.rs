//! Reports the active semantics version and whether the members support a switch.

use super::{Nothing, blocking, members::view, need_sys};
use crate::{api, errors::internal};
use althing_operations::{Context, Operation, sys::SwitchInput, with};
use althing_protocol::{Result, SEMANTICS};
use althing_realm::{MemberSemantics, Realm};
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
            "Checks whether all members support switching to a newer semantics number; changes nothing.",
            need_sys("status"),
            with(realm, check),
        )
        .example(json!({"to": 2})),
    ]
}

/// The semantics versions of a realm and its members.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SemanticsShown {
    /// The active semantics version.
    pub semantics: u32,
    /// The highest semantics version that this node supports.
    pub newest: u32,
    /// The current leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// The members, by id. An observer lists none.
    pub members: Vec<MemberSemantics>,
    /// Why the reported version may be stale.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsettled: Option<String>,
}

/// A semantics switch that all voters support.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SwitchChecked {
    /// The active semantics version.
    pub from: u32,
    /// The target semantics version.
    pub to: u32,
    /// The current leader, which saves a snapshot before the switch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// The learners that are unresponsive or do not support the target version.
    pub left_behind: Vec<u64>,
}

async fn show(realm: Arc<Realm>, context: Context, _: Nothing) -> Result<SemanticsShown> {
    let (view, unsettled) = view(&realm, context.read).await?;
    let semantics = blocking(move || view.semantics().map_err(internal)).await?;
    let members = realm.semantics_of_members().await?;
    let leader = realm.leader_in_reach()?;
    Ok(SemanticsShown { semantics, newest: SEMANTICS, leader, members, unsettled })
}

async fn check(realm: Arc<Realm>, context: Context, input: SwitchInput) -> Result<SwitchChecked> {
    let SwitchInput { to, anyway } = input;
    realm.check_decides()?;
    let view = realm.view(context.read).await?;
    let from = blocking(move || view.semantics().map_err(internal)).await?;
    realm.machine().check_switch(from, to)?;
    let left_behind = realm.left_behind_by_switch(to, anyway).await?;
    Ok(SwitchChecked { from, to, leader: realm.standing()?.leader, left_behind })
}
