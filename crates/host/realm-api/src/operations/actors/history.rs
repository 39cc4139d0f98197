//! `query:actor.history.v1` and `query:actor.replay.v1`.

use super::{PAGE_MAX, need, on_actor, outcome, page_limit, reading};
use crate::api;
use althing_machine::{ActorDifference, Machine};
use althing_operations::{
    Context, Operation,
    actor::{ShownStep, canonical, json as json_of},
    with,
};
use althing_protocol::{Result, limits};
use althing_realm::Realm;
use althing_state::{Order, View};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::ACTOR_HISTORY,
            "Lists the steps of an actor, a page at a time.",
            on_actor("history"),
            |input: &HistoryInput| need("history", &input.actor),
            reading(realm, history),
        )
        .example(json!({"actor": "bank/alice", "after": 100})),
        Operation::query(
            api::ACTOR_REPLAY,
            "Runs steps of an actor's history again, a page at a time, and compares every hash.",
            on_actor("replay"),
            |input: &ReplayInput| need("replay", &input.actor),
            with(realm, replay),
        )
        .example(json!({"actor": "bank/alice"})),
    ]
}

/// Selects a page of an actor's history.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HistoryInput {
    /// The actor's id.
    pub actor: String,
    /// Only steps after this one. For the next page, give the last step of this page.
    pub after: Option<u64>,
    /// Return the newest step first.
    #[serde(default)]
    pub descending: bool,
    /// Maximum number of steps to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// A page of an actor's history.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct HistoryPage {
    /// The steps of this page.
    pub steps: Vec<ShownStep>,
    /// Whether there are more steps after this page.
    pub more: bool,
    /// Number of the actor's newest step.
    pub last: u64,
    /// Hash chain over all steps.
    pub chain: String,
    /// The log index at which the read was served.
    pub index: u64,
}

fn history(machine: &Machine, view: &View, input: HistoryInput) -> Result<HistoryPage> {
    let limit = page_limit(input.limit, PAGE_MAX)?;
    let info = machine.actor(view, &input.actor).map_err(outcome)?;
    let order = if input.descending { Order::Descending } else { Order::Ascending };
    let page = machine.actor_history(view, &input.actor, input.after, order, limit);
    let page = page.map_err(outcome)?;
    Ok(HistoryPage {
        steps: page.items.into_iter().map(ShownStep::from).collect(),
        more: page.more,
        last: info.step,
        chain: HEXLOWER.encode(&info.chain),
        index: view.applied().index,
    })
}

/// The actor and range of steps to replay.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReplayInput {
    /// The actor's id.
    pub actor: String,
    /// The first step to run. Default: 1.
    pub from: Option<u64>,
    /// The last step to run. Default: the newest step.
    pub to: Option<u64>,
    /// The state before the first step. Needed only if the realm has pruned it. Must match the hash in the history.
    #[serde(default, deserialize_with = "althing_operations::present")]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(!skip_serializing_if)]
    pub state: Option<Value>,
}

/// The result of replaying an actor's history.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Replayed {
    /// Number of replayed steps that matched the history.
    pub steps: u64,
    /// The last replayed step that matched.
    pub last: u64,
    /// The last step of the whole replay.
    pub to: u64,
    /// The first difference from the history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_difference: Option<Difference>,
    /// The next step to replay. Pass it as `from`, together with `state`. Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
    /// The state after the last step.
    pub state: Value,
    /// Hash chain over the history. Present if the replay matched up to the newest step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain: Option<String>,
    /// The log index at which the read was served.
    pub index: u64,
}

/// A step whose replay differs from its record.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Difference {
    /// The step that differs.
    pub step: u64,
    /// The field of the step that differs.
    pub what: String,
    /// The field's value in the history.
    pub recorded: String,
    /// The field's value in the replay.
    pub replayed: String,
}

async fn replay(realm: Arc<Realm>, context: Context, input: ReplayInput) -> Result<Replayed> {
    let state = |state: &Value| canonical("state", state, limits::ACTOR_STATE_BYTES_MAX);
    let state = input.state.as_ref().map(state).transpose()?;
    let view = realm.view(context.read).await?;
    let runner = Arc::clone(&realm);
    let run = move |deadline| {
        let machine = realm.machine();
        let actor = input.actor.as_str();
        let from = input.from.unwrap_or(1);
        let info = machine.actor(&view, actor).map_err(outcome)?;
        let done = machine.actor_replay(&view, actor, from, input.to, state, deadline);
        let done = done.map_err(outcome)?;
        let is_whole = done.difference.is_none() && done.step == info.step;
        Ok(Replayed {
            steps: done.steps,
            last: done.step,
            to: input.to.unwrap_or(info.step),
            first_difference: done.difference.map(|found| {
                let ActorDifference { step, what, recorded, replayed } = found;
                Difference { step, what, recorded, replayed }
            }),
            next: done.next,
            state: json_of(&done.state).unwrap_or_default(),
            chain: is_whole.then(|| HEXLOWER.encode(&info.chain)),
            index: view.applied().index,
        })
    };
    runner.run_guest_async(run).await
}
