//! Parses the action arguments of `--on` and `--off`.

use crate::{
    commands::{
        command::{colour, speed},
        mqtt::switch,
    },
    prelude::*,
};
use althing_automations::api::Action;
use althing_mqtt::api::MQTT_SHOW;

const UNKNOWN: &str = "is not an action; --help shows the actions";

#[derive(Clone, Debug, PartialEq)]
pub(super) enum TypedAction {
    Call(Action),
    /// A switch action, whose topic and payload must be looked up on the node.
    Switch {
        name: String,
        position: String,
    },
}

impl TypedAction {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (verb, rest) = text.trim().split_once(' ').ok_or(UNKNOWN)?;
        match verb {
            "switch" => parse_switch(rest),
            "mqtt" => parse_message(rest.trim_start()).map(Self::Call),
            _ => parse_call(verb, rest).map(Self::Call),
        }
    }

    pub(super) async fn resolve(self, remote: &Remote) -> Result<Action> {
        match self {
            Self::Call(action) => Ok(action),
            Self::Switch { name, position } => {
                let inputs = remote.send(MQTT_SHOW, &Nothing {}).await?.inputs;
                let switch = switch::find(remote, &inputs, &name).await?;
                Ok(message(
                    &switch.command.topic,
                    switch.command.payload(switch.position(&position)?.is_on()),
                ))
            }
        }
    }
}

fn parse_switch(text: &str) -> Result<TypedAction, String> {
    let fault = "write it like 'switch plug on'; to toggle, send the device's own word: 'mqtt TOPIC TOGGLE'";
    let (name, position) = text.rsplit_once(' ').ok_or(fault)?;
    if position.eq_ignore_ascii_case("toggle") {
        return Err(fault.into());
    }
    Ok(TypedAction::Switch {
        name: name.trim().trim_matches(['"', '\'']).into(),
        position: position.to_lowercase(),
    })
}

/// Parses `TOPIC PAYLOAD`. Everything after the topic is used verbatim as the payload.
fn parse_message(text: &str) -> Result<Action, String> {
    if let Some(quote) = text.chars().next().filter(|first| ['"', '\''].contains(first)) {
        let parts = text[1..].split_once(&format!("{quote} "));
        let (topic, payload) =
            parts.ok_or("the topic's closing quote or the payload is missing")?;
        return Ok(message(topic, payload));
    }
    let (topic, payload) = text.split_once(' ').ok_or(UNKNOWN)?;
    // A slash before the last word and before any JSON suggests an unquoted topic containing spaces.
    let words = payload.split(['{', '[', '"']).next().unwrap_or_default();
    if let Some((before_last, _)) = words.rsplit_once(' ')
        && before_last.contains('/')
    {
        return Err(format!(
            "it is not clear where the topic ends; put it in quotes, like \"{topic} {before_last}\" or \"{topic}\""
        ));
    }
    Ok(message(topic, payload))
}

fn message(topic: &str, payload: &str) -> Action {
    let input = [("topic".into(), topic.into()), ("payload".into(), payload.into())];
    Action { operation: "action:mqtt.publish.v1".into(), input: input.into_iter().collect() }
}

fn parse_call(verb: &str, rest: &str) -> Result<Action, String> {
    let parse = |text| serde_json::from_str::<Value>(text).map_err(|e| format!("not JSON: {e}"));
    let (name, input) = match (verb, &rest.splitn(2, ' ').collect::<Vec<_>>()[..]) {
        ("notice", &["mqtt", text]) => ("alarm.notify", json!({"mqtt": true, "text": text})),
        ("notice", &[to, text]) => ("alarm.notify", json!({"webhook": to, "text": text})),
        ("job", &[kind]) => ("jobs.dispatch", json!({"type": kind})),
        ("job", &[kind, json]) => {
            ("jobs.dispatch", json!({"type": kind, "arguments": parse(json)?}))
        }
        ("op", &[name, json]) => (name, parse(json)?),
        ("command", &[device, rest]) => {
            match (device, &rest.split_whitespace().collect::<Vec<_>>()[..]) {
                ("beep", [node]) => ("command.beep", json!({"node": node})),
                ("fan", [node, share]) => {
                    ("command.fan", json!({"node": node, "speed": speed(share)?}))
                }
                ("led", [node, index, to]) => (
                    "command.led",
                    json!({"node": node, "index": parse(index)?, "colour": colour(to)}),
                ),
                _ => return Err("is not a command; --help shows the actions".into()),
            }
        }
        _ => return Err(UNKNOWN.into()),
    };
    let Value::Object(input) = input else { return Err("the input must be a JSON object".into()) };
    let operation = if name.contains(':') { name.into() } else { format!("action:{name}.v1") };
    Ok(Action { operation, input })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_topic_may_contain_spaces_and_payload_is_verbatim() {
        for (text, topic, payload) in [
            (r#"mqtt "z/Living room plug/set" ON"#, "z/Living room plug/set", "ON"),
            (
                r#"mqtt 'z/Ann's lamp/set' {"state": "ON"}"#,
                "z/Ann's lamp/set",
                r#"{"state": "ON"}"#,
            ),
            (r#"mqtt a/b {"url": "c/d", "e": 1}"#, "a/b", r#"{"url": "c/d", "e": 1}"#),
            ("mqtt cmnd/tv/Backlog Power ON; Delay 5", "cmnd/tv/Backlog", "Power ON; Delay 5"),
        ] {
            assert_eq!(TypedAction::parse(text), Ok(TypedAction::Call(message(topic, payload))));
        }
    }

    #[test]
    fn ambiguous_unquoted_topic_is_rejected() {
        for text in
            ["mqtt z/Living room plug/set ON", r#"mqtt z/Living room plug/set {"state": "ON"}"#]
        {
            assert!(TypedAction::parse(text).unwrap_err().contains(r#""z/Living room plug/set""#));
        }
    }
}
