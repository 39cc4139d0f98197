//! The operations: set, list, show, try and remove alarms.

use crate::access::MANAGE;
use crate::actors::{ALARMS_MAX, Roster};
use crate::data::{Message, Rule, State};
use crate::input::{SetInput, UNIT_CHARS_MAX, check_name};
use crate::needs::record::{RECORDS_MAX, Record};
use crate::shown::{
    AlarmDetails, AlarmList, AlarmNotice, AlarmRemoved, AlarmShown, AlarmTrial, DeliveryShown,
    DeliveryState, Hindrance, is_finished,
};
use crate::{Alarms, api, words};
use althing_operations::{Context, GrantNeeded, Need, Nothing, Operation, text::on_one_line, with};
use althing_protocol::{Error, Result, SYS};
use althing_readings::Series;
use althing_realm::access::ReadCheck;
use althing_realm::{Freshness, blocking};
use futures::future::join_all;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// The house shows the names of alarms to each caller with this grant.
pub(crate) const SEE: &str = "status";
/// An error names so many series that are near to a misspelt one.
const NEAR_MAX: usize = 3;
/// A series is near if it shares this part of its letters.
const NEAR_SHARE: f64 = 0.5;

/// Names an alarm or an automation.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NameInput {
    /// Its name.
    pub name: String,
}

pub(crate) fn operations(alarms: &Arc<Alarms>) -> Vec<Operation> {
    let managing = || GrantNeeded::new(SYS, MANAGE).at("name");
    let manage = |name: &str| Ok(Need::new(SYS, MANAGE).at(check_name("alarm", name)?));
    let freezer = json!({"name": "freezer"});
    vec![
        Operation::local_action(
            api::ALARM_SET,
            "Sets an alarm on a series or on the needs of the house, or replaces its rule. Also needs the grant to see those.",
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
            "Sends a trial to each receiver of an alarm, and tells which receivers took it.",
            managing(),
            move |input: &NameInput| manage(&input.name),
            with(alarms, send_trial),
        )
        .example(freezer.clone()),
        Operation::local_action(
            api::ALARM_REMOVE,
            "Removes an alarm. If it is on, its receivers get the end. A second removal drops unsent notices.",
            managing(),
            move |input: &NameInput| manage(&input.name),
            with(alarms, remove),
        )
        .example(freezer.clone()),
        Operation::needing(api::ALARM_LIST,
            "Lists the alarms on needs, and those on the series that the caller may see.",
            Need::new(SYS, SEE),
            with(alarms, list),
        )
        .example(json!({})),
        Operation::needing(api::ALARM_SHOW,
            "Shows an alarm with its last notices. Also needs the grant to see its series.",
            Need::new(SYS, SEE),
            with(alarms, show),
        )
        .example(freezer),
    ]
}

async fn set(alarms: Arc<Alarms>, context: Context, input: SetInput) -> Result<AlarmShown> {
    check_is_member(&alarms)?;
    let mut rule = input.rule(&context.caller.name)?;
    if rule.is_on_needs() {
        context.allow(&Need::new(SYS, SEE)).await?;
    } else {
        let series = rule.condition.series.parse()?;
        allow_series(&alarms, &context, &rule.condition.series).await?;
        rule.condition.unit = unit(&alarms, context, series).await?;
    }
    for to in &rule.receivers {
        alarms.receivers.check(to).await?;
    }
    let _changing = alarms.changing.lock().await;
    let (all, name) = (alarms.list(Freshness::Linearizable).await?.alarms, &rule.name);
    if let Some(other) = all.iter().find(|it| it.name == *name && it.needs != rule.is_on_needs()) {
        let kind = if other.needs { "the needs" } else { "a series" };
        return Err(Error::invalid(format!(
            "alarm {name}: watches {kind}; choose another name, or run `althing alarm remove {name}`"
        )));
    }
    if !rule.is_on_needs() {
        return set_on_series(&alarms, rule).await;
    }
    if all.iter().filter(|it| it.needs && it.name != *name).count() >= RECORDS_MAX {
        return Err(Error::exhausted(format!(
            "alarm {name}: the realm has {RECORDS_MAX} alarms on needs, which is the limit; `althing alarm remove` \
             makes room"
        )));
    }
    let mut plan = |old| Some(Record::with_rule(old, rule.clone()));
    Ok(alarms.needs.replace(name, &mut plan).await?.ok_or_else(|| unknown(name))?.shown())
}

