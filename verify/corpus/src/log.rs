//! Logs whose entries have every field that a realm would set.

use crate::Chunks;
use althing_protocol::{
    Batch, FORMAT, Hash, PublicKey, RealmId, SecretKey, realm_id, sign, sys, v1,
};
use althing_sandbox::placement::Facts;
use prost::Message;
use std::collections::BTreeMap;

/// Timestamp of a log's first entry, in microseconds since the Unix epoch (in 2023).
const START_US: u64 = 1_700_000_000_000_000;
/// The time between entries, in microseconds.
const STEP_US: u64 = 1_000;

/// A log, and the components that its programs run.
#[derive(Clone, Debug)]
pub struct Log {
    /// The realm's encoded genesis.
    pub genesis: Vec<u8>,
    /// Components, keyed by the hash used in log entries.
    pub images: BTreeMap<Hash, Vec<u8>>,
    /// Chunk data for the capsules that the log writes.
    pub chunks: Chunks,
    /// The entries, starting at index 1, and the queries between them.
    pub steps: Vec<Step>,
}

/// A step of a log.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "fields are those of `Machine::query` and `Image::decide`")]
pub enum Step {
    /// The next entry.
    Entry(v1::Entry),
    /// A query on the state after the last entry. It is not logged, and every node gives the same answer.
    Query { caller: PublicKey, program: String, method: String, args: Vec<u8> },
    /// Reads an actor's current state. Not a log entry.
    Actor(String),
    /// Runs the active placement program. Only one node makes each decision, but all must be able to reproduce it.
    Decide { program: String, facts: Facts },
}

/// Derives a deterministic key from `name`.
pub fn key(name: &str) -> SecretKey {
    SecretKey::from_seed(&blake3::derive_key("althing corpus key", name.as_bytes()))
}

/// Builds a log, assigning times, seeds, sequence numbers and sessions.
#[derive(Debug, Default)]
pub struct LogBuilder {
    name: String,
    genesis: Vec<u8>,
    realm: RealmId,
    images: BTreeMap<Hash, Vec<u8>>,
    steps: Vec<Step>,
    index: u64,
    now_us: u64,
    /// Session and next sequence number, by author and label.
    sessions: BTreeMap<(String, String), (u64, u64)>,
    /// Next sequence number in session 0, by author.
    openings: BTreeMap<String, u64>,
}

impl LogBuilder {
    /// Starts a log for the realm `name` at version `semantics`. The founder's and first node's keys are derived from
    /// the names `founder` and `node`.
    pub fn new(name: &str, semantics: u32) -> Self {
        let genesis = v1::Genesis {
            format: FORMAT,
            name: name.into(),
            founder: key("founder").public().0.to_vec(),
            created_us: START_US,
            nonce: vec![0; 16],
            semantics,
            node: key("node").public().0.to_vec(),
            grants: Vec::new(),
        }
        .encode_to_vec();
        let name = name.to_owned();
        let realm = realm_id(&genesis);
        Self { name, realm, genesis, now_us: START_US, ..Self::default() }
    }

    /// Returns the realm id.
    pub(crate) fn realm(&self) -> RealmId {
        self.realm
    }

    /// The index of the last entry.
    pub(crate) fn index(&self) -> u64 {
        self.index
    }

    /// Adds a component that instructions can refer to by `hash`.
    pub fn image(&mut self, hash: Hash, component: Vec<u8>) {
        self.images.insert(hash, component);
    }

    /// Sets the next entry's timestamp.
    pub fn set_time(&mut self, at_us: u64) {
        self.now_us = at_us;
    }

    /// Returns the id of the author's session `label`, opening it in a separate entry if needed.
    pub fn session(&mut self, author: &str, label: &str) -> u64 {
        let named = (author.to_owned(), label.to_owned());
        if let Some((session, _)) = self.sessions.get(&named) {
            return *session;
        }
        let next = self.openings.entry(author.into()).or_insert(1);
        let sequence = *next;
        *next += 1;
        let envelope = self.sign(author, 0, sequence, vec![sys::session_open(label)]);
        self.submit(envelope);
        // A session id is its entry's index, with its position in the entry as the lowest byte.
        let session = self.index << 8;
        self.sessions.insert(named, (session, 1));
        session
    }

    /// Signs instructions in the author's session `label`. Numbering starts at `sequence`, or else continues from the
    /// last batch.
    pub fn envelope(
        &mut self,
        author: &str,
        label: &str,
        sequence: Option<u64>,
        instructions: Vec<v1::Instruction>,
    ) -> v1::Envelope {
        let session = self.session(author, label);
        let count = instructions.len() as u64;
        let named = (author.to_owned(), label.to_owned());
        let next = &mut self.sessions.entry(named).or_insert((session, 1)).1;
        let first = sequence.unwrap_or(*next);
        if sequence.is_none() {
            *next += count;
        }
        self.sign(author, session, first, instructions)
    }

    fn sign(
        &self,
        author: &str,
        session: u64,
        sequence: u64,
        instructions: Vec<v1::Instruction>,
    ) -> v1::Envelope {
        let key = key(author);
        let realm = self.realm;
        let author = key.public();
        sign(&key, Batch { realm, author, session, sequence, instructions })
    }

    /// Appends an entry containing `envelope`.
    pub fn submit(&mut self, envelope: v1::Envelope) {
        self.submit_signed(v1::Signed { envelope: Some(envelope), ..v1::Signed::default() });
    }

    /// Appends an entry containing an envelope and the fields normally set by the intake.
    pub fn submit_signed(&mut self, signed: v1::Signed) {
        self.entry(v1::entry::Kind::Signed(signed));
    }

    /// Appends a tick entry.
    pub fn tick(&mut self) {
        self.entry(v1::entry::Kind::Tick(v1::Tick {}));
    }

    /// Appends `step` unchanged.
    pub fn push(&mut self, step: Step) {
        self.steps.push(step);
    }

    /// Returns the finished log.
    pub fn finish(self) -> Log {
        let Self { genesis, images, steps, .. } = self;
        Log { genesis, images, chunks: Chunks::default(), steps }
    }

    fn entry(&mut self, kind: v1::entry::Kind) {
        self.index += 1;
        let seed = blake3::Hasher::new_derive_key("althing corpus seed")
            .update(self.name.as_bytes())
            .update(&self.index.to_le_bytes())
            .finalize();
        let seed = seed.as_bytes()[..16].to_vec();
        self.push(Step::Entry(v1::Entry { timestamp_us: self.now_us, seed, kind: Some(kind) }));
        self.now_us = self.now_us.saturating_add(STEP_US);
    }
}
