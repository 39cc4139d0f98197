//! The imports of an extension: `call` and `log`.

use crate::{
    Called, Extensions,
    acting::Acting,
    code::Code,
    permit::DEMAND,
    raw::RawState,
    shared_state::SharedState,
    signer::{self, Signer},
};
use althing_operations::{Caller, Context, Freshness, text::on_one_line};
use althing_plugins::{Level, State};
use althing_protocol::{Error, Result, json};
use althing_realm::now_us;
use serde_json::{Value, json};
use std::{
    cell::RefCell,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};
use tokio::runtime::Handle;
use tokio_util::{
    sync::CancellationToken,
    task::{AbortOnDropHandle, task_tracker::TaskTrackerToken},
};
use wasmtime::{
    StoreContextMut,
    component::{Linker, WasmStr},
};

/// Maximum length of guest-supplied text in the journal.
const SHOWN_CHARS_MAX: usize = 300;
/// Input fields that identify the target of a call for display.
const TARGETS: [&str; 7] = ["entry", "path", "key", "prefix", "actor", "program", "topic"];
/// The delay of a device demand beyond `calls_per_minute`. It is not refused, because it may switch a heater off.
const DEMAND_DELAY: Duration = Duration::from_millis(100);

/// The host's side of one instance. It lives on the guest's thread.
pub(crate) struct Gate {
    pub(crate) raw: RawState,
    pub(crate) extensions: Arc<Extensions>,
    shared_state: Arc<SharedState>,
    code: Arc<Code>,
    acting: RefCell<Option<Arc<Acting>>>,
    role: String,
    written: Arc<AtomicU64>,
    runtime: Handle,
    ended: CancellationToken,
    /// Dropped last: the node's shutdown waits until no guest holds the realm.
    _tracked: TaskTrackerToken,
}

pub(crate) type Store<'a> = StoreContextMut<'a, State<Gate>>;
type Texts = (WasmStr, Option<WasmStr>, WasmStr);

/// Links the host imports. Strings are size-checked before being copied out of guest memory.
pub(crate) fn define(linker: &mut Linker<State<Gate>>) -> wasmtime::Result<()> {
    let mut host = linker.instance("althing:extension/host@1.0.0")?;
    host.func_wrap("call", |store: Store<'_>, (method, realm, payload): Texts| {
        let fault = |_| {
            Error::invalid("call: contains text that is not valid Unicode; send bytes in base64")
        };
        let text = |text: &WasmStr| text.to_str(&store).map_err(fault);
        let state = store.data();
        let reply = text(&method).and_then(|method| {
            let realm = realm.as_ref().map(text).transpose()?;
            state.data.call(&method, realm.as_deref(), &text(&payload)?, state.yields())
        });
        Ok((reply.map_err(error_json),))
    })?;
    host.func_wrap("log", |store: Store<'_>, (level, text): (Level, WasmStr)| {
        store.data().lines.add(level, &text.to_str(&store)?);
        Ok(())
    })
}

pub(crate) fn error_json(error: Error) -> String {
    let mut document = error.to_json();
    // Always include this field, even if null, for compatibility with released extensions.
    document["error"]["retry_after_ms"] = json!(error.retry_after_ms);
    document.to_string()
}

impl Gate {
    /// Creates the host state. Cancelling `ended` rejects new calls and aborts pending ones.
    pub(crate) fn new(
        extensions: &Arc<Extensions>,
        shared_state: &Arc<SharedState>,
        code: &Arc<Code>,
        ended: CancellationToken,
    ) -> Self {
        Self {
            raw: RawState::default(),
            extensions: Arc::clone(extensions),
            shared_state: Arc::clone(shared_state),
            code: Arc::clone(code),
            acting: None.into(),
            role: signer::role(&shared_state.name),
            written: Arc::default(),
            runtime: Handle::current(),
            ended,
            _tracked: extensions.node.tracker().token(),
        }
    }

