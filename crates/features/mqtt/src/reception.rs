//! How well the realm hears its inputs. Whoever acts on a reading needs this beside its value.

use crate::{
    NODE,
    devices::follow::LINKS,
    input::short,
    ledger::{Doubt, Ledger},
};
use althing_protocol::Result;
use althing_realm::View;
use serde::{Deserialize, Serialize};

/// A renamed device clears its old topics a few seconds before it announces the new ones.
const RENAME_US: u64 = 8_000_000;

/// Why the messages of an input may not be arriving.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Deafness {
    /// The broker does not deliver the realm's own probes, or refuses the subscription.
    Undelivered,
    /// The device has cleared its announcement or its availability, as when it is removed or renamed.
    Withdrawn,
    /// Its availability topic has a word that means neither online nor offline.
    UnknownWord,
    /// The broker's queue was full, and the device has not reported since.
    Overflow,
    /// It sends only changes, the broker has kept none while no node was connected, and it has not reported since.
    Gap,
}

impl Deafness {
    /// Whether the input's next value would be missed too.
    pub fn is_total(self) -> bool {
        matches!(self, Self::Undelivered | Self::Withdrawn)
    }

    /// The cause and the remedy. They follow the name of the series.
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

/// The reception at one entry of the log.
pub struct Reception(Ledger);

impl Reception {
    /// Blocks.
    pub fn read(view: &View) -> Result<Self> {
        Ledger::read(view).map(Self)
    }

    /// The last marker that has come through the broker. None if the connected node is too old to record them.
    pub fn marker(&self) -> Option<u64> {
        self.0.delivery.map(|delivery| delivery.marker)
    }

    /// Presses up to this time had waited too long at the broker.
    pub fn old_press_us(&self) -> u64 {
        self.0.old_press_us
    }

    /// When a node last connected. It may have missed reports before.
    pub fn connected_us(&self) -> u64 {
        self.0.delivery.map_or(0, |delivery| delivery.connected_us)
    }

    /// When the switch `DEVICE/NAME` last said that it is online.
    pub fn returned_us(&self, switch: &str) -> u64 {
        self.0.returns_us.get(switch).copied().unwrap_or(0)
    }

    /// Why `series` may not be heard. None if it does not come from the broker. Blocks.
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

/// A device that still sends has only stopped announcing itself.
fn withdrawal(view: &View, name: &str) -> Result<Option<Doubt>> {
    let withdrawn_us = LINKS.get(view, name)?.and_then(|link| link.record.ok()?.withdrawn_us);
    let Some(since_us) = withdrawn_us else { return Ok(None) };
    let reading = althing_readings::reading(view, &format!("{NODE}/{name}").parse()?)?;
    let still_sends =
        reading.is_some_and(|it| it.time_us > since_us && it.value.is_some() && !it.undated);
    Ok((!still_sends).then_some(Doubt { cause: Deafness::Withdrawn, since_us }))
}
