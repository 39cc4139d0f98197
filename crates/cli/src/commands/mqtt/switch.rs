//! `althing device switch` (alias `althing mqtt switch`): switches a device manually.

use super::{POLL, position};
use crate::{
    commands::{alarm::seconds, device, poll, readings, titles},
    prelude::*,
};
use althing_automations::api::{DeviceSwitchInput, Position, SWITCH_LIST, SWITCH_TURN};
use althing_mqtt::{
    Command, Input, Inputs, NODE,
    api::{MQTT_PUBLISH, MQTT_SHOW, PublishInput},
};
use althing_node::outputs::readings::Readings;
use std::time::Duration;

/// Timeout for the device to confirm its state. Messages from chatty devices can take five seconds to be recorded.
const REPORT_WAIT: Duration = Duration::from_secs(8);
const TRAVEL_WAIT: Duration = Duration::from_secs(120);

/// Switch a recorded device on or off, and wait for confirmation
#[derive(Debug, clap::Args)]
pub(in crate::commands) struct Args {
    /// Id or name of the switch, or of a device with a single switch
    #[arg(value_name = "DEVICE[/NAME]")]
    switch: String,
    /// on or off, or the device's own word for that, like open, close, lock or unlock
    position: String,
    /// How long the change lasts, like 2h, or ever: until you say otherwise [default: see `althing device show`]
    #[arg(long = "for", value_name = "DURATION|ever", value_parser = lasting)]
    lasting: Option<Lasting>,
}

/// A number of seconds. `None` means for ever.
#[derive(Clone, Copy, Debug)]
struct Lasting(Option<u64>);

fn lasting(text: &str) -> Result<Lasting, String> {
    if text == "ever" { Ok(Lasting(None)) } else { seconds(text).map(|it| Lasting(Some(it))) }
}

pub(in crate::commands) async fn run(remote: &Remote, args: Args) -> Outcome {
    let inputs = remote.send(MQTT_SHOW, &Nothing {}).await?.inputs;
    let switch = find(remote, &inputs, &args.switch).await?;
    let state = switch.position(&args.position)?;
    let Switch { name, command } = switch;
    if let Some(Lasting(for_seconds)) = args.lasting {
        let for_ever = for_seconds.is_none();
        let input = DeviceSwitchInput { name: name.clone(), state, for_seconds, for_ever };
        remote.send(SWITCH_TURN, &input).await?;
    } else {
        // A plain publish needs only a grant for the topic.
        let payload = command.payload(state.is_on()).to_owned();
        remote
            .send(MQTT_PUBLISH, &PublishInput { topic: command.topic, payload, retain: false })
            .await?;
    }
    let wanted = state.to_string();

    let series = format!("{NODE}/{name}");
    let reports = |now: &Answer<Readings>, word: &str| {
        now.readings.iter().any(|reading| position(&inputs, reading) == Some(word))
    };
    let has_followed = |now: &Answer<Readings>| reports(now, &wanted);
    let ask = async || readings::read(remote, Some(&series)).await;
    let mut last = poll(POLL, REPORT_WAIT, ask, has_followed).await?;
    if reports(&last, "moving") {
        last = poll(POLL, TRAVEL_WAIT, ask, |now| !reports(now, "moving")).await?;
    }
    if !has_followed(&last) {
        let fault = match last.readings.iter().any(|reading| reading.offline) {
            true => "the device is offline".to_owned(),
            false => format!("the device has not reported that it is {wanted}"),
        };
        let message =
            format!("switch {name}: the broker has the command, but {fault}; check the device");
        return Err(Error::unavailable(message).into());
    }
    let mut devices =
        remote.send(SWITCH_LIST, &Nothing {}).await.into_iter().flat_map(|list| list.devices);
    if let Some(end) = devices.find(|it| it.name == name).as_ref().and_then(device::end_by_hand) {
        remote.out.note(&format!("this stands {end}"));
    }
    remote.out.show(&json!({ "series": series, "state": wanted }), || {
        format!("switch {name}: is {wanted}")
    })
}

/// An MQTT input with a command topic.
pub(in crate::commands) struct Switch {
    pub(in crate::commands) name: String,
    pub(in crate::commands) command: Command,
}

impl Switch {
    /// Parses `typed` as `on`, `off` or one of the device's own terms.
    pub(in crate::commands) fn position(&self, typed: &str) -> Result<Position> {
        let plain = [Position::On, Position::Off]
            .into_iter()
            .find(|it| it.to_string().eq_ignore_ascii_case(typed));
        plain.or(self.command.position(&self.command.topic, typed).map(Position::from)).ok_or_else(|| {
            Error::invalid(format!(
                "switch {}: has no state {}; write on or off. To toggle, publish the device's own word for that",
                self.name,
                printable(typed)
            ))
        })
    }
}

/// Resolves a user-supplied id or title to a switch.
pub(in crate::commands) async fn find(
    remote: &Remote,
    inputs: &Inputs,
    typed: &str,
) -> Result<Switch> {
    let switch = |(name, input): (&String, &Input)| {
        Some(Switch { name: name.clone(), command: input.command.clone()? })
    };
    pick(remote, inputs.iter().filter_map(switch).collect(), typed).await
}

/// Like [`find`], but searches only `switches`.
pub(in crate::commands) async fn pick(
    remote: &Remote,
    switches: Vec<Switch>,
    typed: &str,
) -> Result<Switch> {
    let titles = titles::all(remote).await;
    let wanted = typed.trim_start_matches(&format!("{NODE}/")).to_lowercase();
    let is_meant = |name: &str| {
        let device = name.split('/').next().unwrap_or(name);
        let title = |id: &str| titles.series.get(&format!("{NODE}/{id}")).cloned();
        let whole_title = titles::of_series(&titles, &format!("{NODE}/{name}"));
        let names =
            [Some(name.into()), Some(device.into()), title(name), title(device), whole_title];
        names.into_iter().flatten().any(|known: String| known.to_lowercase() == wanted)
    };
    let mut meant: Vec<_> = switches.into_iter().filter(|switch| is_meant(&switch.name)).collect();
    let typed = printable(typed);
    if meant.len() > 1 {
        let names = meant.into_iter().map(|switch| switch.name).collect::<Vec<_>>().join(" or ");
        return Err(Error::invalid(format!("switch {typed}: may mean {names}; name one of them")));
    }
    meant.pop().ok_or_else(|| {
        Error::not_found(format!(
            "switch {typed}: is not among the switches of `althing mqtt`; record it with `althing mqtt add DEVICE`, \
             or add its topic with --command"
        ))
    })
}
