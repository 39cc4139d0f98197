//! Device operations: list, show, configure, switch manually, release and demand.

use super::answer::DeviceDemanded;
use super::extension::{ExtensionDemand, Resting};
use super::household::Household;
use super::settings::{DeviceSetInput, Settings};
use super::shown::{DeviceList, DeviceShown, Facts};
use super::validity::demand_grant;
use super::{Cause, Desired, Device, Period, Position, Span, by_hand};
use crate::history::EventKind;
use crate::operations::{SEE, caller_name, check_is_member, visibility_filter};
use crate::rule::SECONDS_MAX;
use crate::wiring::{House, series_of};
use crate::{Automations, acting::MANAGE, api};
use althing_alarms::series;
use althing_context::words::quoted;
use althing_extensions::{Health, SWITCH_DEMAND, extension_of};
use althing_operations::{
    Context, GrantTemplate, Nothing, Operation, Quantifier, RequiredGrant, Requirement, with,
};
use althing_protocol::{Error, Result, SYS, limits::within};
use althing_realm::{Freshness, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeSet, sync::Arc};

pub(super) const PUBLISH: &str = "mqtt.publish";
/// How long an extension's demand lasts by default.
const DEMAND_SECONDS: u64 = 900;
const DEMAND_SECONDS_MAX: u64 = 86_400;

/// Identifies a switch.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeviceInput {
    /// `DEVICE/NAME`.
    pub name: String,
}

/// A manual switch request.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeviceSwitchInput {
    /// `DEVICE/NAME`.
    pub name: String,
    /// The new state.
    pub state: Position,
    /// Override duration, up to 31 days. Afterwards the rules take over, or else the safe state.
    pub for_seconds: Option<u64>,
    /// The change lasts until a person says otherwise or a rule fires, even if the node stops.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_ever: bool,
}

/// An extension's demand on a device. It replaces that extension's previous demand.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeviceDemandInput {
    /// `DEVICE/NAME`.
    pub name: String,
    /// The state. Null withdraws the demand.
    pub state: Option<Position>,
    /// How long the demand lasts unless it is renewed: 1 to 86,400. Default: 900. One for the safe state never expires.
    pub for_seconds: Option<u64>,
    /// The series, among the manifest's `readings`, that must have fresh values. Default: all of them.
    pub based_on: Option<Vec<String>>,
}

pub(crate) fn all(automations: &Arc<Automations>) -> Vec<Operation> {
    let see = || RequiredGrant::new(SYS, SEE);
    // The topic depends on the device, so `open` checks the per-topic grant.
    let to_switch = || Requirement::of(Quantifier::All, SYS, &[SEE, PUBLISH]);
    vec![
        Operation::needing(
            api::SWITCH_LIST,
            "Lists the recorded switches with their safe, desired and reported states.",
            see(),
            with(automations, list),
        ),
        Operation::needing(api::SWITCH_SHOW, "Shows why a device is on or off.", see(), with(automations, show))
            .example(json!({"name": "heater/power"})),
        Operation::local_action(
            api::SWITCH_CONFIGURE,
            "Names the safe state of a recorded switch. The node then controls it. Also requires the grant to switch it.",
            GrantTemplate::new(SYS, MANAGE),
            |_: &DeviceSetInput| Ok(RequiredGrant::new(SYS, MANAGE)),
            with(automations, set),
        )
        .example(json!({"name": "heater/power", "safe": "off"})),
        Operation::local_action(
            api::SWITCH_TURN,
            "Switches a device by hand, unless a rule keeps it in its safe state. Does not wait for its report.",
            to_switch(),
            |_: &DeviceSwitchInput| Ok(RequiredGrant::new(SYS, SEE)),
            with(automations, switch),
        )
        .example(json!({"name": "heater/power", "state": "off", "for_seconds": 7_200})),
        Operation::local_action(
            api::SWITCH_RELEASE,
            "Ends a change by hand, so that the rules of a device take over, or else its safe state.",
            to_switch(),
            |_: &DeviceInput| Ok(RequiredGrant::new(SYS, SEE)),
            with(automations, release),
        )
        .example(json!({"name": "heater/power"})),
        Operation::local_action(
            api::SWITCH_DEMAND,
            "Demands a device's state for the calling extension. The node decides as it does for a rule.",
            GrantTemplate::new("node", SWITCH_DEMAND).at("name"),
            |input: &DeviceDemandInput| Ok(demand_grant(&input.name)),
            with(automations, demand),
        )
        .example(json!({"name": "heater/power", "state": "on"})),
    ]
}

