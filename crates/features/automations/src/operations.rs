//! The operations: set, pause, remove, list, show and try automations.

use crate::acting::{self, MANAGE};
use crate::automation::Automation;
use crate::device::settings::{DeviceSetInput, Settings};
use crate::edit::SetInput;
use crate::history::EventKind;
use crate::shown::{AutomationList, AutomationShown};
use crate::{Automations, api, api::NameInput};
use crate::{draft, problems, wiring::House};
use althing_alarms::{check_name, series};
use althing_context::{Transaction, records::NAME_BYTES_MAX, titles::TitleKind, words::quoted};
use althing_operations::{
    Caller, Context, GrantTemplate, Nothing, Operation, RequiredGrant, edit::overtaken,
    text::on_one_line, with,
};
use althing_protocol::{Error, PublicKey, Result, SYS, v1};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// The maximum number of automations in a realm.
const AUTOMATIONS_MAX: usize = 64;
/// Viewing automations and problems requires the grant `sys/status`.
pub(crate) const SEE: &str = "status";

/// Pauses or resumes an automation.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PauseInput {
    /// The automation's name.
    pub name: String,
    /// False resumes the automation, even if it was stopped for triggering itself.
    pub paused: bool,
}

pub(crate) fn all(automations: &Arc<Automations>) -> Vec<Operation> {
    let managing = || GrantTemplate::new(SYS, MANAGE).at("name");
    let see = || RequiredGrant::new(SYS, SEE);
    let when = json!({"kind": "limit", "series": "cellar/dht22/humidity", "above": 65});
    let input = json!({"topic": "cmnd/plug/POWER", "payload": "ON"});
    let on = json!({"operation": "action:mqtt.publish.v1", "input": input});
    let rule = json!({"name": "dry", "when": when, "on": on});
    vec![
        Operation::local_action(
            api::AUTOMATION_SET,
            "Creates an automation, or changes the named fields of its rule. Also requires the grants to read its series and to run its actions.",
            managing(),
            move |input: &SetInput| edit_grant(&input.rule.name),
            with(automations, set),
        )
        .example(rule.clone()),
        Operation::local_action(
            api::AUTOMATION_PAUSE,
            "Pauses or resumes an automation. A device that only it holds returns to its safe state.",
            managing(),
            move |input: &PauseInput| edit_grant(&input.name),
            with(automations, pause),
        )
        .example(json!({"name": "dry", "paused": true})),
        Operation::local_action(
            api::AUTOMATION_REMOVE,
            "Removes an automation, and revokes its grants. A device that only it holds returns to its safe state.",
            managing(),
            move |input: &NameInput| edit_grant(&input.name),
            with(automations, remove),
        )
        .example(json!({"name": "dry"})),
        Operation::needing(
            api::AUTOMATION_LIST,
            "Lists automations.",
            see(),
            with(automations, list),
        ),
        Operation::needing(
            api::AUTOMATION_SHOW,
            "Shows an automation.",
            see(),
            with(automations, show),
        )
        .example(json!({"name": "dry"})),
        Operation::needing(
            api::AUTOMATION_TRY,
            "Shows when a rule would have switched in recent days. Switches nothing.",
            see(),
            with(automations, crate::trial::run),
        )
        .example(json!({"rule": rule})),
    ]
}

/// Converts automations to API responses.
async fn present(automations: &Automations, all: Vec<Automation>) -> Result<Vec<AutomationShown>> {
    let house = Arc::new(House::read(automations, Freshness::Local).await?);
    let mut deaf = problems::deaf_rules(automations, &house).await?;
    let shown = |mut automation: Automation| {
        house.wiring.connect(&mut automation);
        let denied = acting::denial(automations, &automation).map(|error| error.message);
        AutomationShown {
            denied,
            deaf: deaf.remove(&automation.rule.name),
            ..automation.shown(&house)
        }
    };
    Ok(all.into_iter().map(shown).collect())
}

async fn present_one(automations: &Automations, automation: Automation) -> Result<AutomationShown> {
    Ok(present(automations, vec![automation]).await?.remove(0))
}

async fn names_of_author(automations: &Automations, author: PublicKey) -> Result<Vec<String>> {
    let all = automations.records.all(Freshness::Linearizable).await?.into_iter();
    let own = all.filter(|(_, automation)| automation.author.key == author.to_string());
    Ok(own.map(|(name, _)| name).collect())
}

fn described(name: &str) -> String {
    format!("the automation {name}")
}

