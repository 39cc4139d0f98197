//! Reports contracts whose later work is failing.

use althing_context::{Feature, NodeContext, Problem, ProblemKinds, Problems, Urgency};
use althing_operations::Operation;
use althing_protocol::{Error, Result, v1};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use std::sync::Arc;

pub(crate) struct LaterWork(pub(crate) NodeContext);

impl Feature for LaterWork {
    fn name(&self) -> &'static str {
        "later"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["later-*"], urgency: Urgency::Data, ..ProblemKinds::default() }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async {
            let realm = Arc::clone(&self.0.realm);
            let agendas = self.0.read(Freshness::Local, move |view| {
                realm.machine().agendas(view).map_err(|halt| Error::internal(halt.to_string()))
            });
            let failing = agendas.await?.into_iter().filter(|(_, agenda)| agenda.failing > 0);
            let present = failing.map(|(program, agenda)| problem(&program, &agenda)).collect();
            Ok(Problems { present, pending: Vec::new() })
        })
    }
}

/// The error itself may hold what only the program's users should see, so it stays in the program's log.
fn problem(program: &str, agenda: &v1::Agenda) -> Problem {
    let v1::Agenda { items, failing, failed_method, .. } = agenda;
    let title = format!("Scheduled calls of the program {program} are failing");
    let reason = format!(
        "That concerns {failing} of its {items} waiting items, last in {failed_method}. Each is tried again at least \
         once an hour."
    );
    Problem::new(format!("later-{program}"), title, reason, "Check the reason, and deploy a fix.")
        .command(format!("althing program logs {program}"))
}