async fn set_on_series(alarms: &Alarms, rule: Rule) -> Result<AlarmShown> {
    let actors = &alarms.actors;
    let roster = actors.roster(Freshness::Linearizable).await?;
    if let Some(Hindrance { reason, command }) = actors.hindrance(&roster) {
        return Err(Error::conflict(format!("alarms: {reason}; run: {command}")));
    }
    let (roster, name) = (sweep(alarms, &roster).await?, rule.name.clone());
    let message = Message::Set { rule, at_ms: actors.now_ms()? };
    if roster.alarms.contains_key(&name) {
        actors.tell(&name, &message).await?;
    } else if roster.alarms.len() < ALARMS_MAX {
        actors.spawn(&name, &message).await?;
    } else {
        return Err(Error::exhausted(format!(
            "alarm {name}: the realm has {ALARMS_MAX} alarms, which is the limit; `althing alarm remove` makes room"
        )));
    }
    Ok(find(&*actors.roster(Freshness::Linearizable).await?, &name)?.1)
}

/// The present unit of `series`, which must have a reading.
pub(crate) async fn unit(alarms: &Alarms, context: Context, series: Series) -> Result<String> {
    let view = alarms.actors.realm.view(Freshness::Linearizable).await?;
    let may_see = series_check(alarms, &context)?;
    blocking(move || {
        if let Some(reading) = althing_readings::reading(&view, &series)? {
            if on_one_line(&reading.unit, UNIT_CHARS_MAX) == reading.unit {
                return Ok(reading.unit);
            }
            return Err(Error::invalid(format!(
                "series {series}: its unit is no line of up to {UNIT_CHARS_MAX} characters; mend the writer of \
                 the series"
            )));
        }
        let (wanted, mut near) = (series.to_string(), Vec::new());
        althing_readings::each_series(&view, |known| {
            let known = known.to_string();
            let share = strsim::normalized_damerau_levenshtein(&wanted, &known);
            if share >= NEAR_SHARE && may_see(&known) {
                near.push((share, known));
                near.sort_by(|a, b| b.0.total_cmp(&a.0));
                near.truncate(NEAR_MAX);
            }
        })?;
        let near = Vec::from_iter(near.into_iter().map(|(_, known)| known)).join(" or ");
        let hint = if near.is_empty() { near } else { format!("did you mean {near}? ") };
        Err(Error::not_found(format!(
            "series {series}: has no reading; {hint}`althing readings list` shows all series"
        )))
    })
    .await
}

