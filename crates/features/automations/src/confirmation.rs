//! A broker takes a command even if the device is unplugged. So a command to a switch whose state is recorded counts as
//! done only when the switch reports that state.

use crate::automation::{Automation, Switch};
use crate::rule::Switching;
use crate::{Automations, words};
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
) -> Result<()> {
    let Automations { node, records, .. } = automations;
    let Some(action) = automation.rule.action(switch.turns_on) else { return Ok(()) };
    let devices = node.read(Freshness::Local, althing_mqtt::inputs).await?;
    let Some(Switching { series, turns_on }) = action.switching(&devices) else { return Ok(()) };

    let (wanted, end) = (f64::from(u8::from(turns_on)), Instant::now() + PATIENCE);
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
                _ => format!("has not reported that it is {}", words::position(turns_on)),
            };
            return Err(Error::unavailable(format!(
                "the switch {series} {fault}; check the device"
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
}