/// Builds responses for the `switches` whose series the caller may read.
async fn present(
    automations: &Automations,
    context: &Context,
    house: &House,
    mut switches: BTreeSet<String>,
) -> Result<Vec<DeviceShown>> {
    let may_read = series::read_filter(&automations.node.realm, context)?;
    switches.retain(|switch| house.command_of(switch).is_some() && may_read(&series_of(switch)));
    let names = switches.clone();
    let read = move |view: &View| -> Result<Vec<_>> {
        names
            .iter()
            .map(|switch| althing_readings::reading(view, &series_of(switch).parse()?))
            .collect()
    };
    let readings = automations.node.read(Freshness::Local, read).await?;
    let is_visible = &visibility_filter(automations, context)?;
    let now_ms = automations.node.log_time_ms();
    let household = &Household::read(automations, Freshness::Local).await?;
    let shown = switches.iter().zip(readings).filter_map(|(switch, reading)| {
        Facts {
            house,
            switch,
            reading,
            demands: house.demands(automations, switch, now_ms),
            is_visible,
            household,
        }
        .shown()
    });
    Ok(shown.collect())
}

async fn list(automations: Arc<Automations>, context: Context, _: Nothing) -> Result<DeviceList> {
    let house = House::read(&automations, context.read).await?;
    let switches = house.wiring.inputs.keys().chain(house.wiring.devices.keys()).cloned().collect();
    let mut devices = present(&automations, &context, &house, switches).await?;
    devices.iter_mut().for_each(|device| device.history.clear());
    Ok(DeviceList { devices })
}

async fn show(
    automations: Arc<Automations>,
    context: Context,
    input: DeviceInput,
) -> Result<DeviceShown> {
    let house = House::read(&automations, context.read).await?;
    find(&automations, &context, &house, &input.name).await
}

async fn find(
    automations: &Automations,
    context: &Context,
    house: &House,
    name: &str,
) -> Result<DeviceShown> {
    present(automations, context, house, [name.to_owned()].into()).await?.pop().ok_or_else(|| {
        Error::not_found(format!(
            "device {}: is not a recorded switch, or you may not read its series; see `althing device`",
            quoted(name)
        ))
    })
}

/// Loads the rules and the device, checking that the caller may switch it.
pub(super) async fn open(
    automations: &Automations,
    context: &Context,
    name: &str,
    seconds: Option<u64>,
) -> Result<(House, DeviceShown)> {
    check_is_member(automations)?;
    if extension_of(&automations.node.realm, &context.caller)?.is_some() {
        return Err(Error::denied(format!(
            "device {}: only a person switches or releases it by hand; an extension must use {}",
            quoted(name),
            api::SWITCH_DEMAND.name()
        )));
    }
    let house = House::read(automations, Freshness::Linearizable).await?;
    let device = find(automations, context, &house, name).await?;
    context.allow(&RequiredGrant::new(SYS, PUBLISH).at(device.command.topic.as_str())).await?;
    if seconds.is_some_and(|seconds| !(1..=SECONDS_MAX).contains(&seconds)) {
        return Err(Error::invalid(format!(
            "device {name}: a change by hand must last 1 s to 31 days"
        )));
    }
    Ok((house, device))
}

async fn set(
    automations: Arc<Automations>,
    context: Context,
    input: DeviceSetInput,
) -> Result<DeviceShown> {
    let name = input.name.clone();
    let settings = Settings::check(&automations, &context, input).await?;
    automations.devices.replace(&name, &mut |old| Some(settings.applied_to(old))).await?;
    context.submit_each(settings.grants).await?;
    show(automations, context, DeviceInput { name }).await
}