/// Names the rules of `author`.
pub(crate) async fn estate(
    automations: Arc<Automations>,
    author: PublicKey,
) -> Result<Vec<String>> {
    Ok(names_of_author(&automations, author).await?.iter().map(|name| described(name)).collect())
}

/// Lets the caller of `heir` adopt the rules of `from`. Returns the name of each.
pub(crate) async fn hand_over(
    automations: Arc<Automations>,
    from: PublicKey,
    heir: Context,
) -> Result<Vec<Result<String>>> {
    let mut moved = Vec::new();
    for name in names_of_author(&automations, from).await? {
        let what = described(&name);
        let adopted = set(Arc::clone(&automations), heir.clone(), SetInput::adoption(name)).await;
        moved.push(adopted.map(|_| what));
    }
    Ok(moved)
}

async fn set(
    automations: Arc<Automations>,
    context: Context,
    input: SetInput,
) -> Result<AutomationShown> {
    check_is_member(&automations)?;
    let name = input.rule.name.clone();
    let mut house = House::read(&automations, Freshness::Linearizable).await?;
    let rule = input.rule.apply(&automations, &context, &house)?;
    let (devices, switchers) =
        add_devices(&automations, &context, &mut house, input.devices).await?;
    let mut new = draft::automation(&automations, &context, &house, rule).await?;
    if let Some(switch) = new.switches.keys().find(|it| !house.wiring.devices.contains_key(*it)) {
        return Err(Error::conflict(format!(
            "automation {name}: switches {switch}, which has no safe state yet; run `althing device safe {switch} STATE`, \
             with off for a heater or a water valve, on for a freezer, none for a lamp or a lock"
        )));
    }
    let required = acting::check(&automations, &new).await?;
    for grant in &required {
        new.granted_paths.push(String::from_utf8_lossy(&grant.path).into_owned());
    }

    let _changing = automations.changing.lock().await;
    let mut others = automations.records.all(Freshness::Linearizable).await?;
    let seen = house.rules.get(&name).map(|old| &old.rule);
    let check_is_unchanged = |stored: Option<&Automation>| {
        let mut stored = stored.cloned();
        stored.iter_mut().for_each(|stored| house.wiring.connect(stored));
        match stored.as_ref().map(|stored| &stored.rule) == seen {
            true => Ok(()),
            false => Err(overtaken(format_args!("automation {name}"))),
        }
    };
    check_is_unchanged(others.remove(&name).as_ref())?;
    if others.len() >= AUTOMATIONS_MAX {
        return Err(Error::exhausted(format!(
            "automation {name}: the realm has {AUTOMATIONS_MAX} automations, which is the limit; remove one with `althing automation rm`"
        )));
    }
    if !required.is_empty() || existing(&automations, &name).await? == Existing::MayHaveGrants {
        acting::set_grants(&automations, &context, &name, required).await?;
    }

    let now_ms = automations.node.log_time_ms();
    let mut merge = |old: Option<Automation>| {
        check_is_unchanged(old.as_ref())?;
        let mut automation = new.clone();
        if let Some(old) = old {
            automation.is_paused = old.is_paused;
            automation.state = old.into_state_for(&new.rule, now_ms);
        }
        automation.restart(now_ms);
        Ok(Some(automation))
    };
    let stored = automations.records.try_replace(&name, &mut merge, &devices).await?;
    context.submit_each(switchers).await?;
    present_one(&automations, stored.ok_or_else(|| not_found(&name))?).await
}

/// Adds the devices of `inputs` to `house`. Returns the writes that store them, and the grants that go with them.
async fn add_devices(
    automations: &Automations,
    context: &Context,
    house: &mut House,
    inputs: Vec<DeviceSetInput>,
) -> Result<(Transaction, Vec<v1::Instruction>)> {
    let mut writes = Transaction::default();
    let mut grants = Vec::new();
    for input in inputs {
        let settings = Settings::check(automations, context, input).await?;
        let DeviceSetInput { name, safe, .. } = &settings.input;
        match house.wiring.devices.get(name) {
            Some(device) if device.safe == *safe => {}
            Some(_) => return Err(overtaken(format_args!("safe state of {name}"))),
            None => {
                let device = settings.applied_to(None);
                writes = automations.devices.create(writes, name, &device)?;
                house.wiring.devices.insert(name.clone(), device);
            }
        }
        // Each device may bring the preset of an unused role.
        let new: Vec<_> = settings.grants.into_iter().filter(|it| !grants.contains(it)).collect();
        grants.extend(new);
    }
    Ok((writes, grants))
}

