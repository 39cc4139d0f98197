//! Sends commands, and reports their results.

use super::obey::{RECORD_AGE_US_MAX, RECORDS_MAX};
use super::store::{self, CommandRequest, CommandStore, Record};
use super::{Command, CommandState, ROOT};
use crate::{api, time_of_entry};
use althing_operations::{
    Context, GrantTemplate, Operation, RequiredGrant, text::on_one_line, with,
};
use althing_protocol::{Error, Result, SYS, sys, v1};
use althing_readings::transfer::{self, is_name};
use althing_realm::{
    access::{ReadCheck, Visible},
    blocking, now_us,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

const WITHIN_MS_DEFAULT: u64 = 30_000;
/// If a machine has claimed a command and not reported this long after its deadline, the result is unknown.
const REPORT_US_MAX: u64 = 30_000_000;
/// Maximum commands per listing.
const LISTED_MAX: usize = 100;

/// A sound for the buzzer.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BeepInput {
    /// The machine: a member with a board, or a spoke.
    pub node: String,
    /// The pitch, 20 to 20,000. Default: 880.
    pub frequency_hz: Option<u32>,
    /// The duration, 1 to 10,000. Default: 200.
    pub duration_ms: Option<u32>,
    /// The delivery timeout, after which the command is dropped. At most an hour. Default: 30,000.
    pub within_ms: Option<u64>,
}

/// A speed for the fan.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FanInput {
    /// The machine: a member with a board, or a spoke.
    pub node: String,
    /// The speed, from 0 (off) to 1. Null returns control to the plugins.
    pub speed: Option<f64>,
    /// The delivery timeout, after which the command is dropped. At most an hour. Default: 30,000.
    pub within_ms: Option<u64>,
}

/// A colour for one LED.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LedInput {
    /// The machine: a member with a board, or a spoke.
    pub node: String,
    /// The position of the LED in its row, from 0.
    pub index: u8,
    /// A colour such as `#ff8000`. Null returns control to the plugins.
    pub colour: Option<String>,
    /// The delivery timeout, after which the command is dropped. At most an hour. Default: 30,000.
    pub within_ms: Option<u64>,
}

/// The command to look up.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShowInput {
    /// The machine.
    pub node: String,
    /// `buzzer`, `fan` or `led/INDEX`.
    pub device: String,
    /// The id returned when the command was sent.
    pub id: u64,
}

/// A filter for the command list.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Only the commands for this machine. Default: all.
    pub node: Option<String>,
}

/// A command queued for delivery.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Sent {
    /// The command's id, which is its log index. Pass it to `query:command.show.v1` for the result.
    pub id: u64,
}

/// A command, and its progress.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CommandShown {
    /// The command's id, which is its log index.
    pub id: u64,
    /// The machine.
    pub node: String,
    /// `buzzer`, `fan` or `led/INDEX`.
    pub device: String,
    /// A description of the command. Empty if it was replaced.
    pub says: String,
    /// `waiting` and `taken` are temporary. `done`, `failed`, `late`, `replaced` and `unknown` are final.
    pub state: CommandState,
    /// Why the command was not executed.
    pub reason: Option<String>,
    /// When it was sent, by the log's clock, in microseconds since the Unix epoch.
    pub sent_us: Option<u64>,
}

/// A machine that accepts commands.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Target {
    /// The machine's name, as used in its series.
    pub name: String,
    /// Whether it is a spoke rather than a member.
    pub is_spoke: bool,
}

/// Machines and their last commands.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Commands {
    /// The members that have or had a board, and the spokes, by name.
    pub machines: Vec<Target>,
    /// The last commands, newest first.
    pub commands: Visible<CommandShown>,
}

pub(crate) fn operations(store: &Arc<CommandStore>) -> Vec<Operation> {
    let put = || GrantTemplate::new(SYS, "put");
    let sent =
        |outcomes: &[v1::Outcome]| Ok(Sent { id: outcomes.first().map_or(0, |it| it.index) });
    vec![
        Operation::action(api::COMMAND_BEEP, "Sounds the buzzer of a machine.", put(), beep, sent)
            .example(json!({"node": "kitchen", "frequency_hz": 880, "duration_ms": 200})),
        Operation::action(api::COMMAND_FAN, "Sets the fan of a machine.", put(), fan, sent)
            .example(json!({"node": "kitchen", "speed": 0.5})),
        Operation::action(api::COMMAND_LED, "Sets one LED of a machine.", put(), led, sent)
            .example(json!({"node": "kitchen", "index": 0, "colour": "#ff8000"})),
        Operation::query(
            api::COMMAND_SHOW,
            "Returns the result of a command to any caller that may send such a command.",
            put(),
            |input: &ShowInput| {
                Ok(RequiredGrant::new(SYS, "put").at(store::key(name(&input.node)?, &input.device)))
            },
            with(store, CommandStore::show),
        )
        .example(json!({"node": "kitchen", "device": "buzzer", "id": 17})),
        Operation::query(
            api::COMMAND_LIST,
            "Lists the machines that accept commands, and the last commands.",
            GrantTemplate::new(SYS, "list"),
            |input: &ListInput| match &input.node {
                Some(node) => {
                    Ok(RequiredGrant::new(SYS, "list").at(format!("{ROOT}/{}", name(node)?)))
                }
                None => Ok(RequiredGrant::new(SYS, "list").at(ROOT)),
            },
            with(store, CommandStore::list),
        )
        .example(json!({})),
    ]
}

