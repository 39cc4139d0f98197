//! The order in which a node stops its features.

use althing_context::{Feature, Features};
use althing_operations::Operation;
use althing_protocol::{Error, Result};
use althing_test_host::TestHost;
use futures::{FutureExt as _, future::BoxFuture};
use parking_lot::Mutex;
use std::sync::Arc;

type Steps = Arc<Mutex<Vec<String>>>;

struct Recorded {
    name: &'static str,
    fails: bool,
    steps: Steps,
}

impl Feature for Recorded {
    fn name(&self) -> &'static str {
        self.name
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn stop(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async {
            self.steps.lock().push(format!("stop {}", self.name));
            if self.fails { Err(Error::internal(self.name)) } else { Ok(()) }
        })
    }
}

/// On a single-threaded runtime, a task's cleanup runs only if `stop` actually awaits it.
#[tokio::test]
async fn features_stop_in_reverse_order_despite_errors() {
    let node = TestHost::new(Vec::new()).node().await;
    let mut features = Features::new(&node.realm, node.key.clone());
    let steps = Steps::default();
    for (name, fails) in [("a", false), ("b", true), ("c", true), ("d", false)] {
        features.add(|context| {
            let stopping = context.stopping().clone();
            context.spawn_graceful("a last step", &steps, move |steps| {
                let stopped = stopping.clone().cancelled_owned();
                stopped.map(move |()| steps.lock().push(format!("task {name}")))
            });
            Arc::new(Recorded { name, fails, steps: Arc::clone(&steps) })
        });
    }
    assert_eq!(features.stop().await.unwrap_err().message, "c");
    assert_eq!(
        *steps.lock(),
        ["stop d", "task d", "stop c", "task c", "stop b", "task b", "stop a", "task a"]
    );
    assert_eq!(features.tasks(), []);
}
