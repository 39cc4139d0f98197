//! `althing mqtt`: the broker of the realm, and the topics that become series.

use crate::{
    commands::{poll, word},
    prelude::*,
    values::{self, Source, seconds},
};
use althing_mqtt::{
    CERTIFICATES_BYTES_MAX, Input, NODE, State, Status,
    api::{
        AddInput, Entity, MQTT_ADD, MQTT_DISCOVER, MQTT_OFF, MQTT_PUBLISH, MQTT_REMOVE, MQTT_SET,
        MQTT_SHOW, OffInput, PublishInput, RemoveInput, SetInput,
    },
};
use althing_node::api::HOUSE_SHOW;
use std::time::Duration;

/// `set` waits this long for the first answer of the broker.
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
  althing mqtt publish cmnd/plug/POWER ON")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    Set(Set),
    /// End the connection and forget the broker; the inputs stay
    Off,
    /// List the devices that announce themselves at the broker
    Discover,
    Add(Add),
    /// Remove an input; the history of its series stays
    #[command(visible_alias = "rm")]
    Remove {
        /// The input, as `althing mqtt` shows it
        #[arg(value_name = "DEVICE/NAME")]
        name: String,
    },
    /// Send one message, for example to switch a plug
    Publish {
        /// One topic, without wildcards
        topic: String,
        /// The text of the message; it goes out unchanged
        #[arg(allow_negative_numbers = true)]
        payload: String,
        /// Let the broker keep the message for later subscribers
        #[arg(long)]
        retain: bool,
    },
}

/// Set the broker; replaces all earlier settings
#[derive(Debug, clap::Args)]
struct Set {
    /// mqtt://HOST[:PORT], or mqtts://HOST[:PORT] for TLS. Each member must reach it
    address: String,
    /// The name of the user at the broker
    #[arg(long)]
    user: Option<String>,
    /// The credential with the user's password; see `althing credentials`
    #[arg(long, value_name = "NAME")]
    credential: Option<String>,
    /// Trust only the servers and issuers in this PEM file [default: those of each machine]
    #[arg(long, value_name = "FILE")]
    ca: Option<String>,
    /// Publish below this topic [default: althing/ and the beginning of the realm's id]
    #[arg(long)]
    topic: Option<String>,
    /// The topic below which Home Assistant looks for sensors [default: homeassistant]
    #[arg(long, value_name = "TOPIC")]
    discovery: Option<String>,
    /// If the connected node dies, another takes over within this time: 3s to 1h [default: 90s]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    lease: Option<Duration>,
}

/// Record the messages of a topic as the series mqtt-in/DEVICE/NAME
#[derive(Debug, clap::Args)]
struct Add {
    /// The name of the input; an input of this name is replaced
    #[arg(value_name = "DEVICE/NAME")]
    name: String,
    /// One topic, without wildcards; leave it out for a DEVICE that `discover` lists
    topic: Option<String>,
    /// If the messages are JSON: the field with the value, such as AM2301.Temperature
    #[arg(long, requires = "topic")]
    field: Option<String>,
    /// The unit of the values
    #[arg(long, default_value = "", hide_default_value = true, requires = "topic")]
    unit: String,
    /// The time between two messages; after three such times the reading is stale [default: 1h]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    every: Option<Duration>,
    /// The number that a word stands for, such as single=1; may be repeated
    #[arg(long, value_name = "WORD=NUMBER", value_parser = word_and_number)]
    map: Vec<(String, f64)>,
}

fn word_and_number(text: &str) -> Result<(String, f64), &'static str> {
    let fault = "expected WORD=NUMBER, such as single=1";
    let (word, number) = text.rsplit_once('=').ok_or(fault)?;
    let number = number.trim().parse().ok().filter(|it: &f64| it.is_finite());
    Ok((word.trim().to_owned(), number.ok_or(fault)?))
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
            let titles = ["INPUT", "UNIT", "TOPIC", "COMMANDS", "NOTE"];
            let rows = found.entities.iter().map(entity_row);
            return context.out.show(&found, || table(&titles, rows, "no device announces itself"));
        }
        Some(Command::Add(Add { name, topic: Some(topic), field, unit, every, map })) => {
            let done = format!(
                "input {name}: added; `althing readings list {NODE}` shows its next message"
            );
            let (interval_s, map) = (every.map(seconds), map.into_iter().collect());
            let input = AddInput { name, topic, field, unit, interval_s, map, sign: false };
            (remote.transact(MQTT_ADD, &input).await, done)
        }
        Some(Command::Add(args)) => return add_announced(&remote, args).await,
        Some(Command::Remove { name }) => {
            let done = format!("input {name}: removed");
            (remote.transact(MQTT_REMOVE, &RemoveInput { name, sign: false }).await, done)
        }
    };
    context.out.show(&json!({ "index": changed? }), || done)
}

