//! Dead letters, timers and subscriptions: `query:actor.letters.v1`, `query:actor.timers.v1`,
//! `query:actor.subscriptions.v1`.

use super::{PAGE_MAX, internal, need, on_actor, outcome, page_limit, reading};
use crate::{api, operations::reading_in};
use althing_machine::Machine;
use althing_operations::{
    Context, Operation, RequiredGrant,
    actor::{ShownLetter, ShownSubscription, ShownTimer},
    text,
};
use althing_protocol::{ACTOR, Result, v1};
use althing_realm::{
    Realm,
    access::{ReadCheck, Visible},
};
use althing_state::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::ACTOR_LETTERS,
            "Lists messages that could not be delivered, and why.",
            on_actor("letters"),
            |input: &LettersInput| match &input.actor {
                Some(actor) => need("letters", actor),
                None => Ok(RequiredGrant::new(ACTOR, "letters")),
            },
            reading_in(realm, letters),
        )
        .example(json!({"actor": "bank/alice"})),
        Operation::query(
            api::ACTOR_TIMERS,
            "Lists the timers of an actor, by name.",
            on_actor("timers"),
            |input: &TimersInput| need("timers", &input.actor),
            reading(realm, timers),
        )
        .example(json!({"actor": "home/heating"})),
        Operation::query(
            api::ACTOR_SUBSCRIPTIONS,
            "Lists the subscriptions of an actor.",
            on_actor("subscriptions"),
            |input: &SubscriptionsInput| need("subscriptions", &input.actor),
            reading(realm, subscriptions),
        )
        .example(json!({"actor": "home/heating"})),
    ]
}

/// Options for listing dead letters.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LettersInput {
    /// Only letters for this actor. Default: letters for all actors.
    pub actor: Option<String>,
    /// Only letters with a number above this one.
    pub after: Option<u64>,
    /// Maximum number of letters to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// A page of dead letters.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Letters {
    /// The letters, oldest first.
    pub letters: Visible<ShownLetter>,
    /// The `after` value for the next page. Absent on the last page. Earlier pages can be empty, since the actor filter
    /// is applied after pagination.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
    /// The log index at which the read was served.
    pub index: u64,
}

fn letters(realm: &Realm, context: &Context, view: &View, input: LettersInput) -> Result<Letters> {
    let check = ReadCheck::of(realm, context, RequiredGrant::new(ACTOR, "letters"))?;
    let limit = page_limit(input.limit, PAGE_MAX)?;
    let page = realm.machine().actor_letters(view, input.actor.as_deref(), input.after, limit);
    let page = page.map_err(internal)?;
    let letters = check.filter(page.letters, |letter| letter.actor.clone()).map(ShownLetter::from);
    Ok(Letters { letters, next: page.next, index: view.applied().index })
}

/// Options for listing an actor's timers.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TimersInput {
    /// The actor's id.
    pub actor: String,
    /// Only timers after this name. For the next page, give the last name of this page.
    pub after: Option<String>,
    /// Maximum number of timers to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// A page of timers.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Timers {
    /// The timers of this page.
    pub timers: Vec<ShownTimer>,
    /// Whether there are more items after this page.
    pub more: bool,
    /// The log index at which the read was served.
    pub index: u64,
}

fn timers(machine: &Machine, view: &View, input: TimersInput) -> Result<Timers> {
    let limit = page_limit(input.limit, PAGE_MAX)?;
    machine.actor(view, &input.actor).map_err(outcome)?;
    let page = machine.actor_timers(view, &input.actor, input.after.as_deref(), limit);
    let page = page.map_err(internal)?;
    let timers = page.items.into_iter().map(ShownTimer::from).collect();
    Ok(Timers { timers, more: page.more, index: view.applied().index })
}

/// Options for listing an actor's subscriptions.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SubscriptionsInput {
    /// The actor's id.
    pub actor: String,
    /// Only subscriptions after this one. For the next page, give the last one of this page.
    pub after: Option<AfterTopic>,
    /// Maximum number of subscriptions to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// Identifies a subscription, for use as a pagination cursor.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AfterTopic {
    /// The program that emits the events.
    pub program: String,
    /// The events' topic.
    pub topic: String,
    /// The prefix of the keys, as text.
    pub prefix: Option<String>,
    /// The prefix of the keys, in base64.
    pub prefix_base64: Option<String>,
}

/// A page of subscriptions.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Subscriptions {
    /// The subscriptions of this page.
    pub subscriptions: Vec<ShownSubscription>,
    /// Whether there are more items after this page.
    pub more: bool,
    /// The log index at which the read was served.
    pub index: u64,
}

fn subscriptions(
    machine: &Machine,
    view: &View,
    input: SubscriptionsInput,
) -> Result<Subscriptions> {
    let limit = page_limit(input.limit, PAGE_MAX)?;
    machine.actor(view, &input.actor).map_err(outcome)?;
    let topic = |after: AfterTopic| -> Result<v1::ActorTopic> {
        let AfterTopic { program, topic, prefix, prefix_base64 } = after;
        let prefix =
            text::optional_bytes("after.prefix", prefix, prefix_base64)?.unwrap_or_default();
        Ok(v1::ActorTopic { actor: input.actor.clone(), program, topic, prefix })
    };
    let after = input.after.map(topic).transpose()?;
    let page = machine.actor_subscriptions(view, &input.actor, after.as_ref(), limit);
    let page = page.map_err(internal)?;
    let subscriptions = page.items.into_iter().map(ShownSubscription::from).collect();
    Ok(Subscriptions { subscriptions, more: page.more, index: view.applied().index })
}
