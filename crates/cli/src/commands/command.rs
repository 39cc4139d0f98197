//! `althing command`: controls the buzzer, fan and LEDs of a member or spoke.

use crate::{commands::poll, prelude::*, values};
use althing_node::{
    api::spokes::{
        BeepInput, COMMAND_BEEP, COMMAND_FAN, COMMAND_LED, COMMAND_LIST, COMMAND_SHOW, FanInput,
        LedInput, ListInput, ShowInput,
    },
    outputs::spokes::{CommandShown, CommandState, Commands},
};
use std::time::Duration;

/// How often to poll for the result.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long to keep waiting for a result after the command's deadline. Sufficient for a healthy realm.
const GRACE: Duration = Duration::from_secs(45);
/// Keyword that returns control of a device to the plugins.
const AUTO: &str = "auto";

/// Sound the buzzer, or set the fan or an LED, of a member or a spoke
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Each command waits for its result. If the machine did not carry it out, the exit code is 1.
The fan and an LED stay as they were set until `auto`, or until the machine's node starts again.

Examples:
  althing command list
  althing command beep kitchen --hz 440 --for 1s
  althing command fan kitchen 60%
  althing command led kitchen 3 ff8000
  althing command led kitchen 3 auto")]
pub(crate) enum Command {
    /// List the machines that accept commands, and the last commands
    List {
        /// Only this machine
        node: Option<String>,
    },
    /// Sound the buzzer
    Beep {
        #[command(flatten)]
        to: To,
        /// The pitch [default: 880]
        #[arg(long)]
        hz: Option<u32>,
        /// The length, up to 10s [default: 200ms]
        #[arg(long = "for", value_name = "DURATION", value_parser = values::duration)]
        length: Option<Duration>,
    },
    /// Set the fan
    Fan {
        #[command(flatten)]
        to: To,
        /// Like 60% or 0.6; off; or auto to let the plugins control the fan
        #[arg(value_parser = speed)]
        // The fully qualified `Option` makes clap require the argument and treat `None` as a parsed value.
        speed: std::option::Option<f64>,
    },
    /// Set one LED
    Led {
        #[command(flatten)]
        to: To,
        /// The position of the LED in its row, from 0
        index: u8,
        /// Like ff8000; off; or auto to let the plugins control the LED
        colour: String,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct To {
    /// The machine's name, as used in its series
    node: String,
    /// The machine drops the command if it arrives later than this; up to 1h
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = values::duration)]
    within: Duration,
    /// Return once the realm has the command, without waiting for its result
    #[arg(long)]
    no_wait: bool,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    let (to, device, sent) = match command {
        Command::List { node } => {
            let listed = remote.answer(COMMAND_LIST, &ListInput { node }).await?;
            return context.out.show(&listed, || list(&listed));
        }
        Command::Beep { to, hz: frequency_hz, length } => {
            let (node, within_ms) = to.checked(&remote).await?;
            let duration_ms =
                length.map(|length| length.as_millis().try_into().unwrap_or(u32::MAX));
            let input = BeepInput { node, frequency_hz, duration_ms, within_ms };
            (to, "buzzer".into(), remote.answer(COMMAND_BEEP, &input).await?)
        }
        Command::Fan { to, speed } => {
            let (node, within_ms) = to.checked(&remote).await?;
            let input = FanInput { node, speed, within_ms };
            (to, "fan".into(), remote.answer(COMMAND_FAN, &input).await?)
        }
        Command::Led { to, index, colour: text } => {
            let (node, within_ms) = to.checked(&remote).await?;
            let input = LedInput { node, index, colour: colour(&text), within_ms };
            (to, format!("led/{index}"), remote.answer(COMMAND_LED, &input).await?)
        }
    };
    if to.no_wait {
        return context.out.show(&sent, || format!("command {} waits for {}", sent.id, to.node));
    }
    let asked = ShowInput { node: to.node, device, id: sent.id };
    let ask = async || remote.answer(COMMAND_SHOW, &asked).await;
    let shown = poll(POLL_INTERVAL, to.within + GRACE, ask, |shown| has_result(shown)).await?;
    context.out.show(&shown, || {
        let parts = [shown.node.clone(), shown.says.clone(), state(&shown)];
        let parts: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
        printable(&parts.join(": ")).into_owned()
    })?;
    verdict(shown.state == CommandState::Done)
}

