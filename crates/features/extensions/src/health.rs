//! Tells other features whether they can still rely on what an extension asked for.

use crate::{
    placement::suits,
    record::{Progress, Record},
};
use althing_protocol::Result;
use althing_realm::{Realm, View};
use serde::{Deserialize, Serialize};

/// Changes when an extension is reloaded or skips an event, but not when it moves to another node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Epoch {
    run: u64,
    skipped: u64,
}

/// The condition of an enabled extension, as its instances last reported it.
#[derive(Debug)]
pub struct Health {
    /// The current epoch.
    pub epoch: Epoch,
    /// Whether an instance cannot start, or is stuck at an event.
    pub is_failing: bool,
    /// The series that its manifest subscribes to.
    pub readings: Vec<String>,
}

impl Health {
    /// Returns `None` unless the extension `name` is installed and enabled. Blocks.
    pub fn of(realm: &Realm, view: &View, name: &str) -> Result<Option<Self>> {
        let Some(record) = Record::get(view, name)? else { return Ok(None) };
        let Some(version) = record.running() else { return Ok(None) };
        let mut health = Self {
            epoch: Epoch { run: record.run, skipped: 0 },
            is_failing: false,
            readings: version.manifest.readings.clone(),
        };
        // Nobody updates the report of a member that was removed or has lost its labels.
        let mut members = realm.members()?;
        members.retain(|member| suits(&version.manifest.placement, member));
        let mut own = Progress::of_members(view, name)?;
        let reports = members
            .iter()
            .filter_map(|member| own.remove(&member.id))
            .chain(Progress::shared(view, name)?);
        for (_, progress) in reports.filter(|(_, progress)| progress.run == record.run) {
            health.epoch.skipped += progress.skipped;
            health.is_failing |= progress.trouble.is_some();
        }
        Ok(Some(health))
    }
}
