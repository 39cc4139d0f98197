//! Converts the `actor` program's protobuf arguments and outputs to JSON.

use super::sys::{decode, fields, plain};
use althing_operations::actor::{ShownActor, ShownOut, ShownStep, json as json_of};
use althing_protocol::v1;
use data_encoding::HEXLOWER;
use serde_json::{Value, json};

/// Decodes an `actor` method's arguments, or returns `None` on failure.
pub(super) fn args(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        "spawn" => plain::<v1::ActorSpawn>(bytes),
        "send" | "request" => decode(
            bytes,
            |args: v1::ActorSend| json!({"actor": args.actor, "message": json_of(&args.message)}),
        ),
        "stop" | "remove" => plain::<v1::ActorName>(bytes),
        "rollback" => decode(bytes, |args: v1::ActorRollback| {
            let state = args.state.map(|state| json_of(&state).unwrap_or_default());
            fields().with("actor", args.actor).with("to", args.to).maybe("state", state).done()
        }),
        "retry" => plain::<v1::ActorRetry>(bytes),
        "send_at" => decode(bytes, |args: v1::ActorSendAt| {
            json!({
                "actor": args.actor, "timer": args.timer, "at_us": args.at_us,
                "message": json_of(&args.message),
            })
        }),
        "send_every" => decode(bytes, |args: v1::ActorSendEvery| {
            let shown = fields().with("actor", args.actor).with("timer", args.timer);
            let shown =
                shown.with("period_us", args.period_us).with("message", json_of(&args.message));
            shown.maybe("first_us", (args.first_us > 0).then_some(args.first_us)).done()
        }),
        "cancel" => plain::<v1::ActorTimerName>(bytes),
        "subscribe" | "unsubscribe" => decode(bytes, topic),
        _ => None,
    }
}

/// Decodes an `actor` method's output, or returns `None` on failure.
pub(super) fn output(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        "spawn" | "stop" | "rollback" => decode(bytes, |done: v1::ActorDone| {
            json!(ShownActor::from(done.info.unwrap_or_default()))
        }),
        "send" | "retry" => plain::<v1::ActorSent>(bytes),
        "request" => decode(bytes, reply),
        "remove" => plain::<v1::ActorRemoved>(bytes),
        _ => None,
    }
}

fn topic(args: v1::ActorTopic) -> Value {
    let shown = fields().with("actor", args.actor).with("program", args.program);
    let shown = shown.with("topic", args.topic);
    if args.prefix.is_empty() { shown.done() } else { shown.bytes("prefix", args.prefix).done() }
}

fn reply(reply: v1::ActorReply) -> Value {
    let mut shown = json!({
        "step": ShownStep::from(reply.step.unwrap_or_default()),
        "chain": HEXLOWER.encode(&reply.chain),
        "sends": reply.sends.into_iter().map(ShownOut::from).collect::<Vec<_>>(),
    });
    if let Some(state) = reply.state {
        shown["state"] = json_of(&state).unwrap_or_default();
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_operations::{Registry, actor};
    use prost::Message as _;

    #[test]
    fn the_log_shows_args_like_the_operation_input() {
        let registry = Registry::new(actor::actions()).unwrap();
        for (name, input) in [
            ("spawn", json!({"actor": "a", "program": "p"})),
            ("send", json!({"actor": "a", "message": {"x": [1, null]}})),
            ("request", json!({"actor": "a", "message": null})),
            ("stop", json!({"actor": "a"})),
            ("remove", json!({"actor": "a"})),
            ("rollback", json!({"actor": "a", "to": 3})),
            ("rollback", json!({"actor": "a", "to": 3, "state": null})),
            ("retry", json!({"actor": "a", "letter": 3})),
            ("send_at", json!({"actor": "a", "timer": "t", "at_us": 5, "message": 1})),
            ("send_every", json!({"actor": "a", "timer": "t", "period_us": 500_000, "message": 1})),
            ("cancel", json!({"actor": "a", "timer": "t"})),
            ("subscribe", json!({"actor": "a", "program": "sys", "topic": "kv", "prefix": "/r"})),
            ("unsubscribe", json!({"actor": "a", "program": "shop", "topic": "sold"})),
        ] {
            let operation = registry.resolve(&format!("action:actor.{name}.v1")).unwrap();
            let made = operation.plan(input.clone()).unwrap().remove(0);
            assert_eq!(args(&made.method, &made.args), Some(input), "{name}");
        }
        assert_eq!(args("spawn", &[0xff]), None);
        assert_eq!(args("no_such_method", &[]), None);
    }

    #[test]
    fn outputs_are_shown_as_json() {
        let info = v1::ActorInfo { actor: "a".into(), step: 3, ..v1::ActorInfo::default() };
        let done = v1::ActorDone { info: Some(info) }.encode_to_vec();
        assert_eq!(output("spawn", &done).unwrap()["step"], 3);
        let step = v1::ActorStep {
            step: 2,
            kind: Some(v1::actor_step::Kind::Begun(v1::ActorBegun {})),
            ..v1::ActorStep::default()
        };
        let reply = v1::ActorReply {
            step: Some(step),
            state: Some(b"{\"n\":1}".to_vec()),
            ..Default::default()
        };
        let shown = output("request", &reply.encode_to_vec()).unwrap();
        assert_eq!((&shown["step"]["kind"], &shown["state"]), (&json!("begun"), &json!({"n": 1})));
        assert_eq!(output("send", &[0xff]), None);
    }
}