/// Rejects an unknown machine name, which would otherwise just time out. Skipped if the caller may not list machines.
async fn check_machine(remote: &Remote, node: &str) -> Result<()> {
    let Ok(Commands { machines, .. }) = remote.send(COMMAND_LIST, &ListInput::default()).await
    else {
        return Ok(());
    };
    if machines.iter().any(|machine| machine.name == node) {
        return Ok(());
    }
    let names: Vec<_> = machines.into_iter().map(|machine| machine.name).collect();
    let known = match names.is_empty() {
        true => "no member has a board, and no spoke is admitted".to_owned(),
        false => format!("these do: {}", names.join(", ")),
    };
    Err(Error::not_found(format!("machine {node:?}: does not accept commands; {known}")))
}

fn has_result(shown: &CommandShown) -> bool {
    shown.reason.is_some() || !matches!(shown.state, CommandState::Waiting | CommandState::Taken)
}

fn list(listed: &Commands) -> String {
    let kind = |is_spoke| if is_spoke { "spoke" } else { "member" }.to_owned();
    let machines = listed.machines.iter().map(|it| vec![it.name.clone(), kind(it.is_spoke)]);
    let row = |shown: &CommandShown| {
        let sent = or_blank(shown.sent_us.map(output::time));
        vec![shown.id.to_string(), sent, shown.node.clone(), shown.says.clone(), state(shown)]
    };
    let machines =
        table(&["MACHINE", "IS"], machines, "no member has a board, and no spoke is admitted");
    let titles = ["ID", "SENT", "MACHINE", "COMMAND", "RESULT"];
    format!("{machines}\n\n{}", table(&titles, listed.commands.iter().map(row), "no commands"))
}

fn state(shown: &CommandShown) -> String {
    let state = format!("{:?}", shown.state).to_lowercase();
    shown.reason.as_ref().map_or(state.clone(), |reason| format!("{state}: {reason}"))
}

impl To {
    /// Validates the machine name and returns it with the timeout in milliseconds.
    async fn checked(&self, remote: &Remote) -> Result<(String, Option<u64>)> {
        check_machine(remote, &self.node).await?;
        Ok((self.node.clone(), Some(self.within.as_millis().try_into().unwrap_or(u64::MAX))))
    }
}

/// Parses a colour. Returns `None` for `auto`.
pub(super) fn colour(text: &str) -> Option<String> {
    let colour = if text.eq_ignore_ascii_case("off") { "#000000" } else { text };
    (!text.eq_ignore_ascii_case(AUTO)).then(|| colour.into())
}

/// Parses a fan speed as a fraction from 0 to 1. Returns `None` for `auto`.
pub(super) fn speed(text: &str) -> Result<Option<f64>, String> {
    let text = text.trim().to_lowercase();
    let number = |digits: &str| digits.trim().replace(',', ".").parse::<f64>().ok();
    let share = match (text.as_str(), text.strip_suffix('%')) {
        (AUTO, _) => return Ok(None),
        ("off", _) => Some(0.0),
        (_, Some(percent)) => number(percent).map(|percent| percent / 100.0),
        (share, None) => number(share),
    };
    let share = share.filter(|share| (0.0..=1.0).contains(share));
    share.map(Some).ok_or_else(|| "write 0% to 100%, 0 to 1, off or auto".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_fan_speeds() {
        for text in ["60%", "60 %", "0.6", "0,6"] {
            assert_eq!(speed(text), Ok(Some(0.6)), "{text}");
        }
        assert_eq!((speed("Auto"), speed("off")), (Ok(None), Ok(Some(0.0))));
        assert!(["60", "-1%", "nan", "", "fast"].iter().all(|text| speed(text).is_err()));
    }
}
