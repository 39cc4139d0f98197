//! Records that a release has stored, and records that cannot be read.

use super::{FOUNDER, World};
use crate::{automations::record::Record, store::Stored as _};
use althing_capsules::Change;
use althing_context::Feature as _;
use althing_protocol::Kind;
use althing_test_host::{key, refused};
use serde_json::{Value, json};

/// The record has no version. So each later `Record` must read it, and write what that release can read.
const RELEASED: &str = include_str!("automation-of-5919ea28.json");

impl World {
    async fn with_record(key_of_record: &str, value: &str) -> Self {
        let world = Self::bare(althing_capsules::grants(&[key(FOUNDER).public()])).await;
        let change = Change::default().put(key_of_record, value.as_bytes().to_vec());
        world.node.capsules().commit_as_node(change).await.unwrap();
        world
    }

    async fn need_titles(&self) -> Vec<String> {
        self.alarms.needs(0).await.unwrap().present.into_iter().map(|need| need.title).collect()
    }
}

#[test]
fn an_automation_of_5919ea28_is_read_and_written_back_unchanged() {
    let record: Record = serde_json::from_str(RELEASED).unwrap();
    assert_eq!(json!(record), serde_json::from_str::<Value>(RELEASED).unwrap());
}

#[tokio::test]
async fn an_unreadable_automation_is_reported_and_stays_until_a_person_removes_it() {
    let (key, name) = (format!("{}note", Record::FOLDER), json!({"name": "note"}));
    let of_newer_version = RELEASED.replace(r#""kind":"limit""#, r#""kind":"sunset""#);
    let world = World::with_record(&key, &of_newer_version).await;
    assert_eq!(world.need_titles().await, ["The automation note cannot be read"]);
    let shown = world.call("query:automation.show.v1", name.clone()).await;
    refused(shown, Kind::Conflict, "its record cannot be read");

    // As a sender does when its action has ended.
    world.alarms.automations.update("note", |_| ()).await.unwrap();
    assert_eq!(world.node.get(&key).await.unwrap(), of_newer_version.as_bytes());

    world.call("action:automation.remove.v1", name).await.unwrap();
    assert_eq!(world.node.get(&key).await, None);
    assert!(world.need_titles().await.is_empty());
}

#[tokio::test]
async fn an_unreadable_alarm_on_needs_is_reported_until_a_person_removes_it() {
    let key = format!("{}house", crate::needs::record::Record::FOLDER);
    let (world, name) = (World::with_record(&key, "{}").await, json!({"name": "house"}));
    assert_eq!(world.need_titles().await, ["The alarm house cannot be read"]);
    for operation in ["query:alarm.show.v1", "action:alarm.try.v1"] {
        refused(world.call(operation, name.clone()).await, Kind::Conflict, "cannot be read");
    }
    world.call("action:alarm.remove.v1", name).await.unwrap();
    assert!(world.need_titles().await.is_empty());
}
