//! Retries pending actions until they succeed. Each automation has its own task, so a hang does not block the others.

use crate::automation::{Attempt, Automation, Switch};
use crate::{Automations, acting, confirmation, watch::POLL_INTERVAL};
use crate::{device, history::EventKind, rule::Action, wiring::Wiring, words};
use althing_context::records::Record as _;
use althing_mqtt::PRESS_AGE_US_MAX;
use althing_operations::text::on_one_line;
use althing_protocol::{Backoff, Error, Kind, Result};
use althing_realm::Freshness;
use futures::{FutureExt as _, future::join_all};
use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

/// Timeout for a single attempt.
const ACTION_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));
/// After this many failures in a row, the error is stored and reported as a problem.
const FAILURES_BEFORE_REPORT: u32 = 3;
/// Slow failures are reported after this time.
const TIME_BEFORE_REPORT: Duration = Duration::from_secs(6);
/// Length limit for stored errors. Fits a permission error and the command that fixes it.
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

/// Runs actions until none are pending or this node loses leadership.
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
        let outcomes = attempt(&automations, automation.clone(), switch).await?;
        let result = outcomes.values().try_for_each(|outcome| outcome.clone().map(drop));
        if result.is_ok() {
            failures = 0;
            begun = Instant::now();
            backoff = RETRY_BACKOFF;
        } else {
            failures += 1;
        }
        let is_reported =
            failures >= FAILURES_BEFORE_REPORT || begun.elapsed() >= TIME_BEFORE_REPORT;
        record(&automations, &name, switch, &outcomes, is_reported).await?;
        if result.is_err() {
            pause(&automations, &automation, is_reported, backoff.pause()).await?;
        }
    }
    Ok(())
}

/// The final outcome of an action that needs no retry.
#[derive(Clone)]
enum Outcome {
    Done,
    /// Abandoned, because a late retry would switch a device unexpectedly.
    Dropped {
        reason: String,
    },
}

/// Outcomes by action index.
type Outcomes = BTreeMap<usize, Result<Outcome>>;

/// Runs all pending actions concurrently, so an unresponsive webhook cannot delay commands.
async fn attempt(
    automations: &Arc<Automations>,
    mut automation: Automation,
    switch: Switch,
) -> Result<Outcomes> {
    let wiring = &Wiring::read(automations, Freshness::Local).await?;
    wiring.connect(&mut automation);
    let run = &Run { automations, wiring, automation: &automation, switch };
    let mut pending = Vec::new();
    for (place, action) in automation.rule.actions_for(switch.turns_on).into_iter().enumerate() {
        if !automation.state.done.contains(&place) {
            pending.push(async move { (place, run.outcome(place, action).await) });
        }
    }
    Ok(join_all(pending).await.into_iter().collect())
}

/// One attempt at the actions of `switch`.
struct Run<'a> {
    automations: &'a Arc<Automations>,
    wiring: &'a Wiring,
    automation: &'a Automation,
    switch: Switch,
}

impl Run<'_> {
    async fn outcome(&self, place: usize, action: &Action) -> Result<Outcome> {
        let Self { automations, wiring, automation, switch } = *self;
        let age_ms = automations.node.log_time_ms().saturating_sub(switch.at_ms);
        let is_press = switch.turns_on && wiring.watches_button(automation);
        if is_press && action.is_message() && age_ms > PRESS_AGE_US_MAX / 1_000 {
            return Ok(Outcome::Dropped { reason: "the press is too long ago".into() });
        }
        match timeout(ACTION_TIMEOUT, self.act(place, action)).await {
            Ok(Err(error)) if action.is_message() && error.kind == Kind::Conflict => {
                Ok(Outcome::Dropped { reason: error.message })
            }
            Ok(result) => result.map(|()| Outcome::Done),
            Err(_) => Err(Error::unavailable("the action timed out")),
        }
    }

    async fn act(&self, place: usize, action: &Action) -> Result<()> {
        let Self { automations, wiring, automation, switch } = *self;
        let Some(switching) = automation.switching(action) else {
            return self.call(place, action.clone()).await;
        };
        if !wiring.devices.contains_key(switching.switch) {
            self.call(place, action.clone()).await?;
            return confirmation::wait(automations, automation, switch, switching).await;
        }
        if let Some(denial) = acting::denial(automations, automation) {
            return Err(denial);
        }
        // Only one-shot rules need an override. The controller derives other demands from rule state.
        if wiring.is_one_off(automation) {
            device::hold_for_rule(automations, automation, switching).await?;
        }
        Ok(())
    }

    async fn call(&self, place: usize, mut action: Action) -> Result<()> {
        let Self { automations, automation, switch, .. } = *self;
        let context = acting::context(automations, automation).await?;
        let node = automations.running_node()?;
        let schema =
            node.registry().resolve(&action.operation)?.descriptor().input.inlined().to_value();
        if schema["properties"].get("idempotency_key").is_some() {
            let suffix = if place == 0 { String::new() } else { format!("-{place}") };
            let key = format!("{}-{}{suffix}", automation.rule.name, switch.at_ms);
            action.input.insert("idempotency_key".into(), key.into());
        }
        if action.is_notice()
            && let Some(serde_json::Value::String(text)) = action.input.get_mut("text")
        {
            *text += &words::triggering_series_suffix(automation);
        }
        node.call(context, action.operation, action.input.into()).await.map(drop)
    }
}

/// Retries until the attempt is stored, because even a failed attempt may have reached the device.
async fn record(
    automations: &Automations,
    name: &str,
    switch: Switch,
    outcomes: &Outcomes,
    is_reported: bool,
) -> Result<()> {
    let now_ms = automations.node.log_time_ms();
    let error = outcomes.values().find_map(|outcome| outcome.as_ref().err());
    let attempt = if error.is_none() { Attempt::Succeeded } else { Attempt::Failed };
    let change = |automation: &mut Automation| {
        for (place, outcome) in outcomes {
            if let Ok(Outcome::Dropped { reason }) = outcome {
                automation.state.history.add(EventKind::Note, words::dropped(reason), now_ms);
            }
            if outcome.is_ok() && automation.state.last_switch == Some(switch) {
                automation.state.done.insert(*place);
            }
        }
        automation.state.record_attempt(switch, attempt, now_ms);
        if let Some(error) = error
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

/// Waits before retrying. Returns early on a newer transition, or if a user sets or resumes the automation, which also
/// clears the reported failure.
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
