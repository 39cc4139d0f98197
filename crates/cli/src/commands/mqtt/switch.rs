//! `althing mqtt switch`: switches a device by hand.

use super::{POLL, position};
use crate::{
    commands::{poll, readings, titles},
    prelude::*,
};
use althing_mqtt::{
    Command, Inputs, NODE,
    api::{MQTT_PUBLISH, MQTT_SHOW, PublishInput},
};
use althing_node::outputs::readings::Readings;
use std::time::Duration;

/// The report of a device that sends often may wait five seconds to be recorded.
const REPORT_WAIT: Duration = Duration::from_secs(8);

/// Switch a recorded device on or off, and wait until it reports that
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// The switch, or a device that has only one; by its id or its name
    #[arg(value_name = "DEVICE[/NAME]")]
    switch: String,
    /// The new state. It lasts until a person or an automation switches again
    #[arg(value_parser = ["on", "off"], ignore_case = true)]
    position: String,
}

pub(super) async fn run(remote: &Remote, args: Args) -> Outcome {
    let inputs = remote.send(MQTT_SHOW, &Nothing {}).await?.inputs;
    let Switch { name, command } = find(remote, &inputs, &args.switch).await?;
    let wanted = args.position.to_lowercase();
    let payload = command.payload(wanted == "on").to_owned();
    remote
        .send(MQTT_PUBLISH, &PublishInput { topic: command.topic, payload, retain: false })
        .await?;

    let series = format!("{NODE}/{name}");
    let has_followed = |now: &Answer<Readings>| {
        now.readings.iter().any(|reading| position(&inputs, reading) == Some(wanted.as_str()))
    };
    let ask = async || readings::read(remote, Some(&series)).await;
    let last = poll(POLL, REPORT_WAIT, ask, has_followed).await?;
    if !has_followed(&last) {
        let fault = match last.readings.iter().any(|reading| reading.offline) {
            true => "the device is offline".to_owned(),
            false => format!("the device has not reported that it is {wanted}"),
        };
        let message =
            format!("switch {name}: the broker has the command, but {fault}; check the device");
        return Err(Error::unavailable(message).into());
    }
    remote.out.show(&json!({ "series": series, "state": wanted }), || {
        format!("switch {name}: is {wanted}")
    })
}

/// An input that has a command.
pub(in crate::commands) struct Switch {
    name: String,
    pub(in crate::commands) command: Command,
}

/// The switch that a person means by `typed`.
pub(in crate::commands) async fn find(
    remote: &Remote,
    inputs: &Inputs,
    typed: &str,
) -> Result<Switch> {
    let titles = titles::all(remote).await?;
    let wanted = typed.trim_start_matches(&format!("{NODE}/")).to_lowercase();
    let is_meant = |name: &str| {
        let device = name.split('/').next().unwrap_or(name);
        let title = |id: &str| titles.series.get(&format!("{NODE}/{id}")).cloned();
        let whole_title = titles::of_series(&titles, &format!("{NODE}/{name}"));
        let names =
            [Some(name.into()), Some(device.into()), title(name), title(device), whole_title];
        names.into_iter().flatten().any(|known: String| known.to_lowercase() == wanted)
    };
    let switches = inputs.iter().filter_map(|(name, input)| {
        Some(Switch { name: name.clone(), command: input.command.clone()? })
    });
    let mut meant = Vec::from_iter(switches.filter(|switch| is_meant(&switch.name)));
    let typed = printable(typed);
    if meant.len() > 1 {
        let names = Vec::from_iter(meant.into_iter().map(|switch| switch.name)).join(" or ");
        return Err(Error::invalid(format!("switch {typed}: may mean {names}; name one of them")));
    }
    meant.pop().ok_or_else(|| {
        Error::not_found(format!(
            "switch {typed}: is not among the switches of `althing mqtt`; record it with `althing mqtt add DEVICE`, \
             or add its topic with --command"
        ))
    })
}
