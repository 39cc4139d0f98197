//! A broker connection, with user-facing error messages.

use crate::{Broker, Mqtt, Trouble, parse_broker};
use althing_outbound::{credentials, tls};
use althing_protocol::{Error, Result, tls_failure};
use althing_realm::blocking;
use rumqttc::{
    AckMode, AsyncClient, ConnectReturnCode, ConnectionError, Event, EventLoop, LastWill,
    ManualAck, MqttOptions, NetworkOptions, Packet, PubAck, Publish, PublishOptions, QoS,
    StateError, SubscribeNoticeError, Transport, mqttbytes,
};
use std::{io::ErrorKind, time::Duration};
use tokio::time::timeout;

/// Timeout for connecting, and for the broker to acknowledge one window of messages.
const ANSWER_WAIT: Duration = Duration::from_secs(10);
/// Keep-alive interval. The broker publishes the last will after 1.5 intervals without traffic.
const KEEP_ALIVE_S: u16 = 20;
/// The same for a connection whose will makes a device safe, so that it comes sooner.
const GUARDED_KEEP_ALIVE_S: u16 = 10;
/// Maximum number of unacknowledged messages in flight.
const WINDOW_MESSAGES: usize = 32;
/// Maximum packet size. A larger packet closes the connection, because the client cannot skip it.
const PACKET_BYTES_MAX: usize = 1 << 20;
/// Maximum number of packets that the MQTT library reads ahead.
const READ_PACKETS_MAX: usize = 8;

pub(crate) struct Message {
    pub(crate) topic: String,
    pub(crate) payload: String,
}

/// The sending half of a connection. Only makes progress while [`Receiver::next`] is polled.
pub(crate) struct Sender(AsyncClient);

/// The receiving half. Dropping it closes the connection, and the broker publishes the last will.
pub(crate) struct Receiver {
    events: Box<EventLoop>,
    is_stuck: bool,
}

/// An open connection.
pub(crate) struct Link {
    pub(crate) sender: Sender,
    pub(crate) receiver: Receiver,
    /// Whether the broker resumed an existing session.
    pub(crate) is_resumed: bool,
}

pub(crate) enum Login {
    /// A clean session: discards the client's previous session, and ends on disconnect.
    Brief,
    /// A persistent session: the broker keeps subscriptions, and QoS 1 messages until [`Sender::acknowledge`].
    Lasting { will: Message },
    /// A clean session that exists only for its will, which the broker does not retain.
    Guarded { will: Message },
}

/// Connects and logs in as the client `id`. The broker drops an earlier client with that id.
pub(crate) async fn open(
    mqtt: &Mqtt,
    broker: &Broker,
    id: &str,
    login: Login,
) -> Result<Link, Trouble> {
    mqtt.outbound.check_is_open()?;
    let mut options = Box::pin(options(mqtt, broker, id)).await?;
    match login {
        Login::Brief => {}
        Login::Lasting { will: Message { topic, payload } } => {
            options.set_last_will(LastWill::new(topic, payload, QoS::AtLeastOnce, true));
            options.set_clean_session(false).set_ack_mode(AckMode::Manual);
        }
        Login::Guarded { will: Message { topic, payload } } => {
            options.set_last_will(LastWill::new(topic, payload, QoS::AtLeastOnce, false));
            options.set_keep_alive(GUARDED_KEEP_ALIVE_S);
        }
    }
    let built = AsyncClient::builder(options).capacity(WINDOW_MESSAGES).try_build();
    let (client, mut events) = built.map_err(|error| Error::internal(error.to_string()))?;
    let mut network = NetworkOptions::new();
    network.set_tcp_nodelay(true);
    network.set_connection_timeout(ANSWER_WAIT.as_secs());
    events.set_network_options(network);
    let mut receiver = Receiver { events: Box::new(events), is_stuck: false };
    // The first event is the broker's CONNACK.
    let answer = with_timeout(receiver.event()).await?;
    let is_resumed = matches!(answer, Event::Incoming(Packet::ConnAck(it)) if it.session_present);
    Ok(Link { sender: Sender(client), receiver, is_resumed })
}

/// Discards the persistent session and queued messages for client `id`.
pub(crate) async fn end_session(mqtt: &Mqtt, broker: &Broker, id: &str) -> Result<(), Trouble> {
    open(mqtt, broker, id, Login::Brief).await.map(drop)
}

