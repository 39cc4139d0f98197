//! `althing mqtt`: configures the MQTT broker and the topics recorded as series.

mod add;
pub(super) mod switch;

use crate::{
    commands::{poll, readings, word},
    prelude::*,
    values::{self, Source, seconds},
};
use althing_automations::api::AUTOMATION_LIST;
use althing_mqtt::{
    CERTIFICATES_BYTES_MAX, Input, InputKind, Inputs, MOVING, NODE, State, Status,
    api::{
        Entity, MQTT_DISCOVER, MQTT_OFF, MQTT_PUBLISH, MQTT_REMOVE, MQTT_SET, MQTT_SHOW, OffInput,
        PublishInput, RemoveInput, SetInput,
    },
};
use althing_node::{
    api::HOUSE_SHOW,
    outputs::readings::{Reading, Readings},
};
use althing_operations::edit::{Edit, Patch};
use std::time::Duration;

/// How long `set` waits for the broker's first response.
const CONNECT_WAIT: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(200);

/// Send all readings to an MQTT broker and Home Assistant, and record topics as series
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Without a command, shows the broker, the state of the connection, and the inputs.

Examples:
  althing mqtt set mqtt://nas
  althing credentials store broker --for mqtts://nas
  althing mqtt set mqtts://nas --user althing --credential broker --ca ca.crt
  althing mqtt discover
  althing mqtt add plug
  althing mqtt add freezer/temperature zigbee2mqtt/freezer --field temperature --unit °C
  althing mqtt switch plug on
  althing mqtt publish cmnd/plug/POWER ON")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    Set(Set),
    /// Disconnect and forget the broker; keeps the inputs
    Off,
    /// List the devices that announce themselves at the broker
    Discover,
    Add(add::Args),
    Switch(switch::Args),
    /// Remove an input, but keep its history
    #[command(visible_alias = "rm")]
    Remove {
        /// The input, as `althing mqtt` shows it
        #[arg(value_name = "DEVICE/NAME")]
        name: String,
    },
    /// Send one message
    Publish {
        /// One topic, without wildcards
        topic: String,
        /// The message text, sent unchanged
        #[arg(allow_negative_numbers = true)]
        payload: String,
        /// Let the broker keep the message for later subscribers
        #[arg(long)]
        retain: bool,
    },
}

/// Set the broker, or change the settings that you name
#[derive(Debug, clap::Args)]
struct Set {
    /// mqtt://HOST[:PORT], or mqtts://HOST[:PORT] for TLS. Each member must reach it
    address: Option<String>,
    /// The user name for the broker
    #[arg(long)]
    user: Option<String>,
    /// The credential with the user's password; see `althing credentials`
    #[arg(long, value_name = "NAME")]
    credential: Option<String>,
    /// Trust only the servers and issuers in this PEM file [default: those of each machine]
    #[arg(long, value_name = "FILE")]
    ca: Option<String>,
    /// Publish below this topic [default: althing/ plus a prefix of the realm id]
    #[arg(long)]
    topic: Option<String>,
    /// The topic below which Home Assistant looks for sensors [default: homeassistant]
    #[arg(long, value_name = "TOPIC")]
    discovery: Option<String>,
    /// If the connected node dies, another takes over within this time: 3s to 1h [default: 90s]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    lease: Option<Duration>,
    /// Start afresh, and forget the settings that you do not name
    #[arg(long, requires = "address")]
    replace: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.remote().await?;
    let (changed, done) = match args.command {
        None => return show(&remote, remote.answer(MQTT_SHOW, &Nothing {}).await?).await,
        Some(Command::Set(args)) => return set(&remote, args).await,
        Some(Command::Publish { topic, payload, retain }) => {
            let done = format!("topic {}: the broker has the message", printable(&topic));
            let sent = remote.send(MQTT_PUBLISH, &PublishInput { topic, payload, retain }).await?;
            return context.out.show(&sent, || done);
        }
        Some(Command::Off) => (
            remote.transact(MQTT_OFF, &OffInput::default()).await,
            "broker: none is set now".to_owned(),
        ),
        Some(Command::Discover) => {
            let found = remote.answer(MQTT_DISCOVER, &Nothing {}).await?;
            let titles = ["INPUT", "NAME", "UNIT", "TOPIC", "COMMANDS", "NOTE"];
            let rows = found.entities.iter().map(entity_row);
            return context.out.show(&found, || table(&titles, rows, "no device announces itself"));
        }
        Some(Command::Add(args)) => return add::run(&remote, args).await,
        Some(Command::Switch(args)) => return switch::run(&remote, args).await,
        Some(Command::Remove { name }) => {
            note_dependants(&remote, &name).await;
            let done = format!("input {name}: removed");
            (remote.transact(MQTT_REMOVE, &RemoveInput { name, sign: false }).await, done)
        }
    };
    context.out.show(&json!({ "index": changed? }), || done)
}

/// Prints a note for each automation that watches or switches the input `name`.
async fn note_dependants(remote: &Remote, name: &str) {
    let name = name.trim_start_matches(&format!("{NODE}/"));
    let series = format!("{NODE}/{name}");
    let Ok(list) = remote.send(AUTOMATION_LIST, &Nothing {}).await else { return };
    for one in list.automations {
        if one.rule.all_series().contains(&&series)
            || one.devices.iter().any(|device| device.name == name)
        {
            remote.out.note(&format!(
                "the automation {} uses this input, so set it again or remove it; without a sensor, it keeps its devices in \
                 their safe states",
                one.rule.name
            ));
        }
    }
}

/// Fetches the MQTT inputs. Returns none if the caller lacks permission.
pub(super) async fn inputs(remote: &Remote) -> Inputs {
    remote.send(MQTT_SHOW, &Nothing {}).await.map(|status| status.inputs).unwrap_or_default()
}

