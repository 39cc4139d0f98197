//! Tests record versioning, undecodable records and change notifications.

use crate::Bare;
use althing_context::records::{Record, Records, Unreadable, decode, encode};
use althing_protocol::{Kind, sys, v1};
use althing_realm::Freshness::Linearizable;
use althing_test_host::{TestHost, TestNode};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Lamp {
    watts: u32,
}

impl Record for Lamp {
    const NOUN: &str = "lamp";
    const VERSION: u32 = 1;
}

async fn lamps() -> (TestNode, Records<Lamp>) {
    let grant = v1::Grant {
        subject: "role:node".into(),
        program: "sys".into(),
        method: "get|put|delete".into(),
        prefix: "/lamps".into(),
        ..v1::Grant::default()
    };
    let node = TestHost::new(vec![grant]).node().await;
    let lamps = node.add(Bare::new).0.records("/lamps/");
    (node, lamps)
}

#[test]
fn record_version_is_stored_and_defaults_to_1() {
    assert_eq!(encode(&Lamp { watts: 9 }).unwrap(), br#"{"version":1,"watts":9}"#);
    assert_eq!(decode(br#"{"version":1,"watts":9}"#), Ok(Lamp { watts: 9 }));
    assert_eq!(decode(br#"{"watts":9}"#), Ok(Lamp { watts: 9 }));
    let newer = decode::<Lamp>(br#"{"version":2,"watts":9}"#);
    assert_eq!(newer, Err(Unreadable::TooNew { version: 2 }));
    assert!(matches!(decode::<Lamp>(b"{}"), Err(Unreadable::Malformed(_))));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_without_a_version_is_rewritten_only_when_it_changes() {
    let (node, lamps) = lamps().await;
    node.submit(sys::put("/lamps/desk", r#"{"watts":9}"#)).await;
    lamps.update("desk", |_| ()).await.unwrap();
    assert_eq!(node.get("/lamps/desk").await.unwrap(), br#"{"watts":9}"#);
    lamps.update("desk", |lamp| lamp.watts += 1).await.unwrap();
    assert_eq!(node.get("/lamps/desk").await.unwrap(), br#"{"version":1,"watts":10}"#);
    assert_eq!(lamps.get("desk", Linearizable).await.unwrap(), Some(Lamp { watts: 10 }));
}

#[tokio::test(flavor = "multi_thread")]
async fn record_from_a_newer_release_is_unreadable_but_preserved() {
    let (node, lamps) = lamps().await;
    let newer = r#"{"version":2,"watts":9}"#;
    node.submit(sys::put("/lamps/desk", newer)).await;
    assert!(lamps.all(Linearizable).await.unwrap().is_empty());
    assert_eq!(lamps.unreadable(Linearizable).await.unwrap(), ["desk"]);
    assert_eq!(lamps.get("desk", Linearizable).await.unwrap_err().kind, Kind::Conflict);
    lamps.update("desk", |lamp| lamp.watts += 1).await.unwrap();
    assert_eq!(node.get("/lamps/desk").await.unwrap(), newer.as_bytes());
    lamps.remove("desk").await.unwrap();
    assert_eq!(lamps.get("desk", Linearizable).await.unwrap(), None);
}
