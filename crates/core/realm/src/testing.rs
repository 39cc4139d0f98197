//! Helpers for this crate's unit tests: realms in temporary directories, and a follower without a log.

pub(crate) mod three;

use crate::{
    Explanation, Founding, Opening, Options, Realm, apply, flusher, realm::Core,
    replica::LogReplica,
};
use althing_log::{Body, Committed, Record, Replica};
use althing_protocol::{Hash, JoinToken, PublicKey, Result, SecretKey, sys, v1};
use arc_swap::ArcSwapOption;
use std::{
    fs,
    path::Path,
    sync::Arc,
    thread::{self, JoinHandle},
};

pub(crate) fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

pub(crate) fn options(dir: &Path) -> Options {
    Options { disk_low_water_bytes: 0, explanation_json: Some(traced_args), ..Options::new(dir) }
}

/// Stub explanation renderer that returns the replayed instructions' arguments.
fn traced_args(explanation: Explanation) -> Result<serde_json::Value> {
    let traced = explanation.explained.into_iter().flat_map(|explained| explained.instructions);
    Ok(traced.map(|one| one.instruction.args.escape_ascii().to_string()).collect())
}

/// Creates a single-node realm.
pub(crate) async fn realm(dir: &Path) -> Arc<Realm> {
    found(options(dir), key(200).public()).await
}

/// Creates a realm with `key(1)` as its founder.
async fn found(options: Options, node: PublicKey) -> Arc<Realm> {
    let founding =
        Founding { name: "test".into(), founder: key(1).public(), node, grants: Vec::new() };
    Realm::create(&options, founding).unwrap();
    Realm::open(options).await.unwrap()
}

/// Puts `count` keys, each in its own entry.
pub(crate) async fn put(realm: &Realm, name: &str, count: u8) {
    for n in 0..count {
        run(realm, sys::put(format!("/{name}/{n}"), [n])).await;
    }
}

pub(crate) async fn run(realm: &Realm, instruction: v1::Instruction) {
    let outcomes = realm.submit_as(&key(1), vec![instruction]).await.unwrap();
    for outcome in outcomes {
        assert!(matches!(outcome.result, Some(v1::outcome::Result::Output(_))), "{outcome:?}");
    }
}

/// Invites the holder of `secret`, and returns a token without contacts.
pub(crate) async fn invite(realm: &Realm, secret: SecretKey, role: v1::MemberRole) -> JoinToken {
    let invite = secret.public().0.to_vec();
    let invite = v1::MemberInvite { invite, role: role.into(), expires_us: u64::MAX };
    run(realm, sys::member_invite(&invite)).await;
    JoinToken { realm: realm.id(), secret, contacts: Vec::new() }
}

/// Waits until the applied entries are on disk, and returns the last index.
pub(crate) async fn flush(core: &Core) -> u64 {
    let index = core.progress.applied();
    core.flusher.request_flush();
    three::until("a flush", async || core.store.durable().index >= index).await;
    index
}

/// The counter program. Each `n` gives another image with the same behaviour.
pub(crate) fn component(n: u8) -> Vec<u8> {
    let mut component = althing_testing::component("guests/counter");
    component.extend([0, 3, 1, b'v', n]);
    component
}

pub(crate) fn stage(program: &str, image: &Hash) -> v1::Instruction {
    sys::stage(&v1::Stage {
        program: program.into(),
        image: image.0.to_vec(),
        manifest: Some(v1::Manifest::default()),
        signature: None,
    })
}

pub(crate) fn activate(program: &str, image: &Hash) -> v1::Instruction {
    sys::activate(&v1::Activate { program: program.into(), image: image.0.to_vec() })
}

pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        match entry.file_type().unwrap().is_dir() {
            true => copy(&entry.path(), &target),
            false => drop(fs::copy(entry.path(), target).unwrap()),
        }
    }
}

/// The entries that a realm has applied from `first` on.
pub(crate) async fn entries(realm: &Realm, first: u64) -> Vec<Committed> {
    let end = realm.core.progress.applied() + 1;
    // Avoid `read`, which relies on commit metrics that can briefly lag the applied index.
    let items = realm.log.written(first..end, usize::MAX).await.unwrap();
    assert_eq!(items.len() as u64, end - first);
    let committed = |Record { id, body }| Committed {
        index: id.index,
        term: id.term,
        node: id.node,
        bytes: if let Body::Command(bytes) = body { Some(bytes) } else { None },
        membership: None,
    };
    items.into_iter().map(committed).collect()
}

/// The threads and replica of a node without a log. The test supplies the entries.
pub(crate) struct Follower {
    pub(crate) core: Arc<Core>,
    pub(crate) replica: LogReplica,
    apply: JoinHandle<()>,
    flusher: JoinHandle<()>,
}

impl Follower {
    pub(crate) fn open(dir: &Path) -> Self {
        let core = Arc::new(Opening::open(options(dir)).unwrap().core);
        let (work_in, work) = std::sync::mpsc::channel();
        let flusher = core.store.flusher();
        let flushing = Arc::clone(&core);
        let flusher = thread::spawn(move || flusher::run(&flushing, flusher));
        let applier = apply::Shared::new(&core);
        let shared = applier.clone();
        let applying = Arc::clone(&core);
        let apply = thread::Builder::new().stack_size(althing_sandbox::limits::THREAD_STACK_BYTES);
        let apply = apply.spawn(move || apply::run(&applying, &shared, &work)).unwrap();
        let replica = LogReplica {
            core: Arc::clone(&core),
            applier,
            work: ArcSwapOption::from_pointee(work_in),
            staged: tokio::sync::mpsc::channel(1).0,
        };
        Self { core, replica, apply, flusher }
    }

    pub(crate) async fn apply(&self, entries: Vec<Committed>) {
        self.replica.apply(entries).await.unwrap();
    }

    /// Flushes and stops the threads, as in a clean shutdown.
    pub(crate) fn close(self) {
        let Self { core, replica, apply, flusher } = self;
        replica.work.store(None);
        apply.join().unwrap();
        core.execution.images.close();
        core.flusher.close();
        flusher.join().unwrap();
    }
}
