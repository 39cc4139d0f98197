//! Test fixture: a realm in a temporary directory, and its founder key. Also used by the `althing-realm-api` tests.
#![allow(missing_docs, clippy::unwrap_used, clippy::expect_used, reason = "test fixtures")]

pub mod nodes;

use althing_protocol::{Batch, Error, PublicKey, SecretKey, sign, sys, v1};
use althing_realm::{Founding, Options, Realm};
use prost::Message;
use std::sync::Arc;
use tempfile::TempDir;

pub struct World {
    pub dir: TempDir,
    pub founder: SecretKey,
    pub realm: Arc<Realm>,
}

pub fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

pub fn options(dir: &TempDir) -> Options {
    // Disable the free space check so that tests pass on any disk.
    Options { disk_low_water_bytes: 0, ..Options::new(dir.path().join("realm")) }
}

pub fn founding(founder: &SecretKey) -> Founding {
    Founding {
        name: "test".into(),
        founder: founder.public(),
        node: key(200).public(),
        grants: Vec::new(),
    }
}

impl World {
    pub async fn new() -> Self {
        let dir = TempDir::new().unwrap();
        let founder = key(1);
        Realm::create(&options(&dir), founding(&founder)).unwrap();
        let realm = Realm::open(options(&dir)).await.unwrap();
        Self { dir, founder, realm }
    }

    pub async fn reopen(self) -> Self {
        let Self { dir, founder, realm } = self;
        realm.shutdown().await.unwrap();
        drop(realm);
        let realm = Realm::open(options(&dir)).await.unwrap();
        Self { dir, founder, realm }
    }

    /// Runs `instruction` as `key`, using a node-managed session.
    pub async fn run_as(&self, key: &SecretKey, instruction: v1::Instruction) -> v1::Outcome {
        let mut outcomes = self.realm.submit_as(key, vec![instruction]).await.unwrap();
        outcomes.pop().unwrap()
    }

    pub async fn run(&self, instruction: v1::Instruction) -> v1::Outcome {
        self.run_as(&self.founder, instruction).await
    }

    /// Opens a session explicitly and returns its id.
    pub async fn session(&self, key: &SecretKey, number: u64) -> u64 {
        let open = self.envelope(key, 0, number, vec![althing_protocol::sys::session_open("test")]);
        let outcomes = self.realm.submit(open).await.unwrap();
        v1::SessionOpened::decode(output(&outcomes[0]).as_slice()).unwrap().session
    }

    pub fn envelope(
        &self,
        key: &SecretKey,
        session: u64,
        sequence: u64,
        instructions: Vec<v1::Instruction>,
    ) -> v1::Envelope {
        let author: PublicKey = key.public();
        sign(key, Batch { realm: self.realm.id(), author, session, sequence, instructions })
    }
}

impl World {
    /// Creates the fixture with options modified by `change`.
    pub async fn with(change: impl Fn(Options) -> Options) -> Self {
        let Self { dir, founder, realm } = Self::new().await;
        realm.shutdown().await.unwrap();
        drop(realm);
        let realm = Realm::open(change(options(&dir))).await.unwrap();
        Self { dir, founder, realm }
    }

    /// Uploads, stages and activates `component` as `program`, with the maximum fuel limit.
    pub async fn deploy(&self, program: &str, component: &[u8]) {
        let image = self.realm.blobs().put(component).unwrap().0.to_vec();
        let program = program.to_owned();
        let fuel_max = althing_protocol::limits::FUEL_MAX;
        let manifest = Some(v1::Manifest { fuel_max, ..v1::Manifest::default() });
        let stage =
            v1::Stage { program: program.clone(), image: image.clone(), manifest, signature: None };
        output(&self.run(sys::stage(&stage)).await);
        output(&self.run(sys::activate(&v1::Activate { program, image })).await);
    }
}

/// Builds a contract from WAT bodies for `apply` and `query`, which should return `$done`.
pub fn contract(apply: &str, query: &str) -> Vec<u8> {
    let text = format!(
        r#"(component
  (core module $module
    (memory (export "memory") 1)
    (global $done i32 (i32.const 16))
    (func (export "realloc") (param i32 i32 i32 i32) (result i32) (i32.const 1024))
    (func (export "apply") (param i32 i32 i32 i32) (result i32) {apply})
    (func (export "query") (param i32 i32 i32 i32) (result i32) {query}))
  (core instance $guest (instantiate $module))
  (type $method (func (param "method" string) (param "args" (list u8))
    (result (result (list u8) (error string)))))
  (alias core export $guest "memory" (core memory $memory))
  (alias core export $guest "realloc" (core func $realloc))
  (alias core export $guest "apply" (core func $apply))
  (alias core export $guest "query" (core func $query))
  (func (export "apply") (type $method)
    (canon lift (core func $apply) (memory $memory) (realloc $realloc)))
  (func (export "query") (type $method)
    (canon lift (core func $query) (memory $memory) (realloc $realloc))))"#
    );
    wat::parse_str(text).unwrap()
}

/// Function bodies for `contract`: return immediately, or loop for ever.
pub const DONE: &str = "(global.get $done)";
pub const FOREVER: &str = "(loop $again (br $again)) (unreachable)";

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