async fn remove(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<AlarmRemoved> {
    let (actors, name) = (&alarms.actors, input.name);
    check_is_member(&alarms)?;
    let _changing = alarms.changing.lock().await;
    if alarms.needs.is_unreadable(&name, Freshness::Linearizable).await? {
        alarms.needs.discard(&name).await?;
        return Ok(AlarmRemoved { owes: false });
    }
    if alarms.needs.all(Freshness::Linearizable).await?.contains_key(&name) {
        let at_ms = actors.now_ms()?;
        let mut plan = |old: Option<Record>| {
            let mut record = old.filter(|old| !old.removed)?;
            record.remove(at_ms);
            Some(record)
        };
        return Ok(AlarmRemoved { owes: alarms.needs.replace(&name, &mut plan).await?.is_some() });
    }
    let roster = actors.roster(Freshness::Linearizable).await?;
    let kept = roster.alarms.get(&name).ok_or_else(|| unknown(&name))?;
    // A program that is not ours gets no message.
    if roster.unfit.is_some() || kept.state.as_ref().is_none_or(|state| state.removed) {
        actors.delete(&name, kept.runs).await?;
        return Ok(AlarmRemoved { owes: false });
    }
    let by = on_one_line(&context.caller.name, crate::input::NAME_BYTES_MAX);
    actors.tell(&name, &Message::Remove { by, at_ms: actors.now_ms()? }).await?;
    let roster = sweep(&alarms, &*actors.roster(Freshness::Linearizable).await?).await?;
    Ok(AlarmRemoved { owes: roster.alarms.contains_key(&name) })
}

/// Deletes the actors of finished alarms, and gives the rest. The leader does not do this by itself: stopping an actor
/// takes no condition, so the leader could stop an alarm that a person has just set again.
async fn sweep(alarms: &Alarms, roster: &Roster) -> Result<Arc<Roster>> {
    for (name, kept) in &roster.alarms {
        if !kept.runs || kept.state.as_deref().is_some_and(is_finished) {
            alarms.actors.delete(name, kept.runs).await?;
        }
    }
    alarms.actors.roster(Freshness::Linearizable).await
}

async fn send_trial(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<AlarmTrial> {
    check_is_member(&alarms)?;
    let (name, roster) = (input.name, alarms.actors.roster(context.read).await?);
    alarms.needs.check_is_readable(&name, context.read).await?;
    let records = alarms.needs.all(context.read).await?;
    let rule = match records.get(&name) {
        Some(record) => &record.rule,
        None => find(&roster, &name)?.0.rule.as_ref().ok_or_else(|| unknown(&name))?,
    };
    let body = words::trial(rule, alarms.actors.now_ms()?);
    let sends = rule.receivers.iter().map(|to| alarms.receivers.send(to, &body));
    let shown = |(to, sent): (&String, Result<()>)| DeliveryShown {
        to: to.clone(),
        state: if sent.is_ok() { DeliveryState::Sent } else { DeliveryState::Failed },
        reason: sent.err().map(|error| error.message),
    };
    let sent = join_all(sends).await;
    Ok(AlarmTrial { deliveries: rule.receivers.iter().zip(sent).map(shown).collect() })
}

async fn list(alarms: Arc<Alarms>, context: Context, _: Nothing) -> Result<AlarmList> {
    let mut list = alarms.list(context.read).await?;
    let may_see = series_check(&alarms, &context)?;
    list.alarms.retain(|alarm| alarm.needs || may_see(&alarm.series));
    Ok(list)
}

async fn show(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<AlarmDetails> {
    let name = input.name;
    alarms.needs.check_is_readable(&name, context.read).await?;
    if let Some(record) = alarms.needs.all(context.read).await?.get(&name) {
        return Ok(record.details());
    }
    let roster = alarms.actors.roster(context.read).await?;
    let (state, alarm) = find(&roster, check_name("alarm", &name)?)?;
    allow_series(&alarms, &context, &alarm.series).await?;
    let may_see = series_check(&alarms, &context)?;
    let mut history = Vec::new();
    // An earlier rule may have watched another series.
    for firing in state.firings.iter().filter(|it| may_see(&it.condition.series)) {
        history
            .extend(firing.notices().map(|it| AlarmNotice::of(it, words::text(&name, firing, it))));
    }
    history.reverse();
    Ok(AlarmDetails { alarm, history, lost: state.lost })
}

fn find<'a>(roster: &'a Roster, name: &str) -> Result<(&'a State, AlarmShown)> {
    let found = roster.state(name).and_then(|state| Some((&**state, AlarmShown::of(state)?)));
    found.ok_or_else(|| unknown(name))
}

fn unknown(name: &str) -> Error {
    Error::not_found(format!("alarm {name}: is not set; `althing alarm list` shows all alarms"))
}

pub(crate) fn series_check(
    alarms: &Alarms,
    context: &Context,
) -> Result<impl Fn(&str) -> bool + use<>> {
    let check = ReadCheck::of(&alarms.actors.realm, context, althing_readings::need(""))?;
    Ok(move |series: &str| check.present(althing_readings::need(series).path).is_some())
}

pub(crate) async fn allow_series(alarms: &Alarms, context: &Context, series: &str) -> Result<()> {
    let need = althing_readings::need(series);
    context.allow(&need).await?;
    match series_check(alarms, context)?(series) {
        true => Ok(()),
        // The denial names the reserved method.
        false => context.allow(&Need::new(SYS, "get").at(need.path)).await,
    }
}

pub(crate) fn check_is_member(alarms: &Alarms) -> Result<()> {
    match alarms.actors.realm.observes() {
        true => Err(Error::conflict("alarms: this node only observes the realm; ask a member")),
        false => Ok(()),
    }
}
