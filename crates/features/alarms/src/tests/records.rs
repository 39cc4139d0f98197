//! Records that cannot be read.

use super::{FOUNDER, World};
use crate::problems::record::PREFIX;
use althing_capsules::Change;
use althing_context::Feature as _;
use althing_protocol::Kind;
use althing_test_host::{key, refused};
use serde_json::json;

impl World {
    async fn with_record(key_of_record: &str, value: &str) -> Self {
        let world = Self::bare(althing_context::access::grants(&[key(FOUNDER).public()])).await;
        let change = Change::default().put(key_of_record, value.as_bytes().to_vec());
        world.node.capsules().commit_as_node(change).await.unwrap();
        world
    }

    async fn problem_titles(&self) -> Vec<String> {
        self.alarms
            .problems(0)
            .await
            .unwrap()
            .present
            .into_iter()
            .map(|problem| problem.title)
            .collect()
    }
}

#[tokio::test]
async fn an_unreadable_problem_alarm_is_reported_until_removed() {
    let key = format!("{PREFIX}house");
    let world = World::with_record(&key, "{}").await;
    let name = json!({"name": "house"});
    assert_eq!(world.problem_titles().await, ["The alarm house cannot be read"]);
    for operation in ["query:alarm.show.v1", "action:alarm.try.v1"] {
        refused(world.call(operation, name.clone()).await, Kind::Conflict, "cannot be read");
    }
    world.call("action:alarm.remove.v1", name).await.unwrap();
    assert!(world.problem_titles().await.is_empty());
}
