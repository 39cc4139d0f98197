//! `althing actor subscribe`, `unsubscribe`, `subscriptions`.

use super::with_more;
use crate::prelude::*;
use althing_node::api::realm::{ACTOR_SUBSCRIPTIONS, SubscriptionsInput};
use althing_operations::{
    actor::{ShownSubscription, TopicInput},
    api::{ACTOR_SUBSCRIBE, ACTOR_UNSUBSCRIBE},
    text::optional_bytes,
};
use althing_protocol::SYS;

/// The `sys` topic for key changes.
const KV: &str = "kv";

#[derive(Debug, clap::Args)]
pub(crate) struct Topic {
    /// The actor's id
    actor: String,
    /// The program that emits the events
    #[arg(required_unless_present = "keys")]
    program: Option<String>,
    /// The topic of the events
    #[arg(required_unless_present = "keys")]
    topic: Option<String>,
    /// Subscribe to key changes under this path, instead of events
    #[arg(long, value_name = "PREFIX", conflicts_with_all = ["program", "topic"])]
    keys: Option<String>,
}

impl Topic {
    fn input(&self) -> TopicInput {
        let (program, topic) = match &self.keys {
            Some(_) => (SYS.into(), KV.into()),
            None => (or_blank(self.program.as_ref()), or_blank(self.topic.as_ref())),
        };
        let actor = self.actor.clone();
        let prefix = self.keys.clone();
        TopicInput { actor, program, topic, prefix, prefix_base64: None }
    }

    fn named(&self) -> String {
        match &self.keys {
            Some(prefix) => format!("keys under {prefix}"),
            None => self.program.iter().chain(&self.topic).cloned().collect::<Vec<_>>().join(" "),
        }
    }
}

pub(super) async fn change(context: &Context, topic: Topic, subscribes: bool) -> Outcome {
    let (op, state) = match subscribes {
        true => (ACTOR_SUBSCRIBE, "subscribed"),
        false => (ACTOR_UNSUBSCRIBE, "no longer subscribed"),
    };
    let output = context.perform(op, &topic.input()).await?;
    context.out.show(&output, || {
        format!("{}: {state} to {}, from entry {}", topic.actor, topic.named(), output.index)
    })
}

pub(super) async fn subscriptions(context: &Context, actor: String) -> Outcome {
    let input = SubscriptionsInput { actor, after: None, limit: None };
    let output = context.remote().await?.answer(ACTOR_SUBSCRIPTIONS, &input).await?;
    let rows = output.subscriptions.iter().cloned().map(row).collect::<Result<Vec<_>>>()?;
    let titles = ["PROGRAM", "TOPIC", "KEYS", "SINCE"];
    context.out.show(&output, || with_more(table(&titles, rows, "no subscriptions"), output.more))
}

fn row(subscription: ShownSubscription) -> Result<Vec<String>> {
    let ShownSubscription { program, topic, prefix, prefix_base64, index, .. } = subscription;
    let prefix = optional_bytes("prefix", prefix, prefix_base64)?.unwrap_or_default();
    Ok(vec![program, topic, crate::output::preview(&prefix, usize::MAX), index.to_string()])
}
