//! Reports the background tasks of this machine that have crashed or keep failing.

use althing_context::{Feature, Features, Problem, ProblemKinds, Problems, Urgency};
use althing_operations::Operation;
use althing_protocol::Result;
use futures::future::{BoxFuture, ok};
use std::sync::Arc;

pub(super) const ID: &str = "task-crashed";

/// Watches the tasks of all the other features.
pub(crate) struct TaskWatch(pub(crate) Features);

impl Feature for TaskWatch {
    fn name(&self) -> &'static str {
        "background tasks"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["task-crashed@*"], urgency: Urgency::Data, are_found_late: false }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        let mut faults = Vec::new();
        for task in self.0.tasks() {
            // A task's own name may include that of a private account.
            let fault = task.fault(now_us);
            faults.extend(fault.map(|fault| format!("A task of the {} {fault}.", task.feature)));
        }
        faults.dedup();
        let problem = (!faults.is_empty()).then(|| {
            let reason = format!("{} The node keeps starting it again.", faults.join(" "));
            let remedy = "Find the task's last error. A crash is a bug: please report it with the node's \
                          diagnostics. It is shown for a day, or until the node restarts.";
            Problem::new(ID, "Background work is failing", reason, remedy).command("althing doctor -v")
        });
        Box::pin(ok(Problems { present: Vec::from_iter(problem), pending: Vec::new() }))
    }
}
