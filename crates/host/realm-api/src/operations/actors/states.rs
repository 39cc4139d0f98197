//! `query:actor.state.v1` and `query:actor.list.v1`.

use super::{PAGE_MAX, need, on_actor, outcome, page_limit, reading};
use crate::{api, operations::reading_in};
use althing_machine::Machine;
use althing_operations::{
    Context, GrantTemplate, Operation, RequiredGrant,
    actor::{ShownActor, json as json_of},
};
use althing_protocol::{ACTOR, ActorId, ProgramId, Result, v1};
use althing_realm::{
    Realm,
    access::{ReadCheck, Visible},
};
use althing_state::View;
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::ACTOR_STATE,
            "Reads the current state of an actor, or the state after one of its steps.",
            on_actor("state"),
            |input: &StateInput| need("state", &input.actor),
            reading(realm, state),
        )
        .example(json!({"actor": "bank/alice"})),
        Operation::query(
            api::ACTOR_LIST,
            "Lists actors by id, a page at a time.",
            GrantTemplate::new(ACTOR, "list").at("under"),
            |input: &ListInput| match &input.under {
                Some(under) => need("list", under),
                None => Ok(RequiredGrant::new(ACTOR, "list")),
            },
            reading_in(realm, list),
        )
        .example(json!({"program": "ledger", "limit": 10})),
    ]
}

/// An actor, and the step whose state to read.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StateInput {
    /// The actor's id.
    pub actor: String,
    /// Read the state after this step. Default: the newest step.
    pub step: Option<u64>,
}

/// An actor's state at one step.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StateOutput {
    /// Current information about the actor.
    pub info: ShownActor,
    /// The step after which the actor had this state.
    pub step: u64,
    /// The state. Absent if the realm no longer keeps it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "althing_operations::present")]
    pub state: Option<Value>,
    /// If the state is absent, the step to replay from to recompute it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay_from: Option<u64>,
    /// BLAKE3 of the state as canonical JSON.
    pub hash: String,
    /// The log index at which the read was served.
    pub index: u64,
}

fn state(machine: &Machine, view: &View, input: StateInput) -> Result<StateOutput> {
    let found = machine.actor_state(view, &input.actor, input.step).map_err(outcome)?;
    let (state, replay_from) = match found.state {
        Ok(state) => (Some(json_of(&state).unwrap_or_default()), None),
        Err(from) => (None, Some(from)),
    };
    Ok(StateOutput {
        info: found.info.into(),
        step: found.step,
        state,
        replay_from,
        hash: HEXLOWER.encode(&found.hash),
        index: view.applied().index,
    })
}

/// Options for listing actors.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Only actors of this program.
    pub program: Option<String>,
    /// Only the actor with this id, and actors below it. `bank` matches `bank/alice`, not `bankrupt`.
    pub under: Option<String>,
    /// Only actors after this id. For the next page, give the last id of this page.
    pub after: Option<String>,
    /// Maximum number of actors to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// A page of actors.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ActorPage {
    /// The actors, sorted by id.
    pub actors: Visible<ShownActor>,
    /// Whether there are more actors after this page.
    pub more: bool,
    /// The log index at which the read was served.
    pub index: u64,
}

/// Lists visible actors, skipping fully hidden pages, since clients need a last id to resume from.
fn list(realm: &Realm, context: &Context, view: &View, mut input: ListInput) -> Result<ActorPage> {
    let check = ReadCheck::of(realm, context, RequiredGrant::new(ACTOR, "list"))?;
    loop {
        let (actors, more) = page(realm.machine(), view, &input)?;
        input.after = actors.last().map(|info| info.actor.clone());
        let actors = check.filter(actors, |info| info.actor.clone()).map(ShownActor::from);
        if !actors.is_empty() || !more || input.after.is_none() {
            return Ok(ActorPage { actors, more, index: view.applied().index });
        }
    }
}

/// The next actors, and whether more follow.
fn page(machine: &Machine, view: &View, input: &ListInput) -> Result<(Vec<v1::ActorInfo>, bool)> {
    let limit = page_limit(input.limit, PAGE_MAX)?;
    let program = input.program.as_deref();
    program.map(ProgramId::new).transpose()?;
    let after = input.after.as_deref();
    after.map(ActorId::new).transpose()?;
    let mut actors = Vec::new();
    let mut below = String::new();
    if let Some(under) = &input.under {
        // The actor with exactly this id comes first, then the actors below it.
        below = format!("{under}/");
        let own = machine.actor_list(view, program, under, None, 1).map_err(outcome)?.items;
        let is_own = |info: &v1::ActorInfo| info.actor == *under && after.is_none();
        actors.extend(own.into_iter().filter(is_own));
    }
    // Ignore a cursor that sorts before the prefix.
    let after = after.filter(|after| *after >= below.as_str());
    let rest = limit - actors.len();
    let page = machine.actor_list(view, program, &below, after, rest.max(1)).map_err(outcome)?;
    let more = page.more || page.items.len() > rest;
    actors.extend(page.items.into_iter().take(rest));
    Ok((actors, more))
}
