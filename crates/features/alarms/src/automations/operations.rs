//! The operations: set, pause, remove, list, show and try automations.

use super::acting::{self, MANAGE};
use super::record::{Record, State};
use super::rule::{AutomationRule, When, daily};
use super::shown::{Automation, AutomationList};
use crate::input::{NAME_BYTES_MAX, check_name};
use crate::operations::{NameInput, SEE, allow_series, check_is_member, series_check, unit};
use crate::{Alarms, api};
use althing_context::zone::Zone;
use althing_operations::{Context, GrantNeeded, Need, Nothing, Operation, text::on_one_line, with};
use althing_outbound::stored::quoted;
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Freshness, access::is_private, blocking};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// Automations in a realm.
pub(super) const AUTOMATIONS_MAX: usize = 64;

/// Pauses or resumes an automation.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PauseInput {
    /// The automation's name.
    pub name: String,
    /// False resumes the automation, and also ends a stop.
    pub paused: bool,
}

pub(crate) fn all(alarms: &Arc<Alarms>) -> Vec<Operation> {
    let (managing, see) = (|| GrantNeeded::new(SYS, MANAGE).at("name"), || Need::new(SYS, SEE));
    let manage = |name: &str| Ok(Need::new(SYS, MANAGE).at(check_name(MANAGE, name)?));
    let when = json!({"kind": "limit", "series": "cellar/dht22/humidity", "above": 65});
    let input = json!({"topic": "cmnd/plug/POWER", "payload": "ON"});
    let on = json!({"operation": "action:mqtt.publish.v1", "input": input});
    let rule = json!({"name": "dry", "when": when, "on": on});
    vec![
        Operation::local_action(
            api::AUTOMATION_SET,
            "Sets an automation. Also needs the grants to see its series and to run its actions.",
            managing(),
            move |rule: &AutomationRule| manage(&rule.name),
            with(alarms, set),
        )
        .example(rule.clone()),
        Operation::local_action(
            api::AUTOMATION_PAUSE,
            "Pauses or resumes an automation. Its device stays as it is.",
            managing(),
            move |input: &PauseInput| manage(&input.name),
            with(alarms, pause),
        )
        .example(json!({"name": "dry", "paused": true})),
        Operation::local_action(
            api::AUTOMATION_REMOVE,
            "Removes an automation, and revokes the grants of its key. Its device stays as it is.",
            managing(),
            move |input: &NameInput| manage(&input.name),
            with(alarms, remove),
        )
        .example(json!({"name": "dry"})),
        Operation::needing(api::AUTOMATION_LIST, "Lists automations.", see(), with(alarms, list)),
        Operation::needing(api::AUTOMATION_SHOW, "Shows an automation.", see(), with(alarms, show))
            .example(json!({"name": "dry"})),
        Operation::needing(
            api::AUTOMATION_TRY,
            "Tells when a rule would have switched in the past days. Switches nothing.",
            see(),
            with(alarms, super::trial::run),
        )
        .example(json!({"rule": rule})),
    ]
}

/// A new record. The caller must see the series of `rule`.
pub(super) async fn record(
    alarms: &Alarms,
    context: &Context,
    rule: AutomationRule,
) -> Result<Record> {
    rule.check()?;
    let name = rule.zone.clone().filter(|_| !rule.times_of_day().is_empty());
    let zone = blocking(move || Zone::of_caller(name.as_deref().unwrap_or("UTC"))).await?.rule;
    rule.times_of_day().into_iter().try_for_each(|time| daily(time, &zone).map(drop))?;
    if matches!(rule.when, When::Need { .. }) {
        context.allow(&Need::new(SYS, SEE)).await?;
    }
    let mut units = [String::new(), String::new()];
    for (series, found) in rule.series().into_iter().zip(&mut units) {
        let Some(series) = series else { continue };
        allow_series(alarms, context, series).await?;
        *found = unit(alarms, context.clone(), series.parse()?).await?;
    }
    let (author, by) =
        (context.caller.key.to_string(), on_one_line(&context.caller.name, NAME_BYTES_MAX));
    let (paths, state) = (Vec::new(), State::default());
    Ok(Record { rule, author, by, zone, units, paths, is_paused: false, state })
}

