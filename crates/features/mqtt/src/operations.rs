//! Sets the broker and the inputs, shows their state, and publishes messages.

use crate::{
    Availability, Broker, Command, Input, InputKind, Mqtt, Source, api, devices, input,
    parse_broker,
    settings::{BROKER, Settings},
    topic::check_topic,
};
use althing_context::{Concluded, Transaction, access::write_need};
use althing_context::{records, words::quoted};
use althing_operations::{
    Context, GrantTemplate, Nothing, Operation, RequiredGrant, Requirement, edit::Edit, with,
};
use althing_outbound::{credentials, stored::delete_need};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Freshness, View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

/// Default lease duration. Three renewals per period add 2,880 log entries a day.
const LEASE_S: u32 = 90;
const MESSAGE_BYTES_MAX: usize = 256 << 10;

pub(crate) fn all(mqtt: &Arc<Mqtt>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::MQTT_SHOW,
            "Shows the MQTT broker of the realm, the inputs, and the state of the connection.",
            RequiredGrant::new(SYS, "list").at("/.althing/mqtt"),
            with(mqtt, |mqtt, context, _: Nothing| async move { mqtt.status(context.read).await }),
        ),
        Operation::needing(
            api::MQTT_DISCOVER,
            "Lists the devices that announce themselves to the MQTT broker, and suggests inputs for recording their values.",
            RequiredGrant::new(SYS, "list").at("/.althing/mqtt"),
            with(mqtt, |mqtt: Arc<Mqtt>, _, _: Nothing| async move { devices::discover(&mqtt).await }),
        ),
        Operation::local_action(
            api::MQTT_SET,
            "Sets the MQTT broker that receives all readings of the realm. Changes only the named fields.",
            Requirement::new(SYS, "put").at_path("/.althing/mqtt/broker"),
            |input: &SetInput| Ok(write_need(BROKER, input.sign)),
            with(mqtt, set),
        )
        .example(json!({"address": "mqtt://127.0.0.1:1883"})),
        Operation::local_action(
            api::MQTT_OFF,
            "Ends the connection to the MQTT broker, and forgets the broker. The inputs stay.",
            Requirement::new(SYS, "delete").at_path("/.althing/mqtt/broker"),
            |input: &OffInput| Ok(delete_need(BROKER, input.sign)),
            with(mqtt, off),
        ),
        Operation::local_action(
            api::MQTT_ADD,
            "Records the messages of a topic as the series mqtt-in/DEVICE/NAME. Changes only the named fields.",
            Requirement::new(SYS, "put").at_name("/.althing/mqtt/inputs/", "NAME"),
            |input: &AddInput| Ok(write_need(&input::key(input::short(&input.name))?, input.sign)),
            with(mqtt, add),
        )
        .example(json!({"name": "freezer/temperature", "topic": "zigbee2mqtt/freezer", "field": "temperature"})),
        Operation::local_action(
            api::MQTT_REMOVE,
            "Removes an input. The history of its series stays.",
            Requirement::new(SYS, "delete").at_name("/.althing/mqtt/inputs/", "NAME"),
            |input: &RemoveInput| Ok(delete_need(&input::key(input::short(&input.name))?, input.sign)),
            with(mqtt, remove),
        )
        .example(json!({"name": "freezer/temperature"})),
        Operation::local_action(
            api::MQTT_PUBLISH,
            "Sends one message to the MQTT broker, and waits for its acknowledgement. Never repeats it.",
            GrantTemplate::new(SYS, "mqtt.publish").at("topic"),
            |input: &PublishInput| {
                check_topic(&input.topic)?;
                Ok(RequiredGrant::new(SYS, "mqtt.publish").at(input.topic.as_str()))
            },
            with(mqtt, publish),
        )
        .example(json!({"topic": "cmnd/plug/POWER", "payload": "ON"})),
    ]
}

