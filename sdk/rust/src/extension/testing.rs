//! A mock host for `cargo test`, with an in-memory tree, simulated denials and stubbed responses.
//!
//! The mock implements entry, capsule and key operations, except compare-and-swap, and records published events. Stub
//! other operations with [`answer`](MockHost::answer). It enforces only `payload_bytes_max` and `reply_bytes_max`. It
//! does not read the manifest, so every call is allowed unless the test denies it.

mod bytes;
mod entries;
mod household;
mod kv;
mod tree;

use super::{
    Client, Config, Event, Extension, Host, Limits, Progress,
    client::KINDS,
    deliver,
    web::{App, Request, Response, serve},
};
use crate::{Error, Kind, Result, log::Level};
use serde_json::{Value, json};
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, VecDeque},
    rc::{Rc, Weak},
    time::Duration,
};
use tree::Tree;

/// The writer recorded for changes made through [`MockHost::owner`].
pub const OWNER: &str = "key:0000000000000000000000000000000000000000000000000000000000000000";
/// Iteration limit for [`MockHost::settle`], so that an extension that never finishes cannot hang a test.
const STEPS_MAX: usize = 100_000;

type Answer = Rc<dyn Fn(&Value) -> Result<Value>>;

thread_local! {
    /// The host that gets this thread's log lines.
    static CURRENT: RefCell<Weak<RefCell<State>>> = const { RefCell::new(Weak::new()) };
}

/// A realm with one extension and one owner.
pub struct MockHost {
    config: Config,
    state: Rc<RefCell<State>>,
}

#[derive(Default)]
struct State {
    tree: Tree,
    heard: Vec<String>,
    events: VecDeque<Event>,
    denied: BTreeSet<String>,
    answers: BTreeMap<String, Answer>,
    calls: Vec<(String, Value)>,
    logs: Vec<(Level, String)>,
}

impl Default for MockHost {
    fn default() -> Self {
        Self::new()
    }
}

impl MockHost {
    /// Creates an empty realm with an extension named `mock`, no settings and the default limits.
    pub fn new() -> Self {
        let config = Config { name: "mock".into(), ..Config::default() };
        Self { config, state: Rc::default() }
    }

    /// Sets the extension's name.
    pub fn named(mut self, name: &str) -> Self {
        self.config.name = name.into();
        self
    }

    /// Adds a setting.
    pub fn setting(mut self, name: &str, value: &str) -> Self {
        self.config.settings.insert(name.into(), value.into());
        self
    }

    /// Sets the limits.
    pub fn limits(mut self, limits: Limits) -> Self {
        self.config.limits = limits;
        self
    }

    /// Subscribes to a path, like the manifest's `events`. By default, the extension receives events for the whole
    /// tree.
    pub fn hearing(self, path: &str) -> Self {
        self.state.borrow_mut().heard.push(tree::folder(path));
        self
    }

    /// Returns the extension's client, and routes this thread's logs and [`extract_pdf`](super::extract_pdf) calls to
    /// this host.
    pub fn client(&self) -> Client {
        CURRENT.set(Rc::downgrade(&self.state));
        let extension = Some(self.config.clone());
        let caller = Caller { state: Rc::clone(&self.state), extension };
        Client::new(caller, self.config.clone()).into_current()
    }

    /// The owner's client. Denials do not apply to it, and its changes produce events.
    pub fn owner(&self) -> Client {
        Client::new(Caller { state: Rc::clone(&self.state), extension: None }, Config::default())
    }

    /// Simulates an install: runs `init`, and replaces all pending events with one `resync`.
    pub fn start<E: Extension>(&self) -> Result<E> {
        let extension = E::init(&self.client())?;
        self.state.borrow_mut().events = [Event::Resync { reason: "start".into() }].into();
        Ok(extension)
    }

    /// Sends a request to the app `A`. Unless it names a sender, it comes from the visitor `owner`.
    ///
    /// # Errors
    /// The handler's error, or `invalid` if a body exceeds its limit.
    pub fn request<A: App>(&self, mut request: Request) -> Result<Response> {
        if request.visitor().is_none() && request.hook().is_none() {
            request = request.with_visitor("owner");
        }
        check_size("payload", request.body().len(), self.config.limits.payload_bytes_max)?;
        let response = serve::<A>(&self.client(), request)?;
        check_size("reply", response.body().len(), self.config.limits.reply_bytes_max)?;
        Ok(response)
    }

    /// Appends an event to the queue.
    pub fn emit(&self, event: Event) {
        self.state.borrow_mut().events.push_back(event);
    }

