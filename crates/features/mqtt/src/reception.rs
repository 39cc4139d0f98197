//! Delivery health of MQTT inputs. Code that acts on a reading should check this as well as the value.

use crate::{
    NODE,
    devices::follow::LINKS,
    input::short,
    ledger::{Doubt, Ledger},
};
use althing_protocol::Result;
use althing_realm::View;
use serde::{Deserialize, Serialize};

/// Grace period for renames: a device clears its old topics a few seconds before announcing the new ones.
const RENAME_US: u64 = 8_000_000;

/// Why the messages of an input may not be arriving.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Deafness {
    /// The broker does not deliver the realm's own probes, or refuses the subscription.
    Undelivered,
    /// The device has cleared its announcement or its availability, as when it is removed or renamed.
    Withdrawn,
    /// The availability topic has an unrecognised payload.
    UnknownWord,
    /// The broker's queue was full, and the device has not reported since.
    Overflow,
    /// The device only reports changes, and has not reported since a disconnection during which nothing was queued.
    Gap,
}

impl Deafness {
    /// Whether the input's next value would be missed too.
    pub fn is_total(self) -> bool {
        matches!(self, Self::Undelivered | Self::Withdrawn)
    }

    /// Returns the cause and remedy, phrased to follow the series name.
    pub fn explanation(self) -> &'static str {
        match self {
            Self::Undelivered => "is not delivered by the broker; `althing mqtt` says why",
            Self::Withdrawn => {
                "was removed or renamed at the broker; record it again with `althing mqtt add`"
            }
            Self::UnknownWord => {
                "says neither online nor offline at its availability topic; correct that with `althing mqtt add`"
            }
            Self::Gap => {
                "may have changed while no node was connected; check it and make it report. \
                 With QoS 1, the broker would keep its messages"
            }
            Self::Overflow => {
                "may have lost a message in the broker's full queue; make the sensor report again"
            }
        }
    }
}

/// Input delivery health as of one log entry.
pub struct Reception(Ledger);

impl Reception {
    /// Reads the delivery health from `view`. Blocks.
    pub fn read(view: &View) -> Result<Self> {
        Ledger::read(view).map(Self)
    }

    /// Returns the last marker received, or `None` if the connected node's release does not record markers.
    pub fn marker(&self) -> Option<u64> {
        self.0.delivery.map(|delivery| delivery.marker)
    }

    /// Returns the time up to which button presses were stale on arrival.
    pub fn old_press_us(&self) -> u64 {
        self.0.old_press_us
    }

    /// Returns when a node last connected. Earlier messages may have been missed.
    pub fn connected_us(&self) -> u64 {
        self.0.delivery.map_or(0, |delivery| delivery.connected_us)
    }

    /// Returns when the switch `DEVICE/NAME` last reported online.
    pub fn returned_us(&self, switch: &str) -> u64 {
        self.0.returns_us.get(switch).copied().unwrap_or(0)
    }

    /// Returns why messages for `series` may not be arriving. Always `None` for non-MQTT series. Blocks.
    pub fn deafness(&self, view: &View, series: &str, now_us: u64) -> Result<Option<Deafness>> {
        let name = short(series);
        if name == series {
            return Ok(None);
        }
        if self.0.delivery.is_some_and(|delivery| delivery.is_broken) {
            return Ok(Some(Deafness::Undelivered));
        }
        let has_lasted = |doubt: &Doubt| {
            doubt.cause != Deafness::Withdrawn || doubt.since_us + RENAME_US <= now_us
        };
        let mut doubts =
            withdrawal(view, name)?.into_iter().chain(self.0.doubts.get(name).copied());
        Ok(doubts.find(has_lasted).map(|doubt| doubt.cause))
    }
}

/// Reports a cleared announcement, unless the device has sent a value since.
fn withdrawal(view: &View, name: &str) -> Result<Option<Doubt>> {
    let withdrawn_us = LINKS.get(view, name)?.and_then(|link| link.record.ok()?.withdrawn_us);
    let Some(since_us) = withdrawn_us else { return Ok(None) };
    let reading = althing_readings::reading(view, &format!("{NODE}/{name}").parse()?)?;
    let still_sends =
        reading.is_some_and(|it| it.time_us > since_us && it.value.is_some() && !it.undated);
    Ok((!still_sends).then_some(Doubt { cause: Deafness::Withdrawn, since_us }))
}
