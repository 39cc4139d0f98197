//! The operations: set, list, show, try and remove alarms.

use crate::input::{AlarmSettings, SetInput, check_name};
use crate::problems::{self, record::ProblemAlarm};
use crate::series::record::{Change, SeriesAlarm};
use crate::shown::{
    AlarmDetails, AlarmList, AlarmRemoved, AlarmShown, AlarmTrial, DeliveryShown, DeliveryState,
};
use crate::{Alarms, api, rule::Rule, series, words};
use althing_context::records::NAME_BYTES_MAX;
use althing_mqtt::InputKind;
use althing_operations::{
    Context, GrantTemplate, Nothing, Operation, RequiredGrant, edit::overtaken, text::on_one_line,
    with,
};
use althing_protocol::{Error, Kind, Result, SYS};
use althing_realm::Freshness;
use futures::future::join_all;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// The `sys` grant method for setting, testing and removing alarms. The grant's path is the alarm's name.
pub(crate) const MANAGE: &str = "alarm";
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
            "Sets an alarm on a series or on problems, or changes the named fields of its rule. Also requires the grant to read what it watches.",
            managing(),
            move |input: &SetInput| manage(&input.name),
            with(alarms, set),
        )
        .example(json!({
            "name": "freezer", "series": "kitchen/dht22/temperature", "above": -15,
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
    let SetInput { name, edit } = input;
    let subject = format!("alarm {name}");
    let seen = stored_rule(&alarms, &name).await?;
    let stored = seen.as_ref().map(AlarmSettings::of);
    edit.check_revision(&subject, stored.as_ref())?;
    // An alarm of the other kind is refused below, and has no fields to give.
    let is_same_kind = |stored: &&AlarmSettings| match stored.needs {
        true => edit.patch.get("series").is_none_or(|series| series == ""),
        false => edit.patch.get("needs").is_none_or(|needs| needs != true),
    };
    let base = stored.as_ref().filter(|_| !edit.replace).filter(is_same_kind);
    if let Some(base) = base.filter(|base| !base.needs) {
        series::check_readable(&alarms.node.realm, &context, &base.series).await?;
    }
    let settings = edit.patch.over(&subject, base)?;
    if settings.is.is_some()
        && ["above", "below"].iter().any(|it| edit.patch.get(it).is_some_and(|it| !it.is_null()))
    {
        return Err(Error::invalid(format!("{subject}: give `is` or limits, not both")));
    }
    let mut rule = settings.rule(name.clone(), &alarms.node.name_of(&context.caller).await?)?;
    if rule.watches_problems() {
        context.allow(&RequiredGrant::new(SYS, SEE)).await?;
    } else {
        describe_series(&alarms, &context, &mut rule).await?;
    }
    // Limits that the change leaves alone stay in the unit that they were given in.
    let names_limits = ["series", "above", "below", "is"].iter().any(|it| edit.patch.names(it));
    if let Some(seen) = seen.as_ref().filter(|_| !names_limits) {
        rule.condition.unit.clone_from(&seen.condition.unit);
    }
    for to in &rule.receivers {
        alarms.receivers.check(to).await?;
    }
    let _changing = alarms.changing.lock().await;
    let existing = alarms.list(Freshness::Linearizable).await?.alarms;
    check_name_and_room(&rule, &existing)?;
    let check = |stored: Option<&Rule>| match stored == seen.as_ref() {
        true => Ok(()),
        false => Err(overtaken(&subject)),
    };
    if rule.watches_problems() {
        let mut plan = |old: Option<ProblemAlarm>| {
            check(old.as_ref().filter(|old| !old.removed).map(|old| &old.rule))?;
            Ok(Some(ProblemAlarm::with_rule(old, rule.clone())))
        };
        let stored =
            alarms.problem_alarms.try_replace(&name, &mut plan, &Default::default()).await?;
        return Ok(stored.ok_or_else(|| not_found(&name))?.shown());
    }
    alarms.series_alarms.set(rule, alarms.node.log_time_ms(), check).await?;
    Ok(series_alarm(&alarms, &name, Freshness::Linearizable).await?.shown())
}

/// The rule of the alarm `name`, unless that is removed or cannot be read.
async fn stored_rule(alarms: &Alarms, name: &str) -> Result<Option<Rule>> {
    let mut on_series = alarms.series_alarms.all(Freshness::Linearizable).await?;
    let mut on_problems = alarms.problem_alarms.all(Freshness::Local).await?;
    let of_series = on_series.remove(name).filter(|alarm| !alarm.removed).map(|alarm| alarm.rule);
    Ok(of_series
        .or(on_problems.remove(name).filter(|alarm| !alarm.removed).map(|alarm| alarm.rule)))
}

/// Notes the unit and the kind of the rule's series, and refuses a limit that it can never pass.
async fn describe_series(alarms: &Alarms, context: &Context, rule: &mut Rule) -> Result<()> {
    let Rule { name, condition, .. } = rule;
    let series = condition.series.parse()?;
    series::check_readable(&alarms.node.realm, context, &condition.series).await?;
    let inputs = alarms.node.read(Freshness::Local, althing_mqtt::inputs).await?;
    let input = althing_mqtt::input_of(&inputs, &condition.series);
    condition.unit = match series::current_unit(&alarms.node.realm, context, series).await {
        // A leak sensor may not have reported yet.
        Err(error) if error.kind == Kind::NotFound => {
            input.filter(|input| input.kind == InputKind::State).ok_or(error)?.unit.clone()
        }
        unit => unit?,
    };
    let kind = input.map(|input| input.kind).unwrap_or_default();
    condition.is_state = kind == InputKind::State;
    if !kind.can_meet(condition.above, None) || !kind.can_meet(None, condition.below) {
        return Err(Error::invalid(format!(
            "alarm {name}: {} is only ever on or off, so its limit is never passed; write `--is on` or `--is off`",
            condition.series
        )));
    }
    Ok(())
}

/// Fails if an alarm of the other kind has the rule's name, or if the realm has too many of this kind.
fn check_name_and_room(rule: &Rule, existing: &[AlarmShown]) -> Result<()> {
    let name = &rule.name;
    let (same_kind, other_kind): (Vec<_>, Vec<_>) =
        existing.iter().partition(|alarm| alarm.needs == rule.watches_problems());
    if let Some(other) = other_kind.iter().find(|alarm| alarm.name == *name) {
        let watched = if other.needs { "problems" } else { "a series" };
        return Err(Error::invalid(format!(
            "alarm {name}: watches {watched}; choose another name, or run `althing alarm remove {name}`"
        )));
    }
    let (limit, kind) = if rule.watches_problems() {
        (problems::record::RECORDS_MAX, "alarms on problems")
    } else {
        (series::record::RECORDS_MAX, "alarms")
    };
    if same_kind.iter().filter(|alarm| alarm.name != *name).count() >= limit {
        return Err(Error::exhausted(format!(
            "alarm {name}: the realm has {limit} {kind}, which is the limit; remove one with `althing alarm remove`"
        )));
    }
    Ok(())
}

async fn remove(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<AlarmRemoved> {
    let Alarms { problem_alarms, series_alarms, .. } = &*alarms;
    let name = input.name;
    let read = Freshness::Linearizable;
    check_is_member(&alarms)?;
    let _changing = alarms.changing.lock().await;
    if problem_alarms.is_unreadable(&name, read).await? {
        problem_alarms.remove(&name).await?;
        return Ok(AlarmRemoved { owes: false });
    }
    if series_alarms.records.is_unreadable(&name, read).await? {
        series_alarms.records.remove(&name).await?;
        return Ok(AlarmRemoved { owes: false });
    }
    let at_ms = alarms.node.log_time_ms();
    if problem_alarms.get(&name, read).await?.is_some() {
        let mut plan = |old: Option<ProblemAlarm>| {
            let mut record = old.filter(|old| !old.removed)?;
            record.remove(at_ms);
            Some(record)
        };
        let remaining = problem_alarms.replace(&name, &mut plan).await?;
        return Ok(AlarmRemoved { owes: remaining.is_some() });
    }
    series_alarm(&alarms, &name, read).await?;
    let by = on_one_line(&alarms.node.name_of(&context.caller).await?, NAME_BYTES_MAX);
    series_alarms.apply(&name, Change::Remove { by, at_ms }).await?;
    Ok(AlarmRemoved { owes: series_alarms.get(&name, read).await?.is_some() })
}

async fn send_trial(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<AlarmTrial> {
    check_is_member(&alarms)?;
    let name = input.name;
    let rule = match alarms.problem_alarms.get(&name, context.read).await? {
        Some(alarm) => alarm.rule,
        None => series_alarm(&alarms, &name, context.read).await?.rule,
    };
    let body = words::trial(&rule, alarms.node.log_time_ms());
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
    let alarm = series_alarm(&alarms, check_name("alarm", &name)?, context.read).await?;
    series::check_readable(&alarms.node.realm, &context, &alarm.rule.condition.series).await?;
    Ok(alarm.details(series::read_filter(&alarms.node.realm, &context)?))
}

async fn series_alarm(alarms: &Alarms, name: &str, read: Freshness) -> Result<SeriesAlarm> {
    alarms.series_alarms.get(name, read).await?.ok_or_else(|| not_found(name))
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