fn beep(input: BeepInput) -> Result<Vec<v1::Instruction>> {
    let frequency_hz = input.frequency_hz.unwrap_or(880);
    let duration_ms = input.duration_ms.unwrap_or(200);
    plan(&input.node, Command::Beep { frequency_hz, duration_ms }, input.within_ms)
}

fn fan(input: FanInput) -> Result<Vec<v1::Instruction>> {
    plan(&input.node, Command::Fan { speed: input.speed }, input.within_ms)
}

fn led(input: LedInput) -> Result<Vec<v1::Instruction>> {
    let colour = input.colour.as_deref().map(colour).transpose()?;
    plan(&input.node, Command::Led { index: input.index, colour }, input.within_ms)
}

fn plan(node: &str, command: Command, within_ms: Option<u64>) -> Result<Vec<v1::Instruction>> {
    let asked = CommandRequest { command, within_ms: within_ms.unwrap_or(WITHIN_MS_DEFAULT) };
    asked.check()?;
    Ok(vec![sys::put(store::key(name(node)?, &asked.command.device()), json!(asked).to_string())])
}

/// Validates a machine name. A leading hyphen is never valid, and would sort before the range that `store::waiting`
/// reads.
fn name(node: &str) -> Result<&str> {
    if is_name(node) && !node.starts_with('-') {
        return Ok(node);
    }
    Err(Error::invalid(format!(
        "node {:?}: is not a valid machine name; `althing command list` shows the machines",
        on_one_line(node, 64)
    )))
}

fn colour(text: &str) -> Result<[u8; 3]> {
    let digits = text.strip_prefix('#').unwrap_or(text);
    let shown = on_one_line(text, 64);
    let is_hex = digits.len() == 6 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    match u32::from_str_radix(digits, 16).map(u32::to_be_bytes) {
        Ok([_, red, green, blue]) if is_hex => Ok([red, green, blue]),
        _ => Err(Error::invalid(format!("colour {shown:?}: write it like #ff8000"))),
    }
}

impl CommandStore {
    async fn show(self: Arc<Self>, context: Context, input: ShowInput) -> Result<CommandShown> {
        let ShowInput { node, device, id } = input;
        let mut all = self.commands(&context, Some(node.clone())).await?;
        let age_us = time_of_entry(&self.realm, id).await.map(|us| now_us().saturating_sub(us));
        let is_old = all.len() >= RECORDS_MAX || age_us.is_none_or(|us| us > RECORD_AGE_US_MAX);
        // A command without a record was replaced, unless its record may have been deleted.
        let may_be_deleted = is_old && all.iter().all(|shown| shown.id > id);
        all.retain(|shown| shown.device == device && shown.id >= id);
        match all.pop() {
            Some(shown) if shown.id == id => Ok(shown),
            Some(newer) if !may_be_deleted => Ok(CommandShown {
                id,
                says: String::new(),
                state: CommandState::Replaced,
                reason: Some(format!("command {} for the same device has replaced it", newer.id)),
                sent_us: None,
                ..newer
            }),
            _ => Err(Error::not_found(format!(
                "command {id} for {node}: is unknown, or has already been deleted; see `althing command list`"
            ))),
        }
    }

    async fn list(self: Arc<Self>, context: Context, input: ListInput) -> Result<Commands> {
        let realm = Arc::clone(&self.realm);
        let view = self.realm.view(context.read).await?;
        let holders = blocking(move || transfer::holders(&realm, &view)).await?.into_iter();
        let holders =
            holders.filter(|holder| input.node.as_ref().is_none_or(|node| *node == holder.name));
        let machines =
            holders.map(|it| Target { is_spoke: it.note.is_some(), name: it.name }).collect();
        let all = self.commands(&context, input.node).await?;
        let check = ReadCheck::of_list(&self.realm, &context, ROOT)?;
        let mut commands = check.filter(all, |it| store::key(&it.node, &it.device));
        commands.truncate(LISTED_MAX);
        Ok(Commands { machines, commands })
    }

    /// Returns pending and past commands, newest first.
    async fn commands(&self, context: &Context, node: Option<String>) -> Result<Vec<CommandShown>> {
        let (view, now_us) = (self.realm.view(context.read).await?, self.realm.log_time_us());
        let read = blocking(move || {
            Ok((store::waiting(&view, node.as_deref())?, store::records(&view, node.as_deref())?))
        });
        let (waiting, mut records) = read.await?;
        for waiting in waiting.into_iter().rev().take(LISTED_MAX) {
            let sent_us = time_of_entry(&self.realm, waiting.id).await;
            records.push(Record { sent_us, ..waiting });
        }
        records.sort_by_key(|record| std::cmp::Reverse(record.id));
        Ok(records.into_iter().map(|record| shown(record, now_us)).collect())
    }
}

fn shown(record: Record, now_us: u64) -> CommandShown {
    let Record { node, id, asked, sent_us, mut state, mut reason } = record;
    let is_overdue =
        sent_us.is_some() && now_us.saturating_sub(asked.until_us(sent_us)) > REPORT_US_MAX;
    if state == CommandState::Taken && is_overdue {
        state = CommandState::Unknown;
        reason = Some(
            "the machine fetched it but has not reported back; it will not be sent again".into(),
        );
    }
    let device = asked.command.device();
    let says = asked.command.to_string();
    CommandShown { id, node, device, says, state, reason, sent_us }
}
