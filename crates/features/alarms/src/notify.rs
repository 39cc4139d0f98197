//! The operation that sends one notice, without an alarm.

use crate::{Alarms, api, operations::MANAGE, receivers, words};
use althing_operations::{
    Context, Nothing, Operation, RequiredGrant, Requirement, text::on_one_line, with,
};
use althing_protocol::{Error, Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// Placeholder alarm name used in the grant, message body and topic.
const NAME: &str = "notice";
const TEXT_CHARS_MAX: usize = 2_000;

/// A notice. It needs at least one receiver.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NotifyInput {
    /// One line. It is truncated after 2,000 characters.
    pub text: String,
    /// The name of a credential with the address of a webhook.
    pub webhook: Option<String>,
    /// Whether to publish the notice at the realm's MQTT broker.
    #[serde(default)]
    pub mqtt: bool,
    /// An id that lets receivers detect duplicate notices.
    pub idempotency_key: Option<String>,
}

pub(crate) fn operation(alarms: &Arc<Alarms>) -> Operation {
    let required = |input: &NotifyInput| {
        if !input.mqtt && input.webhook.is_none() {
            return Err(Error::invalid("notice: has no receiver; give webhook or mqtt"));
        }
        // A grant at `notice/CREDENTIAL` allows just that webhook, and one at `notice` allows all receivers.
        let path = match &input.webhook {
            Some(credential) if !input.mqtt => format!("{NAME}/{credential}"),
            _ => NAME.to_owned(),
        };
        Ok(RequiredGrant::new(SYS, MANAGE).at(path))
    };
    let grant = Requirement::new(SYS, MANAGE).at_path(NAME);
    Operation::local_action(
        api::ALARM_NOTIFY,
        "Sends a notice.",
        grant,
        required,
        with(alarms, notify),
    )
    .example(json!({"text": "The cellar is wet.", "webhook": "phone"}))
}

async fn notify(alarms: Arc<Alarms>, _: Context, input: NotifyInput) -> Result<Nothing> {
    let now_ms = alarms.node.log_time_ms();
    let text = on_one_line(&input.text, TEXT_CHARS_MAX);
    let id = input.idempotency_key.unwrap_or_else(|| format!("{NAME}-{now_ms}"));
    let body =
        json!({"id": id, "alarm": NAME, "event": NAME, "text": text, "time": words::time(now_ms)});
    if let Some(credential) = &input.webhook {
        alarms.receivers.send(&receivers::webhook(credential), &body).await?;
    }
    if input.mqtt {
        alarms.receivers.send(receivers::MQTT, &body).await?;
    }
    Ok(Nothing {})
}
