//! `althing device`: explains a device's state, and manages its safe state and manual overrides.

use super::{
    alarm::seconds,
    automation::events,
    mqtt::switch::{self, Switch},
    titles, word,
};
use crate::prelude::*;
use althing_automations::api::{
    DeviceExtension, DeviceInput, DeviceRule, DeviceSetInput, DeviceShown, Position,
    SWITCH_CONFIGURE, SWITCH_LIST, SWITCH_RELEASE, SWITCH_SHOW, SafeState,
};
use althing_node::api::Titles;
use std::io::{IsTerminal as _, Write as _, stderr, stdin};

const CHOICES: &str =
    "off for a heater or a water valve, on for a freezer, none for a lamp or a lock";

/// Show why a device is on or off, set its safe state, or switch it manually
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Without a command, lists the devices. `althing mqtt add` records a new one.

Examples:
  althing device safe heater off
  althing device show heater
  althing device switch valve off --for 3h
  althing device switch valve on --for ever
  althing device release valve")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List the devices and their states
    List,
    /// Show why a device is on or off, and what each rule demands
    #[command(visible_alias = "why")]
    Show(Named),
    /// Set the state in which a device can do no harm; the node then controls it
    Safe {
        #[command(flatten)]
        device: Named,
        /// off for a heater or a water valve, on for a freezer, none for a lamp [default: ask]
        state: Option<String>,
        /// How long a manual override lasts [default: unchanged, or 1h]
        #[arg(long, value_name = "DURATION", value_parser = seconds)]
        by_hand: Option<u64>,
        /// If it is outside that state now, like an open valve, keep it there until you say otherwise
        #[arg(long)]
        keep: bool,
        /// Whether the role household may switch it [default: unchanged, or false]
        #[arg(long, value_name = "true|false", num_args = 0..=1, default_missing_value = "true")]
        household: Option<bool>,
    },
    Switch(switch::Args),
    /// End a manual override, so the device's rules take over, or else its safe state
    Release(Named),
}

#[derive(Debug, clap::Args)]
struct Named {
    /// Id or name of the switch, or of a device with a single switch
    #[arg(value_name = "DEVICE[/NAME]")]
    device: String,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    if matches!(args.command, Some(Command::Safe { .. } | Command::Release(_))) {
        context.refuse_key("changes of devices")?;
    }
    let remote = &context.remote().await?;
    let named = async |it: Named| {
        find(remote, &it.device).await.map(|switch| DeviceInput { name: switch.name })
    };
    let device = match args.command.unwrap_or(Command::List) {
        Command::List => return list(remote).await,
        Command::Switch(args) => return switch::run(remote, args).await,
        Command::Show(device) => remote.answer(SWITCH_SHOW, &named(device).await?).await?,
        Command::Release(device) => {
            let device = remote.answer(SWITCH_RELEASE, &named(device).await?).await?;
            remote.out.note(&after_release(&device));
            device
        }
        Command::Safe { device, state, by_hand: by_hand_seconds, keep, household } => {
            let settings = settings(remote, find(remote, &device.device).await?, state)?;
            let input = DeviceSetInput { by_hand_seconds, keep, household, ..settings };
            let device = remote.answer(SWITCH_CONFIGURE, &input).await?;
            if let Some(note) = after_naming(&device) {
                remote.out.note(&note);
            }
            return remote.out.show(&device, || {
                format!("device {}: its safe state is {}", device.name, safe_state(&device))
            });
        }
    };
    let titles = titles::all(remote).await;
    remote.out.show(&device, || in_words(&device, &titles))
}

fn after_naming(device: &DeviceShown) -> Option<String> {
    let DeviceShown { name, reported, .. } = device;
    let outside = match device.safe? {
        SafeState::On => Position::Off,
        SafeState::Off => Position::On,
        SafeState::None => return None,
    };
    let state = safe_state(device);
    Some(if *reported == outside.to_string() && device.desired != Some(outside) {
        format!(
            "nothing holds it {outside}, so it is switched {state} now; to keep it {outside}, run `althing device switch \
             {name} {outside} --for ever`"
        )
    } else {
        format!(
            "it is {state} unless a running rule or a change by hand holds it {outside}, and whenever a sensor of its rules fails"
        )
    })
}

fn after_release(device: &DeviceShown) -> String {
    let name = &device.name;
    match device.desired {
        Some(state) if device.reported == state.to_string() => format!("{name} stays {state}"),
        Some(state) => format!("{name} will now be switched {state}"),
        None => format!("{name} stays as it is"),
    }
}

async fn find(remote: &Remote, typed: &str) -> Result<Switch> {
    let devices = remote.send(SWITCH_LIST, &Nothing {}).await?.devices.into_iter();
    switch::pick(
        remote,
        devices.map(|it| Switch { name: it.name, command: it.command }).collect(),
        typed,
    )
    .await
}

/// On a terminal, asks for the safe state of each switch that is commanded at one of `topics` and has none.
pub(super) async fn ask_for_safe_states(
    remote: &Remote,
    topics: &[&str],
) -> Result<Vec<DeviceSetInput>> {
    let mut named = Vec::new();
    if topics.is_empty() || !stdin().is_terminal() {
        return Ok(named);
    }
    let devices = remote.send(SWITCH_LIST, &Nothing {}).await.into_iter().flat_map(|it| it.devices);
    for device in devices.filter(|it| it.safe.is_none() && topics.contains(&&*it.command.topic)) {
        named.push(settings(remote, Switch { name: device.name, command: device.command }, None)?);
    }
    Ok(named)
}