async fn pause(
    automations: Arc<Automations>,
    context: Context,
    input: PauseInput,
) -> Result<AutomationShown> {
    let PauseInput { name, paused } = input;
    check_is_member(&automations)?;
    find(&automations, &context, &name).await?;
    let now_ms = automations.node.log_time_ms();
    let verb = if paused { "Paused" } else { "Resumed" };
    let note = format!("{verb} by {}.", caller_name(&automations, &context.caller).await?);
    let change = |automation: &mut Automation| {
        if paused != automation.is_paused || automation.state.is_stopped {
            automation.is_paused = paused;
            automation.restart(now_ms);
            automation.state.history.add(EventKind::Note, &note, now_ms);
        }
    };
    automations.records.update(&name, change).await?;
    show(automations, context, NameInput { name }).await
}

async fn remove(
    automations: Arc<Automations>,
    context: Context,
    input: NameInput,
) -> Result<NameInput> {
    check_is_member(&automations)?;
    let _changing = automations.changing.lock().await;
    let name = &input.name;
    match existing(&automations, name).await? {
        Existing::Absent => return Err(not_found(name)),
        Existing::WithoutGrants => {}
        Existing::MayHaveGrants => {
            acting::set_grants(&automations, &context, name, Vec::new()).await?
        }
    }
    automations.records.remove(name).await?;
    TitleKind::Automation.store(&automations.node, name, None).await?;
    Ok(input)
}

/// What is stored under a name.
#[derive(PartialEq)]
enum Existing {
    Absent,
    WithoutGrants,
    /// An automation whose key has grants, or a record that cannot be read.
    MayHaveGrants,
}

async fn existing(automations: &Automations, name: &str) -> Result<Existing> {
    let records = &automations.records;
    if records.is_unreadable(name, Freshness::Linearizable).await? {
        return Ok(Existing::MayHaveGrants);
    }
    Ok(match records.get(name, Freshness::Linearizable).await? {
        None => Existing::Absent,
        Some(automation) if automation.granted_paths.is_empty() => Existing::WithoutGrants,
        Some(_) => Existing::MayHaveGrants,
    })
}

async fn list(
    automations: Arc<Automations>,
    context: Context,
    _: Nothing,
) -> Result<AutomationList> {
    let all = automations.records.all(context.read).await?;
    let is_visible = visibility_filter(&automations, &context)?;
    let visible = all.into_values().filter(|automation| is_visible(automation)).collect();
    let mut shown = present(&automations, visible).await?;
    shown.iter_mut().for_each(|automation| automation.history.clear());
    Ok(AutomationList { automations: shown })
}

async fn show(
    automations: Arc<Automations>,
    context: Context,
    input: NameInput,
) -> Result<AutomationShown> {
    present_one(&automations, find(&automations, &context, &input.name).await?).await
}

async fn find(automations: &Automations, context: &Context, name: &str) -> Result<Automation> {
    let found = automations.records.get(name, context.read).await?;
    found.filter(visibility_filter(automations, context)?).ok_or_else(|| not_found(name))
}

/// A caller sees an automation only if it may read its series, and every private path that its actions touch.
pub(crate) fn visibility_filter(
    automations: &Automations,
    context: &Context,
) -> Result<impl Fn(&Automation) -> bool + use<>> {
    let may_read = series::read_filter(&automations.node.realm, context)?;
    let (privacy, context) = (automations.node.realm.privacy()?, context.clone());
    let is_hidden = move |path: &String| privacy.is_closed(&context, path);
    Ok(move |automation: &Automation| {
        automation.rule.all_series().into_iter().all(|series| may_read(series))
            && !automation.granted_paths.iter().any(&is_hidden)
    })
}

pub(crate) async fn caller_name(automations: &Automations, caller: &Caller) -> Result<String> {
    Ok(on_one_line(&automations.node.name_of(caller).await?, NAME_BYTES_MAX))
}

pub(crate) fn check_is_member(automations: &Automations) -> Result<()> {
    if automations.node.realm.observes() {
        return Err(Error::conflict(
            "automations: this node only observes the realm; use a node that is a member",
        ));
    }
    Ok(())
}

fn not_found(name: &str) -> Error {
    Error::not_found(format!(
        "automation {}: does not exist, or uses a series or a private path that you may not read; see `althing automation list`",
        quoted(name)
    ))
}

/// Validates the name of an automation, and returns the grant that is required to change it.
pub fn edit_grant(name: &str) -> Result<RequiredGrant> {
    Ok(acting::managing(check_name(MANAGE, name)?))
}
