//! A broker takes a command even if the device is unplugged. So a command to a switch whose state is recorded counts as
//! done only when the switch reports that state. Once it has a safe state, `device` takes over.

use crate::Automations;
use crate::automation::{Automation, Switch};
use crate::wiring::{Switching, series_of};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// After this time, the command is sent again.
const PATIENCE: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until the device has followed the action of `switch`, or a newer switch has made that pointless.
pub(crate) async fn wait(
    automations: &Automations,
    automation: &Automation,
    switch: Switch,
    switching: Switching<'_>,
) -> Result<()> {
    let Automations { node, records, .. } = automations;
    let series = series_of(switching.switch);
    let wanted = f64::from(switching.position.is_on());
    let end = Instant::now() + PATIENCE;
    loop {
        let parsed = series.parse()?;
        let read = move |view: &View| althing_readings::reading(view, &parsed);
        let reading = node.read(Freshness::Local, read).await?;
        let current = records.get(&automation.rule.name, Freshness::Local).await?;
        if reading.as_ref().is_some_and(|reading| reading.value == Some(wanted))
            || current.is_none_or(|current| current.state.last_switch != Some(switch))
        {
            return Ok(());
        }
        if Instant::now() >= end {
            let fault = match reading {
                Some(reading) if reading.offline => "is offline".to_owned(),
                _ => format!("has not reported that it is {}", switching.position),
            };
            return Err(Error::unavailable(format!(
                "the switch {series} {fault}; check the device"
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
}