/// A new broker, or a change of the stored one.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct SetInput {
    /// The fields of the broker.
    #[serde(flatten)]
    pub edit: Edit<BrokerSettings>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// The broker settings.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct BrokerSettings {
    /// `mqtt://HOST[:PORT]`, or `mqtts://HOST[:PORT]` for TLS.
    pub address: String,
    /// The user name for the broker.
    pub user: Option<String>,
    /// The credential with the user's password. It must be stored for `address`.
    pub credential: Option<String>,
    /// The CA certificates to trust, in PEM. Default: those of each machine.
    pub ca: Option<String>,
    /// The base topic. Default: `althing/` and the first eight digits of the realm's id.
    pub topic: Option<String>,
    /// Home Assistant's discovery prefix. Default: `homeassistant`.
    pub discovery: Option<String>,
    /// If the connected node dies, another node takes over after at most this many seconds: 3 to 3600. Default: 90.
    pub lease_s: Option<u32>,
}

impl From<Broker> for BrokerSettings {
    fn from(Broker { address, user, credential, ca, topic, discovery, lease_s }: Broker) -> Self {
        let (topic, discovery, lease_s) = (Some(topic), Some(discovery), Some(lease_s));
        Self { address, user, credential, ca, topic, discovery, lease_s }
    }
}

/// Options for removing the broker configuration.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OffInput {
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// A new input, or a change of a stored one.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct AddInput {
    /// `DEVICE/NAME`, each 1 to 64 of `a-z 0-9 - _`.
    pub name: String,
    /// The fields of the input.
    #[serde(flatten)]
    pub edit: Edit<InputSettings>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// A topic to record as a series.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct InputSettings {
    /// One topic, without wildcards.
    pub topic: String,
    /// For JSON messages, the field that holds the value. Use dots for nested objects and arrays.
    pub field: Option<String>,
    /// The unit of the values.
    #[serde(default)]
    pub unit: String,
    /// The expected time between messages, in seconds. Default: 3600 for a measurement, otherwise 31 days.
    pub interval_s: Option<u32>,
    /// Maps text payloads to numbers, ignoring case. For example, `{"single": 1}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub map: BTreeMap<String, f64>,
    /// `measurement`; `state`, which is on or off; or `button`, where each message is a press.
    #[serde(default, skip_serializing_if = "InputKind::is_default")]
    pub kind: InputKind,
    /// Up to four other messages that carry the same value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also: Vec<Source>,
    /// Up to four availability topics. The device is offline while any of them reports offline.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub availability: Vec<Availability>,
    /// The commands to control the device, if the input is a switch's state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<Command>,
    /// Seconds after which the state resets to off, for sensors that only report "on".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_delay_s: Option<u32>,
}

impl From<Input> for InputSettings {
    fn from(input: Input) -> Self {
        Self {
            // An interval that nobody chose follows a change of the kind.
            interval_s: Some(input.interval_s).filter(|it| *it != input.kind.usual_interval_s()),
            topic: input.topic,
            field: input.field,
            unit: input.unit,
            map: input.map,
            kind: input.kind,
            also: input.also,
            availability: input.availability,
            command: input.command,
            off_delay_s: input.off_delay_s,
        }
    }
}

impl From<InputSettings> for Input {
    fn from(settings: InputSettings) -> Self {
        Self {
            interval_s: settings.interval_s.unwrap_or(settings.kind.usual_interval_s()),
            topic: settings.topic,
            field: settings.field,
            unit: settings.unit,
            map: settings.map,
            kind: settings.kind,
            also: settings.also,
            availability: settings.availability,
            command: settings.command,
            off_delay_s: settings.off_delay_s,
        }
    }
}

/// The input to remove.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveInput {
    /// `DEVICE/NAME`.
    pub name: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// The message to publish.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MqttPublishInput")]
pub struct PublishInput {
    /// One topic, without wildcards.
    pub topic: String,
    /// The message text, up to 256 KiB. It is sent unchanged.
    pub payload: String,
    /// Whether the broker keeps the message for later subscribers.
    #[serde(default)]
    pub retain: bool,
}

