//! Helpers for the switch to the newest semantics.

use crate::{Cluster, Machine};
use althing_protocol::SEMANTICS;
use althing_testing::{until, until_some};
use serde_json::Value;
use std::path::PathBuf;

impl Machine {
    /// The snapshot that the leader saves before it proposes the switch.
    pub fn snapshot_before_switch(&self) -> PathBuf {
        self.data().join(format!("realm/snapshots/before-semantics-{SEMANTICS}.snapshot"))
    }

    /// Waits until `althing status` reports an unfinished upgrade with `words`, and returns that problem.
    pub async fn until_upgrade_waits(&self, words: &str) -> Value {
        until_some(words, async || {
            let ran = self.user.run(&["ops", "call", "query:house.show.v1", "--json"]);
            let house: Value = serde_json::from_str(&ran.out).ok()?;
            let problem =
                house["needs"].as_array()?.iter().find(|it| it["id"] == "upgrade-unfinished")?;
            problem.to_string().contains(words).then(|| problem.clone())
        })
        .await
    }
}

impl Cluster {
    /// Returns the semantics version, asserting that all running machines agree.
    pub async fn semantics(&mut self) -> u64 {
        self.agree().await;
        let mut numbers = Vec::new();
        for machine in self.machines.iter_mut().filter(|machine| machine.runs()) {
            numbers.push(machine.number("semantics").await);
        }
        assert!(numbers.iter().all(|number| *number == numbers[0]), "{numbers:?}");
        numbers[0]
    }

    /// Waits until each running machine has the newest semantics.
    pub async fn until_switched(&mut self) {
        for machine in self.machines.iter_mut().filter(|machine| machine.runs()) {
            until("the switch", async || machine.number("semantics").await == u64::from(SEMANTICS))
                .await;
        }
    }
}