async fn switch(
    automations: Arc<Automations>,
    context: Context,
    input: DeviceSwitchInput,
) -> Result<DeviceShown> {
    let DeviceSwitchInput { name, state: position, for_seconds, for_ever } = input;
    let (house, device) = open(&automations, &context, &name, for_seconds).await?;
    if for_seconds.is_some() && for_ever {
        return Err(Error::invalid(format!(
            "device {name}: give `for_seconds` or `for_ever`, not both"
        )));
    }
    if for_seconds.is_some() && device.safe.is_none() {
        return Err(Error::conflict(format!(
            "device {name}: the node does not control it yet, so nothing would end the change; run `althing device safe {name}`"
        )));
    }
    let payload = device.command.payload(position.is_on());
    let span = if for_ever { Span::Unlimited } else { Span::Limited };
    by_hand::check(&automations, &house, &name, Some(position), span)?;
    // Send before recording the override, so a rejected command cannot take effect later.
    automations.mqtt.send(&device.command.topic, payload, false).await?;
    let wanted = Desired {
        position,
        cause: Cause::Person(caller_name(&automations, &context.caller).await?),
    };
    let is_change = device.reported == (!position).to_string();
    let timed = for_seconds.map(|seconds| Period::Timed { seconds, is_change });
    let period = timed.or(for_ever.then_some(Period::ForEver));
    let held = by_hand::hold(&automations, &house, &name, wanted, period).await;
    held.map_err(|error| {
        error.at(format!("device {name} was switched, but the end of that was not stored"))
    })?;
    show(automations, context, DeviceInput { name }).await
}

async fn release(
    automations: Arc<Automations>,
    context: Context,
    input: DeviceInput,
) -> Result<DeviceShown> {
    let (house, device) = open(&automations, &context, &input.name, None).await?;
    if !device.releasable {
        return Ok(device);
    }
    let now_ms = automations.node.log_time_ms();
    let demands = house.demands(&automations, &input.name, now_ms);
    let note = format!(
        "Handed back to its rules by {}.",
        caller_name(&automations, &context.caller).await?
    );
    let change = |device: &mut Device| {
        device.history.add(EventKind::Note, &note, now_ms);
        device.release(&demands, now_ms);
    };
    automations.devices.update(&input.name, change).await?;
    show(automations, context, input).await
}

async fn demand(
    automations: Arc<Automations>,
    context: Context,
    input: DeviceDemandInput,
) -> Result<DeviceDemanded> {
    let DeviceDemandInput { name, state: position, for_seconds, based_on } = input;
    let device = format!("device {}", quoted(&name));
    let extension = extension_of(&automations.node.realm, &context.caller)?.ok_or_else(|| {
        Error::invalid(format!(
            "{device}: only an extension makes demands; use `althing device switch`"
        ))
    })?;
    let seconds =
        within("for_seconds", for_seconds.unwrap_or(DEMAND_SECONDS), 1..=DEMAND_SECONDS_MAX)?;
    let house = House::read(&automations, Freshness::Linearizable).await?;
    let command = house.command_of(&name).ok_or_else(|| {
        Error::not_found(format!("{device}: is not a recorded switch; see `althing device`"))
    })?;
    if !house.wiring.devices.contains_key(&name) {
        return Err(Error::conflict(format!(
            "{device}: has no safe state to return to; name it, as in `althing device safe {name} off`"
        )));
    }
    let health = health(&automations, extension.to_owned()).await?;
    let now_ms = automations.node.log_time_ms();
    let demand = ExtensionDemand {
        position,
        based_on: basis(based_on, health.readings)?,
        since_ms: now_ms,
        renewed_ms: now_ms,
        until_ms: now_ms + seconds * 1_000,
        needs_renewal: false,
        epoch: health.epoch,
        key: context.caller.key.to_string(),
        command: command.clone(),
    };
    let mut taken = Ok(());
    automations
        .devices
        .update(&name, |it| taken = it.take_demand(extension, demand.clone()))
        .await?;
    taken.map_err(|Resting| {
        Error::exhausted(format!(
            "{device}: was switched too often, and rests for an hour; `althing device release {name}` ends that"
        ))
    })?;
    match position {
        Some(wanted) => DeviceDemanded::read(&automations, &name, extension, wanted).await,
        None => Ok(DeviceDemanded::default()),
    }
}

async fn health(automations: &Automations, extension: String) -> Result<Health> {
    let realm = Arc::clone(&automations.node.realm);
    let read = move |view: &View| {
        Health::of(&realm, view, &extension)?.ok_or_else(|| {
            Error::conflict(format!(
                "extension {extension}: is disabled, so its demands have ended already"
            ))
        })
    };
    automations.node.read(Freshness::Local, read).await
}

/// Returns the series that a demand is based on.
fn basis(named: Option<Vec<String>>, subscribed: Vec<String>) -> Result<BTreeSet<String>> {
    if let Some(other) = named.iter().flatten().find(|series| !subscribed.contains(series)) {
        return Err(Error::invalid(format!(
            "based_on: the extension does not receive {}; add it to `readings` in the manifest",
            quoted(other)
        )));
    }
    Ok(named.unwrap_or(subscribed).into_iter().collect())
}
