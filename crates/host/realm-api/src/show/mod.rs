//! JSON representation of log entries.

mod actor;

mod explain;
mod jobs;

mod members;
mod private;
mod summary;
mod sys;
mod upkeep;

pub use explain::{
    BytesShown, CallShown, ChangeShown, DeliveryShown, Difference, GrantShown, InstructionShown,
    LogShown, ShownExplanation, explanation_json, show_explanation,
};
pub(crate) use private::names_private_path;
pub(crate) use upkeep::{is_upkeep, is_upkeep_instruction};

use crate::errors::internal;
use althing_context::titles::TitleKind;
use althing_operations::text;
use althing_protocol::{ACTOR, Batch, Error, Kind, Result, SYS, decode, v1};
use althing_realm::{LogEntry, Realm};
use data_encoding::HEXLOWER;
use prost::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A decoded log entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownEntry {
    /// The log index.
    pub index: u64,
    /// The term in which the entry was proposed.
    pub term: u64,
    /// `signed`, `tick`, `checkpoint`, or `engine` for the consensus engine's own entries.
    pub kind: String,
    /// A short description without the author, such as `put /notes/first`.
    pub summary: String,
    /// Whether the entry names a path that is private now. Only listings of the log set this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub private: bool,
    /// When the entry was proposed, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp_us: Option<u64>,
    /// The signer's public key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    /// The author's session.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session: Option<u64>,
    /// Sequence number of the first instruction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u64>,
    /// The author's signature, in hexadecimal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signature: Option<String>,
    /// The instructions and their outcomes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instructions: Vec<ShownInstruction>,
    /// The outcome of a tick, if it has anything to report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<ShownOutcome>,
    /// The values of a checkpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<ShownCheckpoint>,
}

/// An instruction and its outcome.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownInstruction {
    /// The program.
    pub program: String,
    /// The method.
    pub method: String,
    /// The arguments, if they are JSON. Native programs' arguments are converted to JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "althing_operations::present")]
    pub args: Option<Value>,
    /// The arguments in base64, if they are not JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub args_base64: Option<String>,
    /// The instruction's outcome.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<ShownOutcome>,
}

/// The outcome of an instruction.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownOutcome {
    /// The log index at which the instruction ran. For a retry, this is the original index.
    pub index: u64,
    /// Whether the instruction succeeded.
    pub ok: bool,
    /// Kind of error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The error's text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The `code` and `data` with which a contract has refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal: Option<Value>,
    /// When to try again, in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_after_ms: Option<u64>,
    /// The output, if it is JSON. Native programs' output is converted to JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "althing_operations::present")]
    pub output: Option<Value>,
    /// The output in base64, if it is not JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub output_base64: Option<String>,
    /// The emitted events.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<ShownEvent>,
    /// Fuel used.
    pub fuel: u64,
}

/// An event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownEvent {
    /// The program that emitted the event.
    pub program: String,
    /// The event's topic.
    pub topic: String,
    /// The data, if it is JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "althing_operations::present")]
    pub data: Option<Value>,
    /// The data, if it is text and not JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_text: Option<String>,
    /// The data in base64, if it is neither JSON nor text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
}

/// The values of a checkpoint.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownCheckpoint {
    /// The log index that the checkpoint covers.
    pub index: u64,
    /// Hash chain over all entries.
    pub entry_chain: String,
    /// Hash chain over all results.
    pub result_chain: String,
    /// Hash of the state.
    pub state_hash: String,
}

/// The JSON form of an entry.
///
/// # Errors
/// `internal` when the log of this node is malformed.
pub fn show_entry(realm: &Realm, item: &LogEntry) -> Result<ShownEntry> {
    show_with(item, &|key| name_of(realm, key))
}

fn show_with(item: &LogEntry, name_of: summary::NameOf<'_>) -> Result<ShownEntry> {
    let mut shown = show_parts(item)?;
    shown.summary = summary::of(&shown, name_of);
    Ok(shown)
}

/// What the person with `key` is called, or else the id of that token. A name outlasts its person's removal.
fn name_of(realm: &Realm, key: &str) -> Option<String> {
    TitleKind::Person.get(&realm.local_view(), key).ok().flatten().or_else(|| {
        let (grants, _) = realm.grants().ok()?;
        grants.token_name(&key.parse().ok()?).map(str::to_owned)
    })
}

/// Summarises one instruction in the style of [`ShownEntry::summary`].
pub(crate) fn summary_of(
    realm: &Realm,
    instruction: &v1::Instruction,
    outcome: Option<v1::Outcome>,
) -> String {
    summary::signed(&[show_instruction(instruction, outcome)], &|key| name_of(realm, key))
}

