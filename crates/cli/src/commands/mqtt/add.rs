//! `althing mqtt add`: records a topic, or all entities of a discovered device, as series.

use crate::{
    commands::{job::one_of, titles},
    prelude::*,
    values::{self, seconds},
};
use althing_context::titles::id_of;
use althing_mqtt::{
    Availability, Command, InputKind, NODE,
    api::{AddInput, Entity, MQTT_ADD, MQTT_DISCOVER},
};
use althing_node::api::TitleKind;
use althing_operations::edit::{Edit, Patch};
use std::{collections::BTreeMap, time::Duration};

/// Record the messages of a topic as the series mqtt-in/DEVICE/NAME
#[derive(Clone, Debug, clap::Args)]
pub(super) struct Args {
    /// The name of the input; if it exists, only the settings that you name change
    #[arg(value_name = "DEVICE/NAME")]
    name: String,
    /// One topic, without wildcards; leave it out for a DEVICE that `discover` lists
    topic: Option<String>,
    /// If the messages are JSON: the field with the value, such as AM2301.Temperature
    #[arg(long)]
    field: Option<String>,
    /// The unit of the values
    #[arg(long)]
    unit: Option<String>,
    /// Expected message interval; a reading is stale after three intervals [default: 1h for a measurement, else 31d]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    every: Option<Duration>,
    /// The number that a word stands for, such as single=1; may be repeated
    #[arg(long, value_name = "WORD=NUMBER", value_parser = word_and_number)]
    map: Vec<(String, f64)>,
    /// A state is on or off, and each message of a button is a press [default: measurement]
    #[arg(long, value_parser = one_of::<InputKind>(["measurement", "state", "button"]))]
    kind: Option<InputKind>,
    /// A topic where the device reports online/offline or true/false; may be repeated
    #[arg(long, value_name = "TOPIC")]
    availability: Vec<String>,
    /// The command topic, if the input is a switch
    #[arg(long, value_name = "TOPIC")]
    command: Option<String>,
    /// The command that switches it on, or opens it
    #[arg(long, value_name = "PAYLOAD", requires = "command", default_value = "ON")]
    command_on: String,
    /// The command that switches it off, or closes it
    #[arg(long, value_name = "PAYLOAD", requires = "command", default_value = "OFF")]
    command_off: String,
    /// For a sensor that only reports on: how long until it counts as off again
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    off_delay: Option<Duration>,
    /// The device goes offline between its readings, so only --every decides when it is silent
    #[arg(long, conflicts_with = "topic")]
    sleeps: bool,
    /// Start afresh, and forget the settings that you do not name
    #[arg(long, requires = "topic")]
    replace: bool,
}

fn word_and_number(text: &str) -> Result<(String, f64), &'static str> {
    let (word, number) = text.rsplit_once('=').ok_or("expected WORD=NUMBER, such as single=1")?;
    Ok((word.trim().to_owned(), althing_alarms::api::number(number)?))
}

pub(super) async fn run(remote: &Remote, args: Args) -> Outcome {
    let is_recorded = super::inputs(remote).await.contains_key(&args.name);
    let is_state = args.command.is_some() || args.off_delay.is_some();
    let Args { command_on: on, command_off: off, .. } = args.clone();
    let availability: Vec<_> = args.availability.iter().cloned().map(Availability::at).collect();
    // These describe a topic, which an announced device does by itself.
    let of_topic = Patch::default()
        .with("topic", args.topic.as_ref())
        .with("field", args.field.as_ref())
        .with("unit", args.unit.as_ref())
        .with("kind", args.kind.or(is_state.then_some(InputKind::State)))
        .with("availability", Some(availability).filter(|topics| !topics.is_empty()))
        .with("command", args.command.clone().map(|topic| Command { topic, on, off }))
        .with("off_delay_s", args.off_delay.map(seconds));
    let is_change = is_recorded && !args.sleeps && (args.every.is_some() || !args.map.is_empty());
    if of_topic.is_empty() && !is_change {
        return add_announced(remote, args).await;
    }
    let patch = of_topic
        .with("interval_s", args.every.map(seconds))
        .with("map", Some(BTreeMap::from_iter(args.map)).filter(|map| !map.is_empty()));
    let input = AddInput { name: args.name, edit: Edit::new(patch, args.replace), sign: false };
    let index = remote.transact(MQTT_ADD, &input).await?;
    remote.out.show(&json!({ "index": index }), || {
        format!(
            "input {}: {}; `althing readings list {NODE}` shows its next message",
            input.name,
            if is_recorded { "changed" } else { "added" }
        )
    })
}

/// Adds the discovered device or entity given in `args`.
async fn add_announced(remote: &Remote, args: Args) -> Outcome {
    let wanted = args.name.as_str();
    let mut index = None;
    let mut entities = remote.send(MQTT_DISCOVER, &Nothing {}).await?.entities;
    entities.retain(|name, entity| {
        let is_title = |title: &str| title == wanted || id_of(title) == wanted;
        name == wanted
            || device_of(name) == wanted
            || entity.device_title.as_deref().is_some_and(is_title)
    });
    for (name, entity) in entities {
        let Some(mut input) = entity.input.clone() else {
            remote.out.note(&format!("{name} was skipped: {}", or_blank(entity.reason)));
            continue;
        };
        input.map.extend(args.map.clone());
        if args.sleeps {
            input.availability.clear();
        }
        input.interval_s = args.every.map_or(input.interval_s, seconds);
        let input = AddInput { name: name.clone(), edit: Edit::whole(&input.into()), sign: false };
        index = Some(remote.transact(MQTT_ADD, &input).await?);
        remote.out.say(format!("input {name}: added"))?;
        if let Err(error) = suggest_titles(remote, &name, &entity).await {
            remote.out.note(&format!("{name} keeps its id as its name: {}", error.message));
        }
    }
    let fault = "announces nothing to record; see `althing mqtt discover`, or name a topic";
    let index = index.ok_or_else(|| Error::not_found(format!("device {wanted}: {fault}")))?;
    remote.out.show(&json!({ "index": index }), String::new)
}

fn device_of(name: &str) -> &str {
    name.split_once('/').map_or(name, |(device, _)| device)
}

async fn suggest_titles(remote: &Remote, name: &str, entity: &Entity) -> Result<()> {
    for (id, title) in [(device_of(name), &entity.device_title), (name, &entity.title)] {
        if let Some(title) = title {
            titles::suggest(remote, TitleKind::Series, &format!("{NODE}/{id}"), title).await?;
        }
    }
    Ok(())
}
