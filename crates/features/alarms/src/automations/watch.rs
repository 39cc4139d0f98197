//! While this node leads: judges the automations, and does the switchings that they owe.

use super::record::{Record, Sight, Switching};
use super::{acting, rule::When};
use crate::evaluator::{Now, RuleEvaluator, Seen};
use crate::{Alarms, needs::record::Reports, sender::FAILURES_TOLD, watch::LOOK};
use althing_operations::text::on_one_line;
use althing_protocol::{Backoff, Error, Result};
use althing_readings::Reading;
use althing_realm::{Freshness, View, blocking};
use futures::FutureExt as _;
use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

/// For one try of an action.
const ACTION_WAIT: Duration = Duration::from_secs(15);
/// The pauses after failures in a row.
const PAUSES: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));
/// Holds a denial with its command.
const FAILURE_CHARS_MAX: usize = 400;

/// The memory of one series: its verdicts, and the time of its newest reading at the last look.
type Sensor = (RuleEvaluator, Option<u64>);
/// The task of each automation. It outlasts the leadership, so that a deposed leader records its last try.
type Senders = Mutex<BTreeMap<String, JoinHandle<Option<Result<()>>>>>;

pub(crate) async fn run(alarms: Arc<Alarms>) {
    let senders = Senders::default();
    let watch = || async {
        alarms.reports.lock().clear();
        let (began, mut sensors) = (Instant::now(), BTreeMap::new());
        loop {
            if let Err(error) = look(&alarms, &mut sensors, &senders, began).await {
                althing_context::note_error(&error);
            }
            sleep(LOOK).await;
        }
    };
    alarms.node.while_leader(watch).await;
}

async fn look(
    alarms: &Arc<Alarms>,
    sensors: &mut BTreeMap<String, [Sensor; 2]>,
    senders: &Senders,
    began: Instant,
) -> Result<()> {
    let (store, mut before) = (&alarms.automations, std::mem::take(sensors));
    let records = store.all(Freshness::Local).await?;
    let acted = |it: &Record| Some((it.rule.name.clone(), it.state.newest?.at_ms));
    let acted_ms = BTreeMap::from_iter(records.values().filter_map(acted));
    let now =
        Now { watched_ms: began.elapsed().as_millis() as u64, log_ms: alarms.actors.now_ms()? };
    let mut noted = Ok(());
    for (name, mut record) in records.into_iter().filter(|(_, record)| record.runs()) {
        let (view, old) = (alarms.node.realm.view(Freshness::Local).await?, record.clone());
        let mut pair = before.remove(&name).unwrap_or_default();
        let read =
            move || Ok(([0, 1].map(|at| see(&view, &old, at, &mut pair[at], now)), pair, old));
        let (mut seen, pair, old) = blocking(read).await?;
        sensors.insert(name.clone(), pair);
        if let When::Need { id } = &record.rule.when {
            seen[0] = see_need(&alarms.reports.lock(), id.as_deref().unwrap_or_default());
        }
        record.look(Sight { seen, acted_ms: &acted_ms }, now.log_ms);
        if record != old {
            // A person or a sender may have changed the record since. Then the next look judges anew.
            let mut plan = |it: Option<Record>| {
                if it.as_ref() == Some(&old) { Some(record.clone()) } else { it }
            };
            noted = noted.and(store.replace(&name, &mut plan).await.map(drop));
        }
        if record.state.is_stopped {
            for partner in &record.state.partners {
                let stop = |it: &mut Record| it.state.stop(&name, now.log_ms);
                noted = noted.and(store.update(partner, stop).await);
            }
        }
        let mut senders = senders.lock();
        senders.retain(|_, sender| !sender.is_finished());
        if record.state.is_owed && !senders.contains_key(&name) {
            let send = send(Arc::clone(alarms), name.clone()).boxed();
            let send = alarms.node.stopping().clone().run_until_cancelled_owned(send);
            senders.insert(name, alarms.node.tracker().spawn(send));
        }
    }
    noted
}

