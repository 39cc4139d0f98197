//! Reports contracts whose later work is failing.

use althing_context::{Feature, NodeContext, Problem, ProblemKinds, Problems, Urgency};
use althing_machine::{
    Halt, Machine,
    jobs::{JobTables, Listed},
};
use althing_operations::Operation;
use althing_protocol::{Error, Result, v1};
use althing_realm::{Freshness, View};
use althing_state::Order;
use futures::future::BoxFuture;
use std::{collections::BTreeMap, sync::Arc};

/// A job's first attempts follow each other within seconds, and a passing fault is no problem.
const QUIET_ATTEMPTS: u32 = 2;
/// How many jobs of each state are read, the latest to enter it first. A failing job enters it anew each time.
const JOBS_READ_MAX: usize = 256;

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
            let present = self.0.read(Freshness::Local, move |view| {
                problems(realm.machine(), view).map_err(|halt| Error::internal(halt.to_string()))
            });
            Ok(Problems { present: present.await?, pending: Vec::new() })
        })
    }
}

/// One for each contract. An error may hold what only the program's users should see, so only the commands show it.
fn problems(machine: &Machine, view: &View) -> Result<Vec<Problem>, Halt> {
    let agendas = machine.agendas(view)?;
    if agendas.is_empty() {
        return Ok(Vec::new());
    }
    let jobs = failing_jobs(view)?;
    let problem = |(program, agenda): &(String, v1::Agenda)| match agenda.failing {
        0 => jobs.get(program).map(of_job),
        _ => Some(of_calls(program, agenda)),
    };
    Ok(agendas.iter().filter_map(problem).collect())
}

/// One job of each contract that has any failing.
fn failing_jobs(view: &View) -> Result<BTreeMap<String, v1::Job>, Halt> {
    let mut by_program = BTreeMap::new();
    for state in [v1::JobState::Queued, v1::JobState::Running, v1::JobState::Delayed] {
        let page = JobTables::of(view).page(
            Listed::State(state),
            Order::Descending,
            None,
            JOBS_READ_MAX,
        )?;
        let jobs = page.jobs.into_iter().map(|(_, job)| job);
        let failing = jobs.filter(|job| job.attempt > QUIET_ATTEMPTS && !job.error.is_empty());
        by_program.extend(failing.map(|job| (job.program.clone(), job)));
    }
    Ok(by_program)
}

fn of_job(v1::Job { id, program, .. }: &v1::Job) -> Problem {
    let title = format!("A job of the program {program} is failing");
    let reason = "It is tried again with growing pauses, and the program waits for its result.";
    Problem::new(format!("later-{program}"), title, reason, "Check the reason, and mend it.")
        .command(format!("althing job show {id}"))
}

fn of_calls(program: &str, agenda: &v1::Agenda) -> Problem {
    let v1::Agenda { items, failing, failed_method, .. } = agenda;
    let title = format!("Scheduled calls of the program {program} are failing");
    let reason = format!(
        "That concerns {failing} of its {items} waiting items, last in {failed_method}. Each is tried again at least \
         once an hour."
    );
    Problem::new(format!("later-{program}"), title, reason, "Check the reason, and deploy a fix.")
        .command(format!("althing program logs {program}"))
}
