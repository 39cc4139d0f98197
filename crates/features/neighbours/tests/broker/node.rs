//! A node without its server: realm, capsules, neighbours and their operations.

use crate::{mosquitto::Mosquitto, until};
use althing_capsules::Capsules;
use althing_neighbours::{
    Neighbours,
    mqtt::{State, Status, Trouble},
};
use althing_operations::{Authority, Caller, Context, Freshness, Need};
use althing_protocol::{Contact, JoinToken, Result, SEMANTICS, SecretKey, sys, v1};
use althing_realm::{Founding, Identity, Options, Realm, kv, now_us};
use futures::future::BoxFuture;
use serde_json::{Value, json};
use std::{path::Path, sync::Arc};
use tempfile::TempDir;

/// The founder, who may do everything.
pub(crate) const OWNER: u8 = 1;

pub(crate) fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

pub(crate) struct Node {
    pub(crate) realm: Arc<Realm>,
    capsules: Arc<Capsules>,
    pub(crate) neighbours: Arc<Neighbours>,
    secret: SecretKey,
    pub(crate) dir: TempDir,
}

fn options(dir: &Path, secret: &SecretKey) -> Options {
    let (listen, address) = (Some("127.0.0.1:0".parse().unwrap()), "127.0.0.1:0".into());
    let identity = Some(Identity { key: secret.clone(), listen, address, labels: Vec::new() });
    Options {
        identity,
        guest_instances_max: 16,
        disk_low_water_bytes: 0,
        ..Options::new(dir.join("realm"))
    }
}

impl Node {
    /// The only node of a realm as `althing init` makes it.
    pub(crate) async fn new() -> Self {
        Self::found([althing_readings::grants(), althing_neighbours::grants()].concat(), SEMANTICS)
            .await
    }

    pub(crate) async fn found(mut grants: Vec<v1::Grant>, semantics: u32) -> Self {
        let (dir, secret, founder) = (TempDir::new().unwrap(), key(101), key(OWNER).public());
        grants.extend(althing_capsules::grants(&[founder]));
        let founding = Founding { name: "test".into(), founder, node: secret.public(), grants };
        Realm::create_at(&options(dir.path(), &secret), founding, semantics).unwrap();
        Self::open(dir, secret).await
    }

    /// Another voter.
    pub(crate) async fn invite(&self, n: u8) -> Self {
        let known = async || Some(self.realm.members().unwrap()[0].address.clone());
        let address = until("an address", async || known().await.filter(|it| !it.is_empty())).await;
        let (invite, role) = (key(200 + n).public().0.to_vec(), v1::MemberRole::Voter.into());
        self.submit(sys::member_invite(&v1::MemberInvite { invite, role, expires_us: u64::MAX }))
            .await;
        let contacts = vec![Contact { address, key: self.secret.public() }];
        let token = JoinToken { realm: self.realm.id(), secret: key(200 + n), contacts };
        let (dir, secret) = (TempDir::new().unwrap(), key(100 + n));
        Realm::join(&options(dir.path(), &secret), &token).await.unwrap();
        Self::open(dir, secret).await
    }

    async fn open(dir: TempDir, secret: SecretKey) -> Self {
        let realm = Realm::open(options(dir.path(), &secret)).await.unwrap();
        let options = althing_capsules::Options {
            dir: dir.path().join("capsules"),
            snapshot_dirs: Vec::new(),
            bucket: None,
            free_bytes_min: 0,
            cache_bytes: 0,
            chains_max: 1,
            background_bytes_per_second: None,
            gone_after: std::time::Duration::MAX,
            steady_for: std::time::Duration::MAX,
            collect_every: None,
            scrub_every: None,
        };
        let capsules = Capsules::start(&realm, secret.clone(), options).unwrap();
        let neighbours = Neighbours::start(&realm, &capsules, secret.clone());
        Self { realm, capsules, neighbours, secret, dir }
    }

    /// Starts the neighbours again, after they were stopped.
    pub(crate) fn resume(&mut self) {
        self.neighbours = Neighbours::start(&self.realm, &self.capsules, self.secret.clone());
    }

    pub(crate) async fn call_as(&self, caller: u8, name: &str, input: Value) -> Result<Value> {
        let mut all = althing_neighbours::operations(&self.neighbours);
        all.extend(althing_capsules::operations::all(&self.capsules));
        all.extend(althing_readings::operations(&self.realm));
        let operation = all.iter().find(|one| one.descriptor().name == name).unwrap();
        operation.run(self.context(caller), input).await
    }

    pub(crate) fn context(&self, caller: u8) -> Context {
        let authority = Arc::new(Signer(self.realm.clone(), key(caller)));
        let caller = Caller { key: key(caller).public(), name: "test".into() };
        Context { caller, read: Freshness::Linearizable, authority }
    }

    pub(crate) async fn call(&self, name: &str, input: Value) -> Value {
        self.call_as(OWNER, name, input).await.unwrap()
    }

    /// The owner's call must fail with `words`.
    pub(crate) async fn refuses(&self, name: &str, input: Value, words: &str) {
        let error = self.call_as(OWNER, name, input).await.unwrap_err();
        assert!(error.message.contains(words), "{error}");
    }

    pub(crate) async fn submit(&self, instruction: v1::Instruction) {
        let outcomes = self.realm.submit_as(&key(OWNER), vec![instruction]).await.unwrap();
        assert!(matches!(outcomes[0].result, Some(v1::outcome::Result::Output(_))), "{outcomes:?}");
    }

    pub(crate) async fn get(&self, key: &str) -> Option<Vec<u8>> {
        let view = self.realm.view(Freshness::Linearizable).await.unwrap();
        kv::get(&view, key).unwrap().map(|stored| stored.value)
    }

    /// Writes a temperature. Without a value, the reading is bad.
    pub(crate) async fn measure(&self, series: &str, value: Option<f64>, interval_s: u64) {
        let quality = if value.is_some() { "good" } else { "bad" };
        let reading = json!({"value": value, "unit": "°C", "quality": quality, "time_us": now_us(),
            "interval_us": interval_s * 1_000_000});
        self.submit(sys::put(format!("/readings/{series}"), reading.to_string())).await;
    }

    /// Sets the broker, with the base topic `house` and the settings in `more`.
    pub(crate) async fn set(&self, broker: &Mosquitto, mut more: Value) {
        (more["address"], more["topic"]) = (broker.address().into(), "house".into());
        self.call("action:mqtt.set.v1", more).await;
    }

    pub(crate) async fn connected(&self) -> Status {
        self.status("a connection", |status| status.state == State::Connected).await
    }

    /// Waits for a trouble with `words` in its reason.
    pub(crate) async fn troubled(&self, words: &str) -> Trouble {
        let has =
            |status: &Status| status.trouble.as_ref().is_some_and(|it| it.reason.contains(words));
        self.status(words, has).await.trouble.unwrap()
    }

    pub(crate) async fn status(&self, what: &str, is_so: impl Fn(&Status) -> bool) -> Status {
        until(what, async || {
            self.neighbours.mqtt(Freshness::Linearizable).await.ok().filter(&is_so)
        })
        .await
    }
}

struct Signer(Arc<Realm>, SecretKey);

impl Authority for Signer {
    fn allow(&self, caller: &Caller, need: &Need) -> Result<()> {
        self.0.allow(&caller.key, need)
    }

    fn submit<'a>(
        &'a self,
        _: &'a Caller,
        all: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(self.0.submit_as(&self.1, all))
    }
}