/// Adds the discovered device or entity that `args` names.
async fn add_announced(remote: &Remote, args: Add) -> Outcome {
    let (wanted, mut index) = (args.name.as_str(), None);
    let mut entities = remote.send(MQTT_DISCOVER, &Nothing {}).await?.entities;
    entities.retain(|name, _| name == wanted || name.split('/').next() == Some(wanted));
    for (name, entity) in entities {
        let Some(Input { topic, field, unit, interval_s, mut map }) = entity.input else {
            remote.out.note(&format!("{name} was skipped: {}", or_blank(entity.reason)));
            continue;
        };
        map.extend(args.map.clone());
        let interval_s = Some(args.every.map_or(interval_s, seconds));
        let input = AddInput { name, topic, field, unit, interval_s, map, sign: false };
        index = Some(remote.transact(MQTT_ADD, &input).await?);
        remote.out.say(format!("input {}: added", input.name))?;
    }
    let fault = "announces nothing to record; see `althing mqtt discover`, or name a topic";
    let index = index.ok_or_else(|| Error::not_found(format!("device {wanted}: {fault}")))?;
    remote.out.show(&json!({ "index": index }), String::new)
}

fn entity_row((name, Entity { input, reason, command_topic }): (&String, &Entity)) -> Vec<String> {
    let Input { unit, topic, .. } = input.clone().unwrap_or_default();
    vec![name.clone(), unit, topic, or_blank(command_topic.as_ref()), or_blank(reason.as_ref())]
}

async fn set(remote: &Remote, args: Set) -> Outcome {
    let Set { address, user, credential, ca, topic, discovery, lease } = args;
    let ca = ca.map(|file| Source::File(file).read_text(2 * CERTIFICATES_BYTES_MAX)).transpose()?;
    let lease_s = lease.map(seconds);
    let input = SetInput { address, user, credential, ca, topic, discovery, lease_s, sign: false };
    let index = remote.transact(MQTT_SET, &input).await?;
    let ask = async || remote.answer(MQTT_SHOW, &Nothing {}).await;
    // The broker is set in any case, also for a caller who may not see its state.
    match poll(POLL, CONNECT_WAIT, ask, |status| status.state != State::Connecting).await {
        Ok(status) => show(remote, status).await,
        Err(_) => remote.out.show(&json!({ "index": index }), || "broker: set".to_owned()),
    }
}

async fn show(remote: &Remote, status: Answer<Status>) -> Outcome {
    let house = remote.send_if_offered(HOUSE_SHOW).await?;
    let holder = status.member.map(|id| {
        let mut machines = house.into_iter().flat_map(|house| house.machines);
        machines.find(|one| one.id == id).map_or_else(|| format!("member {id}"), |one| one.name)
    });
    remote.out.show(&status, || in_words(&status, holder))
}

fn in_words(status: &Status, holder: Option<String>) -> String {
    if status.state == State::Off {
        return "no broker; set one with `althing mqtt set mqtt://HOST`".to_owned();
    }
    let since = status.since_us.map(|us| format!(" since {}", time(us))).unwrap_or_default();
    let (broker, trouble) = (status.broker.as_ref(), status.trouble.as_ref());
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
    let lines = Vec::from_iter(lines.into_iter().filter_map(|(name, text)| Some((name, text?))));
    let titles = ["INPUT", "TOPIC", "FIELD", "UNIT", "EVERY", "MAP"];
    let inputs = table(&titles, status.inputs.iter().map(row), "");
    format!("{}\n\n{inputs}", fields(&lines))
}

fn row((name, input): (&String, &Input)) -> Vec<String> {
    let Input { topic, field, unit, interval_s, map } = input.clone();
    let map = Vec::from_iter(map.iter().map(|(word, number)| format!("{word}={number}"))).join(" ");
    let every = output::duration(interval_s.into());
    vec![name.clone(), topic, field.unwrap_or_default(), unit, every, map]
}
