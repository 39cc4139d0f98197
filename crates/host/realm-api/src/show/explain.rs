//! JSON output for `log.explain`.

use super::{
    ShownEvent, ShownInstruction, ShownOutcome, failure, is_zero, show_event, show_instruction,
    show_outcome,
};
use crate::errors::internal;
use althing_machine::{DeliveryExplained, HostCall, InstructionExplained};
use althing_operations::{
    actor::{ShownFailure, ShownStep},
    text,
};
use althing_protocol::{Error, Result, SYS, v1};
use althing_realm::Explanation;
use althing_state::{Change, Value as Stored};
use data_encoding::HEXLOWER;
use prost::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Keys and values are truncated to this many bytes.
const SHOWN_BYTES_MAX: usize = 1_024;
/// How much is shown around a difference, at least.
const CONTEXT_BYTES: usize = 64;
/// Maximum writes listed per instruction. The rest are only counted.
const CHANGES_MAX: usize = 10_000;

/// A trace of replaying one log entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownExplanation {
    /// The entry's log index.
    pub index: u64,
    /// The log index that the replay started from, or 0 for genesis.
    pub replayed_from: u64,
    /// The entry's instructions, in order.
    pub instructions: Vec<InstructionShown>,
    /// Messages that were delivered to actors, after the instructions or by a tick, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deliveries: Vec<DeliveryShown>,
    /// The events of a tick, in order. The events of an instruction are in its outcome.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<ShownEvent>,
    /// Why the envelope was refused as a whole, if it was. In that case there are no instructions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<String>,
    /// Digest of the entry's writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub writes_digest: Option<String>,
    /// Lines that programs logged.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<LogShown>,
    /// Whether the replay matches the result recorded on this node. Absent if none was recorded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agrees: Option<bool>,
    /// The recorded outcomes, if they differ.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recorded: Vec<ShownOutcome>,
    /// The recorded digest of writes, if the result differs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recorded_writes_digest: Option<String>,
}

/// What an instruction did.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct InstructionShown {
    /// The signer's public key.
    pub author: String,
    /// The author's session.
    pub session: u64,
    /// The sequence number within the session.
    pub sequence: u64,
    /// Whether the instruction ran. False if it was rejected or was a retry of an earlier one.
    pub ran: bool,
    /// The instruction and its outcome.
    #[serde(flatten)]
    pub instruction: ShownInstruction,
    /// The required permissions and the grants that provided them.
    pub grants: Vec<GrantShown>,
    /// The program's host calls, in order.
    pub calls: Vec<CallShown>,
    /// Number of further calls that are not listed.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub calls_dropped: u64,
    /// What changed in the state, by key.
    pub writes: Vec<ChangeShown>,
    /// Number of further writes that are not listed.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub writes_dropped: u64,
}

/// A message that was delivered to an actor, or could not be.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeliveryShown {
    /// The actor.
    pub actor: String,
    /// The resulting history step. Absent if the message never reached the actor.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<ShownStep>,
    /// Why delivery failed, if the message became a dead letter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<ShownFailure>,
}

/// A required permission and the grant that provided it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GrantShown {
    /// The required permission.
    pub need: String,
    /// The grant's subject.
    pub subject: String,
    /// The program that the grant applies to, or `*`.
    pub program: String,
    /// The method, or `*`.
    pub method: String,
    /// The grant's path prefix. Empty means all paths.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub prefix: String,
}

/// A call of a host function.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CallShown {
    /// The function.
    pub function: String,
    /// The arguments, truncated if long.
    pub args: Vec<(String, String)>,
    /// The return value, if any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub result: String,
    /// Fuel used, including nested program calls.
    pub fuel: u64,
    /// The grant that authorised a call to another program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub granted_to: Option<String>,
    /// The host calls that the called program made, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<CallShown>,
}

/// A key that was written.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeShown {
    /// The keyspace, which belongs to a program or to the state machine itself.
    pub keyspace: String,
    /// The key.
    pub key: BytesShown,
    /// The previous value. Absent if the key did not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub old: Option<BytesShown>,
    /// The new value. Absent if the key was deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new: Option<BytesShown>,
    /// The bytes of the longer value from the first difference to the last. Absent unless there are two values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub differs: Option<Difference>,
}

/// The part in which two values differ. It is empty if they are equal.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Difference {
    /// How many equal bytes precede it.
    pub offset: u64,
    /// Its length.
    pub bytes: u64,
}

impl Difference {
    fn between(old: &[u8], new: &[u8]) -> Self {
        let is_same = |(old, new): &(&u8, &u8)| old == new;
        let start = old.iter().zip(new).take_while(is_same).count();
        let (old, new) = (&old[start..], &new[start..]);
        let end = old.iter().rev().zip(new.iter().rev()).take_while(is_same).count();
        Self { offset: start as u64, bytes: (old.len().max(new.len()) - end) as u64 }
    }

    /// Where to begin showing the values so that the difference is seen, with some bytes before it.
    fn shown_from(self, old: &[u8]) -> usize {
        let start = self.offset as usize;
        if self.bytes == 0 || start + CONTEXT_BYTES <= SHOWN_BYTES_MAX {
            return 0;
        }
        let offset = start - CONTEXT_BYTES;
        str::from_utf8(old).map_or(offset, |text| text.floor_char_boundary(offset))
    }
}

/// A byte string, possibly truncated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BytesShown {
    /// The bytes as text, if readable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The bytes in base64, if they are not readable text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
    /// How many bytes precede those shown. They are the same in the old and the new value.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub offset: u64,
    /// Total number of bytes.
    pub bytes: u64,
}