/// The settings that name `state` as the safe one. Prompts for it on a terminal if it is `None`.
fn settings(remote: &Remote, switch: Switch, state: Option<String>) -> Result<DeviceSetInput> {
    let name = &switch.name;
    let state = state.or_else(|| ask(remote, &switch)).ok_or_else(|| {
        Error::invalid(format!("device {name}: needs a safe state; run `althing device safe {name} STATE`, with {CHOICES}"))
    })?;
    let safe = match switch.position(&state) {
        Ok(Position::On) => SafeState::On,
        Ok(Position::Off) => SafeState::Off,
        Err(_) if state.eq_ignore_ascii_case("none") => SafeState::None,
        Err(_) => {
            return Err(Error::invalid(format!(
                "safe state {}: is unknown; write {CHOICES}",
                printable(&state)
            )));
        }
    };
    Ok(DeviceSetInput {
        name: switch.name,
        safe,
        by_hand_seconds: None,
        keep: false,
        household: None,
    })
}

fn ask(remote: &Remote, switch: &Switch) -> Option<String> {
    if !stdin().is_terminal() || remote.out.json() {
        return None;
    }
    let [on, off] = [Position::On, Position::Off].map(|it| position(it, &switch.command));
    let question = format!(
        "In which state can {} do no harm: {on}, {off}, or none if both are harmless?",
        switch.name
    );
    let mut answer = String::new();
    write!(stderr(), "{question} ").and_then(|()| stdin().read_line(&mut answer)).ok()?;
    Some(answer.trim().to_owned()).filter(|answer| !answer.is_empty())
}

async fn list(remote: &Remote) -> Outcome {
    let list = remote.answer(SWITCH_LIST, &Nothing {}).await?;
    let titles = titles::all(remote).await;
    let row = |it: &DeviceShown| {
        vec![
            name(it, &titles),
            it.reported.clone(),
            safe_state(it),
            titles::in_text(&titles, &it.why),
        ]
    };
    let none = "no devices; `althing mqtt discover` lists those that can be recorded";
    remote.out.show(&list, || {
        table(&["DEVICE", "STATE", "SAFE", "WHY"], list.devices.iter().map(row), none)
    })
}

fn name(device: &DeviceShown, titles: &Titles) -> String {
    let title = titles::of_series(titles, &device.series);
    title.map_or_else(|| device.name.clone(), |title| format!("{title} ({})", device.name))
}

/// Formats a position as `off`, or e.g. `off (CLOSE)` if the device uses custom payloads.
fn position(position: Position, command: &althing_mqtt::Command) -> String {
    let payload = command.payload(position.is_on());
    let is_own_word =
        payload.chars().all(char::is_alphabetic) && !payload.eq_ignore_ascii_case(&word(position));
    if is_own_word { format!("{position} ({payload})") } else { position.to_string() }
}

fn safe_state(device: &DeviceShown) -> String {
    match device.safe {
        Some(SafeState::On) => position(Position::On, &device.command),
        Some(SafeState::Off) => position(Position::Off, &device.command),
        Some(SafeState::None) => "none".to_owned(),
        None => "not named yet".to_owned(),
    }
}

/// Describes when a manual override expires and what happens then.
pub(super) fn end_by_hand(device: &DeviceShown) -> Option<String> {
    let afterwards = device.afterwards.as_ref()?;
    let end = device.by_hand_until_ms.map(|ms| time(ms.saturating_mul(1_000)));
    let end = end.as_deref().unwrap_or("you say otherwise");
    Some(format!("until {end}. {afterwards}").trim_end().to_owned())
}

fn in_words(device: &DeviceShown, titles: &Titles) -> String {
    let usual_end = device
        .by_hand_seconds
        .map(|seconds| format!("a change stands for {}", output::duration(seconds)));
    let lines = [
        ("device", Some(name(device, titles))),
        ("state", Some(device.reported.clone())),
        ("why", Some(titles::in_text(titles, &device.why))),
        ("problem", device.problem.clone()),
        ("safe state", Some(safe_state(device))),
        ("name it", device.safe.is_none().then(|| format!("althing device safe {}", device.name))),
        ("household", device.household.then(|| "may switch it".to_owned())),
        ("by hand", end_by_hand(device).or(usual_end)),
        ("hand back", device.releasable.then(|| format!("althing device release {}", device.name))),
    ];
    let lines: Vec<_> = lines.into_iter().filter_map(|(name, text)| Some((name, text?))).collect();
    let row = |rule: &DeviceRule| {
        let wants = rule.wants.map_or("nothing".to_owned(), word);
        vec![rule.automation.clone(), wants, titles::in_text(titles, &rule.why)]
    };
    let mut rules =
        table(&["AUTOMATION", "WANTS", "BECAUSE"], device.rules.iter().map(row), "no automations");
    if !device.extensions.is_empty() {
        rules += &format!("\n\n{}", extensions(&device.extensions));
    }
    format!("{}\n\n{rules}\n\n{}", fields(&lines), events(&device.history, titles, "no history"))
}

fn extensions(demands: &[DeviceExtension]) -> String {
    Columns::of(demands.iter())
        .column("EXTENSION", |it| it.extension.clone())
        .column("WANTS", |it| it.wants.map_or("nothing".to_owned(), word))
        .column("EXPIRY", |it| or_blank(it.until_ms.map(|ms| time(ms.saturating_mul(1_000)))))
        .column("BECAUSE", |it| it.why.clone())
        .or("")
}