/// Returns `on`, `off` or `moving` if `reading` comes from a state input.
pub(super) fn position(inputs: &Inputs, reading: &Reading) -> Option<&'static str> {
    let input = inputs.get(&format!("{}/{}", reading.plugin, reading.name))?;
    match reading.value.filter(|_| reading.node == NODE && input.kind == InputKind::State)? {
        0.0 => Some("off"),
        1.0 => Some("on"),
        MOVING => Some("moving"),
        _ => None,
    }
}

fn entity_row((name, entity): (&String, &Entity)) -> Vec<String> {
    let Entity { input, reason, command_topic, title, device_title } = entity;
    let Input { unit, topic, .. } = input.clone().unwrap_or_default();
    let title = device_title.iter().chain(title).cloned().collect::<Vec<_>>().join(": ");
    vec![
        name.clone(),
        title,
        unit,
        topic,
        or_blank(command_topic.as_ref()),
        or_blank(reason.as_ref()),
    ]
}

async fn set(remote: &Remote, args: Set) -> Outcome {
    let Set { address, user, credential, ca, topic, discovery, lease, replace } = args;
    let ca = ca.map(|file| Source::File(file).read_text(2 * CERTIFICATES_BYTES_MAX)).transpose()?;
    let patch = Patch::default()
        .with("address", address)
        .with("user", user)
        .with("credential", credential)
        .with("ca", ca)
        .with("topic", topic)
        .with("discovery", discovery)
        .with("lease_s", lease.map(seconds));
    let input = SetInput { edit: Edit::new(patch, replace), sign: false };
    let index = remote.transact(MQTT_SET, &input).await?;
    let ask = async || remote.answer(MQTT_SHOW, &Nothing {}).await;
    // The broker is already set, so don't fail if the caller may not read its status.
    match poll(POLL, CONNECT_WAIT, ask, |status| status.state != State::Connecting).await {
        Ok(status) => show(remote, status).await,
        Err(_) => remote.out.show(&json!({ "index": index }), || "broker: set".to_owned()),
    }
}

async fn show(remote: &Remote, status: Answer<Status>) -> Outcome {
    let house = remote.send(HOUSE_SHOW, &Nothing {}).await.ok();
    let holder = status.member.map(|id| {
        let mut machines = house.into_iter().flat_map(|house| house.machines);
        machines.find(|one| one.id == id).map_or_else(|| format!("member {id}"), |one| one.name)
    });
    let readings = readings::read(remote, Some(NODE)).await.ok();
    remote.out.show(&status, || in_words(&status, holder, readings.as_deref()))
}

/// Formats the broker status. `readings` holds the inputs' values, if the caller may see them.
fn in_words(status: &Status, holder: Option<String>, readings: Option<&Readings>) -> String {
    if status.state == State::Off {
        return "no broker; set one with `althing mqtt set mqtt://HOST`".to_owned();
    }
    let since = status.since_us.map(|us| format!(" since {}", time(us))).unwrap_or_default();
    let broker = status.broker.as_ref();
    let trouble = status.trouble.as_ref();
    let lines = [
        ("broker", broker.map(|broker| broker.address.clone())),
        ("user", broker.and_then(|broker| broker.user.clone())),
        ("credential", broker.and_then(|broker| broker.credential.clone())),
        ("topic", broker.map(|broker| broker.topic.clone())),
        ("discovery", broker.map(|broker| broker.discovery.clone())),
        ("node", holder),
        ("state", Some(word(status.state) + &since)),
        ("reason", trouble.map(|trouble| trouble.reason.clone())),
        ("remedy", trouble.map(|trouble| trouble.remedy.clone())),
        ("command", trouble.and_then(|trouble| trouble.command.clone())),
    ];
    let lines: Vec<_> = lines.into_iter().filter_map(|(name, text)| Some((name, text?))).collect();
    format!("{}\n\n{}", fields(&lines), input_table(status, readings))
}

fn input_table(status: &Status, readings: Option<&Readings>) -> String {
    // Show what each input has received, which is the only way to spot a mistyped topic.
    let heard = |name: &str| {
        let series = format!("{NODE}/{name}");
        let newest = readings?.readings.iter().find(|reading| reading.series == series);
        Some(newest.map_or_else(|| "never".to_owned(), |reading| time(reading.time_us)))
    };
    let row = |(name, input): (&String, &Input)| {
        let Input { topic, field, unit, interval_s, map, kind, availability, command, .. } =
            input.clone();
        vec![
            name.clone(),
            if command.is_some() { "switch".to_owned() } else { word(kind) },
            topic,
            field.unwrap_or_default(),
            unit,
            interval(interval_s),
            or_blank(heard(name)),
            if status.reliable.contains(name) { "yes" } else { "no" }.to_owned(),
            availability.into_iter().map(|one| one.topic).collect::<Vec<_>>().join(", "),
            map.iter()
                .map(|(word, number)| format!("{word}={number}"))
                .collect::<Vec<_>>()
                .join(" "),
        ]
    };
    let titles = [
        "INPUT",
        "KIND",
        "TOPIC",
        "FIELD",
        "UNIT",
        "EVERY",
        "HEARD",
        "QOS 1",
        "AVAILABILITY",
        "MAP",
    ];
    table(&titles, status.inputs.iter().map(row), "")
}

/// Formats an interval, using whole days where possible. The default format would show 31 days as a month plus hours.
fn interval(seconds: u32) -> String {
    const DAY_S: u32 = 86_400;
    if seconds.is_multiple_of(DAY_S) {
        format!("{}d", seconds / DAY_S)
    } else {
        output::duration(seconds.into())
    }
}
