//! Decides how far an extension's stored demand still counts.
//!
//! This needs no help from the extension, so one that hangs, crashes or is removed cannot leave a heater on.

use super::{Demand, Device, Ground, Position, Source, extension::ExtensionDemand};
use crate::Automations;
use althing_context::LastRecovery;
use althing_extensions::{Health, SWITCH_DEMAND};
use althing_mqtt::{Deafness, Reception};
use althing_protocol::{RequiredGrant, Result};
use althing_realm::{Freshness, Realm, View, now_us};
use std::{collections::BTreeMap, sync::Arc};

/// Whether a demand counts as it was made, or else why not.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Validity {
    Valid,
    Withdrawn,
    /// The extension is disabled or removed, or has lost its grant.
    Stopped,
    Expired,
    /// The extension was reloaded or has skipped an event.
    Interrupted,
    Failing,
    /// A series that the demand is based on has no fresh value, or the extension may not read it.
    Stale,
    /// It was stale or predates a recovery, and has not been renewed since.
    Suspended,
}

/// An extension's demand on a switch, with its current validity.
#[derive(Clone)]
pub(crate) struct Assessed {
    pub(crate) switch: String,
    pub(super) extension: String,
    pub(super) stored: ExtensionDemand,
    /// The expiry, unless the demand is for the safe state.
    pub(super) until_ms: Option<u64>,
    pub(super) validity: Validity,
}

impl Assessed {
    fn is_measured(&self) -> bool {
        !self.stored.based_on.is_empty()
    }

    /// Whether the extension has no more say. A thermostat that is merely late keeps its say, or a rule that only
    /// follows the clock would heat without limit.
    pub(super) fn has_lapsed(&self) -> bool {
        match self.validity {
            Validity::Withdrawn | Validity::Stopped => true,
            // A demand for the safe state outlasts a reload: the leak may still be there.
            Validity::Interrupted if self.until_ms.is_none() => false,
            Validity::Expired | Validity::Interrupted => !self.is_measured(),
            Validity::Valid | Validity::Failing | Validity::Stale | Validity::Suspended => false,
        }
    }

    /// The input for `decide`, given the device's safe position.
    pub(crate) fn demand(&self, safe: Option<Position>) -> Option<Demand> {
        let (position, ground) = match self.validity {
            Validity::Valid => {
                let position = self.stored.position?;
                let is_at_rest = position == safe.unwrap_or(Position::Off);
                (position, if is_at_rest { Ground::Rest } else { Ground::Trigger })
            }
            _ if self.has_lapsed() => (safe?, Ground::Lapsed),
            // A reload must not turn a demand for the safe state into one that people cannot overrule.
            Validity::Interrupted if self.until_ms.is_none() => (safe?, Ground::Rest),
            _ => (safe?, Ground::Caution),
        };
        Some(Demand {
            source: Source::Extension(self.extension.clone()),
            position,
            ground,
            is_in_hours: None,
            is_measured: self.is_measured(),
            series: self.stored.based_on.first().cloned(),
            since_ms: self.stored.since_ms,
        })
    }

    /// Determines the current validity. Blocks.
    fn examine(&self, realm: &Realm, view: &View, now_ms: u64) -> Result<Validity> {
        let stored = &self.stored;
        let is_granted = realm.allow(&stored.key.parse()?, &demand_grant(&self.switch)).is_ok();
        let Some(health) = Health::of(realm, view, &self.extension)?.filter(|_| is_granted) else {
            return Ok(Validity::Stopped);
        };
        Ok(if stored.position.is_none() {
            Validity::Withdrawn
        } else if self.until_ms.is_some_and(|until_ms| now_ms >= until_ms) {
            Validity::Expired
        } else if health.epoch != stored.epoch {
            Validity::Interrupted
        } else if !may_read(realm, stored)? || !has_fresh_values(view, stored)? {
            Validity::Stale
        } else if health.is_failing {
            Validity::Failing
        } else if stored.needs_renewal {
            Validity::Suspended
        } else {
            Validity::Valid
        })
    }
}

/// The grant to demand a state of `switch`.
pub(super) fn demand_grant(switch: &str) -> RequiredGrant {
    RequiredGrant::new("node", SWITCH_DEMAND).at(switch)
}

/// Assesses all demands of extensions on `devices`.
pub(crate) async fn assess(
    automations: &Automations,
    devices: &BTreeMap<String, Device>,
) -> Result<Vec<Assessed>> {
    let mut all = Vec::new();
    for (switch, device) in devices {
        for (extension, stored) in &device.extensions {
            all.push(Assessed {
                switch: switch.clone(),
                extension: extension.clone(),
                stored: stored.clone(),
                until_ms: stored
                    .position
                    .filter(|it| !device.is_safe(*it))
                    .map(|_| stored.until_ms),
                validity: Validity::Failing,
            });
        }
    }
    if all.is_empty() {
        return Ok(all);
    }
    let realm = Arc::clone(&automations.node.realm);
    let now_ms = automations.node.log_time_ms();
    let examine = move |view: &View| {
        for demand in &mut all {
            // An unreadable record counts as failing, and must not stop the control of other devices.
            if let Ok(validity) = demand.examine(&realm, view, now_ms) {
                demand.validity = validity;
            }
        }
        Ok(all)
    };
    automations.node.read(Freshness::Local, examine).await
}

/// Whether the extension still receives all series that `demand` is based on.
fn may_read(realm: &Realm, demand: &ExtensionDemand) -> Result<bool> {
    let extension = realm.grantee(&demand.key.parse()?)?;
    Ok(demand.based_on.iter().all(|series| extension.is_shown(&althing_readings::need(series))))
}

fn has_fresh_values(view: &View, demand: &ExtensionDemand) -> Result<bool> {
    let reception = Reception::read(view)?;
    let recovery = LastRecovery::read(view)?;
    for series in &demand.based_on {
        let reading = althing_readings::reading(view, &series.parse()?)?;
        let is_fresh = reading.is_some_and(|it| {
            it.value.is_some() && !it.stale && !it.undated && !recovery.is_after(it.time_us)
        });
        if !is_fresh || reception.deafness(view, series, now_us())?.is_some_and(Deafness::is_total)
        {
            return Ok(false);
        }
    }
    Ok(true)
}