async fn options(mqtt: &Mqtt, broker: &Broker, id: &str) -> Result<MqttOptions> {
    let address = parse_broker(&broker.address)?;
    let mut options = MqttOptions::new(id, (address.host.clone(), address.port));
    options.set_keep_alive(KEEP_ALIVE_S).set_read_batch_size(READ_PACKETS_MAX);
    options.set_max_packet_size(PACKET_BYTES_MAX, PACKET_BYTES_MAX);
    match (&broker.user, &broker.credential) {
        (Some(user), Some(name)) => {
            let password = credentials::password(&mqtt.outbound, name, &address).await?;
            options.set_credentials(user, password);
        }
        (Some(user), None) => _ = options.set_username(user),
        (None, _) => {}
    }
    if address.scheme == "mqtts" {
        let ca = broker.ca.clone();
        let config = blocking(move || tls::config(ca.as_deref())).await?;
        options.set_transport(Transport::tls_with_config(config.into()));
    }
    Ok(options)
}

impl Sender {
    /// Publishes `messages` and waits until the broker has acknowledged them all.
    pub(crate) async fn send(&self, messages: &[Message], retain: bool) -> Result<(), Trouble> {
        let options = PublishOptions::at_least_once().retain(retain);
        for window in messages.chunks(WINDOW_MESSAGES) {
            with_timeout(async {
                let mut notices = Vec::new();
                for Message { topic, payload } in window {
                    let sent = self.0.publish_tracked(topic, payload.as_str(), options).await;
                    notices.push(sent.map_err(broken)?);
                }
                for notice in notices {
                    notice.wait_completion_async().await.map_err(broken)?;
                }
                Ok(())
            })
            .await?;
        }
        Ok(())
    }

    pub(crate) async fn acknowledge(&self, packets: &[u16]) -> Result<(), Trouble> {
        for packet in packets {
            let ack = ManualAck::PubAck(PubAck::new(*packet));
            with_timeout(async { self.0.manual_ack(ack).await.map_err(broken) }).await?;
        }
        Ok(())
    }

    /// Subscribes to `filter` and returns whether the broker accepted.
    pub(crate) async fn subscribe(&self, filter: &str, qos: QoS) -> Result<bool, Trouble> {
        with_timeout(async {
            let notice = self.0.subscribe_tracked(filter, qos).await.map_err(broken)?;
            match notice.wait_completion_async().await {
                Err(SubscribeNoticeError::V4SubAckFailure(_)) => Ok(false),
                answered => answered.map(|()| true).map_err(broken),
            }
        })
        .await
    }

    pub(crate) async fn unsubscribe(&self, filter: &str) -> Result<(), Trouble> {
        with_timeout(async {
            let notice = self.0.unsubscribe_tracked(filter).await.map_err(broken)?;
            notice.wait_completion_async().await.map_err(broken)
        })
        .await
    }
}

impl Link {
    /// Says goodbye, so that the broker discards the will.
    pub(crate) async fn close(mut self) {
        let _ = self.sender.0.disconnect().await;
        let _ = timeout(ANSWER_WAIT, async { while self.receiver.next().await.is_ok() {} }).await;
    }
}

impl Receiver {
    /// Drives the connection until a message arrives.
    pub(crate) async fn next(&mut self) -> Result<Publish, Trouble> {
        loop {
            if let Event::Incoming(Packet::Publish(message)) = self.event().await? {
                return Ok(message);
            }
        }
    }

    /// Returns whether an oversized message was received. The broker would redeliver it whenever the session resumes.
    pub(crate) fn is_stuck(&self) -> bool {
        self.is_stuck
    }

    async fn event(&mut self) -> Result<Event, Trouble> {
        // Yield so that a flood cannot starve the sender and lease renewal, which run in the same task.
        tokio::task::yield_now().await;
        let polled = althing_operations::task::confined("node", Box::pin(self.events.poll())).await;
        let unread = |_| Trouble::passing("The node cannot read a packet from the broker.", REMEDY);
        polled.map_err(unread)?.map_err(|error| {
            use mqttbytes::Error::PayloadSizeLimitExceeded;
            self.is_stuck = matches!(
                error,
                ConnectionError::MqttState(StateError::Deserialization(PayloadSizeLimitExceeded(
                    _
                )))
            );
            describe_error(&error)
        })
    }
}

