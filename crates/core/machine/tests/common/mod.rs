//! Test harness that drives a state machine over in-memory state, entry by entry.
#![allow(dead_code, unreachable_pub, clippy::unwrap_used, clippy::expect_used)]

use althing_machine::{Applied, EntryAt, Halt, Images, IntakeDecision, Machine, genesis_writes};
use althing_protocol::{
    Batch, Error, FORMAT, Hash, RealmId, Result, SEMANTICS, SecretKey, realm_id, sign, sys, v1,
};
use althing_sandbox::{Engine, EngineOptions, Image, LoadError};
use althing_state::{InMemoryBackend, Options, Store, Tip, View};
use prost::Message;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

/// Images by hash, compiled on demand.
pub struct TestImages {
    engine: Engine,
    compiled: Mutex<BTreeMap<Hash, Arc<Image>>>,
    bytes: Mutex<BTreeMap<Hash, Vec<u8>>>,
}

impl Images for TestImages {
    fn image(&self, hash: &Hash) -> Result<Result<Arc<Image>>, Halt> {
        if let Some(image) = self.ready(hash) {
            return Ok(Ok(image));
        }
        let bytes = self.component(hash)?;
        match self.engine.load(hash, &bytes) {
            Ok(image) => {
                let image = Arc::new(image);
                self.compiled.lock().unwrap().insert(*hash, Arc::clone(&image));
                Ok(Ok(image))
            }
            Err(LoadError::Refused(error)) => Ok(Err(error)),
            Err(LoadError::Halt(halt)) => Err(halt.into()),
        }
    }

    fn ready(&self, hash: &Hash) -> Option<Arc<Image>> {
        self.compiled.lock().unwrap().get(hash).cloned()
    }

    fn component(&self, hash: &Hash) -> Result<Vec<u8>, Halt> {
        self.bytes.lock().unwrap().get(hash).cloned().ok_or_else(|| Halt::new("image is missing"))
    }
}

pub struct World {
    pub machine: Machine,
    pub images: Arc<TestImages>,
    pub realm: RealmId,
    pub store: Store,
    pub tip: Tip,
    pub index: u64,
    pub now_us: u64,
}

pub fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

pub fn founder() -> SecretKey {
    key(1)
}

/// Returns the node key of member 1.
pub fn first_node() -> SecretKey {
    key(200)
}

impl World {
    pub fn new() -> Self {
        Self::founded_at(SEMANTICS)
    }

    pub fn founded_at(semantics: u32) -> Self {
        let genesis = v1::Genesis {
            format: FORMAT,
            name: "test".into(),
            founder: founder().public().0.to_vec(),
            created_us: 1,
            nonce: vec![0; 16],
            semantics,
            node: first_node().public().0.to_vec(),
            grants: Vec::new(),
        }
        .encode_to_vec();
        let writes = genesis_writes(&genesis).unwrap();
        let options = Options::default();
        let store =
            Store::create_with_backend(InMemoryBackend::new(), &genesis, writes, &options).unwrap();
        let engine = Engine::new(&EngineOptions { pooling: false, ..Default::default() }).unwrap();
        let images =
            Arc::new(TestImages { engine, compiled: Mutex::default(), bytes: Mutex::default() });
        let realm = realm_id(&genesis);
        let machine = Machine::new(realm, Arc::clone(&images) as _, Vec::new());
        let tip = store.tip();
        Self { machine, images, realm, store, tip, index: 0, now_us: 1_000_000 }
    }

    pub fn view(&self) -> View {
        self.tip.view()
    }

    pub fn upload(&self, component: &[u8]) -> Hash {
        let hash = Hash::of(component);
        self.images.bytes.lock().unwrap().insert(hash, component.to_vec());
        hash
    }

    pub fn envelope(
        &self,
        key: &SecretKey,
        session: u64,
        sequence: u64,
        instructions: Vec<v1::Instruction>,
    ) -> v1::Envelope {
        let realm = self.realm;
        let author = key.public();
        sign(key, Batch { realm, author, session, sequence, instructions })
    }

    /// The intake's decision on `envelope`.
    pub fn admit(&self, envelope: &v1::Envelope) -> Result<IntakeDecision> {
        let batch = Batch::decode(envelope).unwrap();
        self.machine.admit(&self.view(), &batch, self.now_us).unwrap()
    }