/// Everything except the summary, which is derived from the rest.
fn show_parts(item: &LogEntry) -> Result<ShownEntry> {
    let index = item.index;
    let term = item.term;
    let mut shown = ShownEntry { index, term, kind: "engine".into(), ..Default::default() };
    let Some(bytes) = &item.entry else { return Ok(shown) };
    let entry: v1::Entry = decode("entry", bytes).map_err(internal)?;
    shown.timestamp_us = Some(entry.timestamp_us);
    match entry.kind {
        Some(v1::entry::Kind::Signed(signed)) => {
            shown.kind = "signed".into();
            let envelope = signed.envelope.unwrap_or_default();
            let batch = Batch::decode(&envelope).map_err(internal)?;
            shown.signature = Some(HEXLOWER.encode(&envelope.signature));
            shown.author = Some(batch.author.to_string());
            (shown.session, shown.sequence) = (Some(batch.session), Some(batch.sequence));
            let mut outcomes = outcomes(item)?;
            let show = |instruction| show_instruction(instruction, outcomes.next());
            shown.instructions = batch.instructions.iter().map(show).collect();
        }
        Some(v1::entry::Kind::Checkpoint(checkpoint)) => {
            shown.kind = "checkpoint".into();
            shown.checkpoint = Some(ShownCheckpoint {
                index: checkpoint.index,
                entry_chain: HEXLOWER.encode(&checkpoint.entry_chain),
                result_chain: HEXLOWER.encode(&checkpoint.result_chain),
                state_hash: HEXLOWER.encode(&checkpoint.state_hash),
            });
        }
        Some(v1::entry::Kind::Tick(_)) | None => {
            shown.kind = "tick".into();
            let outcome = outcomes(item)?.reduce(merged);
            shown.outcome =
                outcome.map(|outcome| show_outcome(&v1::Instruction::default(), outcome));
        }
    }
    Ok(shown)
}

/// Actors, jobs and leases each have an outcome in a tick. The merged outcome has all events and the first failure.
fn merged(mut whole: v1::Outcome, part: v1::Outcome) -> v1::Outcome {
    whole.events.extend(part.events);
    whole.fuel = whole.fuel.saturating_add(part.fuel);
    if !matches!(whole.result, Some(v1::outcome::Result::Failure(_))) {
        whole.result = part.result;
    }
    whole
}

fn show_instruction(
    instruction: &v1::Instruction,
    outcome: Option<v1::Outcome>,
) -> ShownInstruction {
    let outcome = outcome.map(|outcome| show_outcome(instruction, outcome));
    let (args, args_base64) = show_bytes(instruction, &instruction.args, [sys::args, actor::args]);
    let program = instruction.program_id.clone();
    let method = instruction.method.clone();
    ShownInstruction { program, method, args, args_base64, outcome }
}

pub(crate) fn outcomes(item: &LogEntry) -> Result<impl Iterator<Item = v1::Outcome>> {
    let result = item.result.as_deref().map(v1::Result::decode).transpose().map_err(internal)?;
    Ok(result.unwrap_or_default().outcomes.into_iter())
}

/// The JSON form of the outcome of `instruction`.
pub fn show_outcome(instruction: &v1::Instruction, outcome: v1::Outcome) -> ShownOutcome {
    let index = outcome.index;
    let fuel = outcome.fuel;
    let events = outcome.events.into_iter().map(show_event).collect();
    let mut shown = ShownOutcome { index, ok: true, events, fuel, ..Default::default() };
    match outcome.result {
        Some(v1::outcome::Result::Failure(failure)) => {
            let error = Error::from(&failure);
            shown.ok = false;
            shown.kind = Some(Kind::name(error.kind).into());
            shown.refusal = error.refusal.map(|refusal| refusal.to_json());
            shown.message = Some(error.message);
            shown.retry_after_ms = error.retry_after_ms;
        }
        Some(v1::outcome::Result::Output(output)) => {
            (shown.output, shown.output_base64) =
                show_bytes(instruction, &output, [sys::output, actor::output]);
        }
        None => {}
    }
    shown
}

/// The JSON form of an event.
pub fn show_event(event: v1::Event) -> ShownEvent {
    let v1::Event { program, topic, data } = event;
    let json = serde_json::from_slice(&data).ok();
    let (data_text, data_base64) = match json.is_some() || data.is_empty() {
        true => (None, None),
        false => text::text_or_base64(data),
    };
    ShownEvent { program, topic, data: json, data_text, data_base64 }
}

/// Renders an instruction's arguments or output as JSON or base64, decoding protobuf for native programs.
fn show_bytes(
    instruction: &v1::Instruction,
    bytes: &[u8],
    [of_sys, of_actor]: [Reader; 2],
) -> (Option<Value>, Option<String>) {
    let shown = match instruction.program_id.as_str() {
        SYS => of_sys(&instruction.method, bytes),
        ACTOR => of_actor(&instruction.method, bytes),
        _ => None,
    };
    shown.map_or_else(|| json_or_base64(bytes), |shown| (Some(shown), None))
}

/// Reads the args or the output of a method.
type Reader = fn(&str, &[u8]) -> Option<Value>;

fn json_or_base64(bytes: &[u8]) -> (Option<Value>, Option<String>) {
    if bytes.is_empty() {
        return (None, None);
    }
    match serde_json::from_slice(bytes) {
        Ok(json) => (Some(json), None),
        Err(_) => (None, Some(text::encode_base64(bytes))),
    }
}

pub(crate) fn is_zero(number: &u64) -> bool {
    *number == 0
}