    /// Delivers all pending events.
    ///
    /// # Errors
    /// The extension's first error. The failed event stays queued for the next `settle`.
    pub fn settle(&self, extension: &mut impl Extension) -> Result<()> {
        let client = self.client();
        for _ in 0..STEPS_MAX {
            let Some(event) = self.state.borrow().events.front().cloned() else { return Ok(()) };
            if deliver(extension, &client, event)? == Progress::Done {
                self.state.borrow_mut().events.pop_front();
            }
        }
        Err(Error::new(format!(
            "events: are not done after {STEPS_MAX} steps; return Progress::Done"
        )))
    }

    /// Denies an operation to the extension. A pattern that ends with `*` matches by prefix.
    pub fn deny(&self, pattern: &str) {
        self.state.borrow_mut().denied.insert(pattern.into());
    }

    /// Undoes a [`deny`](Self::deny) with the same pattern.
    pub fn allow(&self, pattern: &str) {
        self.state.borrow_mut().denied.remove(pattern);
    }

    /// Stubs `operation` with `answer`, which receives the call's input. OCR and email uploads are inlined as
    /// `data_base64`.
    pub fn answer(&self, operation: &str, answer: impl Fn(&Value) -> Result<Value> + 'static) {
        self.state.borrow_mut().answers.insert(operation.into(), Rc::new(answer));
    }

    /// The extension's calls so far, each with its input.
    pub fn calls(&self) -> Vec<(String, Value)> {
        self.state.borrow().calls.clone()
    }

    /// Returns the published events as (topic, payload) pairs. They are not delivered unless passed to
    /// [`emit`](Self::emit).
    pub fn published(&self) -> Vec<(String, Value)> {
        self.state.borrow().tree.published.clone()
    }

    /// The extension's log so far.
    pub fn logs(&self) -> Vec<(Level, String)> {
        self.state.borrow().logs.clone()
    }
}

/// Creates an error of the given kind, for use in [`MockHost::answer`].
pub fn error(kind: Kind, message: impl Into<String>) -> Error {
    Error::of(kind, message)
}

/// Records a log line. Returns false if this thread has no mock host.
pub(crate) fn log(level: Level, text: &str) -> bool {
    let state = CURRENT.with_borrow(Weak::upgrade);
    state.map(|state| state.borrow_mut().logs.push((level, text.into()))).is_some()
}

struct Caller {
    state: Rc<RefCell<State>>,
    /// None for the owner.
    extension: Option<Config>,
}

impl Caller {
    fn as_owner(&self, method: &str, payload: &str) -> Result<String> {
        let State { tree, heard, events, .. } = &mut *self.state.borrow_mut();
        let (output, changes) = tree.run(OWNER, method, serde_json::from_str(payload)?)?;
        let is_heard = |path: &str| {
            heard.is_empty() || heard.iter().any(|folder| tree::folder(path).starts_with(folder))
        };
        events
            .extend(changes.into_iter().filter(|change| is_heard(&change.path)).map(Event::Entry));
        Ok(output.to_string())
    }

    fn as_extension(&self, config: &Config, method: &str, payload: &str) -> Result<String> {
        check_size("payload", payload.len(), config.limits.payload_bytes_max)?;
        let mut input: Value = serde_json::from_str(payload)?;
        let mut state = self.state.borrow_mut();
        state.calls.push((method.into(), input.clone()));
        let matches = |pattern: &&String| {
            pattern.strip_suffix('*').map_or(*pattern == method, |start| method.starts_with(start))
        };
        if let Some(pattern) = state.denied.iter().find(matches) {
            return Err(error(Kind::Denied, format!("{method}: the test denies {pattern}")));
        }
        let output = match state.answers.get(method).cloned() {
            Some(answer) => {
                state.tree.inline_scratch_upload(method, &mut input)?;
                // Release the borrow, because the stub may call back into a client.
                drop(state);
                answer(&input)?
            }
            None => state.tree.run(&format!("extension:{}", config.name), method, input)?.0,
        };
        let reply = output.to_string();
        check_size("reply", reply.len(), config.limits.reply_bytes_max).map(|()| reply)
    }
}

impl Host for Caller {
    fn call(&self, method: &str, payload: &str) -> Result<String, String> {
        let reply = match &self.extension {
            Some(config) => self.as_extension(config, method, payload),
            None => self.as_owner(method, payload),
        };
        reply.map_err(|error| {
            let kind =
                KINDS.into_iter().find_map(|(name, kind)| (kind == error.kind()).then_some(name));
            json!({"error": {"kind": kind, "message": error.message(), "cause": error.cause()}})
                .to_string()
        })
    }

    /// The mock has no rate limit, so clients never wait.
    fn sleep(&self, _: Duration) {}

    fn now_us(&self) -> u64 {
        self.state.borrow().tree.now_us()
    }
}

fn check_size(name: &str, bytes: usize, most: u32) -> Result<()> {
    if bytes <= most as usize {
        return Ok(());
    }
    Err(error(
        Kind::Invalid,
        format!("{name}: has {bytes} bytes, and limits.{name}_bytes_max is {most}"),
    ))
}
