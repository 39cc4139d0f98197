//! Scenarios: the source format of logs.

use crate::{
    Corpus, Log,
    capsules::Capsules,
    guests::Guest,
    jobs::{Jobs, Leases},
    making,
    placement::Decide,
};
use anyhow::Result;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The source form of a log. `verify/corpus/README.md` describes the format.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The scenario's purpose.
    pub about: String,
    /// The semantics number of the genesis, if the scenario switches from a lower number.
    pub(crate) genesis: Option<u32>,
    /// The guests, by the name that the steps use.
    #[serde(default)]
    pub(crate) guests: BTreeMap<String, Guest>,
    /// Equivalent built guests. The steps also run with each of them in place of the scenario's only guest.
    #[serde(default)]
    pub(crate) also: Vec<String>,
    #[serde(rename = "step")]
    pub(crate) steps: Vec<Text>,
}

/// A step: one of `run`, `replay`, `query`, `read`, `decide` and `tick`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Text {
    /// Names the step, for a replay or as a fence.
    pub(crate) name: Option<String>,
    /// The author's name, from which the key is derived.
    #[serde(rename = "as", default = "founder")]
    pub(crate) author: String,
    /// The session label. Sessions are opened on first use.
    #[serde(default)]
    pub(crate) session: String,
    /// Instructions to sign as one batch.
    #[serde(default)]
    pub(crate) run: Vec<Instruction>,
    /// Overrides the first instruction's sequence number.
    pub(crate) sequence: Option<u64>,
    /// The idempotency key of the instructions.
    pub(crate) key: Option<String>,
    /// Earlier keys that this one releases.
    #[serde(default)]
    pub(crate) release: Vec<String>,
    /// A defect to inject into the envelope.
    pub(crate) flaw: Option<Flaw>,
    /// The entry's `semantics` field, which the intake sets when switching semantics.
    #[serde(default)]
    pub(crate) field: u32,
    /// Resends the named step's envelope.
    pub(crate) replay: Option<String>,
    /// Queries a program.
    pub(crate) query: Option<Query>,
    /// Reads the state of an actor.
    pub(crate) read: Option<String>,
    /// Runs a placement program.
    pub(crate) decide: Option<Decide>,
    /// Appends a tick entry.
    #[serde(default)]
    pub(crate) tick: bool,
    /// The entry's timestamp. Defaults to one millisecond after the previous entry.
    pub(crate) at_us: Option<u64>,
    /// Repeats the entry this many times, with consecutive sequence numbers.
    #[serde(default = "once")]
    pub(crate) times: u32,
}

fn founder() -> String {
    "founder".into()
}

fn once() -> u32 {
    1
}

/// A deliberate defect in an envelope.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Flaw {
    /// Signed by the wrong key.
    Signature,
    /// Addressed to another realm.
    Realm,
    /// The body is truncated.
    Body,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Query {
    pub(crate) program: String,
    #[serde(default = "run_method")]
    pub(crate) method: String,
    #[serde(default)]
    pub(crate) args: Bytes,
}

/// Bytes, given as text (where `${NAME}` is that name's public key), as hexadecimal, or as a repetition.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged)]
pub(crate) enum Bytes {
    Text(String),
    Hex { hex: String },
    Fill { fill: String, times: usize },
}

impl Default for Bytes {
    fn default() -> Self {
        Self::Text(String::new())
    }
}

/// An instruction. `sys` and `actor` methods have their own variants, and other programs use `call`.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Instruction {
    Call {
        program: String,
        #[serde(default = "run_method")]
        method: String,
        #[serde(default)]
        args: Bytes,
    },
    Put {
        key: Bytes,
        value: Bytes,
    },
    Delete {
        key: Bytes,
    },
    Swap(Swap),
    Txn {
        #[serde(rename = "if", default)]
        conditions: Vec<Condition>,
        #[serde(rename = "then", default)]
        success: Vec<Op>,
        #[serde(rename = "else", default)]
        failure: Vec<Op>,
    },
    Open {
        label: String,
    },
    Close {
        session: String,
    },
    Grant(Grant),
    Revoke {
        id: u64,
    },
    RoleAdd {
        role: String,
        member: String,
    },
    RoleRemove {
        role: String,
        member: String,
    },
    AddDevice(Device),
    SignOut {
        device: String,
    },
    Stage(Package),
    Activate {
        program: String,
        guest: String,
    },
    /// Stages and activates a package.
    Deploy(Package),
    Rollback {
        program: String,
        guest: Option<String>,
    },
    Disable {
        program: String,
    },
    Enable {
        program: String,
    },
    Remove {
        program: String,
    },
    Rules(Rules),
    Import {
        program: String,
        table: String,
        rows: Vec<String>,
        existing: Option<String>,
    },
    Invite {
        invite: String,
        role: String,
        expires_us: u64,
    },
    Uninvite {
        invite: String,
    },
    Join {
        invite: String,
        node: String,
        #[serde(default)]
        address: String,
        #[serde(default)]
        labels: BTreeMap<String, String>,
    },
    Member(Member),
    Report {
        #[serde(default)]
        address: String,
        #[serde(default)]
        labels: BTreeMap<String, String>,
    },
    Expel {
        id: u64,
    },
    Leave {},
    Semantics {
        to: u32,
    },
    Jobs(Jobs),
    Leases(Leases),
    Capsules(Capsules),
    Spawn {
        actor: String,
        program: String,
    },
    Send {
        actor: String,
        message: Bytes,
    },
    Request {
        actor: String,
        message: Bytes,
    },
    Retry {
        actor: String,
        letter: u64,
    },
    Stop {
        actor: String,
    },
    ActorRemove {
        actor: String,
    },
    ActorRollback {
        actor: String,
        to: u64,
        state: Option<Bytes>,
    },
    SendAt {
        actor: String,
        timer: String,
        at_us: u64,
        message: Bytes,
    },
    SendEvery {
        actor: String,
        timer: String,
        #[serde(default)]
        first_us: u64,
        period_us: u64,
        message: Bytes,
    },
    Cancel {
        actor: String,
        timer: String,
    },
    Subscribe(Topic),
    Unsubscribe(Topic),
}

