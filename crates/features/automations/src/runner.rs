//! Runs the pending action of an automation until it succeeds. Each automation has its own task, so an action that hangs
//! holds up no other.

use crate::automation::{Attempt, Automation, Switch};
use crate::{Automations, acting, confirmation, watch::POLL_INTERVAL};
use althing_context::records::Record as _;
use althing_operations::text::on_one_line;
use althing_protocol::{Backoff, Error, Result};
use althing_realm::Freshness;
use futures::FutureExt as _;
use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

/// For one attempt.
const ACTION_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));
/// After this many failures in a row, the error is stored and reported as a problem.
const FAILURES_BEFORE_REPORT: u32 = 3;
/// Slow failures are reported after this time.
const TIME_BEFORE_REPORT: Duration = Duration::from_secs(6);
/// Enough for a denial and the command that fixes it.
const FAILURE_CHARS_MAX: usize = 400;

type Task = JoinHandle<Option<Result<()>>>;

/// The running tasks, by the name of their automation.
#[derive(Default)]
pub(crate) struct Runners(Mutex<BTreeMap<String, Task>>);

impl Runners {
    /// Starts a task for the automation `name`, unless one is running.
    pub(crate) fn start(&self, automations: &Arc<Automations>, name: String) {
        let mut tasks = self.0.lock();
        tasks.retain(|_, task| !task.is_finished());
        if tasks.contains_key(&name) {
            return;
        }
        let work = run(Arc::clone(automations), name.clone()).boxed();
        let work = automations.node.stopping().clone().run_until_cancelled_owned(work);
        tasks.insert(name, automations.node.tracker().spawn(work));
    }
}

/// Ends when nothing is pending, or this node no longer leads.
async fn run(automations: Arc<Automations>, name: String) -> Result<()> {
    let mut failures = 0;
    let mut begun = Instant::now();
    let mut backoff = RETRY_BACKOFF;
    // With a stale state, a deposed leader could run an old action after the next leader has run a newer one.
    while let Some(automation) = automations.records.get(&name, Freshness::Linearizable).await?
        && let Some(switch) = automation.state.pending_switch()
        && automation.is_active()
        && automations.node.realm.leads()
    {
        let result = match timeout(ACTION_TIMEOUT, act(&automations, &automation, switch)).await {
            Ok(Ok(())) => confirmation::wait(&automations, &automation, switch).await,
            Ok(Err(error)) => Err(error),
            Err(_) => Err(Error::unavailable("the action timed out")),
        };
        if result.is_ok() {
            failures = 0;
            begun = Instant::now();
            backoff = RETRY_BACKOFF;
        } else {
            failures += 1;
        }
        let is_reported =
            failures >= FAILURES_BEFORE_REPORT || begun.elapsed() >= TIME_BEFORE_REPORT;
        record(&automations, &name, switch, &result, is_reported).await?;
        if result.is_err() {
            pause(&automations, &automation, is_reported, backoff.pause()).await?;
        }
    }
    Ok(())
}

async fn act(
    automations: &Arc<Automations>,
    automation: &Automation,
    switch: Switch,
) -> Result<()> {
    let Some(mut action) = automation.rule.action(switch.turns_on).cloned() else { return Ok(()) };
    let context = acting::context(automations, automation).await?;
    let node = automations.running_node()?;
    let schema = node.registry().resolve(&action.operation)?.descriptor().input.as_value();
    if schema["properties"].get("idempotency_key").is_some() {
        let key = format!("{}-{}", automation.rule.name, switch.at_ms);
        action.input.insert("idempotency_key".into(), key.into());
    }
    node.call(context, action.operation, action.input.into()).await.map(drop)
}

/// Retries until the attempt is stored, because even a failed attempt may have reached the device.
async fn record(
    automations: &Automations,
    name: &str,
    switch: Switch,
    result: &Result<()>,
    is_reported: bool,
) -> Result<()> {
    let now_ms = automations.node.log_time_ms()?;
    let attempt = if result.is_ok() { Attempt::Succeeded } else { Attempt::Failed };
    let change = |automation: &mut Automation| {
        automation.state.record_attempt(switch, attempt, now_ms);
        if let Err(error) = result
            && is_reported
        {
            automation.state.record_failure(on_one_line(&error.message, FAILURE_CHARS_MAX), now_ms);
        }
    };
    while automations.records.update(name, &change).await.is_err() {
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Waits before the next attempt. A newer switch ends the wait early, and so does a person who sets or resumes the
/// automation, which also clears a reported failure.
async fn pause(
    automations: &Automations,
    attempted: &Automation,
    is_reported: bool,
    duration: Duration,
) -> Result<()> {
    let end = Instant::now() + duration;
    while Instant::now() < end
        && let Some(current) =
            automations.records.get(&attempted.rule.name, Freshness::Local).await?
        && current.state.last_switch == attempted.state.last_switch
        && current.has_same_settings(attempted)
        && (current.state.failure.is_some() || !is_reported)
    {
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
