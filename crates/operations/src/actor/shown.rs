//! JSON types for actors' records, histories and mail.

use althing_protocol::{Error, Kind, v1};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Parses canonical JSON stored in the realm. Returns `None` if it is not JSON.
pub fn json(text: &[u8]) -> Option<Value> {
    serde_json::from_slice(text).ok()
}

pub(super) fn hex(bytes: &[u8]) -> String {
    HEXLOWER.encode(bytes)
}

/// An actor.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownActor {
    /// The actor's id.
    pub actor: String,
    /// The program that handles the actor's messages.
    pub program: String,
    /// `running`, `stopped`, or `removing` if some of its keys are already deleted.
    pub status: String,
    /// Index of the entry that created the actor.
    pub spawned: u64,
    /// Public key that signed the actor's creation.
    pub author: String,
    /// Number of the actor's newest step. Step 1 created the actor.
    pub step: u64,
    /// Hash chain over all steps.
    pub chain: String,
    /// The step that produced the current state.
    pub state_step: u64,
    /// BLAKE3 of the state as canonical JSON.
    pub state_hash: String,
    /// Length of the state, in bytes.
    pub state_bytes: u64,
    /// Length of the history, in bytes.
    pub history_bytes: u64,
    /// Number of messages waiting for the actor.
    pub waiting: u64,
    /// Sequence number of the last program upgrade applied to this actor, or 0 if there was none.
    pub generation: u32,
}

impl From<v1::ActorInfo> for ShownActor {
    fn from(info: v1::ActorInfo) -> Self {
        use v1::actor_info::Status;
        let status = match info.status() {
            Status::Running => "running",
            Status::Stopped => "stopped",
            Status::Removing => "removing",
        };
        Self {
            actor: info.actor,
            program: info.program,
            status: status.into(),
            spawned: info.spawned,
            author: hex(&info.author),
            step: info.step,
            chain: hex(&info.chain),
            state_step: info.state_step,
            state_hash: hex(&info.state_hash),
            state_bytes: info.state_bytes,
            history_bytes: info.history_bytes,
            waiting: info.waiting,
            generation: info.generation,
        }
    }
}

/// Why a message, a step or an upgrade failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownFailure {
    /// Kind of error.
    pub kind: String,
    /// The error's text.
    pub message: String,
}

impl From<v1::Failure> for ShownFailure {
    fn from(failure: v1::Failure) -> Self {
        let error = Error::from(&failure);
        Self { kind: Kind::name(error.kind).into(), message: error.message }
    }
}

/// A message that an actor sent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownOut {
    /// The receiver's id.
    pub to: String,
    /// The message. Omitted from the history, and from an outcome if too long, leaving only its hash.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "crate::present")]
    pub message: Option<Value>,
    /// BLAKE3 of the message as canonical JSON.
    pub hash: String,
}

impl From<v1::ActorOut> for ShownOut {
    fn from(out: v1::ActorOut) -> Self {
        Self { to: out.to, message: json(&out.message), hash: hex(&out.hash) }
    }
}

/// The sender of a message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum ShownSender {
    /// A signed instruction.
    Key {
        /// The public key that signed it.
        key: String,
    },
    /// Another actor.
    Actor {
        /// The actor's id.
        actor: String,
        /// The actor's program when the message was sent.
        program: String,
    },
    /// A timer.
    Timer {
        /// The timer's name.
        timer: String,
        /// Public key that signed the timer.
        author: String,
    },
    /// An event.
    Topic {
        /// The program that emitted the event.
        program: String,
        /// The event's topic.
        topic: String,
        /// Public key that signed the subscription.
        author: String,
    },
    /// A kind of sender that this version of althing does not know.
    #[serde(other)]
    Unknown,
}

impl From<v1::ActorSender> for ShownSender {
    fn from(sender: v1::ActorSender) -> Self {
        use v1::actor_sender::Sender;
        match sender.sender {
            Some(Sender::Key(key)) => Self::Key { key: hex(&key) },
            Some(Sender::Actor(from)) => Self::Actor { actor: from.actor, program: from.program },
            Some(Sender::Timer(from)) => {
                Self::Timer { timer: from.timer, author: hex(&from.author) }
            }
            Some(Sender::Topic(from)) => {
                Self::Topic { program: from.program, topic: from.topic, author: hex(&from.author) }
            }
            None => Self::Unknown,
        }
    }
}

