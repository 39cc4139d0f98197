//! Tests compatibility with released records, and handling of unreadable ones.

use super::World;
use crate::{automation::Automation, stored::PREFIX};
use althing_context::{Feature as _, Transaction, records};
use althing_protocol::Kind;
use althing_test_host::refused;
use serde_json::{Value, json};

/// An unversioned record from an old release. Later versions must read it and write it back compatibly.
const RELEASED: &str = include_str!("automation-of-5919ea28.json");

impl World {
    async fn with_record(key_of_record: &str, value: &str) -> Self {
        let world = Self::new().await;
        let change = Transaction::default().put(key_of_record, value.as_bytes().to_vec());
        world.node.capsules().commit_as_node(change.into()).await.unwrap();
        world
    }

    async fn problem_titles(&self) -> Vec<String> {
        self.automations
            .problems(0)
            .await
            .unwrap()
            .present
            .into_iter()
            .map(|problem| problem.title)
            .collect()
    }
}

#[test]
fn an_automation_of_5919ea28_is_read_and_written_back_unchanged() {
    let automation: Automation = records::decode(RELEASED.as_bytes()).unwrap();
    let written: Value = serde_json::from_slice(&records::encode(&automation).unwrap()).unwrap();
    // The release ignores the added field.
    let mut expected: Value = serde_json::from_str(RELEASED).unwrap();
    expected["version"] = json!(1);
    assert_eq!(written, expected);
}

#[tokio::test]
async fn an_unreadable_automation_is_reported_and_stays_until_a_person_removes_it() {
    let key = format!("{PREFIX}note");
    let name = json!({"name": "note"});
    let of_newer_version = RELEASED.replace(r#""kind":"limit""#, r#""kind":"sunset""#);
    let world = World::with_record(&key, &of_newer_version).await;
    assert_eq!(world.problem_titles().await, ["The automation note cannot be read"]);
    let shown = world.call("query:automation.show.v1", name.clone()).await;
    refused(shown, Kind::Conflict, "its record cannot be read");

    // Simulate a runner recording a finished action.
    world.automations.records.update("note", |_| ()).await.unwrap();
    assert_eq!(world.node.get(&key).await.unwrap(), of_newer_version.as_bytes());

    world.call("action:automation.remove.v1", name).await.unwrap();
    assert_eq!(world.node.get(&key).await, None);
    assert!(world.problem_titles().await.is_empty());
}
