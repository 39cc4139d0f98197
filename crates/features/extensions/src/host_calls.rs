//! Runs operations for one instance, within its limits, and records them in the journal.

use crate::{
    Called, Extensions,
    acting::Acting,
    code::Code,
    http::devices::RequestFacts,
    permit::DEMAND,
    shared_state::SharedState,
    signer::{self, Signer},
};
use althing_operations::{Caller, Context, Freshness, text::on_one_line};
use althing_protocol::{Error, Result, SecretKey, json};
use althing_realm::now_us;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::Value;
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::{runtime::Handle, time::sleep};
use tokio_util::{
    sync::CancellationToken,
    task::{AbortOnDropHandle, task_tracker::TaskTrackerToken},
};

/// Maximum length of guest-supplied text in the journal.
const SHOWN_CHARS_MAX: usize = 300;
/// Input fields that identify the target of a call for display.
const TARGETS: [&str; 7] = ["entry", "path", "key", "prefix", "actor", "program", "topic"];
/// The delay of a device demand beyond `calls_per_minute`. It is not refused, because it may switch a heater off.
const DEMAND_DELAY: Duration = Duration::from_millis(100);
/// Not an operation: its field `value` is the result of the job that the instance is running.
const JOB_ANSWER: &str = "job.answer";

/// What an instance was started for.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    /// `init`, events and schedules, on the nodes that the placement selects.
    Events,
    /// `init` and one job after the other, on the same nodes.
    Jobs,
    /// One request, on any member.
    Request(RequestFacts),
}

/// An instance's access to the node.
pub(crate) struct HostCalls {
    pub(crate) extensions: Arc<Extensions>,
    pub(crate) shared_state: Arc<SharedState>,
    pub(crate) code: Arc<Code>,
    /// The node's runtime.
    pub(crate) runtime: Handle,
    /// The JSON that the guest has given as its job's result.
    pub(crate) answer: Mutex<Option<String>>,
    purpose: Purpose,
    written: Arc<AtomicU64>,
    ended: CancellationToken,
    /// Dropped last: the node's shutdown waits until no guest holds the realm.
    _tracked: TaskTrackerToken,
}

struct Admitted {
    input: Value,
    is_delayed: bool,
}

impl HostCalls {
    /// Must be called on the node's runtime. Cancelling `ended` rejects new calls and aborts pending ones.
    pub(crate) fn new(
        extensions: &Arc<Extensions>,
        shared_state: &Arc<SharedState>,
        code: &Arc<Code>,
        purpose: Purpose,
        ended: CancellationToken,
    ) -> Arc<Self> {
        Arc::new(Self {
            extensions: Arc::clone(extensions),
            shared_state: Arc::clone(shared_state),
            code: Arc::clone(code),
            runtime: Handle::current(),
            answer: Mutex::default(),
            purpose,
            written: Arc::default(),
            ended,
            _tracked: extensions.node.tracker().token(),
        })
    }