/// A line of a program's log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LogShown {
    /// The program.
    pub program: String,
    /// The actor that logged the line, for actor programs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actor: Option<String>,
    /// `debug`, `info`, `warn` or `error`.
    pub level: String,
    /// The text.
    pub text: String,
}

/// The JSON of [`show_explanation`], for [`Options::explanation_json`](althing_realm::Options::explanation_json).
pub fn explanation_json(explanation: Explanation) -> Result<serde_json::Value> {
    serde_json::to_value(show_explanation(explanation)?).map_err(internal)
}

/// Converts a replay trace for display. Raft's internal entries yield an empty explanation.
pub fn show_explanation(explanation: Explanation) -> Result<ShownExplanation> {
    let Explanation { item, replayed_from, explained } = explanation;
    let mut shown = ShownExplanation { index: item.index, replayed_from, ..Default::default() };
    let Some(explained) = explained else { return Ok(shown) };
    let result = explained.applied.result;
    shown.writes_digest = Some(HEXLOWER.encode(&result.writes));
    if explained.instructions.is_empty() {
        let refused = result.outcomes.iter().find_map(failure);
        shown.refused = refused.map(|failure| Error::from(failure).to_string());
        let events = result.outcomes.iter().flat_map(|outcome| &outcome.events);
        shown.events = events.cloned().map(show_event).collect();
    }
    let lines = explained.applied.logs.into_iter();
    shown.logs = lines
        .map(|line| LogShown {
            program: line.program,
            actor: line.actor,
            level: line.level.to_owned(),
            text: line.text,
        })
        .collect();
    let programs: Vec<_> =
        explained.instructions.iter().map(|told| told.instruction.clone()).collect();
    shown.instructions = explained.instructions.into_iter().map(instruction).collect();
    shown.deliveries = explained.deliveries.into_iter().map(delivery).collect();
    let recorded = item.result.as_deref().map(v1::Result::decode).transpose().map_err(internal)?;
    shown.agrees = recorded.as_ref().map(|recorded| *recorded == result);
    if let Some(recorded) = recorded.filter(|recorded| *recorded != result) {
        shown.recorded_writes_digest = Some(HEXLOWER.encode(&recorded.writes));
        let outcomes = programs.iter().zip(recorded.outcomes);
        shown.recorded = outcomes.map(|(of, outcome)| show_outcome(of, outcome)).collect();
    }
    Ok(shown)
}

fn instruction(told: InstructionExplained) -> InstructionShown {
    let grants = told.grants.into_iter().map(|used| GrantShown {
        need: used.need.to_string(),
        subject: used.grant.subject,
        program: used.grant.program,
        method: used.grant.method,
        prefix: used.grant.prefix.escape_ascii().to_string(),
    });
    InstructionShown {
        author: told.author.to_string(),
        session: told.session,
        sequence: told.sequence,
        ran: told.ran,
        instruction: show_instruction(&told.instruction, Some(told.outcome)),
        grants: grants.collect(),
        calls: told.calls.into_iter().map(call).collect(),
        calls_dropped: told.calls_dropped,
        writes_dropped: told.changes.len().saturating_sub(CHANGES_MAX) as u64,
        writes: told.changes.iter().take(CHANGES_MAX).map(change).collect(),
    }
}

fn delivery(DeliveryExplained { actor, step, failure }: DeliveryExplained) -> DeliveryShown {
    DeliveryShown { actor, step: step.map(Into::into), failure: failure.map(Into::into) }
}

/// The machine's limit on nested calls bounds this recursion.
fn call(call: HostCall) -> CallShown {
    let args = call.observed.args.into_iter().map(|(name, value)| (name.to_owned(), value));
    let grant = call.callee.as_ref().map(|callee| &callee.grant);
    let granted_to = grant.map(|it| format!("{} {}/{}", it.subject, it.program, it.method));
    let calls = call.callee.into_iter().flat_map(|callee| callee.calls).map(self::call).collect();
    CallShown {
        function: call.observed.function.to_owned(),
        args: args.collect(),
        result: call.observed.result,
        fuel: call.observed.fuel,
        granted_to,
        calls,
    }
}

fn change(change: &Change) -> ChangeShown {
    let keyspace = change.key.keyspace().to_owned();
    let [old, new] = [&change.old, &change.new].map(|side| Some(value(&keyspace, side.as_ref()?)));
    let differs = old.zip(new).map(|(old, new)| Difference::between(old, new));
    let offset = differs.zip(old).map_or(0, |(differs, old)| differs.shown_from(old));
    ChangeShown {
        key: bytes(change.key.key(), 0),
        old: old.map(|old| bytes(old, offset)),
        new: new.map(|new| bytes(new, offset)),
        differs,
        keyspace,
    }
}

/// In `sys`, revisions are stored before the value.
fn value<'a>(keyspace: &str, stored: &'a Stored) -> &'a [u8] {
    match althing_machine::sys::decode_pair(stored) {
        Ok(pair) if keyspace == SYS => pair.value,
        _ => stored,
    }
}

fn bytes(whole: &[u8], offset: usize) -> BytesShown {
    let bytes = &whole[offset..];
    let mut start = &bytes[..bytes.len().min(SHOWN_BYTES_MAX)];
    // Truncation may split a UTF-8 character, which should not make the text count as binary.
    if let Err(error) = std::str::from_utf8(start)
        && start.len() < bytes.len()
        && error.error_len().is_none()
    {
        start = &start[..error.valid_up_to()];
    }
    let is_readable =
        |text: &&str| !text.contains(|c: char| c.is_control() && !"\n\r\t".contains(c));
    let text = std::str::from_utf8(start).ok().filter(is_readable).map(str::to_owned);
    let base64 = text.is_none().then(|| text::encode_base64(start));
    BytesShown { text, base64, offset: offset as u64, bytes: whole.len() as u64 }
}
