//! `query:actor.upgrade.v1`, `query:actor.describe.v1` and `query:actor.logs.v1`.

use super::{
    super::{catalog, need_sys},
    PAGE_MAX, internal, need, on_actor, outcome, page_limit, reading,
};
use crate::{api, operations::programs::Lines};
use althing_machine::Machine;
use althing_operations::{
    Context, GrantTemplate, Operation, RequiredGrant,
    actor::{ShownUpgrade, json as json_of},
    with,
};
use althing_protocol::{ProgramId, Result};
use althing_realm::{Realm, blocking};
use althing_state::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
    Operation::needing(
        api::ACTOR_UPGRADE,
        "Shows how many actors a program has, and the progress of their upgrade.",
        need_sys("programs"),
        reading(realm, upgrade),
    )
    .example(json!({"program": "ledger"})),
    Operation::query(
        api::ACTOR_DESCRIBE,
        "Describes the messages and states of a program's actors, as the active version defines them.",
        GrantTemplate::new("{program}", "describe"),
        |input: &ProgramInput| {
            Ok(RequiredGrant::new(ProgramId::new(input.program.as_str())?.as_str(), "describe"))
        },
        with(realm, describe),
    )
    .example(json!({"program": "ledger"})),
    Operation::query(
        api::ACTOR_LOGS,
        "Reads what an actor logged on this node, as far back as the node keeps its program's log.",
        on_actor("logs"),
        |input: &LogsInput| need("logs", &input.actor),
        with(realm, logs),
    )
    .example(json!({"actor": "bank/alice"}))]
}

/// Identifies a program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProgramInput {
    /// The program's id.
    pub program: String,
}

/// Upgrade status for a program's actors.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct UpgradeOutput {
    /// The running upgrade and the last one.
    #[serde(flatten)]
    pub upgrade: ShownUpgrade,
    /// The log index at which the read was served.
    pub index: u64,
}

fn upgrade(machine: &Machine, view: &View, input: ProgramInput) -> Result<UpgradeOutput> {
    catalog::find(machine, view, &input.program)?;
    let program = machine.actor_program(view, &input.program).map_err(internal)?;
    Ok(UpgradeOutput { upgrade: program.into(), index: view.applied().index })
}

/// A program's self-description.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Description {
    /// The program's description of its messages and states. Programs made with an SDK give an object
    /// with the JSON schemas `message` and `state`. Absent if the program has no description.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "althing_operations::present")]
    pub description: Option<Value>,
    /// The log index at which the read was served.
    pub index: u64,
}

async fn describe(realm: Arc<Realm>, context: Context, input: ProgramInput) -> Result<Description> {
    let view = realm.view(context.read).await?;
    let index = view.applied().index;
    Ok(Description { description: description(realm, view, input.program).await?, index })
}

/// Returns the message and state description from `program`'s active version.
pub(in crate::operations) async fn description(
    realm: Arc<Realm>,
    view: View,
    program: String,
) -> Result<Option<Value>> {
    let runner = Arc::clone(&realm);
    let run = move |deadline| {
        let described = realm.machine().actor_describe(&view, &program, deadline);
        Ok(described.map_err(outcome)?.map(|text| json_of(&text).unwrap_or_default()))
    };
    runner.run_guest_async(run).await
}

/// Selects lines from an actor's log.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogsInput {
    /// The actor's id.
    pub actor: String,
    /// Only lines with a number above this one.
    #[serde(default)]
    pub after: u64,
    /// Maximum number of lines to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

async fn logs(realm: Arc<Realm>, context: Context, input: LogsInput) -> Result<Lines> {
    let limit = page_limit(input.limit, PAGE_MAX)?;
    let view = realm.view(context.read).await?;
    blocking(move || {
        let info = realm.machine().actor(&view, &input.actor).map_err(outcome)?;
        Ok(Lines { lines: realm.actor_logs(&info, input.after, limit) })
    })
    .await
}
