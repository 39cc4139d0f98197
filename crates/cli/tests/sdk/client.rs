//! Tests the SDK client against the mock and against misbehaving hosts.

use crate::tourist::tour;
use althing_sdk::extension::{testing::MockHost, *};
use data_encoding::BASE64;
use serde_json::{Value, json};
use std::{cell::Cell, rc::Rc, time::Duration};

fn narrow(bytes: u32) -> MockHost {
    MockHost::new().limits(Limits {
        payload_bytes_max: bytes,
        reply_bytes_max: bytes,
        ..Limits::default()
    })
}

#[test]
fn mock_passes_the_same_conformance_checks_as_a_node() {
    tour::run(&narrow(4096).named("tourist").client()).unwrap();
}

#[test]
fn bytes_of_any_size_round_trip_under_each_limit() {
    for limit in 400..404 {
        let client = narrow(limit).client();
        for size in 0..700 {
            let data = tour::bytes(size);
            let path = "/\"quoted\" é";
            client.put_capsule(path, &data).unwrap();
            client.write_sidecar(path, "copy", &client.read_capsule(path).unwrap()).unwrap();
            assert_eq!(client.read_sidecar(path, "copy").unwrap(), data);
        }
    }
    let error = narrow(20).client().put_capsule("/a", b"data").unwrap_err();
    assert!(error.message().contains("payload_bytes_max is 20"), "{error}");
}

#[test]
fn concurrent_write_during_a_chunked_transfer_is_a_conflict() {
    let host = narrow(400);
    let owner = host.owner();
    owner.put_capsule("/a", &[1; 500]).unwrap();
    let replace = |_: &[u8]| owner.put_capsule("/a", &[2; 500]).unwrap();
    let read = host.client().content_in_pieces(&owner.get_entry("/a").unwrap(), replace);
    assert_eq!(read.unwrap_err().kind(), Kind::Conflict);
}

#[test]
fn a_large_scan_is_read_and_classified_by_canned_answers() -> Result<()> {
    let host = narrow(1024);
    let scan = tour::bytes(5_000);
    let client = host.client();
    let sent = BASE64.encode(&scan);
    assert!(client.ocr(b"", OcrOptions::default()).optional().is_err(), "no answer is set");
    host.answer("query:ai.ocr.v1", move |input| {
        assert_eq!(input["data_base64"], sent);
        let pages = vec![Default::default()];
        let mut output = json!(OcrOutput { text: "Dear Ada".into(), pages, ..Default::default() });
        output["new_field"] = json!(1);
        output["pages"][0]["source"] = json!("new-source");
        Ok(output)
    });
    host.answer("query:ai.classify_text.v1", |input| {
        Ok(json!(ops::Classified { result: input.clone(), ..Default::default() }))
    });
    let class = client.classify_text(&client.ocr(&scan, OcrOptions::default())?.text, "Kind?")?;
    assert_eq!(class, serde_json::from_str::<Value>(r#"{"text": "Dear Ada", "prompt": "Kind?"}"#)?);
    Ok(())
}

/// A host that rejects every call until the client has slept for 300 ms.
struct Busy {
    error: Value,
    slept: Rc<Cell<Duration>>,
}

impl Host for Busy {
    fn call(&self, _: &str, _: &str) -> Result<String, String> {
        let is_free = self.slept.get() >= Duration::from_millis(300);
        if is_free { Ok("null".into()) } else { Err(json!({"error": self.error}).to_string()) }
    }

    fn sleep(&self, time: Duration) {
        self.slept.set(self.slept.get() + time);
    }

    fn now_us(&self) -> u64 {
        0
    }
}

#[test]
fn client_retries_only_on_rate_limits_and_within_its_deadline() {
    for (kind, retry_after_ms, wall_ms_max, outcome, slept_ms) in [
        ("exhausted", Some(100), 1_000, Ok(()), 300),
        ("exhausted", Some(100), 500, Err(Kind::Exhausted), 200),
        ("exhausted", Some(0), 10, Err(Kind::Exhausted), 5),
        ("exhausted", None, 1_000, Err(Kind::Exhausted), 0),
        ("unavailable", Some(100), 1_000, Err(Kind::Unavailable), 0),
        ("new-kind", None, 1_000, Err(Kind::Internal), 0),
    ] {
        let error = json!({"kind": kind, "message": "no", "retry_after_ms": retry_after_ms});
        let slept = Rc::default();
        let limits = Limits { wall_ms_max, ..Limits::default() };
        let host = Busy { error, slept: Rc::clone(&slept) };
        let called = Client::new(host, Config { limits, ..Config::default() }).call("any", &());
        assert_eq!(called.map_err(|error| error.kind()), outcome, "{kind}");
        assert_eq!(slept.get().as_millis(), slept_ms, "{kind}");
    }
}

#[test]
fn events_from_a_newer_node_are_not_errors() {
    assert!(matches!(Event::parse("mail", "{}"), Ok(Event::Other { .. })));
    let payload = r#"{"path": "/a", "type": "shared", "writer": "w", "index": 1, "with": []}"#;
    let event = Event::parse("entry", payload);
    assert!(matches!(event, Ok(Event::Entry(Change { kind: ChangeKind::Unknown, .. }))));
}

#[test]
fn the_mock_delivers_changes_by_others_at_subscribed_paths() -> Result<()> {
    let host = MockHost::new().hearing("/orders");
    let mut tourist = host.start::<crate::tourist::Tourist>()?;
    host.client().put_capsule("/orders/own", b"")?;
    host.owner().put_capsule("/orders-old/a", b"")?;
    host.owner().move_entry("/orders/own", "/orders/b")?;
    host.settle(&mut tourist)?;
    let lines: Vec<_> = host.logs().into_iter().map(|(_, line)| line).collect();
    assert_eq!(lines, ["done: Deleted /orders/own", "done: Written /orders/b"]);
    Ok(())
}

#[test]
fn external_service_helpers_send_the_expected_inputs() -> Result<()> {
    let host = MockHost::new();
    let client = host.client();
    host.answer(ops::HttpQuery::NAME, |input| {
        Ok(json!(ops::HttpAnswer {
            body: Some(input["credential"].to_string()),
            ..Default::default()
        }))
    });
    assert_eq!(client.http_get("https://shop.example", Some("shop"))?.body.unwrap(), "\"shop\"");
    host.answer(ops::ClassifyText::NAME, |input| {
        Ok(json!(ops::Classified {
            result: json!({"label": input["labels"][1]}),
            ..Default::default()
        }))
    });
    assert_eq!(client.label_text("Rye bread", &["tools", "food"])?, "food");
    host.answer(ops::GenerateEmbedding::NAME, |_| {
        Ok(json!(ops::Embedding { embedding: vec![0.5], ..Default::default() }))
    });
    assert_eq!(client.embed("Rye bread")?, [0.5]);
    host.answer(ops::ParseMail::NAME, |_| Ok(json!(ops::ParsedMail::default())));
    assert_eq!(extract_pdf(b"Subject: no PDF").unwrap_err().kind(), Kind::NotFound);

    client.publish("orders/new", &7)?;
    assert_eq!(host.published(), [("orders/new".to_owned(), json!(7))]);
    let event = Published { topic: "orders/new".into(), payload: json!(7), ..Default::default() };
    assert_eq!(Event::parse("published", &json!(event).to_string())?, Event::Published(event));
    Ok(())
}