fn run_method() -> String {
    "run".into()
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Swap {
    pub(crate) key: Bytes,
    /// The expected value. Without this and `modify`, the key must be absent.
    pub(crate) value: Option<Bytes>,
    pub(crate) modify: Option<u64>,
    pub(crate) new: Bytes,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Grant {
    /// The grantee: a key name, a full subject containing a colon, or `any`.
    pub(crate) to: String,
    pub(crate) program: String,
    pub(crate) method: String,
    #[serde(default)]
    pub(crate) prefix: Bytes,
    #[serde(default)]
    pub(crate) exclusive: bool,
    #[serde(default)]
    pub(crate) expires_us: u64,
}

/// A key that is to sign for a person. Both are given by name.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Device {
    pub(crate) device: String,
    pub(crate) person: String,
    /// Limits the device to `sys/put` there.
    pub(crate) puts_at: Option<String>,
    #[serde(default)]
    pub(crate) code_ends_us: u64,
}

/// Who may manage a program, and whose images it accepts. Keys are given by name.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Rules {
    pub(crate) program: String,
    pub(crate) owner: Option<String>,
    pub(crate) role: Option<String>,
    pub(crate) publishers: Option<Vec<String>>,
}

/// The desired settings of a member.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Member {
    pub(crate) id: u64,
    pub(crate) role: Option<String>,
    pub(crate) priority: Option<u32>,
    pub(crate) address: Option<String>,
    pub(crate) given: Option<BTreeMap<String, String>>,
}

/// An actor's subscription. Defaults to key changes.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Topic {
    pub(crate) actor: String,
    #[serde(default = "sys")]
    pub(crate) program: String,
    #[serde(default = "kv")]
    pub(crate) topic: String,
    #[serde(default)]
    pub(crate) prefix: Bytes,
}

fn sys() -> String {
    "sys".into()
}

fn kv() -> String {
    "kv".into()
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Package {
    pub(crate) program: String,
    pub(crate) guest: String,
    #[serde(default)]
    pub(crate) version: String,
    #[serde(default)]
    pub(crate) fuel: u64,
    #[serde(default)]
    pub(crate) memory: u64,
    /// The key that signs the image.
    pub(crate) publisher: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Condition {
    pub(crate) key: Bytes,
    pub(crate) is: Comparison,
    pub(crate) value: Option<Bytes>,
    pub(crate) create: Option<u64>,
    pub(crate) modify: Option<u64>,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Comparison {
    Equal,
    NotEqual,
    Less,
    Greater,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Op {
    Put { key: Bytes, value: Bytes },
    Delete { key: Bytes },
    Get { key: Bytes },
}

impl Scenario {
    /// Whether all guests are WAT files in the corpus, in which case the results are recorded.
    pub fn is_golden(&self) -> bool {
        self.guests.values().all(|guest| matches!(guest, Guest::Text(_)))
    }

    /// Returns the built guests that this scenario uses.
    pub fn built_guests(&self) -> impl Iterator<Item = &str> {
        self.guests.values().filter_map(|guest| match guest {
            Guest::Text(_) => None,
            Guest::Built(name) => Some(name.as_str()),
        })
    }

    /// Returns the WAT files in `verify/corpus/guests` that this scenario uses.
    pub(crate) fn text_guests(&self) -> impl Iterator<Item = &str> {
        self.guests.values().filter_map(|guest| match guest {
            Guest::Text(name) => Some(name.as_str()),
            Guest::Built(_) => None,
        })
    }

    /// A copy of this scenario for each guest in `also`.
    pub(crate) fn variants(&self) -> impl Iterator<Item = (String, Self)> {
        let Self { about, genesis, guests, steps, .. } = self.clone();
        self.also.clone().into_iter().map(move |guest| {
            let about = format!("{about}: {guest}");
            let names = guests.keys().cloned();
            let guests = names.map(|name| (name, Guest::Built(guest.clone()))).collect();
            (guest, Self { about, genesis, guests, also: Vec::new(), steps: steps.clone() })
        })
    }

    /// Builds the scenario's log at semantics `number`.
    ///
    /// # Errors
    /// If a guest is missing, or a step is invalid.
    pub fn log(&self, corpus: &Corpus, number: u32, name: &str) -> Result<Log> {
        making::log(self, corpus, number, name)
    }
}
