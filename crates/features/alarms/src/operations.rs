//! The operations: set, list, show, try and remove alarms.

use crate::access::MANAGE;
use crate::actors::{ALARMS_MAX, Roster};
use crate::data::{Message, Rule, State};
use crate::input::{SetInput, check_name};
use crate::problems::record::{ProblemAlarm, RECORDS_MAX};
use crate::shown::{
    AlarmDetails, AlarmList, AlarmNotice, AlarmRemoved, AlarmShown, AlarmTrial, Blocker,
    DeliveryShown, DeliveryState, is_finished,
};
use crate::{Alarms, api, series, words};
use althing_context::records::NAME_BYTES_MAX;
use althing_operations::{
    Context, GrantTemplate, Nothing, Operation, RequiredGrant, text::on_one_line, with,
};
use althing_protocol::{Error, Result, SYS};
use althing_realm::Freshness;
use futures::future::join_all;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// The `sys` grant method for viewing alarms. It matches `althing status`, which also shows alarm names.
const SEE: &str = "status";

/// Identifies an alarm or an automation.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NameInput {
    /// The alarm's or automation's name.
    pub name: String,
}

pub(crate) fn operations(alarms: &Arc<Alarms>) -> Vec<Operation> {
    let managing = || GrantTemplate::new(SYS, MANAGE).at("name");
    let manage = |name: &str| Ok(RequiredGrant::new(SYS, MANAGE).at(check_name("alarm", name)?));
    let freezer = json!({"name": "freezer"});
    vec![
        Operation::local_action(
            api::ALARM_SET,
            "Sets an alarm on a series or on problems, or replaces its rule. Also requires the grant to read what it watches.",
            managing(),
            move |input: &SetInput| manage(&input.name),
            with(alarms, set),
        )
        .example(json!({
            "name": "freezer", "series": "kitchen/dht22/temperature", "above": -15, "silent": true,
            "for_seconds": 600,
        })),
        Operation::local_action(
            api::ALARM_TRY,
            "Sends a test notice to each receiver of an alarm, and reports which receivers accepted it.",
            managing(),
            move |input: &NameInput| manage(&input.name),
            with(alarms, send_trial),
        )
        .example(freezer.clone()),
        Operation::local_action(
            api::ALARM_REMOVE,
            "Removes an alarm. If it is on, its receivers are notified that it has ended. A second removal drops unsent notices.",
            managing(),
            move |input: &NameInput| manage(&input.name),
            with(alarms, remove),
        )
        .example(freezer.clone()),
        Operation::needing(
            api::ALARM_LIST,
            "Lists the alarms on problems, and those on the series that the caller may see.",
            RequiredGrant::new(SYS, SEE),
            with(alarms, list),
        )
        .example(json!({})),
        Operation::needing(
            api::ALARM_SHOW,
            "Shows an alarm with its latest notices. Also requires the grant to read its series.",
            RequiredGrant::new(SYS, SEE),
            with(alarms, show),
        )
        .example(freezer),
    ]
}

async fn set(alarms: Arc<Alarms>, context: Context, input: SetInput) -> Result<AlarmShown> {
    check_is_member(&alarms)?;
    let mut rule = input.rule(&context.caller.name)?;
    if rule.watches_problems() {
        context.allow(&RequiredGrant::new(SYS, SEE)).await?;
    } else {
        let series = rule.condition.series.parse()?;
        series::check_readable(&alarms.node.realm, &context, &rule.condition.series).await?;
        rule.condition.unit = series::current_unit(&alarms.node.realm, &context, series).await?;
    }
    for to in &rule.receivers {
        alarms.receivers.check(to).await?;
    }
    let _changing = alarms.changing.lock().await;
    let existing = alarms.list(Freshness::Linearizable).await?.alarms;
    let name = &rule.name;
    let is_other_kind = |alarm: &&AlarmShown| alarm.needs != rule.watches_problems();
    if let Some(other) = existing.iter().filter(is_other_kind).find(|alarm| alarm.name == *name) {
        let watched = if other.needs { "problems" } else { "a series" };
        return Err(Error::invalid(format!(
            "alarm {name}: watches {watched}; choose another name, or run `althing alarm remove {name}`"
        )));
    }
    if rule.watches_problems() {
        set_on_problems(&alarms, rule, &existing).await
    } else {
        set_on_series(&alarms, rule).await
    }
}

async fn set_on_problems(
    alarms: &Alarms,
    rule: Rule,
    existing: &[AlarmShown],
) -> Result<AlarmShown> {
    let name = &rule.name;
    let others = existing.iter().filter(|alarm| alarm.needs && alarm.name != *name).count();
    if others >= RECORDS_MAX {
        return Err(Error::exhausted(format!(
            "alarm {name}: the realm has {RECORDS_MAX} alarms on problems, which is the limit; remove one with \
             `althing alarm remove`"
        )));
    }
    let mut plan = |old| Some(ProblemAlarm::with_rule(old, rule.clone()));
    let stored = alarms.problem_alarms.replace(name, &mut plan).await?;
    Ok(stored.ok_or_else(|| not_found(name))?.shown())
}

async fn set_on_series(alarms: &Alarms, rule: Rule) -> Result<AlarmShown> {
    let actors = &alarms.actors;
    let roster = actors.roster(Freshness::Linearizable).await?;
    if let Some(Blocker { reason, command }) = actors.blocker(&roster) {
        return Err(Error::conflict(format!("alarms: {reason}; run: {command}")));
    }
    let roster = sweep(alarms, &roster).await?;
    let name = rule.name.clone();
    let message = Message::Set { rule, at_ms: alarms.node.log_time_ms()? };
    if roster.alarms.contains_key(&name) {
        actors.send(&name, &message).await?;
    } else if roster.alarms.len() < ALARMS_MAX {
        actors.spawn(&name, &message).await?;
    } else {
        return Err(Error::exhausted(format!(
            "alarm {name}: the realm has {ALARMS_MAX} alarms, which is the limit; remove one with `althing alarm remove`"
        )));
    }
    let roster = actors.roster(Freshness::Linearizable).await?;
    let (_, shown) = find(&roster, &name)?;
    Ok(shown)
}