/// The series at this place of the rule. Blocks.
fn see(view: &View, record: &Record, at: usize, sensor: &mut Sensor, now: Now) -> Seen {
    let series = record.rule.series()[at].and_then(|series| series.parse().ok());
    let Some(Ok(newest)) = series.map(|series| althing_readings::reading(view, &series)) else {
        return Seen::Unsure;
    };
    let (unit, (evaluator, seen_us)) = (&record.units[at], sensor);
    let last_us = std::mem::replace(seen_us, newest.as_ref().map(|it| it.time_us));
    // A value counts even if the next one came before this look.
    let is_news = |past: &Reading| past.value_in(unit).is_some_and(|it| record.is_news(it));
    let fresh = newest.as_ref().zip(last_us).filter(|(it, us)| at == 0 && *us < it.time_us);
    let brief = fresh.and_then(|(it, us)| it.find_since(view, us, is_news).ok()?);
    evaluator.see(unit, brief.or(newest).as_ref(), now)
}

fn see_need(reports: &Reports, id: &str) -> Seen {
    let reports = || reports.values().flatten();
    match reports().flat_map(|report| &report.needs).any(|need| need.id.starts_with(id)) {
        true => Seen::Value(1.0),
        false if reports().any(|report| report.covers(id)) => Seen::Value(0.0),
        false => Seen::Unsure,
    }
}

/// Ends when the automation owes nothing, or this node no longer leads.
async fn send(alarms: Arc<Alarms>, name: String) -> Result<()> {
    let (store, mut failures, mut pauses) = (&alarms.automations, 0, PAUSES);
    // A deposed leader with an old state would send an old switching after the next leader sent a newer one.
    while let Some(record) = store.all(Freshness::Linearizable).await?.remove(&name)
        && let Some(switching) = record.state.newest
        && record.state.is_owed
        && record.runs()
        && alarms.node.realm.leads()
    {
        let late = |_| Err(Error::unavailable("the action: gave no answer in time"));
        let done =
            timeout(ACTION_WAIT, act(&alarms, &record, switching)).await.unwrap_or_else(late);
        (failures, pauses) = if done.is_ok() { (0, PAUSES) } else { (failures + 1, pauses) };
        let now_ms = alarms.actors.now_ms()?;
        let note = |it: &mut Record| {
            it.state.tried(switching, done.is_ok(), now_ms);
            // Only once: a device that is down for a month must not fill the history.
            if let Err(error) = &done
                && failures >= FAILURES_TOLD
                && it.state.failure.is_none()
            {
                let reason = on_one_line(&error.message, FAILURE_CHARS_MAX);
                it.state.note("failed", format!("The action fails: {reason}."), now_ms);
                it.state.failure = Some(reason);
            }
        };
        while store.update(&name, &note).await.is_err() {
            sleep(LOOK).await;
        }
        // A newer switching or rule ends the pause.
        let end = Instant::now() + if done.is_ok() { Duration::ZERO } else { pauses.pause() };
        let is_same = |it: &Record| it.state.newest == Some(switching) && it.rule == record.rule;
        while Instant::now() < end
            && store.all(Freshness::Local).await?.get(&name).is_some_and(is_same)
        {
            sleep(LOOK).await;
        }
    }
    Ok(())
}

async fn act(alarms: &Arc<Alarms>, record: &Record, switching: Switching) -> Result<()> {
    let Some(mut action) = record.rule.action(switching.is_on).cloned() else { return Ok(()) };
    let (context, node) = (acting::context(alarms, record).await?, alarms.running_node()?);
    let schema = node.registry().resolve(&action.operation)?.descriptor().input.as_value();
    if schema["properties"].get("idempotency_key").is_some() {
        let key = format!("{}-{}", record.rule.name, switching.at_ms);
        action.input.insert("idempotency_key".into(), key.into());
    }
    node.call(context, action.operation, action.input.into()).await.map(drop)
}