    /// Applies an entry, bypassing the intake checks.
    pub fn apply(&mut self, envelope: &v1::Envelope) -> Vec<v1::Outcome> {
        self.apply_all(envelope).result.outcomes
    }

    pub fn apply_all(&mut self, envelope: &v1::Envelope) -> Applied {
        self.now_us += 1;
        let envelope = Some(envelope.clone());
        self.entry(v1::entry::Kind::Signed(v1::Signed { envelope, semantics: 0, prepared: None }))
    }

    /// Applies an entry with the field `semantics`, and returns its first outcome.
    pub fn apply_with_field(&mut self, envelope: &v1::Envelope, semantics: u32) -> v1::Outcome {
        let signed = v1::Signed { envelope: Some(envelope.clone()), semantics, prepared: None };
        self.entry(v1::entry::Kind::Signed(signed)).result.outcomes.remove(0)
    }

    /// Opens a session for `key` and builds its first envelope.
    pub fn first_envelope(
        &mut self,
        key: &SecretKey,
        instructions: Vec<v1::Instruction>,
    ) -> v1::Envelope {
        let session = self.open(key);
        self.envelope(key, session, 1, instructions)
    }

    /// Applies a tick at `now_us`.
    pub fn tick(&mut self) -> Applied {
        self.entry(v1::entry::Kind::Tick(v1::Tick {}))
    }

    pub fn entry(&mut self, kind: v1::entry::Kind) -> Applied {
        self.index += 1;
        let entry = v1::Entry {
            timestamp_us: self.now_us,
            seed: vec![self.index as u8; 16],
            kind: Some(kind),
        };
        let at = EntryAt { index: self.index, entry: &entry, is_verified: false };
        let applied = self.machine.apply(self.tip.view(), at).unwrap();
        self.tip.merge(applied.writes.clone());
        self.tip.record(self.index, applied.result.encode_to_vec());
        let position = self.tip.applied().clone();
        self.tip.set_applied(althing_state::Applied {
            index: self.index,
            timestamp_us: applied.timestamp_us,
            ..position
        });
        applied
    }

    /// Opens a new session for `key` and returns its number.
    pub fn open(&mut self, key: &SecretKey) -> u64 {
        let (next, _) = self.machine.session_list(&self.view(), &key.public()).unwrap();
        let envelope = self.envelope(key, 0, next, vec![sys::session_open("test")]);
        let outcomes = self.apply(&envelope);
        v1::SessionOpened::decode(output(&outcomes[0]).as_slice()).unwrap().session
    }

    /// Runs one instruction in a session of its own.
    pub fn run(&mut self, key: &SecretKey, instruction: v1::Instruction) -> v1::Outcome {
        let session = self.open(key);
        let envelope = self.envelope(key, session, 1, vec![instruction]);
        self.apply(&envelope).remove(0)
    }

    /// Adds `grant` as the founder, and returns its id.
    pub fn grant(&mut self, grant: v1::Grant) -> u64 {
        let outcome = self.run(&founder(), sys::grant(&grant));
        v1::GrantId::decode(output(&outcome).as_slice()).unwrap().id
    }

    pub fn value(&self, key: &str) -> Option<Vec<u8>> {
        let stored = self.machine.kv_get(&self.view(), key.as_bytes()).unwrap()?;
        Some(althing_machine::sys::decode_pair(&stored).unwrap().value.to_vec())
    }
}

pub fn grant(subject: &SecretKey, program: &str, method: &str, prefix: &str) -> v1::Grant {
    v1::Grant {
        subject: format!("key:{}", subject.public()),
        program: program.into(),
        method: method.into(),
        prefix: prefix.into(),
        ..v1::Grant::default()
    }
}

pub fn output(outcome: &v1::Outcome) -> Vec<u8> {
    match outcome.result.as_ref().unwrap() {
        v1::outcome::Result::Output(output) => output.clone(),
        v1::outcome::Result::Failure(failure) => panic!("failed: {}", failure.message),
    }
}

pub fn failure(outcome: &v1::Outcome) -> Error {
    match outcome.result.as_ref().unwrap() {
        v1::outcome::Result::Output(output) => panic!("succeeded with {} bytes", output.len()),
        v1::outcome::Result::Failure(failure) => failure.into(),
    }
}