async fn remove(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<AlarmRemoved> {
    let actors = &alarms.actors;
    let name = input.name;
    check_is_member(&alarms)?;
    let _changing = alarms.changing.lock().await;
    if alarms.problem_alarms.is_unreadable(&name, Freshness::Linearizable).await? {
        alarms.problem_alarms.remove(&name).await?;
        return Ok(AlarmRemoved { owes: false });
    }
    if alarms.problem_alarms.get(&name, Freshness::Linearizable).await?.is_some() {
        let at_ms = alarms.node.log_time_ms()?;
        let mut plan = |old: Option<ProblemAlarm>| {
            let mut record = old.filter(|old| !old.removed)?;
            record.remove(at_ms);
            Some(record)
        };
        let remaining = alarms.problem_alarms.replace(&name, &mut plan).await?;
        return Ok(AlarmRemoved { owes: remaining.is_some() });
    }
    let roster = actors.roster(Freshness::Linearizable).await?;
    let alarm = roster.alarms.get(&name).ok_or_else(|| not_found(&name))?;
    // Never send messages to an unrecognised program.
    if roster.program_blocker.is_some() || alarm.state.as_ref().is_none_or(|state| state.removed) {
        actors.delete(&name, alarm.is_running).await?;
        return Ok(AlarmRemoved { owes: false });
    }
    let by = on_one_line(&context.caller.name, NAME_BYTES_MAX);
    actors.send(&name, &Message::Remove { by, at_ms: alarms.node.log_time_ms()? }).await?;
    let roster = sweep(&alarms, &*actors.roster(Freshness::Linearizable).await?).await?;
    Ok(AlarmRemoved { owes: roster.alarms.contains_key(&name) })
}

/// Deletes the actors of finished alarms and returns the rest. This is not a background task because stopping an actor
/// is unconditional, so the leader could race with a user re-creating the alarm.
async fn sweep(alarms: &Alarms, roster: &Roster) -> Result<Arc<Roster>> {
    for (name, alarm) in &roster.alarms {
        if !alarm.is_running || alarm.state.as_deref().is_some_and(is_finished) {
            alarms.actors.delete(name, alarm.is_running).await?;
        }
    }
    alarms.actors.roster(Freshness::Linearizable).await
}

async fn send_trial(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<AlarmTrial> {
    check_is_member(&alarms)?;
    let name = input.name;
    let roster = alarms.actors.roster(context.read).await?;
    let rule = match alarms.problem_alarms.get(&name, context.read).await? {
        Some(alarm) => alarm.rule,
        None => {
            let (state, _) = find(&roster, &name)?;
            state.rule.clone().ok_or_else(|| not_found(&name))?
        }
    };
    let body = words::trial(&rule, alarms.node.log_time_ms()?);
    let results = join_all(rule.receivers.iter().map(|to| alarms.receivers.send(to, &body))).await;
    let mut deliveries = Vec::new();
    for (to, result) in rule.receivers.into_iter().zip(results) {
        let state = if result.is_ok() { DeliveryState::Sent } else { DeliveryState::Failed };
        deliveries.push(DeliveryShown {
            to,
            state,
            reason: result.err().map(|error| error.message),
        });
    }
    Ok(AlarmTrial { deliveries })
}

async fn list(alarms: Arc<Alarms>, context: Context, _: Nothing) -> Result<AlarmList> {
    let mut list = alarms.list(context.read).await?;
    let may_read = series::read_filter(&alarms.node.realm, &context)?;
    list.alarms.retain(|alarm| alarm.needs || may_read(&alarm.series));
    Ok(list)
}

async fn show(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<AlarmDetails> {
    let name = input.name;
    if let Some(alarm) = alarms.problem_alarms.get(&name, context.read).await? {
        return Ok(alarm.details());
    }
    let roster = alarms.actors.roster(context.read).await?;
    let (state, alarm) = find(&roster, check_name("alarm", &name)?)?;
    series::check_readable(&alarms.node.realm, &context, &alarm.series).await?;
    let may_read = series::read_filter(&alarms.node.realm, &context)?;
    let mut history = Vec::new();
    // Check access per firing, since an earlier rule may have watched a different series.
    for firing in state.firings.iter().filter(|firing| may_read(&firing.condition.series)) {
        for notice in firing.notices() {
            history.push(AlarmNotice::of(notice, words::text(&name, firing, notice)));
        }
    }
    history.reverse();
    Ok(AlarmDetails { alarm, history, lost: state.lost })
}

fn find<'a>(roster: &'a Roster, name: &str) -> Result<(&'a State, AlarmShown)> {
    let found = roster.state(name).and_then(|state| Some((&**state, AlarmShown::of(state)?)));
    found.ok_or_else(|| not_found(name))
}

fn not_found(name: &str) -> Error {
    Error::not_found(format!("alarm {name}: does not exist; `althing alarm list` shows all alarms"))
}

fn check_is_member(alarms: &Alarms) -> Result<()> {
    if alarms.node.realm.observes() {
        return Err(Error::conflict(
            "alarms: this node only observes the realm; use a node that is a member",
        ));
    }
    Ok(())
}