    /// Checks and parses a call at once, on the guest's thread. The returned future runs the operation.
    pub(crate) fn call(
        self: &Arc<Self>,
        method: &str,
        realm: Option<&str>,
        payload: &str,
    ) -> BoxFuture<'static, Result<String>> {
        let operation = shown(method);
        let admitted = self.admit(method, realm, payload);
        let named =
            |it: &Admitted| TARGETS.iter().find_map(|field| it.input[field].as_str()).map(shown);
        let target = admitted.as_ref().ok().and_then(named);
        let this = Arc::clone(self);
        Box::pin(async move {
            let before = this.written.load(Ordering::Relaxed);
            let run = async { this.reply(&this.run(operation.clone(), admitted?).await?) };
            let reply = this.ended.run_until_cancelled(run).await.unwrap_or_else(|| Err(stopped()));
            let index = Some(this.written.load(Ordering::Relaxed)).filter(|index| *index > before);
            let error = reply.as_ref().err().map(Error::to_string);
            let called = Called { time_us: now_us(), operation, target, index, error, count: 1 };
            this.shared_state.journal.add(called);
            reply
        })
    }

    /// Runs `work` on the node's runtime, so that a thread of low priority holds none of the realm's locks. Dropping
    /// the future aborts the work.
    pub(crate) async fn on_node<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T>> + Send + 'static,
    ) -> Result<T> {
        let task = self.extensions.node.tracker().spawn_on(work, &self.runtime);
        AbortOnDropHandle::new(task).await.map_err(|_| stopped())?
    }

    /// The extension's own authority: its key, its grants and the fence.
    pub(crate) async fn context(&self) -> Result<Context> {
        self.check_lease()?;
        let role = signer::role(&self.shared_state.name);
        let key = self.key(&role).await?;
        let read = match self.purpose {
            // The event is already applied locally, but wait for our own writes, which may have gone to another node in
            // an election.
            Purpose::Events => Freshness::AtLeast(self.written.load(Ordering::Relaxed)),
            Purpose::Jobs | Purpose::Request(_) => Freshness::Linearizable,
        };
        let caller = Caller::new(key.public(), role);
        let authority = Arc::new(Acting {
            realm: Arc::clone(self.extensions.realm()),
            version: Arc::clone(&self.code.version),
            key,
            purpose: self.purpose,
            written: Arc::clone(&self.written),
        });
        Ok(Context { caller, read, authority })
    }

    /// After a long suspend, the guest may wake before the lease task stops it.
    pub(crate) fn check_lease(&self) -> Result<()> {
        let needs_lease =
            self.code.version.manifest.single && matches!(self.purpose, Purpose::Events);
        if needs_lease && !self.shared_state.has_lease() {
            return Err(Error::unavailable(
                "this node no longer holds the lease; the next holder will continue",
            ));
        }
        Ok(())
    }

    fn admit(&self, method: &str, realm: Option<&str>, payload: &str) -> Result<Admitted> {
        let is_delayed = match self.code.take_call() {
            Ok(()) => false,
            Err(_) if method == DEMAND => true,
            Err(error) => return Err(error),
        };
        let own = self.extensions.realm().id();
        if realm.is_some_and(|realm| !realm.eq_ignore_ascii_case(&own.to_string())) {
            return Err(Error::not_found(format!(
                "realm: is not on this node; omit the realm, or use {own}"
            )));
        }
        let bytes = payload.len();
        let most = self.code.limits().payload_bytes_max;
        if bytes > most as usize {
            return Err(Error::invalid(format!(
                "payload: has {bytes} bytes, and limits.payload_bytes_max is {most}; send large data with action:capsule.append.v1"
            )));
        }
        Ok(Admitted { input: json::read("payload", payload.as_bytes())?, is_delayed })
    }

    fn reply(&self, output: &Value) -> Result<String> {
        let reply = serde_json::to_string(output)
            .map_err(|error| Error::internal(format!("reply: {error}")))?;
        let bytes = reply.len();
        let most = self.code.limits().reply_bytes_max;
        if bytes > most as usize {
            return Err(Error::invalid(format!(
                "reply: has {bytes} bytes, and limits.reply_bytes_max is {most}; the operation has run; ask for less, or raise the limit"
            )));
        }
        Ok(reply)
    }

    async fn run(&self, operation: String, admitted: Admitted) -> Result<Value> {
        if admitted.is_delayed {
            sleep(DEMAND_DELAY).await;
        }
        if operation == JOB_ANSWER && matches!(self.purpose, Purpose::Jobs) {
            *self.answer.lock() = Some(admitted.input["value"].to_string());
            return Ok(Value::Null);
        }
        let context = self.context().await?;
        let node = self.extensions.running_node()?;
        // Go by the registered name, so that an alias counts too.
        let name = node.registry().find(&operation).map_or("", |it| &it.descriptor().name);
        if let Purpose::Request(request) = self.purpose {
            request.allow(name, self).await?;
        }
        let call = async { Arc::clone(&node).call(context, operation, admitted.input).await };
        self.code.flood.run(name, Instant::now(), call).await
    }

    /// Returns the current signing key, using the extension's role to detect key rotation.
    async fn key(&self, role: &str) -> Result<SecretKey> {
        let (grants, _) = self.extensions.realm().grants()?;
        let known = self.code.key.lock().clone();
        if let Some(key) = known.filter(|key| grants.roles(&key.public()).any(|it| it == role)) {
            return Ok(key);
        }
        let signer = self.extensions.inspect(Freshness::Local, &self.shared_state.name, Signer::of);
        let key = signer.await?.key().clone();
        *self.code.key.lock() = Some(key.clone());
        Ok(key)
    }
}

/// Shortens a guest's or a visitor's text for the journal or the log.
pub(crate) fn shown(text: &str) -> String {
    on_one_line(&text[..text.floor_char_boundary(4 * SHOWN_CHARS_MAX)], SHOWN_CHARS_MAX)
}

fn stopped() -> Error {
    Error::unavailable("instance: was stopped; the next instance will continue")
}