async fn set(alarms: Arc<Alarms>, context: Context, rule: AutomationRule) -> Result<Automation> {
    check_is_member(&alarms)?;
    let (name, mut new) = (rule.name.clone(), record(&alarms, &context, rule).await?);
    let needs = acting::check(&alarms, &new).await?;
    new.paths = needs.iter().map(|it| String::from_utf8_lossy(&it.path).into_owned()).collect();
    let _changing = alarms.changing.lock().await;
    let mut others = alarms.automations.all(Freshness::Linearizable).await?;
    others.remove(&name);
    if others.len() >= AUTOMATIONS_MAX {
        return Err(Error::exhausted(format!(
            "automation {name}: the realm has {AUTOMATIONS_MAX}, which is the limit; `althing automation rm` makes room"
        )));
    }
    if !needs.is_empty() || may_have_grants(&alarms, &name).await? == Some(true) {
        acting::grant(&alarms, &context, &name, needs).await?;
    }
    let now_ms = alarms.actors.now_ms()?;
    let mut plan = |old: Option<Record>| {
        let is_paused = old.as_ref().is_some_and(|old| old.is_paused);
        let state = old.map(|old| old.state_for(&new.rule, now_ms)).unwrap_or_default();
        let mut record = Record { is_paused, state, ..new.clone() };
        record.restart();
        Some(record)
    };
    Ok(alarms.automations.replace(&name, &mut plan).await?.ok_or_else(|| unknown(&name))?.shown())
}

async fn pause(alarms: Arc<Alarms>, context: Context, input: PauseInput) -> Result<Automation> {
    let PauseInput { name, paused } = input;
    check_is_member(&alarms)?;
    find(&alarms, &context, &name).await?;
    let (now_ms, by) = (alarms.actors.now_ms()?, on_one_line(&context.caller.name, NAME_BYTES_MAX));
    let change = |it: &mut Record| {
        if paused != it.is_paused || it.state.is_stopped {
            it.is_paused = paused;
            it.restart();
            let verb = if paused { "Paused" } else { "Resumed" };
            it.state.note("note", format!("{verb} by {by}."), now_ms);
        }
    };
    alarms.automations.update(&name, change).await?;
    show(alarms, context, NameInput { name }).await
}

async fn remove(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<NameInput> {
    check_is_member(&alarms)?;
    let (_changing, name) = (alarms.changing.lock().await, &input.name);
    if may_have_grants(&alarms, name).await?.ok_or_else(|| unknown(name))? {
        acting::grant(&alarms, &context, name, Vec::new()).await?;
    }
    alarms.automations.discard(name).await?;
    Ok(input)
}

/// Whether the key of the automation `name` may have grants. None if no such automation is stored.
async fn may_have_grants(alarms: &Alarms, name: &str) -> Result<Option<bool>> {
    let (store, read) = (&alarms.automations, Freshness::Linearizable);
    Ok(match store.all(read).await?.get(name) {
        Some(record) => Some(!record.paths.is_empty()),
        None => store.is_unreadable(name, read).await?.then_some(true),
    })
}

async fn list(alarms: Arc<Alarms>, context: Context, _: Nothing) -> Result<AutomationList> {
    let brief = |record: Record| Automation { history: Vec::new(), ..record.shown() };
    let all = visible(&alarms, &context).await?;
    Ok(AutomationList { automations: all.into_iter().map(brief).collect() })
}

async fn show(alarms: Arc<Alarms>, context: Context, input: NameInput) -> Result<Automation> {
    Ok(find(&alarms, &context, &input.name).await?.shown())
}

async fn find(alarms: &Alarms, context: &Context, name: &str) -> Result<Record> {
    alarms.automations.check_is_readable(name, context.read).await?;
    let found = visible(alarms, context).await?.into_iter().find(|it| it.rule.name == name);
    found.ok_or_else(|| unknown(name))
}

/// The caller must see the series of an automation, and each private path that its actions touch.
async fn visible(alarms: &Alarms, context: &Context) -> Result<Vec<Record>> {
    let mut all = Vec::from_iter(alarms.automations.all(context.read).await?.into_values());
    let (may_see, (table, now_us)) = (series_check(alarms, context)?, alarms.node.realm.grants()?);
    let is_hidden = |path: &String| {
        is_private(&table, path.as_bytes(), now_us)
            && !table.allows(&context.caller.key, &Need::new(SYS, "get").at(path.as_str()), now_us)
    };
    all.retain(|it| it.rule.series().into_iter().flatten().all(|series| may_see(series)));
    all.retain(|it| !it.paths.iter().any(is_hidden));
    Ok(all)
}

fn unknown(name: &str) -> Error {
    Error::not_found(format!(
        "automation {}: is not set; see `althing automation list`",
        quoted(name)
    ))
}
