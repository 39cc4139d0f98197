//! Waits for a switch to report the commanded state, since a broker accepts commands even for unplugged devices.
//! Applies to switches whose state is recorded. `device` handles those with a safe state.

use crate::Automations;
use crate::automation::{Automation, Switch};
use crate::wiring::{Switching, series_of};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Confirmation timeout, after which the command is resent.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until the device confirms `switch`, or a newer transition supersedes it.
pub(crate) async fn wait(
    automations: &Automations,
    automation: &Automation,
    switch: Switch,
    switching: Switching<'_>,
) -> Result<()> {
    let Automations { node, records, .. } = automations;
    let series = series_of(switching.switch);
    let wanted = f64::from(switching.position.is_on());
    let end = Instant::now() + CONFIRM_TIMEOUT;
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