async fn with_timeout<T>(step: impl Future<Output = Result<T, Trouble>>) -> Result<T, Trouble> {
    timeout(ANSWER_WAIT, step).await.map_err(|_| silent())?
}

const REMEDY: &str =
    "Check that the broker is running, and that every member can reach it at this address.";

fn silent() -> Trouble {
    let seconds = ANSWER_WAIT.as_secs();
    Trouble::passing(format!("The broker has not answered within {seconds} s."), REMEDY)
}

pub(crate) fn refused(filter: &str) -> Trouble {
    let filter = althing_context::words::quoted(filter);
    let remedy = "Let the user read this topic, then run `althing mqtt set` again.";
    Trouble::lasting(format!("The broker refuses the subscription to {filter}."), remedy)
}

fn closed() -> Trouble {
    let remedy = "Read the broker's log. If its port requires TLS, use mqtts://.";
    Trouble::passing("The broker has closed the connection.", remedy)
}

fn broken(error: impl std::fmt::Display) -> Trouble {
    Trouble::passing(format!("The connection has failed: {error}."), REMEDY)
}

fn describe_error(error: &ConnectionError) -> Trouble {
    use ConnectReturnCode::{BadUserNamePassword, NotAuthorized};
    use ConnectionError::{
        ConnectionRefused, FlushTimeout, Io, MqttState, NetworkTimeout, NotConnAck,
    };
    if let Some(words) = tls_failure(error, "--ca") {
        return Error::unavailable(words).into();
    }
    match error {
        ConnectionRefused(BadUserNamePassword | NotAuthorized) => Trouble::lasting(
            "The broker refuses the user or the password.",
            "Check --user of `althing mqtt set`, and store the right password with `althing credentials store`.",
        ),
        ConnectionRefused(code) => Trouble::passing(
            format!("The broker refuses the connection ({code:?})."),
            "Read the broker's log.",
        ),
        MqttState(StateError::Deserialization(mqttbytes::Error::PayloadSizeLimitExceeded(
            bytes,
        ))) => Trouble::lasting(
            format!(
                "The broker has sent a message of {bytes} bytes; the limit is {PACKET_BYTES_MAX}."
            ),
            "Remove the input whose topic receives these large messages.",
        ),
        NetworkTimeout | FlushTimeout | MqttState(StateError::AwaitPingResp) => silent(),
        Io(error) | MqttState(StateError::Deserialization(mqttbytes::Error::Io(error))) => {
            if error.kind() == ErrorKind::ConnectionReset { closed() } else { broken(error) }
        }
        MqttState(StateError::ConnectionAborted) => closed(),
        // Use our own message, because the library's includes the entire packet.
        NotConnAck(_) | MqttState(StateError::Deserialization(_)) => Trouble::passing(
            "The response is not MQTT.",
            "Check the port. If it requires TLS, use mqtts://.",
        ),
        other => broken(other),
    }
}

/// Runs `work` on a temporary connection, without a lease or retries. Passes incoming messages to `take`.
pub(crate) async fn once<F: Future<Output = Result<(), Trouble>>>(
    mqtt: &Mqtt,
    broker: &Broker,
    work: impl FnOnce(Sender) -> F,
    mut take: impl FnMut(Publish),
) -> Result<()> {
    let done = async {
        let id = format!("althing{:016x}", rand::random::<u64>());
        let Link { sender: Sender(client), mut receiver, .. } =
            open(mqtt, broker, &id, Login::Brief).await?;
        let mut receiving = Box::pin(async {
            loop {
                match receiver.next().await {
                    Ok(message) => take(message),
                    Err(trouble) => return trouble,
                }
            }
        });
        tokio::select! {
            // Poll the receiver first, because its error has the cause of a connection failure.
            biased;
            trouble = &mut receiving => return Err(trouble),
            done = work(Sender(client.clone())) => done?,
        }
        let _ = client.disconnect().await;
        let _ = timeout(ANSWER_WAIT, receiving).await;
        Ok(())
    };
    done.await.map_err(|Trouble { reason, remedy, .. }| {
        Error::unavailable(format!("broker {}: {reason} {remedy}", broker.address))
    })
}

impl Message {
    /// Publishes the message and waits for the broker's acknowledgement.
    pub(crate) async fn publish(self, mqtt: &Mqtt, broker: &Broker, retain: bool) -> Result<()> {
        let send = |sender: Sender| async move { sender.send(&[self], retain).await };
        once(mqtt, broker, send, drop).await
    }
}