/// A message with its sender.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownMail {
    /// The sender.
    pub from: ShownSender,
    /// The message.
    pub message: Value,
    /// Index of the entry that sent the message.
    pub sent: u64,
    /// Hop count: the number of earlier messages in the chain that triggered this one.
    pub hops: u32,
}

impl From<v1::ActorMail> for ShownMail {
    fn from(mail: v1::ActorMail) -> Self {
        Self {
            from: mail.from.unwrap_or_default().into(),
            message: json(&mail.message).unwrap_or_default(),
            sent: mail.index,
            hops: mail.hops,
        }
    }
}

/// One step of an actor's history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownStep {
    /// The step's number. The first step is 1.
    pub step: u64,
    /// The effect of the step.
    #[serde(flatten)]
    pub kind: ShownStepKind,
    /// Index of the log entry.
    pub index: u64,
    /// Time of the entry, in microseconds since the Unix epoch.
    pub timestamp_us: u64,
    /// BLAKE3 of the component that ran.
    pub image: String,
    /// BLAKE3 of the state before the step. Absent in the first step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// BLAKE3 of the state after the step. A refused message does not change the state.
    pub after: String,
    /// Fuel used.
    pub fuel: u64,
    /// Why the message was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<ShownFailure>,
    /// Messages that the actor sent, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sends: Vec<ShownOut>,
    /// Hash chain over the steps before this one.
    pub previous: String,
}

/// The effect of a step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum ShownStepKind {
    /// The actor was created.
    Begun,
    /// The actor received a message.
    Message(ShownMail),
    /// A rollback restored an earlier state.
    Rollback {
        /// The step whose state was restored.
        to: u64,
        /// Public key that signed the rollback.
        author: String,
    },
    /// An upgrade migrated the state to another version of the program.
    Migrated {
        /// The previous version, from its manifest.
        from_version: String,
        /// BLAKE3 of the previous component.
        from_image: String,
    },
    /// A kind of step that this version of althing does not know.
    #[serde(other)]
    Unknown,
}

impl From<v1::ActorStep> for ShownStep {
    fn from(step: v1::ActorStep) -> Self {
        use v1::actor_step::Kind;
        let kind = match step.kind {
            Some(Kind::Begun(_)) => ShownStepKind::Begun,
            Some(Kind::Mail(mail)) => ShownStepKind::Message(mail.into()),
            Some(Kind::Back(back)) => {
                ShownStepKind::Rollback { to: back.to, author: hex(&back.author) }
            }
            Some(Kind::Migrated(migrated)) => ShownStepKind::Migrated {
                from_version: migrated.from_version,
                from_image: hex(&migrated.from_image),
            },
            None => ShownStepKind::Unknown,
        };
        Self {
            step: step.step,
            kind,
            index: step.index,
            timestamp_us: step.timestamp_us,
            image: hex(&step.image),
            before: (!step.before.is_empty()).then(|| hex(&step.before)),
            after: hex(&step.after),
            fuel: step.fuel,
            failure: step.failure.map(ShownFailure::from),
            sends: step.sends.into_iter().map(ShownOut::from).collect(),
            previous: hex(&step.previous),
        }
    }
}

/// A message that could not be delivered.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownLetter {
    /// The dead letter's number.
    pub letter: u64,
    /// The id of the actor that should have received the message.
    pub actor: String,
    /// The message.
    #[serde(flatten)]
    pub mail: ShownMail,
    /// Why the message could not be delivered.
    pub failure: ShownFailure,
    /// Index of the entry that tried to deliver it.
    pub index: u64,
    /// Time of the delivery attempt, in microseconds since the Unix epoch.
    pub timestamp_us: u64,
}

impl From<v1::ActorLetter> for ShownLetter {
    fn from(letter: v1::ActorLetter) -> Self {
        Self {
            letter: letter.letter,
            actor: letter.actor,
            mail: letter.mail.unwrap_or_default().into(),
            failure: letter.failure.unwrap_or_default().into(),
            index: letter.index,
            timestamp_us: letter.timestamp_us,
        }
    }
}
