//! Tests guests that send invalid calls, loop, exhaust memory or flood the host.

use super::{PING, ask, may_write, write};
use crate::capsules::{HttpClients as _, alone};
use althing_capsules::{
    limits::{SCRATCH_BYTES_MAX, UPLOADS_EACH_MAX, UPLOADS_MAX},
    path::SCRATCH,
};
use althing_extensions::limits::JOURNAL_CALLS_MAX;
use althing_testing::until;
use serde_json::{Value, json};

#[tokio::test]
async fn invalid_call_returns_an_error_instead_of_trapping() {
    let machine = alone(&[]).await;
    let cases = [
        (json!({"ask": [PING, null, "no json", 1]}), "invalid", "payload"),
        (json!({"ask": [PING, null, "[", 1_000]}), "invalid", "levels"),
        (
            json!({"ask": [PING, null, " ", 40 << 20]}),
            "invalid",
            "limits.payload_bytes_max is 1000",
        ),
        (json!({"ask": [PING, "another", "{}", 1]}), "not-found", "realm"),
        (ask("query:node.pong.v1", &json!({})), "not-found", "did you mean query:node.ping.v1"),
        (ask(PING, &json!({"txt": ""})), "invalid", "unknown field"),
        (ask(PING, &json!({"text": "x".repeat(500)})), "invalid", "limits.reply_bytes_max is 500"),
    ];
    let steps: Value = cases.iter().map(|(step, ..)| step.clone()).collect();
    let limits = json!({"payload_bytes_max": 1_000, "reply_bytes_max": 500});
    let bad =
        machine.http().probe("bad").install(json!({"limits": limits, "settings": {"init": steps}}));
    let answers = bad.logged("info");
    assert_eq!((answers.len(), &bad.shown()["state"]), (cases.len(), &json!("running")));
    for ((_, kind, words), answer) in cases.iter().zip(answers) {
        assert!(
            answer["error"]["kind"] == *kind && answer.to_string().contains(words),
            "{words}: {answer}"
        );
    }
}

#[tokio::test]
async fn a_trap_does_not_reset_the_rate_limit() {
    let machine = alone(&[]).await;
    let settings = json!({"init": [ask(PING, &json!({})), "trap"]});
    let eager = machine
        .http()
        .probe("eager")
        .install(json!({"limits": {"calls_per_minute": 1}, "settings": settings}));
    until("a second instance calls", async || eager.lines("info").len() > 1).await;
    let answers = eager.logged("info");
    assert_eq!(answers[0]["key"], eager.shown()["key"]);
    assert!(
        answers[1]["error"]["kind"] == "exhausted"
            && answers[1]["error"]["retry_after_ms"].as_u64() > Some(1_000)
    );
}

#[tokio::test]
async fn memory_cpu_and_time_limits_stop_a_guest() {
    let machine = alone(&[]).await;
    let wild =
        machine.http().probe("wild").install(json!({"settings": {"init": [{"grow": 8 << 20}]}}));
    for (limits, step, words) in [
        (
            json!({"memory_bytes_max": 8 << 20}),
            json!({"grow": 8 << 20}),
            "more memory than its limit of 8388608",
        ),
        (json!({"cpu_ms_max": 50}), json!("spin"), "limits.cpu_ms_max"),
        (json!({"wall_ms_max": 50}), json!("spin"), "limits.wall_ms_max"),
        (
            json!({"wall_ms_max": 50, "calls_per_minute": u32::MAX}),
            json!({"repeat": [PING, "{}", 1 << 30]}),
            "limits.wall_ms_max",
        ),
    ] {
        wild.try_install(json!({"limits": limits, "settings": {"init": [step]}}))
            .refused(422, words);
    }
    assert_eq!(wild.shown()["state"], "running");
    until("only the sound guest has a thread", async || machine.guests() == 1).await;
}

#[tokio::test]
async fn a_runaway_guest_blocks_neither_other_guests_nor_shutdown() {
    let mut machine = alone(&[]).await;
    let http = machine.http();
    let manifest = |steps| json!({"events": ["/in"], "grants": may_write("/out"), "limits": {"cpu_ms_max": 60_000}, "settings": steps});
    let runaways = ["one", "two", "three"]
        .map(|name| http.probe(name).install(manifest(json!({"/in/a": ["spin"]}))));
    http.probe("calm")
        .install(manifest(json!({"/in/a": [write("/out/a")], "cleanup": [write("/out/bye")]})));
    http.touch("/in/a");
    http.until_written("/out/a").await;
    runaways[0].heard("written /in/a").await;
    assert_eq!(runaways[0].shown()["state"], "running");
    runaways[0].action("disable", json!({}));
    until("the disabled guest has ended", async || machine.guests() == 3).await;
    machine.terminate();
    machine.start().await;
    assert_eq!(http.keys("/out/bye"), 1);
    runaways[1].heard("written /in/a").await;
}

#[tokio::test]
async fn log_and_call_floods_are_bounded() {
    let machine = alone(&[]).await;
    let unlike = (0..JOURNAL_CALLS_MAX / 2 + 1)
        .map(|number| json!({"ask": [number.to_string(), null, "", 0]}));
    let steps: Value = unlike
        .chain([json!({"repeat": [PING, "{}", 30]}), json!({"log": ["\u{1b}[2J", 1_000]})])
        .collect();
    let loud = machine.http().probe("loud").install(json!({"settings": {"init": steps}}));
    loud.action("reload", json!({}));
    assert_eq!(loud.lines("info"), [" [2J"; 200]);
    let calls = loud.query("audit")["calls"].as_array().unwrap().clone();
    assert_eq!(
        (calls.len(), &calls[JOURNAL_CALLS_MAX - 1]["count"]),
        (JOURNAL_CALLS_MAX, &json!(30))
    );
}

#[tokio::test]
async fn the_ocr_grant_cannot_exhaust_uploads_or_the_disk() {
    let machine = alone(&[]).await;
    let begin = |number: usize| {
        ask(
            "action:capsule.append.v1",
            &json!({"path": SCRATCH, "upload": number.to_string(), "data_base64": ""}),
        )
    };
    let steps: Value = (0..UPLOADS_MAX).map(begin).collect();
    let grants = json!([{"operations": ["query:ai.ocr.v1"], "reason": "To test."}]);
    let answers = machine
        .http()
        .probe("greedy")
        .install(json!({"grants": grants, "settings": {"init": steps}}))
        .logged("info");
    assert_eq!(answers.iter().filter(|answer| answer["offset"] == 0).count(), UPLOADS_EACH_MAX);
    let large = vec![0; SCRATCH_BYTES_MAX as usize + 1];
    machine.http().put(&format!("{SCRATCH}?upload=u&offset=0"), &large).refused(400, "64 MiB");
}
