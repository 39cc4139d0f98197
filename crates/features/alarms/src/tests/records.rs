//! Records that cannot be read.

use super::World;
use crate::{problems, series};
use althing_context::{Feature as _, Transaction};
use althing_protocol::Kind;
use althing_test_host::refused;
use serde_json::json;

impl World {
    async fn with_record(key_of_record: &str, value: &str) -> Self {
        let world = Self::new().await;
        let change = Transaction::default().put(key_of_record, value.as_bytes().to_vec());
        world.node.capsules().commit_as_node(change.into()).await.unwrap();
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
async fn an_unreadable_alarm_is_reported_until_removed() {
    for prefix in [problems::record::PREFIX, series::record::PREFIX] {
        let world = World::with_record(&format!("{prefix}house"), "{}").await;
        assert_eq!(world.call("query:alarm.list.v1", json!({})).await.unwrap()["stalled"], 1);
        let name = json!({"name": "house"});
        assert_eq!(world.problem_titles().await, ["The alarm house cannot be read"]);
        for operation in ["query:alarm.show.v1", "action:alarm.try.v1"] {
            refused(world.call(operation, name.clone()).await, Kind::Conflict, "cannot be read");
        }
        world.call("action:alarm.remove.v1", name).await.unwrap();
        assert!(world.problem_titles().await.is_empty());
    }
}
