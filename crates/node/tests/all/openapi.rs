//! Tests the OpenAPI document and the endpoints it describes.

use crate::common::{HttpRequest, Reply, TestNode, schema::facts};
use serde_json::{Value, json};
use std::collections::BTreeSet;

async fn call(test: &TestNode, path: &str, body: &str) -> Reply {
    test.request("POST", &format!("/v1/call/{path}")).body(body.into()).send().await
}

#[tokio::test]
async fn each_operation_has_its_own_path() {
    let test = TestNode::start().await;
    let put = call(&test, "action:kv.put.v1", r#"{"key": "/a", "value": "b"}"#).await;
    assert_eq!(put.status, 200, "{put:?}");
    let read = format!("at-least={}", put.json()["modify"]);
    // Clients differ in which characters they percent-encode.
    for path in
        ["query:kv.get.v1", "query%3Akv.get.v1?read=local", &format!("query:kv.get.v1?read={read}")]
    {
        assert_eq!(call(&test, path, r#"{"key": "/a"}"#).await.json()["value"], "b", "{path}");
    }
    // An empty input needs no body.
    assert_eq!(call(&test, "query:name.list.v1", "").await.status, 200);
}

#[tokio::test]
async fn invalid_call_returns_a_descriptive_error() {
    let test = TestNode::start().await;
    for (path, body, status, said) in [
        ("query:kv.gett.v1", "{}", 404, "query:kv.get.v1"),
        ("query:kv.get.v1", r#"{"kee": "/a"}"#, 400, "kee"),
        ("query:kv.get.v1", "[]", 400, "expected a map"),
        ("query:kv.get.v1", "null", 400, "expected a map"),
        ("query:kv.get.v1?read=soon", "{}", 400, "soon"),
        ("query:kv.get.v1?raed=local", "{}", 400, "raed"),
        ("%FF", "{}", 400, "name of an operation"),
    ] {
        let reply = call(&test, path, body).await;
        assert_eq!(reply.status, status, "{path} {body}: {reply:?}");
        assert!(reply.message().contains(said), "{path} {body}: {reply:?}");
    }
}

#[tokio::test]
async fn document_covers_every_operation() {
    let test = TestNode::start().await;
    let document = test.get("/v1/openapi.json").await.json();
    let listed = test.get("/v1/operations").await.json();
    for operation in listed["operations"].as_array().unwrap() {
        let path = format!("/v1/call/{}", operation["name"].as_str().unwrap());
        let described = &document["paths"][&path]["post"];
        assert_eq!(described["summary"], operation["summary"], "{path}");
        for (part, body) in
            [("input", &described["requestBody"]), ("output", &described["responses"]["200"])]
        {
            let named = facts(&body["content"]["application/json"]["schema"], &document);
            let inlined = facts(&operation[part], &operation[part]);
            assert_eq!(inlined.difference(&named).next(), None, "{path}: {part}");
            // In an inlined schema, the description of a field replaces the description of its type.
            let more = named.difference(&inlined).find(|fact| fact.keyword != "description");
            assert_eq!(more, None, "{path}: {part}");
        }
    }
}

#[tokio::test]
async fn each_type_appears_once_with_a_plain_name() {
    let document = TestNode::start().await.get("/v1/openapi.json").await.json();
    let schemas = &document["components"]["schemas"];
    for (operation, name) in [
        ("ActionActorCancelV1Output", "Done"),
        ("ActionActorSpawnV1Input", "SpawnInput"),
        // Several Rust types are named `Page`.
        ("QueryKvListV1Output", "KvPage"),
        ("QueryLeasesListV1Output", "LeasesPage"),
    ] {
        assert_eq!(schemas[operation], json!({"$ref": format!("#/components/schemas/{name}")}));
    }
    assert!(schemas["KvPage"].to_string().contains("$ref"), "{}", schemas["KvPage"]);
    assert!(schemas.get("Page").is_none() && schemas.get("Page2").is_none());
}

#[tokio::test]
async fn every_reference_in_the_document_resolves() {
    let test = TestNode::start().await;
    let document = test.get("/v1/openapi.json").await.json();
    let mut references = BTreeSet::new();
    each_object(&document, &mut |object| {
        references.extend(object.get("$ref").and_then(Value::as_str).map(str::to_owned));
        assert!(!(object.contains_key("$ref") && object.contains_key("properties")), "{object:?}");
    });
    assert!(references.len() > 100, "{references:?}");
    for reference in references {
        assert!(document.pointer(&reference[1..]).is_some(), "{reference}");
    }

    let mut ids = BTreeSet::new();
    each_object(&document["paths"], &mut |object| {
        if let Some(id) = object.get("operationId") {
            assert!(ids.insert(id.to_string()), "{id} is there twice");
        }
    });
}

#[tokio::test]
async fn every_path_of_the_document_is_served() {
    let test = TestNode::start().await;
    let document = test.get("/v1/openapi.json").await.json();
    for path in document["paths"].as_object().unwrap().keys() {
        // Only webhooks take PATCH, so existing paths return 405 without side effects, and missing ones 404.
        let reply = test.request("PATCH", path).send().await;
        if path.starts_with("/hooks/") {
            assert!(reply.message().contains("no webhook"), "{reply:?}");
        } else {
            assert_eq!(reply.status, 405, "{path}: {reply:?}");
        }
    }
}

#[tokio::test]
async fn document_requires_a_token_but_no_grant() {
    let test = TestNode::start().await;
    let ask = || HttpRequest::new(test.node.address(), "GET", "/v1/openapi.json");
    assert_eq!(ask().send().await.status, 401);
    let made = test.output("action:token.create.v1", json!({"name": "reader"})).await;
    let bearer = format!("Bearer {}", made["token"].as_str().unwrap());
    assert_eq!(ask().header("authorization", &bearer).send().await.status, 200);
}

fn each_object(value: &Value, see: &mut impl FnMut(&serde_json::Map<String, Value>)) {
    match value {
        Value::Object(object) => {
            see(object);
            object.values().for_each(|value| each_object(value, see));
        }
        Value::Array(items) => items.iter().for_each(|item| each_object(item, see)),
        _ => {}
    }
}
