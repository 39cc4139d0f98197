//! The built-in worker enabled by `[worker]`. It runs as a client of its node, with a separate key.
//!
//! Its key is derived from a token, like any other client's. So it has no permissions until the owner grants some, and
//! never inherits those of the node or `local`.

use crate::{callers, config::Settings, data_dir, labels, names};
use althing_client::{Endpoint, Token};
use althing_context::{Closure, NodeContext, note_error, note_state};
use althing_jobs::{Labels, Worker, WorkerState};
use althing_protocol::{AccessToken, BEARER_PREFIX, Error, Kind, PublicKey, Result, SecretKey};
use althing_realm::Realm;
use std::{fs, path::Path, sync::Arc, time::Duration};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

/// The worker's directory, below the data directory.
const DIR: &str = "worker";
const LABELS_CHECK_EVERY: Duration = Duration::from_secs(2);

/// Handle to a running worker.
pub(crate) struct Working {
    stop: CancellationToken,
    stopped: CancellationToken,
    closure: Closure,
}

/// Loads the worker's key from the data directory `dir`, creating it on first use.
pub(crate) fn key(dir: &Path) -> Result<SecretKey> {
    Ok(AccessToken::key_of(token(dir)?.expose()))
}

fn token(dir: &Path) -> Result<Token> {
    let path = dir.join("worker.token");
    if !path.try_exists().map_err(data_dir::failed("read", &path))? {
        data_dir::write_private(&path, callers::new_token().as_bytes())?;
    }
    let text = Zeroizing::new(fs::read_to_string(&path).map_err(data_dir::failed("read", &path))?);
    if !text.starts_with(BEARER_PREFIX) {
        return Err(Error::invalid(format!(
            "{}: is not a token; restore the file, or remove it to give the worker a new key",
            path.display()
        )));
    }
    Ok(Token::new(&text))
}

/// Builds the worker configured in `settings`, if any, as a client of the node at `url`.
pub(crate) fn prepare(dir: &Path, settings: &Settings, url: &str) -> Result<Option<Worker>> {
    let Some(mut own) = settings.worker.clone() else { return Ok(None) };
    if data_dir::observed(dir).exists() {
        return Err(Error::invalid(
            "[worker]: an observer does not accept writes; remove the section, and run `althing worker`",
        ));
    }
    if own.name.is_empty() {
        own.name = labels::machine_name(&settings.node.labels);
    }
    let endpoints = vec![Endpoint::new(url, token(dir)?)];
    Worker::new(own, &dir.join(DIR), endpoints, key(dir)?).map(Some)
}

impl Working {
    /// Runs `worker` as a background task of `node`, with that member's labels.
    pub(crate) fn start(worker: Worker, node: &NodeContext) -> Self {
        worker.describe().iter().for_each(|line| tracing::info!("{line}"));
        let stop = CancellationToken::new();
        let (realm, member) = (Arc::clone(&node.realm), node.key.public().to_string());
        let stopped = CancellationToken::new();
        // The guard is dropped with the task, so that `stop` also returns if the feature has stopped.
        let (stopping, ended) = (stop.clone(), stopped.clone().drop_guard());
        node.spawn("running jobs", &Arc::new(worker), move |worker| {
            let _ended = &ended;
            run(worker, Arc::clone(&realm), member.clone(), stopping.clone())
        });
        Self { stop, stopped, closure: node.closure.clone() }
    }

    /// Stops the worker and releases its jobs. The node must still be serving.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        // In a closed realm, it has never started.
        if self.closure.closed_by().is_none() {
            self.stopped.cancelled().await;
        }
    }
}

async fn run(worker: Arc<Worker>, realm: Arc<Realm>, member: String, stop: CancellationToken) {
    let (labels, machine) = watch::channel(Labels::new());
    let reporting = report_state(worker.standing(), worker.key());
    tokio::select! {
        () = worker.run(machine, stop) => {}
        () = reporting => {}
        () = follow_labels(&realm, &member, &labels) => {}
    }
}

/// Keeps the diagnostics and `althing doctor` up to date.
async fn report_state(mut standing: watch::Receiver<WorkerState>, key: PublicKey) {
    let mut told = WorkerState::Starts;
    note_state(&told.to_string());
    while standing.changed().await.is_ok() {
        let now = match standing.borrow_and_update().clone() {
            // The realm rejects the worker's token until it has its first grant.
            WorkerState::Waits(cause) if cause.kind == Kind::Denied => {
                WorkerState::without_role(&key)
            }
            now => now,
        };
        match &now {
            _ if now == told => {}
            WorkerState::Waits(cause) => {
                tracing::warn!("the worker {now}");
                note_state("is not accepting jobs");
                note_error(cause);
            }
            _ => {
                tracing::info!("the worker {now}");
                note_state(&now.to_string());
            }
        }
        told = now;
    }
}

/// Keeps the worker's labels in sync with the member's, which can change at any time.
async fn follow_labels(realm: &Arc<Realm>, node: &str, labels: &watch::Sender<Labels>) {
    let mut known = None;
    loop {
        // Detect changes with a local read, because the list with names requires a request to the leader.
        let members = realm.members().ok();
        if members != known
            && let Some(now) = labels_of(realm, node).await
        {
            labels.send_if_modified(|labels| std::mem::replace(labels, now) != *labels);
            known = members;
        }
        tokio::time::sleep(LABELS_CHECK_EVERY).await;
    }
}

async fn labels_of(realm: &Arc<Realm>, node: &str) -> Option<Labels> {
    let members = realm.members_now().await.ok()?.members;
    let member = members.iter().find(|member| member.key == node)?;
    let mut own = member.labels.clone();
    own.retain(|name, _| ![labels::LOCAL, labels::WORKER_KEY].contains(&name.as_str()));
    own.insert("member".into(), names::of_machines(&members).remove(&member.id)?);
    own.insert(labels::MEMBER_ID.into(), member.id.to_string());
    Some(own)
}