    pub(crate) fn call(
        &self,
        method: &str,
        realm: Option<&str>,
        payload: &str,
        yields: bool,
    ) -> Result<String> {
        let shown = |text: &str| {
            on_one_line(&text[..text.floor_char_boundary(4 * SHOWN_CHARS_MAX)], SHOWN_CHARS_MAX)
        };
        let operation = shown(method);
        let before = self.written.load(Ordering::Relaxed);
        let input = self.admit(method, realm, payload);
        let named =
            |input: &Value| TARGETS.iter().find_map(|field| input[field].as_str()).map(shown);
        let target = input.as_ref().ok().and_then(named);
        let reply =
            input.and_then(|input| self.reply(&self.run(operation.clone(), input, yields)?));
        let index = Some(self.written.load(Ordering::Relaxed)).filter(|index| *index > before);
        let error = reply.as_ref().err().map(Error::to_string);
        let called = Called { time_us: now_us(), operation, target, index, error, count: 1 };
        self.shared_state.journal.add(called);
        reply
    }

    fn admit(&self, method: &str, realm: Option<&str>, payload: &str) -> Result<Value> {
        // After a long suspend, the guest may wake before the lease task stops it.
        if self.code.version.manifest.single && !self.shared_state.has_lease() {
            return Err(Error::unavailable(
                "this node no longer holds the lease; the next holder will continue",
            ));
        }
        match self.code.take_call() {
            Err(_) if method == DEMAND => thread::sleep(DEMAND_DELAY),
            taken => taken?,
        }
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
        json::read("payload", payload.as_bytes())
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

    fn run(&self, operation: String, input: Value, yields: bool) -> Result<Value> {
        let acting = self.acting(yields)?;
        let context = Context {
            caller: Caller { key: acting.key.public(), name: self.role.clone() },
            // The event is already applied locally, but wait for our own writes, which may have gone to another node in
            // an election.
            read: Freshness::AtLeast(self.written.load(Ordering::Relaxed)),
            authority: acting,
        };
        let node = self.extensions.running_node()?;
        // Go by the registered name, so that an alias counts too.
        let name = node.registry().find(&operation).map_or("", |it| &it.descriptor().name);
        let call = || self.wait(Arc::clone(&node).call(context, operation, input), yields);
        self.code.flood.run(name, Instant::now(), call)
    }

    /// Returns the current signing authority, using the extension's role to detect key rotation.
    fn acting(&self, yields: bool) -> Result<Arc<Acting>> {
        let realm = self.extensions.realm();
        let (grants, _) = realm.grants()?;
        let is_current =
            |acting: &Arc<Acting>| grants.roles(&acting.key.public()).any(|role| role == self.role);
        if let Some(acting) = self.acting.borrow().clone().filter(is_current) {
            return Ok(acting);
        }
        let signer = self.extensions.inspect(Freshness::Local, &self.shared_state.name, Signer::of);
        let acting = Acting {
            realm: Arc::clone(realm),
            version: Arc::clone(&self.code.version),
            key: self.wait(signer, yields)?.key().clone(),
            written: Arc::clone(&self.written),
        };
        Ok(Arc::clone(self.acting.borrow_mut().insert(Arc::new(acting))))
    }

    /// Runs the work on the guest's thread, which saves two thread switches. A thread that yields hands the work off
    /// instead.
    fn wait<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T>> + Send + 'static,
        yields: bool,
    ) -> Result<T> {
        let tasks = self.extensions.node.tracker();
        let work = async {
            match yields {
                true => AbortOnDropHandle::new(tasks.spawn(work)).await.ok(),
                false => Some(work.await),
            }
        };
        let done = self.runtime.block_on(self.ended.run_until_cancelled(work)).flatten();
        done.ok_or_else(|| {
            Error::unavailable("instance: was stopped; the next instance will continue")
        })?
    }
}