pub(crate) fn failure(outcome: &v1::Outcome) -> Option<&v1::Failure> {
    match &outcome.result {
        Some(v1::outcome::Result::Failure(failure)) => Some(failure),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{RealmId, SecretKey, sign};
    use serde_json::json;

    fn logged(kind: v1::entry::Kind, outcomes: Vec<v1::Outcome>) -> LogEntry {
        let entry = v1::Entry { timestamp_us: 5, seed: vec![0; 16], kind: Some(kind) };
        let result = v1::Result { outcomes, writes: Vec::new() };
        LogEntry {
            index: 9,
            term: 2,
            entry: Some(entry.encode_to_vec().into()),
            result: Some(result.encode_to_vec()),
        }
    }

    fn shown(entry: &LogEntry) -> Value {
        serde_json::to_value(show_with(entry, &|_| None).unwrap()).unwrap()
    }

    #[test]
    fn a_signed_entry_shows_its_args_and_outcomes() {
        let key = SecretKey::from_seed(&[1; 32]);
        let instructions = vec![
            althing_protocol::sys::put("/a", vec![0xff]),
            v1::Instruction::new("counter", "add", b"{\"by\":2}".to_vec()),
        ];
        let author = key.public();
        let batch =
            Batch { realm: RealmId([0; 32]), author, session: 3, sequence: 4, instructions };
        let envelope = sign(&key, batch);
        let signature = HEXLOWER.encode(&envelope.signature);
        let written = v1::Written { revision: Some(v1::Revision { create: 9, modify: 9 }) };
        let event = v1::Event {
            program: "counter".into(),
            topic: "added".into(),
            data: b"no json".to_vec(),
        };
        let outcomes = vec![
            v1::Outcome {
                index: 9,
                result: Some(v1::outcome::Result::Output(written.encode_to_vec())),
                ..Default::default()
            },
            v1::Outcome {
                index: 9,
                result: Some(v1::outcome::Result::Failure((&Error::conflict("no")).into())),
                events: vec![event],
                fuel: 12,
            },
        ];
        let signed = v1::entry::Kind::Signed(v1::Signed::from(envelope));
        let expected = json!({
            "index": 9, "term": 2, "timestamp_us": 5, "kind": "signed",
            "author": author.to_string(), "session": 3, "sequence": 4, "signature": signature,
            "summary": "put /a, failed to call counter/add",
            "instructions": [
                {"program": "sys", "method": "put", "args": {"key": "/a", "value_base64": "/w=="},
                 "outcome": {"index": 9, "ok": true, "output": {"create": 9, "modify": 9}, "fuel": 0}},
                {"program": "counter", "method": "add", "args": {"by": 2},
                 "outcome": {"index": 9, "ok": false, "kind": "conflict", "message": "no", "fuel": 12,
                     "events": [{"program": "counter", "topic": "added", "data_text": "no json"}]}},
            ],
        });
        assert_eq!(shown(&logged(signed, outcomes)), expected);
    }

    #[test]
    fn tick_outcomes_are_merged_for_display() {
        let part = |topic: &str, data: &str| v1::Outcome {
            result: Some(v1::outcome::Result::Output(Vec::new())),
            events: vec![v1::Event { program: SYS.into(), topic: topic.into(), data: data.into() }],
            ..Default::default()
        };
        let result = Some(v1::outcome::Result::Failure((&Error::conflict("no")).into()));
        let failed = v1::Outcome { result, ..Default::default() };
        let parts =
            vec![part("jobs.dead", r#"{"id":4}"#), failed, part("leases.key_deleted", "ab /a b")];
        let tick = shown(&logged(v1::entry::Kind::Tick(v1::Tick {}), parts));
        assert_eq!(tick["summary"], "gave up on job 4, deleted /a b");
        assert_eq!(tick["outcome"]["message"], "no");
    }

    #[test]
    fn entries_without_an_author_have_a_kind() {
        let tick = logged(v1::entry::Kind::Tick(v1::Tick {}), Vec::new());
        let expected = json!({
            "index": 9, "term": 2, "timestamp_us": 5, "kind": "tick", "summary": "did what was due",
        });
        assert_eq!(shown(&tick), expected);
        let event = v1::Event {
            program: "sys".into(),
            topic: "program.activated".into(),
            data: b"p".into(),
        };
        let outcome = v1::Outcome {
            index: 9,
            result: Some(v1::outcome::Result::Output(Vec::new())),
            events: vec![event],
            fuel: 12,
        };
        let told = logged(v1::entry::Kind::Tick(v1::Tick {}), vec![outcome]);
        let event = json!({"program": "sys", "topic": "program.activated", "data_text": "p"});
        let outcome = json!({"index": 9, "ok": true, "events": [event], "fuel": 12});
        assert_eq!(shown(&told)["outcome"], outcome);
        assert_eq!(shown(&told)["summary"], "finished the upgrade of p");
        let own = LogEntry { entry: None, result: None, ..tick };
        let summary = "settled who leads and who votes";
        let expected = json!({"index": 9, "term": 2, "kind": "engine", "summary": summary});
        assert_eq!(shown(&own), expected);
    }
}
