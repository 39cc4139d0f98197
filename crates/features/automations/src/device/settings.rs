//! Names the safe state of a device, on its own or together with a rule.

use super::household::Household;
use super::operations::open;
use super::{Cause, Desired, Device, Period, SafeState};
use crate::{Automations, acting::MANAGE, history::EventKind, operations::caller_name};
use althing_operations::{Context, RequiredGrant};
use althing_protocol::{Error, Result, SYS, v1};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Record count at which devices with a removed input are pruned. Below it, they keep their safe state.
const RECORDS_MAX: usize = 512;

/// The settings of a device.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeviceSetInput {
    /// `DEVICE/NAME`.
    pub name: String,
    /// The state that the device is in unless a live rule, an extension or a change by hand holds it in the other.
    pub safe: SafeState,
    /// How long a manual override lasts, up to 31 days. Default: unchanged, initially one hour.
    pub by_hand_seconds: Option<u64>,
    /// If the device is outside the safe state now, it stays there until a person says otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep: bool,
    /// Whether the role `household` may switch it. A change needs `sys/grant` or `sys/revoke`. Default: unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub household: Option<bool>,
}

/// A checked change of a device's settings, which has not been stored yet.
pub(crate) struct Settings {
    pub(crate) input: DeviceSetInput,
    by: String,
    /// Whether the device is to stay outside its safe state.
    is_kept: bool,
    recovery: u64,
    now_ms: u64,
    /// The changes of grants that go with it.
    pub(crate) grants: Vec<v1::Instruction>,
}

impl Settings {
    pub(crate) async fn check(
        automations: &Automations,
        context: &Context,
        input: DeviceSetInput,
    ) -> Result<Self> {
        let name = &input.name;
        context.allow(&RequiredGrant::new(SYS, MANAGE)).await?;
        let (house, device) = open(automations, context, name, input.by_hand_seconds).await?;
        for other in house.wiring.devices.keys().filter(|other| *other != name) {
            if house.wiring.command_of(other) == Some(&device.command) {
                return Err(Error::conflict(format!(
                    "device {name}: another input has the same commands, and a safe state already; remove one of the two with \
                     `althing mqtt remove`"
                )));
            }
            if house.wiring.devices.len() >= RECORDS_MAX && house.command_of(other).is_none() {
                automations.devices.remove(other).await?;
            }
        }
        let mut grants = Vec::new();
        if let Some(is_allowed) = input.household {
            let household = Household::read(automations, Freshness::Linearizable).await?;
            grants = household.plan(context, &device.command, is_allowed).await?;
        }
        let is_outside =
            input.safe.position().is_some_and(|it| device.reported == (!it).to_string());
        Ok(Self {
            is_kept: input.keep && is_outside,
            input,
            by: caller_name(automations, &context.caller).await?,
            recovery: house.wiring.recovery.index,
            now_ms: automations.node.log_time_ms(),
            grants,
        })
    }

    /// Returns the record that `old` becomes.
    pub(crate) fn applied_to(&self, old: Option<Device>) -> Device {
        let Self { input: DeviceSetInput { safe, by_hand_seconds, .. }, recovery, now_ms, .. } =
            *self;
        let is_news = old.as_ref().is_none_or(|old| old.safe != safe);
        let mut device =
            Device { safe, ..old.unwrap_or_else(|| Device { recovery, ..Device::new(safe) }) };
        device.by_hand_seconds = by_hand_seconds.unwrap_or(device.by_hand_seconds);
        if is_news {
            let word = safe.position().map_or("none".to_owned(), |position| position.to_string());
            let note = format!("Its safe state was set to {word} by {}.", self.by);
            device.history.add(EventKind::Note, note, now_ms);
        }
        if let Some(safe) = safe.position().filter(|_| self.is_kept) {
            let kept = Desired { position: !safe, cause: Cause::Person(self.by.clone()) };
            device.begin_hold(kept, Some(Period::ForEver), &[], now_ms);
            device.confirmed_ms = Some(0);
        }
        device
    }
}