async fn publish(mqtt: Arc<Mqtt>, context: Context, input: PublishInput) -> Result<Nothing> {
    let PublishInput { topic, payload, retain } = input;
    if payload.len() > MESSAGE_BYTES_MAX {
        return Err(Error::invalid(format!("payload: must be at most {MESSAGE_BYTES_MAX} bytes")));
    }
    let guard = mqtt.guard();
    if let Some(guard) = &guard {
        guard.admit(&context.caller, &topic, &payload).await?;
    }
    mqtt.send(&topic, &payload, retain).await?;
    if let Some(guard) = &guard {
        guard.note_sent(&context.caller, &topic, &payload).await;
    }
    Ok(Nothing {})
}

async fn set(mqtt: Arc<Mqtt>, context: Context, input: SetInput) -> Result<Concluded> {
    let SetInput { edit, sign } = input;
    let read = |view: &View| records::get::<Broker>(view, BROKER);
    let stored = mqtt.node.read(Freshness::Linearizable, read).await?;
    let revision = stored.as_ref().map_or(0, |entry| entry.revision);
    let stored = stored.and_then(|entry| entry.record.ok()).map(BrokerSettings::from);
    let BrokerSettings { address, user, credential, ca, topic, discovery, lease_s } =
        edit.apply("broker", stored.as_ref())?;
    let address = parse_broker(&address)?;
    let broker = Broker {
        address: address.to_string(),
        user,
        credential,
        ca,
        // Include the realm id, so that realms sharing a broker have distinct last-will topics.
        topic: topic.unwrap_or_else(|| format!("althing/{:.8}", mqtt.node.realm.id().to_string())),
        discovery: discovery.unwrap_or_else(|| "homeassistant".into()),
        lease_s: lease_s.unwrap_or(LEASE_S),
    };
    broker.check()?;
    if let Some(name) = &broker.credential {
        credentials::password(&mqtt.outbound, name, &address).await?;
    }
    let inputs = mqtt.node.read(Freshness::Linearizable, input::inputs).await?;
    inputs.iter().try_for_each(|(name, input)| check_is_no_loop(&broker, name, input))?;
    let change = Transaction::default()
        .put(BROKER, records::encode(&broker)?)
        .expect(BROKER, Some(revision));
    change.conclude(&mqtt.node.realm, &context, sign).await
}

fn check_is_no_loop(broker: &Broker, name: &str, input: &Input) -> Result<()> {
    if !input.topics().any(|topic| broker.is_own(topic)) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "input {name}: the realm itself publishes below {}, so values would loop; choose another topic",
        quoted(&broker.topic)
    )))
}

async fn off(mqtt: Arc<Mqtt>, context: Context, input: OffInput) -> Result<Concluded> {
    Transaction::default().delete(BROKER).conclude(&mqtt.node.realm, &context, input.sign).await
}

async fn add(mqtt: Arc<Mqtt>, context: Context, input: AddInput) -> Result<Concluded> {
    let AddInput { name, edit, sign } = input;
    let name = input::short(&name);
    let key = input::key(name)?;
    let at = key.clone();
    let read = move |view: &View| Ok((input::inputs(view)?, kv::revision(view, &at)?));
    let (inputs, revision) = mqtt.node.read(Freshness::Linearizable, read).await?;
    let stored = inputs.get(name).cloned().map(InputSettings::from);
    let input = Input::from(edit.apply(format_args!("input {name}"), stored.as_ref())?);
    input.check(name)?;
    check_is_no_loop(&Settings::now(&mqtt).await?.broker, name, &input)?;
    input::check_room(&inputs, name)?;
    let change =
        Transaction::default().put(&key, records::encode(&input)?).expect(&key, Some(revision));
    change.conclude(&mqtt.node.realm, &context, sign).await
}

async fn remove(mqtt: Arc<Mqtt>, context: Context, input: RemoveInput) -> Result<Concluded> {
    let key = input::key(input::short(&input.name))?;
    let name = input.name;
    let change = mqtt.node.read(Freshness::Linearizable, move |view| {
        kv::get(view, &key)?.map(|_| Transaction::default().delete(&key)).ok_or_else(|| {
            Error::not_found(format!("input {name}: does not exist; `althing mqtt` shows all"))
        })
    });
    change.await?.conclude(&mqtt.node.realm, &context, input.sign).await
}
